//! Names in double quotes, which sqlite3 before 3.41 reads as strings if no column has them, and
//! changes of a query or of sqlite3.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use rusqlite::Connection;

use super::reminders;
use super::shop::Shop;
use crate::support::{programs, wait};

const ORDERS: &str = "CREATE TABLE orders (id INTEGER PRIMARY KEY, phone TEXT, doneAt TEXT);
    INSERT INTO orders VALUES (1, '010-2000-0001', datetime()), (2, '010-2000-0002', '2019-05-01'), (3, '010-2000-0003', NULL)";
const READY: &str = r#"
    SELECT json_object('dedup_key', 'READY:' || "id", 'kind', 'READY', 'recipient', "phone", 'payload', json_object('text', 'Ready'))
      FROM "orders" WHERE "doneAt" > datetime('now', '-3 days');"#;
const RENAME: &str = "ALTER TABLE orders RENAME doneAt TO readyAt";
const REFUSAL: &str = "single quotes";

/// A shop whose sqlite3 allows strings in double quotes by default, whatever its version.
fn shop() -> (Shop, Connection) {
    let shop = Shop::new("/bin/true".as_ref());
    install_client(&shop, "");

    let database = Connection::open(shop.world.path("shop.db")).unwrap();
    database.execute_batch(ORDERS).unwrap();
    (shop, database)
}

fn install_client(shop: &Shop, first_line: &str) {
    let script = format!(
        "#!/bin/sh\n{first_line}\nexec {} -cmd '.output /dev/null' -cmd '.dbconfig dqs_dml on' -cmd .output \"$@\"",
        programs::find("sqlite3").display()
    );
    shop.world.write("bin/sqlite3", &script);
    std::fs::set_permissions(
        shop.world.path("bin/sqlite3"),
        Permissions::from_mode(0o755),
    )
    .unwrap();
}

fn login(shop: &Shop) -> String {
    let path = shop.world.path("shop.db");
    format!("type = 'sqlite'\ndatabase = '{}'", path.display())
}

fn write_job(shop: &Shop, query: &str) {
    let file = format!("/*\n{}\ntime_zone = 'UTC'\n*/{query}", login(shop));
    shop.world.write("jobs/ready.sql", &file);
}

fn status(shop: &Shop) -> String {
    shop.world.command(&["status", "--json"]).out
}

#[test]
#[ignore = "needs sqlite3"]
fn a_renamed_column_fails_the_run() {
    let (mut shop, database) = shop();
    write_job(&shop, READY);
    assert!(!shop.job(0, &["ready"]).contains("Warning"));
    shop.world.exits(0, &["release", "--job", "ready"]);
    wait("it is sent", || shop.world.count("SENT") == 1);

    // The job's record survives a restore.
    let backup = shop.world.path("backup").display().to_string();
    shop.world.exits(0, &["backup", &backup]);
    shop.agent.stop();
    shop.world.exits(0, &["restore", &backup]);
    shop.agent = shop.world.start();
    shop.world.exits(0, &["adopt"]);

    database.execute_batch(RENAME).unwrap();
    for arguments in [&["ready"][..], &["ready", "--dry-run"], &["ready"]] {
        let said = shop.job(1, arguments);
        assert!(said.contains("doneAt") && said.contains(REFUSAL), "{said}");
    }
    shop.alerts("Job \"ready\" failed: the query names an unknown column");
    assert_eq!(shop.world.rows("inbox", "SELECT count(*) FROM inbox"), "1");

    shop.world.exits(0, &["source", "remove", "--job", "ready"]);
    assert!(shop.job(1, &["ready"]).contains(REFUSAL));
    assert_eq!(shop.texts(), ["Ready"]);
}

