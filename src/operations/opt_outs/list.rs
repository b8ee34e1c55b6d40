//! `suppress list`.

use std::collections::BTreeSet;

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::{Listed, find, in_outbox, of_jobs};
use crate::operations::text::words;
use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::opt_outs::refusals;
use crate::store::inbox::{By, Did};
use crate::store::outbox::suppress::{self, refusing_jobs};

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
    /// The jobs that must read their refusals again. Until then, the list may lack some.
    pub awaited_jobs: Vec<String>,
}

impl Request for ListOptOuts {
    const NAME: &'static str = "opt_outs";
    type Answer = OptOutPage;

    fn answer(&self, operator: &Operator, who: &str) -> Result<OptOutPage, Refusal> {
        let mut page = self.with_full_numbers(operator)?;
        if !self.reveal {
            for row in &mut page.opt_outs {
                row.recipient = words::masked(&row.recipient);
            }
        } else if operator.dispatcher.is_some() && !page.opt_outs.is_empty() {
            audit_reveal(operator, who, page.opt_outs.len() as u32)?;
        }
        Ok(page)
    }
}

pub(super) fn audit_reveal(operator: &Operator, who: &str, count: u32) -> Result<(), Refusal> {
    let target = words::count(count, "opt-out", "opt-outs");
    operator.audit(By::new(who, Did::Export, None), target)
}

impl ListOptOuts {
    /// The list for a caller that masks the numbers itself. The audit log gets no entry.
    pub(crate) fn with_full_numbers(&self, operator: &Operator) -> Result<OptOutPage, Refusal> {
        let limit = if self.limit == 0 { 50 } else { self.limit };
        let before = self.after.unwrap_or(i64::MAX);

        let recipient = self.recipient.as_deref();
        let mut rows = match recipient {
            Some(recipient) => suppress::newest(&find(operator, &[recipient])?, before, limit),
            None => in_outbox(operator, |outbox| suppress::list(outbox, before, limit))?,
        };

        let mut about_jobs = String::new();
        let mut awaited_jobs = Vec::new();
        match operator.read() {
            Ok(inbox) => {
                let room = limit - rows.len() as u32;
                rows.extend(of_jobs::list(operator, &inbox, recipient, before, room)?);
                awaited_jobs.extend(refusals::awaited(&inbox)?.into_iter().map(|(job, _)| job));
                about_jobs = self.describe_jobs(&inbox, &rows, &awaited_jobs)?;
            }
            // The list is whole without an inbox, unless a job has refusals there.
            Err(_) if in_outbox(operator, refusing_jobs::all)?.is_empty() => {}
            Err(refusal) => return Err(refusal),
        }

        let text = match recipient {
            Some(_) if !rows.is_empty() => "This recipient has opted out.".to_owned(),
            Some(_) if awaited_jobs.is_empty() => "This recipient has not opted out.".to_owned(),
            Some(_) => "It is not known whether this recipient refuses.".to_owned(),
            None => words::count(
                in_outbox(operator, suppress::count)?,
                "opt-out.",
                "opt-outs.",
            ),
        } + &about_jobs;

        let is_full = rows.len() == limit as usize;
        let next = match rows.last() {
            Some(last) if is_full => Some(last.id),
            _ => None,
        };

        Ok(OptOutPage {
            text,
            opt_outs: rows,
            next,
            awaited_jobs,
        })
    }

    fn describe_jobs(
        &self,
        inbox: &Connection,
        rows: &[Listed],
        awaited: &[String],
    ) -> Result<String, Refusal> {
        let mut text = String::new();
        // This reads all refusals, so only the first page has it.
        if self.recipient.is_none() && self.after.is_none() {
            for (job, count) in refusals::counts(inbox)? {
                text += &format!(
                    " The job {job} has {}.",
                    words::count(count, "refusal", "refusals")
                );
            }
        }

        for job in BTreeSet::from_iter(rows.iter().filter_map(|row| row.job.as_ref())) {
            text += &format!(
                " {}",
                words::sentence(&of_jobs::way_to_end(inbox, job)?.text)
            );
        }
        for job in awaited {
            text += &format!(
                " The job {job} must read its refusals again, and messages wait for that."
            );
        }
        Ok(text)
    }
}
