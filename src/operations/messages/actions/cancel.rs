//! `cancel`: finds the selected messages, and reports what [`Turn::cancel`] did to each.
//!
//! A cancellation applies to a message's *event*: the message, and the copies and conflicts that
//! its name stands for. A key stands for all of them, as in an application's request.

use std::collections::{BTreeSet, HashSet};

use rusqlite::Connection;

use super::apply::{BATCH, for_each_match};
use super::change::Action;
use super::denial::unfitting;
use super::lift::Causes;
use super::list_hold::takes_whole;
use super::outcome::{Changed, Outcome};
use crate::base::text::remark::{Remark, remark};
use crate::model::lifecycle::Status;
use crate::model::reason::{Holds, ReasonCode, markers};
use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal};
use crate::store::inbox::actions::requests::Cancellation;
use crate::store::inbox::record::event_group;
use crate::store::inbox::rules::holds::corrected::waits_only_for_correction;
use crate::store::inbox::rules::latest::newer_versions;
use crate::store::inbox::{self, By, Fact, Filter, Record, Turn};
use crate::store::outbox::batches::{Definition, relying_on, uncover};

/// One `cancel` command, and the counts for its summary.
pub(super) struct Canceller<'a> {
    pub(super) operator: &'a Operator,
    pub(super) by: By,
    pub(super) dry_run: bool,
    /// The messages are selected without regard to whose they are.
    pub(super) is_impersonal: bool,
    /// A filter or a hold selects the messages, so one that is cancelled meanwhile is no failure.
    pub(super) is_for_selection: bool,
    /// See [`selects_by_hold`].
    pub(super) spares_corrected: bool,
    /// A message that is reached twice counts once.
    seen: HashSet<i64>,
    /// Cancelled messages that may have been sent before.
    in_doubt: u32,
    /// Messages that were not named, and that are in flight or in ERROR.
    started: u32,
    /// The ids of the held key conflicts that were cancelled together with their key.
    conflicts: Vec<String>,
    /// The held key conflicts that were cancelled.
    pub(super) corrections: HashSet<i64>,
    /// Why the messages of a selection were held or parked.
    causes: Causes,
}

/// A message that the command has selected.
#[derive(Clone)]
struct Target {
    record: Record,
    /// The id or key under which a refusal is reported.
    name: String,
    is_by_key: bool,
    /// The command does not fail if this message cannot be cancelled.
    is_optional: bool,
}

/// A message of a target's event, as it was before.
type Reached = (Record, Cancellation);

impl<'a> Canceller<'a> {
    pub(super) fn new(operator: &'a Operator, by: By, dry_run: bool) -> Self {
        Self {
            operator,
            by,
            dry_run,
            is_impersonal: false,
            is_for_selection: false,
            spares_corrected: false,
            seen: HashSet::new(),
            in_doubt: 0,
            started: 0,
            conflicts: Vec::new(),
            corrections: HashSet::new(),
            causes: Causes::default(),
        }
    }

    pub(super) fn named(
        &mut self,
        names: &[String],
        source: Option<&str>,
        done: &mut Changed,
    ) -> Result<(), Refusal> {
        for names in names.chunks(BATCH) {
            let mut targets = Vec::new();
            for name in names {
                let reader = self.operator.read()?;
                match self.operator.find_event(&reader, name, source) {
                    Err(mut refusal) => {
                        if refusal.kind == Kind::NotFound
                            && let Some(text) = self.may_come_back("it")?
                        {
                            refusal.text += &format!(". {text}");
                        }
                        done.count(name, Outcome::NotFound(refusal));
                    }
                    Ok(record) => {
                        let is_by_key = record.is_named_by_key(name);
                        targets.push(Target {
                            record,
                            name: name.clone(),
                            is_by_key,
                            is_optional: false,
                        });
                    }
                }
            }
            self.apply(targets, done)?;
        }
        Ok(())
    }

    /// A warning about the messages that a restore has lost, and that this command therefore cannot
    /// find.
    fn may_come_back(&self, messages: &str) -> Result<Option<String>, Refusal> {
        let jobs = crate::operations::lost_period::yet_to_run(&*self.operator.read()?)?;
        Ok(
            jobs.map(|jobs| {
                format!("{jobs} can bring {messages} back. Cancel again after it runs")
            }),
        )
    }

