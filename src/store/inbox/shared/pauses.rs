//! `pause --all-servers` and `resume --all-servers`. An agent applies each such *order* once, as an
//! ordinary pause or resume, and stores the last order for each destination.

use rusqlite::{Connection, params};
use serde::{Deserialize, Serialize};

use crate::store::inbox::meta_keys::{meta_json, set_meta_json};
use crate::store::inbox::rules::names::Names;
use crate::store::inbox::{By, Did, Meta, Turn};

/// A `pause --all-servers` or `resume --all-servers`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct PauseOrder {
    pub(crate) destination: String,
    /// When the order was given, in milliseconds by the shared database's clock. A later order has
    /// a higher value.
    pub(crate) revision: i64,
    pub(crate) is_paused: bool,
    pub(crate) who: String,
    pub(crate) note: Option<String>,
}

impl PauseOrder {
    pub(crate) fn is_newer_than(&self, known: &[Self]) -> bool {
        known
            .iter()
            .all(|other| other.destination != self.destination || other.revision < self.revision)
    }
}

/// When a destination was last paused, as stored in `meta`.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(in crate::store::inbox) enum LastPause {
    /// Paused on this server alone, at this time by the server's clock.
    Local(i64),
    /// Paused on all servers, at this time by the shared database's clock.
    Shared(i64),
}

/// The last order for each destination that this agent has applied from a source.
pub(crate) fn applied(inbox: &Connection, source: &str) -> rusqlite::Result<Vec<PauseOrder>> {
    Ok(meta_json(inbox, Meta::SharedPauses.of(source))?.unwrap_or_default())
}

impl Turn<'_> {
    /// Applies the orders that are new to this agent, whose clock is `clock_offset_ms` ahead of the
    /// database's.
    pub(crate) fn apply_pause_orders(
        &self,
        source: &str,
        orders: &[PauseOrder],
        clock_offset_ms: i64,
    ) -> rusqlite::Result<()> {
        let mut known = applied(self, source)?;
        let names = Names::read(self)?;

        for order in orders {
            if !order.is_newer_than(&known) {
                continue;
            }

            let name = names.current(&order.destination);
            let by = |did| By::new(&order.who, did, order.note.clone());
            let mut paused_since = None;
            if self.paused()?.iter().any(|paused| paused == name) {
                paused_since = Some(self.last_pause_ms(name, clock_offset_ms)?);
            }
            let later_pause = paused_since.filter(|since| *since > order.revision);

            if order.is_paused {
                self.pause(name, &by(Did::Pause))?;
                let backdate =
                    "UPDATE destination SET paused_at_ms = min(paused_at_ms, ?2) WHERE name = ?1";
                self.execute(backdate, params![name, order.revision])?;
                let paused_at_ms = later_pause.unwrap_or(order.revision);
                self.note_pause(name, LastPause::Shared(paused_at_ms))?;
            } else if later_pause.is_none() {
                self.resume(name, &by(Did::Resume))?;
            } else {
                log::warn!(
                    "{name} stays paused here, because the pause is dated after `resume --all-servers`. Run `onceward resume {name}` to end it"
                );
            }

            known.retain(|one| one.destination != order.destination);
            known.push(order.clone());
        }

        set_meta_json(self, Meta::SharedPauses.of(source), &known)
    }

    pub(in crate::store::inbox) fn note_pause(
        &self,
        destination: &str,
        pause: LastPause,
    ) -> rusqlite::Result<()> {
        set_meta_json(self, Meta::LastPause.of(destination), &pause)
    }

    /// When the destination was last paused, by the shared database's clock. A resume order from
    /// before then must not end the pause.
    fn last_pause_ms(&self, destination: &str, clock_offset_ms: i64) -> rusqlite::Result<i64> {
        let noted = meta_json(self, Meta::LastPause.of(destination))?;
        let local_ms: i64 = match noted {
            Some(LastPause::Shared(at_ms)) => return Ok(at_ms),
            Some(LastPause::Local(at_ms)) => at_ms,
            // Release 0.1.0 did not store `LastPause`.
            None => {
                let sql = "SELECT coalesce(max(paused_at_ms), 0) FROM destination WHERE name = ?1";
                self.query_row(sql, [destination], |row| row.get(0))?
            }
        };
        Ok(local_ms.saturating_sub(clock_offset_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::inbox::tests::new_inbox;

    #[test]
    fn a_resume_ends_only_earlier_pauses_whichever_source_they_came_from() {
        let mut inbox = new_inbox().expect("opens");
        // this server's clock is ahead
        let turn = inbox.begin(9_000, "2026-12-17").expect("begins");
        for (source, revision, is_paused, stays_paused) in [
            ("shop", 2_000, true, true),
            ("clinic", 1_000, false, true),
            ("shop", 3_000, false, false),
        ] {
            let order = PauseOrder {
                destination: "ALL".into(),
                revision,
                is_paused,
                who: "root".into(),
                note: None,
            };
            turn.apply_pause_orders(source, &[order], 6_000)
                .expect("applied");
            assert_eq!(
                !turn.paused().expect("read").is_empty(),
                stays_paused,
                "after {revision}"
            );
        }

        // A local pause, at 3,000 by the database's clock, precedes two missed orders.
        turn.pause("sms", &By::new("root", Did::Pause, None))
            .expect("paused");
        for (source, revision, is_paused) in [("shop", 1_000, true), ("clinic", 2_000, false)] {
            let order = PauseOrder {
                destination: "sms".into(),
                revision,
                is_paused,
                who: "root".into(),
                note: None,
            };
            turn.apply_pause_orders(source, &[order], 6_000)
                .expect("applied");
        }
        assert_eq!(turn.paused().expect("read"), ["sms"]);
    }
}
