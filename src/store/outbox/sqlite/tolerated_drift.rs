//! Lets an outbox that release 0.1.0 accepted keep sending after an upgrade.
//!
//! That release did not check the schema, so a file of format 1 may have lost triggers, constraints
//! or defaults unnoticed. The inbox validates and deduplicates every row itself, so such a loss
//! cannot cause a duplicate. The relay needs only the columns, the row ids and the metadata.

use super::OutboxFile;
use crate::store::db::RawText;
use crate::store::db::migrate::INHERITED_DRIFT;
use crate::store::outbox::drift::{Difference, Drift, Kind};

/// Whether sending continues despite `drift`. `meta_keys` are the keys of `outbox_meta`.
pub(super) fn is_tolerated(file: &OutboxFile, drift: &Drift, meta_keys: &[RawText]) -> bool {
    let is_from_format_1 = drift.version == 1 || meta_keys.contains(&INHERITED_DRIFT.into());
    is_from_format_1 && drift.differences.iter().all(|one| is_harmless(file, one))
}

/// Whether sending is safe despite this difference.
fn is_harmless(file: &OutboxFile, Difference { object, is_missing }: &Difference) -> bool {
    let is_message_table = ["outbox", "outbox_conflict"]
        .iter()
        .any(|name| file.table().rename(name) == object.table);

    match object.kind {
        Kind::Index => true,
        Kind::Trigger | Kind::Unique => is_message_table,
        Kind::Column => is_message_table && !is_missing && object.name != "id",
        Kind::Table | Kind::Row | Kind::View | Kind::Function => false,
    }
}
