//! The application's file: what the agent does to it, and when it must not be believed.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Stdio};
use std::time::Duration;

use super::{Shop, in_both_journal_modes, insert};
use crate::support::{World, programs, wait};

impl Shop {
    fn folder_content(&self) -> Vec<(std::ffi::OsString, Vec<u8>)> {
        let entries = std::fs::read_dir(self.path("app"))
            .unwrap()
            .map(Result::unwrap);
        let mut files = Vec::from_iter(
            entries.map(|entry| (entry.file_name(), std::fs::read(entry.path()).unwrap())),
        );
        files.sort();
        files
    }

    /// The `sqlite3` shell, which has run `sql` and keeps the file open.
    fn shell(&self, sql: &str) -> Child {
        let mut shell = programs::command(programs::find("sqlite3"));
        let mut shell = shell
            .arg("-bail")
            .arg(self.file())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        writeln!(
            shell.stdin.as_ref().unwrap(),
            ".timeout 60000\n{sql}\nSELECT 'done';"
        )
        .unwrap();
        assert!(
            BufReader::new(shell.stdout.as_mut().unwrap())
                .lines()
                .any(|line| line.unwrap() == "done")
        );
        shell
    }
}

fn kill(mut child: Child) {
    child.kill().and_then(|()| child.wait()).unwrap();
}

#[test]
fn no_command_changes_the_file_or_its_folder() {
    in_both_journal_modes(|shop| {
        shop.order("a");
        let before = shop.folder_content();
        let agent = shop.start();
        shop.expect("a=SENT");
        let backup = shop.path("backup");
        for command in [
            &["check"][..],
            &["status"],
            &["migrate"],
            &["erase", "--to", "01000000001", "--yes"],
            &["backup", backup.to_str().unwrap()],
        ] {
            shop.exits(0, command);
        }
        agent.stop();
        assert!(shop.folder_content() == before);
    });
}

#[test]
fn a_second_name_or_a_second_agent_is_refused() {
    let shop = Shop::followed("WAL");
    std::fs::hard_link(shop.file(), shop.path("link.db")).unwrap();
    assert!(
        shop.exits(
            1,
            &[
                "source",
                "add",
                "till",
                shop.path("link.db").to_str().unwrap(),
                "--follow"
            ]
        )
        .contains("already registered")
    );

    let (second, file) = (World::new(), shop.file().display().to_string());
    let add = ["source", "add", "shop", &file, "--follow"];
    second.exits(0, &add);
    let first_agent = shop.start();
    shop.order("a");
    shop.expect("a=SENT");
    let _second_agent = second.start();
    wait("it is reported", || {
        second
            .rows("inbox", "SELECT reason FROM source")
            .contains("followed by another agent")
    });
    assert!(second.exits(1, &add).contains("followed by another agent"));
    shop.order("b");
    shop.expect("a=SENT b=SENT");

    first_agent.stop();
    wait("the first agent's messages are held", || {
        second.count("HELD") == 2
    });
    shop.order("c");
    wait("a new one is sent", || second.count("SENT") == 1);
    assert_eq!(second.vendor.ledger().totals().arrived, 1);
}

#[test]
fn a_scheduled_message_waits_while_the_table_cannot_be_read() {
    let shop = Shop::followed("DELETE");
    let _agent = shop.start();
    shop.schedule("a", 3_600_000);
    shop.schedule("b", 3_600_000);
    shop.expect("a=PENDING b=PENDING");
    shop.sql("BEGIN; INSERT INTO onceward_log (dedup_key, action) VALUES ('a', 'cancel'); ALTER TABLE onceward_log RENAME TO aside; COMMIT");
    shop.skip(Duration::from_secs(3_601));
    shop.reports("has no table onceward_log");
    wait("both are blocked", || {
        shop.rows("inbox", "SELECT count(*) FROM inbox WHERE behind = 4") == "2"
    });
    shop.exits(1, &["check"]);
    shop.sql("ALTER TABLE aside RENAME TO onceward_log");
    shop.expect("a=CANCELLED b=SENT");
}

#[test]
#[ignore = "needs sqlite3"]
fn nothing_is_read_beside_a_hot_journal() {
    let shop = Shop::followed("DELETE");
    // With so small a cache, the transaction writes to the database before it commits.
    let filler = "CREATE TABLE filler AS WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200) SELECT randomblob(4000) FROM n;";
    kill(shop.shell(&format!(
        "PRAGMA cache_size = 1; BEGIN; {} {filler}",
        insert("undone", &[])
    )));
    let before = shop.folder_content();
    let _agent = shop.start();
    shop.reports("hot journal");
    assert!(shop.folder_content() == before);
    shop.order("a");
    shop.expect("a=SENT");
}

#[test]
#[ignore = "needs sqlite3"]
fn the_wal_of_a_crashed_application_is_read_and_left_as_it_is() {
    let shop = Shop::followed("WAL");
    kill(shop.shell(&insert("a", &[])));
    let before = shop.folder_content();
    assert_eq!(before.len(), 3);
    let agent = shop.start();
    shop.expect("a=SENT");
    agent.stop();
    assert!(shop.folder_content() == before);

    // Without its index, the WAL cannot be read. The database alone is out of date.
    std::fs::remove_file(shop.path("app/shop.db-shm")).unwrap();
    let _agent = shop.start();
    shop.reports("its WAL cannot be read");
    assert_eq!(shop.folder_content().len(), 2);
}

#[test]
#[ignore = "needs sqlite3"]
fn an_application_whose_wal_is_elsewhere_is_reported() {
    let shop = Shop::followed("WAL");
    let mut application = shop.shell(&insert("a", &[]));
    // This is what the host sees of a container that has mounted only the file.
    for end in ["wal", "shm"] {
        std::fs::rename(shop.path(&format!("app/shop.db-{end}")), shop.path(end)).unwrap();
    }
    let agent = shop.start();
    shop.reports("mount the folder");
    agent.stop();

    // Stale side files on the host must not hide it.
    for end in ["wal", "shm"] {
        shop.write(&format!("app/shop.db-{end}"), "");
    }
    let agent = shop.start();
    wait("it is noticed again", || {
        agent.log().contains("mount the folder")
    });
    assert!(shop.exits(1, &["check"]).contains("mount the folder"));
    drop(application.stdin.take());
    application.wait().unwrap();
    shop.expect("a=SENT");
}
