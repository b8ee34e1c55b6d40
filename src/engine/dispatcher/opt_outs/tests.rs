//! The index catches up with `suppress`, whatever has happened to either file.

use tempfile::TempDir;

use super::*;
use crate::engine::dispatcher::tests::create_files;
use crate::store::outbox::suppress::BATCH;

/// Both databases, without a dispatcher.
struct Files {
    sync: OptOutSync,
    inbox: Inbox,
    outbox: Connection,
    _folder: TempDir,
}

impl Files {
    fn new() -> Self {
        Self::in_region(Region::KOREA)
    }

    fn in_region(region: Region) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("outbox.db");
        let mut inbox = create_files(folder.path());

        Self {
            sync: OptOutSync::start(Arc::new(OptOutList::new(&path)), &mut inbox, region),
            outbox: Connection::open(path).expect("opens"),
            inbox,
            _folder: folder,
        }
    }

    fn run(&self, sql: &str) {
        self.outbox.execute_batch(sql).expect("runs");
    }

    fn add(&self, recipient: &str) {
        self.run(&format!(
            "INSERT INTO suppress (recipient) VALUES ('{recipient}')"
        ));
    }

    /// Syncs, but fails after this many commits.
    fn sync_within(&mut self, mut commits: usize) -> Result<(), SyncError> {
        self.sync.sync(&mut |update| {
            commits = commits
                .checked_sub(1)
                .ok_or(WriteError::NotNow("stopped".into()))?;
            Ok(commit_directly(&mut self.inbox, &update)?)
        })
    }

    fn reader(&self) -> Connection {
        Inbox::open_reader(self.inbox.path()).expect("opens")
    }

    /// Syncs, and returns the recipients in the index.
    fn synced(&mut self) -> Vec<String> {
        self.sync_within(usize::MAX).expect("synced");

        let rows = index::page(&self.reader(), &mut 0, u32::MAX).expect("read");
        Vec::from_iter(rows.iter().map(|row| row.identity.recipient.lossy().into()))
    }

    fn suppressed(&self) -> u32 {
        crate::store::outbox::suppress::count(&self.outbox).expect("counted")
    }
}

/// Leaves a log that does not continue from the index, as a restore does.
const LOSE_THE_LOG: &str = "UPDATE suppress_log SET token = random()";

#[test]
fn a_logged_removal_lifts_an_opt_out() {
    let mut files = Files::new();
    files.add("a");
    files.add("b");
    assert_eq!(files.synced(), ["a", "b"]);

    files.run("DELETE FROM suppress WHERE recipient = 'a'");
    assert_eq!(files.synced(), ["b"]);
}

#[test]
fn after_a_restore_each_file_gets_the_opt_outs_of_the_other() {
    let mut files = Files::new();
    files.add("only in the index");
    files.synced();

    files.run("DELETE FROM suppress");
    files.add("only in the outbox");
    files.run(LOSE_THE_LOG);

    assert_eq!(files.synced(), ["only in the index", "only in the outbox"]);
    assert_eq!(files.suppressed(), 2);
}

#[test]
fn an_interrupted_merge_is_repeated() {
    let mut files = Files::new();
    files.add("a");
    files.run(LOSE_THE_LOG);

    // The commits drop the cursor, and add the only page.
    assert!(files.sync_within(2).is_err());
    assert_eq!(index::cursor(&files.reader()), Ok(None));
    assert_eq!(lock(&files.sync.state).synced, None);

    assert_eq!(files.synced(), ["a"]);
}

#[test]
fn a_sync_reads_the_log_to_its_end() {
    let mut files = Files::new();
    files.run(&format!(
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {BATCH})
         INSERT INTO suppress_log (action, id, recipient, destination, channel, class) SELECT 'REMOVE', 0, 'x', '', '', '' FROM n"
    ));
    files.add("last");

    assert_eq!(files.synced(), ["last"]);
}

#[test]
fn a_lost_trigger_is_restored_and_what_it_has_missed_is_indexed() {
    let mut files = Files::new();
    files.run("DROP TRIGGER suppress_log_insert");
    files.add("a");

    assert_eq!(files.synced(), ["a"]);
    assert_eq!(change_log::is_installed(&files.outbox), Ok(true));
}

#[test]
fn opt_outs_are_indexed_while_a_lock_keeps_the_log_from_being_restored() {
    let mut files = Files::new();
    files.run("DROP TRIGGER suppress_log_insert");

    for expected in [&["a"][..], &["a", "b"]] {
        files.add(expected[expected.len() - 1]);
        files.run("BEGIN IMMEDIATE");
        assert_eq!(files.synced(), expected);
        files.run("ROLLBACK");
    }
}

#[test]
fn a_sync_fails_if_the_log_cannot_be_restored_for_another_reason() {
    let mut files = Files::new();
    files.run("DROP TRIGGER suppress_log_insert");
    files.run("DROP TABLE suppress_log; CREATE VIEW suppress_log AS SELECT 1");

    assert!(files.sync_within(usize::MAX).is_err());
}

#[test]
fn both_files_remember_the_region_in_which_numbers_were_read() {
    let region: Region = "GB".parse().expect("a region");
    let files = Files::in_region(region);

    assert!(
        index::regions(&files.reader())
            .expect("read")
            .contains(&region)
    );
    assert!(
        rows::regions(&files.outbox)
            .expect("read")
            .contains(&region)
    );
}

#[test]
fn trimming_keeps_what_the_index_has_not_applied() {
    let mut files = Files::new();
    files.add("a");
    files.add("b");
    files.synced();
    files.run("DELETE FROM suppress WHERE recipient = 'a'");
    files.add("c");

    files.sync.trim_log().expect("trimmed");
    assert_eq!(files.synced(), ["b", "c"]);
}

#[test]
fn a_failed_commit_of_the_first_sync_makes_the_wal_suspect() {
    let mut files = Files::new();
    let turn = files.inbox.begin(0, "").expect("begins");
    turn.execute_batch(
        "CREATE TRIGGER fail BEFORE INSERT ON opt_out BEGIN SELECT RAISE(ABORT, 'failed'); END",
    )
    .and_then(|()| turn.prove())
    .and_then(|()| turn.commit())
    .expect("committed");
    files.add("a");
    assert!(!files.inbox.distrusts_wal());

    OptOutSync::start(files.sync.list.clone(), &mut files.inbox, Region::KOREA);
    assert!(files.inbox.distrusts_wal());
}

#[test]
fn closing_leaves_the_wal_alone_if_the_outbox_was_replaced() {
    let files = Files::new();
    let path = files.sync.path();
    files.add("only in the WAL");

    let other_folder = tempfile::tempdir().expect("a folder");
    create_files(other_folder.path());
    std::fs::rename(other_folder.path().join("outbox.db"), path).expect("replaced");

    files.sync.close();
    assert!(db::beside(path, "-wal").exists());
}
