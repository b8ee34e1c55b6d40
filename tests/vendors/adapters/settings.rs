//! A destination's keys have their effect at other values than their defaults, for each type.

use std::io::{BufRead, BufReader, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use super::*;
use crate::scripted_server::{Authority, Flaw, Security, Server, Step};

const MINUTE_MS: i64 = 60_000;
const HTTP: Vendor = Vendor {
    name: "http",
    user: "KEY",
    keys: "type = 'http'",
};
const TYPES: [Vendor; 5] = [BIZPPURIO, SOLAPI, NHN, TWILIO, HTTP];

fn queue(world: &World, count: u32) {
    for number in 0..count {
        insert(world, &format!("0102000{number:04}"), &text());
    }
}

/// Its mock checks no credentials, because a signature has the agent's time of day.
fn on_any_clock(vendor: Vendor, keys: &str) -> World {
    let world = World::with(&format!(
        "[[destination]]\nname = 'vendor'\nurl = 'http://VENDOR'\n{}\n{keys}",
        vendor.keys
    ));
    edit_settings(&world, "destination = 'gateway'", "destination = 'vendor'");
    world
}

/// Lets time pass in steps, until a query is true.
#[track_caller]
fn hurry(world: &World, step_minutes: u64, sql: &str) {
    wait(sql, || {
        let is_so = world.ask("inbox", sql) == Some(true);
        if !is_so && world.count("SENDING") == 0 {
            world.skip(Duration::from_secs(60 * step_minutes));
        }
        is_so
    });
}

#[test]
fn a_slow_rate_spaces_the_messages_and_starves_no_report() {
    for_each(&TYPES, |vendor| {
        let world = on_any_clock(vendor, "rate = '2/h'");
        queue(&world, 3);

        let began_ms = world.now_ms();
        let _agent = world.start();
        hurry(&world, 5, "SELECT sum(status = 'SENT') = 3 FROM inbox");
        assert!(world.now_ms() - began_ms >= 60 * MINUTE_MS);

        // NHN's mock dates its reports by the real clock, which the agent has left behind.
        if ![HTTP, NHN].contains(&vendor) {
            hurry(&world, 5, "SELECT count(delivery) = 3 FROM inbox");
        }
    });
}

#[test]
fn threads_come_from_the_destination_or_else_from_the_worker_section() {
    for_each(&TYPES, |vendor| {
        for (own, expected) in [("", 7), ("threads = 2", 2)] {
            let keys = format!("timeout = '5m'\n{own}\n[worker]\nthreads = 7");
            let world = vendor.world(None, &keys);
            world.faults(&["hang=300s"]);
            queue(&world, 9);

            let _agent = world.start();
            wait("every thread has a request", || {
                world.vendor.ledger().totals().arrived >= expected
            });
            assert_eq!(world.count("SENDING") as u64, expected);
        }
    });
}

/// A proxy whose tunnels all lead to `vendor`. Returns its address, and the lines that it has read.
fn proxy_to(vendor: SocketAddr) -> (SocketAddr, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let lines = Arc::<Mutex<Vec<String>>>::default();
    let pipe = |mut from: TcpStream, mut to: TcpStream| {
        std::thread::spawn(move || {
            std::io::copy(&mut from, &mut to).ok();
            to.shutdown(Shutdown::Write).ok();
        });
    };

    let read = lines.clone();
    std::thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            let head = BufReader::new(&client).lines().map_while(Result::ok);
            read.lock()
                .unwrap()
                .extend(head.take_while(|line| !line.is_empty()));
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").ok();

            if let Ok(server) = TcpStream::connect(vendor) {
                pipe(client.try_clone().unwrap(), server.try_clone().unwrap());
                pipe(server, client);
            }
        }
    });
    (address, lines)
}

#[test]
fn without_keep_alive_each_message_logs_in_at_the_proxy() {
    for_each(&TYPES, |vendor| {
        let world = vendor.world(None, "threads = 1\nkeep_alive = '0s'");
        let (address, lines) = proxy_to(world.vendor.address());
        let keys =
            format!("proxy = 'http://shop@{address}'\nproxy_password = 'file:password'\nthreads");
        edit_settings(&world, "threads", &keys);
        queue(&world, 8);

        let _agent = world.start();
        wait("all are sent", || world.count("SENT") == 8);

        // printf %s shop:a-secret-that-is-long | base64
        let login = "Basic c2hvcDphLXNlY3JldC10aGF0LWlzLWxvbmc=";
        let lines = lines.lock().unwrap().join("\n");
        assert!(lines.matches(login).count() >= 8, "{lines}");
    });
}

fn use_tls_at(world: &World, address: SocketAddr) {
    let plain = format!("'http://{}'", world.vendor.address());
    edit_settings(world, &plain, &format!("'https://{address}'"));
}

#[test]
fn a_ca_file_makes_a_private_authority_trusted() {
    for_each(&TYPES, |vendor| {
        let world = vendor.world(None, "ca_file = 'ca.pem'");
        let tls = Authority::new("Private", &world.path("ca.pem")).server(Flaw::None);
        let server = Server::start(Security::Tls(tls), vec![vec![Step::Request, Step::Close]]);
        use_tls_at(&world, server.address);
        queue(&world, 1);

        let _agent = world.start();
        wait("a request arrives", || server.counts().1 > 0);
    });
}

#[test]
fn connect_timeout_ends_a_silent_handshake() {
    for_each(&TYPES, |vendor| {
        let world = vendor.world(None, "connect_timeout = '1s'");
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        use_tls_at(&world, silent.local_addr().unwrap());

        let said = world.command(&["check", "vendor"]).unwrapped();
        assert!(said.contains("within 1 s"), "{said}");
    });
}

