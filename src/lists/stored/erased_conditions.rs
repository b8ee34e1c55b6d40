//! Erases a customer's name from the conditions that a batch remembers, as in
//! `--where Guardian=NAME`.
//!
//! A placeholder stays, and makes the next update ask for its conditions. Without it, that update
//! would send to everybody.
//!
//! A value counts as personal if only this customer's texts quote it, as a word or before a Korean
//! suffix.

use std::sync::PoisonError;

use serde_json::Value;

use super::identity;
use crate::base::text::remark::{Remark, remark};
use crate::lists::options::key::RowKey;
use crate::model::recipient::RecipientSearch;
use crate::operations::upload_lock::UPLOAD;
use crate::operations::{Operator, Refusal};
use crate::spreadsheet::list::filter::Condition;
use crate::spreadsheet::meaning::cell::{is_booked, is_void};
use crate::spreadsheet::meaning::fold;
use crate::store::inbox::lists::batches::{self, Member, MemberQuery};
use crate::store::inbox::lists::sheet_rows::number_of;
use crate::store::outbox::OWN;
use crate::store::outbox::batches::{Definition, Written};

const PLACEHOLDER: &str = "=(erased)";

/// Erases the conditions that name a customer. Call this before the customer's texts are wiped.
/// Returns the customer's batches whose conditions may be about a person.
pub(crate) fn erase_conditions(
    operator: &Operator,
    customer: &RecipientSearch,
) -> Result<Vec<String>, Refusal> {
    let batches = identity::definitions_in_inbox(&*operator.read()?)?;

    let mut names = Vec::new();
    for batch in batches {
        let Some(personal) = personal_conditions(operator, &batch, customer)? else {
            continue;
        };
        if !personal.is_empty() {
            erase(operator, &batch.name, &personal)?;
        }
        names.push(batch.name);
    }

    Ok(names)
}

/// Puts an upload's values in place of the erased ones. The batch then still has its own
/// conditions, so a row that fails them is cancelled.
pub(crate) fn replace_erased(written: &mut Written, given: &[String]) {
    if given.is_empty() {
        return;
    }

    let erased = Vec::from_iter(
        written
            .conditions
            .extract_if(.., |text| text.ends_with(PLACEHOLDER)),
    );
    for column in erased.iter().map(|text| text.trim_end_matches(PLACEHOLDER)) {
        if let Some(at) = written.filtered.iter().position(|name| name == column) {
            written.filtered.remove(at);
        }

        for text in given {
            let is_value =
                Condition::parse(text).is_ok_and(|one| one.is_wanted && one.column == column);
            if is_value && !written.conditions.contains(text) {
                written.conditions.push(text.clone());
                written.filtered.push(column.to_owned());
            }
        }
    }
}

/// Refuses to inherit an erased condition, because other customers may meet it by now.
pub(crate) fn require_intact(inherited: &[String]) -> Result<(), Remark> {
    let Some(column) = inherited
        .iter()
        .find_map(|text| text.strip_suffix(PLACEHOLDER))
    else {
        return Ok(());
    };

    Err(remark!(
        "CONDITION_ERASED",
        "this list's condition on column {column} was erased with a customer. Give all its conditions again, with --where",
        "{column} 열의 조건이 고객 정보와 함께 삭제되었습니다. 조건을 다시 정해 주세요"
    ))
}

/// The conditions whose value only this customer's texts quote.
/// `None` if the batch is not the customer's, or no condition of it can be a name.
fn personal_conditions<'a>(
    operator: &Operator,
    batch: &'a Definition,
    customer: &RecipientSearch,
) -> Result<Option<Vec<Condition<'a>>>, Refusal> {
    let conditions = batch
        .written
        .conditions
        .iter()
        .filter_map(|text| Condition::parse(text).ok());
    let mut conditions = Vec::from_iter(
        conditions
            .filter(|one| one.value.len() > 1 && !is_booked(one.value) && !is_void(one.value)),
    );
    if conditions.is_empty() {
        return Ok(None);
    }

    let batch_key = &batch.key();
    let own_keys = Vec::from_iter(customer.keys().iter().map(|number| {
        format!(
            "{batch_key}:{}",
            RowKey::new(&batch.digest_key(), number, &[])
        )
    }));
    let mut own_texts = Vec::new();

    let mut visit = |member: Member| {
        let text = texts_of(&member.payload.unwrap_or_default());
        if own_keys.iter().any(|key| key == number_of(&member.key)) {
            own_texts.push(text);
        } else {
            conditions.retain(|one| !quotes(&text, one.value));
        }
    };

    let query = MemberQuery {
        batch_key,
        with_payloads: true,
    };
    operator
        .batch_source(OWN)
        .batch_members(query, &mut visit)?;
    batches::members(&*operator.read()?, query, &mut visit)?;

    conditions.retain(|one| one.is_wanted && own_texts.iter().any(|text| quotes(text, one.value)));
    Ok((!own_texts.is_empty()).then_some(conditions))
}