    /// Cancels all matches. Those in flight or in ERROR cannot be cancelled, but they are not
    /// retried either.
    pub(super) fn all(&mut self, filter: &Filter, done: &mut Changed) -> Result<(), Refusal> {
        if let Some(warning) = self.may_come_back("further messages")? {
            done.text += &format!(" {warning}.");
        }

        for_each_match(self.operator, filter, |records| self.matches(records, done))
    }

    /// Like [`Self::all`], for matches that the caller has found.
    pub(super) fn matches(
        &mut self,
        records: Vec<Record>,
        done: &mut Changed,
    ) -> Result<(), Refusal> {
        let target = |record: Record| Target {
            name: record.message.message_id.to_string(),
            is_by_key: false,
            is_optional: !record.status.is_waiting(),
            record,
        };
        self.apply(records.into_iter().map(target).collect(), done)
    }

    /// Keeps the matching rows that an update has removed from their list from returning. They are
    /// cancelled already, so none is counted.
    pub(super) fn removed_rows(&self, filter: &Filter) -> Result<(), Refusal> {
        if self.dry_run {
            return Ok(());
        }

        let cancelled = Filter {
            states: vec![Status::Cancelled],
            ..filter.clone()
        };
        for_each_match(self.operator, &cancelled, |records| {
            let ids: Vec<_> = records
                .iter()
                .filter(|record| record.may_return())
                .map(|record| record.id)
                .collect();
            if ids.is_empty() {
                return Ok(());
            }

            let by = self.by.clone();
            let reason = self.reason();
            let is_impersonal = self.is_impersonal;
            self.operator.write(move |turn| {
                for record in inbox::records(turn, &ids)? {
                    if record.may_return() {
                        cancel(turn, &record, &reason, &by, is_impersonal)?;
                    }
                }
                Ok(())
            })
        })
    }

    /// Keeps `resend` from copying the matching messages that have failed, or that a report may
    /// still show as undelivered.
    pub(super) fn prevent_resends(
        &mut self,
        filter: &Filter,
        done: &mut Changed,
    ) -> Result<(), Refusal> {
        // This covers the rows that were cancelled in the outbox.
        if self.is_impersonal {
            let prefix = filter.key.as_deref().and_then(|key| key.strip_suffix('*'));
            self.note_relying(prefix, done)?;
        }

        // Without `as_of`, which would omit the messages that were sent during the cancellation.
        let states = vec![Status::Sent, Status::Failed];
        let ended = Filter {
            states,
            as_of: None,
            ..filter.clone()
        };

        let mut failed = 0;
        for_each_match(self.operator, &ended, |mut records| {
            records.retain(|record| !record.wiped && !record.is_delivered());
            let has_failed =
                |record: &&Record| record.status == Status::Failed || record.delivery.is_some();
            failed += records.iter().filter(has_failed).count() as u32;
            if self.dry_run || records.is_empty() {
                return Ok(());
            }

            let ids = Vec::from_iter(records.iter().map(|record| record.id));
            let by = self.by.clone();
            let is_impersonal = self.is_impersonal;
            let zone = self.operator.settings.agent.timezone.clone();
            self.operator.write(move |turn| {
                let mut rejected = Vec::new();
                for record in inbox::records(turn, &ids)? {
                    let id = record.message.message_id.as_str();
                    let could_be_resent =
                        record.status == Status::Failed && !Fact::Cancelled.is_true_of(turn, id)?;
                    turn.cancel(&record, None, &by)?;
                    if is_impersonal && could_be_resent {
                        rejected.push(record.message.dedup_key);
                    }
                }
                uncover(turn, rejected.iter().map(String::as_str), &zone)
            })
        })?;

        if failed > 0 {
            let failed = words::count(
                failed,
                "rejected or undelivered message",
                "rejected or undelivered messages",
            );
            let verb = if self.dry_run { "could" } else { "can" };
            done.text += &format!(" {failed} {verb} no longer be resent.");
        }
        Ok(())
    }

    /// Ends the reliance of each list that the filter cancels whole, because nobody wants the rows that
    /// it has left to others.
    pub(super) fn end_reliance(&self, filter: &Filter, done: &mut Changed) -> Result<(), Refusal> {
        if self.dry_run || !self.is_impersonal {
            return Ok(());
        }

        let stored = inbox::lists::batches::definitions(&*self.operator.read()?)?;
        let mut lists = Definition::parse_all(&stored);
        lists.retain(|list| takes_whole(filter, &list.key()));
        if !lists.is_empty() {
            let relying = inbox::lists::ties::relying_lists(&*self.operator.read()?)?;
            lists.retain(|list| relying.contains(&list.id()));
        }
        if lists.is_empty() {
            return Ok(());
        }
        let ended = self.operator.write(move |turn| {
            turn.end_reliance(&Vec::from_iter(lists.iter().map(Definition::id)))?;
            let ended = lists.iter().map(|list| turn.end_uncovered(&list.key()));
            ended.sum::<rusqlite::Result<usize>>()
        })?;
        done.lists = done.lists.max(ended as u32);
        Ok(())
    }

