//! `resend`: queues one copy of each message that provably never reached the customer.
//!
//! Whether a message may be copied is decided by `src/store/inbox/actions/resend.rs`. It is asked
//! before the vendor's waiting reports are fetched, and again in the turn that makes the copy.

pub(crate) mod offers;
mod summary;

use std::sync::{Arc, PoisonError};

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use self::offers::{copy_can_go, has_correction, has_opted_out, opted_out, unsent_copy};
pub(crate) use self::summary::Resent;
use self::summary::{Needless, Resending};
use super::apply::{BATCH, filter_instead_of};
use super::denial::{Denial, objected, stopped, unverified};
use super::departures::Departure;
use super::edit_check::EditCheck;
use super::outcome::Outcome;
use super::stops;
use super::vendor_check::VendorCheck;
use crate::base::clock;
use crate::base::text::remark::Remark;
use crate::model::lifecycle::Status;
use crate::model::reason::Occasion;
use crate::operations::upload_lock::SENDING_IN_BULK;
use crate::operations::{Filter, Operator, Refusal, Request};
use crate::policy::{Policy, Verdict, lateness};
use crate::store::db::pool::Reader;
use crate::store::inbox::actions::resend::CopyTerms;
use crate::store::inbox::history::facts::was_cancelled;
use crate::store::inbox::record::age;
use crate::store::inbox::record::event_group::is_superseded;
use crate::store::inbox::record::relation::copy_id;
use crate::store::inbox::rules::handled::is_result_handled;
use crate::store::inbox::rules::holds::other_sources::SourcesWithMessages;
use crate::store::inbox::rules::holds::whole_list::ListHold;
use crate::store::inbox::rules::holds::{self, Context};
use crate::store::inbox::rules::objection::Objection;
use crate::store::inbox::rules::resend::{Eligibility, NewCopy, Proof, eligibility, is_advisable};
use crate::store::inbox::rules::same_text::SameTexts;
use crate::store::inbox::rules::skips::{Bulk, Skip, has_matched_cancellation};
use crate::store::inbox::rules::versions::cancelled_original;
use crate::store::inbox::rules::{lost_fallback, overtaken};
use crate::store::inbox::{self, By, Did, Record};
use std::collections::HashSet;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Resend {
    pub(crate) messages: Vec<String>,
    /// Instead of `messages`: the failed and undelivered messages that match, except those that
    /// were handled, and those that `skips.rs` leaves to a person.
    pub(crate) all: Option<Filter>,
    pub(crate) source: Option<String>,
    pub(crate) dry_run: bool,
    pub(crate) note: Option<String>,
    /// For how many messages a person has waived the report of a fallback: see [`lost_fallback`]. The
    /// plan for that question has `u32::MAX`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) lost_fallbacks_max: Option<u32>,
    /// See [`Bulk::ResendOnPage`].
    #[serde(skip)]
    pub(crate) is_on_page: bool,
}

impl Request for Resend {
    const NAME: &'static str = "resend";
    const ACTS: bool = true;
    type Answer = Resent;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Resent, Refusal> {
        let by = By::new(who, Did::Resend, self.note.clone());
        let mut run = Run {
            request: self,
            operator,
            vendors: VendorCheck::of_action(operator, &by, self.dry_run),
            edits: EditCheck::default(),
            policy: Policy::new(&operator.settings),
            by,
            last_stop: if self.dry_run {
                stops::NEVER
            } else {
                operator.last_known_stop()
            },
            texts: SameTexts::default(),
            sources: SourcesWithMessages::default(),
            copied: Vec::new(),
            resent: Resent::default(),
        };

        match filter_instead_of(&self.messages, self.all.as_ref())? {
            Some(filter) => run.matching(filter)?,
            None => run.named()?,
        }

        let overtaken = overtaken::count(&*operator.snapshot()?, &run.copied)?;
        Ok(run.resent.summarize(self, overtaken, &operator.settings))
    }
}

impl Resend {
    /// Runs the request for the page, which names one message.
    pub(crate) fn apply_to_one(&self, operator: &Operator, who: &str) -> Result<Resent, Denial> {
        let mut resent = self.answer(operator, who)?;
        resent.result = resent.result.or_denial(operator)?;
        Ok(resent)
    }

    /// What the filter skips, if there is one.
    fn bulk(&self) -> Option<Bulk> {
        let rule = if self.is_on_page {
            Bulk::ResendOnPage
        } else {
            Bulk::Resend
        };
        self.all.is_some().then_some(rule)
    }
}

/// One `resend` command.
struct Run<'a> {
    request: &'a Resend,
    operator: &'a Operator,
    vendors: VendorCheck<'a>,
    edits: EditCheck,
    policy: Policy,
    by: By,
    /// It yields to the stops after this one. See `stops.rs`.
    last_stop: i64,
    texts: SameTexts,
    sources: SourcesWithMessages,
    /// The rows of the messages that are copied.
    copied: Vec<i64>,
    resent: Resent,
}

