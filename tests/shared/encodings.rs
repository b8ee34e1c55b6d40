//! Databases whose encoding is not UTF8: no text stops an agent, and no opt-out is missed.

use crate::failover::the_wait_is_over;
use crate::postgres::Server;
use crate::support::{World, wait};
use crate::{agents, succeeds};

/// EUC_KR has the Hangul, LATIN1 has the é, and neither has the rest.
const NOTE: &str = "환불 ₩5 – é 🎉";
const COPIES: [(&str, &str); 2] = [("EUC_KR", "환불 ?5 ? ? ?"), ("LATIN1", "?? ?5 ? é ?")];
/// A syllable in CP949, which is not UTF-8.
const CP949: &str = r"convert_from('\xb0a1', 'SQL_ASCII')";

/// Each value is SQL.
fn insert(server: &Server, key: &str, recipient: &str, payload: &str) {
    server.sql(&format!(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload) VALUES ({key}, 'K', {recipient}, {payload})"
    ));
}

/// Queues a message to this number, and returns how it ends.
fn outcome(server: &Server, number: &str) -> String {
    let key = format!("'{}'", fastrand::u64(..));
    insert(server, &key, &format!("'{number}'"), "'{}'");

    let status = || {
        server.sql(&format!(
            "SELECT status FROM onceward.outbox WHERE dedup_key = {key}"
        ))
    };
    wait("it has ended", || {
        ["SENT", "SKIPPED"].contains(&status().as_str())
    });
    status()
}

fn reason(server: &Server, key: &str) -> String {
    server.sql(&format!(
        "SELECT reason FROM onceward.outbox WHERE dedup_key = '{key}'"
    ))
}

fn has_in_inbox(world: &World, text: &str) -> bool {
    world
        .rows("inbox", "SELECT reason FROM inbox")
        .contains(text)
}

