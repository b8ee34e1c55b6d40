//! `settle`: records the outcome of an ERROR message, after an operator has asked the vendor.

use std::cell::{Cell, RefCell};

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::apply::Changes;
use super::denial::{Denial, unreadable};
use super::edit_check::EditCheck;
use super::outcome::Changed;
use super::sendable::{check_expiry, check_sendable};
use super::stops;
use super::vendor_check::VendorCheck;
use super::versions::{VersionRule, Versions};
use crate::base::clock;
use crate::base::text::format;
use crate::base::text::remark::{Remark, remark};
use crate::model::lifecycle::Status;
use crate::model::reason::{self, Reason, ReasonCode, Settlement, markers};
use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::policy::Policy;
use crate::store::inbox::rules::objection::{Grounds, Objection, objection};
use crate::store::inbox::rules::overtaken;
use crate::store::inbox::{self, By, Did, Move, Record};

/// For how long a request without a response can still reach the vendor.
const LATE_ARRIVAL_MS: i64 = 120_000;

/// Settles messages whose outcome is unknown.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settle {
    /// Ids or keys.
    pub messages: Vec<String>,
    /// The source, if several outboxes have the key.
    #[serde(default)]
    pub source: Option<String>,
    /// The outcome according to the vendor.
    pub fate: Fate,
    /// The evidence. Required for `not_sent`, because the message is sent again.
    #[serde(default)]
    pub note: Option<String>,
    /// Only report what would change. No vendor is asked.
    #[serde(default)]
    pub dry_run: bool,
}

/// The actual outcome of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fate {
    /// The vendor has sent it.
    Sent,
    /// It did not arrive and never will. It is not sent again.
    Failed,
    /// The vendor never got it. It is sent again, or becomes FAILED if it was wiped.
    NotSent,
}

/// What [`Fate::NotSent`] does to a message, judging by what is stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum NeverReceived {
    Sends,
    /// The answer may be true, but the message was wiped. It becomes FAILED.
    Fails,
    /// It was cancelled or corrected. A command that expects to send it is refused, and can use
    /// [`Fate::Failed`]. The page's button has said that nothing is sent, and makes it FAILED.
    IsUnwanted,
    IsRefused,
}

impl NeverReceived {
    pub(crate) fn of(inbox: &Connection, record: &Record) -> Self {
        match objection(inbox, record.id, Grounds::Person) {
            Ok(Some(Objection::Deleted | Objection::Cancelled)) if record.wiped => Self::Fails,
            Ok(Some(Objection::Cancelled | Objection::Superseded)) => Self::IsUnwanted,
            Ok(Some(_)) => Self::IsRefused,
            // The turn that queues it asks again.
            Ok(None) | Err(_) => Self::Sends,
        }
    }
}

impl Request for Settle {
    const NAME: &'static str = "settle";
    const ACTS: bool = true;
    type Answer = Changed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Changed, Refusal> {
        self.run(operator, who, &[NeverReceived::Fails])
    }
}

impl Record {
    /// Whether it was settled with [`Fate::NotSent`].
    pub(crate) fn was_never_received(&self) -> bool {
        let reason = Reason::parse(self.reason.as_deref().unwrap_or_default());
        reason.settlement() == Some(Settlement::NotSent)
    }
}

impl Settle {
    /// Runs the request for the page, which names one message.
    pub(crate) fn apply_to_one(&self, operator: &Operator, who: &str) -> Result<Changed, Denial> {
        let fails = [NeverReceived::Fails, NeverReceived::IsUnwanted];
        self.run(operator, who, &fails)?.or_denial(operator)
    }

