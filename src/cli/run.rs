//! `run`: the agent in the foreground, under systemd or in a terminal.

use std::io::{ErrorKind, Read};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use sd_notify::NotifyState;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

use super::logging;
use crate::base::user;
use crate::config::Settings;
use crate::operations::{GetStatus, Kind, Operator, Refusal, Request};
use crate::service::agent::Agent;
use crate::web::Server;

/// How often systemd hears how things are, unless its watchdog wants it more often.
const TELL_EVERY: Duration = Duration::from_secs(20);

/// Runs the agent until a signal stops it.
pub fn run(path: &Path) -> Result<(), Refusal> {
    let signal = Signal::listen()?;
    let settings = Arc::new(Settings::load_with_secrets(path)?);
    let _ = logging::ZONE.set(settings.agent.timezone.clone());
    user::become_owner_of(&settings.agent.state_dir)?;
    let agent = Agent::start(&settings, true)?;
    let operator = Arc::new(Operator::new(settings.clone(), Some(agent.dispatcher().clone())));
    let server = match Server::start(&settings.listen, operator.clone()) {
        Ok(server) => server,
        Err(error) => {
            agent.stop();
            return Err(error.into());
        }
    };
    log::info!("onceward {} is ready. Settings: {}", env!("CARGO_PKG_VERSION"), path.display());
    tell_systemd(&[NotifyState::Ready, NotifyState::Status("Started.")]);

    let watchdog = sd_notify::watchdog_enabled();
    let tick = watchdog.map_or(TELL_EVERY, |longest| longest / 3);
    let mut died = false;
    while !died && !signal.wait(tick)? {
        // An answer proves that the dispatcher still turns. Without one systemd restarts us.
        died = agent.dispatcher().write(|_| Ok(())).is_err() && agent.has_died();
        tell_systemd(&[NotifyState::Watchdog]);
        if std::env::var_os("NOTIFY_SOCKET").is_some()
            && let Ok(overview) = GetStatus::default().answer(&operator, "")
        {
            tell_systemd(&[NotifyState::Status(&overview.text)]);
        }
    }
    log::info!("stopping: waiting for requests in flight");
    operator.is_stopping.store(true, Ordering::Relaxed);
    tell_systemd(&[NotifyState::Stopping]);
    agent.stop();
    server.stop(); // last, so that vendors' reports are taken in and people can ask until the end
    if died {
        return Err(Refusal::new(
            Kind::Io,
            "the dispatcher has crashed. This is a bug: please report it with the log lines above",
        ));
    }
    log::info!("stopped");
    Ok(())
}

/// SIGTERM, SIGINT and SIGHUP (the terminal is gone), as bytes in a socket that can be read with a timeout.
struct Signal(UnixStream);

impl Signal {
    fn listen() -> std::io::Result<Self> {
        let (receiver, sender) = UnixStream::pair()?;
        // The second signal ends the process at once. That is safe: the next start settles what was being sent.
        let second = Arc::new(AtomicBool::new(false));
        for signal in [SIGTERM, SIGINT, SIGHUP] {
            signal_hook::flag::register_conditional_default(signal, second.clone())?;
            signal_hook::flag::register(signal, second.clone())?;
            signal_hook::low_level::pipe::register(signal, sender.try_clone()?)?;
        }
        Ok(Self(receiver))
    }

    /// True once a signal has come.
    fn wait(&self, longest: Duration) -> std::io::Result<bool> {
        self.0.set_read_timeout(Some(longest))?;
        match (&self.0).read(&mut [0]) {
            Ok(_) => Ok(true),
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => Ok(false),
            Err(error) => Err(error),
        }
    }
}

fn tell_systemd(states: &[NotifyState<'_>]) {
    let _ = sd_notify::notify(states); // fails where there is no systemd
}
