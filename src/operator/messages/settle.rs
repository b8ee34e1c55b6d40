//! `settle`: what became of a message with an unknown outcome, by somebody who has asked the vendor.

use serde::{Deserialize, Serialize};

use super::batch::{Changed, Changes};
use super::change::can_go;
use super::edit_check::EditCheck;
use super::report_check::ReportCheck;
use crate::inbox::requests::was_cancelled_late;
use crate::inbox::{By, Move, Record};
use crate::lifecycle::Status;
use crate::operator::{Kind, Operator, Refusal, Request};
use crate::reason::{ReasonCode, legacy};

/// Settles messages whose outcome is unknown.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settle {
    /// Ids or keys.
    pub messages: Vec<String>,
    /// Where two outboxes have the same key: which one.
    #[serde(default)]
    pub source: Option<String>,
    /// What the vendor says.
    pub fate: Fate,
    /// How you know. Needed for `not_sent`, since the message goes again.
    #[serde(default)]
    pub note: Option<String>,
}

/// What became of it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fate {
    /// The vendor has sent it.
    Sent,
    /// It did not arrive and never will. It is not sent again.
    Failed,
    /// The vendor never got it. It is sent again.
    NotSent,
}

impl Request for Settle {
    const NAME: &'static str = "settle";
    const ACTS: bool = true;
    type Answer = Changed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Changed, Refusal> {
        if self.fate == Fate::NotSent && self.note.as_ref().is_none_or(|note| note.trim().is_empty()) {
            let text = "use --note TEXT to record how you know that the vendor never received the message. It will be sent again, so \
             a mistake causes a duplicate";
            return Err(Refusal::new(Kind::Usage, text));
        }
        let reports = ReportCheck::new(operator);
        let edits = EditCheck::default();
        let changes = Changes {
            operator,
            by: By { who: who.to_owned(), did: "SETTLE", note: self.note.clone() },
            dry_run: false,
            plan: &|record| self.plan(record, operator, &reports, &edits),
        };
        let mut changed = Changed::default();
        changes.named(&self.messages, self.source.as_deref(), &mut changed)?;
        match self.fate {
            Fate::Sent => changed.say("is SENT", "are SENT"),
            Fate::Failed => changed.say("is FAILED", "are FAILED"),
            Fate::NotSent => changed.say("will be sent again", "will be sent again"),
        }
        Ok(changed)
    }
}

impl Settle {
    fn plan(
        &self,
        record: &Record,
        operator: &Operator,
        reports: &ReportCheck<'_>,
        edits: &EditCheck,
    ) -> Result<Move, String> {
        if record.status != Status::Error {
            return Err(format!("only messages in ERROR can be settled, and this one is {}", record.status));
        }
        let (to, fate) = match self.fate {
            Fate::Sent => (Status::Sent, legacy::SETTLED_SENT),
            Fate::Failed => (Status::Failed, legacy::SETTLED_FAILED),
            Fate::NotSent => (Status::Pending, legacy::SETTLED_NOT_SENT),
        };
        let goes = to == Status::Pending;
        if goes && record.delivery.as_deref() == Some("DELIVERED") {
            return Err("the vendor has reported that it was delivered".into());
        }
        if goes && is_cancelled(record, operator).map_err(|refusal| refusal.text)? {
            return Err("the application has cancelled it. Settle it with --failed instead".into());
        }
        if goes {
            edits.allows(record, &operator.settings)?;
            reports.allows_resend(record)?;
        }
        let how = self.note.as_ref().map(|note| format!(" ({note})")).unwrap_or_default();
        Ok(Move {
            id: record.id,
            message_id: record.message.message_id.clone(),
            from: record.status,
            to,
            reason: Some(ReasonCode::Settle.with(format_args!("{fate}{how}"))),
            at_once: true,
            destination: if goes { can_go(record, operator)? } else { None },
        })
    }
}

fn is_cancelled(record: &Record, operator: &Operator) -> Result<bool, Refusal> {
    let reader = operator.read()?;
    Ok(was_cancelled_late(&reader, record.id)?)
}
