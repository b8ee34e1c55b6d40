//! Jobs with `[opt_outs]`.

use std::path::Path;
use std::time::Duration;

use rusqlite::Connection;

use super::mysql::Flavour;
use super::shop::{Shop, account};
use crate::postgres::Server;
use crate::support::{programs, wait};

const EXAMPLE: &str = include_str!("../../../examples/queries/withdrawals.sql");
const MEMBERS: &str = "CREATE TABLE members (id INT, phone VARCHAR(40), sms_consent CHAR(1));
    INSERT INTO members VALUES (1, '010-2000-0001', 'N'), (2, '010-2000-0002', 'Y'), (3, '01020000003', 'Y'),
                               (4, '', 'N'), (5, NULL, 'N'), (6, '+82 10-2000-0001', 'N')";
const JOB: [&str; 1] = ["withdrawals"];

/// The example, for another database.
fn write_job(shop: &Shop, login: &str) {
    let (_, rest) = EXAMPLE.split_once("[opt_outs]").unwrap();
    let file = format!("/*\n{login}\n[opt_outs]{rest}");
    shop.world.write("jobs/withdrawals.sql", &file);
}

fn on_sqlite() -> (Shop, Connection) {
    with_client(&programs::find("sqlite3"))
}

fn with_client(sqlite3: &Path) -> (Shop, Connection) {
    let shop = Shop::new(sqlite3);
    let path = shop.world.path("shop.db");
    let database = Connection::open(&path).unwrap();
    database.execute_batch(MEMBERS).unwrap();
    write_job(
        &shop,
        &format!("type = 'sqlite'\ndatabase = '{}'", path.display()),
    );
    (shop, database)
}

fn opt_outs(shop: &Shop) -> String {
    let sql =
        "SELECT substr(phone, -4), class, concat_ws(' ', job, note) FROM v_opt_out ORDER BY 1, 2";
    shop.world.rows("inbox", sql).replace('\n', " ")
}

fn withdraw(id: u32) -> String {
    format!("UPDATE members SET sms_consent = 'N' WHERE id = {id}")
}

#[track_caller]
fn reads_the_members(shop: &Shop) {
    let said = shop.job(0, &["withdrawals", "--dry-run"]);
    assert!(
        said.contains("1 refusal would be added, 0 would be ended, 1 already known, 0 rejected"),
        "{said}"
    );
    assert_eq!(opt_outs(shop), "");

    shop.job(0, &JOB);
    assert_eq!(opt_outs(shop), "0001|ADVERTISING|withdrawals");
}

#[test]
#[ignore = "needs MariaDB"]
fn a_member_who_withdraws_gets_no_coupon_even_after_a_stop() {
    let (mut shop, database) = Shop::on(Flavour::MariaDb);
    database.sql(MEMBERS);
    database.sql(account("Opt-outs"));
    shop.add_job("withdrawals", super::job_file("Opt-outs"), &database);
    shop.world.set_time_of_day(18);
    reads_the_members(&shop);

    database.sql("INSERT INTO members VALUES (7, '010-2000-0007', 'Y')");
    let enqueue = |shop: &Shop, key: &str, id: u32, flags: &[&str]| {
        let fields = [
            format!("--key={key}{id}"),
            format!("--text={key} {id}"),
            format!("--to=0102000000{id}"),
        ];
        let mut arguments = vec!["enqueue", "--kind=K"];
        arguments.extend(
            fields
                .iter()
                .map(String::as_str)
                .chain(flags.iter().copied()),
        );
        shop.world.exits(0, &arguments);
    };
    for id in [2, 3, 7] {
        enqueue(
            &shop,
            "coupon",
            id,
            &["--class=ADVERTISING", "--at=tomorrow 10:00"],
        );
    }

    database.sql(&withdraw(2));
    shop.job(0, &JOB);
    shop.agent.stop();
    database.sql(&withdraw(3));
    shop.world.skip(Duration::from_secs(17 * 3_600));
    shop.agent = shop.world.start();

    enqueue(&shop, "order", 3, &[]);
    let waiting =
        "SELECT count(*) FROM inbox WHERE status = 'PENDING' AND reason GLOB 'JOB_WAIT:*'";
    shop.world.hurry("only the order has gone", || {
        shop.texts() == ["order 3"] && shop.world.ask("inbox", waiting) == Some(2)
    });

    shop.job(0, &JOB);
    wait("all have ended", || {
        shop.world.count("SENT") == 2 && shop.world.count("SKIPPED") == 2
    });
    assert!(shop.texts()[0].contains("coupon 7"));
}

