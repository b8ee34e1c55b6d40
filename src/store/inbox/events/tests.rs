use std::path::Path;

use super::*;
use crate::model::lifecycle::{MOVES, Status};
use crate::model::message::Message;
use crate::store::db;
use crate::store::inbox::{Arrival, Inbox, InitialStatus};

#[test]
fn every_move_has_an_event_except_a_retry_and_a_handover() -> rusqlite::Result<()> {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("inbox.db");
    drop(db::create(&path, db::schema("inbox")).expect("created"));
    let mut inbox = Inbox::open(&path).expect("opens");
    let mut statuses_after =
        |from: Status, to: Status, reason: &str| -> rusqlite::Result<Vec<String>> {
            let turn = inbox.begin(1, "day")?;
            turn.ingest(
                "outbox",
                &Arrival {
                    message: Message::for_tests("key"),
                    initial: InitialStatus::Wait,
                },
                None,
            )?;
            turn.execute("UPDATE inbox SET status = ?1", [from])?;
            assert!(if to == Status::Sending {
                turn.claim(1)?
            } else {
                turn.move_on(1, from, to, Some(reason))?
            });
            Ok(after(&turn, 0, 10)?
                .into_iter()
                .map(|entry| entry.event.data.status)
                .collect())
        };
    for (from, targets, _) in MOVES {
        for to in *targets {
            let is_silent = matches!(
                (from, to),
                (_, Status::Sending) | (Status::Sending, Status::Pending)
            );
            let expected = if is_silent { vec![] } else { vec![to.as_str()] };
            assert_eq!(
                statuses_after(*from, *to, "OTHER: any")?,
                expected,
                "{from} -> {to}"
            );
        }
    }
    assert!(statuses_after(Status::Held, Status::Held, "HOLD: another note")?.is_empty());
    assert!(
        statuses_after(
            Status::Held,
            Status::Cancelled,
            &ReasonCode::GivenAway.with("any")
        )?
        .is_empty()
    );
    Ok(())
}

fn source(directory: &Path) -> String {
    let text = |path: &Path| match path.to_string_lossy() {
        _ if path.is_dir() => source(path),
        name if name.ends_with(".rs") && !name.ends_with("tests.rs") => {
            std::fs::read_to_string(path)
                .expect("text")
                .split("mod tests {")
                .take(1)
                .collect()
        }
        _ => String::new(),
    };
    directory
        .read_dir()
        .expect("a directory")
        .map(|entry| text(&entry.expect("an entry").path()))
        .collect()
}

/// The triggers run only for statements that set `change`.
#[test]
fn no_statement_changes_a_result_without_running_the_triggers() {
    let source = source(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"));
    let source = source.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut checked = 0;
    for rest in source.split(" inbox SET").skip(1) {
        let statement = rest.split('"').next().unwrap_or_default();
        let (assignments, condition) = statement.rsplit_once(" WHERE ").unwrap_or((statement, ""));
        let sets = |start: &str| {
            assignments
                .split(',')
                .any(|one| one.trim_start().starts_with(start))
        };
        let is_claim = sets("status = 'SENDING'");
        let is_retry = sets("status = 'PENDING'") && condition.contains("status = 'SENDING'");
        if (sets("status =") && !is_claim && !is_retry)
            || (sets("delivery =") && !sets("delivery = NULL"))
        {
            assert!(
                sets("change ="),
                "this UPDATE must set `change`, or its event is lost:{statement}"
            );
            checked += 1;
        }
    }
    assert!(checked >= 3, "the statements were not found");
}
