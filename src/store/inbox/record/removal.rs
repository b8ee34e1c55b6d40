//! Why an update took a message out of its list.
//!
//! All causes share the code `ROW_REMOVED`, and differ only in the detail, on which no decision
//! depends. A detail never quotes a cell, because a reason outlasts an erasure.

use crate::model::reason::Reason;

crate::base::named::named_enum! {
    /// A cause of removal.
    Removal {
        /// The cause was not recorded, or a restore has lost it.
        Unknown = "ROW_REMOVED: an update of its list cancelled it",
        Deleted = "ROW_REMOVED: it is no longer in its list",
        /// Its row is gone, but a new row has its number or its name.
        Unmatched = "ROW_REMOVED: its row is gone, and a new row may replace it",
        Struck = "ROW_REMOVED: its row was struck through",
        /// The row fails the condition on a status column.
        Status = "ROW_REMOVED: its status changed to one that its list does not send",
        /// The row fails the condition on any other column.
        Condition = "ROW_REMOVED: its row has a value that its list does not send",
        OtherNumber = "ROW_REMOVED: the phone number in its row changed",
        TooLate = "ROW_REMOVED: its row changed too late for it to be sent",
        /// Another list has the same reminder.
        Duplicate = "ROW_REMOVED: another list has the same reminder",
        /// An update of another list dropped the appointment.
        OtherList = "ROW_REMOVED: its appointment was moved or removed in another list",
        /// Its new slot was reminded while the update ran.
        AlreadyReminded = "ROW_REMOVED: its number was already reminded of the new time",
    }
}

impl Removal {
    /// The reason as it is stored.
    pub(crate) fn reason(self) -> &'static str {
        self.as_str()
    }

    pub(crate) fn of(reason: Reason<'_>) -> Self {
        Self::ALL
            .iter()
            .copied()
            .find(|known| Reason::parse(known.reason()) == reason)
            .unwrap_or(Self::Unknown)
    }
}
