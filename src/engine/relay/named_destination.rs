//! Finds the rows whose producers have chosen a destination, which limits their failover.

use std::collections::BTreeSet;

use super::{BATCH, Link, RelayError};
use crate::model::message::{DestinationName, Message};
use crate::policy::route;
use crate::store::inbox;
use crate::store::inbox::destinations::named::{has_read_rows, sendable};
use crate::store::inbox::lists::batches;
use crate::store::inbox::record::event_group::Lineage;
use crate::store::inbox::record::list_keys;
use crate::store::outbox::batches::Definition;

impl Link {
    /// The destination that the row's producer has chosen. `row` must not have been routed yet.
    pub(super) fn named_destination(&self, row: &Message) -> Option<DestinationName> {
        let name = row.destination.as_str();
        if name.is_empty() {
            return None;
        }

        // Lists and the page fill in the route's destination themselves.
        let is_ours =
            row.dedup_key.starts_with(list_keys::PREFIX) || row.kind == route::MANUAL_KIND;
        if is_ours && route::destination(&self.context.settings().routes, &row.kind) == Some(name) {
            return None;
        }
        Some(row.destination.clone())
    }

    /// Reads the destinations that were named for messages which an earlier release or `adopt` has
    /// stored.
    pub(super) fn read_named_destinations_once(&mut self) -> Result<(), RelayError> {
        let has_fallback = !self.context.intake.policy.settings().fallbacks.is_empty();
        if !has_fallback || has_read_rows(&self.inbox, &self.source.name)? {
            return Ok(());
        }

        // The routes may have changed since these lists were ingested.
        let lists = Definition::parse_all(&batches::definitions(&self.inbox)?);
        let routed_lists = BTreeSet::from_iter(
            lists
                .iter()
                .filter(|list| list.destination.is_none())
                .map(Definition::key),
        );

        let source = self.source.name.clone();
        for ids in sendable(&self.inbox, &source)?.chunks(BATCH as usize) {
            self.read_named_destinations(ids, &routed_lists)?;
        }
        self.write(move |turn| turn.note_named_destinations_read(&source))
    }

    fn read_named_destinations(
        &mut self,
        ids: &[i64],
        routed_lists: &BTreeSet<String>,
    ) -> Result<(), RelayError> {
        // A copy or a key conflict has only the row of its event.
        let mut messages = Vec::new();
        for record in inbox::records(&self.inbox, ids)? {
            let key = Lineage::of(&self.inbox, &record)?.event_key().to_owned();
            let is_of_routed_list = key
                .rsplit_once(':')
                .is_some_and(|(list, _)| routed_lists.contains(list));
            if !is_of_routed_list {
                messages.push((record.message.message_id, key));
            }
        }

        let keys = Vec::from_iter(messages.iter().map(|(_, key)| key.as_str()));
        let rows = self.rows_with_keys(&keys)?;

        let mut named = Vec::new();
        for (id, key) in messages {
            let row = rows.iter().find(|row| row.message.dedup_key == key);
            if let Some(name) = row.and_then(|row| self.named_destination(&row.message)) {
                named.push((id, name));
            }
        }
        if named.is_empty() {
            return Ok(());
        }

        self.write(move |turn| {
            for (id, name) in &named {
                turn.note_named_destination(id, name)?;
            }
            Ok(())
        })
    }
}
