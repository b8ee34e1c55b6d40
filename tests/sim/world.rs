//! One world: programs, the agent, the vendor, people, the clock and the disk, moved on step by
//! step.

pub mod followed;
pub mod readers;
pub mod requests;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, unbounded};
use onceward::internal::clock::{self, Now, simulated};
use onceward::internal::config::Settings;
use onceward::internal::db::{self, Use};
use onceward::internal::engine::Policy;
use onceward::internal::engine::{Dispatcher, Job, Rules, Workers};
use onceward::internal::engine::{Fetcher, Worker};
use onceward::internal::engine::{Intake, Relay, RelayContext};
use onceward::internal::inbox::{self, Inbox};
use onceward::internal::model::MessageId;
use onceward::internal::model::Status;
use onceward::internal::operations::Operator;
use onceward::internal::outbox::OptOutList;
use onceward::internal::outbox::Wakers;
use onceward::internal::outbox::{self, SqliteOutbox};
use onceward::internal::outbox::{OWN, Source};
use rusqlite::Connection;
use simvfs::{End, Fault};

use crate::vendor::Simulated;

/// Steps of a world before its faults cease.
const STEPS: u64 = 80;
/// It has to come to rest within so many.
const REST: u32 = 4_000;
const AGENT: &str = "simulated";
pub const EARLIER_BOOT: &str = "00000000-0000-0000-0000-000000000000";

/// What was tried.
#[derive(Default, Debug)]
pub struct Figures {
    pub events: u64,
    pub requests: u64,
    pub sent: u64,
    pub errors: u64,
    pub kills: u64,
    pub power_cuts: u64,
    pub disk_faults: u64,
    pub failed_starts: u64,
    pub kills_with_readers: u64,
    pub power_cuts_with_readers: u64,
    pub followed_events: u64,
    pub shared_commits: u64,
}

impl Figures {
    pub fn add(&mut self, other: &Self) {
        self.events += other.events;
        self.followed_events += other.followed_events;
        self.shared_commits += other.shared_commits;
        self.requests += other.requests;
        self.sent += other.sent;
        self.errors += other.errors;
        self.kills += other.kills;
        self.power_cuts += other.power_cuts;
        self.disk_faults += other.disk_faults;
        self.failed_starts += other.failed_starts;
        self.kills_with_readers += other.kills_with_readers;
        self.power_cuts_with_readers += other.power_cuts_with_readers;
    }
    /// A simulation that tries nothing proves nothing.
    pub fn have_tried_everything(&self) {
        let all = [
            self.events,
            self.followed_events,
            self.shared_commits,
            self.requests,
            self.sent,
            self.errors,
            self.kills,
            self.power_cuts,
            self.disk_faults,
            self.kills_with_readers,
            self.power_cuts_with_readers,
        ];
        assert!(
            all.into_iter().all(|count| count > 0),
            "something was never tried: {self:?}"
        );
    }
}

struct Dice(u64);

impl Dice {
    fn next(&mut self) -> u64 {
        // SplitMix64
        self.0 = self.0.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        mixed ^ (mixed >> 31)
    }
    fn below(&mut self, end: u64) -> u64 {
        self.next() % end
    }
}

/// How the failure message begins when the vendor has received a message more than once.
pub const DUPLICATE: &str = "duplicate send";

/// The files as `init` leaves them. The simulated disk has their content; the real ones are there
/// to be looked at.
struct Stage {
    settings: Arc<Settings>,
    outbox: PathBuf,
    inbox: PathBuf,
    /// A followed file, and its source.
    application: PathBuf,
    mirror: Source,
    images: [(String, Vec<u8>); 4],
    _folder: tempfile::TempDir,
}

