//! An outbox in PostgreSQL, which several agents share. `schema.postgres.sql` has its tables.
//!
//! Why no message is sent by two agents: a row belongs to the agent in `claimed_by`, and an agent begins to send only after
//! PostgreSQL has committed that the row is PUBLISHED *and* its own. So a row that is PUBLISHING was not sent by this agent, and can be
//! given to another one at any time; one that is PUBLISHED may have been sent, and another agent gets it as ERROR. Until it has
//! done so, the row is PUBLISHING with a `reason` that says so: `onceward.is_doubtful`.
//!
//! All of it works behind PgBouncer in transaction mode: nothing outlives a transaction, and statements have no names.

mod compare;
mod drift;
mod erase;
mod insert;
pub(crate) mod keys;
pub(crate) mod migrate;
mod opt_outs;
pub mod people;
mod repair;
mod requests;
mod server;
mod shape;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use tokio_postgres::Row as SqlRow;
use tokio_postgres::types::Type;

use self::compare::{Comparing, Joined};
use self::opt_outs::LastRow;
pub use self::server::Server;
use super::drift::Drift;
use super::requests::RequestTable;
use super::waker::Waker;
use super::{Compared, Look, Outbox, Permission, Place, Row, Taken, Wanted};
use crate::clock;
use crate::config::Route;
use crate::db::DbError;
use crate::inbox::{InitialStatus, Record, StatusChange};
use crate::ingest::row::{Key, ParsedRow, RawRow};
use crate::message::MessageId;
use crate::reason::damage::carry_over;
use crate::reason::{Reason, ReasonCode};
use crate::recipient::Region;

/// So long after it has heard from the server, an agent may begin to send what it has claimed there.
///
/// The times in the SQL here and beside this file follow from it: an agent shows itself every 5 s. After 25 s without a sign it sends
/// nothing more: others have its share of the rates, and it may be started elsewhere. 30 s after a failover, all that are alive have
/// come back. After 45 s and the longest request, its messages can be given away.
const LEASE: Duration = Duration::from_secs(20);
/// New rows are looked for this often: behind PgBouncer nobody can wake us.
const POLL: Duration = Duration::from_millis(250);

/// Messages have times, and all agents have to mean about the same by them.
const APART_MS: i64 = 300_000;

/// Begins a transaction that is on disk once it is committed, and that the server ends if we vanish. Nobody else's functions or
/// operators come in between.
const BEGIN: &str = "BEGIN; SET LOCAL synchronous_commit = on; SET LOCAL statement_timeout = '10s';
                     SET LOCAL idle_in_transaction_session_timeout = '10s'; SET LOCAL search_path = pg_catalog, pg_temp";

/// This agent is listed, this is its latest start, and it has compared its messages with this server.
const IS_KNOWN: &str = "seen_at IS NOT NULL AND run = $2 AND compared = (SELECT onceward.server_id())";

/// What [`read`] reads.
const MESSAGE: &str = "id, message_id, dedup_key, kind, recipient, payload, class, destination, priority, not_before_ms, \
                       expires_at_ms, traceparent, created_at_ms, reason, ordering_key";

/// One agent's view of it.
pub struct PostgresOutbox {
    server: Server,
    agent: String,
    /// Which start of it this is. Empty until it has compared.
    run: String,
    /// How often the server had seen this agent at the last look. It never counts down.
    beat: Option<i64>,
    /// When it was seen last in another place, by the server's clock. If that goes on, one of the two is a copy.
    seen_elsewhere: Option<i64>,
    /// `outbox.db`, where this agent's list of opt-outs is; and how far it follows the list there.
    own: PathBuf,
    opt_outs: Option<LastRow>,
    /// `inbox.db`, for the opt-out index.
    inbox: Option<PathBuf>,
    region: Region,
    waker: Waker,
    /// Keys are remembered this long after their rows are gone.
    keys: Duration,
    /// Messages were not ours any more. They have to be compared.
    doubts: bool,
    /// Who shares the outbox. After a failover, the server may have forgotten one of them.
    agents: Vec<String>,
    /// The last change of status that rows have heard of here, and changes that have to wait: a program has locked their rows.
    told: i64,
    untold: Vec<StatusChange>,
    /// Old rows are looked for after this one.
    cleaned_to: i64,
    /// The server's clock shows about the same as this agent's. If not, it claims nothing.
    has_right_clock: bool,
    /// Whether `onceward.outbox_request` is known to exist.
    has_requests: bool,
    next_unowned_requests: Instant,
}

/// How an agent is called there. Two names for one database, by mistake, are two agents: else each message would go twice.
pub fn name_there(agent: &str, source: &str) -> String {
    format!("{agent}:{source}")
}

