//! What becomes of each kind of record, and what a result looks like.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

use rdkafka::Message;

use crate::cluster::{Cluster, header, json};
use crate::program::Program;
use crate::support::{World, wait};
use crate::{message, sent_once};

const TRACEPARENT: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

#[test]
fn invalid_records_are_parked_and_block_nothing() {
    let cluster = Cluster::start();
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    let with = |field: &str| {
        message("bad")
            .replacen('{', &format!("{{{field},"), 1)
            .into_bytes()
    };
    let cases = [
        (Vec::new(), "tombstone"),
        (b"{\"kind\": \"\xff\"}".to_vec(), "UTF-8"),
        (br#"["a", "K", "01000000001", {}]"#.to_vec(), "JSON object"),
        (
            br#"{"kind": "K", "recipient": "01000000001", "payload": {}}"#.to_vec(),
            "dedup_key",
        ),
        (with(r#""recipient": "01000000002""#), "recipient"),
        (with(r#""destination": "nowhere""#), "destination"),
        (vec![b'x'; 300_000], "too long"),
    ];
    let lines: Vec<_> = cases
        .iter()
        .map(|(value, _)| [b"key|", &value[..]].concat())
        .collect();
    cluster.produce_with(0, lines.join(&b'\n'), &["-K|", "-Z", "-Htenant=7"]);
    cluster.produce(0, vec![b'y'; 500_000]);
    cluster.produce_with(0, message("odd-header"), &[OsStr::from_bytes(b"-H\xff=1")]);
    cluster.produce_with(0, format!("\u{feff}{}\r", message("bom")), &["-zgzip"]);
    program.succeeds("init --from earliest");
    let running = program.spawn("run");
    cluster.wait_until_committed(cases.len() as i64 + 3);
    sent_once(&world, &["bom", "odd-header"]);

    let mut parked = cluster.read(".parked");
    parked.sort_by_key(|record| header(record, "x-original-offset").map(str::to_owned));
    let oversized = parked.pop().expect("a record");
    assert_eq!(
        (header(&oversized, "x-truncated"), oversized.payload()),
        (Some("true"), Some(&[b'y'; 1024][..]))
    );
    assert_eq!(parked.len(), cases.len());
    for (record, (value, cause)) in parked.iter().zip(&cases) {
        let reason = header(record, "x-failure-reason").expect("a reason");
        assert!(reason.contains(cause), "{cause}: {reason}");
        assert_eq!(record.payload().unwrap_or_default(), value);
        assert_eq!(
            (record.key(), header(record, "tenant")),
            (Some(&b"key"[..]), Some("7"))
        );
    }
    assert!(!running.log().contains("0100000000"));
}

#[test]
fn results_carry_key_and_trace_context_and_continue_from_a_checked_cursor() {
    let cluster = Cluster::start();
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    cluster.produce_with(
        0,
        message("주문:1"),
        &[format!("-Htraceparent={TRACEPARENT}")],
    );
    program.succeeds("init --from earliest");
    let running = program.spawn("run");
    wait("the result is published", || {
        !cluster.read(".results").is_empty()
    });
    running.stop();
    let result = cluster.read(".results").remove(0);
    assert_eq!(
        (result.key(), header(&result, "traceparent")),
        (Some("주문:1".as_bytes()), Some(TRACEPARENT))
    );
    let mut event: serde_json::Value =
        serde_json::from_str(&world.command(&["events", "--json"]).out).expect("one event");
    event.as_object_mut().expect("an object").remove("cursor");
    assert_eq!(json(&result), event);

    world.insert_with("long-trace", &[("traceparent", "hex(zeroblob(250000))")]);
    let running = program.spawn("run");
    wait("the next result is published", || {
        cluster.read(".results").len() >= 2
    });
    running.stop();
    assert_eq!(cluster.read(".results").len(), 2);

    for (cursor, cause) in [
        ("00000000-1-0000000000000000", "another server"),
        ("", "damaged"),
    ] {
        world.write(&format!("kafka/{}.results.cursor", cluster.topic), cursor);
        program.refuses("run", cause);
    }
}
