//! Asks the vendor about one message that it may have, and stores the findings.

use super::Fetcher;
use crate::adapters::NoReports;
use crate::adapters::contract::{Found, Queries};
use crate::engine::dispatcher::ToDispatcher;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reports::{LookedUp, LookupQuery};

/// What the lookups of one message leave for the caller.
pub(crate) struct Inquiry {
    /// The verdict of a `lookup` rule about the message's own id.
    pub verdict: Option<LookedUp>,
    /// Whether the response for some id was [`Found::Inconclusive`].
    pub is_inconclusive: bool,
}

impl Fetcher {
    /// Looks up the message by its id and, if that does not settle it, by the ids of its originals
    /// and copies. If a `lookup` rule in the settings matched the vendor's answer for the message's
    /// own id, the caller gets that verdict to apply.
    pub(crate) fn inquire(
        &self,
        queries: &dyn Queries,
        id: i64,
        dispatcher: &ToDispatcher,
    ) -> Result<Inquiry, NoReports> {
        let query = self.write(dispatcher, move |turn, _| turn.lookup_query(id))?;
        let found = self.find(queries, id, &query, dispatcher)?;

        let is_settled = match &found {
            Found::Ours(_) => true,
            Found::ByRule(verdict) => verdict.status != Status::Pending,
            Found::Similar(_) | Found::Nothing | Found::Inconclusive(_) => false,
        };
        let mut inquiry = Inquiry {
            is_inconclusive: matches!(found, Found::Inconclusive(_)),
            verdict: match found {
                Found::ByRule(verdict) => Some(verdict),
                _ => None,
            },
        };

        if !is_settled && !self.capabilities.looks_up_by_recipient {
            self.look_up_related(queries, id, &query, dispatcher, &mut inquiry)?;
        }
        Ok(inquiry)
    }

    /// Asks for the message's originals and copies, and stores the verdicts of `lookup` rules.
    fn look_up_related(
        &self,
        queries: &dyn Queries,
        id: i64,
        query: &LookupQuery,
        dispatcher: &ToDispatcher,
        inquiry: &mut Inquiry,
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

            let found = self.find(queries, id, &related_query, dispatcher)?;
            inquiry.is_inconclusive |= matches!(found, Found::Inconclusive(_));
            if let Found::ByRule(verdict) = found {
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
            Ok(Found::Inconclusive(reason)) => {
                self.write(dispatcher, move |turn, _| {
                    turn.note_lookup_error(id, &reason)
                })?;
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
