//! Fixtures for unit tests: an inbox in memory, and the steps that give a message its history.

use rusqlite::{Connection, Result};

use super::{Arrival, By, Did, Inbox, InitialStatus, Move, NextStatus, Record, Turn, records};
use crate::model::lifecycle::Status;
use crate::model::message::{
    Finished, Message, MessageId, NotSentKind, NotSentProof, Outcome, Reply,
};
use crate::model::reports::{Progress, VendorReport};
use crate::store::db;

/// Noon in Seoul, on a day that is later than any build.
pub(crate) const NOW_MS: i64 = 4_102_455_600_000;

pub(crate) fn new_inbox() -> Result<Inbox> {
    let connection = Connection::open_in_memory()?;
    connection.execute_batch(db::schema("inbox"))?;

    Ok(Inbox::new("inbox.db".as_ref(), connection).expect("it has the schema"))
}

/// A turn in an empty inbox, which is never closed.
pub(crate) fn new_turn() -> Result<Turn<'static>> {
    Box::leak(Box::new(new_inbox()?)).begin(NOW_MS, "2100-01-01")
}

/// An inbox in which `work` is committed, for code that begins a transaction of its own.
pub(crate) fn inbox_with(work: impl FnOnce(&Turn<'_>) -> Result<()>) -> Result<Connection> {
    let mut inbox = new_inbox()?;
    let turn = inbox.begin(NOW_MS, "2100-01-01")?;
    work(&turn)?;
    turn.commit()?;

    Ok(inbox.connection)
}

/// A message for the destination `d` that is due now.
pub(crate) fn message(id: &str) -> Message {
    Message {
        created_at_ms: NOW_MS,
        not_before_ms: NOW_MS,
        ..Message::for_tests(id)
    }
}

/// Ingests a message, and returns its row.
pub(crate) fn ingest(turn: &Turn<'_>, message: Message, initial: InitialStatus) -> Result<i64> {
    turn.ingest(super::OWN, &Arrival { message, initial }, None)?;
    turn.last_row()
}

pub(crate) fn queue(turn: &Turn<'_>, message: Message) -> Result<i64> {
    ingest(turn, message, InitialStatus::Wait)
}

/// Ingests a message that is HELD, because another agent may have sent it.
pub(crate) fn held_in_doubt(turn: &Turn<'_>, message: Message) -> Result<i64> {
    let reason = crate::store::inbox::doubt::restore::MAY_BE_SENT.into();
    ingest(turn, message, InitialStatus::Hold(reason))
}

/// Ingests a message, and records one request that leaves it in `status`.
pub(crate) fn requested(turn: &Turn<'_>, message: Message, status: Status) -> Result<i64> {
    let id = queue(turn, message)?;
    request(turn, id, status)?;
    Ok(id)
}

/// Claims a message, and records a request that leaves it in `status`.
pub(crate) fn request(turn: &Turn<'_>, id: i64, status: Status) -> Result<()> {
    assert!(turn.claim(id)?);
    finish(turn, id, status)
}

/// Records the outcome that leads from SENDING to `status`.
pub(crate) fn finish(turn: &Turn<'_>, id: i64, status: Status) -> Result<()> {
    let outcome = match status {
        Status::Sent => accepted(None),
        Status::Failed => rejected("400"),
        Status::Error => unknown("TIMEOUT: no response"),
        _ => not_sent(NotSentKind::Refused, "VENDOR_BUSY: try later"),
    };
    let finished = Finished {
        started_at_ms: turn.now_ms,
        reply: Reply::without_answer(outcome),
    };
    let next = NextStatus {
        status,
        due_ms: Some(turn.now_ms),
        counts: true,
    };

    assert!(turn.finish(&turn.input(id)?.destination, id, &finished, &next)?);
    Ok(())
}

pub(crate) fn accepted(vendor_ref: Option<&str>) -> Outcome {
    Outcome::Accepted {
        code: "200".into(),
        vendor_ref: vendor_ref.map(str::to_owned),
    }
}

pub(crate) fn rejected(code: &str) -> Outcome {
    Outcome::Rejected {
        code: code.into(),
        reason: "VENDOR_REJECTED: for good".into(),
        is_from_proxy: false,
    }
}

pub(crate) fn unknown(reason: &str) -> Outcome {
    Outcome::Unknown {
        code: Some("200".into()),
        reason: reason.into(),
    }
}

pub(crate) fn not_sent(kind: NotSentKind, reason: &str) -> Outcome {
    Outcome::NotSent {
        kind,
        code: None,
        reason: reason.into(),
        proof: NotSentProof::for_tests(),
    }
}

pub(crate) fn operator(did: Did) -> By {
    By::new("operator", did, None)
}

/// Changes a message's status on an operator's word.
pub(crate) fn change(turn: &Turn<'_>, id: i64, to: Status) -> Result<()> {
    let record = record(turn, id)?;
    let change = Move {
        id,
        message_id: record.message.message_id,
        from: record.status,
        to,
        reason: Some("SETTLE: by an operator".into()),
        at_once: true,
        destination: None,
    };

    assert!(turn.change(&change, &operator(Did::Settle))?);
    Ok(())
}

/// A report that names its message by our id.
pub(crate) fn report(id: &str, progress: Progress) -> VendorReport {
    VendorReport {
        item: format!("{id} {progress:?}"),
        message_id: Some(MessageId::new(id)),
        progress,
        text: "as reported".into(),
        ..VendorReport::default()
    }
}

/// Stores a report from the vendor of a destination.
pub(crate) fn receive(turn: &Turn<'_>, destination: &str, report: VendorReport) -> Result<()> {
    turn.take_vendor_reports(&super::DestinationName::new(destination), &[report])?;
    Ok(())
}

pub(crate) fn record(inbox: &Connection, id: i64) -> Result<Record> {
    Ok(records(inbox, &[id])?.pop().expect("the message exists"))
}

pub(crate) fn status(inbox: &Connection, id: i64) -> Result<Status> {
    Ok(record(inbox, id)?.status)
}

impl Inbox {
    pub(crate) fn distrusts_wal(&self) -> bool {
        self.wal_in_doubt
    }
}

#[test]
fn a_write_that_fails_alone_undoes_only_itself() -> Result<()> {
    type Step = fn(&Turn<'_>) -> Result<()>;
    let nothing: Step = |_| Ok(());
    let row: Step = |turn| queue(turn, message("earlier")).map(drop);
    let table: Step = |turn| turn.alone(|turn| turn.execute_batch("CREATE TABLE earlier (id)"));

    for (earlier, expected) in [
        (nothing, "later"),
        (row, "earlier later"),
        (table, "earlier later"),
    ] {
        let inbox = inbox_with(|turn| {
            earlier(turn)?;
            let failed = turn.alone(|turn| {
                queue(turn, message("failing"))?;
                turn.execute("UPDATE inbox SET status = 'NONE'", [])
            });

            assert!(failed.is_err() && !turn.is_autocommit());
            queue(turn, message("later")).map(drop)
        })?;

        let kept = "SELECT group_concat(name, ' ' ORDER BY name)
                      FROM (SELECT message_id AS name FROM inbox UNION ALL SELECT name FROM sqlite_schema WHERE name = 'earlier')";
        assert_eq!(
            inbox.query_row(kept, [], |row| row.get::<_, String>(0))?,
            expected
        );
    }
    Ok(())
}

#[test]
fn a_write_that_ends_the_transaction_fails_its_turn() {
    let failed = inbox_with(|turn| {
        turn.execute_batch(
            "CREATE TRIGGER no BEFORE INSERT ON meta BEGIN SELECT RAISE(ROLLBACK, 'no'); END",
        )?;
        queue(turn, message("earlier"))?;
        turn.alone(|turn| turn.execute_batch("INSERT INTO meta VALUES ('a', '')"))
    });
    assert!(failed.is_err_and(|error| db::is_about_the_file(&error)));
}
