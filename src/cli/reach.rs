//! Routes a command's request to the agent.
//!
//! A running agent is reached over its socket, which also serves group members who cannot read the
//! databases. Without an agent, a query reads the databases directly, on read-only connections. An
//! action starts a temporary agent in this process, which locks the state directory, runs the
//! relays and the dispatcher, and ingests the outboxes first.
//!
//! # Invariants
//!
//! - An action writes `inbox.db` through a dispatcher, even while the agent is stopped.
//! - The temporary agent has no workers, so it sends nothing.
//! - With settings that forbid sending, it ingests nothing either, because a message would keep
//!   its wrong route or country.

use std::io::ErrorKind;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;

use super::agent_stream::AgentStream;
use super::data::explain_settings;
use super::logging;
use super::print::errln;
use crate::base::{clock, user};
use crate::config::{Settings, SettingsError};
use crate::jobs::OptOutJob;
use crate::operations::access::who;
use crate::operations::sources::status;
use crate::operations::upload_lock::BUSY;
use crate::operations::{
    AddOptOuts, ImportOptOuts, Kind, Operator, Pause, Refusal, Request, SwitchAllServers,
};
use crate::service::agent::Agent;

const INGEST_STALL_TIMEOUT: Duration = Duration::from_secs(2);
const RESTART: &str = ". The running agent is older than this command, so restart it";
/// The actions that work without an agent, although the settings forbid sending.
const EMERGENCY_ACTIONS: [&str; 5] = [
    Pause::NAME,
    SwitchAllServers::NAME,
    AddOptOuts::NAME,
    ImportOptOuts::NAME,
    OptOutJob::NAME,
];

/// The settings that a command runs with.
pub(crate) struct Context {
    /// The valid settings, without secrets.
    pub settings: Arc<Settings>,
    /// Errors in the settings file, which must not prevent queries.
    mistakes: Option<SettingsError>,
}

impl Context {
    /// Reads the settings file.
    pub(crate) fn load(path: &Path) -> Result<Self, Refusal> {
        Self::load_after(path, |_| Ok(()))
    }

    /// Like [`Self::load`], with some work for which root must still be root.
    pub(crate) fn load_after(
        path: &Path,
        work: impl FnOnce(&Settings) -> Result<(), Refusal>,
    ) -> Result<Self, Refusal> {
        let (settings, mistakes) = load_despite_mistakes(path)?;
        work(&settings)?;
        Ok(Self {
            mistakes,
            ..Self::new(settings)?
        })
    }

    /// Uses settings that are already loaded. Root switches to the agent's user here.
    pub(crate) fn new(settings: Settings) -> Result<Self, Refusal> {
        user::become_owner_of(&settings.agent.state_dir)?;
        let _ = logging::ZONE.set(settings.agent.timezone.clone());
        Ok(Self {
            settings: Arc::new(settings),
            mistakes: None,
        })
    }

    /// Whether some of the settings are invalid, and have been left out.
    pub(crate) fn has_mistakes(&self) -> bool {
        self.mistakes.is_some()
    }

    /// Whether an agent is listening on the socket.
    pub(crate) fn has_agent(&self) -> bool {
        UnixStream::connect(&self.settings.listen.socket).is_ok()
    }

    /// Runs a request in the running agent, or else in this process.
    pub(crate) fn ask<R: Request>(&self, request: &R) -> Result<R::Answer, Refusal> {
        if let Some(answer) = ask_agent(&self.settings.listen.socket, request)? {
            return Ok(answer);
        }

        self.answer(request).map_err(|refusal| match refusal.kind {
            Kind::NotPermitted => {
                let text = format!(
                    "{}. While the agent is not running, only root and the agent's user can run this command",
                    refusal.text
                );
                Refusal { text, ..refusal }
            }
            _ => refusal,
        })
    }

    /// Runs a request in this process.
    fn answer<R: Request>(&self, request: &R) -> Result<R::Answer, Refusal> {
        if !R::ACTS {
            let operator = Operator::new(self.settings.clone(), None);
            return request.answer(&operator, &who::this_user());
        }
        // `load_despite_mistakes` has printed them.
        if let Some(mistakes) = &self.mistakes
            && !(mistakes.only_forbids_sending() && EMERGENCY_ACTIONS.contains(&R::NAME))
        {
            return Err(Refusal::new(
                Kind::Settings,
                "this action needs valid settings. Fix the settings first",
            ));
        }

        let agent = Agent::start(&self.settings, false)?;
        let operator = Operator::new(self.settings.clone(), Some(agent.dispatcher().clone()));
        let answer =
            wait_for_relays(&operator).and_then(|()| request.answer(&operator, &who::this_user()));
        operator.outbox.close();
        agent.stop();
        answer
    }
}

