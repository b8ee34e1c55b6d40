//! A British national number at a branch in the US, through an outage, a restore and a careless
//! operator. Without its 0, it is a stranger's.

use crate::support::{World, wait};

const TWILIO: &str = "[[destination]]\nname = 'tw'\ntype = 'twilio'\nurl = 'http://VENDOR'
    account_sid = 'AC11111111111111111111111111111111'\nauth_token = 'file:password'\nfrom = '+13125550100'";

fn move_to(world: &World, region: &str) {
    world.configure(TWILIO);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let agent = format!("region = '{region}'\ntimezone = 'UTC'");
    world.write("onceward.toml", &settings.replace("region = 'KR'", &agent));
}

#[test]
#[ignore = "a long scenario"]
fn it_reaches_nobody_until_the_region_is_corrected() {
    let world = World::new();
    move_to(&world, "US");
    world.vendor.refuse(true).unwrap();
    let agent = world.start();
    let message = [
        ("destination", "'tw'"),
        ("recipient", "'07812 555014'"),
        ("payload", r#"'{"text":"Hi"}'"#),
    ];
    let id = world.insert_with("visit", &message);
    world.ends(&id, "PARKED", 0);

    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    agent.kill();
    world.lose_disk();
    world.vendor.refuse(false).unwrap();
    world.exits(0, &["restore", &backup]);

    let agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    world.exits(0, &["adopt", "--accounted", "--yes"]);
    for command in [&["release", &id, "--yes"][..], &["resend", &id, "--yes"]] {
        world.exits(1, command);
    }
    agent.stop();
    assert!(world.vendor.ledger().order().is_empty());

    move_to(&world, "GB");
    let _agent = world.start();
    world.exits(0, &["release", &id, "--yes"]);
    wait("it is sent", || world.count("SENT") == 1);

    // Without reports, a request to Twilio does not carry our id.
    let arrived = world.vendor.ledger().order();
    assert_eq!(arrived.len(), 1);
    let request = world.vendor.last_request(&arrived[0]).unwrap().fields();
    assert_eq!(request["To"], "+447812555014");
}
