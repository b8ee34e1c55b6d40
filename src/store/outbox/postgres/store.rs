//! PostgreSQL as a [`SharedStore`]. The SQL is in the files beside this one.

use std::time::Duration;

use super::{PostgresOutbox, Server, migrate, name_there, opt_outs, pause, reports};
use crate::config::{Route, Settings};
use crate::model::message::Message;
use crate::model::recipient::{RecipientSearch, Region};
use crate::policy::consent::OptOut;
use crate::store::db::DbError;
use crate::store::db::migrate::{Migrations, POSTGRES};
use crate::store::inbox::actions::requests::{AnsweredCancel, Decision};
use crate::store::inbox::admin::batches::{Member, MemberQuery};
use crate::store::inbox::opt_outs::OptOutRow;
use crate::store::inbox::shared::pauses::PauseOrder;
use crate::store::inbox::shared::report_exchange::{ReportPage, SharedReport};
use crate::store::inbox::{Filter, Load, Record};
use crate::store::outbox::Outbox;
use crate::store::outbox::drift::Drift;
use crate::store::outbox::shared::report_log::LogEntry;
use crate::store::outbox::shared::{
    Among, ImportCounts, OptOutChange, PauseOrders, Reassigned, ReportLog, SearchPage, SharedRow,
    SharedStore, SharingAgent,
};
use crate::store::outbox::sqlite::own_path;
use crate::store::outbox::sqlite::waiting::OutboxPage;
use crate::store::outbox::waker::Waker;

impl SharedStore for Server {
    fn with_patience(self: Box<Self>, timeout: Duration) -> Box<dyn SharedStore> {
        Box::new(Server::with_patience(*self, timeout))
    }

    fn in_region(self: Box<Self>, region: Region) -> Box<dyn SharedStore> {
        Box::new(Server::in_region(*self, region))
    }

    fn into_outbox(self: Box<Self>, agent: &str, settings: &Settings, waker: Waker) -> Box<dyn Outbox> {
        let (agent, own) = (name_there(agent, &self.settings.name), own_path(&settings.agent.state_dir));
        let server = Server::in_region(*self, settings.agent.region);
        let mut outbox = PostgresOutbox::new(server, agent, own, waker, settings.retention.keys);
        outbox.opt_outs.use_index(&settings.agent);
        Box::new(outbox)
    }

    fn has_all_keys(&mut self) -> Result<bool, DbError> {
        Server::has_all_keys(self)
    }

    fn batch_definitions(&mut self) -> Result<Vec<String>, DbError> {
        Server::batch_definitions(self)
    }

    fn define_batches(&mut self, definitions: &[(String, String)]) -> Result<(), DbError> {
        Server::define_batches(self, definitions)
    }

    fn batch_members(
        &mut self,
        query: MemberQuery<'_>,
        visit: &mut dyn FnMut(Member),
    ) -> Result<(), DbError> {
        Server::batch_members(self, query, visit)
    }

    fn insert_into_batch(&mut self, messages: &[Message]) -> Result<u32, DbError> {
        Server::insert_into_batch(self, messages)
    }

