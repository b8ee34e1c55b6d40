//! `backup --keep`, and the age of the last backup.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use crate::support::World;

fn command(world: &World, parent: &Path, keep: &str) -> Command {
    let mut command = world.program(&["backup", "--keep", keep]);
    command.arg(parent);
    command
}

fn entries(parent: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> = fs::read_dir(parent)
        .into_iter()
        .flatten()
        .map(|entry| entry.expect("an entry").path())
        .collect();
    paths.sort();
    paths
}

/// Returns the new backup.
fn backup(world: &World, parent: &Path, keep: &str) -> PathBuf {
    world.skip(Duration::from_secs(1));
    let before = entries(parent);
    let output = command(world, parent, keep).output().expect("it runs");
    assert!(output.status.success(), "{output:?}");
    entries(parent)
        .into_iter()
        .find(|path| !before.contains(path))
        .expect("a new backup")
}

#[test]
fn the_newest_backups_are_kept_whatever_the_clock_says_and_can_be_restored() {
    let world = World::new();
    let parent = world.path("backups");
    world.set_clock_off(1_000 * 86_400_000);
    backup(&world, &parent, "2");
    world.set_clock_off(0);
    let id = world.insert("key");
    let newest = [backup(&world, &parent, "2"), backup(&world, &parent, "2")];
    assert_eq!(entries(&parent), newest);
    fs::remove_file(world.database("outbox")).expect("removed");
    assert_eq!(
        world
            .command(&["restore", &newest[1].to_string_lossy()])
            .code,
        0
    );
    assert_eq!(world.told(&id), "PENDING");
}

#[test]
fn only_its_own_unchanged_backups_are_deleted() -> std::io::Result<()> {
    let world = World::new();
    let parent = world.path("backups");
    let new = || backup(&world, &parent, "9");
    backup(&World::new(), &parent, "1");
    assert_eq!(
        world
            .command(&[
                "backup",
                &parent.join("2020-01-01_000000").to_string_lossy()
            ])
            .code,
        0
    );
    fs::rename(new(), parent.join("before-upgrade"))?;
    fs::write(new().join("notes.txt"), "mine")?;
    fs::write(new().join("inbox.db"), "truncated")?;
    fs::write(new().join("backup.json"), "{")?;
    let linked = new();
    fs::rename(&linked, world.path("moved"))?;
    std::os::unix::fs::symlink(world.path("moved"), linked)?;
    let files = |folders: &[PathBuf]| {
        folders
            .iter()
            .map(|folder| entries(folder))
            .collect::<Vec<_>>()
    };
    let others = entries(&parent);
    let before = files(&others);

    let own = new();
    backup(&world, &parent, "1");
    assert!(!own.exists());
    assert_eq!((others.len(), files(&others)), (7, before));
    Ok(())
}

#[test]
fn a_backup_that_fails_deletes_nothing_and_does_not_count_as_recent() -> std::io::Result<()> {
    let world = World::new();
    let parent = world.path("backups");
    let verdict = || {
        let check: serde_json::Value =
            serde_json::from_str(&world.command(&["check", "--json"]).out).expect("JSON");
        let mut verdicts = check["verdicts"].as_array().into_iter().flatten();
        verdicts
            .find(|one| one["what"] == "backup")
            .expect("a verdict")["verdict"]
            .clone()
    };
    let age_days = || {
        let metrics = world.command(&["metrics"]).out;
        let seconds = metrics
            .lines()
            .find_map(|line| line.strip_prefix("onceward_last_backup_age_seconds "));
        seconds.map(|seconds| seconds.parse::<f64>().expect("a number") as u32 / 86_400)
    };
    assert_eq!((verdict(), age_days()), ("warning".into(), None));
    let first = backup(&world, &parent, "1");
    world.skip(Duration::from_secs(3 * 86_400));
    assert_eq!(
        command(&world, &parent, "0").output()?.status.code(),
        Some(64)
    );
    assert_eq!(
        command(&world, &parent, "1")
            .env("ONCEWARD_KILL_AT", "backup-before-publish")
            .status()?
            .code(),
        None
    );
    assert_eq!(
        (entries(&first).len(), verdict(), age_days()),
        (3, "warning".into(), Some(3))
    );

    let second = backup(&world, &parent, "1");
    assert_eq!((verdict(), age_days()), ("ok".into(), Some(0)));
    fs::write(world.database("outbox"), "damaged")?;
    assert!(!command(&world, &parent, "1").output()?.status.success());
    assert_eq!(entries(&parent), [second]);
    Ok(())
}

