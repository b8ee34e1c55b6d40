//! Litestream, which keeps a read transaction open on both databases for as long as it runs.

use std::fs::Permissions;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::Path;
use std::process::{Output, Stdio};

use rusqlite::Connection;

use crate::support::litestream::{self, Litestream};
use crate::support::{World, programs, rows_as_text, wait};

#[track_caller]
fn succeeds(world: &World, arguments: &[&str]) {
    let done = world.command(arguments);
    assert_eq!(done.code, 0, "{}", done.text());
}

fn sent_keys(folder: &Path) -> String {
    let inbox = Connection::open(folder.join("inbox.db")).expect("opens");
    rows_as_text(
        &inbox,
        "SELECT dedup_key FROM inbox WHERE status = 'SENT' ORDER BY id",
    )
    .expect("reads")
}

/// The keys in the replica of `outbox.db`.
fn replicated_keys(world: &World) -> String {
    let _ = std::fs::remove_dir_all(world.path("keys"));
    let outbox =
        Connection::open(litestream::fetch(world, "keys").join("outbox.db")).expect("opens");
    rows_as_text(&outbox, "SELECT dedup_key FROM outbox ORDER BY rowid").expect("reads")
}

fn empty_replica(world: &World) {
    for name in ["inbox", "outbox"] {
        std::fs::remove_dir_all(world.path("replica").join(name)).expect("deleted");
    }
}

fn errors(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Expects the script to end with this exit code and reason, instead of replicating.
#[track_caller]
fn refuses(world: &World, command: &str, code: i32, reason: &str) {
    let mut script = litestream::script(world, &[command]);
    let mut child = script
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .expect("it runs");
    let program = format!("/proc/{}/comm", child.id());
    wait("the script ends or starts Litestream", || {
        child.try_wait().expect("a child").is_some()
            || std::fs::read_to_string(&program).is_ok_and(|name| name == "litestream\n")
    });
    child.kill().expect("killed");
    let output = child.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(code), "{output:?}");
    assert!(errors(&output).contains(reason), "{output:?}");
}

/// Runs the script with a `litestream` that executes these lines of bash before the real program,
/// which they know as `$real`.
fn run_with_other_release(world: &World, lines: &str, arguments: &[&str]) -> Output {
    let real = programs::find("litestream");
    let function = format!(
        "() {{ local real='{}'\n{lines}\n\"$real\" \"$@\"\n}}",
        real.display()
    );
    litestream::script(world, arguments)
        .env("BASH_FUNC_litestream%%", function)
        .output()
        .expect("it runs")
}

#[test]
#[ignore = "needs Litestream"]
fn f36_a_killed_agent_sends_again_beside_litestream() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    let mut litestream = Litestream::start(&world);
    for key in ["first", "second", "third"] {
        let agent = world.start();
        world.ends(&world.insert(key), "SENT", 1);
        agent.kill();
    }
    litestream.catch_up(&world);
    assert_eq!(
        sent_keys(&litestream::fetch(&world, "fetched")),
        "first\nsecond\nthird"
    );
}

#[test]
#[ignore = "needs Litestream"]
fn f36_a_commit_that_only_litestream_has_seen_is_not_overwritten() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    let mut litestream = Litestream::start(&world);
    let agent = world.start();
    world.ends(&world.insert("before"), "SENT", 1);
    agent.stop();

    // A kill during a sync leaves the commit in the WAL, and the wal-index without it.
    let index = std::fs::File::options()
        .read(true)
        .write(true)
        .open(world.path("state/inbox/inbox.db-shm"));
    let (index, mut header) = (index.expect("opens"), [0; 96]);
    index.read_exact_at(&mut header, 0).expect("read");
    world
        .open("inbox")
        .execute_batch("CREATE TABLE interrupted (x)")
        .expect("committed");
    index.write_all_at(&header, 0).expect("written");
    drop(index);
    let has_commit = |inbox: Connection| inbox.table_exists(None, "interrupted").expect("reads");
    assert!(!has_commit(world.open("inbox")));
    wait("Litestream has replicated the commit", || {
        let _ = std::fs::remove_dir_all(world.path("early"));
        has_commit(
            Connection::open(litestream::fetch(&world, "early").join("inbox.db")).expect("opens"),
        )
    });

    let _agent = world.start();
    assert!(has_commit(world.open("inbox")));
    world.ends(&world.insert("after"), "SENT", 1);
    litestream.catch_up(&world);
    assert_eq!(
        sent_keys(&litestream::fetch(&world, "fetched")),
        "before\nafter"
    );
}

