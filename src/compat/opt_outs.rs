//! The opt-out list in memory, and changes to it without the agent's index. All of this assumes
//! region KR.

use std::collections::HashMap;
use std::sync::{Arc, PoisonError};

use rusqlite::{Connection, TransactionBehavior};

use crate::model::message::Message;
use crate::model::recipient::{self, Region};
use crate::policy::consent::{OptOut, OptOuts, judge, keys};
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{DbError, Use, dropped_sync};
use crate::store::inbox::opt_outs::OptOutRow;
use crate::store::outbox::opt_outs::OptOutList;
use crate::store::outbox::suppress::rows;
use crate::store::outbox::suppress::search::Matches;

impl OptOuts {
    /// An empty list that extends `first`.
    pub fn beyond(first: Arc<OptOuts>) -> Self {
        Self {
            first: Some(first),
            by_recipient: HashMap::new(),
        }
    }

    /// Adds an opt-out. The recipient may be in any spelling.
    pub fn add(&mut self, recipient: &str, opt_out: OptOut) {
        for key in recipient::keys(recipient, Region::KOREA) {
            self.by_recipient
                .entry(key.into())
                .or_default()
                .push(opt_out.clone());
        }
    }

    /// The reason for skipping the message, if its recipient has opted out.
    pub fn judge(&self, message: &Message) -> Option<String> {
        if let Some(reason) = self.first.as_ref().and_then(|first| first.judge(message)) {
            return Some(reason);
        }
        if self.by_recipient.is_empty() {
            return None;
        }

        let keys = keys(message, Region::KOREA);
        keys.iter()
            .find_map(|key| judge(self.by_recipient.get(key.as_str())?, message))
    }
}

impl OptOutList {
    /// The result of the last [`Self::current`].
    pub fn last_known(&self) -> Arc<OptOuts> {
        let loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        loaded.1.clone()
    }

    /// Loads the whole list into memory, for library users. The agent never calls this.
    pub fn current(&self) -> Result<Arc<OptOuts>, DbError> {
        let mut loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        let head = Some(self.head()?);

        if loaded.0 != head {
            let mut all = OptOuts::default();
            for page in rows::pages(&OUTBOX.open(self.path(), Use::Reading)?) {
                for row in page.map_err(|error| DbError::new(self.path(), error))? {
                    all.add(&row.identity.recipient.lossy(), row.identity.scope());
                }
            }
            *loaded = (head, Arc::new(all));
        }
        Ok(loaded.1.clone())
    }
}

/// Adds opt-outs in one transaction. Returns the number of new rows.
pub fn add(
    outbox: &mut Connection,
    recipients: &[&str],
    opt_out: &OptOut,
    note: Option<&str>,
    at_ms: i64,
) -> rusqlite::Result<usize> {
    let tx = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;

    let mut added = 0;
    for text in recipients {
        let recipient = recipient::stored_form(text, Region::KOREA);
        let row = OptOutRow::new(&recipient, opt_out, note, at_ms);
        added += usize::from(rows::insert(&tx, &row)?);
    }

    tx.commit()?;
    dropped_sync::check(outbox)?;
    Ok(added)
}

/// Removes the opt-outs with exactly this scope that are not newer than `until_ms`. Returns how
/// many recipients had one.
pub fn remove(
    outbox: &mut Connection,
    recipients: &[&str],
    opt_out: &OptOut,
    until_ms: i64,
) -> rusqlite::Result<usize> {
    let mut matches = Matches::of_recipients(outbox, None, Region::KOREA, recipients)?;
    let tx = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;

    let mut removed = 0;
    for text in recipients {
        removed += usize::from(!matches.delete(&tx, text, opt_out, until_ms)?.is_empty());
    }

    tx.commit()?;
    dropped_sync::check(outbox)?;
    Ok(removed)
}
