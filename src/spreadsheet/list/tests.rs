use super::*;
use crate::base::text::lines::tests::{for_seeds, save};
use crate::model::recipient::{self, Region};
use crate::spreadsheet::table;

/// Recipients without the prefix that all test numbers share, `-` for a skipped row and `!` for a
/// rejection.
fn read(bytes: &[u8], columns: &str) -> Result<String, ListError> {
    let columns: Vec<String> = columns.split_whitespace().map(str::to_owned).collect();
    let options = Options {
        columns: &columns,
        accepts_ids: true,
        ..Options::default()
    };
    let sheets = table::read(bytes).unwrap();
    let show = |entry: Entry| match entry.finding {
        Finding::Recipient(text) => {
            recipient::keys(&text, Region::KOREA)[0].replace("+82100000", "")
        }
        Finding::Skipped | Finding::Excluded => "-".to_owned(),
        Finding::Rejected(_) => "!".to_owned(),
    };
    Ok(List::new(&sheets, &options)?
        .entries()
        .map(show)
        .collect::<Vec<_>>()
        .join(" "))
}

#[test]
fn every_row_is_accounted_for() {
    for (text, expected) in [
        ("회원번호,H.P\n1012345678,1000002001.0", "- 2001"),
        (
            "문의 02-000-0001\n전화번호\n010-0000-2001\n전화번호\n010-0000-2002\n총 2명",
            "! - 2001 - 2002 -",
        ),
        (
            "name,phone\nA,\nB,없음\nC,010-****-2001\nD,O10-0000-2001\nE,010-0000-2002",
            "- ! ! ! ! 2002",
        ),
        ("010-0000-200\n010-0000-2002", "! 2002"),
        (
            "\"010-0000-2001 / 010-0000-2002\n01000002003\"",
            "2001 2002 2003",
        ),
        (
            "010-0000-2001/2002\n010-0000-2003~4\n010-0000-2005 010-0000-200",
            "2001 ! 2003 ! 2005 !",
        ),
        (
            "1 010-0000-2001\n고객:010-0000-2002 (2026-12-01)",
            "2001 2002",
        ),
        ("010-0000-2001,also 010-0000-2002", "2001 !"),
        ("2026-12-01 09:00,01/12/2026,=\"01000002001\"", "2001"),
        ("010-0000-2001,010-0000-2002\n010-0000-2003", "ambiguous"),
        ("a@example.com,010-0000-2001", "ambiguous"),
        ("1,01E+09", "!"),
        (
            "store-1\n010-0000-2001\nA@example.com",
            "store-1 2001 a@example.com",
        ),
        ("recipient\n강남점\n17", "- 강남점 17"),
        ("고객 010-0000-2001\n전화", "2001 -"),
        ("10000020\n010-0000-2003\ntel1000002004", "! 2003 !"),
        ("alice\nbob\na@example.com", "alice bob a@example.com"),
        ("2026-12-01~2026-12-24\nphone\n01000002001", "- - 2001"),
        (
            "country code,phone\n1,4155550100\n+82,1000002001",
            "- ! 2001",
        ),
        ("고객,9999-2001", "!"),
        (
            "a\0b,010-0000-2001\nc,010-0000-2002\nd,010-0000-2003",
            "2001 2002 2003",
        ),
        ("1,000,002,001", "refused"),
        ("010,0000,2001", "refused"),
        ("이름\n고객", "refused"),
        ("수신거부 명단\n이름,휴대폰", "refused"),
    ] {
        let found = match read(text.as_bytes(), "") {
            Ok(found) => found,
            Err(ListError::Ambiguous(_)) => "ambiguous".to_owned(),
            Err(_) => "refused".to_owned(),
        };
        assert_eq!(found, expected, "{text}");
    }
}

#[test]
fn columns_are_chosen_by_heading_letter_or_position() {
    let text = "이름,휴대폰,보호자 연락처\n고객,010-0000-2001,010-0000-2002".as_bytes();
    for (columns, expected) in [
        ("b", "- 2001"),
        ("보호자연락처", "- 2002"),
        ("2 3", "- 2001 2002"),
        ("all", "- 2001 2002"),
    ] {
        assert_eq!(read(text, columns).as_deref(), Ok(expected));
    }
    assert_eq!(read(text, "A"), Err(ListError::WrongColumn));
    assert_eq!(read(text, "D"), Err(ListError::NoSuchColumn("D".into())));
}

#[test]
fn the_phone_column_is_found_in_any_layout() {
    for_seeds(200, |random| {
        let mut order = [0, 1, 2, 3, 4];
        random.shuffle(&mut order);
        let separator = [",", ";", "\t", "|"][random.usize(..4)];
        let line = |cells: [&str; 5]| order.map(|index| cells[index]).join(separator) + "\n";
        let mut text = ["", "수신거부 명단\n\n"][random.usize(..2)].to_owned();
        if random.bool() {
            text += &line([
                ["휴대폰", "Mobile No.", "Nummer"][random.usize(..3)],
                "이름",
                "회원번호",
                "",
                "날짜",
            ]);
        }
        let numbers: Vec<String> = (2001..random.u32(2002..2010))
            .map(|number| number.to_string())
            .collect();
        for number in &numbers {
            let prefix = [
                "010-0000-",
                "0100000",
                "100000",
                "+82 10 0000 ",
                "'010.0000.",
            ][random.usize(..5)];
            text += &line([
                &format!("{prefix}{number}"),
                "예약 고객",
                "202600001",
                "",
                "2026-12-01",
            ]);
        }
        assert_eq!(
            read(&save(&text, random), "")
                .unwrap()
                .trim_start_matches("- "),
            numbers.join(" "),
            "{text}"
        );
    });
}
