//! Asks the vendor about one message that it may have, and stores the findings.

use super::Fetcher;
use crate::adapters::NoReports;
use crate::adapters::contract::{Found, Queries};
use crate::engine::dispatcher::ToDispatcher;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reports::{LookedUp, LookupQuery};

impl Fetcher {
    /// Looks up the message by its id and, if that does not settle it, by the ids of its originals
    /// and copies. If a `lookup` rule in the settings matched the vendor's answer for the message's
    /// own id, returns that result for the caller to apply.
    pub(crate) fn look_up(
        &self,
        queries: &dyn Queries,
        id: i64,
        dispatcher: &ToDispatcher,
    ) -> Result<Option<LookedUp>, NoReports> {
        let query = self.write(dispatcher, move |turn, _| turn.lookup_query(id))?;
        let found = self.find(queries, id, &query, dispatcher)?;

        let is_settled = match &found {
            Found::Ours(_) => true,
            Found::ByRule(verdict) => verdict.status != Status::Pending,
            Found::Similar(_) | Found::Nothing => false,
        };
        if !is_settled && !self.capabilities.looks_up_by_recipient {
            self.look_up_related(queries, id, &query, dispatcher)?;
        }

        match found {
            Found::ByRule(verdict) => Ok(Some(verdict)),
            _ => Ok(None),
        }
    }

    /// Asks for the message's originals and copies, and stores the verdicts of `lookup` rules.
    fn look_up_related(
        &self,
        queries: &dyn Queries,
        id: i64,
        query: &LookupQuery,
        dispatcher: &ToDispatcher,
    ) -> Result<(), NoReports> {
        for related in &query.related_ids {
            let message = Message {
                message_id: related.clone(),
                ..query.message.clone()
            };
            let related_query = LookupQuery {
                message,
                related_ids: Vec::new(),
                ..*query
            };

            if let Found::ByRule(verdict) = self.find(queries, id, &related_query, dispatcher)? {
                let related = related.clone();
                self.write(dispatcher, move |turn, _| {
                    turn.keep_lookup_verdict(id, &related, &verdict)
                })?;
            }
        }
        Ok(())
    }

    /// Makes one lookup and stores the result, unless it is `Found::ByRule`.
    fn find(
        &self,
        queries: &dyn Queries,
        id: i64,
        query: &LookupQuery,
        dispatcher: &ToDispatcher,
    ) -> Result<Found, NoReports> {
        let found = queries.find(query);

        match found.clone() {
            Ok(Found::ByRule(_)) => {}
            Ok(Found::Ours(mut reports)) => {
                for report in &mut reports {
                    report
                        .message_id
                        .get_or_insert_with(|| query.message.message_id.clone());
                }
                self.store(&reports, dispatcher)?;
            }
            Ok(Found::Similar(found)) => self.write(dispatcher, move |turn, _| {
                turn.store_resemblances(id, &found)
            })?,
            Ok(Found::Nothing) => {
                self.write(dispatcher, move |turn, _| turn.store_resemblances(id, &[]))?
            }
            Err(NoReports { reason, wait }) => {
                self.write(dispatcher, move |turn, name| {
                    turn.store_lookup_error(name, id, &reason, wait)
                })?;
            }
        }

        found
    }
}

#[cfg(test)]
mod tests;
