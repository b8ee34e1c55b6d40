//! Times and cells as other programs export them. The files in `field/` were made anew from public
//! bug reports.

use serde_json::Value;

use super::desk::{Desk, by_command_and_job, unsent};
use super::{edit_settings, says};

const DAY_AND_TIME: &str = "--at-column=Day|--at-column=Time";

/// On 10 January 2028.
fn desk_in(zone: &str, region: &str) -> Desk {
    let desk = Desk::new(false);
    let settings = format!("[agent]\nregion = '{region}'\ntimezone = '{zone}'\n");
    edit_settings(&desk.world, "[agent]\n", &settings);
    let now: jiff::Timestamp = "2028-01-10T18:00Z".parse().expect("a time");
    desk.world.set_now_ms(now.as_millisecond());
    desk
}

fn in_denver() -> Desk {
    desk_in("America/Denver", "US")
}

/// The invalid and left-out rows of a new list, and the send times of the others in UTC.
fn outcome(desk: &Desk, csv: &str, text: &str, flags: &str) -> (String, String) {
    let count: u32 = desk
        .world
        .ask("outbox", "SELECT count(*) FROM outbox")
        .expect("a count");
    let batch = format!("list-{}", desk.world.now_ms());
    let report: Value = desk
        .write(csv)
        .send(&batch, &format!("{text} {count}"), flags);

    let sql = format!(
        "SELECT strftime('%m-%d %H:%M', not_before_ms / 1000, 'unixepoch') FROM outbox
          WHERE dedup_key GLOB 'batch:{batch}:*' ORDER BY recipient"
    );
    let times = desk.world.rows("outbox", &sql).replace('\n', ", ");
    (unsent(&report), times)
}

#[track_caller]
fn expect(desk: &Desk, csv: &str, flags: &str, unsent: &str, times: &str) {
    let found = outcome(desk, csv, "Hello", flags);
    assert_eq!((&*found.0, &*found.1), (unsent, times), "{csv}{flags}");
}

fn visits(times: &[&str]) -> String {
    let rows = (1..).zip(times);
    let rows = rows.map(|(index, time)| format!("P{index},+1 303-555-010{index},{time}\n"));
    format!("Name,Phone,Visit\n{}", String::from_iter(rows))
}

#[test]
fn a_date_without_a_time_needs_a_time_of_day() {
    let desk = in_denver();
    let csv = visits(&["2028-01-14", "2028-01-14 00:00:00", "2028-01-14 15:00"]);
    let neither = "2 NEEDS_TIME, 3 NEEDS_TIME";

    expect(&desk, &csv, "--at-column=Visit", neither, "01-14 22:00");
    let flags = "--at-column=Visit|--before=1d";
    expect(&desk, &csv, flags, neither, "01-13 22:00");
    says(&desk.run("other", "Hello", flags), 65, "--at 10:00");

    let all = "01-13 17:00, 01-13 17:00, 01-13 17:00";
    expect(&desk, &csv, &format!("{flags}|--at=10:00"), "", all);
}

#[test]
fn an_hour_without_am_or_pm_is_invalid_where_it_decides_the_send_time() {
    let desk = in_denver();
    let csv = visits(&[
        "2028-01-10 2:30",
        "2028-01-14 2:30",
        "2028-01-14 02:30",
        "2028-01-14 2:30 AM",
        "2028-01-14 9:30",
        "2028-01-03 2:30",
    ]);

    expect(
        &desk,
        &csv,
        "--at-column=Visit|--before=2h",
        "2 INVALID_TIME, 3 INVALID_TIME, 7 TOO_LATE",
        "01-14 07:30, 01-14 07:30, 01-14 14:30",
    );

    let csv = visits(&["2028-01-14 2:30"]);
    let flags = "--at-column=Visit|--at=08:00|--before";
    expect(&desk, &csv, &format!("{flags}=1d"), "", "01-13 15:00");
    expect(&desk, &csv, &format!("{flags}=0d"), "2 INVALID_TIME", "");
}

#[test]
fn a_date_against_the_order_of_the_region_decides_nothing() {
    let flags = "--at-column=Visit|--at=10:00";
    let desk = in_denver();
    let csv = visits(&["3/4/2028", "13/5/2028", "Sat 3/4/2028"]);
    expect(
        &desk,
        &csv,
        flags,
        "2 INVALID_TIME",
        "05-13 16:00, 03-04 17:00",
    );
    says(
        &desk.run("other", "Hello", flags),
        65,
        "Row 3 has day and month",
    );

    let csv = visits(&["3/4/2028", "5/13/2028"]);
    expect(&desk, &csv, flags, "", "03-04 17:00, 05-13 16:00");

    let desk = desk_in("Europe/London", "GB");
    expect(&desk, &csv, flags, "2 INVALID_TIME", "05-13 09:00");
    let csv = visits(&["3/4/2028", "13/5/2028"]);
    expect(&desk, &csv, flags, "", "04-03 09:00, 05-13 09:00");
}

