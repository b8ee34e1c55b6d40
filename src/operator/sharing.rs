//! Outboxes in PostgreSQL, which several agents share: who they are, what each holds, and what becomes of it if one never comes back.

use std::sync::PoisonError;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::change::FETCHED;
use super::changes::Changed;
use super::check::{Grade, Verdicts};
use super::{Kind, Operator, Refusal, Request, words};
use crate::clock;
use crate::config::SourceSettings;
use crate::db::DbError;
use crate::db::migrate::POSTGRES;
use crate::inbox::{self, By, Filter};
use crate::message::DestinationName;
use crate::outbox::postgres::people::{Among, Reassigned, SharedRow, SharingAgent};
use crate::outbox::postgres::{Server, name_there};
use crate::policy::route;

/// People wait this long for an outbox.
const PATIENCE: Duration = Duration::from_secs(2);
/// After that they do not wait for it again at once: a page asks every few seconds.
const PAUSE: Duration = Duration::from_secs(10);
/// A million messages change hands in a few minutes.
pub(super) const LONG: Duration = Duration::from_secs(540);
/// So many messages are fetched at once.
const FETCH_MAX: u32 = 10_000;
/// The agent takes at least one of them over in this time.
const ARRIVAL: Duration = Duration::from_secs(5);
const TICK: Duration = Duration::from_millis(20);

/// Finds messages in a shared outbox, for the agent of this name.
type Find<'a> = dyn FnMut(&mut Server, &str) -> Result<Vec<SharedRow>, DbError> + 'a;

/// Gives the messages of an agent that never comes back to this one.
#[derive(Clone, Debug, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct Reassign {
    /// The outbox
    #[arg(value_name = "NAME")]
    pub source: String,
    /// The agent, as `source list` names it
    #[arg(long)]
    pub from: String,
}

impl Request for Reassign {
    const NAME: &'static str = "reassign";
    const ACTS: bool = true;
    /// What was done.
    type Answer = String;

    fn answer(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let (server, this) = operator.connect(&self.source)?;
        let mut server = server.with_patience(LONG);
        let host = format!("{}:", self.from);
        let agents = server.agents(&this)?;
        let is_meant = |one: &&SharingAgent| one.id == self.from || one.id.starts_with(&host);
        let agent = match agents.iter().filter(is_meant).collect::<Vec<_>>()[..] {
            [one] => one,
            [] => {
                return Err(Refusal::not_found(format!(
                    "no agent {:?}. See `onceward source list`",
                    self.from
                )));
            }
            _ => return Err(Refusal::new(Kind::Usage, "several agents are on that host: give the whole id")),
        };
        if agent.is_this {
            return Err(Refusal::new(Kind::Usage, "that is this agent itself"));
        }
        let settings = &operator.settings;
        let longest = settings.destinations.iter().map(|one| one.timeout).max().unwrap_or_default();
        let (from, last_seen) = (&agent.id, agent.seen_at_ms.unwrap_or_default());
        let last_seen =
            clock::local(last_seen, &settings.agent.timezone).strftime("%Y-%m-%d %H:%M").to_string();
        let (doubtful, held, free) = match server.reassign(from, &this, &last_seen, longest)? {
            Reassigned::Done { doubtful, held, free } => (doubtful as u32, held as u32, free as u32),
            Reassigned::TooEarly(seen_s, silent_s) => {
                let seen = words::span(seen_s * 1_000);
                return Err(Refusal::new(
                    Kind::TryAgain,
                    format!(
                        "{from} was seen {seen} ago, and may still be sending. Stop it, and try again {silent_s} s after that"
                    ),
                ));
            }
        };
        let (by, target) =
            (By { who: who.to_owned(), did: "REASSIGN", note: Some(from.clone()) }, self.source.clone());
        operator.write(move |turn| turn.audit(&by, &target, None, None))?;
        let free = words::count(free, "message was", "messages were");
        let mut text = format!("{free} certainly not sent, and others can send them now.");
        if doubtful > 0 {
            text += &format!(
                " {} ERROR here, even if on hold there: nobody knows what that agent did last. Ask the vendor, then use `onceward \
                 settle`.",
                words::count(doubtful, "may have been sent, and becomes", "may have been sent, and become")
            );
        }
        if held > 0 {
            text += &format!(
                " The database has failed over since that agent was seen, so all that waits there ({held}) may have been sent, too: it \
                 is HELD here. See `onceward queue --state held`, then `release` or `cancel`."
            );
        }
        Ok(text)
    }
}

