//! Was this customer told? Each server knows it, whichever has sent the message.

use std::net::TcpListener;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::agents;
use crate::postgres::Server;
use crate::support::{Agent, World, wait};

/// What a server says: key, status, and whether another one has the message.
fn told(world: &World, question: &[&str]) -> Vec<(String, String, bool)> {
    let done = world.command(&[&["queue", "--json", "--limit", "1000"], question].concat());
    let answer: Value =
        serde_json::from_str(&done.out).unwrap_or_else(|_| panic!("{}", done.text()));
    let text = |one: &Value, name: &str| one[name].as_str().unwrap_or_default().to_owned();
    let all = answer["messages"].as_array().expect("a list").iter();
    all.map(|one| {
        (
            text(one, "dedup_key"),
            text(one, "status"),
            one["agent"].is_string(),
        )
    })
    .collect()
}

#[test]
#[ignore = "needs PostgreSQL"]
fn each_server_knows_what_the_others_have_sent_and_what_waits() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let insert = |key: &str, number: &str, more: &str| {
        server.sql(&format!(
            "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, not_before_ms)
             VALUES ('{key}', 'K', '{number}', '{{\"text\": \"{more}\"}}', {}) ON CONFLICT (dedup_key) DO NOTHING",
            if more == "later" { "onceward.now_ms() + 100000000" } else { "NULL" }
        ));
    };
    insert("order:1", "010-1234-5678", "");
    insert("other:1", "010-9999-5678", "");
    let first = worlds[0].start();
    wait("the first server has sent them", || {
        server.count("SENT") == 2
    });
    first.stop();
    insert("order:2", "01012345678", "");
    insert("order:1", "01012345678", "other content");
    insert("order:3", "+82 10-1234-5678", "later");
    let second = worlds[1].start();
    wait("the second one has the rest", || {
        worlds[1].count("SENT") + worlds[1].count("HELD") == 2
    });
    wait("the first one's row says so", || {
        server.count("PUBLISHED") == 1
    });

    let expected = [
        ("order:3", "PENDING"),
        ("order:1#", "HELD"),
        ("order:2", "SENT"),
        ("order:1", "SENT"),
    ];
    for (at, world) in worlds.iter().enumerate() {
        for question in [&["--to", "010 1234 5678"][..], &["--key", "order:*"]] {
            let found = told(world, question);
            assert_eq!(found.len(), 4, "{found:?}");
            for (key, status) in &expected {
                let is_it =
                    |one: &&(String, String, bool)| one.0.starts_with(key) && one.1 == *status;
                assert!(
                    found.iter().any(|one| is_it(&one)),
                    "{key} is {status} in {found:?}"
                );
            }
            assert_eq!(found[0].0, "order:3", "the newest first: {found:?}");
            assert_eq!(
                found.iter().filter(|one| one.2).count(),
                if at == 0 { 2 } else { 1 },
                "{found:?}"
            );
        }
        assert_eq!(told(world, &["--to", "5678"]).len(), 5);
        assert_eq!(told(world, &["--key", "order:1"]).len(), 2);
        assert_eq!(
            told(
                world,
                &[
                    "--to", "5678", "--state", "SENT", "--kind", "K", "--dest", "gateway"
                ]
            )
            .len(),
            3
        );
        assert!(told(world, &["--to", "5678", "--dest", "none"]).is_empty());

        // A date narrows a search for a customer, but does not hide the other server's messages.
        let dated = |flag, day| told(world, &["--to", "5678", flag, day]).len();
        assert_eq!(dated("--from", "2020-01-01"), 5);
        assert_eq!(dated("--until", "2020-01-01"), 0);

        let status = world.command(&["status"]).text();
        assert!(status.contains("1 is scheduled"), "{status}");
    }
    let ledger = || worlds[1].command(&["check", "--ledger"]);
    assert_eq!(ledger().code, 0, "{}", ledger().text());
    server.sql("UPDATE onceward.outbox SET status = 'FAILED' WHERE dedup_key = 'order:2'");
    assert!(
        ledger()
            .text()
            .contains("the outbox of shop show different statuses"),
        "{}",
        ledger().text()
    );
    let shown = worlds[1].command(&["show", "other:1"]).text();
    assert!(
        shown.contains("The vendor accepted it ") && shown.contains("belongs to the agent"),
        "{shown}"
    );
    let refused = worlds[1].command(&["cancel", "other:1"]);
    assert!(
        refused.code == 1 && refused.text().contains("belongs to the agent"),
        "{}",
        refused.text()
    );
    second.stop();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn each_server_knows_what_did_not_arrive() {
    let server = Server::start();
    let worlds = agents(
        2,
        server.port,
        "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'branch'\npassword = 'file:password'
         from = '0212345678'\nreports = { poll = '1s' }",
    );
    worlds[0].faults(&["recipient=0410,report=7308"]);
    let agent = worlds[0].start(); // only this one, so that it gets the reports
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, destination, recipient, payload)
         SELECT 'order:' || n, 'K', 'biz', '0100000041' || n, '{\"type\": \"sms\", \"content\": {\"sms\": {\"message\": \"hello\"}}}'
           FROM generate_series(0, 1) AS n",
    );
    wait("the row knows it", || {
        server.sql(
            "SELECT dedup_key FROM onceward.outbox WHERE status = 'SENT' AND reason LIKE 'UNDELIVERED:%'",
        ) == "order:0"
    });
    for world in &worlds {
        let shown = world.command(&["show", "order:0"]).text();
        assert!(shown.contains("It was not delivered"), "{shown}");
        let found = told(world, &["--key", "order:*", "--undelivered"]);
        assert!(
            matches!(&found[..], [(key, ..)] if key == "order:0"),
            "{found:?}"
        );
    }
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn status_counts_what_waits_in_a_shared_outbox_and_says_first_if_it_cannot_be_used() {
    let server = Server::start();
    let worlds = agents(1, server.port, "");
    let first_line = || {
        worlds[0]
            .command(&["status"])
            .out
            .lines()
            .next()
            .unwrap_or_default()
            .to_owned()
    };
    let agent = worlds[0].start();
    wait("it is ready", || first_line() == "Ready. Nothing queued.");
    let paused = worlds[0].command(&["pause"]);
    assert!(
        paused.code == 0 && paused.text().contains("share shop"),
        "{}",
        paused.text()
    );
    server.insert("order", 3_000);
    let status = || worlds[0].command(&["status"]).out;
    wait("they are counted", || status().contains("3000 queued"));
    let list = worlds[0]
        .command(&["queue", "--kind", "K", "--json", "--limit", "1000"])
        .out;
    assert_eq!(
        list.matches("\"message_id\"").count(),
        1_000,
        "people see what waits"
    );
    // What no agent has yet, any server may send. So this one fetches it first.
    for (question, said) in [
        (&["cancel", "order:7"][..], "1 message is cancelled."),
        (
            &["cancel", "--all", "--key", "order:8"],
            "1 message is cancelled.",
        ),
        (&["hold", "order:9", "order:10"], "2 messages are on hold."),
        (
            &["cancel", "--all", "--key", "order:*", "--dry-run"],
            "2998 messages would be cancelled.",
        ),
        (
            &["hold", "--all", "--kind", "K"],
            "2996 messages are on hold.",
        ),
        (
            &["cancel", "--all", "--kind", "K", "--yes"],
            "2998 messages are cancelled.",
        ),
    ] {
        let done = worlds[0].command(question);
        assert!(
            done.code == 0 && done.out.starts_with(said),
            "{question:?}: {}",
            done.text()
        );
    }
    wait("their program sees it", || {
        server.count("CANCELLED") == 3_000
    });
    server.insert("another", 1);
    agent.stop();
    let done = worlds[0].command(&["cancel", "another:1"]);
    assert!(
        done.code != 0 && done.text().contains("agent is not running"),
        "{}",
        done.text()
    );
    let agent = worlds[0].start();
    assert_eq!(worlds[0].command(&["resume"]).code, 0);
    wait("the rest is sent", || {
        first_line() == "Ready. Nothing queued."
    });
    drop(server);
    assert_eq!(
        first_line(),
        "Ready, but the outbox of shop cannot be used. Nothing else queued."
    );
    let done = worlds[0].command(&["hold", "--all"]);
    assert!(
        done.code == 75 && done.text().contains("may still be sent"),
        "{}",
        done.text()
    );
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_slow_claim_does_not_use_up_the_wait_for_the_agent() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    let agent = world.start();
    wait("it is ready", || {
        world
            .command(&["status"])
            .out
            .starts_with("Ready. Nothing queued.")
    });
    assert_eq!(world.command(&["pause"]).code, 0);
    server.insert("order", 300);
    // Longer than the five seconds for which the command waits for each message to reach the inbox.
    server.sql(
        "CREATE FUNCTION public.slowly() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(5.1); RETURN NULL; END';
         CREATE TRIGGER slowly AFTER UPDATE ON onceward.outbox FOR EACH ROW
           WHEN (OLD.status = 'PENDING' AND NEW.dedup_key = 'order:1') EXECUTE FUNCTION public.slowly()",
    );
    let done = world.command(&["hold", "--all"]);
    assert!(
        done.code == 0 && done.out.starts_with("300 messages are on hold."),
        "{}",
        done.text()
    );
    agent.stop();
}

