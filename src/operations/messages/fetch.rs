//! Fetches messages from a shared outbox, so that `hold` and `cancel` can stop them before another
//! agent sends them.

use std::collections::BTreeSet;
use std::time::Duration;

use super::batch::Changed;
use crate::base::clock;
use crate::config::SourceSettings;
use crate::model::reason::legacy;
use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal};
use crate::store::db::DbError;
use crate::store::inbox::shared::hand_back;
use crate::store::inbox::{self, Selection};
use crate::store::outbox::shared::{Among, SharedRow, SharedStore};

const FETCH_MAX: u32 = 10_000;
/// The longest wait for the next claimed message to be ingested.
const INGEST_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

type Find<'a> = dyn FnMut(&mut dyn SharedStore, &str) -> Result<Vec<SharedRow>, DbError> + 'a;

impl Operator {
    /// Claims the matching messages on hold, so that no other server sends them. Returns their ids.
    /// A dry run claims nothing.
    pub(super) fn fetch_all(
        &self,
        filter: &Selection,
        dry_run: bool,
        changed: &mut Changed,
    ) -> Vec<String> {
        let routes = &self.settings.routes;
        let fetched = self.fetch(
            filter.source.as_deref(),
            dry_run,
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
        let mut unknown = Vec::new();
        let mut found = Vec::new();
        for name in names.iter() {
            if inbox::named(&*self.read()?, name, source)?.is_empty() {
                unknown.push(name.clone());
            }
        }
        if unknown.is_empty() {
            return Ok(());
        }
        // Search before claiming, because two outboxes may have the same key.
        let waiting = self.fetch(
            source,
            true,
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
            self.fetch(source, false, changed, &mut |server, this| {
                server.free(&unknown, this)
            });
        }
        Ok(())
    }

    fn fetch(
        &self,
        source: Option<&str>,
        dry_run: bool,
        changed: &mut Changed,
        find: &mut Find<'_>,
    ) -> Vec<String> {
        let mut fetched = Vec::new();
        for shared in self.shared_named(source) {
            if let Err(refusal) = self.fetch_from(shared, dry_run, find, &mut fetched) {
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
        dry_run: bool,
        find: &mut Find<'_>,
        fetched: &mut Vec<String>,
    ) -> Result<(), Refusal> {
        let (mut server, this) = self.connect(&shared.name)?;
        // These are neither in the inbox nor free. They are counted first, so that the search finds
        // any that become free meanwhile.
        let incomplete = match server.last_applied_change(&this)? {
            Some(told) => hand_back::count_incomplete(&*self.read()?, &shared.name, told)?,
            None => 0,
        };
        let result = self.fetch_free(server.as_mut(), &this, dry_run, find, fetched);
        if incomplete == 0 {
            return result;
        }
        Err(Refusal::try_again(format!(
            "this agent has not finished handing back {}. Run `onceward pause --all-servers`, start the agent, and repeat this command",
            words::count(incomplete, "message", "messages")
        )))
    }

    fn fetch_free(
        &self,
        server: &mut dyn SharedStore,
        this: &str,
        dry_run: bool,
        find: &mut Find<'_>,
        fetched: &mut Vec<String>,
    ) -> Result<(), Refusal> {
        let is_here =
            |id: &str| Ok::<_, Refusal>(!inbox::named(&*self.read()?, id, None)?.is_empty());
        let mut last = clock::mono();
        let waits_too_long = |last| {
            std::thread::sleep(POLL_INTERVAL);
            clock::mono().saturating_duration_since(last) > INGEST_TIMEOUT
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
            if ids.is_empty() || dry_run {
                fetched.extend(ids);
                return Ok(());
            }
            if !self.settings.with_secrets {
                let text = "this server's agent is not running. Start it, or run this command on another server";
                return Err(Refusal::unavailable(text));
            }
            let asked = ids.len();
            let ids = server.fetch(&ids, this, legacy::FETCHED)?;
            let missed = (asked - ids.len()) as u32;
            if ids.is_empty() {
                if waits_too_long(last) {
                    let text = "an application has locked the row, or this agent is not ingesting from that outbox. See `onceward status`";
                    return Err(Refusal::try_again(text));
                }
                continue; // it may have just started
            }
            // the search and the claim may have been slow, which says nothing about the agent
            last = clock::mono();
            for id in ids {
                while !is_here(&id)? {
                    if waits_too_long(last) {
                        let text = "the agent cannot ingest it now. Messages that it has already claimed will be HELD";
                        return Err(Refusal::try_again(text));
                    }
                }
                last = clock::mono();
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
