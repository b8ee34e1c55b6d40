//! Random histories fork at random, and their copies are merged in every order.

use std::collections::BTreeMap;
use std::path::PathBuf;

use fastrand::Rng;

use super::*;
use crate::model::content::{MessageType, Rendered};
use crate::model::message::{Class, Message};
use crate::store::db;
use crate::store::inbox::record::removal::Removal;
use crate::store::inbox::{Arrival, By, Did, InitialStatus, Move, OWN, Record, records};

const KEYS: usize = 8;
const UNTRUSTED: Trust = Trust {
    is_confirmed: false,
    is_same_agent: false,
    continues_backup: false,
    is_same_move: false,
};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Fate {
    /// `release --restored` would send it.
    Sendable,
    Held,
    Ended,
}

struct Files {
    folder: tempfile::TempDir,
    count: std::cell::Cell<u32>,
}

impl Files {
    fn copy(&self, inbox: &Inbox) -> PathBuf {
        let path = self
            .folder
            .path()
            .join(self.count.replace(self.count.get() + 1).to_string());
        inbox
            .connection
            .execute("VACUUM main INTO ?1", [path.to_string_lossy()])
            .expect("copied");
        path
    }

    fn fork(&self, inbox: &Inbox) -> Inbox {
        open(&self.copy(inbox))
    }

    /// As `restore` does: `ours` is the backup.
    fn merge(&self, ours: &Inbox, theirs: &Inbox) -> Inbox {
        let mut merged = self.fork(ours);
        merged
            .attach_for_merge(&self.copy(theirs), Path::new(":memory:"))
            .expect("attached");
        let turn = merged.begin(1, "").expect("begins");
        turn.merge_messages(UNTRUSTED, "none")
            .and_then(|_| turn.commit())
            .expect("merged");
        merged
    }
}

fn open(path: &Path) -> Inbox {
    let connection = rusqlite::Connection::open(path).expect("opens");
    connection
        .execute_batch("PRAGMA synchronous = OFF")
        .expect("set");
    Inbox::new(path, connection).expect("opens")
}

fn all(inbox: &rusqlite::Connection) -> Vec<Record> {
    records(inbox, &Vec::from_iter(1..=KEYS as i64)).expect("read")
}

/// With the text and time of each message that would be sent.
fn fates(inbox: &Inbox) -> BTreeMap<String, (Fate, Option<(String, i64)>)> {
    let fate = |record: Record| {
        let is_free = record.holds().without(ReasonCode::Adopted).is_empty();
        let Message {
            dedup_key,
            payload,
            not_before_ms,
            ..
        } = record.message;
        match record.status.is_waiting() {
            true if is_free => (dedup_key, (Fate::Sendable, Some((payload, not_before_ms)))),
            true => (dedup_key, (Fate::Held, None)),
            false => (dedup_key, (Fate::Ended, None)),
        }
    };
    all(&inbox.connection).into_iter().map(fate).collect()
}

/// The clock is random too.
fn change_something(inbox: &mut Inbox, dice: &mut Rng) {
    let turn = inbox.begin(dice.i64(1..1_000), "").expect("begins");
    let record = all(&turn).swap_remove(dice.usize(..KEYS));
    let by = By::new("test", Did::Hold, None);
    let Message {
        dedup_key: key,
        message_id,
        ..
    } = &record.message;
    let id = record.id;
    let from = record.status;
    let change = |to, reason: Option<&str>| {
        let reason = reason.map(str::to_owned);
        turn.change(
            &Move {
                id,
                message_id: message_id.clone(),
                from,
                to,
                reason,
                at_once: false,
                destination: None,
            },
            &by,
        )
        .map(drop)
    };
    let may_change = from.is_waiting() || record.may_return();
    match dice.u8(..16) {
        0..4 if may_change => turn.remove_row(key, Removal::Unknown, &by).map(drop),
        4..9 if may_change => {
            let new = Message {
                payload: dice.u32(..).to_string(),
                not_before_ms: dice.i64(1 << 42..1 << 43),
                ..record.message.clone()
            };
            let rendered = Rendered {
                payload: None,
                class: Class::Transactional,
                message_type: MessageType::Sms,
            };
            turn.update_row(&new, &rendered, &by).map(drop)
        }
        9 | 10 if from == Status::Pending => change(Status::Held, Some("HOLD: wait")),
        9..12 if from == Status::Held => change(Status::Pending, None),
        12 => turn.hold_for_restore(id, true),
        13 => turn
            .cancel(&record, Some("CANCEL: no"), &by.doing(Did::Cancel))
            .map(drop),
        14 => turn.erase(id, &by).map(drop),
        15 if from == Status::Pending => turn.move_on(id, from, Status::Sent, None).map(drop),
        _ => Ok(()),
    }
    .and_then(|()| turn.commit())
    .expect("changed");
}

