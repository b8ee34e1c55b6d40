//! Applies an operator's action to messages: plans each change, then writes the changes in short
//! turns.
//!
//! Planning may ask a vendor, so it runs on the caller's thread, with read-only connections. The
//! plans are then written in turns of at most [`BATCH`] messages, so that sending goes on between
//! them.
//!
//! # Invariants
//!
//! - **A plan is written only if it still holds.** The turn tests the message's status, its holds
//!   and the other versions of its key again. Otherwise the message is reported as unchanged.
//! - **A message that returns to the queue is rendered again,** in the same turn.

use std::collections::HashSet;

use serde::{Deserialize, Serialize};

use super::correction::Caution;
use super::departures::{Departure, Departures};
use super::lift::LiftedHold;
use super::vendor_check::{can_be_verified, note_unwarned};
use super::versions::{VersionRule, Versions};
use crate::base::clock;
use crate::config::Settings;
use crate::ingest::render;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::{Holds, ReasonCode};
use crate::operations::text::words;
use crate::operations::{Filter, Kind, Operator, Refusal};
use crate::policy::Policy;
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::rules::versions::OtherVersions;
use crate::store::inbox::{self, By, Did, Move, Record, Turn};

/// Messages per turn of the dispatcher, which delays other events.
pub(super) const BATCH: usize = 256;
/// How many unchanged messages a response lists.
pub(super) const REFUSED_MAX: usize = 100;
pub(super) const RETRIES_STOPPED: &str = "it may have been sent already. Retries have stopped, and it is now in ERROR: ask the vendor, then use `onceward settle`";
const UNWARNED: &str = "it may have been sent already, and no lookup could rule that out. Repeat the command to decide whether to send it anyway";

/// The result of an action.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Changed {
    /// One sentence: "12 messages are on hold." or "No message matches ..."
    pub text: String,
    /// Number of messages that were changed, or would be in a dry run.
    pub changed: u32,
    /// Number of messages that were not changed.
    pub left: u32,
    /// How many of those were in doubt: their retries have stopped, and they became ERROR instead.
    #[serde(default)]
    pub retries_stopped: u32,
    /// The first 100 unchanged messages, with reasons.
    pub refused: Vec<Unchanged>,
    /// Number of released messages that may have been sent before a restore or by another copy:
    /// these customers may get them twice.
    #[serde(default)]
    pub may_repeat: u32,
    /// How many of those have a vendor that cannot be asked whether it has them.
    #[serde(default)]
    pub unverified: u32,
    /// For how many whole days the oldest released message has been due.
    #[serde(default)]
    pub oldest_days: u32,
    /// Number of messages that lost one hold and still have another. They are not counted in
    /// `changed`.
    #[serde(default)]
    pub still_held: u32,
    /// The messages that the agent has held instead of queueing them, each with its holds. `text`
    /// names them.
    #[serde(skip)]
    pub newly_held: Vec<String>,
    /// Number of released messages that reuse the key of another message. Only the page shows it.
    #[serde(skip)]
    pub conflicts: u32,
    /// Number of other versions that a replacement has cancelled, or would in a dry run.
    #[serde(default)]
    pub replaced: u32,
    /// Whether a released message has another version that waits, or may have been sent. `text`
    /// names those.
    #[serde(default)]
    pub has_other_versions: bool,
    /// How many of `left` stay on hold because another version of their key goes, or may have
    /// arrived.
    #[serde(default)]
    pub passed_over: u32,
    /// Number of matches that a bulk action has left to a person, such as those with a newer
    /// version. They are not counted in `left`.
    #[serde(default)]
    pub skipped: u32,
    /// The first 100 skipped messages, with reasons.
    #[serde(default)]
    pub skipped_messages: Vec<Unchanged>,
    /// Number of messages that a bulk action sends although their original was cancelled.
    #[serde(default)]
    pub cancelled_originals: u32,
    /// For a bulk release: the holds that it lifts, by their 20 most frequent causes.
    #[serde(default)]
    pub lifted: Vec<LiftedHold>,
    /// For a bulk cancellation: the same for the holds of its messages. `text` names them.
    #[serde(skip)]
    pub cancelled_holds: Vec<LiftedHold>,
    /// For a replacement: the reasons to confirm it. `text` explains them.
    #[serde(default)]
    pub cautions: Vec<Caution>,
    /// Number of originals that a decision on their correction has freed, or would in a dry run.
    /// They go to their own number.
    #[serde(default)]
    pub freed_originals: u32,
    /// Whether a reminder goes before its planned time. `text` warns of that.
    #[serde(default)]
    pub has_early_reminders: bool,
    /// Whether rows of a list were released. `text` says that they are not rendered again.
    #[serde(skip)]
    pub has_list_rows: bool,
    /// When and where the queued messages go. `text` says what is unusual about that.
    #[serde(skip)]
    pub(crate) departures: Departures,
    /// Number of whole lists that were put on hold, or whose hold has ended.
    #[serde(default)]
    pub lists: u32,
    /// Number of further matches that are unchanged because they are not ingested yet. At most
    /// 1,000.
    #[serde(default)]
    pub in_outboxes: u32,
    /// For a filter: the last status change before the count. Pass it in the filter to select the
    /// same messages, and no later ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub as_of: Option<i64>,
}