#[test]
#[ignore = "needs Litestream"]
fn a_replica_outlives_the_state_directory_and_continues_after_the_restore() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    let mut litestream = Litestream::start(&world);
    let agent = world.start();
    let before = world.insert("before");
    world.ends(&before, "SENT", 1);
    litestream.catch_up(&world);
    agent.kill();
    litestream.kill();
    for folder in ["state", "state-witness"] {
        std::fs::remove_dir_all(world.path(folder)).expect("deleted");
    }

    succeeds(&world, &["init"]);
    assert_eq!(
        litestream::run(&world, &["replicate"]).status.code(),
        Some(78),
        "the files are empty"
    );
    succeeds(
        &world,
        &[
            "restore",
            &litestream::fetch(&world, "fetched").to_string_lossy(),
        ],
    );
    let mut litestream = Litestream::start(&world);
    let _agent = world.start();
    succeeds(&world, &["adopt"]);
    world.ends(&world.insert("after"), "SENT", 1);
    world.ends(&before, "SENT", 1);
    litestream.catch_up(&world);
    assert_eq!(
        sent_keys(&litestream::fetch(&world, "fetched again")),
        "before\nafter"
    );
}

#[test]
#[ignore = "needs Litestream"]
fn a_replaced_database_is_replicated_only_after_approval() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    let backup = world.path("backup");
    succeeds(&world, &["backup", &backup.to_string_lossy()]);
    Litestream::start(&world).stop();

    succeeds(&world, &["restore", &backup.to_string_lossy()]);
    assert_eq!(
        litestream::run(&world, &["replicate"]).status.code(),
        Some(78),
        "after a restore"
    );
    Litestream::start(&world).stop();

    std::fs::remove_file(world.database("inbox")).expect("deleted");
    succeeds(&world, &["init"]);
    assert_eq!(
        litestream::run(&world, &["replicate"]).status.code(),
        Some(78),
        "with a new inbox"
    );
}

#[test]
#[ignore = "needs Litestream"]
fn a_replica_with_the_page_size_of_release_0_2_0_continues_or_is_refused() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    for name in ["inbox", "outbox"] {
        let convert = "PRAGMA journal_mode = DELETE; PRAGMA page_size = 4096; VACUUM; PRAGMA journal_mode = WAL";
        world.open(name).execute_batch(convert).expect("converted");
    }
    Litestream::start(&world).stop();

    for name in ["inbox", "outbox"] {
        std::fs::remove_file(world.database(name)).expect("deleted");
        succeeds(&world, &["init"]);
        Litestream::start(&world).stop();
    }

    world.lose_disk();
    let refused = litestream::run(&world, &["approve"]);
    assert_eq!(refused.status.code(), Some(78), "{refused:?}");
    assert!(
        String::from_utf8_lossy(&refused.stderr).contains("different page size"),
        "{refused:?}"
    );
    assert_eq!(
        litestream::run(&world, &["replicate"]).status.code(),
        Some(78)
    );
    empty_replica(&world);
    Litestream::start(&world).stop();
}

#[test]
#[ignore = "needs Litestream"]
fn a_conversion_to_another_page_size_ends_the_approval() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    Litestream::start(&world).stop();
    let convert =
        "PRAGMA journal_mode = DELETE; PRAGMA page_size = 4096; VACUUM; PRAGMA journal_mode = WAL";
    world
        .open("inbox")
        .execute_batch(convert)
        .expect("converted");
    for command in ["approve", "replicate"] {
        assert_eq!(
            litestream::run(&world, &[command]).status.code(),
            Some(78),
            "{command}"
        );
    }
}

#[test]
#[ignore = "needs Litestream"]
fn a_restart_replicates_the_commits_of_a_wal_that_restarted_meanwhile() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    // A connection that has read keeps the WAL in place, as the agent's does.
    let outbox = world.open("outbox");
    outbox
        .execute_batch("SELECT count(*) FROM outbox")
        .expect("reads");
    let mut litestream = Litestream::start(&world);
    world.insert("before");
    litestream.catch_up(&world);
    litestream.stop();

    world.insert("meanwhile");
    outbox
        .execute_batch("PRAGMA wal_checkpoint(RESTART); PRAGMA user_version = 0")
        .expect("restarted");
    let _litestream = Litestream::start(&world);
    assert_eq!(replicated_keys(&world), "before\nmeanwhile");
}

