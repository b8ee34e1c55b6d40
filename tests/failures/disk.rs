//! F17 to F19, F31: a disk that loses power, is full or fails, and databases that somebody holds.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::time::Duration;

use rustix::fs::{FallocateFlags, fallocate, major, minor};
use rustix::process::{Pid, Signal, kill_process};

use crate::shared_commits::{close_gate, opt_out, post, start_with_gate, wait_at_gate};
use crate::support::{Agent, World, programs, wait, wait_limit};
use crate::unattended::{Receiver, write_secret};

/// An ext4 of its own under the databases of a world. Only root can mount one.
struct Disk<'a> {
    world: &'a World,
    state: PathBuf,
}

impl<'a> Disk<'a> {
    fn under(world: &'a World, size: u64) -> Self {
        programs::require_root();
        for folder in ["state", "state-witness"] {
            std::fs::remove_dir_all(world.path(folder)).expect("removed");
        }
        let disk = Self {
            world,
            state: world.path("state"),
        };
        std::fs::create_dir(&disk.state).expect("made");
        let image = world.path("disk");
        File::create(&image)
            .and_then(|file| file.set_len(size))
            .expect("a sparse file");
        let made = programs::command(programs::find("mkfs.ext4"))
            .args(["-q", "-m", "0"])
            .arg(&image)
            .status();
        assert!(made.expect("mkfs.ext4 runs").success());
        disk.mount();
        let init = world.command(&["init"]);
        assert_eq!(init.code, 0, "{}", init.text());
        disk
    }

    fn mount(&self) {
        let mut mount = programs::command("mount");
        mount
            .args(["-o", "loop,errors=remount-ro"])
            .arg(self.world.path("disk"))
            .arg(&self.state);
        assert!(
            mount.status().expect("mount runs").success(),
            "cannot mount a loop device"
        );
    }

    /// Takes the power from the disk and the agent. Whatever was not synced is lost.
    fn cut_power(&self, agent: Agent) {
        // EXT4_IOC_SHUTDOWN without a flush; in Python, since such a call is unsafe code. The agent
        // is stopped first: a sync that is under way says "done" although it is not, and nobody
        // must live to believe it.
        const CUT: &str = "import fcntl, os, struct, sys
fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587D, struct.pack('I', 2))";
        kill_process(
            Pid::from_raw(agent.pid() as i32).expect("a child"),
            Signal::STOP,
        )
        .expect("stopped");
        let cut = programs::command("python3")
            .args(["-c", CUT])
            .arg(&self.state)
            .status();
        assert!(cut.expect("python3 runs").success());
        agent.kill();
        self.unmount();
        self.mount();
    }

    /// Makes ext4 abort its journal, as it does after a disk error.
    fn abort_journal(&self) {
        let number = self.state.metadata().expect("mounted").dev();
        let device = format!("/sys/dev/block/{}:{}", major(number), minor(number));
        let device = std::fs::canonicalize(device).expect("a block device");

        // This must never reach another file system than the test's own.
        let image =
            std::fs::read_to_string(device.join("loop/backing_file")).expect("a loop device");
        assert_eq!(
            PathBuf::from(image.trim_end()),
            self.world.path("disk").canonicalize().expect("the image")
        );

        let name = device.file_name().expect("a name").display();
        std::fs::write(format!("/sys/fs/ext4/{name}/trigger_fs_error"), "a test").expect("aborted");
    }

    fn unmount(&self) {
        assert!(
            programs::command("umount")
                .arg(&self.state)
                .status()
                .expect("umount runs")
                .success()
        );
    }

    /// Takes all the room that is left.
    fn fill(&self) {
        let mut piece = 1 << 30;
        while piece >= 1 << 10 {
            let name = format!(
                "ballast-{piece}-{}",
                onceward::internal::service::free_bytes(&self.state).unwrap_or(0)
            );
            let file = File::create(self.state.join(name)).expect("an empty file");
            if fallocate(&file, FallocateFlags::empty(), 0, piece).is_err() {
                piece /= 2;
            }
        }
    }

    fn make_room(&self) {
        for file in std::fs::read_dir(&self.state).expect("a folder").flatten() {
            if file.file_name().to_string_lossy().starts_with("ballast") {
                std::fs::remove_file(file.path()).expect("removed");
            }
        }
    }
}

