//! An operator who never looks at the vendor, runs what the manual and the program's output
//! recommend, and confirms every warning.
//!
//! A round shuffles everyday decisions with updates of a list, backups, restores, moves, renames,
//! failovers and kills. Afterwards the vendors' own records must show that no customer got a text
//! twice or after it was stopped, and that no declined card was charged again. Every event that a
//! surviving file knew must be accounted for.

mod books;
mod corrections;
mod followed;
mod job;
mod recovery;
mod reminders;
mod views;

use std::time::Duration;

use fastrand::Rng;
use onceward_sandbox::{Options, Sandbox};
use rusqlite::{Connection, params};

use self::books::{Books, Event, Fate, Version};
use crate::support::restic::Repository;
use crate::support::{Agent, Done, SOON, World, load, wait};

/// The first vendor's faults, by the ids that [`Fate`] gives to originals. Copies and corrections
/// are delivered.
const FAULTS: &[&str] = &[
    "id=undelivered*,report=3041",
    "id=rejected*,code=2000",
    "id=lost*,reset",
    "id=declined*,status=400",
];

type Scene = (&'static str, fn(&mut Branch));

const SCENES: &[Scene] = &[
    ("send", Branch::send),
    ("send", Branch::send),
    ("kill", Branch::kill_while_sending),
    ("failover", Branch::fail_over),
    ("reload", Branch::reload_while_sending),
    ("break the settings", Branch::break_the_settings),
    ("long outage", Branch::stay_offline),
    ("hold", Branch::hold_for_a_wrong_price),
    ("hold all, then undo that", Branch::hold_all_and_undo),
    ("correction", Branch::correct),
    ("replace corrections", Branch::replace_corrections),
    ("resend", Branch::resend),
    ("resend, then cancel", Branch::resend_and_cancel),
    ("handled, then resend", Branch::handle_and_resend),
    ("erase", Branch::erase),
    ("erase a household of the sheet", Branch::erase_household),
    (
        "change the sheet's lead time and deadline",
        Branch::change_sheet_times,
    ),
    ("a job under an old clock", Branch::run_job_in_2010),
    ("rename", Branch::rename),
    ("backup", Branch::back_up),
    ("restore", Branch::restore),
    ("lost inbox", Branch::lose_inbox),
    ("dead disk", Branch::lose_disk),
    ("late mount", Branch::mount_late),
    ("restore the followed application", Branch::restore_clinic),
    ("move", Branch::move_to_a_new_server),
];

pub struct Branch {
    // Dropped first, so that the agent ends before its folder is deleted.
    agent: Option<Agent>,
    world: World,
    fallback: Sandbox,
    dice: Rng,
    books: Books,
    backups: Vec<recovery::Backup>,
    /// Where backups go, if not into folders.
    repository: Option<Repository>,
    /// Whether the application's own database is a source yet.
    has_shop: bool,
    clinic: followed::Clinic,
    sheet: reminders::Sheet,
}

pub fn round(dice: Rng) {
    play(Branch::new(dice));
}

pub fn round_with_offsite_copies(dice: Rng) {
    let (mut branch, repository) = (Branch::new(dice), Repository::new());
    repository.give_to(&branch.world);
    branch.repository = Some(repository);
    play(branch);
}

fn play(mut branch: Branch) {
    let mut scenes = SCENES.repeat(load::size(1, 2));
    branch.dice.shuffle(&mut scenes);
    scenes.insert(
        branch.dice.usize(..scenes.len() / 2),
        ("add a source", Branch::add_shop),
    );
    if branch.repository.is_some() {
        let at = branch.dice.usize(..scenes.len());
        scenes.insert(at, ("revert", Branch::revert_and_boot_online));
    }
    for (name, scene) in [("backup", Branch::back_up as fn(&mut Branch))]
        .into_iter()
        .chain(scenes)
    {
        branch.books.scene += 1;
        println!("scene {}: {name}", branch.books.scene);
        branch.pause();
        branch
            .books
            .note_acceptances(&branch.world, &branch.fallback);
        views::agree(&branch.world);
        branch.insert_events();
        branch.run_job();
        scene(&mut branch);
    }
    branch.send();
    branch.resend();
    branch.stop();
    branch.check_removals();
    branch.check_orders_of_job();
    let violations = branch.books.violations(&branch.world, &branch.fallback);
    assert!(violations.is_empty(), "{}", violations.join("\n"));
    branch.leave_undecided();
}

impl Branch {
    /// Solapi and its fallback can be asked for a message. `gateway` cannot.
    fn new(dice: Rng) -> Self {
        let fallback = Sandbox::start(Options {
            report_delay: Duration::ZERO,
            ..Options::default()
        })
        .expect("started");
        let solapi = |name: &str, address: &str| {
            format!(
                "[[destination]]\nname = '{name}'\ntype = 'solapi'\nurl = 'http://{address}'\napi_key = 'K'\napi_secret = 'file:password'
                 from = '0212345678'\nrate = ''\nreports = {{ poll = '1s' }}\n"
            )
        };
        let world = World::with(
            &(solapi("first", "VENDOR") + &solapi("second", &fallback.address().to_string())),
        );
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
        let route = "[[route]]\nkind = 'ORDER'\ndestination = 'first'\nfallback = 'second'\nfallback_after = '1s'
                     [[route]]\nkind = 'NOTICE'\ndestination = 'gateway'\non_conflict = 'keep_first'\n[[route]]";
        let mut settings = settings.replace("[[route]]", route);

        let route = "[[route]]\nkind = 'CHARGE'\ndestination = 'charges'\n[[route]]";
        settings = settings.replacen("[[route]]", route, 1);
        settings += &format!(
            "[[destination]]\nname = 'charges'\ntype = 'http'\nurl = 'http://{}/pay'\nbulk_resend = false\n",
            world.vendor.address()
        );
        world.write("onceward.toml", &settings);
        world.faults(FAULTS);
        let clinic = followed::Clinic::new(&world);
        let has_key_column = dice.clone().bool();
        let agent = Some(world.start());
        Self {
            clinic,
            agent,
            world,
            fallback,
            dice,
            books: Books::default(),
            backups: Vec::new(),
            repository: None,
            has_shop: false,
            sheet: reminders::Sheet::new(has_key_column),
        }
    }

    fn run(&self, arguments: &[&str]) -> Done {
        let done = self.world.command(arguments);
        println!(
            "  onceward {} -> {}: {}",
            arguments.join(" "),
            done.code,
            done.text().lines().next().unwrap_or_default()
        );
        done
    }

    /// Whatever the scenes have left for a person ends, and nothing that a vendor has counts as
    /// unsent.
    fn leave_undecided(&self) {
        let world = &self.world;
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
        world.write(
            "onceward.toml",
            &format!("{settings}\n[retention]\nundecided = '2d'"),
        );
        let waiting = world.count("PENDING");
        world.write("steady", "600000");
        for days in [60, 1, 1, 1] {
            world.skip(Duration::from_secs(days * 86_400));
            self.run(&["purge"]);
        }

        assert_eq!(
            world.rows(
                "inbox",
                "SELECT dedup_key FROM inbox WHERE status IN ('ERROR', 'HELD', 'PARKED') AND recipient <> ''"
            ),
            ""
        );
        assert!(world.count("PENDING") <= waiting);
        let expired = world.rows(
            "inbox",
            "SELECT message_id FROM inbox WHERE status = 'EXPIRED' AND reason LIKE '%undecided'",
        );
        for (id, counts) in world
            .vendor
            .ledger()
            .all()
            .into_iter()
            .chain(self.fallback.ledger().all())
        {
            assert!(
                counts.accepted == 0 || expired.lines().all(|line| line != id),
                "{id} was sent"
            );
        }
    }

    fn stop(&mut self) {
        self.agent.take().expect("it runs").stop();
    }

    fn start(&mut self) {
        self.agent = Some(self.world.start());
    }

    /// Decisions are made while nothing is in flight, so that the books can tell what went before
    /// them.
    fn pause(&self) {
        self.world.exits(0, &["pause"]);
        wait("nothing is in flight", || self.world.count("SENDING") == 0);
    }

    fn outbox(&self, source: &str) -> Connection {
        let path = if source == "outbox" {
            self.world.database("outbox")
        } else {
            self.world.path(&format!("{source}.db"))
        };
        let outbox = Connection::open(path).expect("opened");
        outbox.busy_timeout(SOON).expect("set");
        outbox
    }

    fn add_shop(&mut self) {
        if self.has_shop {
            return;
        }
        self.outbox("shop")
            .execute_batch("PRAGMA journal_mode = WAL; CREATE TABLE sale (id INTEGER PRIMARY KEY)")
            .expect("created");
        self.world.exits(
            0,
            &[
                "source",
                "add",
                "shop",
                self.world.path("shop.db").to_str().expect("UTF-8"),
            ],
        );
        self.has_shop = true;
    }

    fn insert_events(&mut self) {
        let charge = self.books.add_event("outbox", Fate::Declined);
        self.insert(&charge, Version::Original);

        for fate in Fate::ALL {
            let source = match self.dice.u8(..3) {
                0 if self.has_shop => "shop",
                1 => followed::SOURCE,
                _ => "outbox",
            };
            let event = self.books.add_event(source, fate);
            self.insert(&event, Version::Original);
            if fate == Fate::Unverifiable {
                self.insert(&event, Version::Correction);
                self.stopped(
                    &event,
                    Version::Correction,
                    "recomputed under a route that keeps the first",
                );
                let conflicts = format!(
                    "SELECT count(*) FROM inbox WHERE dedup_key GLOB '{}#*'",
                    event.key()
                );
                assert_eq!(
                    self.world.ask("inbox", &conflicts),
                    Some(0),
                    "a recomputed notice is held"
                );
            }
        }
    }

    /// Returns once the agent has the message. A source that it no longer serves is found in the
    /// end.
    fn insert(&self, event: &Event, version: Version) {
        let outbox = self.outbox(event.source);
        let table = if event.source == followed::SOURCE {
            "onceward_log"
        } else {
            "outbox"
        };
        let sql = &format!(
            "INSERT INTO {table} (dedup_key, kind, recipient, payload, message_id, not_before_ms, destination) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)"
        );
        let payload = serde_json::json!({"text": event.text(version)}).to_string();
        let kind = match event.fate {
            Fate::Unverifiable => "NOTICE",
            Fate::Declined => "CHARGE",
            _ => "ORDER",
        };
        let destination = (event.fate == Fate::Named).then_some("second");
        let not_before_ms =
            (event.fate == Fate::Scheduled).then(|| self.world.now_ms() + 9 * 86_400_000);
        outbox
            .execute(
                sql,
                params![
                    event.key(),
                    kind,
                    event.recipient(),
                    payload,
                    event.message_id(),
                    not_before_ms,
                    destination
                ],
            )
            .expect("inserted");
        if event.source == followed::SOURCE {
            return self.wait_for_clinic();
        }
        let is_served = self.world.ask(
            "inbox",
            &format!("SELECT 1 FROM source WHERE name = '{}'", event.source),
        ) == Some(1);
        let is_new = "SELECT 1 FROM outbox WHERE status IN ('PENDING', 'PUBLISHING') UNION ALL SELECT 1 FROM outbox_conflict";
        wait("it is ingested", || {
            !is_served
                || !outbox
                    .prepare(is_new)
                    .and_then(|mut sql| sql.exists([]))
                    .expect("read")
        });
    }

    fn send(&mut self) {
        self.world.exits(0, &["resume"]);
        self.wait_until_sent();
        // After a long outage, a request that the vendor refused is repeated only hours later.
        let awaited = format!(
            "SELECT count(*) FROM awaited_report WHERE due_ms < {}",
            self.world.now_ms() + 3_600_000
        );
        self.wait_for("the reports have come", || {
            self.world.ask("inbox", &awaited) == Some(0)
        });
    }

    fn wait_until_sent(&self) {
        let due = "SELECT count(*) FROM inbox WHERE status = 'SENDING' OR status = 'PENDING' AND due_ms < created_at_ms + 86400000";
        self.wait_for("all that is due has gone", || {
            self.world.ask("inbox", due) == Some(0)
        });
    }

    /// Nobody waits for backoffs and poll intervals.
    fn wait_for(&self, what: &str, is_so: impl Fn() -> bool) {
        wait(what, || {
            is_so() || {
                self.world.skip(Duration::from_millis(200));
                false
            }
        });
    }

    fn kill_while_sending(&mut self) {
        let requests = self.world.vendor.ledger().totals().arrived as usize + self.dice.usize(1..4);
        self.world.exits(0, &["resume"]);
        self.world
            .vendor
            .ledger()
            .wait_for(requests, Duration::from_secs(2));
        self.agent.take().expect("it runs").kill();
        self.start();
    }

    fn fail_over(&mut self) {
        self.world.vendor.refuse(true).expect("closed");
        let before = self.fallback.ledger().totals().arrived;
        self.world.exits(0, &["resume"]);
        let is_served = self.world.count("PENDING") > 0;
        self.wait_for("a message fails over", || {
            !is_served || self.fallback.ledger().totals().arrived > before
        });
        self.pause();
        self.world.vendor.refuse(false).expect("open");
    }

    fn reload_while_sending(&mut self) {
        self.world.exits(0, &["resume"]);
        self.world.exits(0, &["reload"]);
    }

    /// The agent keeps its settings, and the brake still works.
    fn break_the_settings(&mut self) {
        let intact = std::fs::read_to_string(self.world.path("onceward.toml")).unwrap();
        let broken = format!("{intact}\n[[template]]\nname = \"unclosed\n");
        self.world.write("onceward.toml", &broken);

        self.world.exits(78, &["reload"]);
        self.send();
        self.pause();

        self.world.write("onceward.toml", &intact);
        self.world.exits(0, &["reload"]);
    }

    /// No vendor is reachable for three hours, and the operator cancels what is oldest. The
    /// fallback returns last.
    fn stay_offline(&mut self) {
        let set_offline = |this: &Self, is_offline| {
            [&this.world.vendor, &this.fallback]
                .map(|vendor| vendor.refuse(is_offline).expect("switched"))
        };
        let named = self.books.add_event("outbox", Fate::Named);
        self.insert(&named, Version::Original);
        set_offline(self, true);
        self.world.exits(0, &["resume"]);
        self.world.skip(Duration::from_secs(3 * 3_600));
        self.world.exits(0, &["reload"]);
        self.pause();
        let event = self.pick(&[Fate::Delivered]);
        let cancel = [
            "cancel",
            "--all",
            "--older-than",
            "1h",
            "--key",
            &event.key(),
            "--yes",
        ];
        if self.run(&cancel).out.contains("cancelled") {
            self.stopped(&event, Version::Original, "cancelled as too old");
        }

        self.world.vendor.refuse(false).expect("open");
        self.world.exits(0, &["resume"]);
        let routed = "SELECT count(*) FROM inbox WHERE status = 'PENDING' AND due_ms < created_at_ms + 86400000 AND destination <> 'second'";
        self.wait_for("the first vendor's backlog has gone", || {
            self.world.ask("inbox", routed) == Some(0)
        });
        self.pause();
        set_offline(self, false);
    }

    /// One of the events of the last few scenes.
    fn pick(&mut self, fates: &[Fate]) -> Event {
        let recent: Vec<&Event> = self
            .books
            .events()
            .rev()
            .filter(|event| fates.contains(&event.fate))
            .take(4)
            .collect();
        recent[self.dice.usize(..recent.len())].clone()
    }

    fn stopped(&mut self, event: &Event, version: Version, why: &'static str) {
        self.books
            .stop(event, version, why, &self.world, &self.fallback);
    }

    fn hold_for_a_wrong_price(&mut self) {
        let event = self
            .books
            .events()
            .rfind(|event| event.fate == Fate::Delivered)
            .expect("just inserted")
            .clone();
        if self
            .run(&["hold", &event.key(), "--note", "wrong price"])
            .code
            == 0
        {
            self.stopped(&event, Version::Original, "held for a wrong price");
        }
    }

    /// The way back that `hold` prints must leave every earlier hold.
    fn hold_all_and_undo(&mut self) {
        let held = "SELECT message_id, reason FROM inbox WHERE status = 'HELD' ORDER BY id";
        let before = self.world.rows("inbox", held);

        let hold = self.run(&["hold", "--all", "--note", "template"]);
        assert!(
            hold.error.contains(" release --operator-hold=template"),
            "{}",
            hold.text()
        );
        self.run(&["release", "--operator-hold=template", "--yes"]);

        let after = self.world.rows("inbox", held);
        for hold in before.lines() {
            assert!(after.contains(hold), "{hold} was lifted");
        }
        self.send();
    }

    /// The application reuses a key. If the first text has failed, the operator releases the second
    /// one.
    fn correct(&mut self) {
        let ignored = self.pick(&[Fate::Delivered]);
        self.insert(&ignored, Version::Correction);
        self.stopped(&ignored, Version::Correction, "held as a key conflict");

        self.send();
        self.pause();
        let event = self.pick(&[Fate::Undelivered, Fate::Rejected]);
        self.insert(&event, Version::Correction);
        let conflict = format!(
            "SELECT message_id FROM inbox WHERE dedup_key GLOB '{0}#3:*' AND status = 'HELD'
                AND (SELECT status FROM inbox WHERE dedup_key = '{0}') IN ('SENT', 'FAILED')",
            event.key()
        );
        if self
            .world
            .ask::<String>("inbox", &conflict)
            .is_some_and(|id| self.run(&["release", &id]).code == 0)
        {
            self.stopped(
                &event,
                Version::Original,
                "superseded by a released correction",
            );
        }
    }

    fn resend(&mut self) {
        self.run(&["resend", "--all", "--yes"]);
        self.send();
    }

    fn handle_and_resend(&mut self) {
        self.run(&["handled", "--all", "--yes"]);
        self.resend();
    }

    fn resend_and_cancel(&mut self) {
        self.send();
        self.pause();
        self.run(&["resend", "--all", "--yes"]);
        for fates in [&[Fate::Undelivered, Fate::Rejected][..], &Fate::ALL] {
            let event = self.pick(fates);
            if matches!(self.run(&["cancel", &event.key()]).code, 0 | 1) {
                self.stopped(&event, Version::Original, "cancelled");
            }
        }
    }

    fn erase(&mut self) {
        self.erase_customer_of_job();
        let event = self
            .books
            .events()
            .rev()
            .nth(self.dice.usize(..Fate::ALL.len()))
            .expect("just inserted")
            .clone();
        if self
            .run(&["erase", "--to", &event.recipient(), "--yes"])
            .code
            == 0
        {
            self.stopped(&event, Version::Original, "erased");
        }
    }
}
