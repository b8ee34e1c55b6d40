//! What the relay does for a followed source.
//!
//! The application owns a *log*, its table `onceward_log`, which the agent only reads. The relay
//! copies the log into a *mirror*, an outbox of the agent's own, and then serves the mirror like
//! any other outbox.
//!
//! # Invariant
//!
//! **The whole log is copied before a claim,** so no cancellation is overtaken by its message.

use std::path::Path;
use std::time::{Duration, Instant};

use super::{BATCH, Link, RelayError};
use crate::base::{clock, disk};
use crate::engine::dispatcher::RequestProgress;
use crate::model::reason::{self, ReasonCode};
use crate::policy::route;
use crate::store::db::descriptors::Mark;
use crate::store::db::{self, DbError, side_files};
use crate::store::inbox::actions::requests::{BlockedMessage, blocked_scheduled};
use crate::store::inbox::record::event_group;
use crate::store::inbox::recovery::lost_rows;
use crate::store::inbox::sources::followed_path::FollowedPath;
use crate::store::inbox::{self, identity};
use crate::store::outbox::follow::{
    Copied, CopyRules, Edit, Mirror, Position, Review, SqliteLog, TABLE, disputed_reason,
};
use crate::store::outbox::sqlite::unused::Note;

/// How often to look for an application whose WAL is hidden behind stale side files.
const STRAY_CHECK_EVERY: Duration = Duration::from_secs(60);

/// A relay's state for a followed source.
#[derive(Default)]
pub(super) struct Follower {
    pub(super) mirror: Option<Mirror>,
    /// `None` once the source is removed. Its mirror is still served.
    log: Option<SqliteLog>,
    /// Tells other agents on this machine that the file is taken.
    mark: Option<Mark>,
    next_stray_check: Option<Instant>,
    reviewed_until_ms: Option<i64>,
}

/// How much of the log the mirror has.
pub(super) enum Mirrored {
    All,
    Part(Option<Position>),
}

/// The end of the log in the round that `began`, the first after a start or a pause.
pub(super) struct CatchUpGoal {
    began: RequestProgress,
    last_id: i64,
}

impl Link {
    /// Applies the requests once the mirror has reached the goal, so that the rows that keep arriving
    /// do not prolong the wait of earlier messages.
    pub(super) fn catch_up_in_part(
        &mut self,
        began: RequestProgress,
        position: Option<Position>,
        goal: Option<CatchUpGoal>,
    ) -> Result<(), RelayError> {
        let gate = &self.context.dispatcher.requests;
        let source = &self.source.name;
        let (Some(position), Some(RequestProgress::CatchingUp { .. })) =
            (position, gate.progress(source))
        else {
            return Ok(());
        };

        let goal = match goal {
            Some(goal) if gate.is_current(source, goal.began) => goal,
            _ => CatchUpGoal {
                began,
                last_id: position.last_assigned_id,
            },
        };
        if position.last_copied_id >= goal.last_id {
            self.look_and_answer(goal.began)?;
        }
        self.catch_up_goal = Some(goal);
        Ok(())
    }

    /// Copies one page of the log into the mirror. Does nothing unless the source is followed.
    pub(super) fn copy_log(&mut self) -> Result<Mirrored, RelayError> {
        let Some(mut follower) = self.follower.take() else {
            return Ok(Mirrored::All);
        };

        let mirrored = self.copy_with(&mut follower);
        self.follower = Some(follower);
        mirrored
    }

    /// A followed row that was created up to this time may have been read before.
    pub(super) fn reviewed_until_ms(&self) -> Option<i64> {
        self.follower.as_ref()?.reviewed_until_ms
    }

    fn copy_with(&mut self, follower: &mut Follower) -> Result<Mirrored, RelayError> {
        // One read lock serves all three queries.
        let snapshot = self.inbox.unchecked_transaction()?;
        let file = FollowedPath::read(&snapshot, &self.source.name)?;
        let agent = inbox::agent_id(&snapshot)?;
        let context = self.context.clone();
        let rules = CopyRules::read(&snapshot, context.intake.policy.settings())?;
        drop(snapshot);

        let request_gate = &context.dispatcher.requests;
        request_gate.require_row_checks(&self.source.name, file.is_some());

        // The path may be a link that leads to another file now.
        let resolved = file
            .as_ref()
            .map(|file| SqliteLog::new(Path::new(file.current())));
        if follower.log.as_ref().map(SqliteLog::path) != resolved.as_ref().map(SqliteLog::path) {
            follower.log = resolved;
            follower.mark = None;
        }

        let mirror = match follower.mirror.take().filter(Mirror::is_in_place) {
            Some(mirror) => mirror,
            None => self.open_mirror(&agent, file.is_some())?,
        };
        let mirror = follower.mirror.insert(mirror);

        let Some(log) = &mut follower.log else {
            self.pass_on_ignored(mirror)?;
            return Ok(Mirrored::All);
        };
        if disk::is_low(&self.context.state_dir) {
            return Err(RelayError::DiskLow);
        }

        if let Some(outbox) = self.outbox.as_file() {
            outbox.watch_followed(log.path());
        }

        mirror.check_owner(&agent)?;
        check_for_stray_user(&mut follower.next_stray_check, log.path())?;
        follower.mark = Some(mark(follower.mark.take(), log.path(), mirror)?);

        let copied = mirror.copy_page(log, &rules)?;
        let counts = &context.dispatcher.duplicates;
        counts.add(&self.source.name, copied.duplicates.into());
        follower.reviewed_until_ms = copied.reviewed_until_ms;

        if let Some(file) = file {
            self.remember_link_target(file, log.path())?;
        }

        let warnings = mirror.warnings()?;
        self.pass_on_ignored(mirror)?;
        self.show_warnings(warnings, &copied);

        if copied.is_complete {
            Ok(Mirrored::All)
        } else {
            Ok(Mirrored::Part(copied.position))
        }
    }

