//! Searches by what the page shows of a customer: a name from a list, or the last two digits of a
//! masked number.

use super::Visit;
use crate::operations::{Filter, Refusal};
use crate::store::inbox::queries::search::{self, Candidates};

/// The two digits of a search such as `78` or `010****78`.
pub(super) fn last_two(q: &str) -> Option<&str> {
    let digits = match q.split_once("****") {
        Some((start, end)) if start.chars().all(|c| c.is_ascii_digit() || c == '+') => end,
        Some(_) => return None,
        None => q,
    };
    (digits.len() == 2 && digits.chars().all(|c| c.is_ascii_digit())).then_some(digits)
}

impl Visit<'_> {
    /// The messages of `selection` that `q` finds, newest first. `None` if it may be a pattern of
    /// keys instead.
    pub(super) fn customers(
        &self,
        q: &str,
        selection: &Filter,
    ) -> Result<Option<Candidates>, Refusal> {
        let reader = self.operator.read()?;
        let batch = self.batch_pattern();
        let prefix = batch
            .as_deref()
            .map(|pattern| pattern.trim_end_matches('*'));

        let found = match last_two(q) {
            Some(digits) => search::by_last_two(&reader, digits, prefix)?,
            None => search::by_name(&reader, q, prefix)?,
        };
        if found.ids.is_empty() && !found.is_partial && batch.is_none() && last_two(q).is_none() {
            return Ok(None);
        }

        let filter = Filter {
            key: batch,
            ..selection.clone()
        };
        let region = self.operator.settings.agent.region;
        let ids = filter.among(region, &reader, &found.ids)?;
        Ok(Some(Candidates { ids, ..found }))
    }
}
