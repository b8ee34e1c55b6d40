//! Rounds of the relay with a real dispatcher, over a shared outbox whose answers the test chooses.

use std::sync::{Arc, Mutex, MutexGuard};

use super::*;
use crate::config::Route;
use crate::engine::relay::Relay;
use crate::engine::tests::{Agent, Server, pass};
use crate::model::message::Message;
use crate::model::recipient::{RecipientSearch, Region};
use crate::policy::consent::OptOut;
use crate::store::db::migrate::Migrations;
use crate::store::inbox::actions::requests::{AnsweredCancel, Decision};
use crate::store::inbox::jobs::shared::SharedJob;
use crate::store::inbox::lists::batches::{Member, MemberQuery};
use crate::store::inbox::opt_outs::OptOutRow;
use crate::store::inbox::shared::pauses::PauseOrder;
use crate::store::inbox::shared::report_exchange::{ReportPage, SharedReport};
use crate::store::inbox::{self, Filter, InitialStatus, Load, Record, StatusChange};
use crate::store::outbox::drift::Drift;
use crate::store::outbox::list_owner::ListOwner;
use crate::store::outbox::shared::report_log::LogEntry;
use crate::store::outbox::shared::{
    ImportCounts, OptOutChange, OptOutReplica, PauseOrders, Reassigned, ReportLog, SearchPage,
    SharedOutbox, SharedRow, SharingAgent,
};
use crate::store::outbox::sqlite::waiting::OutboxPage;
use crate::store::outbox::waker::Waker;
use crate::store::outbox::{Compared, Outbox, Permission, Place, Source, Taken, Wanted};
use crate::store::tests::{add_message, run, select};

const URL: &str = "postgres://127.0.0.1:9/shop";

/// What the shared database answers, and what it was told.
#[derive(Default)]
struct Database {
    agents: u32,
    is_unknown: bool,
    held: Option<String>,
    is_new: bool,
    cursor: i64,
    unmarked_rows: Vec<Row>,
    fails: bool,
    /// The answer to the last batch of a reconciliation.
    compared: Compared,
    /// Whether it takes the agent for a copy in the last batch (true), or in an earlier one.
    sees_copy_in_last: Option<bool>,
    are_opt_outs_locked: bool,
    opt_outs: usize,
    has_drifted: bool,
    during_read_of_reports: Option<Box<dyn FnOnce() + Send>>,
    cancels: Vec<String>,
    orders: Vec<PauseOrder>,
    report_epoch: String,
    reports: Vec<SharedReport>,
    calls: Vec<&'static str>,
}

#[derive(Clone)]
struct Store(Arc<Mutex<Database>>);

impl Store {
    fn get(&self) -> MutexGuard<'_, Database> {
        self.0.lock().unwrap()
    }
}

struct Scripted {
    store: Store,
    opt_outs: OptOutReplica,
}

impl Outbox for Scripted {
    fn look(&mut self) -> Result<Look, DbError> {
        let database = self.store.get();
        let permission = Permission {
            until: (!database.is_unknown).then(|| clock::mono() + Duration::from_secs(20)),
            agents: database.agents,
            held: database.held.clone(),
            is_new: database.is_new,
            notice: None,
        };
        Ok(Look {
            last_change: database.cursor,
            waiting: database.unmarked_rows.len() as u32,
            permission: Some(permission),
        })
    }

    fn exchange(
        &mut self,
        taken: &[Taken],
        _: &[StatusChange],
        wanted: &Wanted<'_>,
    ) -> Result<Vec<Row>, DbError> {
        let mut database = self.store.get();
        if database.fails {
            return Err(DbError::unusable(URL.as_ref(), "the commit has failed"));
        }

        let rows = &mut database.unmarked_rows;
        rows.retain(|row| taken.iter().all(|one| one.place != row.place));
        Ok(Vec::from_iter(
            rows.iter().take(wanted.most as usize).cloned(),
        ))
    }

