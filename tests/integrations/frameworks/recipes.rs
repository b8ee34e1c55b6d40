//! Each recipe with its real framework, and the damage that the same framework does without the
//! recipe's settings.

use super::app::App;

/// Runs a `scripts/scenario.*` beside the agent.
#[track_caller]
fn assert_scenario(app: &App, command: &str) {
    app.onceward("source add shop app.db");
    let agent = app.start();
    app.shell(command);
    app.expect("cancelled=CANCELLED later=PENDING moved=SENT sent=SENT");
    assert_eq!(
        app.query("SELECT DISTINCT payload ->> 'text' FROM outbox"),
        "It's 100% 준비"
    );
    agent.stop();
}

/// After the scenario, a tool has recreated the outbox, and the application goes on using it.
#[track_caller]
fn assert_repaired(app: &App, difference: &str) {
    app.sql("DELETE FROM outbox WHERE dedup_key = 'later'");
    for (key, text) in [
        ("a", "first"),
        ("a", "corrected"),
        ("b", "first"),
        ("sent", "It''s 100% 준비"),
    ] {
        app.enqueue("outbox", key, text);
    }
    let _agent = app.start();
    app.assert_drifted(difference);
    app.onceward("migrate");
    app.assert_intact();
    app.expect("a#=HELD a=SENT b=SENT cancelled=CANCELLED later=HELD moved=SENT sent=SENT");
    assert_eq!(
        app.query("SELECT * FROM outbox WHERE message_id NOT GLOB 'ow-*' OR created_at_ms = 0"),
        ""
    );
}

#[test]
#[ignore = "needs Django"]
fn django_has_a_test_database_and_no_pending_migration() {
    let app = App::added().with_example("django");
    let output = app.shell(
        "python3 manage.py test 2>&1; python3 manage.py migrate; python3 manage.py makemigrations --check",
    );
    assert!(output.contains("Ran 3 tests"), "{output}");
    app.assert_intact();
}

#[test]
#[ignore = "needs SQLAlchemy, Alembic and sqlite3"]
fn sqlalchemy_and_alembic() {
    let app = App::new().with_example("sqlalchemy");
    app.shell("python3 -m unittest test_outbox; python3 -m alembic upgrade head; python3 -m alembic check");
    assert_scenario(&app, "python3 scenario.py");
    let unfiltered = app
        .shell("sed -i 's/, include_name=include_name//' migrations/env.py; ! python3 -m alembic check 2>&1");
    assert!(unfiltered.contains("remove_table"), "{unfiltered}");
}

#[test]
#[ignore = "needs ActiveRecord and sqlite3"]
fn activerecord_and_schema_rb() {
    let app = App::new().with_example("activerecord");
    let reload = "File.open('schema.rb', 'w') { |file| ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.connection, file) }; load './schema.rb'";
    let ruby = |code: &str| {
        app.shell(&format!(
            "ruby -r ./database -e \"{code}; {reload}\"; cat schema.rb"
        ))
    };
    app.shell("ruby outbox_test.rb");
    ruby("ActiveRecord::MigrationContext.new('migrate', ActiveRecord::SchemaMigration).migrate");
    assert_scenario(&app, "ruby scenario.rb");
    let dump = ruby("ActiveRecord::SchemaDumper.ignore_tables = []");
    assert!(!dump.contains("Could not dump"), "{dump}");
    assert_repaired(&app, "changed column outbox.message_id");
}

#[test]
#[ignore = "needs Node.js 26, drizzle-kit and sqlite3"]
fn drizzle_and_push() {
    let app = App::new().with_drizzle_packages().with_example("drizzle");
    app.shell("node --experimental-strip-types outbox.test.ts");
    assert_scenario(&app, "node --experimental-strip-types scenario.ts");
    app.shell("drizzle-kit push --force");
    assert_eq!(app.query("SELECT count(*) FROM orders"), "0");
    app.assert_intact();
    app.shell(
        "drizzle-kit push --force --dialect sqlite --url file:app.db --schema declared-outbox.ts",
    );
    assert_repaired(&app, "missing table outbox_meta");
}

#[test]
#[ignore = "needs Node.js 26, Knex and sqlite3"]
fn knex_passes_the_scenario() {
    let app = App::new().with_knex_packages().with_example("knex");
    app.shell("node --experimental-strip-types outbox.test.ts");
    assert_scenario(&app, "node --experimental-strip-types knex-scenario.ts");
    app.assert_intact();
}

#[test]
#[ignore = "needs Node.js 26, Knex and sqlite3"]
fn knex_hits_both_traps_and_the_recipe_avoids_them() {
    let app = App::added().with_knex_packages().with_example("knex");
    let _agent = app.start();
    app.shell("node --experimental-strip-types knex-traps.ts");
    let orders: String = (10..30)
        .map(|order| format!(" order-{order}=SENT"))
        .collect();
    app.expect(&format!("a=SENT b=SENT immediate=SENT{orders}"));
}
