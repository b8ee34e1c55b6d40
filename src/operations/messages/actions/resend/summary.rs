//! What `resend` has done with each message, and the response that sums that up.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::Resend;
use crate::base::clock;
use crate::base::text::format;
use crate::config::Settings;
use crate::operations::messages::actions::outcome::{Changed, NAME_ITS_ID, Outcome, skipped};
use crate::operations::text::words;
use crate::store::inbox::rules::resend::NewCopy;
use crate::store::inbox::rules::skips::Skip;

/// A summary gives the age of the oldest message from this age on.
const NOTABLE_AGE_MS: i64 = 60_000;

pub(super) enum Resending {
    /// With the copy's destination, if the original's is no longer in the settings.
    Queued(NewCopy, Option<String>),
    Skipped(Skip),
    Needless(Needless),
    Left(Outcome),
}

/// Why a message gets no copy, and is only counted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Needless {
    Resent,
    /// Its only copy has ended unsent.
    UnsentCopy,
    /// It is a copy that has failed too.
    FailedCopy,
    /// The same, but nobody needs to act on it.
    ClosedCopy,
    Cancelled,
    Superseded,
    Handled,
    OptedOut,
}

/// The answer to [`Resend`].
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Resent {
    #[serde(flatten)]
    pub(crate) result: Changed,
    /// The number of copies of each kind.
    pub(crate) kinds: BTreeMap<String, u32>,
    /// The number of copies for each destination.
    pub(crate) destinations: BTreeMap<String, u32>,
    /// How many of the copies need [`Resend::lost_fallbacks_max`].
    pub(crate) lost_fallbacks: u32,
    /// How long ago the oldest message that is copied was due.
    pub(crate) oldest_ms: i64,
    /// How many copies wait for the quiet hours to end, and when that is.
    pub(crate) overnight: u32,
    pub(crate) morning_ms: i64,
    /// How many messages were refused because the vendor could not be asked.
    pub(crate) unasked: u32,
    /// The ids of the skipped messages that would have expired by now.
    pub(crate) out_of_date: Vec<String>,
    /// The ids of the skipped messages that a bulk cancellation has matched.
    pub(crate) unwanted: Vec<String>,
    /// The id of each message whose number and text another one has, and that one's. A filter skips them.
    pub(crate) repeated: Vec<(String, String)>,
    /// The ids of the named messages that are copied although they have a correction.
    pub(crate) corrected: Vec<String>,
    /// The ids of the named messages that are copied although their list is on hold.
    pub(crate) of_held_lists: Vec<String>,
    needless: BTreeMap<Needless, u32>,
    /// How many of the needless messages, and under `None` of the skipped ones, have a loss that is only
    /// inferred. In a script, their ids are refused too.
    #[serde(skip)]
    inferred: BTreeMap<Option<Needless>, u32>,
}

/// The result of another action, which makes no copy.
impl From<Changed> for Resent {
    fn from(result: Changed) -> Self {
        Self {
            result,
            ..Self::default()
        }
    }
}

impl Resent {
    pub(super) fn count(&mut self, id: &str, outcome: Resending, is_inferred: bool) {
        let mut cause = None;
        match outcome {
            Resending::Queued(copy, _) => {
                self.result.may_repeat += u32::from(copy.may_repeat);
                self.result.count(id, Outcome::Changed);
            }
            Resending::Skipped(skip) => {
                match &skip {
                    Skip::OutOfDate(_) => self.out_of_date.push(id.to_owned()),
                    Skip::MatchedCancellation => self.unwanted.push(id.to_owned()),
                    Skip::SameText(other) => self.repeated.push((id.to_owned(), other.to_string())),
                    _ => {}
                }
                self.result.count(id, Outcome::Skipped(skip.to_string()));
            }
            Resending::Needless(why) => {
                *self.needless.entry(why).or_default() += 1;
                cause = Some(why);
            }
            Resending::Left(outcome) => self.result.count(id, outcome),
        }
        *self.inferred.entry(cause).or_default() += u32::from(is_inferred);
    }

    /// How many matches were skipped because their customers have opted out.
    pub(crate) fn opted_out(&self) -> u32 {
        self.needless(Needless::OptedOut)
    }

    fn needless(&self, why: Needless) -> u32 {
        self.needless.get(&why).copied().unwrap_or(0)
    }

