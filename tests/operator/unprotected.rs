//! `check` ends with the safety nets that an installation lacks.

use serde_json::Value;

use crate::support::{World, run};

/// What the last verdicts call unprotected. The command must succeed.
fn gaps(world: &World, arguments: &[&str]) -> Vec<String> {
    let answer: Value = serde_json::from_str(&run(world, &[arguments, &["--json"]].concat())).expect("JSON");
    let is_gap = |one: &&Value| one["text"].as_str().expect("text").starts_with("not protected");
    let from_the_first = answer["verdicts"].as_array().expect("a list").iter().skip_while(|one| !is_gap(one));
    from_the_first.map(|one| one["what"].as_str().expect("text").to_owned()).collect()
}

#[test]
fn check_ends_with_what_is_not_protected() {
    let world = World::new();
    let clock = if kernel_clock::is_synchronised() { &[][..] } else { &["time daemon"] };
    assert_eq!(gaps(&world, &["check"]), [&["alerts", "heartbeat", "backup"], clock].concat());
    assert_eq!(gaps(&world, &["check", "--alerts"]), ["alerts", "heartbeat"]);
    assert!(gaps(&world, &["check", "gateway"]).is_empty());

    world.configure("[alert]\ncommand = ['/bin/true']");
    assert_eq!(gaps(&world, &["check", "--alerts"]), ["heartbeat"]);

    world.configure("[alert]\ncommand = ['/bin/true']\nheartbeat = 'env:ONCEWARD_MONITOR'");
    run(&world, &["backup", &world.path("backup").display().to_string()]);
    let _agent = world.start_with(&[("MONITOR", &format!("http://{}/", world.vendor.address()))]);
    assert_eq!(gaps(&world, &["check"]), clock);
    assert!(gaps(&world, &["check", "--alerts"]).is_empty());
}
