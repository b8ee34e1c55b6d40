//! Names in double quotes, which sqlite3 before 3.41 reads as strings if no column has them.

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
const REFUSAL: &str = "source remove --job ready";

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
fn a_renamed_column_fails_the_run_until_the_job_is_removed() {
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
    shop.alerts("Job \"ready\" failed: sqlite3 would read an unknown name");
    assert_eq!(shop.world.rows("inbox", "SELECT count(*) FROM inbox"), "1");

    shop.world.exits(0, &["source", "remove", "--job", "ready"]);
    assert!(shop.job(0, &["ready"]).contains("2 messages are HELD"));
    assert_eq!(shop.texts(), ["Ready"]);
}

#[test]
#[ignore = "needs sqlite3"]
fn a_job_that_has_always_needed_double_quotes_continues_with_a_warning() {
    let (shop, _database) = shop();
    // The strict attempt prints the first statement's line before it fails.
    let second = READY
        .replace("READY:", "PAID:")
        .replace("'Ready'", r#""Paid""#);
    write_job(&shop, &format!("{READY}{second}"));

    for (arguments, summary) in [
        (&["ready", "--dry-run"][..], "2 new, 0 already known"),
        (&["ready"], "2 new, 0 already known"),
        (&["ready"], "0 new, 2 already known"),
    ] {
        let said = shop.job(0, arguments);
        assert!(
            said.contains(summary) && said.contains("single quotes"),
            "{said}"
        );
    }
    assert!(status(&shop).contains("LOOSE_QUOTING"));
    assert!(!status(&shop).contains("ERROR_OUTPUT"));

    write_job(&shop, READY);
    shop.job(0, &["ready"]);
    write_job(&shop, &second);
    assert!(shop.job(1, &["ready"]).contains(REFUSAL));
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
fn a_client_without_strict_quoting_gets_the_warning() {
    let (shop, _database) = shop();
    let as_before_3_29 =
        r#"case "$*" in *dqs_dml*) echo 'Error: unknown dbconfig "dqs_dml"' >&2; esac"#;
    install_client(&shop, as_before_3_29);

    write_job(&shop, &READY.replace('"', ""));
    assert!(shop.job(0, &["ready"]).contains("1 new"));
    assert!(!status(&shop).contains("LOOSE_QUOTING"));

    write_job(&shop, READY);
    shop.job(0, &["ready"]);
    assert!(status(&shop).contains("LOOSE_QUOTING"));
    assert!(!status(&shop).contains("ERROR_OUTPUT"));
}
