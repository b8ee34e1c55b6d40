//! Keeps a followed table's new rows from overtaking a bulk hold or cancellation that waits for them.
//!
//! The command's first pass has emptied the queue, so the dispatcher would claim such a row before
//! the second pass. Only the messages that the command is about to stop are blocked.

use std::sync::Arc;

use super::RequestGate;
use crate::model::recipient::Region;
use crate::store::inbox::{Filter, Turn};

/// The filter of a running command.
pub(super) struct Stop {
    filter: Filter,
    region: Region,
}

impl Stop {
    /// The command itself reports a filter that fails.
    pub(super) fn covers(&self, turn: &Turn<'_>, row: i64) -> bool {
        let found = self.filter.among(self.region, turn, &[row]);
        found.is_ok_and(|rows| !rows.is_empty())
    }
}

/// Dropping this lets the relays unblock whatever the command has not stopped.
pub(crate) struct RunningStop {
    gate: RequestGate,
    sources: Vec<String>,
    stop: Arc<Stop>,
}

impl RequestGate {
    pub(crate) fn begin_stop(
        &self,
        sources: Vec<String>,
        filter: Filter,
        region: Region,
    ) -> RunningStop {
        let stop = Arc::new(Stop { filter, region });
        for source in &sources {
            self.with(source, |gate| gate.stops.push(stop.clone()));
        }

        RunningStop {
            gate: self.clone(),
            sources,
            stop,
        }
    }
}

impl Drop for RunningStop {
    fn drop(&mut self) {
        for source in &self.sources {
            self.gate.with(source, |gate| {
                gate.stops.retain(|stop| !Arc::ptr_eq(stop, &self.stop));
                gate.request_unblock();
            });
        }
    }
}
