//! What every outbox promises its relay, as cases that run over each kind.

use onceward::internal::db;
use onceward::internal::inbox::{InitialStatus, StatusChange};
use onceward::internal::model::MessageId;
use onceward::internal::model::Status;
use onceward::internal::outbox::Waker;
use onceward::internal::outbox::{self, SqliteOutbox};
use onceward::internal::outbox::{OWN, Outbox, Place, Row, Source, Taken, Wanted};

use crate::outbox;
use crate::postgres::Server;
use crate::support::rows_as_text;

/// An outbox, as its relay and as a program see it.
struct Bench {
    outbox: Box<dyn Outbox>,
    /// Runs SQL on the table `outbox`, and returns the first column of the first row.
    sql: Box<dyn Fn(&str) -> String>,
}

/// A promise, and how it is tried.
type Case = (&'static str, fn(&mut Bench));

const CASES: &[Case] = &[
    (
        "a row is claimed once, and comes again until it is marked",
        |bench| {
            bench.insert("a", "{}");
            let first = bench.claim();
            assert_eq!((first.len(), bench.status("a").as_str()), (1, "PUBLISHING"));
            let again = bench.claim();
            assert_eq!(again.len(), 1, "nobody has marked it");
            bench.exchange(&[taken(&again[0])], &[], 10);
            assert_eq!(bench.status("a"), "PUBLISHED");
            assert!(bench.claim().is_empty());
        },
    ),
    (
        "a changed status reaches its row, and only the row of its message",
        |bench| {
            bench.insert("a", "{}");
            let row = bench.claim().remove(0);
            let id = &row.message.message_id;
            bench.exchange(
                &[taken(&row)],
                &[change(5, "a", "ow-another", Status::Cancelled)],
                0,
            );
            assert_eq!(bench.status("a"), "PUBLISHED");
            bench.exchange(&[], &[change(7, "a", id.as_str(), Status::Sent)], 0);
            assert_eq!(bench.status("a"), "SENT");
            assert_eq!(bench.outbox.look().expect("looked").last_change, 7);
        },
    ),
    (
        "the same event adds nothing, another one under its key is kept for a person",
        |bench| {
            bench.insert("a", "{}");
            bench.insert("a", "{}");
            bench.insert("a", r#"{"other": 1}"#);
            bench.insert("a", r#"{"other": 1}"#);
            let rows = bench.claim();
            let held = |row: &&Row| {
                matches!(row.place, Place::Conflict(_))
                    || matches!(row.initial, Some(InitialStatus::Hold(_)))
            };
            assert_eq!((rows.len(), rows.iter().filter(held).count()), (2, 1));
        },
    ),
    (
        "no more rows come than are wanted, and none if none are",
        |bench| {
            (0..5).for_each(|number| bench.insert(&number.to_string(), "{}"));
            assert!(bench.exchange(&[], &[], 0).is_empty());
            assert_eq!(bench.exchange(&[], &[], 3).len(), 3);
        },
    ),
    (
        "rows that ended long ago are deleted, others stay",
        |bench| {
            // Behind very many that cannot be deleted.
            (bench.sql)(
            "INSERT INTO outbox (dedup_key, kind, recipient, payload)
             WITH RECURSIVE row (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM row WHERE n < 10000) SELECT n || '', 'K', '1', '{}' FROM row",
        );
            (bench.sql)("UPDATE outbox SET status = 'ERROR'");
            for (key, status) in [
                ("a", Some(Status::Sent)),
                ("b", Some(Status::Error)),
                ("c", None),
            ] {
                bench.insert(key, "{}");
                let row = bench.claim().remove(0);
                let change =
                    status.map(|status| change(9, key, row.message.message_id.as_str(), status));
                bench.exchange(&[taken(&row)], &change.into_iter().collect::<Vec<_>>(), 0);
            }
            for (before_ms, left) in [(1, "10003"), (i64::MAX, "10002")] {
                while bench
                    .outbox
                    .delete_old(before_ms, &|_| false)
                    .expect("looked")
                {}
                assert_eq!((bench.sql)("SELECT count(*) FROM outbox"), left);
            }
        },
    ),
];

impl Bench {
    fn insert(&self, key: &str, payload: &str) {
        (self.sql)(&format!(
            "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('{key}', 'K', '1', '{payload}')
             ON CONFLICT (dedup_key) DO NOTHING"
        ));
    }

    fn status(&self, key: &str) -> String {
        (self.sql)(&format!(
            "SELECT status FROM outbox WHERE dedup_key = '{key}'"
        ))
    }

    fn claim(&mut self) -> Vec<Row> {
        self.exchange(&[], &[], 10)
    }

    fn exchange(&mut self, taken: &[Taken], changes: &[StatusChange], most: u32) -> Vec<Row> {
        let wanted = Wanted {
            most,
            advertising: true,
            ..Wanted::default()
        };
        self.outbox
            .exchange(taken, changes, &wanted)
            .expect("exchanged")
    }
}

fn taken(row: &Row) -> Taken {
    Taken {
        place: row.place,
        message_id: row.message.message_id.clone(),
    }
}

fn change(change: i64, key: &str, id: &str, status: Status) -> StatusChange {
    let message_id = MessageId::new(id);
    StatusChange {
        change,
        dedup_key: key.into(),
        message_id,
        status,
        reason: None,
        at_ms: 5,
        fingerprint: None,
    }
}

#[test]
fn an_outbox_in_a_file_keeps_its_promises() {
    for (case, run) in CASES {
        println!("{case}");
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("outbox.db");
        let made = db::create(&path, db::schema("outbox")).expect("made");
        outbox::bind(&made, OWN, "agent").expect("bound");
        let source = Source {
            name: OWN.into(),
            path,
        };
        let outbox = SqliteOutbox::new(source, "agent", Waker::new().expect("a waker"));
        let sql = move |sql: &str| rows_as_text(&made, sql).expect(sql);
        run(&mut Bench {
            outbox: Box::new(outbox),
            sql: Box::new(sql),
        });
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_shared_outbox_keeps_its_promises() {
    let server = std::rc::Rc::new(Server::start());
    for (case, run) in CASES {
        println!("{case}");
        let mut outbox = outbox(&server, case);
        assert!(
            outbox
                .look()
                .expect("looked")
                .permission
                .is_some_and(|permission| permission.until.is_none()),
            "nobody knows it yet"
        );
        outbox
            .compare(&["boot/1".into()], &[], 0, true)
            .expect("compared");
        let of_case = server.clone();
        let sql = move |sql: &str| {
            of_case.sql(
                &sql.replace(" outbox ", " onceward.outbox ")
                    .replace("FROM outbox", "FROM onceward.outbox"),
            )
        };
        run(&mut Bench {
            outbox: Box::new(outbox),
            sql: Box::new(sql),
        });
        server.sql("UPDATE onceward.outbox SET status = 'SENT'");
        server
            .sql("DELETE FROM onceward.outbox; DELETE FROM onceward.outbox_key; DELETE FROM onceward.agent");
    }
}
