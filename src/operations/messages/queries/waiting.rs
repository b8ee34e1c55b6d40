//! Tells each listed message what it waits for.
//!
//! The reason comes from the view `wait_reason` in `schema.sql`, so that SQL and the agent cannot
//! disagree. Only the reasons of a message outside this inbox are added here.

use rusqlite::Connection;

use super::queue::Summary;
use crate::base::clock;
use crate::model::lifecycle::Status;
use crate::model::wait::WaitReason;
use crate::operations::destinations::obstacle::Obstacles;
use crate::store::inbox;
use crate::store::inbox::rules::views::{self, WaitFacts};

impl Summary {
    /// Sets [`Self::waits_for`].
    pub(crate) fn explain_wait(
        &mut self,
        inbox: &Connection,
        obstacles: &Obstacles<'_>,
    ) -> rusqlite::Result<()> {
        self.waits_for = match self.reason_to_wait(inbox, obstacles, None)? {
            Some(_) if self.agent.is_some() => Some(WaitReason::OtherAgent),
            Some(WaitReason::Turn) if self.in_outbox => {
                let is_unusable = inbox::sources(inbox)?
                    .iter()
                    .any(|source| source.name == self.source && !source.is_ok());
                Some(if is_unusable {
                    WaitReason::Source
                } else {
                    WaitReason::Ingest
                })
            }
            reason => reason,
        };
        Ok(())
    }

    /// The message as it would be if it were released, to be sent from `not_before_ms`.
    pub(crate) fn if_released(
        &self,
        not_before_ms: i64,
        inbox: &Connection,
        obstacles: &Obstacles<'_>,
    ) -> rusqlite::Result<Self> {
        let released = Self {
            status: Status::Pending,
            reason: None,
            due_ms: Some(not_before_ms),
            hours_ms: None,
            ..self.clone()
        };
        Ok(Self {
            waits_for: released.reason_to_wait(inbox, obstacles, Some(not_before_ms))?,
            ..released
        })
    }

    fn reason_to_wait(
        &self,
        inbox: &Connection,
        obstacles: &Obstacles<'_>,
        not_before_ms: Option<i64>,
    ) -> rusqlite::Result<Option<WaitReason>> {
        let facts = WaitFacts {
            message_id: &self.message_id,
            source: &self.source,
            destination: &self.destination,
            status: self.status,
            reason: self.reason.as_deref(),
            not_before_ms,
            due_ms: self.due_ms.unwrap_or(0),
        };
        views::waits_for(inbox, &facts, obstacles.suspension(), clock::wall_ms())
    }
}