/// A message that was not changed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Unchanged {
    /// The id or key, as given.
    pub message: String,
    /// The message does not exist.
    pub unknown: bool,
    /// Why it was not changed, and what to do instead.
    pub why: String,
}

/// An action to apply to messages.
pub(crate) struct Changes<'a> {
    /// Reads and writes the inbox.
    pub operator: &'a Operator,
    /// The entry for the audit log.
    pub by: By,
    /// Only count the messages.
    pub dry_run: bool,
    /// Returns the change for a message, or why it is refused.
    pub plan: &'a dyn Fn(&Record) -> Result<Move, String>,
}

impl Changes<'_> {
    /// Applies the action to messages by id or key.
    pub(crate) fn named(
        &self,
        names: &[String],
        source: Option<&str>,
        done: &mut Changed,
    ) -> Result<(), Refusal> {
        let versions = Versions::new(VersionRule::Independent);
        self.named_under(&versions, names, source, done)
    }

    /// [`Self::named`], under a rule for the other versions of each key.
    pub(super) fn named_under(
        &self,
        versions: &Versions,
        names: &[String],
        source: Option<&str>,
        done: &mut Changed,
    ) -> Result<(), Refusal> {
        let mut seen = HashSet::new();
        for names in names.chunks(BATCH) {
            let reader = self.operator.read()?;
            let mut moves = Vec::new();
            for name in names {
                match self.operator.find_taken(&reader, name, source) {
                    Err(refusal) => done.refuse_with(name, refusal),
                    Ok(record) if !seen.insert(record.id) => {}
                    Ok(record) => moves.extend(self.plan_one(&record, name, versions, done)?),
                }
            }
            drop(reader);

            self.write(moves, versions, done)?;
        }
        Ok(())
    }

    /// Applies the action to the messages that match both `filter` and `is_meant`.
    pub(crate) fn all_where(
        &self,
        versions: &Versions,
        filter: &Filter,
        is_meant: impl Fn(&Record) -> bool,
        done: &mut Changed,
    ) -> Result<(), Refusal> {
        for_each_match(self.operator, filter, |records| {
            let mut moves = Vec::new();
            for record in records.iter().filter(|record| is_meant(record)) {
                let name = record.message.message_id.as_str();
                moves.extend(self.plan_one(record, name, versions, done)?);
            }
            self.write(moves, versions, done)
        })
    }

    /// Plans the change of one message, and counts its caveats in `done`. `None` if it is refused,
    /// skipped, or passed over for another version.
    fn plan_one(
        &self,
        record: &Record,
        name: &str,
        versions: &Versions,
        done: &mut Changed,
    ) -> Result<Option<Planned>, Refusal> {
        let plan = match (self.plan)(record) {
            Ok(plan) => plan,
            Err(_) if self.has_left_selection(record.id, versions)? => return Ok(None),
            Err(why) => {
                done.refuse(name, why);
                return Ok(None);
            }
        };

        if let Some(bulk) = versions.bulk
            && done
                .skips(
                    bulk,
                    &*self.operator.read()?,
                    record,
                    &self.operator.settings,
                )?
                .is_some()
        {
            return Ok(None);
        }

        let may_repeat = plan.to == Status::Pending && record.has_incomplete_history();
        let is_inconclusive = versions.unverified.borrow().contains(&record.id);
        let is_unverified = may_repeat && (is_inconclusive || !self.is_verifiable(record));

        let mut replaces = 0;
        if plan.to == Status::Pending && self.by.did == Did::Release.as_str() {
            let reader = self.operator.read()?;
            if !versions.allow(&reader, record, &self.operator.settings)? {
                done.left += 1;
                done.passed_over += 1;
                return Ok(None);
            }

            if is_unverified && self.has_reached_warning(done) {
                if is_inconclusive {
                    note_unwarned(self.operator, record.id)?;
                }
                done.refuse(name, UNWARNED.into());
                return Ok(None);
            }

            match versions.rule {
                VersionRule::Replace => replaces = versions.note_replacement(&reader, record)?,
                _ => versions.note_others(&reader, record)?,
            }
        }

        done.may_repeat += u32::from(may_repeat);
        done.unverified += u32::from(is_unverified);

        if plan.to == Status::Pending {
            let due_ms = record
                .message
                .created_at_ms
                .max(record.message.not_before_ms);
            let days = clock::wall_ms().saturating_sub(due_ms) / 86_400_000;
            done.oldest_days = done.oldest_days.max(days.try_into().unwrap_or(0));
        }
        done.conflicts += u32::from(plan.to == Status::Pending && record.is_conflict());
        let is_list_row = record.message.dedup_key.starts_with(list_keys::PREFIX);
        done.has_list_rows |=
            is_list_row && plan.to == Status::Pending && plan.from != Status::Pending;

        let is_partial = match plan.to {
            Status::Pending => !record.dormant_holds().is_empty(),
            _ => self.by.did == Did::Release.as_str(),
        };
        Ok(Some(Planned {
            change: plan,
            holds: record.holds().to_string(),
            is_partial,
            replaces,
        }))
    }

    fn is_verifiable(&self, record: &Record) -> bool {
        self.operator
            .read()
            .is_ok_and(|reader| can_be_verified(&self.operator.settings, &reader, record))
    }

    /// Whether the release already has as many unverified messages as the person was warned of.
    fn has_reached_warning(&self, done: &Changed) -> bool {
        let limit = self.operator.unverified_max();
        !self.dry_run && limit.is_some_and(|limit| done.unverified >= limit)
    }

    /// Whether a bulk action's message was cancelled after it was selected. That is no failure: a
    /// moment later, the action would not have selected it.
    fn has_left_selection(&self, id: i64, versions: &Versions) -> Result<bool, Refusal> {
        let record = inbox::records(&*self.operator.read()?, &[id])?.pop();
        let is_cancelled = record.is_some_and(|record| record.status == Status::Cancelled);
        Ok(is_cancelled && versions.is_for_selection())
    }

    /// Writes the plans in one turn, and counts the results in `done`.
    fn write(
        &self,
        moves: Vec<Planned>,
        versions: &Versions,
        done: &mut Changed,
    ) -> Result<(), Refusal> {
        let restored = moves.iter().filter(|one| one.ends_restore_hold());
        let restored = Vec::from_iter(restored.map(|one| one.change.id));
        let restored = inbox::records(&*self.operator.read()?, &restored)?;
        versions
            .second_holds
            .borrow_mut()
            .note(self.operator, &restored)?;

        let queued = moves.iter().filter(|one| one.change.to == Status::Pending);
        let queued = Vec::from_iter(queued.map(|one| one.change.id));
        let queued = inbox::records(&*self.operator.read()?, &queued)?;
        let mut departures = Vec::new();

        let outcomes: Vec<Written> = if self.dry_run || moves.is_empty() {
            moves.iter().map(|_| Written::Done).collect()
        } else {
            let moves = moves.clone();
            let by = self.by.clone();
            let policy = Policy::new(&self.operator.settings);
            let rule = versions.rule.clone();
            let rows = moves.iter().map(|one| one.change.id).collect();
            self.operator.write_as_confirmed(rows, move |turn| {
                let versions = Versions::new(rule.clone());
                moves
                    .iter()
                    .map(|one| one.write(turn, &by, &policy, &versions))
                    .collect()
            })?
        };

        for (one, outcome) in moves.iter().zip(outcomes) {
            let id = one.change.message_id.as_str();
            if matches!(outcome, Written::Done | Written::Held(_)) {
                done.replaced += one.replaces;
                let before = Holds::parse(Some(&one.holds));
                let after = Holds::parse(one.change.reason.as_deref());
                versions.causes.borrow_mut().count(&before, &after);
                if before.has(ReasonCode::OtherContent) && one.change.to == Status::Pending {
                    versions
                        .released_corrections
                        .borrow_mut()
                        .push(one.change.id);
                }
            }
            match outcome {
                Written::Done if one.is_partial => done.still_held += 1,
                Written::Done => {
                    done.changed += 1;
                    let record = queued.iter().find(|record| record.id == one.change.id);
                    departures.extend(record.map(|record| Departure {
                        record,
                        at_once: one.change.at_once,
                        rerouted_to: one.change.destination.as_deref(),
                    }));
                }
                Written::Held(record) => {
                    done.still_held += 1;
                    done.note_hold(&record);
                }
                Written::RetriesStopped => {
                    done.retries_stopped += 1;
                    done.refuse(id, RETRIES_STOPPED.into());
                }
                Written::Outdated if self.has_left_selection(one.change.id, versions)? => {}
                Written::Outdated => {
                    let why =
                        "its state has just changed. Check it with `onceward show`, then try again";
                    done.refuse(id, why.into());
                }
            }
        }
        done.departures.note(&departures, self.operator);
        Ok(())
    }
}

