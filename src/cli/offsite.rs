//! `restore --offsite`.

use std::io::IsTerminal;
use std::path::Path;

use super::input;
use super::print::{errln, outln};
use crate::config::Settings;
use crate::operations::{Kind, Refusal};
use crate::recovery::offsite::fetch::Repository;
use crate::service::loss;

/// Restores a branch or a snapshot, and returns the settings that are in place afterwards.
pub(super) fn restore(
    settings_file: &Path,
    name: Option<&str>,
    yes: bool,
) -> Result<Settings, Refusal> {
    let settings_file = std::path::absolute(settings_file)?;
    let repository =
        Repository::open(&settings_file).map_err(|refusal| with_daily(refusal, &settings_file))?;
    let name = match name {
        Some(name) => name.to_owned(),
        None => choose_branch(&repository)?,
    };

    let confirm = |warning: String| input::confirm(&warning, yes);
    repository.restore(&name, &settings_file, &|line| outln!("{line}"), &confirm)
}

/// Names the daily backup, for a repository that cannot be used.
fn with_daily(mut refusal: Refusal, settings_file: &Path) -> Refusal {
    refusal.text += &format!(
        "\nIf the off-site copy cannot be reached, restore a daily backup, which `{}` lists. If you have done that already, continue with the steps that it printed.",
        loss::daily_command(settings_file)
    );
    refusal
}

fn choose_branch(repository: &Repository) -> Result<String, Refusal> {
    let branches = repository.branches();
    if let [(only, _)] = &branches[..] {
        return Ok(only.clone());
    }

    errln!("The repository has several branches:");
    for (name, time) in &branches {
        errln!("  {name:<24} last changed {time}");
    }
    if !std::io::stdin().is_terminal() {
        return Err(Refusal::new(
            Kind::Usage,
            "name the branch to restore: `onceward restore --offsite BRANCH`",
        ));
    }

    errln!("Type the name of the one to restore:");
    let mut line = String::new();
    std::io::stdin().read_line(&mut line)?;
    Ok(line.trim().to_owned())
}
