//! The way back to the previous release, and its agents beside current ones. `rolling.rs` has the
//! upgrade from it under load.

use crate::fixture::assert_requests;
use crate::inspect::{execute, own_versions};
use crate::release::Release::{Current, Previous};
use crate::support::wait;

/// With the same formats, the previous release runs on the existing state. Otherwise it sends
/// nothing, and the current one resumes.
#[test]
#[ignore = "needs the previous release"]
fn a_downgrade_loses_nothing_and_sends_nothing_twice() {
    let world = Previous.world("timeout = '60s'");
    let old_versions = own_versions(&world);
    let agent = Previous.start(&world);
    let before = world.insert("before");
    world.ends(&before, "SENT", 1);
    agent.stop();

    let [held, cancelled] = ["held", "cancelled"].map(|key| world.insert(key));
    Current.run(&world, &["hold", &held]);
    Current.run(&world, &["cancel", &cancelled]);
    Current.run(&world, &["suppress", "add", "01000000009"]);
    world.faults(&["hang=60s"]);
    let mut agent = Current.start(&world);
    let in_flight = world.insert("in-flight");
    wait("the request is in flight", || {
        world.requests(&in_flight) == 1
    });
    agent.kill();

    world.faults(&[]);
    let waiting = world.insert("waiting");
    let opted_out = world.insert_with("opted-out", &[("recipient", "'01000000009'")]);
    let agent = if own_versions(&world) == old_versions {
        Previous.start(&world)
    } else {
        let refusal = Previous.refuses(&world, &["run"]);
        assert!(refusal.contains("format version"), "{refusal}");
        assert_requests(&world, &[&before, &in_flight]);
        Current.start(&world)
    };
    world.ends(&waiting, "SENT", 1);
    world.ends(&in_flight, "ERROR", 1);
    world.ends(&opted_out, "SKIPPED", 0);
    world.ends(&cancelled, "CANCELLED", 0);
    assert_eq!(world.status(&held), "HELD");
    agent.stop();

    let agent = Current.start(&world);
    for key in ["before", "in-flight", "waiting", "cancelled"] {
        world.insert(key);
    }
    Current.run(&world, &["release", &held]);
    Current.run(&world, &["drain"]);
    agent.stop();
    assert_requests(&world, &[&before, &in_flight, &waiting, &held]);
}

/// The changelog's steps for the way back from format 8 of a SQLite outbox.
#[test]
#[ignore = "needs the previous release"]
fn the_previous_release_repairs_an_outbox_whose_version_was_set_back() {
    let world = Previous.world("");
    let held = world.insert("held");
    Current.run(&world, &["hold", &held]);

    let set_back = "UPDATE outbox_meta SET value = 7 WHERE key = 'schema'";
    execute(&world.database("outbox"), set_back);
    Previous.run(&world, &["migrate"]);
    let agent = Previous.start(&world);
    world.ends(&world.insert("earlier"), "SENT", 1);
    agent.stop();

    let _agent = Current.start(&world);
    world.ends(&world.insert("later"), "SENT", 1);
    world.ends(&held, "HELD", 0);
}

#[test]
#[cfg(feature = "postgres")]
#[ignore = "needs PostgreSQL and the previous release"]
fn its_agent_shares_an_outbox_until_it_is_refused_and_again_after_a_downgrade() {
    use crate::shared_outbox::{insert, send, server_with, source_settings, status};
    use crate::support::World;

    const REFUSE: &[&str] = &["migrate", "shop", "--refuse-old-agents"];
    let schema = Previous.run(&World::new(), &["schema", "--postgres"]);
    let server = server_with(&schema);
    let settings = source_settings(&server);
    let (old, current) = (Previous.world(&settings), World::with(&settings));
    let printed = Previous.run(&old, &["--version"]);
    let previous = printed.split_whitespace().nth(1).expect("a version");

    // Each sends from the outbox that the other has used, and knows its keys.
    let agent = Current.start(&current);
    send(&server, "by-current");
    agent.stop();
    let agent = Previous.start(&old);
    insert(&server, "by-current");
    send(&server, "by-previous");
    let refusal = Current.refuses(&current, REFUSE);
    assert!(refusal.contains(&format!("({previous})")), "{refusal}");
    agent.stop();

    let agent = Current.start(&old);
    send(&server, "after-upgrade");
    Current.run(&old, REFUSE);
    agent.stop();

    insert(&server, "last");
    let latecomer = Previous.world(&settings);
    let mut refused = Previous.start(&latecomer);
    refused.wait_for_log("Install a newer Onceward");
    assert_eq!(status(&server, "last"), "PENDING");
    refused.stop();

    // The manual's step for a downgrade.
    server.sql(&format!(
        "UPDATE onceward.schema_version SET version = 5, oldest_agent = '{previous}'"
    ));
    Previous.run(&latecomer, &["migrate"]);
    server.sql("ALTER TABLE onceward.outbox_key DROP latest, DROP latest_ms");
    let _agent = Previous.start(&latecomer);
    send(&server, "last");
    assert_requests(&current, &["by-current"]);
    assert_requests(&old, &["by-previous", "after-upgrade"]);
    assert_requests(&latecomer, &["last"]);
}

/// Only the first of two servers has a job of opt-outs. Whichever is upgraded first, the second sends
/// no coupon until it has been upgraded and has run the job.
#[test]
#[cfg(feature = "postgres")]
#[ignore = "needs PostgreSQL and the previous release"]
fn no_order_of_upgrading_two_servers_sends_to_a_refuser() {
    use crate::members::{number, set_flags, write_job};
    use crate::release::Release;
    use crate::shared_outbox::{server_with, source_settings};
    use crate::support::{World, side_by_side};

    let run_job = |release: Release, world: &World, first_flag| {
        write_job(world, "withdrawals", "ADVERTISING");
        set_flags(world, [(1, first_flag), (2, "Y")]);
        let mut job = release.program(world, &["job", "withdrawals"]);
        let output = job.env("PATH", world.path("bin")).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    };

    side_by_side([[Current, Previous], [Previous, Current]], |releases| {
        let server = server_with(&Previous.run(&World::new(), &["schema", "--postgres"]));
        let worlds = [(); 2].map(|()| Previous.world(&source_settings(&server)));
        worlds.iter().for_each(World::move_to_zone_at_noon);
        let agents = worlds.each_ref().map(|world| Previous.start(world));
        run_job(Previous, &worlds[0], "Y");
        let jobs = "SELECT count(*) FROM onceward.pause_confirmation WHERE revision > 0";
        wait("the job is shared", || server.sql(jobs) == "1");
        agents.into_iter().for_each(|agent| agent.stop());

        run_job(releases[0], &worlds[0], "N");
        let second = releases[1].start(&worlds[1]);
        server.sql(&format!(
            "INSERT INTO onceward.outbox (message_id, dedup_key, kind, recipient, payload, class)
             VALUES ('no', 'no', 'K', '{}', '{{}}', 'ADVERTISING'), ('yes', 'yes', 'K', '{}', '{{}}', 'ADVERTISING')",
            number(1),
            number(2)
        ));
        let waiting =
            "SELECT reason GLOB 'JOB_WAIT:*another *' FROM inbox WHERE message_id = 'yes'";
        wait("advertising waits without a limit", || {
            worlds[1].ask("inbox", waiting) == Some(true)
        });

        second.stop();
        let _second = Current.start(&worlds[1]);
        wait("the coupons are decided", || {
            run_job(Current, &worlds[1], "N");
            [server.count("SENT"), server.count("SKIPPED")] == [1, 1]
        });
        assert_requests(&worlds[1], &["yes"]);
    });
}
