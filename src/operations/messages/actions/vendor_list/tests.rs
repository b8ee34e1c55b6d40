//! Which rows of a vendor's list settle a message.

use super::{FileBytes, SettleFromList};
use crate::operations::messages::actions::tests::{ERROR, SENT, at_desk};

fn list(csv: &str) -> SettleFromList {
    SettleFromList {
        file: FileBytes(csv.into()),
        ..SettleFromList::default()
    }
}

#[test]
fn only_an_id_that_can_mean_nothing_else_settles_a_message() {
    const ROWS: &str = "message id,to,result\nREF000000001,,delivered\n,01020001000,delivered\n\
                        123456789012,01020009999,delivered\nREF000000002,,delivered\n";

    at_desk("", |desk| {
        desk.add("listed", &[ERROR, "vendor_ref = 'REF000000001'"]);
        desk.add("same-number", &[ERROR, "recipient = '01020001000'"]);
        desk.add("accident", &[ERROR, "vendor_ref = '123456789012'"]);
        desk.add("ambiguous", &[ERROR, "vendor_ref = 'REF000000002'"]);
        desk.add("earlier", &[SENT, "vendor_ref = 'REF000000002'"]);

        desk.refuses(
            list(&ROWS.replace("message id", "Onceward ID")),
            "an export from Onceward",
        );
        desk.ask(SettleFromList {
            dry_run: true,
            ..list(ROWS)
        });
        assert_eq!(desk.all("SENT"), "earlier");

        desk.ask(list(
            "message id,result,fallback\nREF000000001,failed,delivered\n",
        ));
        assert_eq!(desk.all("FAILED"), "");

        desk.ask(list(ROWS));
        assert_eq!(desk.all("SENT"), "listed, earlier");
    });
}

#[test]
fn a_summary_that_names_no_message_is_refused() {
    at_desk("", |desk| {
        desk.add("unknown", &[ERROR, "recipient = '01020001000'"]);

        for summary in [
            "발송일시,발신번호,내용,요청건수,성공,실패\n2027-01-03 10:37:45,02-000-0000,예약이 확정되었습니다.,1,1,0",
            "Date,From,Text,Status\n2027-01-03T10:37:45Z,+13125550100,Your order 12345 is ready,sent",
            "일자,발송시각,회신 번호(대표),결과\n20270103,20270103103745,1588-0000,성공",
            "발송일시,고객\n2027-01-03 10:37:45,홍길동(010-2000-1000)",
        ] {
            desk.refuses(list(summary), "no rows with message ids");
        }

        for other_customers in [
            "발송일시,발신번호,고객\n2027-01-03 10:37:45,02-000-0000,010-2000-9999",
            "발송일시,발신번호,고객\n2027-01-03 10:37:45,02-000-0000,010-****-9999",
            "Date,Group\n2027-01-03 10:37:45,G4V20270103103745ABCDEF",
        ] {
            assert_eq!(desk.ask(list(other_customers)).absent, 1);
        }
    });
}

#[test]
fn a_row_above_the_headings_is_only_proposed() {
    at_desk("", |desk| {
        let listed = "vendor_ref = 'REF000000001'";
        desk.add("above", &[ERROR, listed, "recipient = '01020001000'"]);

        let settlements = desk.ask(list(
            "REF000000001,01020001000,delivered\nmessage id,to,result\nREF000000002,01020009999,delivered\n",
        ));
        assert_eq!((settlements.rows, settlements.matches.len()), (1, 1));
        assert_eq!(desk.all("ERROR"), "above");
    });
}
