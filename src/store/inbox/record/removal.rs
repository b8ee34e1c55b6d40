//! Why an update took a message out of its list.
//!
//! All causes share the code `ROW_REMOVED`, and differ only in the detail, on which no decision
//! depends. A detail never quotes a cell, because a reason outlasts an erasure.

use crate::model::reason::Reason;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Removal {
    /// The cause was not recorded, or a restore has lost it.
    Unknown,
    Deleted,
    /// Its row is gone, but a new row has its number or its name.
    Unmatched,
    Struck,
    /// The row fails the condition on a status column.
    Status,
    /// The row fails the condition on any other column.
    Condition,
    OtherNumber,
    TooLate,
    /// Another list has the same reminder.
    Duplicate,
    /// An update of another list dropped the appointment.
    OtherList,
    /// Its new slot was reminded while the update ran.
    AlreadyReminded,
}

impl Removal {
    const KNOWN: [Self; 10] = [
        Self::Deleted,
        Self::Unmatched,
        Self::Struck,
        Self::Status,
        Self::Condition,
        Self::OtherNumber,
        Self::TooLate,
        Self::Duplicate,
        Self::OtherList,
        Self::AlreadyReminded,
    ];

    /// The reason as it is stored.
    pub(crate) const fn reason(self) -> &'static str {
        match self {
            Self::Unknown => "ROW_REMOVED: an update of its list cancelled it",
            Self::Deleted => "ROW_REMOVED: it is no longer in its list",
            Self::Unmatched => "ROW_REMOVED: its row is gone, and a new row may replace it",
            Self::Struck => "ROW_REMOVED: its row was struck through",
            Self::Status => "ROW_REMOVED: its status changed to one that its list does not send",
            Self::Condition => "ROW_REMOVED: its row has a value that its list does not send",
            Self::OtherNumber => "ROW_REMOVED: the phone number in its row changed",
            Self::TooLate => "ROW_REMOVED: its row changed too late for it to be sent",
            Self::Duplicate => "ROW_REMOVED: another list has the same reminder",
            Self::OtherList => "ROW_REMOVED: its appointment was moved or removed in another list",
            Self::AlreadyReminded => "ROW_REMOVED: its number was already reminded of the new time",
        }
    }

    pub(crate) fn of(reason: Reason<'_>) -> Self {
        Self::KNOWN
            .into_iter()
            .find(|known| Reason::parse(known.reason()) == reason)
            .unwrap_or(Self::Unknown)
    }
}
