//! Whole reasons and notes that are recognised by their exact text, in stored data and by the other
//! agents of a shared outbox. **Never reword them.**

/// The outbox's reason for a SENT message that was not delivered.
pub(crate) const UNDELIVERED: &str = "UNDELIVERED: the vendor has reported that it did not arrive";
/// The reason, in the inbox too, if that is only assumed.
pub(crate) const NO_FALLBACK_REPORT: &str = "UNDELIVERED: it failed on its first channel, and no report of the fallback came within three days";
/// Holds a message that was fetched from a shared outbox, until the action that fetched it is
/// applied.
pub(crate) const FETCHED: &str = "HOLD: fetched from the shared outbox";
/// The reason that PostgreSQL's trigger gives to a row with a content that its key has had before.
pub(crate) const REPEAT: &str = "OTHER_CONTENT: it repeats an earlier row with its dedup_key";
/// The audit note of a release that follows from a decision on another version.
pub(crate) const FREED: &str = "decided on its correction";
/// A `GLOB` pattern for the reason of a message that waits until a job has read its customer's flag.
pub(crate) const WAITS_FOR_FLAG: &str = "JOB_WAIT: the job *";
/// The same, only if the job refuses the message so far.
pub(crate) const WAITS_FOR_YES: &str = "JOB_WAIT: the job * has read that this customer refuses*";
/// How the detail of a destination's KIND_WAITS begins. The kinds follow, separated by `, `.
pub(crate) const KINDS_WAITING: &str = "unknown outcomes for messages of kind ";
/// The detail of HOLD and CANCEL when the operator wrote no note.
pub(crate) const NO_NOTE: &str = "no reason given";
/// The audit note of an outcome that was settled on the page.
pub(crate) const ASKED: &str = "asked the vendor";
pub(crate) const SETTLED_SENT: &str = "the vendor has sent it";
pub(crate) const SETTLED_FAILED: &str = "it did not arrive";
pub(crate) const SETTLED_NOT_SENT: &str = "the vendor never got it";
