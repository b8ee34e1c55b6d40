//! A clean stop hands unsent messages back. The long proof:
//! `SHARED_MESSAGES=20000 cargo test --test shared restarted -- --ignored`

use crate::failover::the_wait_is_over;
use crate::postgres::{PgBouncer, Server};
use crate::support::{Agent, World, wait};
use crate::{agent_id, agents, succeeds, the_vendor_agrees};

/// An agent that owns `order:1` to `order:4`, and cannot reach the vendor.
fn owner(server: &Server, world: &World, variables: &[(&str, &str)]) -> Agent {
    world.vendor.refuse(true).expect("closed");
    server.insert("order", 4);
    let agent = world.start_with(variables);
    wait("it owns them", || server.count("PUBLISHED") == 4);
    wait("it has tried", || {
        world.ask::<i64>("inbox", "SELECT 1 FROM attempt").is_some()
    });
    agent
}

fn reassign(server: &Server, from: &World, to: &World) {
    server.pass_a_minute();
    succeeds(
        to,
        &["source", "reassign", "shop", "--from", &agent_id(from)],
    );
}

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn three_agents_are_restarted_in_turn_and_one_is_removed() {
    let (server, batch) = (
        Server::start(),
        crate::storm::number("SHARED_MESSAGES", 600) / 4,
    );
    let pgbouncer = PgBouncer::start(&server);
    let worlds = agents(3, pgbouncer.port, "threads = 2");
    worlds[0].faults(&["delay=50ms"]);
    let mut running: Vec<Agent> = worlds.iter().map(World::start).collect();
    let mut handed_back = 0;
    for (round, world) in worlds.iter().cycle().take(4).enumerate() {
        let joined = format!(
            "SELECT count(compared) FROM onceward.agent WHERE id = '{}:shop'",
            agent_id(world)
        );
        wait("it has joined", || server.sql(&joined) == "1");
        server.insert(&format!("round {round}"), batch);
        wait("it is busy", || world.count("PENDING") > 0);
        running.remove(0).stop();
        let owned = format!(
            "SELECT count(*) FROM onceward.outbox WHERE status <> 'SENT' AND claimed_by = '{}:shop'",
            agent_id(world)
        );
        assert_eq!(server.sql(&owned), "0", "none is stranded");
        if round < 3 {
            handed_back += world.count("CANCELLED");
            let shown = "SELECT status FROM v_record WHERE status <> 'SENT' UNION SELECT status FROM v_result WHERE status <> 'SENT'";
            assert_eq!(
                crate::support::rows_as_text(&world.open("inbox"), shown).expect("it runs"),
                "",
                "no view shows a tombstone"
            );
            running.push(world.start());
        }
    }
    // Two agents send 80 messages per second here, so a long run would outlast a single wait.
    for sent in (0..4 * batch).step_by(1_000) {
        wait("sending continues", || {
            worlds[0].vendor.ledger().totals().accepted >= u64::from(sent)
        });
    }
    wait("all are sent", || server.count("SENT") == 4 * batch);
    reassign(&server, &worlds[0], &worlds[1]);
    assert!(handed_back > 0 && worlds.iter().all(|world| world.count("ERROR") == 0));
    assert!(
        !succeeds(&worlds[1], &["queue", "--json", "--state", "CANCELLED"]).contains("message_id")
    );
    succeeds(&worlds[1], &["check", "--ledger"]);
    the_vendor_agrees(&worlds[0], &server);
    println!(
        "{} sent, {handed_back} handed back in the restarts",
        4 * batch
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn holds_times_and_cancellations_survive_a_hand_back() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    succeeds(&worlds[1], &["pause"]);
    let _heir = worlds[1].start();
    wait("it is registered", || {
        server.sql("SELECT count(*) FROM onceward.agent") == "1"
    });
    let first = owner(&server, &worlds[0], &[]);
    succeeds(&worlds[0], &["pause"]);
    wait("nothing is in flight", || worlds[0].count("SENDING") == 0);
    server.sql("INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, destination) VALUES ('parked', 'K', '1', '{}', 'nowhere')");
    wait("it is parked", || server.count("PUBLISHED") == 5);
    succeeds(&worlds[0], &["hold", "order:1", "--note", "wrong price"]);
    succeeds(&worlds[0], &["cancel", "order:2"]);
    succeeds(&worlds[0], &["reschedule", "order:3", "--at", "3h"]);
    first.stop();
    wait("the paused heir shows them", || {
        (worlds[1].count("HELD"), worlds[1].count("PARKED")) == (1, 1)
    });
    assert!(succeeds(&worlds[1], &["show", "order:1"]).contains("wrong price"));
    worlds[0].vendor.refuse(false).expect("open");
    succeeds(&worlds[1], &["resume"]);
    wait("one is sent", || server.count("SENT") == 1);
    let rows = server.sql("SELECT status, not_before_ms > onceward.now_ms() + 10000000 FROM onceward.outbox ORDER BY id LIMIT 4");
    assert_eq!(rows, "PUBLISHED|\nCANCELLED|\nPENDING|t\nSENT|");
    succeeds(&worlds[1], &["release", "order:1"]);
    wait("the released one is sent", || server.count("SENT") == 2);
    the_vendor_agrees(&worlds[0], &server);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn limits_count_a_returning_message_once_and_their_holds_travel() {
    let server = Server::start();
    let worlds = agents(2, server.port, "[limits]\nsame_text = '1h'");
    owner(&server, &worlds[0], &[]).stop();
    worlds[0].vendor.refuse(false).expect("open");
    succeeds(&worlds[1], &["pause"]);
    let _heir = worlds[1].start();
    wait("it is registered", || {
        server.sql("SELECT count(*) FROM onceward.agent") == "2"
    });
    let first = worlds[0].start();
    wait("the first is no repeat of itself", || {
        server.count("SENT") == 1 && worlds[0].count("HELD") == 3
    });
    first.stop();
    wait("the heir holds the repeats", || {
        worlds[1].count("HELD") == 3
    });
    succeeds(&worlds[1], &["release", "--all", "--yes"]);
    succeeds(&worlds[1], &["resume"]);
    wait("one release is enough", || server.count("SENT") == 4);
    the_vendor_agrees(&worlds[0], &server);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_message_that_was_once_unknown_stays_with_its_agent() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    world.faults(&["reset"]);
    server.insert("order", 1);
    let agent = world.start();
    wait("its outcome is unknown", || server.count("ERROR") == 1);
    succeeds(world, &["pause"]);
    world.outwait_requests();
    succeeds(
        world,
        &["settle", "order:1", "--not-sent", "--note", "asked"],
    );
    agent.stop();
    assert_eq!((world.count("PENDING"), server.count("PUBLISHED")), (1, 1));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_next_start_completes_an_interrupted_hand_back() {
    for point in ["hand-back-after-inbox", "hand-back-after-outbox"] {
        let server = Server::start();
        let world = &agents(1, server.port, "")[0];
        let mut agent = owner(&server, world, &[("KILL_AT", point)]);
        agent.terminate();
        assert!(!agent.wait_for_end().success());
        assert_eq!(world.count("PENDING"), 0);
        world.vendor.refuse(false).expect("open");
        let _agent = world.start();
        wait("all are sent", || server.count("SENT") == 4);
        the_vendor_agrees(world, &server);
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_agent_stops_while_the_database_does_not_answer() {
    let mut server = Server::start();
    let standby = server.synchronous_standby();
    let world = &agents(1, server.port, "")[0];
    let agent = owner(&server, world, &[]);
    standby.cut_off(); // every commit hangs
    agent.stop();
    assert_eq!((world.count("PENDING"), server.count("PUBLISHED")), (0, 4));
    server.crash_and_restart();
    standby.follow(&server);
    world.vendor.refuse(false).expect("open");
    let _agent = world.start();
    wait("all are sent", || server.count("SENT") == 4);
    the_vendor_agrees(world, &server);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_agent_keeps_its_messages_after_a_reconciliation_with_an_unknown_result() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    let mut agent = owner(&server, world, &[]);
    server.sql(
        "UPDATE onceward.agent SET compared = NULL;
         ALTER TABLE onceward.agent ADD CONSTRAINT fails_to_join CHECK (compared IS NULL)",
    );
    wait("the reconciliation fails", || {
        agent.log().contains("fails_to_join")
    });
    agent.terminate();
    assert!(agent.wait_for_end().success() && agent.log().contains("cannot hand back"));
    assert_eq!(world.count("PENDING"), 4);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_forgotten_hand_back_is_held_if_the_next_owner_is_lost() {
    for knows_the_rows in [true, false] {
        let server = Server::start();
        let worlds = agents(2, server.port, "");
        let empty = server.dump();
        let first = owner(&server, &worlds[0], &[]);
        let backup = if knows_the_rows { server.dump() } else { empty };
        first.stop();
        worlds[0].vendor.refuse(false).expect("open");
        let second = worlds[1].start();
        wait("the next owner sends them", || server.count("SENT") == 4);
        second.kill();
        server.sql("DROP SCHEMA onceward CASCADE");
        server.sql(&backup);
        let _first = worlds[0].start();
        the_wait_is_over(&server);
        wait("an operator decides", || worlds[0].count("HELD") == 4);
        assert_eq!(worlds[0].vendor.ledger().totals().accepted, 4);
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_stale_copy_does_not_undo_what_another_agent_handed_back() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    server.insert("order", 3);
    world.dies_at("relay-after-handover");
    // A failover lost these claims, and the next owner has stopped since.
    server.sql(
        "UPDATE onceward.outbox SET reason = 'HOLD: wrong price' WHERE id = 1;
         UPDATE onceward.outbox SET status = 'PENDING', claimed_by = NULL, updated_at_ms = 1 WHERE id = 2;
         UPDATE onceward.outbox SET not_before_ms = onceward.now_ms() + 10000000 WHERE id = 2",
    );
    let agent = world.start();
    wait("one is held and one is sent", || {
        world.count("HELD") == 1 && server.count("SENT") == 1
    });
    agent.stop();
    assert_eq!(
        (
            server.count("PENDING"),
            world.vendor.ledger().totals().arrived
        ),
        (1, 1)
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn cancel_reports_the_messages_of_an_interrupted_hand_back() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    let mut agent = owner(&server, world, &[("KILL_AT", "hand-back-after-inbox")]);
    agent.terminate();
    agent.wait_for_end();
    assert!(refusal(world, &["cancel", "--all", "--yes"]).contains("handing back 4 messages"));
    succeeds(world, &["pause", "--all-servers"]);
    world.vendor.refuse(false).expect("open");
    let _agent = world.start();
    wait("they are free", || server.count("PENDING") == 4);
    succeeds(world, &["cancel", "--all", "--yes"]);
    wait("they are cancelled", || server.count("CANCELLED") == 4);
}

/// The output of a command that must fail.
fn refusal(world: &World, arguments: &[&str]) -> String {
    let done = world.command(arguments);
    assert_ne!(done.code, 0, "{}", done.text());
    done.text()
}

fn cancel_too_late(server: &Server) {
    server.sql(
        "INSERT INTO onceward.outbox_request (dedup_key, action) VALUES ('order:1', 'cancel')",
    );
    wait("it is answered", || {
        server.sql("SELECT result FROM onceward.outbox_request") == "TOO_LATE"
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_late_cancel_follows_a_reassigned_message() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    worlds[0].faults(&["reset"]);
    server.insert("order", 1);
    let first = worlds[0].start();
    wait("its outcome is unknown", || server.count("ERROR") == 1);
    cancel_too_late(&server);
    first.kill();
    let _heir = worlds[1].start();
    wait("it is registered", || {
        server.sql("SELECT count(*) FROM onceward.agent") == "2"
    });
    reassign(&server, &worlds[0], &worlds[1]);
    wait("the heir has it", || worlds[1].count("ERROR") == 1);
    let settle = ["settle", "order:1", "--not-sent", "--note", "asked"];
    assert!(refusal(&worlds[1], &settle).contains("it was cancelled, so it cannot be sent again"));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_reassigned_key_conflict_still_waits_for_its_review() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let first = worlds[0].start();
    server.insert("order", 1);
    wait("the original is sent", || server.count("SENT") == 1);
    server.sql("INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload) VALUES ('order:1', 'K', '01020000009', '{\"other\": 1}')");
    let held = "SELECT message_id FROM onceward.outbox WHERE status = 'PUBLISHED' AND reason LIKE 'OTHER_CONTENT:%'";
    wait("its row is held", || !server.sql(held).is_empty());
    let conflict = server.sql(held);
    first.kill();

    let _heir = worlds[1].start();
    wait("it is registered", || {
        server.sql("SELECT count(*) FROM onceward.agent") == "2"
    });
    reassign(&server, &worlds[0], &worlds[1]);
    wait("the heir has it", || worlds[1].count("ERROR") == 1);

    succeeds(
        &worlds[1],
        &["settle", &conflict, "--not-sent", "--note", "asked"],
    );
    assert_eq!(worlds[1].status(&conflict), "HELD");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_late_cancel_of_an_unowned_message_leaves_nothing_to_release() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    server.insert("order", 1);
    server.sql("UPDATE onceward.outbox SET reason = 'MAY_BE_SENT: by another agent'");
    succeeds(world, &["pause"]);
    let _agent = world.start();
    cancel_too_late(&server);
    succeeds(world, &["resume"]);
    wait("it is ingested", || {
        world.count("HELD") + world.count("CANCELLED") > 0
    });
    assert_eq!(world.count("HELD"), 0);
    wait("its row shows that", || server.count("CANCELLED") == 1);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_hold_follows_a_reassigned_message() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let first = owner(&server, &worlds[0], &[]);
    wait("it is held", || {
        worlds[0]
            .command(&["hold", "order:1", "--note", "wrong price"])
            .code
            == 0
    });
    wait("its row says so", || {
        server.sql("SELECT count(*) FROM onceward.outbox WHERE reason LIKE 'HOLD:%'") == "1"
    });
    first.kill();
    let _heir = worlds[1].start();
    wait("it is registered", || {
        server.sql("SELECT count(*) FROM onceward.agent") == "2"
    });
    reassign(&server, &worlds[0], &worlds[1]);
    wait("the heir has them", || worlds[1].count("ERROR") == 4);
    succeeds(
        &worlds[1],
        &["settle", "order:1", "--not-sent", "--note", "asked"],
    );
    let held = worlds[1].ask::<String>("inbox", "SELECT reason FROM inbox WHERE status = 'HELD'");
    assert_eq!(held.as_deref(), Some("HOLD: wrong price"));
}
