//! A destination gets another URL while messages wait.

use crate::support::{World, ports, reason, wait};

#[test]
fn only_the_messages_that_waited_for_the_mock_vendor_are_held() {
    for (is_mock, is_stopped) in [(true, false), (true, true), (false, false)] {
        let (world, address) = (World::new(), ports::reserve());
        let live = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        let before = live.replace(&world.vendor.address().to_string(), &address.to_string());
        world.write("onceward.toml", &before);
        world.exits(0, &["pause"]);

        let mut sandbox = None;
        if is_mock {
            let listen = ["sandbox", "--listen", &address.to_string()];
            sandbox = Some(world.spawn(world.program(&listen)));
            wait("the mock is recognised", || {
                world.command(&["status"]).unwrapped().contains("test mode")
            });
        }
        let mut agent = world.start();
        let test = world.insert("test");
        wait("it waits", || world.status(&test) == "PENDING");

        // As after a reboot, which the mock does not survive.
        if is_stopped {
            drop(sandbox.take());
            agent.stop();
            agent = world.start();
            assert_eq!(world.status(&test), "PENDING");
        }

        world.write("onceward.toml", &live);
        world.exits(0, &["reload"]);
        world.exits(0, &["resume"]);
        world.ends(&world.insert("order"), "SENT", 1);
        if is_mock {
            world.ends(&test, "HELD", 0);
            assert!(reason(&world, &test).starts_with("MOCK_VENDOR: "));
            world.exits(0, &["release", &test]);
        }
        world.ends(&test, "SENT", 1);
        agent.stop();
    }
}

#[test]
fn a_test_that_is_not_yet_ingested_is_held_too() {
    let (world, address) = (World::new(), ports::reserve());
    let live = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let before = live.replace(&world.vendor.address().to_string(), &address.to_string());
    world.write("onceward.toml", &before);
    let _sandbox = world.spawn(world.program(&["sandbox", "--listen", &address.to_string()]));
    wait("the mock is recognised", || {
        world.command(&["status"]).unwrapped().contains("test mode")
    });
    world.start().stop();

    let test = world.insert("test");
    world.write("onceward.toml", &live);
    let _agent = world.start();

    world.ends(&world.insert("order"), "SENT", 1);
    world.ends(&test, "HELD", 0);
}

#[test]
fn a_test_that_failed_at_the_mock_is_held_once() {
    let (world, address) = (World::new(), ports::reserve());
    let live = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let before = live.replace(&world.vendor.address().to_string(), &address.to_string());
    world.write("onceward.toml", &before);
    let listen = [
        "sandbox",
        "--listen",
        &address.to_string(),
        "--fault",
        "status=400",
    ];
    let _sandbox = world.spawn(world.program(&listen));
    wait("the mock is recognised", || {
        world.command(&["status"]).unwrapped().contains("test mode")
    });
    let agent = world.start();
    let test = world.insert("test");
    wait("the mock rejects it", || world.status(&test) == "FAILED");

    // The destination gets another name later.
    world.write("onceward.toml", &live);
    world.exits(0, &["reload"]);
    world.write("onceward.toml", &live.replace("'gateway'", "'vendor'"));
    world.exits(0, &["reload"]);

    let said = world.exits(0, &["resend", &test]);
    let copy = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE status = 'HELD'",
    );
    assert!(said.contains(&format!("{copy} (MOCK_VENDOR)")), "{said}");
    world.hurry("the alert", || agent.log().contains("MOCK_VENDOR"));

    // What the real vendor has rejected is no test.
    world.faults(&["first=1,status=400"]);
    world.exits(0, &["release", &copy]);
    wait("it is rejected", || world.status(&copy) == "FAILED");
    world.exits(0, &["resend", &copy]);
    wait("its copy goes", || world.count("SENT") == 1);
}

#[test]
fn only_the_failures_of_each_spell_at_the_mock_are_tests() {
    let (world, address) = (World::new(), ports::reserve().to_string());
    let live = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let mock = live.replace(&world.vendor.address().to_string(), &address);
    let listen = ["sandbox", "--listen", &address, "--fault", "status=400"];
    let _sandbox = world.spawn(world.program(&listen));
    world.faults(&["status=400"]);
    let _agent = world.start();

    for (key, settings) in [
        ("real 1", &live),
        ("test 1", &mock),
        ("real 2", &live),
        ("test 2", &mock),
    ] {
        world.write("onceward.toml", settings);
        world.exits(0, &["reload"]);
        let id = world.insert(key);
        wait("it is rejected", || world.status(&id) == "FAILED");
    }
    world.write("onceward.toml", &live);
    world.exits(0, &["reload"]);
    world.faults(&[]);

    world.exits(0, &["resend", "--all", "--state", "FAILED", "--yes"]);
    wait("the real ones go", || world.count("SENT") == 2);
    let held = "SELECT parent FROM inbox WHERE status = 'HELD' ORDER BY id";
    assert_eq!(world.rows("inbox", held), "test 1\ntest 2");
}
