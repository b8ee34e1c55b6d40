//! `hold`, `release` and `cancel`: for some messages, or for all that a filter leaves.

use serde::{Deserialize, Serialize};

use super::batch::{Changed, Changes};
use super::edit_check::EditCheck;
use super::queue::nothing_matches;
use super::report_check::ReportCheck;
use super::stop_batch::stop_in_outbox;
use crate::adapter::{Unfit, fitness};
use crate::clock;
use crate::config::Settings;
use crate::content::Template;
use crate::inbox::{self, By, Move, Record};
use crate::ingest::{render, route};
use crate::lifecycle::Status;
use crate::message::Message;
use crate::operator::text::words;
use crate::operator::{Filter, Kind, Operator, Queue, Refusal, Request};
use crate::policy::number;
use crate::reason::damage;
use crate::reason::{Reason, ReasonCode, legacy};

/// Changes messages.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Change {
    /// What to do.
    pub action: Action,
    /// Ids or keys.
    #[serde(default)]
    pub messages: Vec<String>,
    /// Instead of `messages`: all that this leaves and the action fits.
    #[serde(default)]
    pub all: Option<Filter>,
    /// Where two outboxes have the same key: which one.
    #[serde(default)]
    pub source: Option<String>,
    /// Only say what would be done.
    #[serde(default)]
    pub dry_run: bool,
    /// Why. Kept in the audit trail.
    #[serde(default)]
    pub note: Option<String>,
}

/// What can be done with messages.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// Keep a waiting message back.
    #[default]
    Hold,
    /// Let a HELD or PARKED message go when it is due.
    Release,
    /// The same at once; also for a message that waits for its time.
    ReleaseNow,
    /// Give a message up that has not been sent.
    Cancel,
}

impl Request for Change {
    const NAME: &'static str = "change";
    const ACTS: bool = true;
    type Answer = Changed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Changed, Refusal> {
        let reports = ReportCheck::new(operator);
        let edits = EditCheck::default();
        let changes = Changes {
            operator,
            by: By { who: who.to_owned(), did: self.action.name(), note: self.note.clone() },
            dry_run: self.dry_run,
            plan: &|record| self.plan(record, operator, &reports, &edits),
        };
        let mut changed = match (&self.all, self.messages.as_slice()) {
            (Some(filter), []) => {
                let mut states = self.action.states().to_vec();
                states.retain(|status| filter.states().is_none_or(|wanted| wanted.contains(status)));
                let mut narrower = Filter { states, ..filter.clone() };
                // Outboxes first: what is taken over meanwhile is found in the inbox then.
                let stopped = stop_in_outbox(operator, self, &narrower, &changes.by)?;
                let in_outboxes =
                    if stopped.is_some() { 0 } else { count_in_outboxes(&narrower, operator, who)? };
                let mut changed =
                    Changed { in_outboxes, changed: stopped.unwrap_or(0), ..Changed::default() };
                if in_outboxes > 0 {
                    let more = words::count(in_outboxes, "message was", "messages were");
                    changed.text = format!(
                        " At least {more} still in an outbox and unchanged. Run this again in a moment, or delete the rows from the outbox."
                    );
                }
                if self.stops() && narrower.states.contains(&Status::Pending) {
                    let fetched = operator.fetch_all(&narrower, self.dry_run, &mut changed);
                    match self.dry_run {
                        true => changed.changed += fetched.len() as u32,
                        false => changes.named(&fetched, None, &mut changed)?,
                    }
                }
                if filter.as_of.is_none() {
                    narrower.as_of = Some(inbox::last_change(&*operator.read()?)?);
                }
                changed.as_of = narrower.as_of;
                if !narrower.states.is_empty() {
                    changes.all(&narrower, &mut changed)?;
                }
                if changed.changed + changed.left + changed.in_outboxes == 0 {
                    changed.text.insert_str(0, &nothing_matches(filter, self.action.states()));
                    return Ok(changed);
                }
                changed
            }
            (None, [_, ..]) => {
                let (mut names, mut changed) = (self.messages.clone(), Changed::default());
                let source = self.source.as_deref();
                if self.stops() {
                    operator.fetch_named(&mut names, source, self.dry_run, &mut changed)?;
                }
                changes.named(&names, source, &mut changed)?;
                changed
            }
            _ => {
                return Err(Refusal::new(
                    Kind::Usage,
                    "specify either message IDs or keys, or a filter, but not both",
                ));
            }
        };
        self.summarize(&mut changed);
        Ok(changed)
    }
}

/// Those that the agent has not taken over yet, from outboxes of its own. Counted up to a thousand.
fn count_in_outboxes(filter: &Filter, operator: &Operator, who: &str) -> Result<u32, Refusal> {
    if !filter.states.contains(&Status::Pending) {
        return Ok(0);
    }
    let filter = Filter { states: vec![Status::Pending], ..filter.clone() };
    let page = Queue { filter, after: None, limit: 1_000 }.answer(operator, who)?;
    let is_shared = |name: &str| operator.settings.sources.iter().any(|shared| shared.name == name);
    Ok(page.messages.iter().filter(|one| one.in_outbox && !is_shared(&one.source)).count() as u32)
}

impl Change {
    /// Puts the counts into words.
    pub(super) fn summarize(&self, changed: &mut Changed) {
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
        if self.dry_run && changed.may_repeat > 0 {
            changed.text += &format!(
                " {} been sent already, so customers may receive duplicates. A dry run does not ask the vendor.",
                words::count(changed.may_repeat, "of them may have", "of them may have")
            );
        }
    }

