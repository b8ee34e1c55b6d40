//! Failover between two separate vendors, each with its own ledger.

use std::time::Duration;

use onceward_sandbox::{Options, Sandbox};

use super::{SECRET, SMS, WEBHOOK, edit, report, state};
use crate::support::{World, wait};

const BIZPPURIO: &str = "type = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'branch'\npassword = 'file:password'\nfrom = '0212345678'\nrate = ''";
const HTTP: &str = "type = 'http'\nurl = 'http://VENDOR/send'\npayload = 'neutral'\nbody = '{\"text\": {{ text }}}'";

/// The route goes to `first`, which is the world's vendor, and falls back to the returned one.
fn two_vendors(first: &str, after: &str) -> (World, Sandbox) {
    let second = Sandbox::start(Options::default()).expect("starts");
    let world = World::with(&format!(
        "[[destination]]\nname = 'first'\n{first}\n
         [[destination]]\nname = 'second'\ntype = 'solapi'\nurl = 'http://{}'\napi_key = 'K'\napi_secret = 'file:password'
         from = '0212345678'\nrate = ''",
        second.address()
    ));
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
    let route = format!("destination = 'first'\nfallback = 'second'\nfallback_after = '{after}'");
    world.write(
        "onceward.toml",
        &settings.replace("destination = 'gateway'", &route),
    );
    (world, second)
}

fn insert(world: &World, key: &str, payload: &str, to: &str) -> String {
    world.insert_with(
        key,
        &[
            ("payload", &format!("'{payload}'")),
            ("recipient", &format!("'{to}'")),
        ],
    )
}

fn text(world: &World, key: &str) -> String {
    insert(world, key, SMS, "01000000001")
}

/// Returns after the dispatcher has seen all earlier messages.
fn let_turns_pass(world: &World, key: &str) {
    let id = world.insert_with(key, &[("destination", "'gateway'"), ("expires_at_ms", "1")]);
    wait("the marker expires", || world.status(&id) == "EXPIRED");
}

#[test]
fn neutral_messages_move_after_the_delay_and_not_during_a_pause() {
    let (world, second) = two_vendors(BIZPPURIO, "5m");
    world.vendor.refuse(true).expect("closed");
    let native = insert(
        &world,
        "native",
        r#"{"type":"sms","content":{"sms":{"message":"hello"}}}"#,
        "01000000001",
    );
    let neutral = text(&world, "neutral");
    let opted_out = [("first", "01000000002"), ("second", "01000000003")]
        .map(|(name, to)| (name, to, insert(&world, to, SMS, to)));
    let _agent = world.start();
    wait("the first vendor is down", || {
        state(&world, "first") == "CLOSED"
    });
    let_turns_pass(&world, "before the delay");
    assert_eq!(world.command(&["pause", "first"]).code, 0);
    world.skip(Duration::from_secs(301));
    let_turns_pass(&world, "during the pause");
    assert_eq!(
        world.ask(
            "inbox",
            "SELECT count(*) FROM inbox WHERE destination = 'second'"
        ),
        Some(0)
    );
    for (name, to, _) in &opted_out {
        assert_eq!(
            world.command(&["suppress", "add", to, "--dest", name]).code,
            0
        );
    }

    assert_eq!(world.command(&["resume", "first"]).code, 0);
    world.ends(&neutral, "SENT", 0);
    world.ends(&opted_out[0].2, "SKIPPED", 0);
    world.vendor.refuse(false).expect("open");
    world.skip(Duration::from_secs(61));
    world.ends(&native, "SENT", 1);
    world.ends(&opted_out[1].2, "SENT", 1);
    world.ends(&text(&world, "after the recovery"), "SENT", 1);
    assert_eq!(second.ledger().order(), [neutral]);
}

