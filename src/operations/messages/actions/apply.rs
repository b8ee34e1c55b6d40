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
use std::sync::Arc;

use rusqlite::Connection;

use super::denial::{just_changed, stopped};
use super::departures::Departure;
use super::edited_rows;
use super::outcome::{Changed, Outcome};
use super::vendor_check::{can_be_verified, note_unwarned};
use super::versions::{VersionRule, Versions};
use crate::base::clock::{self, DAY_MS};
use crate::base::text::remark::{Remark, remark};
use crate::config::Settings;
use crate::ingest::render;
use crate::model::lifecycle::Status;
use crate::model::message::DestinationName;
use crate::model::reason::{Holds, ReasonCode};
use crate::operations::{Filter, Kind, Operator, Refusal};
use crate::policy::Policy;
use crate::store::db::pool::Reader;
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::rules::holds::{self, Context};
use crate::store::inbox::rules::latest::is_taken_back;
use crate::store::inbox::rules::skips::Bulk;
use crate::store::inbox::rules::versions::{OtherVersions, cancelled_original};
use crate::store::inbox::{self, By, Did, Move, Record, Turn};

/// Messages per turn of the dispatcher, which delays other events.
pub(super) const BATCH: usize = 256;

/// Returns the change for a message, or why it is refused. It renews the snapshot before it asks a
/// vendor.
type Plan<'a> = &'a dyn Fn(&Reader<'_>, &Record) -> Result<Move, Remark>;

/// An action to apply to messages.
pub(super) struct Changes<'a> {
    pub(super) operator: &'a Operator,
    /// The entry for the audit log.
    pub(super) by: By,
    pub(super) dry_run: bool,
    /// The action yields to the stops after this one. See `stops.rs`.
    pub(super) last_stop: i64,
    /// A whole list is put on hold, so no message gets a hold of its own.
    pub(super) holds_list: bool,
    pub(super) versions: &'a Versions,
    pub(super) plan: Plan<'a>,
}

struct Planned {
    /// The message as the plan has found it. A hold that was added since must not be lost.
    record: Record,
    change: Move,
    /// The number of other versions that it cancels.
    replaces: u32,
}

