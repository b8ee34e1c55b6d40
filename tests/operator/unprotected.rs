//! `check` ends with the safety nets that an installation lacks, and the mock vendor does not pass
//! for a real one.

use serde_json::Value;

use crate::support::{World, ports, run, wait};

/// What the last verdicts call unprotected. The command must succeed.
fn gaps(world: &World, arguments: &[&str]) -> Vec<String> {
    let answer: Value =
        serde_json::from_str(&run(world, &[arguments, &["--json"]].concat())).expect("JSON");
    let is_gap = |one: &&Value| {
        one["text"]
            .as_str()
            .expect("text")
            .starts_with("not protected")
    };
    let from_the_first = answer["verdicts"]
        .as_array()
        .expect("a list")
        .iter()
        .skip_while(|one| !is_gap(one));
    from_the_first
        .map(|one| one["what"].as_str().expect("text").to_owned())
        .collect()
}

#[test]
fn check_ends_with_what_is_not_protected() {
    let world = World::new();
    let clock = if kernel_clock::is_synchronised() {
        &[][..]
    } else {
        &["time daemon"]
    };
    assert_eq!(
        gaps(&world, &["check"]),
        [&["alerts", "heartbeat", "backup", "off-site copy"], clock].concat()
    );
    assert_eq!(
        gaps(&world, &["check", "--alerts"]),
        ["alerts", "heartbeat"]
    );
    assert!(gaps(&world, &["check", "gateway"]).is_empty());

    world.configure("[alert]\ncommand = ['/bin/true']");
    assert_eq!(gaps(&world, &["check", "--alerts"]), ["heartbeat"]);

    world.configure("[alert]\ncommand = ['/bin/true']\nheartbeat = 'env:ONCEWARD_MONITOR'");
    run(
        &world,
        &["backup", &world.path("backup").display().to_string()],
    );
    let _agent = world.start_with(&[("MONITOR", &format!("http://{}/", world.vendor.address()))]);
    assert_eq!(
        gaps(&world, &["check"]),
        [&["off-site copy"], clock].concat()
    );
    assert!(gaps(&world, &["check", "--alerts"]).is_empty());
}

#[test]
fn the_mock_vendor_is_recognised_on_any_port() {
    let (world, address) = (World::new(), ports::reserve());
    let mock = |name, url: &str| {
        format!("[[destination]]\nname = '{name}'\ntype = 'http'\nurl = '{url}'\n")
    };
    let by_name = format!("http://localhost:{}/send", address.port());
    world.configure(&(mock("number", &format!("http://{address}")) + &mock("name", &by_name)));
    let mocks = || {
        let status: Value =
            serde_json::from_str(&world.command(&["status", "--json"]).out).expect("JSON");
        let problems = status["problems"].as_array().expect("a list").iter();
        Vec::from_iter(
            problems
                .filter(|one| one["kind"] == "SANDBOX_VENDOR")
                .map(|one| one["subject"].clone()),
        )
    };
    assert!(mocks().is_empty());
    let _sandbox = world.spawn(world.program(&["sandbox", "--listen", &address.to_string()]));
    wait("both are recognised, and no other", || {
        mocks() == ["number", "name"]
    });
}
