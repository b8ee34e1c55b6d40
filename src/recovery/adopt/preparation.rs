//! The steps that must come before `adopt` if a period is missing. `restore` prints them, and
//! `adopt` repeats them on a terminal, so a refusal only has to say "run `onceward adopt` first".

use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::operations::sources::unreadable;
use crate::operations::{Operator, Refusal, Request};
use crate::service::loss::{Backups, revert, unrestored};
use crate::service::offsite::Standing;
use crate::store::inbox;
use crate::store::inbox::identity::missing::{MissingPeriod, UNKNOWN_START};

pub(in crate::recovery) const STEPS_BEFORE_ADOPT: &str = "  \
    1. If this server replaces another, keep the old server off for good. Both would send the same messages.\n  \
    2. Opt-outs newer than the backup may be missing. Add them from your own records, with `onceward suppress add`.\n  \
    3. Check `onceward source list`, and add the sources that are newer than the backup.\n  \
    4. Rerun any script that would insert that period's messages again, unless it uses --job. They are held now, but would be sent twice after `adopt`.";

/// Asks what must be done before `adopt`. It adopts nothing.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StepsBeforeAdopt {}

impl Request for StepsBeforeAdopt {
    const NAME: &'static str = "steps_before_adopt";
    /// Only the start of an agent detects a copy.
    const ACTS: bool = true;
    /// The text for the operator. `None` unless sending waits for `adopt` and a period is missing.
    type Answer = Option<String>;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Option<String>, Refusal> {
        if !super::awaits_adopt(operator)? {
            return Ok(None);
        }
        let reader = operator.read()?;
        let Some(period) = MissingPeriod::after_adopt(&reader, clock::wall_ms())? else {
            return Ok(None);
        };

        let mut lines = unreadable::steps_for_all(&reader)?;
        if period.from_ms.is_none() {
            lines.push(UNKNOWN_START.into());
        }

        let is_unrestored = inbox::restore_token(&reader)?.is_none();
        match Standing::read(&operator.settings.agent.state_dir) {
            Standing::Suspended(ahead) => {
                lines.push(revert::in_lines(&ahead, &operator.settings));
                lines.push("Do not continue before you have done one of those.".into());
                if ahead.continued_branch.is_some() {
                    lines.push("Never continue while another server is in use.".into());
                }
            }
            _ if !is_unrestored => {}
            Standing::Revoked(why) => {
                let advice = unrestored::advice(why, &operator.settings).english;
                lines.push(format!("Sending is suspended: {}. {advice}.", why.reason()));
            }
            Standing::Clear | Standing::Alerting(_) => {
                let backups = Backups::of(&operator.settings);
                lines.push(format!(
                    "If a backup is newer than these databases, as after a revert, do not continue. Instead, {}. {}.",
                    backups.how_to_stop(),
                    backups.steps().join(". ")
                ));
            }
        }
        lines.push(format!(
            "The period {} is missing. `adopt` resumes sending, so complete these steps first:\n{STEPS_BEFORE_ADOPT}",
            period.in_words(&operator.settings.agent.timezone)
        ));
        Ok(Some(lines.join("\n")))
    }
}
