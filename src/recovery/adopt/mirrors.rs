//! Adopts a mirror. A followed table has no results, so any row that the mirror lacks may have been
//! sent in the history that was lost, and the table's requests are applied again.

use std::path::Path;

use super::ROWS_PER_TURN;
use crate::model::reason;
use crate::operations::{Operator, Refusal};
use crate::store::db::{DbError, descriptors, side_files};
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::outbox::Source;
use crate::store::outbox::follow::{CopyRules, Log, Mirror, Review, SqliteLog, files};
use crate::store::outbox::sqlite::adopt::{self, Position};

/// Gives a followed source an empty mirror if the restore has brought none.
pub(super) fn create_if_lost(source: &Source) -> Result<(), Refusal> {
    if files::is_mirror(&source.path) {
        let review = Review::of_lost_mirror(0);
        Mirror::create(source, "a lost agent", review, |_| Ok(()))?;
    }
    Ok(())
}

/// Copies the whole log, and puts its unknown rows in doubt. Fails if a row stays unread, because
/// it may cancel a waiting message.
pub(super) fn doubt_unknown_rows(operator: &Operator, source: &Source) -> Result<(), Refusal> {
    let mirror = Mirror::open(source)?;
    mirror.hold_next_read(&Review::restored())?;

    let reader = operator.read()?;
    let Some(file) = followed_file(&reader, &source.name)? else {
        return Ok(());
    };
    let mut log = SqliteLog::new(Path::new(&file));
    if descriptors::is_marked_elsewhere(log.path()) {
        return Err(DbError::unusable(log.path(), "is followed by another agent").into());
    }
    if side_files::has_stray_user(log.path()) {
        return Err(DbError::unusable(log.path(), side_files::NOT_SHARED).into());
    }

    let rules = CopyRules::read(&reader, &operator.settings)?;
    while !mirror.copy_page(&mut log, &rules)?.is_complete {}
    Ok(())
}

/// Applies a mirror's cancellations and new times, so that no release depends on the relay. The
/// relay later writes the stored answers.
pub(super) fn replay_requests(
    operator: &Operator,
    source: &Source,
    position: Position,
) -> Result<(), Refusal> {
    let mut after = 0;
    loop {
        let requests = adopt::requests_to_replay(&source.path, position, after, ROWS_PER_TURN)?;
        let Some(last) = requests.last() else {
            return Ok(());
        };
        after = last.row;

        let name = source.name.clone();
        operator.write(move |turn| turn.apply_requests(&name, &requests))?;
    }
}

/// Fails if the source is followed, and its log cannot be read.
pub(super) fn check_log(operator: &Operator, source: &Source) -> Result<(), Refusal> {
    if let Some(file) = followed_file(&*operator.read()?, &source.name)? {
        SqliteLog::new(Path::new(&file)).page(i64::MIN, 1)?;
    }
    Ok(())
}

/// A line for each log that has lost unread rows, each beginning with a line break.
pub(super) fn warn_of_missed_rows(operator: &Operator) -> String {
    let mut lines = String::new();
    for source in files::all(&operator.settings.agent.state_dir) {
        if let Ok(Some(missed)) = Mirror::open(&source).and_then(|mirror| mirror.missed()) {
            lines += &format!(
                "\n{}: {}. Such a row may have cancelled or rescheduled a message.",
                source.name,
                reason::detail(&missed)
            );
        }
    }
    lines
}
