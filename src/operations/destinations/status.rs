//! The state of one destination, as `status` reports it.

use serde::{Deserialize, Serialize};

use crate::model::condition::DestinationCondition;
use crate::model::lifecycle;
use crate::model::reason::ReasonCode;
use crate::store::inbox::{AccountBalance, Load};

/// One destination.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct DestinationStatus {
    /// Its name.
    pub name: String,
    /// OPEN, WAITING (it asked to slow down), CLOSED (unreachable, or account trouble), PAUSED (by a person), or REMOVED (the settings do
    /// not have it any more).
    pub state: String,
    /// Why, in a few words.
    pub reason: Option<String>,
    /// The code of the reason, for programs.
    pub reason_code: Option<ReasonCode>,
    /// The same in sentences, with what comes next.
    pub text: Option<String>,
    /// Since when, UTC milliseconds.
    pub since_ms: Option<i64>,
    /// The next try, UTC milliseconds.
    pub until_ms: Option<i64>,
    /// The account's balance, if the vendor tells it.
    pub balance: Option<AccountBalance>,
    /// What waits for it.
    #[serde(flatten)]
    pub load: Load,
    /// What has ended today, by how.
    pub today: Vec<(lifecycle::Status, u32)>,
    /// With `by_age`: how many have waited for up to each of [`AGES_S`], and then longer than the last.
    pub by_age: Vec<u32>,
}

/// The steps of `by_age`, in seconds.
pub const AGES_S: [i64; 6] = [60, 600, 3_600, 6 * 3_600, 86_400, 3 * 86_400];

impl DestinationStatus {
    pub(crate) fn condition(&self) -> Option<DestinationCondition> {
        DestinationCondition::parse(&self.state)
    }

    /// Whether messages can go there.
    pub fn sends(&self) -> bool {
        self.condition() == Some(DestinationCondition::Open)
    }

    /// Whether it is closed because the vendor refuses the account, or its credit is used up.
    pub(crate) fn has_account_trouble(&self) -> bool {
        self.condition() == Some(DestinationCondition::Closed)
            && self.reason_code.is_some_and(ReasonCode::is_about_the_account)
    }

    /// Whether a person has stopped just this one, and not all sending.
    pub fn is_stopped_alone(&self) -> bool {
        self.condition() == Some(DestinationCondition::Paused) && self.text.is_some()
    }
}