impl Drop for Disk<'_> {
    fn drop(&mut self) {
        self.world.explain();
        // If a test has failed, its agent may still be there.
        let _ = programs::command("umount")
            .arg("--lazy")
            .arg(&self.state)
            .status();
    }
}

#[test]
#[ignore = "needs root, a loop device and python3"]
fn f17_power_cuts_lose_no_message_and_send_none_twice() {
    let world = World::with("close_after_unknown = 0");
    let disk = Disk::under(&world, 128 << 20);
    world.faults(&["every=5,reset", "delay=5ms"]);
    let mut ids = Vec::new();
    for cut in 0..3 {
        let agent = world.start();
        // A connection of its own for each, which syncs its commit.
        ids.extend((0..30).map(|number| world.insert(&format!("{cut}:{number}"))));
        disk.cut_power(agent);
        ids.iter().for_each(|id| {
            assert_ne!(
                world.told(id),
                "",
                "cut {cut}: {id} was inserted and is gone"
            )
        });
        for id in world.vendor.ledger().order() {
            assert_ne!(
                world.status(&id),
                "",
                "cut {cut}: {id} was requested, and the inbox does not know it"
            );
        }
    }
    let agent = world.start();
    wait("all have ended", || {
        world.count("SENT") + world.count("ERROR") == ids.len() as i64
    });
    ids.iter()
        .for_each(|id| assert!(world.requests(id) <= 1, "{id}"));
    agent.stop();
}

#[test]
#[ignore = "needs root and a loop device"]
fn f18_a_full_disk_stops_everything_until_there_is_room() {
    let world = World::new();
    let disk = Disk::under(&world, 160 << 20);
    world.faults(&["delay=1s"]);
    let agent = world.start();
    let ids: Vec<String> = (0..10)
        .map(|number| world.insert(&number.to_string()))
        .collect();
    assert!(world.vendor.ledger().wait_for(5, wait_limit()));
    disk.fill();
    let insert = "INSERT INTO outbox (dedup_key, kind, recipient, payload)
                  VALUES (hex(randomblob(9)), 'K', '1', hex(zeroblob(30000)))";
    let outbox = world.open("outbox");
    let refused = (0..100)
        .find_map(|_| outbox.execute(insert, []).err())
        .expect("there is no room");
    assert_eq!(refused.to_string(), "database or disk is full");
    wait("the requests are over", || {
        world.count("SENT") == 5 || agent.log().contains("until writes succeed")
    });
    let status = world.command(&["status"]).out;
    assert!(
        status.starts_with("Not sending.") && status.contains("The disk is full"),
        "{status}"
    );
    assert_eq!(world.vendor.ledger().totals().arrived, 5);

    outbox
        .execute(
            "DELETE FROM outbox WHERE status = 'PENDING' AND recipient = '1'",
            [],
        )
        .ok();
    disk.make_room();
    ids.iter().for_each(|id| world.ends(id, "SENT", 1));
    agent.stop();
}

#[test]
#[ignore = "needs root and a loop device"]
fn f18_a_start_without_space_or_inodes_raises_one_alert_that_says_so() {
    for lack in ["disk is full", "no free inodes"] {
        let hook = Receiver::start();
        let world = World::with("[alert]\nwebhook = 'file:hook'");
        write_secret(&world, "hook", &hook.url("/hook"));
        let disk = Disk::under(&world, 100 << 20);
        world.start().stop();
        for name in ["inbox", "outbox"] {
            // The last connection deletes the side files.
            world.open(name).execute_batch("VACUUM").unwrap();
        }

        if lack == "disk is full" {
            disk.fill();
        } else {
            let create = |number| File::create(disk.state.join(format!("ballast{number}")));
            assert!((0..).any(|number: u32| create(number).is_err()));
        }
        for _ in 0..2 {
            let said = world.command(&["run"]).unwrapped();
            assert!(said.contains(lack), "{said}");
        }
        let alerts = hook.with("cannot start");
        assert!(
            matches!(&alerts[..], [one] if one.contains(lack)),
            "{alerts:?}"
        );
        let said = world.command(&["check"]).unwrapped();
        assert!(said.contains(lack), "{said}");

        disk.make_room();
        let agent = world.start();
        world.hurry("its end", || {
            hook.with("Resolved: The agent cannot start").len() == 1
        });
        agent.stop();
    }
}

