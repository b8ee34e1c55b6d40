//! Paces the lookups of messages in doubt, such as those that were waiting in a backup. Each round
//! asks the vendor about all of them. Rounds repeat, because lookups fail and vendors list messages
//! late. The pauses grow, because most of the messages were never sent.

use std::time::{Duration, Instant};

const PAUSE_MIN: Duration = Duration::from_secs(15);
const PAUSE_MAX: Duration = Duration::from_secs(6 * 3_600);

/// The progress of the current round, or the time of the next.
#[derive(Clone, Debug)]
pub(crate) struct Comparison {
    /// The inbox row that this round has reached. 0 at its start.
    last_row: i64,
    /// The earliest start of a round. `None` if there is no need to wait.
    next_round: Option<Instant>,
    /// The pause that follows the current round.
    pause: Duration,
}

impl Default for Comparison {
    fn default() -> Self {
        Self {
            last_row: 0,
            next_round: None,
            pause: PAUSE_MIN,
        }
    }
}

impl Comparison {
    /// The id of the inbox row after which the round continues. `None` between rounds.
    pub(crate) fn position(&self, now: Instant) -> Option<i64> {
        let is_in_round = self.next_round.is_none_or(|next| next <= now);
        is_in_round.then_some(self.last_row)
    }

    /// Moves the position to `next`, the next inbox row in doubt. `None` ends the round.
    pub(crate) fn advance(&mut self, next: Option<i64>, now: Instant) {
        *self = match next {
            Some(last_row) => Self { last_row, ..*self },
            // The round has found no message in doubt.
            None if self.last_row == 0 => Self::default(),
            None => Self {
                last_row: 0,
                next_round: Some(now + self.pause),
                pause: (self.pause * 4).min(PAUSE_MAX),
            },
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_become_rarer_while_messages_stay_in_doubt() {
        let mut comparison = Comparison::default();
        let mut now = crate::base::clock::mono();
        comparison.advance(None, now);
        for pause in [15, 60, 240].map(Duration::from_secs) {
            assert_eq!(comparison.position(now), Some(0));
            comparison.advance(Some(7), now);
            assert_eq!(comparison.position(now), Some(7));
            comparison.advance(None, now);
            assert_eq!(comparison.position(now + pause / 2), None);
            now += pause;
        }
    }
}
