//! `onceward metrics` says the same as `onceward status`, and `monitoring/` uses only what it
//! prints.

use std::io::Write;
use std::path::Path;
use std::process::Stdio;

use crate::support::{World, programs, wait};
use serde_json::{Value, json};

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
    let mut command = programs::command("promtool");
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

/// Evaluating a whole week takes minutes, so the rules' week lasts two hours here.
#[test]
#[ignore = "needs promtool"]
fn the_alerts_of_a_removed_branch_end_after_a_week() {
    let folder = tempfile::tempdir().expect("a folder");
    let rules = include_str!("../../monitoring/alerts.yml").replace("[7d]", "[2h]");
    std::fs::write(folder.path().join("rules.yml"), rules).expect("written");

    let series = [
        "up{instance='a',job='onceward'}",
        "onceward_messages{instance='a',state='error'}",
    ]
    .map(|name| json!({"series": name, "values": "1+0x30"}));
    let cases = [("30m", 1), ("149m", 2), ("152m", 0)].map(|(at, count)| {
        let firing = "count(ALERTS{alertstate='firing'}) or vector(0)";
        json!({"expr": firing, "eval_time": at, "exp_samples": [{"labels": "{}", "value": count}]})
    });
    let test = json!({"interval": "1m", "input_series": series, "promql_expr_test": cases});

    let file = folder.path().join("test.yml");
    let text = json!({"rule_files": ["rules.yml"], "tests": [test]}).to_string();
    std::fs::write(&file, text).expect("written");
    promtool(&["test", "rules", &file.display().to_string()], "");
}

/// Each query of the dashboard, with its panel's title.
fn dashboard_queries() -> Vec<(String, Value)> {
    let dashboard = include_str!("../../monitoring/dashboard.json");
    let dashboard: Value = serde_json::from_str(dashboard).expect("JSON");

    let mut queries = Vec::new();
    for panel in dashboard["panels"].as_array().expect("panels") {
        let title = panel["title"].as_str().expect("a title");
        for target in panel["targets"].as_array().into_iter().flatten() {
            queries.push((title.to_owned(), target.clone()));
        }
    }
    queries
}

/// A query with its variables filled in, as Grafana sends it.
fn expression(target: &Value, branches: &str) -> String {
    let text = target["expr"].as_str().expect("an expression");
    text.replace("$instance", branches)
        .replace("$__rate_interval", "4m")
}

/// Grafana otherwise assumes a scrape every 15 seconds, and a rate's window then has one sample.
#[test]
fn the_dashboards_rates_know_the_scrape_interval() {
    let agent = include_str!("../../monitoring/branch-agent.yml");
    assert!(agent.contains("scrape_interval: 1m\n"));

    let mut rates = dashboard_queries();
    rates.retain(|(_, target)| target.to_string().contains("$__rate_interval"));
    assert!(!rates.is_empty());
    for (title, target) in rates {
        assert_eq!(target["interval"], "1m", "{title}");
    }
}

