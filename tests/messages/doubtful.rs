//! What the agent can know to be wrong does not go by default, and the correct use beside it does.

use std::time::{Duration, Instant};

use rusqlite::Connection;

use crate::support::{SOON, World, reason, wait};

const OLD: &str = "01020000001";
const NEW: &str = "01020000002";
const BIZPPURIO: &str =
    "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'shop'
    password = 'file:password'\nfrom = '0212345678'\nrate = ''";

/// Inserts a message, and returns its id once it is in the inbox.
fn insert(world: &World, key: &str, to: &str, payload: &str, more: &[(&str, &str)]) -> String {
    let last = "SELECT message_id FROM inbox ORDER BY id DESC LIMIT 1";
    let before = world.rows("inbox", last);
    let (to, payload) = (format!("'{to}'"), format!("'{payload}'"));
    let columns = [&[("recipient", &to[..]), ("payload", &payload)], more].concat();
    world.insert_with(key, &columns);

    wait("it is ingested", || world.rows("inbox", last) != before);
    world.rows("inbox", last)
}

/// An original, and a correction of its number. Both are held.
fn corrected(world: &World, key: &str) -> (String, String) {
    let original = insert(world, key, OLD, "{}", &[]);
    let correction = insert(world, key, NEW, "{}", &[]);
    assert!(reason(world, &original).starts_with("NUMBER_CORRECTED: "));
    assert_eq!(
        [world.status(&original), world.status(&correction)],
        ["HELD"; 2]
    );
    (original, correction)
}

fn paused(settings: &str) -> World {
    let world = World::with(settings);
    world.exits(0, &["pause"]);
    world
}

#[test]
fn a_decision_on_a_corrected_number_sends_only_what_was_chosen() {
    let world = paused("");
    let _agent = world.start();
    let [replaced, cancelled, both, kept, neither] =
        ["a", "b", "c", "d", "e"].map(|key| corrected(&world, key));

    let said = world.exits(0, &["release", "--replace", &replaced.1]);
    assert!(!said.contains("uncorrected"), "{said}");
    for (action, (original, correction)) in [("cancel", &cancelled), ("release", &both)] {
        let plan = world.exits(0, &[action, correction, "--dry-run"]);
        assert!(
            plan.contains(&format!("The original, {original}, would")),
            "{plan}"
        );
        assert_eq!(world.status(original), "HELD");
        assert!(
            world
                .exits(0, &[action, correction])
                .contains("uncorrected number")
        );
    }
    world.exits(0, &["release", &kept.0]);
    world.exits(0, &["cancel", &neither.1, &neither.0]);

    // The application repeats the corrections that were decided.
    for key in ["b", "d"] {
        world.insert_with(key, &[("recipient", &format!("'{NEW}'"))]);
    }
    insert(&world, "last", OLD, "{}", &[]);
    world.exits(0, &["resume"]);

    for id in [&replaced.1, &cancelled.0, &both.0, &both.1, &kept.0] {
        world.ends(id, "SENT", 1);
    }
    for id in [&replaced.0, &cancelled.1, &neither.0, &neither.1] {
        world.ends(id, "CANCELLED", 0);
    }
    world.ends(&kept.1, "HELD", 0);
}

#[test]
fn only_a_decision_on_every_correction_frees_the_original() {
    let world = paused("");
    let _agent = world.start();
    let erased = corrected(&world, "erased");
    world.exits(0, &["erase", "--to", NEW, "--yes"]);
    let in_bulk = corrected(&world, "cancelled in bulk");
    world.exits(0, &["cancel", "--all", "--to", NEW]);

    let twice = corrected(&world, "twice");
    let second = insert(&world, "twice", "01020000003", "{}", &[]);
    world.exits(0, &["cancel", &twice.1]);
    assert_eq!(world.status(&twice.0), "HELD");
    world.exits(0, &["hold", &twice.0, "--note", "wait"]);
    world.exits(0, &["cancel", &second]);
    assert_eq!(reason(&world, &twice.0), "HOLD: wait");

    let released = corrected(&world, "released in bulk");
    let said = world.exits(1, &["release", "--all", "--both", "--yes"]);
    assert!(said.contains("3 were not changed"), "{said}");
    world.exits(0, &["resume"]);
    world.ends(&released.1, "SENT", 1);
    for (original, _) in [erased, in_bulk, released] {
        world.ends(&original, "HELD", 0);
    }
}

