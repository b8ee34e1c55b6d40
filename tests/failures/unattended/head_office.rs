//! The shipped settings for Prometheus, with two real ones: an agent at the branch, and a server at
//! the head office.

use super::*;
use crate::support::{Agent, ports, programs};

const LISTEN: &str = "--web.listen-address=127.0.0.1:9090";

/// The rest of the line of the recipe that begins so.
fn in_manual(start: &str) -> &'static str {
    let mut lines = include_str!("../../../monitoring/README.md").lines();
    lines
        .find_map(|line| line.trim_start().strip_prefix(start))
        .expect(start)
}

/// `flags` must have the manual's listen address, which is replaced by `address`.
fn prometheus(
    world: &World,
    name: &str,
    address: SocketAddr,
    settings: &str,
    flags: &str,
) -> Agent {
    assert!(
        flags.contains(LISTEN),
        "Prometheus would listen on every address"
    );
    let flags = flags.replace(LISTEN, &format!("--web.listen-address={address}"));
    world.write(name, settings);
    let mut command = programs::command(programs::find("prometheus"));
    command
        .current_dir(world.folder.path())
        .arg(format!("--config.file={name}"))
        .args(flags.split(' '));
    world.spawn(command)
}

fn has_result(server: SocketAddr, query: &str) -> bool {
    let mut curl = programs::command(programs::find("curl"));
    curl.args([
        "--silent",
        "--noproxy",
        "*",
        "--data-urlencode",
        &format!("query={query}"),
        &format!("http://{server}/api/v1/query"),
    ]);
    std::thread::sleep(Duration::from_millis(200));
    String::from_utf8_lossy(&curl.output().expect("curl runs").stdout).contains(r#""value":["#)
}

#[test]
#[ignore = "needs Prometheus and curl"]
fn the_head_office_gets_a_branchs_metrics_and_notices_when_it_vanishes() {
    let [listen, office_address, branch_address] = [(); 3].map(|()| ports::reserve());
    let world = World::new();
    edit(
        &world,
        "[listen]",
        &format!("[listen]\nhttp = '{listen}'\ntoken = 'file:api.token'"),
    );
    write_secret(&world, "api.token", "a-sufficiently-long-token\n");
    let derive = format!(
        "printf 'metrics{}",
        in_manual("printf 'metrics").replace("/etc/onceward/", "")
    );
    let derived = programs::command("sh")
        .args(["-c", &derive])
        .current_dir(world.folder.path())
        .status();
    assert!(derived.expect("sh runs").success());
    write_secret(&world, "head-office.password", "secret");
    let _agent = world.start();
    world.ends(&world.insert("it"), "SENT", 1);

    let rules = concat!(env!("CARGO_MANIFEST_DIR"), "/monitoring/alerts.yml");
    let settings = format!("global: {{evaluation_interval: 1s}}\nrule_files: ['{rules}']");
    let flags = format!(
        "--web.enable-remote-write-receiver {LISTEN} --storage.tsdb.path=office --query.lookback-delta=15s"
    );
    let _office = prometheus(&world, "office.yml", office_address, &settings, &flags);
    let settings = include_str!("../../../monitoring/branch-agent.yml")
        .replace("scrape_interval: 1m", "scrape_interval: 1s")
        .replace("/etc/prometheus/", "")
        .replace("127.0.0.1:7780", &listen.to_string())
        .replace(
            "https://prometheus.example.com",
            &format!("http://{office_address}"),
        );
    assert!(
        !settings.contains("https://"),
        "the test must stay on loopback"
    );
    let flags = in_manual("ARGS=")
        .trim_matches('"')
        .replace("/var/lib/prometheus/", "");
    let branch = prometheus(&world, "branch.yml", branch_address, &settings, &flags);

    let sent = r#"onceward_messages_finished_total{instance="branch-01",outcome="sent"} == 1"#;
    let vanished = r#"ALERTS{alertname="OncewardBranchVanished",instance="branch-01"}"#;
    wait("the metrics arrive", || has_result(office_address, sent));
    assert!(!has_result(office_address, vanished));
    branch.kill();
    wait("the rule notices", || has_result(office_address, vanished));
}
