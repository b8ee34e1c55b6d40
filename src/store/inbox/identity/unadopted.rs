//! The outboxes that `adopt` has not read yet. Each may have a result or a cancellation for a
//! message that is waiting here.

use rusqlite::{Connection, Result};

use crate::store::inbox::{Meta, Turn, meta, remove_meta, set_meta};

pub(crate) fn contains(inbox: &Connection, source: &str) -> Result<bool> {
    Ok(meta(inbox, Meta::Unadopted.of(source))?.is_some())
}

pub(crate) fn all(inbox: &Connection) -> Result<Vec<String>> {
    Ok(Meta::Unadopted
        .all(inbox)?
        .into_iter()
        .map(|(source, _)| source)
        .collect())
}

impl Turn<'_> {
    /// Replaces the list of unadopted sources.
    pub(crate) fn mark_unadopted(&self, sources: &[String]) -> Result<()> {
        for source in &all(self)? {
            self.mark_adopted(source)?;
        }
        for source in sources {
            self.add_unadopted(source)?;
        }
        Ok(())
    }

    pub(crate) fn add_unadopted(&self, source: &str) -> Result<()> {
        set_meta(self, Meta::Unadopted.of(source), "")
    }

    pub(crate) fn mark_adopted(&self, source: &str) -> Result<()> {
        remove_meta(self, Meta::Unadopted.of(source)).map(drop)
    }
}
