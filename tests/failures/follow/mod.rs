//! Followed sources: the agent reads `onceward_log` in the application's file, and writes only its
//! mirror.

mod columns;
mod deletions;
mod descriptors;
mod field;
mod files;
mod histories;
mod links;
mod rows;
mod state;

use std::ops::Deref;
use std::path::PathBuf;

use rusqlite::{Connection, OpenFlags};

use crate::support::{SOON, World, rows_as_text, side_by_side, wait};

const DAY_MS: i64 = 86_400_000;

/// An application with the file `app/shop.db`.
pub struct Shop(World);

impl Deref for Shop {
    type Target = World;

    fn deref(&self) -> &World {
        &self.0
    }
}

fn in_both_journal_modes(test: impl Fn(Shop) + Sync) {
    side_by_side(["WAL", "DELETE"], |mode| test(Shop::followed(mode)));
}

impl Shop {
    fn new(world: World, journal_mode: &str) -> Self {
        let shop = Self(world);
        std::fs::create_dir(shop.path("app")).unwrap();
        shop.sql(&format!(
            "PRAGMA journal_mode = {journal_mode}; {}",
            shop.exits(0, &["schema", "--follow"])
        ));
        shop
    }

    pub fn followed(journal_mode: &str) -> Self {
        let shop = Self::new(World::new(), journal_mode);
        shop.add(0, &[]);
        shop
    }

    #[track_caller]
    fn add(&self, code: i32, options: &[&str]) -> String {
        self.exits(
            code,
            &[
                &[
                    "source",
                    "add",
                    "shop",
                    self.file().to_str().unwrap(),
                    "--follow",
                ],
                options,
            ]
            .concat(),
        )
    }

    fn file(&self) -> PathBuf {
        self.path("app/shop.db")
    }

    fn mirror_file(&self) -> PathBuf {
        self.path("state/mirrors/shop.mirror.db")
    }

    fn connect(&self) -> Connection {
        let connection = Connection::open(self.file()).unwrap();
        connection.busy_timeout(SOON).unwrap();
        connection
    }

    #[track_caller]
    fn sql(&self, sql: &str) {
        self.connect().execute_batch(sql).expect(sql);
    }

    /// A query of the application, on a read-only connection.
    #[track_caller]
    fn mirror(&self, sql: &str) -> String {
        let mirror =
            Connection::open_with_flags(self.mirror_file(), OpenFlags::SQLITE_OPEN_READ_ONLY)
                .unwrap();
        mirror.busy_timeout(SOON).unwrap();
        rows_as_text(&mirror, sql).expect(sql)
    }

    /// Inserts a message for each of these keys, in one transaction.
    #[track_caller]
    fn order(&self, keys: &str) {
        self.sql(&format!(
            "BEGIN IMMEDIATE; {} COMMIT",
            keys.split(' ')
                .map(|key| insert(key, &[]))
                .collect::<String>()
        ));
    }

    #[track_caller]
    fn schedule(&self, key: &str, in_ms: i64) {
        self.sql(&insert(
            key,
            &[("not_before_ms", &(self.now_ms() + in_ms).to_string())],
        ));
    }

    #[track_caller]
    fn cancel(&self, key: &str) {
        self.sql(&format!(
            "INSERT INTO onceward_log (dedup_key, action) VALUES ('{key}', 'cancel')"
        ));
    }

    fn save(&self, name: &str) {
        self.connect()
            .execute("VACUUM INTO ?1", [self.path(name).to_str()])
            .unwrap();
    }

    /// As its owner would, while the application is stopped.
    fn put_back(&self, name: &str) {
        std::fs::write(self.path("copy"), std::fs::read(self.path(name)).unwrap()).unwrap();
        for end in ["-wal", "-shm"] {
            let _ = std::fs::remove_file(self.path(&format!("app/shop.db{end}")));
        }
        std::fs::rename(self.path("copy"), self.file()).unwrap();
    }

    /// Waits until the inbox has exactly these messages, as sorted `KEY=STATUS`. A derived key ends
    /// at its `#` or `:`.
    #[track_caller]
    fn has(&self, messages: &str) {
        let sql = "SELECT substr(dedup_key, 1, min(instr(dedup_key || '#', '#'), instr(dedup_key || ':', ':'))) || '=' || status FROM inbox ORDER BY 1";
        wait(messages, || {
            self.rows("inbox", sql).replace('\n', " ") == messages
        });
    }

    /// Like [`Self::has`], and the vendor has got exactly the SENT ones.
    #[track_caller]
    fn expect(&self, messages: &str) {
        self.has(messages);
        assert_eq!(self.arrived(), messages.matches("=SENT").count());
    }

    fn arrived(&self) -> usize {
        self.vendor.ledger().totals().arrived as usize
    }

    fn reason(&self, key: &str) -> String {
        self.rows(
            "inbox",
            &format!("SELECT reason FROM inbox WHERE dedup_key = '{key}'"),
        )
    }

    /// Waits until the relay has stored this about the source.
    #[track_caller]
    fn reports(&self, text: &str) {
        wait(text, || {
            self.rows("inbox", "SELECT reason FROM source WHERE name = 'shop'")
                .contains(text)
        });
    }

    #[track_caller]
    fn assert_no_warning(&self) {
        assert_eq!(
            self.rows(
                "inbox",
                "SELECT state, reason FROM source WHERE name = 'shop'"
            ),
            "OK|"
        );
    }
}

/// `more` has further columns, each with its value in SQL.
fn insert(key: &str, more: &[(&str, &str)]) -> String {
    let (key, payload) = (
        format!("'{key}'"),
        format!(r#"'{{"text": "about {key}"}}'"#),
    );
    let mut columns = vec![
        ("dedup_key", &key[..]),
        ("kind", "'K'"),
        ("recipient", "'01000000001'"),
        ("payload", &payload),
    ];
    columns.retain(|(name, _)| more.iter().all(|(other, _)| other != name));
    let (names, values): (Vec<&str>, Vec<&str>) = columns.iter().chain(more).copied().unzip();
    format!(
        "INSERT INTO onceward_log ({}) VALUES ({});",
        names.join(", "),
        values.join(", ")
    )
}