impl PostgresOutbox {
    /// Connects to nothing yet. `agent` is its [`name_there`], `own` its `outbox.db`.
    pub fn new(server: Server, agent: String, own: PathBuf, waker: Waker, keys: Duration) -> Self {
        Self {
            server,
            agent,
            run: String::new(),
            beat: None,
            seen_elsewhere: None,
            own,
            opt_outs: None,
            inbox: None,
            region: Region::KOREA,
            waker,
            keys,
            doubts: false,
            agents: Vec::new(),
            told: 0,
            untold: Vec::new(),
            cleaned_to: 0,
            has_right_clock: true,
            has_requests: false,
            next_unowned_requests: clock::mono(),
        }
    }
}

impl Outbox for PostgresOutbox {
    fn look(&mut self) -> Result<Look, DbError> {
        let began = clock::mono();
        let me =
            [(&self.agent as _, Type::TEXT), (&self.run as _, Type::TEXT), (&self.beat as _, Type::INT8)];
        let sql = "SELECT * FROM onceward.look($1, $2, $3)";
        let row = self.server.run(async |client| client.query_typed_one(sql, &me).await)?;
        self.beat = row.get("beat");
        self.has_right_clock = (clock::wall_ms() - row.get::<_, i64>("now_ms")).abs() < APART_MS;
        if row.get("is_remote") {
            clock::compared(self.has_right_clock); // else it is the same clock
        }
        let opt_outs = row.get::<_, Option<i64>>("last_opt_out").map(|last| (row.get("this_server"), last));
        if let Some(opt_outs) = opt_outs.filter(|last| self.opt_outs.as_ref() != Some(last)) {
            self.follow_opt_outs(opt_outs)?;
        }
        let is_known = row.get::<_, Option<bool>>("is_known").unwrap_or(false);
        if is_known {
            self.agents = row.get("all_agents");
        }
        let name = &self.server.settings.name;
        let held = row.get::<_, Option<String>>("must_compare").map(|agent| {
            ReasonCode::SourceReconciling.with(format_args!(
                "the database may have lost commits in a failover or restore. Sending from it is suspended until the agent \
                 {agent} has reconciled. If that agent is permanently lost, run `onceward source reassign {name} --from {agent}`"
            ))
        });
        let missing = row.get::<_, Option<String>>("missing").map(|host| {
            ReasonCode::AgentMissing.with(format_args!(
                "the agent on {host} has not been seen for over a minute, and owns messages from this outbox. Start it. If \
                 it is permanently lost, run `onceward source reassign {name} --from {host}`"
            ))
        });
        let notice = if row.get("is_new") {
            Some(
                ReasonCode::SourceStarting.with(
                    "the database was just set up or has failed over. Sending starts within 30 seconds",
                ),
            )
        } else if !self.has_right_clock {
            Some(ReasonCode::Clock.with("the database's clock differs from this server's by more than five minutes. Ingestion is suspended until the \
             clocks are synchronised"))
        } else {
            missing
        };
        let permission = Permission {
            until: (is_known && !self.doubts).then(|| began + LEASE),
            agents: row.get::<_, i64>("agents_alive").clamp(1, 1_000) as u32,
            held,
            notice,
            is_new: row.get("is_new"),
        };
        let waiting = if self.has_right_clock { row.get::<_, i64>("rows_waiting") as u32 } else { 0 };
        if !is_known || permission.held.is_some() || permission.is_new {
            // All is compared again, from what the server has heard for certain.
            (self.told, self.untold) = (0, Vec::new());
        }
        Ok(Look {
            last_change: row.get::<_, Option<i64>>("told").unwrap_or(0).max(self.told),
            waiting: waiting + self.untold.len() as u32,
            permission: Some(permission),
        })
    }

