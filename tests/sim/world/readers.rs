//! Worlds in which another process, such as Litestream, keeps read transactions open across failed
//! syncs and kills.

use std::path::PathBuf;

use onceward::internal::db::{self, Use};
use rusqlite::Connection;
use simvfs::End;

use super::{Figures, STEPS, Status, World, set_recorded_boot, stage, turn};

pub const INBOX: &str = "inbox.db";
pub const INBOX_WAL: &str = "inbox.db-wal";
pub const OUTBOX_WAL: &str = "outbox.db-wal";

/// A random world. It has to come to rest while the readers are open.
pub fn run(seed: u64, story: bool, disabled_rewrite: Option<&'static str>) -> Figures {
    let mut world = World::new(seed, story);
    world.disabled_rewrite = disabled_rewrite;
    for _ in 0..2 * STEPS {
        match world.dice.below(100) {
            0..8 => world.begin_reading(),
            8..11 => world.end_reading(),
            11..16 => world.checkpoint_unless_faulty(),
            16..19 => world.crash_after_failed_commit(),
            19 => simvfs::fail_next_sync(INBOX),
            20..22 => world.end_process(End::Power),
            _ => world.step(),
        }
        if simvfs::is_dead() {
            world.end_process(End::Kill);
        }
    }
    simvfs::heal();
    world.begin_reading();
    world.finish()
}

/// A commit's sync fails and the agent dies. SQLite's recovery then finds the commit in the cache,
/// and a reader keeps it there.
pub fn hole_in_the_inbox_wal(disabled_rewrite: Option<&'static str>) {
    let mut world = World::new(0, false);
    world.disabled_rewrite = disabled_rewrite;
    world.insert();
    world.come_to_rest();
    world.crash_after_failed_commit();
    world.begin_reading();
    world.send_and_cut_power();
    world.finish();
}

/// A claim's sync fails and the agent dies. A reader keeps that commit hidden, and the next start's
/// first rewrite fails too.
pub fn claim_that_appears_after_the_start() {
    let mut world = World {
        rounds_to_rest: 100,
        ..World::new(0, false)
    };
    world.come_to_rest();
    world.begin_reading();
    world.insert();
    simvfs::fail_next_sync(INBOX_WAL);
    world.relay();
    world.end_process(End::Kill);

    simvfs::fail_next_sync(INBOX_WAL);
    world.agent().expect("it starts");
    assert_eq!(world.statuses(), [], "the commit is not hidden");

    turn();
    assert_eq!(world.statuses()[0].2, Status::Error);
    world.finish();
}

/// The power fails after some requests, and again during the next start, which finds
/// `recorded_boot`.
pub fn two_power_cuts(recorded_boot: &str) {
    let mut world = World {
        rounds_to_rest: 100,
        ..World::new(0, false)
    };
    world.send_and_cut_power();
    set_recorded_boot(recorded_boot);
    simvfs::garble_rewrites(Some(INBOX_WAL));
    world.agent();
    simvfs::garble_rewrites(None);
    world.end_process(End::Power);
    world.finish();
}

/// One checkpoint stops at a reader's snapshot, and the sync of the next one loses the pages of
/// both.
pub fn hole_in_the_inbox_file(disabled_rewrite: Option<&'static str>) {
    let mut world = World::new(0, false);
    world.insert();
    world.come_to_rest();
    world.begin_reading();
    world.commit();
    world.checkpoint();
    world.begin_reading();
    simvfs::fail_next_sync(INBOX);
    assert!(!world.checkpoint(), "the sync did not fail");
    world.end_process(End::Kill);
    world.disabled_rewrite = disabled_rewrite;
    world.agent();
    // The next commit after a complete checkpoint overwrites the WAL.
    world.begin_reading();
    assert!(world.checkpoint());
    world.begin_reading();
    world.commit();
    world.end_process(End::Power);
    world.finish();
}

/// Like [`hole_in_the_inbox_wal`], with an insert that is acknowledged but not yet ingested when
/// the power fails.
pub fn hole_in_the_outbox_wal(disabled_rewrite: Option<&'static str>) {
    // With a damaged outbox it never comes to rest. With the rewrite, it has to within the same
    // rounds.
    let mut world = World {
        rounds_to_rest: 100,
        ..World::new(0, false)
    };
    world.insert();
    world.come_to_rest();
    simvfs::forgets_only_in("outbox.db");
    simvfs::fail_next_sync(OUTBOX_WAL);
    world.insert();
    simvfs::forgets_only_in(INBOX);
    assert_eq!(world.events.len(), 1, "the sync did not fail");
    world.end_process(End::Kill);
    world.begin_reading();
    world.agent();
    simvfs::drop_rewrites(disabled_rewrite);
    world.relay();
    simvfs::drop_rewrites(None);
    while world.events.len() < 3 {
        world.insert();
    }
    world.end_process(End::Power);
    world.finish();
}

impl World {
    /// Takes a new snapshot of each database, without closing the files in between.
    pub(super) fn begin_reading(&mut self) {
        self.say(|| "the readers take a snapshot".into());
        let read = |path: &PathBuf| -> Option<Connection> {
            let reader = db::open(path, Use::Reading).ok()?;
            reader
                .execute_batch("BEGIN; SELECT count(*) FROM sqlite_schema")
                .ok()?;
            Some(reader)
        };
        let paths = [&stage().inbox, &stage().outbox];
        self.readers = simvfs::in_other_process(|| paths.into_iter().filter_map(read).collect());
    }

    fn end_reading(&mut self) {
        self.say(|| "the readers close".into());
        self.readers.clear();
    }

    /// A checkpoint between a failed sync and the agent's recovery can make the loss permanent. See
    /// docs/reference/exceptions.md.
    fn checkpoint_unless_faulty(&mut self) {
        if self.agent.is_some() && simvfs::figures().1 == self.faults_before_start {
            self.checkpoint();
        }
    }

    fn checkpoint(&mut self) -> bool {
        let Ok(inbox) = db::open(&stage().inbox, Use::Own) else {
            return false;
        };
        let result = inbox.execute_batch("PRAGMA wal_checkpoint(PASSIVE)");
        self.say(|| format!("another process runs a checkpoint: {result:?}"));
        result.is_ok()
    }

    /// Makes the dispatcher commit a turn that changes no message.
    fn commit(&mut self) {
        let value = self.dice.next().to_string();
        let Some(agent) = self.agent() else { return };
        let result = agent.worker.dispatcher.write(move |turn| {
            turn.execute(
                "INSERT OR REPLACE INTO meta VALUES ('simulation', ?1)",
                [&value],
            )
        });
        self.say(|| format!("a commit: {result:?}"));
    }

    fn crash_after_failed_commit(&mut self) {
        self.commit();
        simvfs::fail_next_sync(INBOX_WAL);
        self.commit();
        self.end_process(End::Kill);
    }

    fn send_and_cut_power(&mut self) {
        while self.events.len() < 3 {
            self.insert();
        }
        // Without the relay's next round, the outbox does not learn of these requests.
        self.relay();
        let before = self.figures.requests;
        for _ in 0..3 {
            turn();
            self.work();
        }
        assert!(
            self.figures.requests > before,
            "the readers kept the agent from sending"
        );
        self.end_process(End::Power);
    }
}
