use rusqlite::StatementStatus;

use super::*;
use crate::store::db;

#[test]
fn the_log_is_read_again_after_a_commit_and_only_then() -> rusqlite::Result<()> {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("outbox.db");
    let schema = [db::schema("outbox"), db::schema("opt-outs")].concat();
    let outbox = db::create(&path, &schema).expect("created");
    let mut reader = HeadReader::open(&path).expect("opens");
    let reads_of_log = |reader: &HeadReader| {
        let snapshot = reader.connection.prepare_cached(BEGIN_SNAPSHOT);
        snapshot.expect("valid").get_status(StatementStatus::Run)
    };

    let before = reader.read()?;
    assert_eq!(reader.read()?, before);
    assert_eq!(reads_of_log(&reader), 1);

    outbox.execute("INSERT INTO suppress (recipient) VALUES ('a')", [])?;
    assert_ne!(reader.read()?, before);
    assert_eq!(reads_of_log(&reader), 2);
    Ok(())
}
