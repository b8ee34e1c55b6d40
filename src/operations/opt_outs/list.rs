//! `suppress list`.

use serde::{Deserialize, Serialize};

use super::{Listed, find, in_outbox, of_jobs};
use crate::operations::text::words;
use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::opt_outs::refusals;
use crate::store::inbox::{By, Did};
use crate::store::outbox::suppress;

/// Lists opt-outs, newest first, and then the refusals of jobs.
#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub struct ListOptOuts {
    /// List only the opt-outs of this recipient
    #[arg(value_name = "NUMBER")]
    pub recipient: Option<String>,
    /// Do not mask numbers
    #[arg(long)]
    pub reveal: bool,
    /// `next` of the previous page.
    #[arg(skip)]
    pub after: Option<i64>,
    /// Maximum number of opt-outs to list, newest first
    #[arg(long, value_name = "N", default_value_t = 50)]
    pub limit: u32, // 0 is 50
}

/// The response to [`ListOptOuts`].
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct OptOutPage {
    /// The total, as a sentence.
    pub text: String,
    /// The opt-outs.
    pub opt_outs: Vec<Listed>,
    /// Pass this as `after` to get the next page.
    pub next: Option<i64>,
}

impl Request for ListOptOuts {
    const NAME: &'static str = "opt_outs";
    type Answer = OptOutPage;

    fn answer(&self, operator: &Operator, who: &str) -> Result<OptOutPage, Refusal> {
        let limit = if self.limit == 0 { 50 } else { self.limit };
        let before = self.after.unwrap_or(i64::MAX);

        let recipient = self.recipient.as_deref();
        let mut rows = match recipient {
            Some(recipient) => suppress::newest(&find(operator, &[recipient])?, before, limit),
            None => in_outbox(operator, |outbox| {
                suppress::list(outbox, None, before, limit)
            })?,
        };

        // The opt-outs can be listed without an inbox.
        let mut counts = Vec::new();
        if let Ok(inbox) = operator.read() {
            let room = limit - rows.len() as u32;
            rows.extend(of_jobs::list(operator, &inbox, recipient, before, room)?);
            if recipient.is_none() {
                counts = refusals::counts(&inbox)?;
            }
        }

        let mut text = match recipient {
            Some(_) if rows.is_empty() => "This recipient has not opted out.".to_owned(),
            Some(_) => "This recipient has opted out.".to_owned(),
            None => words::count(
                in_outbox(operator, suppress::count)?,
                "opt-out.",
                "opt-outs.",
            ),
        };
        for (job, count) in &counts {
            text += &format!(
                " The job {job} has {}.",
                words::count(*count, "refusal", "refusals")
            );
        }
        if !counts.is_empty() || rows.iter().any(|row| row.job.is_some()) {
            text += " To end a job's refusal, change the flag in the shop's software, which its query selects as Consent.";
        }

        let is_full = rows.len() == limit as usize;
        let next = match rows.last() {
            Some(last) if is_full => Some(last.id),
            _ => None,
        };

        if !self.reveal {
            for row in &mut rows {
                row.recipient = words::masked(&row.recipient);
            }
        } else if operator.dispatcher.is_some() && !rows.is_empty() {
            let by = By::new(who, Did::Export, None);
            let target = words::count(rows.len() as u32, "opt-out", "opt-outs");
            operator.write(move |turn| turn.audit(&by, &target, None, None))?;
        }

        Ok(OptOutPage {
            text,
            opt_outs: rows,
            next,
        })
    }
}
