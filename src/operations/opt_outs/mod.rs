//! The `suppress` commands. They write the table `suppress` in `outbox.db` as any program does, and
//! then wait for the index.
//!
//! A change is in effect once `outbox.db` has committed it. A later failure to replicate, index or
//! audit it is therefore only a warning in the response.

mod add;
mod lift;
mod list;
mod lost;
mod of_jobs;
mod origin;
pub(crate) mod other_servers;
mod remove;
mod repeats;
mod replicate;
pub(crate) mod scope;
pub(crate) mod verdict;

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

pub use self::add::AddOptOuts;
pub(crate) use self::add::ImportOptOuts;
pub(crate) use self::lift::Lifting;
pub use self::list::ListOptOuts;
pub(crate) use self::list::OptOutPage;
pub(crate) use self::lost::{await_lost_refusals, has_had_refusals};
pub(crate) use self::of_jobs::way_to_end;
pub(crate) use self::origin::Origin;
pub use self::remove::RemoveOptOuts;
use crate::base::text::remark::Remark;
use crate::operations::sources::store::OwnOutbox;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
pub(crate) use crate::policy::consent::OptOut as Covers;
use crate::store::db::Use;
use crate::store::inbox::By;
pub(crate) use crate::store::outbox::suppress::Listed;
use crate::store::outbox::suppress::search::Matches;

/// The response to [`AddOptOuts`] and [`RemoveOptOuts`].
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct OptOutsChanged {
    /// A summary such as "3 opt-outs added, 1 was already there.", followed by the warnings.
    pub text: String,
    /// Number of opt-outs added or removed.
    pub changed: u32,
    /// Number of recipients that needed no change.
    pub unchanged: u32,
    /// Rejected recipients: the zero-based index in the request, and the reason.
    pub bad: Vec<(usize, String)>,
    /// Problems that did not prevent the change.
    pub warnings: Vec<String>,
    /// Those of `warnings` that concern staff, for the page.
    #[serde(skip)]
    pub(crate) remarks: Vec<Remark>,
}

impl OptOutsChanged {
    fn warn(&mut self, remark: Remark) {
        self.warnings.push(words::sentence(&remark.text));
        self.remarks.push(remark);
    }

    /// Sets `text`. The arguments say what happened to the changed and the unchanged recipients.
    fn summarize(mut self, changed: &str, unchanged: &str) -> Self {
        self.text = format!(
            "{} {changed}",
            words::count(self.changed, "opt-out", "opt-outs")
        );
        for (count, what) in [
            (self.unchanged, unchanged),
            (self.bad.len() as u32, "rejected"),
        ] {
            if count > 0 {
                self.text += &format!(", {} {what}", words::count(count, "was", "were"));
            }
        }

        self.text = format!("{}. {}", self.text, self.warnings.join(" "))
            .trim_end()
            .to_owned();
        self
    }
}

/// The opt-outs of these recipients, in any spelling.
fn find(operator: &Operator, recipients: &[impl AsRef<str>]) -> Result<Matches, Refusal> {
    let inbox = operator.read().ok();
    in_outbox(operator, |outbox| {
        Matches::of_recipients(
            outbox,
            inbox.as_deref(),
            operator.settings.agent.region,
            recipients,
        )
    })
}

/// Waits until the change is in both databases. It is in effect even if that fails.
fn sync(operator: &Operator, result: &mut OptOutsChanged) {
    if let Some(dispatcher) = &operator.dispatcher
        && let Err(error) = dispatcher.sync_opt_outs()
    {
        result.warnings.push(format!(
            "The change is in effect, but only stored in outbox.db so far: {error}."
        ));
    }
}

/// Writes the change to the audit log, if there was one.
fn record(operator: &Operator, by: By, recipients: &[String], result: &mut OptOutsChanged) {
    if result.changed == 0 {
        return;
    }

    let target = match recipients {
        [one] => words::masked(one),
        many => format!("{} recipients", many.len()),
    };
    if let Err(error) = operator.audit(by, target) {
        result.warnings.push(format!(
            "The change is missing from the audit log: {error}."
        ));
    }
}

/// Runs `work` on a new, read-only connection to `outbox.db`.
fn in_outbox<T>(
    operator: &Operator,
    work: impl FnOnce(&Connection) -> rusqlite::Result<T>,
) -> Result<T, Refusal> {
    OwnOutbox::open_for(Use::Reading, operator)?.run(|outbox| work(outbox))
}
