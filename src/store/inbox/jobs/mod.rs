//! The table `job`: one record for each watched job.
//!
//! `cancel --job` fails if a restore has lost the record of which job queued the messages.

pub(crate) mod first_run;
pub(crate) mod lines;
pub(crate) mod printed;
pub(crate) mod refused;
pub(crate) mod shared;
pub(crate) mod unread;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use rusqlite::{Connection, OptionalExtension, Result, params};
use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::model::reason::ReasonCode;
use crate::policy::consent::OptOut;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::meta_keys::meta_json;
use crate::store::inbox::{Fact, Meta, Turn, agent_id, remove_meta, set_meta};

/// The values of `job.command`.
pub(crate) const ENQUEUE: &str = "enqueue";
pub(crate) const SEND: &str = "send";
pub(crate) const SUPPRESS: &str = "suppress";

const COLUMNS: &str = "name, command, overdue_ms, is_new, failure, since_ms, boot_id, uptime_ms, agent, last_new_ms, oldest_key_ms,
                       gap_from_ms, gap_until_ms, cancelled_at_ms, started_boot_id, started_uptime_ms, has_printed, warnings, time_zone";

const WARNINGS_KEPT_MS: i64 = 86_400_000;

/// Identifies an invalid line.
pub(crate) type Digest = [u8; 6];

/// A row of the table `job`, whose columns `schema.sql` describes.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Job {
    pub(crate) name: String,
    pub(crate) command: String,
    pub(crate) overdue_ms: i64,
    pub(crate) is_new: bool,
    pub(crate) failure: Option<String>,
    pub(crate) since_ms: i64,
    boot_id: String,
    uptime_ms: i64,
    pub(crate) agent: Option<String>,
    pub(crate) last_new_ms: Option<i64>,
    pub(crate) oldest_key_ms: Option<i64>,
    pub(crate) gap_from_ms: Option<i64>,
    pub(crate) gap_until_ms: Option<i64>,
    pub(crate) cancelled_at_ms: Option<i64>,
    started_boot_id: String,
    started_uptime_ms: i64,
    pub(crate) has_printed: bool,
    warnings: String,
    pub(crate) time_zone: Option<String>,
}

/// What a job's last success has worked with. A release before 0.16.0 has recorded none of it.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Setup {
    /// A digest of the query that selects its messages.
    pub(crate) query: Option<String>,
    /// How its sqlite3 prints one number with a fraction. That has changed with 3.53.
    pub(crate) fraction: Option<String>,
    /// The name of its list.
    pub(crate) batch: Option<String>,
    /// The scope of its refusals.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) scope: Option<OptOut>,
}

pub(crate) fn setup(inbox: &Connection, name: &str) -> Result<Setup> {
    Ok(meta_json(inbox, Meta::JobSetup.of(name))?.unwrap_or_default())
}

impl Job {
    pub(crate) fn new(name: &str) -> Self {
        let mut job = Self {
            name: name.to_owned(),
            is_new: true,
            ..Self::default()
        };
        job.restart_wait();
        job
    }

    /// Sets `since_ms`, from which the job can become overdue, to now.
    pub(crate) fn restart_wait(&mut self) {
        self.since_ms = clock::wall_ms();
        self.boot_id = clock::boot_id().to_owned();
        self.uptime_ms = clock::uptime_ms(clock::mono());
    }

    /// The time since `since_ms`. Within one boot, a clock that was set back does not shorten it.
    pub(crate) fn age_ms(&self) -> i64 {
        let now = clock::now();
        let by_wall_ms = now.ms.saturating_sub(self.since_ms);
        if self.boot_id != clock::boot_id() {
            return by_wall_ms;
        }

        let by_uptime_ms = clock::uptime_ms(clock::mono()).saturating_sub(self.uptime_ms);
        if now.trusted {
            by_uptime_ms.max(by_wall_ms)
        } else {
            by_uptime_ms
        }
    }

    /// Notes that a run's program started at this uptime. False if a run that started later has
    /// come first.
    pub(crate) fn note_start(&mut self, uptime_ms: i64) -> bool {
        if self.started_boot_id == clock::boot_id() && self.started_uptime_ms > uptime_ms {
            return false;
        }

        self.started_boot_id = clock::boot_id().to_owned();
        self.started_uptime_ms = uptime_ms.min(clock::uptime_ms(clock::mono()));
        true
    }

