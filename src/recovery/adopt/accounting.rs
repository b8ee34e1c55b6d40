//! `adopt --accounted`: the operator states that no list of the missing period is left to upload
//! again.

use std::sync::PoisonError;

use serde::{Deserialize, Serialize};

use crate::lists::witness;
use crate::operations::sources::store::OwnOutbox;
use crate::operations::upload_lock::UPLOAD;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::{self, By, Did, jobs};
use crate::store::outbox::sqlite::batches;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AccountForPeriod {
    pub(crate) dry_run: bool,
}

impl Request for AccountForPeriod {
    const NAME: &'static str = "account_for_period";
    const ACTS: bool = true;
    /// The period in words. `None` if none was missing.
    type Answer = Option<String>;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Option<String>, Refusal> {
        let _no_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);
        operator.require_adopted()?;

        let period = MissingPeriod::read(&*operator.read()?)?
            .map(|period| period.in_words(&operator.settings.agent.timezone));
        if period.is_some() {
            check_jobs_have_run(operator)?;
        }
        if period.is_none() || self.dry_run {
            return Ok(period);
        }

        // The preview of a list's waiting rows has promised a hold, which they get only at ingest.
        if OwnOutbox::open(operator)?.run(|outbox| batches::has_waiting_rows(outbox))? {
            return Err(Refusal::try_again(
                "the rows of a list are still being ingested. Try again in a moment",
            ));
        }

        witness::accept_all(operator)?;
        let by = By::new(who, Did::AccountFor, period.clone());
        operator.write(move |turn| {
            turn.set_missing_period(None)?;
            turn.audit(&by, &inbox::agent_id(turn)?, None, None)
        })?;
        Ok(period)
    }
}

/// Fails if a job has not succeeded since the restore. Its next run would select the lost period's
/// events, and send them again.
fn check_jobs_have_run(operator: &Operator) -> Result<(), Refusal> {
    let names = jobs::not_run_since_restore(&*operator.read()?)?;
    let Some(name) = names.first() else {
        return Ok(());
    };

    let text = format!(
        "the job {name} has not succeeded since the restore, and would send the missing period's messages again. \
         Run it first. If it is retired, run `onceward source remove --job {name}`"
    );
    Err(Refusal::new(Kind::Conflict, text))
}