#[test]
fn a_message_returns_if_the_fallback_gets_an_opt_out_after_the_move() {
    for is_claimed in [false, true] {
        let (world, second) = two_vendors(BIZPPURIO, "0s");
        world.vendor.refuse(true).expect("closed");
        let id = text(&world, "a");
        let row = || {
            world
                .ask::<String>("inbox", "SELECT destination || ' ' || status FROM inbox")
                .unwrap_or_default()
        };
        let opt_out = || {
            assert_eq!(
                world
                    .command(&["suppress", "add", "01000000001", "--dest", "second"])
                    .code,
                0
            )
        };
        let _agent = if is_claimed {
            let gate = format!("worker-before-request:{}", world.path("go").display());
            edit(&world, "'0s'", "'1m'");
            world.write("go", "");
            let agent = world.start_with(&[("WAIT_AT", &gate)]);
            wait("the first vendor is down", || {
                state(&world, "first") == "CLOSED"
            });
            std::fs::remove_file(world.path("go")).expect("removed");
            world.skip(Duration::from_secs(61));
            wait("a worker of the fallback has it", || {
                row() == "second SENDING"
            });
            opt_out();
            world.write("go", "");
            agent
        } else {
            second.refuse(true).expect("closed");
            let agent = world.start();
            wait("the fallback is down too", || {
                state(&world, "second") == "CLOSED" && row() == "second PENDING"
            });
            opt_out();
            second.refuse(false).expect("open");
            world.skip(Duration::from_secs(61));
            agent
        };
        wait("it has left the fallback", || {
            !["second PENDING", "second SENDING"].contains(&row().as_str())
        });
        assert_eq!(row(), "first PENDING");
        world.vendor.refuse(false).expect("open");
        world.skip(Duration::from_secs(61));
        world.ends(&id, "SENT", 1);
        assert_eq!(second.ledger().totals().accepted, 0);
    }
}

#[test]
fn a_copy_returns_if_only_the_fallback_has_an_opt_out() {
    let (world, second) = two_vendors(BIZPPURIO, "0s");
    world.vendor.refuse(true).expect("closed");
    second.set_faults(onceward_sandbox::magic_faults());
    let id = insert(&world, "a", SMS, "01000000400");
    let _agent = world.start();
    world.ends(&id, "FAILED", 0);

    world.exits(0, &["suppress", "add", "01000000400", "--dest", "second"]);
    world.vendor.refuse(false).expect("open");
    world.skip(Duration::from_secs(61));
    world.exits(0, &["resend", &id]);
    wait("the copy is sent", || world.count("SENT") == 1);
}