#[test]
#[ignore = "needs PostgreSQL"]
fn notes_are_replaced_only_in_the_databases_copy_and_both_agents_go_on() {
    for (encoding, copy) in COPIES {
        let server = Server::with_encoding(encoding);
        let worlds = agents(2, server.port, "");
        let [a, b] = &worlds[..] else { unreachable!() };
        let agent = a.start();
        assert_eq!(outcome(&server, "01000000001"), "SENT");

        server.sql(
            "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, not_before_ms)
             SELECT key, 'K', '01000000001', '{}', onceward.now_ms() + 9e6 FROM unnest('{cancelled, held}'::text[]) AS key",
        );
        succeeds(a, &["cancel", "cancelled", "--note", NOTE]);
        succeeds(a, &["hold", "held", "--note", NOTE]);
        wait("both are written back", || {
            reason(&server, "cancelled").contains(copy) && reason(&server, "held").contains(copy)
        });
        assert!(has_in_inbox(a, NOTE));

        succeeds(a, &["suppress", "add", "01000000002", "--note", NOTE]);
        assert_eq!(
            server.sql("SELECT DISTINCT note FROM onceward.suppress"),
            copy
        );
        assert_eq!(a.rows("outbox", "SELECT note FROM suppress"), NOTE);
        assert_eq!(outcome(&server, "01000000001"), "SENT");

        // The stop hands the held message over.
        let _other = b.start();
        assert_eq!(outcome(&server, "01000000001"), "SENT");
        wait("both have joined", || {
            server.sql("SELECT count(compared) FROM onceward.agent") == "2"
        });
        agent.stop();
        wait("the other one holds it", || b.count("HELD") == 1);
        assert_eq!(outcome(&server, "01000000002"), "SKIPPED");

        let _agent = a.start();
        succeeds(b, &["pause", "--all-servers", "--note", NOTE]);
        assert!(succeeds(a, &["status", "--json"]).contains(copy));
        assert!(
            a.command(&["check"])
                .text()
                .contains(&format!("encoding is {encoding}"))
        );
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_agent_whose_notes_were_never_written_recovers_also_after_a_loss() {
    let server = Server::with_encoding("EUC_KR");
    let world = agents(1, server.port, "").remove(0);
    world.faults(&["status=500"]);
    let agent = world.start();
    server.insert("unknown", 2);
    wait("both are unknown", || server.count("ERROR") == 2);
    agent.stop();

    world.faults(&[]);
    succeeds(
        &world,
        &[
            "settle",
            "unknown:1",
            "unknown:2",
            "--failed",
            "--note",
            NOTE,
        ],
    );
    let opt_out =
        format!("INSERT INTO suppress (recipient, note) VALUES ('01000000002', '{NOTE}')");
    world.open("outbox").execute_batch(&opt_out).unwrap();
    server.sql(
        "SET session_replication_role = replica;
         DELETE FROM onceward.outbox WHERE dedup_key = 'unknown:2'; DELETE FROM onceward.outbox_key WHERE dedup_key = 'unknown:2'",
    );

    let _agent = world.start();
    wait("both are written back", || {
        the_wait_is_over(&server);
        server.count("FAILED") == 2
    });
    assert_eq!(
        server.sql("SELECT note FROM onceward.suppress"),
        COPIES[0].1
    );
    assert_eq!(outcome(&server, "01000000001"), "SENT");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_is_published_in_its_normal_form_or_stays_local_and_blocks_no_other() {
    let server = Server::with_encoding("LATIN1");
    let worlds = agents(2, server.port, "");
    let [a, b] = &worlds[..] else { unreachable!() };
    let opt_outs = "INSERT INTO suppress (recipient) VALUES ('010–1234–5678'), ('고객@example.com'), ('01000000003')";
    a.open("outbox").execute_batch(opt_outs).unwrap();

    let agent = a.start();
    wait("two are published", || {
        server.sql("SELECT count(*) FROM onceward.suppress") == "2"
    });
    wait("the third is reported", || {
        agent.log().contains("apply only on this server")
    });
    assert!(!agent.log().contains("example.com"));

    let said = a.exits(0, &["suppress", "add", "손님@example.com", "01000000004"]);
    assert!(said.contains("apply only on this server"), "{said}");
    agent.stop();

    let _agent = b.start();
    for number in ["01012345678", "01000000003", "01000000004"] {
        assert_eq!(outcome(&server, number), "SKIPPED", "{number}");
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_local_list_whose_name_or_column_the_database_lacks_stops_nothing() {
    let server = Server::with_encoding("LATIN1");
    let world = agents(1, server.port, "payload = 'neutral'\nbody = '{{ text }}'").remove(0);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();

    world.write(
        "onceward.toml",
        settings.split("[[source]]").next().unwrap(),
    );
    world.write("list.csv", "Phone,주문\n010-2000-0001,A7\n");
    let file = world.path("list.csv").display().to_string();
    for name in ["명단", "plain"] {
        succeeds(
            &world,
            &[
                "send",
                &file,
                "--batch",
                name,
                &format!("--text=Hi {}", name.len()),
                "--key-column=주문",
                "--yes",
            ],
        );
    }

    world.write("onceward.toml", &settings);
    let _agent = world.start();
    let definitions = "SELECT content FROM onceward.outbox_key WHERE dedup_key LIKE 'batch:%'";
    wait("one is shared", || !server.sql(definitions).is_empty());
    let shared: serde_json::Value = serde_json::from_str(&server.sql(definitions)).unwrap();
    assert!(shared.to_string().contains("주문"), "{shared}");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_row_that_is_not_utf8_is_parked_and_can_be_cancelled() {
    let server = Server::with_encoding("SQL_ASCII");
    let world = agents(1, server.port, "").remove(0);
    insert(
        &server,
        "'payload'",
        "'01000000001'",
        &format!("'\"' || {CP949} || '\"'"),
    );
    insert(&server, "'recipient'", CP949, "'{}'");
    for ending in ["a", "b"] {
        insert(
            &server,
            &format!("{CP949} || '{ending}'"),
            "'01000000001'",
            "'{}'",
        );
    }
    insert(&server, "'주문'", "'01000000001'", "'\"주문\"'");
    // Enough rows wait behind the first one to be set aside.
    server.sql(&format!(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, ordering_key)
         SELECT 'line' || n, 'K', '01000000001', '{{}}', {CP949} FROM generate_series(1, 150) AS n"
    ));
    succeeds(&world, &["queue"]);

    let agent = world.start();
    wait("the sound row is sent", || {
        server.count("SENT") == 1 && world.count("PARKED") == 5
    });
    assert!(has_in_inbox(&world, "payload is not readable text"));
    world.exits(1, &["release", "payload"]);

    agent.stop();
    let _agent = world.start();
    assert_eq!(outcome(&server, "01000000001"), "SENT");
    wait("they are back", || world.count("PARKED") == 5);

    succeeds(&world, &["cancel", "payload", "not-utf8:b0a161"]);
    server.sql(&format!(
        "INSERT INTO onceward.outbox_request (dedup_key, action) VALUES ({CP949} || 'b', 'cancel')"
    ));
    wait("the rows say so", || server.count("CANCELLED") == 3);
    assert_eq!(server.sql("SELECT count(*) FROM onceward.outbox"), "156");
    assert_eq!(world.vendor.ledger().totals().accepted, 2);
    succeeds(&world, &["check", "--ledger"]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_that_is_not_utf8_is_never_skipped() {
    let server = Server::with_encoding("SQL_ASCII");
    let world = agents(1, server.port, "").remove(0);
    // Its first 200 bytes end within a character.
    let long = format!(
        "INSERT INTO suppress (recipient) VALUES ('a{}')",
        "가".repeat(70)
    );
    world.open("outbox").execute_batch(&long).unwrap();
    let agent = world.start();

    server.sql(&format!(
        "INSERT INTO onceward.suppress (recipient, note) VALUES ('01000000002', {CP949})"
    ));
    assert_eq!(outcome(&server, "01000000002"), "SKIPPED");
    assert_eq!(outcome(&server, "01000000001"), "SENT");

    server.sql(&format!(
        "INSERT INTO onceward.suppress (recipient) VALUES ('011-234-5678' || {CP949})"
    ));
    wait("the row is named", || {
        agent.log().contains("of onceward.suppress is not UTF-8")
    });
    server.insert("order", 1);

    server
        .sql("UPDATE onceward.suppress SET recipient = '01000000001' WHERE recipient LIKE '011%'");
    wait("it applies", || server.count("SKIPPED") == 2);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_whose_note_has_no_unicode_applies() {
    let server = Server::with_encoding("EUC_KR");
    let world = agents(1, server.port, "").remove(0);
    server.sql(r"INSERT INTO onceward.suppress (recipient, note) VALUES ('01000000002', convert_from('\xc9a1', 'EUC_KR'))");

    let _agent = world.start();

    assert_eq!(outcome(&server, "01000000002"), "SKIPPED");
}
