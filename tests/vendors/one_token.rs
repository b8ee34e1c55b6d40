//! A command's login never leaves the agent with a revoked token, and holds no claimed message.

use crate::one_token_vendor::OneTokenVendor;
use crate::support::{World, wait};

const ADAPTERS: [fn(&OneTokenVendor, &str) -> String; 2] =
    [OneTokenVendor::http, OneTokenVendor::bizppurio];

/// Inserts a message for the destination `one`, and waits for its status.
#[track_caller]
fn send(world: &World, text: &str, status: &str) -> String {
    let payload = format!(r#"'{{"text": "{text}"}}'"#);
    let id = world.insert_with(text, &[("destination", "'one'"), ("payload", &payload)]);
    wait(&format!("{text} is {status}"), || {
        world.status(&id) == status
    });
    id
}

#[test]
fn the_agent_continues_with_the_token_of_a_command() {
    for settings in ADAPTERS {
        let vendor = OneTokenVendor::start();
        let world = World::with(&settings(&vendor, "one"));
        let _agent = world.start();
        let id = send(&world, "unclear", "ERROR");

        world.exits(0, &["settle", &id, "--not-sent", "--note", "asked"]);
        wait("it is sent", || world.status(&id) == "SENT");
        world.exits(0, &["check", "one"]);
        send(&world, "after a check", "SENT");

        vendor.state().refuses_logins = true;
        let said = world.exits(1, &["check", "one"]);
        assert!(said.contains("login"), "{said}");
        send(&world, "after a refused login", "SENT");

        let state = vendor.state();
        assert_eq!((state.logins, state.stale), (3, 0));
    }
}

#[test]
fn a_command_waits_for_the_requests_in_flight() {
    for settings in ADAPTERS {
        let vendor = OneTokenVendor::start();
        let world = World::with(&settings(&vendor, "one"));
        let _agent = world.start();
        let slow = send(&world, "slow", "SENDING");
        wait("it is in flight", || vendor.state().holds_request);

        std::thread::scope(|scope| {
            scope.spawn(|| world.exits(0, &["check", "one"]));
            // Checks that begin later, and need not wait.
            for _ in 0..2 {
                world.exits(0, &["check", "gateway"]);
            }
            vendor.release();
        });

        wait("it is sent", || world.status(&slow) == "SENT");
        assert_eq!(vendor.state().stale, 0);
    }
}

#[test]
fn a_token_is_passed_on_only_between_equal_credentials() {
    let vendor = OneTokenVendor::start();
    let world = World::with(&vendor.http("one"));
    let _agent = world.start();
    send(&world, "first", "SENT");

    for (name, user, logins) in [
        ("renamed", "shop", 1),
        ("one", "other", 2),
        ("new", "other", 2),
    ] {
        let before = vendor.state().logins;
        world.configure(&vendor.http(name).replace("shop", user));
        world.exits(0, &["check", name]);
        send(&world, name, "SENT");
        assert_eq!(vendor.state().logins - before, logins, "{name}");
    }

    // The adapters of a reload, one of which is idle.
    world.configure(&(vendor.http("one") + &vendor.http("idle")));
    world.exits(0, &["reload"]);
    send(&world, "reloaded", "SENT");
    world.exits(0, &["check", "idle"]);
    send(&world, "beside an idle one", "SENT");

    // The vendor's lookup does not find the test message.
    world
        .command(&["check", "one", "--send-to", "01000000002", "--yes"])
        .exited_with_one_of(&[0, 1]);
    send(&world, "after a test message", "SENT");
    assert_eq!((world.count("SENT"), vendor.state().stale), (8, 0));
}

#[test]
fn a_check_spares_a_destination_that_shares_only_the_account() {
    let vendor = OneTokenVendor::start();
    let sender = "secrets.sender = 'file:password'\nheaders.X-Sender = '{{ secrets.sender }}'\n";
    let with_scope = |name: &str| {
        let client =
            format!("client_id = 'shop', client_secret = 'file:password', scope = '{name}'");
        vendor
            .http(name)
            .replace("auth.login = { url", "auth.oauth2 = { token_url")
            .replace("headers.X-User = 'shop'", &client)
    };

    for settings in [
        vendor.http("one") + &vendor.http("idle") + sender,
        with_scope("one") + &with_scope("idle"),
    ] {
        let world = World::with(&settings);
        let _agent = world.start();
        send(&world, "first", "SENT");

        world.exits(0, &["check", "idle"]);
        send(&world, "after a check", "SENT");
        assert_eq!(vendor.state().stale, 0);
    }
}

#[test]
fn messages_wait_unclaimed_for_a_login_and_a_stop_still_reaches_them() {
    for settings in ADAPTERS {
        let vendor = OneTokenVendor::start();
        let world = World::with(&settings(&vendor, "one"));
        let _agent = world.start();
        send(&world, "first", "SENT");

        vendor.state().hangs_at = Some("/token");
        let mut check = world.program(&["check", "one"]).spawn().unwrap();
        wait("the login hangs", || vendor.state().holds_request);
        let stopped = send(&world, "stopped", "PENDING");
        let other = send(&world, "other", "PENDING");
        world.exits(0, &["cancel", &stopped]);
        assert_eq!(world.count("SENDING"), 0);

        vendor.release();
        assert!(check.wait().unwrap().success());
        wait("sending resumes", || world.status(&other) == "SENT");
        assert_eq!(world.rows("inbox", "SELECT count(*) FROM attempt"), "2");
    }
}

#[test]
fn a_login_that_waits_for_a_hanging_query_does_not_stop_the_sending() {
    for (settings, path) in ADAPTERS.into_iter().zip(["/ow-", "/v1/result"]) {
        let vendor = OneTokenVendor::start();
        let world = World::with(&settings(&vendor, "one"));
        let _agent = world.start();
        let id = send(&world, "unclear", "ERROR");
        send(&world, "first", "SENT");

        vendor.state().hangs_at = Some(path);
        wait("a query hangs", || {
            world.skip(std::time::Duration::from_secs(10));
            vendor.state().holds_request
        });
        let settle = ["settle", &id, "--not-sent", "--note", "asked"];
        let mut settle = world.program(&settle).spawn().unwrap();
        for round in 0..3 {
            // A command that begins later, and need not wait.
            world.exits(0, &["check", "gateway"]);
            send(&world, &format!("meanwhile {round}"), "SENT");
        }

        vendor.release();
        assert!(settle.wait().unwrap().success());
        assert_eq!(vendor.state().stale, 0);
    }
}

#[test]
fn a_release_reuses_the_token_of_its_plan_but_looks_up_again() {
    for is_running in [false, true] {
        let vendor = OneTokenVendor::start();
        let world = World::with(&vendor.http("one"));
        let id = world.insert_with("restored", &[("destination", "'one'")]);
        crate::http_destination::lookups::recover(&world);
        world.exits(0, &["pause"]);

        let agent = is_running.then(|| world.start());
        if agent.is_some() {
            world.hurry("the agent has looked it up", || vendor.state().queries > 0);
        }
        let logins = vendor.state().logins;
        let queries = vendor.state().queries;
        vendor.state().logins_max = Some(logins + 1);

        world.exits(0, &["release", "--restored", "--yes"]);
        assert_eq!(world.status(&id), "PENDING");
        assert!(vendor.state().queries >= queries + 2);
        assert_eq!(vendor.state().stale, 0);
    }
}

#[test]
fn a_plans_token_serves_one_release_and_only_while_it_is_recent() {
    let vendor = OneTokenVendor::start();
    let world = World::with(&vendor.http("one"));
    for key in ["a", "b"] {
        world.insert_with(key, &[("destination", "'one'")]);
    }
    crate::http_destination::lookups::recover(&world);
    world.exits(0, &["pause"]);
    let _agent = world.start();
    world.hurry("the agent has logged in", || vendor.state().queries > 0);

    world.exits(0, &["release", "a", "--dry-run"]);
    vendor.state().refuses_logins = true;
    world.exits(0, &["release", "a", "--yes"]);
    world.exits(1, &["release", "b", "--yes"]);

    vendor.state().refuses_logins = false;
    world.exits(0, &["release", "b", "--dry-run"]);
    vendor.state().refuses_logins = true;
    world.skip(std::time::Duration::from_secs(120));
    world.exits(1, &["release", "b", "--yes"]);
}

#[test]
fn a_plans_token_that_another_program_has_revoked_is_replaced() {
    let vendor = OneTokenVendor::start();
    let world = World::with(&vendor.http("one"));
    world.insert_with("a", &[("destination", "'one'")]);
    crate::http_destination::lookups::recover(&world);
    world.exits(0, &["pause"]);
    let _agent = world.start();

    world.exits(0, &["release", "a", "--dry-run"]);
    vendor.state().logins += 1;
    world.exits(0, &["release", "a", "--yes"]);
    assert_eq!(world.count("HELD"), 0);
}

#[test]
fn a_token_that_was_revoked_during_the_question_proves_no_absence() {
    for (loses_logins, status) in [(false, "SENT"), (true, "HELD")] {
        let vendor = OneTokenVendor::start();
        let world = World::with(&vendor.http("one"));
        let id = world.insert_with("a", &[("destination", "'one'")]);
        crate::http_destination::lookups::recover(&world);
        world.exits(0, &["pause"]);
        let _agent = world.start();
        world.hurry("the agent has logged in", || vendor.state().queries > 0);

        world.exits(0, &["release", "a", "--dry-run"]);
        vendor.state().loses_logins = loses_logins;
        vendor.state().logins += 1;
        vendor.state().hides_records = true;

        world.exits(1, &["release", "a", "--yes"]);
        assert_eq!(world.status(&id), status);
    }
}
