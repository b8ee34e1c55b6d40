//! `resend`: queues one copy of each message that provably never reached the customer.
//!
//! Whether a message may be copied is decided by `src/store/inbox/actions/resend.rs`. It is asked
//! before the vendor's waiting reports are fetched, and again in the turn that makes the copy.

pub(crate) mod offers;

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use self::offers::{copy_can_go, has_correction, has_opted_out, opted_out, unsent_copy};
use super::apply::{BATCH, Changed};
use super::denial::{Denial, Reasons, objected, unverified};
use super::edit_check::EditCheck;
use super::skips::{Bulk, Skip};
use super::vendor_check::VendorCheck;
use crate::base::clock;
use crate::base::text::format;
use crate::base::text::remark::Remark;
use crate::model::lifecycle::Status;
use crate::model::reason::Reason;
use crate::operations::text::words;
use crate::operations::{Filter, Kind, Operator, Refusal, Request};
use crate::policy::{Policy, Verdict, lateness};
use crate::store::inbox::actions::resend::CopyTerms;
use crate::store::inbox::history::facts::was_cancelled;
use crate::store::inbox::holds::day_passed;
use crate::store::inbox::record::age;
use crate::store::inbox::record::event_group::{self, is_superseded};
use crate::store::inbox::rules::handled::is_result_handled;
use crate::store::inbox::rules::objection::Objection;
use crate::store::inbox::rules::resend::{Eligibility, Proof, eligibility, is_advisable};
use crate::store::inbox::rules::same_text::SameTexts;
use crate::store::inbox::rules::skips::has_matched_cancellation;
use crate::store::inbox::rules::{lost_fallback, overtaken};
use crate::store::inbox::{self, By, Did, Record};

/// Held by a bulk resend, so that the next one sees its copies when it compares texts.
static IN_BULK: Mutex<()> = Mutex::new(());

/// A summary gives the age of the oldest message from this age on.
const NOTABLE_AGE_MS: i64 = 60_000;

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

/// The answer to [`Resend`].
#[derive(Serialize, Deserialize)]
pub(crate) struct Resent {
    #[serde(flatten)]
    pub(crate) result: Changed,
    /// The number of copies of each kind.
    pub(crate) kinds: BTreeMap<String, u32>,
    /// The number of copies for each destination.
    pub(crate) destinations: BTreeMap<String, u32>,
    /// How many of the copies need [`Resend::lost_fallbacks_max`].
    pub(crate) lost_fallbacks: u32,
    /// For the page: how long ago the oldest message that is copied was due.
    #[serde(skip)]
    pub(crate) oldest_ms: i64,
    /// For the page: the ids of the skipped messages that would have expired by now.
    #[serde(skip)]
    pub(crate) out_of_date: Vec<String>,
    /// For the page: the ids of the skipped messages that a bulk cancellation has matched.
    #[serde(skip)]
    pub(crate) unwanted: Vec<String>,
    /// The ids of the messages whose number and text another message has. A filter skips them.
    pub(crate) repeated: Vec<String>,
    /// For the page.
    #[serde(skip)]
    pub(crate) overnight: Overnight,
    /// For the page: how many messages were refused because the vendor could not be asked.
    #[serde(skip)]
    pub(crate) unasked: u32,
    /// For the page: how many matches were skipped because their customers have opted out.
    #[serde(skip)]
    pub(crate) opted_out: u32,
    /// How many copies follow a later message with their ordering key.
    pub(crate) overtaken: u32,
    /// For the page: the reasons of each copy that the agent holds, apart from a restore's.
    #[serde(skip)]
    pub(crate) held_copies: Vec<Vec<String>>,
}

/// The copies that wait for the quiet hours to end.
#[derive(Clone, Copy, Default)]
pub(crate) struct Overnight {
    pub(crate) count: u32,
    pub(crate) until_ms: i64,
}

impl Request for Resend {
    const NAME: &'static str = "resend";
    const ACTS: bool = true;
    type Answer = Resent;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Resent, Refusal> {
        let run = self.run(operator, who)?;
        let overtaken = overtaken::count(&*operator.read()?, &run.copied)?;
        Ok(run.summary(overtaken))
    }
}

