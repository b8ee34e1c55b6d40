//! `check` warns of settings that work, but not as their author expects.

use crate::support::{World, ports};

#[test]
fn a_missing_accepted_and_a_template_in_a_url_are_warnings() {
    let other = "[[destination]]\nname = 'other'\ntype = 'http'\nurl = 'http://VENDOR/{{recipient}}'\naccepted = { status = [200] }";
    let said = World::with(other).exits(0, &["check"]);
    for (warning, name) in [("`accepted` is not set", "gateway"), ("posted as it stands", "other")] {
        let lines: Vec<&str> = said.lines().filter(|line| line.contains(warning)).collect();
        assert!(lines.len() == 1 && lines[0].contains(name), "{said}");
    }
}

#[test]
fn a_shared_outbox_is_said_to_keep_holding() {
    let (world, closed) = (World::new(), ports::reserve());
    world.configure(&format!(
        "[[source]]\nname = 'pg'\nurl = 'postgres://shop@127.0.0.1:{}/shop'",
        closed.port()
    ));
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write("onceward.toml", &settings.replace("[[route]]", "[[route]]\non_conflict = 'keep_first'"));
    let said = world.command(&["check"]).text();
    assert!(said.contains("does not apply to the shared outbox pg"), "{said}");
}
