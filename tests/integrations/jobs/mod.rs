//! The recipes of docs/administrators/other-software.md, taken from that page, on real databases and without a locale.
//! `packaging/test-job` runs its user and its units.

mod mariadb;

use std::process::Command;
use std::time::Duration;

use self::mariadb::MariaDb;
use crate::postgres::Server;
use crate::support::{Agent, World, programs, wait};

const PAGE: &str = include_str!("../../../docs/administrators/other-software.md");
const SCHEMA: &str = include_str!("shop.sql");
const FIRST_TEXT: &str = "김하늘, your order has shipped.\nTracking: A\"1";

/// The first text between these marks, below a heading of the page.
fn excerpt(heading: &str, start: &str, end: &str) -> &'static str {
    let (_, section) = PAGE.split_once(&format!("\n## {heading}")).unwrap();
    section.split_once(start).unwrap().1.split_once(end).unwrap().0
}

struct Shop {
    agent: Agent,
    world: World,
    /// A shell line.
    job: String,
}

impl Shop {
    fn new(heading: &str) -> Self {
        let world = World::with(
            "[[destination]]\nname = 'sol'\ntype = 'solapi'\nurl = 'http://VENDOR'\napi_key = 'K'\napi_secret = 'file:password'
             from = '0212345678'\n[alert]\ninterval = '1s'",
        );
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        let hook = format!("command = ['/bin/sh', '-c', 'cat >> {}']", world.path("alerts").display());
        world.write(
            "onceward.toml",
            &(settings.replace("destination = 'gateway'", "destination = 'sol'") + &hook),
        );
        world.write("alerts", "");

        world.write(excerpt(heading, "tee /etc/notifier/", " "), excerpt(heading, ".sql <<'SQL'\n", "SQL\n"));
        let job = excerpt(heading, "sudo -u notifier onceward ", "\n```")
            .replace("/etc/notifier/", "")
            .replace("/srv/shop/", "");
        Self { agent: world.start(), world, job }
    }

    /// The test cannot be the user `notifier`, so it uses the page's other way to log in.
    fn on_mariadb(heading: &str) -> (Self, MariaDb) {
        let (mut shop, database) = (Self::new(heading), MariaDb::start());
        database.sql(SCHEMA);
        database.sql(&excerpt("1.", "<<'SQL'\n", "SQL\n").replace("VIA unix_socket", "BY 'hunter2'"));
        shop.world.write(
            "my.cnf",
            &format!("[client]\nuser=notifier\npassword=hunter2\nsocket={}", database.socket().display()),
        );
        shop.job = shop.job.replace("mariadb ", "mariadb --defaults-file=my.cnf ");
        (shop, database)
    }

    #[track_caller]
    fn run_with(&self, code: i32, options: &str) -> String {
        let mut shell = Command::new("/bin/sh");
        shell
            .env_clear()
            .env("PATH", "/usr/bin:/bin")
            .env("ONCEWARD_CONFIG", self.world.path("onceward.toml"));
        shell.envs(self.world.program(&[]).get_envs().filter_map(|(name, value)| Some((name, value?))));
        shell
            .args(["-c", &format!("\"$0\" {}", self.job.replace("--dry-run", options))])
            .arg(programs::onceward());

        let output = shell.current_dir(self.world.path("")).output().unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{said}");
        said
    }

    #[track_caller]
    fn run(&self, code: i32) -> String {
        self.run_with(code, "--overdue 15m")
    }

    fn texts(&self) -> Vec<String> {
        let mut texts = Vec::new();
        for (id, requests) in self.world.vendor.ledger().all() {
            let text = || {
                self.world.vendor.last_request(&id).unwrap().fields()["messages"][0]["text"]
                    .as_str()
                    .unwrap()
                    .to_owned()
            };
            texts.extend((0..requests.accepted).map(|_| text()));
        }
        texts
    }

    fn sends_the_first_order_once(&self) {
        assert!(self.run_with(0, "--dry-run").contains("김하늘"));
        assert!(self.run(0).contains("1 new, 0 already known, 1 rejected"));
        self.world.exits(0, &["release", "--job", "shipped"]);
        wait("it is sent", || self.world.count("SENT") == 1);
        assert!(self.run(0).contains("0 new, 1 already known"));
        assert_eq!(self.texts(), [FIRST_TEXT]);
    }

    #[track_caller]
    fn alerts(&self, text: &str) {
        wait(text, || {
            self.world.skip(Duration::from_secs(1));
            std::thread::sleep(Duration::from_millis(50));
            std::fs::read_to_string(self.world.path("alerts")).unwrap().contains(text)
        });
        self.world.write("alerts", "");
    }
}

