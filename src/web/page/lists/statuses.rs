//! Asks which values of a column to send. The answers are conditions: `COLUMN=VALUE` for a ticked
//! status, and `COLUMN!=VALUE` for any value without a tick. So a status that appears later has
//! neither. It gets a yes and a no instead of a tick box, and there is no preview until one of them
//! is chosen: a box that nobody noticed would cancel the reminder of a confirmed appointment.
//!
//! The proposed values are those that the list has sent before. Otherwise, a list of appointments
//! proposes a word such as `Booked`, or else the most frequent value, and any other list proposes
//! every value. A column of consent has no such default. A value that speaks against a message, such
//! as `unsubscribed` or `Cancelled`, is never proposed, because its tick would ask for those rows.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::lists::{Column, ListOptions, SeenValues, Survey};
use crate::spreadsheet::list::filter::Condition;
use crate::spreadsheet::meaning::cell::is_booked;
use crate::spreadsheet::meaning::{Topic, fold, on_one_line};
use crate::web::page::Visit;
use crate::web::page::words::{Words, say};

/// The prefix of the fields for new values. Each posts its answer as a condition.
const ANSWER: &str = "answer-";

#[derive(Serialize)]
pub(super) struct Question<'a> {
    /// Distinguishes its fields from those of the other questions.
    number: usize,
    pub(super) name: &'a str,
    pub(super) is_consent: bool,
    /// Each value is shown with the heading, which may turn its meaning around.
    is_unclear: bool,
    /// Whether the column is a status. Any other is folded away, and its new values are sent.
    is_status: bool,
    /// The form has a condition on the column, or ignores it.
    is_answered: bool,
    choices: Vec<Choice>,
    /// For consent with too many values to tick, such as dates: the filled cells and the empty ones.
    cells: Option<[Cells; 2]>,
    /// The values that get no message, although no question about them is possible.
    #[serde(skip)]
    unaskable: Vec<(&'a str, u32)>,
}

#[derive(Serialize)]
struct Choice {
    value: String,
    rows: u32,
    /// Whether rows with this value are sent, or `None` until somebody has decided.
    is_sent: Option<bool>,
}

#[derive(Serialize)]
struct Cells {
    condition: String,
    rows: u32,
    is_sent: bool,
}

impl Question<'_> {
    /// Whether its ticks stand for this condition. Any other stays among the typed ones.
    pub(super) fn shows(&self, condition: &str) -> bool {
        let has_ticks = self.choices.iter().any(|one| one.is_sent == Some(true));
        let is_about_empty = Condition::parse(condition).is_ok_and(|one| one.value.is_empty());

        is_about(condition, self.name)
            && (!self.is_consent || has_ticks || self.cells.is_some() && is_about_empty)
    }

    /// The statuses that need a yes or a no. A new value for consent counts as no.
    pub(super) fn new_values(&self) -> impl Iterator<Item = &str> {
        self.choices
            .iter()
            .filter(|choice| choice.is_sent.is_none() && !self.is_consent)
            .map(|choice| choice.value.as_str())
    }

    /// Says which rows get no message because of a value that cannot be a condition.
    pub(super) fn warnings(&self, words: &Words) -> Vec<String> {
        let name = self.name;
        let mut warnings = Vec::new();
        for (value, count) in &self.unaskable {
            let value = on_one_line(value);
            let rows = if *count == 1 { "row gets" } else { "rows get" };
            warnings.push(say!(
                words,
                "{count} {rows} no message, because {name} is “{value:.40}”, and a value with “=” cannot be chosen. To send it, remove the “=” in the file and upload the file again.",
                "{name} 값이 ‘{value:.40}’인 {count}개 행에는 보내지 않습니다. ‘=’가 들어간 값은 선택할 수 없습니다. 보내려면 파일에서 ‘=’를 지우고 다시 올려 주세요."
            ));
        }
        warnings
    }
}

pub(super) fn is_about(condition: &str, column: &str) -> bool {
    Condition::parse(condition).is_ok_and(|condition| fold(condition.column) == fold(column))
}

/// Whether a condition of another list or sheet is about this column, and asks for no value that
/// speaks against a message.
pub(super) fn may_inherit(condition: &str, column: &Column) -> bool {
    let asks_for_objection = |one: Condition<'_>| one.is_wanted && column.objects(one.value);
    is_about(condition, &column.name) && !Condition::parse(condition).is_ok_and(asks_for_objection)
}

/// The form's conditions on a column, by folded value.
fn answers<'a>(form: &'a ListOptions, column: &Column) -> BTreeMap<String, Condition<'a>> {
    let own = form
        .conditions
        .iter()
        .filter(|text| is_about(text, &column.name));
    own.filter_map(|text| Condition::parse(text).ok())
        .map(|one| (fold(one.value), one))
        .collect()
}

