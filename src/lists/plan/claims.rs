//! What an upload leaves to other batches. `overlaps/` fills it in.

use std::collections::BTreeMap;

use super::Checked;
use crate::lists::options::key::RowKey;
use crate::lists::stored::repeats::Repeats;
use crate::store::inbox::lists::sheet_rows::SheetRow;
use crate::store::inbox::lists::ties::Tie;
use crate::store::inbox::problems::uncovered::Cause;

/// The changes that an upload makes to its batch's claims.
#[derive(Default)]
pub(crate) struct Claims {
    /// The appointments of this file that are left to another batch.
    pub(crate) in_file: Vec<Checked>,
    /// The stored claims whose rows the file no longer has.
    pub(crate) gone: Vec<RowKey>,
    /// Dropped appointments of which another batch still reminds, with that reminder's send time.
    /// They are stored so that a later update can still cancel it, and does not hold it again.
    pub(crate) dropped: Vec<(RowKey, SheetRow, i64)>,
    /// The rows without appointments that are left to another batch.
    pub(crate) repeats: Repeats,
    /// The waiting messages of other batches to which rows are left.
    pub(crate) relied_on: Vec<Tie>,
    /// The stored ties to such messages whose rows this update no longer leaves out.
    pub(crate) no_longer_relied_on: Vec<Tie>,
    /// The keys of the batches that must be uploaded again, because this update cancels or rewords
    /// messages on which they rely. Each has the time until which that matters.
    pub(crate) uncovered: BTreeMap<(String, Cause), i64>,
    /// The ties that the rewording of each such message adds.
    pub(crate) reworded: BTreeMap<RowKey, Vec<Tie>>,
    /// In the order of their batches.
    pub(crate) holds: Vec<HoldElsewhere>,
}

/// A message of another batch, against which a row of the file speaks.
pub(crate) struct HoldElsewhere {
    pub(crate) batch: String,
    pub(crate) source: String,
    pub(crate) tie: Tie,
    pub(crate) row: u32,
    /// Otherwise it has had a request, and is held only if it is to go again.
    pub(crate) waits: bool,
}