    fn exchange(
        &mut self,
        taken: &[Taken],
        changes: &[StatusChange],
        wanted: &Wanted<'_>,
    ) -> Result<Vec<Row>, DbError> {
        let (agent, run, claims) = (&self.agent, &self.run, wanted.most > 0 && self.has_right_clock);
        // Of several changes of a message, only the last counts.
        let mut to_tell = std::mem::take(&mut self.untold);
        for change in changes {
            to_tell.retain(|known| known.message_id != change.message_id);
            to_tell.push(change.clone());
        }
        // If this fails, they are compared and told again.
        let told = std::mem::take(&mut self.told).max(changes.last().map_or(0, |last| last.change));
        let done = self.server.run(async |client| {
            client.batch_execute(BEGIN).await?;
            // Locks our own row, too: a person who gives our messages away has to wait.
            let known = client
                .execute_typed(
                    &format!(
                        "UPDATE onceward.agent SET seen_at = clock_timestamp(), beats = beats + 1 WHERE id = $1 AND {IS_KNOWN}"
                    ),
                    &[(agent, Type::TEXT), (run, Type::TEXT)],
                )
                .await?;
            if known == 0 || mark_published(client, agent, taken).await? != taken.len() as u64 {
                client.batch_execute("ROLLBACK").await?;
                return Ok(None);
            }
            let untold = tell(client, agent, &to_tell, told).await?;
            let rows = if claims { claim(client, agent, wanted).await? } else { Vec::new() };
            client.batch_execute("COMMIT").await?;
            Ok(Some((rows, untold)))
        })?;
        self.doubts = done.is_none();
        let Some((rows, untold)) = done else {
            return Err(self.server.error("this agent no longer owns some of its messages"));
        };
        to_tell.retain(|change| untold.contains(&change.message_id));
        (self.told, self.untold) = (told, to_tell);
        Ok(rows)
    }

    fn compare(
        &mut self,
        runs: &[String],
        mine: &[Record],
        told: i64,
        last: bool,
    ) -> Result<Option<Compared>, DbError> {
        let comparing = Comparing { agent: &self.agent, runs, others: &self.agents, mine, told, last };
        let joined = self.server.run(async |client| comparing.run(client).await)?;
        self.run = runs.last().cloned().unwrap_or_default();
        self.doubts &= !last;
        self.has_requests = false; // a restored database may be from before the migration
        match joined {
            Joined::Compared(compared) => Ok(Some(compared)),
            Joined::IsCopy => Ok(None),
            Joined::SeenElsewhere(at_ms) => match self.seen_elsewhere.replace(at_ms) {
                Some(before_ms) if before_ms < at_ms => Ok(None),
                _ => Err(self.server.error(
                    "an agent with the same identity was just seen on another machine, or on this one before a reboot. \
                     Unless it is still running, this agent resumes within 30 seconds",
                )),
            },
        }
    }

    fn delete_old(&mut self, before_ms: i64) -> Result<bool, DbError> {
        self.delete_old_except(before_ms, &|_| false)
    }

    fn delete_old_except(
        &mut self,
        before_ms: i64,
        is_retained: &dyn Fn(&str) -> bool,
    ) -> Result<bool, DbError> {
        let (after, keys_ms) = (self.cleaned_to, clock::ms(self.keys));
        let (next, keys) = self.server.run(async |client| {
            client.batch_execute(BEGIN).await?;
            // The time of the claim is by the server's clock, which covers other agents' rows.
            let page = client
                .query_typed_one(
                    "WITH page AS MATERIALIZED (SELECT id, message_id, status, updated_at_ms, claimed_at_ms FROM onceward.outbox
                                                 WHERE id > $2 ORDER BY id LIMIT 10000),
                     old AS (SELECT id, message_id FROM page WHERE greatest(updated_at_ms, claimed_at_ms) < $1
                                AND status IN ('SENT', 'FAILED', 'SKIPPED', 'EXPIRED', 'CANCELLED') ORDER BY id LIMIT 500)
                     SELECT coalesce(array_agg(id), '{}') AS ids, coalesce(array_agg(message_id), '{}') AS message_ids,
                            CASE WHEN count(*) = 500 THEN max(id) ELSE (SELECT max(id) FROM page HAVING count(*) = 10000) END AS next
                       FROM old",
                    &[(&before_ms, Type::INT8), (&after, Type::INT8)],
                )
                .await?;
            let old = page.try_get::<_, Vec<i64>>("ids")?.into_iter().zip(page.try_get::<_, Vec<&str>>("message_ids")?);
            let ids: Vec<i64> = old.filter(|(_, message_id)| !is_retained(message_id)).map(|(id, _)| id).collect();
            // Their keys stay. What a program has locked stays, too, until the next time.
            let delete = "DELETE FROM onceward.outbox WHERE id IN (SELECT id FROM onceward.outbox WHERE id = ANY ($1) FOR UPDATE SKIP LOCKED)";
            client.execute_typed(delete, &[(&ids, Type::INT8_ARRAY)]).await?;
            let keys = client
                .execute_typed(
                    "DELETE FROM onceward.outbox_key WHERE dedup_key IN (
                       SELECT dedup_key FROM onceward.outbox_key WHERE deleted_ms < onceward.now_ms() - $1 LIMIT 500
                          FOR UPDATE SKIP LOCKED)",
                    &[(&keys_ms, Type::INT8)],
                )
                .await?;
            client.batch_execute("COMMIT").await?;
            Ok((page.try_get::<_, Option<i64>>("next")?, keys))
        })?;
        self.cleaned_to = next.unwrap_or(0);
        Ok(next.is_some() || keys > 0)
    }

    fn requests(&mut self) -> Option<&mut dyn RequestTable> {
        Some(self)
    }

    fn drift(&mut self) -> Result<Drift, DbError> {
        self.server.recent_drift()
    }

    fn rows_with_keys(&mut self, keys: &[&str]) -> Result<Vec<Row>, DbError> {
        self.server.rows_with_keys(keys)
    }

    fn wait(&mut self, longest: Duration) {
        let wait = longest.min(POLL);
        let timeout = Timespec { tv_sec: wait.as_secs() as i64, tv_nsec: i64::from(wait.subsec_nanos()) };
        let mut fds = [PollFd::new(self.waker.fd(), PollFlags::IN)];
        if poll(&mut fds, Some(&timeout)).unwrap_or(0) > 0 {
            self.waker.drain();
        }
    }
}