fn stage() -> &'static Stage {
    static STAGE: OnceLock<Stage> = OnceLock::new();
    STAGE.get_or_init(|| {
        simvfs::install();
        simvfs::on_sleep(|us| pass(Duration::from_micros(us.unsigned_abs())));
        // A failed sync of the outbox whose data the system forgets can lose an insert: no database
        // can prevent that.
        simvfs::forgets_only_in("inbox.db");
        std::panic::set_hook(Box::new(|info| {
            if !info.to_string().contains("an adapter's bug") {
                eprintln!("SIM_SEED={}: {info}", SEED.get());
            }
        }));
        let folder = tempfile::tempdir().expect("a folder");
        let config = folder.path().join("onceward.toml");
        let text = format!(
            "[agent]\nstate_dir = {:?}\n[[destination]]\nname = \"gateway\"\ntype = \"http\"\nurl = \"http://127.0.0.1:9/\"\nthreads = 3\n[[route]]\nkind = \"*\"\ndestination = \"gateway\"\n",
            folder.path()
        );
        std::fs::write(&config, text).expect("written");
        let settings = Arc::new(Settings::load(&config).expect("sound"));
        let (outbox, inbox) = (outbox::own_path(folder.path()), inbox::path(folder.path()));
        let application = folder.path().join("shop.db");
        let mirror = Source { name: "shop".into(), path: folder.path().join("mirrors/shop.mirror.db") };
        for path in [&outbox, &inbox, &application, &mirror.path] {
            std::fs::create_dir_all(path.parent().expect("a folder")).expect("made");
            std::fs::write(path, "its content is in the simulated disk").expect("written");
        }
        simvfs::reset(&[], 1);
        simvfs::set_time(clock::built_ms());
        let made = db::create(&outbox, &[db::schema("outbox"), db::schema("opt-outs")].concat()).expect("an outbox");
        // The page size that `init` gives it.
        made.execute_batch("PRAGMA journal_mode = DELETE; PRAGMA page_size = 1024; VACUUM; PRAGMA journal_mode = WAL").expect("converted");
        outbox::bind(&made, OWN, AGENT).expect("bound");
        drop(made);
        let made = db::create(&inbox, db::schema("inbox")).expect("an inbox");
        inbox::set_agent_id(&made, AGENT).expect("set");
        let add = "INSERT INTO source (name, path, added_at_ms, follows) VALUES ('shop', 'mirrors/shop.mirror.db', 0, ?1)";
        made.execute(add, [application.to_str()]).expect("added");
        drop(made);
        Connection::open(&application).and_then(|made| made.execute_batch(include_str!("../../schema.follow.sql"))).expect("a log");
        let made = db::create(&mirror.path, &[db::schema("outbox"), include_str!("../../src/store/outbox/follow/mirror.sql")].concat()).expect("a mirror");
        outbox::bind(&made, &mirror.name, AGENT).expect("bound");
        made.execute("INSERT INTO outbox_meta VALUES ('log', ?1)", [followed::CURSOR]).expect("stored");
        drop(made);
        let image = |path: &PathBuf| (path.display().to_string(), simvfs::content(&path.to_string_lossy()).expect("made"));
        let images = [&outbox, &inbox, &application, &mirror.path].map(image);
        Stage { settings, images, outbox, inbox, application, mirror, _folder: folder }
    })
}

thread_local! {
    static SEED: Cell<u64> = const { Cell::new(0) };
    /// Apart from the world: a relay that waits for the dispatcher lets it turn.
    static DISPATCHER: RefCell<Option<Dispatcher>> = const { RefCell::new(None) };
    static TIME: RefCell<(Instant, i64)> = RefCell::new((Instant::now(), 0));
}

/// Lets time pass, by both clocks.
fn pass(span: Duration) {
    TIME.with_borrow_mut(|(mono, wall_ms)| {
        *mono += span;
        *wall_ms += clock::ms(span).max(1);
        simulated::set(*mono, Now::sure(*wall_ms));
        simvfs::set_time(*wall_ms);
    });
}

/// Replaces the record of the boot in which `inbox.db` was last written. The simulation cannot
/// change the kernel's id instead.
fn set_recorded_boot(id: &str) {
    std::fs::write(stage().inbox.with_file_name("boot-id"), id).expect("written");
}

fn turn() {
    pass(Duration::from_millis(1));
    DISPATCHER.with_borrow_mut(|dispatcher| {
        if simvfs::is_dead() {
            *dispatcher = None; // whoever waits for it hears that nobody is there
        }
        dispatcher.as_mut().map(|dispatcher| dispatcher.turn(None))
    });
}

struct Agent {
    operator: Operator,
    relay: Relay,
    worker: Worker,
    jobs: Receiver<Job>,
}

struct World {
    dice: Dice,
    vendor: Simulated,
    agent: Option<Agent>,
    /// The one source that the agent serves.
    source: Source,
    /// Events whose insert was acknowledged to the program.
    events: BTreeSet<String>,
    /// Read transactions of another process.
    readers: Vec<Connection>,
    /// Disk faults that struck before the running agent started.
    faults_before_start: u64,
    /// Disables the protection against failed syncs in this file, to show that the simulation
    /// notices.
    disabled_rewrite: Option<&'static str>,
    rounds_to_rest: u32,
    figures: Figures,
    story: bool,
}

/// Runs one world to its end, and checks both promises. Worlds with odd seeds have readers.
pub fn run(seed: u64, story: bool) -> Figures {
    if seed % 2 == 1 {
        readers::run(seed, story, None)
    } else {
        World::new(seed, story).run()
    }
}

