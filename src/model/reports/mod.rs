//! What vendors say later: whether a message has reached the customer.
//!
//! Reports come early, late, twice and out of order, and they contradict each other. The resulting delivery does not
//! depend on the order: one "delivered" is enough, and nothing takes it back.

mod vendor;

use rusqlite::types::{FromSql, FromSqlError, FromSqlResult, ToSql, ToSqlOutput, ValueRef};

pub use self::vendor::Resemblance;
pub(crate) use self::vendor::{
    AwaitedReport, Balance, LookupQuery, OptOutScope, Progress, VendorOptOut, VendorReport,
};
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;

/// One report.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report {
    /// What it says about what, in the vendor's ids. The same again is a repeat.
    pub item: String,
    /// Our reference; empty if it names none.
    pub message_id: MessageId,
    /// Whether the customer has it, if the report says so.
    pub delivery: Option<Delivery>,
    /// The vendor's code.
    pub code: Option<String>,
    /// What the code means.
    pub text: String,
}

/// What the vendor says became of a message with an unknown outcome.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LookedUp {
    /// SENT, FAILED, or PENDING if the vendor never received it.
    pub status: Status,
    /// The vendor's code.
    pub code: String,
    /// The vendor's own id.
    pub vendor_ref: Option<String>,
}

/// Whether a message has reached the customer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Delivery {
    /// It has.
    Delivered,
    /// It has not, and will not.
    Undelivered,
}

impl Delivery {
    /// As it stands in the database.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Delivered => "DELIVERED",
            Self::Undelivered => "UNDELIVERED",
        }
    }
}

/// The new status of a message that has a report, if it gets one. The vendor had the message, so it must not be sent again.
pub(crate) fn status_after_report(status: Status, delivery: Option<Delivery>) -> Option<Status> {
    use Status::*;
    match (status, delivery) {
        (Pending | Held | Parked | Error, Some(Delivery::Undelivered)) => Some(Failed),
        (Pending | Held | Parked | Error, _) | (Failed, Some(Delivery::Delivered)) => Some(Sent),
        _ => None,
    }
}

impl ToSql for Delivery {
    fn to_sql(&self) -> rusqlite::Result<ToSqlOutput<'_>> {
        Ok(self.as_str().into())
    }
}

impl FromSql for Delivery {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        match value.as_str()? {
            "DELIVERED" => Ok(Self::Delivered),
            "UNDELIVERED" => Ok(Self::Undelivered),
            _ => Err(FromSqlError::InvalidType),
        }
    }
}
