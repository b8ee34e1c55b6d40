//! Which rows of a log reach its mirror, and which of them are held.

use tempfile::TempDir;

use super::super::{ColumnChoice, Existing, SqliteLog, files};
use super::*;
use crate::base::clock::{DAY_MS, HOUR_MS};
use crate::store::tests::{AGENT, TestInbox, run, select};

/// The creation time of most rows. It has passed by any clock.
const CREATED_MS: i64 = 1_700_000_000_000;

struct Followed {
    application: Connection,
    log: SqliteLog,
    mirror: Mirror,
    rules: CopyRules<'static>,
    _folder: TempDir,
}

impl Followed {
    /// An empty log that was read once.
    fn new() -> Self {
        let mut followed = Self::under(Review::of_existing(Existing::Send, 0));
        followed.copy();
        followed
    }

    fn under(review: Review) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("shop.db");
        let application = Connection::open(&path).unwrap();
        run(&application, "PRAGMA synchronous = OFF");
        run(
            &application,
            include_str!("../../../../../schema.follow.sql"),
        );
        let source = files::of(folder.path(), "shop");
        Mirror::create(&source, AGENT, review, |_| Ok(())).unwrap();
        Self {
            application,
            log: SqliteLog::new(&path),
            mirror: Mirror::open(&source).unwrap(),
            rules: CopyRules::NONE,
            _folder: folder,
        }
    }

    fn run(&self, sql: &str) {
        run(&self.application, sql);
    }

    /// Appends a message, applies `changes` to its row, and returns its id.
    fn add(&self, key: &str, changes: &str) -> i64 {
        self.run(&format!(
            "INSERT INTO onceward_log (created_at_ms, dedup_key, kind, recipient, payload)
             VALUES ({CREATED_MS}, '{key}', 'K', '01000000001', '{{\"text\": \"{key}\"}}')"
        ));
        let id = self.application.last_insert_rowid();
        if !changes.is_empty() {
            self.run(&format!(
                "UPDATE onceward_log SET {changes} WHERE id = {id}"
            ));
        }
        id
    }

    fn request(&self, key: &str, action: &str) {
        self.run(&format!(
            "INSERT INTO onceward_log (created_at_ms, dedup_key, action) VALUES ({CREATED_MS}, '{key}', '{action}')"
        ));
    }

    /// Deletes the rows after `id`, and lets new rows reuse their ids, as a restore does.
    fn restore_to(&self, id: i64) {
        self.run(&format!(
            "DELETE FROM onceward_log WHERE id > {id}; UPDATE sqlite_sequence SET seq = {id}"
        ));
    }

    /// Copies the whole log. Returns the mirror's keys, each with the code of its hold.
    fn copy(&mut self) -> String {
        while !self
            .mirror
            .copy_page(&mut self.log, &self.rules)
            .unwrap()
            .is_complete
        {}
        self.select(
            "SELECT dedup_key, substr(reason, 1, instr(reason, ':') - 1) FROM outbox ORDER BY id",
        )
    }

    fn select(&self, sql: &str) -> String {
        select(self.mirror.connection(), sql)
    }

    fn count(&self, table: &str) -> usize {
        self.select(&format!("SELECT count(*) FROM {table}"))
            .parse()
            .unwrap()
    }

    fn edited_keys(&mut self, keys: &[&str]) -> Vec<String> {
        let edits = self.mirror.edits(&mut self.log, keys).unwrap();
        self.mirror.accept(&edits).unwrap();
        let is_edited = |key: &&&str| edits.iter().any(|edit| edit.concerns(key));
        Vec::from_iter(keys.iter().filter(is_edited).map(|key| (*key).to_owned()))
    }
}

/// A log whose sync fails, and that runs `after_read` after each page.
struct Unreliable<'a> {
    log: &'a mut SqliteLog,
    after_read: &'a dyn Fn(),
}

impl Log for Unreliable<'_> {
    fn page_with(
        &mut self,
        after: i64,
        limit: u32,
        successors: &ColumnChoice<'_>,
    ) -> Result<Page, DbError> {
        let page = self.log.page_with(after, limit, successors);
        (self.after_read)();
        page
    }

    fn rows(&mut self, ids: &[i64]) -> Result<Vec<LogRow>, DbError> {
        self.log.rows(ids)
    }

    fn sync(&mut self) -> Result<(), DbError> {
        Err(DbError::unusable(self.log.path(), "cannot be synced"))
    }
}

fn created(offset_ms: i64) -> String {
    format!("created_at_ms = {}", CREATED_MS + offset_ms)
}

