//! The fields of a request that faults, reports and the ledger depend on, whichever API received
//! it.

/// What the vendor reads of a message.
#[derive(Default)]
pub(crate) struct Message {
    pub id: String,
    /// Who gets its reports.
    pub account: String,
    pub recipient: String,
    /// BizPpurio's `type`.
    pub kind: String,
    /// BizPpurio's code if there is something wrong with it.
    pub refusal: Option<u16>,
    /// Which request for this message it is, from 1.
    pub arrived: u32,
}
