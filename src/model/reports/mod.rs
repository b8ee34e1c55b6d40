//! Delivery reports: a vendor's later notices of whether a message reached the customer.
//!
//! Reports can be early, repeated, out of order or contradictory. Everything that a vendor says
//! about a message is therefore stored as a report, and `src/store/inbox/results/reports/apply.rs`
//! derives the result from all of them.
//!
//! # Invariants
//!
//! - The result does not depend on the order of the reports: "delivered" always wins.
//! - **A message with a report is not sent again,** whatever the report says and whenever it
//!   arrives.

mod vendor;

use rusqlite::types::{Assign, FromSql, FromSqlError, FromSqlResult, ToSql, ValueRef};

pub(crate) use self::vendor::Resemblance;
pub(crate) use self::vendor::{
    AwaitedReport, Balance, LookupQuery, OptOutScope, Progress, VendorOptOut, VendorReport,
};
use crate::base::named::named_enum;
use crate::model::lifecycle::Status;

/// The result of looking up a message with an unknown outcome.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LookedUp {
    /// SENT, FAILED, or PENDING if the vendor never received it.
    pub status: Status,
    /// The vendor's code.
    pub code: String,
    /// The vendor's own id.
    pub vendor_ref: Option<String>,
}

named_enum! {
    /// Whether a message has reached the customer.
    Delivery {
        /// The customer has it.
        Delivered = "DELIVERED",
        /// Delivery has failed permanently.
        Undelivered = "UNDELIVERED",
    }
}

/// The new status of a message that has a report, if it gets one. The vendor had the message, so it
/// must not be sent again.
pub(crate) fn status_after_report(status: Status, delivery: Option<Delivery>) -> Option<Status> {
    use Status::*;
    match (status, delivery) {
        (Pending | Held | Parked | Error, Some(Delivery::Undelivered)) => Some(Failed),
        (Pending | Held | Parked | Error, _) | (Failed, Some(Delivery::Delivered)) => Some(Sent),
        _ => None,
    }
}

impl ToSql for Delivery {
    fn to_sql(&self, place: Assign) -> rusqlite::Result<()> {
        self.as_str().to_sql(place)
    }
}

impl FromSql for Delivery {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        Self::parse(value.as_str()?).ok_or(FromSqlError::InvalidType)
    }
}