/// Visits all messages that match a filter, newest first, in chunks of at most [`BATCH`].
pub(super) fn for_each_match(
    operator: &Operator,
    filter: &Filter,
    mut visit: impl FnMut(Vec<Record>) -> Result<(), Refusal>,
) -> Result<(), Refusal> {
    let region = operator.settings.agent.region;
    let mut before = Some(i64::MAX);
    while let Some(last) = before {
        let found = filter.find_in(region, &*operator.read()?, last, u32::MAX)?;
        for ids in found.ids.chunks(BATCH) {
            let records = inbox::records(&*operator.read()?, ids)?;
            visit(records)?;
        }
        before = found.next;
    }
    Ok(())
}

#[derive(Clone)]
struct Planned {
    change: Move,
    /// The holds that the plan is based on. One that was added since must not be lost.
    holds: String,
    /// A release that leaves another hold.
    is_partial: bool,
    /// The number of other versions that it cancels.
    replaces: u32,
}

enum Written {
    Done,
    /// The change was made, but the agent has held the message instead of queueing it.
    Held(Box<Record>),
    /// The message was in doubt, and became ERROR instead.
    RetriesStopped,
    /// The message has changed since the plan.
    Outdated,
}

impl Planned {
    fn ends_restore_hold(&self) -> bool {
        self.change.to == Status::Pending
            && Holds::parse(Some(&self.holds)).has(ReasonCode::Adopted)
    }

