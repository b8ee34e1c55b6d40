//! Real Litestream beside a [`World`], run with the shipped script and settings. The replica is the
//! world's directory `replica`, which [`mount`] puts on another file system.
//!
//! The service restarts Litestream with the agent. Do the same around a kill under load, or the
//! replica can diverge: see docs/administrators/litestream.md.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::atomic::{AtomicI32, Ordering};

use rusqlite::Connection;
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use super::{World, programs, wait};

/// Links the world's `replica` to a new folder on another file system, which exists until the
/// result is dropped.
pub fn mount(world: &World) -> TempDir {
    let storage = tempfile::tempdir_in("/dev/shm").expect("a folder");
    std::os::unix::fs::symlink(storage.path(), world.path("replica")).expect("linked");
    storage
}

/// A running `litestream replicate`. It is killed when dropped.
pub struct Litestream(Child);

impl Litestream {
    /// Approves the world's databases, and waits until the replica has their current content.
    #[track_caller]
    pub fn start(world: &World) -> Self {
        let approved = run(world, &["approve"]);
        assert!(approved.status.success(), "{approved:?}");
        let mut litestream = Self::spawn(world);
        litestream.catch_up(world);
        litestream
    }

    fn spawn(world: &World) -> Self {
        let log = File::options()
            .create(true)
            .append(true)
            .open(world.path("litestream.log"))
            .expect("opens");
        let mut command = script(world, &["replicate"]);
        command.stdout(log.try_clone().expect("cloned")).stderr(log);
        Self(command.spawn().expect("it runs"))
    }

    /// Waits until the replica has every commit made so far, by writing a mark to each database and
    /// restoring it.
    #[track_caller]
    pub fn catch_up(&mut self, world: &World) {
        static NEXT_MARK: AtomicI32 = AtomicI32::new(1);
        let mark = NEXT_MARK.fetch_add(1, Ordering::Relaxed);
        for name in ["outbox", "inbox"] {
            world
                .open(name)
                .pragma_update(None, "user_version", mark)
                .expect("marked");
        }
        wait("the replica is up to date", || {
            if let Some(status) = self.0.try_wait().expect("a child") {
                assert_eq!(
                    status.code(),
                    Some(75),
                    "Litestream has ended:\n{}",
                    log(world)
                );
                // The service retries too, as after a slow writer has kept the WAL from being
                // truncated.
                *self = Self::spawn(world);
            }
            let folder = tempfile::tempdir().expect("a folder");
            let has_mark = |name| {
                let copy = Connection::open(folder.path().join(name)).expect("opens");
                copy.pragma_query_value(None, "user_version", |row| row.get(0)) == Ok(mark)
            };
            try_fetch(world, folder.path()).status.success()
                && has_mark("outbox.db")
                && has_mark("inbox.db")
        });
    }

    /// Ends it as systemd would.
    #[track_caller]
    pub fn stop(mut self) {
        kill_process(Pid::from_child(&self.0), Signal::TERM).expect("signalled");
        let status = self.0.wait().expect("it ends");
        assert!(status.success(), "{status}");
    }

    /// SIGKILL.
    pub fn kill(self) {
        drop(self);
    }
}

impl Drop for Litestream {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Restores both databases from the replica into a new directory of the world, for
/// `onceward restore`.
#[track_caller]
pub fn fetch(world: &World, name: &str) -> PathBuf {
    let folder = world.path(name);
    let fetched = try_fetch(world, &folder);
    assert!(fetched.status.success(), "{fetched:?}");
    folder
}

fn try_fetch(world: &World, folder: &Path) -> Output {
    run(world, &["fetch", folder.to_str().expect("UTF-8")])
}

/// The output of every [`Litestream`] so far.
pub fn log(world: &World) -> String {
    std::fs::read_to_string(world.path("litestream.log")).unwrap_or_default()
}

/// Runs `onceward-litestream` to its end.
pub fn run(world: &World, arguments: &[&str]) -> Output {
    script(world, arguments).output().expect("it runs")
}

/// The shipped settings, with the world's paths. They apply unless the test has written its own
/// `litestream.yml`.
pub fn settings(world: &World) -> String {
    include_str!("../../litestream/litestream.yml")
        .replace("/var/lib/onceward", &world.path("state").to_string_lossy())
        .replace(
            "/mnt/onceward-replica",
            &world.path("replica").to_string_lossy(),
        )
}

/// `onceward-litestream` with the world's settings.
pub fn script(world: &World, arguments: &[&str]) -> Command {
    programs::find("litestream");
    programs::find("sqlite3");
    if !world.path("litestream.yml").exists() {
        world.write("litestream.yml", &settings(world));
    }
    let mut command = programs::command(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/litestream/onceward-litestream"
    ));
    command
        .args(arguments)
        .env("LITESTREAM_CONFIG", world.path("litestream.yml"))
        .stdin(Stdio::null());
    command
}
