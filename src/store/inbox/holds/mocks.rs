//! Holds the waiting messages of a destination that was the mock vendor. See `rules/holds/mocks.rs`.

use std::collections::BTreeMap;

use rusqlite::Result;

use crate::config::Settings;
use crate::net::sandbox_mark;
use crate::store::inbox::meta_keys::set_meta_json;
use crate::store::inbox::rules::holds::mocks::{
    Candidate, Candidates, candidates, real_periods, reason, until_ms,
};
use crate::store::inbox::{Meta, Turn, set_meta};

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
            real.push(until_ms(self, name)?.unwrap_or(0)..former.since_ms);
            set_meta_json(self, Meta::RealPeriods.of(name), &real)?;
            set_meta(self, Meta::MockUntil.of(name), &self.now_ms.to_string())?;
        }
        Ok(now)
    }
}
