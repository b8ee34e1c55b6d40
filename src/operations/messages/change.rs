//! `hold`, `release` and `cancel`, for named messages or for all that match a filter.

use serde::{Deserialize, Serialize};

use super::batch::{Changed, Changes};
use super::cancel::Canceller;
use super::denial::{Denial, Reasons, objected, unfitting};
use super::edit_check::EditCheck;
use super::queue::nothing_selected;
use super::replace;
use super::sendable::{check_expiry, check_sendable};
use super::stop_batch::{is_batch, is_impersonal, stop_in_outbox};
use super::vendor_check::VendorCheck;
use super::versions::{VersionRule, Versions};
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::model::lifecycle::Status;
use crate::model::reason::{Holds, ReasonCode, legacy};
use crate::operations::text::words;
use crate::operations::{Filter, Kind, Operator, QueueSelection, Refusal, Request, Selection};
use crate::policy::Policy;
use crate::store::inbox::doubt::{Objection, awaits_its_outbox};
use crate::store::inbox::{self, By, Did, Move, Record};

/// Holds, releases or cancels messages.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Change {
    /// The action to apply.
    pub action: Action,
    /// Ids or keys.
    #[serde(default)]
    pub messages: Vec<String>,
    /// Instead of `messages`: all matching messages that the action applies to.
    #[serde(default)]
    pub all: Option<Filter>,
    /// The source, if several outboxes have the key.
    #[serde(default)]
    pub source: Option<String>,
    /// Only report what would change.
    #[serde(default)]
    pub dry_run: bool,
    /// The reason, recorded in the audit log.
    #[serde(default)]
    pub note: Option<String>,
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
        self.run(
            operator,
            who,
            if self.all.is_some() {
                Lift::InBulk
            } else {
                Lift::All
            },
        )
    }
}

/// A [`Change`] whose filter also has the conditions of a [`Selection`].
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ChangeSelection {
    pub(crate) change: Change,
    pub(crate) meant_before_ms: Option<i64>,
}

impl Request for ChangeSelection {
    const NAME: &'static str = "change_selection";
    const ACTS: bool = true;
    type Answer = Changed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Changed, Refusal> {
        let filter = self
            .change
            .all
            .clone()
            .filter(|_| self.change.messages.is_empty());
        let filter = filter.ok_or_else(|| {
            Refusal::new(Kind::Usage, "specify a filter, and no message IDs or keys")
        })?;
        let mut run = Run::new(&self.change, operator, who, Lift::InBulk);
        run.matching(&Selection {
            filter,
            meant_before_ms: self.meant_before_ms,
        })?;
        Ok(run.finish())
    }
}

/// Which holds a release lifts.
#[derive(Clone, Copy)]
pub(crate) enum Lift {
    All,
    /// Only the hold of a restore or a failover, where a message has one, because that was put on
    /// all messages without regard to why they waited. Otherwise all.
    InBulk,
    Only(ReasonCode),
}

impl Lift {
    /// Whether the message is on hold, and this would return it to the queue.
    pub(super) fn frees(self, record: &Record) -> bool {
        matches!(record.status, Status::Held | Status::Parked)
            && self.remaining(record.holds()).is_empty()
    }

    fn remaining(self, holds: Holds<'_>) -> Holds<'_> {
        match self {
            Self::Only(code) => holds.without(code),
            Self::InBulk if holds.iter().any(|hold| hold.code.implies_doubt()) => holds
                .without(ReasonCode::Adopted)
                .without(ReasonCode::MayBeSent),
            Self::InBulk | Self::All => Holds::default(),
        }
    }
}

pub(super) struct Run<'a> {
    change: &'a Change,
    operator: &'a Operator,
    by: By,
    lift: Lift,
    vendors: VendorCheck<'a>,
    edits: EditCheck,
    reasons: Reasons,
    versions: Versions,
    canceller: Canceller<'a>,
    /// What [`Run::matching`] was asked for.
    selection: Option<Selection>,
    pub(super) changed: Changed,
}