/// From here on, and not before, this agent may send them. Returns how many are still its own.
async fn mark_published(
    client: &tokio_postgres::Client,
    agent: &String,
    taken: &[Taken],
) -> Result<u64, tokio_postgres::Error> {
    if taken.is_empty() {
        return Ok(0);
    }
    let rows: Vec<i64> = taken.iter().map(|taken| taken.place.id()).collect();
    let ids: Vec<&str> = taken.iter().map(|taken| taken.message_id.as_str()).collect();
    client
        .execute_typed(
            "UPDATE onceward.outbox AS row SET status = 'PUBLISHED', message_id = taken.message_id, updated_at_ms = onceward.now_ms()
               FROM unnest($2, $3) AS taken (id, message_id)
              WHERE row.id = taken.id AND row.status = 'PUBLISHING' AND row.claimed_by = $1",
            &[(agent, Type::TEXT), (&rows, Type::INT8_ARRAY), (&ids, Type::TEXT_ARRAY)],
        )
        .await
}

/// Tells rows what became of their messages, up to the change `told`. Returns those that a program has locked, perhaps to delete them,
/// and has not committed yet: they hear it later, and nobody waits for that.
async fn tell(
    client: &tokio_postgres::Client,
    agent: &String,
    changes: &[StatusChange],
    told: i64,
) -> Result<Vec<MessageId>, tokio_postgres::Error> {
    if changes.is_empty() {
        return Ok(Vec::new());
    }
    // Other content under a key that the agent knows has the key KEY#FINGERPRINT there.
    let rows: Vec<(&str, &StatusChange)> = changes
        .iter()
        .flat_map(|one| {
            let known_here = one.dedup_key.rsplit_once('#').map(|(key, _)| key);
            [Some(one.dedup_key.as_str()), known_here].into_iter().flatten().map(move |key| (key, one))
        })
        .collect();
    let keys: Vec<&str> = rows.iter().map(|(key, _)| *key).collect();
    let ids: Vec<&str> = rows.iter().map(|(_, one)| one.message_id.as_str()).collect();
    let statuses: Vec<&str> = rows.iter().map(|(_, one)| one.status.in_outbox()).collect();
    let reasons: Vec<Option<&str>> = rows.iter().map(|(_, one)| one.reason.as_deref()).collect();
    let times: Vec<i64> = rows.iter().map(|(_, one)| one.at_ms).collect();
    let locked = client
        .query_typed(
            "WITH mine AS MATERIALIZED (
               SELECT row.id, new.* FROM onceward.outbox AS row
                 JOIN unnest($2, $3, $4, $5, $6) AS new (dedup_key, message_id, status, reason, at_ms) USING (dedup_key, message_id)
                WHERE claimed_by = $1 AND row.status <> 'PUBLISHING'),
             free AS MATERIALIZED (SELECT id FROM onceward.outbox WHERE id IN (SELECT id FROM mine) FOR UPDATE SKIP LOCKED),
             told AS (
               UPDATE onceward.outbox AS row SET status = mine.status, reason = mine.reason, updated_at_ms = mine.at_ms
                 FROM mine WHERE row.id = mine.id AND row.id IN (TABLE free))
             SELECT message_id FROM mine WHERE id NOT IN (TABLE free)",
            &[
                (agent, Type::TEXT),
                (&keys, Type::TEXT_ARRAY),
                (&ids, Type::TEXT_ARRAY),
                (&statuses, Type::TEXT_ARRAY),
                (&reasons, Type::TEXT_ARRAY),
                (&times, Type::INT8_ARRAY),
            ],
        )
        .await?;
    let locked: Vec<MessageId> = locked.iter().map(|row| MessageId::new(row.get::<_, String>(0))).collect();
    // After a restart, all are told again from there on.
    let first_locked =
        changes.iter().filter(|one| locked.contains(&one.message_id)).map(|one| one.change).min();
    client
        .execute_typed(
            "UPDATE onceward.agent SET told = greatest(told, $2) WHERE id = $1",
            &[(agent, Type::TEXT), (&first_locked.map_or(told, |first| first - 1), Type::INT8)],
        )
        .await?;
    let wiped = rows.iter().filter(|(_, one)| one.fingerprint.is_some());
    let (keys, ids): (Vec<&str>, Vec<&str>) = wiped.map(|(key, one)| (key, one.message_id.as_str())).unzip();
    if !keys.is_empty() {
        client
            .execute_typed(
                "UPDATE onceward.outbox SET recipient = '', payload = onceward.content(kind, recipient, payload)
                  WHERE (dedup_key, message_id) IN (SELECT * FROM unnest($2, $3)) AND claimed_by = $1
                    AND status <> 'PUBLISHING' AND status <> 'PUBLISHED' AND message_id <> ALL ($4)",
                &[
                    (agent, Type::TEXT),
                    (&keys, Type::TEXT_ARRAY),
                    (&ids, Type::TEXT_ARRAY),
                    (&locked.iter().map(MessageId::as_str).collect::<Vec<_>>(), Type::TEXT_ARRAY),
                ],
            )
            .await?;
    }
    Ok(locked)
}

