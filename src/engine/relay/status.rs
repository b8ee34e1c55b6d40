//! Records the state of a source for `onceward status` and the alerts.

use std::time::Instant;

use super::{Link, RETRY, RelayError};
use crate::base::clock;
use crate::model::condition::SourceCondition;
use crate::model::reason;

impl Link {
    pub(super) fn succeeded(&mut self) {
        self.failing_since = None;

        let notice = self.notice.as_ref().or(self.drift.notice.as_ref());
        self.show(SourceCondition::Ok, notice.cloned());
    }

    pub(super) fn failed(&mut self, error: &RelayError, began: Instant) {
        // A file that is being replaced looks damaged for a moment, so brief failures are not
        // reported.
        let since = *self.failing_since.get_or_insert(began);
        if clock::mono().saturating_duration_since(since) < RETRY {
            return;
        }

        self.show_trouble(&error.to_string());
    }

    pub(super) fn show_trouble(&mut self, trouble: &str) {
        self.show(SourceCondition::Trouble, Some(trouble.to_owned()));
    }

    /// Logs and stores the state, if it has changed.
    fn show(&mut self, state: SourceCondition, reason: Option<String>) {
        let before = self.reported.replace((state, reason.clone()));
        let has_changed = before != self.reported;
        if !has_changed && self.is_report_stored {
            return;
        }

        let name = self.source.name.clone();
        let is_well = state == SourceCondition::Ok && reason.is_none();
        if has_changed && !is_well {
            log::warn!(
                "source {name}: {}",
                reason.as_deref().map_or(state.as_str(), reason::detail)
            );
        } else if has_changed && before.is_some() {
            log::info!("source {name}: working again");
        }

        let stored =
            self.write(move |turn| turn.show_source(&name, state.as_str(), reason.as_deref()));
        self.is_report_stored = stored.is_ok();
    }
}
