//! Several agents on one vendor account: delivery reports, `settle`, `resend` and route failover.

use std::net::TcpListener;
use std::os::unix::net::UnixStream;

use onceward_sandbox::{Options, Sandbox};
use onceward_wire::{Answer, Connection};
use serde_json::{Value, json};

use crate::failover::the_wait_is_over;
use crate::opt_outs::with_uncommitted_opt_out;
use crate::postgres::Server;
use crate::support::{SOON, World, wait};
use crate::{agents, succeeds};

const SECRET: &str = "a-secret-that-is-long";
const WEBHOOK: &str = "{ webhook_secret = 'file:password' }";

fn bizppurio(name: &str, address: &str, reports: &str) -> String {
    format!(
        "[[destination]]\nname = '{name}'\ntype = 'bizppurio'\nurl = 'http://{address}'\naccount = 'branch'\nrate = ''
         password = 'file:password'\nfrom = '0212345678'\nreports = {reports}\n"
    )
}

fn two_agents(server: &Server, destinations: &str, route: &str) -> Vec<World> {
    let worlds = agents(2, server.port, destinations);
    for world in &worlds {
        std::fs::write(world.path("password"), SECRET).expect("written");
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
        world.write(
            "onceward.toml",
            &settings.replace(
                "destination = 'gateway'",
                &format!("destination = 'biz'\n{route}"),
            ),
        );
    }
    worlds
}

fn insert(server: &Server, name: &str, count: u32) {
    server.sql(&format!(
        r#"INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload)
           SELECT '{name}:' || n, 'K', '01000000001', '{{"text":"hello"}}' FROM generate_series(1, {count}) AS n"#
    ));
}

fn post(world: &World, report: &Value) -> u16 {
    let socket = UnixStream::connect(world.path("socket")).expect("the agent listens");
    onceward_wire::post(
        socket,
        &format!("/v1/reports/biz/{SECRET}"),
        &[],
        report.to_string().as_bytes(),
    )
    .expect("a response")
    .0
}

fn column(world: &World, key: &str, name: &str) -> String {
    world
        .ask(
            "inbox",
            &format!("SELECT coalesce({name}, '') FROM inbox WHERE dedup_key = '{key}'"),
        )
        .unwrap_or_default()
}

