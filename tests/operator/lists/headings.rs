//! Which column stops a file: the three rules in `src/spreadsheet/list/consent.rs`, and the headings
//! of a second table.

use super::desk::{Desk, unsent};
use super::{json, says};

/// A column stops the file.
const ASKS: &str = "asks";

/// Further headings, the further cells of each row, flags, and the rows without a message.
type Case<'a> = (&'a str, &'a [&'a str], &'a str, &'a str);

fn sheet(headings: &str, cells: &[&str]) -> String {
    let row = |(index, cells)| format!("\nP{index},010-2000-000{index},{cells}");
    format!("Name,Phone,{headings}") + &String::from_iter(cells.iter().enumerate().map(row))
}

fn check(common_flags: &str, cases: &[Case<'_>]) {
    let desk = Desk::new(false);
    for (index, (headings, cells, flags, expected)) in cases.iter().enumerate() {
        let name = format!("list{index}");
        let flags = format!("{common_flags}|{flags}|--skip-invalid|--json");
        let done = desk
            .write(&sheet(headings, cells))
            .run(&name, &name, &flags);

        let asks = done.code == 65 && done.error.contains("Select the values");
        let found = if asks {
            ASKS.to_owned()
        } else {
            unsent(&json(&done))
        };
        assert_eq!(found, *expected, "{headings}: {cells:?} {flags}");
    }
}

#[test]
fn only_a_consent_to_texts_stops_a_notice_and_only_until_one_is_selected() {
    #[rustfmt::skip]
    check("", &[
        ("출금동의,개인정보수집동의,Parental consent", &["동의,Y,Yes", "동의,Y,"], "", ""),
        ("출금동의", &["동의", "N"], "", "3 REFUSES"),
        ("Customer SMS consent", &["Y", "Y"], "", ASKS),
        ("Permission", &["Y", ""], "", ASKS),
        ("Consent withheld", &["", "Y"], "", ASKS),
        ("Consent to surgery,Consent source", &["Y,Web", ",Desk"], "", ""),
        ("Not subscribed", &["", "Y"], "", ASKS),
        ("Withheld consent", &["N", "Y"], "", ASKS),
        ("X-ray consent", &["Y", "Y"], "", ""),
        ("회원탈퇴여부", &["N", "Y"], "", ASKS),
        ("SMS consent,Texts refused", &["Y,", "Y,Y"], "--where=SMS consent=Y", ASKS),
        ("SMS consent,Texts refused", &["Y,", "N,Y"], "--where=SMS consent=Y", "3 EXCLUDED"),
        ("SMS consent,수신거부 사유", &["Y,", "Y,이사"], "--where=SMS consent=Y", ASKS),
        ("알림톡 수신동의,SMS consent", &["Y,Y", "Y,"], "--where=알림톡 수신동의=Y", ASKS),
        ("Opt-out reason", &["", "moved away"], "", ASKS),
        ("SMS notices,Consent,Parental consent", &["Yes,,", "No,Y,"], "--where=SMS notices=Yes", "3 EXCLUDED"),
        ("SMS notices,Consent", &["Yes,Y", "Yes,N"], "--where=SMS notices=Yes", "3 REFUSES"),
        ("Marketing,SMS consent", &["Y,Y", "Y,"], "--notice|--where=Marketing=Y", ASKS),
        ("SMS consent,Memo", &["Y,", "Y,Cancelled by the customer"], "--where=SMS consent=Y", "3 MARKED_VOID"),
    ]);
}

#[test]
fn outside_advertising_a_known_negation_counts_and_a_condition_selects_any_other_no() {
    #[rustfmt::skip]
    check("", &[
        ("Customer opt-out", &["N", "Y"], "", "3 REFUSES"),
        ("문자 수신 안함", &["N", "Y"], "--where=문자 수신 안함=N", "3 EXCLUDED"),
        ("문자 수신 안함", &["N", "Y"], "--where=문자 수신 안함!=Y", "2 REFUSES, 3 EXCLUDED"),
    ]);
}

#[test]
fn advertising_asks_about_any_other_column_that_may_refuse_it() {
    #[rustfmt::skip]
    check("--advertising|--where=Consent=Y", &[
        ("Consent,이벤트·혜택", &["Y,동의", "Y,미동의"], "", ASKS),
        ("Consent,이벤트·혜택", &["Y,동의", "N,미동의"], "", "3 EXCLUDED"),
        ("Consent,Special deals", &["Y,Agreed", "Y,Declined"], "", ASKS),
        ("Consent,Special deals", &["Y,Agreed", "Y,Declined"], "--where=Special deals=Agreed", "3 EXCLUDED"),
        ("Consent,Upgrade", &["Y,Agreed", "Y,Declined"], "--ignore-column=Upgrade", ""),
        ("Consent,Memo", &["Y,초인종 금지", "Y,Declined"], "", "3 REFUSES"),
        ("Consent,Marketing preference", &["Y,All", "Y,Post only"], "", ASKS),
        ("Consent,Refused consent", &["Y,", "Y,Y"], "", ASKS),
        ("Consent,Consent source", &["Y,Web", "Y,"], "", ""),
        ("Consent,Refused ads", &["Y,N", "Y,Y"], "", ASKS),
        ("Consent,Pref", &["Y,", "Y,Refused 2026-12-01"], "", ASKS),
        ("Consent,회원상태", &["Y,정상", "Y,미동의"], "--where=회원상태!=탈퇴", "3 REFUSES"),
        ("Consent,Offers", &["Y,Yes", "Y,"], "", ASKS),
        ("Consent,Email consent,Contact name,개인정보수집동의", &["Y,Refused,Kim,Y", "Y,,Lee,Y"], "", ""),
    ]);
}

#[test]
fn a_plain_refusal_of_advertising_binds_whatever_is_answered() {
    #[rustfmt::skip]
    check("--advertising", &[
        ("Marketing consent", &["Y", "N"], "--ignore-column=Marketing consent", "3 REFUSES"),
        ("Push marketing consent", &["Y", "N"], "--ignore-column=Push marketing consent", ""),
        ("Special deals", &["Agreed", "Refused"], "--where=Special deals=Agreed|--where=Special deals=Refused", "3 REFUSES"),
        ("Subscription status", &["Active", "Cancelled"], "--ignore-column=Subscription status", ""),
        ("Quote status", &["Accepted", "Declined"], "--where=Quote status=Declined", "2 EXCLUDED"),
        ("Refused advertising", &["Y", "N"], "--where=Refused advertising=N", "2 EXCLUDED"),
    ]);
}

#[test]
fn whoever_selects_the_empty_cells_says_that_a_tick_refuses() {
    let desk = Desk::new(false);
    desk.write("Name,Phone,Skip promo\nA,010-2000-0001,\nB,010-2000-0002,Y\nB,010-2000-0002,\n");
    let report = desk.send(
        "a",
        "Sale",
        "--advertising|--where=Skip promo=|--skip-invalid",
    );
    assert_eq!(report["queued"], 1);
}

#[test]
fn a_terminal_asks_which_value_means_agreed_and_the_list_remembers_it() {
    let desk = Desk::new(false);
    desk.write(&sheet(
        "Refused advertising,Marketing source",
        &["Y,Web", "N,Web"],
    ));
    let said = desk.on_terminal("a", "Sale", "--advertising|--at=3d", "1\nignore\ny\n");
    for words in [
        "1. Refused advertising: N",
        "--where 'Refused advertising=N'",
        "Added 1 row",
    ] {
        assert!(said.contains(words), "{said}");
    }

    desk.write(&sheet("Refused advertising", &["Y", "N", "N", "Y"]));
    let report = desk.send("a", "Sale", "--update");
    assert_eq!(
        (unsent(&report).as_str(), &report["queued"]),
        ("2 EXCLUDED, 5 EXCLUDED", &1.into())
    );
}

#[test]
fn a_refusal_under_a_partly_known_heading_holds_her_advertisement_unless_it_is_selected() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    desk.write(&sheet("Town", &["A", "B"]))
        .send("sale", "Sale", "--advertising|--at=3d");

    desk.write(&sheet("문자 수신 안함", &["N", "Y"])).send(
        "a",
        "Closed",
        "--where=문자 수신 안함=N",
    );
    desk.has("sale", "PENDING PENDING");
    desk.write(&sheet("고객 문자 수신", &["Y", "N"]))
        .send("b", "Open", "--where=고객 문자 수신=Y");
    desk.has("sale", "PENDING HELD");
}