#[test]
fn a_row_that_cannot_be_synced_is_not_copied() {
    let mut shop = Followed::new();
    for changes in ["", "action = 'cancel'"] {
        shop.add("a", changes);
        let mut log = Unreliable {
            log: &mut shop.log,
            after_read: &|| {},
        };
        assert!(
            shop.mirror.copy_page(&mut log, &shop.rules).is_err(),
            "{changes}"
        );
        assert_eq!(shop.count("log_row"), 0);
        shop.restore_to(0);
    }
}

#[test]
fn a_page_is_dropped_if_adopt_changes_the_cursor_during_its_read() {
    let mut shop = Followed::new();
    shop.add("a", "");
    let adopt = || shop.mirror.hold_next_read(&Review::restored()).unwrap();

    let mut log = Unreliable {
        log: &mut shop.log,
        after_read: &adopt,
    };
    assert!(
        !shop
            .mirror
            .copy_page(&mut log, &shop.rules)
            .unwrap()
            .is_complete
    );
    assert_eq!(shop.copy(), "a ADOPTED");
}

#[test]
fn a_review_and_a_copy_last_until_the_last_page() {
    let mut shop = Followed::new();
    shop.mirror.hold_next_read(&Review::restored()).unwrap();
    for key in 0..=PAGE_ROWS {
        shop.add(&key.to_string(), "created_at_ms = NULL");
    }

    assert!(
        !shop
            .mirror
            .copy_page(&mut shop.log, &shop.rules)
            .unwrap()
            .is_complete
    );
    shop.copy();
    assert_eq!(
        shop.count("outbox WHERE reason IS NOT NULL"),
        PAGE_ROWS as usize + 1
    );
    shop.add("new", "created_at_ms = NULL");
    assert!(shop.copy().ends_with(", new"));
}

#[test]
fn a_repeat_is_dropped_and_other_content_becomes_a_conflict() {
    let mut shop = Followed::new();
    shop.add("a", "");
    shop.add("a", "");
    assert_eq!(
        (shop.copy(), shop.count("outbox_conflict")),
        ("a".into(), 0)
    );

    shop.add("a", "recipient = '01000000002'");
    assert_eq!(
        (shop.copy(), shop.count("outbox_conflict")),
        ("a".into(), 1)
    );
}

#[test]
fn a_row_that_reuses_an_id_is_copied_and_is_held_if_it_is_old() {
    let mut shop = Followed::new();
    for key in ["a", "b", "c"] {
        shop.add(key, "");
    }
    shop.copy();

    shop.restore_to(1);
    shop.add("old", &created(-2 * HOUR_MS));
    shop.add("new", &created(1));
    assert_eq!(shop.copy(), "a, b, c, old MAY_BE_SENT, new");
}

#[test]
fn the_cursor_moves_back_with_a_restored_log() {
    let mut shop = Followed::new();
    shop.add("a", "");
    shop.add("b", "");
    shop.copy();

    shop.restore_to(1);
    shop.copy();
    shop.add("c", "created_at_ms = NULL");
    assert_eq!(shop.copy(), "a, b, c");
}

#[test]
fn an_old_row_of_a_table_that_shares_no_id_is_held() {
    let mut shop = Followed::new();
    shop.add("a", "");
    shop.copy();

    shop.restore_to(0);
    shop.add("old", &format!("id = 50, {}", created(-2 * HOUR_MS)));
    assert_eq!(shop.copy(), "a, old MAY_BE_SENT");
}

#[test]
fn each_renumbered_request_is_recognised_once() {
    let mut shop = Followed::new();
    shop.request("a", "cancel");
    shop.copy();

    shop.run("UPDATE onceward_log SET id = 2");
    shop.copy();
    assert_eq!(shop.count("outbox_request"), 1);

    shop.run("UPDATE onceward_log SET id = 3");
    shop.request("a", "cancel");
    shop.copy();
    assert_eq!(shop.count("outbox_request"), 2);
}

#[test]
fn a_row_without_a_time_is_not_taken_for_one_with_another_id() {
    let mut shop = Followed::new();
    shop.add("a", "action = 'cancel', created_at_ms = NULL");
    shop.copy();

    shop.run("UPDATE onceward_log SET id = 5");
    shop.copy();
    assert_eq!(shop.count("outbox_request"), 2);
}

#[test]
fn a_row_is_recognised_after_it_gained_a_column_or_lost_its_text() {
    let mut shop = Followed::new();
    shop.run("ALTER TABLE onceward_log DROP COLUMN priority");
    shop.add("a", "");
    shop.request("a", "cancel");
    shop.copy();

    shop.run("ALTER TABLE onceward_log ADD COLUMN priority INTEGER DEFAULT 3");
    shop.run("UPDATE onceward_log SET recipient = '' WHERE id = 1");
    shop.add("b", "");
    assert_eq!(shop.copy(), "a, b");
    assert_eq!(
        (shop.count("outbox_request"), shop.count("outbox_conflict")),
        (1, 0)
    );
}