enum Plan {
    Copy(CopyTerms, Eligibility),
    Leave(Resending),
}

impl Run<'_> {
    fn named(&mut self) -> Result<(), Refusal> {
        let Resend {
            messages, source, ..
        } = self.request;
        let mut seen = HashSet::new();
        for names in messages.chunks(BATCH) {
            let reader = self.operator.read()?;
            let mut records = Vec::new();
            for name in names {
                match self.operator.find_taken(&reader, name, source.as_deref()) {
                    Ok(record) => records.extend(seen.insert(record.id).then_some(record)),
                    Err(refusal) => self.resent.result.count(name, Outcome::NotFound(refusal)),
                }
            }
            self.copy(records)?;
        }
        Ok(())
    }

    /// Copies all matches, oldest first, so that those with the same `ordering_key` keep their
    /// order.
    fn matching(&mut self, filter: &Filter) -> Result<(), Refusal> {
        // Staff may have just sent the failed texts as a new list.
        let _alone = SENDING_IN_BULK
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        self.operator.await_backlogs()?;

        let last_change = inbox::last_change(&*self.operator.read()?)?;
        self.resent.result.as_of = filter.as_of.or(Some(last_change));
        let filter = &filter.for_failures();

        let region = self.operator.settings.agent.region;
        let mut ids = Vec::new();
        for status in [Status::Failed, Status::Sent] {
            if !filter.can_match(status) {
                continue;
            }

            let narrower = Filter {
                states: vec![status],
                undelivered: filter.undelivered || status == Status::Sent,
                ..filter.clone()
            };
            self.operator.check_confirmation_of_all(&narrower)?;

            let mut before = Some(i64::MAX);
            while let Some(last) = before {
                let found = narrower.find_in(region, &*self.operator.read()?, last, u32::MAX)?;
                ids.extend(found.ids);
                before = found.next;
            }
        }
        ids.sort_unstable();

        for ids in ids.chunks(BATCH) {
            let inbox = self.operator.snapshot()?;
            let mut current = Vec::new();
            for record in inbox::records(&inbox, ids)? {
                match self.why_needless(&inbox, &record, filter)? {
                    Some(why) => self.count(&inbox, &record, Resending::Needless(why))?,
                    None => current.push(record),
                }
            }
            drop(inbox);
            self.copy(current)?;
        }
        Ok(())
    }

    /// Why a filter passes over a match without naming it.
    fn why_needless(
        &self,
        inbox: &Connection,
        record: &Record,
        filter: &Filter,
    ) -> Result<Option<Needless>, Refusal> {
        let id = record.message.message_id.as_str();
        let is_handled = || is_result_handled(inbox, id, record.status, record.delivery());

        // A skipped copy is named only if the same filter lists it as a problem.
        if let Some(bulk) = self.request.bulk()
            && !filter.is_listing
            && bulk.skips_as_copy(inbox, record)?
        {
            let is_open = is_advisable(inbox, record, Proof::WithoutFallback)? && !is_handled()?;
            return Ok(Some(if is_open {
                Needless::FailedCopy
            } else {
                Needless::ClosedCopy
            }));
        }

        // A replacement also cancels, so the correction is the more exact cause.
        Ok(if is_superseded(inbox, record)? {
            Some(Needless::Superseded)
        } else if was_cancelled(inbox, record.id)? {
            Some(Needless::Cancelled)
        } else {
            is_handled()?.then_some(Needless::Handled)
        })
    }

    /// Checks each message, makes the copies in one turn, and counts each outcome.
    fn copy(&mut self, records: Vec<Record>) -> Result<(), Refusal> {
        let operator = self.operator;
        let is_in_bulk = self.request.all.is_some();
        let blocked = opted_out(&records, operator);
        let inbox = operator.snapshot()?;
        let stopped_rows = operator
            .stops_since(self.last_stop)
            .among(&inbox, records.iter())?;

        let mut planned = Vec::new();
        for record in records {
            // One that gets no copy anyway keeps that cause.
            let is_stopped = stopped_rows.contains(&record.id)
                && eligibility(&inbox, &record, Proof::WithoutFallback)?.is_ok();
            let plan = if is_stopped {
                Plan::Leave(Resending::Left(stopped(is_in_bulk)))
            } else {
                self.plan(&inbox, &record, blocked.contains(&record.id))?
            };

            match plan {
                Plan::Leave(outcome) => self.count(&inbox, &record, outcome)?,
                Plan::Copy(terms, mut answer) if self.request.dry_run => {
                    if let Ok(copy) = &mut answer {
                        let context = Context::of_dry_run(
                            &inbox,
                            &self.sources,
                            &operator.settings,
                            is_in_bulk,
                        );
                        copy.holds = holds::predict(context, &record, Occasion::Resend)?;
                    }
                    let outcome = self.outcome(&inbox, &record, &terms, answer)?;
                    self.count(&inbox, &record, outcome)?;
                }
                Plan::Copy(terms, _) => planned.push((record, terms)),
            }
        }
        inbox.renew()?;
        if planned.is_empty() {
            return Ok(());
        }

        let planned = Arc::new(planned);
        let answers = self.write(planned.clone())?;
        for ((record, terms), answer) in planned.iter().zip(answers) {
            let outcome = match answer {
                Some(answer) => self.outcome(&inbox, record, terms, answer)?,
                None => Resending::Left(stopped(is_in_bulk)),
            };
            self.count(&inbox, record, outcome)?;
        }
        Ok(())
    }

    /// Makes the copies. A message that somebody has stopped since its plan gets `None`.
    fn write(
        &self,
        planned: Arc<Vec<(Record, CopyTerms)>>,
    ) -> Result<Vec<Option<Eligibility>>, Refusal> {
        let records = planned.iter().map(|(record, _)| record);
        let rows = records.clone().map(|record| record.id).collect();
        let stops = self.operator.stops_since(self.last_stop);
        let stopped_rows = stops.among(&*self.operator.read()?, records)?;

        let (by, settings) = (self.by.clone(), self.operator.settings.clone());
        self.operator.write_as_confirmed(rows, move |turn| {
            let mut answers = Vec::new();
            for (record, terms) in planned.iter() {
                answers.push(if stopped_rows.contains(&record.id) {
                    None
                } else {
                    Some(turn.resend(record.id, terms, &by, Some(&settings))?)
                });
            }
            Ok(answers)
        })
    }

    fn plan(
        &mut self,
        inbox: &Reader<'_>,
        record: &Record,
        is_blocked: bool,
    ) -> Result<Plan, Refusal> {
        let settings = &self.operator.settings;
        let id = record.message.message_id.as_str();
        let is_in_bulk = self.request.all.is_some();

        let may_waive = self.resent.lost_fallbacks < self.request.lost_fallbacks_max.unwrap_or(0);
        let least_proof = if may_waive {
            Proof::WithoutFallback
        } else {
            Proof::Complete
        };
        let mut eligible = eligibility(inbox, record, least_proof)?;
        if let Err(objection) = eligible {
            // The advice to answer a question would lead nowhere, if the filter skips it anyway.
            if objection == Objection::FallbackUnreported
                && (record.delivery.is_none() || has_matched_cancellation(inbox, id)?)
                && let Some(skip) = self.skip(inbox, record)?
            {
                return Ok(Plan::Leave(Resending::Skipped(skip)));
            }
            return Ok(Plan::Leave(self.objected(inbox, record, objection)?));
        }

        if is_blocked && is_in_bulk {
            return Ok(Plan::Leave(Resending::Needless(Needless::OptedOut)));
        }
        if is_blocked {
            return Ok(Plan::Leave(self.refused(record, has_opted_out())));
        }
        let destination = match self.check_copy(record) {
            Ok(destination) => destination,
            Err(why) => return Ok(Plan::Leave(self.refused(record, why))),
        };

        // A late "delivered" may be waiting. A dry run asks too, so that it predicts the real run.
        if record.status == Status::Sent || record.delivery.is_some() {
            inbox.renew()?;
            if let Err(why) = self
                .vendors
                .fetch_reports(record.message.destination.as_str(), record)
            {
                self.resent.unasked += 1;
                return Ok(Plan::Leave(self.refused(record, unverified(why))));
            }
            if self.request.dry_run {
                eligible = eligibility(inbox, record, least_proof)?;
            }
        }

        if let Some(skip) = self.skip(inbox, record)? {
            return Ok(Plan::Leave(Resending::Skipped(skip)));
        }
        if !is_in_bulk && let Some(other) = self.texts.find(inbox, record, settings)? {
            self.resent
                .repeated
                .push((id.to_owned(), other.to_string()));
        }
        self.texts.note_copy(inbox, record, settings)?;

        let mut proof = Proof::Complete;
        if may_waive && lost_fallback::applies_to(inbox, id)? {
            proof = Proof::WithoutFallback;
            self.resent.lost_fallbacks += 1;
        }
        Ok(Plan::Copy(
            CopyTerms {
                destination,
                is_in_bulk,
                proof,
            },
            eligible,
        ))
    }

    /// Checks that a copy could be sent. Returns its destination if the original's is no longer in
    /// the settings.
    fn check_copy(&self, record: &Record) -> Result<Option<String>, Remark> {
        let destination = copy_can_go(record, self.operator)?;
        self.edits.allows(record, &self.operator.settings)?;
        Ok(destination)
    }

    /// Why a filter leaves the message to a person, if it does.
    fn skip(&mut self, inbox: &Connection, record: &Record) -> Result<Option<Skip>, Refusal> {
        let settings = &self.operator.settings;
        let Some(bulk) = self.request.bulk() else {
            return Ok(None);
        };
        match bulk.skip(inbox, record, settings)? {
            None => Ok(self
                .texts
                .find(inbox, record, settings)?
                .map(Skip::SameText)),
            skip => Ok(skip),
        }
    }

    fn outcome(
        &self,
        inbox: &Connection,
        record: &Record,
        terms: &CopyTerms,
        answer: Eligibility,
    ) -> Result<Resending, Refusal> {
        match answer {
            Ok(copy) => Ok(Resending::Queued(copy, terms.destination.clone())),
            Err(objection) => self.objected(inbox, record, objection),
        }
    }

    /// Repeating a resend is harmless, but must not pass for a success if its copy never went. A filter
    /// matches such a message for as long as it is kept, so that does not fail.
    fn objected(
        &self,
        inbox: &Connection,
        record: &Record,
        objection: Objection,
    ) -> Result<Resending, Refusal> {
        if objection != Objection::Copied {
            return Ok(self.refused(record, objected(objection)));
        }
        Ok(match unsent_copy(inbox, record)? {
            None => Resending::Needless(Needless::Resent),
            Some(_) if self.request.all.is_some() => Resending::Needless(Needless::UnsentCopy),
            Some(why) => self.refused(record, why),
        })
    }

    /// A filter also matches a message whose loss is only inferred. That must not fail a command, so it
    /// counts as skipped.
    fn refused(&self, record: &Record, why: Remark) -> Resending {
        let is_inferred = record.status == Status::Sent && record.delivery.is_none();
        if is_inferred && self.request.bulk() == Some(Bulk::Resend) {
            Resending::Left(Outcome::Skipped(why.text))
        } else {
            Resending::Left(Outcome::Refused(why))
        }
    }

    fn count(
        &mut self,
        inbox: &Connection,
        record: &Record,
        outcome: Resending,
    ) -> Result<(), Refusal> {
        let id = record.message.message_id.as_str();
        let is_inferred = match &outcome {
            Resending::Queued(copy, rerouted_to) => {
                self.note_copy(inbox, record, copy, rerouted_to.as_deref())?;
                false
            }
            Resending::Left(outcome) => matches!(outcome, Outcome::Skipped(_)),
            _ => record.status == Status::Sent && lost_fallback::applies_to(inbox, id)?,
        };
        self.resent.count(id, outcome, is_inferred);
        Ok(())
    }

    /// Notes what a person should know about a copy.
    fn note_copy(
        &mut self,
        inbox: &Connection,
        record: &Record,
        copy: &NewCopy,
        rerouted_to: Option<&str>,
    ) -> Result<(), Refusal> {
        let Self {
            request,
            resent,
            operator,
            ..
        } = self;
        let message = &record.message;
        let id = &message.message_id;
        self.copied.push(record.id);

        let destination = rerouted_to.unwrap_or(message.destination.as_str());
        *resent
            .destinations
            .entry(destination.to_owned())
            .or_default() += 1;
        *resent.kinds.entry(message.kind.clone()).or_default() += 1;
        if !copy.holds.is_empty() {
            let name = if request.dry_run {
                format!("the copy of {id}")
            } else {
                copy_id(id).to_string()
            };
            resent.result.note_holds(&name, copy.holds.clone());
        }

        let now_ms = clock::wall_ms();
        let age_from_ms = age::start_of_copy_ms(inbox, record)?;
        resent.oldest_ms = resent.oldest_ms.max(lateness::age_ms(age_from_ms, now_ms));
        if request.all.is_some() {
            resent.result.cancelled_originals +=
                u32::from(cancelled_original(inbox, record)?.is_some());
            if let Some(Verdict::Wait { until_ms, .. }) =
                self.policy
                    .judge_lateness(&record.outgoing(), age_from_ms, now_ms)
            {
                resent.overnight += 1;
                resent.morning_ms = until_ms;
            }
            return Ok(());
        }

        // A filter has skipped these.
        if has_correction(inbox, record, &operator.settings)? {
            resent.corrected.push(id.to_string());
        }
        if ListHold::of(inbox, &message.dedup_key)?.is_some() {
            resent.of_held_lists.push(id.to_string());
        }
        if copy.holds.is_empty() {
            let departure = Departure {
                record,
                at_once: true,
                rerouted_to: None,
            };
            resent.result.departures.note(&[departure], operator);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