#[test]
fn a_moved_message_keeps_its_queued_text_and_gets_the_settings_of_the_fallback() {
    let own = |name: &str, number: &str| {
        format!(
            "kakao_channel = 'shop'\nalimtalk_templates = {{ READY = '{name}' }}
             advertising = {{ name = '{name}', opt_out_number = '080-123-{number}' }}"
        )
    };
    let (world, _second) = two_vendors(&format!("{BIZPPURIO}\n{}", own("First", "1111")), "0s");
    let more = format!(
        "{}\n[[template]]\nname = 'ready'\ntext = 'old #{{name}}'\nalimtalk = {{ template = 'READY', text = 'old talk' }}
         [[template]]\nname = 'sale'\nclass = 'ADVERTISING'\ntext = 'old sale'
         [[template]]\nname = 'gone'\ntext = 'old gone'",
        own("Second", "2222")
    );
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
    world.write("onceward.toml", &(settings + &more));
    world.set_time_of_day(12);
    world.vendor.refuse(true).expect("closed");
    let ids = ["ready", "sale", "gone"].map(|name| {
        insert(
            &world,
            name,
            &format!(r#"{{"template":"{name}","variables":{{"name":"Kim"}}}}"#),
            "01000000001",
        )
    });
    assert_eq!(world.command(&["resume"]).code, 0); // ingests them
    edit(&world, "'old ", "'new ");
    edit(&world, "'gone'", "'other'");

    let _agent = world.start();
    let sent = ids.map(|id| {
        world.ends(&id, "SENT", 0);
        let sql = format!("SELECT rendered_payload FROM inbox WHERE message_id = '{id}'");
        let payload: String = world.ask("inbox", &sql).expect("rendered");
        assert!(!payload.contains("new"), "{payload}");
        serde_json::from_str::<serde_json::Value>(&payload).expect("JSON")
    });
    assert_eq!(
        [&sent[0]["text"], &sent[0]["alimtalk"]["template"]],
        ["old Kim", "Second"]
    );
    assert_eq!(
        sent[1]["text"],
        "(광고)Second\nold sale\n무료수신거부 080-123-2222"
    );
    assert_eq!(sent[2]["text"], "old gone");
}

#[test]
fn a_vendor_that_answers_only_503_is_down_and_the_failover_is_shown() {
    const SHOWN: &str = "Neutral messages for first are failing over to second";
    for fault in ["status=503", "status=503,retry_after=1"] {
        let (world, second) =
            two_vendors(&format!("{HTTP}\nnot_sent = {{ status = [503] }}"), "1m");
        world.faults(&[fault]);
        let id = text(&world, "a");
        let agent = world.start();
        wait("it is retried", || {
            world.ask::<i64>("inbox", "SELECT count(*) FROM attempt") >= Some(2)
        });
        assert_eq!(second.ledger().totals().arrived, 0);
        world.skip(Duration::from_secs(61));
        wait("it moves", || world.status(&id) == "SENT");
        wait("status says so", || {
            world.command(&["status"]).text().contains(SHOWN)
        });
        world.skip(Duration::from_secs(10));
        wait("the alert says so", || agent.log().contains(SHOWN));

        world.faults(&[]);
        world.ends(&text(&world, "after the recovery"), "SENT", 1);
        wait("it is over", || {
            !world.command(&["status"]).text().contains(SHOWN)
        });
        assert_eq!(second.ledger().order(), [id]);
    }
}

#[test]
fn a_failure_report_from_the_first_vendor_proves_nothing_about_the_fallback() {
    let (world, _second) = two_vendors(&format!("{BIZPPURIO}\nreports = {WEBHOOK}"), "0s");
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
    let settings = settings
        .replace("'first'", "'biz'")
        .replace("api_key", "reports = 'off'\napi_key");
    world.write("onceward.toml", &settings);
    std::fs::write(world.path("password"), SECRET).expect("written");
    world.vendor.refuse(true).expect("closed");
    let id = text(&world, "a");
    let _agent = world.start();
    world.ends(&id, "SENT", 0);
    report(&world, &id, 9070);
    assert!(
        world
            .command(&["resend", &id])
            .text()
            .contains("the customer may have it")
    );
    assert_eq!(state(&world, "second"), "OPEN");
}

#[test]
fn a_message_in_doubt_stays() {
    let (world, second) = two_vendors(
        &format!("{HTTP}\nidempotency_header = 'Idempotency-Key'\nclose_after_unknown = 1"),
        "0s",
    );
    world.faults(&["reset,accepted=yes"]);
    let doubtful = text(&world, "doubtful");
    let _agent = world.start();
    wait("the first vendor is down", || {
        state(&world, "first") == "CLOSED"
    });
    let later = text(&world, "later");
    world.ends(&later, "SENT", 0);
    assert_eq!(
        (world.status(&doubtful).as_str(), second.ledger().order()),
        ("PENDING", vec![later])
    );
}

#[test]
fn when_both_are_down_the_backlog_stays_and_moved_messages_return() {
    let (world, second) = two_vendors(HTTP, "0s");
    world
        .vendor
        .refuse(true)
        .and(second.refuse(true))
        .expect("closed");
    let ids: Vec<String> = (0..30)
        .map(|number| text(&world, &number.to_string()))
        .collect();
    let _agent = world.start();
    wait("both are down", || {
        state(&world, "first") == "CLOSED" && state(&world, "second") == "CLOSED"
    });
    assert!(
        world.ask::<i64>(
            "inbox",
            "SELECT count(*) FROM inbox WHERE destination = 'second'"
        ) <= Some(10)
    );
    world.vendor.refuse(false).expect("open");
    wait("all are sent", || world.count("SENT") == 30);
    assert!(ids.iter().all(|id| world.requests(id) == 1));
}

#[test]
fn after_a_restore_release_asks_the_fallback_too() {
    let (world, second) = two_vendors(HTTP, "0s");
    let backup = world.path("backup").display().to_string();
    world.vendor.refuse(true).expect("closed");
    let id = text(&world, "a");
    assert_eq!(world.command(&["backup", &backup]).code, 0);
    let agent = world.start();
    world.ends(&id, "SENT", 0);
    agent.stop();
    world.lose_disk();
    for command in [&["restore", &backup][..], &["adopt"]] {
        let done = world.command(command);
        assert_eq!(done.code, 0, "{}", done.text());
    }
    assert_eq!(world.status(&id), "HELD");
    assert_eq!(world.command(&["release", &id]).code, 1);
    assert_eq!(
        (
            world.status(&id).as_str(),
            second.ledger().counts(&id).arrived
        ),
        ("SENT", 1)
    );
}

#[test]
fn no_message_arrives_twice_when_the_first_vendor_fails_midway_and_the_agent_is_killed() {
    let seed = crate::support::load::seed("FAILOVER_SEED", 1);
    let mut random = fastrand::Rng::with_seed(seed);
    let (world, second) = two_vendors(BIZPPURIO, "0s");
    let fill = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000)
                INSERT INTO outbox (dedup_key, kind, recipient, payload) SELECT 'k' || i, 'K', printf('0100001%04d', i), ?1 FROM n";
    world.open("outbox").execute(fill, [SMS]).expect("inserted");
    world.faults(&["after=900,reset,accepted=yes"]);
    let arrived = || world.vendor.ledger().totals().arrived + second.ledger().totals().arrived;
    let mut kills = 0;
    while arrived() < 1_700 {
        let (agent, goal) = (
            world.launch(&[]),
            (arrived() + random.u64(1..200)).min(1_700),
        );
        wait("messages flow", || arrived() >= goal);
        agent.kill();
        kills += 1;
        if arrived() > 1_200 {
            world.vendor.refuse(true).expect("closed");
        }
    }
    let _agent = world.start();
    wait("all have finished", || {
        world.count("SENT") + world.count("ERROR") == 2_000
    });
    let rows =
        crate::support::rows_as_text(&world.open("inbox"), "SELECT message_id, status FROM inbox")
            .expect("readable");
    for (id, status) in rows.lines().filter_map(|row| row.split_once('|')) {
        let arrivals = world.requests(id) + second.ledger().counts(id).arrived;
        assert!(
            arrivals == 1 || arrivals == 0 && status == "ERROR",
            "{id} is {status} and arrived {arrivals} times"
        );
    }
    let moved = second.ledger().totals().arrived;
    println!(
        "{kills} kills, {moved} through the fallback, {} ERROR",
        world.count("ERROR")
    );
    assert!(moved > 500);
}

