//! Sorts the lines of a job into new, known and invalid ones, and queues nothing. Most lines are
//! known, so a key is looked up first.
//!
//! | The line has | Result |
//! |---|---|
//! | A new key | It is queued. If it is invalid, it is unused input until it is corrected or disappears. |
//! | A known key and the same content | A duplicate, even if its send time differs. |
//! | A content that its key has had before the job's last one | A return: see `src/store/inbox/rules/printed.rs`. |
//! | A known key, and is invalid or past its deadline | A duplicate. |
//! | A key whose text was wiped or erased | A duplicate. |
//! | A known key and other content | It is HELD, unless its route keeps the first text. |
//! | A new key that the run cancels | It is stored as CANCELLED. If it is invalid, it counts as a duplicate, because nobody wants it. |
//! | Other content for a key that the run cancels | It is unused input, whatever its route. |
//! | An invalid action | It is unused input, even if its key is known. |

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use rusqlite::Connection;
use serde::de::IgnoredAny;

use super::cancellations::Cancellations;
use super::output::for_each_line;
use super::run::{Findings, Run, digest_of};
use crate::base::clock;
use crate::base::text::lines::{Line, LineError};
use crate::config::Settings;
use crate::ingest::damage;
use crate::ingest::job_line::{self, Parsed};
use crate::ingest::json::Invalid;
use crate::ingest::new_message::{Accepted, NewMessage};
use crate::ingest::validate::FieldError;
use crate::model::message::Message;
use crate::model::{fingerprint, first, job_warning, unused};
use crate::operations::{Kind, Operator, Refusal};
use crate::policy::route;
use crate::store::inbox::OWN;
use crate::store::inbox::jobs::Digest;
use crate::store::inbox::jobs::lines::{self, KnownKey, LastTenth};
use crate::store::inbox::queue::keep_first;
use crate::store::inbox::record::event_group;
use crate::store::inbox::rules::printed;

/// Maximum number of invalid lines that are kept. Earlier ones are only counted, because a query
/// prints its new rows last.
const INVALID_MAX: usize = 10_000;
/// Of an invalid line's key and error, either of which can be as long as the line. No valid key has
/// so many characters.
const CHARS_KEPT: usize = 400;
const UPDATES_PER_TURN: usize = 256;

#[derive(Default)]
pub(super) struct Review {
    pub(super) now_ms: i64,
    /// The numbers of the lines with new messages. `output.rs` reads their messages.
    pub(super) new: Vec<u64>,
    /// Those of new messages whose keys the run cancels.
    pub(super) cancelled: Vec<u64>,
    /// Those of messages whose keys are known with other content, including the returns.
    pub(super) conflicts: Vec<u64>,
    /// What was printed for each key that has several versions.
    printed: BTreeMap<String, printed::Contents>,
    /// The keys among those that have a new content.
    corrected: BTreeSet<String>,
    pub(super) known: u32,
    pub(super) invalid: u32,
    pub(super) invalid_lines: VecDeque<InvalidLine>,
    /// The earliest time from which the retention of a selected key counts, or may count.
    pub(super) oldest_key_ms: Option<i64>,
    /// A selected key is in the last tenth of its retention.
    pub(super) has_expiring_key: bool,
    /// The warnings about new messages.
    warnings: BTreeSet<&'static str>,
    has_json: bool,
    has_cancellations: bool,
}

pub(super) struct InvalidLine {
    pub(super) number: u64,
    pub(super) digest: Digest,
    pub(super) key: Option<String>,
    pub(super) error: FieldError,
}

struct Reviewer<'a> {
    settings: &'a Settings,
    inbox: &'a Connection,
    cancellations: &'a Cancellations,
    last_tenth: LastTenth,
    /// The content of each new key.
    seen: HashMap<String, String>,
    /// How often each invalid line without a key has occurred, and each unusable line of a key.
    occurrences: HashMap<Digest, u32>,
    review: Review,
}

