//! One run of `hold`, `release` or `cancel`: selects its messages, and words its summary.
//!
//! A filter is applied in the order in which messages move, so that one that moves is not missed:
//!
//! 1. A list's rows in `outbox.db` are stopped (`stop_batch.rs`). Other matches in SQLite outboxes
//!    are only noted.
//! 2. A hold or a cancellation fetches its matches from the shared outboxes (`fetch.rs`).
//! 3. The matches in the inbox are changed, up to the status change that the response returns as
//!    `as_of`.
//! 4. A hold or a cancellation waits briefly for the noted matches (`catch_up.rs`), and stops those
//!    that still match once they are ingested.
//!
//! A hold or a cancellation then waits for the followed tables, whose files can be locked for seconds,
//! and repeats these steps. Meanwhile, the dispatcher claims none of those tables' matches.
//!
//! A cancellation also marks the matches that it came too late for (`too_late.rs`). That searches the
//! history, so it follows step 3. Those without a known failure can be many, and come last.

use std::collections::HashSet;

use super::apply::{BATCH, Changes};
use super::cancel::{Canceller, selects_by_hold};
use super::catch_up::Stuck;
use super::change::{Action, Change, with_holds};
use super::denial::unreadable;
use super::earlier_holds::EarlierHolds;
use super::early::EarlyReminders;
use super::edit_check::EditCheck;
use super::lift::Lift;
use super::list_hold::{self, EndingHolds};
use super::outcome::Changed;
use super::replace;
use super::stop_batch::{is_batch, is_impersonal, stop_in_outbox};
use super::stops::{self, Stop};
use super::too_late::TooLate;
use super::vendor_check::VendorCheck;
use super::versions::{VersionRule, Versions};
use crate::base::text::remark::Remark;
use crate::base::{clock, kill};
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::reason::{Holds, ReasonCode};
use crate::operations::messages::queries::queue::nothing_selected;
use crate::operations::text::words;
use crate::operations::{Filter, Operator, Queue, Refusal, Request};
use crate::policy::Policy;
use crate::store::db::pool::Reader;
use crate::store::inbox::rules::holds::corrected::{self, Decided, Freed};
use crate::store::inbox::rules::skips::{Bulk, Failure};
use crate::store::inbox::{self, By, Move, Record, Turn};

/// How many matches are looked for in SQLite outboxes.
const IN_OUTBOXES_MAX: u32 = 1_000;
/// With more matches there, the search may have missed some, so the command must be repeated.
const AWAITED_MAX: usize = 500;

/// One command, from the selection of its messages to its summary.
pub(super) struct Run<'a> {
    change: &'a Change,
    operator: &'a Operator,
    by: By,
    lift: Lift,
    vendors: VendorCheck<'a>,
    edits: EditCheck,
    /// See [`Changes::last_stop`].
    last_stop: i64,
    early: EarlyReminders,
    earlier_holds: EarlierHolds,
    ending_holds: EndingHolds,
    versions: Versions,
    canceller: Canceller<'a>,
    /// What [`Run::matching`] was asked for.
    selection: Option<Filter>,
    stuck: Stuck,
    has_marked_failures: bool,
    too_late: TooLate,
    pub(super) changed: Changed,
}

impl<'a> Run<'a> {
    pub(super) fn new(change: &'a Change, operator: &'a Operator, who: &str, lift: Lift) -> Self {
        let by = By::new(who, change.action.did(), change.note.clone());
        let vendors = VendorCheck::of_action(operator, &by, change.dry_run);
        let edits = EditCheck::default();
        let rule = match lift {
            Lift::All => VersionRule::Independent,
            Lift::Operators(..) if change.all.is_none() => VersionRule::Independent,
            _ => VersionRule::Newest(lift.clone()),
        };

        let versions = Versions::new(rule);
        let mut canceller = Canceller::new(operator, by.clone(), change.dry_run);
        canceller.is_for_selection = versions.is_for_selection();

        Self {
            change,
            operator,
            by,
            lift,
            vendors,
            edits,
            last_stop: if change.stops() || change.dry_run {
                stops::NEVER
            } else {
                operator.last_known_stop()
            },
            early: EarlyReminders::default(),
            earlier_holds: EarlierHolds::default(),
            ending_holds: EndingHolds::default(),
            versions,
            canceller,
            selection: None,
            stuck: Stuck::default(),
            has_marked_failures: false,
            too_late: TooLate::default(),
            changed: Changed::default(),
        }
    }