impl<'a> Run<'a> {
    pub(super) fn new(change: &'a Change, operator: &'a Operator, who: &str, lift: Lift) -> Self {
        let by = By::new(who, change.action.did(), change.note.clone());
        let canceller = Canceller::new(operator, by.clone(), change.dry_run);
        let vendors = VendorCheck::new(operator);
        let edits = EditCheck::default();
        let rule = match lift {
            Lift::All => VersionRule::Independent,
            Lift::InBulk | Lift::Only(_) => VersionRule::Newest(lift),
        };
        Self {
            change,
            operator,
            by,
            lift,
            vendors,
            edits,
            reasons: Reasons::default(),
            versions: Versions::new(rule),
            canceller,
            selection: None,
            changed: Changed::default(),
        }
    }

    pub(super) fn replacing(change: &'a Change, operator: &'a Operator, who: &str) -> Self {
        Self {
            versions: Versions::new(VersionRule::Replace),
            ..Self::new(change, operator, who, Lift::All)
        }
    }

    pub(super) fn named(&mut self, names: &[String], source: Option<&str>) -> Result<(), Refusal> {
        match self.change.action {
            Action::Cancel => self.canceller.named(names, source, &mut self.changed),
            _ => self.with_changes(|changes, versions, changed| {
                changes.named_under(versions, names, source, changed)
            }),
        }
    }

    /// Applies the action to all matching messages, in the inbox and in outboxes.
    fn matching(&mut self, filter: &Selection) -> Result<(), Refusal> {
        let change = self.change;
        let operator = self.operator;
        self.selection = Some(filter.clone());
        self.canceller.is_impersonal = is_impersonal(filter);
        let wanted = |states: &[Status]| -> Vec<Status> {
            states
                .iter()
                .copied()
                .filter(|status| filter.states().is_none_or(|wanted| wanted.contains(status)))
                .collect()
        };
        let mut narrower = filter.with(Filter {
            states: wanted(change.action.states()),
            ..filter.filter.clone()
        });
        // Outboxes first, so that a message ingested meanwhile is found in the inbox.
        match stop_in_outbox(operator, change, &narrower, &self.by)? {
            Some(stopped) => self.changed.changed = stopped,
            None => {
                self.changed.in_outboxes = count_in_outboxes(&narrower, operator, &self.by.who)?
            }
        }
        if self.changed.in_outboxes > 0 {
            let more = words::count(self.changed.in_outboxes, "message was", "messages were");
            self.changed.text = format!(
                " At least {more} still in an outbox and unchanged. Run this again in a moment, or delete the rows from the outbox."
            );
        }
        if change.stops() && narrower.states.contains(&Status::Pending) {
            let fetched = operator.fetch_all(&narrower, change.dry_run, &mut self.changed);
            match change.dry_run {
                true => self.changed.changed += fetched.len() as u32,
                false => self.named(&fetched, None)?,
            }
        }
        if filter.as_of.is_none() {
            narrower.filter.as_of = Some(inbox::last_change(&*operator.read()?)?);
        }
        self.changed.as_of = narrower.as_of;
        if change.action == Action::Cancel && filter.states().is_none() {
            self.canceller.removed_rows(&narrower)?;
        }
        narrower.filter.states.extend(match change.action {
            Action::Hold => wanted(&[Status::Held]),
            Action::Cancel if filter.states().is_none() => vec![Status::Sending, Status::Error],
            _ => Vec::new(),
        });
        match change.action {
            _ if narrower.states.is_empty() => Ok(()),
            Action::Cancel => {
                self.canceller.all(&narrower, &mut self.changed)?;
                // Other filters clear a backlog, after which an operator may well resend what has
                // failed.
                if filter.states().is_none() && is_batch(filter) {
                    self.canceller
                        .prevent_resends(&narrower, &mut self.changed)?;
                }
                Ok(())
            }
            action => self.with_changes(|changes, versions, changed| {
                changes.all_where(
                    versions,
                    &narrower,
                    |record| action != Action::Hold || !record.holds().has(ReasonCode::Hold),
                    changed,
                )
            }),
        }
    }