#[test]
fn another_text_or_spelling_or_keep_first_holds_no_original() {
    let world = paused("");
    let first =
        "[[route]]\nkind = 'FIRST'\ndestination = 'gateway'\non_conflict = 'keep_first'\n[[route]]";
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write("onceward.toml", &settings.replace("[[route]]", first));
    let _agent = world.start();

    for (key, to, kind) in [
        ("text", "+82 10-2000-0001", "'K'"),
        ("first", NEW, "'FIRST'"),
    ] {
        let original = insert(&world, key, OLD, "{}", &[("kind", kind)]);
        let correction = insert(&world, key, to, r#"{"a":1}"#, &[("kind", kind)]);
        assert_eq!(world.status(&correction), "HELD");
        assert_eq!(world.status(&original), "PENDING");
    }
}

#[test]
fn an_original_that_returns_to_the_queue_after_its_correction_is_held() {
    let world = World::new();
    world.faults(&["first=1,status=500"]);
    let agent = world.start();
    let original = insert(&world, "a", OLD, "{}", &[]);
    wait("it is unknown", || world.status(&original) == "ERROR");
    insert(&world, "a", NEW, "{}", &[]);

    let said = world.exits(0, &["settle", &original, "--not-sent", "--note", "asked"]);
    assert!(
        said.contains(&format!("{original} (NUMBER_CORRECTED)")),
        "{said}"
    );
    assert!(!said.contains("1 message will be sent"), "{said}");
    assert_eq!(world.status(&original), "HELD");
    world.hurry("the alert", || agent.log().contains("NUMBER_CORRECTED"));

    world.exits(0, &["release", &original]);
    wait("it goes", || world.status(&original) == "SENT");
}

#[test]
fn only_a_decision_on_its_correction_lets_a_failed_or_unknown_original_go_again() {
    let world = World::new();
    let _agent = world.start();
    let mut originals = Vec::new();
    for (fault, status) in [("status=400", "FAILED"), ("status=500", "ERROR")] {
        world.faults(&[fault]);
        for is_decided in [false, true] {
            let key = format!("{status}-{is_decided}");
            let original = insert(&world, &key, OLD, "{}", &[]);
            wait(status, || world.status(&original) == status);

            let correction = insert(&world, &key, NEW, "{}", &[]);
            if is_decided {
                let said = world.exits(0, &["cancel", &correction]);
                assert!(!said.contains("leave the hold"), "{said}");
            }
            originals.push(original);
        }
    }
    world.exits(0, &["erase", "--to", NEW, "--yes"]);
    world.faults(&[]);

    let said = world.exits(0, &["resend", "--all", "--state", "FAILED", "--yes"]);
    assert!(said.contains("1 message was skipped"), "{said}");
    assert!(said.contains(&originals[0]), "{said}");
    for unknown in &originals[2..] {
        world.exits(0, &["settle", unknown, "--not-sent", "--note", "asked"]);
    }
    wait("the decided ones go", || world.count("SENT") == 2);
    assert_eq!(world.status(&originals[2]), "HELD");

    world.exits(0, &["resend", &originals[0]]);
    wait("its ID sends it", || world.count("SENT") == 3);
}

/// Adds a source with an outbox in the application's own file.
fn add_source(world: &World, name: &str) -> Connection {
    let path = world.path(&format!("{name}.db"));
    let shop = Connection::open(&path).unwrap();
    shop.busy_timeout(SOON).unwrap();
    shop.execute_batch("CREATE TABLE sale (id)").unwrap();
    world.exits(0, &["source", "add", name, path.to_str().unwrap()]);
    shop
}

#[test]
fn a_correction_that_both_sources_have_made_goes_once() {
    let world = paused("");
    let shop = add_source(&world, "shop");
    let _agent = world.start();
    for key in ["both", "one"] {
        corrected(&world, key);
    }
    for (to, held) in [(OLD, 5), (NEW, 6)] {
        let sql = "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('both', 'K', ?1, '{}') ON CONFLICT DO NOTHING";
        shop.execute(sql, [to]).unwrap();
        wait("it is held", || world.count("HELD") == held);
    }

    let plan = world.exits(0, &["release", "--all", "--replace", "--dry-run"]);
    assert!(plan.contains("2 messages would be released"), "{plan}");
    assert!(plan.contains("(OTHER_SOURCE)"), "{plan}");

    let said = world.exits(0, &["release", "--all", "--replace", "--yes"]);
    assert!(said.contains("2 messages are released"), "{said}");
    assert!(said.contains("(OTHER_SOURCE)"), "{said}");
    world.exits(0, &["resume"]);
    wait("two go", || world.count("SENT") == 2);

    let second = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE status = 'HELD'",
    );
    world.exits(0, &["release", &second]);
    wait("its ID sends it", || world.count("SENT") == 3);
}

