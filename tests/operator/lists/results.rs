//! Reports and exports of a batch.

use std::collections::BTreeSet;
use std::io::Read;
use std::process::Stdio;

use super::{clinic, json, patients, says, send, wait_until_sent};
use crate::postgres::Server;
use crate::support::wait;

/// More than one page of an outbox.
const ROWS: u32 = 1_001;

#[test]
fn the_report_can_count_one_batch() {
    let world = clinic("");
    world.set_time_of_day(12);
    world.insert_with("batch:flu-2:a", &[("payload", r#"'{"text": "hello"}'"#)]);
    let _agent = world.start();
    send(&world, &patients(0..2), &[]);
    wait_until_sent(&world, 3);
    assert_eq!(
        json(&world.command(&["report", "--json"]))["total"]["sent"],
        3
    );
    assert_eq!(
        json(&world.command(&["report", "--batch", "Flu", "--json"]))["total"]["sent"],
        2
    );
    assert!(
        world
            .command(&["report", "--batch", "flue"])
            .text()
            .contains("unknown list")
    );
}

#[track_caller]
fn assert_each_row_once(csv: &str) {
    let keys = Vec::from_iter(csv.split([',', '\r']).filter(|cell| cell.contains("flu")));
    assert_eq!(
        [keys.len(), BTreeSet::from_iter(keys).len()],
        [ROWS as usize; 2]
    );
}

#[test]
#[ignore = "a long scenario"]
fn an_export_has_each_row_once_even_if_it_is_ingested_meanwhile() {
    let (world, export) = (clinic(""), ["queue", "--csv", "--batch", "flu"]);
    send(&world, &patients(0..ROWS), &["--at", "2h"]);
    assert_each_row_once(&world.command(&export).out);

    // The first page does not fit into the pipe, so the export waits there.
    let mut command = world
        .program(&export)
        .stdout(Stdio::piped())
        .spawn()
        .expect("started");
    command
        .stdout
        .as_mut()
        .expect("piped")
        .read_exact(&mut [0; 3])
        .expect("a byte order mark");
    let _agent = world.start();
    wait("all are ingested", || {
        world.count("PENDING") == i64::from(ROWS)
    });
    assert_each_row_once(&String::from_utf8_lossy(
        &command.wait_with_output().expect("ended").stdout,
    ));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_export_reads_a_shared_outbox_in_pages() {
    let server = Server::start();
    let world = clinic(&Server::settings(server.port));
    server.sql(&format!(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload)
         SELECT 'flu:' || n, 'K', '01020000000', '{{}}' FROM generate_series(1, {ROWS}) AS n"
    ));
    let export = world.command(&["queue", "--csv"]);
    says(&export, 0, "");
    assert_each_row_once(&export.out);
}
