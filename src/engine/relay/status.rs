//! Records the state of a source for `onceward status` and the alerts.

use std::time::Instant;

use super::{Link, RETRY, RelayError};
use crate::base::clock;
use crate::model::condition::SourceCondition;
use crate::model::reason;

impl Link {
    pub(super) fn succeeded(&mut self) {
        self.failing_since = None;
        let notice = self.notice.clone();
        self.show(
            SourceCondition::Ok,
            notice.or_else(|| self.drift.notice.clone()),
        );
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

    fn show(&mut self, state: SourceCondition, reason: Option<String>) {
        let new = Some((state, reason.clone()));
        let before = std::mem::replace(&mut self.reported, new.clone());
        if before == new && self.is_report_stored {
            return;
        }
        let name = self.source.name.clone();
        match (state, &reason) {
            _ if before == new => {}
            (SourceCondition::Ok, None) if before.is_some() => {
                log::info!("source {name}: works again")
            }
            (SourceCondition::Ok, None) => {}
            (_, reason) => {
                log::warn!(
                    "source {name}: {}",
                    reason.as_deref().map_or(state.as_str(), reason::detail)
                )
            }
        }
        self.is_report_stored = self
            .write(move |turn| turn.show_source(&name, state.as_str(), reason.as_deref()))
            .is_ok();
    }
}