#[test]
fn a_row_whose_key_was_changed_is_held() {
    let mut shop = Followed::new();
    shop.add("a", "");
    shop.copy();

    shop.run("UPDATE onceward_log SET dedup_key = 'renamed'");
    assert_eq!(shop.copy(), "a, renamed MAY_BE_SENT");
}

#[test]
fn a_skipped_key_stays_skipped_and_is_held_with_other_content() {
    let mut shop = Followed::under(Review::of_existing(Existing::Skip, 2));
    for key in ["a", "b", "new", "a"] {
        shop.add(key, "");
    }
    shop.add("b", "recipient = '01000000002'");
    shop.add("undated", "created_at_ms = NULL");

    assert_eq!(shop.copy(), "new, b OTHER_CONTENT, undated");
}

#[test]
fn the_hold_of_a_restore_outlasts_the_choice_for_existing_rows() {
    let mut shop = Followed::under(Review::of_existing(Existing::Skip, 1));
    shop.mirror.hold_next_read(&Review::restored()).unwrap();
    shop.add("a", "");
    shop.add("b", "created_at_ms = NULL");

    assert_eq!(shop.copy(), "b ADOPTED");
}

#[test]
fn a_review_sends_only_rows_that_cannot_have_been_sent() {
    let mut shop = Followed::new();
    let existing = |choice| Review::of_existing(choice, i64::MAX);
    let lost_mirror = || Review::of_lost_mirror(CREATED_MS);
    let forgotten = created(-2 * DAY_MS);
    let scheduled = format!("{forgotten}, not_before_ms = {CREATED_MS}");
    for (review, changes, expected) in [
        (existing(Existing::Send), "", "send"),
        (existing(Existing::Send), "created_at_ms = NULL", "send"),
        (existing(Existing::Hold), "", "hold"),
        (existing(Existing::Skip), "", "skip"),
        (existing(Existing::Send), &forgotten, "too old"),
        (existing(Existing::Send), &scheduled, "hold"),
        (lost_mirror(), "", "send"),
        (lost_mirror(), &created(-1), "hold"),
        (lost_mirror(), "created_at_ms = NULL", "hold"),
    ] {
        let id = shop.add("a", changes);
        let row = shop.log.rows(&[id]).unwrap().remove(0);
        let treatment = match review.treatment(&row, CREATED_MS - DAY_MS) {
            Treatment::Send => "send",
            Treatment::Hold(_) => "hold",
            Treatment::Skip => "skip",
            Treatment::TooOld => "too old",
        };
        assert_eq!(treatment, expected, "row {id}: {changes}");
    }
}

#[test]
fn a_row_of_a_missing_period_is_held_also_after_the_review_and_after_another_restore() {
    let mut shop = Followed::new();
    shop.add("a", "");
    shop.copy();
    shop.mirror.hold_next_read(&Review::restored()).unwrap();
    shop.add("b", &created(HOUR_MS));
    shop.copy();
    shop.mirror.hold_next_read(&Review::restored()).unwrap();
    shop.copy();

    shop.add("late", &created(1));
    shop.add("new", "created_at_ms = unixepoch() * 1000");
    assert_eq!(shop.copy(), "a, b ADOPTED, late ADOPTED, new");
}

#[test]
fn a_request_that_a_lost_history_may_have_applied_is_marked() {
    let mut shop = Followed::new();
    shop.request("a", "cancel");
    shop.copy();
    shop.mirror.hold_next_read(&Review::restored()).unwrap();
    shop.request("b", "cancel");

    shop.copy();
    assert_eq!(
        shop.select("SELECT dedup_key FROM outbox_request WHERE reason IS NOT NULL"),
        "b"
    );
}

#[test]
fn rows_that_are_too_old_or_were_deleted_unread_are_reported() {
    let mut shop = Followed::under(Review::of_lost_mirror(0));
    shop.rules.too_old_before_ms = CREATED_MS;
    shop.add("old", &created(-1));
    shop.add("old", &format!("action = 'cancel', {}", created(-1)));
    for key in ["deleted", "a", "deleted too"] {
        shop.add(key, "");
    }
    shop.run("DELETE FROM onceward_log WHERE dedup_key GLOB 'deleted*'");

    assert_eq!((shop.copy(), shop.count("outbox_request")), ("a".into(), 0));
    let missed = shop.mirror.missed().unwrap().unwrap();
    assert!(
        missed.contains("ids from 3 to 5") && missed.contains("older than"),
        "{missed}"
    );
}

