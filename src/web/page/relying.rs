//! Warns before a cancellation that other lists have left rows to its messages.

use super::Visit;
use crate::lists::BatchName;
use crate::operations::Refusal;
use crate::operations::messages::actions::cancel::upload_again;
use crate::store::outbox::batches::relying_on;

impl Visit<'_> {
    pub(super) fn warn_of_lists_relying_on(&self, batch: &str) -> Result<Option<String>, Refusal> {
        self.warn_of_relying_lists(BatchName::pattern(batch)?.trim_end_matches('*'), true)
    }

    pub(super) fn warn_of_lists_relying_on_message(&self) -> Result<Option<String>, Refusal> {
        match self.named_record()? {
            Some(record) if self.head.path() == "/cancel" => {
                self.warn_of_relying_lists(&record.message.dedup_key, false)
            }
            _ => Ok(None),
        }
    }

    fn warn_of_relying_lists(&self, keys: &str, is_bulk: bool) -> Result<Option<String>, Refusal> {
        let names = relying_on(&*self.operator.read()?, [keys], is_bulk)?;
        Ok(upload_again(&names).map(|remark| self.remark(&remark)))
    }
}
