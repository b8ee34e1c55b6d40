//! Rows of the failure table that are different where agents share an outbox.

use onceward::internal::outbox::Outbox;

use crate::postgres::{PgBouncer, Server};
use crate::support::{Agent, World, rows_as_text, wait};
use crate::{agents, outbox, the_vendor_agrees};

const DAY_MS: i64 = 86_400_000;

/// The agent dies at this point, with some messages claimed. The other one sends the rest, and the
/// first its own when it is back.
fn dies_and_comes_back(point: &str) {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    server.insert("order", 100);
    worlds[0].dies_at(point);
    let claimed = server.count("PUBLISHING") + server.count("PUBLISHED");
    assert!(claimed > 0, "it died with some");
    let other = worlds[1].start();
    wait("the rest is sent", || server.count("SENT") == 100 - claimed);
    let first = worlds[0].start();
    wait("all have ended", || {
        server.count("SENT") + server.count("ERROR") == 100
    });
    the_vendor_agrees(&worlds[0], &server);
    [first, other].into_iter().for_each(Agent::stop);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn f03_dies_after_the_claim_in_a_shared_outbox() {
    dies_and_comes_back("relay-before-handover");
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn f05_dies_before_a_shared_outbox_says_published() {
    dies_and_comes_back("relay-after-handover");
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn f04_f06_two_agents_send_different_messages_and_a_lost_answer_is_no_harm() {
    let server = Server::start();
    let pgbouncer = PgBouncer::start(&server);
    let worlds = agents(2, pgbouncer.port, "threads = 4");
    let running = [
        worlds[0].start_with(&[("FAIL_AT", "relay-after-handover:3:3")]),
        worlds[1].start(),
    ];
    server.insert("order", 500);
    wait("all are sent", || server.count("SENT") == 500);
    for world in &worlds {
        assert!(world.count("SENT") > 0, "each agent has its share");
    }
    the_vendor_agrees(&worlds[0], &server);
    running.into_iter().for_each(Agent::stop);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn f11_dies_before_a_shared_outbox_hears_the_outcome() {
    let server = Server::start();
    let worlds = agents(1, server.port, "");
    let mut agent = worlds[0].launch(&[("FAIL_AT", "none")]);
    wait("it is known", || {
        server.sql("SELECT count(*) FROM onceward.agent") == "1"
    });
    server.insert("order", 1);
    wait("it is sent", || worlds[0].count("SENT") == 1);
    assert!(agent.ended().is_none());
    agent.kill(); // perhaps before it has told, and perhaps after
    let agent = worlds[0].start();
    wait("the outbox knows it", || server.count("SENT") == 1);
    the_vendor_agrees(&worlds[0], &server);
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn f13_f23_f24_copies_at_once_other_content_and_events_that_come_again() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let running: Vec<Agent> = worlds.iter().map(World::start).collect();
    let insert = |payload: &str| {
        server.sql(&format!(
            "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload)
             SELECT 'order:' || n, 'K', '1', '{payload}' FROM generate_series(1, 20) AS n ON CONFLICT (dedup_key) DO NOTHING"
        ));
    };
    std::thread::scope(|scope| {
        for number in 0..8 {
            let insert = &insert;
            scope.spawn(move || {
                insert(if number % 2 == 0 {
                    r#"{"a": 1, "b": 2}"#
                } else {
                    r#"{"b":2,"a":1}"#
                })
            });
        }
    });
    wait("all are sent", || server.count("SENT") == 20);
    // Another event under the same key waits for a person, whichever agent gets it.
    insert(r#"{"a": 3}"#);
    wait("people are asked", || {
        worlds.iter().map(|world| world.count("HELD")).sum::<i64>() == 20
    });
    // The rows are gone, and the events come again.
    server.sql("DELETE FROM onceward.outbox WHERE status = 'SENT'");
    insert(r#"{"a":1,"b":2}"#);
    wait("the returns are judged", || {
        server.sql(
            "SELECT count(*) FROM onceward.outbox WHERE status <> 'PUBLISHED' OR reason IS NULL",
        ) == "0"
    });
    let totals = worlds[0].vendor.ledger().totals();
    assert_eq!((totals.arrived, totals.messages), (20, 20));
    running.into_iter().for_each(Agent::stop);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn messages_of_one_ordering_key_go_one_after_another_whichever_agent_sends_them() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let running: Vec<Agent> = worlds.iter().map(World::start).collect();
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, ordering_key)
         SELECT 'order:' || n, 'K', '1', '{}', 'customer:' || n % 5 FROM generate_series(1, 50) AS n",
    );
    wait("all are sent", || server.count("SENT") == 50);
    let lines = server.sql("SELECT message_id, ordering_key, id FROM onceward.outbox");
    let row = |id: &str| {
        lines
            .lines()
            .find_map(|line| line.strip_prefix(id))
            .expect("it is there")
            .to_owned()
    };
    let mut last = std::collections::HashMap::new();
    for id in worlds[0].vendor.ledger().order() {
        let row = row(&id);
        let (key, number) = row[1..].split_once('|').expect("two columns");
        let number: u32 = number.parse().expect("a number");
        let before = last.insert(key.to_owned(), number);
        assert!(
            before < Some(number),
            "{key}: {number} came after {before:?}"
        );
    }
    running.into_iter().for_each(Agent::stop);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn messages_of_one_ordering_key_keep_their_order_when_they_were_held() {
    let server = Server::start();
    let worlds = agents(1, server.port, "threads = 8");
    let agent = worlds[0].start();
    assert_eq!(worlds[0].command(&["pause"]).code, 0);
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, ordering_key)
         SELECT 'order:' || n, 'K', '1', '{}', 'one customer' FROM generate_series(1, 20) AS n",
    );
    let run = |command: &[&str]| {
        let done = worlds[0].command(command);
        assert_eq!(done.code, 0, "{command:?}: {}", done.text());
    };
    run(&["hold", "order:4"]);
    run(&["resume"]);
    wait("earlier ones go on", || server.count("SENT") == 3);
    run(&["pause"]);
    run(&["hold", "--all", "--key", "order:*"]);
    run(&["release", "--all", "--yes"]);
    run(&["resume"]);
    wait("all are sent", || server.count("SENT") == 20);
    let ids = server.sql("SELECT message_id FROM onceward.outbox ORDER BY id");
    assert_eq!(worlds[0].vendor.ledger().order().join("\n"), ids);
    agent.stop();
}

/// The first agent dies while it sends, and a person gives its messages to the other one. Returns
/// that one.
fn one_is_lost(server: &Server, worlds: &[World]) -> Agent {
    worlds[0].faults(&["hang"]);
    server.insert("order", 20);
    let lost = worlds[0].start();
    wait("it is sending", || worlds[0].count("SENDING") == 2);
    lost.kill();
    worlds[0].faults(&[]);
    let agent = worlds[1].start();
    let sent = || server.count("SENT");
    let with_it = || server.count("PUBLISHED") + server.count("PUBLISHING");
    wait("the rest is sent", || {
        sent() > 0 && sent() + with_it() == 20
    });
    let (from, rest) = (
        worlds[0].ask::<String>("inbox", "SELECT value FROM meta WHERE key = 'agent'"),
        sent(),
    );
    let reassign = [
        "source",
        "reassign",
        "shop",
        "--from",
        &from.expect("its id"),
    ];
    let too_early = worlds[1].command(&reassign);
    assert_eq!(too_early.code, 75, "{}", too_early.text());
    server.pass_a_minute();
    let done = worlds[1].command(&reassign);
    assert_eq!(done.code, 0, "{}", done.text());
    wait("its messages have ended", || {
        sent() + server.count("ERROR") == 20
    });
    let errors = i64::from(20 - rest);
    assert!(
        worlds[1].count("ERROR") <= errors && worlds[1].count("ERROR") >= 2,
        "a person can settle them"
    );
    agent
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn an_agent_that_never_comes_back_loses_its_messages_to_another_one() {
    let server = Server::start();
    let worlds = agents(2, server.port, "threads = 2");
    let agent = one_is_lost(&server, &worlds);
    // It comes back after all, and sends none of them: not even what a person could release there.
    let back = worlds[0].start();
    wait("it knows", || {
        worlds[0].count("PENDING") + worlds[0].count("ERROR") == 0
    });
    let id = server.sql("SELECT message_id FROM onceward.outbox WHERE status = 'ERROR' LIMIT 1");
    let elsewhere = worlds[0].command(&["show", &id]);
    assert!(
        elsewhere.text().contains("belongs to the agent"),
        "{}",
        elsewhere.text()
    );
    let list = worlds[0]
        .command(&["queue", "--json", "--key", "order:*"])
        .out;
    assert_eq!(
        list.matches("\"message_id\"").count(),
        20,
        "each message once: {list}"
    );
    assert!(!list.contains("CANCELLED"), "{list}");
    the_vendor_agrees(&worlds[0], &server);
    [agent, back].into_iter().for_each(Agent::stop);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn an_agent_that_comes_back_after_its_rows_were_deleted_sends_none_of_them() {
    let server = Server::start();
    let worlds = agents(2, server.port, "threads = 2");
    let agent = one_is_lost(&server, &worlds);
    // The vendor never got some of them, so a person has the other agent send these.
    let ledger = worlds[0].vendor.ledger();
    for id in server
        .sql("SELECT message_id FROM onceward.outbox WHERE status = 'ERROR'")
        .lines()
    {
        if ledger.counts(id).arrived == 0 {
            let done =
                worlds[1].command(&["settle", id, "--not-sent", "--note", "asked the vendor"]);
            assert_eq!(done.code, 0, "{}", done.text());
        }
    }
    wait("they are sent", || {
        server.count("SENT") + server.count("ERROR") == 20 && server.count("ERROR") <= 2
    });
    server.sql("DELETE FROM onceward.outbox");
    // Some were deleted so long ago that not even their keys are left.
    server.sql("DELETE FROM onceward.outbox_key WHERE dedup_key ~ '[13579]$'");
    let arrived = ledger.totals().arrived;
    let back = worlds[0].start();
    wait("it has compared", || {
        worlds[0].count("PENDING") + worlds[0].count("SENDING") == 0
    });
    assert_eq!(ledger.totals().arrived, arrived);
    wait("a person decides about those without a key", || {
        worlds[0].count("HELD") > 0
    });
    [agent, back].into_iter().for_each(Agent::stop);
}

#[test]
fn a_shared_outbox_that_cannot_be_opened_stops_no_other_and_is_shown() {
    let world = World::with(
        "[[source]]\nname = 'away'\nurl = 'postgres://x@127.0.0.1:1/x?sslmode=require'\nca_file = '/nowhere.pem'\n",
    );
    let agent = world.start();
    let shop = world.path("shop.db");
    let sqlite = |sql: &str| {
        let connection = rusqlite::Connection::open(&shop).expect("opens");
        rows_as_text(&connection, sql).expect(sql)
    };
    sqlite("CREATE TABLE orders (id)");
    let added = world.command(&["source", "add", "shop", shop.to_str().expect("text")]);
    assert_eq!(added.code, 0, "{}", added.text());
    sqlite("INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('a', 'K', '1', '{}')");
    wait("the other one is served", || {
        sqlite("SELECT status FROM outbox") == "SENT"
    });
    let state = || world.ask::<String>("inbox", "SELECT state FROM source WHERE name = 'away'");
    wait("people are told", || state().as_deref() == Some("TROUBLE"));
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn a_program_that_never_commits_holds_no_agent_up() {
    let server = Server::start();
    let worlds = agents(1, server.port, "timeout = '1s'");
    let agent = worlds[0].start();
    worlds[0].faults(&["hang"]);
    server.insert("lost", 1);
    wait("nobody knows what became of it", || {
        server.count("ERROR") == 1
    });
    worlds[0].faults(&[]);
    assert_eq!(worlds[0].command(&["pause"]).code, 0);
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, ordering_key, not_before_ms)
         SELECT 'line:' || n, 'K', '1', '{}', 'one customer', CASE n WHEN 1 THEN onceward.now_ms() + 100000000 END
           FROM generate_series(1, 200) AS n",
    );
    std::thread::scope(|scope| {
        let program = scope.spawn(|| {
            server.sql(
                "BEGIN; DELETE FROM onceward.outbox WHERE status = 'ERROR' OR dedup_key = 'line:100'; SELECT pg_sleep(20); ROLLBACK",
            )
        });
        wait("it is deleting the row", || {
            server.sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1"
        });
        let id = worlds[0]
            .ask::<String>("inbox", "SELECT message_id FROM inbox")
            .expect("its id");
        let done = worlds[0].command(&["settle", &id, "--sent", "--note", "the vendor has it"]);
        assert_eq!(done.code, 0, "{}", done.text());
        assert_eq!(worlds[0].command(&["resume"]).code, 0);
        server.insert("new", 5);
        wait("new ones are sent, and their rows know it", || {
            server.count("SENT") == 5
        });
        assert!(!program.is_finished(), "they did not wait for the program");
    });
    wait("the outbox knows all", || server.count("SENT") == 6);
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn messages_that_may_not_go_yet_keep_no_others_back() {
    let server = Server::start();
    server.insert("old", 1);
    server.sql("UPDATE onceward.outbox SET status = 'SENT', updated_at_ms = 1");
    let other = "[[destination]]\nname = 'other'\ntype = 'http'\nurl = 'http://VENDOR/send'";
    let worlds = agents(1, server.port, other);
    let agent = worlds[0].start();
    assert_eq!(worlds[0].command(&["pause", "other"]).code, 0);

    // A relay's first round of retention reads the whole table, and must not count as a claim.
    wait("the old row is deleted", || server.count("SENT") == 0);

    // The triggers would take long, and disabling them on the table would be schema drift.
    for (kind, destination, not_before_ms) in [("LATER", "", "9e15"), ("PAUSED", "other", "NULL")] {
        server.sql(&format!(
            "SET session_replication_role = replica;
             INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, destination, not_before_ms)
             SELECT '{kind}' || n, '{kind}', '1', '{{}}', '{destination}', {not_before_ms} FROM generate_series(1, 20000) AS n"
        ));
    }
    let before = rows_read(&server);
    for number in 1..=20 {
        server.insert(&format!("order:{number}"), 1);
        wait("it is sent", || worlds[0].count("SENT") == number);
    }
    let rows = rows_read(&server) - before;
    assert!(
        rows < 100_000,
        "each claim goes through all that waits: {rows} rows"
    );
    let status = worlds[0].command(&["status"]).out;
    assert!(
        status.contains("10000+ queued") && status.contains("10000+ are scheduled"),
        "{status}"
    );
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn an_agent_that_is_gone_with_messages_is_missed() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    worlds[0].vendor.refuse(true).expect("the vendor is away");
    server.insert("order", 1);
    let first = worlds[0].start();
    wait("it has one", || server.count("PUBLISHED") == 1);
    first.kill();
    let second = worlds[1].start();
    let is_missed = || {
        worlds[1]
            .command(&["status"])
            .out
            .contains("has not been seen for over a minute")
    };
    wait("the other one sends", || {
        server.sql("SELECT count(*) FROM onceward.agent WHERE seen_at IS NOT NULL") == "2"
    });
    assert!(!is_missed(), "it may be back in a moment");
    server.sql("UPDATE onceward.agent SET seen_at = seen_at - interval '1 min' WHERE told = 0");
    wait("people hear of it", is_missed);
    assert!(worlds[1].command(&["status"]).out.starts_with("Ready."));
    let first = worlds[0].start();
    wait("it is back", || !is_missed());
    [first, second].into_iter().for_each(Agent::stop);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn long_lines_keep_no_others_back() {
    let server = Server::start();
    let worlds = agents(1, server.port, "");
    let insert = |name: &str, key: &str, not_before_ms: &str, count: u32| {
        // The triggers would take long.
        server.sql(&format!(
            "ALTER TABLE onceward.outbox DISABLE TRIGGER USER;
             INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, ordering_key, not_before_ms)
             SELECT '{name}:' || n, 'K', '1', '{{}}', {key}, {not_before_ms} FROM generate_series(1, {count}) AS n;
             ALTER TABLE onceward.outbox ENABLE TRIGGER USER"
        ));
    };
    let sent = |name: &str| {
        worlds[0].ask::<i64>(
            "inbox",
            &format!(
                "SELECT count(*) FROM inbox WHERE status = 'SENT' AND dedup_key GLOB '{name}:*'"
            ),
        )
    };
    insert("line", "'one customer'", "NULL", 20_000);
    server.insert("order", 10);
    // As in a large table, the statistics do not notice the rows that claims set aside.
    server.sql(
        "ALTER TABLE onceward.outbox SET (autovacuum_enabled = false); ANALYZE onceward.outbox",
    );
    let agent = worlds[0].start();
    wait("the others are sent", || sent("order") == Some(10));
    let goes_on = |count| {
        let line = sent("line").map(|line| line + count);
        wait("the line moves on", || sent("line") >= line);
    };
    goes_on(10); // PostgreSQL counts what it has read a second later
    let before = rows_read(&server);
    goes_on(5);
    let rows = rows_read(&server) - before;
    assert!(
        rows < 100_000,
        "each claim goes through the whole line: {rows} rows"
    );
    // Thousands of customers, each with a message behind one that is due later.
    insert("later", "n", "onceward.now_ms() + 100000000", 3_000);
    insert("behind", "n", "NULL", 3_000);
    server.insert("new", 10);
    wait("the others are sent", || sent("new") == Some(10));
    assert_eq!(sent("behind"), Some(0));
    server.sql("DELETE FROM onceward.outbox WHERE dedup_key IN ('later:7', 'later:2999')");
    wait("those behind them are sent", || sent("behind") == Some(2));
    let status = worlds[0].command(&["status"]).out;
    assert!(status.contains("+ queued"), "{status}");
    agent.stop();
}

/// How many rows of the shared outbox were looked at so far.
fn rows_read(server: &Server) -> u64 {
    let sql =
        "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'outbox'";
    server.sql(sql).parse().expect("a number")
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn cleaning_up_waits_for_no_program() {
    let server = Server::start();
    server.insert("old", 3);
    server.sql("UPDATE onceward.outbox SET status = 'SENT', updated_at_ms = 1");
    std::thread::scope(|scope| {
        let program = scope.spawn(|| {
            server.sql(
                "BEGIN; DELETE FROM onceward.outbox WHERE dedup_key = 'old:1'; SELECT pg_sleep(8); ROLLBACK",
            )
        });
        wait("it is deleting a row", || {
            server.sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1"
        });
        outbox(&server, "shop")
            .delete_old(2, &|_| false)
            .expect("deleted");
        assert!(!program.is_finished());
    });
    assert_eq!(server.count("SENT"), 1);
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn an_agent_with_a_wrong_clock_leaves_the_messages_to_others() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    worlds[0].set_clock_off(DAY_MS);
    let wrong = worlds[0].start();
    wait("people are told", || {
        worlds[0].command(&["status"]).out.contains("five minutes")
    });
    // It still has to compare its messages after a failover, or all would wait for it.
    server.sql("UPDATE onceward.server SET id = ''; UPDATE onceward.agent SET compared = NULL");
    wait("it has compared", || {
        server.sql("SELECT id = onceward.server_id() FROM onceward.server") == "t"
    });
    server.pass_a_minute();
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, expires_at_ms)
         SELECT 'order:' || n, 'K', '1', '{}', onceward.now_ms() + 3600000 FROM generate_series(1, 20) AS n",
    );
    // Nobody synchronises the other one's clock. But it shows the same as the server's, so
    // deadlines can be kept.
    worlds[1].write("steady", "300000");
    worlds[1].set_clock_off(1); // as on another machine
    let right = worlds[1].start();
    wait("all are sent", || server.count("SENT") == 20);
    assert_eq!(worlds[1].count("SENT"), 20);
    worlds[0].set_clock_off(0);
    wait("it joins", || {
        !worlds[0].command(&["status"]).out.contains("five minutes")
    });
    [wrong, right].into_iter().for_each(Agent::stop);
}