impl Resend {
    /// Runs the request for the page, which names one message.
    pub(crate) fn apply_to_one(&self, operator: &Operator, who: &str) -> Result<(), Denial> {
        let run = self.run(operator, who)?;
        run.reasons.explain(&run.changed, operator, |_| None)
    }

    fn run<'a>(&self, operator: &'a Operator, who: &str) -> Result<Run<'a>, Refusal> {
        let by = By::new(who, Did::Resend, self.note.clone());
        let mut run = Run {
            operator,
            vendors: VendorCheck::of_action(operator, &by, self.dry_run),
            edits: EditCheck::default(),
            policy: Policy::new(&operator.settings),
            by,
            dry_run: self.dry_run,
            is_bulk: self.all.is_some(),
            rule: if self.is_on_page {
                Bulk::ResendOnPage
            } else {
                Bulk::Resend
            },
            changed: Changed::default(),
            kinds: BTreeMap::new(),
            destinations: BTreeMap::new(),
            oldest_ms: 0,
            out_of_date: Vec::new(),
            unwanted: Vec::new(),
            texts: SameTexts::default(),
            repeated: Vec::new(),
            overnight: Overnight::default(),
            unasked: 0,
            lost_fallbacks: 0,
            lost_fallbacks_max: self.lost_fallbacks_max.unwrap_or(0),
            copied: Vec::new(),
            held_copies: Vec::new(),
            corrected: Vec::new(),
            already_copied: 0,
            unsent_copies: 0,
            failed_copies: 0,
            cancelled: 0,
            superseded: 0,
            handled: 0,
            opted_out: 0,
            inferred: Inferred::default(),
            reasons: Reasons::default(),
        };

        match (&self.all, self.messages.as_slice()) {
            (Some(filter), []) => {
                // Staff may have just sent the failed texts as a new list.
                operator.await_backlogs()?;
                let _alone = IN_BULK.lock().unwrap_or_else(PoisonError::into_inner);

                run.changed.as_of = match filter.as_of {
                    None => Some(inbox::last_change(&*operator.read()?)?),
                    given => given,
                };
                run.matching(&filter.for_failures())?
            }
            (None, [_, ..]) => run.named(&self.messages, self.source.as_deref())?,
            _ => {
                return Err(Refusal::new(
                    Kind::Usage,
                    "specify either message IDs or keys, or a filter, but not both",
                ));
            }
        }
        Ok(run)
    }
}

fn is_handled(inbox: &Connection, record: &Record) -> rusqlite::Result<bool> {
    is_result_handled(
        inbox,
        record.message.message_id.as_str(),
        record.status,
        record.delivery(),
    )
}

/// How many of the messages that a filter passes over have a loss that is only inferred. In a script,
/// their ids are refused too.
#[derive(Default)]
struct Inferred {
    skipped: u32,
    handled: u32,
    failed_copies: u32,
}

fn is_inferred(inbox: &Connection, record: &Record) -> rusqlite::Result<bool> {
    lost_fallback::applies_to(inbox, record.message.message_id.as_str())
}

/// The advice to name one of `count` messages, unless all of their losses are only inferred.
fn advise_naming(count: u32, inferred: u32, advice: &str) -> &str {
    if count > inferred { advice } else { "" }
}

/// One `resend` command, and the counts for its summary.
struct Run<'a> {
    operator: &'a Operator,
    vendors: VendorCheck<'a>,
    edits: EditCheck,
    policy: Policy,
    by: By,
    dry_run: bool,
    is_bulk: bool,
    /// What a filter skips.
    rule: Bulk,
    changed: Changed,
    kinds: BTreeMap<String, u32>,
    destinations: BTreeMap<String, u32>,
    oldest_ms: i64,
    out_of_date: Vec<String>,
    unwanted: Vec<String>,
    texts: SameTexts,
    repeated: Vec<String>,
    overnight: Overnight,
    unasked: u32,
    lost_fallbacks: u32,
    lost_fallbacks_max: u32,
    /// The rows of the messages that are copied.
    copied: Vec<i64>,
    /// The messages whose copies the agent holds, each with its reasons.
    held_copies: Vec<(String, Vec<String>)>,
    /// Named messages that are copied although they have a correction.
    corrected: Vec<String>,
    already_copied: u32,
    /// Matches of a filter whose only copy has ended unsent.
    unsent_copies: u32,
    /// Copies that have failed too, and that a filter passes over.
    failed_copies: u32,
    /// Matches of a filter that were cancelled.
    cancelled: u32,
    /// Matches of a filter with a released correction.
    superseded: u32,
    /// Matches of a filter that were marked as handled.
    handled: u32,
    /// Matches of a filter whose customers have opted out.
    opted_out: u32,
    inferred: Inferred,
    reasons: Reasons,
}