#[test]
fn check_warns_of_a_fallback_that_cannot_mark_advertising() {
    let marks = "advertising = { name = 'Shop', opt_out_number = '080-123-4567' }";
    for second in ["", marks] {
        let world = World::with(&format!(
            "{}\n{marks}\n{}\n{second}",
            super::settings("'off'"),
            super::SOLAPI
        ));
        let text = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
        world.write(
            "onceward.toml",
            &text.replace(
                "destination = 'gateway'",
                "destination = 'biz'\nfallback = 'sol'",
            ),
        );
        assert_eq!(
            world
                .command(&["check"])
                .text()
                .contains("cannot fail over"),
            second.is_empty()
        );
    }
}

#[test]
fn same_text_finds_a_repeat_after_a_failover() {
    let marks = |name: &str| {
        format!(
            "advertising = {{ name = '{name}', opt_out_number = '080-123-{:04}' }}",
            name.len()
        )
    };
    // Only the fallback sends Alimtalk.
    let (world, second) = two_vendors(&format!("{HTTP}\n{}", marks("First")), "0s");
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
    let more = format!(
        "{}\nkakao_channel = 'shop'\n[limits]\nsame_text = '1d'",
        marks("Second")
    );
    world.write("onceward.toml", &(settings + &more));
    world.set_time_of_day(12);
    let payloads = [
        r#"{"text":"(광고) sale"}"#,
        r#"{"text":"hi","alimtalk":{"template":"t","text":"hi"}}"#,
    ];
    let _agent = world.start();
    let send = |key: &str| {
        payloads.map(|payload| insert(&world, &format!("{key}{payload}"), payload, "01000000001"))
    };
    send("original")
        .iter()
        .for_each(|id| world.ends(id, "SENT", 1));
    let named = [
        ("destination", "'second'"),
        ("payload", &format!("'{}'", payloads[0])),
    ];
    world.ends(&world.insert_with("named", &named), "HELD", 0);

    world.vendor.refuse(true).expect("closed");
    let other = text(&world, "other");
    world.ends(&other, "SENT", 0);
    send("repeat")
        .iter()
        .for_each(|id| world.ends(id, "HELD", 0));
    assert_eq!(second.ledger().order(), [other]);
}

