//! The conditions in PostgreSQL that give each row one owner. No program runs: a test arranges the
//! rows, makes one call as a relay would, and reads them again.

use std::time::Duration;

use onceward::internal::clock::{self, Now, simulated};
use onceward::internal::db;
use onceward::internal::inbox::{self, Record, StatusChange};
use onceward::internal::model::MessageId;
use onceward::internal::model::Status;
use onceward::internal::outbox::PostgresOutbox;
use onceward::internal::outbox::{Compared, Outbox, Place, Taken, Wanted};

use crate::postgres::Server;

const MINE: &str = "status = 'PUBLISHED', claimed_by = 'me'";
const THEIRS: &str = "status = 'PUBLISHED', claimed_by = 'other'";
const MY_CLAIM: &str = "status = 'PUBLISHING', claimed_by = 'me'";
const THEIR_CLAIM: &str = "status = 'PUBLISHING', claimed_by = 'other'";
const MY_DOUBTFUL_CLAIM: &str =
    "status = 'PUBLISHING', claimed_by = 'me', reason = 'REASSIGNED: lost'";
const FREE: &str = "status = 'PENDING'";

const WAITING: &str = "status = 'PENDING'";
const SENT: &str = "status = 'SENT'";
const HELD: &str = "status = 'HELD', reason = 'HOLD: wait'";
const HANDED_BACK: &str =
    "status = 'CANCELLED', reason = 'GIVEN_AWAY: handed back. ', role = 'TOMBSTONE',
    parent = dedup_key, dedup_key = '#handed-back:' || dedup_key, message_id = message_id || '#1'";

/// A database with the agents `me` and `other`, which have both reconciled.
struct Shop {
    me: PostgresOutbox,
    server: Server,
}

impl Shop {
    fn new() -> Self {
        let server = Server::start();
        let [mut me, mut other] = ["me", "other"].map(|agent| crate::outbox(&server, agent));
        for outbox in [&mut me, &mut other] {
            outbox
                .compare(&["boot/1".into()], &[], 0, true)
                .expect("compared");
        }
        Self { me, server }
    }

    fn update(&self, change: &str) {
        self.server.sql(&format!("UPDATE onceward.{change}"));
    }

    /// As after a failover, this agent has not reconciled with the server.
    fn forget(&self, agent: &str) {
        self.update(&format!(
            "agent SET compared = 'former' WHERE id = '{agent}'"
        ));
    }

    /// Replaces all rows. The nth has n as its id, key and message id, and then its changes.
    fn arrange(&self, rows: &[&str]) {
        let mut sql = "UPDATE onceward.outbox SET status = 'PENDING'; DELETE FROM onceward.outbox;"
            .to_owned();
        for (n, changes) in (1..).zip(rows) {
            sql += &format!(
                "INSERT INTO onceward.outbox (id, dedup_key, message_id, kind, recipient, payload)
                 OVERRIDING SYSTEM VALUE VALUES ({n}, '{n}', '{n}', 'K', '1', '{{}}');
                 UPDATE onceward.outbox SET {changes} WHERE id = {n};"
            );
        }
        self.server.sql(&format!(
            "{sql} SELECT setval('onceward.outbox_id_seq', 100)"
        ));
    }

    /// Each row's status, owner, and the code of its reason.
    fn rows(&self) -> Vec<String> {
        let sql = "SELECT concat_ws(' ', status, claimed_by, split_part(reason, ':', 1)) FROM onceward.outbox ORDER BY id";
        self.server.sql(sql).lines().map(str::to_owned).collect()
    }

    fn claim(&mut self, most: u32) -> Vec<String> {
        let wanted = Wanted {
            most,
            ..Wanted::default()
        };
        let rows = self.me.exchange(&[], &[], &wanted).expect("claimed");
        rows.into_iter().map(|row| row.message.dedup_key).collect()
    }

    fn has_lease(&mut self) -> bool {
        self.me
            .look()
            .expect("looked")
            .permission
            .expect("shared")
            .until
            .is_some()
    }

    /// Reconciles with an inbox that has these messages, numbered as by [`Self::arrange`].
    fn reconcile(&mut self, messages: &[&str]) -> Compared {
        let compared = self
            .me
            .compare(&["boot/1".into()], &records(messages), 0, true);
        compared.expect("compared").expect("no copy")
    }

    /// Checks what a reconciliation makes of each pair of a row and its message.
    #[track_caller]
    fn expect(&mut self, cases: &[(&str, &str, &str)]) -> Compared {
        self.arrange(&Vec::from_iter(cases.iter().map(|case| case.0)));
        let compared = self.reconcile(&Vec::from_iter(cases.iter().map(|case| case.1)));
        assert_eq!(self.rows(), Vec::from_iter(cases.iter().map(|case| case.2)));
        compared
    }