impl Run<'_> {
    fn named(&mut self, names: &[String], source: Option<&str>) -> Result<(), Refusal> {
        for names in names.chunks(BATCH) {
            let mut records = Vec::new();
            for name in names {
                let reader = self.operator.read()?;
                match self.operator.find_taken(&reader, name, source) {
                    Ok(record) => records.push(record),
                    Err(refusal) => self.changed.refuse_with(name, refusal),
                }
            }
            self.copy(records)?;
        }
        Ok(())
    }

    /// Copies all matches, oldest first, so that those with the same `ordering_key` keep their
    /// order.
    fn matching(&mut self, filter: &Filter) -> Result<(), Refusal> {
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
            let records = inbox::records(&*self.operator.read()?, ids)?;

            let mut current = Vec::new();
            for record in records {
                let reader = self.operator.read()?;
                // A skipped copy is named only if the same filter lists it as a problem.
                if !filter.is_listing && self.rule.skips_as_copy(&reader, &record)? {
                    let is_open = is_advisable(&reader, &record, Proof::WithoutFallback)?
                        && !is_handled(&reader, &record)?;
                    self.failed_copies += u32::from(is_open);
                    self.inferred.failed_copies +=
                        u32::from(is_open && is_inferred(&reader, &record)?);
                    continue;
                }

                // A replacement also cancels, so the correction is the more exact cause.
                if is_superseded(&reader, &record)? {
                    self.superseded += 1;
                } else if was_cancelled(&reader, record.id)? {
                    self.cancelled += 1;
                } else if is_handled(&reader, &record)? {
                    self.handled += 1;
                    self.inferred.handled += u32::from(is_inferred(&reader, &record)?);
                } else {
                    current.push(record);
                }
            }
            self.copy(current)?;
        }
        Ok(())
    }

    /// Checks each message, and then makes the copies in one turn.
    fn copy(&mut self, records: Vec<Record>) -> Result<(), Refusal> {
        let blocked = opted_out(&records, self.operator);
        let mut planned = Vec::new();
        for record in records {
            let Some(terms) = self.plan(&record, blocked.contains(&record.id))? else {
                continue;
            };

            if self.dry_run {
                let eligibility = eligibility(&*self.operator.read()?, &record, terms.proof)?;
                self.count(&record, terms.destination, &eligibility)?;
            } else {
                planned.push((record, terms));
            }
        }
        if planned.is_empty() {
            return Ok(());
        }

        let by = self.by.clone();
        let rows = planned.iter().map(|(record, _)| record.id).collect();
        let results: Vec<_> = self.operator.write_as_confirmed(rows, move |turn| {
            let mut results = Vec::new();
            for (record, terms) in &planned {
                let eligibility = turn.resend(record.id, terms, &by)?;
                results.push((record.clone(), terms.destination.clone(), eligibility));
            }
            Ok(results)
        })?;

        for (record, destination, eligibility) in results {
            self.count(&record, destination, &eligibility)?;
        }
        Ok(())
    }

    /// How to copy the message. `None` if it is refused or skipped, which is then counted.
    fn plan(&mut self, record: &Record, is_blocked: bool) -> Result<Option<CopyTerms>, Refusal> {
        let operator = self.operator;
        let id = record.message.message_id.as_str();

        let may_waive = self.lost_fallbacks < self.lost_fallbacks_max;
        let least_proof = if may_waive {
            Proof::WithoutFallback
        } else {
            Proof::Complete
        };
        let before = eligibility(&*operator.read()?, record, least_proof)?;
        if !before.allows_copy() {
            // The advice to answer a question would lead nowhere, if the filter skips it anyway.
            if matches!(before, Eligibility::Refused(Objection::FallbackUnreported))
                && (record.delivery.is_none() || has_matched_cancellation(&*operator.read()?, id)?)
                && self.skips(&*operator.read()?, record)?
            {
                return Ok(None);
            }
            self.count(record, None, &before)?;
            return Ok(None);
        }

        if is_blocked {
            if self.is_bulk {
                self.opted_out += 1;
            } else {
                self.refuse(record, has_opted_out());
            }
            return Ok(None);
        }

        let destination = match self.prepare(record) {
            Ok(destination) => destination,
            Err(why) => {
                self.refuse(record, why);
                return Ok(None);
            }
        };

        // `prepare` may have stored reports, which can change these answers.
        let reader = operator.read()?;
        if self.skips(&reader, record)? {
            return Ok(None);
        }

        if !self.is_bulk
            && self
                .texts
                .find(&reader, record, &operator.settings)?
                .is_some()
        {
            self.repeated.push(id.to_owned());
        }
        self.texts.note_copy(record, &operator.settings);

        let mut proof = Proof::Complete;
        if may_waive && lost_fallback::applies_to(&reader, id)? {
            proof = Proof::WithoutFallback;
            self.lost_fallbacks += 1;
        }
        Ok(Some(CopyTerms {
            destination,
            inherits_age: self.is_bulk,
            proof,
        }))
    }

    /// Whether a filter leaves the message to a person, which is then counted.
    fn skips(&mut self, reader: &Connection, record: &Record) -> Result<bool, Refusal> {
        if !self.is_bulk {
            return Ok(false);
        }

        let settings = &self.operator.settings;
        let id = &record.message.message_id;
        match self.changed.skips(self.rule, reader, record, settings)? {
            Some(Skip::OutOfDate(_)) => self.out_of_date.push(id.to_string()),
            Some(Skip::MatchedCancellation) => self.unwanted.push(id.to_string()),
            Some(_) => {}
            None => {
                let Some(other) = self.texts.find(reader, record, settings)? else {
                    return Ok(false);
                };
                self.changed.count_skip(record, &Skip::SameText(other));
                self.repeated.push(id.to_string());
            }
        }

        self.inferred.skipped += u32::from(is_inferred(reader, record)?);
        Ok(true)
    }

    /// A filter also matches a message whose loss is only inferred. That must not fail a command, so it
    /// counts as skipped.
    fn refuse(&mut self, record: &Record, why: Remark) {
        let is_inferred = record.status == Status::Sent && record.delivery.is_none();
        if is_inferred && self.is_bulk && self.rule == Bulk::Resend {
            self.changed.count_skip(record, &why.text);
            self.inferred.skipped += 1;
        } else {
            let id = record.message.message_id.as_str();
            self.changed.refuse(id, self.reasons.note(why));
        }
    }

    /// Checks that a copy could be sent. Returns its destination if the original's is no longer in
    /// the settings.
    fn prepare(&mut self, record: &Record) -> Result<Option<String>, Remark> {
        let destination = copy_can_go(record, self.operator)?;
        self.edits.allows(record, &self.operator.settings)?;
        if record.status == Status::Sent || record.delivery.is_some() {
            // A late "delivered" may be waiting. A dry run asks too, so that it predicts the real
            // run.
            let fetched = self
                .vendors
                .fetch_reports(record.message.destination.as_str(), record);
            self.unasked += u32::from(fetched.is_err());
            fetched.map_err(unverified)?;
        }
        Ok(destination)
    }

    fn count(
        &mut self,
        record: &Record,
        rerouted_to: Option<String>,
        eligibility: &Eligibility,
    ) -> Result<(), Refusal> {
        match eligibility {
            Eligibility::Copy => self.count_copy(record, rerouted_to)?,
            Eligibility::CopyOnHold => {
                self.count_copy(record, rerouted_to)?;
                self.changed.may_repeat += 1;
            }
            Eligibility::Refused(Objection::Copied) => self.count_earlier_copy(record)?,
            Eligibility::Refused(objection) => self.refuse(record, objected(*objection)),
        }
        Ok(())
    }

    /// Repeating a resend is harmless, but must not pass for a success if its copy never went. A filter
    /// matches such a message for as long as it is kept, so that does not fail.
    fn count_earlier_copy(&mut self, record: &Record) -> Result<(), Refusal> {
        match unsent_copy(&*self.operator.read()?, record)? {
            None => self.already_copied += 1,
            Some(_) if self.is_bulk => self.unsent_copies += 1,
            Some(why) => self.refuse(record, why),
        }
        Ok(())
    }

    fn count_copy(&mut self, record: &Record, rerouted_to: Option<String>) -> Result<(), Refusal> {
        let message = &record.message;
        let destination = rerouted_to.unwrap_or_else(|| message.destination.to_string());
        self.changed.changed += 1;
        self.copied.push(record.id);
        self.note_holds_of_copy(record)?;
        *self.kinds.entry(message.kind.clone()).or_default() += 1;
        *self.destinations.entry(destination).or_default() += 1;

        let now_ms = clock::wall_ms();
        let age_from_ms = age::start_of_copy_ms(&*self.operator.read()?, record)?;
        self.oldest_ms = self.oldest_ms.max(lateness::age_ms(age_from_ms, now_ms));

        let verdict = self
            .policy
            .judge_lateness(&record.outgoing(), age_from_ms, now_ms);
        if self.is_bulk
            && let Some(Verdict::Wait { until_ms, .. }) = verdict
        {
            self.overnight.count += 1;
            self.overnight.until_ms = until_ms;
        }

        // A filter has skipped these.
        if !self.is_bulk && has_correction(record, self.operator)? {
            self.corrected.push(message.message_id.to_string());
        }
        Ok(())
    }

    fn note_holds_of_copy(&mut self, record: &Record) -> Result<(), Refusal> {
        let reader = self.operator.read()?;
        let mut reasons = Vec::new();
        if self.dry_run {
            let settings = &self.operator.settings;
            reasons = inbox::holds::of_copy(&reader, record, settings)?;
            if self.is_bulk && reasons.is_empty() {
                reasons.extend(day_passed::of_bulk_copy(&reader, record, settings)?);
            }
        } else if let Some(copy) = event_group::copy_of(&reader, record)? {
            self.changed.note_hold(&copy);
            let holds = copy.holds().only(|code| !code.implies_doubt());
            reasons.extend(holds.iter().map(|hold| hold.code.with(hold.detail)));
        }

        if !reasons.is_empty() {
            let id = record.message.message_id.to_string();
            self.held_copies.push((id, reasons));
        }
        Ok(())
    }

    fn summary(self, overtaken: u32) -> Resent {
        let Self {
            operator,
            mut changed,
            kinds,
            destinations,
            oldest_ms,
            out_of_date,
            unwanted,
            repeated,
            overnight,
            unasked,
            lost_fallbacks,
            corrected,
            held_copies,
            is_bulk,
            already_copied,
            unsent_copies,
            failed_copies,
            cancelled,
            superseded,
            handled,
            opted_out,
            inferred,
            dry_run,
            ..
        } = self;

        if is_bulk && changed.changed > 0 {
            changed.text += &format!(" Kinds: {}.", with_counts(&kinds));
        }
        if is_bulk && destinations.len() > 1 {
            changed.text += &format!(" Destinations: {}.", with_counts(&destinations));
        }
        if is_bulk && oldest_ms >= NOTABLE_AGE_MS {
            changed.text += &format!(" The oldest was due {} ago.", words::span(oldest_ms));
        }
        if overnight.count > 0 {
            let copies = words::count(overnight.count, "resent copy", "resent copies");
            let zone = &operator.settings.agent.timezone;
            let end = format::time(overnight.until_ms, clock::wall_ms(), zone);
            changed.text += &format!(
                " {copies} will wait until the quiet hours end, {}.",
                format::at(&end)
            );
        }
        if dry_run && !held_copies.is_empty() {
            let copies = words::count(held_copies.len() as u32, "copy", "copies");
            let named = held_copies.iter().map(|(id, reasons)| {
                let codes = reasons.iter().map(|one| Reason::parse(one).code.as_str());
                format!("that of {id} ({})", Vec::from_iter(codes).join(", "))
            });
            let named = words::first_few(named.collect());
            changed.text += &format!(" The agent would put {copies} on hold: {named}.");
        }
        if !corrected.is_empty() {
            changed.has_other_versions = true;
            changed.text += &format!(
                " Warning for {}: the application has corrected it, and the resent copy has the old number and text. See `onceward show`.",
                words::first_few(corrected)
            );
        }
        if !is_bulk && !repeated.is_empty() {
            changed.text += &format!(
                " Warning for {}: another message with the same number and text has gone, may have, or is queued or on hold. The customer may get it twice.",
                words::first_few(repeated.clone())
            );
        }
        changed.warn_of_overtaken(overtaken);
        let skipped = |count: u32, noun: &str| {
            let (one, many) = if dry_run {
                ("would be", "would be")
            } else {
                ("was", "were")
            };
            words::count(count, &format!("{noun} {one}"), &format!("{noun}s {many}")) + " skipped"
        };
        if handled > 0 {
            let advice = advise_naming(handled, inferred.handled, " To resend one, name it.");
            changed.text += &format!(" {}.{advice}", skipped(handled, "handled message"));
        }
        for (count, cause) in [
            (cancelled, "of a cancellation"),
            (
                unsent_copies,
                "the only resent copy was cancelled, was skipped or has expired",
            ),
            (opted_out, "of an opt-out"),
            (superseded, "a correction was released"),
        ] {
            if count > 0 {
                changed.text += &format!(" {}, because {cause}.", skipped(count, "message"));
            }
        }
        let advice = advise_naming(changed.skipped, inferred.skipped, Changed::NAME_ITS_ID);
        changed.summarize_skips_with(dry_run, advice);

        let skipped =
            changed.skipped + cancelled + superseded + handled + opted_out + unsent_copies;
        if already_copied > 0 {
            changed.text += &format!(
                " {} already resent.",
                words::count(already_copied, "message was", "messages were")
            );
        } else if changed.changed + changed.left + skipped == 0 {
            changed.text += " No rejected or undelivered message matches.";
        }
        if failed_copies > 0 {
            let copies = words::count(failed_copies, "copy has", "copies have");
            let advice = advise_naming(
                failed_copies,
                inferred.failed_copies,
                " To resend one, name its ID from `onceward queue --trouble`.",
            );
            changed.text += &format!(" {copies} failed too.{advice}");
        }
        let inferred = inferred.skipped + inferred.handled + inferred.failed_copies;
        if inferred > 0 {
            changed.text += &format!(
                " The vendor has not confirmed the loss of {inferred} of those. A script cannot resend such a message: use the page, or a terminal without --yes."
            );
        }
        if changed.may_repeat > 0 {
            let held = words::count(changed.may_repeat, "copy starts", "copies start");
            changed.text += &format!(
                " {held} on hold, because a restore may have lost the record of an earlier resend: see `onceward release --restored`."
            );
        }

        if dry_run {
            changed.say("would be resent", "would be resent");
        } else {
            changed.say("is queued again as a copy", "are queued again as copies");
        }
        Resent {
            result: changed,
            kinds,
            destinations,
            oldest_ms,
            out_of_date,
            unwanted,
            repeated,
            overnight,
            unasked,
            lost_fallbacks,
            opted_out,
            overtaken,
            held_copies: held_copies.into_iter().map(|(_, why)| why).collect(),
        }
    }
}

/// `ORDER_READY (2), PAYMENT (1)`
fn with_counts(counts: &BTreeMap<String, u32>) -> String {
    let all = counts
        .iter()
        .map(|(name, count)| format!("{name} ({count})"));
    words::first_few(all.collect())
}

#[cfg(test)]
mod tests;