#[test]
#[ignore = "needs root and a loop device"]
fn f31_nothing_is_sent_on_a_claim_if_the_journal_has_aborted() {
    let world = World::new();
    let disk = Disk::under(&world, 128 << 20);
    let agent = start_with_gate(&world, "turn-commit-lies");
    let id = claim_at_gate(&world);

    disk.abort_journal();
    world.write("go", "");
    wait("it fails", || agent.log().contains("until writes succeed"));
    assert_eq!(world.requests(&id), 0);
    assert!(agent.log().contains("inbox.db: the file system has failed"));
    let said = world.command(&["check"]).unwrapped();
    assert!(said.contains("\"A read-only file system\""), "{said}");

    agent.kill();
    disk.unmount();
    disk.mount();
    let _agent = world.start();
    world.ends(&id, "ERROR", 0);
}

/// Returns a message whose claim is committed, while its turn waits at the gate. If another turn gets
/// there first, this tries again with a new message.
fn claim_at_gate(world: &World) -> String {
    for number in 0..20 {
        close_gate(world);
        let id = world.insert(&format!("order:{number}"));
        for _ in 0..50 {
            if world.status(&id) == "SENDING" {
                return id;
            }
            std::thread::sleep(Duration::from_millis(50));
        }

        world.write("go", "");
        world.ends(&id, "SENT", 1);
    }
    panic!("no claim has reached the gate");
}

#[test]
#[ignore = "needs root and a loop device"]
fn f31_nothing_is_acknowledged_if_the_journal_has_aborted() {
    let requests: [fn(&World) -> u16; _] =
        [|world| post(world, "order"), |world| opt_out(world, 1)];
    for request in requests {
        let world = World::new();
        let disk = Disk::under(&world, 128 << 20);
        let _agent = start_with_gate(&world, "group-after-commit");
        close_gate(&world);

        std::thread::scope(|scope| {
            let status = scope.spawn(|| request(&world));
            wait_at_gate(&world);
            disk.abort_journal();
            world.write("go", "");
            assert_eq!(status.join().unwrap(), 500);
        });
        assert!(request(&world) >= 400, "a repeat counts as known");
        assert_eq!(world.vendor.ledger().totals().arrived, 0);
    }
}

#[test]
#[ignore = "needs root and a loop device"]
fn f18_requests_are_stored_again_once_there_is_room() {
    let world = World::new();
    let disk = Disk::under(&world, 128 << 20);
    let _agent = world.start();
    assert_eq!(post(&world, "before"), 201);

    disk.fill();
    assert_eq!(post(&world, "order"), 503);
    let refused = (0..100).find(|&number| opt_out(&world, number) != 200);

    disk.make_room();
    assert_eq!(opt_out(&world, refused.expect("there was no room")), 200);
    assert_eq!(post(&world, "order"), 201);
}

#[test]
fn f19_whoever_holds_the_inbox_is_named_and_then_everything_goes_on() {
    let world = World::new();
    let agent = world.start();
    let inbox = world.open("inbox");
    inbox.execute_batch("BEGIN IMMEDIATE").expect("locked");
    let id = world.insert("order");
    let me = format!("pid {}", std::process::id());
    wait("status says who", || {
        let status = world.command(&["status"]).out;
        status.contains("inbox.db") && status.contains(&me)
    });
    inbox.execute_batch("COMMIT").expect("released");
    world.ends(&id, "SENT", 1);
    agent.stop();
}

