//! `pause --all-servers`, and the wait before the first message.

use std::io::{Read, Write};
use std::os::unix::net::UnixStream;

use rustix::process::{Pid, Signal, kill_process};

use crate::failover::the_wait_is_over;
use crate::postgres::Server;
use crate::support::{World, wait};
use crate::{agent_id, agents, succeeds, the_vendor_agrees};

fn is_paused(world: &World) -> bool {
    world
        .ask::<i64>(
            "inbox",
            "SELECT 1 FROM destination WHERE name = 'ALL' AND paused_at_ms",
        )
        .is_some()
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_pause_binds_running_stopped_and_new_agents_and_survives_a_restore() {
    let server = Server::start();
    let worlds = agents(3, server.port, "");
    let [_first, second] = [worlds[0].start(), worlds[1].start()];
    wait("both are registered", || {
        server.sql("SELECT count(*) FROM onceward.agent") == "2"
    });
    for (command, is_pause) in [("pause", true), ("resume", false)] {
        wait("all confirm", || {
            worlds[0].command(&[command, "--all-servers"]).code == 0
        });
        assert!(worlds[..2].iter().all(|world| is_paused(world) == is_pause));
    }
    second.stop();
    assert_eq!(
        succeeds(&worlds[0], &["source", "list"])
            .matches("stopped")
            .count(),
        1
    );
    let backup = server.dump();
    let done = worlds[0].command(&["pause", "--all-servers", "--note", "wrong price"]);
    assert!(
        done.code == 75 && done.text().contains(&agent_id(&worlds[1])),
        "{}",
        done.text()
    );

    server.sql("DROP SCHEMA onceward CASCADE");
    server.sql(&backup);
    wait("the pause is restored", || {
        server.sql("SELECT is_paused FROM onceward.pause") == "t"
    });
    the_wait_is_over(&server);
    server.insert("order", 5);
    worlds[2].insert("local");
    succeeds(&worlds[2], &["resume"]); // ingests it, so that it could go in the first turn
    let _later = [worlds[1].start(), worlds[2].start()];
    wait("they confirm", || {
        server.sql(
            "SELECT count(*) FROM onceward.pause_confirmation JOIN onceward.pause USING (revision)",
        ) == "3"
    });
    assert!(worlds[2].command(&["status"]).out.contains("wrong price"));
    assert_eq!(worlds[0].vendor.ledger().totals().arrived, 0);
    worlds[2]
        .command(&["resume", "--all-servers"])
        .exited_with_one_of(&[0, 75]);
    wait("all resume", || {
        !worlds.iter().any(is_paused) && worlds[0].vendor.ledger().totals().accepted == 6
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_missed_resume_does_not_end_a_later_pause() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let (absent, other) = (&worlds[0], &worlds[1]);
    let is_confirmed = || {
        server.sql(
            "SELECT count(*) FROM onceward.pause_confirmation JOIN onceward.pause USING (revision)",
        ) == "1"
    };
    other.exits(0, &["pause", "--all-servers"]);
    let agent = absent.start();
    wait("it confirms the pause", is_confirmed);
    agent.stop();
    other.exits(75, &["resume", "--all-servers"]); // the stopped agent cannot confirm it
    succeeds(absent, &["pause"]);
    let _agent = absent.start();
    wait("it has read the resume", is_confirmed);
    assert!(is_paused(absent));
    other
        .command(&["resume", "--all-servers"])
        .exited_with_one_of(&[0, 75]);
    wait("a later resume applies", || !is_paused(absent));
}

#[test]
fn without_the_database_this_server_pauses_and_the_command_fails() {
    let world = &agents(1, 1, "")[0];
    let done = world.command(&["pause", "--all-servers"]);
    assert!(
        done.code == 75 && done.text().contains("shop") && is_paused(world),
        "{}",
        done.text()
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn only_a_new_schema_with_new_agents_has_the_short_wait() {
    let (server, schema) = (Server::start(), include_str!("../../schema.postgres.sql"));
    let worlds = agents(2, server.port, "");
    // Returns the agent, and whether it may claim within five seconds of the schema's creation.
    let start_on = |sql: &str, world: &World| {
        server.sql("DROP SCHEMA onceward CASCADE");
        server.sql(sql);
        let created = server.sql("SELECT clock_timestamp()");
        let agent = world.start();
        wait("it is registered", || {
            server.sql("SELECT count(compared) FROM onceward.agent") == "1"
        });
        (
            agent,
            server.sql(&format!(
                "SELECT since + interval '25 s' < '{created}' FROM onceward.server"
            )) == "t",
        )
    };
    assert!(!start_on(&server.dump(), &worlds[1]).1, "a restored dump");
    let (agent, is_short) = start_on(schema, &worlds[0]);
    assert!(is_short);
    server.insert("order", 1);
    wait("it is sent", || server.count("SENT") == 1);
    the_vendor_agrees(&worlds[0], &server);
    agent.stop();
    assert!(
        !start_on(schema, &worlds[0]).1,
        "the agent remembers another database"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_page_stops_all_servers_and_names_the_silent_one() {
    let server = Server::start();
    server.admit_old_agents();
    server.sql(
        "INSERT INTO onceward.agent (id, version, told, seen_at) VALUES ('web2:state', '0.2.0', 0, now())",
    );
    let world = &agents(1, server.port, "")[0];
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
    world.write(
        "onceward.toml",
        &settings.replace("[listen]", "[listen]\nhttp = '127.0.0.1:0'"),
    );
    let _agent = world.start();
    let http = |request: &str, cookie: &str, body: &str| {
        let (mut socket, mut response) = (
            UnixStream::connect(world.path("socket")).expect("it listens"),
            String::new(),
        );
        let head = format!(
            "Host: localhost\r\nCookie: {cookie}\r\nConnection: close\r\nContent-Length: {}",
            body.len()
        );
        write!(socket, "{request} HTTP/1.1\r\n{head}\r\n\r\n{body}").expect("sent");
        socket.read_to_string(&mut response).expect("a response");
        response
    };
    let between = |text: &str, start: &str, end: char| {
        text.split(start)
            .nth(1)
            .and_then(|rest| rest.split(end).next())
            .expect(text)
            .to_owned()
    };
    let code = between(&succeeds(world, &["page"]), "/login/", '\n');
    let cookie = between(
        &http(&format!("GET /login/{code}"), "", ""),
        "Set-Cookie: ",
        ';',
    );
    // Whoever has stopped only this server can still stop the others.
    succeeds(world, &["pause"]);
    for (path, is_pause) in [("/stop?lang=ko", true), ("/start?lang=en", false)] {
        let form = http(&format!("GET {path}"), &cookie, "");
        let (token, servers) = (
            between(&form, r#""token" value=""#, '"'),
            between(&form, r#""servers" value=""#, '"'),
        );
        let result = http(
            &format!("POST {path}"),
            &cookie,
            &format!("token={token}&servers={servers}"),
        );
        assert!(
            result.contains(": web2</p>") && is_paused(world) == is_pause,
            "{result}"
        );
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_frozen_agent_blocks_no_command_and_reads_the_pause_before_it_sends() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let (frozen, other) = (&worlds[0], &worlds[1]);
    let running = [frozen.start(), other.start()];
    frozen.ends(&frozen.insert("before"), "SENT", 1);
    wait("both are registered", || {
        server.sql("SELECT count(compared) FROM onceward.agent") == "2"
    });
    let pid = Pid::from_raw(running[0].pid() as i32).expect("a process");
    kill_process(pid, Signal::STOP).expect("frozen");
    assert_eq!(other.command(&["pause", "--all-servers"]).code, 75);
    let done = frozen.command(&[
        "enqueue",
        "--key",
        "local",
        "--kind",
        "K",
        "--to",
        "01000000001",
        "--payload",
        "{}",
    ]);
    kill_process(pid, Signal::CONT).expect("thawed");
    assert!(
        done.code == 69 && done.error.contains("frozen"),
        "{}",
        done.text()
    );
    wait("it has both", || {
        is_paused(frozen) && frozen.ask("inbox", "SELECT count(*) FROM inbox") == Some(2)
    });
    assert_eq!(frozen.count("PENDING"), 1);

    let since = frozen.ask(
        "inbox",
        "SELECT paused_at_ms || '' FROM destination WHERE name = 'ALL'",
    );
    assert_eq!(
        since,
        Some(server.sql("SELECT revision FROM onceward.pause"))
    );
    assert!(
        other
            .command(&["resume", "--all-servers", "gateway"])
            .text()
            .contains("stays paused")
    );
    succeeds(frozen, &["hold", "local"]);
    assert!(
        frozen
            .command(&["queue", "--state", "HELD"])
            .error
            .contains("other servers")
    );
}

#[test]
fn local_messages_flow_while_the_database_is_silent() {
    let database = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let world = &agents(1, database.local_addr().expect("bound").port(), "")[0];
    let _agent = world.start();
    world.ends(&world.insert("local"), "SENT", 1);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_wrong_clock_does_not_reorder_a_local_pause_and_a_resume() {
    const MINUTE_MS: i64 = 60_000;
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let (wrong, other) = (&worlds[0], &worlds[1]);
    let is_confirmed = || {
        server.sql(
            "SELECT count(*) FROM onceward.pause_confirmation JOIN onceward.pause USING (revision)",
        ) == "1"
    };
    wrong.set_clock_off(-2 * MINUTE_MS);
    other
        .command(&["resume", "--all-servers"])
        .exited_with_one_of(&[0, 75]);
    succeeds(wrong, &["pause"]);
    let agent = wrong.start();
    wait("it has read the earlier resume", is_confirmed);
    assert!(is_paused(wrong));
    agent.stop();

    wrong.set_clock_off(2 * MINUTE_MS);
    succeeds(wrong, &["pause"]);
    let _agent = wrong.start();
    other
        .command(&["resume", "--all-servers"])
        .exited_with_one_of(&[0, 75]);
    wait("it has read the later resume", is_confirmed);
    assert!(!is_paused(wrong));
}
