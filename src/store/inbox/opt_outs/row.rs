//! An opt-out as both databases store it, and its normalised form in the index.

use rusqlite::ToSql;

use super::alias::is_alias;
use super::defects::Shape;
use crate::model::recipient::{self, Region};
use crate::policy::consent::OptOut;
use crate::policy::opt_out_validity::RecipientKind;
use crate::store::db::{Lossy, RawText, from_row};

/// The columns that identify an opt-out in both `suppress` and the index. A row id cannot, because
/// a restored file reuses ids.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Identity {
    pub recipient: RawText,
    pub destination: RawText,
    pub channel: RawText,
    pub class: RawText,
}

impl Identity {
    pub(crate) fn new(recipient: &str, scope: &OptOut) -> Self {
        Self {
            recipient: recipient.into(),
            destination: scope.destination.as_str().into(),
            channel: scope.channel.as_str().into(),
            class: scope.class.as_str().into(),
        }
    }

    pub(crate) fn scope(&self) -> OptOut {
        OptOut {
            destination: self.destination.lossy().into(),
            channel: self.channel.lossy().into(),
            class: self.class.lossy().into(),
            job: None,
        }
    }

    /// The four columns as parameters ?1 to ?4, followed by `more`.
    pub(crate) fn params<'a>(&'a self, more: &'a [&'a dyn ToSql]) -> impl rusqlite::Params + 'a {
        let own: [&dyn ToSql; 4] = [
            &self.recipient,
            &self.destination,
            &self.channel,
            &self.class,
        ];
        rusqlite::params_from_iter(own.into_iter().chain(more.iter().copied()))
    }
}

/// A row of `suppress`, `suppress_log` or `opt_out`.
#[derive(Clone, Debug)]
pub(crate) struct OptOutRow {
    /// The id in `suppress`, or 0 before the row is inserted.
    pub id: i64,
    pub identity: Identity,
    pub note: Option<String>,
    pub at_ms: i64,
}

impl OptOutRow {
    pub(crate) fn new(recipient: &str, scope: &OptOut, note: Option<&str>, at_ms: i64) -> Self {
        Self {
            id: 0,
            identity: Identity::new(recipient, scope),
            note: note.map(str::to_owned),
            at_ms,
        }
    }

    pub(crate) fn read(row: &rusqlite::Row<'_>) -> rusqlite::Result<Self> {
        let identity = Identity {
            recipient: row.get("recipient")?,
            destination: row.get("destination")?,
            channel: row.get("channel")?,
            class: row.get("class")?,
        };
        from_row!(row => Self { id, identity: identity, note, at_ms })
    }
}

/// An opt-out with the keys of the recipients that it blocks.
#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub row: OptOutRow,
    /// Normalised recipients, the most likely first.
    pub keys: Vec<String>,
    pub(super) shape: Option<String>,
}

impl Entry {
    /// Normalises the recipient for each of `regions`, the current one first. All are needed,
    /// because a row does not record which `region` setting applied when it was written.
    pub(crate) fn new(row: OptOutRow, regions: &[Region]) -> Self {
        let text = row.identity.recipient.lossy();
        let mut keys = Vec::new();
        let mut kind = if is_alias(&text) {
            RecipientKind::Phone
        } else {
            RecipientKind::Unreadable
        };
        for &region in regions {
            kind = kind.min(RecipientKind::of(&text, region));
            for key in recipient::keys(&text, region) {
                if !keys.contains(&key) {
                    keys.push(key);
                }
            }
        }

        let shape = Shape {
            kind,
            scope: row.identity.scope(),
        };
        Self {
            shape: shape.stored(),
            keys,
            row,
        }
    }
}
