//! The jobs of docs/administrators/other-software.md, taken from that page, on real databases.
//! `packaging/test-job` runs their user and units.

mod application;
mod clients;
mod examples;
mod fractions;
mod mysql;
mod opt_outs;
mod quoting;
mod shop;

use std::time::Duration;

use self::mysql::Flavour;
use self::shop::{Shop, account, job_file};
use crate::postgres::Server;
use crate::support::{programs, wait};

const SCHEMA: &str = include_str!("shop.sql");
const FIRST_TEXT: &str = "김하늘, your order has shipped.\nTracking: A\"1";

/// Valid in all four servers.
const AWKWARD_VISITS: &str = "INSERT INTO visits (name, phone, starts_at, status) VALUES
    ('물은 됩니다.CRLF금식하세요.', '010-2000-0001', '2100-01-09 10:00', 'booked'),
    ('\"Window seat', '010-2000-0002', '2100-01-09 11:00', 'booked'),
    ('a,b;c|d\te', '010-2000-0003', '2100-01-09 12:00', 'booked'),
    ('Screen 27\"', '010-2000-0004', '2100-01-09 13:00', 'booked'),
    ('None', '010-2000-0005', '2100-01-09 14:00', NULL),
    (NULL, '010-2000-0006', '2100-01-09 15:00', 'booked')";

fn awkward_visits() -> String {
    AWKWARD_VISITS.replace("CRLF", "\r\n")
}

/// The manual's reminders, for another database.
fn reminders(login: &str, query: &str) -> String {
    let (_, options) = job_file("Reminders").split_once("[reminders]").unwrap();
    format!(
        "/*\n{login}\n[reminders]{}*/\n{query}",
        options.split_once("*/").unwrap().0
    )
}

impl Shop {
    fn sends_the_first_order_once(&self) {
        let preview = self.job(0, &["shipped", "--dry-run"]);
        assert!(
            preview.contains("김하늘") && preview.contains("to 010****01"),
            "{preview}"
        );
        assert!(
            self.job(0, &["shipped"])
                .contains("1 new, 0 already known, 1 rejected")
        );

        self.world.exits(0, &["release", "--job", "shipped"]);
        wait("it is sent", || self.world.count("SENT") == 1);
        self.repeats_nothing();
    }

    #[track_caller]
    fn repeats_nothing(&self) {
        assert!(self.job(0, &["shipped"]).contains("0 new, 1 already known"));
        assert_eq!(self.texts(), [FIRST_TEXT]);
    }

    #[track_caller]
    fn reads_awkward_visits_exactly(&self) {
        let said = self.job(0, &["visits"]);
        assert!(
            said.contains("1 invalid") && !said.contains("Warning: a"),
            "{said}"
        );

        let expected = [
            "0001|물은 됩니다.\n금식하세요., see you at 2100-01-09 10:00.",
            "0002|\"Window seat, see you at 2100-01-09 11:00.",
            "0003|a,b;c|d e, see you at 2100-01-09 12:00.",
            "0004|Screen 27\", see you at 2100-01-09 13:00.",
            "0005|None, see you at 2100-01-09 14:00.",
        ];
        assert_eq!(
            self.messages("PENDING").replace('\t', " "),
            expected.join("\n")
        );
    }
}

fn the_recipe_works_on(flavour: Flavour) {
    let (shop, database) = Shop::on(flavour);
    shop.sends_the_first_order_once();

    database.sql("SET GLOBAL time_zone = '-03:30'");
    shop.repeats_nothing();
    database.sql("SET time_zone = '+09:00'; ALTER TABLE orders MODIFY ordered_at DATETIME");
    database.sql("SET GLOBAL time_zone = '+05:00'");
    shop.repeats_nothing();

    shop.add_job(
        "shipped",
        &job_file("2.").replace("Asia/Seoul", "+09:00"),
        &database,
    );
    shop.repeats_nothing();
    database.sql("SET time_zone = '+09:00'; ALTER TABLE orders MODIFY ordered_at TIMESTAMP NULL");
    shop.add_job(
        "shipped",
        &job_file("2.").replace("Asia/Seoul", "UTC"),
        &database,
    );
    let said = shop.job(0, &["shipped"]);
    assert!(
        said.contains("time_zone has changed") && said.contains("1 message is HELD"),
        "{said}"
    );

    database.sql(account("Reminders"));
    database.sql("ALTER TABLE visits MODIFY starts_at DATETIME");
    database.sql(&awkward_visits().replace('\r', "\\r"));
    shop.add_job("visits", job_file("Reminders"), &database);
    shop.reads_awkward_visits_exactly();
}

#[test]
#[ignore = "needs MariaDB"]
fn the_recipe_works_on_mariadb() {
    the_recipe_works_on(Flavour::MariaDb);
}

#[test]
#[ignore = "needs MySQL 8"]
fn the_recipe_works_on_mysql_8() {
    the_recipe_works_on(Flavour::MySql8);
}