    /// `fails` has the cases in which [`Fate::NotSent`] makes a message FAILED.
    fn run(
        &self,
        operator: &Operator,
        who: &str,
        fails: &[NeverReceived],
    ) -> Result<Changed, Refusal> {
        if self.fate == Fate::NotSent
            && !self.dry_run
            && self.note.as_ref().is_none_or(|note| note.trim().is_empty())
        {
            let text = "use --note TEXT to record how you know that the vendor never received the message. It will be sent again, so \
             a mistake causes a duplicate";
            return Err(Refusal::new(Kind::Usage, text));
        }

        let vendors = VendorCheck::new(operator);
        let edits = EditCheck::default();
        let policy = Policy::new(&operator.settings);
        let expiring = Cell::new(0);
        let failing = Cell::new(0);
        let inconclusive = Cell::new(0_u32);
        let requeued = RefCell::new(Vec::new());
        let changes = Changes {
            operator,
            by: By::new(who, Did::Settle, self.note.clone()),
            dry_run: self.dry_run,
            last_stop: stops::NEVER,
            holds_list: false,
            versions: &Versions::new(VersionRule::Independent),
            plan: &|inbox, record| {
                inbox.renew().map_err(unreadable)?;
                let change = self.plan(record, operator, &vendors, &edits, fails)?;
                failing.set(failing.get() + u32::from(change.to == Status::Failed));

                // Unlike `release`, this does not refuse a message that will expire, because the
                // outcome is worth recording.
                if change.to == Status::Pending
                    && check_expiry(record, change.at_once, &policy).is_err()
                {
                    expiring.set(expiring.get() + 1);
                } else if change.to == Status::Pending {
                    requeued.borrow_mut().push(record.id);
                    inconclusive
                        .set(inconclusive.get() + u32::from(vendors.is_inconclusive(record)));
                }
                Ok(change)
            },
        };

        let mut changed = Changed::default();
        changes.named(&self.messages, self.source.as_deref(), &mut changed)?;

        let (is, are, result) = match self.fate {
            Fate::Sent => ("is", "are", "SENT"),
            Fate::Failed => ("is", "are", "FAILED"),
            Fate::NotSent if failing.get() == 0 => ("will be", "will be", "sent again"),
            Fate::NotSent => ("is", "are", "settled"),
        };
        let (is, are) = if self.dry_run {
            ("would be", "would be")
        } else {
            (is, are)
        };
        changed.say(
            self.dry_run,
            &format!("{is} {result}"),
            &format!("{are} {result}"),
        );
        if self.fate == Fate::NotSent && failing.get() > 0 {
            changed.text += &format!(
                " {} FAILED instead of being sent again, because the number and text were deleted.",
                words::count(
                    failing.get(),
                    &format!("message {is}"),
                    &format!("messages {are}")
                )
            );
        }
        if self.fate == Fate::Failed && changed.changed > 0 {
            changed.text += " Nothing will be sent again, so tell each customer another way.";
        }
        if changed.changed > 0 {
            changed.text += &changed.departures.in_words(&operator.settings);
            changed.warn_of_overtaken(overtaken::count(&*operator.read()?, &requeued.borrow())?);
        }
        if expiring.get() > 0 {
            let expiring = words::count(expiring.get(), "message", "messages");
            changed.text +=
                &format!(" Warning: {expiring} will expire instead, because of the deadline.");
        }
        if inconclusive.get() > 0 {
            changed.text += &format!(
                " Warning: for {}, the lookup proved nothing, because a proxy may have answered it. If the vendor did receive a message, the customer may get it twice.",
                words::count(inconclusive.get(), "message", "messages")
            );
        }
        if changed.still_held > 0 && !self.dry_run {
            changed.text +=
                " The outcome is recorded, but only `onceward release` sends a held message.";
        }
        Ok(changed)
    }