    fn reason(&self) -> String {
        ReasonCode::Cancel.with(self.by.note.as_deref().unwrap_or(markers::NO_NOTE))
    }

    /// Cancels the targets in one turn, or predicts that in a dry run, and counts the outcomes.
    fn apply(&mut self, targets: Vec<Target>, done: &mut Changed) -> Result<(), Refusal> {
        let targets = self.without_spared(targets)?;
        let outcomes: Vec<Vec<Reached>> = if self.dry_run || targets.is_empty() {
            let reader = self.operator.snapshot()?;
            targets
                .iter()
                .map(|target| target.visit(&reader, |record| Ok(Cancellation::of(record))))
                .collect::<Result<_, _>>()?
        } else {
            let targets = targets.clone();
            let by = self.by.clone();
            let reason = self.reason();
            let is_impersonal = self.is_impersonal;
            let rows = targets.iter().map(|target| target.record.id).collect();
            let zone = self.operator.settings.agent.timezone.clone();
            self.operator.write_as_confirmed(rows, move |turn| {
                let cancel_one =
                    |record: &Record| cancel(turn, record, &reason, &by, is_impersonal);
                let outcomes = targets.iter().map(|target| target.visit(turn, cancel_one));
                let outcomes: Vec<Vec<Reached>> = outcomes.collect::<Result<_, _>>()?;

                if is_impersonal {
                    let all = outcomes.iter().flatten();
                    let stopped = all.filter(|(_, effect)| *effect == Cancellation::Stops);
                    uncover(
                        turn,
                        stopped.map(|(record, _)| &*record.message.dedup_key),
                        &zone,
                    )?;
                }
                Ok(outcomes)
            })?
        };

        for (target, outcomes) in targets.iter().zip(outcomes) {
            self.count(target, &outcomes, done);
        }

        let records = targets.iter().map(|target| &target.record);
        let waiting = records.filter(|record| record.status.is_waiting());
        self.note_relying(
            waiting.map(|record| record.message.dedup_key.as_str()),
            done,
        )
    }

    /// A spared message whose corrections an interrupted command has cancelled is freed now.
    fn without_spared(&mut self, mut targets: Vec<Target>) -> Result<Vec<Target>, Refusal> {
        if !self.spares_corrected {
            return Ok(targets);
        }

        let inbox = self.operator.snapshot()?;
        for spared in targets.extract_if(.., |one| waits_only_for_correction(one.record.holds())) {
            let newer = newer_versions(&inbox, &spared.record)?;
            let cancelled = newer.iter().filter(|one| one.status == Status::Cancelled);
            self.corrections.extend(cancelled.map(|one| one.id));
        }
        Ok(targets)
    }