#[test]
#[ignore = "needs Litestream"]
fn a_returned_or_new_replica_gets_every_commit() {
    let world = World::new();
    let storage = litestream::mount(&world);
    // Litestream deletes its older local files a few minutes after it has uploaded them.
    let expire_local_files = || {
        let folder = std::fs::read_dir(world.path("state/outbox/.outbox.db-litestream/ltx/0"));
        let mut files: Vec<_> = folder
            .expect("listed")
            .map(|file| file.expect("listed").path())
            .collect();
        files.sort();
        files.pop();
        assert!(!files.is_empty());
        files
            .iter()
            .try_for_each(std::fs::remove_file)
            .expect("deleted");
    };
    let replicate = |key| {
        let mut litestream = Litestream::start(&world);
        world.insert(key);
        litestream.catch_up(&world);
        litestream.stop();
        expire_local_files();
    };
    let copy = |from: &Path, to: &Path| {
        assert!(
            programs::command("cp")
                .arg("-aT")
                .args([from, to])
                .status()
                .expect("cp runs")
                .success()
        );
    };
    replicate("first");
    copy(storage.path(), &world.path("away"));

    empty_replica(&world);
    replicate("second");
    assert_eq!(replicated_keys(&world), "first\nsecond");

    empty_replica(&world);
    copy(&world.path("away"), storage.path());
    replicate("third");
    assert_eq!(replicated_keys(&world), "first\nsecond\nthird");
}

#[test]
#[ignore = "needs Litestream"]
fn a_gap_in_the_replica_is_closed_from_the_local_files_or_refused() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    let leave_only_a_snapshot = || {
        let mut snapshot = programs::command(programs::find("litestream"));
        snapshot
            .args(["replicate", "-once", "-force-snapshot", "-config"])
            .arg(world.path("litestream.yml"));
        let done = snapshot.output().expect("it runs");
        assert!(done.status.success(), "{done:?}");
        std::fs::remove_dir_all(world.path("replica/outbox/ltx/0")).expect("deleted");
    };
    let mut litestream = Litestream::start(&world);
    world.insert("before");
    litestream.catch_up(&world);
    litestream.stop();

    leave_only_a_snapshot();
    world.insert("after");
    Litestream::start(&world).stop();
    assert_eq!(replicated_keys(&world), "before\nafter");

    leave_only_a_snapshot();
    std::fs::remove_dir_all(world.path("state/outbox/.outbox.db-litestream")).expect("deleted");
    refuses(&world, "replicate", 78, "has a gap");
}

#[test]
#[ignore = "needs Litestream"]
fn replication_does_not_start_beside_another_run_or_a_long_reader() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    let litestream = Litestream::start(&world);
    refuses(&world, "replicate", 75, "being replicated already");
    litestream.stop();

    let reader = world.open("outbox");
    reader
        .execute_batch("BEGIN; SELECT count(*) FROM outbox")
        .expect("reads");
    world.insert("unseen");
    refuses(&world, "replicate", 75, "cannot truncate");
}

#[test]
#[ignore = "needs Litestream"]
fn nothing_is_written_to_a_replica_that_is_not_mounted() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    assert!(litestream::run(&world, &["approve"]).status.success());

    std::fs::remove_file(world.path("replica")).expect("unlinked");
    std::fs::create_dir(world.path("replica")).expect("created");
    let shipped = litestream::settings(&world);
    let replica = world.path("replica").display().to_string();
    let as_url = shipped.replace(
        &format!("path: {replica}"),
        &format!("url: file://{replica}"),
    );
    for settings in [shipped, as_url] {
        world.write("litestream.yml", &settings);
        for command in ["replicate", "approve"] {
            refuses(&world, command, 75, "own disk");
        }
    }
    assert_eq!(
        std::fs::read_dir(world.path("replica"))
            .expect("listed")
            .count(),
        0
    );
}

#[test]
#[ignore = "needs root, mount namespaces and Litestream"]
fn an_unplugged_disk_gets_no_replica_in_memory() {
    let world = World::new();
    let replica = world.path("replica").display().to_string();
    world.write(
        "litestream.yml",
        &litestream::settings(&world).replace(&replica, "/run/media/usb"),
    );
    let done = crate::support::programs::run_with_empty_run_folder(&litestream::script(
        &world,
        &["approve"],
    ));
    assert_eq!(done.status.code(), Some(75), "{done:?}");
    assert!(
        String::from_utf8_lossy(&done.stderr).contains("Mount the replica's storage"),
        "{done:?}"
    );
}