    /// Completes the response with its summary.
    pub(super) fn summarize(
        mut self,
        request: &Resend,
        overtaken: u32,
        settings: &Settings,
    ) -> Self {
        self.result.text = if request.all.is_some() {
            self.describe_copies(settings)
        } else {
            self.warnings()
        };
        self.result.has_other_versions = !self.corrected.is_empty();
        self.result.warn_of_overtaken(overtaken);
        self.describe_the_rest(request.dry_run);

        let result = &mut self.result;
        if result.may_repeat > 0 {
            let held = words::count(result.may_repeat, "copy starts", "copies start");
            result.text += &format!(
                " {held} on hold, because a restore may have lost the record of an earlier resend: see `onceward release --restored`."
            );
        }
        if request.dry_run {
            result.say(true, "would be resent", "would be resent");
        } else {
            result.say(
                false,
                "is queued again as a copy",
                "are queued again as copies",
            );
        }
        self
    }

    fn describe_copies(&self, settings: &Settings) -> String {
        let mut text = String::new();
        if !self.kinds.is_empty() {
            text += &format!(" Kinds: {}.", with_counts(&self.kinds));
        }
        if self.destinations.len() > 1 {
            text += &format!(" Destinations: {}.", with_counts(&self.destinations));
        }
        if self.oldest_ms >= NOTABLE_AGE_MS {
            text += &format!(" The oldest was due {} ago.", words::span(self.oldest_ms));
        }
        if self.overnight > 0 {
            let copies = words::count(self.overnight, "resent copy", "resent copies");
            let end = format::time(self.morning_ms, clock::wall_ms(), &settings.agent.timezone);
            text += &format!(
                " {copies} will wait until the quiet hours end, {}.",
                format::at(&end)
            );
        }
        text
    }

    /// The warnings about named messages that a filter would have skipped.
    fn warnings(&self) -> String {
        let repeated = Vec::from_iter(self.repeated.iter().map(|(id, _)| id.clone()));

        let mut text = String::new();
        for (ids, warning) in [
            (
                &self.corrected,
                "the application has corrected it, and the resent copy has the old number and text. See `onceward show`.",
            ),
            (
                &repeated,
                "another message with the same number and text has gone, may have, or is queued or on hold. The customer may get it twice.",
            ),
            (
                &self.of_held_lists,
                "its list is on hold, but the resent copy goes regardless.",
            ),
        ] {
            if !ids.is_empty() {
                text += &format!(" Warning for {}: {warning}", words::first_few(ids.clone()));
            }
        }
        text
    }

    /// Appends why the other messages got no copy.
    fn describe_the_rest(&mut self, dry_run: bool) {
        let inferred = |cause| self.inferred.get(&cause).copied().unwrap_or(0);
        // The advice to name a message is of no use if every loss is only inferred.
        let advice = |count: u32, cause, advice| if count > inferred(cause) { advice } else { "" };

        let mut text = String::new();
        let mut unmatched = self.result.changed + self.result.left + self.result.skipped == 0;
        for (why, cause) in [
            (Needless::Handled, ""),
            (Needless::Cancelled, "of a cancellation"),
            (
                Needless::UnsentCopy,
                "the only resent copy was cancelled, was skipped or has expired",
            ),
            (Needless::OptedOut, "of an opt-out"),
            (Needless::Superseded, "a correction was released"),
        ] {
            let count = self.needless(why);
            unmatched &= count == 0;
            if count > 0 && why == Needless::Handled {
                let advice = advice(count, Some(why), " To resend one, name it.");
                text += &format!(" {}.{advice}", skipped(count, "handled message", dry_run));
            } else if count > 0 {
                text += &format!(" {}, because {cause}.", skipped(count, "message", dry_run));
            }
        }
        let advice_on_skips = advice(self.result.skipped, None, NAME_ITS_ID);

        let mut end = match self.needless(Needless::Resent) {
            0 if unmatched => " No rejected or undelivered message matches.".to_owned(),
            0 => String::new(),
            count => format!(
                " {} already resent.",
                words::count(count, "message was", "messages were")
            ),
        };
        if let count @ 1.. = self.needless(Needless::FailedCopy) {
            let advice = advice(
                count,
                Some(Needless::FailedCopy),
                " To resend one, name its ID from `onceward queue --trouble`.",
            );
            end += &format!(
                " {} failed too.{advice}",
                words::count(count, "copy has", "copies have")
            );
        }
        let unconfirmed = inferred(None)
            + inferred(Some(Needless::Handled))
            + inferred(Some(Needless::FailedCopy));
        if unconfirmed > 0 {
            end += &format!(
                " The vendor has not confirmed the loss of {unconfirmed} of those. A script cannot resend such a message: use the page, or a terminal without --yes."
            );
        }

        self.result.text += &text;
        self.result.summarize_skips(dry_run, advice_on_skips);
        self.result.text += &end;
    }
}

/// `ORDER_READY (2), PAYMENT (1)`
fn with_counts(counts: &BTreeMap<String, u32>) -> String {
    let all = counts
        .iter()
        .map(|(name, count)| format!("{name} ({count})"));
    words::first_few(all.collect())
}
