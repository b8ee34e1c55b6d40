//! Migrations of the agent's own files that are killed, fail or take long.

use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use crate::fixture::{self, assert_requests, assert_upgrade_completes};
use crate::inspect::{Snapshot, own_versions, query, schema};
use crate::release::Process;
use crate::release::Release::Current;
use crate::support::{SOON, World, programs, rows_as_text};
use crate::{INBOX_VERSION, OUTBOX_VERSION};

/// Each point, with the versions of `inbox.db` and `outbox.db` that it leaves.
const POINTS: [(&str, [u32; 2]); 4] = [
    ("migrate-before-commit:1", [1, 1]),
    ("migrate-after-commit:1", [INBOX_VERSION, 1]),
    ("migrate-before-commit:2", [INBOX_VERSION, 1]),
    ("migrate-after-commit:2", [INBOX_VERSION, OUTBOX_VERSION]),
];

/// Interrupts a command, checks that each file is migrated completely or not at all, and then
/// upgrades.
fn interrupt(command: &[&str], variable: &str, point: &str, versions: [u32; 2]) {
    println!("{command:?} with {variable}={point}");
    let world = fixture::world();
    let files = ["inbox", "outbox"].map(|name| world.database(name));
    let before = files.map(|file| (Snapshot::of(&file), schema(&file), file));
    let status = Process::spawn(
        &world,
        Current.program(&world, command).env(variable, point),
    )
    .wait_for_end();
    assert!(!status.success());
    assert_eq!(
        status.code().is_none(),
        variable == "ONCEWARD_KILL_AT",
        "{status}"
    );
    assert_eq!(own_versions(&world), versions);
    for ((rows, old_schema, file), version) in before.into_iter().zip(versions) {
        rows.assert_survives_in(&file);
        assert_eq!(schema(&file) == old_schema, version == 1);
    }
    assert_requests(&world, &[]);
    assert_upgrade_completes(&world);
}

#[test]
fn every_row_survives_a_kill_at_each_step() {
    for (point, versions) in POINTS {
        interrupt(&["run"], "ONCEWARD_KILL_AT", point, versions);
    }
}

#[test]
fn every_row_survives_a_failure_at_each_step() {
    for (point, versions) in POINTS {
        interrupt(&["run"], "ONCEWARD_FAIL_AT", point, versions);
    }
}

#[test]
fn a_restore_that_is_killed_while_migrating_replaces_nothing() {
    for (point, _) in POINTS {
        interrupt(&["restore", "backup"], "ONCEWARD_KILL_AT", point, [1, 1]);
    }
}

#[test]
fn a_long_migration_keeps_extending_the_start_timeout() {
    let world = fixture::world();
    let systemd = UnixDatagram::bind(world.path("notify")).expect("a socket");
    systemd.set_read_timeout(Some(SOON)).expect("configured");
    let receive = || {
        let mut buffer = [0; 4096];
        let length = systemd.recv(&mut buffer).expect("a notification");
        String::from_utf8_lossy(&buffer[..length]).into_owned()
    };
    let mut run = Current.program(&world, &["run"]);
    run.env("NOTIFY_SOCKET", world.path("notify"))
        .env("ONCEWARD_WAIT_AT", "migrate-before-commit:proceed");
    let agent = Process::spawn(&world, &mut run);
    let mut deadline = Instant::now() + SOON;
    for _ in 0..3 {
        let notification = receive();
        assert!(Instant::now() < deadline, "the previous extension ran out");
        assert!(!notification.contains("READY=1"));
        let micros = notification
            .lines()
            .find_map(|line| line.strip_prefix("EXTEND_TIMEOUT_USEC=")?.parse().ok());
        deadline = Instant::now() + Duration::from_micros(micros.expect(&notification));
    }
    assert_eq!(own_versions(&world), [1, 1]);
    world.write("proceed", "");
    while !receive().contains("READY=1") {}
    assert_eq!(own_versions(&world), [INBOX_VERSION, OUTBOX_VERSION]);
    agent.stop();
}

/// A migration of the small fixture is over long before the first repeat.
#[test]
fn the_first_extension_is_sent_at_once() {
    let world = fixture::world();
    let systemd = UnixDatagram::bind(world.path("notify")).expect("a socket");
    systemd.set_read_timeout(Some(SOON)).expect("configured");
    let _agent = Process::spawn(
        &world,
        Current
            .program(&world, &["run"])
            .env("NOTIFY_SOCKET", world.path("notify")),
    );
    let mut buffer = [0; 4096];
    systemd.recv(&mut buffer).expect("a notification");
    assert!(String::from_utf8_lossy(&buffer).contains("EXTEND_TIMEOUT_USEC="));
}

/// A small file system in place of the state folder.
struct Disk(PathBuf);

impl Disk {
    fn mount(world: &World) -> Self {
        let state = world.path("state");
        let status = programs::command("mount")
            .args(["-t", "tmpfs", "-o", "size=8m,mode=750", "tmpfs"])
            .arg(&state)
            .status();
        assert!(status.expect("mount runs").success());
        Self(state)
    }

    fn leave_free(&self, bytes: u64) {
        let space = rustix::fs::statvfs(&self.0).expect("the disk's size");
        let ballast = vec![0; (space.f_bavail * space.f_frsize - bytes) as usize];
        std::fs::write(self.0.join("ballast"), ballast).expect("written");
    }

    /// Grows the disk beyond the reserve that the agent keeps free.
    fn make_room(&self) {
        let status = programs::command("mount")
            .args(["-o", "remount,size=1g"])
            .arg(&self.0)
            .status();
        assert!(status.expect("mount runs").success());
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        let _ = programs::command("umount").arg(&self.0).status();
    }
}

#[test]
#[ignore = "needs root"]
fn a_full_disk_loses_nothing() {
    programs::require_root();
    let mut reached = Vec::new();
    for free_kib in [0, 16, 32, 48, 64, 96, 1024] {
        let world = fixture::world();
        let disk = Disk::mount(&world);
        fixture::install(&world);
        // Checkpointing the leftover WALs would give the program all the space that it needs.
        for name in ["inbox", "outbox"] {
            query(&world.database(name), "PRAGMA wal_checkpoint(TRUNCATE)");
        }
        // So would deleting the -shm files, which an idle reader prevents.
        let readers = ["inbox", "outbox"].map(|name| {
            let connection = world.open(name);
            rows_as_text(&connection, "PRAGMA schema_version").expect("read");
            connection
        });
        disk.leave_free(free_kib * 1024);
        // This migrates as `run` does, but ends by itself and sends nothing.
        let done = world.command(&["migrate", "outbox"]);
        disk.make_room();
        drop(readers);
        let versions = own_versions(&world);
        println!(
            "{free_kib} KiB free: versions {versions:?}, exit code {}: {}",
            done.code,
            done.text().trim()
        );
        assert!(done.code != 0 || versions == [INBOX_VERSION, OUTBOX_VERSION]);
        reached.push(versions);
        assert_upgrade_completes(&world);
    }
    assert!(
        reached.contains(&[1, 1]) && reached.contains(&[INBOX_VERSION, OUTBOX_VERSION]),
        "{reached:?}"
    );
}
