//! `check`: tests everything that the agent needs, with one verdict per item.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::{check_account, jobs, route_warnings, settings_warnings};
use crate::adapters;
use crate::adapters::contract::Finding;
use crate::base::clock::{self, Fault};
use crate::base::disk;
use crate::config::{DestinationSettings, Settings};
use crate::model::problem::{Problem, ProblemKind};
use crate::model::reason;
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::sources::store::{OwnOutbox, SharedSource, SourceStore, Timeout};
use crate::operations::text::words;
use crate::operations::vendors::Probed;
use crate::operations::verdicts::{Checked, Grade, Verdicts};
use crate::operations::{Operator, Refusal, Request};
use crate::service::agent::source_names;
use crate::service::last_backup;
use crate::service::problems::Survey;
use crate::store::db::Use;
use crate::store::inbox::{self, SourceKind};
use crate::store::outbox::sqlite;

/// Tests everything with the current settings file. A running agent reads the file itself, because
/// only it may read some secrets.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Check {
    /// Limits the check to this destination.
    pub destination: Option<String>,
    /// The settings file that the caller expects the agent to use.
    pub file: Option<PathBuf>,
}

impl Request for Check {
    const NAME: &'static str = "check";
    const ACTS: bool = true;
    type Answer = Verdicts;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Verdicts, Refusal> {
        // Otherwise the login below could succeed with a corrected password that the agent does not
        // use yet.
        if let Some(reloader) = &operator.reloader {
            reloader.reread_secrets(&*operator.read()?);
        }
        let successor = operator.successor();
        let operator = successor.as_ref().unwrap_or(operator);

        let mut verdicts = Verdicts::default();
        let reread = self.read_again(operator, &mut verdicts);
        let with_secrets = reread.is_some();
        let settings = reread.as_ref().unwrap_or(&operator.settings);
        let obstacles = Obstacles::now(operator)?;

        if let Some(name) = &self.destination {
            let known = settings.destination(name);
            let known = known.ok_or_else(|| operator.no_destination(name))?;
            let is_reachable =
                self.check_destination(&mut verdicts, operator, &obstacles, known, with_secrets);

            let problems =
                Survey::new(settings, &*operator.read()?, operator.dispatcher.as_ref()).all(&[])?;
            for mut problem in problems {
                if problem.destination() != Some(name) {
                    continue;
                }
                if is_reachable {
                    check_account::advise_after_probe(operator, &mut problem);
                }
                verdicts.add_problem(&problem);
            }
            drop_repeated_cause(&mut verdicts, known);
            settings_warnings::check_destination(&mut verdicts, known);
            settings_warnings::check_secrets_of(&mut verdicts, settings, name);
            return Ok(verdicts);
        }

        super::next_start::check(&mut verdicts, settings, &operator.settings);

        let state_dir = &operator.settings.agent.state_dir;
        let outbox = sqlite::own_path(state_dir);
        let prove_outbox = || OwnOutbox::open_for(Use::Own, operator)?.run(|db| sqlite::prove(db));
        verdicts.add_result("outbox.db", time_commit(&outbox, prove_outbox));
        let inbox = inbox::path(state_dir);
        let prove_inbox = || operator.write(|turn| turn.prove());
        verdicts.add_result("inbox.db", time_commit(&inbox, prove_inbox));

        let reader = operator.read()?;
        super::losses::check(&mut verdicts, &operator.settings, &reader)?;
        if let Some(error) = source_names::conflict(&reader, settings)? {
            verdicts.add(Grade::Bad, "settings", error.to_string());
        }

        // Shared outboxes are checked below, with the settings that were just read.
        for mut source in operator.served_sources(&reader, None, Timeout::Full)? {
            if source.state().kind() == SourceKind::File {
                source.check(&mut verdicts);
            }
        }
        if let Some(dispatcher) = &operator.dispatcher
            && let Err(error) = dispatcher.sync_opt_outs()
        {
            verdicts.add(Grade::Bad, "opt-outs", error.to_string());
        }

        let problems = Survey::new(settings, &reader, operator.dispatcher.as_ref())
            .all(&inbox::sources(&reader)?)?;
        jobs::check(&mut verdicts, &reader)?;
        drop(reader);
        super::event_webhook::check(&mut verdicts, settings, &problems);

        for source in reread.iter().flat_map(|settings| &settings.sources) {
            SharedSource::to_check(operator, source).check(&mut verdicts);
        }

        verdicts.add_result("disk", free_space(state_dir));
        if let Some(error) = super::volumes::state_error(settings) {
            verdicts.add(Grade::Bad, "volume", error.to_string());
        }
        if let Some(warning) = super::volumes::witness_warning(settings) {
            verdicts.add(Grade::Warning, "volume", warning);
        }

        let lacks_backup = problems.iter().any(|problem| match problem.kind {
            ProblemKind::OffsiteFailing => problem.subject == last_backup::Damage::SUBJECT,
            kind => kind == ProblemKind::BackupMissing,
        });
        if !lacks_backup && let Some(age_ms) = last_backup::age_ms(state_dir) {
            let text = format!("the last backup was made {} ago", words::span(age_ms));
            verdicts.add(Grade::Ok, "backup", text);
        }

        check_clock(&mut verdicts, &problems);
        for problem in &problems {
            verdicts.add_problem(problem);
        }
        for known in &settings.destinations {
            self.check_destination(&mut verdicts, operator, &obstacles, known, with_secrets);
            drop_repeated_cause(&mut verdicts, known);
        }

        for known in &settings.destinations {
            settings_warnings::check_destination(&mut verdicts, known);
        }
        settings_warnings::check_values(&mut verdicts, settings);
        settings_warnings::check_routes(&mut verdicts, settings);
        route_warnings::check(&mut verdicts, settings);
        settings_warnings::check_templates(&mut verdicts, settings);

        super::leftovers::check(&mut verdicts, settings, &*operator.read()?)?;
        super::unprotected::check(&mut verdicts, settings, &problems);
        Ok(verdicts)
    }
}

