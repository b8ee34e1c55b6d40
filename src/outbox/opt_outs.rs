//! The list of opt-outs: one table in `outbox.db`, kept in memory and read again whenever it has changed. If the file is
//! gone or another one, nobody knows who has opted out, and nothing is sent.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use rusqlite::Connection;

use crate::clock;
use crate::db::migrate::OUTBOX;
use crate::db::{DbError, FilePlace, Use};
use crate::policy::consent::{OptOut, OptOuts};

/// A look into the file counts as current for this long.
const FRESH: Duration = Duration::from_millis(50);
/// After more changes than this the whole list is read again.
const ADDED_MAX: i64 = 2_000;

/// The list, shared by all who ask it.
#[derive(Debug)]
pub struct OptOutList {
    path: PathBuf,
    place: OnceLock<FilePlace>,
    read: Mutex<Option<Reader>>,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    opt_outs: Arc<OptOuts>,
    looked: Option<Instant>,
}

#[derive(Debug)]
struct Reader {
    connection: Connection,
    version: i64,
    whole: Whole,
}

/// The list as it was when all of it was read.
#[derive(Debug, Default)]
struct Whole {
    opt_outs: Arc<OptOuts>,
    version: i64,
    last_id: i64,
}

impl OptOutList {
    /// The list in this `outbox.db`. Reads nothing yet.
    pub fn new(path: &Path) -> Self {
        Self {
            path: path.to_owned(),
            place: OnceLock::new(),
            read: Mutex::default(),
            known: Mutex::default(),
        }
    }

    /// Fails if `outbox.db` was moved, replaced or deleted since the start.
    pub fn check_place(&self) -> Result<(), DbError> {
        let checked = self.place.get().map_or(Ok(()), FilePlace::check);
        checked.map_err(|why| DbError::unusable(&self.path, why))
    }

    /// The list as it was read last, without looking into the file.
    pub fn last_known(&self) -> Arc<OptOuts> {
        lock(&self.known).opt_outs.clone()
    }

    /// The list as it stands in the file now.
    pub fn current(&self) -> Result<Arc<OptOuts>, DbError> {
        if let Some(opt_outs) = self.fresh() {
            return Ok(opt_outs);
        }
        let mut read = lock(&self.read);
        if let Some(opt_outs) = self.fresh() {
            return Ok(opt_outs); // somebody else has just looked
        }
        let looked = Some(clock::mono());
        self.check_place()?;
        let reader = match &mut *read {
            Some(reader) => reader,
            None => {
                let connection = OUTBOX.open(&self.path, Use::Reading)?;
                self.place.get_or_init(|| FilePlace::of(&self.path));
                read.insert(Reader { connection, version: -1, whole: Whole::default() })
            }
        };
        let changed = reader.changed().map_err(|error| DbError::new(&self.path, error))?;
        let mut known = lock(&self.known);
        known.looked = looked;
        if let Some(opt_outs) = changed {
            known.opt_outs = opt_outs;
        }
        Ok(known.opt_outs.clone())
    }

    fn fresh(&self) -> Option<Arc<OptOuts>> {
        let known = lock(&self.known);
        let age = clock::mono().saturating_duration_since(known.looked?);
        (age < FRESH).then(|| known.opt_outs.clone())
    }
}

impl Reader {
    /// The list, if it is another one than at the last call.
    fn changed(&mut self) -> rusqlite::Result<Option<Arc<OptOuts>>> {
        let version = self
            .connection
            .prepare_cached("SELECT value FROM outbox_meta WHERE key = 'opt_outs'")?
            .query_row([], |row| row.get(0))?;
        if version == self.version {
            return Ok(None);
        }
        let changes = version - self.whole.version;
        if (1..=ADDED_MAX).contains(&changes) {
            let mut all = OptOuts::beyond(self.whole.opt_outs.clone());
            // As many new rows as changes: nothing else has changed.
            if self.read_after(self.whole.last_id, &mut all)?.0 == changes {
                self.version = version;
                return Ok(Some(Arc::new(all)));
            }
        }
        let mut all = OptOuts::default();
        let (_, last_id) = self.read_after(i64::MIN, &mut all)?;
        self.whole = Whole { opt_outs: Arc::new(all), version, last_id };
        self.version = version;
        Ok(Some(self.whole.opt_outs.clone()))
    }

    /// Adds the rows after that one. Tells how many there are, and the last one.
    fn read_after(&self, mut id: i64, all: &mut OptOuts) -> rusqlite::Result<(i64, i64)> {
        let mut statement = self.connection.prepare_cached(
            "SELECT recipient, destination, channel, class, id FROM suppress WHERE id > ?1 ORDER BY id",
        )?;
        // The list can have millions of rows, so the names are looked up once.
        let column = |name| statement.column_index(name);
        let (row_id, recipient) = (column("id")?, column("recipient")?);
        let (destination, channel, class) = (column("destination")?, column("channel")?, column("class")?);
        let (mut rows, mut count) = (statement.query([id])?, 0);
        while let Some(row) = rows.next()? {
            let opt_out = OptOut {
                destination: row.get(destination)?,
                channel: row.get(channel)?,
                class: row.get(class)?,
            };
            all.add(row.get_ref(recipient)?.as_str()?, opt_out);
            (count, id) = (count + 1, row.get(row_id)?);
        }
        Ok((count, id))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db;
    use crate::message::{Class, DestinationName, Message, MessageId};

    #[test]
    fn the_list_in_memory_follows_every_change() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("outbox.db");
        let schema = [db::schema("outbox"), db::schema("opt-outs")].concat();
        let program = db::create(&path, &schema).expect("made");
        let connection = OUTBOX.open(&path, Use::Reading).expect("opens");
        let mut reader = Reader { connection, version: -1, whole: Whole::default() };
        for (change, listed) in [
            ("INSERT INTO suppress (recipient) VALUES ('a')", "a"),
            ("INSERT INTO suppress (recipient) VALUES ('b'), ('c')", "abc"),
            ("DELETE FROM suppress WHERE recipient = 'b'", "ac"),
            ("INSERT INTO suppress (recipient) VALUES ('d')", "acd"),
            (
                "DELETE FROM suppress WHERE recipient = 'a'; INSERT INTO suppress (recipient) VALUES ('e')",
                "cde",
            ),
            ("UPDATE suppress SET recipient = 'f' WHERE recipient = 'e'", "cdf"),
            (
                "DELETE FROM suppress WHERE recipient = 'f'; INSERT INTO suppress (recipient) VALUES ('g')",
                "cdg",
            ),
            ("INSERT OR REPLACE INTO suppress (recipient) VALUES ('c')", "cdg"),
            ("DELETE FROM suppress", ""),
        ] {
            program.execute_batch(change).expect("written");
            let all = reader.changed().expect("read").expect("another list");
            let has = |name: &char| all.judge(&message(&name.to_string())).is_some();
            assert_eq!(('a'..='h').filter(has).collect::<String>(), listed, "{change}");
        }
        assert!(reader.changed().expect("read").is_none());
    }

    fn message(recipient: &str) -> Message {
        Message {
            message_id: MessageId::new("ow-1"),
            dedup_key: "k".into(),
            kind: "K".into(),
            class: Class::Transactional,
            destination: DestinationName::new("d"),
            recipient: recipient.into(),
            payload: "{}".into(),
            ordering_key: None,
            priority: 5,
            not_before_ms: 0,
            expires_at_ms: None,
            created_at_ms: 0,
            traceparent: None,
        }
    }
}
