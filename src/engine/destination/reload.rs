//! What a destination keeps when the settings are reloaded.

use std::time::Instant;

use super::Destination;
use crate::config::{DestinationSettings, Settings};

impl Destination {
    /// Whether no request is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.free == self.settings.threads
    }

    /// The destinations for new settings. One that keeps its account keeps its state, also under a
    /// new name. All of `old` must be idle.
    pub(crate) fn reloaded(old: &[Self], settings: &Settings, now: Instant) -> Vec<Self> {
        let agents = old.iter().map(|one| one.agents).max().unwrap_or(1);

        let reload = |new: &DestinationSettings| {
            let was_closed = false;
            let fresh = Self {
                agents,
                ..Self::new(new, was_closed, now)
            };

            match Self::predecessor(old, new, settings) {
                Some(earlier) => earlier.clone().with_settings_of(fresh, now),
                None => fresh,
            }
        };
        settings.destinations.iter().map(reload).collect()
    }

    /// The old destination that `new` continues. It has the same account, and either the same name
    /// or one that the new settings no longer have.
    fn predecessor<'a>(
        old: &'a [Self],
        new: &DestinationSettings,
        settings: &Settings,
    ) -> Option<&'a Self> {
        let on_account = || {
            old.iter()
                .filter(|one| one.settings.account() == new.account())
        };

        if let Some(same_name) = on_account().find(|one| one.settings.name == new.name) {
            return Some(same_name);
        }
        on_account().find(|one| settings.destination(&one.settings.name).is_none())
    }

    /// Takes from `fresh` all that derives from the settings, and keeps the breakers.
    fn with_settings_of(self, fresh: Self, now: Instant) -> Self {
        if self.settings == fresh.settings {
            return self;
        }

        let Self {
            name,
            free,
            gap,
            polls,
            settings,
            receiver,
            ..
        } = fresh;
        let next_start = self.next_start.min(now + gap * self.agents);
        let mut kept = Self {
            name,
            free,
            gap,
            next_start,
            polls,
            settings,
            receiver,
            ..self
        };

        // The change may be the fix. The breakers stay tripped until a trial succeeds, so a
        // failover goes on without a new delay.
        kept.try_now(now);
        kept.close_if_misconfigured(now);
        if kept.settings.close_after_unknown == 0 {
            kept.outcomes.succeed();
            kept.kinds.clear();
        }
        kept
    }
}
