//! Writes the messages and opt-outs of requests to `outbox.db`. Requests that arrive together share
//! a commit, because a cheap disk takes 30 ms for each sync.
//!
//! The writer has no thread. Requests wait in a queue, and the oldest one *leads*: it borrows the
//! connection (`file.rs`), takes SQLite's write lock, and only then takes a *group* from the queue.
//! Each write of the group runs in a savepoint (`write.rs`). `share.rs` leaves the lock to
//! applications and the relay in between.
//!
//! # Invariants
//!
//! - **A result is returned only after its group's commit is synced.** A failed commit fails the
//!   whole group, because one result may rest on another write's row.
//! - **A request times out only while it is in the queue, and then leaves it.** So no later group
//!   stores it. A request in a group waits for the commit, however long that takes.

mod file;
mod share;
mod write;

use std::collections::VecDeque;
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rusqlite::{Connection, Transaction, TransactionBehavior};

use self::share::Share;
use self::write::Write;
use super::OutboxFile;
use crate::base::{channel, kill};
use crate::store::db::{self, BUSY_TIMEOUT, DbError, FilePlace, dropped_sync};

/// The longest wait in the queue. A waiting request occupies one of the server's threads.
const WAIT_MAX: Duration = Duration::from_secs(10);
/// A group takes no more requests once it has this many rows, so that the lock is soon free again.
const GROUP_ROWS: usize = 256;

/// Why a write failed.
#[derive(Clone, Debug)]
pub(crate) enum WriteError {
    /// An earlier commit has not ended in time. The write never ran.
    Stalled,
    /// The error of this write, or of its whole group.
    Db(Arc<DbError>),
}

impl From<DbError> for WriteError {
    fn from(error: DbError) -> Self {
        Self::Db(Arc::new(error))
    }
}

/// The queue of writes to `outbox.db`, and their connection.
pub(crate) struct Writer {
    path: PathBuf,
    /// The file that the agent serves. `None` without an agent.
    place: Option<FilePlace>,
    state: Mutex<State>,
    leader_left: Condvar,
}

#[derive(Default)]
struct State {
    queue: VecDeque<Queued>,
    last_ticket: u64,
    has_leader: bool,
    keeps_file: bool,
    /// `None` while the file is closed, or a leader has it.
    file: Option<OutboxFile>,
    /// When the database file itself had last changed, as of the last group.
    file_changed_at: Option<(i64, i64)>,
    share: Share,
}

struct Queued {
    ticket: u64,
    rows: usize,
    write: Box<dyn Write>,
}

impl Writer {
    /// An agent's writer, which keeps its connection from the first write until [`Self::close`].
    pub(crate) fn of_agent(path: &Path) -> Self {
        let mut writer = Self::without_agent(path);
        writer.place = Some(FilePlace::of(path));
        writer.state().keeps_file = true;
        writer
    }

    /// A writer that opens the file for each commit, as an application would.
    pub(crate) fn without_agent(path: &Path) -> Self {
        Self {
            path: path.to_owned(),
            place: None,
            state: Mutex::default(),
            leader_left: Condvar::new(),
        }
    }

    /// Closes the connection, before the agent stops. Later commits each open their own.
    pub(crate) fn close(&self) {
        let mut state = self.state();
        state.keeps_file = false;
        state.file = None;
    }

    /// Runs `work`, which writes about `rows` rows, and waits for the commit. If it fails or
    /// panics, only its own changes are rolled back, and the panic continues on this thread.
    pub(crate) fn write<T: Send + 'static>(
        &self,
        rows: usize,
        work: impl FnOnce(&Connection) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, WriteError> {
        let arrived = Instant::now();
        let (write, answer) = write::with_answer(work);
        let ticket = self.enqueue(rows, write);

        // The simulation lets further requests arrive here.
        #[cfg(debug_assertions)]
        crate::base::clock::simulated::wait();

        if let Some(leader) = self.wait_in_queue(ticket, arrived)? {
            leader.lead(arrived).map_err(|error| self.failed(error))?;
        }

        match channel::receive(&answer).expect("the group's leader has not panicked")? {
            Ok(result) => result.map_err(|error| self.failed(error)),
            Err(panic) => resume_unwind(panic),
        }
    }

    fn enqueue(&self, rows: usize, write: Box<dyn Write>) -> u64 {
        let mut state = self.state();
        state.last_ticket += 1;

        let ticket = state.last_ticket;
        state.queue.push_back(Queued {
            ticket,
            rows,
            write,
        });
        ticket
    }

