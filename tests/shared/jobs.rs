//! When advertising goes: one agent has a job of opt-outs, and every agent waits for it.

use std::time::Duration;

use crate::agents;
use crate::postgres::Server;
use crate::support::{Agent, World, wait};

const WAITING: &str =
    "SELECT count(*) FROM inbox WHERE status = 'PENDING' AND reason GLOB '*first run*'";

/// Runs the job, after the members with these numbers have withdrawn.
fn run_job(world: &World, refusers: &str) {
    let shop = rusqlite::Connection::open(world.path("shop.db")).unwrap();
    shop.execute_batch(&format!(
        "DROP TABLE IF EXISTS members;
         CREATE TABLE members AS SELECT '0102000000' || column1 AS phone, iif(column1 IN ({refusers}), 'N', 'Y') AS flag FROM (VALUES (1), (2))"
    ))
    .unwrap();

    let file = format!(
        "/*\ntype = 'sqlite'\ndatabase = '{}'\noverdue = '4m'\n[opt_outs]\nclass = 'ADVERTISING'\n*/\nSELECT phone, flag AS Consent FROM members;",
        world.path("shop.db").display()
    );
    std::fs::create_dir_all(world.path("jobs")).unwrap();
    world.write("jobs/withdrawals.sql", &file);
    world.exits(0, &["job", "withdrawals"]);
}

/// The first agent has the job, and is stopped. The second has started, and has two coupons.
fn with_two_coupons(server: &Server) -> (Vec<World>, Agent) {
    let worlds = agents(2, server.port, "");
    for world in &worlds {
        world.move_to_zone_at_noon();
    }

    let first = worlds[0].start();
    let second = worlds[1].start();
    run_job(&worlds[0], "0");
    wait("the job is published", || {
        server.sql("SELECT count(*) FROM onceward.pause_confirmation WHERE revision > 0") == "1"
    });
    first.stop();
    second.stop();

    let second = worlds[1].start();
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, class)
         SELECT 'coupon:' || n, 'K', '0102000000' || n, '{}', 'ADVERTISING' FROM generate_series(1, 2) AS n",
    );
    server.insert("order", 1);
    wait("only the order has gone", || {
        worlds[1].ask("inbox", WAITING) == Some(2) && server.count("SENT") == 1
    });
    (worlds, second)
}

#[test]
#[ignore = "needs PostgreSQL and sqlite3"]
fn an_agent_without_the_job_waits_for_its_run() {
    let server = Server::start();
    let (worlds, _second) = with_two_coupons(&server);

    let _first = worlds[0].start();
    run_job(&worlds[0], "1");
    wait("both coupons have ended", || {
        (server.count("SENT"), server.count("SKIPPED")) == (2, 1)
    });

    // Beside another agent, those are ordinary opt-outs, which a person lifts.
    run_job(&worlds[0], "0");
    for world in &worlds {
        assert_eq!(
            world.rows("outbox", "SELECT note FROM suppress"),
            "job:withdrawals"
        );
    }
    let said = worlds[0].exits(
        0,
        &["suppress", "remove", "01020000001", "--class=ADVERTISING"],
    );
    assert!(
        said.contains("1 opt-out removed") && said.contains("at its next run"),
        "{said}"
    );
}

#[test]
#[ignore = "needs PostgreSQL and sqlite3"]
fn that_wait_has_the_usual_limit() {
    let server = Server::start();
    let (worlds, _second) = with_two_coupons(&server);

    worlds[1].skip(Duration::from_secs(245));
    wait("both go", || worlds[1].count("SENT") == 3);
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

#[test]
#[ignore = "needs PostgreSQL and sqlite3"]
fn nobody_waits_for_a_job_that_is_removed() {
    let server = Server::start();
    let (worlds, _second) = with_two_coupons(&server);

    let _first = worlds[0].start();
    worlds[0].exits(0, &["source", "remove", "--job", "withdrawals"]);
    wait("both go", || server.count("SENT") == 3);
}

fn refusals(world: &World) -> String {
    world.rows(
        "inbox",
        "SELECT substr(phone, -1), job IS NOT NULL FROM v_opt_out ORDER BY 1",
    )
}

fn advertise(server: &Server, key: &str, member: u32) {
    server.sql(&format!(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, class) VALUES ('{key}', 'K', '0102000000{member}', '\"{key}\"', 'ADVERTISING')"
    ));
}