/// The same on a disk that never really syncs the inbox.
pub fn run_on_a_lying_disk(seed: u64) -> Figures {
    // An agent whose file is damaged never comes to rest, and waiting for it finds no duplicate.
    let world = World {
        rounds_to_rest: 100,
        ..World::new(seed, false)
    };
    simvfs::forget_syncs_of(&stage().inbox.to_string_lossy());
    simvfs::forget_syncs_of(&db::beside(&stage().inbox, "-wal").to_string_lossy());
    world.run()
}

impl World {
    fn new(seed: u64, story: bool) -> Self {
        let stage = stage();
        SEED.set(seed);
        set_recorded_boot(EARLIER_BOOT);
        DISPATCHER.take();
        simvfs::reset(
            &stage
                .images
                .each_ref()
                .map(|(name, image)| (&name[..], &image[..])),
            seed,
        );
        TIME.set((Instant::now(), clock::built_ms() + 86_400_000));
        pass(Duration::from_millis(1));
        simulated::on_wait(turn);
        Self {
            dice: Dice(seed),
            vendor: Simulated::default(),
            agent: None,
            source: Source {
                name: OWN.into(),
                path: stage.outbox.clone(),
            },
            events: BTreeSet::new(),
            readers: Vec::new(),
            faults_before_start: 0,
            rounds_to_rest: REST,
            disabled_rewrite: None,
            figures: Figures::default(),
            story,
        }
    }

    fn say(&self, what: impl FnOnce() -> String) {
        if self.story {
            println!("{}", what());
        }
    }

    fn run(mut self) -> Figures {
        for _ in 0..STEPS {
            self.step();
            if simvfs::is_dead() {
                self.say(|| "the process is dead".into());
                self.end_process(End::Kill);
            }
        }
        self.finish()
    }

    fn finish(mut self) -> Figures {
        self.say(|| "-- faults cease".into());
        simvfs::heal();
        self.vendor.script().down = false;
        self.come_to_rest();
        self.check();
        self.figures.disk_faults = simvfs::figures().1;
        self.readers.clear();
        self.end_process(End::Kill);
        self.figures
    }

    fn step(&mut self) {
        match self.dice.below(100) {
            0..15 => self.insert(),
            15..40 => self.relay(),
            40..55 => turn(),
            55..80 => self.work(),
            80..84 => self.person(),
            84..87 => {
                let down = self.dice.below(2) == 0;
                self.say(|| format!("vendor down: {down}"));
                self.vendor.script().down = down;
            }
            87..92 => {
                let long = [1, 50, 1_000, 60_000, 700_000][self.dice.below(5) as usize];
                self.say(|| format!("{long} ms pass"));
                pass(Duration::from_millis(long));
            }
            92..97 => {
                let faults = [
                    Fault::Die,
                    Fault::Fails,
                    Fault::Torn,
                    Fault::Lies,
                    Fault::Full,
                    Fault::Forgets,
                ];
                let (calls, fault) = (self.dice.below(12), faults[self.dice.below(6) as usize]);
                self.say(|| format!("the disk will fail: {fault:?} after {calls} calls"));
                simvfs::arm(calls, fault);
            }
            97 => self.end_process(End::Kill),
            98 => self.end_process(End::Power),
            _ => self.clean_outbox(),
        }
    }

    /// A program inserts an event, perhaps one that it has inserted before.
    fn insert(&mut self) {
        let (key, id) = (format!("EVENT:{}", self.dice.below(12)), self.dice.next());
        let insert = || -> rusqlite::Result<()> {
            let outbox = db::open(&stage().outbox, Use::Own)
                .map_err(|error| db::other(error.to_string()))?;
            outbox.execute(
                "INSERT INTO outbox (dedup_key, kind, recipient, payload, message_id, ordering_key) VALUES (?1, 'K', '010', '{}', ?2, ?3)
                 ON CONFLICT (dedup_key) DO NOTHING",
                (&key, format!("ow-{id:016x}"), (id % 3 == 0).then_some("line")),
            )?;
            Ok(())
        };
        let done = insert();
        self.say(|| format!("insert {key}: {done:?}"));
        if done.is_ok() && !simvfs::is_dead() {
            self.events.insert(key);
            self.figures.events += 1;
        }
    }

    /// The program deletes what is finished, so that only the agent remembers it.
    fn clean_outbox(&mut self) {
        if let Ok(outbox) = db::open(&stage().outbox, Use::Own) {
            let gone = outbox.execute(
                "DELETE FROM outbox WHERE status IN ('SENT', 'FAILED', 'ERROR')",
                [],
            );
            self.say(|| format!("the program deletes finished rows: {gone:?}"));
        }
    }