    fn stops(&self) -> bool {
        matches!(self.action, Action::Hold | Action::Cancel)
    }

    /// What this action does to a message, or why it does not fit.
    fn plan(
        &self,
        record: &Record,
        operator: &Operator,
        reports: &ReportCheck<'_>,
        edits: &EditCheck,
    ) -> Result<Move, String> {
        let was_fetched = record.reason.as_deref() == Some(legacy::FETCHED);
        if !was_fetched && !self.action.states().contains(&record.status) {
            if was_cancelled_in_doubt(operator, record).map_err(|refusal| refusal.text)? {
                return Err(inbox::CANCELLED_IN_DOUBT.into());
            }
            return Err(unfitting(self.action, record.status));
        }
        let to = match self.action {
            Action::Hold => Status::Held,
            Action::Release | Action::ReleaseNow => Status::Pending,
            Action::Cancel => Status::Cancelled,
        };
        if (record.status, to) == (Status::Pending, Status::Pending) && record.due_ms <= clock::wall_ms() {
            return Err("it is already due".into());
        }
        let goes = to == Status::Pending;
        if goes {
            edits.allows(record, &operator.settings)?;
        }
        if goes && !self.dry_run && words::may_be_sent(record.reason.as_deref()) {
            reports.allows_resend(record)?;
        }
        let why = self.note.as_deref().unwrap_or(legacy::NO_NOTE);
        let code = if self.action == Action::Hold { ReasonCode::Hold } else { ReasonCode::Cancel };
        Ok(Move {
            id: record.id,
            message_id: record.message.message_id.clone(),
            from: record.status,
            to,
            reason: (!goes).then(|| code.with(why)),
            at_once: self.action == Action::ReleaseNow,
            destination: if goes { can_go(record, operator)? } else { None },
        })
    }
}

/// Whether a message could be sent as it is: the settings may have changed since it was PARKED. Names its destination if
/// that is a new one.
pub fn can_go(record: &Record, operator: &Operator) -> Result<Option<String>, String> {
    if record.wiped {
        return Err("its number and text were deleted, so it cannot be sent".into());
    }
    if let Some(problem) = record.reason.as_deref().and_then(damage::invalid_column) {
        return Err(format!("its {problem}. Cancel it and insert a corrected one under a new key"));
    }
    let (settings, mut message) = (&operator.settings, record.message.clone());
    let is_known = |name: &str| settings.destination(name).is_some();
    let mut new = None;
    if !is_known(message.destination.as_str()) {
        route::reassign(&mut message, &settings.routes);
        if !is_known(message.destination.as_str()) {
            return Err(format!("no route in the settings matches its kind {}", message.kind));
        }
        new = Some(message.destination.to_string());
    }
    check_content(record, &message, settings).map(|()| new).map_err(|unfit| advice(record, &unfit))
}

/// Checks what would be sent. `input` has the destination that the message would go to.
fn check_content(record: &Record, input: &Message, settings: &Settings) -> Result<(), Unfit> {
    if record.status == Status::Pending && record.rendered.is_some() {
        return fitness::check(settings, &record.outgoing()).map(drop);
    }
    let is_rerouted_template = record.rendered.is_none()
        && input.destination != record.message.destination
        && Template::named_in(&input.payload, &settings.templates).is_some();
    if is_rerouted_template || render::was_neutral(input, record.message_type()) {
        render::require_neutral(settings, input)?;
    }
    render::checked(settings, input).map(drop)
}

fn advice(record: &Record, unfit: &Unfit) -> String {
    const REPLACE: &str = "it and insert a corrected message with a new key";
    let Reason { code, detail } = Reason::parse(&unfit.reason);
    match code {
        ReasonCode::InvalidRecipient => {
            format!("the number {}. Cancel {REPLACE}", number::without_label(detail))
        }
        _ if crate::content::is_neutral(&record.message.payload) => {
            format!("{detail}. Correct the settings and restart the agent, or cancel {REPLACE}")
        }
        _ => format!("{detail}. Cancel {REPLACE}"),
    }
}

impl Action {
    /// In the audit trail.
    fn name(self) -> &'static str {
        match self {
            Self::Hold => "HOLD",
            Self::Release | Self::ReleaseNow => "RELEASE",
            Self::Cancel => "CANCEL",
        }
    }

    /// The states that it fits.
    pub fn states(self) -> &'static [Status] {
        match self {
            Self::Hold => &[Status::Pending],
            Self::Release => &[Status::Held, Status::Parked],
            Self::ReleaseNow | Self::Cancel => &[Status::Pending, Status::Held, Status::Parked],
        }
    }
}

fn was_cancelled_in_doubt(operator: &Operator, record: &Record) -> Result<bool, Refusal> {
    Ok(inbox::was_cancelled_in_doubt(&*operator.read()?, record.id, record.status)?)
}

/// Why an action does not fit a state, and what does.
fn unfitting(action: Action, status: Status) -> String {
    match status {
        Status::Pending => "it is already queued. Use `--now` to send it as soon as possible",
        Status::Sending => "its request is in flight",
        Status::Sent => "the vendor has already accepted it",
        Status::Error => "it may have been sent already. Ask the vendor, then use `onceward settle`",
        Status::Failed => "the vendor has rejected it. Insert a corrected message with a new dedup_key",
        Status::Held => "it is already on hold",
        Status::Parked => "it is already PARKED. Use `onceward release` or `onceward cancel`",
        Status::Cancelled if action == Action::Cancel => "it is already cancelled",
        Status::Skipped | Status::Expired | Status::Cancelled => {
            "it ended without being sent. To send it, insert it again with a new dedup_key"
        }
    }
    .into()
}