fn waits_for(world: &World, words: &str) {
    let sql = format!(
        "SELECT count(*) FROM inbox WHERE status = 'PENDING' AND reason GLOB 'JOB_WAIT:*{words}*'"
    );
    wait(words, || world.ask("inbox", &sql) == Some(1));
}

/// The first agent is alone, and its job has read these refusers.
fn alone(server: &Server, refusers: &str) -> (Vec<World>, Agent) {
    let worlds = agents(2, server.port, "");
    worlds.iter().for_each(World::move_to_zone_at_noon);
    let first = worlds[0].start();
    run_job(&worlds[0], refusers);
    wait("the scope is published", || {
        server.sql("SELECT count(*) FROM onceward.pause_confirmation WHERE agent LIKE '%unshared%'")
            == "1"
    });
    (worlds, first)
}

#[test]
#[ignore = "needs PostgreSQL and sqlite3"]
fn the_refusals_of_a_lost_agent_are_awaited_until_its_job_has_run_elsewhere() {
    let server = Server::start();
    let (worlds, first) = alone(&server, "0");
    first.stop();
    run_job(&worlds[0], "1");

    let _second = worlds[1].start();
    advertise(&server, "coupon", 1);
    waits_for(&worlds[1], "another agent has shared");

    let lost = crate::agent_id(&worlds[0]);
    server.sql(&format!("UPDATE onceward.agent SET seen_at = seen_at - interval '1 hour' WHERE starts_with(id, '{lost}')"));
    let said = worlds[1].exits(0, &["source", "reassign", "shop", "--from", &lost]);
    assert!(
        said.contains("until that job has run on this server"),
        "{said}"
    );
    waits_for(&worlds[1], "read its refusals again");

    run_job(&worlds[1], "1");
    wait("it is skipped", || server.count("SKIPPED") == 1);
    assert_eq!(refusals(&worlds[1]), "1|1");
}

#[test]
#[ignore = "needs PostgreSQL and sqlite3"]
fn an_agents_own_earlier_names_are_no_other_agents_and_stop_nobody() {
    let server = Server::start();
    let (worlds, first) = alone(&server, "1");
    let world = &worlds[0];
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);

    // The second restore knows nothing of the id in between.
    let mut agent = first;
    for round in 0..2 {
        agent.kill();
        world.lose_disk();
        world.exits(0, &["restore", &backup]);
        agent = world.start();
        world.exits(0, &["adopt", "--yes"]);
        run_job(world, "1");
        server.insert(&format!("order:{round}"), 1);
        wait("it sends", || server.count("SENT") == round + 1);
    }
    world.skip(Duration::from_secs(3));
    run_job(world, "0");
    assert_eq!(refusals(world), "");

    server.sql("UPDATE onceward.agent SET seen_at = seen_at - interval '1 min'");
    agent.stop();
    let _second = worlds[1].start();
    let _first = world.start();
    world.exits(0, &["pause"]);
    run_job(world, "0");
    advertise(&server, "coupon", 1);
    wait("it goes", || {
        run_job(world, "0");
        server.count("SENT") == 3
    });
}

#[test]
#[ignore = "needs PostgreSQL and sqlite3"]
fn refusals_become_opt_outs_only_once_a_person_has_confirmed_the_endings() {
    let server = Server::start();
    let (worlds, _first) = alone(&server, "1, 2");
    let question = "UPDATE refusing_job SET unconfirmed = 1";
    worlds[0].open("inbox").execute_batch(question).unwrap();
    run_job(&worlds[0], "2");
    worlds[0].exits(0, &["pause"]);

    let _second = worlds[1].start();
    advertise(&server, "coupon", 1);
    waits_for(&worlds[1], "another agent has shared");
    worlds[0].skip(Duration::from_secs(3));
    worlds[0].exits(0, &["job", "withdrawals", "--yes"]);

    wait("it goes", || server.count("SENT") == 1);
    assert_eq!(refusals(&worlds[1]), "2|0");
}