#[test]
fn a_row_that_may_be_a_cancellation_holds_its_message() {
    let mut shop = Followed::new();
    for key in ["invalid", "padded", "renamed"] {
        shop.add(key, "");
    }
    shop.request("invalid", "cancle");
    shop.request("padded ", "cancel");
    shop.copy();
    shop.run("ALTER TABLE onceward_log RENAME COLUMN action TO verb");
    shop.add("renamed", "verb = 'cancel'");

    assert!(
        shop.copy()
            .starts_with("invalid ROW_CHANGED, padded ROW_CHANGED, renamed ROW_CHANGED")
    );
    assert_eq!(
        shop.mirror.ignored().unwrap().unwrap().disputed,
        ["invalid", "padded", "renamed"]
    );
}

#[test]
fn a_row_is_held_if_a_renamed_column_would_have_decided_about_it() {
    for (column, value) in [
        ("not_before_ms", "4102444800000"),
        ("class", "'ADVERTISING'"),
        ("destination", "'d'"),
    ] {
        let mut shop = Followed::new();
        shop.rules.destinations = vec!["d"];
        shop.run(&format!(
            "ALTER TABLE onceward_log RENAME COLUMN {column} TO renamed"
        ));
        shop.add("plain", "");
        shop.add("decided", &format!("renamed = {value}"));

        assert_eq!(shop.copy(), "plain, decided ROW_CHANGED", "{column}");
    }
}

#[test]
fn a_fault_that_the_mirror_would_hide_stays_in_the_reason() {
    let mut shop = Followed::new();
    shop.add("a", "kind = NULL");
    shop.add("b", "not_before_ms = 'tomorrow'");

    assert_eq!(shop.copy(), "a DAMAGED, b DAMAGED");
}

#[test]
fn a_row_has_the_same_message_id_in_a_new_mirror() {
    let ids = [(); 2].map(|()| {
        let mut shop = Followed::new();
        shop.add("a", "");
        shop.add("b", "message_id = 'chosen'");
        shop.copy();
        shop.select("SELECT message_id FROM outbox ORDER BY id")
    });
    assert!(ids[0] == ids[1] && ids[0].ends_with(", chosen"), "{ids:?}");
}

#[test]
fn an_edit_is_found_once_and_a_deleted_or_unrelated_row_is_none() {
    let mut shop = Followed::new();
    let keys = [
        "disputed",
        "rekeyed",
        "rewritten",
        "deleted",
        "replaced",
        "same",
    ];
    for key in keys {
        shop.add(key, "");
    }
    shop.copy();
    run(
        shop.mirror.connection(),
        "UPDATE log_row SET is_disputed = 1 WHERE dedup_key = 'disputed'",
    );
    shop.run(
        "UPDATE onceward_log SET dedup_key = 'other' WHERE dedup_key = 'rekeyed';
         UPDATE onceward_log SET payload = '{}', created_at_ms = created_at_ms + 1 WHERE dedup_key = 'rewritten';
         UPDATE onceward_log SET dedup_key = 'unrelated', created_at_ms = created_at_ms + 1 WHERE dedup_key = 'replaced';
         DELETE FROM onceward_log WHERE dedup_key = 'deleted'",
    );

    assert_eq!(shop.edited_keys(&keys), keys[..3]);
    assert_eq!(
        shop.select("SELECT dedup_key FROM outbox_conflict"),
        "rewritten"
    );
    assert_eq!(shop.count("outbox"), keys.len());
    assert_eq!(shop.edited_keys(&keys), [""; 0]);
}

#[test]
fn retention_keeps_the_records_of_recent_rows_of_retained_messages_and_of_anchors() {
    let mut shop = Followed::new();
    for key in ["old", "recent", "retained"] {
        shop.add(key, "");
    }
    for _ in 0..super::super::ANCHORS {
        shop.add("anchor", "");
    }
    shop.copy();
    run(
        shop.mirror.connection(),
        "DELETE FROM outbox WHERE dedup_key <> 'retained'; UPDATE log_row SET read_at_ms = 1 WHERE dedup_key <> 'recent'",
    );

    shop.mirror.delete_old(2).unwrap();
    assert_eq!(
        shop.select("SELECT DISTINCT dedup_key FROM log_row"),
        "anchor, recent, retained"
    );
}

