//! The heartbeat, which renews the lease and reads the state of the outbox.

use std::time::Duration;

use super::typed::Values;
use super::{PostgresOutbox, opt_outs};
use crate::base::clock;
use crate::base::text::shell;
use crate::model::reason::ReasonCode;
use crate::store::db::DbError;
use crate::store::outbox::{Look, Permission};

/// How long after a heartbeat an agent may start requests for the messages that it has claimed.
///
/// The intervals in the SQL follow from this one. A heartbeat is stored every 5 s. After 25 s
/// without one, the agent loses its share of the rate limits and may start on another machine.
/// After 45 s plus the longest request timeout, its messages can be reassigned. Every live agent
/// notices a failover within 30 s.
const LEASE: Duration = Duration::from_secs(20);

/// The largest accepted difference from the database's clock. All agents must roughly agree on send
/// times and deadlines.
const CLOCK_SKEW_MAX_MS: i64 = 300_000;

impl PostgresOutbox {
    pub(super) fn heartbeat(&mut self) -> Result<Look, DbError> {
        let began = clock::mono();
        let me: Values<'_> = &[&self.agent, &self.run, &self.beats];
        let sql = "SELECT * FROM onceward.look($1, $2, $3)";
        let row = self.server.query(sql, me)?.remove(0);
        if row.get::<_, Option<bool>>("is_new").is_none() {
            // The next round then reports the drift.
            self.server.last_comparison = None;
            return Err(self.server.error(
                "its schema has drifted: onceward.server is empty. Run `onceward migrate`",
            ));
        }

        self.beats = row.get("beat");
        self.last_server_id = row.get("this_server");

        let skew_ms = clock::wall_ms() - row.get::<_, i64>("now_ms");
        self.clocks_agree = skew_ms.abs() < CLOCK_SKEW_MAX_MS;
        // A database on this machine shares its clock, so their agreement proves nothing.
        if self.server.has_own_clock || !self.clocks_agree {
            clock::compared(self.clocks_agree);
        }

        let is_known = row.get::<_, Option<bool>>("is_known").unwrap_or(false);
        // Whenever the database may have lost commits, `is_known` is false for every agent. The
        // opt-out log may then need to be read again.
        if !is_known || row.get("is_new") {
            self.opt_outs
                .enter_epoch(opt_outs::epoch(&mut self.server)?);
        }
        let last_opt_out = row.get::<_, Option<i64>>("last_opt_out").unwrap_or(0);
        self.opt_outs.follow(&mut self.server, last_opt_out)?;
        if is_known {
            self.agents = row.get("all_agents");
        }

        let name = &self.server.settings.name;
        let held = row.get::<_, Option<String>>("must_compare").map(|agent| {
            ReasonCode::SourceReconciling.with(format_args!(
                "the database may have lost commits in a failover or restore. Sending from it is suspended until the agent \
                 {agent} has reconciled. If that agent is permanently lost, run `onceward source reassign {name} --from {}`",
                shell::quoted(&agent)
            ))
        });
        let missing = row.get::<_, Option<String>>("missing").map(|host| {
            ReasonCode::AgentMissing.with(format_args!(
                "the agent on {host} has not been seen for over a minute, and owns messages from this outbox. Start it. If \
                 it is permanently lost, run `onceward source reassign {name} --from {}`",
                shell::quoted(&host)
            ))
        });
        let notice = if row.get("is_new") {
            Some(
                ReasonCode::SourceStarting.with(
                    "the database was just set up or has failed over. Sending starts after 3 seconds for a new schema with new agents, and otherwise within 30 seconds",
                ),
            )
        } else if !self.clocks_agree {
            Some(ReasonCode::Clock.with("the database's clock differs from this server's by more than five minutes. Ingestion is suspended until the \
             clocks are synchronised"))
        } else {
            missing.or(self.lines.notice(&mut self.server)?)
        };

        let permission = Permission {
            until: (is_known && !self.needs_reconcile).then(|| began + LEASE),
            agents: row.get::<_, i64>("agents_alive").clamp(1, 1_000) as u32,
            held,
            notice,
            is_new: row.get("is_new"),
        };
        let waiting = if self.clocks_agree {
            let early = self.early.find(&mut self.server, &self.agent)?;
            row.get::<_, i64>("rows_waiting") as u32 + early
        } else {
            0
        };

        if !is_known || permission.held.is_some() || permission.is_new {
            // Reconcile from the cursor that the database has committed.
            self.cursor = 0;
            self.deferred = Vec::new();
        }
        let stored_cursor = row.get::<_, Option<i64>>("told").unwrap_or(0);
        Ok(Look {
            last_change: stored_cursor.max(self.cursor),
            waiting: waiting + self.deferred.len() as u32,
            permission: Some(permission),
        })
    }
}
