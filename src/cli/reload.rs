//! `reload`.

use std::path::Path;

use super::print::outln;
use super::reach::ask_agent;
use crate::base::user;
use crate::config::{Settings, SettingsError};
use crate::operations::{Refusal, Reload};

pub(super) fn run(path: &Path) -> Result<(), Refusal> {
    // The agent validates the file, and records an error as a problem. Only its socket is needed
    // here.
    let mistakes = match Settings::load(path) {
        Ok(_) => None,
        Err(mistakes @ SettingsError::Wrong(..)) => Some(mistakes),
        Err(error) => return Err(error.into()),
    };
    let settings = Settings::salvage(path);
    user::become_owner_of(&settings.agent.state_dir)?;
    let socket = &settings.listen.socket;
    match (
        ask_agent(
            socket,
            &Reload {
                file: settings.file.clone(),
            },
        )?,
        mistakes,
    ) {
        (Some(reloaded), _) => reloaded.lines.iter().for_each(|line| outln!("{line}")),
        (None, Some(mistakes)) => return Err(mistakes.into()),
        (None, None) => {
            return Err(Refusal::unavailable(format!(
                "no agent is listening on {}. Start the agent, or restart it if you have changed [listen] socket",
                socket.display()
            )));
        }
    }
    Ok(())
}