#[test]
fn reports_wait_for_a_long_poll() {
    for_each(&[BIZPPURIO, SOLAPI, TWILIO], |vendor| {
        let world = on_any_clock(vendor, "reports.poll = '20m'");
        let began_ms = world.now_ms();
        let _agent = world.start();

        // The poll at the start may get the first report, and its next page the second.
        for count in 1..=3 {
            queue(&world, count);
            wait("it is sent", || world.count("SENT") == i64::from(count));
            hurry(&world, 1, "SELECT count(delivery) = count(*) FROM inbox");
        }
        assert!(world.now_ms() - began_ms >= 20 * MINUTE_MS);
    });
}

/// Only one message, because the mock dates its reports by the real clock.
#[test]
fn a_report_of_nhn_waits_for_a_long_poll() {
    // A second product would add a page to the first poll.
    let keys = NHN.keys.split_once("kakao_channel").unwrap().0;
    let world = on_any_clock(Vendor { keys, ..NHN }, "reports.poll = '20m'");
    world.vendor.set_opt_outs(&["01000000001"]);
    let began_ms = world.now_ms();
    let _agent = world.start();
    wait("the first polls have ended", || opt_outs(&world) == 1);

    queue(&world, 1);
    wait("it is sent", || world.count("SENT") == 1);
    hurry(&world, 1, "SELECT count(delivery) = 1 FROM inbox");
    assert!(world.now_ms() - began_ms >= 20 * MINUTE_MS);
}

fn opt_outs(world: &World) -> u32 {
    world
        .ask("outbox", "SELECT count(*) FROM suppress")
        .unwrap()
}

#[test]
fn opt_out_poll_sets_the_interval_of_the_import_even_without_reports() {
    for_each(&[SOLAPI, NHN], |vendor| {
        let world = vendor.world(None, "opt_out_poll = '1s'\nreports = 'off'");
        let _agent = world.start();

        let numbers = ["01000000001", "01000000002"];
        for count in 1..=2 {
            world.vendor.set_opt_outs(&numbers[..count as usize]);
            wait("it is imported", || opt_outs(&world) == count);
        }
    });
}

#[test]
fn an_empty_opt_out_poll_imports_nothing() {
    for_each(&[SOLAPI, NHN], |vendor| {
        let world = vendor.world(None, "opt_out_poll = ''\nreports.poll = '1s'");
        world.vendor.set_opt_outs(&["01000000001"]);
        let _agent = world.start();

        // The second report shows that a whole round of polls has ended.
        for count in 1..=2 {
            queue(&world, count);
            let sql = "SELECT count(delivery) FROM inbox";
            wait("it is reported", || world.ask("inbox", sql) == Some(count));
        }
        assert_eq!(opt_outs(&world), 0);
    });
}

#[test]
fn low_balance_moves_or_disables_the_warning() {
    for_each(&[SOLAPI, TWILIO], |vendor| {
        for (limit, balance, warns) in [(50_000, 49_999, true), (0, 7, false)] {
            let world = vendor.world(None, &format!("low_balance = {limit}"));
            world.vendor.set_balance(balance);

            let _agent = world.start();
            wait("the balance is read", || {
                world
                    .exits(0, &["metrics"])
                    .contains("destination_balance{")
            });
            let said = world.command(&["status"]).unwrapped();
            assert_eq!(said.contains("is low"), warns, "{said}");
        }
    });
}

#[test]
fn the_keys_for_content_reach_the_request() {
    for_each(&[SOLAPI, NHN], |vendor| {
        let keys = "default_subject = 'News'\nalimtalk_templates = { order = 'KA01' }
            advertising = { name = 'Teashop', opt_out_number = '0801234567' }
            [[template]]\nname = 'sale'\nclass = 'ADVERTISING'\ntext = 'Sale'
            [[template]]\nname = 'titled'\nsubject = 'Own subject'\ntext = 'Short'";
        let world = vendor.world(None, keys);
        world.move_to_zone_at_noon();
        let _agent = world.start();

        for (to, payload, expected) in [
            ("01020000001", json!({"text": "가".repeat(46)}), "News"),
            ("01020000002", alimtalk(), "KA01"),
            ("01020000003", json!({"template": "sale"}), "(광고)Teashop"),
            ("01020000004", json!({"template": "titled"}), "Own subject"),
        ] {
            let id = insert(&world, to, &payload);
            wait("it is sent", || world.status(&id) == "SENT");
            let body = world.vendor.last_request(&id).unwrap().fields().to_string();
            assert!(body.contains(expected), "{body}");
        }
    });
}

#[test]
fn each_product_of_nhn_gets_its_own_keys() {
    let keys = NHN.keys.replace(
        "{ app_key = 'KEY', secret_key = 'file:password' }",
        "{ app_key = 'TALK', secret_key = 'env:ONCEWARD_TALK' }",
    );
    let world = World::with(&format!(
        "[[destination]]\nname = 'vendor'\nurl = 'http://VENDOR'\n{keys}"
    ));
    edit_settings(&world, "destination = 'gateway'", "destination = 'vendor'");
    let _agent = world.start_with(&[("TALK", "another")]);

    for (to, payload, key, secret) in [
        ("01020000001", text(), "/KEY/", "secret"),
        ("01020000002", alimtalk(), "/TALK/", "another"),
    ] {
        let id = insert(&world, to, &payload);
        wait("it is sent", || world.status(&id) == "SENT");

        let head = world.vendor.last_request(&id).unwrap().head;
        assert!(head.path().contains(key), "{}", head.path());
        assert_eq!(head.header("X-Secret-Key"), Some(secret));
    }
}