    fn show_warnings(&mut self, mut warnings: Vec<String>, copied: &Copied) {
        if let Some(table) = &copied.abandoned_outbox {
            warnings.push(ReasonCode::RowsUnread.with(format_args!(
                "the application still writes to the table {table}, but the agent reads only {TABLE}. Move its PENDING rows there, or they will not be sent"
            )));
        }

        let notice = warnings
            .into_iter()
            .reduce(|first, next| format!("{first}. Also, {}", reason::detail(&next)));
        if self.notice != notice {
            self.notice = notice;
            self.succeeded();
        }
    }

    fn remember_link_target(&self, known: FollowedPath, read: &Path) -> Result<(), RelayError> {
        let Some(target) = read.to_str().filter(|target| *target != known.target) else {
            return Ok(());
        };

        let source = self.source.name.clone();
        let path = FollowedPath {
            target: target.to_owned(),
            ..known
        };
        self.write(move |turn| turn.remember_link_target(&source, &path))
    }

    /// Reports the rows that were partly ignored, and holds the messages that a later row
    /// contradicts.
    fn pass_on_ignored(&self, mirror: &Mirror) -> Result<(), RelayError> {
        let Some(ignored) = mirror.ignored()? else {
            return Ok(());
        };

        let settings = self.context.intake.policy.settings();
        let is_recomputed = |note: &Note| {
            note.repeated_kind
                .as_ref()
                .is_some_and(|kind| route::keeps_first(settings, kind))
        };
        let notes = ignored
            .unused
            .notes
            .iter()
            .filter(|note| !is_recomputed(note));
        let inputs = Vec::from_iter(notes.map(|note| note.input.clone()));

        let source = self.source.name.clone();
        let disputed = ignored.disputed.clone();
        self.write(move |turn| {
            for key in &disputed {
                let members = event_group::members(turn, &source, key)?;
                let ids = Vec::from_iter(members.iter().map(|record| record.id));
                turn.hold(&ids, &disputed_reason())?;
            }
            turn.note_unused(&source, &inputs)
        })?;

        Ok(mirror.forget(ignored)?)
    }

    /// Opens the mirror. If it is lost, creates a new one, into which the whole log is copied
    /// again. The inbox ignores the repeats.
    fn open_mirror(&mut self, agent: &str, is_followed: bool) -> Result<Mirror, RelayError> {
        // All connections of a process share one wal-index, which may belong to the former file.
        if let Some(outbox) = self.outbox.as_file() {
            outbox.close();
        }

        if is_followed && !db::exists(&self.source.path)? {
            log::warn!(
                "source {}: its mirror is missing, so the table is read again",
                self.source.name
            );
            let review =
                Review::of_lost_mirror(identity::known_since_ms(&self.inbox, &self.source.name)?);
            Mirror::create(&self.source, agent, review, |_| Ok(()))?;
        }

        Ok(Mirror::open(&self.source)?)
    }

    /// Reads the rows of the scheduled messages that are about to be claimed, and holds those that
    /// the application has tried to change.
    pub(super) fn check_due_rows(&mut self) -> Result<(), RelayError> {
        let Some(Follower {
            mirror: Some(mirror),
            log: Some(log),
            ..
        }) = &mut self.follower
        else {
            return Ok(());
        };

        let dispatcher = &self.context.dispatcher;
        let source = &self.source.name;
        for messages in blocked_scheduled(&self.inbox, source)?.chunks(BATCH as usize) {
            let keys = Vec::from_iter(messages.iter().map(|one| one.dedup_key.as_str()));
            let edits = mirror.edits(log, &keys)?;

            if !edits.is_empty() {
                let mut holds = Vec::new();
                for BlockedMessage { id, dedup_key, .. } in messages {
                    let is_decided = lost_rows::is_decided(&self.inbox, *id)?;
                    let holds_it =
                        |edit: &&Edit| edit.concerns(dedup_key) && !(edit.is_lost() && is_decided);

                    if let Some(edit) = edits.iter().find(holds_it) {
                        holds.push((*id, ReasonCode::RowChanged.with(edit.describe())));
                    }
                }

                dispatcher.write(move |turn| {
                    for (id, reason) in &holds {
                        turn.hold(&[*id], reason)?;
                    }
                    Ok(())
                })?;
                mirror.accept(&edits)?;
                self.waker.interrupt();
            }

            dispatcher.requests.rows_checked(source, messages);
        }
        Ok(())
    }
}

/// Fails if an application uses the file through stale side files, which hide its commits.
fn check_for_stray_user(next_check: &mut Option<Instant>, path: &Path) -> Result<(), DbError> {
    if next_check.is_some_and(|next| clock::mono() < next) {
        return Ok(());
    }
    if side_files::has_stray_user(path) {
        return Err(DbError::unusable(path, side_files::NOT_SHARED));
    }

    *next_check = Some(clock::mono() + STRAY_CHECK_EVERY);
    Ok(())
}

/// Keeps the mark on the file that is at `path` now.
fn mark(held: Option<Mark>, path: &Path, mirror: &Mirror) -> Result<Mark, DbError> {
    if let Some(mark) = held.filter(|mark| mark.is_on(path)) {
        return Ok(mark);
    }
    if let Some(mark) = Mark::take(path)? {
        return Ok(mark);
    }

    // The other agent sends the rows that are inserted until it stops.
    let reason = ReasonCode::MayBeSent.with("another agent was following the same file");
    mirror.hold_next_read(&reason)?;

    let why = "is followed by another agent, or under another name. Run `onceward source remove` for one of them";
    Err(DbError::unusable(path, why))
}