    fn compare(
        &mut self,
        _: &[String],
        _: &[Record],
        told: i64,
        last: bool,
    ) -> Result<Option<Compared>, DbError> {
        let mut database = self.store.get();
        if database.fails {
            return Err(DbError::unusable(URL.as_ref(), "the commit has failed"));
        }

        database
            .calls
            .push(if last { "compare" } else { "write back" });
        database.cursor = told;
        Ok((database.sees_copy_in_last != Some(last)).then(|| database.compared.clone()))
    }

    fn delete_old(&mut self, _: i64, _: &dyn Fn(&str) -> bool) -> Result<bool, DbError> {
        Ok(false)
    }

    fn shared(&mut self) -> Option<&mut dyn SharedOutbox> {
        Some(self)
    }

    fn drift(&mut self) -> Result<Drift, DbError> {
        let mut drift = Drift::default();
        if self.store.get().has_drifted {
            drift.add_missing_row("server", "id");
        }
        Ok(drift)
    }

    fn wait(&mut self, _: Duration) {}
}

impl SharedOutbox for Scripted {
    fn session(&mut self) -> Session<'_> {
        Session {
            store: &mut self.store,
            this: "agent",
            opt_outs: &mut self.opt_outs,
        }
    }

    fn prepare_to_stop(&mut self, _: Duration) {}

    fn leave(&mut self) -> Result<(), DbError> {
        self.store.get().calls.push("leave");
        Ok(())
    }
}

/// Defines methods that no relay calls.
macro_rules! unused {
    ($($name:ident($($parameter:ty),*) -> $answer:ty;)*) => {
        $(fn $name(&mut self, $(_: $parameter),*) -> Result<$answer, DbError> {
            unreachable!()
        })*
    };
}

impl SharedStore for Store {
    fn publish_opt_outs(&mut self, rows: &[OptOutRow]) -> Result<bool, DbError> {
        let mut database = self.get();
        if database.are_opt_outs_locked {
            return Ok(false);
        }

        database.opt_outs += rows.len();
        Ok(true)
    }

    fn publish_jobs(&mut self, _: &str, _: &[SharedJob]) -> Result<bool, DbError> {
        Ok(true)
    }

    fn jobs_of_others(&mut self, _: &str) -> Result<Vec<SharedJob>, DbError> {
        Ok(Vec::new())
    }

    /// The removal of an opt-out, long ago.
    fn opt_outs_after(&mut self, _: i64) -> Result<Vec<OptOutChange>, DbError> {
        Ok(vec![OptOutChange {
            position: 1,
            recipient: "01000000009".into(),
            scope: OptOut::default(),
            note: None,
            is_removal: true,
            at_ms: 1_600_000_000_000,
        }])
    }

    fn answered_cancels(&mut self, after: i64, _: u32) -> Result<Vec<AnsweredCancel>, DbError> {
        let cancel = |key: &String| AnsweredCancel {
            row: 1,
            request_id: key.clone(),
            dedup_key: key.clone(),
            message_id: Some(key.clone()),
            answered_at_ms: 0,
        };
        Ok(Vec::from_iter(
            self.get().cancels.iter().skip(after as usize).map(cancel),
        ))
    }

    fn pause_orders(&mut self, _: &str) -> Result<Option<PauseOrders>, DbError> {
        Ok(Some(PauseOrders {
            orders: self.get().orders.clone(),
            need_confirmation: false,
            clock_offset_ms: 0,
        }))
    }

    fn confirm_pauses(&mut self, _: &str, orders: &[PauseOrder]) -> Result<(), DbError> {
        self.get().orders = orders.to_vec();
        Ok(())
    }

    fn list_owner(&mut self) -> Result<ListOwner, DbError> {
        Ok(ListOwner::default())
    }

    fn report_log(&mut self) -> Result<Option<ReportLog>, DbError> {
        let database = self.get();
        Ok(Some(ReportLog {
            epoch: database.report_epoch.clone(),
            end: database.reports.len() as i64,
            is_complete: true,
        }))
    }