#[test]
fn what_a_restore_has_left_goes_after_30_days_once_its_period_is_accounted_for() {
    const DAY: Duration = Duration::from_secs(86_400);
    let world = World::new();
    let parent = world.path("backups");
    world.insert("key");
    let former = backup(&world, &parent, "9");
    let stranger = backup(&World::new(), &world.path("elsewhere"), "9");
    let unrelated = parent.join(stranger.file_name().unwrap());
    let renamed = parent.join("preserved");
    fs::rename(&former, &renamed).unwrap();
    fs::rename(stranger, &unrelated).unwrap();
    world.skip(DAY);
    let former = backup(&world, &parent, "9");

    world.lose_disk();
    world.exits(0, &["restore", &former.to_string_lossy()]);
    world.exits(0, &["adopt"]);
    let has_old_files = || world.command(&["check"]).out.contains("inbox.db.old-");
    let record = || fs::read_to_string(world.path("state/leftovers.json")).unwrap_or_default();
    let _agent = world.start();
    world.hurry("the period has begun", || {
        record().contains("inbox.db.old-") && record().contains(r#""adopted":["#)
    });

    world.skip(31 * DAY);
    backup(&world, &parent, "9");
    assert!(former.exists() && has_old_files());

    world.exits(0, &["adopt", "--accounted", "--yes"]);
    world.hurry("the files have gone", || !record().contains(".old-"));
    assert!(former.exists() && !has_old_files());

    backup(&world, &parent, "9");
    assert_eq!(
        [former, renamed, unrelated].map(|backup| backup.exists()),
        [false, true, true]
    );
}

#[test]
fn a_damaged_trigger_fails_a_backup_and_a_sound_one_is_restored_over_it() {
    for database in ["inbox", "outbox"] {
        let world = World::with("");
        let agent = world.start();
        let before = world.insert("before");
        world.ends(&before, "SENT", 1);
        let sound = backup(&world, &world.path("usb"), "2");
        let after = world.insert("after");
        world.ends(&after, "SENT", 1);
        agent.stop();

        let spoil = "PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, 'BEGIN', 'BEGIM')
                      WHERE name IN ('inbox_line_enter', 'outbox_delete')";
        world.open(database).execute_batch(spoil).unwrap();
        let said = world.command(&["backup", world.path("second").to_str().unwrap()]);
        let text = said.unwrapped();
        assert!(said.code != 0 && text.contains("is damaged"), "{text}");
        assert!(!text.contains("is sound"), "{text}");

        world.exits(0, &["restore", sound.to_str().unwrap()]);
        let _agent = world.start();
        assert_eq!(world.status(&after), "SENT");
        world.exits(0, &["backup", world.path("third").to_str().unwrap()]);
    }
}

#[test]
fn an_applications_sound_tables_and_triggers_fail_no_backup() {
    let world = World::with("");
    let application = rusqlite::Connection::open_in_memory().unwrap();
    let path = world.database("outbox").display().to_string();
    application.execute("ATTACH ?1 AS queue", [path]).unwrap();
    let schema = "CREATE TABLE queue.notes (id); CREATE TRIGGER queue.t AFTER INSERT ON queue.notes BEGIN SELECT 1; END";
    application.execute_batch(schema).unwrap();
    // A table whose name is in CP949, as an older Windows program writes it.
    let renamed = "CREATE TABLE queue.members (id); PRAGMA writable_schema = ON;
        UPDATE queue.sqlite_schema SET name = CAST(x'c8b8bff8' AS TEXT), tbl_name = CAST(x'c8b8bff8' AS TEXT),
               sql = 'CREATE TABLE ' || CAST(x'c8b8bff8' AS TEXT) || ' (id)' WHERE name = 'members'";
    application.execute_batch(renamed).unwrap();
    drop(application);

    let sound = backup(&world, &world.path("usb"), "2");
    let said = world.exits(0, &["restore", sound.to_str().unwrap()]);
    assert!(!said.contains("damaged"), "{said}");
}