/// The strings of a payload, one in each line. In JSON, an escape such as `\n` would be a part of
/// the next word.
fn texts_of(payload: &str) -> String {
    fn strings(json: &Value) -> String {
        match json {
            Value::String(text) => format!("{}\n", fold(text)),
            Value::Number(number) => format!("{number}\n"),
            Value::Array(items) => items.iter().map(strings).collect(),
            Value::Object(fields) => fields.values().map(strings).collect(),
            Value::Null | Value::Bool(_) => String::new(),
        }
    }

    match serde_json::from_str(payload) {
        Ok(json) => strings(&json),
        Err(_) => fold(payload),
    }
}

/// Whether the text has the value as a word of its own. Korean attaches titles and particles to a
/// name, as in `홍길동님`.
fn quotes(text: &str, value: &str) -> bool {
    let value = fold(value);
    let is_one_syllable = value.chars().count() == 1;

    text.match_indices(&value).any(|(at, _)| {
        let before = &text[..at];
        let after = &text[at + value.len()..];
        let has_suffix = if is_one_syllable {
            after.starts_with(['님', '씨'])
        } else {
            after.starts_with(is_hangul)
        };

        !continues_word(before, &value) && (has_suffix || !continues_word(&value, after))
    })
}

/// Whether `right` continues the word with which `left` ends. Chinese and Japanese have no spaces,
/// so each of their characters can begin a word.
fn continues_word(left: &str, right: &str) -> bool {
    let (Some(last), Some(first)) = (left.chars().next_back(), right.chars().next()) else {
        return false;
    };
    let is_alphabetic = |letter: char| letter.is_alphanumeric() && letter < '\u{2e80}';

    is_hangul(last) && is_hangul(first) || is_alphabetic(last) && is_alphabetic(first)
}

fn is_hangul(letter: char) -> bool {
    ('가'..='힣').contains(&letter)
}

fn erase(operator: &Operator, name: &str, personal: &[Condition<'_>]) -> Result<(), Refusal> {
    let _only_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);
    let copies = identity::local_definitions(operator)?
        .into_iter()
        .filter(|batch| batch.name == name);
    let Some(mut batch) = copies.max_by_key(|batch| batch.revision) else {
        return Ok(());
    };

    for text in &mut batch.written.conditions {
        let is_same = |one: &&Condition<'_>| {
            Condition::parse(text)
                .is_ok_and(|own| (own.column, own.value) == (one.column, one.value))
        };
        if let Some(condition) = personal.iter().find(is_same) {
            *text = format!("{}{PLACEHOLDER}", condition.column);
        }
    }

    operator.batch_source(OWN).define_batch(&batch)?;
    operator.write(move |turn| turn.define_batch(&batch.name, &batch.to_json()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_quoted_only_as_a_word() {
        for (text, value, expected) in [
            ("Hello Reyes", "yes", false),
            ("Hello Yesenia", "yes", false),
            ("Hello Ana Reyes.", "ana reyes", true),
            ("Hello,\\nReyes's child", "Reyes", true),
            ("Reyes님", "Reyes", true),
            ("홍길동님, 안녕하세요", "홍길동", true),
            ("보호자(홍길동)께", "홍길동", true),
            ("김동의님", "동의", false),
            ("예진님", "예", false),
            ("훈님", "훈", true),
            ("尊敬的王伟先生", "王伟", true),
        ] {
            let payload = format!(r#"{{"text": "{text}"}}"#);
            assert_eq!(
                quotes(&texts_of(&payload), value),
                expected,
                "{value} in {text}"
            );
        }
    }
}
