//! `reload`: makes the running agent read its settings again.

use std::path::Path;

use super::data::explain_settings;
use super::print::outln;
use super::reach::ask_agent;
use crate::base::user;
use crate::config::{Settings, SettingsError};
use crate::operations::{Refusal, Reload};

pub(super) fn run(path: &Path) -> Result<(), Refusal> {
    // The agent validates the file, and records an error as a problem. Only its socket is needed
    // here.
    let mistakes = match Settings::load_strictly(path) {
        Ok(_) => None,
        Err(mistakes @ SettingsError::Wrong(..)) => Some(mistakes),
        Err(error) => return Err(explain_settings(error)),
    };
    let settings = Settings::salvage(path);
    user::become_owner_of(&settings.agent.state_dir)?;

    let socket = &settings.listen.socket;
    let request = Reload {
        file: settings.file.clone(),
    };
    let Some(reloaded) = ask_agent(socket, &request)? else {
        if let Some(mistakes) = mistakes {
            return Err(mistakes.into());
        }
        return Err(Refusal::unavailable(format!(
            "no agent is listening on {}. Start the agent, or restart it if you have changed [listen] socket",
            socket.display()
        )));
    };

    for line in &reloaded.lines {
        outln!("{line}");
    }
    Ok(())
}