    /// A release that cancels the other versions of each key.
    pub(super) fn replacing(change: &'a Change, operator: &'a Operator, who: &str) -> Self {
        Self {
            versions: Versions::new(VersionRule::Replace),
            ..Self::new(change, operator, who, Lift::All)
        }
    }

    /// Makes the run skip messages by the rule for bulk actions.
    pub(super) fn skip_as(&mut self, bulk: Bulk) {
        self.versions.bulk = Some(bulk);
    }

    /// Applies the action to messages by id or key.
    pub(super) fn named(&mut self, names: &[String], source: Option<&str>) -> Result<(), Refusal> {
        match self.change.action {
            Action::Cancel => self.canceller.named(names, source, &mut self.changed),
            _ => self.with_changes(|changes, _, changed| changes.named(names, source, changed)),
        }
    }

    /// Frees the originals that were held for the corrections on which the action has decided. This
    /// comes last, because the command may also name those originals.
    pub(super) fn free_originals(&mut self) -> Result<(), Refusal> {
        let mut decided = Decided {
            named: Vec::new(),
            cancelled: self.canceller.corrections.drain().collect(),
        };
        if self.change.all.is_none() && matches!(self.lift, Lift::All | Lift::Operators(..)) {
            decided.named = self.versions.released_corrections.take();
            decided.named.extend(&decided.cancelled);
        }
        if decided.named.is_empty() && decided.cancelled.is_empty() {
            return Ok(());
        }

        let mut freed = corrected::freed_by(&*self.operator.snapshot()?, &decided)?;
        if !self.change.dry_run && !freed.is_empty() {
            freed.clear();
            for part in decided.in_parts(BATCH) {
                let by = self.by.clone();
                let write = move |turn: &Turn<'_>| turn.free_corrected(&part, &by);
                freed.extend(self.operator.write(write)?);
            }
        }

        freed.retain(|one| one.has_no_other_hold() && !self.canceller.has_reached(one.record.id));
        self.changed.freed_originals = freed.len() as u32;

        let verb = if self.change.dry_run { "would" } else { "will" };
        let originals = match &freed[..] {
            [] => return Ok(()),
            [one] if one.record.is_conflict() => {
                format!("The earlier correction, {},", one.record.message.message_id)
            }
            [one] => format!("The original, {},", one.record.message.message_id),
            many => format!("{} originals", many.len()),
        };
        let how = if freed.iter().any(Freed::was_for_number) {
            "to the uncorrected number"
        } else {
            "with the uncorrected text"
        };
        self.changed.text += &format!(" {originals} {verb} then leave the hold, and go {how}.");
        Ok(())
    }

    /// Says which filter has selected the messages.
    pub(super) fn select(&mut self, filter: &Filter) {
        self.canceller.spares_corrected = selects_by_hold(filter);
    }

    /// Applies the action to all matching messages, in the inbox and in outboxes.
    pub(super) fn matching(&mut self, filter: &Filter) -> Result<(), Refusal> {
        let (operator, change) = (self.operator, self.change);
        self.select(filter);
        self.ending_holds = EndingHolds::find(operator, change.action, &self.lift, filter)?;
        self.change_waiting(filter)?;
        if has_found_nothing(&self.changed) {
            list_hold::require_list(operator, filter)?;
        }

        // A dry run precedes the command itself, so it must not read every open report.
        let failure = if self.change.dry_run {
            Failure::Known
        } else {
            Failure::Possible
        };
        self.too_late = self.mark_too_late(filter, failure)?;
        self.changed.text += &self.too_late.in_words(self.change.dry_run);

        let stops = operator.stops_since(self.last_stop);
        let ending = std::mem::take(&mut self.ending_holds).without(&stops);
        ending.end(operator, change, &self.by, &mut self.changed)?;
        if change.action == Action::Cancel {
            self.canceller.end_reliance(filter, &mut self.changed)?;
        }
        Ok(())
    }

    fn mark_too_late(&self, filter: &Filter, failure: Failure) -> Result<TooLate, Refusal> {
        // A state or an age clears a backlog, after which an operator may well resend what has
        // failed. A list's cancellation has already prevented every resend.
        let clears_backlog = !filter.states.is_empty() || filter.meant_before_ms.is_some();
        if self.change.action != Action::Cancel || clears_backlog || is_batch(filter) {
            return Ok(TooLate::default());
        }
        self.canceller.mark_too_late(filter, failure)
    }

