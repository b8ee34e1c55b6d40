//! The pool of readers, when its file is missing, replaced or left in a transaction.

use std::path::Path;

use onceward::internal::db::DbError;
use onceward::internal::db::Pool;
use rusqlite::Connection;

fn create(path: &Path, value: i64) {
    Connection::open(path)
        .unwrap()
        .execute_batch(&format!("CREATE TABLE t AS SELECT {value} AS value"))
        .unwrap();
}

fn value(reader: &Connection) -> i64 {
    reader
        .query_row("SELECT value FROM t", [], |row| row.get(0))
        .unwrap()
}

fn descriptors(path: &Path) -> usize {
    let path = path.canonicalize().unwrap();
    let open = std::fs::read_dir("/proc/self/fd")
        .unwrap()
        .filter_map(|entry| entry.ok()?.path().read_link().ok());
    open.filter(|target| *target == path).count()
}

#[test]
fn it_opens_on_demand_keeps_four_connections_and_closes_them_when_dropped() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a.db");
    let pool = Pool::new(&path);
    assert!(matches!(pool.get().err(), Some(DbError::Missing(_))));
    create(&path, 1);
    assert_eq!(descriptors(&path), 0);
    for _ in 0..3 {
        assert_eq!((value(&pool.get().unwrap()), descriptors(&path)), (1, 1));
    }
    let readers: Vec<_> = (0..40).map(|_| pool.get().unwrap()).collect();
    assert_eq!(descriptors(&path), 40);
    drop(readers);
    assert_eq!(descriptors(&path), 4);
    drop(pool);
    assert_eq!(descriptors(&path), 0);
}

#[test]
fn it_notices_a_replaced_or_deleted_file() {
    let folder = tempfile::tempdir().unwrap();
    let [path, other] = ["a.db", "b.db"].map(|name| folder.path().join(name));
    create(&path, 1);
    create(&other, 2);
    let pool = Pool::new(&path);
    assert_eq!(value(&pool.get().unwrap()), 1);
    let aside = folder.path().join("aside.db");
    std::fs::rename(&path, &aside).unwrap();
    std::fs::rename(&other, &path).unwrap();
    assert!(
        pool.get()
            .err()
            .unwrap()
            .to_string()
            .contains("was replaced")
    );
    assert_eq!(
        descriptors(&path),
        0,
        "the new file must not meet the old file's WAL"
    );
    std::fs::rename(&aside, &path).unwrap();
    assert_eq!(
        std::panic::catch_unwind(|| value(&pool.get().unwrap())).unwrap(),
        1
    );
    std::fs::remove_file(&path).unwrap();
    assert!(matches!(pool.get().err(), Some(DbError::Missing(_))));
}

#[test]
fn it_never_keeps_an_open_transaction() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("a.db");
    create(&path, 1);
    let pool = Pool::new(&path);
    pool.get()
        .unwrap()
        .execute_batch("BEGIN; SELECT * FROM t")
        .unwrap();
    assert!(pool.get().unwrap().is_autocommit());
    assert_eq!(descriptors(&path), 1);
}
