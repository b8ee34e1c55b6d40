//! Renames a destination throughout `inbox.db`. This reads all rows, but only at the first start
//! after a rename. Past events, audited pauses and the counters of `metrics` keep the old name.

use crate::config::Settings;
use crate::policy::route;
use crate::store::db::Lossy;
use crate::store::inbox::rules::holds::mocks;
use crate::store::inbox::rules::names::{Configured, Names, stored};
use crate::store::inbox::{Meta, Turn, meta, set_meta};

/// The name by which `RUST_LOG` knows this module.
const LOG_TARGET: &str = "onceward::store::inbox::admin::names::relabel";

/// Moves rows from the name ?1 to ?2, which may have rows already. Every statement has to use both
/// parameters.
const RELABEL: &[&str] = &[
    "UPDATE inbox SET destination = ?2 WHERE destination = ?1",
    "UPDATE awaited_report SET destination = ?2 WHERE destination = ?1",
    // A restore can bring back a report under both names. The later row absorbs the earlier one, so
    // that no id is used again.
    "UPDATE report SET message_id = iif(report.message_id = '', twin.message_id, report.message_id),
            fallback_open = report.fallback_open AND twin.fallback_open, final_failure = report.final_failure OR twin.final_failure
       FROM report AS twin
      WHERE report.destination IN (?1, ?2) AND twin.destination IN (?1, ?2) AND twin.item = report.item AND twin.id < report.id
        AND (twin.message_id IN ('', report.message_id) OR report.message_id = '')",
    "DELETE FROM report WHERE destination IN (?1, ?2) AND EXISTS (
       SELECT 1 FROM report AS twin
        WHERE twin.destination IN (?1, ?2) AND twin.item = report.item AND twin.id > report.id AND report.message_id IN ('', twin.message_id))",
    // Rows that name different messages both stay. The suffix is random, because a restore
    // renumbers the rows.
    "UPDATE report SET destination = ?2,
            item = iif(EXISTS (SELECT 1 FROM report AS same WHERE (same.destination, same.item) = (?2, report.item)),
                       item || '#' || hex(randomblob(8)), item)
      WHERE destination = ?1",
    "UPDATE audit SET before = iif(before = ?1, ?2, before), after = iif(after = ?1, ?2, after) WHERE did = 'FAILOVER' AND ?1 IN (before, after)",
    "INSERT INTO tally (day, destination, status, count) SELECT day, ?2, status, count FROM tally WHERE destination = ?1 AND day <> ''
     ON CONFLICT (day, destination, status) DO UPDATE SET count = count + excluded.count",
    "DELETE FROM tally WHERE destination = ?1 AND day <> '' AND ?1 <> ?2",
    "UPDATE OR REPLACE vendor_account SET destination = ?2 WHERE destination = ?1",
    "UPDATE OR IGNORE destination SET name = ?2 WHERE name = ?1",
    COPY_PAUSE,
    "DELETE FROM destination WHERE name = ?1 AND ?1 <> ?2",
    "UPDATE OR REPLACE fact SET value = ?2 WHERE kind IN ('FAILED_OVER', 'NAMED_DESTINATION') AND value = ?1",
];

const COPY_PAUSE: &str = "
    INSERT INTO destination (name, paused_at_ms, paused_note)
    SELECT ?2, paused_at_ms, paused_note FROM destination WHERE name = ?1 AND paused_at_ms IS NOT NULL
    ON CONFLICT (name) DO UPDATE SET paused_at_ms = excluded.paused_at_ms, paused_note = excluded.paused_note WHERE paused_at_ms IS NULL";