    /// The passes over the matches that have not ended.
    fn change_waiting(&mut self, filter: &Filter) -> Result<(), Refusal> {
        let change = self.change;
        let operator = self.operator;
        self.selection = Some(filter.clone());
        self.canceller.is_impersonal = is_impersonal(filter);

        let narrower = Filter {
            states: wanted(filter, self.states()),
            ..filter.clone()
        };

        operator.check_confirmation_of_all(&narrower)?;
        if self.awaits_ingest() {
            operator.announce(Stop::matching(filter));
        }

        if change.action == Action::Hold && !wanted(filter, &[Status::Held]).is_empty() {
            match list_hold::list_to_hold(operator, change, filter)? {
                // A list's hold outlasts the earlier ones, so nobody needs a warning of them.
                Some(list) => list_hold::keep_own_holds(operator, change, list)?,
                None => {
                    let note = change.note.as_deref();
                    self.earlier_holds = EarlierHolds::among(operator, filter, note)?;
                }
            }
        }

        if !self.awaits_ingest() {
            return self.pass(filter, &narrower);
        }

        // A filter that takes no queued message must not block one.
        let followed = if narrower.states.contains(&Status::Pending) {
            operator.followed_names(filter.source.as_deref())?
        } else {
            Vec::new()
        };
        let region = operator.settings.agent.region;
        let gate = &operator.running()?.requests;
        let _stop = gate.begin_stop(followed.clone(), narrower.clone(), region);
        let begun = clock::mono();

        self.pass(filter, &narrower)?;
        let _ = kill::point("stop-before-wait");
        if operator.await_followed_tables(filter.source.as_deref())? {
            // The second pass finds again whatever still deserves a warning.
            self.changed.text.clear();
            self.changed.in_outboxes = 0;
            self.pass(filter, &narrower)?;
        }

        for name in &followed {
            if !operator.has_read_since(name, begun)? {
                self.changed.text += &format!(
                    " The table of {name} could not be read in time, so its new rows are not stopped. Run this again."
                );
                // At least one may be left. But a list has no row in such a table.
                self.changed.in_outboxes += u32::from(!is_batch(filter));
            }
        }
        self.drop_outdated_refusals()
    }

    fn awaits_ingest(&self) -> bool {
        self.change.stops() && !self.change.dry_run
    }

    /// Steps 1 to 4. `narrower` is `filter` with only the states that the action changes.
    fn pass(&mut self, filter: &Filter, narrower: &Filter) -> Result<(), Refusal> {
        let operator = self.operator;

        // Outboxes first, so that a message ingested meanwhile is found in the inbox.
        let mut in_outboxes = Vec::new();
        match stop_in_outbox(operator, self.change, narrower, &self.by)? {
            Some(stopped) => self.changed.changed += stopped,
            None => in_outboxes = self.find_in_outboxes(narrower)?,
        }

        self.change_matches(filter, narrower.clone())?;
        // Only now, so that the waiting messages get the operator's hold, and raise no alert.
        list_hold::begin(operator, self.change, filter, &self.by, &mut self.changed)?;

        // A bulk resend during the waits that follow must skip these already.
        if self.awaits_ingest() && !std::mem::replace(&mut self.has_marked_failures, true) {
            self.mark_too_late(filter, Failure::Known)?;
        }

        if self.awaits_ingest() && in_outboxes.len() <= AWAITED_MAX {
            let mut affected = narrower.clone();
            affected.states.extend(self.further_states(filter));

            let mut stuck = std::mem::take(&mut self.stuck);
            in_outboxes = operator.await_outboxes(in_outboxes, None, &mut stuck, |ids| {
                self.stop_matches(&affected, ids)
            })?;
            self.stuck = stuck;
        }
        if !in_outboxes.is_empty() {
            let count = in_outboxes.len() as u32;
            let more = words::count(count, "message was", "messages were");
            let warning = format!(
                " At least {more} still in an outbox and unchanged. Run this again in a moment, or delete the rows from the outbox."
            );
            self.changed.in_outboxes += count;
            self.changed.text.insert_str(0, &warning);
        }
        Ok(())
    }

    /// The ids of the matches in SQLite outboxes that are not ingested yet. A hold or a cancellation
    /// also reports the outboxes that it could not search.
    fn find_in_outboxes(&mut self, filter: &Filter) -> Result<Vec<String>, Refusal> {
        let operator = self.operator;
        if !filter.states.contains(&Status::Pending) {
            return Ok(Vec::new());
        }

        let request = Queue {
            filter: Filter {
                states: vec![Status::Pending],
                ..filter.clone()
            },
            after: None,
            limit: IN_OUTBOXES_MAX,
        };
        let page = request.answer(operator, &self.by.who)?;

        if self.awaits_ingest() && !is_batch(filter) {
            for name in page.unread.iter().filter(|name| !operator.is_shared(name)) {
                self.changed.text += &format!(
                    " New rows in {} are not stopped, because it could not be read. Run this again when it is readable.",
                    words::outbox(name)
                );
                self.changed.in_outboxes += 1; // at least
            }
        }

        let in_files = page
            .messages
            .iter()
            .filter(|one| one.in_outbox && !operator.is_shared(&one.source));
        Ok(in_files.map(|one| one.message_id.clone()).collect())
    }

