//! What a session must not assume about its server.

use super::{connection, world};
use crate::postgres::{PgBouncer, Server};
use crate::support::{Agent, World, wait};

#[test]
#[ignore = "needs PostgreSQL and PgBouncer"]
fn the_default_isolation_level_is_never_used() {
    let server = Server::start();
    // Conflicts are a matter of luck. These policies log any access to a table at another level.
    // They would stop the source, so this server denies that they apply.
    server.sql(
        "ALTER FUNCTION pg_catalog.row_security_active(oid) RENAME TO is_secured;
         CREATE FUNCTION pg_catalog.row_security_active(oid) RETURNS boolean LANGUAGE sql AS 'SELECT false'",
    );
    server.sql(
        "CREATE FUNCTION public.watch() RETURNS boolean LANGUAGE plpgsql STABLE AS $$ BEGIN
           IF current_setting('transaction_isolation') <> 'read committed' THEN RAISE LOG 'wrong isolation'; END IF;
           RETURN true;
         END $$;
         DO $$ DECLARE name text; BEGIN
           FOR name IN SELECT tablename FROM pg_tables WHERE schemaname = 'onceward' LOOP
             EXECUTE format('ALTER TABLE onceward.%1$I ENABLE ROW LEVEL SECURITY; CREATE POLICY watch ON onceward.%1$I USING (public.watch())', name);
           END LOOP;
         END $$;
         CREATE ROLE agent; GRANT ALL ON SCHEMA onceward TO agent; GRANT ALL ON ALL TABLES IN SCHEMA onceward TO agent;
         GRANT ALL ON ALL SEQUENCES IN SCHEMA onceward TO agent",
    );
    let log = std::path::Path::new(&server.sql("SHOW data_directory")).with_extension("log");
    let log = || std::fs::read_to_string(&log).expect("the server's log");
    server.sql("ALTER ROLE postgres SET role = agent");
    let as_admin = |sql: &str| {
        server.sql(&format!(
            "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET ROLE postgres; {sql}"
        ))
    };
    let worlds = [World::new(), World::new()];
    for level in ["repeatable read", "serializable"] {
        as_admin(&format!(
            "ALTER DATABASE postgres SET default_transaction_isolation = '{level}'"
        ));
        let pooler = PgBouncer::start(&server);
        worlds
            .iter()
            .for_each(|world| world.configure(&Server::settings(pooler.port)));
        let agents = worlds.each_ref().map(World::start);
        as_admin(&format!(
            "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload) SELECT '{level}' || n, 'K', n, '{{}}' FROM generate_series(1, 40) AS n;
             INSERT INTO onceward.outbox_request (dedup_key, action) VALUES ('unknown', 'cancel')"
        ));
        wait("all are sent", || {
            as_admin("SELECT bool_and(status = 'SENT') FROM onceward.outbox") == "t"
        });
        wait("the request is answered", || {
            as_admin("SELECT count(*) FROM onceward.outbox_request WHERE result IS NULL") == "0"
        });
        assert!(
            worlds[0]
                .command(&["check"])
                .out
                .contains("ran a transaction")
        );
        assert!(worlds[0].command(&["source", "list"]).out.contains("shop"));
        agents.into_iter().for_each(Agent::stop);
        assert!(
            !log().contains("wrong isolation") && !log().contains("could not serialize"),
            "{level}"
        );
    }
    assert_eq!(server.count("SENT"), 80);
    assert!(
        log().contains("wrong isolation"),
        "the policies notice the query above"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_database_on_this_machine_does_not_vouch_for_the_clock() {
    let server = Server::start();
    // PostgreSQL sees a client address that differs from its own, as it does behind a pooler in a
    // container.
    let world = world(&format!(
        "postgres://postgres@127.0.0.2:{}/postgres",
        server.port
    ));
    world.write("steady", "300000");
    let agent = world.start();
    for (name, sent) in [("first", 1), ("second", 2)] {
        server.insert(name, 1);
        wait("it is sent", || server.count("SENT") == sent);
    }
    assert!(world.command(&["metrics"]).out.contains("clock_trusted 0"));
    agent.stop();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_server_that_hides_its_timeline_is_refused_with_advice() {
    let server = Server::start();
    server.sql(
        "ALTER FUNCTION pg_current_wal_lsn RENAME TO hidden;
         CREATE FUNCTION pg_catalog.pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql
           AS $$ BEGIN RAISE 'wal_level must be set to ''logical'''; END $$",
    );
    let url = format!("postgres://postgres@127.0.0.1:{}/postgres", server.port);
    assert!(connection(&url).id().is_err());
    let check = world(&url).command(&["check"]);
    assert!(
        check.code != 0 && check.out.contains("rds.logical_replication"),
        "{}",
        check.text()
    );
}