#[test]
fn a_stated_order_of_day_and_month_counts_unless_a_date_contradicts_it() {
    let desk = desk_in("Europe/Dublin", "IE");
    let flags = "--at-column=Visit|--at=10:00";
    let csv = visits(&["06/04/2028"]);
    says(
        &desk.write(&csv).run("other", "Hello", flags),
        65,
        "--date-order",
    );

    let day_first = format!("{flags}|--date-order=day-first");
    expect(&desk, &csv, &day_first, "", "04-06 09:00");
    expect(
        &desk,
        &csv,
        &format!("{flags}|--date-order=month-first"),
        "",
        "06-04 09:00",
    );
    let mixed = visits(&["06/04/2028", "05/13/2028"]);
    expect(&desk, &mixed, &day_first, "2 INVALID_TIME", "05-13 09:00");
    expect(&in_denver(), &csv, &day_first, "", "04-06 16:00");
    let in_seoul = desk_in("Asia/Seoul", "KR");
    let month_first = format!("{flags}|--date-order=month-first");
    expect(
        &in_seoul,
        &visits(&["28.01.29"]),
        &month_first,
        "",
        "01-29 01:00",
    );
    expect(
        &in_seoul,
        &visits(&["28/01/28", "29/02/28"]),
        &day_first,
        "",
        "01-28 01:00, 02-29 01:00",
    );
}

#[test]
fn a_terminal_asks_for_the_order_and_the_list_remembers_it() {
    let desk = desk_in("Europe/Dublin", "IE");
    desk.write(&visits(&["06/04/2028"]));
    let said = desk.on_terminal("a", "Hello", "--at-column=Visit|--at=10:00", "day\ny\n");
    assert!(
        said.contains("is 6 April if") && said.contains("Added 1 row"),
        "{said}"
    );

    let report = desk
        .write(&visits(&["06/04/2028", "07/04/2028"]))
        .send("a", "Hello", "");
    assert_eq!(
        report["days"],
        serde_json::json!({"2028-04-06": 1, "2028-04-07": 1})
    );
}

#[test]
fn a_range_of_days_is_its_start() {
    let csv = visits(&[
        "2028-03-24 ~ 2028-03-26",
        "3/25/2028 - 3/26/2028",
        "2028-03-24 ~ cancelled",
    ]);
    let flags = "--at-column=Visit|--before=1d|--at=11:00";
    expect(
        &in_denver(),
        &csv,
        flags,
        "4 INVALID_TIME",
        "03-23 17:00, 03-24 17:00",
    );
}

#[test]
fn dates_at_midnight_in_utc_are_invalid_where_that_is_the_day_before() {
    let csv = include_str!("field/midnight-utc.csv");
    let flags = "--at-column=Date|--before=1d|--at=10:00";
    let desk = in_denver();
    expect(&desk, csv, flags, "2 UTC_DATE, 3 UTC_DATE, 4 UTC_DATE", "");

    let real_times = csv.replace("18T00", "18T18");
    let times = "01-12 17:00, 01-13 17:00, 01-17 17:00";
    expect(&desk, &real_times, flags, "", times);
    let one_visit = String::from_iter(csv.split_inclusive('\n').take(2));
    expect(&desk, &one_visit, flags, "", "01-12 17:00");

    let with_times = csv.replace("Date", "Day,Time").replace('Z', "Z,17:00");
    let times = "01-14 23:00, 01-15 23:00, 01-18 23:00";
    let with_hour = format!("{DAY_AND_TIME}|--before=1h");
    expect(&desk, &with_times, &with_hour, "", times);

    let times = "01-13 09:00, 01-14 09:00, 01-17 09:00";
    expect(&desk_in("Europe/Berlin", "US"), csv, flags, "", times);
}

