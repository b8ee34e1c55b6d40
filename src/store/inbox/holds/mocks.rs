//! Holds the messages that were meant for the mock vendor, once their destination is a real one. They
//! are probably tests, with invented numbers. One that has failed there, or has an unknown outcome, is held
//! when it would be sent again.
//!
//! Away from its default address, the mock is recognised only while it runs. So an address stays a
//! mock's once it was seen to be, and a former address is examined again, in case the mock has
//! started since.

use std::collections::BTreeMap;
use std::ops::Range;

use rusqlite::{Connection, Result};

use crate::base::clock::DAY_MS;
use crate::config::Settings;
use crate::model::message::{Message, MessageId};
use crate::model::reason::{Holds, ReasonCode};
use crate::net::sandbox_mark;
use crate::store::inbox::rules::mocks::{Candidate, Candidates, candidates};
use crate::store::inbox::{Meta, Record, Turn, meta, named, set_meta};

/// For how long after going live a message that is ingested can be such a test. Later, an old time
/// more likely comes from a wrong clock or an import. A scheduled message has no such limit, because
/// a shared outbox keeps it until it is due.
const INGEST_MAX_MS: i64 = DAY_MS;

fn reason() -> String {
    ReasonCode::MockVendor.with("it, or its original, was meant for the mock vendor")
}

/// The hold that a copy of this message would get.
pub(super) fn of_copy(inbox: &Connection, tried: &Record) -> Result<Option<String>> {
    let until = meta(
        inbox,
        Meta::MockUntil.of(tried.message.destination.as_str()),
    )?;
    match until.and_then(|until| until.parse().ok()) {
        Some(until_ms) => Ok(was_at_mock(inbox, tried, until_ms)?.then(reason)),
        None => Ok(None),
    }
}

/// Whether the last request went to the mock, which the destination was until `until_ms`.
fn was_at_mock(inbox: &Connection, tried: &Record, until_ms: i64) -> Result<bool> {
    // A request that a crash has cut off has no record.
    let Some(ms) = tried.asked_at_ms else {
        return Ok(tried.message.created_at_ms < until_ms);
    };

    let real = real_periods(inbox, tried.message.destination.as_str())?;
    Ok(ms < until_ms && !real.iter().any(|period| period.contains(&ms)))
}

fn real_periods(inbox: &Connection, destination: &str) -> Result<Vec<Range<i64>>> {
    let json = meta(inbox, Meta::RealPeriods.of(destination))?.unwrap_or_default();
    Ok(serde_json::from_str(&json).unwrap_or_default())
}

impl Turn<'_> {
    /// Holds the waiting messages of each former mock, and returns the candidates of these settings.
    /// The `renames` must have been applied.
    pub(in crate::store::inbox) fn follow_mocks(
        &self,
        settings: &Settings,
        before: &Candidates,
        renames: &BTreeMap<String, String>,
    ) -> Result<Candidates> {
        let now = candidates(settings, before, self.now_ms);
        for (name, former) in before {
            let name = renames.get(name).unwrap_or(name);
            let is_unchanged = |one: &Candidate| one.is_mock || one.origin == former.origin;
            if now.get(name).is_some_and(is_unchanged)
                || !(former.is_mock || sandbox_mark::is_on(&former.origin))
            {
                continue;
            }

            let ids: Vec<i64> = self
                .prepare(
                    "SELECT id FROM inbox WHERE status = 'PENDING' AND destination = ?1
                     UNION ALL SELECT id FROM inbox WHERE status = 'HELD' AND destination = ?1
                     UNION ALL SELECT id FROM inbox WHERE status = 'PARKED' AND destination = ?1",
                )?
                .query_map([name], |row| row.get(0))?
                .collect::<Result<_>>()?;
            self.hold(&ids, &reason())?;

            // A destination can go back to the mock for a while.
            let mut real = real_periods(self, name)?;
            real.push(self.mock_until_ms(name)?.unwrap_or(0)..former.since_ms);
            set_meta(
                self,
                Meta::RealPeriods.of(name),
                &serde_json::json!(real).to_string(),
            )?;
            set_meta(self, Meta::MockUntil.of(name), &self.now_ms.to_string())?;
            self.former_mocks.take();
        }
        Ok(now)
    }

    /// Holds a new message that waited in its outbox while its destination was the mock.
    pub(in crate::store::inbox) fn hold_if_for_mock(
        &self,
        source: &str,
        message: &Message,
        id: &MessageId,
    ) -> Result<()> {
        let Some(until_ms) = self.mock_until_ms(message.destination.as_str())? else {
            return Ok(());
        };

        let is_scheduled = message.not_before_ms > message.created_at_ms;
        let limit_ms = if is_scheduled {
            i64::MAX
        } else {
            INGEST_MAX_MS
        };
        if message.created_at_ms < until_ms && (0..limit_ms).contains(&(self.now_ms - until_ms)) {
            for row in named(self, id.as_str(), Some(source))? {
                self.add_holds(row, &Holds::parse(Some(&reason())))?;
            }
        }
        Ok(())
    }

    /// Holds the message `id`, which is `tried` or its copy, if the last request went to the mock. A
    /// message that was released and then tried at the real vendor is no test.
    pub(super) fn hold_if_tried_at_mock(&self, tried: &Record, id: i64) -> Result<()> {
        let name = tried.message.destination.as_str();
        let Some(until_ms) = self.mock_until_ms(name)? else {
            return Ok(());
        };

        if was_at_mock(self, tried, until_ms)? {
            self.add_holds(id, &Holds::parse(Some(&reason())))?;
        }
        Ok(())
    }

    /// When the destination last stopped being the mock, if it ever was.
    fn mock_until_ms(&self, destination: &str) -> Result<Option<i64>> {
        let mut former = self.former_mocks.borrow_mut();
        let former = match &mut *former {
            Some(former) => former,
            unread => unread.insert(Meta::MockUntil.all(self)?),
        };

        let found = former.iter().find(|(name, _)| name == destination);
        Ok(found.and_then(|(_, until)| until.parse().ok()))
    }
}