    fn with_changes(
        &mut self,
        work: impl FnOnce(&Changes<'_>, &Versions, &mut Changed) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let Self {
            change,
            operator,
            by,
            lift,
            vendors,
            edits,
            reasons,
            versions,
            changed,
            ..
        } = self;
        let policy = Policy::new(&operator.settings);
        let plan = &|record: &Record| {
            let is_replacement = matches!(versions.rule, VersionRule::Replace);
            let planned = match change.action {
                Action::Hold => change.plan_hold(record),
                // It was released before, so only the other versions are left to end.
                Action::Release if is_replacement && record.status == Status::Pending => {
                    Ok(with_holds(record, &Holds::default()))
                }
                _ => change.plan_release(record, *lift, operator, &policy, vendors, edits),
            };
            let checked = planned.and_then(|planned| match versions.rule {
                VersionRule::Replace => replace::check(record, operator, vendors).map(|()| planned),
                VersionRule::Independent | VersionRule::Newest(_) => Ok(planned),
            });
            checked.map_err(|remark| reasons.note(remark))
        };
        work(
            &Changes {
                operator,
                by: by.clone(),
                dry_run: change.dry_run,
                plan,
            },
            versions,
            changed,
        )
    }

    /// Fails with the reason, if the only message was refused.
    pub(super) fn explain(&self) -> Result<(), Denial> {
        let action = self.change.action;
        let fits = |record: &Record| action.states().contains(&record.status);
        self.reasons
            .explain(&self.changed, self.operator, |record| {
                (!fits(record)).then(|| unfitting(action, record))
            })
    }

    pub(super) fn finish(mut self) -> Changed {
        self.canceller.finish(&mut self.changed);
        let Changed {
            changed,
            left,
            in_outboxes,
            still_held,
            ..
        } = self.changed;
        match &self.selection {
            Some(filter) if changed + left + in_outboxes + still_held == 0 => {
                self.changed
                    .text
                    .insert_str(0, &nothing_selected(filter, self.change.action.states()));
            }
            _ => self.change.summarize(&mut self.changed),
        }
        self.versions
            .summarize(&mut self.changed, self.change.dry_run);
        self.changed
    }
}

/// Counts up to 1,000 matches in SQLite outboxes that are not ingested yet.
fn count_in_outboxes(filter: &Selection, operator: &Operator, who: &str) -> Result<u32, Refusal> {
    if !filter.states.contains(&Status::Pending) {
        return Ok(0);
    }
    let filter = filter.with(Filter {
        states: vec![Status::Pending],
        ..filter.filter.clone()
    });
    let page = QueueSelection {
        filter,
        after: None,
        limit: 1_000,
    }
    .answer(operator, who)?;
    Ok(page
        .messages
        .iter()
        .filter(|one| one.in_outbox && !operator.is_shared(&one.source))
        .count() as u32)
}

impl Change {
    pub(crate) fn run(
        &self,
        operator: &Operator,
        who: &str,
        lift: Lift,
    ) -> Result<Changed, Refusal> {
        self.apply(operator, who, lift).map(Run::finish)
    }

    /// For the page, which names one message.
    pub(crate) fn apply_to_one(&self, operator: &Operator, who: &str) -> Result<(), Denial> {
        self.apply(operator, who, Lift::All)?.explain()
    }

