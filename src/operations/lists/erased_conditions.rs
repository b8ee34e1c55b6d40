//! Erases a customer's name from the conditions that a batch remembers, as in `--where Guardian=NAME`.
//!
//! The condition stays and matches no row, because without it the next update would send to everybody.

use std::sync::PoisonError;

use super::identity;
use super::key::RowKey;
use super::locks::UPLOAD;
use crate::ingest::list::filter::{Condition, fold};
use crate::ingest::list::mailing::is_booked;
use crate::model::recipient::RecipientSearch;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::admin::batches::{self, Member, MemberQuery};
use crate::store::inbox::admin::sheet_rows::number_of;
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;

/// Call this before the customer's texts are wiped.
pub(in crate::operations) fn erase_conditions(
    operator: &Operator,
    customer: &RecipientSearch,
) -> Result<(), Refusal> {
    let batches = identity::definitions_in_inbox(&*operator.read()?)?;
    for batch in batches {
        let personal = personal_conditions(operator, &batch, customer)?;
        if !personal.is_empty() {
            erase(operator, &batch.name, &personal)?;
        }
    }
    Ok(())
}

/// Those whose value only this customer's texts quote, or all if the batch has nobody else.
fn personal_conditions<'a>(
    operator: &Operator,
    batch: &'a Definition,
    customer: &RecipientSearch,
) -> Result<Vec<Condition<'a>>, Refusal> {
    let conditions = batch.written.conditions.iter().filter_map(|text| Condition::parse(text).ok());
    let mut conditions = Vec::from_iter(
        conditions.filter(|one| one.is_wanted && one.value.len() > 1 && !is_booked(one.value)),
    );
    if conditions.is_empty() {
        return Ok(conditions);
    }

    let batch_key = &batch.key();
    let own_keys = Vec::from_iter(
        customer
            .keys()
            .iter()
            .map(|number| format!("{batch_key}:{}", RowKey::new(&batch.digest_key(), number, &[]))),
    );
    let mut own_texts = Vec::new();
    let mut has_others = false;
    let mut visit = |member: Member| {
        let text = fold(&member.payload.unwrap_or_default());
        if own_keys.iter().any(|key| key == number_of(&member.key)) {
            own_texts.push(text);
        } else if !text.is_empty() {
            has_others = true;
            conditions.retain(|one| !text.contains(&fold(one.value)));
        }
    };

    let query = MemberQuery { batch_key, with_payloads: true };
    operator.batch_source(OWN).batch_members(query, &mut visit)?;
    batches::members(&*operator.read()?, query, &mut visit)?;

    conditions.retain(|one| own_texts.iter().any(|text| !has_others || text.contains(&fold(one.value))));
    Ok(conditions)
}

fn erase(operator: &Operator, name: &str, personal: &[Condition<'_>]) -> Result<(), Refusal> {
    let _only_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);
    let copies = identity::local_definitions(operator)?.into_iter().filter(|batch| batch.name == name);
    let Some(mut batch) = copies.max_by_key(|batch| batch.revision) else { return Ok(()) };

    for text in &mut batch.written.conditions {
        let is_same = |one: &&Condition<'_>| {
            Condition::parse(text).is_ok_and(|own| (own.column, own.value) == (one.column, one.value))
        };
        if let Some(condition) = personal.iter().find(is_same) {
            *text = format!("{}=(erased)", condition.column);
        }
    }

    operator.batch_source(OWN).define_batch(&batch)?;
    operator.write(move |turn| turn.define_batch(&batch.name, &batch.to_json()))
}
