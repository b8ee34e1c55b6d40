//! The part of a pass that covers a PostgreSQL outbox.

use super::Remainder;
use super::sweep::{Effect, Sweep};
use crate::inbox;
use crate::operator::Refusal;
use crate::operator::sources::sharing::LONG;
use crate::operator::text::words;
use crate::outbox::shared::{SharedRow, SharedStore};
use crate::reason::legacy;

impl Sweep<'_> {
    pub(super) fn shared(&mut self, source: &str) -> Result<usize, Refusal> {
        let (mut server, this) = self.operator.connect(source)?;
        for agent in server.agents(&this)?.iter().filter(|agent| !agent.is_this) {
            self.leave(Remainder::OtherAgent, words::host(&agent.id));
        }
        self.leave(Remainder::Postgres, source);
        let mut server = server.with_patience(LONG);
        let mut reachable = Vec::new();
        for row in server.rows_of_customer(&self.customer, &this)? {
            match &row.agent {
                Some(agent) if *agent != this && !row.record.status.is_finished() => {
                    self.leave(Remainder::WaitingElsewhere, words::host(agent))
                }
                _ => {
                    let key = (source.to_owned(), row.record.message.dedup_key.clone());
                    self.seen.entry(key).or_insert(Effect::on(row.record.status));
                    reachable.push(row);
                }
            }
        }
        // Even without rows: an earlier attempt may have wiped them in a commit that has not reached the standby.
        if self.writes {
            self.finish_rows(server.as_mut(), &this, &reachable)?;
            server.wipe(&reachable)?;
        }
        Ok(reachable.len())
    }

    fn finish_rows(
        &self,
        server: &mut dyn SharedStore,
        this: &str,
        rows: &[SharedRow],
    ) -> Result<(), Refusal> {
        let open = rows.iter().filter(|row| !row.record.status.is_finished());
        let ids: Vec<String> = open.map(|row| row.record.message.message_id.to_string()).collect();
        // A running agent ingests unclaimed rows on hold. A later pass cancels them in the inbox, which gives each its event.
        if self.operator.settings.with_secrets && !ids.is_empty() {
            server.fetch(&ids, this, legacy::FETCHED)?;
        }
        let reader = self.operator.read()?;
        for id in &ids {
            let records = inbox::records(&reader, &inbox::named(&reader, id, None)?)?;
            for record in records.iter().filter(|record| record.wiped && record.status.is_finished()) {
                server.finish_own(record, this)?;
            }
        }
        Ok(())
    }
}