impl Review {
    pub(super) fn of(
        operator: &Operator,
        output: &[u8],
        cancellations: &Cancellations,
    ) -> Result<Self, Refusal> {
        let reader = operator.read()?;
        let snapshot = reader.unchecked_transaction()?;
        let settings = &*operator.settings;
        let now_ms = clock::wall_ms();
        let last_tenth = LastTenth::read(&snapshot, &settings.retention, now_ms)?;
        let mut reviewer = Reviewer {
            settings,
            inbox: &snapshot,
            cancellations,
            last_tenth,
            seen: HashMap::new(),
            occurrences: HashMap::new(),
            review: Self {
                now_ms,
                ..Self::default()
            },
        };

        for_each_line(output, |line| Ok(reviewer.line(line)?))?;

        let review = reviewer.review;
        if review.has_lines() && !review.has_json {
            let text = "the program printed text but no JSON. It must print one JSON object per line. Nothing was queued";
            return Err(Refusal::new(Kind::No, text));
        }
        Ok(review)
    }

    /// Counts the lines with which the job returns to an earlier version among the conflicts.
    pub(super) fn add_returns(&mut self, operator: &Operator, job: &str) -> Result<(), Refusal> {
        for (key, contents) in &self.printed {
            if !self.corrected.contains(key)
                && let Some(line) = printed::returning_line(&*operator.read()?, job, key, contents)?
            {
                self.known -= 1;
                self.conflicts.push(line);
            }
        }
        self.conflicts.sort_unstable();
        Ok(())
    }

    /// Records which held corrections the job still prints. Call this once the conflicts are stored.
    pub(super) fn record_printed(&self, run: &Run<'_>) -> Result<(), Refusal> {
        let mut updates = Vec::new();
        for (key, contents) in &self.printed {
            let reader = run.operator.read()?;
            updates.extend(printed::updates(&reader, &run.job.name, key, contents)?);
        }

        for updates in updates.chunks(UPDATES_PER_TURN) {
            let updates = updates.to_vec();
            let job = run.job.name.clone();
            let is_latest = !run.is_overtaken;
            run.operator.write(move |turn| {
                updates
                    .iter()
                    .try_for_each(|update| turn.note_printed(&job, update, is_latest))
            })?;
        }
        Ok(())
    }

    fn add_conflict(&mut self, line: &Line, message: &Message) {
        self.add_printed(&message.dedup_key, fingerprint::of(message), None);
        self.corrected.insert(message.dedup_key.clone());
        self.conflicts.push(line.number);
    }

    fn add_printed(&mut self, key: &str, fingerprint: String, line: Option<u64>) {
        let contents = self.printed.entry(key.to_owned()).or_default();
        contents.insert(fingerprint, line);
    }

    fn has_lines(&self) -> bool {
        self.known + self.invalid > 0
            || !self.new.is_empty()
            || !self.conflicts.is_empty()
            || self.has_cancellations
    }

    pub(super) fn findings(&self) -> Findings {
        let mut findings = Findings {
            has_lines: self.has_lines(),
            ..Findings::default()
        };
        findings
            .warnings
            .extend(self.warnings.iter().map(ToString::to_string));
        findings.warn_if(self.invalid > 0, job_warning::INVALID_INPUT);
        findings
    }

    /// Refuses a query that still selects a key that will soon be deleted.
    pub(super) fn require_period(&self) -> Result<(), Refusal> {
        if !self.has_expiring_key {
            return Ok(());
        }

        let text = "the query selects keys that will soon expire and be sent again, so narrow the \
            query to a recent period. Nothing was queued";
        Err(Refusal::new(Kind::Conflict, text))
    }
}

/// Whether a line is meant as a message, even an invalid one, and is not the program's own output.
fn is_json(line: &Line) -> bool {
    match &line.text {
        Ok(text) | Err(LineError::Encoding { lossy: text }) => {
            text.trim_start().starts_with(['{', '['])
                && serde_json::from_str::<IgnoredAny>(text).is_ok()
        }
        Err(LineError::TooLong) => true,
    }
}

