//! The customer's rows in a followed table. Only the application can delete them.

use std::path::Path;

use super::Remainder;
use super::sweep::{Effect, Sweep};
use crate::operations::Refusal;
use crate::store::outbox::follow::{Log, Mirror, SqliteLog};

const PAGE_ROWS: u32 = 256;

impl Sweep<'_> {
    /// Lists the customer's rows as a leftover, and returns how many of them the relay has yet to
    /// copy. Call this before searching the mirror.
    pub(super) fn log(
        &mut self,
        source: &str,
        file: &Path,
        mirror: &Path,
    ) -> Result<usize, Refusal> {
        let mut log = SqliteLog::new(file);
        let mut rows = Vec::new();
        let mut after = Some(i64::MIN);
        while let Some(last) = after {
            let page = log.page(last, PAGE_ROWS)?;
            after = if page.is_last {
                None
            } else {
                page.rows.last().map(|row| row.id)
            };
            let found = page
                .rows
                .into_iter()
                .filter(|row| row.is_about(&self.customer));
            rows.extend(found);
        }

        if !rows.is_empty() {
            let ids = Vec::from_iter(rows.iter().map(|row| row.id.to_string())).join(", ");
            self.leave(Remainder::LogRows, &format!("{source}: {ids}"));
        }

        let unread = Mirror::unread(mirror, &mut log, rows)?;
        for row in &unread {
            self.seen
                .entry((source.to_owned(), row.key()))
                .or_insert(Effect::Cancels);
        }
        Ok(unread.len())
    }
}
