//! An application with the file `app.db`, which the agent knows as the source `shop`.

use std::ops::Deref;
use std::path::Path;
use std::process::Command;

use rusqlite::Connection;

use crate::support::{SOON, World, manual, programs, rows_as_text, wait};

pub struct App(pub World);

impl Deref for App {
    type Target = World;

    fn deref(&self) -> &World {
        &self.0
    }
}

impl App {
    /// Not yet added as a source.
    pub fn new() -> Self {
        let app = Self(World::new());
        app.sql("PRAGMA journal_mode = WAL");
        app
    }

    pub fn added() -> Self {
        let app = Self::new();
        app.onceward("source add shop app.db");
        app
    }

    /// Copies an example and the test scripts into the folder.
    pub fn with_example(self, name: &str) -> Self {
        let repository = Path::new(env!("CARGO_MANIFEST_DIR"));
        let folders = [
            &format!("examples/{name}/."),
            "tests/integrations/frameworks/scripts/.",
        ]
        .map(|folder| repository.join(folder));
        self.run(programs::command("cp").arg("-r").args(folders).arg("."));
        self.write("outbox.sql", &self.onceward("schema --outbox"));
        self
    }

    pub fn with_drizzle_packages(self) -> Self {
        let kit = programs::find("drizzle-kit")
            .canonicalize()
            .expect("installed");
        self.with_node_modules(kit.ancestors().nth(2).expect("in node_modules"))
    }

    pub fn with_knex_packages(self) -> Self {
        self.with_node_modules(&manual::path("target/tools/knex/node_modules"))
    }

    fn with_node_modules(self, modules: &Path) -> Self {
        assert!(modules.exists(), "run .ci/install-frameworks");
        std::os::unix::fs::symlink(modules, self.path("node_modules")).expect("linked");
        self
    }

    /// Runs a program in the folder, and returns its output. It must succeed.
    #[track_caller]
    pub fn run(&self, command: &mut Command) -> String {
        // Otherwise every run compiles its framework again.
        command.env_remove("PYTHONDONTWRITEBYTECODE");
        let output = command
            .current_dir(self.folder.path())
            .output()
            .expect("the program is installed");
        let [out, error] =
            [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        assert!(output.status.success(), "{command:?}\n{out}{error}");
        out.into_owned()
    }

    #[track_caller]
    pub fn shell(&self, line: &str) -> String {
        self.run(programs::command("sh").args(["-ec", line]))
    }

    #[track_caller]
    pub fn onceward(&self, arguments: &str) -> String {
        self.run(&mut self.program(&arguments.split(' ').collect::<Vec<_>>()))
    }

    pub fn connect(&self) -> Connection {
        let connection = Connection::open(self.path("app.db")).expect("opened");
        connection.busy_timeout(SOON).expect("set");
        connection
    }

    #[track_caller]
    pub fn sql(&self, sql: &str) {
        self.connect().execute_batch(sql).expect(sql);
    }

    #[track_caller]
    pub fn query(&self, sql: &str) -> String {
        rows_as_text(&self.connect(), sql).expect(sql)
    }

    #[track_caller]
    pub fn enqueue(&self, table: &str, key: &str, text: &str) {
        self.sql(&insert(table, key, text));
    }

    /// Waits until the inbox has exactly these messages, as sorted `KEY=STATUS`. A derived key ends
    /// at its `#`.
    #[track_caller]
    pub fn expect(&self, messages: &str) {
        let sql = "SELECT substr(dedup_key, 1, instr(dedup_key || '#', '#')) || '=' || status FROM inbox ORDER BY 1";
        wait(messages, || {
            self.rows("inbox", sql).replace('\n', " ") == messages
        });
        assert_eq!(
            self.vendor.ledger().totals().arrived,
            messages.matches("=SENT").count() as u64
        );
    }

    /// Both `check` and `status` report drift, and name this difference.
    #[track_caller]
    pub fn assert_drifted(&self, difference: &str) {
        let check = self.command(&["check"]);
        assert!(
            check.code == 1 && check.text().contains(difference),
            "{}",
            check.text()
        );
        wait("status reports drift", || {
            self.onceward("status --json").contains("SOURCE_DRIFT")
        });
    }

    #[track_caller]
    pub fn assert_intact(&self) {
        let output = self.onceward("check") + &self.onceward("status");
        assert!(!output.contains("onceward migrate"), "{output}");
    }
}

pub fn insert(table: &str, key: &str, text: &str) -> String {
    format!(
        r#"INSERT INTO {table} (dedup_key, kind, recipient, payload) VALUES ('{key}', 'K', '01000000001', '{{"text": "{text}"}}');"#
    )
}
