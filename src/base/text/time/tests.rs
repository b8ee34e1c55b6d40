use super::*;
use crate::base::text::lines::tests::for_seeds;

fn read(text: &str, towards: Towards) -> Result<String, TimeError> {
    let now: ZonedDateTime = "2026-11-30T16:40:00[Asia/Seoul]".parse().unwrap();
    Ok(parse(text, towards, &now)?
        .to_zoned_datetime(now.time_zone().clone())
        .strftime("%F %R")
        .to_string())
}

#[test]
fn spellings_of_one_time_agree() {
    let spellings = "2026-12-01 18:30|2026-12-01T11:30:00+02:00|2026-12-01T09:30[Europe/London]|2026/12/1 18:30:00|\
        2026. 12. 1. 오후 6:30|2026.12.01(화) 18:30|2026년 12월 1일 화요일 오후 6시 30분|26년12월1일 18시30분|12월 1일 저녁 6시 반|\
        내일 18:30|Tomorrow at 6:30 p.m.|6:30pm tomorrow|1 Dec 2026 6.30pm|202612011830|20261201 183000|Dec 1st, 2026 6:30\u{202f}PM|\
        Tue, 01 Dec 2026 09:30:00 GMT|2026-12-01 18:30 KST|2026-12-01 18:30:00 +0900|2026-12-01 04:30 UTC-5|\
        2026-12-01 04:30:00 -0500| ２０２６－１２－０１　１８：３０ |1796117400000|25h50m|PT25H50M|in 25 hours 50 minutes|1일 1시간 50분 후";
    for text in spellings.split('|') {
        assert_eq!(
            read(text, Towards::Future).as_deref(),
            Ok("2026-12-01 18:30"),
            "{text}"
        );
    }
}

#[test]
fn the_direction_applies_unless_the_text_has_one() {
    for (text, past, future) in [
        ("2h", "2026-11-30 14:40", "2026-11-30 18:40"),
        ("2h ago", "2026-11-30 14:40", "2026-11-30 14:40"),
        ("1일 전", "2026-11-29 16:40", "2026-11-29 16:40"),
        ("18:00:00", "2026-11-29 18:00", "2026-11-30 18:00"),
        ("8:30", "2026-11-30 08:30", "2026-12-01 08:30"),
        ("12am", "2026-11-30 00:00", "2026-12-01 00:00"),
        ("오후 12시", "2026-11-30 12:00", "2026-12-01 12:00"),
        ("24:00", "2026-11-30 00:00", "2026-12-01 00:00"),
        ("1월 5일", "2026-01-05 00:00", "2027-01-05 00:00"),
        ("11월 29일", "2026-11-29 00:00", "2026-11-29 00:00"),
        ("25.12.2026", "2026-12-25 00:00", "2026-12-25 00:00"),
    ] {
        assert_eq!(read(text, Towards::Past).as_deref(), Ok(past), "{text}");
        assert_eq!(read(text, Towards::Future).as_deref(), Ok(future), "{text}");
    }
}

#[test]
fn ambiguous_and_impossible_times_are_refused() {
    let texts = "|9|1800|25:00|25:00:00|13am|3시|3일|3일 18:00:00|tomorrow|1796111111|2026-13-01|2026.2.30|01/02/2027|26.12.01|\
        2026-12-01 (수)|09:00-10:00|18:00 EST|monday 09:00";
    for text in texts.split('|') {
        assert!(read(text, Towards::Future).is_err(), "{text}");
    }
}

#[test]
fn a_range_is_not_read_as_an_offset() {
    for time in [
        " 09:00-10:00",
        " 09:00-09:30",
        " 22:00-02:00",
        " 0900-1000",
        " 09-10",
        " 14:00:00-15:00",
        "T14:00-15:00",
    ] {
        assert_eq!(
            read(&format!("2026-12-01{time}"), Towards::Future),
            Err(TimeError::Range),
            "{time}"
        );
    }
    for time in [
        "T09:00-10:00",
        " 09:00:00-10:00",
        " 09:00:00-10",
        " 09:00 -10:00",
        " 09:00 UTC-10",
        "T14:00-05:00",
        " 14:00-05:00",
    ] {
        assert_eq!(
            read(&format!("2026-12-01{time}"), Towards::Future).as_deref(),
            Ok("2026-12-02 04:00"),
            "{time}"
        );
    }
}

#[test]
fn the_offset_of_the_configured_zone_is_no_range() {
    let now: ZonedDateTime = "2026-11-01T12:00-10:00[Pacific/Honolulu]"
        .parse()
        .expect("a time");
    assert_eq!(
        parse("2026-12-01 09:00-10:00", Towards::Future, &now).ok(),
        "2026-12-01T19:00Z".parse().ok()
    );
}

#[test]
fn formatted_times_round_trip_and_damaged_ones_never_panic() {
    for_seeds(200, |random| {
        let time = Timestamp::from_second(60 * random.i64(17_000_000..60_000_000)).unwrap();
        let time = time.to_zoned_datetime(TimeZone::UTC);
        for format in [
            "%Y%m%d%H%M",
            "%Y. %-m. %-d. %p %-I:%M",
            "%Y년 %-m월 %-d일 %H시 %M분",
            "%A, %B %-d, %Y %I:%M %p",
        ] {
            let text = time.strftime(format).to_string();
            assert_eq!(
                read(&text, Towards::Past),
                Ok(time.strftime("%F %R").to_string()),
                "{text}"
            );
            let _ = read(
                &text
                    .chars()
                    .filter(|_| random.u8(..5) > 0)
                    .collect::<String>(),
                Towards::Future,
            );
        }
    });
}

#[test]
fn a_range_of_days_means_its_start() {
    let now = "2026-12-30T10:00[Asia/Seoul]".parse().unwrap();
    for (start, rest) in [
        ("2027-03-26", " ~ 2027-03-28"),
        ("2027-03-26", " to 2027-03-28"),
        ("2027-03-26(금)", "～2027-03-28(일) (2박)"),
        ("2027-03-26 15:00", " - 2027-03-28 11:00"),
        ("2027.03.26", "~03.28"),
        ("27.03.26", "~27.03.28"),
        ("3월 26일", "부터 28일까지"),
        ("06/04/2027", "-08/04/2027"),
        ("Mar 26", " – Mar 28"),
        ("Jan 11 – Jan 14, 2028", ""),
        ("8/20 ~ 8/22/27", ""),
        ("2027-03-26", ""),
        ("2027-03-26 2:00-2:30 PM", ""),
        ("3/26/2027 2.00-2.30 pm", ""),
        ("2027-03-26 14:00~14:30", ""),
        ("2027-03-26T09:00-05:00", ""),
        ("2027-03-26 - moved to 2027-04-02", ""),
    ] {
        assert_eq!(without_last_day(&format!("{start}{rest}"), &now), start);
    }
}