    fn migrations(&self) -> &'static Migrations {
        &POSTGRES
    }

    fn migration_script(&mut self, refuses_old_agents: bool) -> Result<String, DbError> {
        let fence = if refuses_old_agents { migrate::REFUSE_OLD_AGENTS } else { "" };
        Ok(migrate::script(&self.drift()?) + fence)
    }

    fn drift(&mut self) -> Result<Drift, DbError> {
        Server::drift(self)
    }

    fn migrate(&mut self, drift: &Drift) -> Result<(), DbError> {
        Server::migrate(self, drift)
    }

    fn refuse_old_agents(&mut self) -> Result<(), DbError> {
        Server::refuse_old_agents(self)
    }

    fn check(&mut self) -> Result<Vec<&'static str>, DbError> {
        Server::check(self)
    }

    fn waiting(&mut self, most: u32) -> Result<Load, DbError> {
        Server::waiting(self, most)
    }

    fn never_due(&mut self) -> Result<Vec<String>, DbError> {
        Server::never_due(self)
    }

    fn claimed_keys(&mut self, this: &str, limit: u32) -> Result<Vec<String>, DbError> {
        Server::claimed_keys(self, this, limit)
    }

    fn find(&mut self, name: &str, this: &str) -> Result<Option<SharedRow>, DbError> {
        Server::find(self, name, this)
    }

    fn free(&mut self, names: &[String], this: &str) -> Result<Vec<SharedRow>, DbError> {
        Server::free(self, names, this)
    }

    fn search(
        &mut self,
        filter: &Filter,
        routes: &[Route],
        this: &str,
        most: u32,
        among: Among,
    ) -> Result<Vec<SharedRow>, DbError> {
        Server::search(self, filter, routes, this, most, among)
    }

    fn search_page(
        &mut self,
        filter: &Filter,
        routes: &[Route],
        this: &str,
        page: SearchPage,
    ) -> Result<Vec<(i64, SharedRow)>, DbError> {
        Server::search_page(self, filter, routes, this, page)
    }

    fn page(&mut self, this: &str, after: i64, most: u32) -> Result<OutboxPage, DbError> {
        Server::page(self, this, after, most)
    }

    fn fetch(&mut self, ids: &[String], this: &str, reason: &str) -> Result<Vec<String>, DbError> {
        Server::fetch(self, ids, this, reason)
    }

    fn request_reschedule(&mut self, key: &str, not_before_ms: i64) -> Result<Option<i64>, DbError> {
        Server::request_reschedule(self, key, not_before_ms)
    }

    fn answered_cancels(&mut self, after: i64, limit: u32) -> Result<Vec<AnsweredCancel>, DbError> {
        Server::answered_cancels(self, after, limit)
    }

    fn decision(&mut self, request: i64) -> Result<Option<Decision>, DbError> {
        Server::decision(self, request)
    }

    fn import_keys(&mut self, records: &[Record], counts: &mut ImportCounts) -> Result<(), DbError> {
        Server::import_keys(self, records, counts)
    }

    fn tell_opt_outs(
        &mut self,
        recipients: &[&str],
        covers: &OptOut,
        note: Option<&str>,
        opt_in: bool,
    ) -> Result<i64, DbError> {
        Server::tell_opt_outs(self, recipients, covers, note, opt_in)
    }

    fn publish_opt_outs(&mut self, rows: &[OptOutRow]) -> Result<bool, DbError> {
        opt_outs::publish_opt_outs(self, rows)
    }

    fn opt_outs_after(&mut self, position: i64) -> Result<Vec<OptOutChange>, DbError> {
        opt_outs::opt_outs_after(self, position)
    }

    fn last_applied_change(&mut self, this: &str) -> Result<Option<i64>, DbError> {
        super::agents::last_applied_change(self, this)
    }

    fn agents(&mut self, this: &str) -> Result<Vec<SharingAgent>, DbError> {
        Server::agents(self, this)
    }

    fn reassign(
        &mut self,
        from: &str,
        to: &str,
        last_seen: &str,
        longest: Duration,
    ) -> Result<Reassigned, DbError> {
        Server::reassign(self, &from.to_owned(), &to.to_owned(), last_seen, longest)
    }

    fn rows_of_customer(
        &mut self,
        customer: &RecipientSearch,
        this: &str,
    ) -> Result<Vec<SharedRow>, DbError> {
        Server::rows_of_customer(self, customer, this)
    }

    fn finish_own(&mut self, record: &Record, this: &str) -> Result<(), DbError> {
        Server::finish_own(self, record, this)
    }

    fn request_cancels(&mut self, keys: &[&str]) -> Result<Vec<(String, i64)>, DbError> {
        Server::request_cancels(self, keys)
    }

    fn wipe(&mut self, rows: &[SharedRow]) -> Result<(), DbError> {
        Server::wipe(self, rows)
    }

    fn order_pause(&mut self, order: &PauseOrder) -> Result<Option<i64>, DbError> {
        pause::order_pause(self, order)
    }

    fn pause_orders(&mut self, this: &str) -> Result<Option<PauseOrders>, DbError> {
        pause::pause_orders(self, this)
    }

    fn confirm_pauses(&mut self, this: &str, orders: &[PauseOrder]) -> Result<(), DbError> {
        pause::confirm_pauses(self, this, orders)
    }

    fn unconfirmed_agents(&mut self, revision: i64) -> Result<Vec<String>, DbError> {
        pause::unconfirmed_agents(self, revision)
    }

    fn report_log(&mut self) -> Result<Option<ReportLog>, DbError> {
        reports::report_log(self)
    }

    fn append_to_report_log(&mut self, entries: &[LogEntry]) -> Result<(), DbError> {
        reports::append(self, entries)
    }

    fn reports_after(&mut self, position: i64) -> Result<ReportPage, DbError> {
        reports::reports_after(self, position)
    }

    fn reports_about(&mut self, ids: &[&str]) -> Result<Vec<SharedReport>, DbError> {
        reports::reports_about(self, ids)
    }
}
