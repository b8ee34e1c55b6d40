//! Runs one relay per row of the table `source` and per mirror of a removed source, and none while
//! the inbox waits for `adopt`. The table is polled, so a command's changes take effect without a
//! restart.

use std::path::PathBuf;
use std::thread::JoinHandle;
use std::time::Duration;

use crossbeam_channel::Receiver;
use rusqlite::Connection;

use super::{StartError, spawn};
use crate::base::channel;
use crate::base::current::Current;
use crate::base::health::{CRASHED, Thread};
use crate::config::Settings;
use crate::engine::dispatcher::ToDispatcher;
use crate::engine::relay::{Relay, RelayContext};
use crate::model::condition::SourceCondition;
use crate::model::reason::ReasonCode;
use crate::store::db::FilePlace;
use crate::store::inbox::{self, Inbox, SourceKind};
use crate::store::outbox::follow::files;
use crate::store::outbox::sqlite::SqliteOutbox;
use crate::store::outbox::waker::{Waker, Wakers};
use crate::store::outbox::{self, Outbox, Source};

const POLL_EVERY: Duration = Duration::from_secs(1);

pub(super) struct Relays {
    state_dir: PathBuf,
    inbox_place: FilePlace,
    inbox: Connection,
    context: Current<RelayContext>,
    dispatcher: ToDispatcher,
    wakers: Wakers,
    running: Vec<Running>,
}

struct Running {
    source: Source,
    waker: Waker,
    thread: JoinHandle<()>,
}

impl Relays {
    pub(super) fn new(
        settings: &Settings,
        context: Current<RelayContext>,
        wakers: Wakers,
    ) -> Result<Self, StartError> {
        let state_dir = settings.agent.state_dir.clone();
        let inbox = Inbox::open_reader(&inbox::path(&state_dir))?;
        Ok(Self {
            inbox_place: FilePlace::of(&inbox::path(&state_dir)),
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
            if let Some(Err(error)) = health.guard(Thread::Relay, || self.follow()) {
                health.report(
                    Thread::Relay,
                    format!("cannot start or stop relays: {error}"),
                );
            }
            if channel::stops_within(stop, POLL_EVERY) {
                return end(self.running);
            }
        }
    }

    /// The names of the outbox files to serve. If the table cannot be read, [`Self::run`] reports
    /// that.
    pub(super) fn files(&self) -> Vec<String> {
        let (sources, _) = self.read().unwrap_or_default();
        let files = sources
            .into_iter()
            .filter(|source| source.kind() == SourceKind::File);
        files.map(|source| source.name).collect()
    }

    fn follow(&mut self) -> Result<(), StartError> {
        let (listed, agent) = self.read().map_err(|error| {
            StartError::Db(crate::store::db::DbError::new(
                &inbox::path(&self.state_dir),
                error,
            ))
        })?;
        let (stay, go) = std::mem::take(&mut self.running)
            .into_iter()
            .partition(|relay| listed.contains(&relay.source) && !relay.thread.is_finished());
        self.running = stay;
        end(go);
        for source in listed {
            if self.running.iter().all(|relay| relay.source != source) {
                match self.start(source.clone(), &agent) {
                    Ok(relay) => self.running.push(relay),
                    Err(error) => {
                        let dispatcher = &self.dispatcher;
                        dispatcher.health.report(
                            Thread::Relay,
                            format!("cannot start for source {}: {error}", source.name),
                        );
                        show_failure(dispatcher, source.name, &error.to_string());
                    }
                }
            }
        }
        Ok(())
    }

    /// The outboxes to serve, and this agent's id.
    fn read(&self) -> rusqlite::Result<(Vec<Source>, String)> {
        let _snapshot = self.inbox.unchecked_transaction()?;
        let agent = inbox::agent_id(&self.inbox)?;
        if inbox::needs_adopt(&self.inbox)?.is_some() {
            return Ok((Vec::new(), agent));
        }
        let rows = inbox::sources(&self.inbox)?;
        let removed = files::of_removed(&self.state_dir, &rows);
        let source = |row: inbox::SourceState| match row.kind() {
            SourceKind::Shared => Source {
                path: row.path.into(),
                name: row.name,
            },
            SourceKind::File => Source {
                path: self.state_dir.join(row.path),
                name: row.name,
            },
        };
        Ok((
            rows.into_iter()
                .map(source)
                .chain(removed)
                .filter(|source| self.can_serve(source))
                .collect(),
            agent,
        ))
    }

    /// A command loads no secrets, so it cannot serve shared outboxes.
    fn can_serve(&self, source: &Source) -> bool {
        let context = self.context.get();
        let settings = context.intake.policy.settings();
        let is_listed = settings
            .sources
            .iter()
            .any(|listed| listed.name == source.name);
        source.kind() == SourceKind::File || settings.with_secrets && is_listed
    }

    fn open(
        settings: &Settings,
        source: &Source,
        agent: &str,
        waker: &Waker,
    ) -> Result<Box<dyn Outbox>, StartError> {
        if let Some(shared) = settings
            .sources
            .iter()
            .find(|shared| shared.name == source.name)
        {
            return Ok(outbox::shared::connect(shared)?.into_outbox(
                agent,
                settings,
                waker.clone(),
            ));
        }
        Ok(Box::new(SqliteOutbox::new(
            source.clone(),
            agent,
            waker.clone(),
        )))
    }

    fn start(&self, source: Source, agent: &str) -> Result<Running, StartError> {
        let waker = self.wakers.add()?;
        let context = self.context.get();
        let outbox = Self::open(context.intake.policy.settings(), &source, agent, &waker)?;
        let inbox = Inbox::reopen_reader(&inbox::path(&self.state_dir), &self.inbox_place)?;
        let relay = Relay::new(source.clone(), outbox, waker.clone(), inbox, context)
            .following(self.context.clone());
        let dispatcher = self.dispatcher.clone();
        let name = source.name.clone();
        let thread = spawn("relay", move || {
            if dispatcher
                .health
                .guard(Thread::Relay, || relay.run())
                .is_none()
            {
                show_failure(&dispatcher, name, CRASHED);
            }
        })?;
        Ok(Running {
            source,
            waker,
            thread,
        })
    }
}

/// Marks a source as TROUBLE until a new relay has completed a round.
fn show_failure(dispatcher: &ToDispatcher, source: String, cause: &str) {
    let reason = ReasonCode::Internal.with(format_args!("its relay failed: {cause}"));
    let _ = dispatcher.write(move |turn| {
        turn.show_source(&source, SourceCondition::Trouble.as_str(), Some(&reason))
    });
}

fn end(relays: Vec<Running>) {
    relays.iter().for_each(|relay| relay.waker.stop());
    relays
        .into_iter()
        .for_each(|relay| drop(relay.thread.join()));
}
