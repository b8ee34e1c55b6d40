//! F8 to F10, F12, F14 to F16: a request and its outcome.

use std::time::Duration;

use crate::support::{Agent, World, wait, wait_limit};

/// A later message goes out, also after another start, and no earlier one goes again.
#[track_caller]
fn nothing_goes_again(world: &World, agent: Agent) {
    let requests = world.vendor.ledger().totals().arrived;
    world.faults(&[]);
    agent.stop();
    let agent = world.start();
    let later = world.insert("later");
    world.ends(&later, "SENT", 1);
    assert_eq!(world.vendor.ledger().totals().arrived, requests + 1);
    agent.stop();
}

#[test]
fn f08_dies_after_the_claim_before_the_request() {
    let world = World::new();
    let id = world.insert("order");
    world.dies_at("worker-before-request");
    assert_eq!(world.status(&id), "SENDING");
    let agent = world.start();
    world.ends(&id, "ERROR", 0);
    nothing_goes_again(&world, agent);
}

#[test]
fn f08_a_bug_that_breaks_off_a_request_is_an_unknown_outcome() {
    let world = World::new();
    let agent = world.start_with(&[("PANIC_AT", "worker-before-request")]);
    let id = world.insert("order");
    world.ends(&id, "ERROR", 0);
    nothing_goes_again(&world, agent);
}

#[test]
fn f09_an_answer_that_says_nothing_is_an_error_and_never_sent_again() {
    let world = World::with("timeout = '1s'\nclose_after_unknown = 0");
    let faults = [
        "hang",
        "status=500",
        "status=503",
        "reset",
        "close",
        "cut=head",
        "cut=body",
        "garbage",
    ];
    let ids = faults.map(|fault| world.insert(fault));
    let faults: Vec<String> = ids
        .iter()
        .zip(faults)
        .map(|(id, fault)| format!("id={id},{fault}"))
        .collect();
    world.faults(&faults.iter().map(String::as_str).collect::<Vec<_>>());
    let agent = world.start();
    ids.iter().for_each(|id| world.ends(id, "ERROR", 1));
    nothing_goes_again(&world, agent);
}

#[test]
fn f10_an_outcome_that_cannot_be_written_is_kept_until_it_can() {
    let world = World::new();
    // After its start the agent commits twice: the claim, and the outcome, which fails three times.
    let agent = world.start_with(&[("FAIL_AT", "turn-before-commit:3:3")]);
    let id = world.insert("order");
    world.ends(&id, "SENT", 1);
    assert!(agent.log().contains("writable again"));
    agent.stop();
}

#[test]
fn f10_dies_with_an_outcome_that_is_not_written() {
    let world = World::new();
    let id = world.insert("order");
    world.dies_at("worker-after-request");
    let agent = world.start();
    world.ends(&id, "ERROR", 1);
    nothing_goes_again(&world, agent);
}

#[test]
fn f12_what_was_certainly_not_sent_goes_later() {
    let settings = |host: &str, scheme: &str| {
        format!(
            "denied = {{ status = [401, 403] }}
             [[destination]]\nname = 'no-name'\ntype = 'http'\nurl = 'http://{host}/send'\ninsecure_http = true
             [[destination]]\nname = 'no-tls'\ntype = 'http'\nurl = '{scheme}://VENDOR/send'
             [[destination]]\nname = 'no-login'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'a'
             password = 'file:password'\nfrom = '0212345678'\nreports = 'off'"
        )
    };
    let world = World::with(&settings("no-such-name.invalid", "https"));
    let sms = r#"'{"type":"sms","content":{"sms":{"message":"hello"}}}'"#;
    let to = |name: &str| {
        world.insert_with(
            name,
            &[("destination", &format!("'{name}'")), ("payload", sms)],
        )
    };
    let closed = ["no-name", "no-tls", "no-login"].map(to);
    let refused = ["401", "403", "429"].map(|status| world.insert(status));
    world.faults(&[
        "path=/v1/token,code=3007,first=1",
        &format!("id={},once,status=401", refused[0]),
        &format!("id={},once,status=403", refused[1]),
        &format!("id={},once,status=429,retry_after=1", refused[2]),
    ]);
    let agent = world.start();
    refused.iter().for_each(|id| world.ends(id, "SENT", 1));
    wait("the others are closed", || {
        world.ask(
            "inbox",
            "SELECT count(*) FROM destination WHERE state = 'CLOSED'",
        ) == Some(3)
    });
    closed
        .iter()
        .for_each(|id| assert_eq!(world.status(id), "PENDING"));
    agent.stop();

    world.configure(&settings("VENDOR", "http"));
    let agent = world.start();
    closed.iter().for_each(|id| world.ends(id, "SENT", 1));
    agent.stop();
}

