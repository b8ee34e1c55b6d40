//! Before `adopt`: makes messages wait for each job of opt-outs whose refusals may be lost.

use std::collections::BTreeMap;

use super::{Covers, in_outbox, scope};
use crate::config::job_file;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::jobs;
use crate::store::outbox::suppress::refusing_jobs;

/// Returns a line about each job for which messages now wait.
pub(crate) fn await_lost_refusals(operator: &Operator) -> Result<String, Refusal> {
    let noted = BTreeMap::from_iter(in_outbox(operator, refusing_jobs::all)?);
    let mut installed = BTreeMap::new();
    for (name, options) in job_file::of_opt_outs(&operator.settings.file) {
        // With a class that makes every run fail, nothing says which messages it means.
        let scope = scope::normalize(&Covers::from(&options), operator);
        installed.insert(name, scope.unwrap_or_default());
    }

    // Each job gets its latest scope.
    let mut scopes = with_known_jobs(operator, noted.clone())?;
    scopes.extend(installed.clone());

    let started = operator.running()?.started;
    operator.write(move |turn| {
        let mut lines = String::new();
        for (name, scope) in &scopes {
            let [has_refused, is_installed] = [&noted, &installed].map(|all| all.contains_key(name));
            if turn.await_lost_refusals(name, scope, has_refused, is_installed, started)? {
                lines += &format!(
                    "Messages that the job {name} may refuse wait for its next run. If it is retired, run `onceward source remove --job {name}`.\n"
                );
            }
        }
        Ok(lines)
    })
}

fn with_known_jobs(
    operator: &Operator,
    mut scopes: BTreeMap<String, Covers>,
) -> Result<BTreeMap<String, Covers>, Refusal> {
    let inbox = operator.read()?;
    for job in jobs::of_opt_outs(&inbox)? {
        // A release before 0.18.0 has recorded the scope only with a refusal.
        let last = jobs::setup(&inbox, &job.name)?
            .scope
            .or_else(|| scopes.remove(&job.name));
        scopes.insert(job.name, last.unwrap_or_else(Covers::advertising));
    }
    Ok(scopes)
}

/// Whether `outbox.db` says that this job has had refusals.
pub(crate) fn has_had_refusals(operator: &Operator, job: &str) -> Result<bool, Refusal> {
    let noted = in_outbox(operator, refusing_jobs::all)?;
    Ok(noted.iter().any(|(name, _)| name == job))
}
