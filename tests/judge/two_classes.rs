//! Two classes share a family, and the list that has its message is cancelled. That meets a kill, an
//! erasure, a restore and a long outage. **The family needs attention until it gets the notice, once.**

use std::time::Duration;

use crate::support::{World, wait};

const SETTINGS: &str = r#"payload = 'neutral'
body = '{"to": {{ recipient }}, "text": {{ text }}}'"#;

/// Nobody in either class wants advertising.
fn upload(world: &World, class: &str, families: [u32; 3], flags: &[&str]) {
    let rows = families.map(|family| format!("010-2000-000{family},No\n"));
    world.write(
        "class.csv",
        &format!("Phone,Marketing Opt-In\n{}", rows.concat()),
    );

    let file = world.path("class.csv").display().to_string();
    let send = ["send", &file, "--batch", class, "--text=No class", "--yes"];
    world.exits(0, &[&send, flags].concat());
}

fn needs_attention(world: &World) -> bool {
    let trouble = world.command(&["queue", "--trouble"]).unwrapped();
    trouble.contains("batch:b:uncovered")
}

#[test]
fn a_family_that_was_left_to_a_cancelled_list_needs_attention_until_it_gets_the_notice() {
    let world = World::with(SETTINGS);
    let backup = world.path("backup").display().to_string();
    world.set_time_of_day(10);

    let agent = world.start();
    upload(&world, "a", [1, 2, 3], &["--notice", "--at=12d"]);
    upload(&world, "b", [3, 4, 5], &["--notice", "--at=12d"]);
    wait("all wait", || world.count("PENDING") == 5);
    world.exits(0, &["cancel", "--batch=a"]);
    agent.kill();

    let agent = world.start();
    world.exits(0, &["erase", "--to=01020000001", "--yes"]);
    assert!(needs_attention(&world));
    world.exits(0, &["backup", &backup]);
    agent.stop();

    world.exits(0, &["restore", &backup]);
    world.exits(0, &["adopt", "--yes"]);
    world.skip(Duration::from_secs(9 * 86_400));
    let _agent = world.start();
    world.exits(0, &["release", "--restored", "--yes"]);
    assert!(needs_attention(&world));

    // The list still knows that its text is a notice.
    upload(&world, "b", [3, 4, 5], &[]);
    assert!(!needs_attention(&world));
    world.skip(Duration::from_secs(3 * 86_400 + 3_600));
    wait("the second class has its notice", || {
        world.count("SENT") == 3
    });
    upload(&world, "b", [3, 4, 5], &[]);
    assert_eq!(world.vendor.ledger().totals().accepted, 3);
}