    fn apply<'a>(
        &'a self,
        operator: &'a Operator,
        who: &str,
        lift: Lift,
    ) -> Result<Run<'a>, Refusal> {
        let mut run = Run::new(self, operator, who, lift);
        match (&self.all, self.messages.as_slice()) {
            (Some(filter), []) => run.matching(&filter.clone().into())?,
            (None, [_, ..]) => {
                let mut names = self.messages.clone();
                let source = self.source.as_deref();
                if self.stops() {
                    operator.fetch_named(&mut names, source, self.dry_run, &mut run.changed)?;
                }
                run.named(&names, source)?;
            }
            _ => {
                return Err(Refusal::new(
                    Kind::Usage,
                    "specify either message IDs or keys, or a filter, but not both",
                ));
            }
        }
        Ok(run)
    }

    fn summarize(&self, changed: &mut Changed) {
        match (self.action, self.dry_run) {
            (Action::Hold, false) => changed.say("is on hold", "are on hold"),
            (Action::Release, false) => changed.say("is released", "are released"),
            (Action::ReleaseNow, false) => {
                changed.say("is released to be sent now", "are released to be sent now")
            }
            (Action::Cancel, false) => changed.say("is cancelled", "are cancelled"),
            (Action::Hold, true) => changed.say("would be put on hold", "would be put on hold"),
            (Action::Release, true) => changed.say("would be released", "would be released"),
            (Action::ReleaseNow, true) => changed.say("would be sent now", "would be sent now"),
            (Action::Cancel, true) => changed.say("would be cancelled", "would be cancelled"),
        }
        if changed.oldest_days > 0 {
            changed.text += &format!(
                " The oldest was due {} ago.",
                words::count(changed.oldest_days, "day", "days")
            );
        }
        if self.dry_run && changed.may_repeat > 0 {
            changed.text += &format!(
                " {} of them may have been sent already, so customers may receive duplicates. The vendor has not been asked yet.",
                changed.may_repeat
            );
        }
        if changed.unverified > 0 {
            changed.text += &format!(
                " Warning: for {} that may have been sent already, no lookup can rule that out. The customer may get it twice; `onceward settle --from` compares with the vendor's history.",
                words::count(changed.unverified, "message", "messages")
            );
        }
        if changed.still_held > 0 {
            let many = words::count(changed.still_held, "message has", "messages have");
            let verb = if self.dry_run { "would" } else { "will" };
            changed.text += &format!(
                " {many} another hold, and {verb} keep waiting: see `onceward queue --trouble`."
            );
        }
    }

    fn stops(&self) -> bool {
        matches!(self.action, Action::Hold | Action::Cancel)
    }

    /// A message that is HELD for another reason gets the operator's hold too.
    fn plan_hold(&self, record: &Record) -> Result<Move, Remark> {
        let fits = match record.status {
            Status::Pending => true,
            Status::Held => {
                !record.holds().has(ReasonCode::Hold)
                    || record.reason.as_deref() == Some(legacy::FETCHED)
            }
            _ => false,
        };
        if !fits {
            return Err(unfitting(self.action, record));
        }
        let own = ReasonCode::Hold.with(self.note.as_deref().unwrap_or(legacy::NO_NOTE));
        Ok(with_holds(
            record,
            &record.holds().with(&Holds::parse(Some(&own))),
        ))
    }

    fn plan_release(
        &self,
        record: &Record,
        lift: Lift,
        operator: &Operator,
        policy: &Policy,
        vendors: &VendorCheck<'_>,
        edits: &EditCheck,
    ) -> Result<Move, Remark> {
        if !self.action.states().contains(&record.status) {
            return Err(unfitting(self.action, record));
        }
        let is_late = || policy.is_late(&record.outgoing(), clock::wall_ms());
        if record.status == Status::Pending && record.due_ms <= clock::wall_ms() && !is_late() {
            return Err(remark!(
                "ALREADY_DUE",
                "it is already due",
                "이미 발송할 차례를 기다리고 있습니다"
            ));
        }
        if !operator
            .read()
            .is_ok_and(|reader| matches!(awaits_its_outbox(&reader, record), Ok(false)))
        {
            return Err(objected(Objection::Unadopted));
        }
        let change = with_holds(record, &lift.remaining(record.holds()));
        if change.to != Status::Pending {
            return Ok(change);
        }
        edits.allows(record, &operator.settings)?;
        if record.has_incomplete_history() && !self.dry_run {
            vendors.allows_sending(record)?;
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
fn with_holds(record: &Record, holds: &Holds<'_>) -> Move {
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
    fn did(self) -> Did {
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