#[test]
#[ignore = "needs Litestream"]
fn a_replica_that_is_already_on_the_own_disk_continues_with_a_warning() {
    let world = World::new();
    let storage = litestream::mount(&world);
    Litestream::start(&world).stop();
    let replica = world.path("replica");
    let mounted = std::fs::read_link(&replica).expect("a link");
    std::fs::remove_file(&replica).expect("unlinked");
    assert!(
        programs::command("cp")
            .arg("-a")
            .args([&mounted, &replica])
            .status()
            .expect("it runs")
            .success()
    );
    drop(storage);
    refuses(&world, "approve", 0, "own disk");
    Litestream::start(&world).stop();
}

#[test]
#[ignore = "needs Litestream"]
fn an_empty_database_is_not_approved_over_a_replica_with_messages() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    let agent = world.start();
    world.ends(&world.insert("sent"), "SENT", 1);
    agent.stop();
    Litestream::start(&world).stop();

    world.lose_disk();
    refuses(
        &world,
        "approve",
        78,
        "outbox.db has no messages, but its replica has 1",
    );
    world.insert("new");
    refuses(
        &world,
        "approve",
        78,
        "inbox.db has no messages, but its replica has 1",
    );
    refuses(&world, "replicate", 78, "would supersede its replica");
}

#[test]
#[ignore = "needs Litestream"]
fn approve_and_each_start_warn_of_a_release_that_can_corrupt_the_databases() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    let releases = [
        ("v0.5.9", true),
        ("0.5.16", true),
        ("(development build)", true),
        ("v0.5.17", false),
        ("0.10.0", false),
    ];
    for (version, is_unsafe) in releases {
        let release = format!("[ $1 != version ] || {{ echo '{version}'; return; }}");
        // Before the approval, `replicate` ends by itself.
        for (command, code) in [("replicate", 78), ("approve", 0)] {
            let output = run_with_other_release(&world, &release, &[command]);
            assert_eq!(output.status.code(), Some(code), "{output:?}");
            assert_eq!(
                errors(&output).contains("can corrupt"),
                is_unsafe,
                "{version}: {output:?}"
            );
        }
        std::fs::remove_file(world.path("state/outbox/outbox.db.replicated")).expect("deleted");
    }
}

#[test]
#[ignore = "needs Litestream"]
fn credentials_that_other_users_can_read_cause_a_warning_but_no_failure() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    let warning = "other users can read the credentials";
    let cases = [
        ("", 0o640, false),
        ("secret-access-key: ${KEY}", 0o640, false),
        ("secret-access-key: abc", 0o600, false),
        ("secret-access-key: abc", 0o640, true),
    ];
    for (line, mode, is_exposed) in cases {
        world.write(
            "litestream.yml",
            &format!("{line}\n{}", litestream::settings(&world)),
        );
        std::fs::set_permissions(world.path("litestream.yml"), Permissions::from_mode(mode))
            .expect("set");
        let output = litestream::run(&world, &["approve"]);
        assert!(output.status.success(), "{output:?}");
        assert_eq!(
            errors(&output).contains(warning),
            is_exposed,
            "{line}: {output:?}"
        );
    }
    Litestream::start(&world).stop();
    assert!(litestream::log(&world).contains(warning));
}

#[test]
#[ignore = "needs Litestream"]
fn fetch_checks_integrity_with_release_0_5_9_and_keeps_the_file_that_is_intact() {
    let world = World::new();
    let _storage = litestream::mount(&world);
    Litestream::start(&world).stop();
    let release = r#"[[ $* != *-integrity-check* ]] || return 2
                     [ "$*" != 'restore -h' ] || { "$real" "$@" 2>&1 | grep -v integrity-check; return; }"#;
    let fetch = |release: &str, name: &str| {
        let folder = world.path(name);
        let output = run_with_other_release(&world, release, &["fetch", &folder.to_string_lossy()]);
        (
            output.status.code(),
            ["outbox.db", "inbox.db"].map(|file| folder.join(file).exists()),
        )
    };
    assert_eq!(fetch(release, "intact"), (Some(0), [true, true]));

    let damage = format!(
        r#"[[ $* != restore*/outbox.db ]] || {{ "$real" "$@" && truncate --size=-2048 '{}'; return; }}"#,
        world.path("damaged/outbox.db").display()
    );
    assert_eq!(
        fetch(&format!("{release}\n{damage}"), "damaged"),
        (Some(1), [false, true])
    );
}
