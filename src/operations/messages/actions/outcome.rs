//! What an action has done with each message, and the response that sums that up.
//!
//! An action gives each message one [`Outcome`], in a dry run too. The counts, the summary and the
//! page's question all derive from those, so no message is counted twice.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::correction::Caution;
use super::denial::retries_stopped;
use super::departures::Departures;
use super::lift::LiftedHold;
use super::wrong_text::WrongText;
use crate::base::text::remark::Remark;
use crate::model::reason::Reason;
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};
use crate::store::inbox::Record;

/// How many unchanged messages a response lists.
pub(super) const REFUSED_MAX: usize = 100;
pub(super) const NAME_ITS_ID: &str = " To send one anyway, name its ID.";

pub(super) enum Outcome {
    Changed,
    /// It has lost a hold, and has another. These are the holds that it has newly got.
    StillHeld(Vec<String>),
    /// It was in doubt, and became ERROR instead.
    RetriesStopped,
    /// It stays on hold for the sake of another version.
    PassedOver,
    /// See `stops.rs`.
    Stopped,
    /// A bulk action leaves it to a person, for this reason.
    Skipped(String),
    /// It was cancelled after a filter had selected it. That is no failure: a moment later, the filter
    /// would not have.
    LeftSelection,
    Refused(Remark),
    /// The inbox has no single message with this name.
    NotFound(Refusal),
}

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
    pub retries_stopped: u32,
    /// The first 100 unchanged messages, with reasons.
    pub refused: Vec<Unchanged>,
    /// Number of released messages that may have been sent before a restore or by another copy:
    /// these customers may get them twice.
    pub may_repeat: u32,
    /// How many of those have a vendor that cannot be asked whether it has them.
    pub unverified: u32,
    /// For how many whole days the oldest released message has been due.
    pub oldest_days: u32,
    /// Number of messages that lost one hold and still have another. They are not counted in
    /// `changed`.
    pub still_held: u32,
    /// The messages that the agent holds instead of queueing them, each with those holds. `text` names
    /// them.
    #[serde(skip)]
    pub(crate) newly_held: Vec<(String, Vec<String>)>,
    /// How many of `left` somebody has held or cancelled since the action began.
    pub stopped: u32,
    /// How many messages go again after a later one with their `ordering_key`.
    pub overtaken: u32,
    /// The lists that have left rows to the cancelled messages. `text` names them.
    #[serde(skip)]
    pub(crate) relying: BTreeSet<String>,
    /// Number of other versions that a replacement has cancelled, or would in a dry run.
    pub replaced: u32,
    /// Whether a released message has another version that waits, or may have been sent. `text`
    /// names those.
    pub has_other_versions: bool,
    /// Those versions, for the last of the first few such messages.
    #[serde(skip)]
    pub(crate) other_versions: Vec<Record>,
    /// How many of `left` stay on hold because another version of their key goes, or may have
    /// arrived.
    pub passed_over: u32,
    /// Number of matches that a bulk action has left to a person, such as those with a newer
    /// version. They are not counted in `left`.
    pub skipped: u32,
    /// The first 100 skipped messages, with reasons.
    pub skipped_messages: Vec<Unchanged>,
    /// Number of messages that a bulk action sends although their original was cancelled.
    pub cancelled_originals: u32,
    /// For a bulk release: the holds that it lifts, by their 20 most frequent causes.
    pub lifted: Vec<LiftedHold>,
    /// For a bulk cancellation: the same for the holds of its messages. `text` names them.
    #[serde(skip)]
    pub cancelled_holds: Vec<LiftedHold>,
    /// For a bulk release: how many messages keep each of these holds. `text` names them.
    #[serde(skip)]
    pub(crate) kept: BTreeMap<WrongText, u32>,
    /// For a replacement: the reasons to confirm it. `text` explains them.
    pub cautions: Vec<Caution>,
    /// Number of originals that a decision on their correction has freed, or would in a dry run.
    /// They go to their own number.
    pub freed_originals: u32,
    /// Whether a reminder goes before its planned time. `text` warns of that.
    pub has_early_reminders: bool,
    /// Whether rows of a list were released. `text` says that they are not rendered again.
    #[serde(skip)]
    pub has_list_rows: bool,
    /// When and where the queued messages go. `text` says what is unusual about that.
    #[serde(skip)]
    pub(crate) departures: Departures,
    /// Number of whole lists that were put on hold, or whose hold has ended.
    pub lists: u32,
    /// Number of further matches that are unchanged because they are not ingested yet. At most
    /// 1,000.
    pub in_outboxes: u32,
    /// For a filter: the last status change before the count. Pass it in the filter to select the
    /// same messages, and no later ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub as_of: Option<i64>,
}

/// A message that was not changed.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Unchanged {
    /// The id or key, as given.
    pub message: String,
    /// The message does not exist.
    pub unknown: bool,
    /// Why it was not changed, and what to do instead.
    pub why: String,
    /// `why` for the page, unless the message was not found in the inbox.
    #[serde(skip)]
    pub(super) remark: Option<Remark>,
}