#[test]
#[ignore = "needs PostgreSQL"]
fn polled_reports_reach_their_messages_whichever_agent_fetches_them() {
    let server = Server::start();
    let worlds = two_agents(&server, &bizppurio("biz", "VENDOR", "{ poll = '1s' }"), "");
    let _running = [worlds[0].start(), worlds[1].start()];
    let delivered = |world: &World| {
        world
            .ask("inbox", "SELECT count(delivery) FROM inbox")
            .unwrap_or(0_i64)
    };
    let mut rounds = 0;
    wait("an agent has fetched the other's reports", || {
        rounds += 1;
        insert(&server, &format!("round {rounds}"), 100);
        wait("all are delivered", || {
            worlds.iter().map(delivered).sum::<i64>() == rounds * 100
        });
        worlds.iter().all(|world| delivered(world) > 0)
            && server.sql("SELECT count(*) FROM onceward.report") != "0"
    });
    let is_polling = |world: &World| {
        world
            .ask::<String>(
                "inbox",
                "SELECT reports FROM destination WHERE reports <> ''",
            )
            .is_none()
    };
    wait("both may poll on one machine", || {
        worlds.iter().all(is_polling)
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn posted_reports_wait_for_their_owner_and_prevent_a_second_send() {
    let server = Server::start();
    let worlds = two_agents(&server, &bizppurio("biz", "VENDOR", WEBHOOK), "");
    let (owner, other) = (&worlds[0], &worlds[1]);
    let agent = owner.start();
    insert(&server, "order", 2);
    wait("they are sent", || server.count("SENT") == 2);
    owner.faults(&["reset"]);
    insert(&server, "unknown", 1);
    wait("its outcome is unknown", || server.count("ERROR") == 1);
    owner.faults(&[]);
    let _other = other.start();
    let by_ref = |key: &str, code: u16| json!({"MSGID": key, "CMSGID": column(owner, key, "vendor_ref"), "MEDIA": "SMS", "RESULT": code});
    assert_eq!(
        post(
            other,
            &json!([by_ref("order:1", 4410), by_ref("order:2", 4410)])
        ),
        200
    );
    wait("the owner has them", || {
        column(owner, "order:2", "delivery") == "UNDELIVERED"
    });
    agent.stop();

    let backup = server.dump();
    let by_id =
        json!({"MSGID": "x", "REFKEY": column(owner, "unknown:1", "message_id"), "RESULT": 4100});
    assert_eq!(post(other, &json!([by_id, by_ref("order:1", 4100)])), 200);
    assert_ne!(
        owner
            .command(&["settle", "unknown:1", "--not-sent", "--note", "a guess"])
            .code,
        0
    );
    assert_ne!(owner.command(&["resend", "order:1"]).code, 0);
    assert_eq!(
        [
            column(owner, "unknown:1", "status"),
            column(owner, "order:1", "delivery")
        ],
        ["SENT", "DELIVERED"]
    );
    succeeds(owner, &["resend", "order:2"]);

    server.sql("DROP SCHEMA onceward CASCADE");
    server.sql(&backup);
    wait("the lost reports are restored", || {
        server.sql("SELECT count(*) FROM onceward.report") == "4"
    });
    the_wait_is_over(&server);
    let _agent = owner.start();
    wait("the copy is sent", || {
        column(owner, "order:2#resend", "status") == "SENT"
    });
    assert_eq!(owner.vendor.ledger().totals().arrived, 4);

    wait("the outbox knows it", || server.count("SENT") == 4);
    server.sql("UPDATE onceward.report SET at_ms = 0");
    assert_eq!(post(other, &by_ref("order:2#resend", 4100)), 200);
    assert_ne!(
        server.sql("SELECT count(*) FROM onceward.report WHERE at_ms = 0"),
        "4",
        "old reports are deleted"
    );
    server
        .sql("DELETE FROM onceward.report; ALTER TABLE onceward.report ADD CONSTRAINT broken CHECK (false)");
    assert_eq!(
        post(other, &by_ref("order:2", 4100)),
        503,
        "the vendor has to post it again"
    );
    server.sql("ALTER TABLE onceward.report DROP CONSTRAINT broken");
    wait("it arrives even if the vendor does not", || {
        column(owner, "order:2", "delivery") == "DELIVERED"
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_shared_backlog_fails_over_and_a_copy_stays_with_its_original() {
    let (server, second) = (
        Server::start(),
        Sandbox::start(Options::default()).expect("starts"),
    );
    let destinations = bizppurio("biz", "VENDOR", "'off'")
        + &bizppurio("second", &second.address().to_string(), "'off'");
    let worlds = two_agents(
        &server,
        &destinations,
        "fallback = 'second'\nfallback_after = '1s'",
    );
    let agent = worlds[0].start();
    worlds[0].faults(&["code=2000"]);
    insert(&server, "refused", 1);
    wait("it is refused", || server.count("FAILED") == 1);
    succeeds(&worlds[0], &["pause"]);
    succeeds(&worlds[0], &["resend", "refused:1"]);
    agent.stop();
    assert_eq!(
        (worlds[0].count("PENDING"), server.count("PENDING")),
        (1, 0)
    );
    assert_ne!(worlds[1].command(&["resend", "refused:1"]).code, 0);

    succeeds(&worlds[0], &["resume"]);
    worlds[0].vendor.refuse(true).expect("closed");
    insert(&server, "order", 150);
    let _running = [worlds[0].start(), worlds[1].start()];
    wait("the fallback sends all", || server.count("SENT") == 151);
    let totals = second.ledger().totals();
    assert_eq!((totals.arrived, totals.messages), (151, 151));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_after_erasure_binds_every_server_until_one_removes_it() {
    let server = Server::start();
    let worlds = two_agents(&server, &bizppurio("biz", "VENDOR", WEBHOOK), "");
    let (owner, other) = (&worlds[0], &worlds[1]);
    let _owner = owner.start();
    insert(&server, "order", 1);
    wait("it is sent", || server.count("SENT") == 1);
    owner.exits(0, &["erase", "--to", "01000000001", "--yes"]);
    let id = column(owner, "order:1", "message_id");
    assert_eq!(
        post(owner, &json!({"MSGID": "x", "REFKEY": id, "RESULT": 6626})),
        200
    );
    wait("it is shared", || {
        server.sql("SELECT count(*) FROM onceward.suppress") != "0"
    });
    assert!(!server.dump().contains("1000000001"));

    let sale = [
        ("class", "'ADVERTISING'"),
        ("destination", "'gateway'"),
        ("recipient", "'+82 10-0000-0001'"),
    ];
    let early = other.insert_with("before the start", &sale);
    let _other = other.start();
    wait("it is indexed", || {
        other.ask::<i64>("inbox", "SELECT count(*) FROM opt_out") > Some(0)
    });
    other.ends(&other.insert_with("sale", &sale), "SKIPPED", 0);
    // At night, the early message may be postponed before the opt-out is indexed.
    let stopped = format!(
        "SELECT status = 'SKIPPED' OR reason GLOB 'WINDOW:*' FROM inbox WHERE message_id = '{early}'"
    );
    wait("it is skipped or postponed", || {
        other.ask("inbox", &stopped) == Some(true)
    });
    assert_eq!(other.requests(&early), 0);
    succeeds(
        other,
        &[
            "suppress",
            "remove",
            "01000000001",
            "--class",
            "ADVERTISING",
        ],
    );
    wait("it is lifted", || {
        worlds
            .iter()
            .all(|world| world.ask("inbox", "SELECT count(*) FROM opt_out") == Some(0))
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_in_a_report_applies_although_the_owner_of_its_message_is_gone() {
    let server = Server::start();
    let worlds = two_agents(&server, &bizppurio("biz", "VENDOR", WEBHOOK), "");
    let (owner, other) = (&worlds[0], &worlds[1]);
    let agent = owner.start();
    insert(&server, "order", 1);
    wait("it is sent", || server.count("SENT") == 1);
    agent.stop();
    let _other = other.start();
    let report =
        json!({"MSGID": "x", "REFKEY": column(owner, "order:1", "message_id"), "RESULT": 6626});
    assert_eq!([post(other, &report), post(other, &report)], [200, 200]);
    assert_eq!(
        server.sql("SELECT recipient, class FROM onceward.suppress"),
        "+821000000001|ADVERTISING"
    );
    wait("it applies", || {
        other.ask("inbox", "SELECT count(*) FROM opt_out") == Some(1)
    });
}

/// Two agents whose HTTP vendor names only its own id in a report.
fn agents_with_vendor_ids(server: &Server, vendor: &str) -> Vec<World> {
    let destination = "[[destination]]\nname = 'biz'\ntype = 'http'\nurl = 'http://VENDOR/send'\nvendor_ref = '/id'
        reports = { webhook_secret = 'file:password', vendor_ref = '/id', state = '/state', opted_out = ['stop'] }";
    two_agents(server, &destination.replace("VENDOR", vendor), "")
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_that_names_only_the_vendors_id_applies_although_the_owner_is_gone() {
    let server = Server::start();
    let worlds = agents_with_vendor_ids(&server, "VENDOR");
    let (owner, other) = (&worlds[0], &worlds[1]);
    let agent = owner.start();
    insert(&server, "order", 1);
    wait("it is sent", || server.count("SENT") == 1);
    agent.stop();
    let _other = other.start();
    assert_eq!(
        post(other, &json!({"id": "another system's", "state": "stop"})),
        200
    );
    assert_eq!(server.sql("SELECT count(*) FROM onceward.suppress"), "0");
    let report = json!({"id": column(owner, "order:1", "vendor_ref"), "state": "stop"});
    assert_eq!([post(other, &report), post(other, &report)], [200, 200]);
    assert_eq!(
        server.sql("SELECT recipient FROM onceward.suppress"),
        "+821000000001"
    );
    insert(&server, "next", 1);
    wait("the next message is skipped", || {
        server.count("SKIPPED") == 1
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_opt_out_that_precedes_its_vendor_id_does_not_block_the_sender() {
    let server = Server::start();
    let vendor = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let worlds = agents_with_vendor_ids(&server, &vendor.local_addr().expect("bound").to_string());
    let (owner, other) = (&worlds[0], &worlds[1]);
    let agent = other.start();
    assert_eq!(post(other, &json!({"id": "early", "state": "stop"})), 200);
    agent.stop();
    std::thread::spawn(move || {
        let mut connection = Connection::new(vendor.accept().expect("a request").0, SOON, SOON);
        let head = connection.head().expect("a head");
        connection.body(&head).expect("a body");
        connection
            .answer(&Answer::text(200, r#"{"id": "early"}"#), false)
            .expect("answered");
    });
    let _owner = owner.start();
    with_uncommitted_opt_out(&server, || {
        insert(&server, "order", 1);
        wait("the outbox has the result", || server.count("SENT") == 1);
    });
    wait("the opt-out is shared", || {
        server.sql("SELECT count(*) FROM onceward.suppress") != "0"
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_reconciliation_stores_the_vendor_ids_that_the_outbox_has_missed() {
    let server = Server::start();
    let owner = &agents_with_vendor_ids(&server, "VENDOR")[0];
    let agent = owner.start();
    insert(&server, "order", 1);
    wait("it is sent", || server.count("SENT") == 1);
    agent.kill();
    // As if the agent had crashed before it wrote the result.
    server.sql("DELETE FROM onceward.report; UPDATE onceward.agent SET told = 0; UPDATE onceward.outbox SET status = 'PUBLISHED'");
    let _agent = owner.start();
    wait("the outbox has the result again", || {
        server.count("SENT") == 1
    });
    let stored = server.sql("SELECT body::json ->> 'vendor_ref' FROM onceward.report");
    assert!(
        !stored.is_empty() && stored == column(owner, "order:1", "vendor_ref"),
        "{stored}"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_inferred_loss_does_not_write_the_row_again() {
    let server = Server::start();
    let destination = bizppurio("biz", "VENDOR", WEBHOOK) + "kakao_channel = 'shop'\n";
    let world = &two_agents(&server, &destination, "")[0];
    server.sql(
        r#"CREATE TABLE public.told (dedup_key text);
           GRANT ALL ON public.told TO PUBLIC;
           CREATE FUNCTION public.tell() RETURNS trigger LANGUAGE plpgsql
             AS $$ BEGIN INSERT INTO public.told VALUES (NEW.dedup_key); RETURN NULL; END $$;
           CREATE TRIGGER tell AFTER UPDATE OF status ON onceward.outbox
             FOR EACH ROW WHEN (NEW.status = 'SENT') EXECUTE FUNCTION public.tell();
           INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload)
           VALUES ('a', 'K', '01000000001', '{"alimtalk": {"template": "READY", "text": "Ready"}, "text": "Ready"}')"#,
    );
    let agent = world.start();
    wait("it is sent", || server.count("SENT") == 1);

    let id = column(world, "a", "message_id");
    let loss = json!({"MSGID": id, "REFKEY": id, "MEDIA": "KAT", "RESULT": 9070});
    assert_eq!(post(world, &loss), 200);
    let last = world.rows("inbox", "SELECT max(change) FROM inbox");
    let is_written_back = || server.sql("SELECT max(told) FROM onceward.agent") == last;
    wait("the cursor has passed the loss", is_written_back);
    assert_eq!(server.sql("SELECT count(*) FROM public.told"), "1");

    // A start writes back the changes that a stop has left, by another statement.
    agent.stop();
    server.sql("UPDATE onceward.agent SET told = told - 1 WHERE told > 0");
    let _agent = world.start();
    wait("the cursor has passed it again", is_written_back);
    assert_eq!(server.sql("SELECT count(*) FROM public.told"), "1");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_report_whose_text_the_database_lacks_reaches_the_other_agent_whole() {
    let server = Server::with_encoding("LATIN1");
    let vendor = World::new();
    let worlds = two_agents(
        &server,
        &bizppurio("biz", &vendor.vendor.address().to_string(), WEBHOOK),
        "",
    );
    let [sender, receiver] = &worlds[..] else {
        unreachable!()
    };
    let _agent = sender.start();
    insert(&server, "order", 1);
    wait("it is sent", || server.count("SENT") == 1);
    let _other = receiver.start();

    let id = server.sql("SELECT message_id FROM onceward.outbox");
    let report = json!({ "MSGID": "x", "RESULT": "실패🎉", "REFKEY": id });
    assert_eq!(post(receiver, &report), 200);

    wait("the sender has it", || {
        sender
            .rows("inbox", "SELECT code FROM report")
            .contains("실패🎉")
    });
}
