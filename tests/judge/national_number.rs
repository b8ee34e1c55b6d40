//! A British national number at a branch in the US, through an outage, a restore and a careless
//! operator. Without its 0, it is a stranger's. Also a list that began in another region.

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

#[test]
#[ignore = "a long scenario"]
fn a_list_is_not_repeated_with_country_codes_after_a_restore_and_an_erasure() {
    let world = World::new();
    move_to(&world, "KR");
    let file = world.path("list.csv").display().to_string();
    let send = |code: i32, number: &str| {
        world.write("list.csv", &format!("Phone\n{number}\n"));
        let list = ["--batch", "news", "--text", "News", "--dest", "tw", "--yes"];
        world.exits(code, &[&["send", &file], &list[..]].concat())
    };

    let agent = world.start();
    send(0, "0491 570 006");
    wait("it is sent", || world.count("SENT") == 1);
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    agent.kill();
    world.lose_disk();
    world.exits(0, &["restore", &backup]);

    move_to(&world, "AU");
    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    wait("the restored rows are ingested", || {
        world.command(&["adopt", "--accounted", "--yes"]).code == 0
    });
    let is_refused = || send(65, "+61 491 570 006").contains("same digits in the region KR");
    assert!(is_refused());
    world.exits(0, &["erase", "--to", "+82 491 570 006", "--yes"]);
    assert_eq!(
        world.ask("inbox", "SELECT recipient FROM inbox"),
        Some(String::new())
    );
    assert!(is_refused());
    assert_eq!(world.vendor.ledger().totals().arrived, 1);
}
