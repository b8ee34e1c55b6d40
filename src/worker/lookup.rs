//! Asks the vendor about one message whose outcome is unknown, and stores the findings.

use super::Fetcher;
use crate::adapter::NoReports;
use crate::adapter::contract::{Found, Queries};
use crate::dispatcher::ToDispatcher;
use crate::reports::LookedUp;

impl Fetcher {
    /// Returns the verdict of a lookup rule, on which the caller has to act.
    pub(crate) fn look_up(
        &self,
        queries: &dyn Queries,
        id: i64,
        dispatcher: &ToDispatcher,
    ) -> Result<Option<LookedUp>, NoReports> {
        let query = self.write(dispatcher, move |turn, _| turn.lookup_query(id))?;
        match queries.find(&query) {
            Ok(Found::ByRule(verdict)) => return Ok(Some(verdict)),
            Ok(Found::Ours(mut reports)) => {
                for report in &mut reports {
                    report.message_id.get_or_insert_with(|| query.message.message_id.clone());
                }
                self.store(&reports, dispatcher)?;
            }
            Ok(Found::Similar(found)) => {
                self.write(dispatcher, move |turn, _| turn.store_resemblances(id, &found))?
            }
            Ok(Found::Nothing) => self.write(dispatcher, move |turn, _| turn.store_resemblances(id, &[]))?,
            Err(error) => {
                let NoReports { reason, wait } = error.clone();
                self.write(dispatcher, move |turn, name| turn.store_lookup_error(name, id, &reason, wait))?;
                return Err(error);
            }
        }
        Ok(None)
    }
}