impl Operator {
    /// Asks a shared outbox something. `ask` gets the name that this agent has there. If there is no answer, says why.
    pub(super) fn ask_shared<T>(
        &self,
        source: &SourceSettings,
        ask: impl FnOnce(&mut Server, &str) -> Result<T, DbError>,
    ) -> Result<T, String> {
        let (name, begun) = (&source.name, clock::mono());
        let silent = || self.silent.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, why)) = silent().get(name).filter(|(until, _)| begun < *until) {
            return Err(why.clone());
        }
        let ask = || {
            let (server, this) = self.connect(name)?;
            Ok(ask(&mut server.with_patience(PATIENCE), &this)?)
        };
        ask().map_err(|refusal: Refusal| {
            let now = clock::mono();
            if now.saturating_duration_since(begun) >= PATIENCE {
                silent().insert(name.clone(), (now + PAUSE, refusal.text.clone()));
            }
            refusal.text
        })
    }

    /// Any server may send what waits in a shared outbox. So that a person can stop it, this agent fetches it first, on hold: here all
    /// that a filter leaves. Returns the ids; with `dry_run`, of those that it would fetch.
    pub(super) fn fetch_all(&self, filter: &Filter, dry_run: bool, changed: &mut Changed) -> Vec<String> {
        let routes = &self.settings.routes;
        let fetched = self.fetch(filter.source.as_deref(), dry_run, changed, &mut |server, this| {
            server.search(filter, routes, this, FETCH_MAX, Among::WaitingInLine)
        });
        if dry_run && fetched.len() >= FETCH_MAX as usize {
            changed.text += " There may be more.";
        }
        let mut elsewhere = 0;
        for shared in self.shared_named(filter.source.as_deref()) {
            let rows = self
                .ask_shared(shared, |server, this| server.search(filter, routes, this, 1_000, Among::All));
            elsewhere += rows.unwrap_or_default().iter().filter(|row| row.agent.is_some()).count() as u32;
        }
        if elsewhere > 0 {
            let more = words::count(elsewhere, "more is", "more are");
            changed.text += &format!(" {more} on other servers: run this there, too.");
        }
        fetched
    }

    /// The same for messages that a person names. With `dry_run`, takes those out of the names, and only counts them.
    pub(super) fn fetch_named(
        &self,
        names: &mut Vec<String>,
        source: Option<&str>,
        dry_run: bool,
        changed: &mut Changed,
    ) -> Result<(), Refusal> {
        let (mut unknown, mut found) = (Vec::new(), Vec::new());
        for name in names.iter() {
            if inbox::named(&*self.read()?, name, source)?.is_empty() {
                unknown.push(name.clone());
            }
        }
        if unknown.is_empty() {
            return Ok(());
        }
        // First only a look: two outboxes may have the same key.
        let waiting = self.fetch(source, true, &mut Changed::default(), &mut |server, this| {
            let rows = server.free(&unknown, this)?;
            for message in rows.iter().map(|row| &row.record.message) {
                found.extend([message.message_id.to_string(), message.dedup_key.clone()]);
            }
            Ok(rows)
        });
        let is_twice = |name: &&String| found.iter().filter(|one| one == name).count() > 1;
        if let Some(name) = unknown.iter().find(is_twice) {
            let text = format!(
                "the key {name:?} is in several outboxes. Name one as the source, or use the message id"
            );
            return Err(Refusal::new(Kind::Conflict, text));
        }
        if dry_run {
            names.retain(|name| !found.contains(name));
            changed.changed += waiting.len() as u32;
        } else {
            self.fetch(source, false, changed, &mut |server, this| server.free(&unknown, this));
        }
        Ok(())
    }

    /// The shared outboxes; with a name, only that one.
    pub(super) fn shared_named(&self, name: Option<&str>) -> impl Iterator<Item = &SourceSettings> {
        self.settings.sources.iter().filter(move |one| name.is_none_or(|name| name == one.name))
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
                changed.text += &format!(" What waits in {outbox} may still be sent: {}.", refusal.text);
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
        let is_here = |id: &str| Ok::<_, Refusal>(!inbox::named(&*self.read()?, id, None)?.is_empty());
        let mut last = clock::mono();
        let waits_too_long = |last| {
            std::thread::sleep(TICK);
            clock::mono().saturating_duration_since(last) > ARRIVAL
        };
        loop {
            let rows = find(&mut server, &this)?;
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
                let text = "this server's agent is not running. Start it, or do this on another server";
                return Err(Refusal::unavailable(text));
            }
            let asked = ids.len();
            let ids = server.fetch(&ids, &this, FETCHED)?;
            let missed = (asked - ids.len()) as u32;
            if ids.is_empty() {
                if waits_too_long(last) {
                    let text = "a program is just changing it, or `onceward status` says why this agent takes nothing from there";
                    return Err(Refusal::try_again(text));
                }
                continue; // it may have just started
            }
            for id in ids {
                while !is_here(&id)? {
                    if waits_too_long(last) {
                        let text =
                            "the agent does not take it over now. What it had asked for already will be HELD";
                        return Err(Refusal::try_again(text));
                    }
                }
                last = clock::mono();
                fetched.push(id);
            }
            if missed > 0 {
                let text = words::count(missed, "message was", "messages were");
                return Err(Refusal::try_again(format!(
                    "{text} just being changed by a program, or taken by another agent. Run this again"
                )));
            }
            if is_last {
                return Ok(());
            }
        }
    }

    /// A connection to a shared outbox, with passwords, and the name that this agent has there.
    pub(super) fn connect(&self, name: &str) -> Result<(Server, String), Refusal> {
        let settings = self.settings_with_secrets()?;
        let source = settings.sources.iter().find(|source| source.name == name);
        let source =
            source.ok_or_else(|| Refusal::not_found(format!("the settings have no [[source]] {name:?}")))?;
        Ok((Server::new(source), name_there(&inbox::agent_id(&*self.read()?)?, name)))
    }

    /// Finds out where a message goes that another agent has, or none: all have the same routes.
    pub(super) fn routed(&self, mut row: SharedRow) -> SharedRow {
        let message = &mut row.record.message;
        if message.destination.as_str().is_empty() {
            let destination = route::destination(&self.settings.routes, &message.kind);
            message.destination = DestinationName::new(destination.unwrap_or_default());
        }
        row
    }
}

/// For `check`: tries a shared outbox.
pub(super) fn check(verdicts: &mut Verdicts, source: &SourceSettings) {
    let what = format!("source {}", source.name);
    let begun = clock::mono();
    let mut server = Server::new(source);
    match server.check().and_then(|warnings| Ok((warnings, server.format_version()?))) {
        Err(error) => verdicts.add(Grade::Bad, &what, error.to_string()),
        Ok((warnings, version)) => {
            let ms = clock::mono().saturating_duration_since(begun).as_millis();
            verdicts.add(
                Grade::Ok,
                &what,
                format!("{}: connected, with a transaction, in {ms} ms", source.url),
            );
            verdicts.warn_if_outdated(&source.name, version, &POSTGRES);
            warnings.into_iter().for_each(|text| verdicts.add(Grade::Warning, &what, text));
        }
    }
}
