//! The two marks of a planned move to another server: `Retirement` on the old inbox, and
//! `FinalMark` on its backup.
//!
//! # Invariants
//!
//! - **A backup becomes final only after its state is retired.** Only then may `adopt --moved` keep
//!   the agent's id. So at most one of the two can send without an operator's review.

use std::collections::BTreeMap;

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use crate::store::db::DbError;
use crate::store::inbox::meta_keys::{meta_json, set_meta_json};
use crate::store::inbox::{Did, Inbox, Meta, Turn, agent_id, meta, remove_meta};

/// Marks an inbox that no longer sends.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Retirement {
    pub(crate) agent: String,
    pub(crate) turn: i64,
}

impl Retirement {
    pub(crate) const EXPLANATION: &str = "this server was retired by `onceward backup --final`. To cancel the move, restore that backup \
                                          here and run `onceward adopt --moved`";

    pub(crate) fn exists(inbox: &Connection) -> rusqlite::Result<bool> {
        Ok(meta(inbox, Meta::Retired)?.is_some())
    }

    pub(crate) fn read(inbox: &Connection) -> rusqlite::Result<Option<Self>> {
        meta_json(inbox, Meta::Retired)
    }

    pub(crate) fn remove(inbox: &Connection) -> rusqlite::Result<()> {
        remove_meta(inbox, Meta::Retired).map(drop)
    }
}

/// Marks the backup of a retired inbox.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct FinalMark {
    pub(crate) retirement: Retirement,
    pub(crate) last_change: i64,
    /// The outbox files that belonged to the agent.
    pub(crate) sources: Vec<String>,
    /// The id of the old machine, whose witness directory supplied `batch_witnesses`.
    pub(crate) machine: String,
    pub(crate) batch_witnesses: BTreeMap<String, String>,
}

impl FinalMark {
    pub(crate) fn read(inbox: &Connection) -> rusqlite::Result<Option<Self>> {
        meta_json(inbox, Meta::Final)
    }

    pub(crate) fn store(&self, inbox: &Connection) -> rusqlite::Result<()> {
        set_meta_json(inbox, Meta::Final, self)
    }

    pub(crate) fn remove(inbox: &Connection) -> rusqlite::Result<()> {
        remove_meta(inbox, Meta::Final).map(drop)
    }
}

/// Whether this agent has completed a move by `adopt --moved`.
pub(crate) fn has_moved(inbox: &Connection) -> rusqlite::Result<bool> {
    inbox
        .prepare("SELECT 1 FROM audit WHERE target = ?1 AND did = ?2")?
        .exists((agent_id(inbox)?, Did::Move.as_str()))
}

impl Inbox {
    pub(crate) fn is_retired(&self) -> Result<bool, DbError> {
        Retirement::exists(&self.connection).map_err(|error| DbError::new(&self.path, error))
    }
}

impl Turn<'_> {
    pub(crate) fn retire(&self) -> rusqlite::Result<Retirement> {
        let retirement = Retirement {
            agent: agent_id(self)?,
            turn: self.number(),
        };
        set_meta_json(self, Meta::Retired, &retirement)?;
        Ok(retirement)
    }

    /// Ends a planned move: this agent takes the retired agent's place and resumes sending. Removes
    /// only the doubt that this restore added; messages keep their holds and any earlier doubt.
    pub(crate) fn complete_move(&self) -> rusqlite::Result<()> {
        self.remove_restore_doubt(None)?;

        // Any remaining doubt came from the files that the restore replaced.
        let mut select = self.prepare("SELECT id FROM doubt CROSS JOIN inbox ON id = message WHERE cause <> 'RETRY' AND status = 'PENDING'")?;
        let in_doubt: Vec<i64> = select
            .query_map([], |row| row.get(0))?
            .collect::<rusqlite::Result<_>>()?;
        for id in in_doubt {
            self.hold_for_restore(id, false)?;
        }

        self.resume_sending()
    }
}