#[test]
fn nobody_waits_long_for_a_server_that_does_not_answer() {
    // takes connections, and says nothing
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let port = silent.local_addr().expect("an address").port();
    let worlds = agents(1, port, "");
    let agent = worlds[0].start();
    let begun = Instant::now();
    for question in [
        &["queue", "--to", "5678"][..],
        &["queue", "--key", "A"],
        &["show", "A"],
        &["status"],
    ] {
        let said = worlds[0].command(question).text();
        assert!(said.contains("the outbox of shop"), "{question:?}: {said}");
    }
    assert!(
        begun.elapsed() < Duration::from_secs(12),
        "{:?}",
        begun.elapsed()
    );
    agent.kill();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn whoever_opts_out_on_one_server_gets_nothing_from_any() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let running: Vec<Agent> = worlds.iter().map(World::start).collect();
    let knows = |world: &World, count: usize| {
        let list: Value = serde_json::from_str(&world.command(&["suppress", "list", "--json"]).out)
            .expect("JSON");
        list["opt_outs"].as_array().expect("a list").len() == count
    };
    let insert = |name: &str| {
        server.sql(&format!(
            "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload)
             SELECT '{name}:' || n, 'K', '0100000000' || n % 3, '{{}}' FROM generate_series(1, 30) AS n"
        ));
    };
    let done = worlds[0].command(&["suppress", "add", "010-0000-0001"]);
    assert_eq!(
        (done.code, done.out.trim()),
        (0, "1 opt-out added."),
        "{}",
        done.text()
    );
    server.sql("INSERT INTO onceward.suppress (recipient) VALUES ('+82 10 0000 0002')");
    wait("both know both", || {
        worlds.iter().all(|world| knows(world, 2))
    });
    insert("order");
    wait("one customer is left", || {
        server.count("SKIPPED") == 20 && server.count("SENT") == 10
    });
    let done = worlds[1].command(&["suppress", "remove", "01000000001"]);
    assert_eq!(done.code, 0, "{}", done.text());
    wait("both know that", || {
        worlds.iter().all(|world| knows(world, 1))
    });
    insert("later");
    wait("now there are two", || {
        server.count("SKIPPED") == 30 && server.count("SENT") == 30
    });
    running.into_iter().for_each(Agent::stop);
    // After a failover, an agent reads all rows again. An old one does not undo what its own list
    // has heard since.
    let own = worlds[0].open("outbox");
    own.execute(
        "INSERT INTO suppress (recipient) VALUES ('01000000001')",
        [],
    )
    .expect("written");
    own.execute("DELETE FROM outbox_meta WHERE key GLOB 'opt_outs of*'", [])
        .expect("written");
    let agent = worlds[0].start();
    wait("it has read them", || {
        worlds[0].ask(
            "outbox",
            "SELECT count(*) FROM outbox_meta WHERE key GLOB 'opt_outs of*'",
        ) == Some(1)
    });
    assert!(knows(&worlds[0], 2));
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn opt_outs_are_published_in_forms_that_the_first_release_understands() {
    let server = Server::start();
    let world = &agents(1, server.port, "")[0];
    let _agent = world.start();
    let rows = || world.ask::<i64>("outbox", "SELECT count(*) FROM suppress");
    assert_eq!(
        world
            .command(&["suppress", "add", "7000002002", "--channel", "alimtalk"])
            .code,
        0
    );
    let channels = server.sql("SELECT string_agg(channel, ' ' ORDER BY channel) FROM onceward.suppress WHERE recipient = '+827000002002'");
    assert_eq!(channels.trim(), "ai alimtalk at");
    wait("the agent has applied both spellings", || rows() == Some(6));
    assert_eq!(
        world
            .command(&[
                "suppress",
                "remove",
                "070-0000-2002",
                "--channel",
                "alimtalk"
            ])
            .code,
        0
    );
    wait("all are removed", || rows() == Some(0));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_that_a_vendor_reports_to_one_server_reaches_the_others() {
    let server = Server::start();
    let solapi =
        "[[destination]]\nname = 'sol'\ntype = 'solapi'\nurl = 'http://VENDOR'\napi_key = 'K'
                  api_secret = 'file:password'\nfrom = '0212345678'";
    let worlds = [solapi, ""].map(|settings| agents(1, server.port, settings).remove(0));
    worlds[0].vendor.set_opt_outs(&["01020000001"]);
    let _running = worlds.each_ref().map(World::start);
    let sql =
        "SELECT count(*) FROM suppress WHERE recipient = '01020000001' AND class = 'ADVERTISING'";
    wait("the other server has it", || {
        worlds[1].ask("outbox", sql) == Some(1)
    });
}
