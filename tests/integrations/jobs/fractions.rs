//! Keys from times that have a fraction, which SQLite prints with more digits since 3.53.

use rusqlite::Connection;

use super::shop::{Shop, excerpt, job_file, upgrade_note};
use crate::support::programs;

/// A time, and its text in SQLite 3.40.
const TIME: (&str, &str) = ("1799030599.4787252", "1799030599.47873");

/// The text of an expression in the SQLite that is compiled in, which is later than 3.53.
fn newer_text(expression: &str, time: &str) -> String {
    let sql = format!("SELECT '' || {expression} FROM (SELECT {time} AS ordered_at)");
    let database = Connection::open_in_memory().unwrap();
    database.query_row(&sql, [], |row| row.get(0)).unwrap()
}

#[test]
fn the_upgrade_notes_expressions_keep_the_text_of_an_older_sqlite() {
    assert_ne!(newer_text("ordered_at", TIME.0), TIME.1);
    assert_eq!(newer_text(upgrade_note("printf("), TIME.0), TIME.1);

    let for_any_type = upgrade_note("CASE typeof");
    assert_eq!(newer_text(for_any_type, TIME.0), TIME.1);
    assert_eq!(newer_text(for_any_type, "1799030599"), "1799030599");
}

#[test]
#[ignore = "needs sqlite3"]
fn a_new_jobs_key_is_the_same_in_any_sqlite() {
    let shop = Shop::new(&programs::find("sqlite3"));
    let path = shop.world.path("shop.db").display().to_string();
    let database = Connection::open(&path).unwrap();
    database.execute_batch(super::SCHEMA).unwrap();
    let to_seconds = format!(
        "UPDATE orders SET ordered_at = {}, shipped_at = unixepoch(shipped_at)",
        TIME.0
    );
    database.execute_batch(&to_seconds).unwrap();

    let time = excerpt("SQLite", "since 1970, put `", "`");
    let period = excerpt("SQLite", "select `", "`");
    let file = job_file("SQLite")
        .replace("/srv/shop/shop.db", &path)
        .replace("strftime('%s', ordered_at)", time)
        .replace("shipped_at > datetime('now', '-3 days')", period);
    shop.world.write("jobs/shipped.sql", &file);
    shop.sends_the_first_order_once();

    assert_eq!(newer_text(time, TIME.0), "1799030599");
    assert_eq!(
        shop.world.rows("inbox", "SELECT dedup_key FROM inbox"),
        "SHIPPED:1:1799030599"
    );
}