    /// Holds or cancels those of these newly ingested messages that match.
    fn stop_matches(&mut self, filter: &Filter, ids: &[String]) -> Result<(), Refusal> {
        let reader = self.operator.read()?;
        let mut rows = Vec::new();
        for id in ids {
            rows.extend(inbox::named(&reader, id, None)?);
        }
        let rows = filter.among(self.operator.settings.agent.region, &reader, &rows)?;
        let mut records = inbox::records(&reader, &rows)?;
        drop(reader);

        if self.change.action == Action::Cancel {
            return self.canceller.matches(records, &mut self.changed);
        }

        // The filter has already reached one that was ingested early enough.
        records.retain(|record| !record.holds().has(ReasonCode::Hold));
        let unheld = records
            .iter()
            .map(|record| record.message.message_id.to_string());
        self.named(&Vec::from_iter(unheld), None)
    }

    /// A hold can miss a message whose state is changing, and reach it again in a later step. Only
    /// its last result counts. [`Canceller`] counts each message once by itself.
    fn drop_outdated_refusals(&mut self) -> Result<(), Refusal> {
        if self.change.action != Action::Hold {
            return Ok(());
        }

        let reader = self.operator.read()?;
        let mut seen = HashSet::new();
        for refused in std::mem::take(&mut self.changed.refused).into_iter().rev() {
            let rows = inbox::named(&reader, &refused.message, None)?;
            let record = inbox::records(&reader, &rows)?.pop();
            let is_held = record.is_some_and(|record| {
                record.status == Status::Held && record.holds().has(ReasonCode::Hold)
            });

            if is_held || !seen.insert(refused.message.clone()) {
                self.changed.left -= 1;
            } else {
                self.changed.refused.insert(0, refused);
            }
        }
        Ok(())
    }

    /// Applies the action to the matches in shared outboxes and in the inbox.
    fn change_matches(&mut self, filter: &Filter, mut narrower: Filter) -> Result<(), Refusal> {
        let change = self.change;
        let operator = self.operator;
        let lift = self.lift.clone();

        if change.stops() && narrower.states.contains(&Status::Pending) {
            let fetched = operator.fetch_all(&narrower, change.dry_run, &mut self.changed);
            if change.dry_run {
                self.changed.changed += fetched.len() as u32;
            } else {
                self.named(&fetched, None)?;
            }
        }

        if filter.as_of.is_none() {
            narrower.as_of = Some(inbox::last_change(&*operator.read()?)?);
        }
        self.changed.as_of = narrower.as_of;

        if change.action == Action::Cancel && filter.states().is_none() {
            self.canceller.removed_rows(&narrower)?;
        }

        narrower.states.extend(self.further_states(filter));
        if narrower.states.is_empty() {
            return Ok(());
        }

        match change.action {
            Action::Cancel => {
                self.canceller.all(&narrower, &mut self.changed)?;
                if filter.states().is_none() && is_batch(filter) {
                    self.canceller
                        .prevent_resends(&narrower, &mut self.changed)?;
                }
                Ok(())
            }
            action => self.with_changes(|changes, ending_holds, changed| {
                let is_meant = |record: &Record| {
                    ending_holds.reach(record, &lift);
                    match action {
                        Action::Hold => !record.holds().has(ReasonCode::Hold),
                        _ => lift.applies_to(record),
                    }
                };
                changes.all_where(&narrower, is_meant, changed)
            }),
        }
    }

    /// Further states that the action affects, although it does not change the status.
    fn further_states(&self, filter: &Filter) -> Vec<Status> {
        match self.change.action {
            Action::Hold => wanted(filter, &[Status::Held]),
            Action::Cancel if filter.states().is_none() => vec![Status::Sending, Status::Error],
            _ => Vec::new(),
        }
    }