    fn append_to_report_log(&mut self, _: &[LogEntry]) -> Result<(), DbError> {
        self.get().calls.push("append reports");
        Ok(())
    }

    fn reports_after(&mut self, position: i64) -> Result<ReportPage, DbError> {
        if let Some(hook) = self.get().during_read_of_reports.take() {
            hook();
        }
        Ok(ReportPage {
            reports: self.get().reports[position as usize..].to_vec(),
            last: None,
        })
    }

    fn reports_about(&mut self, _: &[&str]) -> Result<Vec<SharedReport>, DbError> {
        Ok(self.get().reports.clone())
    }

    fn with_patience(self: Box<Self>, _: Duration) -> Box<dyn SharedStore> {
        self
    }

    fn in_region(self: Box<Self>, _: Region) -> Box<dyn SharedStore> {
        self
    }

    fn into_outbox(
        self: Box<Self>,
        _: &str,
        _: &crate::config::Settings,
        _: Waker,
    ) -> Box<dyn Outbox> {
        unreachable!()
    }

    fn migrations(&self) -> &'static Migrations {
        unreachable!()
    }

    unused! {
        has_all_keys() -> bool;
        batch_definitions() -> Vec<String>;
        define_batches(&[(String, String)], &[String]) -> ();
        batch_members(MemberQuery<'_>, &mut dyn FnMut(Member)) -> ();
        change_list_owner(&mut dyn FnMut(&mut ListOwner)) -> ListOwner;
        migration_script(bool) -> String;
        drift() -> Drift;
        migrate(&Drift) -> ();
        refuse_old_agents() -> ();
        retire_job(&str, &str) -> ();
        check() -> Vec<&'static str>;
        setup_warnings() -> Vec<String>;
        require_all_rows() -> ();
        refuse_production(&str) -> ();
        lacks_replica_identity() -> bool;
        set_replica_identity() -> ();
        count_unpublishable(&[&str]) -> usize;
        waiting(u32) -> Load;
        never_due() -> Vec<String>;
        claimed_keys(&str, u32) -> Vec<String>;
        find(&str, &str) -> Option<SharedRow>;
        free(&[String], &str) -> Vec<SharedRow>;
        search_page(&Filter, &[Route], &str, SearchPage) -> Vec<(i64, SharedRow)>;
        page(&str, i64, u32) -> OutboxPage;
        fetch(&[String], &str, &str) -> Vec<String>;
        request_reschedule(&str, i64) -> Option<i64>;
        decision(i64) -> Option<Decision>;
        import_keys(&[Record], &mut ImportCounts) -> ();
        tell_opt_outs(&[&str], &OptOut, Option<&str>, bool) -> i64;
        agents(&str) -> Vec<SharingAgent>;
        last_applied_change(&str) -> Option<i64>;
        reassign(&str, &str, &str, Duration) -> Reassigned;
        rows_of_customer(&RecipientSearch, &str) -> Vec<SharedRow>;
        request_cancels(&[&str]) -> Vec<(String, i64)>;
        finish_own(&Record, &str) -> ();
        wipe(&[SharedRow]) -> ();
        order_pause(&PauseOrder) -> Option<i64>;
        unconfirmed_agents(i64) -> Vec<String>;
    }
}

/// A sending agent whose source `shop` is the scripted outbox.
struct Shop<'a> {
    server: &'a Server,
    agent: Agent<'a>,
    relay: Relay,
    database: Store,
}

fn server() -> Server {
    Server::with(&format!("[[source]]\nname = 'shop'\nurl = '{URL}'"))
}