    fn relay(&mut self) {
        if let Some(agent) = self.agent() {
            let done = agent.relay.round(false);
            self.say(|| format!("relay: {done:?}"));
        }
    }

    fn work(&mut self) {
        let answers = self.dice.next();
        self.vendor.script().next = answers;
        let Some(agent) = self.agent() else { return };
        let Ok(job) = agent.jobs.try_recv() else {
            return;
        };
        let what = match &job {
            Job::Send(sending, ..) => format!("request for {}", sending.message_id()),
            _ => "another job".into(),
        };
        agent.worker.work(job);
        self.figures.requests += 1;
        self.say(|| what);
    }

    /// A person holds, releases or cancels a message.
    fn person(&mut self) {
        let verb = ["HELD", "PENDING", "CANCELLED"][self.dice.below(3) as usize];
        let key = format!("EVENT:{}", self.dice.below(12));
        let Some(agent) = self.agent() else { return };
        let of_turn = key.clone();
        let done = agent.worker.dispatcher.write(move |turn| {
            let to = Status::parse(verb).expect("known");
            let found = turn.query_row(
                "SELECT id, status FROM inbox WHERE dedup_key = ?1",
                [&of_turn],
                |row| Ok((row.get::<_, i64>(0)?, row.get::<_, Status>(1)?)),
            );
            match found {
                Ok((id, from))
                    if matches!(from, Status::Pending | Status::Held | Status::Parked)
                        && from != to =>
                {
                    turn.move_on(id, from, to, Some("PERSON"))
                }
                _ => Ok(false),
            }
        });
        self.say(|| format!("a person wants {key} to be {verb}: {done:?}"));
    }

    fn agent(&mut self) -> Option<&mut Agent> {
        if self.agent.is_none() {
            self.faults_before_start = simvfs::figures().1;
            self.agent = self
                .start()
                .inspect_err(|why| self.say(|| format!("no start: {why}")))
                .ok();
            if self.agent.is_none() {
                self.figures.failed_starts += 1;
                pass(Duration::from_secs(1));
            }
        }
        self.agent.as_mut()
    }

    fn start(&self) -> Result<Agent, String> {
        let Stage {
            settings,
            outbox,
            inbox,
            ..
        } = stage();
        simvfs::drop_rewrites(self.disabled_rewrite);
        let opened = Inbox::open(inbox);
        simvfs::drop_rewrites(None);
        let opened = opened.map_err(|error| error.to_string())?;
        let policy = Arc::new(Policy::new(settings));
        let opt_outs = Arc::new(OptOutList::new(outbox));
        let vendor: Arc<dyn onceward::internal::adapters::Vendor> = Arc::new(self.vendor.clone());
        let (sender, jobs) = unbounded();
        let workers = vec![Workers {
            vendor: vendor.clone(),
            jobs: Some(sender),
        }];
        let rules = Rules {
            policy: policy.clone(),
            opt_outs,
        };
        let wakers = Wakers::default();
        let waker = wakers.add().map_err(|error| error.to_string())?;
        let (dispatcher, handle) =
            Dispatcher::start(opened, settings, rules, workers, true, wakers)
                .map_err(|error| error.to_string())?;
        DISPATCHER.set(Some(dispatcher));
        let shared = RelayContext {
            intake: Intake {
                vendors: vec![("gateway".into(), vendor.clone())],
                policy: policy.clone(),
            },
            dispatcher: handle.clone(),
            state_dir: settings.agent.state_dir.clone(),
            poll: Duration::from_secs(5),
            enough: Vec::new(),
        };
        let source = self.source.clone();
        let own = SqliteOutbox::new(source.clone(), AGENT, waker.clone());
        let reader = Inbox::open_reader(inbox).map_err(|error| error.to_string())?;
        let relay = Relay::new(source, Box::new(own), waker, reader, Arc::new(shared));
        let reports = Arc::new(Fetcher::new("gateway"));
        let worker = Worker {
            destination: 0,
            vendor,
            jobs: jobs.clone(),
            dispatcher: handle,
            policy,
            reports,
        };
        Ok(Agent {
            operator: Operator::new(settings.clone(), Some(worker.dispatcher.clone())),
            relay,
            worker,
            jobs,
        })
    }

