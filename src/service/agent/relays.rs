//! Runs one relay per row of the table `source` and per mirror of a removed source, and none while
//! the inbox waits for `adopt`. The table is polled, so a command's changes take effect without a
//! restart. Each poll also replaces any relay that has crashed.

use std::path::PathBuf;
use std::thread::JoinHandle;
use std::time::Duration;

use crossbeam_channel::Receiver;
use rusqlite::Connection;

use super::{StartError, join_all, spawn};
use crate::base::channel;
use crate::base::current::Current;
use crate::base::health::{CRASHED, Thread};
use crate::config::Settings;
use crate::engine::dispatcher::ToDispatcher;
use crate::engine::relay::{Relay, RelayContext};
use crate::model::condition::SourceCondition;
use crate::model::reason::ReasonCode;
use crate::store::db::{DbError, FilePlace};
use crate::store::inbox::{self, Inbox, SourceKind};
use crate::store::outbox::follow::files;
use crate::store::outbox::sqlite::SqliteOutbox;
use crate::store::outbox::waker::{Waker, Wakers};
use crate::store::outbox::{self, Outbox, Source};

const POLL_EVERY: Duration = Duration::from_secs(1);

/// The supervisor of the relay threads.
pub(super) struct Relays {
    state_dir: PathBuf,
    /// The identity of `inbox.db` at the start, so that no later relay opens a replaced file.
    inbox_place: FilePlace,
    inbox: Connection,
    context: Current<RelayContext>,
    dispatcher: ToDispatcher,
    wakers: Wakers,
    running: Vec<Running>,
}

/// One relay's thread.
struct Running {
    source: Source,
    /// The agent's id at its start, which `adopt` changes.
    agent: String,
    waker: Waker,
    thread: JoinHandle<()>,
}

/// What the inbox says to serve.
#[derive(Default)]
struct Assignment {
    sources: Vec<Source>,
    /// This agent's id.
    agent: String,
}

impl Relays {
    pub(super) fn new(
        settings: &Settings,
        context: Current<RelayContext>,
        wakers: Wakers,
    ) -> Result<Self, StartError> {
        let state_dir = settings.agent.state_dir.clone();
        let inbox_path = inbox::path(&state_dir);
        let inbox = Inbox::open_reader(&inbox_path)?;

        Ok(Self {
            inbox_place: FilePlace::of(&inbox_path),
            state_dir,
            inbox,
            dispatcher: context.get().dispatcher.clone(),
            context,
            wakers,
            running: Vec::new(),
        })
    }

    /// Runs until the sender of `stop` is dropped. Each relay then writes back its last changes.
    pub(super) fn run(mut self, stop: &Receiver<()>) {
        let health = self.dispatcher.health.clone();

        loop {
            if let Some(Err(error)) = health.guard(Thread::Relay, || self.start_and_stop()) {
                let why = format!("cannot start or stop relays: {error}");
                health.report(Thread::Relay, why);
            }
            if channel::stops_within(stop, POLL_EVERY) {
                break;
            }
        }

        stop_all(self.running);
    }

    /// The names of the outbox files to serve. If the table cannot be read, [`Self::run`] reports
    /// that.
    pub(super) fn files(&self) -> Vec<String> {
        let sources = self.assignment().unwrap_or_default().sources;
        sources
            .into_iter()
            .filter(|source| source.kind() == SourceKind::File)
            .map(|source| source.name)
            .collect()
    }

    /// Makes the running relays match the table. Old relays end before new ones start, so no outbox
    /// ever has two.
    fn start_and_stop(&mut self) -> Result<(), StartError> {
        let Assignment { sources, agent } = self
            .assignment()
            .map_err(|error| DbError::new(&inbox::path(&self.state_dir), error))?;

        let is_needed = |relay: &Running| {
            sources.contains(&relay.source) && relay.agent == agent && !relay.thread.is_finished()
        };
        let running = std::mem::take(&mut self.running);
        let (needed, obsolete) = running.into_iter().partition(is_needed);
        self.running = needed;
        stop_all(obsolete);

        for source in sources {
            if self.running.iter().any(|relay| relay.source == source) {
                continue;
            }
            match self.start(source.clone(), &agent) {
                Ok(relay) => self.running.push(relay),
                Err(error) => {
                    let why = format!("cannot start for source {}: {error}", source.name);
                    self.dispatcher.health.report(Thread::Relay, why);
                    show_failure(&self.dispatcher, source.name, &error.to_string());
                }
            }
        }
        Ok(())
    }

