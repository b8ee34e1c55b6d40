//! Files that release 0.18.0 wrote (see `fixtures/0.18.0/generate`).

use std::fs;

use crate::fixture;
use crate::from_0_3_0::GATEWAY;
use crate::from_0_4_0::{is_adopted_in_doubt, restore_off_site_snapshot, world_with_mirror};
use crate::from_0_6_0::send_these_too;
use crate::from_0_10_0::{rebuilt_world, stored_world};
use crate::inspect::{execute, query};
use crate::support::{Agent, World, reason, run, wait};

const RELEASE: &str = "0.18.0";
const REFUSALS: &str = "SELECT phone || '|' || job FROM v_opt_out ORDER BY 1";

#[test]
fn every_row_survives_and_only_the_waiting_messages_are_sent() {
    let world = world_with_mirror(RELEASE);
    let orders = "[[destination]]\nname = 'orders'\ntype = 'http'\nurl = 'http://VENDOR/send'";
    world.configure(&format!("{GATEWAY}\n{orders}"));

    send_these_too(world, &["throttled"]);
}

#[test]
fn its_snapshot_that_is_ahead_still_stands_for_a_revert_or_a_clone() {
    let status = rebuilt_world(RELEASE).command(&["status"]).unwrapped();
    assert!(status.contains("This machine was reverted"), "{status}");
}

#[test]
fn its_replaced_server_stays_suspended_and_is_told_to_stay_off() {
    let world = stored_world(RELEASE, "replaced");
    let agent = world.start();

    let status = world.command(&["status"]).unwrapped();
    for words in ["Sending is suspended", "this is the old machine"] {
        assert!(status.contains(words), "{status}");
    }

    world.exits(0, &["adopt", "--yes"]);
    world.ends("waiting", "HELD", 0);
    agent.stop();
    fixture::assert_requests(&world, &[]);
}

#[test]
fn its_backup_is_restored_in_doubt() {
    let world = world_with_mirror(RELEASE);
    world.lose_disk();
    world.exits(0, &["restore", world.path("backup").to_str().unwrap()]);

    is_adopted_in_doubt(&world);
}

#[test]
#[ignore = "needs restic"]
fn its_off_site_snapshot_is_restored_in_doubt() {
    restore_off_site_snapshot(RELEASE);
}

#[test]
#[cfg(feature = "postgres")]
#[ignore = "needs PostgreSQL"]
fn its_shared_outbox_is_served_and_its_agent_counts_as_old() {
    crate::from_0_4_0::serve_shared_outbox(RELEASE);
}

#[test]
#[cfg(feature = "postgres")]
#[ignore = "needs PostgreSQL"]
fn the_job_that_its_agent_has_published_is_awaited() {
    use crate::shared_outbox::{server_with, source_settings};

    let dump = fs::read_to_string(fixture::folder(RELEASE).join("postgres.sql")).unwrap();
    let server = server_with(&dump);
    let world = World::with(&format!("{GATEWAY}\n{}", source_settings(&server)));
    let _agent = world.start();
    wait("it alerts", || {
        let status = world.command(&["status"]).unwrapped();
        status.contains("\"withdrawals\" must run on this server too")
    });
}

#[test]
fn a_return_to_a_text_that_it_has_replaced_is_noticed() {
    let world = world_with_mirror(RELEASE);
    world.exits(0, &["pause"]);
    let _agent = world.start();
    let again = "INSERT INTO outbox (dedup_key, kind, recipient, payload, not_before_ms)
                 SELECT dedup_key, kind, recipient, payload, not_before_ms FROM outbox WHERE dedup_key = 'moved'";
    execute(&world.database("outbox"), again);

    let returned = "SELECT status FROM inbox WHERE parent = 'moved' AND message_id GLOB 'ow-vr*'";
    wait("it is held", || world.rows("inbox", returned) == "HELD");
}

#[test]
fn its_mirror_is_migrated_without_a_command() {
    let world = world_with_mirror(RELEASE);
    let mirror = world.path("state/mirrors/clinic.mirror.db");
    let version = "SELECT value = 7 FROM outbox_meta WHERE key = 'schema'";
    assert_eq!(query(&mirror, version), "1");

    let _agent = world.start();
    wait("it is migrated", || query(&mirror, version) == "0");
}