/// Claims new rows, and returns them with those that were claimed before and never marked.
async fn claim(
    client: &tokio_postgres::Client,
    agent: &String,
    wanted: &Wanted<'_>,
) -> Result<Vec<Row>, tokio_postgres::Error> {
    let (kinds, destinations) = patterns(wanted.routes);
    let rows = client
        .query_typed(
            &format!("SELECT {MESSAGE} FROM onceward.claim($1, $2, $3, $4, $5, $6)"),
            &[
                (agent, Type::TEXT),
                (&i64::from(wanted.most), Type::INT8),
                (&wanted.advertising, Type::BOOL),
                (&kinds, Type::TEXT_ARRAY),
                (&destinations, Type::TEXT_ARRAY),
                (&wanted.busy, Type::TEXT_ARRAY),
            ],
        )
        .await?;
    rows.iter().map(read).collect()
}

/// The routes as `onceward.goes_to` knows them.
fn patterns(routes: &[Route]) -> (Vec<String>, Vec<&str>) {
    routes.iter().map(|route| (like(&route.kind), route.destination.as_str())).unzip()
}

/// A pattern as LIKE knows it.
fn like(pattern: &str) -> String {
    pattern.replace('\\', "\\\\").replace('%', "\\%").replace('_', "\\_").replace('*', "%")
}

/// An invalid value parks its row. A column of another type is an error, since it concerns all rows.
fn read(row: &SqlRow) -> Result<Row, tokio_postgres::Error> {
    let raw = RawRow {
        message_id: MessageId::new(row.try_get::<_, &str>("message_id")?),
        dedup_key: Key::Text(row.try_get("dedup_key")?),
        priority: row.try_get::<_, Option<i32>>("priority")?.map(i64::from),
        kind: row.try_get("kind")?,
        recipient: row.try_get("recipient")?,
        payload: row.try_get("payload")?,
        class: row.try_get("class")?,
        destination: row.try_get("destination")?,
        ordering_key: row.try_get("ordering_key")?,
        traceparent: row.try_get("traceparent")?,
        not_before_ms: row.try_get("not_before_ms")?,
        expires_at_ms: row.try_get("expires_at_ms")?,
        created_at_ms: row.try_get("created_at_ms")?,
        unreadable: None,
    };
    let ParsedRow { message, damage } = raw.parse();
    let initial = match row.try_get::<_, Option<String>>("reason")? {
        Some(reason) if Reason::parse(&reason).code == ReasonCode::Reassigned => Some(InitialStatus::Ended(
            crate::lifecycle::Status::Error,
            Some(carry_over(&reason, damage.as_deref())),
        )),
        // An operator's note would replace the reason of a plain hold, so an invalid row is parked instead.
        Some(reason) if damage.is_none() || Reason::parse(&reason).code != ReasonCode::Hold => {
            Some(InitialStatus::Hold(carry_over(&reason, damage.as_deref())))
        }
        _ => damage.map(InitialStatus::Park),
    };
    Ok(Row { place: Place::Outbox(row.try_get("id")?), message, initial })
}
