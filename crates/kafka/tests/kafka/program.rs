//! Runs `onceward-kafka` with a settings file.

use std::io::Write;
use std::process::Child;

use rustix::process::{Pid, Signal, kill_process};
use tempfile::NamedTempFile;

use crate::cluster::Cluster;
use crate::support::{World, programs, wait};

pub struct Program {
    pub settings: NamedTempFile,
}

impl Program {
    pub fn with_settings(text: &str) -> Self {
        let mut settings = NamedTempFile::new().expect("a file");
        settings.write_all(text.as_bytes()).expect("written");
        Self { settings }
    }

    /// Consumes, and publishes the results of the world's agent. `consume` has further settings of
    /// that section.
    pub fn new(cluster: &Cluster, world: &World, consume: &str) -> Self {
        let Cluster { brokers, topic, .. } = cluster;
        let session_ms = if cluster.mock.is_some() { 3_000 } else { 6_000 }; // Kafka's minimum
        Self::with_settings(&format!(
            "socket = {:?}
             [kafka]
             bootstrap.servers = '{brokers}'
             session.timeout.ms = {session_ms}
             heartbeat.interval.ms = 300
             max.poll.interval.ms = 6000
             fetch.wait.max.ms = 100
             message.max.bytes = 400000
             [results]
             topic = '{topic}.results'
             state_dir = {:?}
             [consume]
             topic = '{topic}'
             group = '{topic}'
             {consume}",
            world.path("socket"),
            world.path("kafka"),
        ))
    }

    pub fn spawn(&self, arguments: &str) -> Process {
        let log = NamedTempFile::new().expect("a file");
        let output = || log.as_file().try_clone().expect("a descriptor");
        let child = programs::command(env!("CARGO_BIN_EXE_onceward-kafka"))
            .args(arguments.split(' '))
            .arg("--config")
            .arg(self.settings.path())
            .stdout(output())
            .stderr(output())
            .spawn();
        Process {
            child: child.expect("it runs"),
            log,
        }
    }

    #[track_caller]
    pub fn succeeds(&self, arguments: &str) {
        self.spawn(arguments).exits_with(0);
    }

    /// Returns the output.
    #[track_caller]
    pub fn refuses(&self, arguments: &str, cause: &str) -> String {
        let output = self.spawn(arguments).exits_with(78);
        assert!(output.contains(cause), "expected {cause:?} in: {output}");
        output
    }
}

/// Killed when dropped.
pub struct Process {
    child: Child,
    log: NamedTempFile,
}

impl Process {
    pub fn log(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(&self.log).expect("a log")).into_owned()
    }

    #[track_caller]
    pub fn logs(&mut self, text: &str) {
        wait(text, || {
            assert_eq!(self.child.try_wait().expect("a child"), None);
            self.log().contains(text)
        });
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("signalled");
    }

    #[track_caller]
    pub fn stop(self) {
        self.signal(Signal::TERM);
        self.exits_with(0);
    }

    #[track_caller]
    pub fn log_when_ended(&mut self) -> String {
        wait("the program exits", || {
            self.child.try_wait().expect("a child").is_some()
        });
        self.log()
    }

    /// Returns the output.
    #[track_caller]
    pub fn exits_with(mut self, code: i32) -> String {
        let log = self.log_when_ended();
        assert_eq!(self.child.wait().expect("a status").code(), Some(code));
        log
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        println!("{}", self.log());
    }
}