#[test]
fn its_list_can_be_updated() {
    let world = world_with_mirror(RELEASE);
    let _agent = world.start();
    let sheet = fs::read_to_string(fixture::folder(RELEASE).join("week.csv")).unwrap();
    let counts = |csv: &str| {
        let report = crate::reminders::upload(&world, "week", csv);
        [
            &report["new"],
            &report["invalid"],
            &report["update"]["updated"],
        ]
        .map(|count| count.as_u64().unwrap())
    };

    assert_eq!(counts(&sheet), [0, 0, 0]);
    assert_eq!(counts(&sheet.replace("15:00", "16:00")), [0, 0, 1]);
}

/// The resumed agent of `holds/`. Its job has run since the start, and has read this flag of the
/// members who refused.
fn holds_world(consent: &str) -> (World, Agent) {
    let world = stored_world(RELEASE, "holds");
    let members = world.path("members.db");
    fs::write(&members, fs::read(world.path("shop.db")).unwrap()).unwrap();
    execute(
        &members,
        &format!("UPDATE members SET sms_consent = '{consent}' WHERE sms_consent IS NOT 'Y'"),
    );
    let job = fs::read_to_string(world.path("jobs/withdrawals.sql")).unwrap();
    let job = job.replace("/srv/holds/shop.db", members.to_str().unwrap());
    world.write("jobs/withdrawals.sql", &job);

    let agent = world.start();
    assert_eq!(
        world.rows("inbox", REFUSALS),
        "+821000000021|withdrawals\n+821000000027|withdrawals"
    );
    run(&world, &["job", "withdrawals"]);
    run(&world, &["resume"]);
    (world, agent)
}

#[test]
fn its_holds_and_its_jobs_refusal_still_stop_their_messages() {
    let (world, _agent) = holds_world("N");

    world.ends("coupon", "SKIPPED", 0);
    world.ends("welcome", "SKIPPED", 0);
    let reworded =
        "SELECT status || ' ' || substr(reason, 1, 14) FROM inbox WHERE dedup_key = 'reworded'";
    assert_eq!(world.rows("inbox", reworded), "HELD TEXT_CORRECTED");
    assert_eq!(world.status("far"), "PENDING");
    for (id, code) in [
        ("renumbered", "NUMBER_CORRECTED"),
        ("twin-shop", "OTHER_SOURCE"),
        ("late", "DAY_PASSED"),
    ] {
        assert!(reason(&world, id).starts_with(code), "{id}");
    }

    let sheet = fs::read_to_string(world.path("flu.csv")).unwrap();
    world.write("flu.csv", &format!("{sheet}Gil,010-2000-0007\n"));
    let file = world.path("flu.csv").display().to_string();
    let text = "--text=Hello #{Name}";
    run(&world, &["send", &file, "--batch=flu", text, "--yes"]);
    let count = |list: &str, status: &str| {
        let sql = format!(
            "SELECT count(*) FROM inbox WHERE dedup_key GLOB 'batch:{list}:*' AND status = '{status}'"
        );
        world.ask::<u32>("inbox", &sql)
    };
    wait("the new row is held", || count("flu", "HELD") == Some(4));

    // The list is from another machine, so its new row is in doubt too.
    run(&world, &["release", "--restored", "--yes"]);
    assert_eq!(count("flu", "HELD"), Some(4));

    let note = "--operator-hold=wrong date";
    run(&world, &["release", "--batch=flu", note, "--yes"]);
    wait("the lists are sent", || {
        count("flu", "SENT") == Some(4) && count("notice", "SENT") == Some(1)
    });
    world.ends("twin", "SENT", 1);
    let sale = "SELECT message_id FROM inbox WHERE dedup_key GLOB 'batch:sale:*'";
    assert!(reason(&world, &world.rows("inbox", sale)).starts_with("REFUSED_IN_LIST"));
    assert_eq!(world.vendor.ledger().totals().accepted, 6);
}

#[test]
fn its_jobs_refusal_ends_when_the_member_agrees() {
    let (world, _agent) = holds_world("Y");

    assert_eq!(world.rows("inbox", REFUSALS), "");
    world.ends("welcome", "SENT", 1);
}