impl<'a> Shop<'a> {
    fn start(server: &'a Server) -> Self {
        let compared = Compared {
            may_send: true,
            ..Compared::default()
        };
        let database = Store(Arc::new(Mutex::new(Database {
            agents: 1,
            compared,
            ..Database::default()
        })));
        let outbox = Scripted {
            store: database.clone(),
            opt_outs: OptOutReplica::new("shop", server.own_source().path),
        };
        let agent = server.start_sending();
        let relay = agent.relay_of(
            &Source {
                name: "shop".into(),
                path: URL.into(),
            },
            Box::new(outbox),
        );
        Self {
            server,
            agent,
            relay,
            database,
        }
    }

    fn with_lease(server: &'a Server) -> Self {
        let mut shop = Self::start(server);
        shop.rounds(2);
        assert!(matches!(shop.membership().lease, Lease::Granted { .. }));
        shop.database.get().calls.clear();
        shop
    }

    fn rounds(&mut self, count: usize) {
        for _ in 0..count {
            self.try_round().unwrap();
        }
    }

    fn try_round(&mut self) -> Result<Option<Duration>, String> {
        pass(FOLLOW_EVERY);
        self.relay.round(false)
    }

    fn membership(&mut self) -> &mut Membership {
        self.relay.membership.as_mut().unwrap()
    }

    fn leave(&mut self) {
        let membership = self.relay.membership.as_mut().unwrap();
        membership.leave(&mut self.relay.link);
    }

    /// Adds a row to the outbox.
    fn insert(&self, key: &str, initial: Option<InitialStatus>) {
        let message = Message {
            created_at_ms: clock::wall_ms(),
            ..Message::for_tests(key)
        };
        self.database.get().unmarked_rows.push(Row {
            place: Place::Outbox(1),
            message,
            initial,
        });
    }

    /// Adds a message to the inbox.
    fn add(&self, key: &str, changes: &str) -> i64 {
        add_message(
            &self.server.inbox(),
            key,
            &format!("source = 'shop', {changes}"),
        )
    }

    fn is_suspended(&self) -> bool {
        inbox::needs_adopt(&self.server.inbox()).unwrap().is_some()
    }

    fn report_of(&self, message_id: &str) -> SharedReport {
        let account = select(&self.server.inbox(), "SELECT account FROM vendor_account");
        let report = serde_json::json!({
            "account": account, "item": message_id, "message_id": message_id, "delivery": "DELIVERED", "account_trouble": false
        });
        serde_json::from_value(report).unwrap()
    }
}

const READY: &str = "behind = 0";
const UNCONFIRMED: &str = "behind = 2";

#[test]
fn a_message_is_sent_only_after_the_outbox_has_marked_its_row() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    shop.insert("a", None);

    shop.rounds(1);
    assert_eq!((shop.agent.jobs(), server.states()), (0, "PENDING".into()));
    shop.rounds(1);
    assert_eq!(shop.agent.jobs(), 1);
}

#[test]
fn a_failed_exchange_confirms_nothing_and_is_followed_by_a_reconciliation() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    shop.insert("a", None);
    shop.rounds(1);

    shop.database.get().fails = true;
    assert!(shop.try_round().is_err());
    shop.database.get().fails = false;
    shop.rounds(1);
    assert_eq!(shop.database.get().calls, ["compare"]);
    assert_eq!(shop.agent.jobs(), 0);
}

#[test]
fn a_confirmation_that_a_round_failed_to_record_is_recorded_by_the_next() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    shop.add("a", UNCONFIRMED);
    shop.membership().confirmed.push(MessageId::new("a"));
    shop.insert("b", None);

    shop.rounds(1);
    assert_eq!(shop.agent.jobs(), 1);
}

#[test]
fn nothing_is_claimed_during_a_stop() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    shop.insert("a", None);

    shop.relay.round(true).unwrap();
    assert_eq!(server.states(), "");
}

