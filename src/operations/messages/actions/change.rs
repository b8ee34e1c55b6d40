//! `hold`, `release` and `cancel`, for named messages or for all that match a filter.
//!
//! This file has the requests, and decides whether one message may be held or released. `run.rs`
//! selects the messages, `apply.rs` writes holds and releases, and `cancel.rs` cancellations.

use std::collections::HashSet;

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::apply::filter_instead_of;
use super::correction::Caution;
use super::denial::{objected, unfitting, unreadable};
use super::earlier_holds;
use super::edit_check::EditCheck;
use super::held::Held;
use super::lift::{Lift, OperatorHold, is_kept_in_bulk};
use super::outcome::Changed;
use super::run::Run;
use super::sendable::{check_expiry, check_sendable};
use super::stops::Stop;
use super::vendor_check::VendorCheck;
use super::wrong_text::WrongText;
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::model::lifecycle::Status;
use crate::model::reason::{Holds, ReasonCode, markers};
use crate::operations::{Filter, Kind, Operator, Refusal, Request};
use crate::policy::Policy;
use crate::store::db::pool::Reader;
use crate::store::inbox::rules::holds::whole_list::ListHold;
use crate::store::inbox::rules::line::may_go_ahead;
use crate::store::inbox::rules::objection::{Objection, awaits_its_outbox};
use crate::store::inbox::{Did, Move, Record};

/// Holds, releases or cancels messages.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Change {
    /// The action to apply.
    pub action: Action,
    /// Ids or keys.
    pub messages: Vec<String>,
    /// Instead of `messages`: all matching messages that the action applies to.
    pub all: Option<Filter>,
    /// Instead of `messages`: all that have this hold. A release lifts only that.
    pub held: Option<Held>,
    /// The source, if several outboxes have the key.
    pub source: Option<String>,
    /// Only report what would change.
    pub dry_run: bool,
    /// The reason, recorded in the audit log.
    pub note: Option<String>,
    /// For a release: lifts only this hold.
    pub operator_hold: Option<OperatorHold>,
    /// For a bulk release: lifts only this hold, which it otherwise keeps.
    pub held_for: Option<WrongText>,
    /// For a release: a person has agreed that the correction of an advertisement may be a notice.
    pub is_confirmed: bool,
    /// For a bulk release: also sends corrections beside their other versions.
    pub sends_both: bool,
}

/// An action on waiting messages.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// Put a queued message on hold.
    #[default]
    Hold,
    /// Queue a HELD or PARKED message for its scheduled time.
    Release,
    /// Release a message and ignore its scheduled time. Also applies to PENDING.
    ReleaseNow,
    /// Cancel an unsent message.
    Cancel,
}

impl Request for Change {
    const NAME: &'static str = "change";
    const ACTS: bool = true;
    type Answer = Changed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Changed, Refusal> {
        if let Some(held) = &self.held {
            return held.apply(self, operator, who);
        }

        let lift = match &self.operator_hold {
            Some(_) if self.stops() => {
                let text = "only a release can lift an operator's hold";
                return Err(Refusal::new(Kind::Usage, text));
            }
            Some(hold) => hold.lift(&*operator.read()?)?,
            None if self.all.is_some() => self.lift_in_bulk(),
            None => Lift::All,
        };
        self.apply(Run::new(self, operator, who, lift), operator)
    }
}

impl Change {
    pub(crate) fn lift_in_bulk(&self) -> Lift {
        match self.held_for {
            Some(hold) => Lift::Only(hold.code()),
            None if self.sends_both => Lift::InBulkWithVersions,
            None => Lift::InBulk,
        }
    }

    /// Runs one step of a bulk action of the page, which names some matches of `selection`.
    pub(crate) fn run_as_step(
        &self,
        operator: &Operator,
        who: &str,
        selection: &Filter,
    ) -> Result<Changed, Refusal> {
        let mut run = Run::new(self, operator, who, self.lift_in_bulk());
        run.select(selection);
        self.apply(run, operator)
    }

