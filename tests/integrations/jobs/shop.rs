//! An agent whose jobs are files, and whose vendor records each text.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::Duration;

use super::mysql::{Flavour, MySql};
use crate::support::{Agent, World, wait};

const PAGE: &str = include_str!("../../../docs/administrators/other-software.md");

/// The first text between these marks, below a heading of the manual's page.
pub fn excerpt(heading: &str, start: &str, end: &str) -> &'static str {
    let (_, section) = PAGE.split_once(&format!("\n## {heading}")).unwrap();
    section
        .split_once(start)
        .unwrap()
        .1
        .split_once(end)
        .unwrap()
        .0
}

pub fn job_file(heading: &str) -> &'static str {
    excerpt(heading, ".sql <<'SQL'\n", "SQL\n")
}

pub fn account(heading: &str) -> &'static str {
    excerpt(heading, "<<'SQL'\n", "SQL\n")
}

/// The first code in the changelog that begins with these words.
pub fn upgrade_note(start: &str) -> &'static str {
    let changelog = include_str!("../../../CHANGELOG.md");
    let at = changelog.find(&format!("`{start}")).expect(start);
    changelog[at..].split('`').nth(1).unwrap()
}

pub struct Shop {
    pub agent: Agent,
    pub world: World,
}

impl Shop {
    /// Jobs find only this client.
    pub fn new(client: &Path) -> Self {
        let world = World::with(
            "[[destination]]\nname = 'sol'\ntype = 'solapi'\nurl = 'http://VENDOR'\napi_key = 'K'\napi_secret = 'file:password'
             from = '0212345678'\nadvertising = { name = 'Shop', opt_out_number = '080-000-0000' }\n[alert]\ninterval = '1s'",
        );
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        let hook = format!(
            "command = ['/bin/sh', '-c', 'cat >> {}']",
            world.path("alerts").display()
        );
        world.write(
            "onceward.toml",
            &(settings.replace("destination = 'gateway'", "destination = 'sol'") + &hook),
        );
        world.write("alerts", "");

        for folder in ["bin", "jobs"] {
            std::fs::create_dir(world.path(folder)).unwrap();
        }
        std::os::unix::fs::symlink(client, world.path("bin").join(client.file_name().unwrap()))
            .unwrap();
        world.write("jobs/shop.password", excerpt("1.", "<<'END'\n", "END\n"));
        std::fs::set_permissions(
            world.path("jobs/shop.password"),
            Permissions::from_mode(0o600),
        )
        .unwrap();
        Self {
            agent: world.start(),
            world,
        }
    }

    /// With the manual's tables, its account and its job `shipped`.
    pub fn on(flavour: Flavour) -> (Self, MySql) {
        let shop = Self::new(&flavour.client());
        let database = MySql::start(flavour);
        database.sql(super::SCHEMA);
        database.sql(account("1."));
        shop.add_job("shipped", job_file("2."), &database);
        (shop, database)
    }

    pub fn add_job(&self, name: &str, file: &str, database: &MySql) {
        let login = format!("port = {}", database.port);
        self.world.write(
            &format!("jobs/{name}.sql"),
            &file.replace("port = 3306", &login),
        );
    }

    /// Runs `onceward job` without a locale, and in an odd time zone.
    #[track_caller]
    pub fn job(&self, code: i32, arguments: &[&str]) -> String {
        let mut command = self.world.program(&[&["job"], arguments].concat());
        command
            .env("PATH", self.world.path("bin"))
            .env("LC_ALL", "C")
            .env("TZ", "America/Adak");

        let output = command.output().unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{said}");
        said
    }

    /// What the vendor has accepted.
    pub fn texts(&self) -> Vec<String> {
        let mut texts = Vec::new();
        for (id, requests) in self.world.vendor.ledger().all() {
            let fields = self.world.vendor.last_request(&id).unwrap().fields();
            texts.extend(
                (0..requests.accepted)
                    .map(|_| fields["messages"][0]["text"].as_str().unwrap().to_owned()),
            );
        }
        texts.sort();
        texts
    }

    /// The recipients and texts of the messages that have this status, once all are ingested.
    pub fn messages(&self, status: &str) -> String {
        let arriving = "SELECT count(*) FROM outbox WHERE status IN ('PENDING', 'PUBLISHING')";
        wait("they are ingested", || {
            self.world.ask("outbox", arriving) == Some(0)
        });

        let sql = format!(
            "SELECT substr(recipient, -4), payload ->> 'text' FROM inbox WHERE status = '{status}' ORDER BY 1"
        );
        self.world.rows("inbox", &sql)
    }

    #[track_caller]
    pub fn alerts(&self, text: &str) {
        wait(text, || {
            self.world.skip(Duration::from_secs(1));
            std::thread::sleep(Duration::from_millis(50));
            std::fs::read_to_string(self.world.path("alerts"))
                .unwrap()
                .contains(text)
        });
        self.world.write("alerts", "");
    }
}