#[test]
#[ignore = "needs MariaDB"]
fn a_member_who_agrees_gets_the_next_coupon_unless_she_has_refused_by_phone() {
    let (shop, database) = Shop::on(Flavour::MariaDb);
    database.sql(MEMBERS);
    database.sql(account("Opt-outs"));
    shop.add_job("withdrawals", super::job_file("Opt-outs"), &database);
    shop.world.set_time_of_day(10);
    let advertise = |name: &str, expected: &str| {
        shop.job(0, &JOB);
        for id in [7, 8] {
            let line = format!(
                "enqueue --kind=K --class=ADVERTISING --key={name}{id} --text={name} --to=0102000000{id}"
            );
            shop.world.exits(0, &Vec::from_iter(line.split(' ')));
        }
        let sql =
            format!("SELECT status FROM inbox WHERE dedup_key GLOB '{name}*' ORDER BY dedup_key");
        wait(expected, || {
            shop.job(0, &JOB);
            shop.world.rows("inbox", &sql).replace('\n', " ") == expected
        });
    };

    database.sql("INSERT INTO members VALUES (7, '010-2000-0007', 'N'), (8, '010-2000-0008', 'N')");
    advertise("spring", "SKIPPED SKIPPED");

    shop.world.exits(
        0,
        &["suppress", "add", "010-2000-0008", "--class=ADVERTISING"],
    );
    database.sql("UPDATE members SET sms_consent = 'Y' WHERE id > 6");
    advertise("summer", "SENT SKIPPED");

    // Many frameworks store a flag as a BIT.
    database.sql("ALTER TABLE members DROP sms_consent; ALTER TABLE members ADD sms_consent BIT(1) DEFAULT 0");
    advertise("autumn", "SKIPPED SKIPPED");
    database.sql("UPDATE members SET sms_consent = 1");
    advertise("winter", "SENT SKIPPED");
    assert_eq!(shop.texts().len(), 2);
}

