use super::*;
use crate::store::tests::{TestOutbox, run, select};

type Work = fn(&Connection) -> rusqlite::Result<()>;

const STORED: &str = "SELECT x FROM t";

fn open() -> (TestOutbox, Writer) {
    let outbox = TestOutbox::new();
    run(&outbox.file, "CREATE TABLE t (x UNIQUE)");
    let writer = Writer::of_agent(&outbox.path);
    (outbox, writer)
}

fn insert(tx: &Connection, number: i64) -> rusqlite::Result<()> {
    tx.execute("INSERT INTO t VALUES (?1)", [number]).map(drop)
}

/// Queues the writes in order before any of them leads, and says how each has ended.
fn together(writer: &Writer, rows: usize, works: &[Work]) -> Vec<&'static str> {
    writer.state().has_leader = true;

    std::thread::scope(|scope| {
        let mut requests = Vec::new();
        for &work in works {
            requests.push(scope.spawn(move || writer.write(rows, work)));
            while writer.state().queue.len() < requests.len() {
                std::thread::yield_now();
            }
        }
        writer.state().has_leader = false;
        writer.leader_left.notify_all();

        Vec::from_iter(requests.into_iter().map(|request| match request.join() {
            Ok(Ok(())) => "stored",
            Ok(Err(_)) => "failed",
            Err(_) => "panicked",
        }))
    })
}

#[test]
fn an_error_or_a_panic_undoes_only_its_own_write() {
    let (outbox, writer) = open();
    let works: [Work; _] = [
        |tx| insert(tx, 1),
        |tx| insert(tx, 2).and_then(|()| insert(tx, 1)),
        |tx| insert(tx, 3).map(|()| panic!("a bug")),
        |tx| insert(tx, 4),
    ];

    assert_eq!(
        together(&writer, 1, &works),
        ["stored", "failed", "panicked", "stored"]
    );
    assert_eq!(select(&outbox.file, STORED), "1, 4");
}

#[test]
fn a_failed_transaction_fails_its_whole_group_and_no_other() {
    let failures: [Work; _] = [
        |_| Err(db::simulated_disk_full()),
        |tx| tx.execute_batch("INSERT OR ROLLBACK INTO t VALUES (1)"),
    ];
    for failure in failures {
        let (outbox, writer) = open();
        let works: [Work; _] = [
            |tx| insert(tx, 1),
            failure,
            |tx| insert(tx, 2),
            |tx| insert(tx, 3),
        ];

        let ends = together(&writer, GROUP_ROWS.div_ceil(3), &works);
        assert_eq!(ends, ["failed", "failed", "failed", "stored"]);
        assert_eq!(select(&outbox.file, STORED), "3");
    }
}

#[test]
fn the_connection_is_kept_until_an_error_or_the_stop() {
    let (_outbox, writer) = open();
    let is_new = || {
        writer
            .write(1, |tx| tx.execute_batch("CREATE TEMP TABLE mark (x)"))
            .is_ok()
    };
    assert_eq!([is_new(), is_new()], [true, false]);

    together(&writer, 1, &[|_| Err(db::simulated_disk_full())]);
    assert_eq!([is_new(), is_new()], [true, false]);

    writer.close();
    assert_eq!([is_new(), is_new()], [true, true]);
}

#[test]
fn a_file_that_moves_during_the_commit_fails_it() {
    let (outbox, writer) = open();
    let path = outbox.path.clone();

    let result = writer.write(1, move |tx| {
        std::fs::rename(&path, path.with_extension("moved")).unwrap();
        insert(tx, 1)
    });
    assert!(format!("{result:?}").contains("moved or deleted"));
}

#[test]
fn a_file_that_a_later_release_has_migrated_is_not_written() {
    let (outbox, writer) = open();
    writer.write(1, |tx| insert(tx, 1)).unwrap();
    run(
        &outbox.file,
        "UPDATE outbox_meta SET value = 999 WHERE key = 'schema'",
    );

    writer.write(1, |tx| insert(tx, 2)).unwrap_err();
    assert_eq!(select(&outbox.file, STORED), "1");
}
