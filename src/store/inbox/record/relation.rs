//! How a message derives from another: the columns `role` and `parent`.
//!
//! | Role | Key | Id |
//! |---|---|---|
//! | `CONFLICT` | `KEY#FINGERPRINT` | a hash of the original's id and the fingerprint |
//! | `CONFLICT`, of a return (`queue/repeats.rs`) | `KEY#3:HASH`, with a hash of its id | a hash of the last id with its content |
//! | `SHARED_CONFLICT` | `KEY#0:HASH`, from PostgreSQL | from its own outbox row |
//! | `COPY` | its parent's, then `#resend` until the key is free | a hash of its parent's id |
//! | `TOMBSTONE` | `#handed-back:ROW:KEY` | `ID#ROW` |
//!
//! # Invariants
//!
//! - **A key's spelling does not decide what is sent.** An application's own key can look like any
//!   of these, so only `role` and `parent` link a message to another.
//! - **Ids are derived, not random.** A conflict or copy that is recreated after a restore
//!   therefore gets the id that the vendor already knows.

use crate::model::fingerprint;
use crate::model::message::{Message, MessageId};

const COPY_SUFFIX: &str = "#resend";
const COPY_ID_PREFIX: &str = "ow-r";
const CONFLICT_ID_PREFIX: &str = "ow-v";
const RETURN_ID_PREFIX: &str = "ow-vr";

crate::base::named::named_enum! {
    /// How a message derives from its parent. An original has no role.
    Role {
        /// A message that reused its parent's key with other content.
        Conflict = "CONFLICT",
        /// A conflict that has a row, and requests, of its own in a shared outbox.
        SharedConflict = "SHARED_CONFLICT",
        /// A copy that `resend` made.
        Copy = "COPY",
        /// What remains of a message that was handed back to a shared outbox.
        Tombstone = "TOMBSTONE",
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Relation {
    pub(crate) role: Role,
    /// The parent's key, in the same source. Retention may have deleted that message.
    pub(crate) parent: String,
}

impl Relation {
    /// Infers the relation of a message from its key and id, because an outbox has no such columns.
    pub(crate) fn of_arrival(message: &Message) -> Option<Self> {
        let Message {
            dedup_key: key,
            message_id: id,
            ..
        } = message;

        if let Some(parent) = key.strip_suffix(COPY_SUFFIX)
            && is_copy_id(id)
        {
            return Some(Self {
                role: Role::Copy,
                parent: parent.to_owned(),
            });
        }

        let parent = fingerprint::original_key(key)?;
        let role = if key[parent.len()..].starts_with("#0:") {
            Role::SharedConflict
        } else if id.as_str().starts_with(CONFLICT_ID_PREFIX) {
            Role::Conflict
        } else {
            return None;
        };
        Some(Self {
            role,
            parent: parent.to_owned(),
        })
    }
}

/// SQL: whether `copy` is a child of the current row of `inbox`. The range of keys lets their index
/// find it.
pub(in crate::store::inbox) const IS_CHILD: &str =
    "copy.source = inbox.source AND copy.dedup_key > inbox.dedup_key || '#' AND copy.dedup_key < inbox.dedup_key || '$'
     AND copy.parent = inbox.dedup_key";

/// The keys that a copy may get, in order of preference.
pub(in crate::store::inbox) fn copy_keys(parent: &str) -> impl Iterator<Item = String> {
    (1..).map(move |count| format!("{parent}{}", COPY_SUFFIX.repeat(count)))
}

pub(in crate::store::inbox) fn conflict_key(original: &str, fingerprint: &str) -> String {
    format!("{original}#{fingerprint}")
}

/// The key of the list's row that a message is, or is a copy of. Applications cannot choose the
/// keys of a list.
pub(crate) fn list_row_key(key: &str) -> &str {
    key.trim_end_matches(COPY_SUFFIX)
}

pub(crate) fn copy_id(parent: &MessageId) -> MessageId {
    derived_id(COPY_ID_PREFIX, parent.as_str())
}

pub(crate) fn is_copy_id(id: &MessageId) -> bool {
    id.as_str().starts_with(COPY_ID_PREFIX)
}

pub(crate) fn conflict_id(original: &MessageId, fingerprint: &str) -> MessageId {
    derived_id(CONFLICT_ID_PREFIX, &format!("{original} {fingerprint}"))
}

pub(in crate::store::inbox) fn return_id(earlier: &MessageId) -> MessageId {
    derived_id(RETURN_ID_PREFIX, earlier.as_str())
}

/// What stands for the fingerprint in the key of a return, whose real one is taken. `None` for any other
/// id.
pub(in crate::store::inbox) fn return_fingerprint(id: &MessageId) -> Option<String> {
    let is_return = id.as_str().starts_with(RETURN_ID_PREFIX);
    is_return.then(|| fingerprint::of_parts("", "", id.as_str()))
}

pub(in crate::store::inbox) fn derived_id(prefix: &str, text: &str) -> MessageId {
    let digest = ring::digest::digest(&ring::digest::SHA256, text.as_bytes());
    MessageId::new(format!("{prefix}{}", hex::encode(&digest.as_ref()[..13])))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_applications_own_key_has_no_relation() {
        let conflict = format!("A#3:{}", "a".repeat(32));
        let shared = format!("A#0:{}", "a".repeat(32));
        for (key, id, expected) in [
            ("A#resend", "ow-r1", Some(Role::Copy)),
            ("A#resend", "ow-1", None),
            (&conflict, "ow-v1", Some(Role::Conflict)),
            (&conflict, "ow-1", None),
            (&shared, "ow-1", Some(Role::SharedConflict)),
            ("A#3:abc", "ow-v1", None),
        ] {
            let message = Message {
                dedup_key: key.into(),
                ..Message::for_tests(id)
            };
            assert_eq!(
                Relation::of_arrival(&message),
                expected.map(|role| Relation {
                    role,
                    parent: "A".into()
                }),
                "{key}"
            );
        }
    }
}
