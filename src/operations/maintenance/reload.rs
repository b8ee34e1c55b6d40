//! `reload`: applies the settings file and its secrets to the running agent.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::operations::messages::queries::parked;
use crate::operations::messages::queries::rerouted;
use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::service::agent::ReloadError;
use crate::store::inbox::doubt::retries;
use crate::store::inbox::{By, Did};

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Reload {
    /// The settings file that the caller expects the agent to use.
    pub(crate) file: PathBuf,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Reloaded {
    /// One line for the result, and one for each caveat.
    pub(crate) lines: Vec<String>,
}

impl Request for Reload {
    const NAME: &'static str = "reload";
    type Answer = Reloaded;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Reloaded, Refusal> {
        let (Some(reloader), Some(dispatcher)) = (&operator.reloader, &operator.dispatcher) else {
            return Err(Refusal::unavailable(
                "this agent cannot reload its settings. Restart it",
            ));
        };
        let file = &operator.settings.file;
        if !is_same_file(&self.file, file) {
            let text = format!(
                "the agent uses {}, not {}. Nothing was reloaded",
                file.display(),
                self.file.display()
            );
            return Err(Refusal::new(Kind::No, text));
        }

        let in_doubt = retries::waiting(&*operator.read()?)?;
        let need_restart = reloader.reload().map_err(refusal)?;
        log::info!("settings reloaded from {}", file.display());

        let by = By::new(who, Did::Reload, None);
        let stopped = dispatcher.write(move |turn| {
            turn.audit(&by, "settings", None, None)?;
            retries::count_stopped(turn, &in_doubt)
        });

        let mut lines = vec![format!("Reloaded {}.", file.display())];
        if !need_restart.is_empty() {
            lines.push(format!(
                "These changes need a restart, and are not in force yet: {}.",
                need_restart.join(", ")
            ));
        }
        if std::env::var_os("CREDENTIALS_DIRECTORY").is_some() {
            lines.push("systemd provides credentials at the start, so a changed `credential:` secret needs a restart.".into());
        }
        if let Ok(count @ 1..) = stopped {
            let many = words::count(
                count,
                "message that waited for a retry is",
                "messages that waited for a retry are",
            );
            lines.push(format!("{many} now in ERROR, because only the same account would recognise the repeat. See `onceward queue --trouble`."));
        }

        // The reload has succeeded, whether or not the messages can be read.
        if let Some(reloaded) = operator.successor() {
            lines.extend(rerouted::left_behind(&operator.settings, &reloaded).unwrap_or_default());
            lines.extend(parked::can_go_now(&reloaded, clock::wall_ms()).unwrap_or_default());
        }

        Ok(Reloaded { lines })
    }
}

fn is_same_file(asked: &Path, used: &Path) -> bool {
    asked == used
        || asked
            .canonicalize()
            .is_ok_and(|asked| used.canonicalize().ok() == Some(asked))
}

fn refusal(error: ReloadError) -> Refusal {
    const UNCHANGED: &str =
        "Nothing was reloaded, and the agent keeps running with its earlier settings.";
    let (kind, outcome) = match &error {
        ReloadError::Invalid(_) | ReloadError::Unusable(_) => (Kind::Settings, UNCHANGED),
        ReloadError::NotNow(_) => (Kind::TryAgain, UNCHANGED),
        ReloadError::Incomplete(_) => (
            Kind::Io,
            "The settings are in force, but alerts or events may have stopped. Reload again.",
        ),
    };

    log::warn!("a reload has failed. {outcome}");
    Refusal::new(kind, format!("{error}\n{outcome}"))
}