    /// The process ends, whatever it was doing.
    fn end_process(&mut self, end: End) {
        self.say(|| format!("end of the process: {end:?}"));
        simvfs::kill();
        DISPATCHER.take();
        self.agent = None;
        let has_readers = u64::from(!self.readers.is_empty());
        match end {
            End::Kill => {
                self.figures.kills += 1;
                self.figures.kills_with_readers += has_readers;
            }
            End::Power => {
                self.readers.clear();
                set_recorded_boot(EARLIER_BOOT);
                self.figures.power_cuts += 1;
                self.figures.power_cuts_with_readers += has_readers;
            }
        }
        simvfs::revive(end, self.dice.next());
    }

    /// Everybody does his work until nothing moves any more.
    fn come_to_rest(&mut self) {
        for _ in 0..self.rounds_to_rest {
            self.relay();
            turn();
            self.vendor.script().next = u64::MAX; // accepts
            self.work();
            pass(Duration::from_secs(5));
            if self.is_at_rest() {
                return;
            }
        }
        let outbox = db::open(&self.source.path, Use::Reading).expect("opens");
        let told: i64 = outbox
            .query_row(
                "SELECT value FROM outbox_meta WHERE key = 'told'",
                [],
                |row| row.get(0),
            )
            .expect("reads");
        panic!(
            "it does not come to rest (told {told}): {:?}",
            self.statuses()
        );
    }

    fn is_at_rest(&mut self) -> bool {
        let moving = |connection: &Connection, sql: &str| {
            connection
                .query_row(sql, [], |row| row.get::<_, i64>(0))
                .expect("reads")
        };
        let inbox = Inbox::open_reader(&stage().inbox).expect("opens");
        let outbox = db::open(&self.source.path, Use::Reading).expect("opens");
        let told: i64 = moving(&outbox, "SELECT value FROM outbox_meta WHERE key = 'told'");
        moving(
            &inbox,
            "SELECT count(*) FROM inbox WHERE status = 'SENDING' OR (status = 'PENDING' AND behind = 0)",
        ) == 0
            && moving(
                &outbox,
                "SELECT count(*) FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING'",
            ) == 0
            && inbox::changes_after(&inbox, &self.source.name, told, 1)
                .expect("reads")
                .is_empty()
    }

    fn statuses(&self) -> Vec<(String, MessageId, Status, String)> {
        let inbox = Inbox::open_reader(&stage().inbox).expect("opens");
        let mut all = inbox
            .prepare("SELECT dedup_key, message_id, status, coalesce(reason, '') FROM inbox")
            .expect("reads");
        let rows = all.query_map([], |row| {
            Ok((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?))
        });
        rows.expect("reads")
            .collect::<rusqlite::Result<_>>()
            .expect("reads")
    }

    /// Both promises.
    fn check(&mut self) {
        let statuses = self.statuses();
        for key in &self.events {
            assert!(
                statuses.iter().any(|(known, ..)| known == key),
                "{key} is lost"
            );
        }
        let mut arrived_for_known = 0;
        for (key, id, status, reason) in &statuses {
            let truth = self.vendor.truth(id);
            arrived_for_known += truth.arrived;
            assert!(
                truth.arrived <= 1,
                "{DUPLICATE}: {key} was sent {} times ({status} {reason})",
                truth.arrived
            );
            match status {
                Status::Sent => assert!(
                    truth.delivered,
                    "{key} is SENT, and the vendor does not have it"
                ),
                Status::Failed => {
                    assert!(
                        truth.arrived == 1 && !truth.delivered,
                        "{key} is FAILED: {truth:?}"
                    )
                }
                Status::Error => {}
                _ => assert_eq!(
                    truth.arrived, 0,
                    "{key} is {status} ({reason}), and was sent"
                ),
            }
            self.figures.sent += u64::from(*status == Status::Sent);
            self.figures.errors += u64::from(*status == Status::Error);
        }
        let arrived: u32 = self
            .vendor
            .script()
            .known
            .values()
            .map(|truth| truth.arrived)
            .sum();
        assert_eq!(arrived, arrived_for_known, "a request without a record");
        let outbox = db::open(&self.source.path, Use::Reading).expect("opens");
        let mut rows = outbox
            .prepare("SELECT dedup_key, status FROM outbox")
            .expect("reads");
        let rows = rows
            .query_map([], |row| {
                Ok((row.get::<_, String>(0)?, row.get::<_, String>(1)?))
            })
            .expect("reads");
        for row in rows {
            let (key, told) = row.expect("reads");
            let (.., status, _) = statuses
                .iter()
                .find(|(known, ..)| *known == key)
                .expect("checked above");
            assert_eq!(
                told,
                status.in_outbox(),
                "{key}: its outbox says another status"
            );
        }
    }
}
