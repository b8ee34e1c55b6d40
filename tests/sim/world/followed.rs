//! Worlds with a followed source. The application syncs as little as SQLite's usual settings do,
//! and dies in the middle of its commits.

use std::time::Duration;

use onceward::internal::db;
use rusqlite::Connection;
use simvfs::{End, Fault};

use super::{Figures, STEPS, World, pass, stage, turn};

/// How the failure message begins when a message was sent for a row that the application no longer
/// has.
pub const TAKEN_BACK: &str = "sent for a row that was taken back";

/// As a mirror stores it when it has read an empty table.
pub const CURSOR: &str = r#"{"last_id": 0, "last_created_ms": 0, "reading": 0, "review": null, "missing_period": {"start": 0, "end": 0},
                             "missed": {"deleted": 0, "deleted_ids": null, "too_old": 0, "at_ms": 0}}"#;

const UNSYNCED_WAL: &str = "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL";
const ROLLBACK: &str = "PRAGMA journal_mode = DELETE; PRAGMA synchronous = FULL";
const SETTINGS: [&str; 5] = [
    UNSYNCED_WAL,
    ROLLBACK,
    "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL",
    "PRAGMA journal_mode = TRUNCATE; PRAGMA synchronous = FULL",
    "PRAGMA journal_mode = PERSIST; PRAGMA synchronous = FULL",
];

struct Application {
    settings: &'static str,
    connection: Option<Connection>,
}

impl Application {
    fn connect(&mut self) -> rusqlite::Result<&Connection> {
        if self.connection.is_none() {
            let connection = Connection::open(&stage().application)?;
            connection.execute_batch(self.settings)?;
            self.connection = Some(connection);
        }
        Ok(self.connection.as_ref().expect("just opened"))
    }

    fn insert(&mut self, key: u64, id: u64) -> rusqlite::Result<usize> {
        let sql = "INSERT INTO onceward_log (dedup_key, kind, recipient, payload, message_id) VALUES (?1, 'K', '010', '{}', ?2)";
        let done = self.connect().and_then(|connection| {
            connection.execute(sql, [format!("EVENT:{key}"), format!("id-{id:x}")])
        });
        self.connection.take_if(|_| done.is_err());
        done
    }
}

pub fn run(seed: u64, story: bool) -> Figures {
    run_with(
        World::new(seed, story),
        SETTINGS[seed as usize % SETTINGS.len()],
    )
}

/// The same if the agent's sync of the application's WAL did nothing.
pub fn run_without_sync(seed: u64) -> Figures {
    let world = World::new(seed, false);
    simvfs::forget_syncs_of(&db::beside(&stage().application, "-wal").to_string_lossy());
    run_with(world, UNSYNCED_WAL)
}

fn run_with(mut world: World, settings: &'static str) -> Figures {
    world.source = stage().mirror.clone();
    let mut application = Application {
        settings,
        connection: None,
    };
    for _ in 0..STEPS {
        match world.dice.below(100) {
            0..20 => {
                let done = application.insert(world.dice.below(30), world.dice.next());
                world.say(|| format!("the application inserts: {done:?}"));
            }
            20..24 => application.connection = None,
            24..27 => {
                // Nothing but the agent's own sync precedes this request.
                world.send_what_is_due();
                world.end_process(End::Power);
                application.connection = None;
            }
            27..30 => simvfs::arm(world.dice.below(8), Fault::Die),
            30..45 => world.relay(),
            _ => world.step(),
        }
        if simvfs::is_dead() {
            world.end_process(End::Kill);
            application.connection = None;
        }
    }
    world.finish_with(application)
}

/// The application dies at each call of one commit. Returns how often that left a hot journal.
pub fn die_in_each_step_of_a_commit() -> usize {
    let has_hot_journal = |calls: &u64| {
        let mut world = World::new(*calls, false);
        world.source = stage().mirror.clone();
        let mut application = Application {
            settings: ROLLBACK,
            connection: None,
        };
        application.connect().expect("connected");
        simvfs::arm(*calls, Fault::Die);
        let _ = application.insert(1, 1);
        world.end_process(End::Kill);
        application.connection = None;
        let look = world.agent().expect("it starts").relay.round(false);
        world.send_what_is_due();
        world.finish_with(application);
        look.is_err_and(|why| why.contains("hot journal"))
    };
    (0..24).filter(has_hot_journal).count()
}

impl World {
    fn send_what_is_due(&mut self) {
        for _ in 0..3 {
            self.relay();
            turn();
            self.work();
            pass(Duration::from_millis(200));
        }
    }

    /// The application starts again, which rolls a hot journal back. What its table has then must
    /// have been sent, and nothing else.
    fn finish_with(mut self, mut application: Application) -> Figures {
        simvfs::heal();
        application.connection = None;
        let rows: Vec<(String, String)> = (application.connect())
            .and_then(|log| {
                log.prepare("SELECT dedup_key, message_id FROM onceward_log")?
                    .query_map([], |row| row.try_into())?
                    .collect()
            })
            .expect("the application reads its table");
        drop(application);
        for id in self.vendor.script().known.keys() {
            assert!(
                rows.iter().any(|(_, known)| known == id),
                "{TAKEN_BACK}: {id}"
            );
        }
        self.events = rows.into_iter().map(|(key, _)| key).collect();
        self.figures.followed_events = self.events.len() as u64;
        self.finish()
    }
}