#[test]
fn the_backlog_moves_after_the_destination_and_the_fallback_are_swapped() {
    let (world, second) = two_vendors(HTTP, "5m");
    world.vendor.refuse(true).expect("closed");
    let id = text(&world, "a");
    let agent = world.start();
    wait("the first vendor is down", || {
        state(&world, "first") == "CLOSED"
    });
    agent.stop();
    edit(
        &world,
        "destination = 'first'\nfallback = 'second'",
        "destination = 'second'\nfallback = 'first'",
    );
    let _agent = world.start();
    let_turns_pass(&world, "before the delay");
    assert_eq!(world.status(&id), "PENDING");
    wait("it is sent", || {
        world.skip(Duration::from_secs(20));
        world.status(&id) == "SENT"
    });
    assert_eq!(
        (world.requests(&id), second.ledger().order()),
        (0, vec![id])
    );
    wait("it is shown", || {
        world
            .command(&["status"])
            .text()
            .contains("for first are failing over to second")
    });
}

fn named(world: &World, key: &str, destination: &str) -> String {
    world.insert_with(
        key,
        &[
            ("payload", &format!("'{SMS}'")),
            ("destination", &format!("'{destination}'")),
        ],
    )
}

/// Leaves the inbox as an earlier release would have written it.
fn forget_named_destinations(world: &World) {
    let forget = "DELETE FROM fact WHERE kind = 'NAMED_DESTINATION'; DELETE FROM meta WHERE key GLOB 'named destinations *'";
    world.open("inbox").execute_batch(forget).expect("deleted");
}

fn upload(world: &World, batch: &str, options: &[&str]) {
    world.write("list.csv", "phone\n010-2000-0001\n");
    let file = world.path("list.csv").display().to_string();
    world.exits(
        0,
        &[
            &["send", &file, "--batch", batch, "--text", batch, "--yes"],
            options,
        ]
        .concat(),
    );
}

#[test]
fn a_message_that_names_the_fallback_stays_and_so_do_its_copy_and_a_list() {
    let (world, second) = two_vendors(HTTP, "0s");
    second.set_faults(vec!["code=2000".parse().expect("a fault")]);
    let agent = world.start();
    world.ends(&named(&world, "rejected", "second"), "FAILED", 0);
    second.set_faults(Vec::new());
    agent.stop();
    forget_named_destinations(&world);
    let agent = world.start();
    wait("the rows are read", || {
        world.rows(
            "inbox",
            "SELECT count(*) FROM meta WHERE key GLOB 'named destinations *'",
        ) == "1"
    });
    world.exits(0, &["pause"]);
    world.exits(0, &["resend", "rejected"]);
    named(&world, "named", "second");
    upload(&world, "list", &["--dest", "second"]);
    wait("all are ingested", || world.count("PENDING") == 3);
    agent.stop();

    edit(&world, "'second'", "'renamed'");
    second.refuse(true).expect("closed");
    let _agent = world.start();
    world.exits(0, &["resume"]);
    wait("the fallback is down", || {
        state(&world, "renamed") == "CLOSED"
    });
    let routed = text(&world, "routed");
    world.ends(&routed, "SENT", 1);

    second.refuse(false).expect("open");
    world.hurry("all are sent", || world.count("SENT") == 4);
    assert_eq!(world.vendor.ledger().order(), [routed]);
}

#[test]
fn after_a_swap_only_what_the_route_assigned_moves() {
    for is_from_an_earlier_release in [false, true] {
        let (world, second) = two_vendors(HTTP, "0s");
        world.exits(0, &["pause"]);
        let stays = named(&world, "named", "first");
        text(&world, "routed");
        upload(&world, "list", &[]);
        let agent = world.start();
        wait("all are ingested", || world.count("PENDING") == 3);
        agent.stop();
        if is_from_an_earlier_release {
            forget_named_destinations(&world);
        }

        edit(
            &world,
            "destination = 'first'\nfallback = 'second'",
            "destination = 'second'\nfallback = 'first'",
        );
        world.vendor.refuse(true).expect("closed");
        let _agent = world.start();
        world.exits(0, &["resume"]);
        world.hurry("the backlog has moved", || world.count("SENT") >= 2);

        world.vendor.refuse(false).expect("open");
        world.hurry("the last one is sent", || world.count("SENT") == 3);
        assert_eq!(
            (
                world.vendor.ledger().order(),
                second.ledger().totals().accepted
            ),
            (vec![stays], 2)
        );
    }
}
