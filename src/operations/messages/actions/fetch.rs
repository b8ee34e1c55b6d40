//! Fetches messages from a shared outbox, so that `hold` and `cancel` can stop them before another
//! agent sends them.
//!
//! Any agent may claim a free row, so a command cannot stop it where it is. It claims the row for
//! this agent with a hold instead, and waits until the relay has ingested it. From there on, the
//! message is held or cancelled like any other. Whatever could not be fetched is reported in the
//! response, because it may still be sent.

use std::collections::BTreeSet;
use std::time::Duration;

use super::outcome::Changed;
use crate::base::clock;
use crate::config::SourceSettings;
use crate::model::reason::markers;
use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal};
use crate::store::db::DbError;
use crate::store::inbox::shared::hand_back;
use crate::store::inbox::{self, Filter};
use crate::store::outbox::shared::{Among, SharedRow, SharedStore};

/// The maximum number of rows that one search returns.
const FETCH_MAX: u32 = 10_000;
/// The longest wait for the next claimed message to be ingested.
const INGEST_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Searches a shared outbox. It also receives this agent's name in that outbox.
type Find<'a> = dyn FnMut(&mut dyn SharedStore, &str) -> Result<Vec<SharedRow>, DbError> + 'a;

#[derive(Clone, Copy, PartialEq)]
enum Mode {
    /// Only finds the rows.
    Search,
    Claim,
}

impl Operator {
    /// Claims the matching messages on hold, so that no other server sends them. Returns their ids.
    /// A dry run claims nothing.
    pub(super) fn fetch_all(
        &self,
        filter: &Filter,
        dry_run: bool,
        changed: &mut Changed,
    ) -> Vec<String> {
        let routes = &self.settings.routes;
        let mode = if dry_run { Mode::Search } else { Mode::Claim };
        let fetched = self.fetch(
            filter.source.as_deref(),
            mode,
            changed,
            &mut |server, this| {
                server.search(filter, routes, this, FETCH_MAX, Among::WaitingInLine)
            },
        );
        if dry_run && fetched.len() >= FETCH_MAX as usize {
            changed.text += " There may be more.";
        }

        let mut elsewhere = 0;
        for shared in self.shared_named(filter.source.as_deref()) {
            let rows = self.ask_shared(shared, |server, this| {
                server.search(filter, routes, this, 1_000, Among::All)
            });
            elsewhere += rows
                .unwrap_or_default()
                .iter()
                .filter(|row| row.agent.is_some())
                .count() as u32;
        }
        if elsewhere > 0 {
            let more = words::count(elsewhere, "more is", "more are");
            changed.text +=
                &format!(" {more} on other servers. Run this command on those servers, too.");
        }

        fetched
    }

    /// Claims named messages on hold. A dry run only counts them, and removes them from `names`.
    pub(super) fn fetch_named(
        &self,
        names: &mut Vec<String>,
        source: Option<&str>,
        dry_run: bool,
        changed: &mut Changed,
    ) -> Result<(), Refusal> {
        let unknown = self.take_missing(&mut names.clone(), source)?;
        if unknown.is_empty() {
            return Ok(());
        }

        // Search before claiming, because two outboxes may have the same key.
        let mut found = Vec::new();
        let waiting = self.fetch(
            source,
            Mode::Search,
            &mut Changed::default(),
            &mut |server, this| {
                let rows = server.free(&unknown, this)?;
                for message in rows.iter().map(|row| &row.record.message) {
                    found.extend(BTreeSet::from([
                        message.message_id.to_string(),
                        message.dedup_key.clone(),
                    ]));
                }
                Ok(rows)
            },
        );
        let is_twice = |name: &&String| found.iter().filter(|one| one == name).count() > 1;
        if let Some(name) = unknown.iter().find(is_twice) {
            let text = format!(
                "the key {name:?} is in several outboxes. Specify the source, or use the message ID"
            );
            return Err(Refusal::new(Kind::Conflict, text));
        }

        if dry_run {
            names.retain(|name| !found.contains(name));
            changed.changed += waiting.len() as u32;
        } else {
            self.fetch(source, Mode::Claim, changed, &mut |server, this| {
                server.free(&unknown, this)
            });
        }
        Ok(())
    }