impl Changes<'_> {
    /// Applies the action to messages by id or key.
    pub(super) fn named(
        &self,
        names: &[String],
        source: Option<&str>,
        done: &mut Changed,
    ) -> Result<(), Refusal> {
        let mut seen = HashSet::new();
        for names in names.chunks(BATCH) {
            let reader = self.operator.read()?;
            let mut targets = Vec::new();
            for name in names {
                match self.operator.find_taken(&reader, name, source) {
                    Err(refusal) => done.count(name, Outcome::NotFound(refusal)),
                    Ok(record) if seen.insert(record.id) => targets.push((name.clone(), record)),
                    Ok(_) => {}
                }
            }
            self.apply(targets, done)?;
        }
        Ok(())
    }

    /// Applies the action to the messages that match both `filter` and `is_meant`.
    pub(super) fn all_where(
        &self,
        filter: &Filter,
        is_meant: impl Fn(&Record) -> bool,
        done: &mut Changed,
    ) -> Result<(), Refusal> {
        for_each_match(self.operator, filter, |records| {
            let meant = records.into_iter().filter(&is_meant);
            let targets = meant.map(|record| (record.message.message_id.to_string(), record));
            self.apply(targets.collect(), done)
        })
    }

    /// Plans the changes of these messages, writes them in one turn, and counts each outcome.
    fn apply(&self, targets: Vec<(String, Record)>, done: &mut Changed) -> Result<(), Refusal> {
        let operator = self.operator;
        let is_in_bulk = self.versions.is_for_selection();
        let inbox = operator.snapshot()?;

        let records = targets.iter().map(|(_, record)| record);
        let stopped_rows = operator
            .stops_since(self.last_stop)
            .among(&inbox, records)?;
        let mut plans = Vec::new();
        for (name, record) in targets {
            if stopped_rows.contains(&record.id) {
                done.count(&name, stopped(is_in_bulk));
                continue;
            }
            match self.plan_one(&inbox, record, done)? {
                Ok(planned) => plans.push(planned),
                Err(outcome) => done.count(&name, outcome),
            }
        }
        drop(inbox);

        let restored = plans.iter().filter(|one| one.ends_restore_hold());
        let edited = edited_rows::among(operator, restored.map(|one| &one.record))?;
        self.versions.edited.borrow_mut().extend(edited);

        let plans = Arc::new(plans);
        let outcomes = if self.dry_run || plans.is_empty() {
            self.predict(&plans)?
        } else {
            self.write(&plans)?
        };

        let mut departures = Vec::new();
        for (one, outcome) in plans.iter().zip(outcomes) {
            let Planned {
                record,
                change,
                replaces,
            } = one;
            if matches!(outcome, Outcome::Changed | Outcome::StillHeld(_)) {
                done.replaced += replaces;
                self.versions.note_change(record, change);
            }
            if matches!(outcome, Outcome::Changed) && change.to == Status::Pending {
                departures.push(Departure {
                    record,
                    at_once: change.at_once,
                    rerouted_to: change.destination.as_deref(),
                });
            }
            done.count(change.message_id.as_str(), outcome);
        }
        done.departures.note(&departures, operator);
        Ok(())
    }

    /// Plans the change of one message, and counts its caveats in `done`. Without a change, the
    /// message has its outcome already.
    fn plan_one(
        &self,
        inbox: &Reader<'_>,
        record: Record,
        done: &mut Changed,
    ) -> Result<Result<Planned, Outcome>, Refusal> {
        let versions = self.versions;
        let settings = &self.operator.settings;
        if self.by.did == Did::Release.as_str()
            && matches!(&versions.rule, VersionRule::Newest(lift) if lift.is_in_bulk())
        {
            done.count_kept(&record);
        }
        let change = match (self.plan)(inbox, &record) {
            Ok(change) => change,
            Err(why) => return Ok(Err(refused(inbox, record.id, why, versions)?)),
        };

        if let Some(bulk) = versions.bulk {
            if let Some(skip) = bulk.skip(inbox, &record, settings)? {
                return Ok(Err(Outcome::Skipped(skip.to_string())));
            }
            done.cancelled_originals += u32::from(cancelled_original(inbox, &record)?.is_some());
        }

        let mut planned = Planned {
            record,
            change,
            replaces: 0,
        };
        if planned.change.to != Status::Pending {
            return Ok(Ok(planned));
        }

        let record = &planned.record;
        let may_repeat = record.has_incomplete_history();
        let is_inconclusive = versions.unverified.borrow().contains(&record.id);
        let is_unverified =
            may_repeat && (is_inconclusive || !can_be_verified(settings, inbox, record));
        if self.by.did == Did::Release.as_str() {
            if !versions.allow(inbox, record, settings)? {
                return Ok(Err(Outcome::PassedOver));
            }
            if is_unverified && self.has_reached_warning(done) {
                if is_inconclusive {
                    note_unwarned(self.operator, record.id)?;
                }
                return Ok(Err(Outcome::Refused(unwarned())));
            }

            match versions.rule {
                VersionRule::Replace => {
                    planned.replaces = versions.note_replacement(inbox, record)?
                }
                _ => versions.note_others(inbox, record, done)?,
            }
        }

        let days = clock::wall_ms().saturating_sub(record.message.meant_ms()) / DAY_MS;
        done.oldest_days = done.oldest_days.max(days.try_into().unwrap_or(0));
        done.may_repeat += u32::from(may_repeat);
        done.unverified += u32::from(is_unverified);
        done.has_list_rows |= record.message.dedup_key.starts_with(list_keys::PREFIX)
            && record.status != Status::Pending;
        Ok(Ok(planned))
    }

    /// Whether the release already has as many unverified messages as the person was warned of.
    fn has_reached_warning(&self, done: &Changed) -> bool {
        let limit = self.operator.unverified_max();
        !self.dry_run && limit.is_some_and(|limit| done.unverified >= limit)
    }

    /// The outcomes that [`Self::write`] would have, unless a message changes first.
    fn predict(&self, plans: &[Planned]) -> Result<Vec<Outcome>, Refusal> {
        let inbox = self.operator.snapshot()?;
        let is_in_bulk = self.versions.is_for_selection();
        let context = Context::of_dry_run(
            &inbox,
            &self.versions.sources,
            &self.operator.settings,
            is_in_bulk,
        );

        let mut outcomes = Vec::new();
        for Planned { record, change, .. } in plans {
            let holds = match change.to {
                Status::Pending => holds::predict(context, record, change.occasion())?,
                _ => Vec::new(),
            };
            let ends_retries = record.doubt == Some(Cause::Retry) && change.to == Status::Held;
            outcomes.push(if ends_retries {
                Outcome::RetriesStopped
            } else {
                written(change, holds, &self.by)
            });
        }
        Ok(outcomes)
    }

    fn write(&self, plans: &Arc<Vec<Planned>>) -> Result<Vec<Outcome>, Refusal> {
        let records = plans.iter().map(|one| &one.record);
        let rows = records.clone().map(|record| record.id).collect();
        let stops = self.operator.stops_since(self.last_stop);
        let stopped_rows = stops.among(&*self.operator.read()?, records)?;

        let (plans, by, holds_list) = (plans.clone(), self.by.clone(), self.holds_list);
        let policy = Policy::new(&self.operator.settings);
        let (rule, bulk) = (self.versions.rule.clone(), self.versions.bulk);
        self.operator.write_as_confirmed(rows, move |turn| {
            let mut versions = Versions::new(rule.clone());
            versions.bulk = bulk;

            let mut outcomes = Vec::new();
            for one in plans.iter() {
                outcomes.push(if stopped_rows.contains(&one.record.id) {
                    stopped(versions.is_for_selection())
                } else {
                    one.write(turn, &by, &policy, &versions, holds_list)?
                });
            }
            Ok(outcomes)
        })
    }
}

