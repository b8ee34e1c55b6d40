//! An owner who sends the same discount again and again, under old and new names. That meets an
//! opt-out, a rejection with its resend, a kill, an erasure, a restore and a long outage.

use std::time::Duration;

use crate::support::{World, wait};

const SETTINGS: &str = r#"payload = 'neutral'
body = '{"to": {{ recipient }}, "text": {{ text }}}'
advertising = { name = 'Shop', opt_out_number = '080-123-4567' }
[retention]
bodies = '2d'"#;

/// Customer 1 has opted out, 2 refuses in the file, and 3 refuses in one of two rows.
const MEMBERS: &str = "Phone,Status\n010-2000-0001,\n010-2000-0002,unsubscribed\n010-2000-0003,\n010-2000-0003,unsubscribed\n\
                       010-2000-0004,\n010-2000-0005,\n010-2000-0006,\n";

fn upload(world: &World, batch: &str, flags: &[&str]) {
    let file = world.path("members.csv").display().to_string();
    let send = ["send", &file, "--batch", batch, "--text=20% off"];
    world.exits(0, &[&send, flags, &["--skip-invalid", "--yes"]].concat());

    let unread = "SELECT count(*) FROM outbox WHERE status IN ('PENDING', 'PUBLISHING')";
    wait("all have ended", || {
        world.ask("outbox", unread) == Some(0)
            && world.count("PENDING") + world.count("SENDING") == 0
    });
}

fn is_refused_as_a_notice(world: &World, batch: &str) {
    let file = world.path("members.csv").display().to_string();
    let send = ["send", &file, "--batch", batch, "--text=20% off"];
    let said = world.exits(65, &[&send[..], &["--skip-invalid", "--yes"]].concat());
    assert!(said.contains("--advertising"), "{said}");
}

#[test]
fn nobody_who_has_refused_gets_a_discount_and_nobody_gets_it_twice() {
    let world = World::with(SETTINGS);
    let backup = world.path("backup").display().to_string();
    world.set_time_of_day(10);
    world.write("members.csv", MEMBERS);
    world.faults(&["first=1,status=400"]);

    let agent = world.start();
    world.exits(
        0,
        &["suppress", "add", "01020000001", "--class=ADVERTISING"],
    );
    upload(&world, "sale", &["--advertising"]);
    world.exits(0, &["resend", "--batch=sale", "--yes"]);
    wait("the copy is sent", || world.count("SENT") == 3);
    world.exits(0, &["backup", &backup]);

    world.exits(0, &["erase", "--to=01020000005", "--yes"]);
    is_refused_as_a_notice(&world, "to-be-sure");
    upload(&world, "to-be-sure", &["--advertising"]);
    agent.kill();

    world.exits(0, &["restore", &backup]);
    world.exits(0, &["adopt", "--yes"]);
    let agent = world.start();
    is_refused_as_a_notice(&world, "after-the-restore");
    upload(&world, "after-the-restore", &["--advertising"]);
    agent.stop();

    for days in [1, 5, 40] {
        world.skip(Duration::from_secs(days * 86_400));
        let _agent = world.start();
        world.hurry("retention has run", || world.command(&["purge"]).code == 0);
        upload(&world, "to-be-sure", &["--update"]);
        upload(&world, "after-the-restore", &[]);
    }

    assert_eq!(world.vendor.ledger().totals().accepted, 3);
    assert_eq!(world.count("HELD"), 0);
}
