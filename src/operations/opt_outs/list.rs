//! `suppress list`.

use serde::{Deserialize, Serialize};

use super::{Listed, find, in_outbox};
use crate::operations::text::words;
use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::{By, Did};
use crate::store::outbox::suppress;

/// Lists opt-outs, newest first.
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

        let (text, mut rows) = match &self.recipient {
            Some(recipient) => {
                let rows = suppress::newest(&find(operator, &[recipient])?, before, limit);
                let text = format!(
                    "This recipient has {}opted out.",
                    if rows.is_empty() { "not " } else { "" }
                );
                (text, rows)
            }
            None => in_outbox(operator, |outbox| {
                let total = words::count(suppress::count(outbox)?, "opt-out", "opt-outs");
                let rows = suppress::list(outbox, None, before, limit)?;
                Ok((format!("{total}."), rows))
            })?,
        };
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
