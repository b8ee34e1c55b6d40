//! `onceward metrics` says the same as `onceward status`, and `monitoring/` uses only what it
//! prints.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::support::{World, wait};
use serde_json::Value;

/// The value of one series.
fn value(metrics: &str, series: &str) -> f64 {
    let line = metrics
        .lines()
        .find_map(|line| line.strip_prefix(&format!("onceward_{series} ")));
    line.unwrap_or_else(|| panic!("no {series} in:\n{metrics}"))
        .parse()
        .expect("a number")
}

/// Runs promtool, which comes with Prometheus.
fn promtool(arguments: &[&str], input: &str) {
    let mut command = Command::new("promtool");
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("monitoring");
    command
        .args(arguments)
        .current_dir(folder)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = command.spawn().expect("promtool is on PATH");
    child
        .stdin
        .take()
        .expect("a pipe")
        .write_all(input.as_bytes())
        .expect("written");
    let done = child.wait_with_output().expect("it ends");
    let said = [done.stdout, done.stderr].concat();
    assert!(
        done.status.success(),
        "promtool {arguments:?}:\n{}",
        String::from_utf8_lossy(&said)
    );
}

#[test]
fn metrics_say_what_status_says_and_counters_outlast_restarts() {
    compare_metrics_with_status(|_| ());
}

#[test]
#[ignore = "needs promtool"]
fn prometheus_accepts_the_metrics() {
    compare_metrics_with_status(|metrics| promtool(&["check", "metrics"], metrics));
}

/// With messages in many states, first while the agent runs and then after it has stopped.
/// `inspect` gets both outputs.
fn compare_metrics_with_status(inspect: impl Fn(&str)) {
    let world = World::new();
    let agent = world.start();
    world.ends(&world.insert("sent"), "SENT", 1);
    world.faults(&["reset"]);
    let unknown = world.insert("unknown");
    world.ends(&unknown, "ERROR", 1);
    world.ends(
        &world.insert_with("parked", &[("destination", "'nowhere'")]),
        "PARKED",
        0,
    );
    assert_eq!(world.command(&["settle", &unknown, "--sent"]).code, 0);
    assert_eq!(world.command(&["pause", "gateway"]).code, 0);
    for key in ["one", "two", "held"] {
        let id = world.insert(key);
        wait("it is taken over", || world.status(&id) == "PENDING");
    }
    assert_eq!(world.command(&["hold", "held"]).code, 0);
    let later = (world.now_ms() + 3_600_000).to_string();
    let later = world.insert_with("later", &[("not_before_ms", &later)]);
    wait("it is taken over", || world.status(&later) == "PENDING");

    let mut agent = Some(agent);
    for is_running in [true, false] {
        if !is_running {
            agent.take().expect("it runs").stop();
            world.insert("not taken over");
        }
        let status: Value =
            serde_json::from_str(&world.command(&["status", "--json"]).out).expect("JSON");
        let metrics = world.command(&["metrics"]).out;
        for (series, number, in_status) in [
            (
                "messages_due{destination=\"gateway\"}",
                2.0,
                "/destinations/0/waiting",
            ),
            (
                "messages{destination=\"gateway\",state=\"pending\"}",
                3.0,
                "",
            ),
            (
                "messages{destination=\"gateway\",state=\"sending\"}",
                0.0,
                "/destinations/0/sending",
            ),
            (
                "messages{destination=\"gateway\",state=\"held\"}",
                1.0,
                "/destinations/0/needs_you",
            ),
            (
                "messages{destination=\"OTHER\",state=\"parked\"}",
                1.0,
                "/destinations/1/needs_you",
            ),
            (
                "outbox_messages{source=\"outbox\"}",
                f64::from(u8::from(!is_running)),
                "/sources/0/waiting",
            ),
            ("destination_paused{destination=\"gateway\"}", 1.0, ""),
            ("destination_open{destination=\"gateway\"}", 0.0, ""),
            (
                "held{reason=\"not_running\"}",
                f64::from(u8::from(!is_running)),
                "",
            ),
            ("held{reason=\"adopt\"}", 0.0, ""),
            ("messages_enqueued_total", 7.0, ""),
            // What was settled is not taken back: a counter never falls.
            (
                "messages_finished_total{destination=\"gateway\",outcome=\"error\"}",
                1.0,
                "",
            ),
            (
                "messages_finished_total{destination=\"gateway\",outcome=\"sent\"}",
                2.0,
                "",
            ),
            (
                "messages_finished_total{destination=\"gateway\",outcome=\"failed\"}",
                0.0,
                "",
            ),
        ] {
            assert_eq!(
                value(&metrics, series),
                number,
                "{series}, running: {is_running}"
            );
            if !in_status.is_empty() {
                assert_eq!(
                    status.pointer(in_status).and_then(Value::as_f64),
                    Some(number),
                    "{in_status}: {status}"
                );
            }
        }
        inspect(&metrics);
    }
}

#[test]
fn alerts_and_dashboard_use_metrics_that_there_are() {
    let metrics = World::new().command(&["metrics"]).out;
    for file in ["alerts.yml", "dashboard.json"] {
        let path = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("monitoring")
            .join(file);
        let text = std::fs::read_to_string(path).expect("text");
        let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        for name in words.filter(|word| word.starts_with("onceward_")) {
            assert!(
                metrics.contains(&format!("# TYPE {name} ")),
                "{file} uses {name}"
            );
        }
    }
}

#[test]
#[ignore = "needs promtool"]
fn the_alert_rules_fire_when_they_should() {
    promtool(&["check", "rules", "alerts.yml"], "");
    promtool(&["test", "rules", "alerts_test.yml"], "");
}