#[test]
fn merging_in_any_order_or_again_leaves_the_same_keys_sendable_held_and_ended() {
    let mut seen = std::collections::BTreeSet::new();
    let rounds = if std::env::var_os("ONCEWARD_FULL_SIZE").is_some() {
        100
    } else {
        4
    };
    for seed in 0..rounds {
        let mut dice = Rng::with_seed(seed);
        let files = Files {
            folder: tempfile::tempdir().expect("a folder"),
            count: 0.into(),
        };
        let path = files.folder.path().join("first");
        drop(db::create(&path, db::schema("inbox")).expect("made"));
        let mut copies = vec![open(&path)];
        let turn = copies[0].begin(1, "").expect("begins");
        for key in 0..KEYS {
            let message = Message::for_tests(&format!("batch:week:{key}"));
            turn.ingest(
                OWN,
                &Arrival {
                    message,
                    initial: InitialStatus::Wait,
                },
                None,
            )
            .expect("ingested");
        }
        turn.commit().expect("committed");
        // Each copy continues an earlier one, or a merge of two.
        for _ in 0..4 {
            let [one, other] = [(); 2].map(|()| &copies[dice.usize(..copies.len())]);
            let mut next = if dice.u8(..4) == 0 {
                files.fork(&files.merge(one, other))
            } else {
                files.fork(one)
            };
            (0..KEYS).for_each(|_| change_something(&mut next, &mut dice));
            copies.push(next);
        }

        let [.., a, b, c] = &copies[..] else {
            unreachable!()
        };
        let whole = files.merge(&files.merge(a, b), c);
        let expected = fates(&whole);
        for (x, y, z) in [(a, c, b), (b, a, c), (c, b, a)] {
            assert_eq!(
                fates(&files.merge(&files.merge(x, y), z)),
                expected,
                "seed {seed}"
            );
            assert_eq!(
                fates(&files.merge(x, &files.merge(y, z))),
                expected,
                "seed {seed}"
            );
            assert_eq!(
                fates(&files.merge(x, &whole)),
                expected,
                "seed {seed}, again"
            );
        }
        for record in [a, b, c].into_iter().flat_map(|copy| all(&copy.connection)) {
            let is_over = record.status.is_finished() && !record.may_return();
            assert!(
                !is_over || expected[&record.message.dedup_key].0 == Fate::Ended,
                "seed {seed}"
            );
        }
        seen.extend(expected.into_values().map(|(fate, _)| fate));
    }
    assert_eq!(
        Vec::from_iter(seen),
        [Fate::Sendable, Fate::Held, Fate::Ended]
    );
}

#[test]
fn a_sent_message_keeps_the_vendors_id_that_only_its_older_copy_has() {
    let files = Files {
        folder: tempfile::tempdir().expect("a folder"),
        count: 0.into(),
    };
    let path = files.folder.path().join("first");
    drop(db::create(&path, db::schema("inbox")).expect("made"));
    let mut older = open(&path);
    let turn = older.begin(1, "").expect("begins");
    let arrival = Arrival {
        message: Message::for_tests("a"),
        initial: InitialStatus::Wait,
    };
    turn.ingest(OWN, &arrival, None).expect("ingested");
    turn.execute("UPDATE inbox SET status = 'SENT', vendor_ref = 'V1'", [])
        .expect("sent");
    turn.commit().expect("committed");
    let newer = files.fork(&older);
    newer
        .connection
        .execute("UPDATE inbox SET vendor_ref = NULL, updated_at_ms = 2", [])
        .expect("changed");
    for merged in [files.merge(&older, &newer), files.merge(&newer, &older)] {
        assert_eq!(all(&merged.connection)[0].vendor_ref.as_deref(), Some("V1"));
    }
    newer
        .connection
        .execute("UPDATE inbox SET destination = 'other'", [])
        .expect("changed");
    for merged in [files.merge(&older, &newer), files.merge(&newer, &older)] {
        assert_eq!(
            all(&merged.connection)[0].vendor_ref,
            None,
            "another vendor may use that id too"
        );
    }
}