#[test]
fn a_second_table_stops_the_file_in_both_commands_if_its_headings_differ() {
    let desk = Desk::new(false);
    let file = desk.world.path("list").display().to_string();
    for (second, is_other) in [
        ("Name,Phone,Email consent,SMS consent", true),
        ("Mobile,Name,SMS consent,Email consent", true),
        ("Name,Phone,SMS consent", true),
        ("Client,Mobile,SMS opt-out,Newsletter", true),
        ("NAME,Phone,SMS Consent,Email consent", false),
    ] {
        desk.write(&format!("Name,Phone,SMS consent,Email consent\nA,010-2000-0001,Y,N\n{second}\nB,010-2000-0002,N,Y\n"));
        let sent = desk.run("a", "Closed", "--where=SMS consent=Y|--skip-invalid");
        let imported = desk
            .world
            .command(&["suppress", "import", &file, "--where=SMS consent=N"]);

        for done in [sent, imported] {
            match is_other {
                true => says(&done, 65, "row 3 begins another table"),
                false => assert_eq!(done.code, 0, "{}", done.text()),
            }
        }
        let blocked = desk.world.ask("outbox", "SELECT count(*) FROM suppress");
        assert_eq!(blocked, Some(u32::from(!is_other)));
    }

    desk.write("Name,Phone,Email,Prefers,Source\nC,010-2000-0003,,,\nD,,,Email,Phone\n");
    assert_eq!(unsent(&desk.send("b", "Open", "")), "3 EMPTY_CELL");
}
