//! Rebuilds the `resend` copies that a restore has lost and that a vendor has reported. A copy
//! proves that its parent had failed.
//!
//! A copy's id is a hash of its parent's, so finding the parent means trying every message in
//! doubt. Each turn tries one page of them.

use serde::{Deserialize, Serialize};

use crate::model::lifecycle::Status;
use crate::model::reason::{Occasion, ReasonCode};
use crate::store::inbox::actions::resend::CopyTerms;
use crate::store::inbox::meta_keys::set_meta_json;
use crate::store::inbox::record::event_group::Lineage;
use crate::store::inbox::record::relation::copy_id;
use crate::store::inbox::rules::holds::{Subject, due};
use crate::store::inbox::rules::resend::NewCopy;
use crate::store::inbox::{By, Did, Meta, Turn, is_retained, meta, named, records, remove_meta};

const PAGE: usize = 64;

/// The progress of a search, as stored in `meta`.
#[derive(Default, Serialize, Deserialize)]
struct Search {
    after: i64,
    /// The search must run again, because another report has arrived since it began.
    repeats: bool,
}

impl Turn<'_> {
    /// Starts the search, or makes a running one repeat. Call this when a report names a copy that
    /// the inbox does not have.
    pub(in crate::store::inbox) fn start_copy_search(&self) -> rusqlite::Result<()> {
        match self.copy_search()? {
            Some(mut search) => {
                search.repeats = true;
                set_meta_json(self, Meta::CopySearch, &search)
            }
            None => self.search_page(Search::default()),
        }
    }

    pub(crate) fn continue_copy_search(&self) -> rusqlite::Result<()> {
        match self.copy_search()? {
            Some(search) => self.search_page(search),
            None => Ok(()),
        }
    }

    fn copy_search(&self) -> rusqlite::Result<Option<Search>> {
        Ok(meta(self, Meta::CopySearch)?
            .map(|json| serde_json::from_str(&json).unwrap_or_default()))
    }

    fn search_page(&self, mut search: Search) -> rusqlite::Result<()> {
        for _ in 0..PAGE {
            match self.next_in_doubt(search.after)? {
                Some(id) => {
                    self.recover_copies_of(id)?;
                    search.after = id;
                }
                None if search.repeats => search = Search::default(),
                None => return remove_meta(self, Meta::CopySearch).map(drop),
            }
        }
        set_meta_json(self, Meta::CopySearch, &search)
    }

    /// Rebuilds each generation of a message's copies, up to the last that a report names.
    pub(in crate::store::inbox) fn recover_copies_of(&self, id: i64) -> rusqlite::Result<()> {
        let Some(mut parent) = records(self, &[id])?.pop() else {
            return Ok(());
        };

        for _ in 0..Lineage::of(self, &parent)?.reported_copies(self)? {
            let copy = copy_id(&parent.message.message_id);
            if self.has_incomplete_history(parent.id)? {
                let reason = ReasonCode::Report.with(format_args!(
                    "it had failed, because the vendor has its copy {copy}"
                ));
                self.move_on(parent.id, parent.status, Status::Failed, Some(&reason))?;
            }
            if !is_retained(self, copy.as_str())? {
                let by = By::new("report", Did::Resend, None);
                let holds = due(self.context(None), &Subject::of(&parent), Occasion::Resend)?;
                let new = NewCopy {
                    may_repeat: true,
                    holds,
                };
                self.insert_copy(&parent, &CopyTerms::default(), &new, &by)?;
            }

            let Some(next) = records(self, &named(self, copy.as_str(), None)?)?.pop() else {
                break;
            };
            parent = next;
        }
        Ok(())
    }
}