    fn reassign_other(&self) {
        let settings = format!(
            "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'http://127.0.0.1:9'\n{}",
            Server::settings(self.server.port)
        );
        let settings: onceward::internal::config::Settings = settings.parse().expect("settings");
        let mut connection = onceward::internal::outbox::Server::new(&settings.sources[0]);
        connection
            .reassign("other", "me", "noon", Duration::from_secs(30))
            .expect("answered");
    }
}

fn records(messages: &[&str]) -> Vec<Record> {
    let inbox = rusqlite::Connection::open_in_memory().expect("opened");
    inbox.execute_batch(db::schema("inbox")).expect("created");
    for (n, changes) in (1..).zip(messages) {
        let sql = format!(
            "INSERT INTO inbox (message_id, source, dedup_key, kind, class, destination, recipient, payload, priority, urgency,
                                not_before_ms, due_ms, created_at_ms, taken_at_ms, updated_at_ms, status)
             VALUES ('{n}', 'shop', '{n}', 'K', 'TRANSACTIONAL', 'd', '1', '{{}}', 5, 10, 0, 0, 0, 0, 0, 'PENDING');
             UPDATE inbox SET {changes} WHERE id = {n}"
        );
        inbox.execute_batch(&sql).expect("inserted");
    }
    inbox::records(&inbox, &Vec::from_iter(1..=messages.len() as i64)).expect("read")
}