#[test]
#[ignore = "needs promtool"]
fn the_dashboard_counts_dead_and_vanished_branches() {
    // Each has a sample per minute. After ten minutes, one agent dies and one server goes offline.
    let (always_0, always_1) = ("0+0x30", "1+0x30");
    let mut series = vec![json!({"series": "up{job='node',instance='other'}", "values": always_0})];
    for (instance, up, held, build) in [
        ("healthy", Some(always_1), always_0, always_1),
        ("suspended", Some(always_1), always_1, always_1),
        ("dead", Some("1+0x9 0+0x20"), "0+0x9 stale", "1+0x9 stale"),
        ("vanished", Some("1+0x9"), "0+0x9", "1+0x9"),
        ("textfile", None, always_0, always_1),
    ] {
        let labels = format!("job='onceward',instance='{instance}'");
        for (name, values) in [
            (format!("up{{{labels}}}"), up),
            (
                format!("onceward_held{{{labels},reason='adopt'}}"),
                Some(held),
            ),
            (format!("onceward_build_info{{{labels}}}"), Some(build)),
        ] {
            series.extend(values.map(|values| json!({"series": name, "values": values})));
        }
    }

    let queries = dashboard_queries();
    let case = |title: &str, id: &str, branches: &str, at: &str, samples: Value| {
        let is_wanted =
            |(panel, target): &&(String, Value)| panel == title && target["refId"] == id;
        let (_, target) = queries.iter().find(is_wanted).expect(title);
        json!({"expr": expression(target, branches), "eval_time": at, "exp_samples": samples})
    };
    let total = |value: u32| json!([{"labels": "{}", "value": value}]);
    let column = [
        ("healthy", 0),
        ("suspended", 1),
        ("dead", 1),
        ("vanished", 1),
        ("textfile", 0),
    ]
    .map(|(name, value)| json!({"labels": format!("{{instance='{name}'}}"), "value": value}));
    let cases = [
        case("Branches", "A", ".*", "5m", total(5)),
        case("Branches", "A", ".*", "20m", total(5)),
        case("Not sending", "A", ".*", "5m", total(1)),
        case("Not sending", "A", ".*", "20m", total(3)),
        case("Not sending", "A", "dead", "11m", total(1)),
        case("Not sending", "A", "healthy", "20m", json!([])),
        case("Branches by longest wait", "F", ".*", "20m", json!(column)),
    ];

    // Every query is valid, and shows nothing for an unknown branch.
    let all = queries.iter().map(|(_, target)| {
        json!({"expr": expression(target, "unknown"), "eval_time": "20m", "exp_samples": []})
    });
    let cases = Vec::from_iter(cases.into_iter().chain(all));

    test_queries(&series, &cases);
}

fn test_queries(series: &[Value], cases: &[Value]) {
    let test = json!({"interval": "1m", "input_series": series, "promql_expr_test": cases});
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, json!({"tests": [test]}).to_string()).expect("written");
    promtool(&["test", "rules", &file.path().display().to_string()], "");
}

/// Expects that a panel with one number shows `value` for all branches.
fn panel_shows(title: &str, at: &str, value: u32) -> Value {
    let queries = dashboard_queries();
    let (_, target) = queries
        .iter()
        .find(|(panel, _)| panel == title)
        .expect(title);

    let samples = json!([{"labels": "{}", "value": value}]);
    json!({"expr": expression(target, ".*"), "eval_time": at, "exp_samples": samples})
}

#[test]
#[ignore = "needs promtool"]
fn a_branch_without_an_open_destination_counts_as_not_sending() {
    let mut series = Vec::new();
    for (instance, first, second) in [("cut-off", 0, 0), ("failing-over", 0, 1), ("healthy", 1, 1)]
    {
        for (name, label, value) in [
            ("up", "job='onceward'", 1),
            ("onceward_held", "reason='adopt'", 0),
            ("onceward_destination_open", "destination='first'", first),
            ("onceward_destination_open", "destination='second'", second),
        ] {
            let name = format!("{name}{{instance='{instance}',{label}}}");
            series.push(json!({"series": name, "values": format!("{value}+0x5")}));
        }
    }

    test_queries(
        &series,
        &[
            panel_shows("Not sending", "5m", 1),
            panel_shows("Unavailable or paused", "5m", 3),
        ],
    );
}

#[test]
#[ignore = "needs promtool"]
fn the_dashboard_keeps_the_counts_of_a_stopped_agent_for_a_week() {
    for (title, name, label) in [
        ("Outcome unknown", "onceward_messages", "state='error'"),
        ("Need a decision", "onceward_messages", "state='held'"),
        ("Queued", "onceward_messages_due", "job='onceward'"),
    ] {
        let series = [
            ("stopped", "old-name", "2+0x4 stale"),
            ("stopped", "new-name", "_x5 2+0x6 stale"),
            ("solved", "d", "5+0x12 0+0x11000"),
        ]
        .map(|(instance, destination, values)| {
            let name =
                format!("{name}{{instance='{instance}',destination='{destination}',{label}}}");
            json!({"series": name, "values": values})
        });

        let cases = [("12m", 7), ("13m", 2), ("6d", 2), ("7d1h", 0)];
        test_queries(
            &series,
            &cases.map(|(at, value)| panel_shows(title, at, value)),
        );
    }
}