#[test]
#[ignore = "needs MySQL 9"]
fn the_recipe_works_on_mysql_9() {
    the_recipe_works_on(Flavour::MySql9);
}

/// Debian has no other client for a container with MySQL.
#[test]
#[ignore = "needs MariaDB and MySQL 9"]
fn mariadbs_client_reads_mysql_9() {
    let (_, database) = Shop::on(Flavour::MySql9);
    let shop = Shop::new(&Flavour::MariaDb.client());
    shop.add_job("shipped", job_file("2."), &database);
    shop.sends_the_first_order_once();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_recipe_works_on_postgresql() {
    let shop = Shop::new(&programs::postgres("psql"));
    let server = Server::start();
    server.sql(SCHEMA);
    server.sql(account("PostgreSQL"));
    server.sql("ALTER TABLE orders ALTER ordered_at TYPE timestamptz");

    let name = server.sql("SELECT current_database()");
    let login = format!("database = '{name}'\nport = {}", server.port);
    // With a key that shows the time as the session does.
    let file =
        job_file("PostgreSQL").replace("extract(epoch FROM ordered_at)::bigint", "ordered_at");
    for file in [job_file("PostgreSQL"), &file] {
        shop.world.write(
            "jobs/shipped.sql",
            &file.replace("database = \"shop\"", &login),
        );
        assert!(shop.job(0, &["shipped", "--dry-run"]).contains("1 new"));
    }
    shop.sends_the_first_order_once();

    server.sql(&format!(
        "ALTER DATABASE {name} SET timezone = 'America/St_Johns'"
    ));
    server.sql("ALTER ROLE onceward_job SET datestyle = 'German'");
    shop.repeats_nothing();

    server.sql("GRANT SELECT ON visits TO onceward_job");
    server.sql(&awkward_visits());
    let query = r#"SELECT name AS "Name", phone AS "Phone", to_char(starts_at, 'YYYY-MM-DD HH24:MI') AS "Time" FROM visits"#;
    shop.world.write(
        "jobs/visits.sql",
        &reminders(&format!("type = 'postgresql'\n{login}"), query),
    );
    shop.reads_awkward_visits_exactly();

    server.sql("ALTER TABLE orders RENAME COLUMN phone TO mobile");
    shop.job(1, &["shipped"]);
}

#[test]
#[ignore = "needs sqlite3"]
fn the_recipe_works_on_sqlite() {
    let shop = Shop::new(&programs::find("sqlite3"));
    let path = shop.world.path("shop.db").display().to_string();
    let database = rusqlite::Connection::open(&path).unwrap();
    database.execute_batch(SCHEMA).unwrap();
    shop.world.write(
        "jobs/shipped.sql",
        &job_file("SQLite").replace("/srv/shop/shop.db", &path),
    );
    shop.sends_the_first_order_once();

    database.execute_batch(&awkward_visits()).unwrap();
    let query = "SELECT name AS Name, phone AS Phone, starts_at AS Time FROM visits";
    shop.world.write(
        "jobs/visits.sql",
        &reminders(&format!("type = 'sqlite'\ndatabase = '{path}'"), query),
    );
    shop.reads_awkward_visits_exactly();

    database
        .execute_batch("ALTER TABLE orders RENAME COLUMN phone TO mobile")
        .unwrap();
    shop.job(1, &["shipped"]);
}

#[test]
fn a_missing_file_or_client_is_a_failed_run() {
    let shop = Shop::new("/bin/true".as_ref());
    shop.job(66, &["shipped", "--dry-run"]);
    shop.job(1, &["shipped"]);
    shop.alerts("Job \"shipped\" failed: its file is missing or invalid");

    shop.world.write("jobs/shipped.sql", job_file("2."));
    assert!(
        shop.job(1, &["shipped"])
            .contains("mysql or mariadb is not on PATH")
    );
}

#[test]
#[ignore = "needs MariaDB"]
fn a_command_of_0_5_0_keeps_its_keys_when_it_is_pinned_and_then_moved() {
    let (shop, database) = Shop::on(Flavour::MariaDb);
    database.sql("SET GLOBAL time_zone = '+09:00'");
    let (_, query) = job_file("2.").split_once("*/").unwrap();
    let run = |code, sql: &str| {
        shop.world.write("old.sql", sql);
        let command = format!(
            "enqueue --job shipped --overdue 15m -- mariadb --no-defaults -NBr --default-character-set=utf8mb4 \
             -h127.0.0.1 -P{} -uonceward_job -pA-LONG-PASSWORD shop -e",
            database.port
        );
        let source = format!("source {}", shop.world.path("old.sql").display());
        shop.world.exits(
            code,
            &Vec::from_iter(command.split(' ').chain([source.as_str()])),
        )
    };
    assert!(run(0, query).contains("1 new"));
    assert!(run(1, "SELECT missing FROM orders").contains("although it exited with 0"));

    database.sql("SET GLOBAL time_zone = '+00:00'");
    assert!(
        run(0, &format!("SET time_zone = '+09:00';{query}")).contains("0 new, 1 already known")
    );
    assert!(shop.job(0, &["shipped"]).contains("0 new, 1 already known"));
}

#[test]
#[ignore = "needs MariaDB"]
fn each_way_in_which_a_job_breaks_raises_an_alert() {
    let (shop, database) = Shop::on(Flavour::MariaDb);
    shop.sends_the_first_order_once();

    let hanging_view = "RENAME TABLE orders TO real_orders; CREATE VIEW orders AS SELECT * FROM real_orders WHERE NOT SLEEP(5)";
    for (fault, repair, overdue, cause) in [
        (
            "ALTER USER onceward_job@'127.0.0.1' IDENTIFIED BY 'other'",
            "ALTER USER onceward_job@'127.0.0.1' IDENTIFIED BY 'A-LONG-PASSWORD'",
            "15m",
            "exited with 1",
        ),
        (
            "ALTER TABLE orders RENAME COLUMN phone TO mobile",
            "ALTER TABLE orders RENAME COLUMN mobile TO phone",
            "15m",
            "exited with 1",
        ),
        (
            hanging_view,
            "DROP VIEW orders; RENAME TABLE real_orders TO orders",
            "1s",
            "did not finish",
        ),
    ] {
        database.sql(fault);
        shop.add_job(
            "shipped",
            &job_file("2.").replace("*/", &format!("overdue = '{overdue}'\n*/")),
            &database,
        );
        shop.job(1, &["shipped"]);
        shop.alerts(&format!("Job \"shipped\" failed: the program {cause}"));

        database.sql(repair);
        shop.add_job("shipped", job_file("2."), &database);
        shop.job(0, &["shipped"]);
        shop.alerts("Resolved: Job \"shipped\" failed");
    }

    shop.world.skip(Duration::from_secs(16 * 60));
    shop.alerts("Job \"shipped\" is overdue");
    assert!(
        !shop.agent.log().contains("onceward_job"),
        "the program's words stay out of the log"
    );
}

#[test]
#[ignore = "needs MariaDB"]
fn no_order_goes_twice_after_a_dead_disk() {
    let (mut shop, database) = Shop::on(Flavour::MariaDb);
    shop.sends_the_first_order_once();
    let backup = shop.world.path("backup").display().to_string();
    shop.world.exits(0, &["backup", &backup]);
    database.sql("UPDATE orders SET shipped_at = NOW(), tracking = 'A2' WHERE id = 2");
    shop.job(0, &["shipped"]);
    wait("the second is sent", || shop.world.count("SENT") == 2);

    shop.agent.kill();
    shop.world.lose_disk();
    database.sql("UPDATE orders SET phone = '010-2000-0004' WHERE id = 4");
    shop.world.exits(0, &["restore", &backup]);
    shop.agent = shop.world.start();
    shop.world.exits(0, &["adopt"]);
    assert!(
        shop.job(0, &["shipped"])
            .contains("2 messages are HELD as possible duplicates")
    );

    shop.world.exits(0, &["adopt", "--accounted", "--yes"]);
    shop.world
        .command(&["release", "--restored", "--yes"])
        .exited_with_one_of(&[0, 1]);
    shop.world
        .hurry("all have gone", || shop.world.count("SENT") == 3);
    assert_eq!(shop.texts().len(), 3);
}

#[test]
#[ignore = "needs MariaDB"]
fn reminders_follow_a_booking_system() {
    let (shop, database) = Shop::on(Flavour::MariaDb);
    database.sql(account("Reminders"));
    shop.add_job("visits", job_file("Reminders"), &database);
    let waiting_time = |change: &str| {
        database.sql(&format!("SET time_zone = '+09:00'; {change}"));
        shop.job(0, &["visits"]);
        shop.messages("PENDING")
            .rsplit(' ')
            .next()
            .unwrap()
            .to_owned()
    };

    assert_eq!(waiting_time("DO 0"), "");
    let booking = "INSERT INTO visits VALUES ('김하늘', '010-2000-0001', CURDATE() + INTERVAL 134 HOUR, 'booked')";
    assert_eq!(waiting_time(booking), "14:00.");
    assert_eq!(waiting_time("SET GLOBAL time_zone = '-03:00'"), "14:00.");
    assert_eq!(
        waiting_time("UPDATE visits SET starts_at = starts_at + INTERVAL 25 HOUR"),
        "15:00."
    );
    assert_eq!(waiting_time("UPDATE visits SET status = 'cancelled'"), "");
    shop.alerts("Job \"visits\" cancelled most");
    assert_eq!(
        waiting_time("UPDATE visits SET status = 'booked'"),
        "15:00."
    );
}
