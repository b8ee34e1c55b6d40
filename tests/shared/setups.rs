//! What a database's owner may have set up: row security, publications and foreign keys.

use crate::failover::the_wait_is_over;
use std::time::Duration;

use crate::postgres::Server;
use crate::support::{World, wait};
use crate::{agents, succeeds};

const IDENTITY: &str = "SELECT relreplident FROM pg_class WHERE oid = 'onceward.server'::regclass";
const AS_BEFORE_0_14_0: &str = "ALTER TABLE onceward.server REPLICA IDENTITY DEFAULT";

/// After this long, an agent checks the schema again. `hurry` could skip so much that its clock would
/// disagree with the database's.
const RECHECK: Duration = Duration::from_secs(11);

/// An agent whose role does not own the tables.
fn with_own_role(server: &Server) -> World {
    server.sql(
        "CREATE ROLE agent LOGIN; GRANT USAGE ON SCHEMA onceward TO agent;
         GRANT ALL ON ALL TABLES IN SCHEMA onceward TO agent; GRANT ALL ON ALL SEQUENCES IN SCHEMA onceward TO agent",
    );
    let world = agents(1, server.port, "").remove(0);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("//postgres@", "//agent@"),
    );
    world
}

fn warns(world: &World, words: &str) -> bool {
    let said = world.exits(0, &["check"]);
    said.lines()
        .any(|line| line.starts_with("warning  source shop") && line.contains(words))
}