    fn write(
        &self,
        turn: &Turn<'_>,
        by: &By,
        policy: &Policy,
        versions: &Versions,
    ) -> rusqlite::Result<Written> {
        let change = &self.change;
        let Some(record) = inbox::records(turn, &[change.id])?.pop() else {
            return Ok(Written::Outdated);
        };
        if record.holds().to_string() != self.holds {
            return Ok(Written::Outdated);
        }

        // Another version may have been claimed or released since the plan.
        let is_replacement = matches!(versions.rule, VersionRule::Replace);
        if is_replacement && OtherVersions::of(turn, &record)?.obstacle().is_some() {
            return Ok(Written::Outdated);
        }
        if change.to == Status::Pending && !versions.allow(turn, &record, policy.settings())? {
            return Ok(Written::Outdated);
        }

        if turn.change(change, by)? {
            if change.to == Status::Pending {
                turn.hold_ahead_of_gates(&record, versions.is_for_selection(), policy.settings())?;
            }
            if is_replacement {
                turn.retire_versions(&OtherVersions::of(turn, &record)?, &change.message_id, by)?;
            }

            // Otherwise a message that is released "to be sent now" would wait for the morning, or
            // expire.
            let is_overdue = |message: Message| {
                policy.is_late(&message, record.age_from_ms, turn.now_ms)
                    || policy
                        .expiry(&message, record.age_from_ms, clock::now())
                        .is_some()
            };
            if change.at_once && change.to == Status::Pending && is_overdue(record.outgoing()) {
                turn.reschedule_to_now(change, by)?;
            }

            render_again(turn, change, policy.settings())?;
            return Ok(match inbox::records(turn, &[change.id])?.pop() {
                Some(now) if change.to == Status::Pending && now.status == Status::Held => {
                    Written::Held(Box::new(now))
                }
                _ => Written::Done,
            });
        }

        if record.doubt != Some(Cause::Retry) || turn.retry_doubt(change.id)?.is_some() {
            return Ok(Written::Outdated);
        }
        turn.audit(
            by,
            change.message_id.as_str(),
            Some(change.from.as_str()),
            Some(Status::Error.as_str()),
        )?;
        Ok(Written::RetriesStopped)
    }
}

