//! The recipe for Kannel, and the example's lines for `kannel.conf`, on real Kannel. It listens on
//! every interface, so each test has a network namespace of its own.

use std::fs::File;
use std::process::{Command, Stdio};

use percent_encoding::percent_decode_str;
use serde_json::json;

use super::super::receiver::Daemon;
use super::super::{column, is_isolated, wait_for_status, wait_until_denied, write_secret};
use super::smsc::{self, State};
use super::{example, insert, world_with_recipe};
use crate::support::{World, programs, reason, wait};

const GROUPS: &str = "
group = core
admin-port = 13000
admin-password = test
smsbox-port = 13001
sms-outgoing-queue-limit = 3

group = smsbox
bearerbox-host = 127.0.0.1
sendsms-port = 13013
http-queue-delay = 1

group = sendsms-user
password = p&ss

group = smsc
smsc-id = test
port = 10000
denied-prefix = +82109
";
/// The rest of the last group, for Kannel's `fakesmsc`.
const FAKE: &str = "smsc = fake";
/// The rest of the last group, for [`smsc::start`].
const SMPP: &str = "smsc = smpp
host = 127.0.0.1
transceiver-mode = true
smsc-username = shop
smsc-password = test
system-type = test";

/// A world with the recipe, and with a `kannel.conf` that has the example's lines.
fn world_for(smsc: &str) -> World {
    let world = world_with_recipe("kannel.toml", str::to_owned);
    write_secret(&world, "kannel.password", "p&ss");
    write_secret(&world, "kannel.hook", "0123456789abcdef0123456789abcdef");

    let mut groups = format!("{GROUPS}{smsc}\n");
    // The first paragraph is a comment.
    for lines in example("kannel.conf").split("\n\n").skip(1) {
        let head = format!("{}\n", lines.lines().next().unwrap());
        assert!(groups.contains(&head), "{head}");
        groups = groups.replace(&head, &format!("{}\n", lines.trim_end()));
    }
    world.write("kannel.conf", &groups.replace("/var/spool/kannel/", ""));
    world
}

fn program(world: &World, name: &str) -> Command {
    let mut command = programs::command(name);
    command.current_dir(&world.folder).stdin(Stdio::null());
    command.stderr(File::create(world.path(&format!("{name}.log"))).unwrap());
    command
}

fn start_kannel(world: &World) -> [Daemon; 2] {
    [("bearerbox", 13001), ("smsbox", 13013)].map(|(name, port)| {
        let address = ([127, 0, 0, 1], port).into();
        Daemon::start(program(world, name).arg("kannel.conf"), address)
    })
}

fn start_fake_smsc(world: &World) -> Daemon {
    Daemon::spawn(program(world, "fakesmsc").args(["-H", "127.0.0.1", "-m", "0", "1 2 text x"]))
}

/// The texts that the fake SMSC has printed, which are percent-encoded UCS-2.
fn texts_at_smsc(world: &World) -> Vec<String> {
    let log = std::fs::read_to_string(world.path("fakesmsc.log")).unwrap();
    let encoded = log
        .lines()
        .filter_map(|line| line.split_once(" ucs-2 ")?.1.strip_suffix('>'));

    Vec::from_iter(encoded.map(|text| {
        let bytes = Vec::from_iter(percent_decode_str(&text.replace('+', " ")));
        let units = bytes
            .chunks(2)
            .map(|pair| u16::from_be_bytes([pair[0], pair[1]]));
        String::from_utf16(&Vec::from_iter(units)).unwrap()
    }))
}

fn insert_text(world: &World, number: &str, text: &str) -> String {
    insert(world, "kannel", number, &json!({ "text": text }))
}

/// Sends three messages while no SMSC is connected.
fn fill_the_queue(world: &World) {
    for text in ["1", "2", "3"] {
        let id = insert_text(world, &format!("0102000000{text}"), text);
        wait_for_status(world, &id, "SENT");
    }
}

#[track_caller]
fn wait_for_texts(world: &World, expected: &[&str]) {
    wait("the SMSC has printed the texts", || {
        texts_at_smsc(world).len() >= expected.len()
    });

    let mut texts = texts_at_smsc(world);
    texts.sort();
    assert_eq!(texts, expected);
}

#[track_caller]
fn wait_for_delivery(world: &World, id: &str, delivery: &str) {
    wait(&format!("{id} is {delivery}"), || {
        column(world, id, "delivery") == delivery
    });
}

