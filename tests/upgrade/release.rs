//! Runs release 0.1.0, the previous release or the current build in a [`World`].

use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use crate::support::{World, programs, wait};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Release {
    /// 0.1.0.
    Old,
    /// The one from which users upgrade.
    Previous,
    Current,
}

impl Release {
    /// Like [`World::program`]. Relative paths in the arguments begin at the world's folder.
    pub fn program(self, world: &World, arguments: &[&str]) -> Command {
        let current = world.program(arguments);
        let mut command = programs::command(match self {
            Self::Old => released_binary("ONCEWARD_0_1_0", "0.1.0"),
            Self::Previous => released_binary("ONCEWARD_PREVIOUS", "previous"),
            Self::Current => current.get_program().into(),
        });
        command.envs(
            current
                .get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        );
        command
            .args(current.get_args())
            .current_dir(world.folder.path())
            .stdin(Stdio::null());
        command
    }

    /// A world whose state folder this release has created.
    pub fn world(self, settings: &str) -> World {
        let world = World::with(settings);
        for folder in ["state", "state-witness"] {
            std::fs::remove_dir_all(world.path(folder)).expect("removed");
        }
        self.run(&world, &["init"]);
        world
    }

    /// Runs a command that must succeed, and returns its standard output.
    #[track_caller]
    pub fn run(self, world: &World, arguments: &[&str]) -> String {
        let output = self
            .program(world, arguments)
            .output()
            .expect("the command starts");
        assert!(
            output.status.success(),
            "{self:?} {arguments:?}: {output:?}"
        );
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Runs a command that must fail, and returns all of its output.
    #[track_caller]
    pub fn refuses(self, world: &World, arguments: &[&str]) -> String {
        let mut process = Process::spawn(world, &mut self.program(world, arguments));
        let status = process.wait_for_end();
        assert!(
            status.code().is_some_and(|code| code != 0),
            "{self:?} {arguments:?}: {status}"
        );
        process.log()
    }

    /// Starts the agent without waiting for it.
    pub fn launch(self, world: &World) -> Process {
        Process::spawn(world, &mut self.program(world, &["run"]))
    }

    /// Unlike [`World::start`], this does not open the inbox first, which would checkpoint a
    /// leftover WAL.
    #[track_caller]
    pub fn start(self, world: &World) -> Process {
        let mut agent = self.launch(world);
        agent.wait_for_log(" is ready");
        agent
    }
}

fn released_binary(variable: &str, release: &str) -> PathBuf {
    let path = std::env::var_os(variable).and_then(|path| std::fs::canonicalize(path).ok());
    path.unwrap_or_else(|| {
        panic!("set {variable} to the path that `tests/support/build-release {release}` prints")
    })
}

/// A child that writes to the world's log. Dropping it kills it.
pub struct Process {
    child: Child,
    log: PathBuf,
    log_offset: usize,
}

impl Process {
    pub fn spawn(world: &World, command: &mut Command) -> Self {
        let log = world.path("log");
        let open = || {
            File::options()
                .create(true)
                .append(true)
                .open(&log)
                .expect("the log opens")
        };
        let log_offset = open().metadata().expect("the log's size").len() as usize;
        let child = command
            .stdout(open())
            .stderr(open())
            .spawn()
            .expect("the program starts");
        Self {
            child,
            log,
            log_offset,
        }
    }

    pub fn log(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(&self.log).expect("the log")[self.log_offset..])
            .into_owned()
    }

    #[track_caller]
    pub fn wait_for_log(&mut self, text: &str) {
        wait(&format!("the log has {text:?}"), || {
            let (status, is_logged) = (self.ended(), self.log().contains(text));
            assert!(
                is_logged || status.is_none(),
                "the process ended without logging {text:?}: {status:?}"
            );
            is_logged
        });
    }

    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child")
    }

    #[track_caller]
    pub fn wait_for_end(&mut self) -> ExitStatus {
        wait("the process ends", || self.ended().is_some());
        self.ended().expect("an exit status")
    }

    /// SIGTERM.
    #[track_caller]
    pub fn stop(mut self) {
        kill_process(Pid::from_child(&self.child), Signal::TERM).expect("signalled");
        assert!(self.wait_for_end().success());
    }

    /// SIGKILL.
    pub fn kill(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}
