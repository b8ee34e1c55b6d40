//! Adopts a mirror. A log has no status, so any row that the mirror lacks may have been sent in the history that was lost.

use std::path::Path;

use crate::operations::{Operator, Refusal};
use crate::store::db::descriptors;
use crate::store::inbox::admin::sources::followed_file;
use crate::store::outbox::Source;
use crate::store::outbox::follow::{self, Mirror, Review, SqliteLog, files};

/// Gives a followed source an empty mirror if the restore has brought none.
pub(super) fn create_if_lost(source: &Source) -> Result<(), Refusal> {
    if files::is_mirror(&source.path) {
        Mirror::create(source, "a lost agent", Review::of_lost_mirror(0), |_| Ok(()))?;
    }
    Ok(())
}

/// Puts the log's unknown rows in doubt. They are copied now if that is possible, so that `adopt` can count them, and otherwise by the relay.
pub(super) fn doubt_unknown_rows(operator: &Operator, source: &Source) -> Result<(), Refusal> {
    let mirror = Mirror::open(source)?;
    mirror.hold_next_read(&Review::restored())?;
    let reader = operator.read()?;
    let Some(file) = followed_file(&reader, &source.name)? else { return Ok(()) };
    let (mut log, too_old_before_ms) =
        (SqliteLog::new(Path::new(&file)), follow::too_old_before_ms(&reader, &operator.settings.retention)?);
    if !descriptors::is_marked_elsewhere(log.path()) {
        while mirror.copy_page(&mut log, too_old_before_ms).is_ok_and(|copied| !copied.is_complete) {}
    }
    Ok(())
}
