//! Each recipe in `examples/follow` with its real framework and its own migration tool, at the
//! default connection settings. Only libSQL and ActiveRecord get a busy timeout, because they have
//! none by default.

use super::app::App;
use crate::support::{World, manual};

/// How a framework uses its recipe. The commands are shell lines, and the programs are
/// `scripts/followed*`.
pub struct Recipe {
    /// Links the framework's packages into the folder.
    packages: fn(App) -> App,
    /// Creates the table.
    migrate: &'static str,
    /// A later migration that adds the column `priority`. Where the tool can copy the table, it
    /// does.
    alter: &'static str,
    /// Takes a prefix for its keys.
    scenario: &'static str,
}

pub const DJANGO: Recipe = Recipe {
    packages: std::convert::identity,
    migrate: "mkdir shop; touch shop/__init__.py; cp django_model.py shop/models.py
              python3 followed_django.py makemigrations shop; python3 followed_django.py migrate",
    alter: "sed -i 's/^    class Meta:/    priority = models.IntegerField(default=5)\\n&/' shop/models.py
            python3 followed_django.py makemigrations; python3 followed_django.py migrate",
    scenario: "python3 followed_django.py scenario",
};

const SQLALCHEMY: Recipe = Recipe {
    packages: std::convert::identity,
    migrate: "python3 -m alembic init migrations
              sed -i 's|^sqlalchemy.url = .*|sqlalchemy.url = sqlite:///app.db|' alembic.ini
              sed -i 's/^target_metadata = None/from sqlalchemy_model import Base; target_metadata = Base.metadata/' migrations/env.py
              python3 -m alembic revision --autogenerate; python3 -m alembic upgrade head",
    alter: r#"echo '    priority: Mapped[int | None]' >> sqlalchemy_model.py
              sed -i 's/connection=connection,/& render_as_batch=True,/' migrations/env.py
              python3 -m alembic revision --autogenerate
              sed -i 's/schema=None/recreate="always", table_kwargs={"sqlite_autoincrement": True}/' migrations/versions/*.py
              python3 -m alembic upgrade head"#,
    scenario: "python3 followed_sqlalchemy.py",
};

const ACTIVERECORD: Recipe = Recipe {
    packages: std::convert::identity,
    migrate: "ruby followed_activerecord.rb migrate",
    alter: "ruby followed_activerecord.rb alter",
    scenario: "ruby followed_activerecord.rb scenario",
};

const DRIZZLE: Recipe = Recipe {
    packages: App::with_drizzle_packages,
    migrate: r#"echo '{"dialect": "sqlite", "schema": "drizzle-schema.ts", "out": "drizzle", "dbCredentials": {"url": "file:app.db"}}' > drizzle.config.json
                drizzle-kit generate; drizzle-kit migrate"#,
    alter: "sed -i 's/^  kind: text(),/& priority: integer(),/' drizzle-schema.ts; drizzle-kit generate",
    scenario: "node --experimental-strip-types followed-drizzle.ts",
};

pub const KNEX: Recipe = Recipe {
    packages: App::with_knex_packages,
    migrate: r#"echo '{"type": "module"}' > package.json; mkdir migrations; cp knex-migration.ts migrations/
                node --experimental-strip-types followed-knex.ts migrate"#,
    alter: "node --experimental-strip-types followed-knex.ts alter",
    scenario: "node --experimental-strip-types followed-knex.ts scenario",
};

pub const PDO: Recipe = Recipe {
    packages: std::convert::identity,
    migrate: "php followed_pdo.php migrate",
    alter: "php followed_pdo.php alter",
    scenario: "php followed_pdo.php scenario",
};

impl Recipe {
    /// An application whose `app.db` has the empty table.
    pub fn install(&self) -> App {
        let app = (self.packages)(App(World::new())).with_example("follow");
        app.shell(self.migrate);
        app
    }

    /// Inserts, repeats, advertises, cancels and reschedules beside the agent, before and after a
    /// migration.
    fn assert_works(&self) {
        let app = self.install();
        let began_ms = app.now_ms();
        app.onceward("source add shop app.db --follow"); // refuses a table without AUTOINCREMENT
        let agent = app.start();
        let results = |round| {
            format!(
                "{round}-cancelled=CANCELLED {round}-later=PENDING {round}-moved=SENT {round}-offer=PENDING {round}-sent=SENT"
            )
        };

        app.shell(&format!("TZ=Asia/Seoul {} 1-", self.scenario));
        app.expect(&results(1));
        let later = "SELECT datetime(not_before_ms / 1000, 'unixepoch', '+9 hours') FROM inbox WHERE dedup_key = '1-later'";
        assert_eq!(
            app.rows("inbox", later),
            "2099-01-01 00:00:00",
            "the language's own date"
        );
        let marked = "SELECT dedup_key || ' ' || class || ' ' || datetime(expires_at_ms / 1000, 'unixepoch', '+9 hours')
                        FROM inbox WHERE class = 'ADVERTISING' OR expires_at_ms IS NOT NULL";
        assert_eq!(
            app.rows("inbox", marked),
            "1-offer ADVERTISING 2099-01-02 00:00:00",
            "the class and the deadline"
        );

        app.shell(self.alter);
        app.shell(&format!("{} 2-", self.scenario));
        app.expect(&format!("{} {}", results(1), results(2)));

        let table = app.query("SELECT lower(sql) FROM sqlite_master WHERE name = 'onceward_log'");
        assert!(
            table.contains("autoincrement") && table.contains("priority"),
            "{table}"
        );
        let timed = format!("created_at_ms BETWEEN {began_ms} AND {}", app.now_ms());
        assert_eq!(
            app.query(&format!("SELECT count(*) FROM onceward_log WHERE {timed}")),
            "16"
        );
        assert_eq!(
            app.rows("inbox", "SELECT DISTINCT payload ->> 'text' FROM inbox"),
            "It's 100% 준비"
        );
        app.onceward("check");
        agent.stop();
    }
}

#[test]
#[ignore = "needs Django"]
fn django() {
    DJANGO.assert_works();
}

#[test]
#[ignore = "needs SQLAlchemy and Alembic"]
fn sqlalchemy() {
    SQLALCHEMY.assert_works();
}

#[test]
#[ignore = "needs ActiveRecord"]
fn activerecord() {
    ACTIVERECORD.assert_works();
}

#[test]
#[ignore = "needs Node.js 26 and drizzle-kit"]
fn drizzle() {
    DRIZZLE.assert_works();
}

#[test]
#[ignore = "needs Node.js 26 and Knex"]
fn knex() {
    KNEX.assert_works();
}

#[test]
#[ignore = "needs PHP with pdo_sqlite"]
fn pdo() {
    PDO.assert_works();
}

#[test]
#[ignore = "needs Django, SQLAlchemy and Alembic"]
fn the_first_message_of_a_safe_branch_fits_tables_without_defaults() {
    let page = std::fs::read_to_string(manual::path("docs/administrators/safe-branch.md")).unwrap();
    let (_, rest) = page.split_once("<<'SQL'").expect("the statement");
    let (insert, _) = rest.split_once("\nSQL").expect("its end");

    for recipe in [DJANGO, SQLALCHEMY] {
        let app = recipe.install();
        app.onceward("source add shop app.db --follow");
        let _agent = app.start();
        app.sql(insert);
        app.expect("HELLO:1=SENT");
    }
}