    fn note_relying<'k>(
        &self,
        keys: impl IntoIterator<Item = &'k str>,
        done: &mut Changed,
    ) -> Result<(), Refusal> {
        let names = relying_on(&*self.operator.snapshot()?, keys, self.is_impersonal)?;
        done.relying.extend(names);
        Ok(())
    }

    fn count(&mut self, target: &Target, outcomes: &[Reached], done: &mut Changed) {
        let stops = |(_, effect): &&Reached| {
            matches!(effect, Cancellation::Stops | Cancellation::StopsInDoubt)
        };
        let stopped: Vec<&str> = outcomes
            .iter()
            .filter(stops)
            .map(|(record, _)| record.message.message_id.as_str())
            .collect();

        for (record, effect) in outcomes {
            let is_target = record.id == target.record.id;
            let id = record.message.message_id.as_str();
            if record.is_held_conflict() && self.corrections.insert(record.id) && !is_target {
                self.conflicts.push(id.to_owned());
            }
            match effect {
                _ if !self.seen.insert(record.id) => {}
                Cancellation::Stops | Cancellation::StopsInDoubt => {
                    done.count(id, Outcome::Changed);
                    self.in_doubt += u32::from(*effect == Cancellation::StopsInDoubt);
                    if self.is_for_selection && record.reason.as_deref() != Some(markers::FETCHED) {
                        self.causes.count(&record.holds(), &Holds::default());
                    }
                }
                Cancellation::StopsRetries => done.count(id, Outcome::RetriesStopped),
                _ if !is_target || target.is_optional => {
                    self.started +=
                        u32::from(matches!(record.status, Status::Sending | Status::Error));
                }
                _ if self.is_for_selection && record.status == Status::Cancelled => {}
                _ if stopped.is_empty() => done.count(
                    &target.name,
                    Outcome::Refused(unfitting(Action::Cancel, record)),
                ),
                _ => {
                    let verb = if self.dry_run {
                        "would stop"
                    } else {
                        "stopped"
                    };
                    let text = format!(
                        "it is {}, so the command {verb} only {}",
                        record.status,
                        stopped.join(", ")
                    );
                    let why = Remark {
                        text,
                        ..unfitting(Action::Cancel, record)
                    };
                    done.count(&target.name, Outcome::Refused(why));
                }
            }
        }
    }

    /// Whether the command has reached this message.
    pub(super) fn has_reached(&self, id: i64) -> bool {
        self.seen.contains(&id)
    }

    pub(super) fn finish(self, done: &mut Changed) {
        let (causes, counts) = self.causes.most_frequent();
        if !causes.is_empty() {
            done.text += &format!(" Held or parked for: {counts}.");
        }
        done.cancelled_holds = causes;

        if let Some(advice) = upload_again(&done.relying) {
            done.text += &format!(" {}.", advice.text);
        }
        if self.in_doubt > 0 {
            done.text += &format!(" {} may have been sent before.", self.in_doubt);
        }
        if self.started > 0 {
            let started = words::count(self.started, "more is", "more are");
            done.text += &format!(
                " {started} in flight or in ERROR: too late to cancel, but never retried afterwards."
            );
        }
        if !self.conflicts.is_empty() {
            let noun = if self.conflicts.len() == 1 {
                "correction"
            } else {
                "corrections"
            };
            done.text += &format!(
                " That includes the held {noun} {}.",
                self.conflicts.join(", ")
            );
        }
    }
}

/// Whether a filter selects both versions of a key for being on hold, and not for their kind, key or
/// number. It then does not mean an original that is held only because its text was corrected.
pub(crate) fn selects_by_hold(filter: &Filter) -> bool {
    let omits_queued = filter
        .states()
        .is_some_and(|all| !all.contains(&Status::Pending));
    let is_of_correction =
        |(_, reason): &(String, String)| Holds::parse(Some(reason)).has(ReasonCode::OtherContent);
    let has_corrections = filter
        .reasons
        .as_ref()
        .is_none_or(|all| all.iter().any(is_of_correction));

    let is_specific = filter.kind.is_some() || filter.key.is_some() || filter.to.is_some();
    omits_queued && has_corrections && !is_specific
}

/// The advice about the lists that have left rows to cancelled messages.
pub(crate) fn upload_again(lists: &BTreeSet<String>) -> Option<Remark> {
    let names = Vec::from_iter(lists.iter().map(String::as_str)).join(", ");
    (!lists.is_empty()).then(|| {
        remark!(
            "LEFT_TO_THIS_BATCH",
            "Other lists have left out rows because this list had their messages: {names}. To send those rows, upload these lists again after the cancellation",
            "이 명단에 같은 메시지가 있어 일부 행을 보내지 않은 명단이 있습니다: {names}. 그 행을 보내려면 취소한 뒤 그 명단을 다시 올려 주세요"
        )
    })
}

fn cancel(
    turn: &Turn<'_>,
    record: &Record,
    reason: &str,
    by: &By,
    is_impersonal: bool,
) -> rusqlite::Result<Cancellation> {
    if is_impersonal && (record.status.is_waiting() || record.may_return()) {
        turn.note_bulk_cancel(&record.message.dedup_key, &record.message.message_id)?;
    }
    turn.cancel(record, Some(reason), by)
}

impl Target {
    /// Applies `cancel` to each message of the target's event.
    fn visit(
        &self,
        inbox: &Connection,
        cancel: impl Fn(&Record) -> rusqlite::Result<Cancellation>,
    ) -> rusqlite::Result<Vec<Reached>> {
        let mut members = event_group::named_by(inbox, &self.record, self.is_by_key)?;
        if members.is_empty() {
            // A damaged key does not find its own message.
            members = inbox::records(inbox, &[self.record.id])?;
        }

        let mut outcomes = Vec::new();
        for record in members {
            let effect = cancel(&record)?;
            outcomes.push((record, effect));
        }
        Ok(outcomes)
    }
}
