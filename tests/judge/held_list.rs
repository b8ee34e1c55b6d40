//! A list whose text is wrong is put on hold, and people go on uploading and resending it. That
//! meets a kill, an erasure, a restore and a long outage. **Its text goes to nobody until the hold ends.**

use std::time::Duration;

use crate::support::{World, wait};

const SETTINGS: &str = r#"payload = 'neutral'
body = '{"to": {{ recipient }}, "text": {{ text }}}'"#;

/// Uploads the customers from 1 to `last`, and waits until the agent has dealt with them.
fn upload(world: &World, last: u32, flags: &[&str]) {
    let rows: Vec<_> = (1..=last).map(|n| format!("010-2000-000{n}")).collect();
    world.write("members.csv", &format!("Phone\n{}\n", rows.join("\n")));

    let file = world.path("members.csv").display().to_string();
    let send = ["send", &file, "--batch=move", "--text=We move", "--yes"];
    world.exits(0, &[&send, flags].concat());
    wait_for_quiet(world);
}

fn wait_for_quiet(world: &World) {
    let unread = "SELECT count(*) FROM outbox WHERE status = 'PENDING'";
    wait("nothing is on its way", || {
        world.ask("outbox", unread) == Some(0)
            && world.count("PENDING") + world.count("SENDING") == 0
    });
}

fn resend_and_upload(world: &World, last: u32) {
    let resend = world.command(&["resend", "--batch=move", "--yes"]);
    resend.exited_with_one_of(&[0, 1]);
    upload(world, last, &[]);

    assert_eq!(world.vendor.ledger().totals().accepted, 0);
}

#[test]
fn a_held_lists_text_goes_to_nobody_until_the_hold_ends() {
    let world = World::with(SETTINGS);
    let backup = world.path("backup").display().to_string();
    world.set_time_of_day(10);
    world.faults(&["first=2,status=400"]);

    let agent = world.start();
    upload(&world, 2, &[]);
    wait("both have failed", || world.count("FAILED") == 2);
    world.exits(0, &["hold", "--batch=move"]);
    resend_and_upload(&world, 3);
    agent.kill();

    let agent = world.start();
    world.exits(0, &["erase", "--to=01020000003", "--yes"]);
    resend_and_upload(&world, 4);
    world.exits(0, &["backup", &backup]);
    agent.stop();

    world.exits(0, &["restore", &backup]);
    world.exits(0, &["adopt", "--yes"]);
    let agent = world.start();
    world.exits(0, &["release", "--restored", "--yes"]);
    resend_and_upload(&world, 5);
    agent.stop();

    world.skip(Duration::from_secs(2 * 86_400));
    let _agent = world.start();
    resend_and_upload(&world, 6);

    // The erased customer gets nothing, and the two failures wait for their resend.
    world.exits(0, &["release", "--batch=move", "--yes"]);
    wait("the held rows have gone", || world.count("SENT") == 3);
    world.exits(0, &["resend", "--batch=move", "--yes"]);
    wait("the copies have gone", || world.count("SENT") == 5);
    assert_eq!(world.vendor.ledger().totals().accepted, 5);
}
