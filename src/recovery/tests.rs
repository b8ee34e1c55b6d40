//! Backups, and the steps that the tests of `restore` and `adopt` share.

use std::path::PathBuf;

use jiff::tz::TimeZone;
use rusqlite::Connection;

use super::{backup, moving, restore};
use crate::engine::tests::Server;
use crate::operations::Refusal;
use crate::store::inbox::recovery::moving::{FinalMark, Retirement};
use crate::store::inbox::{self, Witness, Witnessed};
use crate::store::tests::{add_message, run, states};

impl Server {
    pub(super) fn back_up(&self) -> PathBuf {
        let folder = self.path("backup");
        backup::backup(&self.state_dir(), &TimeZone::UTC, &folder).unwrap();
        folder
    }

    pub(super) fn retire(&self) -> Result<PathBuf, Refusal> {
        let folder = self.path("final");
        moving::final_backup(&self.state_dir(), &TimeZone::UTC, &folder)?;
        Ok(folder)
    }

    pub(super) fn restore(&self, backup: &std::path::Path) {
        restore::run(&self.state_dir(), backup).unwrap();
    }

    /// Lets the witness see this turn of the agent.
    pub(super) fn witness(&self, turn: i64) {
        Witness::open(&self.state_dir())
            .unwrap()
            .begin(&self.agent_id(), turn)
            .unwrap();
    }

    pub(super) fn is_final(&self) -> bool {
        FinalMark::read(&self.inbox()).unwrap().is_some()
    }
}

#[test]
fn a_backup_waits_for_adopt_and_inherits_no_claim_to_be_complete() {
    let old = Server::new();
    let new = Server::new();
    new.restore(&old.retire().unwrap());
    add_message(&new.inbox(), "a", "");
    let witnessed = Witnessed {
        agent: "old".into(),
        turn: 0,
        complete_after_ms: 0,
        continues_backup: true,
        covers_backup: true,
    };
    witnessed.store(&new.inbox()).unwrap();
    assert!(new.is_final());

    let copy = Connection::open(new.back_up().join("inbox.db")).unwrap();
    assert_eq!(states(&copy), "PENDING (RESTORE)");
    assert!(inbox::needs_adopt(&copy).unwrap().is_some());
    assert!(FinalMark::read(&copy).unwrap().is_none() && Witnessed::read(&copy).unwrap().is_none());
}

#[test]
fn a_backup_is_not_mixed_with_the_files_of_another() {
    let server = Server::new();
    let folder = server.path("backup");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("shop.mirror.db"), "").unwrap();

    assert!(backup::backup(&server.state_dir(), &TimeZone::UTC, &folder).is_err());
}

#[test]
fn only_a_complete_history_is_retired_and_then_accepts_nothing() {
    let server = Server::new();
    server.witness(9);
    assert!(
        server.retire().is_err(),
        "the witness has seen a later turn"
    );
    server.witness(0);
    inbox::mark_as_copy(&server.inbox(), "restored").unwrap();
    assert!(server.retire().is_err(), "it waits for adopt");

    run(&server.inbox(), "DELETE FROM meta WHERE key = 'held'");
    server.retire().unwrap();
    assert_eq!(Retirement::exists(&server.inbox()), Ok(true));
    assert!(
        server
            .outbox()
            .execute("INSERT INTO suppress (recipient) VALUES ('1')", [])
            .is_err()
    );
}

#[test]
fn a_failed_final_backup_ends_the_retirement_only_if_no_other_exists() {
    let server = Server::new();
    let (mirror, _application) = server.follow_application();
    let retire = |name: &str, can_copy: bool| {
        let broken = mirror.path.with_file_name("broken.mirror.db");
        if !can_copy {
            std::fs::write(
                &broken,
                "not a database, but long enough to be taken for one".repeat(9),
            )
            .unwrap();
        }
        let copied = moving::final_backup(&server.state_dir(), &TimeZone::UTC, &server.path(name));
        let _ = std::fs::remove_file(broken);
        assert_eq!(copied.is_ok(), can_copy);
        Retirement::exists(&server.inbox()).unwrap()
    };

    assert_eq!(
        [retire("1", false), retire("2", true), retire("3", false)],
        [false, true, true]
    );
}