    fn assignment(&self) -> rusqlite::Result<Assignment> {
        let _snapshot = self.inbox.unchecked_transaction()?;
        let agent = inbox::agent_id(&self.inbox)?;
        if inbox::needs_adopt(&self.inbox)?.is_some() {
            return Ok(Assignment {
                sources: Vec::new(),
                agent,
            });
        }

        let rows = inbox::sources(&self.inbox)?;
        let mirrors_of_removed = files::of_removed(&self.state_dir, &rows);
        let sources = rows
            .into_iter()
            .map(|row| self.source_of(row))
            .chain(mirrors_of_removed)
            .filter(|source| self.can_serve(source))
            .collect();
        Ok(Assignment { sources, agent })
    }

    fn source_of(&self, row: inbox::SourceState) -> Source {
        let path = match row.kind() {
            SourceKind::Shared => row.path.into(),
            SourceKind::File => self.state_dir.join(row.path),
        };
        Source {
            name: row.name,
            path,
        }
    }

    /// Whether this process can serve a source. A shared outbox must be in the settings, and needs
    /// the secrets, which a command does not load.
    fn can_serve(&self, source: &Source) -> bool {
        if source.kind() == SourceKind::File {
            return true;
        }

        let context = self.context.get();
        let settings = context.intake.policy.settings();
        let is_listed = settings.sources.iter().any(|one| one.name == source.name);
        settings.with_secrets && is_listed
    }

    /// Starts a relay's thread.
    fn start(&self, source: Source, agent: &str) -> Result<Running, StartError> {
        let waker = self.wakers.add()?;
        let context = self.context.get();
        let outbox = outbox_of(&source, context.intake.policy.settings(), agent, &waker)?;
        let inbox = Inbox::reopen_reader(&inbox::path(&self.state_dir), &self.inbox_place)?;
        let relay = Relay::new(source.clone(), outbox, waker.clone(), inbox, context)
            .following(self.context.clone());

        let dispatcher = self.dispatcher.clone();
        let name = source.name.clone();
        let thread = spawn("relay", move || {
            let ended = dispatcher.health.guard(Thread::Relay, || relay.run());
            if ended.is_none() {
                show_failure(&dispatcher, name, CRASHED);
            }
        })?;

        Ok(Running {
            source,
            agent: agent.to_owned(),
            waker,
            thread,
        })
    }
}

/// The shared outbox that the settings list under this source's name, or else its SQLite file.
fn outbox_of(
    source: &Source,
    settings: &Settings,
    agent: &str,
    waker: &Waker,
) -> Result<Box<dyn Outbox>, StartError> {
    if let Some(shared) = settings.sources.iter().find(|one| one.name == source.name) {
        let store = outbox::shared::connect(shared)?;
        return Ok(store.into_outbox(agent, settings, waker.clone()));
    }

    let file = SqliteOutbox::new(source.clone(), agent, waker.clone());
    Ok(Box::new(file))
}

/// Marks a source as TROUBLE until a new relay has completed a round.
fn show_failure(dispatcher: &ToDispatcher, source: String, cause: &str) {
    let reason = ReasonCode::Internal.with(format_args!("its relay failed: {cause}"));
    let _ = dispatcher.write(move |turn| {
        turn.show_source(&source, SourceCondition::Trouble.as_str(), Some(&reason))
    });
}

/// Asks all relays to stop, so that they finish in parallel, and waits for them.
fn stop_all(relays: Vec<Running>) {
    for relay in &relays {
        relay.waker.stop();
    }
    join_all(relays.into_iter().map(|relay| relay.thread));
}