    /// The states of the messages that a filter can select.
    fn states(&self) -> &'static [Status] {
        match self.lift {
            Lift::Operators(..) | Lift::Only(_) => &[Status::Held],
            _ => self.change.action.states(),
        }
    }

    /// Calls `work` with the [`Changes`] that plan this hold or release.
    fn with_changes(
        &mut self,
        work: impl FnOnce(&Changes<'_>, &EndingHolds, &mut Changed) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let Self {
            change,
            operator,
            by,
            lift,
            vendors,
            edits,
            last_stop,
            selection,
            early,
            ending_holds,
            versions,
            changed,
            ..
        } = self;

        let policy = Policy::new(&operator.settings);
        let plan = |inbox: &Reader<'_>, record: &Record| -> Result<Move, Remark> {
            let is_replacement = matches!(versions.rule, VersionRule::Replace);
            let planned = match change.action {
                Action::Hold => change.plan_hold(record)?,
                // It was released before, so only the other versions are left to end.
                Action::Release if is_replacement && record.status == Status::Pending => {
                    with_holds(record, &Holds::default())
                }
                _ => change.plan_release(inbox, record, lift, &policy, vendors, edits)?,
            };
            if is_replacement {
                inbox.renew().map_err(unreadable)?;
                replace::check(record, operator, vendors)?;
            }
            if record.has_incomplete_history() && vendors.is_inconclusive(record) {
                versions.unverified.borrow_mut().insert(record.id);
            }
            if planned.at_once {
                early.note(record, operator);
            }
            Ok(planned)
        };

        let changes = Changes {
            operator,
            by: by.clone(),
            dry_run: change.dry_run,
            last_stop: *last_stop,
            holds_list: selection.as_ref().and_then(list_hold::whole_list).is_some(),
            versions,
            plan: &plan,
        };
        work(&changes, ending_holds, changed)
    }

    /// Completes the response with its summary.
    pub(super) fn finish(mut self) -> Changed {
        let states = self.states();
        self.canceller.finish(&mut self.changed);
        self.earlier_holds.refuse(&mut self.changed);

        match &self.selection {
            Some(filter) if has_found_nothing(&self.changed) => {
                let text = match &self.lift {
                    Lift::Operators(hold, _) => {
                        format!("No matching message has {}.", hold.describe())
                    }
                    Lift::Only(code) => {
                        format!("No matching message has the hold {}.", code.as_str())
                    }
                    _ if self.change.action == Action::Hold && self.changed.lists > 0 => {
                        "The list has no queued message.".into()
                    }
                    _ if !self.too_late.is_empty() => "No waiting message matches.".into(),
                    _ => nothing_selected(filter, states),
                };
                self.changed.text.insert_str(0, &text);
            }
            _ => self
                .change
                .summarize(&mut self.changed, &self.operator.settings),
        }

        if self.change.action == Action::Hold && self.changed.lists > 0 {
            self.changed.text += " Until the list is released or cancelled, its new and changed rows are held too, and bulk resends skip it.";
        }
        self.changed.summarize_kept();
        self.early.summarize(&mut self.changed);
        self.earlier_holds.summarize(&mut self.changed);
        self.versions
            .summarize(&mut self.changed, self.change.dry_run);
        self.changed
    }
}

fn has_found_nothing(found: &Changed) -> bool {
    found.changed + found.left + found.in_outboxes + found.still_held == 0
}

/// Those of `states` that the filter allows.
fn wanted(filter: &Filter, states: &[Status]) -> Vec<Status> {
    let is_allowed = |status: &Status| filter.states().is_none_or(|all| all.contains(status));
    states.iter().copied().filter(is_allowed).collect()
}

impl Change {
    fn summarize(&self, changed: &mut Changed, settings: &Settings) {
        let staying = changed.departures.outside_hours + changed.departures.opted_out;
        let action = match self.action {
            Action::ReleaseNow if staying > 0 => Action::Release,
            action => action,
        };
        let (one, many) = match (action, self.dry_run) {
            (Action::Hold, false) => ("is on hold", "are on hold"),
            (Action::Release, false) => ("is released", "are released"),
            (Action::ReleaseNow, false) => {
                ("is released to be sent now", "are released to be sent now")
            }
            (Action::Cancel, false) => ("is cancelled", "are cancelled"),
            (Action::Hold, true) => ("would be put on hold", "would be put on hold"),
            (Action::Release, true) => ("would be released", "would be released"),
            (Action::ReleaseNow, true) => ("would be sent now", "would be sent now"),
            (Action::Cancel, true) => ("would be cancelled", "would be cancelled"),
        };
        changed.say(self.dry_run, one, many);

        changed.text += &changed.departures.in_words(settings);
        if changed.oldest_days > 0 {
            changed.text += &format!(
                " The oldest was due {} ago.",
                words::count(changed.oldest_days, "day", "days")
            );
        }
        if self.dry_run && changed.may_repeat > 0 {
            changed.text += &format!(
                " {} of them may have been sent already, so customers may receive duplicates. That number does not yet reflect the vendor's records.",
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
}
