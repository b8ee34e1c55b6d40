//! `on_conflict = "keep_first"`, for an outbox and a followed table that the client crate writes.

use std::cell::Cell;
use std::time::{Duration, SystemTime};

use onceward_client::{Log, Message, Outbox};
use rusqlite::{Connection, Transaction, TransactionBehavior};
use serde_json::json;

use crate::support::{SOON, World, side_by_side, wait};

const PHONE: &str = "01000000001";

fn keeping_first() -> World {
    let world = World::with(r#"body = '{"to": {{ recipient }}, "won": {{ payload.won }}}'"#);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let route = "[[route]]\nkind = 'GRADE*'\ndestination = 'gateway'\non_conflict = 'keep_first'\n[[route]]";
    world.write("onceward.toml", &settings.replace("[[route]]", route));
    world
}

fn grade(key: &str, won: u32) -> Message {
    Message::new(key, "GRADE", PHONE, json!({"won": won}))
}

struct Job {
    world: World,
    file: Connection,
    is_followed: bool,
    runs: Cell<u32>,
}

impl Job {
    fn new(is_followed: bool) -> Self {
        let world = keeping_first();
        let path = world.path("shop.db").display().to_string();
        let mut file = Connection::open(&path).unwrap();
        file.busy_timeout(SOON).unwrap();
        if is_followed {
            (0..2).for_each(|_| Log::install(&file).unwrap());
            world.exits(0, &["source", "add", "shop", &path, "--follow"]);
        } else {
            Outbox::install(&mut file).unwrap();
            world.exits(0, &["source", "add", "shop", &path]);
        }
        Self {
            world,
            file,
            is_followed,
            runs: Cell::new(0),
        }
    }

    fn begin(&self) -> Transaction<'_> {
        Transaction::new_unchecked(&self.file, TransactionBehavior::Immediate).unwrap()
    }

    /// Returns the statuses of all messages, once the agent has dealt with these.
    fn run(&self, messages: &[Message]) -> String {
        self.runs.update(|runs| runs + 1);
        let end = Message::new(
            format!("end {}", self.runs.get()),
            "END",
            "01000000009",
            json!({"won": 0}),
        );
        let tx = self.begin();
        for message in messages.iter().chain([&end]) {
            match self.is_followed {
                true => Log::enqueue(&tx, message).unwrap(),
                false => drop(Outbox::enqueue(&tx, message).unwrap()),
            }
        }
        tx.commit().unwrap();

        let file = if self.is_followed {
            "state/mirrors/shop.mirror.db"
        } else {
            "shop.db"
        };
        let outbox = Connection::open(self.world.path(file)).unwrap();
        outbox.busy_timeout(SOON).unwrap();
        let is_done = "SELECT 1 FROM outbox WHERE dedup_key = ?1 AND status = 'SENT' AND NOT EXISTS (SELECT 1 FROM outbox_conflict)";
        wait("the run is ingested", || {
            outbox
                .prepare(is_done)
                .unwrap()
                .exists([&end.dedup_key])
                .unwrap()
        });
        wait("nothing is in flight", || self.world.count("SENDING") == 0);
        self.world
            .rows(
                "inbox",
                "SELECT status FROM inbox WHERE kind <> 'END' ORDER BY status",
            )
            .replace('\n', " ")
    }
}

#[test]
fn a_recomputed_text_is_a_repeat_also_after_a_wipe() {
    side_by_side([false, true], |is_followed| {
        let job = Job::new(is_followed);
        let _agent = job.world.start();
        assert_eq!(job.run(&[grade("a", 1), grade("a", 2)]), "SENT");
        assert_eq!(
            job.run(&[Message {
                recipient: "010-0000-0001".into(),
                ..grade("a", 3)
            }]),
            "SENT"
        );
        assert_eq!(
            job.world
                .rows("inbox", "SELECT payload FROM inbox WHERE dedup_key = 'a'"),
            r#"{"won":1}"#
        );

        job.world.exits(0, &["erase", "--to", PHONE, "--yes"]);
        assert_eq!(job.run(&[grade("a", 4)]), "SENT");
        assert_eq!(
            job.run(&[Message {
                kind: "GRADE_2".into(),
                ..grade("a", 5)
            }]),
            "HELD SENT"
        );
    });
}

