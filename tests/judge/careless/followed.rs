//! An application whose table the agent follows. It is restored from its own copies, whatever has
//! happened to the agent.

use rusqlite::{Connection, OpenFlags};

use super::Branch;
use super::books::Event;
use crate::support::{SOON, World, wait};

pub const SOURCE: &str = "clinic";

pub struct Clinic {
    /// The last id at the time of its last backup.
    backed_up_id: i64,
}

impl Clinic {
    pub fn new(world: &World) -> Self {
        let schema = world.exits(0, &["schema", "--follow"]);
        let path = world.path("clinic.db");
        Connection::open(&path)
            .and_then(|clinic| clinic.execute_batch(&schema))
            .expect("created");
        world.exits(
            0,
            &[
                "source",
                "add",
                SOURCE,
                path.to_str().expect("UTF-8"),
                "--follow",
            ],
        );
        Self { backed_up_id: 0 }
    }
}

impl Branch {
    fn last_clinic_id(&self) -> i64 {
        self.outbox(SOURCE)
            .query_row("SELECT ifnull(max(id), 0) FROM onceward_log", [], |row| {
                row.get(0)
            })
            .expect("read")
    }

    pub fn back_up_clinic(&mut self) {
        self.clinic.backed_up_id = self.last_clinic_id();
    }

    /// While the agent is off, the table goes back to its backup, and a job inserts the lost events
    /// again, in another order.
    pub fn restore_clinic(&mut self) {
        self.stop();
        let (id, columns) = (
            self.clinic.backed_up_id,
            "dedup_key, kind, recipient, payload, message_id, not_before_ms, action",
        );
        self.outbox(SOURCE)
            .execute_batch(&format!(
                "CREATE TEMP TABLE lost AS SELECT * FROM onceward_log WHERE id > {id};
                 DELETE FROM onceward_log WHERE id > {id};
                 UPDATE sqlite_sequence SET seq = {id};
                 INSERT INTO onceward_log ({columns}) SELECT {columns} FROM lost ORDER BY dedup_key DESC, id"
            ))
            .expect("restored");
        self.start();
        self.wait_for_clinic();
    }

    /// Cancels the event, or gives it a new time.
    pub fn ask_clinic(&self, event: &Event, time_ms: Option<i64>) {
        let sql = "INSERT INTO onceward_log (dedup_key, action, not_before_ms) VALUES (?1, iif(?2, 'reschedule', 'cancel'), ?2)";
        self.outbox(SOURCE)
            .execute(sql, (event.key(), time_ms))
            .expect("inserted");
        self.wait_for_clinic();
    }

    pub fn wait_for_clinic(&self) {
        let flags = OpenFlags::SQLITE_OPEN_READ_ONLY;
        let mirror =
            Connection::open_with_flags(self.world.path("state/mirrors/clinic.mirror.db"), flags)
                .expect("opened");
        mirror.busy_timeout(SOON).expect("set");
        let is_ingested = "SELECT value ->> 'last_id' = ?1 AND NOT EXISTS (SELECT 1 FROM outbox WHERE status IN ('PENDING', 'PUBLISHING'))
                                  AND NOT EXISTS (SELECT 1 FROM outbox_conflict) FROM outbox_meta WHERE key = 'log'";
        let last_id = self.last_clinic_id();
        wait("the log is ingested", || {
            mirror
                .query_row(is_ingested, [last_id], |row| row.get(0))
                .expect("read")
        });
    }
}