#[test]
fn an_unknown_message_goes_again_while_its_twin_is_on_hold() {
    let world = World::new();
    let shop = add_source(&world, "shop");
    world.faults(&["first=1,status=500"]);
    let _agent = world.start();
    let first = insert(&world, "a", OLD, "{}", &[]);
    wait("it is unknown", || world.status(&first) == "ERROR");
    let sql = "INSERT INTO outbox (message_id, dedup_key, kind, recipient, payload) VALUES ('second', 'a', 'K', ?1, '{}')";
    shop.execute(sql, [OLD]).unwrap();
    wait("its twin is held", || world.status("second") == "HELD");

    world.exits(0, &["settle", &first, "--not-sent", "--note", "asked"]);
    wait("it goes", || world.status(&first) == "SENT");
    assert_eq!(world.status("second"), "HELD");
}

#[test]
fn adopt_holds_a_twin_whichever_source_it_reads_first() {
    for (table, outbox) in [("a", "b"), ("b", "a")] {
        let world = World::new();
        let path = world.path("table.db");
        let log = Connection::open(&path).unwrap();
        log.busy_timeout(SOON).unwrap();
        log.execute_batch(include_str!("../../schema.follow.sql"))
            .unwrap();
        let follow = ["source", "add", table, path.to_str().unwrap(), "--follow"];
        let shop = if table < outbox {
            world.exits(0, &follow);
            add_source(&world, outbox)
        } else {
            let shop = add_source(&world, outbox);
            world.exits(0, &follow);
            shop
        };
        let agent = world.start();
        let backup = world.path("backup").display().to_string();
        world.exits(0, &["backup", &backup]);

        let values = "(message_id, dedup_key, kind, recipient, payload) VALUES (?1, ?2, 'K', '01020000001', '{}')";
        shop.execute(&format!("INSERT INTO outbox {values}"), ["first", "a"])
            .unwrap();
        wait("the first is sent", || {
            let status = shop.query_row("SELECT status FROM outbox", [], |row| row.get(0));
            status == Ok("SENT".to_owned())
        });
        agent.kill();
        for row in [["twin", "a"], ["other", "b"]] {
            log.execute(&format!("INSERT INTO onceward_log {values}"), row)
                .unwrap();
        }

        world.lose_disk();
        world.exits(0, &["restore", &backup]);
        let _agent = world.start();
        world.exits(0, &["adopt", "--yes"]);
        world.exits(0, &["release", "--restored", "--yes"]);
        world.ends("other", "SENT", 1);
        assert!(reason(&world, "twin").starts_with("OTHER_SOURCE: "));
    }
}

