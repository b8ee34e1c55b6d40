//! Repeated work stays within the agent's memory. `bench/run repeats` has the full sizes.

use crate::support::{Agent, World};

fn kilobytes(agent: &Agent, name: &str) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", agent.pid())).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix(name));
    line.unwrap()
        .trim_matches(|c: char| !c.is_ascii_digit())
        .parse()
        .unwrap()
}

#[test]
#[ignore = "a long scenario"]
fn known_opt_outs_take_no_memory_however_often_they_are_imported() {
    let world = World::new();
    let numbers = String::from_iter((0..5_000).map(|index| format!("0102{index:07}\n")));
    world.write("opt-outs.csv", &numbers);
    let file = world.path("opt-outs.csv").display().to_string();

    let mut command = world.program(&["run"]);
    // Fewer arenas than threads, so that requests would rotate through them.
    command.env("MALLOC_ARENA_MAX", "8");
    let agent = world.spawn(command);
    crate::support::wait("it is ready", || agent.log().contains("is ready"));

    let peaks = [(); 6].map(|()| {
        world.exits(0, &["suppress", "import", &file]);
        kilobytes(&agent, "VmHWM:")
    });
    assert!(peaks[5] < peaks[0] + 12_000, "{peaks:?}");
}
