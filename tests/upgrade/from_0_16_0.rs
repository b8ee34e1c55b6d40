//! Files that release 0.16.0 wrote (see `fixtures/0.16.0/generate`).

use crate::fixture;
use crate::from_0_3_0::GATEWAY;
use crate::from_0_4_0::{is_adopted_in_doubt, restore_off_site_snapshot, world_with_mirror};
use crate::from_0_6_0::send_these_too;
use crate::from_0_10_0::{rebuilt_world, stored_world};
use crate::support::{reason, run, wait};

const RELEASE: &str = "0.16.0";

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
fn its_list_can_be_updated() {
    let world = world_with_mirror(RELEASE);
    let _agent = world.start();
    let sheet = std::fs::read_to_string(fixture::folder(RELEASE).join("week.csv")).unwrap();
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

#[test]
fn its_holds_and_its_jobs_opt_out_still_stop_their_messages() {
    let world = stored_world(RELEASE, "holds");
    let _agent = world.start();
    let job = ["source", "remove", "--job", "withdrawals"];
    run(&world, &job);
    run(&world, &["resume"]);

    world.ends("coupon", "SKIPPED", 0);
    for (id, code) in [
        ("renumbered", "NUMBER_CORRECTED"),
        ("twin-shop", "OTHER_SOURCE"),
    ] {
        assert!(reason(&world, id).starts_with(code), "{id}");
    }

    // The step of the changelog, which also holds the list itself.
    run(&world, &["hold", "--batch", "flu"]);
    let sheet = std::fs::read_to_string(world.path("flu.csv")).unwrap();
    world.write("flu.csv", &format!("{sheet}Dan,010-2000-0004\n"));
    let file = world.path("flu.csv").display().to_string();
    let upload = |list| {
        let text = "Hello #{Name}";
        world.command(&["send", &file, "--batch", list, "--text", text, "--yes"])
    };
    let count = |status: &str| {
        let sql = format!(
            "SELECT count(*) FROM inbox WHERE dedup_key GLOB 'batch:*' AND status = '{status}'"
        );
        world.ask::<u32>("inbox", &sql)
    };
    upload("flu").exited(0);
    wait("the new row is held", || count("HELD") == Some(3));

    // The list is from another machine, so its new row is in doubt too.
    run(&world, &["release", "--restored", "--yes"]);
    assert_eq!(count("HELD"), Some(3));

    for note in ["--operator-hold=", "--operator-hold=wrong date"] {
        run(&world, &["release", "--batch", "flu", note, "--yes"]);
    }
    wait("the list is sent", || count("SENT") == Some(3));
    world.ends("twin", "SENT", 1);
    assert_eq!(world.vendor.ledger().totals().accepted, 4);
}