    fn plan(
        &self,
        record: &Record,
        operator: &Operator,
        vendors: &VendorCheck<'_>,
        edits: &EditCheck,
        fails: &[NeverReceived],
    ) -> Result<Move, Remark> {
        let status = record.status;
        let can_get_result = record.has_incomplete_history()
            && matches!(
                record.status,
                Status::Held | Status::Parked | Status::Cancelled
            );
        if can_get_result && record.status.is_waiting() && self.fate == Fate::NotSent {
            return Err(remark!(
                "UNDECIDED",
                "it is {status}. To send it, use `onceward release`",
                "결정을 기다리는 메시지입니다. 보내려면 메시지를 열어 할 수 있는 일을 확인해 주세요"
            ));
        }
        if record.status != Status::Error && !can_get_result {
            return Err(remark!(
                "OUTCOME_KNOWN",
                "only messages in ERROR or in doubt can be settled, and this one is {status}",
                "결과 미확인 메시지가 아니어서 답변을 기록하지 않았습니다. 그사이 결과가 확인되었을 수 있습니다"
            ));
        }

        let cannot_go = || {
            let is_final = |inbox: &Connection| fails.contains(&NeverReceived::of(inbox, record));
            operator.read().is_ok_and(|inbox| is_final(&inbox))
        };
        let (to, fate) = match self.fate {
            Fate::Sent => (Status::Sent, markers::SETTLED_SENT),
            Fate::Failed => (Status::Failed, markers::SETTLED_FAILED),
            Fate::NotSent if cannot_go() => (Status::Failed, markers::SETTLED_NOT_SENT),
            Fate::NotSent => (Status::Pending, markers::SETTLED_NOT_SENT),
        };
        let mut destination = None;
        if to == Status::Pending {
            edits.allows(record, &operator.settings)?;
            if !self.dry_run {
                vendors.allows_sending(record)?;
            }
            destination = check_sendable(record, operator)?;
        }
        if self.fate == Fate::NotSent {
            check_cannot_arrive(record, operator)?;
        }

        let how = self
            .note
            .as_ref()
            .map(|note| format!(" ({note})"))
            .unwrap_or_default();
        Ok(Move {
            id: record.id,
            message_id: record.message.message_id.clone(),
            from: record.status,
            to,
            reason: Some(ReasonCode::Settle.with(format_args!("{fate}{how}"))),
            at_once: true,
            destination,
        })
    }
}

/// Until when a request that got no response may still be on its way, or `None` if none is. Until it
/// arrives, the vendor truthfully denies having it.
pub(crate) fn may_arrive_until(
    inbox: &Connection,
    record: &Record,
) -> rusqlite::Result<Option<i64>> {
    let attempts = inbox::attempts(inbox, record.id)?;
    let unanswered = attempts
        .iter()
        .filter(|one| one.outcome == "UNKNOWN" && one.http_status.is_none())
        .map(|one| one.started_at_ms + (one.connect_us + one.answer_us) / 1_000);
    // Such a request has no record. It had ended when the next agent found it.
    let has_died = reason::code(record.reason.as_deref()) == Some(ReasonCode::AgentDied);
    let ends = unanswered.chain(has_died.then_some(record.updated_at_ms));

    // An end far in the future only shows that the clock has been corrected since.
    let now_ms = clock::wall_ms();
    let recent = ends.filter(|end_ms| (now_ms - end_ms).abs() < LATE_ARRIVAL_MS);

    // Times are shown to the minute, so round up.
    Ok(recent.max().map(|end_ms| end_ms + LATE_ARRIVAL_MS + 59_999))
}

fn check_cannot_arrive(record: &Record, operator: &Operator) -> Result<(), Remark> {
    let read = || -> Result<_, Refusal> { Ok(may_arrive_until(&*operator.read()?, record)?) };
    let Some(until_ms) = read().map_err(unreadable)? else {
        return Ok(());
    };

    let time = format::time(
        until_ms,
        clock::wall_ms(),
        &operator.settings.agent.timezone,
    );
    Err(remark!(
        "MAY_STILL_ARRIVE",
        "its request got no response, and can still reach the vendor. Ask the vendor again after {time}, and then repeat this",
        "응답이 없던 요청이 아직 업체에 도착할 수 있습니다. {time} 이후에 업체에 다시 확인하고 답변을 기록해 주세요"
    ))
}
