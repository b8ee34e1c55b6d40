//! The heartbeat, which renews the lease and reads the state of the outbox.

use std::time::Duration;

use tokio_postgres::types::Type;

use super::{PostgresOutbox, opt_outs};
use crate::base::clock;
use crate::model::reason::ReasonCode;
use crate::store::db::DbError;
use crate::store::outbox::{Look, Permission};

/// So long after it has heard from the server, an agent may begin to send what it has claimed there.
///
/// The times in the SQL here and beside this file follow from it: an agent shows itself every 5 s. After 25 s without a sign it sends
/// nothing more: others have its share of the rates, and it may be started elsewhere. 30 s after a failover, all that are alive have
/// come back. After 45 s and the longest request, its messages can be given away.
const LEASE: Duration = Duration::from_secs(20);

/// Messages have times, and all agents have to mean about the same by them.
const APART_MS: i64 = 300_000;

impl PostgresOutbox {
    pub(super) fn heartbeat(&mut self) -> Result<Look, DbError> {
        let began = clock::mono();
        let me =
            [(&self.agent as _, Type::TEXT), (&self.run as _, Type::TEXT), (&self.beat as _, Type::INT8)];
        let sql = "SELECT * FROM onceward.look($1, $2, $3)";
        let row = self.server.query(sql, &me)?.remove(0);
        self.beat = row.get("beat");
        self.looked_at = row.get("this_server");
        self.has_right_clock = (clock::wall_ms() - row.get::<_, i64>("now_ms")).abs() < APART_MS;
        if self.server.has_own_clock || !self.has_right_clock {
            clock::compared(self.has_right_clock); // else it is the same clock
        }
        let is_known = row.get::<_, Option<bool>>("is_known").unwrap_or(false);
        // Whenever the database may have lost commits, it no longer knows any agent.
        if !is_known || row.get("is_new") {
            self.opt_outs.enter_epoch(opt_outs::epoch(&mut self.server)?);
        }
        self.opt_outs.follow(&mut self.server, row.get::<_, Option<i64>>("last_opt_out").unwrap_or(0))?;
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
                    "the database was just set up or has failed over. Sending starts after 3 seconds for a new schema with new agents, and otherwise within 30 seconds",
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
}
