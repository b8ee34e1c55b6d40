//! The rules about a stored message. They only read, so a write, its dry run and the page all ask the
//! same function.
//!
//! - `holds`: which holds a message gets.
//! - `objection`, `resend`, `lost_fallback`: whether a message may go again.
//! - `skips`, `same_text`, `printed`, `handled`: which messages a bulk action leaves to a person.
//! - `versions`: whether the customer has another version of a key.
//! - `overtaken`: whether a later message of its ordering key has gone.
//! - `seen`: whether a key has changed since a person was asked about it.
//! - `names`: whether a destination is still the same one.
//! - `causes`, `views`: why a message waits or has failed.

pub(crate) mod causes;
pub(crate) mod handled;
pub(crate) mod holds;
pub(crate) mod latest;
pub(crate) mod line;
pub(crate) mod lost_fallback;
pub(crate) mod names;
pub(crate) mod objection;
pub(crate) mod overtaken;
pub(crate) mod printed;
pub(crate) mod resend;
pub(crate) mod same_text;
pub(crate) mod seen;
pub(crate) mod skips;
pub(crate) mod versions;
pub(crate) mod views;