#[test]
fn an_existing_mirror_is_not_created_again() {
    let mut shop = Followed::new();
    shop.add("a", "");
    shop.copy();

    Mirror::create(&shop.mirror.source, AGENT, Review::default(), |_| Ok(())).unwrap();
    assert!(shop.mirror.is_in_place());
}

#[test]
fn a_table_without_ordered_ids_or_a_required_column_is_not_read() {
    let mut shop = Followed::new();
    for columns in [
        "id TEXT PRIMARY KEY, created_at_ms, dedup_key, kind, recipient, payload",
        "id INTEGER PRIMARY KEY, created_at_ms, kind, recipient, payload",
    ] {
        shop.run(&format!(
            "DROP TABLE onceward_log; CREATE TABLE onceward_log ({columns})"
        ));
        assert!(shop.log.page(0, 1).is_err(), "{columns}");
    }
}

#[test]
fn a_row_is_too_old_once_the_inbox_may_have_deleted_its_key() {
    let settings = "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'http://127.0.0.1:9/'";
    let settings: Settings = settings.parse().unwrap();
    let keys_ms = clock::ms(settings.retention.keys);
    let mut inbox = TestInbox::new();
    let mut limit_ms = |sql: String| {
        let turn = inbox.turn();
        run(&turn, &sql);
        CopyRules::read(&turn, &settings).unwrap().too_old_before_ms
    };
    let first_day = |ms: i64| format!("INSERT INTO day VALUES ('first', {ms}, 0)");

    assert_eq!(
        limit_ms("INSERT INTO meta VALUES ('deleted until', '7')".into()),
        7
    );
    assert_eq!(
        limit_ms(first_day(clock::ms(settings.retention.bodies) + 7)),
        7
    );
    assert!(
        limit_ms(first_day(clock::wall_ms())) <= clock::wall_ms() - keys_ms,
        "a new agent"
    );
}

#[test]
fn a_missing_period_that_a_wrong_clock_has_ended_in_the_future_holds_nothing() {
    let mut shop = Followed::new();
    let mut cursor = Cursor::read(shop.mirror.connection()).unwrap();
    cursor.missing_period = 0..i64::MAX;
    cursor.store(shop.mirror.connection()).unwrap();

    shop.add("a", "");
    assert_eq!(shop.copy(), "a");
}

#[test]
fn a_request_that_repeats_its_messages_columns_is_not_taken_for_that_message() {
    let mut shop = Followed::new();
    shop.add("a", "");
    shop.copy();

    shop.restore_to(0);
    shop.add("a", "action = 'cancel'");
    shop.copy();
    assert_eq!(shop.count("outbox_request"), 1);
}

#[test]
fn a_new_column_holds_a_row_that_it_would_cancel_or_postpone_by_days() {
    let mut shop = Followed::new();
    shop.run("ALTER TABLE onceward_log DROP COLUMN not_before_ms; ALTER TABLE onceward_log RENAME COLUMN action TO verb");
    shop.add("plain", "");
    shop.copy();

    shop.run("ALTER TABLE onceward_log ADD COLUMN send_at");
    shop.add("postponed", "send_at = 4000000000000");
    shop.add("cancelled", "verb = 'cancel'");
    assert_eq!(
        shop.copy(),
        "plain, postponed ROW_CHANGED, cancelled ROW_CHANGED"
    );
}

#[test]
fn a_default_in_an_added_column_is_no_edit() {
    let mut shop = Followed::new();
    shop.run("ALTER TABLE onceward_log DROP COLUMN priority");
    shop.add("a", "");
    shop.copy();

    shop.run("ALTER TABLE onceward_log ADD COLUMN priority INTEGER DEFAULT 3");
    shop.copy();
    assert_eq!(shop.edited_keys(&["a"]), [""; 0]);
}

/// The first row of the next page would show the break too, unless the log is empty by then.
#[test]
fn an_unknown_anchor_begins_a_review_at_once() {
    let mut shop = Followed::new();
    shop.add("a", "");
    shop.copy();
    shop.restore_to(0);
    shop.add("b", "");

    shop.mirror.copy_page(&mut shop.log, &shop.rules).unwrap();
    assert!(
        Cursor::read(shop.mirror.connection())
            .unwrap()
            .review
            .is_some()
    );
}

#[test]
fn a_repeated_row_without_a_time_does_not_make_an_emptied_log_look_renumbered() {
    let mut shop = Followed::new();
    shop.add("a", "created_at_ms = NULL");
    shop.add("b", "");
    shop.copy();

    shop.run("DELETE FROM onceward_log");
    shop.add("a", "created_at_ms = NULL");
    shop.add("old", &created(-2 * HOUR_MS));
    assert_eq!(shop.copy(), "a, b, old");
}
