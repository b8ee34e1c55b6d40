//! `on_conflict = "keep_first"`: when a recomputed message is only a repeat of the first one with
//! its key.

use super::lifecycle::Status;
use super::message::Message;
use super::recipient::frozen;
use super::{content, fingerprint};

/// The message that has a key already.
pub(crate) struct First {
    pub(crate) kind: String,
    pub(crate) recipient: String,
    pub(crate) payload: String,
    pub(crate) status: Status,
    pub(crate) is_wiped: bool,
}

impl First {
    pub(crate) fn waiting(message: &Message) -> Self {
        let Message {
            kind,
            recipient,
            payload,
            ..
        } = message.clone();
        Self {
            kind,
            recipient,
            payload,
            status: Status::Pending,
            is_wiped: false,
        }
    }

    pub(crate) fn is_repeated_by(&self, later: &Message) -> bool {
        if self.kind != later.kind {
            return false;
        }
        if self.is_wiped {
            return true;
        }

        // The customer has got nothing, so other content may be the correction.
        let needs_correction = matches!(self.status, Status::Parked | Status::Failed);
        !needs_correction
            && identity(&self.kind, &self.recipient, &self.payload)
                == identity(&later.kind, &later.recipient, &later.payload)
    }
}

/// Like a fingerprint, but of the payload it covers only the recipient's country.
pub(crate) fn identity(kind: &str, recipient: &str, payload: &str) -> String {
    let recipient = frozen::in_country(recipient, frozen::country(payload).as_deref());
    let region = content::region(payload).filter(|_| !recipient.starts_with('+'));
    fingerprint::of_parts(
        kind,
        &recipient,
        &region.map(|region| region.to_string()).unwrap_or_default(),
    )
}