    /// Waits until the request leads. Returns `None` if another leader has taken it.
    fn wait_in_queue(
        &self,
        ticket: u64,
        arrived: Instant,
    ) -> Result<Option<Leader<'_>>, WriteError> {
        let mut state = self.state();

        while let Some(position) = state.queue.iter().position(|one| one.ticket == ticket) {
            if position == 0 && !state.has_leader {
                state.has_leader = true;
                return Ok(Some(Leader {
                    writer: self,
                    ticket,
                    file: state.file.take(),
                }));
            }

            let Some(left) = WAIT_MAX.checked_sub(arrived.elapsed()) else {
                state.queue.remove(position);
                return Err(WriteError::Stalled);
            };
            let woken = self.leader_left.wait_timeout(state, left);
            (state, _) = woken.unwrap_or_else(PoisonError::into_inner);
        }
        Ok(None)
    }

    /// Takes the oldest requests from the queue, until they have `rows_wanted` rows.
    fn take_group(&self, rows_wanted: usize) -> Vec<Box<dyn Write>> {
        let mut state = self.state();
        let mut group = Vec::new();
        let mut rows = 0;

        while rows < rows_wanted
            && let Some(queued) = state.queue.pop_front()
        {
            rows += queued.rows;
            group.push(queued.write);
        }
        group
    }

    /// Takes SQLite's write lock. The time behind our own commits does not count towards the busy
    /// timeout, but the time behind another leader that waited for the lock does.
    fn begin<'a>(
        &self,
        connection: &'a Connection,
        arrived: Instant,
    ) -> rusqlite::Result<Transaction<'a>> {
        let released = self.state().share.released_at().unwrap_or(arrived);
        let busy_until = released.max(arrived) + BUSY_TIMEOUT;
        let deadline = busy_until.min(arrived + WAIT_MAX);

        connection.busy_timeout(deadline.saturating_duration_since(Instant::now()))?;
        let tx = Transaction::new_unchecked(connection, TransactionBehavior::Immediate);
        connection.busy_timeout(BUSY_TIMEOUT)?;
        tx
    }

    fn failed(&self, error: rusqlite::Error) -> WriteError {
        DbError::new(&self.path, error).into()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The right to commit the next group. Dropping it passes that right on, also after a panic.
struct Leader<'a> {
    writer: &'a Writer,
    ticket: u64,
    /// The connection for the next leader. Any error leaves `None`, which closes the file.
    file: Option<OutboxFile>,
}

impl Leader<'_> {
    /// Commits and answers one group, which includes the leader's own request. Fails only if it
    /// cannot take the lock, and the other requests then keep waiting.
    fn lead(mut self, arrived: Instant) -> rusqlite::Result<()> {
        let writer = self.writer;
        let pause = writer.state().share.pause(Instant::now());
        std::thread::sleep(pause);

        let file = match writer.connect(self.file.take()) {
            Ok(file) => file,
            Err(error) => {
                answer(writer.take_group(usize::MAX), &Err(error.into()));
                return Ok(());
            }
        };

        let asked = Instant::now();
        let tx = writer.begin(file.connection(), arrived)?;
        let locked = Instant::now();

        let mut group = writer.take_group(GROUP_ROWS);
        let committed = commit(&file, tx, &mut group);
        let held = locked..Instant::now();
        writer.state().share.record(asked, held, group.len());

        let result = match committed {
            Ok(()) => writer.check_place().map_err(WriteError::from),
            Err(error) => Err(writer.failed(error)),
        };
        // Without a cache, the next group notices a damaged file, as a new connection would.
        if result.is_ok() && file.connection().release_memory().is_ok() {
            self.file = Some(file);
        }

        answer(group, &result);
        Ok(())
    }
}

impl Drop for Leader<'_> {
    fn drop(&mut self) {
        let mut state = self.writer.state();
        state.queue.retain(|queued| queued.ticket != self.ticket);
        if state.keeps_file {
            state.file = self.file.take();
        }

        state.has_leader = false;
        self.writer.leader_left.notify_all();
    }
}

fn commit(
    file: &OutboxFile,
    tx: Transaction<'_>,
    group: &mut [Box<dyn Write>],
) -> rusqlite::Result<()> {
    file.version()?; // a later release may have migrated the file
    for write in group {
        write.apply(&tx)?;
    }

    kill::point("group-before-commit").map_err(|_| db::simulated_disk_full())?;
    tx.commit()?;
    kill::point("group-after-commit").map_err(|_| db::simulated_disk_full())?;
    dropped_sync::check(file.connection())
}

fn answer(group: Vec<Box<dyn Write>>, committed: &Result<(), WriteError>) {
    for write in group {
        write.answer(committed.clone());
    }
}

#[cfg(test)]
mod tests;