fn sent(n: i64) -> StatusChange {
    StatusChange {
        change: n,
        dedup_key: n.to_string(),
        message_id: MessageId::new(n.to_string()),
        status: Status::Sent,
        reason: None,
        at_ms: 1,
        fingerprint: None,
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_agent_that_the_database_does_not_know_has_no_lease_and_publishes_nothing() {
    let mut shop = Shop::new();
    let taken = [Taken {
        place: Place::Outbox(1),
        message_id: MessageId::new("1"),
    }];
    for (change, is_known) in [
        ("agent SET seen_at = NULL", false),
        ("agent SET run = 'boot/0'", false),
        ("agent SET compared = 'former'", false),
        ("outbox SET claimed_by = 'other'", true),
        ("outbox SET status = 'CANCELLED'", true),
    ] {
        shop.update("agent SET run = 'boot/1', seen_at = now(), compared = onceward.server_id()");
        shop.reconcile(&[]);
        shop.arrange(&[MY_CLAIM]);
        shop.update(change);

        assert_eq!(shop.has_lease(), is_known, "{change}");
        assert!(
            shop.me.exchange(&taken, &[], &Wanted::default()).is_err(),
            "{change}"
        );
        assert!(!shop.has_lease(), "{change}");
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_database_that_has_lost_heartbeats_grants_no_lease() {
    let mut shop = Shop::new();
    shop.claim(0);
    assert!(shop.has_lease());

    shop.update("agent SET beats = 0");
    assert!(!shop.has_lease());
}

#[test]
#[ignore = "needs PostgreSQL"]
fn nothing_is_claimed_before_all_have_reconciled_or_by_a_wrong_clock() {
    let mut shop = Shop::new();
    shop.arrange(&["expires_at_ms = onceward.now_ms() + 30000", THEIR_CLAIM]);
    shop.forget("other");
    assert!(
        shop.me
            .look()
            .expect("looked")
            .permission
            .expect("shared")
            .held
            .is_some()
    );
    assert_eq!(shop.claim(1), [""; 0]);
    shop.update("outbox SET claimed_by = 'me' WHERE id = 2");
    assert_eq!(
        shop.claim(1),
        ["2"],
        "an earlier claim brings no close deadline along"
    );

    shop.arrange(&[FREE]);
    shop.update("agent SET compared = onceward.server_id()");
    shop.update("server SET id = 'former'");
    assert!(!shop.reconcile(&[]).may_send);
    assert!(
        shop.me
            .look()
            .expect("looked")
            .permission
            .expect("shared")
            .is_new
    );
    assert_eq!(shop.claim(1), [""; 0]);

    shop.server.pass_a_minute();
    let now_ms = clock::wall_ms();
    for (error_ms, count) in [(3_600_000, 0), (0, 1)] {
        simulated::set(clock::mono(), Now::sure(now_ms + error_ms));
        shop.me.look().expect("looked");
        assert_eq!(shop.claim(1).len(), count);
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_claim_takes_no_row_that_is_early_out_of_turn_or_another_agents() {
    let mut shop = Shop::new();
    let close = "expires_at_ms = onceward.now_ms() + 30000";
    for most in [9, 1] {
        shop.arrange(&[
            "priority = 5",
            &format!("{close}, {THEIR_CLAIM}, ordering_key = 'x'"),
            &format!("{close}, ordering_key = 'x'"),
            &format!("{close}, not_before_ms = onceward.now_ms() + 20000"),
            &format!("{close}, class = 'ADVERTISING'"),
        ]);
        assert_eq!(shop.claim(most), ["1"]);
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_result_reaches_only_the_agents_own_published_row() {
    let mut shop = Shop::new();
    shop.arrange(&[
        MINE,
        THEIRS,
        MY_CLAIM,
        &format!("{MINE}, message_id = 'another'"),
        MINE,
    ]);
    let conflict = StatusChange {
        dedup_key: "5#3:00".into(),
        ..sent(5)
    };

    shop.me
        .exchange(
            &[],
            &[sent(1), sent(2), sent(3), sent(4), conflict],
            &Wanted::default(),
        )
        .expect("written");
    assert_eq!(
        shop.rows(),
        [
            "SENT me",
            "PUBLISHED other",
            "PUBLISHING me",
            "PUBLISHED me",
            "SENT me"
        ]
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_result_of_a_locked_row_is_written_later_and_the_cursor_waits_for_it() {
    let mut shop = Shop::new();
    shop.arrange(&[MINE, MINE, MINE]);
    let url = format!("host=127.0.0.1 port={} user=postgres", shop.server.port);
    let mut application = ::postgres::Client::connect(&url, ::postgres::NoTls).expect("connected");
    application
        .batch_execute("BEGIN; SELECT FROM onceward.outbox WHERE id = 2 FOR UPDATE")
        .expect("locked");

    shop.me
        .exchange(&[], &[1, 2, 3].map(sent), &Wanted::default())
        .expect("written");
    assert_eq!(
        shop.server
            .sql("SELECT told FROM onceward.agent WHERE id = 'me'"),
        "1"
    );
    application.batch_execute("COMMIT").expect("committed");
    shop.claim(0);
    assert_eq!(shop.rows(), ["SENT me"; 3]);

    shop.update("agent SET told = 0, compared = 'former'");
    assert_eq!(
        shop.me.look().expect("looked").last_change,
        0,
        "a failover has lost the results"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_result_overrules_an_open_row_and_a_waiting_message_takes_only_a_free_one() {
    let mut shop = Shop::new();
    let compared = shop.expect(&[
        (THEIRS, WAITING, "PUBLISHED other"),
        (MY_DOUBTFUL_CLAIM, WAITING, "PUBLISHING me REASSIGNED"),
        (
            "status = 'FAILED', claimed_by = 'other'",
            SENT,
            "FAILED other",
        ),
        (FREE, WAITING, "PUBLISHED me"),
        (THEIRS, SENT, "SENT me"),
        (MY_DOUBTFUL_CLAIM, SENT, "SENT me"),
        (
            &format!("{MINE}, message_id = 'given away'"),
            SENT,
            "PUBLISHING me REASSIGNED",
        ),
        (MY_DOUBTFUL_CLAIM, HELD, "PUBLISHING me REASSIGNED"),
    ]);
    assert!(compared.may_send);
    assert_eq!(compared.lost, [1, 3, 7, 8, 2]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn until_all_have_reconciled_only_results_and_holds_are_written() {
    let mut shop = Shop::new();
    shop.forget("other");
    let compared = shop.expect(&[
        (FREE, WAITING, "PENDING"),
        (FREE, SENT, "SENT me"),
        (FREE, HELD, "PENDING HOLD"),
        (THEIR_CLAIM, HELD, "PUBLISHING other HOLD"),
        (
            &format!("{THEIR_CLAIM}, reason = 'MAY_BE_SENT: lost'"),
            HELD,
            "PUBLISHING other MAY_BE_SENT",
        ),
    ]);
    assert!(!compared.may_send);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_agent_whose_messages_were_reassigned_changes_no_row_of_another() {
    let mut shop = Shop::new();
    shop.update("agent SET seen_at = NULL WHERE id = 'me'");
    shop.expect(&[
        (THEIRS, SENT, "PUBLISHED other"),
        (THEIR_CLAIM, HELD, "PUBLISHING other"),
    ]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_message_whose_row_was_deleted_is_held_before_anything_is_sent() {
    let mut shop = Shop::new();
    shop.arrange(&["status = 'SENT'"]);
    shop.server.sql("DELETE FROM onceward.outbox");

    assert_eq!(
        shop.reconcile(&[WAITING]),
        Compared {
            doubtful: vec![1],
            ..Compared::default()
        }
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_lost_row_replaces_a_repeat_of_its_event_and_holds_other_content() {
    let mut shop = Shop::new();
    shop.arrange(&[
        "message_id = 'again'",
        "message_id = 'again', payload = '[]'",
    ]);

    shop.reconcile(&[SENT, SENT, SENT]);
    let held = "SELECT payload FROM onceward.outbox WHERE status = 'PENDING'";
    assert_eq!(shop.server.sql(held), "[]");
    assert_eq!(
        shop.rows(),
        ["PENDING OTHER_CONTENT", "SENT me", "SENT me", "SENT me"]
    );
    assert_eq!(
        shop.server
            .sql("SELECT count(*) FROM onceward.outbox JOIN onceward.outbox_key USING (dedup_key)"),
        "4"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_stale_message_yields_to_a_row_that_was_handed_back_with_a_hold_or_a_later_time() {
    let mut shop = Shop::new();
    let compared = shop.expect(&[
        ("reason = 'HOLD: wait'", WAITING, "PENDING HOLD"),
        (
            "updated_at_ms = 1, not_before_ms = 4102444800000",
            WAITING,
            "PENDING",
        ),
    ]);
    assert_eq!(compared.lost, [1, 2]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_second_agent_with_the_same_id_is_refused() {
    let shop = Shop::new();
    let mut copy = crate::outbox(&shop.server, "me");
    let mut join = |runs: [&str; 2]| copy.compare(&runs.map(str::to_owned), &[], 0, true);

    assert!(
        matches!(join(["boot/0", "boot/2"]), Ok(None)),
        "it lacks the last run"
    );
    assert!(
        join(["boot/1", "elsewhere/2"]).is_err(),
        "the first may still have its lease"
    );
    shop.update("agent SET seen_at = now()");
    assert!(
        matches!(join(["boot/1", "elsewhere/2"]), Ok(None)),
        "the first is alive"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_agent_that_a_failover_has_lost_or_dismissed_is_awaited() {
    let mut shop = Shop::new();
    for loss in [
        "DELETE FROM onceward.agent WHERE id = 'other'",
        "UPDATE onceward.agent SET seen_at = NULL, compared = 'former' WHERE id = 'other'",
    ] {
        shop.me.look().expect("looked");
        shop.server.sql(loss);
        shop.forget("me");
        assert!(!shop.reconcile(&[]).may_send, "{loss}");
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_hand_back_frees_only_the_agents_own_rows_and_keeps_holds_and_times() {
    let mut shop = Shop::new();
    shop.expect(&[
        (
            MINE,
            &format!("{HANDED_BACK}, not_before_ms = 4102444800000"),
            "PENDING",
        ),
        (
            MINE,
            &HANDED_BACK.replace("back. '", "back. HOLD: wait'"),
            "PUBLISHING me HOLD",
        ),
        (THEIRS, HANDED_BACK, "PUBLISHED other"),
        ("status = 'SENT', claimed_by = 'me'", HANDED_BACK, "SENT me"),
        (MY_DOUBTFUL_CLAIM, HANDED_BACK, "PUBLISHING me REASSIGNED"),
        ("reason = 'HOLD: wait'", HANDED_BACK, "PENDING HOLD"),
        (
            &format!("{MY_CLAIM}, message_id = 'another'"),
            HANDED_BACK,
            "PUBLISHING me",
        ),
    ]);
    assert_eq!(
        shop.server
            .sql("SELECT not_before_ms FROM onceward.outbox WHERE id = 1"),
        "4102444800000"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_hand_back_that_meets_a_failover_holds_its_rows() {
    let mut shop = Shop::new();
    shop.forget("me");
    shop.arrange(&[MINE, THEIR_CLAIM, "status = 'SENT', claimed_by = 'other'"]);

    shop.reconcile(&[HANDED_BACK; 4]);
    let held = "PUBLISHING me MAY_BE_SENT";
    assert_eq!(
        shop.rows(),
        [held, "PUBLISHING other MAY_BE_SENT", "SENT other", held]
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_leaving_agent_passes_on_only_what_it_cannot_have_sent() {
    let mut shop = Shop::new();
    shop.arrange(&[MY_CLAIM, MY_DOUBTFUL_CLAIM, MINE, THEIR_CLAIM]);
    let before = shop.rows();

    for unreconciled in ["other", "me"] {
        shop.forget(unreconciled);
        shop.me.shared().expect("shared").leave().expect("left");
        assert_eq!(shop.rows(), before);
        shop.update("agent SET compared = onceward.server_id(), seen_at = now()");
    }
    shop.me.shared().expect("shared").leave().expect("left");
    assert_eq!(
        shop.rows(),
        [
            "PENDING",
            "PUBLISHING other REASSIGNED",
            "PUBLISHED me",
            "PUBLISHING other"
        ]
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_reassignment_waits_for_silence_and_frees_only_what_was_not_sent() {
    let shop = Shop::new();
    let doubtful = format!("{THEIR_CLAIM}, reason = 'MAY_BE_SENT: lost'");
    let held = format!("{THEIRS}, reason = 'HOLD: wait'");
    shop.arrange(&[
        THEIR_CLAIM,
        &doubtful,
        &held,
        "status = 'SENT', claimed_by = 'other'",
        MY_CLAIM,
        FREE,
    ]);
    let before = shop.rows();

    shop.server.pass_a_minute();
    shop.reassign_other();
    assert_eq!(shop.rows(), before, "a request may still be in flight");

    shop.server.pass_a_minute();
    shop.reassign_other();
    let unknown = "PUBLISHING me REASSIGNED";
    assert_eq!(
        shop.rows(),
        [
            "PENDING",
            unknown,
            unknown,
            "SENT other",
            "PUBLISHING me",
            "PENDING"
        ]
    );
    assert_eq!(
        shop.server
            .sql("SELECT id FROM onceward.outbox WHERE reason LIKE '%HOLD: wait'"),
        "3"
    );
    assert_eq!(
        shop.server
            .sql("SELECT id FROM onceward.agent WHERE seen_at IS NULL"),
        "other"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_agent_that_is_lost_in_a_failover_may_have_sent_any_open_row() {
    let shop = Shop::new();
    shop.arrange(&[FREE, MY_CLAIM, THEIR_CLAIM]);
    shop.update("agent SET seen_at = now() - interval '1 h'");
    shop.forget("other");

    shop.reassign_other();
    let held = "PUBLISHING me MAY_BE_SENT";
    assert_eq!(shop.rows(), [held, held, "PUBLISHING me REASSIGNED"]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_request_that_was_answered_without_its_messages_owner_is_asked_again() {
    let mut shop = Shop::new();
    shop.arrange(&[FREE, MINE]);
    shop.server.sql("INSERT INTO onceward.outbox_request (dedup_key, action) VALUES ('1', 'cancel'), ('2', 'cancel')");
    shop.update("outbox_request SET result = 'APPLIED'");

    shop.reconcile(&[WAITING, WAITING]);
    assert_eq!(
        shop.server
            .sql("SELECT dedup_key FROM onceward.outbox_request WHERE result IS NULL"),
        "1"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn retention_keeps_open_recent_and_retained_rows_and_recent_keys() {
    let mut shop = Shop::new();
    let old = "status = 'SENT', updated_at_ms = 1";
    shop.arrange(&[
        old,
        old,
        "status = 'ERROR', updated_at_ms = 1",
        &format!("{old}, claimed_at_ms = 9"),
    ]);

    shop.me.delete_old(5, &|id| id == "2").expect("deleted");
    assert_eq!(
        shop.server
            .sql("SELECT id FROM onceward.outbox ORDER BY id"),
        "2\n3\n4"
    );
    assert_eq!(
        shop.server.sql("SELECT count(*) FROM onceward.outbox_key"),
        "4"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn only_the_last_batch_takes_free_rows_and_only_on_the_server_that_it_has_looked_at() {
    let mut shop = Shop::new();
    shop.arrange(&[FREE]);
    shop.me.look().expect("looked");
    shop.me
        .compare(&["boot/1".into()], &records(&[WAITING]), 0, false)
        .expect("compared");
    assert_eq!(shop.rows(), ["PENDING"]);

    shop.server.sql(
        "CREATE OR REPLACE FUNCTION onceward.server_id() RETURNS text LANGUAGE sql AS $$ SELECT 'promoted' $$;
         UPDATE onceward.server SET id = 'promoted'; UPDATE onceward.agent SET compared = 'promoted'",
    );
    assert!(!shop.reconcile(&[WAITING]).may_send);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_new_schema_waits_as_after_a_failover_if_an_agent_remembers_another() {
    let mut shop = Shop::new();
    shop.server.sql("DELETE FROM onceward.agent");
    shop.update("server SET since = now() - interval '31 s'");

    assert!(!shop.reconcile(&[SENT]).may_send);
}