    /// Fetches from each shared outbox, and reports those that fail in `changed`. Returns the ids.
    fn fetch(
        &self,
        source: Option<&str>,
        mode: Mode,
        changed: &mut Changed,
        find: &mut Find<'_>,
    ) -> Vec<String> {
        let mut fetched = Vec::new();
        for shared in self.shared_named(source) {
            if let Err(refusal) = self.fetch_from(shared, mode, find, &mut fetched) {
                let outbox = words::outbox(&shared.name);
                changed.text += &format!(
                    " Messages queued in {outbox} may still be sent: {}.",
                    refusal.text
                );
                changed.in_outboxes += 1; // at least
            }
        }
        fetched
    }

    fn fetch_from(
        &self,
        shared: &SourceSettings,
        mode: Mode,
        find: &mut Find<'_>,
        fetched: &mut Vec<String>,
    ) -> Result<(), Refusal> {
        let (mut server, this) = self.connect(&shared.name)?;

        // A message that is being handed back is neither in the inbox nor free. These are counted
        // first, so that the search finds any that become free meanwhile.
        let incomplete = match server.last_applied_change(&this)? {
            Some(applied) => hand_back::count_incomplete(&*self.read()?, &shared.name, applied)?,
            None => 0,
        };

        let result = self.fetch_free(server.as_mut(), &this, mode, find, fetched);
        if incomplete == 0 {
            return result;
        }
        Err(Refusal::try_again(format!(
            "this agent has not finished handing back {}. Run `onceward pause --all-servers`, start the agent, and repeat this command",
            words::count(incomplete, "message", "messages")
        )))
    }

    /// Claims the free rows that `find` returns, and waits until each is in the inbox.
    fn fetch_free(
        &self,
        server: &mut dyn SharedStore,
        this: &str,
        mode: Mode,
        find: &mut Find<'_>,
        fetched: &mut Vec<String>,
    ) -> Result<(), Refusal> {
        let is_here =
            |id: &str| Ok::<_, Refusal>(!inbox::named(&*self.read()?, id, None)?.is_empty());
        let mut last_progress = clock::mono();
        let sleep_and_time_out = |since| {
            std::thread::sleep(POLL_INTERVAL);
            clock::mono().saturating_duration_since(since) > INGEST_TIMEOUT
        };

        loop {
            let rows = find(server, this)?;
            let is_last = rows.len() < FETCH_MAX as usize;
            let mut ids = Vec::new();
            for row in rows {
                let id = row.record.message.message_id.to_string();
                if !is_here(&id)? {
                    ids.push(id);
                }
            }

            if ids.is_empty() || mode == Mode::Search {
                fetched.extend(ids);
                return Ok(());
            }
            if !self.settings.with_secrets {
                let text = "this server's agent is not running. Start it, or run this command on another server";
                return Err(Refusal::unavailable(text));
            }

            let asked = ids.len();
            let ids = server.fetch(&ids, this, markers::FETCHED)?;
            let missed = (asked - ids.len()) as u32;
            if ids.is_empty() {
                if sleep_and_time_out(last_progress) {
                    let text = "an application has locked the row, or this agent is not ingesting from that outbox. See `onceward status`";
                    return Err(Refusal::try_again(text));
                }
                continue; // the agent may have just started
            }

            // The search and the claim may have been slow, which says nothing about the agent.
            last_progress = clock::mono();
            for id in ids {
                while !is_here(&id)? {
                    if sleep_and_time_out(last_progress) {
                        let text = "the agent cannot ingest it right now. Messages that it has already claimed will be HELD";
                        return Err(Refusal::try_again(text));
                    }
                }
                last_progress = clock::mono();
                fetched.push(id);
            }

            if missed > 0 {
                let text = words::count(missed, "message was", "messages were");
                return Err(Refusal::try_again(format!(
                    "{text} locked by an application or claimed by another agent. Run this command again"
                )));
            }
            if is_last {
                return Ok(());
            }
        }
    }
}