pub(super) fn questions<'a>(form: &'a ListOptions, survey: &'a Survey) -> Vec<Question<'a>> {
    let mut all = Vec::new();
    for column in &survey.columns {
        if column.values.is_empty() && !column.is_consent {
            continue;
        }

        let mut answers = answers(form, column);
        let has_answers = !answers.is_empty();
        let cells = column.values.is_empty().then(|| {
            let wants_empty = answers.remove("").map(|answer| answer.is_wanted);
            let cells = |sign, rows, is_empty| Cells {
                condition: format!("{}{sign}", column.name),
                rows,
                is_sent: wants_empty == Some(is_empty),
            };
            [
                cells("!=", column.filled, false),
                cells("=", column.empty, true),
            ]
        });
        let has_wanted = answers.values().any(|answer| answer.is_wanted);
        let is_ignored = form.ignored.contains(&column.name);
        // `Doctor=Kim` may select a part of the list, which must not cancel the other parts.
        if !column.is_consent && (is_ignored || has_wanted && column.topic > Topic::Unknown) {
            continue;
        }

        let is_status = column.is_consent || column.topic == Topic::Status || has_wanted;
        let in_file = column
            .values
            .iter()
            .map(|one| (one.value.as_str(), one.rows));
        let mut choices: Vec<Choice> = Vec::new();
        let mut unaskable = Vec::new();
        // An earlier answer still counts, although no row has the value now.
        for (value, rows) in in_file.chain(answers.values().map(|answer| (answer.value, 0))) {
            if let Some(same) = choices
                .iter_mut()
                .find(|choice| fold(&choice.value) == fold(value))
            {
                same.rows += rows;
            } else if can_be_a_condition(value) {
                let is_sent = match answers.get(&fold(value)) {
                    Some(answer) => Some(answer.is_wanted),
                    None if is_status => None,
                    None => Some(true),
                };
                choices.push(Choice {
                    value: on_one_line(value),
                    rows,
                    is_sent,
                });
            } else if has_wanted {
                unaskable.push((value, rows));
            }
        }

        all.push(Question {
            number: all.len(),
            name: &column.name,
            is_consent: column.is_consent,
            is_unclear: column.is_consent && column.is_unclear,
            is_status,
            is_answered: has_answers || is_ignored,
            choices,
            cells,
            unaskable,
        });
    }
    all
}

/// A condition is split at its last `=`.
fn can_be_a_condition(value: &str) -> bool {
    !value.contains(['=', '＝'])
}

/// Proposes ticks for each status that has none: the values that an earlier list has sent, or else
/// the usual one.
pub(super) fn propose(
    form: &ListOptions,
    survey: &Survey,
    seen: Option<&SeenValues>,
) -> Vec<String> {
    let mut conditions = Vec::new();
    for column in &survey.columns {
        let name = &column.name;
        if form.ignored.contains(name) {
            continue;
        }

        let answers = answers(form, column);
        let values = || column.values.iter().map(|one| &one.value);
        let seen = seen.filter(|seen| seen.count(name) > 0);
        let has_begun_to_vary = seen.is_some_and(|seen| {
            seen.count(name) == 1 && values().any(|value| !seen.has(name, value))
        });
        let is_telling = |value: &String| column.objects(value) || is_booked(value);
        let is_status = match column.topic {
            _ if column.is_consent => !answers.is_empty(),
            Topic::Status => true,
            Topic::Unknown => has_begun_to_vary || values().any(is_telling),
            Topic::Notes | Topic::Detail => false,
        };
        if !is_status || answers.values().any(|answer| answer.is_wanted) {
            continue;
        }

        let is_sent = |value: &&String| match seen {
            _ if column.objects(value) => false,
            Some(seen) => seen.has(name, value),
            None if column.is_consent => false,
            None if form.at_columns.is_empty() => true,
            None => column.usual_value.as_ref() == Some(*value),
        };
        let open = values()
            .filter(|value| can_be_a_condition(value) && !answers.contains_key(&fold(value)));
        for value in open.filter(is_sent) {
            conditions.push(format!("{name}={}", on_one_line(value)));
        }
    }
    conditions
}

impl Visit<'_> {
    /// The columns of consent that have both a ticked value and "Send regardless".
    pub(super) fn ticked_and_ignored(&self) -> Vec<String> {
        let ticked = self.lines("sends");
        let ignored = self.lines("ignored");

        let mut columns = self.lines("consents");
        columns.retain(|column| {
            ignored.contains(column) && ticked.iter().any(|choice| is_about(choice, column))
        });
        columns
    }

    /// The columns to ignore. A ticked value of consent wins, because it sends to fewer customers.
    pub(super) fn ignored_columns(&self) -> Vec<String> {
        let ticked = self.ticked_and_ignored();
        let mut ignored = self.lines("ignored");
        ignored.retain(|column| !ticked.contains(column));
        ignored
    }

    /// The conditions that the form's ticks and answers stand for.
    pub(super) fn ticked_conditions(&self) -> Vec<String> {
        let ticked = self.lines("sends");
        let statuses = self.lines("statuses");
        let consents = self.lines("consents");
        let ignored = self.ignored_columns();
        let asked = self.lines("asked");

        // The ticks for filled and empty cells are conditions. Together they are no answer.
        let mut conditions = Vec::new();
        for column in &consents {
            let is_own = |choice: &&String| is_about(choice, column) && !asked.contains(choice);
            if let [only] = Vec::from_iter(ticked.iter().filter(is_own))[..] {
                conditions.push(only.clone());
            }
        }

        for choice in asked {
            let Ok(Condition { column, value, .. }) = Condition::parse(&choice) else {
                continue;
            };
            let is_in = |columns: &[String]| columns.iter().any(|name| name == column);
            // Without an answer about consent, the upload asks for one.
            if is_in(&ignored)
                || is_in(&consents) && !ticked.iter().any(|other| is_about(other, column))
            {
                continue;
            }

            if !ticked.contains(&choice) {
                conditions.push(format!("{column}!={value}"));
            } else if is_in(&statuses) {
                conditions.push(choice);
            }
        }

        for (name, answer) in &self.fields {
            if name.starts_with(ANSWER) && !ignored.iter().any(|column| is_about(answer, column)) {
                conditions.push(answer.trim().to_owned());
            }
        }
        conditions
    }
}