#[test]
#[ignore = "needs sqlite3"]
fn a_text_in_double_quotes_fails_even_the_first_run() {
    let (shop, _database) = shop();
    write_job(&shop, &READY.replace("'Ready'", r#""Ready""#));
    assert!(shop.job(1, &["ready"]).contains(REFUSAL));

    write_job(&shop, READY);
    assert!(shop.job(0, &["ready"]).contains("1 new"));
}

#[test]
#[ignore = "needs sqlite3"]
fn a_view_may_have_a_text_in_double_quotes_if_the_query_has_none() {
    let (shop, database) = shop();
    let view = r#"CREATE VIEW wanted AS SELECT * FROM orders WHERE phone <> "N""#;
    database.execute_batch(view).unwrap();
    let query = READY.replace("orders", "wanted");

    write_job(&shop, &query);
    assert!(shop.job(1, &["ready"]).contains("If a view has"));

    write_job(&shop, &query.replace('"', ""));
    assert!(shop.job(0, &["ready"]).contains("1 new"));
}

/// A shop whose job has sent order 1.
fn established() -> (Shop, Connection) {
    let (shop, database) = shop();
    write_job(&shop, READY);
    shop.job(0, &["ready"]);
    shop.world.exits(0, &["release", "--job", "ready"]);
    wait("it is sent", || shop.world.count("SENT") == 1);
    (shop, database)
}

fn finish_order(shop: &Shop, database: &Connection, id: u32) -> String {
    let sql = format!("UPDATE orders SET doneAt = datetime() WHERE id = {id}");
    database.execute_batch(&sql).unwrap();
    shop.job(0, &["ready"])
}

#[test]
#[ignore = "needs sqlite3"]
fn the_first_success_after_an_edit_holds_its_new_messages() {
    let (shop, database) = established();
    let stored = "SELECT value FROM meta WHERE key = 'setup of job ready'";
    let before = shop.world.rows("inbox", stored);
    write_job(&shop, "SELECT missing FROM orders");
    shop.job(1, &["ready"]);
    let without_number = READY
        .replace("READY:", "DONE:")
        .replace(r#""phone""#, "NULL");
    write_job(&shop, &without_number);
    assert!(shop.job(0, &["ready"]).contains("1 rejected"));
    assert_eq!(shop.world.rows("inbox", stored), before);

    write_job(&shop, &READY.replace("READY:", "DONE:"));
    let preview = shop.job(0, &["ready", "--dry-run"]);
    assert!(preview.contains("on hold"), "{preview}");
    assert!(shop.job(0, &["ready"]).contains("1 message is HELD"));

    finish_order(&shop, &database, 2);
    wait("the next order is sent", || shop.world.count("SENT") == 2);
    shop.world.exits(0, &["cancel", "--job", "ready"]);
    assert_eq!(shop.messages("CANCELLED"), "0001|Ready");
}

#[test]
#[ignore = "needs sqlite3"]
fn an_edit_without_new_messages_and_an_upgrade_hold_nothing() {
    let (mut shop, database) = established();
    write_job(&shop, &READY.replace("-3 days", "-4 days"));
    shop.job(0, &["ready"]);
    assert!(!finish_order(&shop, &database, 2).contains("HELD"));
    wait("it is sent", || shop.world.count("SENT") == 2);

    // As 0.15.1 has left it.
    shop.agent.stop();
    let forget = "DELETE FROM meta WHERE key = 'setup of job ready'";
    assert_eq!(shop.world.open("inbox").execute(forget, []), Ok(1));
    shop.agent = shop.world.start();
    assert!(!finish_order(&shop, &database, 3).contains("HELD"));
    wait("it is sent", || shop.world.count("SENT") == 3);
}

#[test]
#[ignore = "needs sqlite3"]
fn a_sqlite3_that_prints_fractions_differently_holds_one_run() {
    let (shop, database) = established();
    install_client(
        &shop,
        r#"case "$*" in *1799030599*) echo 1799030599.479; exit; esac"#,
    );

    assert!(finish_order(&shop, &database, 2).contains("1 message is HELD"));
    assert!(!finish_order(&shop, &database, 3).contains("HELD"));
}

#[test]
fn a_no_break_space_in_the_file_is_named() {
    let shop = Shop::new("/bin/true".as_ref());
    let file = "/*\ntype =\u{a0}'sqlite'\n*/ SELECT 1";
    shop.world.write("jobs/ready.sql", file);

    let said = shop.job(78, &["ready", "--dry-run"]);
    assert!(said.contains("line 2") && said.contains("U+00A0"), "{said}");
}

#[test]
#[ignore = "needs sqlite3"]
fn a_renamed_column_cancels_no_reminder() {
    let (shop, database) = shop();
    let query = r#"SELECT 'Ann' AS Name, phone AS Phone, '2100-01-09 10:00' AS Time FROM orders WHERE "doneAt" IS NULL"#;
    shop.world
        .write("jobs/ready.sql", &reminders(&login(&shop), query));
    shop.job(0, &["ready"]);

    database.execute_batch(RENAME).unwrap();
    assert!(shop.job(1, &["ready"]).contains(REFUSAL));
    assert_eq!(
        shop.messages("PENDING"),
        "0003|Ann, see you at 2100-01-09 10:00."
    );
}

#[test]
#[ignore = "needs sqlite3"]
fn a_client_without_strict_quoting_runs_only_queries_without_double_quotes() {
    let (shop, _database) = shop();
    let as_before_3_29 =
        r#"case "$*" in *dqs_dml*) echo 'Error: unknown dbconfig "dqs_dml"' >&2; esac"#;
    install_client(&shop, as_before_3_29);

    write_job(&shop, &READY.replace('"', ""));
    assert!(shop.job(0, &["ready"]).contains("1 new"));
    assert!(!status(&shop).contains("ERROR_OUTPUT"));

    write_job(&shop, READY);
    assert!(shop.job(1, &["ready"]).contains(REFUSAL));
}
