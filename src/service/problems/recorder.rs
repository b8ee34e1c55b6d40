//! Copies the list of problems into `inbox.db`, where the view `v_problem` shows it to plain SQL.

use std::time::{Duration, Instant};

use rusqlite::Connection;

use super::Survey;
use crate::base::clock;
use crate::config::Settings;
use crate::engine::dispatcher::{Suspension, ToDispatcher};
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::store::db::pool::Pool;
use crate::store::db::{self, DbError, Use};
use crate::store::inbox;
use crate::store::inbox::inspection::{self, StoredProblem, stored_problems};
use crate::store::lock::Lock;

/// How often a mere change of wording or of a notice is stored. Each write is a synced commit.
const MINOR_CHANGES_EVERY: Duration = Duration::from_secs(60);

pub(crate) struct Recorder {
    last_write: Instant,
}

impl Recorder {
    pub(crate) fn new() -> Self {
        Self {
            last_write: clock::mono(),
        }
    }

    /// Stores the list if it has changed. After a failure, the next call tries again.
    pub(crate) fn record(
        &mut self,
        problems: &[Problem],
        inbox: &Connection,
        dispatcher: &ToDispatcher,
    ) -> rusqlite::Result<()> {
        let new = rows(problems);
        let stored = stored_problems(inbox)?;
        let is_minor_due =
            clock::mono().saturating_duration_since(self.last_write) >= MINOR_CHANGES_EVERY;
        let is_write_due = essence(&new) != essence(&stored) || is_minor_due && new != stored;
        if !is_write_due {
            return Ok(());
        }

        let written = dispatcher.write(move |turn| inspection::store_problems(turn, &new));
        if written.is_ok() {
            self.last_write = clock::mono();
        }
        Ok(())
    }

    /// Stores the list as the last write of an agent, or of a command that has changed data while
    /// no agent runs.
    pub(crate) fn record_stop(
        settings: &Settings,
        inbox: &Pool,
        dispatcher: &ToDispatcher,
    ) -> Result<(), DbError> {
        let reader = inbox.get()?;
        let failed = |error| DbError::new(&inbox::path(&settings.agent.state_dir), error);
        let problems = Survey::new(settings, &reader, None)
            .all(&inbox::sources(&reader).map_err(failed)?)
            .map_err(failed)?;
        let stored = stored_problems(&reader).map_err(failed)?;
        let new = rows(&problems);

        let was_running = dispatcher.suspension() != Some(Suspension::NoWorkers);
        let _ = dispatcher.write(move |turn| {
            if was_running {
                inspection::store_heartbeat(turn, turn.now_ms)?; // the time of the stop
            }
            inspection::mark_stopped(turn)?;
            if new != stored {
                inspection::store_problems(turn, &new)?;
            }
            Ok(())
        });
        Ok(())
    }

    /// Brings the views of a restored inbox up to date, for the review before `adopt`. This is not
    /// a turn, because `adopt` compares turn numbers.
    pub(crate) fn record_restore(settings: &Settings) -> Result<(), DbError> {
        // An agent that has started since does all this itself.
        let Ok(_lock) = Lock::take(&settings.agent.state_dir) else {
            return Ok(());
        };

        let path = inbox::path(&settings.agent.state_dir);
        db::boot::record(&path)?;
        let mut connection = db::open(&path, Use::Own)?;

        let mut record = || {
            let tx = connection.transaction()?;
            inspection::fill_missing_phones(&tx, settings.agent.region)?;
            inspection::extend_calendar(&tx, &settings.agent.timezone, clock::wall_ms())?;
            let problems = Survey::new(settings, &tx, None).all(&inbox::sources(&tx)?)?;
            inspection::store_problems(&tx, &rows(&problems))?;
            tx.commit()
        };
        record().map_err(|error| DbError::new(&path, error))
    }
}

/// The problems as rows, in the order of [`stored_problems`]. NOT_RUNNING is left out, because
/// `v_problem` derives it from the heartbeat.
fn rows(problems: &[Problem]) -> Vec<StoredProblem> {
    let mut rows: Vec<StoredProblem> = problems
        .iter()
        .filter(|one| one.kind != ProblemKind::NotRunning)
        .map(Into::into)
        .collect();

    rows.sort_by(|one, other| (&one.kind, &one.subject).cmp(&(&other.kind, &other.subject)));
    rows.dedup_by(|one, other| (&one.kind, &one.subject) == (&other.kind, &other.subject));
    rows
}

/// The part of a list whose changes are stored at once.
fn essence(rows: &[StoredProblem]) -> Vec<(&str, &str, &str, Option<u32>)> {
    let urgent = rows
        .iter()
        .filter(|row| row.severity != Severity::Notice.as_str());
    urgent
        .map(|row| {
            (
                row.kind.as_str(),
                row.subject.as_str(),
                row.severity.as_str(),
                row.count,
            )
        })
        .collect()
}
