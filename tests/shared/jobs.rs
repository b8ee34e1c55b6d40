//! When advertising goes: each agent runs its own job of opt-outs, and waits for one that only another has.

use std::time::Duration;

use crate::members::{job_command, number, run, set_flags, write_job};
use crate::postgres::Server;
use crate::support::{Agent, World, wait};
use crate::{agent_id, agents};

const JOB: &str = "withdrawals";
const REMOVE: [&str; 4] = ["source", "remove", "--job", JOB];
const FORGET: [&str; 4] = ["suppress", "remove", "--job=withdrawals", "--yes"];
const MISSING: &str = "must run on this server too";

/// Runs the job, which reads that member 1 refuses and member 2 agrees.
fn run_job(world: &World, class: &str) -> String {
    write_job(world, JOB, class);
    set_flags(world, [(1, "N"), (2, "Y")]);
    run(world, &[JOB])
}

fn servers(server: &Server, count: usize) -> Vec<World> {
    let worlds = agents(count, server.port, "");
    worlds.iter().for_each(World::move_to_zone_at_noon);
    worlds
}

fn published(server: &Server) -> String {
    server.sql("SELECT count(*) FROM onceward.pause_confirmation WHERE agent LIKE '%unshared%'")
}

fn status(world: &World) -> String {
    world.command(&["status"]).unwrapped()
}

fn queue(server: &Server, key: &str, class: &str) {
    server.sql(&format!(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, class)
         SELECT '{key}:' || n, 'K', n, '\"{key}\"', '{class}' FROM unnest(ARRAY['{}', '{}']) AS n",
        number(1),
        number(2)
    ));
}

#[track_caller]
fn two_wait_for(world: &World, words: &str) {
    let sql = format!(
        "SELECT count(*) FROM inbox WHERE status = 'PENDING' AND reason GLOB 'JOB_WAIT:*{words}*'"
    );
    wait(words, || world.ask("inbox", &sql) == Some(2));
}

/// An order goes, while the coupons wait for the job and the status says so.
#[track_caller]
fn still_waits(server: &Server, world: &World) {
    let sent = world.count("SENT");
    server.insert(&format!("order:{}", world.now_ms()), 1);
    wait("the order goes", || world.count("SENT") > sent);
    two_wait_for(world, "another server has");
    wait("it alerts", || status(world).contains(MISSING));
}

/// The coupons' statuses, by member.
#[track_caller]
fn coupons_end(world: &World, statuses: &str) {
    let sql = "SELECT status FROM inbox WHERE dedup_key GLOB 'coupon:*' ORDER BY dedup_key";
    wait(statuses, || {
        world.rows("inbox", sql).replace('\n', " ") == statuses
    });
}

/// The first agent has run the job, and is stopped. The second runs, and has a coupon for each member.
fn with_two_coupons(server: &Server, count: usize) -> (Vec<World>, Agent) {
    let worlds = servers(server, count);
    let first = worlds[0].start();
    run_job(&worlds[0], "ADVERTISING");
    wait("the job is published", || published(server) == "1");
    first.stop();

    let second = worlds[1].start();
    queue(server, "coupon", "ADVERTISING");
    still_waits(server, &worlds[1]);
    (worlds, second)
}

