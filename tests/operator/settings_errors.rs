//! Settings that would send to the wrong people, or call a refused message SENT, send nothing. They
//! strand no branch.

use std::fs;

use crate::support::{ANY_2XX, World, ports, wait};

const WIDER: &str = "[[route]]\nkind = 'ORDER_*'\ndestination = 'gateway'\n";
const NOTE: &str = "[[route]]\nkind = 'ORDER_NOTE'\ndestination = 'gateway'\n";

fn edit(world: &World, from: &str, to: &str) {
    let settings = fs::read_to_string(world.path("onceward.toml")).unwrap();
    assert!(settings.contains(from), "{from}");
    world.write("onceward.toml", &settings.replacen(from, to, 1));
}

/// Each entry is a text of the settings, its replacement, and the error.
fn mistakes() -> [(&'static str, String, &'static str); 3] {
    [
        (
            "[agent]",
            "[agent]\ntimezone = 'Australia/Sydney'".into(),
            ":1: [agent].region is missing",
        ),
        (
            "[agent]",
            "[agent]\nallowed_recipients = ['01000000009']".into(),
            ":2: [agent].allowed_recipients is set",
        ),
        (
            "[[route]]",
            format!("{WIDER}{NOTE}[[route]]"),
            ":9: [[route]].kind is unreachable",
        ),
    ]
}

#[test]
fn the_start_fails_with_an_alert_and_the_emergency_commands_work() {
    for (right, wrong, error) in mistakes() {
        let world = World::new();
        let alerts = world.path("alerts");
        world.configure(&format!(
            "[alert]\ncommand = ['/bin/sh', '-c', 'cat >> {}']",
            alerts.display()
        ));
        edit(&world, right, &wrong);

        let said = world.exits(78, &["run"]);
        assert!(said.contains(error), "{said}");
        assert!(
            fs::read_to_string(alerts)
                .unwrap()
                .contains("The agent cannot start")
        );
        assert!(world.exits(78, &["check"]).contains(error));

        let id = world.insert("inserted");
        let message = [
            "--key",
            "enqueued",
            "--kind",
            "K",
            "--to",
            "+821000000003",
            "--payload",
            "{}",
        ];
        world.exits(0, &[&["enqueue"], &message[..]].concat());
        let blocked = world.insert_with("blocked", &[("recipient", "'+821000000002'")]);
        world.exits(0, &["suppress", "add", "+821000000002"]);
        world.exits(0, &["pause"]);
        world.exits(78, &["resume"]);
        assert_eq!(world.rows("inbox", "SELECT count(*) FROM inbox"), "0");

        let backup = world.path("backup").display().to_string();
        world.exits(0, &["backup", &backup]);

        edit(&world, &wrong, right);
        let agent = world.start();
        assert!(world.exits(1, &["status", "--check"]).contains("paused"));
        world.exits(0, &["resume"]);
        world.ends(&id, "SENT", 1);
        world.ends(&blocked, "SKIPPED", 0);
        wait("the enqueued one is sent", || world.count("SENT") == 2);
        agent.stop();

        edit(&world, right, &wrong);
        world.exits(0, &["restore", &backup]);
    }
}

#[test]
fn a_reload_keeps_the_running_settings() {
    let world = World::new();
    let _agent = world.start();

    for (index, (right, wrong, error)) in mistakes().into_iter().enumerate() {
        edit(&world, right, &wrong);
        assert!(world.exits(78, &["reload"]).contains(error));
        world.ends(&world.insert(&index.to_string()), "SENT", 1);
        edit(&world, &wrong, right);
    }
}

#[test]
fn a_narrower_route_is_valid_above_a_wider_one_or_with_hide_text() {
    for routes in [
        format!("{NOTE}{WIDER}"),
        format!("{WIDER}{NOTE}hide_text = true\n"),
    ] {
        let world = World::new();
        edit(&world, "[[route]]", &format!("{routes}[[route]]"));
        assert!(!world.exits(0, &["check"]).contains("route"));
    }
}

