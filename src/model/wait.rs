//! Why an unfinished message waits.
//!
//! The view `wait_reason` in `schema.sql` alone decides that. Rust runs its text
//! (`src/store/inbox/rules/views.rs`), so SQL and the agent cannot disagree. A new gate of the
//! dispatcher needs a case in that view.

use crate::base::named::named_enum;

named_enum! {
    /// What an unfinished message waits for.
    WaitReason {
        /// Its send time has not come.
        Scheduled = "SCHEDULED",
        /// The agent is not running, or a problem suspends all sending.
        Suspended = "SUSPENDED",
        /// An operator has paused its destination, or all sending.
        Paused = "PAUSED",
        /// An earlier message with the same `ordering_key` is not finished.
        EarlierMessage = "EARLIER_MESSAGE",
        /// Its outbox has to be read, repaired or asked first.
        Source = "SOURCE",
        /// It is advertising outside the allowed hours, or a late message during the quiet hours.
        SendingHours = "SENDING_HOURS",
        /// Its destination is down, or refuses the account.
        Destination = "DESTINATION",
        /// The vendor has asked the agent to slow down.
        Throttled = "THROTTLED",
        /// It depends on the time, and the clock may be wrong.
        Clock = "CLOCK",
        /// It is tried again after a delay.
        Retry = "RETRY",
        /// It is due, and nothing blocks it.
        Turn = "TURN",
        /// Its request is in flight.
        Response = "RESPONSE",
        /// It is HELD, PARKED or ERROR, and needs a decision.
        Operator = "OPERATOR",
        /// It is still in its outbox.
        Ingest = "INGEST",
        /// Another agent of a shared outbox has it.
        OtherAgent = "OTHER_AGENT",
    }
}