#[test]
fn the_lease_ends_at_once_when_the_outbox_withdraws_its_permission() {
    let withdrawals: [fn(&mut Database); 3] = [
        |database| database.is_unknown = true,
        |database| database.held = Some("SOURCE_RECONCILING: wait".into()),
        |database| database.is_new = true,
    ];
    for withdraw in withdrawals {
        let server = server();
        let mut shop = Shop::with_lease(&server);
        shop.agent
            .dispatcher
            .requests
            .report("shop", RequestProgress::Unreadable);
        withdraw(&mut shop.database.get());

        shop.rounds(1);
        shop.add("a", READY);
        assert_eq!(shop.agent.jobs(), 0);
        let progress = shop.agent.dispatcher.requests.progress("shop");
        assert!(
            matches!(progress, Some(RequestProgress::Unreadable)),
            "no request is answered"
        );
    }
}

#[test]
fn a_lease_runs_out_unless_it_is_renewed() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    pass(Duration::from_secs(21));
    shop.agent
        .dispatcher
        .pause_reads
        .report("shop", clock::mono());
    shop.add("a", READY);
    assert_eq!(shop.agent.jobs(), 0);

    shop.rounds(1);
    pass(Duration::from_secs(15));
    shop.rounds(1);
    assert_eq!(shop.agent.jobs(), 1);
}

#[test]
fn a_change_is_written_back_even_while_all_agents_wait() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    let id = shop.add("a", UNCONFIRMED);
    shop.agent
        .write(move |turn| turn.hold(&[id], "HOLD: wait").unwrap());
    shop.database.get().is_new = true;

    shop.rounds(1);
    assert_eq!(shop.database.get().calls, ["write back", "compare"]);
}

#[test]
fn an_agent_that_is_behind_the_outbox_is_suspended_as_a_copy() {
    let server = server();
    let mut shop = Shop::start(&server);
    shop.database.get().cursor = 1;

    shop.rounds(1);
    assert!(shop.is_suspended());
}

#[test]
fn an_agent_that_any_batch_finds_to_be_a_copy_is_suspended() {
    for in_last in [false, true] {
        let server = server();
        let mut shop = Shop::start(&server);
        let id = shop.add("a", UNCONFIRMED);
        shop.agent
            .write(move |turn| turn.hold(&[id], "HOLD: wait").unwrap());
        shop.database.get().sees_copy_in_last = Some(in_last);

        shop.rounds(1);
        assert!(shop.is_suspended(), "{in_last}");
    }
}

#[test]
fn a_reconciliation_waits_for_requests_in_flight() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    shop.add("a", READY);
    assert_eq!(shop.agent.jobs(), 1);
    shop.database.get().is_unknown = true;

    shop.rounds(1);
    assert_eq!(shop.database.get().calls, [""; 0]);
}

#[test]
fn a_reconciliation_gives_up_holds_and_confirms_messages_and_ends_retries() {
    let server = server();
    let mut shop = Shop::start(&server);
    let [lost, doubtful, retry, _] =
        ["lost", "doubtful", "retry", "own"].map(|key| shop.add(key, UNCONFIRMED));
    run(
        &server.inbox(),
        &format!("INSERT INTO doubt VALUES ({retry}, 0, 1 << 62, 1 << 62, 'RETRY', 1)"),
    );
    shop.database.get().compared = Compared {
        lost: vec![lost],
        doubtful: vec![doubtful],
        may_send: true,
    };

    shop.rounds(1);
    assert_eq!(
        server.states(),
        "CANCELLED, HELD MAY_BE_SENT (UNRECORDED), ERROR, PENDING"
    );
    assert!(
        shop.agent.dispatcher.requests.progress("shop").is_none(),
        "no request is answered"
    );
    let unblocked = "SELECT dedup_key FROM inbox WHERE behind = 0 AND status = 'PENDING'";
    assert_eq!(select(&server.inbox(), unblocked), "own");
}

#[test]
fn nothing_is_confirmed_or_sent_until_the_outbox_allows_it() {
    let server = server();
    let mut shop = Shop::start(&server);
    shop.add("a", READY);
    shop.add("b", UNCONFIRMED);
    shop.database.get().compared.may_send = false;

    shop.rounds(2);
    assert_eq!(shop.agent.jobs(), 0);
    assert_eq!(
        select(
            &server.inbox(),
            "SELECT dedup_key FROM inbox WHERE behind = 2"
        ),
        "b"
    );
}

