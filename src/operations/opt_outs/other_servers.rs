//! What a command tells the other agents about a job of opt-outs. A running agent publishes its own jobs
//! (`src/engine/relay/shared/jobs.rs`).

use crate::operations::{Operator, Refusal};
use crate::store::inbox::jobs::shared;

/// Publishes the jobs while the agent is stopped. Returns a warning for each outbox that has not taken them.
pub(crate) fn publish_if_stopped(operator: &Operator) -> Result<Vec<String>, Refusal> {
    let mut warnings = Vec::new();
    if operator.reloader.is_none() {
        let own = shared::own(&*operator.read()?)?;
        for source in &operator.settings.sources {
            if let Err(why) =
                operator.ask_shared(source, |store, this| store.publish_jobs(this, &own))
            {
                warnings.push(format!(
                    "Other servers cannot learn of a new job or scope until this agent runs: {why}"
                ));
            }
        }
    }
    Ok(warnings)
}

/// Whether messages wait because another agent has this job.
pub(crate) fn is_missing(operator: &Operator, name: &str) -> Result<bool, Refusal> {
    let missing = shared::missing(&*operator.read()?)?;
    Ok(missing.iter().any(|job| job.name == name))
}

/// Ends every agent's wait for another one's job, until that job runs again.
pub(crate) fn retire_job(operator: &Operator, name: &str) -> Result<(), Refusal> {
    for source in &operator.settings.sources {
        let stored = shared::stored(&*operator.read()?, &source.name)?;
        if stored.iter().all(|job| job.name != name) {
            continue;
        }

        let (mut store, this) = operator.connect(&source.name)?;
        store.retire_job(&this, name)?;

        let (source, name) = (source.name.clone(), name.to_owned());
        operator.write(move |turn| {
            turn.change_shared_jobs(&source, |mut jobs| {
                jobs.retain(|job| job.name != name);
                jobs
            })
        })?;
    }
    Ok(())
}
