//! Applies the [`rules`] to the two restored files, before they take the place of the replaced
//! ones.

use std::path::{Path, PathBuf};

use rusqlite::{Connection, ErrorCode};

use super::Restored;
use crate::base::clock;
use crate::operations::Refusal;
use crate::operations::maintenance::init::remove;
use crate::recovery::backup::Database;
use crate::service::offsite::Record;
use crate::store::db::{self, DbError, Use};
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::recovery::merge::Trust;
use crate::store::inbox::recovery::moving::{FinalMark, Retirement};
use crate::store::inbox::{self, Fact, Inbox, Witness, Witnessed};
use crate::store::outbox::{OWN, suppress};
use crate::store::restore::rules::{self, Rule, Table};
use crate::store::restore::{attach_replaced, count_rows, drop_triggers, is_later_state, salvage};

/// A sound copy of what is readable in a file that is being replaced. It is deleted when it is
/// dropped.
pub(super) struct Replaced {
    path: PathBuf,
    name: String,
    pub(super) is_intact: bool,
    /// Whether it could be migrated to the current format. If not, only its opt-outs are read.
    is_current: bool,
}

impl Drop for Replaced {
    fn drop(&mut self) {
        let _ = remove(&self.path);
    }
}

impl Replaced {
    /// Copies what is readable in `database`. `None` if nothing is. `restored` is the file that
    /// takes its place.
    pub(super) fn read(
        database: &Database,
        restored: &Path,
        report: &mut Restored,
    ) -> Result<Option<Self>, Refusal> {
        let name = database.name.as_str();
        let path = db::beside(&database.path, ".replaced");
        remove(&path)?;
        let mut replaced = Self {
            path,
            name: name.to_owned(),
            is_intact: true,
            is_current: true,
        };

        let copied = db::check_file(&database.path).and_then(|()| {
            salvage::copy_readable(&database.path, &replaced.path)
                .map_err(|error| DbError::new(&database.path, error))
        });
        let Some(damage) = report.unless_unreadable(name, copied)? else {
            return Ok(None);
        };

        if let Some(tables) = damage {
            replaced.is_intact = false;
            // The format version may be among the lost rows.
            let copy = db::open(&replaced.path, Use::Application)?;
            if salvage::columns(&copy)? == salvage::columns(&db::open(restored, Use::Reading)?)? {
                database.store.assume_latest(&copy)?;
            }
            report.unread.push(if tables.is_empty() {
                format!("{name} is damaged, but all of its rows were read")
            } else {
                format!(
                    "{name} is damaged, and rows may be missing from: {}",
                    tables.join(", ")
                )
            });
        }

        let migrated = database.store.migrate(
            &mut db::open(&replaced.path, Use::Application)?,
            &database.path,
        );
        replaced.is_current = report.unless_unreadable(name, migrated)?.is_some();
        Ok(Some(replaced))
    }

    pub(super) fn open(&self) -> Result<Connection, DbError> {
        db::open(&self.path, Use::Reading)
    }
}

impl Restored {
    /// Returns the value, or notes that `what` could not be read. A full disk or a missing
    /// permission is still an error, because it is no reason to go on without the data.
    fn unless_unreadable<T>(
        &mut self,
        what: &str,
        result: Result<T, DbError>,
    ) -> Result<Option<T>, DbError> {
        let why = match result {
            Ok(value) => return Ok(Some(value)),
            Err(DbError::Missing(_)) => super::report::ABSENT.to_owned(),
            Err(DbError::Unusable { reason, .. }) => {
                reason.split(". ").next().unwrap_or_default().to_owned()
            }
            Err(DbError::Sqlite { source, .. })
                if source.sqlite_error_code() != Some(ErrorCode::DiskFull) =>
            {
                source.to_string()
            }
            Err(error) => return Err(error),
        };
        self.unread.push(format!("{what}: {why}"));
        Ok(None)
    }
}