#[test]
#[ignore = "needs Kannel, user namespaces and ip"]
fn korean_text_is_delivered_and_a_number_without_a_route_is_rejected() {
    if !is_isolated() {
        return;
    }
    let world = world_for(FAKE);
    let _kannel = start_kannel(&world);
    let _smsc = start_fake_smsc(&world);

    let text = "예약 1+1 <확인> & 100%";
    let good = insert_text(&world, "01012345678", text);
    let bad = insert_text(&world, "01098765432", text);
    let _agent = world.start();

    wait_for_status(&world, &good, "SENT");
    wait_for_delivery(&world, &good, "DELIVERED");
    wait_for_status(&world, &bad, "FAILED");
    wait_for_texts(&world, &[text]);
}

#[test]
#[ignore = "needs Kannel, user namespaces and ip"]
fn queued_messages_survive_a_restart_of_kannel() {
    if !is_isolated() {
        return;
    }
    let world = world_for(FAKE);
    let kannel = start_kannel(&world);
    let _agent = world.start();
    fill_the_queue(&world);

    drop(kannel);
    let _kannel = start_kannel(&world);
    let _smsc = start_fake_smsc(&world);

    wait_for_texts(&world, &["1", "2", "3"]);
}

#[test]
#[ignore = "needs Kannel, user namespaces and ip"]
fn a_message_waits_while_kannels_queue_is_full() {
    if !is_isolated() {
        return;
    }
    let world = world_for(FAKE);
    let _kannel = start_kannel(&world);
    let _agent = world.start();
    fill_the_queue(&world);

    let id = insert_text(&world, "01020000004", "4");
    wait("Kannel refuses it", || reason(&world, &id).contains("503"));
    assert_ne!(world.status(&id), "ERROR");

    let _smsc = start_fake_smsc(&world);
    wait_for_texts(&world, &["1", "2", "3"]);
    world.hurry("it is sent", || world.status(&id) == "SENT");
    wait_for_texts(&world, &["1", "2", "3", "4"]);
}

#[test]
#[ignore = "needs Kannel, user namespaces and ip"]
fn a_wrong_password_is_account_trouble() {
    if !is_isolated() {
        return;
    }
    let world = world_for(FAKE);
    write_secret(&world, "kannel.password", "wrong");
    let _kannel = start_kannel(&world);

    insert_text(&world, "01020000001", "1");
    let _agent = world.start();

    wait_until_denied(&world);
    assert_eq!(world.count("ERROR") + world.count("FAILED"), 0);
}

#[test]
#[ignore = "needs Kannel, user namespaces and ip"]
fn only_a_refusal_or_an_expiry_counts_as_undelivered() {
    if !is_isolated() {
        return;
    }
    let world = world_for(SMPP);
    smsc::start(10000, |number| match number.as_bytes().last() {
        Some(b'1') => Some(State::Unknown),
        Some(b'2') => Some(State::Expired),
        Some(b'3') => Some(State::Delivered),
        _ => None,
    });
    let _kannel = start_kannel(&world);
    let _agent = world.start();

    let unknown = insert_text(&world, "01020000001", "1");
    wait("the agent has the report", || {
        world.ask("inbox", "SELECT count(*) FROM report") == Some(1)
    });
    assert_eq!(column(&world, &unknown, "delivery"), "");

    for (number, delivery) in [
        ("01020000002", "UNDELIVERED"),
        ("01020000003", "DELIVERED"),
        ("01020000004", "UNDELIVERED"),
    ] {
        let id = insert_text(&world, number, "1");
        wait_for_status(&world, &id, "SENT");
        wait_for_delivery(&world, &id, delivery);
    }
}

#[test]
#[ignore = "needs Kannel, user namespaces and ip"]
fn a_report_is_repeated_until_the_agent_runs_again() {
    if !is_isolated() {
        return;
    }
    let world = world_for(FAKE);
    let _kannel = start_kannel(&world);
    let id = insert_text(&world, "01020000001", "1");
    let agent = world.start();
    wait_for_status(&world, &id, "SENT");
    agent.stop();

    let _smsc = start_fake_smsc(&world);
    wait("Kannel fails to report", || {
        let log = std::fs::read(world.path("smsbox.log")).unwrap();
        String::from_utf8_lossy(&log).contains("Couldn't fetch")
    });

    let _agent = world.start();
    wait_for_delivery(&world, &id, "DELIVERED");
}