#[test]
fn f19_whoever_holds_the_outbox_is_named_and_then_everything_goes_on() {
    let world = World::new();
    let agent = world.start();
    let id = world.insert("order");
    let outbox = world.open("outbox");
    outbox.execute_batch("BEGIN IMMEDIATE").expect("locked");
    let me = format!("pid {}", std::process::id());
    wait("status says who", || {
        let status = world.command(&["status"]).out;
        status.contains("outbox.db") && status.contains(&me)
    });
    outbox.execute_batch("COMMIT").expect("released");
    world.ends(&id, "SENT", 1);
    agent.stop();
}

#[test]
fn f19_a_log_that_a_reader_has_kept_long_is_short_again() {
    const LIMIT: u64 = 33 << 20;
    let world = World::new();
    let agent = world.start();
    let reader = world.open("inbox");
    reader
        .execute_batch("BEGIN; SELECT count(*) FROM inbox")
        .expect("reads");
    // One blob fills the log. As many bytes of messages would keep an unoptimised agent busy for long.
    let ballast = "CREATE TABLE ballast AS SELECT zeroblob(34 << 20)";
    world.open("inbox").execute_batch(ballast).expect("written");
    let log = || {
        std::fs::metadata(world.path("state/inbox/inbox.db-wal"))
            .expect("there")
            .len()
    };
    world.ends(&world.insert("meanwhile"), "SENT", 1);
    assert!(log() > LIMIT);
    reader.execute_batch("COMMIT").expect("ended");
    let mut number = 0;
    wait("the log is short", || {
        number += 1;
        world.insert(&format!("later:{number}"));
        log() <= LIMIT
    });
    agent.stop();
}

#[test]
fn f31_nothing_is_sent_on_a_claim_whose_commit_reports_an_error() {
    // After its start the agent commits the claim first. It fails, or it is in the file all the
    // same.
    for point in ["turn-before-commit:2", "turn-commit-lies:2"] {
        let world = World::new();
        let agent = world.start_with(&[("FAIL_AT", point)]);
        let id = world.insert("order");
        wait("it fails", || agent.log().contains("until writes succeed"));
        world.ends(&id, "SENT", 1);
        agent.stop();
    }
}

#[test]
fn f31_dies_before_it_takes_back_a_claim_that_is_in_the_file_after_all() {
    let world = World::new();
    let variables = [
        ("FAIL_AT", "turn-commit-lies:2"),
        ("KILL_AT", "turn-before-commit:3"),
    ];
    let mut agent = world.start_with(&variables);
    let id = world.insert("order");
    agent.wait_for_end();
    assert_eq!(world.status(&id), "SENDING");
    let agent = world.start();
    world.ends(&id, "ERROR", 0);
    agent.stop();
}

/// SQLite skips an UPDATE that changes nothing, so `check` would pass on a disk that takes no
/// write.
#[test]
fn check_really_writes_to_both_databases() {
    let world = World::new();
    let _agent = world.start();
    let databases = ["outbox", "inbox"].map(|name| world.open(name));
    let commits = || {
        databases.each_ref().map(|one| {
            one.pragma_query_value(None, "data_version", |row| row.get::<_, i64>(0))
                .unwrap()
        })
    };
    world.exits(0, &["check"]); // whatever the start writes is done now
    let before = commits();
    world.exits(0, &["check"]);
    let after = commits();
    assert!(
        before[0] != after[0] && before[1] != after[1],
        "{before:?} {after:?}"
    );
}

#[test]
fn every_writer_of_the_inbox_records_the_boot() {
    let world = World::new();
    let (record, backup) = (
        "state/inbox/boot-id",
        world.path("backup").display().to_string(),
    );
    let this_boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").expect("readable");
    world.exits(0, &["backup", &backup]);
    for command in [
        &["run"][..],
        &["pause"],
        &["purge"],
        &["restore", &backup],
        &["adopt"],
    ] {
        world.write(record, "00000000-0000-0000-0000-000000000000");
        match command {
            ["run"] => world.start().kill(),
            _ => drop(world.exits(0, command)),
        }
        // A container with a boot id of its own has no record.
        let recorded = std::fs::read_to_string(world.path(record));
        assert!(
            recorded.ok().is_none_or(|id| id == this_boot.trim()),
            "{command:?}"
        );
    }
}
