//! Backups of a database in which one page of an index has missed a write.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::time::Duration;

use super::{has, lacks};
use crate::support::World;

const FOUND: &str = "The daily backup has found a damaged database";

/// The first page of an index, as it was at one moment.
struct Page {
    database: &'static str,
    offset: u64,
    bytes: Vec<u8>,
}

impl Page {
    fn read(world: &World, database: &'static str, index: &str) -> Self {
        let sql = "SELECT rootpage, page_size FROM sqlite_schema, pragma_page_size WHERE name = ?1";
        let (number, size): (u32, u32) = world
            .open(database)
            .query_row(sql, [index], |row| row.try_into())
            .unwrap();

        let offset = u64::from((number - 1) * size);
        let mut bytes = vec![0; size as usize];
        checkpointed(world, database)
            .read_exact_at(&mut bytes, offset)
            .unwrap();
        Self {
            database,
            offset,
            bytes,
        }
    }

    fn put_back(&self, world: &World) {
        checkpointed(world, self.database)
            .write_all_at(&self.bytes, self.offset)
            .unwrap();
    }
}

fn checkpointed(world: &World, database: &str) -> File {
    world
        .open(database)
        .execute_batch("PRAGMA wal_checkpoint(TRUNCATE)")
        .unwrap();
    let path = world.database(database);
    File::options().read(true).write(true).open(path).unwrap()
}

/// Queues a message that this index of the inbox lacks, and returns its id.
fn queue_unindexed(world: &World, index: &str) -> String {
    let stale = Page::read(world, "inbox", index);
    let id = world.insert("unindexed");
    world.hurry("it is ingested", || {
        world.exits(0, &["resume"]);
        world.status(&id) == "PENDING"
    });
    stale.put_back(world);
    id
}

fn folder(world: &World, name: &str) -> String {
    world.path(name).display().to_string()
}

/// Makes a daily backup, and returns the names of all that are kept, the oldest first.
#[track_caller]
fn daily(world: &World, code: i32) -> Vec<String> {
    world.skip(Duration::from_secs(1));
    world.exits(code, &["backup", "--keep", "2", &folder(world, "daily")]);

    let entries = fs::read_dir(world.path("daily")).unwrap();
    let mut names =
        Vec::from_iter(entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()));
    names.sort();
    names
}

#[test]
fn a_damaged_daily_backup_fails_raises_a_problem_and_displaces_no_sound_one() {
    let world = World::new();
    daily(&world, 0);
    let sound = daily(&world, 0);
    queue_unindexed(&world, "inbox_due");

    let first = daily(&world, 74);
    let second = daily(&world, 74);
    assert_eq!((&second[..2], second.len()), (&sound[..], 3));
    assert!(second[2] != first[2] && second[2].ends_with("_damaged"));

    let check = world.exits(1, &["check"]);
    has(&check, &[FOUND, "inbox.db: is damaged", "onceward restore"]);
    lacks(&check, "the last backup was made");
    has(
        &world.exits(0, &["metrics"]),
        &[r#"kind="OFFSITE_FAILING",subject="daily",severity="critical""#],
    );

    // The damaged backup has customers' data too, so it expires with its neighbours.
    world.open("inbox").execute_batch("REINDEX").unwrap();
    assert_eq!(daily(&world, 0)[..2], second[1..]);
    lacks(&world.exits(0, &["check"]), FOUND);
    assert_eq!(daily(&world, 0).len(), 2);
}

#[test]
fn a_restore_of_the_damaged_daily_backup_ends_the_problem_and_the_message_goes_once() {
    let world = World::new();
    let id = queue_unindexed(&world, "inbox_due");
    let backup = folder(&world, &format!("daily/{}", daily(&world, 74)[0]));

    has(
        &world.exits(0, &["restore", &backup]),
        &["the backup's inbox.db is damaged. Its indexes were rebuilt"],
    );
    lacks(&world.exits(0, &["status"]), FOUND);

    let _agent = world.start();
    world.exits(0, &["adopt"]);
    world.ends(&id, "HELD", 0);
    world.exits(0, &["release", &id, "--yes"]);
    world.ends(&id, "SENT", 1);
}

#[test]
fn other_backups_only_warn_and_a_move_still_sends_the_message() {
    let world = World::new();
    lacks(
        &world.exits(0, &["backup", &folder(&world, "sound")]),
        "Warning",
    );
    let id = queue_unindexed(&world, "inbox_due");

    let last = folder(&world, "final");
    for arguments in [&[&*folder(&world, "plain")][..], &["--final", &last]] {
        has(
            &world.exits(0, &[&["backup"], arguments].concat()),
            &["Warning:", "inbox.db: is damaged"],
        );
    }

    world.lose_disk();
    has(
        &world.exits(0, &["restore", &last]),
        &["indexes were rebuilt", "safer than `--moved`"],
    );
    let _agent = world.start();
    world.exits(0, &["adopt", "--moved"]);
    world.ends(&id, "SENT", 1);
}

#[test]
fn a_backup_whose_index_cannot_be_rebuilt_is_still_restored() {
    let world = World::new();
    let outbox = world.open("outbox");
    outbox
        .execute_batch("CREATE TABLE extra (key); CREATE UNIQUE INDEX extra_key ON extra (key)")
        .unwrap();
    drop(outbox);

    // The stale index lets a second row in.
    let stale = Page::read(&world, "outbox", "extra_key");
    for _ in 0..2 {
        let insert = "INSERT INTO extra VALUES (1)";
        world.open("outbox").execute_batch(insert).unwrap();
        stale.put_back(&world);
    }

    let backup = folder(&world, "backup");
    has(
        &world.exits(0, &["backup", &backup]),
        &["outbox.db: is damaged"],
    );
    world.lose_disk();
    has(
        &world.exits(0, &["restore", &backup]),
        &["the backup's outbox.db is damaged", "has not repaired it"],
    );
}

#[test]
fn a_virtual_table_that_cannot_be_tested_fails_no_backup_and_hides_no_damage() {
    let world = World::new();
    let tables = "CREATE VIRTUAL TABLE notes USING fts5(text, tokenize = ascii);
         INSERT INTO notes VALUES ('a b');
         CREATE TABLE extra (key); CREATE INDEX extra_key ON extra (key);
         PRAGMA writable_schema = 1;
         UPDATE sqlite_schema SET sql = replace(sql, 'ascii', 'mecab') WHERE name = 'notes'";
    world.open("outbox").execute_batch(tables).unwrap();

    let backup = folder(&world, &format!("daily/{}", daily(&world, 0)[0]));

    let stale = Page::read(&world, "outbox", "extra_key");
    let insert = "INSERT INTO extra VALUES (1)";
    world.open("outbox").execute_batch(insert).unwrap();
    stale.put_back(&world);
    assert!(daily(&world, 74)[1].ends_with("_damaged"));

    world.lose_disk();
    lacks(&world.exits(0, &["restore", &backup]), "is damaged");
}

#[test]
fn an_unreadable_page_raises_the_problem_too() {
    let world = World::new();
    let sound = daily(&world, 0);
    queue_unindexed(&world, "inbox_phone");
    let mut page = Page::read(&world, "inbox", "inbox_phone");
    page.bytes.fill(0);
    page.put_back(&world);

    assert_eq!(daily(&world, 74), sound);
    has(&world.exits(0, &["status"]), &[FOUND]);
}

#[test]
fn check_notices_an_index_with_too_few_entries() {
    let world = World::new();
    queue_unindexed(&world, "sqlite_autoindex_inbox_1");

    has(&world.exits(1, &["check"]), &["inbox.db: is damaged"]);
}
