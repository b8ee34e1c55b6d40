//! Messages of one `ordering_key`: one at a time, in the order of their arrival. This is the work
//! of three triggers in `schema.sql`, so here the real ones are tried, with three messages and
//! every change of status that is legal.

use std::collections::HashSet;

use onceward::internal::model::Status::{self, *};
use rusqlite::Connection;

/// The messages in the order of their arrival. Each is PENDING at first, and may go if `behind`
/// is 0.
type Line = Vec<(Status, i64)>;

/// PARKED does what HELD does, and the other ends do what SENT does.
const STATUSES: [Status; 5] = [Pending, Sending, Held, Error, Sent];

const INSERT: &str =
    "INSERT INTO inbox (message_id, source, dedup_key, kind, class, destination, recipient, payload,
    ordering_key, priority, urgency, not_before_ms, due_ms, created_at_ms, taken_at_ms, status, updated_at_ms)
    VALUES (?1, 's', ?1, 'K', 'TRANSACTIONAL', 'd', '1', '{}', 'one key', 5, 10, 0, 0, 0, 0, ?2, 0)";

#[test]
fn of_one_ordering_key_exactly_one_message_may_go_and_the_next_is_the_oldest()
-> rusqlite::Result<()> {
    let inbox = Connection::open_in_memory()?;
    inbox.execute_batch(onceward::internal::db::schema("inbox"))?;
    let mut known = HashSet::from([Line::new()]);
    let mut open = vec![Line::new()];
    while let Some(line) = open.pop() {
        put(&inbox, &line)?;
        let mut steps: Vec<(usize, Status)> = Vec::new();
        if line.len() < 3 {
            steps.extend([(line.len(), Pending), (line.len(), Held)]);
        }
        for (at, (from, behind)) in line.iter().enumerate() {
            let may_go = |to: &Status| *to != Sending || *behind == 0;
            steps.extend(
                STATUSES
                    .into_iter()
                    .filter(|to| from.may_become(*to) && may_go(to))
                    .map(|to| (at, to)),
            );
        }
        for (at, to) in steps {
            inbox.execute_batch("SAVEPOINT step")?;
            if at == line.len() {
                inbox
                    .prepare_cached(INSERT)?
                    .execute((at.to_string(), to))?;
            } else {
                inbox
                    .prepare_cached(
                        "UPDATE inbox SET status = ?2, reason = 'new' WHERE message_id = ?1",
                    )?
                    .execute((at.to_string(), to))?;
            }
            let next = read(&inbox)?;
            inbox.execute_batch("ROLLBACK TO step; RELEASE step")?;
            check(&line, &next);
            if known.insert(next.clone()) {
                open.push(next);
            }
        }
    }
    println!("{} lines", known.len());
    Ok(())
}

fn check(line: &Line, next: &Line) {
    let waiting: Vec<usize> = (0..next.len())
        .filter(|at| !next[*at].0.is_finished())
        .collect();
    let ahead: Vec<usize> = waiting
        .iter()
        .copied()
        .filter(|at| next[*at].1 == 0)
        .collect();
    assert_eq!(
        ahead.len(),
        waiting.len().min(1),
        "{line:?} became {next:?}"
    );
    let was_behind = |at: usize| line.get(at).is_some_and(|(_, behind)| *behind == 1);
    if ahead.iter().any(|at| was_behind(*at)) {
        assert_eq!(ahead[0], waiting[0], "{line:?} became {next:?}");
    }
}

fn put(inbox: &Connection, line: &Line) -> rusqlite::Result<()> {
    inbox.execute("DELETE FROM inbox", [])?;
    for (at, (status, _)) in line.iter().enumerate() {
        inbox
            .prepare_cached(INSERT)?
            .execute((at.to_string(), status))?;
    }
    for (at, (_, behind)) in line.iter().enumerate() {
        inbox
            .prepare_cached("UPDATE inbox SET behind = ?2 WHERE message_id = ?1")?
            .execute((at.to_string(), behind))?;
    }
    Ok(())
}

fn read(inbox: &Connection) -> rusqlite::Result<Line> {
    inbox
        .prepare_cached("SELECT status, behind FROM inbox ORDER BY id")?
        .query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?
        .collect()
}