/// A request's filter, or `None` if it names its messages. It must do exactly one of the two.
pub(super) fn filter_instead_of<'a>(
    names: &[String],
    all: Option<&'a Filter>,
) -> Result<Option<&'a Filter>, Refusal> {
    if all.is_some() != names.is_empty() {
        let text = "specify either message IDs or keys, or a filter, but not both";
        return Err(Refusal::new(Kind::Usage, text));
    }
    Ok(all)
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
            let records = inbox::records(&*operator.snapshot()?, ids)?;
            visit(records)?;
        }
        before = found.next;
    }
    Ok(())
}

/// The outcome of a change that is made, and after which the rules have set these holds.
fn written(change: &Move, holds: Vec<String>, by: &By) -> Outcome {
    let keeps_a_hold = by.did == Did::Release.as_str() && change.to != Status::Pending;
    if keeps_a_hold || !holds.is_empty() {
        Outcome::StillHeld(holds)
    } else {
        Outcome::Changed
    }
}

fn refused(
    inbox: &Connection,
    id: i64,
    why: Remark,
    versions: &Versions,
) -> rusqlite::Result<Outcome> {
    let record = inbox::records(inbox, &[id])?.pop();
    let is_cancelled = record.is_some_and(|record| record.status == Status::Cancelled);
    Ok(if is_cancelled && versions.is_for_selection() {
        Outcome::LeftSelection
    } else {
        Outcome::Refused(why)
    })
}

fn unwarned() -> Remark {
    remark!(
        "JUST_CHANGED",
        "it may have been sent already, and no lookup could rule that out. Repeat the command to decide whether to send it anyway",
        "방금 상태가 바뀌었습니다. 메시지를 다시 열어 확인해 주세요"
    )
}

impl Planned {
    fn ends_restore_hold(&self) -> bool {
        self.change.to == Status::Pending && self.record.holds().has(ReasonCode::Adopted)
    }

    fn write(
        &self,
        turn: &Turn<'_>,
        by: &By,
        policy: &Policy,
        versions: &Versions,
        holds_list: bool,
    ) -> rusqlite::Result<Outcome> {
        let change = &self.change;
        let settings = policy.settings();
        let outdated = || refused(turn, change.id, just_changed(), versions);
        let Some(record) = inbox::records(turn, &[change.id])?.pop() else {
            return outdated();
        };
        if record.holds() != self.record.holds() {
            return outdated();
        }

        // Another version may have been claimed or released since the plan.
        let is_replacement = matches!(versions.rule, VersionRule::Replace);
        if is_replacement && OtherVersions::of(turn, &record)?.obstacle().is_some() {
            return outdated();
        }
        if versions.bulk == Some(Bulk::Replace) && is_taken_back(turn, &record)? {
            return outdated();
        }
        if change.to == Status::Pending && !versions.allow(turn, &record, settings)? {
            return outdated();
        }

        let context = Context {
            is_in_bulk: versions.is_for_selection(),
            ..turn.context(Some(settings))
        };
        let Some(holds) = turn.change_record(&record, change, by, context)? else {
            if record.doubt != Some(Cause::Retry) || turn.retry_doubt(change.id)?.is_some() {
                return outdated();
            }
            let (before, after) = (change.from.as_str(), Status::Error.as_str());
            turn.audit(by, change.message_id.as_str(), Some(before), Some(after))?;
            return Ok(Outcome::RetriesStopped);
        };

        if by.did == Did::Hold.as_str() && !holds_list {
            turn.keep_repeated_hold(&record, &Holds::parse(change.reason.as_deref()))?;
        }
        if is_replacement {
            turn.retire_versions(&OtherVersions::of(turn, &record)?, &change.message_id, by)?;
        }

        // Otherwise a message that is released "to be sent now" would wait for the morning, or expire.
        if change.at_once && change.to == Status::Pending {
            let message = record.outgoing();
            let is_late = policy.is_late(&message, record.age_from_ms, turn.now_ms);
            if is_late
                || policy
                    .expiry(&message, record.age_from_ms, clock::now())
                    .is_some()
            {
                turn.reschedule_to_now(change, by)?;
            }
        }

        render_again(turn, &record, change, settings)?;
        Ok(written(change, holds, by))
    }
}

/// Renders a message that returns to the queue with the current template and marks. If that fails,
/// the claim parks it.
fn render_again(
    turn: &Turn<'_>,
    record: &Record,
    change: &Move,
    settings: &Settings,
) -> rusqlite::Result<()> {
    if change.to != Status::Pending || change.from == Status::Pending {
        return Ok(());
    }

    let mut input = record.message.clone();
    if let Some(name) = &change.destination {
        input.destination = DestinationName::new(name);
    }
    let rendered = render::predict(&record.settings_to_render(settings), &mut input);
    if record.rendered.as_ref() == Some(&rendered) {
        return Ok(());
    }
    turn.store_rendered(change.id, &rendered)
}

#[cfg(test)]
mod tests;