/// Renders a message that returns to the queue with the current template and marks. If that fails,
/// the claim parks it.
fn render_again(turn: &Turn<'_>, change: &Move, settings: &Settings) -> rusqlite::Result<()> {
    if change.to != Status::Pending || change.from == Status::Pending {
        return Ok(());
    }

    let settings = turn.settings_to_render(change.id, settings)?;
    let rendered = render::predict(&settings, &mut turn.input(change.id)?);
    turn.store_rendered(change.id, &rendered)
}

impl Changed {
    /// Warns of messages that go again after a later one with their ordering key.
    pub(super) fn warn_of_overtaken(&mut self, count: u32) {
        if count > 0 {
            self.text += &format!(" {}", Self::overtaken_warning(count));
        }
    }

    pub(crate) fn overtaken_warning(count: u32) -> String {
        format!(
            "Warning: for {}, a later one with the same ordering_key has gone, or goes first. The older content can overwrite the newer.",
            words::count(count, "message", "messages")
        )
    }

    /// Makes the summary name the holds of a message that was expected to go. A restore's hold has its
    /// own sentence.
    pub(super) fn note_hold(&mut self, record: &Record) {
        let holds = record.holds().only(|code| !code.implies_doubt());
        let codes = Vec::from_iter(holds.iter().map(|hold| hold.code.as_str()));
        if !codes.is_empty() {
            let id = &record.message.message_id;
            self.newly_held.push(format!("{id} ({})", codes.join(", ")));
        }
    }

    /// Counts a message that stays unchanged.
    pub(super) fn refuse(&mut self, name: &str, why: String) {
        self.refuse_with(name, Refusal::new(Kind::No, why));
    }

    /// Counts a name that stays unchanged because of an error, such as that no message has it.
    pub(super) fn refuse_with(&mut self, name: &str, refusal: Refusal) {
        self.left += 1;
        if self.refused.len() < REFUSED_MAX {
            self.refused.push(Unchanged {
                message: name.to_owned(),
                unknown: refusal.kind == Kind::NotFound,
                why: refusal.text,
            });
        }
    }

    /// Prepends the summary to `text`. `one` and `many` are predicates such as `is held` and
    /// `are held`.
    pub fn say(&mut self, one: &str, many: &str) {
        let one = format!("message {one}");
        let many = format!("messages {many}");
        let said = match (self.changed, self.left - self.retries_stopped) {
            (0, _) if self.retries_stopped + self.still_held == 0 => {
                "No status was changed.".into()
            }
            (changed, 0) => format!("{}.", words::count(changed, &one, &many)),
            (changed, left) => {
                format!(
                    "{}. {} not changed.",
                    words::count(changed, &one, &many),
                    words::count(left, "was", "were")
                )
            }
        };

        if !self.newly_held.is_empty() {
            let count = words::count(self.newly_held.len() as u32, "message", "messages");
            let named = words::first_few(std::mem::take(&mut self.newly_held));
            let held = format!(" The agent has put {count} on hold: {named}.");
            self.text.insert_str(0, &held);
        }
        if self.retries_stopped > 0 {
            let stopped = format!(" {} became ERROR instead.", self.retries_stopped);
            self.text.insert_str(0, &stopped);
        }
        self.text.insert_str(0, &said);
        if self.has_list_rows {
            self.text += " Messages from a list keep their previewed text, even if the template has changed.";
        }
    }
}

#[cfg(test)]
mod tests;
