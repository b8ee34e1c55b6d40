//! An agent that another program starts, in surroundings of its own.

use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use crate::support::{World, programs, wait};

/// The command with which a program such as `nohup` starts the agent.
fn run_under(world: &World, wrapper: &[&str]) -> Command {
    let agent = world.program(&["run"]);
    let mut command = programs::command(wrapper[0]);
    command
        .args(&wrapper[1..])
        .arg(agent.get_program())
        .args(agent.get_args())
        .current_dir(world.path(""))
        .stdin(Stdio::null());
    command
}

#[test]
fn a_hangup_stays_ignored_under_nohup() {
    let world = World::new();
    let agent = world.spawn(run_under(&world, &["nohup"]));
    wait("it is ready", || agent.log().contains(" is ready"));

    kill_process(Pid::from_raw(agent.pid() as i32).unwrap(), Signal::HUP).unwrap();
    world.ends(&world.insert("after"), "SENT", 1);
    assert!(!agent.log().contains("stopping"));
    agent.stop();
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn a_read_only_state_directory_is_named_with_the_setting_of_the_unit() {
    let world = World::new();
    let script = r#"mount --bind $0 $0; mount -o remount,bind,ro $0; exec "$@""#;

    for (folder, code) in [("state", 77), ("state-witness", 74)] {
        let wrapper = ["unshare", "--mount", "sh", "-ec", script, folder];
        let mut agent = world.spawn(run_under(&world, &wrapper));
        assert_eq!(agent.wait_for_end().code(), Some(code));

        let said = agent.log();
        assert!(
            said.to_lowercase().contains("read-only file system"),
            "{said}"
        );
        assert!(said.contains("ReadWritePaths"), "{said}");
    }
}
