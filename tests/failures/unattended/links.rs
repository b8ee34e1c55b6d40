//! Links that half work: captive portals, silence, and proxies.

use super::*;

const PORTAL: &str =
    "\n<!DOCTYPE html><html><head><title>Log in to the Wi-Fi</title></head></html>";

#[test]
fn a_bad_link_costs_only_the_request_in_flight_and_recovery_follows_the_link() {
    let rest = |keys: &str| {
        format!(
            "[[destination]]\nname = 'biz'\nurl = 'http://VENDOR'\nreports = 'off'\nrate = ''\ntimeout = '2s'\n{keys}"
        )
    };
    let destinations = [
        BIZPPURIO.to_owned(),
        rest("type = 'solapi'\napi_key = 'K'\napi_secret = 'file:password'\nfrom = '0212345678'"),
        rest("type = 'nhn'\napp_key = 'K'\nsecret_key = 'file:password'\nfrom = '0212345678'"),
        rest("type = 'twilio'\naccount_sid = 'AC00000000000000000000000000000000'\nauth_token = 'file:password'\nfrom = '+15005550006'"),
        "[[destination]]\nname = 'biz'\ntype = 'http'\nurl = 'http://VENDOR/send'\ntimeout = '2s'
         lookup = { url = 'http://VENDOR/messages/{message_id}', accepted = { status = [200], json = '/state', equals = ['done'] } }".to_owned(),
    ];
    std::thread::scope(|scope| {
        for destination in &destinations {
            for fault in ["path=/,hang,accepted=no", "path=/,status=302"] {
                scope.spawn(move || survive(destination, fault));
            }
        }
    });
}

fn survive(destination: &str, fault: &str) {
    let world = World::with(&format!("{destination}\nthreads = 1"));
    let insert = |key: &str| world.insert_with(key, &[TEXT, ("destination", "'biz'")]);
    let _agent = world.start();
    let first = insert("first");
    wait("the first is sent", || world.status(&first) == "SENT");
    world.faults(&[fault]);
    (0..15).for_each(|number| drop(insert(&number.to_string())));
    let next_probe = || {
        sql(
            &world,
            "SELECT until_ms FROM destination WHERE name = 'biz' AND state = 'CLOSED'",
        )
    };
    for _ in 0..4 {
        let before = next_probe();
        world.skip(18 * HOUR);
        wait("another probe fails", || {
            !["", &before].contains(&next_probe().as_str())
        });
    }
    assert_eq!(world.count("ERROR"), 1, "{destination} {fault}");
    world.faults(&[]);
    wait("the rest is sent within a minute of a probe", || {
        let until_ms: i64 = next_probe().parse().unwrap_or(0);
        assert!(until_ms <= world.now_ms() + 61_000);
        world.skip(Duration::from_millis(
            (until_ms - world.now_ms()).max(0) as u64
        ));
        world.count("SENT") == 15
    });
    assert_eq!(
        world.vendor.ledger().totals().arrived,
        16,
        "one request for each message"
    );
}

#[test]
fn a_destination_that_was_unreachable_opens_after_a_restart_without_a_message() {
    let world = World::new();
    world.vendor.refuse(true).expect("closed");
    world.insert("it");
    let agent = world.start();
    wait("it closes", || state(&world, "gateway") == "CLOSED");
    agent.stop();
    world.exits(0, &["cancel", "it"]);
    world.vendor.refuse(false).expect("open");
    let _agent = world.start();
    wait("it opens", || state(&world, "gateway") == "OPEN");
}

fn behind(receiver: &Receiver, settings: &str) -> World {
    let world = World::with(settings);
    edit(
        &world,
        &world.vendor.address().to_string(),
        &receiver.address.to_string(),
    );
    world
}

fn outcome(world: &World, key: &str) -> String {
    let id = world.insert(key);
    wait("it ends", || {
        ["SENT", "ERROR"].contains(&world.status(&id).as_str())
    });
    world.status(&id)
}

#[test]
fn a_web_page_is_an_acceptance_only_by_a_written_rule() {
    let receiver = Receiver::start();
    receiver.respond(Some((200, PORTAL)));
    let world = behind(&receiver, "");
    let _agent = world.start();
    assert_eq!(outcome(&world, "behind the portal"), "ERROR");

    receiver.respond(Some((
        200,
        "<?xml version='1.0'?><response><header/><body>OK</body></response>",
    )));
    assert_eq!(outcome(&world, "after"), "SENT");

    receiver.respond(Some((200, PORTAL)));
    edit(
        &world,
        "type = 'http'",
        "type = 'http'\naccepted = { status = [200] }",
    );
    world.exits(0, &["reload"]);
    assert_eq!(outcome(&world, "by the rule"), "SENT");
}

#[test]
fn a_proxy_gets_its_password_and_nothing_else_shows_it() {
    let proxy = Receiver::start();
    proxy.respond(Some((407, "")));
    let keys = format!(
        "proxy = 'http://corp%5Cbranch@{}'\nproxy_password = 'file:proxy'",
        proxy.address
    );
    let world = World::with(&format!("{keys}\n[alert]\nwebhook = 'file:hook'\n{keys}"));
    write_secret(&world, "proxy", "hunter2:@/ %");
    write_secret(&world, "hook", &proxy.url("/hook"));
    world.insert("it");
    let agent = world.start();
    wait("it closes", || state(&world, "gateway") == "CLOSED");
    let said = world.exits(1, &["check"]) + &world.exits(1, &["check", "--alerts"]) + &agent.log();
    assert!(
        said.contains("proxy_password") && !said.contains("hunter2"),
        "{said}"
    );
    // printf %s 'corp\branch:hunter2:@/ %' | base64
    assert_eq!(
        proxy
            .with("Proxy-Authorization: Basic Y29ycFxicmFuY2g6aHVudGVyMjpALyAl\r\n")
            .len(),
        proxy.with("CONNECT ").len()
    );
    assert!(!proxy.with(&format!("CONNECT {}", proxy.address)).is_empty());

    edit(&world, "proxy_password = 'file:proxy'", "");
    assert!(
        world
            .exits(78, &["check"])
            .contains("proxy_password is required")
    );
}

#[test]
fn a_lookup_that_always_redirects_does_not_close_a_destination_for_good() {
    let lookups = Receiver::start();
    lookups.respond(Some((302, "")));
    let url = lookups.url("/{message_id}");
    let world = World::with(&format!(
        "lookup = {{ url = '{url}', accepted = {{ status = [200], json = '/state', equals = ['done'] }} }}"
    ));
    let _agent = world.start();
    world.faults(&["reset"]);
    assert_eq!(outcome(&world, "lost"), "ERROR");
    world.faults(&[]);
    let next = world.insert("next");
    wait("it is sent", || {
        world.skip(Duration::from_secs(30));
        world.status(&next) == "SENT"
    });
}