impl Turn<'_> {
    /// Detects and applies renames, and the end of a test mode. Call this at startup, before anything else uses a destination's
    /// name.
    pub(crate) fn follow_renames(&self, settings: &Settings) -> rusqlite::Result<()> {
        let stored = stored(self)?;
        let configured = Configured::all(settings);
        let mut before = Names::read(self)?.including(&stored, &configured);
        let changes = before.changes(&stored, &configured);

        // Removed destinations keep their rows, so consider only those configured at the last
        // start.
        let was_configured =
            |name: &String| before.configured.is_empty() || before.configured.contains_key(name);
        let is_gone = |account: &String| configured.iter().all(|one| one.account != *account);
        let has_lost_account = stored
            .iter()
            .any(|(name, account)| was_configured(name) && account.as_ref().is_some_and(is_gone));
        if has_lost_account {
            self.lose_all_traces()?;
        }

        // Rename through the temporary name `~OLD`, because two names may be swapped. No real
        // destination has a `~` in its name.
        let mut staying = Vec::new();
        for old in changes.renames.keys() {
            staying.push(self.still_routed_to(old, settings)?);
            self.relabel(old, &format!("~{old}"))?;
        }
        for (old, new) in &changes.renames {
            self.relabel(&format!("~{old}"), new)?;
            log::warn!(target: LOG_TARGET,
                "the destination {old} is now called {new}. Its messages, opt-outs and pause follow it"
            );
        }

        // Move back the messages that stay with the old name, which keeps its pause too.
        for ((old, new), ids) in changes.renames.iter().zip(staying) {
            if ids.is_empty() {
                continue;
            }
            let sql =
                "UPDATE inbox SET destination = ?1 WHERE id IN (SELECT value FROM json_each(?2))";
            self.execute(sql, [old, &serde_json::json!(ids).to_string()])?;
            self.execute(COPY_PAUSE, [new, old])?;
        }

        for (old, candidates) in &changes.candidates {
            for new in &configured {
                if !candidates.contains(&new.name) {
                    continue;
                }

                let name = &new.name;
                log::warn!(target: LOG_TARGET,
                    "{name} may be the former destination {old}, so the opt-outs of {old} cover it too"
                );
                // Only a new name on the same account inherits the pause, so that a replacement
                // vendor or an existing destination keeps sending.
                if !stored.contains_key(name)
                    && stored[old].as_ref().is_none_or(|one| *one == new.account)
                {
                    self.execute(COPY_PAUSE, [old, name])?;
                }
            }
        }

        before.mocks = self.follow_mocks(settings, &before.mocks, &changes.renames)?;

        let names = before.after(&changes, &configured);
        if names.former != before.former || !changes.renames.is_empty() {
            self.store_names(&names)
        } else if before.configured.is_empty() {
            Ok(()) // `note_names` makes the first record
        } else {
            self.store_names(&before)
        }
    }

    /// Stores the configured destinations for the next start to compare. Call this in the turn that
    /// stores the accounts.
    pub(crate) fn note_names(&self, settings: &Settings) -> rusqlite::Result<()> {
        let configured = Configured::all(settings);
        let mut names = Names::read(self)?.including(&stored(self)?, &configured);
        names.mocks = mocks::candidates(settings, &names.mocks, self.now_ms);
        names.configured = configured
            .into_iter()
            .map(|one| (one.name, one.profile))
            .collect();

        for destination in &settings.destinations {
            if destination.bulk_resend {
                names.without_bulk_resend.remove(&destination.name);
            } else {
                names.without_bulk_resend.insert(destination.name.clone());
            }
        }
        self.store_names(&names)
    }

    fn store_names(&self, names: &Names) -> rusqlite::Result<()> {
        let json = serde_json::json!(names).to_string();
        if meta(self, Meta::DestinationNames)?.as_ref() == Some(&json) {
            return Ok(());
        }
        set_meta(self, Meta::DestinationNames, &json)
    }

    fn relabel(&self, from: &str, to: &str) -> rusqlite::Result<()> {
        for sql in RELABEL {
            self.execute(sql, [from, to])?;
        }

        // Messages that already have the name `to` may have gone to another account. An empty value
        // makes `note_account` record a change.
        let account_of_from = meta(self, Meta::AccountOf.of(from))?;
        let account_of_to = meta(self, Meta::AccountOf.of(to))?;
        if account_of_from.is_some() && account_of_to.is_some() {
            set_meta(self, Meta::AccountOf.of(from), "")?;
        }

        for key in [
            Meta::LastPause,
            Meta::AccountSince,
            Meta::AccountOf,
            Meta::MockUntil,
            Meta::RealPeriods,
        ] {
            self.execute(
                "UPDATE OR REPLACE meta SET key = ?2 WHERE key = ?1",
                [key.of(from), key.of(to)],
            )?;
        }
        Ok(())
    }

    /// The unsent messages that a route still directs to `name`. They do not follow the renamed
    /// destination, because the operator has given `name` to another account in order to switch
    /// vendors.
    fn still_routed_to(&self, name: &str, settings: &Settings) -> rusqlite::Result<Vec<i64>> {
        let mut select = self
            .prepare("SELECT id, kind FROM inbox WHERE status = 'PENDING' AND destination = ?1")?;
        let pending = select.query_map([name], |row| {
            Ok((row.get("id")?, row.lossy::<String>("kind")?))
        })?;

        let mut ids = Vec::new();
        for row in pending {
            let (id, kind) = row?;
            if route::destination(&settings.routes, &kind) == Some(name)
                && self.was_never_received(id)?
            {
                ids.push(id);
            }
        }
        Ok(ids)
    }
}
