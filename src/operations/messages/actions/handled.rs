//! `handled`: takes messages off the list of what needs attention, without changing their status.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::apply::{BATCH, filter_instead_of};
use super::outcome::{Changed, Outcome};
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::operations::text::words;
use crate::operations::{Filter, Operator, Refusal, Request};
use crate::store::inbox::problems::unused::Handled;
use crate::store::inbox::queries::attention;
use crate::store::inbox::record::event_group;
use crate::store::inbox::{self, By, Did, Fact, Record};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct MarkHandled {
    /// Ids or keys. Each stands for its copies too.
    pub(crate) messages: Vec<String>,
    /// Instead of `messages`: all matches that have a problem.
    pub(crate) all: Option<Filter>,
    /// Only these problems. Empty means all of [`ProblemKind::TO_HANDLE`], and unused input.
    pub(crate) problems: Vec<ProblemKind>,
    /// Only problems that had begun by then. A call has no change number for `Filter::as_of`.
    pub(crate) until_ms: Option<i64>,
    pub(crate) source: Option<String>,
    pub(crate) dry_run: bool,
    pub(crate) note: Option<String>,
}

/// The open problems of each message, by `inbox.id`.
type Problems = BTreeMap<i64, Vec<ProblemKind>>;

impl Request for MarkHandled {
    const NAME: &'static str = "handled";
    const ACTS: bool = true;
    type Answer = Changed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Changed, Refusal> {
        let open = self.open_problems(operator)?;
        let mut changed = Changed::default();
        let by = By::new(who, Did::Handled, self.note.clone());
        // An unusable outbox is no reason to refuse the rest.
        let _ = operator.collect_unused();

        let mut ids = match filter_instead_of(&self.messages, self.all.as_ref())? {
            Some(filter) => {
                let only_source = Filter {
                    source: self.source.clone(),
                    ..Filter::default()
                };
                let has_filter = *filter != only_source;
                if !has_filter || self.problems == [ProblemKind::InputUnused] {
                    changed.changed += self.unused_input(operator, None, &by)?;
                }
                let ids = Vec::from_iter(open.keys().copied());
                let region = operator.settings.agent.region;
                filter
                    .for_failures()
                    .among(region, &*operator.read()?, &ids)?
            }
            None => self.named(operator, &open, &by, &mut changed)?,
        };
        ids.sort_unstable();
        ids.dedup();

        let mut unknown = 0;
        for ids in ids.chunks(BATCH) {
            let mut records = inbox::records(&*operator.read()?, ids)?;
            for record in records.extract_if(.., |record| self.skips(record, &open)) {
                let why = "its fallback has no report yet. To mark it as handled, name it";
                changed.count(
                    record.message.message_id.as_str(),
                    Outcome::Skipped(why.into()),
                );
            }

            unknown += records
                .iter()
                .filter(|record| record.status == Status::Error)
                .count() as u32;
            changed.changed += if self.dry_run {
                records.len() as u32
            } else {
                write(operator, records, &open, by.clone())?
            };
        }

        changed.text = if changed.changed == 0 {
            "Nothing new was marked as handled.".into()
        } else if self.dry_run {
            let messages = words::count(changed.changed, "message", "messages");
            format!("{} would be marked as handled.", messages)
        } else {
            let messages = words::count(changed.changed, "message is", "messages are");
            format!("{} marked as handled.", messages)
        };
        if unknown > 0 {
            let outcomes = words::count(unknown, "outcome stays", "outcomes stay");
            changed.text += &format!(
                " This covers only the customer calls: {outcomes} unknown until you run `onceward settle`."
            );
        }
        Ok(changed)
    }
}

impl MarkHandled {
    /// A command's filter leaves out a loss that is only inferred, as a script's `resend` does. The
    /// mark would also hide the later result. The page names the problem that a person has seen.
    fn skips(&self, record: &Record, open: &Problems) -> bool {
        let is_inferred = record.delivery.is_none()
            && open
                .get(&record.id)
                .is_some_and(|problems| problems.contains(&ProblemKind::Undelivered));
        is_inferred && self.all.is_some() && self.problems.is_empty()
    }