/// Loads the settings, and warns of the errors that a command can tolerate.
pub(super) fn load_despite_mistakes(
    path: &Path,
) -> Result<(Settings, Option<SettingsError>), Refusal> {
    let (settings, mistakes) = Settings::load_despite_mistakes(path).map_err(|error| {
        let is_wrong = matches!(error, SettingsError::Wrong(..));
        let mut refusal = explain_settings(error);
        if is_wrong {
            refusal.text += "\nCommands need valid [agent] and [listen] sections. A running agent keeps sending. \
                             To stop it, run `sudo systemctl stop onceward`";
        }
        refusal
    })?;

    if let Some(mistakes) = &mistakes {
        errln!("{mistakes}\nContinuing with the valid settings.\n");
    }
    Ok((settings, mistakes))
}

/// Waits until the outboxes are ingested, so that an action finds their messages.
fn wait_for_relays(operator: &Operator) -> Result<(), Refusal> {
    if operator.settings.forbids_sending {
        return Ok(());
    }

    let mut least = u32::MAX;
    let mut last_progress = clock::mono();

    loop {
        let sources = status::files(operator, &*operator.read()?)?;
        let waiting: u32 = sources
            .iter()
            .filter(|source| source.is_ok())
            .filter_map(|source| source.waiting)
            .sum();

        // Applications may keep inserting, so only a new minimum counts as progress.
        if waiting < least {
            least = waiting;
            last_progress = clock::mono();
        }

        // Ingest can stall, for example after a restore.
        let idle = clock::mono().saturating_duration_since(last_progress);
        if waiting == 0 || idle > INGEST_STALL_TIMEOUT {
            return Ok(());
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Sends a request to the running agent. Returns `None` if no agent is running.
pub fn ask_agent<R: Request>(socket: &Path, request: &R) -> Result<Option<R::Answer>, Refusal> {
    let body = || {
        serde_json::to_vec(request).map_err(|error| Refusal::new(Kind::BadData, error.to_string()))
    };
    post_to_agent(socket, &format!("/v1/ask/{}", R::NAME), &[], body)
}

/// Like [`ask_agent`], for any request. The body is made only if an agent is running.
pub(super) fn post_to_agent<T: DeserializeOwned, B: AsRef<[u8]>>(
    socket: &Path,
    path: &str,
    headers: &[(&str, &str)],
    body: impl FnOnce() -> Result<B, Refusal>,
) -> Result<Option<T>, Refusal> {
    let stream = match UnixStream::connect(socket) {
        Ok(stream) => stream,
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            let text = format!(
                "{}: permission denied. Use sudo, or join the socket's group, which can send any text, pause sending and erase customers. To join, run this and log in again: sudo usermod -aG onceward {}",
                socket.display(),
                who::this_user()
            );
            return Err(Refusal::new(Kind::NotPermitted, text));
        }
        Err(_) => return Ok(None),
    };

    let broken = |why: &dyn std::fmt::Display| {
        Refusal::unavailable(format!(
            "{}: the agent did not respond ({why}). The command may still have taken effect: check with `onceward show` or `onceward \
             status`",
            socket.display()
        ))
    };

    let body = body()?;
    let user = who::this_user();
    let headers = [&[("Onceward-User", user.as_str())], headers].concat();
    let stream = AgentStream::new(stream, socket).map_err(|error| broken(&error))?;
    let (status, answer) = onceward_wire::post(stream, path, &headers, body.as_ref())
        .map_err(|error| broken(&error))?;

    if status == 200 {
        return serde_json::from_slice(&answer).map(Some).map_err(|error| {
            let mut refusal = broken(&error);
            if error.to_string().starts_with("missing field") {
                refusal.text += RESTART;
            }
            refusal
        });
    }

    if answer.starts_with(BUSY.as_bytes()) {
        return Err(Refusal::try_again(BUSY));
    }

    let mut refusal: Refusal = serde_json::from_slice(&answer)
        .unwrap_or_else(|_| broken(&String::from_utf8_lossy(&answer).trim()));
    let text = &refusal.text;
    let has_unknown_field =
        text.starts_with("invalid request: ") && text.contains("not a known field");
    if has_unknown_field || text.starts_with("unknown request") {
        refusal.text += RESTART;
    }
    Err(refusal)
}