impl Changed {
    /// Counts the outcome of the message with this id or key.
    pub(super) fn count(&mut self, name: &str, outcome: Outcome) {
        let unchanged = |why: String| Unchanged {
            message: name.to_owned(),
            unknown: false,
            why,
            remark: None,
        };

        match outcome {
            Outcome::Changed => self.changed += 1,
            Outcome::StillHeld(new) => {
                self.still_held += 1;
                self.note_holds(name, new);
            }
            Outcome::RetriesStopped => {
                self.retries_stopped += 1;
                self.count(name, Outcome::Refused(retries_stopped()));
            }
            Outcome::PassedOver => {
                self.left += 1;
                self.passed_over += 1;
            }
            Outcome::Stopped => {
                self.left += 1;
                self.stopped += 1;
            }
            Outcome::Skipped(why) => {
                self.skipped += 1;
                list(&mut self.skipped_messages, unchanged(why));
            }
            Outcome::LeftSelection => {}
            Outcome::Refused(remark) => self.leave(Unchanged {
                remark: Some(remark.clone()),
                ..unchanged(remark.text)
            }),
            Outcome::NotFound(Refusal { kind, text, .. }) => self.leave(Unchanged {
                unknown: kind == Kind::NotFound,
                ..unchanged(text)
            }),
        }
    }

    fn leave(&mut self, refused: Unchanged) {
        self.left += 1;
        list(&mut self.refused, refused);
    }

    /// Counts a refusal that the page never meets, and so has no Korean text.
    pub(super) fn refuse(&mut self, name: &str, text: String) {
        let remark = Remark::new("REFUSED", text.clone(), text);
        self.count(name, Outcome::Refused(remark));
    }

    /// Makes the summary name the holds of a message that was expected to go. A restore's hold has its
    /// own sentence.
    pub(super) fn note_holds(&mut self, name: &str, mut holds: Vec<String>) {
        holds.retain(|hold| !Reason::parse(hold).code.implies_doubt());
        if !holds.is_empty() {
            self.newly_held.push((name.to_owned(), holds));
        }
    }

    /// Warns of messages that go again after a later one with their ordering key.
    pub(super) fn warn_of_overtaken(&mut self, count: u32) {
        self.overtaken = count;
        if count > 0 {
            self.text += &format!(" {}", self.overtaken_warning());
        }
    }

    pub(crate) fn overtaken_warning(&self) -> String {
        format!(
            "Warning: for {}, a later one with the same ordering_key has gone, or goes first. The older content can overwrite the newer.",
            words::count(self.overtaken, "message", "messages")
        )
    }

    /// Appends what the rule for skips has found to the summary, with this advice on the skipped
    /// messages.
    pub(super) fn summarize_skips(&mut self, dry_run: bool, advice: &str) {
        if self.cancelled_originals > 0 {
            let many = words::count(self.cancelled_originals, "message has", "messages have");
            self.text += &format!(" Warning: {many} an original that was cancelled.");
        }
        if self.skipped > 0 {
            self.text += &format!(" {}.{advice}", skipped(self.skipped, "message", dry_run));
        }
    }

    /// Counts the holds of a message that a bulk release keeps, unless it is for that very hold.
    pub(super) fn count_kept(&mut self, record: &Record) {
        for hold in WrongText::among(&record.holds()) {
            *self.kept.entry(hold).or_default() += 1;
        }
    }

    pub(super) fn summarize_kept(&mut self) {
        for (hold, count) in &self.kept {
            let code = hold.code().as_str();
            self.text += &format!(
                " {} the hold {code}, because {}. To release those too, run `onceward release --held-for {code}` with the same filters.",
                words::count(*count, "message keeps", "messages keep"),
                hold.risk().text
            );
        }
    }

    /// Prepends the summary to `text`. `one` and `many` are predicates such as `is held` and
    /// `are held`.
    pub(super) fn say(&mut self, dry_run: bool, one: &str, many: &str) {
        let changed = words::count(
            self.changed,
            &format!("message {one}"),
            &format!("messages {many}"),
        );
        let mut said = match self.left - self.retries_stopped {
            _ if self.changed + self.retries_stopped + self.still_held == 0 => {
                "No status was changed.".into()
            }
            0 => format!("{changed}."),
            left => format!(
                "{changed}. {} not changed.",
                words::count(left, "was", "were")
            ),
        };

        if self.retries_stopped > 0 {
            said += &format!(" {} became ERROR instead.", self.retries_stopped);
        }
        if self.stopped > 0 {
            let stopped = words::count(self.stopped, "message", "messages");
            said += &format!(
                " Somebody has held or cancelled {stopped} since this command began, so it has left those alone."
            );
        }
        if !self.newly_held.is_empty() {
            let count = words::count(self.newly_held.len() as u32, "message", "messages");
            let named = self.newly_held.iter().map(|(name, holds)| {
                let codes = holds.iter().map(|hold| Reason::parse(hold).code.as_str());
                format!("{name} ({})", Vec::from_iter(codes).join(", "))
            });
            let verb = if dry_run { "would put" } else { "has put" };
            said += &format!(
                " The agent {verb} {count} on hold: {}.",
                words::first_few(named.collect())
            );
        }

        self.text.insert_str(0, &said);
        if self.has_list_rows {
            self.text += " Messages from a list keep their previewed text, even if the template has changed.";
        }
    }
}

fn list(listed: &mut Vec<Unchanged>, one: Unchanged) {
    if listed.len() < REFUSED_MAX {
        listed.push(one);
    }
}

/// `2 handled messages were skipped`
pub(super) fn skipped(count: u32, noun: &str, dry_run: bool) -> String {
    let (one, many) = if dry_run {
        ("would be", "would be")
    } else {
        ("was", "were")
    };
    words::count(count, &format!("{noun} {one}"), &format!("{noun}s {many}")) + " skipped"
}
