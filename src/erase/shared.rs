//! The part of a pass that covers a PostgreSQL outbox. Only its owner can stop a claimed message,
//! so other agents get a cancel request.

use std::collections::BTreeMap;

use super::Remainder;
use super::sweep::{Effect, Sweep};
use crate::base::clock;
use crate::model::lifecycle::Status;
use crate::model::reason::markers;
use crate::operations::Refusal;
use crate::operations::sources::sharing::BULK_TIMEOUT;
use crate::operations::text::words;
use crate::store::inbox;
use crate::store::outbox::shared::{SharedRow, SharedStore};

/// How recently an agent must have been seen for `erase` to wait for its answer. Any other agent
/// applies its requests before it sends again.
const RUNNING_WITHIN_MS: i64 = 20_000;

/// A cancel request for a message that another agent owns.
pub(super) struct RemoteCancel {
    source: String,
    key: String,
    owner: String,
    /// The row in `outbox_request`, until it is answered.
    unanswered: Option<i64>,
}

impl Sweep<'_> {
    /// Erases the customer in a shared outbox. Returns how many rows it found, plus how many
    /// answers of running agents it still expects.
    pub(super) fn shared(&mut self, source: &str) -> Result<usize, Refusal> {
        let (mut server, this) = self.operator.connect(source)?;
        let others: Vec<_> = server
            .agents(&this)?
            .into_iter()
            .filter(|agent| !agent.is_this)
            .collect();
        for agent in &others {
            self.leave(Remainder::OtherAgent, words::host(&agent.id));
        }
        self.leave(Remainder::Postgres, source);

        let since_ms = clock::wall_ms() - RUNNING_WITHIN_MS;
        let is_running = |id: &str| {
            others
                .iter()
                .any(|agent| agent.id == id && agent.seen_at_ms > Some(since_ms))
        };

        let mut server = server.with_patience(BULK_TIMEOUT);
        let rows = server.rows_of_customer(&self.customer, &this)?;
        // Request the cancellations before the wipe, after which a repeated run could not find the
        // rows.
        if self.writes {
            self.cancel_elsewhere(server.as_mut(), source, &this, &rows)?;
        }

        let mut reachable = Vec::new();
        let mut awaited = 0;
        for row in rows {
            let key = row.record.message.dedup_key.clone();
            let status = row.record.status;
            let is_requested = !self.writes || self.has_requested(source, &key);
            let key = (source.to_owned(), key);

            match row.agent.as_deref().filter(|agent| *agent != this) {
                Some(owner) if !status.is_finished() => {
                    let will_cancel = is_requested && is_running(owner);
                    if will_cancel {
                        self.seen.insert(key, Effect::Cancels);
                        awaited += 1;
                    }
                    if self.writes || !will_cancel {
                        self.leave(Remainder::WaitingElsewhere, words::host(owner));
                    }
                    continue;
                }
                // The request may have come too late.
                Some(_) if status != Status::Cancelled => {
                    self.seen.insert(key, Effect::on(status));
                }
                _ => {
                    self.seen.entry(key).or_insert(Effect::on(status));
                }
            }
            reachable.push(row);
        }

        // Wipe even without rows: an earlier attempt may have wiped them in a commit that has not
        // reached the standby.
        if self.writes {
            self.finish_rows(server.as_mut(), &this, &reachable)?;
            server.wipe(&reachable)?;
        }

        for owner in self.owners_without_answer(server.as_mut(), source)? {
            if is_running(&owner) {
                self.leave(Remainder::WaitingElsewhere, words::host(&owner));
                awaited += 1;
            }
        }
        Ok(reachable.len() + awaited)
    }

    fn has_requested(&self, source: &str, key: &str) -> bool {
        self.remote_cancels
            .iter()
            .any(|cancel| cancel.source == source && cancel.key == key)
    }

    /// Asks the other agents to cancel their messages among `rows`. This includes messages that a
    /// vendor has had, because their rows do not show a waiting copy or a later retry.
    fn cancel_elsewhere(
        &mut self,
        server: &mut dyn SharedStore,
        source: &str,
        this: &str,
        rows: &[SharedRow],
    ) -> Result<(), Refusal> {
        let owners: BTreeMap<&str, &str> = rows
            .iter()
            .filter(|row| {
                !matches!(
                    row.record.status,
                    Status::Cancelled | Status::Skipped | Status::Expired
                )
            })
            .filter_map(|row| Some((row.record.message.dedup_key.as_str(), row.agent.as_deref()?)))
            .filter(|(key, owner)| *owner != this && !self.has_requested(source, key))
            .collect();
        if owners.is_empty() {
            return Ok(());
        }

        let keys = Vec::from_iter(owners.keys().copied());
        for (key, request) in server.request_cancels(&keys)? {
            let owner = owners
                .get(key.as_str())
                .copied()
                .unwrap_or_default()
                .to_owned();
            self.remote_cancels.push(RemoteCancel {
                source: source.to_owned(),
                key,
                owner,
                unanswered: Some(request),
            });
        }
        Ok(())
    }

    /// The owner of each cancel request that is still unanswered.
    fn owners_without_answer(
        &mut self,
        server: &mut dyn SharedStore,
        source: &str,
    ) -> Result<Vec<String>, Refusal> {
        let mut owners = Vec::new();
        for cancel in &mut self.remote_cancels {
            if cancel.source != source {
                continue;
            }
            let Some(request) = cancel.unanswered else {
                continue;
            };
            match server.decision(request)? {
                Some(_) => cancel.unanswered = None,
                None => owners.push(cancel.owner.clone()),
            }
        }
        Ok(owners)
    }

    /// Gives the unfinished `rows` the final status that their erased messages have in the inbox.
    fn finish_rows(
        &self,
        server: &mut dyn SharedStore,
        this: &str,
        rows: &[SharedRow],
    ) -> Result<(), Refusal> {
        let open = rows.iter().filter(|row| !row.record.status.is_finished());
        let ids: Vec<String> = open
            .map(|row| row.record.message.message_id.to_string())
            .collect();

        // A running agent ingests unclaimed rows on hold. A later pass cancels them in the inbox,
        // which gives each its event.
        if self.operator.settings.with_secrets && !ids.is_empty() {
            server.fetch(&ids, this, markers::FETCHED)?;
        }

        let reader = self.operator.read()?;
        for id in &ids {
            let records = inbox::records(&reader, &inbox::named(&reader, id, None)?)?;
            for record in &records {
                if record.wiped && record.status.is_finished() {
                    server.finish_own(record, this)?;
                }
            }
        }
        Ok(())
    }
}