    fn apply(&self, mut run: Run<'_>, operator: &Operator) -> Result<Changed, Refusal> {
        match filter_instead_of(&self.messages, self.all.as_ref())? {
            Some(filter) => run.matching(filter)?,
            None => {
                let mut names = self.messages.clone();
                let source = self.source.as_deref();
                let mut missing = Vec::new();
                // A cancellation by name is stored with the message, whatever its status.
                if self.action == Action::Hold && !self.dry_run {
                    operator.announce(Stop::Names(HashSet::from_iter(names.clone())));
                }
                if self.stops() {
                    operator.fetch_named(&mut names, source, self.dry_run, &mut run.changed)?;
                    missing = operator.take_missing(&mut names, source)?;
                }
                run.named(&names, source)?;

                // These come last, because the others could be sent during the wait.
                let missing = operator
                    .act_once_ingested(missing, source, |arrived| run.named(arrived, source))?;
                run.named(&missing, source)?;
            }
        }
        run.free_originals()?;
        Ok(run.finish())
    }

    /// Whether the action keeps messages from being sent.
    pub(super) fn stops(&self) -> bool {
        matches!(self.action, Action::Hold | Action::Cancel)
    }

    /// Plans a hold. A message that is HELD for another reason gets the operator's hold too.
    pub(super) fn plan_hold(&self, record: &Record) -> Result<Move, Remark> {
        match record.status {
            Status::Pending => {}
            // A fetched message can have got a rule's hold too.
            Status::Held => {
                let own = record.holds().only(|code| code == ReasonCode::Hold);
                if !own.is_empty() && own != Holds::parse(Some(markers::FETCHED)) {
                    return Err(earlier_holds::already_held(record, self.note.as_deref()));
                }
            }
            _ => return Err(unfitting(self.action, record)),
        }

        let own = ReasonCode::Hold.with(self.note.as_deref().unwrap_or(markers::NO_NOTE));
        let holds = record.holds().with(&Holds::parse(Some(&own)));
        Ok(with_holds(record, &holds))
    }

    /// Fails if a held correction would pass the opt-outs from advertising unconfirmed. A dry run is the
    /// plan for the question. A filter's confirmation covers this only in a replacement.
    fn check_class(&self, record: &Record, lift: &Lift, inbox: &Connection) -> Result<(), Remark> {
        if matches!(lift, Lift::All) && (self.is_confirmed || self.dry_run) {
            return Ok(());
        }

        if !Caution::ends_advertising(inbox, record).map_err(unreadable)? {
            return Ok(());
        }

        let mut remark = Caution::NoLongerAdvertising.remark();
        remark.text +=
            ". If that is meant, name it and confirm with --yes, or with \"yes\": true in the API";
        Err(remark)
    }

