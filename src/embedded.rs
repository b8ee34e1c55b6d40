//! The agent with its socket, inside `onceward run` or inside another program.
//!
//! `Embedded` is the crate's documented interface: rustdoc shows it and the types that its methods
//! use.

use std::panic::resume_unwind;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::{fmt, thread};

use crate::base::current::Current;
use crate::base::user;
use crate::config::Settings;
use crate::ingest::new_message::NewMessage;
use crate::operations::maintenance::init::{Owner, init_for};
use crate::operations::messages::intake::enqueue::Put;
use crate::operations::{Enqueue, Kind, Operator, Refusal, Request};
use crate::service::agent::Agent;
use crate::service::last_crash::Run;
use crate::service::last_start;
use crate::service::loss;
use crate::web::Server;

/// An agent that runs on its own threads until it is stopped or dropped. Threads can share it.
///
/// A panic that drops it stops it safely too, but the next start alerts the operators to a crash.
#[must_use = "the agent stops when it is dropped"]
pub struct Embedded {
    operator: Current<Operator>,
    /// The agent and its server, until they are stopped.
    running: Option<(Agent, Server)>,
    /// The record of this run. Unless it is ended, the next start reports a crash.
    run: Option<Run>,
}

impl Embedded {
    /// Creates the state folder and the databases that the settings file names. Existing ones are
    /// kept.
    ///
    /// A new state knows no keys. If yours is on a disk that may be missing, call this only when
    /// you install.
    pub fn init(settings_file: impl AsRef<Path>) -> Result<(), Refusal> {
        let state_dir = Settings::load(settings_file.as_ref())?.agent.state_dir;
        require_owner(&state_dir)?;
        init_for(Owner::Caller, &state_dir, &[]).map(drop)
    }

    /// Starts to send, and to listen as `[listen]` says. After an error, nothing is left running,
    /// though queued messages may have been sent.
    pub fn start(settings_file: impl AsRef<Path>) -> Result<Self, Refusal> {
        let settings = Settings::load_with_secrets(settings_file.as_ref())?;
        require_owner(&settings.agent.state_dir)?;

        let settings = Arc::new(settings);
        Self::start_on_own_thread(&settings).map_err(|mut refusal| {
            loss::explain(&mut refusal.text, &settings);
            refusal
        })
    }

    /// The PostgreSQL client has a runtime of its own, which would panic on a thread of the caller's
    /// runtime.
    fn start_on_own_thread(settings: &Arc<Settings>) -> Result<Self, Refusal> {
        thread::scope(|scope| {
            let builder = thread::Builder::new().name("start".into());
            let start = builder.spawn_scoped(scope, || Self::start_with(settings))?;
            start.join().unwrap_or_else(|cause| resume_unwind(cause))
        })
    }

    pub(crate) fn start_with(settings: &Arc<Settings>) -> Result<Self, Refusal> {
        let mut run = Run::begin(&settings.agent.state_dir);
        let mut start = || {
            let agent = Agent::start(settings, true)?;
            let operator = Arc::new(Operator::of_agent(settings.clone(), &agent));
            let server = Server::start(&settings.listen, operator.clone())?;
            last_start::record_success(settings);
            Ok(Self {
                operator: Current::new(operator),
                running: Some((agent, server)),
                run: run.take(),
            })
        };

        let started = start();
        if let Some(failed) = run {
            failed.end(); // a failed start is no crash
        }
        started
    }

    /// Stores a message on the disk, also while the vendor is unreachable. After an error, it is
    /// safe to repeat the call.
    ///
    /// An invalid message is an error of [`Kind::BadData`], so the result is never [`Put::Bad`].
    pub fn enqueue(&self, message: NewMessage) -> Result<Put, Refusal> {
        let request = Enqueue {
            messages: vec![message],
        };
        let mut enqueued = request.answer(&self.operator(), "embedded")?;

        match enqueued.messages.remove(0) {
            Put::Bad { field, why } => Err(Refusal::in_field(Kind::BadData, &field, why)),
            stored => Ok(stored),
        }
    }

    /// Waits for an answer from the agent. False means that it has crashed and sends nothing: stop
    /// it, and start another.
    pub fn is_alive(&self) -> bool {
        let Some((agent, _)) = &self.running else {
            return false;
        };
        agent.dispatcher().write(|_| Ok(())).is_ok() || !agent.has_died()
    }

    /// Waits for the requests in flight, and records their outcomes. Other messages stay queued for
    /// the next start.
    pub fn stop(self) {
        drop(self);
    }

    /// The operator, with the settings of the last reload.
    pub(crate) fn operator(&self) -> Arc<Operator> {
        if let Some(successor) = self.operator.get().successor() {
            self.operator.set(Arc::new(successor));
        }
        self.operator.get()
    }
}

impl fmt::Debug for Embedded {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Embedded")
            .field("settings_file", &self.operator.get().settings.file)
            .finish_non_exhaustive()
    }
}

impl Drop for Embedded {
    fn drop(&mut self) {
        let Some((agent, server)) = self.running.take() else {
            return;
        };
        let has_crashed = agent.has_died() || thread::panicking();

        self.operator
            .get()
            .is_stopping
            .store(true, Ordering::Relaxed);
        self.operator.get().outbox.close();
        agent.stop();
        server.stop(); // last, so that webhooks and commands are served until the end

        if let Some(run) = self.run.take()
            && !has_crashed
        {
            run.end();
        }
    }
}

/// Refuses to run as root on another user's state. Root must not follow that user's links, and a
/// library must not change the user of its program.
fn require_owner(state_dir: &Path) -> Result<(), Refusal> {
    if user::is_root() && user::owner_of(state_dir).is_some() {
        let text = format!(
            "{} belongs to another user. Run this program as that user, not as root",
            state_dir.display()
        );
        return Err(Refusal::new(Kind::NotPermitted, text));
    }
    Ok(())
}
