//! The state of one destination, as `status` reports it.

use serde::{Deserialize, Serialize};

use crate::model::condition::DestinationCondition;
use crate::model::lifecycle;
use crate::model::reason::ReasonCode;
use crate::model::reason::markers::KINDS_WAITING;
use crate::store::inbox::{AccountBalance, Load};

/// One destination.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct DestinationStatus {
    /// The destination's name.
    pub name: String,
    /// OPEN, WAITING (the vendor asked to slow down), CLOSED (unreachable, or account trouble),
    /// PAUSED (by an operator), or REMOVED (no longer in the settings).
    pub state: String,
    /// The reason for the state.
    pub reason: Option<String>,
    /// The code of the reason, for programs.
    pub reason_code: Option<ReasonCode>,
    /// The state and the next step, as sentences.
    pub text: Option<String>,
    /// When the state began, UTC milliseconds.
    pub since_ms: Option<i64>,
    /// The next retry, UTC milliseconds.
    pub until_ms: Option<i64>,
    /// The account's balance, if the vendor reports it.
    pub balance: Option<AccountBalance>,
    /// The destination's backlog.
    #[serde(flatten)]
    pub load: Load,
    /// Messages that finished today, by status.
    pub today: Vec<(lifecycle::Status, u32)>,
    /// With `by_age`: the number of queued messages in each bucket of [`AGES_S`], then the number
    /// of older ones.
    pub by_age: Vec<u32>,
}

/// The upper bounds of the `by_age` buckets, in seconds.
pub(crate) const AGES_S: [i64; 6] = [60, 600, 3_600, 6 * 3_600, 86_400, 3 * 86_400];

impl DestinationStatus {
    pub(crate) fn condition(&self) -> Option<DestinationCondition> {
        DestinationCondition::parse(&self.state)
    }

    /// Whether the destination is OPEN.
    pub fn sends(&self) -> bool {
        self.condition() == Some(DestinationCondition::Open)
    }

    /// Whether it is closed because the vendor refuses the account, or its credit is used up.
    pub(crate) fn has_account_trouble(&self) -> bool {
        self.condition() == Some(DestinationCondition::Closed)
            && self
                .reason_code
                .is_some_and(ReasonCode::is_about_the_account)
    }

    /// Whether it is open, but lets messages of this kind go only as trials.
    pub(crate) fn holds_back(&self, kind: &str) -> bool {
        let reason = self.reason.as_deref().unwrap_or_default();
        let kinds = reason.strip_prefix(KINDS_WAITING).unwrap_or_default();
        self.reason_code == Some(ReasonCode::KindWaits) && kinds.split(", ").any(|one| one == kind)
    }

    /// Whether the destination has its own pause, as opposed to a global one.
    pub fn is_stopped_alone(&self) -> bool {
        self.condition() == Some(DestinationCondition::Paused) && self.text.is_some()
    }
}