#[test]
fn a_reconciliation_forgets_the_claims_and_confirmations_from_before_it() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    shop.insert("a", None);
    shop.rounds(1);
    shop.membership().confirmed.push(MessageId::new("b"));

    shop.relay.link.drift.has_dropped_claims = true;
    shop.rounds(1);
    assert_eq!(shop.database.get().calls, ["compare"]);
    assert!(shop.relay.link.taken.is_empty() && shop.membership().confirmed.is_empty());
}

#[test]
fn no_message_is_shared_before_the_opt_outs_are() {
    let server = server();
    let mut shop = Shop::start(&server);
    run(
        &server.outbox(),
        "INSERT INTO suppress (recipient) VALUES ('01000000009')",
    );
    shop.database.get().are_opt_outs_locked = true;
    assert!(shop.try_round().is_err());
    assert_eq!(shop.database.get().calls, [""; 0]);

    shop.database.get().are_opt_outs_locked = false;
    shop.rounds(1);
    assert_eq!(shop.database.get().calls, ["compare"]);
}

#[test]
fn a_new_opt_out_is_shared_without_a_reconciliation() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    run(
        &server.outbox(),
        "INSERT INTO suppress (recipient) VALUES ('01000000009')",
    );
    shop.agent.dispatcher.sync_opt_outs().unwrap();

    shop.rounds(1);
    assert_eq!(shop.database.get().opt_outs, 1);
}

#[test]
fn every_page_of_opt_outs_is_shared_before_a_reconciliation() {
    let server = server();
    let mut shop = Shop::start(&server);
    let count = crate::store::outbox::suppress::BATCH as usize + 1;
    run(
        &server.inbox(),
        &format!(
            "WITH RECURSIVE row (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM row WHERE n < {count})
             INSERT INTO opt_out SELECT n, n, n, '', '', '', NULL, 0, '[]', NULL FROM row"
        ),
    );

    opt_outs::publish_all(&mut shop.relay.link).unwrap();
    assert_eq!(shop.database.get().opt_outs, count);
}

#[test]
fn an_opt_out_that_is_newer_than_its_removal_is_shared_again_before_a_reconciliation() {
    let server = server();
    run(
        &server.outbox(),
        "INSERT INTO suppress (recipient) VALUES ('01000000009')",
    );
    let mut shop = Shop::with_lease(&server);
    let session = shop.relay.link.outbox.shared().unwrap().session();
    session.opt_outs.follow(session.store, 1).unwrap();

    shop.database.get().are_opt_outs_locked = true;
    assert!(opt_outs::publish_all(&mut shop.relay.link).is_err());
}

#[test]
fn a_drifted_outbox_can_pause_the_agent_but_gets_no_hand_back() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    let order = PauseOrder {
        destination: "d".into(),
        revision: 1,
        is_paused: true,
        who: "root".into(),
        note: None,
    };
    shop.database.get().orders.push(order);
    shop.database.get().has_drifted = true;

    assert!(shop.try_round().is_err());
    assert_eq!(
        select(
            &server.inbox(),
            "SELECT name FROM destination WHERE paused_at_ms"
        ),
        "d"
    );
    shop.leave();
    assert_eq!(shop.database.get().calls, [""; 0]);
}

/// An exchange records earlier confirmations first, and marks no row while it claims.
#[test]
fn an_ingest_records_the_confirmations_that_it_clears() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    shop.add("a", UNCONFIRMED);
    let membership = shop.relay.membership.as_mut().unwrap();
    membership.confirmed.push(MessageId::new("a"));

    membership
        .confirm_and_ingest(&mut shop.relay.link, Vec::new())
        .unwrap();
    assert_eq!(shop.agent.jobs(), 1);
}

