use super::install::install_as;
use super::*;
use crate::model::message::MessageId;
use crate::store::db;
use crate::store::inbox::{self, Arrival, Inbox, InitialStatus};

const AGENT: &str = "agent-1";

struct Files {
    outbox: SqliteOutbox,
    inbox: Inbox,
    taken: Vec<Taken>,
    _dir: tempfile::TempDir,
}

impl Files {
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("a folder");
        let outbox = dir.path().join("outbox.db");
        let inbox = dir.path().join("inbox.db");
        let connection = db::create(
            &outbox,
            &[db::schema("outbox"), db::schema("opt-outs")].concat(),
        )
        .expect("created");
        bind(&connection, OWN, AGENT).expect("bound");
        db::create(&inbox, db::schema("inbox")).expect("created");
        let source = Source {
            name: OWN.into(),
            path: outbox,
        };
        Self {
            outbox: SqliteOutbox::new(source, AGENT, Waker::new().expect("a waker")),
            inbox: Inbox::open(&inbox).expect("opened"),
            taken: Vec::new(),
            _dir: dir,
        }
    }

    fn program(&self, sql: &str) {
        let connection = Connection::open(&self.outbox.source.path).expect("opened");
        connection.execute_batch(sql).expect("run");
    }

    fn row(&self) -> (String, String) {
        let connection = Connection::open(&self.outbox.source.path).expect("opened");
        let row = connection.query_row("SELECT status, message_id FROM outbox", [], |row| {
            Ok((row.get(0)?, row.get(1)?))
        });
        row.expect("one row")
    }

    fn relay(&mut self) {
        let look = self.outbox.look().expect("looked");
        let reader = Inbox::open_reader(self.inbox.path()).expect("opened");
        let taken = std::mem::take(&mut self.taken);
        let ids: Vec<&MessageId> = taken.iter().map(|taken| &taken.message_id).collect();
        let mut changes = inbox::last_changes_of(&reader, look.last_change, &ids).expect("read");
        changes.extend(inbox::changes_after(&reader, OWN, look.last_change, 10).expect("read"));
        let rows = self
            .outbox
            .exchange(
                &taken,
                &changes,
                &Wanted {
                    most: 10,
                    ..Wanted::default()
                },
            )
            .expect("written");
        self.write(|turn| {
            let taken = rows.iter().map(|row| {
                let arrival = Arrival {
                    message: row.message.clone(),
                    initial: InitialStatus::Wait,
                };
                Ok(Taken {
                    place: row.place,
                    message_id: turn.ingest(OWN, &arrival, None)?,
                })
            });
            taken.collect::<rusqlite::Result<Vec<_>>>()
        })
        .into_iter()
        .for_each(|taken| self.taken.push(taken));
    }

    fn write<T>(&mut self, work: impl FnOnce(&inbox::Turn<'_>) -> rusqlite::Result<T>) -> T {
        let turn = self.inbox.begin(1, "2026-01-01").expect("begun");
        let done = work(&turn).expect("written");
        turn.commit().expect("committed");
        done
    }

    fn end(&mut self, from: &str, to: &str) {
        use crate::model::lifecycle::Status;
        let from = Status::parse(from).expect("known");
        let to = Status::parse(to).expect("known");
        self.write(|turn| {
            let id = turn.query_row("SELECT id FROM inbox WHERE status = ?1", [from], |row| {
                row.get(0)
            })?;
            turn.move_on(id, from, to, None)
        });
    }
}

const INSERT: &str =
    "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('ORDER:7', 'K', '1', '{}')";
const OTHER: &str =
    "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('ORDER:7', 'K', '2', '{}')";
/// Simulates a restored outbox: rows are missing, and the write-back cursor has decreased.
const OLD_COPY: &str = "DELETE FROM outbox; UPDATE outbox_meta SET value = 0 WHERE key = 'told'";

#[test]
fn tables_that_an_application_has_made_belong_to_the_first_agent_that_serves_them() {
    let dir = tempfile::tempdir().expect("a folder");
    let path = dir.path().join("shop.db");
    Connection::open(&path)
        .and_then(|app| app.execute_batch(db::schema("outbox")))
        .expect("made");
    for agent in [AGENT, "agent-2"] {
        assert_eq!(
            install_as(&path, "shop", agent, None)
                .expect("installed")
                .owner
                .as_deref(),
            Some(AGENT)
        );
    }
}

#[test]
fn f33_an_old_copy_of_the_outbox_learns_everything_again() {
    let mut files = Files::new();
    files.program(INSERT);
    files.relay();
    files.end("PENDING", "CANCELLED");
    files.relay();
    let (status, first_id) = files.row();
    assert_eq!(status, "CANCELLED");
    files.program(OLD_COPY);
    files.program(INSERT);
    files.relay();
    assert_eq!(files.row().0, "PUBLISHING");
    files.relay();
    assert_eq!(files.row(), ("CANCELLED".into(), first_id));
}

#[test]
fn f23_another_event_under_a_key_of_before_is_taken_over_and_hears_only_of_itself() {
    let mut files = Files::new();
    files.program(INSERT);
    files.relay();
    files.end("PENDING", "CANCELLED");
    files.relay();
    files.program(OLD_COPY);
    files.program(OTHER);
    files.relay();
    files.relay();
    assert_eq!(files.row().0, "PUBLISHED");
    files.end("HELD", "PENDING");
    files.end("PENDING", "EXPIRED");
    files.relay();
    assert_eq!(files.row().0, "EXPIRED");
}

#[test]
fn a_request_or_an_opt_out_between_a_glance_and_an_exchange_is_seen_at_once() {
    for sql in [
        "INSERT INTO outbox_request (dedup_key, action) VALUES ('k', 'cancel')",
        "INSERT INTO suppress (recipient) VALUES ('01000000001')",
    ] {
        let mut files = Files::new();
        files.outbox.glance().expect("looked");
        assert!(files.outbox.glance().expect("looked").is_some());
        files.relay();
        assert!(!files.outbox.watch.looks_soon());

        files.program(sql);
        files.relay();
        assert!(files.outbox.watch.looks_soon(), "{sql}");
        assert!(files.outbox.glance().expect("looked").is_none(), "{sql}");
    }
}