#[test]
fn f14_connections_that_the_vendor_closes_make_no_request_go_twice() {
    // Each connection ends 50 ms after its answer, just as the next request begins.
    let world = World::with("threads = 1\nrate = '20/s'\nclose_after_unknown = 0");
    world.faults(&["every=2,reset=idle", "close=idle"]);
    let ids: Vec<String> = (0..30)
        .map(|number| world.insert(&number.to_string()))
        .collect();
    let agent = world.start();
    wait("all have ended", || {
        world.count("SENT") + world.count("ERROR") == 30
    });
    assert!(world.count("SENT") > 0);
    ids.iter()
        .for_each(|id| assert!(world.requests(id) <= 1, "{id}"));
    agent.stop();
}

#[test]
fn f15_a_redirect_is_not_followed() {
    let world = World::new();
    let [found, temporary] = ["302", "307"].map(|status| world.insert(status));
    world.faults(&[
        &format!("id={found},status=302"),
        &format!("id={temporary},status=307,accepted=yes"),
    ]);
    let agent = world.start();

    // A gateway may send first, and redirect then.
    for id in [found, temporary] {
        world.ends(&id, "ERROR", 1);
    }
    agent.stop();
}

#[test]
fn f16_sigterm_lets_requests_end_and_begins_no_more() {
    let world = World::new();
    world.faults(&["delay=500ms"]);
    (0..20).for_each(|number| drop(world.insert(&number.to_string())));
    let mut agent = world.start();
    assert!(world.vendor.ledger().wait_for(5, wait_limit()));
    agent.terminate();
    assert!(agent.wait_for_end().success());
    let requests = world.vendor.ledger().totals().arrived as i64;
    assert_eq!((world.count("SENT"), world.count("SENDING")), (requests, 0));
    assert!(requests < 20);
    world.faults(&[]);
    let agent = world.start();
    wait("the others go after the next start", || {
        world.count("SENT") == 20
    });
    assert_eq!(world.vendor.ledger().totals().arrived, 20);
    agent.stop();
}

/// `ONCEWARD_KILLS` makes it as long as you like.
#[test]
fn kills_at_any_moment_lose_nothing_and_send_nothing_twice() {
    let kills: u64 = std::env::var("ONCEWARD_KILLS")
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(10);
    let world = World::with(
        "not_sent = { status = [403] }\n[retry]\nquick = { times = 20, every = '20ms' }",
    );
    world.faults(&[
        "chance=0.02,reset",
        "chance=0.02,cut=body",
        "chance=0.05,status=403",
        "chance=0.02,close=answer",
    ]);
    for kill in 0..kills {
        for number in 0..20 {
            world.insert(&format!("{kill}:{number}"));
        }
        let agent = world.launch(&[]);
        let requests = world.vendor.ledger().totals().arrived as usize;
        world.vendor.ledger().wait_for(requests + 1, wait_limit());
        std::thread::sleep(Duration::from_micros(kill * 7_919 % 40_000));
        agent.kill();
    }
    world.faults(&[]);
    let agent = world.start();
    let all = 20 * kills as i64;
    wait("all have ended", || {
        world.count("SENT") + world.count("ERROR") == all
    });
    let told = "SELECT count(*) FROM outbox WHERE status = 'SENT' OR status = 'ERROR'";
    wait("the outbox knows it", || {
        world.ask("outbox", told) == Some(all)
    });
    let totals = world.vendor.ledger().totals();
    println!("{kills} kills, {} ERROR, {totals:?}", world.count("ERROR"));
    assert_eq!(totals.duplicates, 0);
    agent.stop();
}