    /// Ends the entries of unused input that have this key, or all. Returns their number.
    fn unused_input(
        &self,
        operator: &Operator,
        key: Option<&String>,
        by: &By,
    ) -> Result<u32, Refusal> {
        if !self.problems.is_empty() && !self.problems.contains(&ProblemKind::InputUnused) {
            return Ok(0);
        }

        let handled = Handled {
            key: key.cloned(),
            source: self.source.clone(),
            until_ms: self.until_ms.unwrap_or(i64::MAX),
        };
        let count = operator.count_unused(&handled)?;
        if count == 0 || self.dry_run {
            Ok(count)
        } else {
            operator.handle_unused(handled, by.clone())
        }
    }

    fn open_problems(&self, operator: &Operator) -> Result<Problems, Refusal> {
        let mut kinds = ProblemKind::TO_HANDLE.to_vec();
        kinds.retain(|kind| self.problems.is_empty() || self.problems.contains(kind));

        let mut open = Problems::new();
        for problem in attention::open(&*operator.read()?, &kinds, clock::wall_ms(), u32::MAX)? {
            if self
                .until_ms
                .is_none_or(|until_ms| problem.since_ms <= until_ms)
            {
                open.entry(problem.id).or_default().push(problem.kind);
            }
        }
        Ok(open)
    }

    /// The ids of the named messages, and of others of their events, that have an open problem.
    /// Also ends the unused input with these keys.
    fn named(
        &self,
        operator: &Operator,
        open: &Problems,
        by: &By,
        changed: &mut Changed,
    ) -> Result<Vec<i64>, Refusal> {
        let mut ids = Vec::new();
        for name in &self.messages {
            let inputs = self.unused_input(operator, Some(name), by)?;
            changed.changed += inputs;

            let reader = operator.read()?;
            let record = match operator.find_event(&reader, name, self.source.as_deref()) {
                Ok(record) => record,
                Err(_) if inputs > 0 => continue,
                Err(refusal) => {
                    changed.count(name, Outcome::NotFound(refusal));
                    continue;
                }
            };

            let mut event = event_group::named_by(&reader, &record, record.is_named_by_key(name))?;
            event.push(record); // a damaged key does not find its own message
            let before = ids.len();
            let mut was_handled = false;
            for member in &event {
                if open.contains_key(&member.id) {
                    ids.push(member.id);
                }
                was_handled |=
                    Fact::Handled.is_true_of(&reader, member.message.message_id.as_str())?;
            }

            // Repeating the command is no error.
            let undecided = event
                .iter()
                .map(|member| member.status)
                .find(|status| status.needs_a_person());
            if ids.len() == before && inputs == 0 && (undecided.is_some() || !was_handled) {
                changed.count(name, Outcome::Refused(nothing_to_handle(undecided)));
            }
        }
        Ok(ids)
    }
}

/// Marks the open problems of these messages as handled. Returns the number of messages that nobody
/// else has just handled.
fn write(
    operator: &Operator,
    records: Vec<Record>,
    open: &Problems,
    by: By,
) -> Result<u32, Refusal> {
    let with_problems =
        |record: Record| Some((record.message.message_id, open.get(&record.id)?.clone()));
    let messages = Vec::from_iter(records.into_iter().filter_map(with_problems));

    operator.write(move |turn| {
        let mut count = 0;
        for (message_id, problems) in &messages {
            let mut is_new = false;
            for problem in problems {
                is_new |= turn.handle(message_id.as_str(), *problem, &by)?;
            }
            count += u32::from(is_new);
        }
        Ok(count)
    })
}

fn nothing_to_handle(undecided: Option<Status>) -> Remark {
    match undecided {
        Some(Status::Error) => remark!(
            "OUTCOME_UNKNOWN",
            "its outcome is unknown, which cannot be marked as handled. Ask the vendor, then use `onceward settle`",
            "결과 미확인 메시지는 처리 완료로 표시할 수 없습니다. 업체에 확인하고 답변을 기록해 주세요"
        ),
        Some(status) => remark!(
            "UNDECIDED",
            "it is {status}, and needs a decision. Use `onceward release` or `onceward cancel`",
            "아직 결정을 기다리는 메시지입니다. 보낼지, 보내지 않을지 정해 주세요"
        ),
        None => remark!(
            "NOTHING_TO_HANDLE",
            "it does not need attention",
            "확인할 일이 없는 메시지입니다"
        ),
    }
}
