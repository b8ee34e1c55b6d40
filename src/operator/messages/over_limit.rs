//! Releases or cancels all messages that one limit has held, and none that is on hold for another reason.

use serde::{Deserialize, Serialize};

use super::batch::Changed;
use crate::inbox::{self, limits};
use crate::operator::{Action, Change, Operator, Refusal, Request};
use crate::reason::ReasonCode;

/// A key of `[limits]`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, clap::ValueEnum, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub(crate) enum Limit {
    SameText,
    PerRecipient,
    Total,
}

impl Limit {
    pub(crate) fn parse(name: &str) -> Result<Self, Refusal> {
        clap::ValueEnum::from_str(name, false).map_err(|_| {
            Refusal::not_found(format!("unknown limit {name:?}. Choose same_text, per_recipient or total"))
        })
    }

    fn reason_code(self) -> ReasonCode {
        match self {
            Self::SameText => ReasonCode::LimitSameText,
            Self::PerRecipient => ReasonCode::LimitPerRecipient,
            Self::Total => ReasonCode::LimitTotal,
        }
    }
}

/// A [`Change`] of every message that a limit holds now. Those that a runaway job adds meanwhile stay on hold.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ChangeOverLimit {
    pub(crate) limit: Limit,
    pub(crate) action: Action,
    #[serde(default)]
    pub(crate) dry_run: bool,
    pub(crate) note: Option<String>,
}

impl Request for ChangeOverLimit {
    const NAME: &'static str = "change_over_limit";
    const ACTS: bool = true;
    type Answer = Changed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Changed, Refusal> {
        let change = Change {
            action: self.action,
            dry_run: self.dry_run,
            note: self.note.clone(),
            ..Change::default()
        };
        let as_of = inbox::last_change(&*operator.read()?)?;
        let (mut changed, mut after) = (Changed::default(), 0);
        loop {
            let messages = limits::held(&*operator.read()?, self.limit.reason_code(), as_of, &mut after)?;
            if messages.is_empty() {
                change.summarize(&mut changed);
                return Ok(changed);
            }
            changed.add(Change { messages, ..change.clone() }.answer(operator, who)?);
        }
    }
}