#[test]
fn a_read_of_reports_does_not_undo_a_call_to_publish_them_again() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    shop.add("a", "status = 'ERROR'");
    shop.database.get().reports.push(shop.report_of("a"));
    let inbox = server.inbox();
    let republish = r#"REPLACE INTO meta VALUES ('reports of shop', '{"epoch": "", "read_to": 0, "republish_before": 99}')"#;
    shop.database.get().during_read_of_reports = Some(Box::new(move || run(&inbox, republish)));

    shop.rounds(2);
    assert_eq!(shop.database.get().calls, ["append reports"]);
}

#[test]
fn a_restored_agent_applies_answered_cancellations_before_its_first_lease() {
    let server = server();
    let mut shop = Shop::start(&server);
    shop.add("a", READY);
    shop.agent.write(|turn| turn.note_lost_history().unwrap());
    shop.database.get().cancels.push("a".into());

    shop.rounds(2);
    assert_eq!(
        (shop.agent.jobs(), server.states()),
        (0, "CANCELLED".into())
    );
}

#[test]
fn a_pause_of_all_servers_is_applied_and_is_restored_after_a_failover() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    let order = PauseOrder {
        destination: "d".into(),
        revision: 1,
        is_paused: true,
        who: "root".into(),
        note: None,
    };
    shop.database.get().orders.push(order.clone());
    shop.rounds(1);
    shop.add("a", READY);
    assert_eq!(shop.agent.jobs(), 0);

    shop.database.get().orders.clear();
    shop.rounds(1);
    assert_eq!(shop.database.get().orders, [order]);
}

#[test]
fn a_report_that_was_read_before_settles_a_row_that_another_agent_may_have_sent() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    shop.database.get().reports.push(shop.report_of("a"));
    shop.rounds(1);

    shop.insert(
        "a",
        Some(InitialStatus::Hold("MAY_BE_SENT: by another agent".into())),
    );
    shop.rounds(1);
    assert_eq!(server.states(), "SENT");
}

#[test]
fn reports_are_read_and_published_again_after_a_failover() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    for key in ["a", "b"] {
        shop.add(key, "status = 'ERROR'");
        let mut database = shop.database.get();
        database.reports = vec![shop.report_of(key)];
        database.report_epoch = key.into();
        drop(database);
        shop.rounds(1);
    }

    assert_eq!(server.states(), "SENT, SENT");
    assert_eq!(shop.database.get().calls, ["append reports"]);
}

#[test]
fn a_stopping_agent_hands_back_holds_only_if_another_agent_runs() {
    for (agents, expected) in [(1, "CANCELLED, HELD HOLD"), (2, "CANCELLED, CANCELLED")] {
        let server = server();
        let mut shop = Shop::with_lease(&server);
        shop.database.get().agents = agents;
        shop.rounds(1);
        shop.add("a", UNCONFIRMED);
        shop.add("b", "status = 'HELD', reason = 'HOLD: wait'");

        shop.leave();
        assert_eq!(server.states(), expected);
        assert_eq!(
            shop.database.get().calls,
            ["write back", "compare", "leave"]
        );
    }
}

#[test]
fn an_agent_that_has_not_reconciled_hands_nothing_back() {
    for fails in [false, true] {
        let server = server();
        let mut shop = Shop::with_lease(&server);
        shop.add("a", UNCONFIRMED);
        let mut database = shop.database.get();
        (
            database.is_unknown,
            database.compared.may_send,
            database.fails,
        ) = (true, false, fails);
        drop(database);
        assert_eq!(shop.try_round().is_err(), fails);

        shop.leave();
        assert_eq!(server.states(), "PENDING");
    }
}

#[test]
fn an_agent_passes_no_rows_on_if_its_last_reconciliation_is_incomplete() {
    let server = server();
    let mut shop = Shop::with_lease(&server);
    shop.database.get().compared.may_send = false;

    shop.leave();
    assert_eq!(shop.database.get().calls, ["compare"]);
}