#[test]
#[ignore = "needs PostgreSQL"]
fn row_security_on_the_opt_outs_stops_the_source_until_the_role_bypasses_it() {
    let server = Server::start();
    let world = with_own_role(&server);
    let _agent = world.start();

    server.insert("first", 1);
    wait("it is sent", || server.count("SENT") == 1);
    assert!(!warns(&world, "encoding"));

    server.sql(
        "ALTER TABLE onceward.suppress ENABLE ROW LEVEL SECURITY;
         INSERT INTO onceward.suppress (recipient) SELECT recipient FROM onceward.outbox",
    );
    server.sql(
        "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload) SELECT 'second', kind, recipient, payload FROM onceward.outbox",
    );
    world.skip(RECHECK);
    wait("the source has stopped", || {
        succeeds(&world, &["status"]).contains("BYPASSRLS")
    });
    assert!(world.exits(1, &["check"]).contains("BYPASSRLS"));
    assert_eq!(world.rows("inbox", "SELECT count(*) FROM inbox"), "1");

    server.sql("ALTER ROLE agent BYPASSRLS");
    world.skip(RECHECK);
    wait("the opt-out applies", || server.count("SKIPPED") == 1);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn row_security_stops_the_source_while_the_view_and_the_table_have_different_owners() {
    let server = Server::start();
    let world = with_own_role(&server);
    server.sql(
        "CREATE ROLE keeper; CREATE ROLE other; GRANT USAGE ON SCHEMA onceward TO keeper, other; ALTER ROLE agent BYPASSRLS;
         ALTER TABLE onceward.outbox OWNER TO other; ALTER VIEW onceward.waiting OWNER TO keeper;
         GRANT ALL ON onceward.outbox TO keeper",
    );
    let _agent = world.start();
    server.insert("first", 1);
    wait("it is sent", || server.count("SENT") == 1);

    server.sql("ALTER TABLE onceward.outbox ENABLE ROW LEVEL SECURITY");
    server.insert("hidden", 1);
    world.skip(RECHECK);
    wait("the source has stopped", || {
        succeeds(&world, &["status"]).contains("BYPASSRLS")
    });

    // A member of the table's owner counts as that owner.
    server.sql("GRANT other TO keeper");
    world.skip(RECHECK);
    wait("it is sent", || server.count("SENT") == 2);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn row_security_stops_the_source_while_a_function_has_another_owner() {
    let server = Server::start();
    let world = with_own_role(&server);
    server.sql(
        "CREATE ROLE other; ALTER ROLE agent BYPASSRLS; ALTER FUNCTION onceward.outbox_request_insert OWNER TO other;
         ALTER TABLE onceward.outbox ENABLE ROW LEVEL SECURITY",
    );
    assert!(world.exits(1, &["check"]).contains("BYPASSRLS"));

    server.sql("ALTER ROLE other BYPASSRLS");
    world.exits(0, &["check"]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn forced_row_security_stops_the_source_until_the_views_owner_bypasses_it_too() {
    let server = Server::start();
    let world = with_own_role(&server);
    server.sql(
        "CREATE ROLE keeper; GRANT USAGE ON SCHEMA onceward TO keeper; ALTER ROLE agent BYPASSRLS;
         ALTER TABLE onceward.outbox OWNER TO keeper; ALTER VIEW onceward.waiting OWNER TO keeper;
         ALTER TABLE onceward.outbox ENABLE ROW LEVEL SECURITY",
    );
    let _agent = world.start();
    server.insert("first", 1);
    wait("it is sent", || server.count("SENT") == 1);

    server.sql("ALTER TABLE onceward.outbox FORCE ROW LEVEL SECURITY");
    server.insert("hidden", 1);
    world.skip(RECHECK);
    wait("the source has stopped", || {
        succeeds(&world, &["status"]).contains("with FORCE")
    });

    server.sql("ALTER ROLE keeper BYPASSRLS");
    world.skip(RECHECK);
    wait("it is sent", || server.count("SENT") == 2);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn row_security_on_any_other_table_of_the_outbox_stops_the_source_too() {
    let server = Server::start();
    let world = with_own_role(&server);
    let tables = server
        .sql("SELECT string_agg(tablename, ' ') FROM pg_tables WHERE schemaname = 'onceward'");
    let secure = |table: &str, how: &str| {
        server.sql(&format!(
            "ALTER TABLE onceward.{table} {how} ROW LEVEL SECURITY"
        ))
    };
    for table in tables.split(' ') {
        server.sql(&format!(
            "CREATE POLICY everything ON onceward.{table} USING (true)"
        ));
        secure(table, "ENABLE");
        let said = world.exits(1, &["check"]);
        assert!(said.contains("BYPASSRLS"), "{table}: {said}");
        secure(table, "DISABLE");
    }

    // The application's own table is no concern of the agent.
    server.sql("CREATE TABLE onceward.tenant (); DROP POLICY everything ON onceward.outbox");
    secure("tenant", "ENABLE");
    secure("outbox", "ENABLE");
    server.insert("hidden", 1);
    let _agent = world.start();
    world.skip(RECHECK);
    wait("the source has stopped", || {
        succeeds(&world, &["status"]).contains("BYPASSRLS")
    });

    secure("outbox", "DISABLE");
    world.skip(RECHECK);
    wait("it is sent", || server.count("SENT") == 1);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_publication_of_all_tables_works_with_a_new_schema_and_after_migrate() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);
    server.sql("CREATE PUBLICATION everything FOR ALL TABLES");
    let agent = world.start();
    server.insert("first", 1);
    wait("it is sent", || server.count("SENT") == 1);
    assert!(!warns(&world, "publication"));

    server.sql(AS_BEFORE_0_14_0);
    assert!(warns(
        &world,
        "the publication everything includes onceward.server"
    ));
    assert!(succeeds(&world, &["migrate", "shop", "--sql"]).contains("REPLICA IDENTITY FULL"));
    assert!(succeeds(&world, &["migrate"]).contains("set the replica identity"));
    assert!(!succeeds(&world, &["migrate"]).contains("replica identity"));

    agent.stop();
    let _agent = world.start();
    server.insert("second", 1);
    wait("it is sent", || server.count("SENT") == 2);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_missing_replica_identity_is_no_drift_and_another_role_gets_the_statement() {
    let server = Server::start();
    server.sql(AS_BEFORE_0_14_0);
    let world = with_own_role(&server);
    let _agent = world.start();
    server.insert("first", 1);
    wait("it is sent", || server.count("SENT") == 1);
    assert!(!warns(&world, "identity") && !warns(&world, "drift"));

    let said = succeeds(&world, &["migrate"]);
    assert_eq!(server.sql(IDENTITY), "d");

    server.sql(
        said.lines()
            .find(|line| line.starts_with("ALTER"))
            .expect(&said),
    );
    assert_eq!(server.sql(IDENTITY), "f");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_lost_row_of_the_server_table_is_drift() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);
    let agent = world.start();
    server.insert("first", 1);
    wait("it is sent", || server.count("SENT") == 1);

    server.sql("DELETE FROM onceward.server");
    wait("it is reported", || {
        world
            .rows("inbox", "SELECT reason FROM source")
            .contains("SOURCE_DRIFT")
    });

    succeeds(&world, &["migrate"]);
    server.insert("second", 1);
    wait("it is sent", || {
        the_wait_is_over(&server);
        server.count("SENT") == 2
    });
    assert!(!agent.log().contains("panicked"), "{}", agent.log());
    succeeds(&world, &["check"]);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_foreign_key_gets_a_warning_unless_it_sets_null() {
    let server = Server::start();
    let world = agents(1, server.port, "").remove(0);
    let _agent = world.start();
    server.sql(
        "CREATE TABLE visit (message bigint REFERENCES onceward.outbox ON DELETE CASCADE);
         CREATE TABLE bill (message text REFERENCES onceward.outbox (dedup_key));
         CREATE TABLE harmless (message bigint REFERENCES onceward.outbox ON DELETE SET NULL)",
    );
    server.insert("first", 1);
    wait("it is sent", || server.count("SENT") == 1);

    let found = ["visit", "bill", "harmless"]
        .map(|table| warns(&world, &format!("{table} has a foreign key")));
    assert_eq!(found, [true, true, false]);
    assert!(!warns(&world, "SET NULL"), "it fails on a NOT NULL column");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_look_under_row_security_hides_nothing_once_the_role_bypasses_it() {
    use onceward::internal::outbox::Outbox;

    let server = Server::start();
    with_own_role(&server);
    server.insert("order", 1);
    let source = Server::settings(server.port).replace("//postgres@", "//agent@");
    let mut outbox = crate::outbox_with(&source, "a");

    // It is turned on between a round's check and its look.
    outbox.drift().unwrap();
    server.sql("ALTER TABLE onceward.outbox ENABLE ROW LEVEL SECURITY");
    assert_eq!(outbox.look().unwrap().waiting, 0);
    assert!(outbox.drift().is_err());

    server.sql("ALTER ROLE agent BYPASSRLS");
    outbox.drift().unwrap();
    assert_eq!(outbox.look().unwrap().waiting, 1);
}