/// Adds the opt-outs of the replaced outbox and inbox to the restored outbox.
pub(super) fn opt_outs(
    outbox: &Path,
    replaced: [Option<&Replaced>; 2],
    report: &mut Restored,
) -> Result<(), DbError> {
    let mut restored = db::open(outbox, Use::Application)?;
    let [from_outbox, from_inbox] = replaced;
    let failed = |error| DbError::new(outbox, error);

    if let Some(old) = from_outbox {
        let copied = suppress::copy(&old.open()?, &mut restored).map_err(failed);
        let copied = report.unless_unreadable("the opt-outs in outbox.db", copied)?;
        report.has_all_opt_outs = copied.is_some() && old.is_intact;
        report.opt_outs += copied.unwrap_or(0);
    }
    if let Some(old) = from_inbox {
        let copied = suppress::rows::merge_index(&restored, &old.open()?).map_err(failed);
        report.opt_outs += report
            .unless_unreadable("the opt-outs in inbox.db", copied)?
            .unwrap_or(0);
    }
    Ok(())
}

/// The facts that determine how far an inbox is trusted.
struct Identity {
    agent: String,
    turn: i64,
    messages: i64,
    /// Whether it needs `adopt` or was retired, so that a newer state of its messages may exist.
    is_superseded: bool,
    complete_after_ms: i64,
    /// Set in a final backup, until `adopt`.
    moved_from: Option<Retirement>,
    missing: Option<MissingPeriod>,
    adopted_up_to: Option<i64>,
}

impl Identity {
    fn read(path: &Path) -> Result<Self, DbError> {
        let inbox = db::open(path, Use::Reading)?;
        let read = || {
            Ok(Self {
                agent: inbox::agent_id(&inbox)?,
                turn: inbox::recovery::progress::last_turn(&inbox)?,
                messages: inbox::taken_over(&inbox)?,
                is_superseded: inbox::needs_adopt(&inbox)?.is_some() || Retirement::exists(&inbox)?,
                complete_after_ms: inbox::queries::usage::deleted_until_ms(
                    &inbox,
                    std::time::Duration::ZERO,
                )?
                .unwrap_or(i64::MIN),
                moved_from: FinalMark::read(&inbox)?.map(|mark| mark.retirement),
                missing: MissingPeriod::read(&inbox)?,
                adopted_up_to: inbox::adopted_up_to(&inbox)?,
            })
        };
        read().map_err(|error| DbError::new(path, error))
    }
}