/// Drops the warning that a destination has stopped, if its error has the same cause.
fn drop_repeated_cause(verdicts: &mut Verdicts, destination: &DestinationSettings) {
    if let Some(why) = destination.capabilities().must_stay_closed {
        let what = format!("destination {}", destination.name);
        let is_repeated = |one: &Checked| {
            one.verdict == Grade::Warning && one.what == what && one.text.contains(why)
        };
        verdicts.verdicts.retain(|one| !is_repeated(one));
    }
}

/// The warning for an agent that runs with `old`, although its file has `new`.
pub(super) fn outdated(old: &Settings, new: &Settings) -> Option<String> {
    let is_running = old.with_secrets;
    if !is_running || new == old {
        return None;
    }

    Some(match &new.clone().keep_fixed_keys_of(old)[..] {
        [] => "the settings or secrets have changed, and the agent still uses the old ones. Run `onceward reload`".to_owned(),
        keys => format!("the settings have changed. Restart the agent to apply {}", keys.join(", ")),
    })
}

impl Check {
    /// Loads the settings and secrets as a starting agent would. `None` if they are invalid, or
    /// only the service can read them.
    pub(super) fn read_again(
        &self,
        operator: &Operator,
        verdicts: &mut Verdicts,
    ) -> Option<Settings> {
        let old = &operator.settings;
        let is_running = old.with_secrets;
        if let Some(file) = self.file.as_ref().filter(|file| **file != old.file) {
            let text = format!(
                "the agent uses {}, so that file was checked instead of {}",
                old.file.display(),
                file.display()
            );
            verdicts.add(Grade::Warning, "agent", text);
        }

        match Settings::load_with_secrets(&old.file_as_named) {
            Ok(new) => {
                if let Some(text) = outdated(old, &new) {
                    verdicts.add(Grade::Warning, "agent", text);
                }
                Some(new)
            }
            Err(error) if !is_running && Settings::is_valid_outside_service(&old.file_as_named) => {
                for line in error.to_string().lines() {
                    verdicts.add(Grade::Warning, "secrets", line);
                }
                None
            }
            Err(error) => {
                for line in error.to_string().lines() {
                    verdicts.add(Grade::Bad, "settings", line);
                }
                let text = if is_running {
                    "the agent is running, but would fail to restart"
                } else {
                    "the agent cannot start"
                };
                verdicts.add(Grade::Bad, "agent", format!("{text} with these settings"));
                None
            }
        }
    }

