//! Cursors into the event feed, and the check that a reader can continue from a cursor without
//! missing an event.
//!
//! A cursor has the agent's id, which changes when a copy is adopted, and the number and random
//! token of the last event read. The token exposes a rollback that the agent cannot detect itself,
//! such as a reverted snapshot of the whole machine.

use std::fmt;

use ring::digest::{SHA256, digest};
use rusqlite::{Connection, OptionalExtension, Row};

use crate::store::db::Lossy;
use crate::store::inbox::agent_id;

/// Identifies a row of `event`. The default is the placeholder row with which every feed begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Position {
    pub(crate) seq: i64,
    token: u64,
}

impl Position {
    pub(super) fn read(row: &Row<'_>) -> rusqlite::Result<Self> {
        // The time is mixed in because a machine restored from a memory snapshot repeats SQLite's
        // random numbers.
        let token = row.lossy::<i64>("token")? ^ row.lossy::<i64>("at_ms")?;
        Ok(Self {
            seq: row.get("seq")?,
            token: token.cast_unsigned(),
        })
    }

    pub(super) fn event_id(self) -> String {
        format!("evt_{}_{:016x}", self.seq, self.token)
    }
}

/// A reader's position in the feed of one agent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Cursor {
    agent: u32,
    position: Position,
}

impl Cursor {
    /// Parses a cursor, but only in the exact form that `Display` produces. A truncated cursor
    /// could otherwise look like one that a restore invalidated.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('-');
        let agent = u32::from_str_radix(parts.next()?, 16).ok()?;
        let seq = parts.next()?.parse().ok()?;
        let token = u64::from_str_radix(parts.next()?, 16).ok()?;

        let cursor = Self {
            agent,
            position: Position { seq, token },
        };
        (cursor.to_string() == text).then_some(cursor)
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{:08x}-{}-{:016x}",
            self.agent, self.position.seq, self.position.token
        )
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum InvalidCursor {
    #[error("the cursor is from another server, or from before inbox.db was restored or copied")]
    OtherHistory,
    #[error("the cursor has expired: later events were deleted after `[events] keep`")]
    Expired,
}

/// The first and last positions of the event feed. Read them in the same transaction as the events.
pub(crate) struct Feed {
    agent: u32,
    /// The position before the oldest retained event.
    pub(crate) start: Position,
    pub(crate) end: Position,
}

impl Feed {
    /// Reads the feed's bounds.
    pub(crate) fn read(inbox: &Connection) -> rusqlite::Result<Self> {
        let hash = digest(&SHA256, agent_id(inbox)?.as_bytes());
        let agent = u32::from_be_bytes(*hash.as_ref().first_chunk().expect("SHA-256 has 32 bytes"));

        let position = |sql| inbox.prepare_cached(sql)?.query_row([], Position::read);
        Ok(Self {
            agent,
            start: position("SELECT seq, token, at_ms FROM event ORDER BY seq LIMIT 1")?,
            end: position("SELECT seq, token, at_ms FROM event ORDER BY seq DESC LIMIT 1")?,
        })
    }

    pub(crate) fn cursor(&self, position: Position) -> Cursor {
        Cursor {
            agent: self.agent,
            position,
        }
    }

    /// The cursor's position, if every event after it is still in this feed.
    pub(crate) fn locate(
        &self,
        inbox: &Connection,
        cursor: Cursor,
    ) -> rusqlite::Result<Result<Position, InvalidCursor>> {
        let Cursor { agent, position } = cursor;
        if agent != self.agent || position.seq > self.end.seq {
            return Ok(Err(InvalidCursor::OtherHistory));
        }
        if position.seq < self.start.seq {
            return Ok(Err(InvalidCursor::Expired));
        }

        let stored = if position.seq == self.end.seq {
            Some(self.end)
        } else {
            inbox
                .prepare_cached("SELECT seq, token, at_ms FROM event WHERE seq = ?1")?
                .query_row([position.seq], Position::read)
                .optional()?
        };
        Ok(stored
            .filter(|stored| *stored == position)
            .ok_or(InvalidCursor::OtherHistory))
    }
}
