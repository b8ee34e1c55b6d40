//! A branch outside Korea does not send while it has Korean settings, and its input is not misread.

use std::fs;

use serde_json::Value;

use crate::support::{World, programs, reason, side_by_side, wait};

const TEXTS: &str = "payload = 'neutral'\nbody = '{\"to\": {{ recipient }}, \"text\": {{ text }}}'";
const TWILIO: &str = "[[destination]]\nname = 'tw'\ntype = 'twilio'\nurl = 'http://VENDOR'
    account_sid = 'AC11111111111111111111111111111111'\nauth_token = 'file:password'\nfrom = '+13125550100'";
const CHICAGO: &str = "timezone = 'America/Chicago'";
const IN_THE_US: &str = "timezone = 'America/Chicago'\nregion = 'US'";

fn set_place(world: &World, place: &str, more: &str) {
    world.configure(&format!("{TEXTS}\n{more}"));
    let settings = fs::read_to_string(world.path("onceward.toml")).unwrap();
    let settings = settings.replace("region = 'KR'\n", "");
    let agent = format!("[agent]\n{place}");
    world.write("onceward.toml", &settings.replace("[agent]", &agent));
}

fn branch(place: &str) -> World {
    let world = World::new();
    set_place(&world, place, "");
    world
}

#[test]
fn init_names_the_zone_and_the_region() {
    for (system_zone, said_zone) in [
        ("UTC", "Asia/Seoul (only a fallback"),
        ("America/Chicago", "America/Chicago\n"),
        ("Asia/Seoul", "Asia/Seoul\n"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let mut init = programs::command(programs::onceward());
        init.args(["init", "--dir"]).arg(folder.path());

        let said = String::from_utf8(init.env("TZ", system_zone).output().unwrap().stdout).unwrap();
        assert!(said.contains(said_zone) && said.contains(": KR"), "{said}");

        // Each commented line works once it is used.
        let file = folder.path().join("onceward.toml");
        let mut settings = fs::read_to_string(&file).unwrap();
        for key in ["region", "kakao_channel", "advertising"] {
            assert!(settings.contains(&format!("\n#{key} = ")), "{key}");
            settings = settings.replace(&format!("\n#{key}"), &format!("\n{key}"));
        }
        fs::write(&file, settings).unwrap();
        let again = init.output().unwrap();
        assert!(String::from_utf8(again.stdout).unwrap().contains(": US\n"));
    }
}

#[test]
fn a_place_that_is_only_half_set_is_an_error() {
    let world = World::new();
    for (place, more, expected) in [
        (
            CHICAGO,
            "",
            ":1: [agent].region is missing, although timezone is",
        ),
        ("", TWILIO, "region is missing, although the destination tw"),
        (
            "region = 'US'",
            "",
            "timezone is Asia/Seoul, although region is US",
        ),
    ] {
        set_place(&world, place, more);
        for command in ["check", "run"] {
            let said = world.exits(78, &[command]);
            assert!(said.contains(expected), "{place}: {said}");
        }
    }

    for (place, more) in [
        ("", ""),
        ("region = 'KR'\ntimezone = 'UTC'", TWILIO),
        (IN_THE_US, TWILIO),
    ] {
        set_place(&world, place, more);
        let _agent = world.start();
        assert!(!world.exits(0, &["check"]).contains("[agent]"));
    }
}

#[test]
fn init_asks_for_a_region_unless_the_vendor_is_korean() {
    for (vendor, zone, asks) in [
        ("twilio", "UTC", true),
        ("http", "Australia/Sydney", true),
        ("http", "Asia/Seoul", false),
        ("bizppurio", "Australia/Sydney", false),
        ("solapi", "America/Denver", false),
        ("nhn", "America/Denver", false),
        ("aligo", "America/Denver", false),
        ("sens", "America/Denver", false),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let mut init = programs::command(programs::onceward());
        init.args(["init", "--vendor", vendor, "--dir"])
            .arg(folder.path());

        let done = init.env("TZ", zone).output().unwrap();
        let said = String::from_utf8(done.stderr).unwrap();
        assert!(done.status.success(), "{said}");
        assert_eq!(said.contains("region is missing"), asks, "{vendor}: {said}");

        let settings = fs::read_to_string(folder.path().join("onceward.toml")).unwrap();
        assert!(!settings.contains("\nregion"));
    }
}

#[test]
fn a_reload_does_not_apply_half_of_a_new_place() {
    let world = branch("");
    let _agent = world.start();

    set_place(&world, IN_THE_US, TWILIO);
    let refused = world.command(&["reload"]);
    assert!(refused.code != 0 && refused.text().contains("Restart the agent"));
    assert!(preview(&world, &["2100-03-04"], &[]).contains("Asia/Seoul"));
}

#[test]
fn an_opt_out_needs_a_country_code_until_the_region_is_written() {
    let world = branch(CHICAGO);
    let opt_outs = || world.rows("outbox", "SELECT count(*) FROM suppress");

    world.write("stop.csv", "Phone\n(312) 555-0197\n010-2000-0001\n");
    let file = world.path("stop.csv").display().to_string();
    for arguments in [
        ["add", "(312) 555-0199"],
        ["add", "0491 570 006"],
        ["import", &file],
    ] {
        let said = world.exits(65, &[&["suppress"], &arguments[..]].concat());
        assert!(said.contains("needs + and its country code"), "{said}");
    }
    assert_eq!(opt_outs(), "0");

    world.exits(0, &["suppress", "add", "+1 312 555 0198"]);
    set_place(&world, IN_THE_US, "");
    world.exits(0, &["suppress", "add", "(312) 555-0199"]);

    let _agent = world.start();
    for number in ["'(312) 555-0198'", "'+13125550199'"] {
        let hello = [("recipient", number), ("payload", r#"'{"text":"Hi"}'"#)];
        world.ends(&world.insert_with(&number[1..5], &hello), "SKIPPED", 0);
    }
}

/// Both Australia and Korea have this number.
const AMBIGUOUS: &str = "'0491 570 006'";

#[test]
fn a_number_that_was_read_as_korean_is_held_once_the_region_is_another() {
    let late = "body = '{\"to\": {{ recipient | e164 }}}'";
    let cases = [(TEXTS, "AU"), (late, "AU"), (TEXTS, "KR")];
    side_by_side(cases, |(destination, region)| {
        let world = World::with(destination);
        let insert = |key: &str, to: &str, payload: &str| {
            world.insert_with(key, &[("recipient", to), ("payload", payload)])
        };
        let text = r#"'{"text":"Hi"}'"#;

        world.exits(0, &["pause"]);
        let agent = world.start();
        let doubtful = insert("doubtful", AMBIGUOUS, text);
        let mut certain = vec![
            insert("code", "'+82 10 2000 0001'", text),
            insert("payload", AMBIGUOUS, r#"'{"text":"Hello","region":"KR"}'"#),
        ];
        let has_list = destination == TEXTS;
        if has_list {
            world.write("list.csv", "Phone\n0491 570 156\n");
            let list = world.path("list.csv").display().to_string();
            world.exits(
                0,
                &["send", &list, "--batch", "news", "--text", "News", "--yes"],
            );
        }
        let held = if has_list { 2 } else { 1 };
        wait("they wait", || world.count("PENDING") == 2 + held);
        agent.stop();

        let place = format!("[agent]\nregion = '{region}'\ntimezone = 'Australia/Sydney'");
        let settings = fs::read_to_string(world.path("onceward.toml")).unwrap();
        world.write("onceward.toml", &settings.replace("[agent]", &place));
        let _agent = world.start();
        certain.push(insert("new", AMBIGUOUS, r#"'{"text":"Welcome"}'"#));
        world.exits(0, &["resume"]);
        for id in &certain {
            world.ends(id, "SENT", 1);
        }

        if region != "KR" {
            world.ends(&doubtful, "HELD", 0);
            assert!(reason(&world, &doubtful).starts_with("OTHER_REGION: "));
            wait("all are held", || world.count("HELD") == held);
            let said = world.exits(1, &["release", "--all", "--yes"]);
            assert!(said.contains("only a release by its ID"), "{said}");
            assert_eq!(world.count("HELD"), held);
            world.exits(0, &["release", &doubtful]);
        }
        world.ends(&doubtful, "SENT", 1);
    });
}

#[test]
fn a_leading_zero_is_invalid_under_the_calling_code_1() {
    let world = World::new();
    for (region, number, error) in [
        ("US", "07812 555014", "for region US"),
        ("US", "+07812 555014", "check its country code"),
        ("DE", "+07812 555014", "check its country code"),
        ("CA", "0 416 555 0199", "for region CA"),
        ("US", "+1 555", "check its country code"),
        ("US", "+1 0781 255 5014", ""),
        ("US", "011 44 7812 555014", ""),
        ("US", "011 1 781 255 5014", ""),
        ("US", "001 781 255 5014", ""),
        ("US", "(781) 255-5014", ""),
        ("GB", "07812 555014", ""),
        ("JP", "010-1-202-555-0123", ""),
        ("IL", "013 1 202 555 0123", ""),
        ("SG", "018 1 202 555 0123", ""),
        ("PR", "0 202 555 0123", "for region PR"),
    ] {
        set_place(&world, &format!("{CHICAGO}\nregion = '{region}'"), "");
        let message = ["--key", "a", "--kind", "K", "--text", "Hi", "--to", number];
        let code = if error.is_empty() { 0 } else { 65 };

        let said = world.exits(code, &[&["enqueue", "--dry-run"], &message[..]].concat());
        assert!(said.contains(error) && !said.contains("KR"), "{said}");
    }
}

#[test]
fn an_opt_out_with_a_leading_zero_blocks_what_it_did() {
    let world = branch(IN_THE_US);
    world.exits(0, &["suppress", "add", "07812 555014"]);

    let _agent = world.start();
    let hello = [
        ("recipient", "'+17812555014'"),
        ("payload", r#"'{"text":"Hi"}'"#),
    ];
    world.ends(&world.insert_with("hello", &hello), "SKIPPED", 0);
}

/// Previews a list with these send times.
fn preview(world: &World, dates: &[&str], flags: &[&str]) -> String {
    let rows = dates.iter().enumerate();
    let rows = rows.map(|(row, date)| format!("+1312555010{row},{date} 14:30\n"));
    world.write(
        "list.csv",
        &format!("Phone,When\n{}", String::from_iter(rows)),
    );

    let file = world.path("list.csv").display().to_string();
    let send = [
        "send",
        &file,
        "--batch",
        "b",
        "--text",
        "Hi",
        "--at-column",
        "When",
    ];
    world
        .command(&[&send[..], &["--dry-run"], flags].concat())
        .out
}

#[test]
fn only_an_ambiguous_american_date_is_read_month_first() {
    let world = World::new();
    world.set_now_ms(2_082_758_400_000); // 1 January 2036

    // 3 April 2036 is a Thursday.
    for (region, dates, days, invalid, warning) in [
        (
            "US",
            &["3/4/2036", "03/05/2036"][..],
            "03-04 03-05",
            0,
            "month first",
        ),
        ("US", &["3/4/2036", "3/14/2036"], "03-04 03-14", 0, ""),
        ("US", &["3/4/2036", "31/1/2036"], "01-31", 1, ""),
        (
            "US",
            &["3/4/2036", "31/1/2036", "1/30/2036"],
            "01-30 01-31",
            1,
            "",
        ),
        ("US", &["3/4/2036", "Thu 3/4/2036"], "04-03", 1, ""),
        ("US", &["3/4/2036", "31/1/36"], "01-31", 1, ""),
        ("US", &["3/4/2036", "31-1-36"], "01-31", 1, ""),
        (
            "US",
            &["3/4/2036", "3.5.2036", "3/6", "3/7/36"],
            "03-04 03-07",
            2,
            "month first",
        ),
        ("US", &["3/3/2036"], "03-03", 0, ""),
        ("CA", &["3/4/2036"], "", 1, ""),
        ("GB", &["3/4/2036", "31/1/2036"], "01-31 04-03", 0, ""),
        ("GB", &["3/2/2036", "2/13/2036"], "02-13", 1, ""),
        ("AU", &["2/13/2036", "3/2/2036"], "02-13", 1, ""),
        ("CA", &["3/2/2036", "2/13/2036"], "02-13 03-02", 0, ""),
        ("KR", &["3/2/2036", "2/13/2036"], "02-13 03-02", 0, ""),
    ] {
        set_place(&world, &format!("{CHICAGO}\nregion = '{region}'"), "");
        let report: Value = serde_json::from_str(&preview(&world, dates, &["--json"])).unwrap();

        let read = report["days"].as_object().unwrap().keys();
        let read = Vec::from_iter(read.map(|day| &day[5..])).join(" ");
        assert_eq!(
            (&*read, &report["invalid"]),
            (days, &invalid.into()),
            "{dates:?}"
        );

        let mut warnings = report["warnings"].as_array().unwrap().iter();
        let about_order = warnings.find(|one| one["code"].as_str().unwrap().ends_with("_FIRST"));
        let text = about_order.map_or("", |one| one["text"].as_str().unwrap());
        assert!(
            text.contains(warning) && text.is_empty() == warning.is_empty(),
            "{dates:?}: {text}"
        );
    }

    assert!(preview(&world, &["4.3.2036"], &[]).contains("--date-order"));
}

#[test]
fn a_preview_names_the_zone_that_the_agent_uses() {
    let world = branch("");
    let _agent = world.start();
    set_place(&world, &format!("{CHICAGO}\nregion = 'KR'"), "");
    let said = preview(&world, &["2100-03-04"], &[]);
    assert!(
        said.contains("Asia/Seoul") && said.contains("at 14:30"),
        "{said}"
    );

    world.exits(0, &["reload"]);
    assert!(preview(&world, &["2100-03-04"], &[]).contains("America/Chicago"));
}

#[test]
fn nothing_promises_to_send_an_advertisement_outside_its_hours() {
    let world = World::new();
    world.set_time_of_day(22);
    let _agent = world.start();
    let class = ("class", "'ADVERTISING'");
    let next_week = (world.now_ms() + 7 * 86_400_000).to_string();
    let due = world.insert_with("due", &[class]);
    let later = world.insert_with("later", &[class, ("not_before_ms", &next_week)]);
    world.hurry("both wait", || {
        world.count("PENDING") == 2 && world.exits(0, &["show", &due]).contains("only from")
    });

    assert!(!world.exits(0, &["show", &due]).contains("--now"));
    assert!(
        world
            .exits(0, &["show", &later])
            .contains("when the advertising hours next begin")
    );

    for id in [&due, &later] {
        let said = world.exits(0, &["release", "--now", id]);
        assert!(
            said.contains("waits for the advertising hours") && !said.contains("sent now"),
            "{said}"
        );
    }
}

#[test]
fn without_a_written_window_korean_numbers_get_the_hours_of_korea() {
    let written = "[class.ADVERTISING]\nwindow = ['08:00', '20:50']";
    // The hour in Korea. Three there is about noon in Chicago, and sixteen about one at night.
    let cases = [
        (3, "", "PENDING", "SENT"),
        (16, "", "SENT", "PENDING"),
        (3, written, "SENT", "SENT"),
    ];
    side_by_side(cases, |(hour, window, korean, american)| {
        let world = World::new();
        world.set_time_of_day(hour);
        set_place(&world, &format!("{CHICAGO}\nregion = 'KR'"), window);
        let _agent = world.start();

        for (number, status) in [("'01020000001'", korean), ("'+13125550101'", american)] {
            let columns = [
                ("class", "'ADVERTISING'"),
                ("recipient", number),
                (
                    "payload",
                    r#"'{"text": "(광고)Shop Sale 무료수신거부 080-000-0000"}'"#,
                ),
                ("created_at_ms", &world.now_ms().to_string()),
            ];
            let id = world.insert_with(&number[2..8], &columns);
            if status == "SENT" {
                world.ends(&id, status, 1);
            } else {
                wait("it waits", || {
                    world.status(&id) == status && reason(&world, &id).starts_with("WINDOW")
                });
                assert_eq!(reason(&world, &id).contains("Korean time"), hour == 3);
            }
        }
    });
}