    /// The warning codes of the last success, and of those in the day before it. Each has the time
    /// of the last success that had it.
    pub(crate) fn warnings(&self) -> BTreeMap<String, i64> {
        serde_json::from_str(&self.warnings).unwrap_or_default()
    }

    /// Records the warnings of a success. Call this after [`Self::restart_wait`].
    pub(crate) fn note_warnings(&mut self, codes: &BTreeSet<String>) {
        let mut warnings = self.warnings();
        warnings.retain(|_, at_ms| (1..WARNINGS_KEPT_MS).contains(&(self.since_ms - *at_ms)));
        warnings.extend(codes.iter().map(|code| (code.clone(), self.since_ms)));
        self.warnings =
            serde_json::to_string(&warnings).expect("it consists of strings and numbers");
    }

    pub(crate) fn is_from_this_boot(&self) -> bool {
        self.boot_id == clock::boot_id()
    }

    /// Whether the job has succeeded, or has first run, since this moment of this boot.
    fn is_current_at(&self, moment: Instant) -> bool {
        self.is_from_this_boot() && self.uptime_ms >= clock::uptime_ms(moment)
    }

    /// When the last run began to read, if it has succeeded in this boot.
    fn read_from_ms(&self) -> Option<i64> {
        let has_succeeded = self.failure.is_none() && self.last_success_ms().is_some();
        let age_ms = clock::uptime_ms(clock::mono()) - self.started_uptime_ms;
        (has_succeeded && self.started_boot_id == clock::boot_id())
            .then(|| clock::wall_ms() - age_ms)
    }

    pub(crate) fn last_success_ms(&self) -> Option<i64> {
        self.agent.is_some().then_some(self.since_ms)
    }

    pub(crate) fn gap_ms(&self) -> Option<i64> {
        Some(self.gap_until_ms? - self.gap_from_ms?)
    }
}

/// All jobs, ordered by name.
pub(crate) fn all(inbox: &Connection) -> Result<Vec<Job>> {
    inbox
        .prepare_cached(&format!("SELECT {COLUMNS} FROM job ORDER BY name"))?
        .query_map([], |row| {
            from_row!(row => Job {
                name, command, overdue_ms, is_new, failure, since_ms, boot_id, uptime_ms, agent, last_new_ms, oldest_key_ms,
                gap_from_ms, gap_until_ms, cancelled_at_ms, started_boot_id, started_uptime_ms, has_printed, warnings,
                time_zone
            })
        })?
        .collect()
}

pub(crate) fn of_opt_outs(inbox: &Connection) -> Result<Vec<Job>> {
    let mut jobs = all(inbox)?;
    jobs.retain(|job| job.command == SUPPRESS);
    Ok(jobs)
}

pub(crate) fn named(inbox: &Connection, name: &str) -> Result<Option<Job>> {
    Ok(all(inbox)?.into_iter().find(|job| job.name == name))
}

/// The names of the jobs with messages that have not succeeded under this agent's id, which a
/// restore changes.
pub(crate) fn not_run_since_restore(inbox: &Connection) -> Result<Vec<String>> {
    let agent = agent_id(inbox)?;
    let waiting = all(inbox)?
        .into_iter()
        .filter(|job| job.command != SUPPRESS && job.agent.as_ref() != Some(&agent));
    Ok(waiting.map(|job| job.name).collect())
}

/// The invalid lines of the job's last success.
pub(crate) fn reported(inbox: &Connection, name: &str) -> Result<BTreeSet<Digest>> {
    digests(inbox, "reported", name)
}

/// The keys whose lines were invalid while a period was missing. They may have been valid, and
/// sent, in that period.
pub(crate) fn doubted(inbox: &Connection, name: &str) -> Result<BTreeSet<Digest>> {
    digests(inbox, "doubted", name)
}

fn digests(inbox: &Connection, column: &str, name: &str) -> Result<BTreeSet<Digest>> {
    let bytes: Option<Vec<u8>> = inbox
        .prepare_cached(&format!("SELECT {column} FROM job WHERE name = ?1"))?
        .query_row([name], |row| row.get(0))
        .optional()?;

    let bytes = bytes.unwrap_or_default();
    let (digests, _) = bytes.as_chunks();
    Ok(digests.iter().copied().collect())
}