#[test]
fn a_zone_in_a_heading_or_a_column_must_be_the_local_one() {
    let desk = in_denver();
    let csv = include_str!("field/zone-column.csv");
    let flags = format!("{DAY_AND_TIME}|--before=1h");
    expect(&desk, csv, &flags, "2 OTHER_ZONE", "01-15 20:00");
    let unnamed = csv.replace("Time Zone", "Place");
    expect(&desk, &unnamed, &flags, "2 OTHER_ZONE", "01-15 20:00");

    let both = "01-14 20:00, 01-15 20:00";
    expect(&desk, csv, &format!("{flags}|--ignore-column=E"), "", both);
    for zone in ["America/Phoenix", "UTC-7", "-07:00", "EST", "Zone B"] {
        expect(
            &desk,
            &csv.replace("America/New_York", zone),
            &flags,
            "",
            both,
        );
    }

    let csv = include_str!("field/zone-heading.csv");
    let flags = "--at-column=C|--before=1h";
    for heading in ["Start (UTC)", "start_gmt", "StartUTC", "Start (+09:00)"] {
        let csv = csv.replace("Start (UTC)", heading);
        expect(&desk, &csv, flags, "2 ZONE_IN_HEADING", "");
    }
    let with_offset = csv.replace(" 17:00", "T17:00Z");
    expect(&desk, &with_offset, flags, "", "01-14 16:00");
    for heading in ["Start (UTC-07:00)", "Date/Time", "Outcome date"] {
        let csv = csv.replace("Start (UTC)", heading);
        expect(&desk, &csv, flags, "", "01-14 23:00");
    }
}

#[test]
fn short_years_and_times_with_a_dummy_date_are_read() {
    let desk = in_denver();
    let flags = format!("{DAY_AND_TIME}|--before=2h");
    let csv = include_str!("field/short-year.csv");
    expect(&desk, csv, &flags, "", "01-14 18:30, 01-14 18:30");
    let far = csv.replace("28,", "31,");
    expect(&desk, &far, &flags, "2 INVALID_TIME, 3 INVALID_TIME", "");

    let csv = include_str!("field/dummy-date.csv");
    let times = "01-14 18:30, 01-14 18:30, 01-14 18:30";
    expect(&desk, csv, &flags, "", times);
    let quoted = outcome(&desk, csv, "At #{Time}", &flags);
    assert_eq!(quoted.0, "2 DUMMY_DATE, 3 DUMMY_DATE");

    let flags = "--at-column=Visit|--at=10:00";
    let csv = visits(&["28.01.14", "28. 1. 15.", "14.01.28"]);
    let korea = desk_in("Asia/Seoul", "KR");
    expect(
        &korea,
        &csv,
        flags,
        "4 INVALID_TIME",
        "01-14 01:00, 01-15 01:00",
    );
    expect(&desk, &visits(&["3/4/28"]), flags, "", "03-04 17:00");
    let britain = desk_in("Europe/London", "GB");
    expect(&britain, &visits(&["3/4/28"]), flags, "2 INVALID_TIME", "");
}

#[test]
fn a_damaged_cell_makes_its_row_invalid_if_the_text_quotes_it() {
    by_command_and_job(|desk| {
        let send = |csv: &str, batch, text| {
            let csv = csv.replace("303-555-", "010-2000-");
            unsent(&desk.write(&csv).send(batch, text, ""))
        };

        let entities = include_str!("field/entities.csv");
        assert_eq!(send(entities, "a", "#{Name}"), "2 HTML, 3 HTML, 4 HTML");
        assert_eq!(send(entities, "b", "Hello"), "");

        let quotes = include_str!("field/quotes.csv");
        let invalid = send(quotes, "c", "#{Item}");
        assert!(invalid.starts_with("2 BROKEN_QUOTES, 3 BROKEN_QUOTES, 4 "));
        assert!(!invalid.contains('5'), "{invalid}");

        let lost = "Phone,Item\n010-2000-0001,Dear ??? of Seoul\n";
        assert_eq!(send(lost, "d", "#{Item}"), "2 UNREADABLE_CELL");

        let items = [
            "A & B",
            "<3",
            "<안내>",
            "Block <B>",
            r#""24"" monitor""#,
            r#"27" monitor"#,
            "Really???",
            "1970-01-01",
        ];
        let rows = (1..).zip(items);
        let rows = rows.map(|(index, item)| format!("010-2000-000{index},{item}\n"));
        let fine = format!("Phone,Item\n{}", String::from_iter(rows));
        assert_eq!(send(&fine, "e", "#{Item}"), "");
    });
}

#[test]
fn a_text_with_html_is_refused() {
    let desk = Desk::new(false);
    desk.write("Phone\n010-2000-0001\n");
    for text in ["Kim &amp; Lee", "Hello<br>Bye", "<a href=x>Shop"] {
        says(&desk.run("a", text, ""), 65, "HTML code");
    }
}
