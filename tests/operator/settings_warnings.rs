//! `check` warns of settings that work, but not as their author expects.

use crate::support::{World, ports};

#[test]
fn single_braces_in_a_url_are_a_warning() {
    let other = "[[destination]]\nname = 'other'\ntype = 'http'\nurl = 'http://VENDOR/{recipient}'";
    let said = World::with(other).exits(0, &["check"]);

    let lines = Vec::from_iter(said.lines().filter(|line| line.contains("sent literally")));
    assert!(lines.len() == 1 && lines[0].contains("other"), "{said}");
}

#[test]
fn a_shared_outbox_is_said_to_keep_holding() {
    let (world, closed) = (World::new(), ports::reserve());
    world.configure(&format!(
        "[[source]]\nname = 'pg'\nurl = 'postgres://shop@127.0.0.1:{}/shop'",
        closed.port()
    ));
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("[[route]]", "[[route]]\non_conflict = 'keep_first'"),
    );
    let said = world.command(&["check"]).text();
    assert!(
        said.contains("does not apply to the shared outbox pg"),
        "{said}"
    );
}

#[test]
fn ignored_settings_placeholders_and_invisible_characters_are_named() {
    let world = World::new();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let check = |code, from: &str, to: &str| {
        world.write("onceward.toml", &settings.replacen(from, to, 1));
        world.exits(code, &["check"])
    };
    let plain = check(0, "", "");

    std::fs::write(
        world.path("password"),
        format!("http://{}/hook \n", world.vendor.address()),
    )
    .unwrap();
    for (code, from, to, expected) in [
        (
            78,
            "[agent]",
            "[agent]\nallowed_recipients = ['010-0000-2001']",
            "delete this list",
        ),
        (
            0,
            "[agent]",
            "[alert]\nheartbeat_interval = '5m'\n[agent]",
            "ignored without heartbeat",
        ),
        (
            0,
            "/send",
            "/SERVICE_ID/send",
            "gateway.url still has a placeholder",
        ),
        (
            0,
            "kind = '*'",
            "kind = 'ORDER\u{200b}'",
            "kind has the invisible character U+200B",
        ),
        (
            0,
            "[listen]",
            "[listen]\ntoken = 'file:password'",
            "a space at its end, which counts",
        ),
        (
            1,
            "[agent]",
            "[alert]\nwebhook = 'file:password'\n[agent]",
            "has a space at its end",
        ),
        (78, "type = 'http'", "type = 'http\u{a0}'", "U+00A0"),
        (78, "type = 'http'", "type\u{3000}= 'http'", "U+3000"),
        (
            78,
            "[agent]",
            "[agent]\ntimezone = 'Seoul'",
            "did you mean Asia/Seoul?",
        ),
    ] {
        let said = check(code, from, to);
        assert!(
            said.contains(expected) && !plain.contains(expected),
            "{to}: {said}"
        );
        assert!(
            !said.contains("/hook") && !said.contains("0000-2001"),
            "{said}"
        );
    }

    for zone in ["KST", "JST", "GMT+9", "UTC+9"] {
        let said = check(78, "[agent]", &format!("[agent]\ntimezone = '{zone}'"));
        assert!(!said.contains("did you mean"), "{said}");
    }
}

/// What `check` says in a place, on one line. It must succeed.
fn check_in(world: &World, region: &str, zone: &str, more: &str) -> String {
    world.configure(more);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let place = format!("[agent]\nregion = '{region}'\ntimezone = '{zone}'");
    world.write("onceward.toml", &settings.replace("[agent]", &place));

    let done = world.command(&["check"]);
    done.exited(0);
    done.unwrapped()
}

#[test]
fn advertising_in_the_korean_night_is_a_warning() {
    let world = World::new();
    let solapi = "[[destination]]\nname = 'sol'\ntype = 'solapi'\nurl = 'http://VENDOR'
        api_key = 'K'\napi_secret = 'file:password'\nfrom = '0212345678'";

    for (region, zone, vendor, window, in_korea) in [
        ("KR", "UTC", solapi, "08:00 20:50", "17:00 to 05:50"),
        ("KR", "Asia/Seoul", solapi, "21:00 08:00", "21:00 to 08:00"),
        ("KR", "Asia/Seoul", solapi, "07:59 20:00", "07:59 to 20:00"),
        ("KR", "Asia/Seoul", solapi, "08:00 21:30", "08:00 to 21:30"),
        // The first only in summer, and the second only in winter.
        ("KR", "CET", solapi, "00:00 12:00", "07:00 to 19:00"),
        ("KR", "CET", solapi, "02:00 14:00", "10:00 to 22:00"),
        ("KR", "Asia/Seoul", solapi, "08:00 21:00", ""),
        ("KR", "UTC", solapi, "23:00 11:50", ""),
        ("KR", "UTC", "", "08:00 20:50", ""),
        ("US", "UTC", solapi, "08:00 20:50", ""),
    ] {
        let window = Vec::from_iter(window.split(' '));
        let more = format!("{vendor}\n[class.ADVERTISING]\nwindow = {window:?}");
        let said = check_in(&world, region, zone, &more);

        let warns = said.contains(&format!("advertising can be sent from {in_korea}"));
        assert_eq!(warns, !in_korea.is_empty(), "{zone} {window:?}: {said}");
    }
}

#[test]
fn an_abbreviation_without_summer_time_is_a_warning_and_a_place_is_not() {
    let world = World::new();
    for (region, zone, warns) in [
        ("US", "EST", true),
        ("US", "mst", true),
        ("CA", "EST", true),
        ("CA", "MST", true),
        ("GB", "GMT", true),
        ("IE", "GMT", true),
        ("US", "America/Phoenix", false),
        ("US", "EST5EDT", false),
        ("PA", "EST", false),
        ("IS", "GMT", false),
    ] {
        let said = check_in(&world, region, zone, "");
        assert_eq!(said.contains("no summer time"), warns, "{zone}: {said}");
    }
}