/// Merges the replaced inbox into the restored one at `path`, in one transaction. Returns whether
/// all of it was merged.
pub(super) fn inbox(
    state_dir: &Path,
    [outbox, path]: [&Path; 2],
    replaced: &Replaced,
    report: &mut Restored,
) -> Result<bool, DbError> {
    if !replaced.is_current {
        return Ok(false);
    }

    let ours = Identity::read(path)?;
    let theirs =
        report.unless_unreadable("the identity of inbox.db", Identity::read(&replaced.path))?;
    let failed = |error| DbError::new(path, error);
    let mut restored = Inbox::open(path)?;
    restored
        .attach_for_merge(&replaced.path, outbox)
        .map_err(failed)?;

    // The replaced inbox is *confirmed* if it is intact, and known to be its agent's latest state.
    // A witness that was reverted with its machine proves nothing.
    let may_be_reverted = Record::read(state_dir).is_some_and(|record| record.ahead.is_some());
    let witness = Witness::open_to_read(state_dir)
        .ok()
        .filter(|_| !may_be_reverted);
    let confirmed = theirs.as_ref().filter(|theirs| {
        replaced.is_intact
            && !theirs.is_superseded
            && (theirs.agent != ours.agent
                || theirs.turn >= ours.turn && matches!(restored.has_forked(), Ok(false)))
            && witness.is_some_and(|witness| witness.confirms(&theirs.agent, theirs.turn))
    });
    let trust = Trust {
        is_confirmed: confirmed.is_some(),
        is_same_agent: theirs
            .as_ref()
            .is_some_and(|theirs| theirs.agent == ours.agent),
        continues_backup: confirmed.is_some_and(|theirs| theirs.agent == ours.agent),
        is_same_move: ours.moved_from.is_some()
            && theirs
                .as_ref()
                .is_some_and(|theirs| theirs.moved_from == ours.moved_from),
    };
    let is_newer = theirs.as_ref().is_some_and(|theirs| {
        // Damage can take the highest row ids, from which messages are counted.
        theirs.messages >= ours.messages
            || !replaced.is_intact && trust.is_same_agent && theirs.turn >= ours.turn
    });
    let has_followed = trust.continues_backup
        || Fact::FormerAgent
            .is_true_of(&replaced.open()?, &ours.agent)
            .unwrap_or(false);

    let turn = restored.begin(clock::wall_ms(), "").map_err(failed)?;
    let sources_before = inbox::sources(&turn).map_err(failed)?;
    let mut is_complete = replaced.is_intact;
    // If the table is unreadable, its merge below reports that.
    report.erased = turn.one_sided_erased_numbers().unwrap_or_default();

    for table in rules::INBOX {
        let merged = turn.alone(|turn| match table.rule {
            Rule::Messages => turn.merge_messages(trust, OWN),
            _ => table.rule.apply(turn, is_newer).map(|()| 0),
        });
        let merged = match merged {
            Err(error) if db::is_about_the_file(&error) => return Err(failed(error)),
            merged => report.unless_unreadable(
                &format!("the table {} of {}", table.name, replaced.name),
                merged.map_err(failed),
            )?,
        };
        report.messages += merged.unwrap_or(0);
        is_complete &= merged.is_some();
    }

    let sources = inbox::sources(&turn)
        .map_err(failed)?
        .into_iter()
        .map(|source| source.name);
    report.sources = sources
        .filter(|name| sources_before.iter().all(|known| known.name != *name))
        .collect();

    report.is_confirmed = trust.continues_backup && is_complete;
    let covers_backup = confirmed.is_some() && is_complete && has_followed;
    if let Some(theirs) = &theirs {
        let own = MissingPeriod::read(&turn).map_err(failed)?;
        let own = if covers_backup { None } else { own };
        turn.set_missing_period(MissingPeriod::union(own, theirs.missing))
            .map_err(failed)?;
        // The merged messages have other row ids.
        if theirs.adopted_up_to > ours.adopted_up_to {
            turn.note_lost_history().map_err(failed)?;
        }
    }

    if let Some(theirs) = confirmed {
        if is_complete {
            let witnessed = Witnessed {
                agent: theirs.agent.clone(),
                turn: theirs.turn,
                complete_after_ms: theirs.complete_after_ms,
                continues_backup: trust.continues_backup,
                covers_backup,
            };
            witnessed.store(&turn).map_err(failed)?;
        } else {
            inbox::doubt::doubt_all(&turn).map_err(failed)?;
        }
    }
    turn.commit().map_err(failed)?;
    Ok(is_complete)
}

/// Merges a replaced outbox or mirror into the restored one at `path`, by the rules in `tables`.
pub(super) fn outbox(
    path: &Path,
    replaced: &Replaced,
    tables: &[&Table],
    report: &mut Restored,
) -> Result<(), DbError> {
    if !replaced.is_current {
        return Ok(());
    }

    let failed = |error| DbError::new(path, error);
    let mut restored = db::open(path, Use::Application)?;
    attach_replaced(&restored, &replaced.path).map_err(failed)?;
    let mut tx = restored.transaction().map_err(failed)?;
    let triggers = drop_triggers(&tx).map_err(failed)?;

    let is_newer = is_later_state(&tx).unwrap_or(false);
    let rows_before = count_rows(&tx).map_err(failed)?;
    for table in tables {
        let merged = tx.savepoint().and_then(|step| {
            table.rule.apply(&step, is_newer)?;
            step.commit()
        });
        report.unless_unreadable(
            &format!("the table {} of {}", table.name, replaced.name),
            merged.map_err(failed),
        )?;
    }
    report.outbox_rows += count_rows(&tx).map_err(failed)? - rows_before;

    triggers.create_again(&tx).map_err(failed)?;
    tx.commit().map_err(failed)
}