impl Reviewer<'_> {
    fn line(&mut self, line: &Line) -> rusqlite::Result<()> {
        // A cancellation can never send its key again, so it does not count for the expiry of keys.
        if self.cancellations.has_line(line.number) {
            self.review.has_json = true;
            self.review.has_cancellations = true;
            return Ok(());
        }

        match job_line::parse(line) {
            None => {}
            Some(Parsed::Message(parsed)) => self.message(line, parsed)?,
            Some(Parsed::InvalidAction(invalid)) => {
                self.review.has_json = true;
                self.unusable(line, invalid.key, invalid.error);
            }
        }
        Ok(())
    }

    fn message(
        &mut self,
        line: &Line,
        parsed: Result<NewMessage, Invalid>,
    ) -> rusqlite::Result<()> {
        self.review.has_json = self.review.has_json || parsed.is_ok() || is_json(line);

        let key = match &parsed {
            Ok(message) => Some(message.dedup_key.clone()),
            Err(invalid) => invalid.key.clone(),
        };
        let is_cancelled = key
            .as_ref()
            .is_some_and(|key| self.cancellations.has_key(key));

        let known = match &key {
            Some(key) => self.look_up(key)?,
            None => None,
        };

        match (parsed, known) {
            (Ok(message), Some(known)) => match self.conflict(&message, &known)? {
                Some(conflict) => self.other_content(line, conflict),
                None => self.repeat(line.number, &message)?,
            },
            (Err(_), Some(_)) => self.review.known += 1,
            (Ok(message), None) => match self.accept(&message, self.review.now_ms) {
                Ok(accepted) => {
                    if !is_cancelled {
                        let warnings = accepted.job_warnings(self.settings);
                        self.review.warnings.extend(warnings);
                    }
                    self.new_key(line, accepted.message);
                }
                Err(_) if is_cancelled => self.review.known += 1,
                Err(error) => {
                    let error = self.fault_before_deadline(&message).unwrap_or(error);
                    self.invalid(line, key, error)
                }
            },
            (Err(_), None) if is_cancelled => self.review.known += 1,
            (Err(invalid), None) => self.invalid(line, key, invalid.error),
        }
        Ok(())
    }

    /// Checks a message, and refuses a text that was damaged on its way out of the database. A raw
    /// record for an HTTP destination may have any content.
    fn accept(&self, line: &NewMessage, now_ms: i64) -> Result<Accepted, FieldError> {
        let accepted = line.accept(self.settings, now_ms)?;
        let destination = accepted.outgoing.destination.as_str();
        let has_texts = self.settings.neutral_destination(destination).is_some();

        if has_texts && damage::is_in_payload(line.payload.get()) {
            let problem = "has damaged text, such as question marks in place of letters, a typed \\n or a control character. Correct the data, the query or the client's character set";
            return Err(FieldError::new("payload", problem));
        }
        Ok(accepted)
    }

    /// The fault that a line had before its deadline passed. It remains the line's fault, so that a
    /// line that was dismissed is not reported again.
    fn fault_before_deadline(&self, line: &NewMessage) -> Option<FieldError> {
        let deadline_ms = line.expires_at_ms.filter(|ms| *ms <= self.review.now_ms)?;
        self.accept(line, deadline_ms.saturating_sub(1)).err()
    }

    /// Looks up a key in the inbox, and notes how close it is to the end of its retention.
    fn look_up(&mut self, key: &str) -> rusqlite::Result<Option<KnownKey>> {
        let known = lines::look_up(self.inbox, key)?;
        if let Some(known) = &known {
            self.review.has_expiring_key |= self.last_tenth.contains(self.inbox, known)?;
        }

        let since_ms = known
            .as_ref()
            .and_then(|known| self.last_tenth.retained_since_ms(known));
        let since_ms = since_ms.unwrap_or(self.review.now_ms);
        self.review.oldest_key_ms =
            Some(self.review.oldest_key_ms.unwrap_or(since_ms).min(since_ms));
        Ok(known)
    }

    /// The message of a line whose key is known with other content. `None` for a repeat, which
    /// includes a line that could not be sent, as after its deadline.
    fn conflict(&self, line: &NewMessage, known: &KnownKey) -> rusqlite::Result<Option<Message>> {
        let Some(stored) = &known.fingerprint else {
            return Ok(None);
        };
        if *stored == fingerprint::of_parts(&line.kind, &line.recipient, &line.payload_text()) {
            return Ok(None);
        }

        // The stored number has the destination's spelling.
        let Ok(accepted) = self.accept(line, self.review.now_ms) else {
            return Ok(None);
        };
        let message = accepted.message;
        if *stored == fingerprint::of(&message) || lines::has_conflict(self.inbox, &message)? {
            return Ok(None);
        }

        let is_recomputed = self.keeps_first(&message)
            && keep_first::is_repeat(self.inbox, OWN, &message, false)? == Some(true);
        Ok((!is_recomputed).then_some(message))
    }

    /// Whether a recomputed text is a mere repeat. After a cancellation, it is probably meant as a
    /// replacement, which must not be dropped silently.
    fn keeps_first(&self, message: &Message) -> bool {
        route::keeps_first(self.settings, &message.kind)
            && !self.cancellations.has_key(&message.dedup_key)
    }

    /// Sorts a message whose key has other content already.
    fn other_content(&mut self, line: &Line, message: Message) {
        if !self.cancellations.has_key(&message.dedup_key) {
            return self.review.add_conflict(line, &message);
        }

        let error = FieldError::new(
            unused::KEY,
            "is cancelled, so other content needs a new key",
        );
        self.unusable(line, Some(message.dedup_key), error);
    }

    /// Counts a line that adds no message, and notes which version of its key it is.
    fn repeat(&mut self, number: u64, line: &NewMessage) -> rusqlite::Result<()> {
        self.review.known += 1;
        if !event_group::may_have_derived(self.inbox, OWN, &line.dedup_key)? {
            return Ok(());
        }

        let accepted = line.accept(self.settings, self.review.now_ms).ok();
        let content = match &accepted {
            Some(accepted) => fingerprint::of(&accepted.message),
            None => fingerprint::of_parts(&line.kind, &line.recipient, &line.payload_text()),
        };
        let may_return = accepted.is_some()
            && !route::keeps_first(self.settings, &line.kind)
            && !self.cancellations.has_key(&line.dedup_key);
        self.review
            .add_printed(&line.dedup_key, content, may_return.then_some(number));
        Ok(())
    }

    /// Sorts a message whose key the inbox lacks. The output itself may have that key twice.
    fn new_key(&mut self, line: &Line, message: Message) {
        let digest = if self.keeps_first(&message) {
            first::identity
        } else {
            fingerprint::of_parts
        };
        let content = digest(&message.kind, &message.recipient, &message.payload);

        match self.seen.get(&message.dedup_key) {
            Some(first) if *first == content => self.review.known += 1,
            Some(_) => self.other_content(line, message),
            None => {
                if self.cancellations.has_key(&message.dedup_key) {
                    self.review.cancelled.push(line.number);
                } else {
                    self.review.new.push(line.number);
                }
                self.seen.insert(message.dedup_key, content);
            }
        }
    }

    /// Notes an invalid message. All lines of a key with the same fault are one event.
    fn invalid(&mut self, line: &Line, key: Option<String>, error: FieldError) {
        self.add_invalid(line, key, error, |_, name| digest_of(name));
    }

    /// Notes a line that asks in vain for a change of its key. Each such line is another attempt,
    /// so it is reported even if an earlier one was dismissed.
    fn unusable(&mut self, line: &Line, key: Option<String>, error: FieldError) {
        self.add_invalid(line, key, error, Self::next_occurrence);
    }

    fn next_occurrence(&mut self, text: &str) -> Digest {
        let count = self.occurrences.entry(digest_of(text)).or_default();
        *count += 1;
        digest_of(&format!("{count} {text}"))
    }

    /// `identify` makes the digest of a line that has a key, from its field and that key.
    fn add_invalid(
        &mut self,
        line: &Line,
        key: Option<String>,
        error: FieldError,
        identify: fn(&mut Self, &str) -> Digest,
    ) {
        self.review.invalid += 1;

        if self.review.invalid_lines.len() == INVALID_MAX {
            self.review.invalid_lines.pop_front();
        }

        // The digest identifies the line from run to run, although its number changes.
        let key = key.filter(|key| !key.is_empty());
        let digest = match &key {
            Some(key) => identify(self, &format!("{} {key}", error.field)),
            None => self.next_occurrence(line.text.as_deref().unwrap_or_default()),
        };

        let shortened = |text: &str| String::from_iter(text.chars().take(CHARS_KEPT));
        self.review.invalid_lines.push_back(InvalidLine {
            number: line.number,
            digest,
            key: key.as_deref().map(shortened),
            error: FieldError::new(&shortened(&error.field), shortened(&error.problem)),
        });
    }
}