#[test]
fn a_shared_outbox_cannot_take_the_name_of_a_followed_table() {
    let (world, closed) = (World::new(), ports::reserve());
    let shop = world.path("shop.db");
    let database = rusqlite::Connection::open(&shop).unwrap();
    database
        .execute_batch(include_str!("../../schema.follow.sql"))
        .unwrap();
    world.exits(
        0,
        &["source", "add", "shop", shop.to_str().unwrap(), "--follow"],
    );

    let url = format!("postgres://shop@127.0.0.1:{}/shop", closed.port());
    let named =
        |name: &str| world.configure(&format!("[[source]]\nname = '{name}'\nurl = '{url}'"));
    let path = || world.rows("inbox", "SELECT path FROM source WHERE name = 'shop'");
    let mirror = path();

    named("shop");
    for (code, command) in [(78, "run"), (1, "check")] {
        let said = world.exits(code, &[command]);
        let said = Vec::from_iter(said.split_whitespace()).join(" ");
        assert!(
            said.contains(":14: [[source]].name") && said.contains("source remove shop"),
            "{said}"
        );
    }
    world.exits(0, &["pause"]);
    assert_eq!(path(), mirror);

    named("central");
    world.start().stop();
    assert_eq!(path(), mirror);

    named("shop");
    world.exits(0, &["source", "remove", "shop"]);
    world.start().stop();
    assert_eq!(path(), url);

    // What earlier releases made of the conflict.
    let follows = "UPDATE source SET follows = ?1 WHERE name = 'shop'";
    world
        .open("inbox")
        .execute(follows, [shop.to_str()])
        .unwrap();
    world.exits(78, &["run"]);
    world.exits(0, &["source", "remove", "shop"]);
    world.start().stop();
}

#[test]
fn a_body_template_without_accepted_closes_only_its_destination() {
    let world = World::with(
        "body = '{{ payload }}'\n[[destination]]\nname = 'raw'\ntype = 'http'\nurl = 'http://VENDOR/send'",
    );
    edit(&world, ANY_2XX, "# no rule");
    let agent = world.start();
    world.hurry("the alert", || {
        agent.log().lines().any(|line| {
            line.contains("alert: gateway has incomplete settings")
                && line.contains("json = \"/code\"")
        })
    });

    let waiting = world.insert("waiting");
    world.ends(
        &world.insert_with("raw", &[("destination", "'raw'")]),
        "SENT",
        1,
    );
    for check in [&["check"][..], &["check", "gateway"]] {
        let said = world.exits(1, check);
        assert_eq!(said.matches("`accepted` is not set").count(), 1, "{said}");
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        let line = settings
            .lines()
            .position(|line| line.contains("[[destination]]"));
        let place = format!("onceward.toml:{}: ", line.unwrap() + 1);
        assert!(said.contains(&place), "{said}");
    }
    assert_eq!(
        (&*world.status(&waiting), world.requests(&waiting)),
        ("PENDING", 0)
    );

    edit(&world, "# no rule", "accepted = { status = [200] }");
    world.exits(0, &["reload"]);
    world.ends(&waiting, "SENT", 1);
    world.exits(0, &["check"]);
}

#[test]
fn a_form_that_would_encode_a_value_twice_stays_closed_until_it_is_corrected() {
    let world = World::with(
        "content_type = 'application/x-www-form-urlencoded'\nbody = 'kind={{ kind | urlencode | upper }}'",
    );
    let agent = world.start();
    let waiting = world.insert("waiting");
    world.hurry("the alert", || {
        agent
            .log()
            .contains("alert: gateway has incomplete settings")
    });

    // The agent's probes must not open it.
    world.skip(std::time::Duration::from_secs(600));
    let said = world.exits(1, &["check", "gateway"]);
    assert_eq!(said.matches("encode a value twice").count(), 1, "{said}");
    world.exits(1, &["drain", "--timeout=1s"]);
    assert_eq!(world.requests(&waiting), 0);

    edit(&world, "urlencode | upper", "upper");
    world.exits(0, &["reload"]);
    world.ends(&waiting, "SENT", 1);
}

#[test]
fn init_calls_no_region_the_default_where_one_is_required() {
    for (vendor, region) in [("twilio", "not set"), ("solapi", "KR (the default)")] {
        let folder = tempfile::tempdir().unwrap();
        let mut init = crate::support::programs::command(crate::support::programs::onceward());
        init.args(["init", "--vendor", vendor, "--dir"])
            .arg(folder.path());
        let said = init.env("TZ", "Asia/Seoul").output().unwrap().stdout;
        let said = String::from_utf8_lossy(&said);
        assert!(
            said.contains(&format!("a country code: {region}")),
            "{said}"
        );
    }
}