#[test]
#[ignore = "needs MariaDB"]
fn each_way_in_which_a_job_breaks_raises_an_alert() {
    let (shop, database) = Shop::on_mariadb("2.");
    shop.sends_the_first_order_once();

    let hanging_view = "RENAME TABLE orders TO real_orders; CREATE VIEW orders AS SELECT * FROM real_orders WHERE NOT SLEEP(5)";
    for (fault, repair, overdue, cause) in [
        (
            "ALTER USER notifier@localhost IDENTIFIED BY 'other'",
            "ALTER USER notifier@localhost IDENTIFIED BY 'hunter2'",
            "15m",
            "exited with 1",
        ),
        (
            "ALTER TABLE orders RENAME COLUMN phone TO mobile",
            "ALTER TABLE orders RENAME COLUMN mobile TO phone",
            "15m",
            "reported an SQL error",
        ),
        (hanging_view, "DROP VIEW orders; RENAME TABLE real_orders TO orders", "1s", "did not end"),
    ] {
        database.sql(fault);
        shop.run_with(1, &format!("--overdue {overdue}"));
        shop.alerts(&format!("The job shipped has failed: the program {cause}"));
        database.sql(repair);
        shop.run(0);
        shop.alerts("Resolved: The job shipped has failed");
    }

    shop.world.skip(Duration::from_secs(16 * 60));
    shop.alerts("The job shipped is overdue");
    assert!(!shop.agent.log().contains("notifier"), "the program's words stay out of the log");
}

#[test]
#[ignore = "needs MariaDB"]
fn no_order_goes_twice_after_a_dead_disk() {
    let (mut shop, database) = Shop::on_mariadb("2.");
    shop.sends_the_first_order_once();
    let backup = shop.world.path("backup").display().to_string();
    shop.world.exits(0, &["backup", &backup]);
    database.sql("UPDATE orders SET shipped_at = NOW(), tracking = 'A2' WHERE id = 2");
    shop.run(0);
    wait("the second is sent", || shop.world.count("SENT") == 2);

    shop.agent.kill();
    shop.world.lose_disk();
    database.sql("UPDATE orders SET phone = '010-2000-0004' WHERE id = 4");
    shop.world.exits(0, &["restore", &backup]);
    shop.agent = shop.world.start();
    shop.world.exits(0, &["adopt"]);
    assert!(shop.run(0).contains("2 messages are HELD in doubt"));

    shop.world.exits(0, &["adopt", "--accounted", "--yes"]);
    shop.world.command(&["release", "--restored", "--yes"]);
    shop.world.hurry("all have gone", || shop.world.count("SENT") == 3);
    assert_eq!(shop.texts().len(), 3);
}

#[test]
#[ignore = "needs MariaDB"]
fn reminders_follow_a_booking_system() {
    let (shop, database) = Shop::on_mariadb("Reminders");
    database.sql(excerpt("Reminders", "<<'SQL'\n", "SQL\n"));
    let waiting = |change: &str| {
        database.sql(change);
        shop.run_with(0, "--yes");
        wait("it is ingested", || {
            shop.world.ask("outbox", "SELECT count(*) FROM outbox WHERE status IN ('PENDING', 'PUBLISHING')")
                == Some(0)
        });
        shop.world.rows("inbox", "SELECT substr(payload ->> 'text', 1, 3), substr(payload ->> 'text', -6) FROM inbox WHERE status = 'PENDING'")
    };

    assert_eq!(waiting("DO 0"), "");
    assert_eq!(
        waiting(
            "INSERT INTO visits VALUES ('김하늘', '010-2000-0001', CURDATE() + INTERVAL 134 HOUR, 'booked')"
        ),
        "김하늘|14:00."
    );
    assert_eq!(waiting("UPDATE visits SET starts_at = starts_at + INTERVAL 25 HOUR"), "김하늘|15:00.");
    assert_eq!(waiting("UPDATE visits SET status = 'cancelled'"), "");
    shop.alerts("The job visits cancelled most");
    assert_eq!(waiting("UPDATE visits SET status = 'booked'"), "김하늘|15:00.");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_recipe_for_postgresql_works() {
    let (mut shop, server) = (Shop::new("PostgreSQL"), Server::start());
    server.sql(SCHEMA);
    server.sql(excerpt("PostgreSQL", "<<'SQL'\n", "SQL\n"));
    let login = format!(
        "host=127.0.0.1 port={} user=notifier dbname={}",
        server.port,
        server.sql("SELECT current_database()")
    );
    shop.job =
        shop.job.replace("dbname=shop", &login).replace("psql", programs::postgres("psql").to_str().unwrap());
    shop.sends_the_first_order_once();

    server.sql("ALTER TABLE orders RENAME COLUMN phone TO mobile");
    shop.run(1);
    shop.job = shop.job.replace("-v ON_ERROR_STOP=1", "");
    assert!(shop.run(1).contains("although it exited with 0"));
}

#[test]
#[ignore = "needs sqlite3"]
fn the_recipe_for_sqlite_works() {
    let shop = Shop::new("SQLite");
    let database = rusqlite::Connection::open(shop.world.path("shop.db")).unwrap();
    database.execute_batch(SCHEMA).unwrap();
    shop.sends_the_first_order_once();

    database.execute_batch("ALTER TABLE orders RENAME COLUMN phone TO mobile").unwrap();
    shop.run(1);
}