    /// Plans a release. If it lifts the last hold, the message must be able to go: under the
    /// current settings, before it expires, and without a vendor's sign that it was sent already.
    pub(super) fn plan_release(
        &self,
        inbox: &Reader<'_>,
        record: &Record,
        lift: &Lift,
        policy: &Policy,
        vendors: &VendorCheck<'_>,
        edits: &EditCheck,
    ) -> Result<Move, Remark> {
        let operator = vendors.operator;
        if !self.action.states().contains(&record.status) {
            return Err(unfitting(self.action, record));
        }

        if let Lift::Operators(hold, _) = lift
            && !lift.applies_to(record)
        {
            let hold = hold.describe();
            return Err(remark!(
                "OTHER_HOLD",
                "it does not have {hold}. See `onceward show`",
                "다른 사유로 기다리는 메시지입니다. 메시지를 열어 확인해 주세요"
            ));
        }

        let is_late = || policy.is_late(&record.outgoing(), record.age_from_ms, clock::wall_ms());
        let goes_ahead = matches!(lift, Lift::All)
            && may_go_ahead(inbox, record, clock::wall_ms()).map_err(unreadable)?;
        if record.status == Status::Pending
            && record.due_ms <= clock::wall_ms()
            && !is_late()
            && !goes_ahead
        {
            if record.behind && record.message.ordering_key.is_some() {
                return Err(remark!(
                    "ALREADY_DUE",
                    "it is already due, and goes after an earlier message with its ordering key. Only a release by its ID lets it pass, and only scheduled ones",
                    "이미 발송할 시각이 되었으며, 먼저 등록된 메시지 다음에 발송됩니다"
                ));
            }
            return Err(remark!(
                "ALREADY_DUE",
                "it is already due",
                "이미 발송할 차례를 기다리고 있습니다"
            ));
        }

        // Nothing of a source is released before `adopt` has read it.
        if awaits_its_outbox(inbox, record).map_err(unreadable)? {
            return Err(objected(Objection::Unadopted));
        }

        if lift.is_in_bulk() && is_kept_in_bulk(record) {
            if record.holds().has(ReasonCode::RefusedInList) {
                return Err(remark!(
                    "REFUSED_IN_LIST",
                    "another list says that its customer refuses advertising, so a bulk release leaves it on hold. If that is true, add the opt-out and cancel it",
                    "다른 명단에 광고 수신을 거부한 고객으로 적혀 있어 한꺼번에 보내지 않습니다. 메시지를 열어 확인해 주세요"
                ));
            }
            if record.holds().has(ReasonCode::RowInvalid) {
                return Err(remark!(
                    "DOUBTFUL_ROW",
                    "a list's upload speaks against it, and its booking may be cancelled or moved. Upload the corrected list, or release it by its ID",
                    "예약이 취소되거나 바뀌었을 수 있어 한꺼번에 보내지 않습니다. 메시지를 열어 확인해 주세요"
                ));
            }
            if let [hold, ..] = WrongText::among(&record.holds())[..] {
                return Err(hold.risk());
            }
            return Err(remark!(
                "DOUBTFUL_NUMBER",
                "its number may be a stranger's, so only a release by its ID sends it",
                "다른 사람의 번호일 수 있어 한꺼번에 보내지 않습니다. 메시지를 열어 확인해 주세요"
            ));
        }

        // A message that had another hold when its list got one has never got the list's.
        let holds = match ListHold::of(inbox, &record.message.dedup_key).map_err(unreadable)? {
            Some(list) => list.added_to(record.holds()),
            None => record.holds(),
        };
        let holds = lift.remaining(record, holds);
        if !holds.has(ReasonCode::OtherContent) {
            self.check_class(record, lift, inbox)?;
        }

        let change = with_holds(record, &holds);
        if change.to != Status::Pending {
            return Ok(change);
        }

        edits.allows(record, &operator.settings)?;
        if record.has_incomplete_history() {
            inbox.renew().map_err(unreadable)?;
            if self.dry_run {
                vendors.sample(record);
            } else {
                vendors.allows_sending(record)?;
            }
        }

        let at_once = self.action == Action::ReleaseNow;
        let destination = check_sendable(record, operator)?;
        check_expiry(record, at_once, policy)?;
        Ok(Move {
            at_once,
            destination,
            ..change
        })
    }
}

/// The release to offer for a waiting message, judging by what is stored. `None` if either would be
/// refused.
pub(crate) fn way_to_send(record: &Record, operator: &Operator) -> Option<Action> {
    check_sendable(record, operator).ok()?;
    let policy = Policy::new(&operator.settings);
    [Action::Release, Action::ReleaseNow]
        .into_iter()
        .find(|action| {
            action.states().contains(&record.status)
                && check_expiry(record, *action == Action::ReleaseNow, &policy).is_ok()
        })
}

/// The change that leaves a waiting message with exactly these holds.
pub(super) fn with_holds(record: &Record, holds: &Holds<'_>) -> Move {
    Move {
        id: record.id,
        message_id: record.message.message_id.clone(),
        from: record.status,
        to: holds.status(),
        reason: (!holds.is_empty()).then(|| holds.to_string()),
        at_once: false,
        destination: None,
    }
}

impl Action {
    /// The action's name in the audit log.
    pub(super) fn did(self) -> Did {
        match self {
            Self::Hold => Did::Hold,
            Self::Release | Self::ReleaseNow => Did::Release,
            Self::Cancel => Did::Cancel,
        }
    }

    /// The states that this action applies to.
    pub fn states(self) -> &'static [Status] {
        match self {
            Self::Hold => &[Status::Pending],
            Self::Release => &[Status::Held, Status::Parked],
            Self::ReleaseNow | Self::Cancel => &[Status::Pending, Status::Held, Status::Parked],
        }
    }
}

#[cfg(test)]
mod tests;
