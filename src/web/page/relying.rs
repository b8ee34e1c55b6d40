//! Warns before a cancellation that other lists have left rows to its messages.

use super::Visit;
use crate::lists::BatchName;
use crate::operations::Refusal;
use crate::operations::messages::actions::cancel::upload_again;
use crate::store::outbox::batches::relying_on;

impl Visit<'_> {
    pub(super) fn warn_of_lists_relying_on(&self, batch: &str) -> Result<Option<String>, Refusal> {
        let keys = BatchName::pattern(batch)?;
        let names = relying_on(&*self.operator.read()?, [keys.trim_end_matches('*')], true)?;
        Ok(upload_again(&names).map(|remark| self.remark(&remark)))
    }
}
