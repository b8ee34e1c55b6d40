//! PostgreSQL as a [`SharedStore`]. The SQL is in the files beside this one.

use std::time::Duration;

use super::{PostgresOutbox, Server, name_there};
use super::{agents, jobs, migrate, opt_outs, pause, reports, setup, test_system};
use crate::config::{Route, Settings};
use crate::model::recipient::{RecipientSearch, Region};
use crate::policy::consent::OptOut;
use crate::store::db::DbError;
use crate::store::db::migrate::{Migrations, POSTGRES};
use crate::store::inbox::actions::requests::{AnsweredCancel, Decision};
use crate::store::inbox::jobs::shared::SharedJob;
use crate::store::inbox::lists::batches::{Member, MemberQuery};
use crate::store::inbox::opt_outs::OptOutRow;
use crate::store::inbox::shared::pauses::PauseOrder;
use crate::store::inbox::shared::report_exchange::{ReportPage, SharedReport};
use crate::store::inbox::{Filter, Load, Record};
use crate::store::outbox::drift::Drift;
use crate::store::outbox::list_owner::ListOwner;
use crate::store::outbox::shared::report_log::LogEntry;
use crate::store::outbox::shared::{
    ImportCounts, OptOutChange, PauseOrders, Reassigned, ReportLog, SearchPage, SharedRow,
    SharedStore, SharingAgent,
};
use crate::store::outbox::sqlite::own_path;
use crate::store::outbox::sqlite::waiting::OutboxPage;
use crate::store::outbox::waker::Waker;
use crate::store::outbox::{Outbox, SET_REPLICA_IDENTITY};

/// Implements each method by calling the function of the same name in a type or module.
macro_rules! forward {
    ($($owner:ident => $name:ident($($argument:ident: $type:ty),*) -> $result:ty;)*) => {$(
        fn $name(&mut self, $($argument: $type),*) -> Result<$result, DbError> {
            $owner::$name(self, $($argument),*)
        }
    )*};
}

impl SharedStore for Server {
    fn with_patience(self: Box<Self>, timeout: Duration) -> Box<dyn SharedStore> {
        Box::new(Server::with_patience(*self, timeout))
    }

    fn in_region(mut self: Box<Self>, region: Region) -> Box<dyn SharedStore> {
        self.region = region;
        self
    }

    fn into_outbox(
        mut self: Box<Self>,
        agent: &str,
        settings: &Settings,
        waker: Waker,
    ) -> Box<dyn Outbox> {
        let agent = name_there(agent, &self.settings.name);
        let own = own_path(&settings.agent.state_dir);
        self.region = settings.agent.region;

        let mut outbox = PostgresOutbox::new(*self, agent, own, waker, settings.retention.keys);
        outbox.is_production = settings.agent.is_production();
        outbox.lines.patience = settings.alert.backlog_age;
        outbox.opt_outs.use_index(&settings.agent);
        Box::new(outbox)
    }

    fn migrations(&self) -> &'static Migrations {
        &POSTGRES
    }

    fn migration_script(&mut self, refuses_old_agents: bool) -> Result<String, DbError> {
        let fence = if refuses_old_agents {
            migrate::REFUSE_OLD_AGENTS
        } else {
            ""
        };

        let mut script = migrate::script(&self.drift()?);
        if self.lacks_replica_identity()? {
            script += &format!("{SET_REPLICA_IDENTITY}\n");
        }
        Ok(script + fence)
    }

    forward! {
        Server => reassign(from: &str, to: &str, last_seen: &str, longest: Duration) -> Reassigned;
        Server => has_all_keys() -> bool;
        Server => batch_definitions() -> Vec<String>;
        Server => define_batches(definitions: &[(String, String)], replaceable: &[String]) -> ();
        Server => batch_members(query: MemberQuery<'_>, visit: &mut dyn FnMut(Member)) -> ();
        Server => list_owner() -> ListOwner;
        Server => change_list_owner(change: &mut dyn FnMut(&mut ListOwner)) -> ListOwner;
        Server => drift() -> Drift;
        Server => migrate(drift: &Drift) -> ();
        Server => refuse_old_agents() -> ();
        Server => check() -> Vec<&'static str>;
        setup => setup_warnings() -> Vec<String>;
        setup => require_all_rows() -> ();
        test_system => refuse_production(this: &str) -> ();
        setup => lacks_replica_identity() -> bool;
        setup => set_replica_identity() -> ();
        Server => waiting(limit: u32) -> Load;
        Server => never_due() -> Vec<String>;
        Server => claimed_keys(this: &str, limit: u32) -> Vec<String>;
        Server => find(name: &str, this: &str) -> Option<SharedRow>;
        Server => free(names: &[String], this: &str) -> Vec<SharedRow>;
        Server => search_page(filter: &Filter, routes: &[Route], this: &str, page: SearchPage) -> Vec<(i64, SharedRow)>;
        Server => page(this: &str, after: i64, limit: u32) -> OutboxPage;
        Server => fetch(ids: &[String], this: &str, reason: &str) -> Vec<String>;
        Server => request_reschedule(key: &str, not_before_ms: i64) -> Option<i64>;
        Server => answered_cancels(after: i64, limit: u32) -> Vec<AnsweredCancel>;
        Server => decision(request: i64) -> Option<Decision>;
        Server => import_keys(records: &[Record], counts: &mut ImportCounts) -> ();
        Server => tell_opt_outs(recipients: &[&str], covers: &OptOut, note: Option<&str>, opt_in: bool) -> i64;
        opt_outs => count_unpublishable(recipients: &[&str]) -> usize;
        jobs => publish_jobs(this: &str, jobs: &[SharedJob]) -> bool;
        jobs => jobs_of_others(this: &str) -> Vec<SharedJob>;
        jobs => retire_job(this: &str, name: &str) -> ();
        opt_outs => publish_opt_outs(rows: &[OptOutRow]) -> bool;
        opt_outs => opt_outs_after(position: i64) -> Vec<OptOutChange>;
        agents => last_applied_change(this: &str) -> Option<i64>;
        Server => agents(this: &str) -> Vec<SharingAgent>;
        Server => rows_of_customer(customer: &RecipientSearch, this: &str) -> Vec<SharedRow>;
        Server => finish_own(record: &Record, this: &str) -> ();
        Server => request_cancels(keys: &[&str]) -> Vec<(String, i64)>;
        Server => wipe(rows: &[SharedRow]) -> ();
        pause => order_pause(order: &PauseOrder) -> Option<i64>;
        pause => pause_orders(this: &str) -> Option<PauseOrders>;
        pause => confirm_pauses(this: &str, orders: &[PauseOrder]) -> ();
        pause => unconfirmed_agents(revision: i64) -> Vec<String>;
        reports => report_log() -> Option<ReportLog>;
        reports => append_to_report_log(entries: &[LogEntry]) -> ();
        reports => reports_after(position: i64) -> ReportPage;
        reports => reports_about(ids: &[&str]) -> Vec<SharedReport>;
    }
}