/// The reason with which a new job holds its messages.
pub(crate) fn new_job_hold(name: &str) -> String {
    ReasonCode::NewJob.with(format_args!(
        "the job {name} is new, and may have selected old events"
    ))
}

/// The HELD messages that this job has queued while it was new, by `inbox.id`. An inbox that was
/// rebuilt has only their reasons.
pub(crate) fn held_by(inbox: &Connection, name: &str) -> Result<BTreeSet<i64>> {
    inbox
        .prepare(
            "SELECT id FROM inbox WHERE status = 'HELD'
                AND (instr(reason, ?3) OR EXISTS (SELECT 1 FROM fact WHERE subject = message_id AND fact.kind = ?1 AND value = ?2))",
        )?
        .query_map([Fact::HeldByJob.as_str(), name, &new_job_hold(name)], |row| row.get(0))?
        .collect()
}

/// How many messages of jobs a restore holds without a record of the job that has queued them.
pub(crate) fn held_without_job(inbox: &Connection) -> Result<u32> {
    inbox.query_row(
        "SELECT count(*) FROM inbox WHERE status = 'HELD' AND message_id GLOB 'ow-j*' AND instr(reason, ?1) AND NOT instr(reason, ?2)",
        [ReasonCode::Adopted.as_str(), ReasonCode::NewJob.as_str()],
        |row| row.get(0),
    )
}

impl Turn<'_> {
    pub(crate) fn store_job(&self, job: &Job) -> Result<()> {
        const VALUES: &str =
            "?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17, ?18, ?19";
        self.prepare_cached(&format!(
            "INSERT INTO job ({COLUMNS}) VALUES ({VALUES})
             ON CONFLICT DO UPDATE SET ({COLUMNS}) = ({VALUES})"
        ))?
        .execute(params![
            job.name,
            job.command,
            job.overdue_ms,
            job.is_new,
            job.failure,
            job.since_ms,
            job.boot_id,
            job.uptime_ms,
            job.agent,
            job.last_new_ms,
            job.oldest_key_ms,
            job.gap_from_ms,
            job.gap_until_ms,
            job.cancelled_at_ms,
            job.started_boot_id,
            job.started_uptime_ms,
            job.has_printed,
            job.warnings,
            job.time_zone,
        ])
        .map(drop)
    }

    /// Makes a job of opt-outs known before its first run has ended, so that messages wait for it after
    /// a crash.
    pub(crate) fn introduce_job(&self, name: &str, overdue_ms: i64) -> Result<()> {
        if named(self, name)?.is_some() {
            return Ok(());
        }
        self.store_job(&Job {
            command: SUPPRESS.to_owned(),
            overdue_ms,
            ..Job::new(name)
        })
    }

    pub(crate) fn store_setup(&self, name: &str, new: &Setup) -> Result<()> {
        if setup(self, name)? == *new {
            return Ok(());
        }
        let json = serde_json::to_string(new).expect("it consists of strings");
        set_meta(self, Meta::JobSetup.of(name), &json)
    }

    pub(crate) fn store_reported(&self, name: &str, digests: &[Digest]) -> Result<()> {
        self.prepare_cached("UPDATE job SET reported = ?2 WHERE name = ?1 AND reported <> ?2")?
            .execute(params![name, digests.as_flattened()])
            .map(drop)
    }

    pub(crate) fn doubt_keys(&self, name: &str, keys: &[Digest]) -> Result<()> {
        let mut all = doubted(self, name)?;
        all.extend(keys);
        self.execute(
            "UPDATE job SET doubted = ?2 WHERE name = ?1",
            params![name, Vec::from_iter(all).as_flattened()],
        )
        .map(drop)
    }

    /// Deletes a job's record.
    pub(crate) fn remove_job(&self, name: &str) -> Result<()> {
        remove_meta(self, Meta::JobSetup.of(name))?;
        self.execute(
            "UPDATE refusing_job SET awaited_scopes = NULL WHERE name = ?1",
            [name],
        )?;
        self.end_wait_for_job(name)?;
        self.execute("DELETE FROM job WHERE name = ?1", [name])
            .map(drop)
    }
}
