//! Erases the sheet rows of an erased customer.

use super::identity;
use crate::lists::options::key::RowKey;
use crate::model::recipient::RecipientSearch;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::lists::sheet_rows;

/// Erases a customer's rows in every batch, including those whose messages are not in this inbox.
pub(crate) fn erase_sheet_rows(
    operator: &Operator,
    customer: &RecipientSearch,
) -> Result<(), Refusal> {
    let mut prefixes = Vec::new();
    let reader = operator.read()?;
    for batch in identity::definitions_in_inbox(&reader)? {
        let secret = batch.digest_key();
        for number in customer.keys() {
            let prefix = format!("{}:{}", batch.key(), RowKey::new(&secret, number, &[]));
            if sheet_rows::has_prefix(&reader, &prefix)? {
                prefixes.push(prefix);
            }
        }
    }
    drop(reader);

    if prefixes.is_empty() {
        return Ok(());
    }
    operator.write(move |turn| {
        for prefix in &prefixes {
            turn.delete_sheet_rows(prefix)?;
        }
        turn.request_rebuild()
    })
}
