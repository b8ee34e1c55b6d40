//! `run`: the agent in the foreground, under systemd or in a terminal.

use std::io::{ErrorKind, Read};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use sd_notify::NotifyState;

use super::data::explain_settings;
use super::{logging, signals};
use crate::base::user;
use crate::config::Settings;
use crate::embedded::Embedded;
use crate::operations::health::volumes;
use crate::operations::{GetStatus, Kind, Refusal, Request};
use crate::service::alert;

/// The interval of status updates to systemd, unless its watchdog sets one.
const STATUS_INTERVAL: Duration = Duration::from_secs(20);

pub(super) fn run(path: &Path) -> Result<(), Refusal> {
    let signal = Signal::listen()?;
    let settings = Settings::load_with_secrets(path)
        .inspect_err(|error| {
            alert::report_failed_start(path, &error.outline(), error.may_pass());
        })
        .map_err(explain_settings)?;
    let agent = start(settings).inspect_err(|refusal| {
        // These kinds have the exit codes in the systemd unit's RestartPreventExitStatus.
        let is_retried = !matches!(refusal.kind, Kind::Settings | Kind::NotFound);
        alert::report_failed_start(path, &refusal.text, is_retried);
    })?;

    log::info!(
        "onceward {} is ready. Settings: {}",
        env!("CARGO_PKG_VERSION"),
        path.display()
    );
    notify_systemd(&[NotifyState::Ready, NotifyState::Status("Started.")]);

    let watchdog = sd_notify::watchdog_enabled();
    let tick = watchdog.map_or(STATUS_INTERVAL, |timeout| timeout / 3);
    let mut died = false;
    while !died && !signal.wait(tick)? {
        // A response proves that the dispatcher is alive. Without one, the watchdog restarts the
        // agent.
        died = !agent.is_alive();
        notify_systemd(&[NotifyState::Watchdog]);

        let operator = agent.operator();
        if std::env::var_os("NOTIFY_SOCKET").is_some()
            && let Ok(overview) = GetStatus::default().answer(&operator, "")
        {
            notify_systemd(&[NotifyState::Status(&overview.text)]);
        }
    }

    log::info!("stopping: waiting for requests in flight");
    notify_systemd(&[NotifyState::Stopping]);
    agent.stop();

    if died {
        return Err(Refusal::new(
            Kind::Io,
            "the dispatcher crashed. This is a bug: please report it with the log lines above",
        ));
    }
    log::info!("stopped");
    Ok(())
}

fn start(settings: Settings) -> Result<Embedded, Refusal> {
    let _ = logging::ZONE.set(settings.agent.timezone.clone());
    user::become_owner_of(&settings.agent.state_dir)?;
    if let Some(error) = volumes::state_error(&settings) {
        return Err(error.into());
    }
    if let Some(warning) = volumes::witness_warning(&settings) {
        log::warn!("{warning}");
    }

    Embedded::start_with(&Arc::new(settings))
}

/// The signals that stop the agent, as bytes in a socket that can be read with a timeout.
struct Signal(UnixStream);

impl Signal {
    fn listen() -> std::io::Result<Self> {
        let (receiver, sender) = UnixStream::pair()?;

        // A second signal exits at once. That is safe, because the next start recovers the messages
        // in flight.
        let second = Arc::new(AtomicBool::new(false));
        for &signal in signals::stopping() {
            signal_hook::flag::register_conditional_default(signal, second.clone())?;
            signal_hook::flag::register(signal, second.clone())?;
            signal_hook::low_level::pipe::register(signal, sender.try_clone()?)?;
        }
        Ok(Self(receiver))
    }

    /// Returns whether a signal arrived within the timeout.
    fn wait(&self, timeout: Duration) -> std::io::Result<bool> {
        self.0.set_read_timeout(Some(timeout))?;
        match (&self.0).read(&mut [0]) {
            Ok(_) => Ok(true),
            Err(error)
                if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) =>
            {
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }
}

fn notify_systemd(states: &[NotifyState<'_>]) {
    let _ = sd_notify::notify(states); // fails without systemd
}
