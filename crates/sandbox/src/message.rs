//! The fields of a request that faults, reports and the ledger depend on, whichever API received
//! it.

/// What the vendor reads of a message.
#[derive(Default)]
pub(crate) struct Message {
    pub id: String,
    /// The account that gets its reports.
    pub account: String,
    pub recipient: String,
    /// BizPpurio's `type`.
    pub kind: String,
    /// BizPpurio's error code, if the message is invalid.
    pub refusal: Option<u16>,
    /// The number of this request among those for the message, from 1.
    pub arrived: u32,
}
