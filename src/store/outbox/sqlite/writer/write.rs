//! One request's write, which another thread may run, and the way back for its result.

use std::panic::{AssertUnwindSafe, catch_unwind};

use crossbeam_channel::{Receiver, Sender, bounded};
use rusqlite::Connection;

use super::WriteError;
use crate::store::db;

/// What a request's closure has returned, or its panic.
type Done<T> = std::thread::Result<rusqlite::Result<T>>;
type Answer<T> = Result<Done<T>, WriteError>;

pub(super) trait Write: Send {
    /// Runs the write in a savepoint. An error fails the whole group.
    fn apply(&mut self, tx: &Connection) -> rusqlite::Result<()>;
    /// Sends the result to the request, or else the group's error.
    fn answer(self: Box<Self>, committed: Result<(), WriteError>);
}

pub(super) fn with_answer<T: Send + 'static>(
    work: impl FnOnce(&Connection) -> rusqlite::Result<T> + Send + 'static,
) -> (Box<dyn Write>, Receiver<Answer<T>>) {
    let (reply, answer) = bounded(1);
    let write = Work {
        work: Some(work),
        done: None,
        reply,
    };
    (Box::new(write), answer)
}

struct Work<F, T> {
    work: Option<F>,
    done: Option<Done<T>>,
    reply: Sender<Answer<T>>,
}

impl<F: FnOnce(&Connection) -> rusqlite::Result<T> + Send, T: Send> Write for Work<F, T> {
    fn apply(&mut self, tx: &Connection) -> rusqlite::Result<()> {
        let work = self.work.take().expect("a write is in one group");
        tx.prepare_cached("SAVEPOINT one")?.execute([])?;

        let done = catch_unwind(AssertUnwindSafe(|| work(tx)));
        match done {
            Ok(Ok(_)) => {}
            // SQLite may have rolled the earlier writes back too.
            Ok(Err(error)) if db::is_about_the_file(&error) || tx.is_autocommit() => {
                return Err(error);
            }
            Ok(Err(_)) | Err(_) => tx.execute_batch("ROLLBACK TO one")?,
        }

        tx.prepare_cached("RELEASE one")?.execute([])?;
        self.done = Some(done);
        Ok(())
    }

    fn answer(self: Box<Self>, committed: Result<(), WriteError>) {
        let done = self.done;
        let answer = committed.map(|()| done.expect("a committed write has run"));
        let _ = self.reply.send(answer);
    }
}