#[test]
fn enqueue_names_the_other_sources_with_its_key_and_waits_for_no_locked_one() {
    // So many that their timeouts cannot be mistaken for a busy machine.
    const LOCKED: u32 = 6;
    let world = World::new();
    let add = |name: &str, key: &str| {
        let shop = add_source(&world, name);
        let sql =
            "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES (?1, 'K', ?2, '{}')";
        shop.execute(sql, [key, OLD]).unwrap();
        shop
    };
    let locked =
        Vec::from_iter((0..LOCKED).map(|at| add(&format!("locked{at}"), &format!("sale{at}"))));
    let _waiting = add("waiting", "sale0");
    for shop in &locked {
        shop.execute_batch("BEGIN EXCLUSIVE").unwrap();
    }

    let enqueue = |key| {
        let message = ["--key", key, "--kind", "X", "--to", OLD, "--payload", "{}"];
        world.exits(0, &[&["enqueue"], &message[..]].concat())
    };
    let begun = Instant::now();
    let said = enqueue("sale0");
    assert!(begun.elapsed() < Duration::from_secs(5) * LOCKED);
    assert!(
        said.contains("2 other sources: locked0 (PENDING), waiting (PENDING)"),
        "{said}"
    );
    assert!(!enqueue("sale*").contains("other source"));
}

#[test]
fn a_resend_sends_an_event_from_only_one_source() {
    let world = World::new();
    let shop = add_source(&world, "shop");
    world.faults(&["status=400"]);
    let _agent = world.start();

    insert(&world, "a", OLD, "{}", &[]);
    wait("it is rejected", || world.count("FAILED") == 1);
    let sql = "INSERT INTO outbox (message_id, dedup_key, kind, recipient, payload) VALUES ('second', 'a', 'SHOP', ?1, '{}')";
    shop.execute(sql, [OLD]).unwrap();
    wait("both are rejected", || world.count("FAILED") == 2);

    world.faults(&[]);
    world.exits(0, &["resend", "--all", "--state", "FAILED", "--yes"]);
    wait("one copy is sent", || world.count("SENT") == 1);
    assert_eq!(world.count("HELD"), 1);
}

