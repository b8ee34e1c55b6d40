//! Pauses of all servers. An agent applies each order once, as an ordinary pause or resume, and keeps the last one of each destination.

use rusqlite::{Connection, params};
use serde::{Deserialize, Serialize};

use super::{By, Turn, note, set_note};

/// A `pause --all-servers` or `resume --all-servers`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct PauseOrder {
    pub(crate) destination: String,
    /// The database's time in milliseconds. A later order has a higher one.
    pub(crate) revision: i64,
    pub(crate) is_paused: bool,
    pub(crate) who: String,
    pub(crate) note: Option<String>,
}

impl PauseOrder {
    pub(crate) fn is_newer_than(&self, known: &[Self]) -> bool {
        known.iter().all(|other| other.destination != self.destination || other.revision < self.revision)
    }
}

fn key(source: &str) -> String {
    format!("pauses of {source}")
}

/// The orders from this source that the agent has applied.
pub(crate) fn applied(inbox: &Connection, source: &str) -> rusqlite::Result<Vec<PauseOrder>> {
    Ok(note(inbox, &key(source))?.and_then(|json| serde_json::from_str(&json).ok()).unwrap_or_default())
}

impl Turn<'_> {
    /// Applies the orders that are new to this agent.
    pub(crate) fn apply_pause_orders(&self, source: &str, orders: &[PauseOrder]) -> rusqlite::Result<()> {
        let mut known = applied(self, source)?;
        for order in orders {
            if !order.is_newer_than(&known) {
                continue;
            }
            let (name, by) =
                (&order.destination, |did| By { who: order.who.clone(), did, note: order.note.clone() });
            if order.is_paused {
                self.pause(name, &by("PAUSE"))?;
                let backdate = "UPDATE destination SET paused_at_ms = min(paused_at_ms, ?2) WHERE name = ?1";
                self.execute(backdate, params![name, order.revision])?;
            } else if known.iter().any(|one| one.destination == *name && one.is_paused)
                || self.was_paused_before(order)?
            {
                self.resume(name, &by("RESUME"))?;
            }
            known.retain(|one| one.destination != *name);
            known.push(order.clone());
        }
        set_note(self, &key(source), &serde_json::json!(known).to_string())
    }

    /// An old order to resume must not end the pause of a server that is just being set up.
    fn was_paused_before(&self, order: &PauseOrder) -> rusqlite::Result<bool> {
        self.prepare("SELECT 1 FROM destination WHERE name = ?1 AND paused_at_ms <= ?2")?
            .exists(params![order.destination, order.revision])
    }
}