    /// Tests DNS, the connection, TLS and the login. Sends no message. Returns whether they work.
    fn check_destination(
        &self,
        verdicts: &mut Verdicts,
        operator: &Operator,
        obstacles: &Obstacles<'_>,
        destination: &DestinationSettings,
        with_secrets: bool,
    ) -> bool {
        let what = format!("destination {}", destination.name);
        if let Some(why) = destination.capabilities().must_stay_closed {
            let error = operator.settings.destination_error(&destination.name, why);
            verdicts.add(Grade::Bad, &what, error.to_string());
            return false;
        }
        if !with_secrets {
            // A login without its password could lock the account.
            let text = "not tested, because its credentials could not be read";
            verdicts.add(Grade::Warning, &what, text);
            return false;
        }

        let probed = operator.probe_vendor(destination);
        match probed.as_ref().map(|probed| probed.text.as_str()) {
            Ok(adapters::TEST_CREDENTIALS) => {
                verdicts.add(Grade::Warning, &what, adapters::TEST_CREDENTIALS)
            }
            Ok(text) => verdicts.add(Grade::Ok, &what, text),
            Err(why) => verdicts.add(Grade::Bad, &what, reason::detail(why)),
        }
        if let Some(text) = check_account::unlisted_codes(operator, destination) {
            verdicts.add(Grade::Warning, &what, text);
        }
        let Ok(Probed { vendor, .. }) = probed else {
            // After a successful probe, this is among the findings.
            let expiry = destination.capabilities().certificate_expiry;
            if let Some(warning) = expiry.and_then(|one| one.warning(clock::wall_ms())) {
                verdicts.add(Grade::Warning, &what, warning);
            }
            return false;
        };

        for finding in vendor.findings() {
            match finding {
                Finding::Warning(text) => verdicts.add(Grade::Warning, &what, text),
                Finding::Fault(text) => verdicts.add(Grade::Bad, &what, text),
            }
        }

        // A retry can cost a message, so a full check, which monitoring may run every minute,
        // starts only a harmless one.
        let status = obstacles.of(&destination.name);
        let is_harmless = check_account::is_retry_harmless(&status)
            && !check_account::may_have_reported_trouble(operator, destination);
        if self.destination.is_some() || is_harmless {
            check_account::try_now(operator, &destination.name);
        }

        if let Some((grade, text)) = check_account::balance(destination, vendor.as_ref()) {
            verdicts.add(grade, &what, text);
        }
        true
    }
}

fn check_clock(verdicts: &mut Verdicts, problems: &[Problem]) {
    let differs = problems
        .iter()
        .any(|problem| problem.kind == ProblemKind::ClockDiffers);

    if let Some(fault) = Fault::current() {
        let text = format!(
            "{fault}. Messages that depend on the time stay queued. {}",
            Fault::REMEDY
        );
        verdicts.add(Grade::Warning, "clock", text);
    } else if !clock::now().trusted {
        let text = "not synchronised. Messages that depend on the time stay queued until the clock has been stable for ten minutes";
        verdicts.add(Grade::Warning, "clock", text);
    } else if !differs {
        let text = "synchronised, or stable for ten minutes";
        verdicts.add(Grade::Ok, "clock", text);
    }
}

/// Times a synced commit.
fn time_commit(path: &Path, write: impl FnOnce() -> Result<(), Refusal>) -> Result<String, String> {
    let begun = clock::mono();
    write().map_err(|refusal| refusal.text)?;
    let ms = clock::mono().saturating_duration_since(begun).as_secs_f64() * 1_000.0;
    Ok(format!(
        "{}: a synced commit took {ms:.1} ms",
        path.display()
    ))
}

fn free_space(state_dir: &Path) -> Result<String, String> {
    let Some(free) = disk::free_bytes(state_dir) else {
        return Err(format!(
            "{}: cannot determine the free disk space",
            state_dir.display()
        ));
    };

    let text = format!("{} MiB free in {}", free >> 20, state_dir.display());
    if free < disk::FREE_MIN {
        return Err(format!(
            "{text}. Ingestion and sending stop below {} MiB. Free up disk space",
            disk::FREE_MIN >> 20
        ));
    }
    match disk::lack(state_dir) {
        Some(lack) => Err(format!("{text}, but {lack}")),
        None => Ok(text),
    }
}