#[test]
fn a_message_that_another_source_has_is_held() {
    let world = paused("");
    let shop = add_source(&world, "shop");
    let _agent = world.start();

    let cases = [
        ("same", "+821020000001", r#"{ "a": 1 }"#, "HELD"),
        ("number", NEW, r#"{"a":1}"#, "PENDING"),
        ("text", OLD, r#"{"a":2}"#, "PENDING"),
        ("kind", OLD, r#"{"a":2}"#, "HELD"),
        ("cancelled", OLD, r#"{"a":1}"#, "PENDING"),
    ];
    for (key, to, payload, status) in cases {
        let first = insert(&world, key, OLD, r#"{"a":1}"#, &[]);
        if key == "cancelled" {
            world.exits(0, &["cancel", &first]);
        }

        let id = format!("shop-{key}");
        let sql = "INSERT INTO outbox (message_id, dedup_key, kind, recipient, payload) VALUES (?1, ?2, iif(?2 = 'kind', 'K', 'SHOP'), ?3, ?4)";
        shop.execute(sql, [&id, key, to, payload]).unwrap();
        wait("it is ingested", || !world.status(&id).is_empty());
        assert_eq!(world.status(&id), status, "{key}");
        assert_eq!(reason(&world, &id).contains(&first), status == "HELD");
    }

    let said = world.exits(1, &["release", "--replace", "shop-kind"]);
    assert!(said.contains("another source has a version"), "{said}");
    world.exits(0, &["release", "shop-same"]);
    world.exits(0, &["resume"]);
    wait("it goes", || world.status("shop-same") == "SENT");
}

#[test]
fn an_unfilled_placeholder_and_an_unmarked_native_advertisement_are_parked() {
    let world = paused(BIZPPURIO);
    let _agent = world.start();
    let native = |text: &str, more: &str| {
        format!(r#"{{"type":"sms","content":{{"sms":{{"message":"{text}"}}}}{more}}}"#)
    };
    let with_value = r##"{"text":"#{a}","variables":{"a":"#{b}"}}"##;
    let (ad, notice) = ("'ADVERTISING'", "'TRANSACTIONAL'");

    let cases = [
        (
            r##"{"text":"Hi #{name}"}"##.into(),
            notice,
            "MISSING_VARIABLE",
        ),
        (with_value.into(), notice, ""),
        (native("Hi #{name}", ""), notice, ""),
        (native("Sale", ""), ad, "ADVERTISING_MARKS"),
        (native("(광고)Sale", ""), notice, "ADVERTISING_MARKS"),
        (native("(광고)Sale 080-123-4567", ""), ad, ""),
        (native("Sale", r#","country":"1""#), ad, ""),
    ];
    for (at, (payload, class, code)) in cases.iter().enumerate() {
        let to = if payload.contains("country") {
            "2125550100"
        } else {
            OLD
        };
        let more = [("destination", "'biz'"), ("class", *class)];
        let id = insert(&world, &at.to_string(), to, payload, &more);

        let status = if code.is_empty() { "PENDING" } else { "PARKED" };
        assert_eq!(world.status(&id), status, "{payload}");
        assert!(reason(&world, &id).starts_with(code), "{payload}");
    }
}

#[test]
fn a_cell_of_a_list_may_look_like_a_placeholder() {
    let world = World::with(BIZPPURIO);
    world.write("list.csv", &format!("Phone,Code\n{OLD},#{{A1}}\n"));
    let list = world.path("list.csv").display().to_string();
    let text = "Your code is #{Code}";
    world.exits(
        0,
        &[
            "send", &list, "--batch", "codes", "--dest", "biz", "--text", text, "--yes",
        ],
    );

    let _agent = world.start();
    wait("it goes", || world.count("SENT") == 1);
    let sent = world.rows("inbox", "SELECT rendered_payload ->> 'text' FROM inbox");
    assert_eq!(sent, "Your code is #{A1}");
}

#[test]
fn an_unknown_part_of_an_opt_outs_scope_covers_all() {
    let world =
        World::with("[[destination]]\nname = 'gone'\ntype = 'http'\nurl = 'http://VENDOR/gone'");
    world.start().stop();
    world.configure("");
    let _agent = world.start();

    let cases = [
        ("sms", "", "", "SKIPPED"),
        ("", "sms,kakao", "", "SKIPPED"),
        ("typo", "kakao", "", "SENT"),
        ("typo", "", "ADVERTISING", "SENT"),
        ("gone", "", "", "SENT"),
        ("", "pager", "", "SENT"),
    ];
    for (at, (destination, channel, class, status)) in cases.into_iter().enumerate() {
        let to = format!("0102000010{at}");
        let sql = format!(
            "INSERT INTO suppress (recipient, destination, channel, class) VALUES ('{to}', '{destination}', '{channel}', '{class}')"
        );
        world.open("outbox").execute_batch(&sql).unwrap();
        let id = insert(&world, &to, &to, r#"{"type":"sms"}"#, &[]);
        world.ends(&id, status, u32::from(status == "SENT"));
    }
    assert!(
        world
            .command(&["status"])
            .unwrapped()
            .contains("unknown destination")
    );
}

#[test]
fn a_request_without_a_response_cannot_be_settled_as_not_sent_for_two_minutes() {
    let world = World::new();
    world.faults(&["id=lost,reset", "id=answered,status=500"]);
    let _agent = world.start();
    for id in ["lost", "answered"] {
        world.insert_with(id, &[("message_id", &format!("'{id}'"))]);
        wait("it is unknown", || world.status(id) == "ERROR");
    }
    world.exits(0, &["pause"]);
    let settle = |code, id| world.exits(code, &["settle", id, "--not-sent", "--note", "asked"]);

    assert!(settle(1, "lost").contains("Ask the vendor again after "));
    assert_eq!(world.status("lost"), "ERROR");
    settle(0, "answered");

    world.outwait_requests();
    settle(0, "lost");
}