fn on_postgresql() -> (Shop, Server) {
    let shop = Shop::new(&programs::postgres("psql"));
    let server = Server::start();
    server.sql(MEMBERS);
    server.sql("CREATE ROLE onceward_job LOGIN; GRANT SELECT ON members TO onceward_job");

    let name = server.sql("SELECT current_database()");
    write_job(
        &shop,
        &format!(
            "type = 'postgresql'\ndatabase = '{name}'\nport = {}",
            server.port
        ),
    );
    (shop, server)
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_run_fails_if_row_level_security_leaves_it_no_row() {
    let (shop, server) = on_postgresql();
    server.sql("ALTER TABLE members ENABLE ROW LEVEL SECURITY");
    assert!(shop.job(1, &JOB).contains("row-level security"));
    shop.alerts("row-level security");

    server.sql("CREATE POLICY all_rows ON members TO onceward_job USING (true)");
    reads_the_members(&shop);

    server.sql("DELETE FROM members; ALTER TABLE members DISABLE ROW LEVEL SECURITY");
    assert!(shop.job(0, &JOB).contains("0 refusals added, 0 ended"));
}

#[test]
#[ignore = "needs sqlite3"]
fn a_query_with_one_column_only_adds() {
    let (shop, database) = on_sqlite();
    let file = std::fs::read_to_string(shop.world.path("jobs/withdrawals.sql")).unwrap();
    let query = ", sms_consent AS Consent FROM members";
    shop.world.write(
        "jobs/withdrawals.sql",
        &file.replace(query, " FROM members WHERE sms_consent = 'N'"),
    );
    reads_the_members(&shop);

    database
        .execute_batch("UPDATE members SET sms_consent = 'Y'")
        .unwrap();
    shop.job(0, &JOB);
    assert_eq!(opt_outs(&shop), "0001|ADVERTISING|withdrawals");
}

#[test]
#[ignore = "needs sqlite3"]
fn an_invalid_number_stops_no_other_and_is_reported_once() {
    let (shop, database) = on_sqlite();
    let odd =
        "INSERT INTO members VALUES (7, '010-12', 'N'), (8, '010-2000-0008 / 010-2000-0009', 'N')";
    database.execute_batch(odd).unwrap();

    let said = shop.job(0, &JOB);
    assert!(
        said.contains("3 refusals added, 0 ended, 1 already known, 1 rejected"),
        "{said}"
    );
    assert!(said.contains("row 7, "), "{said}");
    shop.alerts("opt-outs are missing");
    assert_eq!(shop.job(0, &JOB).lines().count(), 1);
    assert_eq!(
        shop.world
            .rows("inbox", "SELECT count(*) FROM unused_input"),
        "1"
    );

    database
        .execute_batch("DELETE FROM members WHERE id = 7")
        .unwrap();
    shop.job(0, &JOB);
    assert_eq!(
        shop.world
            .rows("inbox", "SELECT count(*) FROM unused_input"),
        "0"
    );
}

#[test]
#[ignore = "needs sqlite3"]
fn a_consent_in_bytes_is_read_from_an_old_client_and_from_one_that_escapes_them() {
    let newest = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/tools/sqlite/bin/sqlite3");
    assert!(newest.exists(), "run `.ci/install tests`");

    for client in [programs::find("sqlite3"), newest] {
        let (shop, database) = with_client(&client);
        let bytes = "UPDATE members SET sms_consent = iif(sms_consent = 'Y', x'01', x'00')";
        database.execute_batch(bytes).unwrap();

        shop.job(0, &JOB);
        assert_eq!(opt_outs(&shop), "0001|ADVERTISING|withdrawals");
    }
}

#[test]
#[ignore = "needs sqlite3"]
fn it_needs_a_class_and_its_columns() {
    let (shop, _database) = on_sqlite();
    let file = std::fs::read_to_string(shop.world.path("jobs/withdrawals.sql")).unwrap();
    let edit = |old, new| {
        shop.world
            .write("jobs/withdrawals.sql", &file.replace(old, new))
    };

    edit("class =", "# class =");
    assert!(
        shop.job(78, &["withdrawals", "--dry-run"])
            .contains("needs a class")
    );
    edit("AS Consent", "AS OptedOut");
    assert!(shop.job(1, &JOB).contains("AS Consent"));
    edit("SELECT phone", "SELECT id, phone");
    assert!(shop.job(1, &JOB).contains("one column"));
    shop.alerts("Job \"withdrawals\" failed");

    edit("\"ADVERTISING\"", "\"\"\nnote = 'my page'");
    shop.job(0, &JOB);
    assert_eq!(opt_outs(&shop), "0001||withdrawals my page");
}

#[test]
#[ignore = "needs sqlite3"]
fn it_records_opt_outs_while_the_settings_forbid_sending() {
    let (mut shop, _database) = on_sqlite();
    shop.agent.terminate();
    shop.agent.wait_for_end();
    let settings = std::fs::read_to_string(shop.world.path("onceward.toml")).unwrap();
    let wrong = settings.replacen(
        "[agent]",
        "[agent]\nallowed_recipients = ['01000000009']",
        1,
    );
    shop.world.write("onceward.toml", &wrong);
    shop.world.exits(78, &["check"]);

    shop.job(0, &JOB);
    assert_eq!(opt_outs(&shop), "0001|ADVERTISING|withdrawals");
}