#[test]
fn another_recipient_a_correction_and_other_routes_are_held() {
    side_by_side([false, true], |is_followed| {
        let job = Job::new(is_followed);
        let _agent = job.world.start();
        let order = |won| Message {
            kind: "ORDER".into(),
            ..grade("order", won)
        };
        job.world.faults(&["recipient=0400,status=400"]);
        let failed = |won| Message {
            recipient: "01000000400".into(),
            ..grade("failed", won)
        };
        let parked = Message {
            payload: json!({}),
            ..grade("parked", 0)
        };
        assert_eq!(
            job.run(&[grade("sent", 1), parked, failed(1), order(1)]),
            "FAILED PARKED SENT SENT"
        );

        let moved = Message {
            recipient: "01000000002".into(),
            ..grade("sent", 1)
        };
        let again = [moved, grade("parked", 2), failed(2), order(2)];
        assert_eq!(
            job.run(&again),
            "FAILED HELD HELD HELD HELD PARKED SENT SENT"
        );
    });
}

#[test]
fn enqueue_reports_a_repeat() {
    let world = keeping_first();
    for (won, result) in [(1, "new"), (2, "same")] {
        let payload = json!({"won": won}).to_string();
        let said = world.exits(
            0,
            &[
                "enqueue",
                "--key",
                "a",
                "--kind",
                "GRADE",
                "--to",
                PHONE,
                "--payload",
                &payload,
                "--json",
            ],
        );
        assert!(said.contains(&format!("\"{result}\"")), "{said}");
    }
    let _agent = world.start();
    wait("it is ingested", || {
        world.ask("outbox", "SELECT count(*) FROM outbox_conflict") == Some(0)
    });
    assert_eq!(world.ask("inbox", "SELECT count(*) FROM inbox"), Some(1));
    assert_eq!(
        world.rows(
            "outbox",
            "SELECT key FROM outbox_meta WHERE key GLOB 'correction:*'"
        ),
        ""
    );
}

#[test]
fn a_correction_survives_a_restore() {
    side_by_side([false, true], |is_followed| {
        let job = Job::new(is_followed);
        let (world, backup) = (&job.world, job.world.path("backup").display().to_string());
        world.exits(0, &["backup", &backup]);
        let agent = world.start();
        job.run(&[Message {
            payload: json!({}),
            ..grade("a", 0)
        }]);
        assert_eq!(job.run(&[grade("a", 1)]), "HELD PARKED");
        agent.stop();

        world.lose_disk();
        world.exits(0, &["restore", &backup]);
        world.exits(0, &["adopt"]);
        let _agent = world.start();
        wait("it is held", || {
            world.rows(
                "inbox",
                "SELECT status FROM inbox WHERE dedup_key GLOB 'a#*'",
            ) == "HELD"
        });
    });
}

#[test]
fn a_released_correction_takes_the_place_of_the_first() {
    let job = Job::new(false);
    let _agent = job.world.start();
    job.world.faults(&["recipient=0001,first=1,status=400"]);
    job.run(&[grade("a", 1)]);
    assert_eq!(job.run(&[grade("a", 2)]), "FAILED HELD");

    job.world.exits(
        0,
        &[
            "release",
            &job.world.rows(
                "inbox",
                "SELECT message_id FROM inbox WHERE status = 'HELD'",
            ),
        ],
    );
    assert_eq!(job.run(&[grade("a", 3), grade("a", 2)]), "FAILED SENT");
}

#[test]
fn the_client_cancels_and_reschedules_in_a_table_without_the_unused_columns() {
    let job = Job::new(true);
    job.file
        .execute_batch(
            "ALTER TABLE onceward_log DROP priority; ALTER TABLE onceward_log DROP class",
        )
        .unwrap();
    let _agent = job.world.start();
    let now = SystemTime::UNIX_EPOCH + Duration::from_millis(job.world.now_ms() as u64);
    let later = |key| Message {
        not_before: Some(now + Duration::from_secs(3_600)),
        ..grade(key, 1)
    };
    assert_eq!(job.run(&[later("a"), later("b")]), "PENDING PENDING");

    let tx = job.begin();
    Log::cancel(&tx, "a").unwrap();
    Log::reschedule(&tx, "b", now).unwrap();
    tx.commit().unwrap();
    let statuses = "SELECT status FROM inbox WHERE kind <> 'END' ORDER BY dedup_key";
    wait("both are applied", || {
        job.world.rows("inbox", statuses) == "CANCELLED\nSENT"
    });
}