fn reassign(server: &Server, world: &World, lost: &str) {
    server.sql(&format!(
        "UPDATE onceward.agent SET seen_at = seen_at - interval '1 hour' WHERE starts_with(id, '{lost}')"
    ));
    world.exits(0, &["source", "reassign", "shop", "--from", lost]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn only_its_own_run_ends_an_agents_wait_and_no_refusal_becomes_an_opt_out() {
    let server = Server::start();
    let (worlds, _second) = with_two_coupons(&server, 2);

    let first = worlds[0].start();
    run_job(&worlds[0], "ADVERTISING");
    worlds[0].skip(Duration::from_secs(3));
    first.stop();
    still_waits(&server, &worlds[1]);

    // Its query reads another database, which is empty.
    write_job(&worlds[1], JOB, "ADVERTISING");
    set_flags(&worlds[1], []);
    let output = job_command(&worlds[1], &[JOB]).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("no valid answer"), "{said}");
    two_wait_for(&worlds[1], "another server has");

    run_job(&worlds[1], "ADVERTISING");
    coupons_end(&worlds[1], "SKIPPED SENT");
    wait("the alert ends", || !status(&worlds[1]).contains("Job \""));
    assert_eq!(server.sql("SELECT count(*) FROM onceward.suppress"), "0");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn neither_silence_nor_a_reassignment_ends_it_also_for_an_agent_that_joins_later() {
    let server = Server::start();
    let (worlds, second) = with_two_coupons(&server, 3);
    reassign(&server, &worlds[1], &agent_id(&worlds[0]));
    second.stop();
    let second = worlds[1].start();
    still_waits(&server, &worlds[1]);

    // An agent of 0.18.0 reads only the rows of registered agents.
    let of_registered = "SELECT count(*) FROM onceward.pause_confirmation JOIN onceward.agent AS one ON starts_with(agent, id || ' {')
                          WHERE seen_at IS NOT NULL";
    assert_eq!(server.sql(of_registered), "1");

    second.stop();
    let _third = worlds[2].start();
    still_waits(&server, &worlds[2]);
    run_job(&worlds[2], "ADVERTISING");
    coupons_end(&worlds[2], "SKIPPED SENT");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_database_that_has_lost_the_job_does_not_end_it() {
    let server = Server::start();
    let (worlds, second) = with_two_coupons(&server, 2);
    second.kill();
    server.sql("DELETE FROM onceward.pause_confirmation; UPDATE onceward.server SET since = since - interval '1 s'");

    let _second = worlds[1].start();
    still_waits(&server, &worlds[1]);
    worlds[1].exits(0, &[&REMOVE[..], &["--yes"]].concat());
    coupons_end(&worlds[1], "SENT SENT");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn any_server_can_retire_the_job_after_a_question_until_it_runs_again() {
    let server = Server::start();
    let (worlds, _second) = with_two_coupons(&server, 3);
    let _third = worlds[2].start();
    wait("it knows the job", || status(&worlds[2]).contains(MISSING));

    let question = worlds[2].exits(64, &REMOVE);
    assert!(question.contains("customers who refuse"), "{question}");
    assert_eq!(published(&server), "1");
    worlds[2].exits(0, &[&REMOVE[..], &["--yes"]].concat());
    coupons_end(&worlds[1], "SENT SENT");
    worlds[2].exits(66, &REMOVE);

    // Its agent is still stopped.
    run_job(&worlds[0], "ADVERTISING");
    wait("it is back", || status(&worlds[1]).contains(MISSING));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_job_that_its_server_has_removed_is_awaited_until_its_refusals_are_given_up() {
    let server = Server::start();
    let (worlds, _second) = with_two_coupons(&server, 2);

    worlds[0].exits(0, &REMOVE);
    let first = worlds[0].start();
    server.insert("news", 1);
    wait("it has published", || server.count("SENT") == 2);
    first.stop();
    still_waits(&server, &worlds[1]);

    let _first = worlds[0].start();
    worlds[0].exits(0, &FORGET);
    coupons_end(&worlds[1], "SENT SENT");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_run_with_a_narrower_scope_does_not_end_the_wait_even_after_a_reassignment() {
    let server = Server::start();
    let worlds = servers(&server, 2);

    // This agent has never been started.
    run_job(&worlds[0], "");
    let _second = worlds[1].start();
    wait("it knows the job", || status(&worlds[1]).contains(MISSING));
    let first = worlds[0].start();
    wait("both are registered", || {
        server.sql("SELECT count(*) FROM onceward.agent") == "2"
    });
    first.stop();
    reassign(&server, &worlds[1], &agent_id(&worlds[0]));
    queue(&server, "notice", "TRANSACTIONAL");
    two_wait_for(&worlds[1], "another server has");

    run_job(&worlds[1], "ADVERTISING");
    wait("both rows are there", || published(&server) == "2");
    assert!(status(&worlds[1]).contains(MISSING));
    two_wait_for(&worlds[1], "another server has");

    run_job(&worlds[1], "");
    wait("one notice goes", || {
        [server.count("SENT"), server.count("SKIPPED")] == [1, 1]
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_agents_own_earlier_names_stop_nothing_and_end_with_the_job() {
    let server = Server::start();
    let world = &servers(&server, 1)[0];
    let agent = world.start();
    run_job(world, "ADVERTISING");
    wait("the job is published", || published(&server) == "1");
    let (former, backup) = (agent_id(world), world.path("backup").display().to_string());
    world.exits(0, &["backup", &backup]);

    agent.kill();
    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    queue(&server, "coupon", "ADVERTISING");
    two_wait_for(world, "");
    run_job(world, "ADVERTISING");
    coupons_end(world, "SKIPPED SENT");

    reassign(&server, world, &former);
    run_job(world, "ADVERTISING");
    wait("its own row replaces the other", || {
        published(&server) == "1"
    });
    world.exits(0, &REMOVE);
    world.exits(0, &FORGET);
    wait("no job is left", || published(&server) == "0");
    queue(&server, "sale", "ADVERTISING");
    wait("both go", || server.count("SENT") == 3);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_job_shuts_out_the_agents_that_would_not_wait_for_it() {
    let server = Server::start();
    server.admit_old_agents();
    let world = &servers(&server, 1)[0];
    server.sql(
        "INSERT INTO onceward.agent (id, version, told, run, seen_at, compared)
         SELECT version, version, 0, 'run', now(), onceward.server_id() FROM unnest(ARRAY['0.17.0', '0.18.0']) AS version",
    );
    let allowed = "SELECT oldest_agent || ' ' || (SELECT string_agg(id, ' ' ORDER BY id) FROM onceward.agent WHERE run = 'run')
                     FROM onceward.schema_version";

    let _agent = world.start();
    server.insert("order", 1);
    wait("it goes", || server.count("SENT") == 1);
    assert_eq!(server.sql(allowed), "0.1.0 0.17.0 0.18.0");

    run_job(world, "ADVERTISING");
    wait("0.17.0 must register again, and cannot", || {
        server.sql(allowed) == "0.18.0 0.18.0"
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_outbox_that_is_too_old_for_jobs_serves_one_agent_and_not_two() {
    let server = Server::start();
    let format_4 = concat!(
        include_str!("../../src/store/db/migrations/postgres/0001_initial.sql"),
        include_str!("../../src/store/db/migrations/postgres/0002_schema_version.sql"),
        include_str!("../../src/store/db/migrations/postgres/0003_requests.sql"),
        include_str!("../../src/store/db/migrations/postgres/0004_orm_inserts.sql"),
    );
    server.sql(&format!(
        "DROP SCHEMA onceward CASCADE; DO $old$ BEGIN {format_4} END $old$; UPDATE onceward.schema_version SET version = 4"
    ));
    let world = &servers(&server, 1)[0];
    let _agent = world.start();
    run_job(world, "ADVERTISING");
    server.insert("order", 1);
    wait("it goes", || server.count("SENT") == 1);

    server.sql(
        "INSERT INTO onceward.agent (id, version, told, seen_at, compared) VALUES ('web2', '0.19.0', 0, now(), onceward.server_id())",
    );
    wait("it alerts", || {
        status(world).contains("too old to tell the other agents")
    });
    world.exits(0, &["migrate", "shop"]);
    wait("the job is published", || published(&server) == "1");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn advertising_is_claimed_in_the_hours_of_korea_and_in_those_of_the_server() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);

    // The database's clock cannot be moved. So the zone is one in which it is noon while Korea has
    // night, or midnight while Korea has day, and the region is the one that has night.
    let utc_hour = world.now_ms() / 3_600_000 % 24;
    let is_day_in_korea = (0..11).contains(&utc_hour);
    let (region, number, offset) = if is_day_in_korea {
        ("US", "+821020000001", utc_hour)
    } else {
        ("KR", "+13125550101", utc_hour - 12)
    };
    let place = format!("[agent]\nregion = '{region}'\ntimezone = 'Etc/GMT{offset:+}'\n");
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write("onceward.toml", &settings.replace("[agent]\n", &place));

    let _agent = world.start();
    server.sql(&format!(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, class) VALUES ('a', 'K', '{number}', '{{}}', 'ADVERTISING')"
    ));
    wait("it goes", || server.count("SENT") == 1);
}
