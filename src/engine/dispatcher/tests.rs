//! A fixture for unit tests: a real dispatcher on the test's own thread, with simulated clocks.
//! Turns run only when the test asks for one, and jobs wait until the test takes them.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

use rusqlite::{Connection, Result};
use tempfile::TempDir;

use super::*;
use crate::adapters::{Prepared, Unfit};
use crate::base::clock::{Now, simulated};
use crate::model::message::{Finished, Outcome, Reply};
use crate::store::db;
use crate::store::inbox::tests::{NOW_MS, accepted, record};
use crate::store::inbox::{Turn, set_agent_id};

/// The destination `d`. Further lines of settings add to it.
pub(crate) const HTTP: &str =
    "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'http://127.0.0.1/d'\n";

thread_local! {
    /// Here the hook for `ToDispatcher::write` can reach it.
    static DISPATCHER: RefCell<Option<Dispatcher>> = const { RefCell::new(None) };
}

pub(crate) struct Rig {
    pub(crate) settings: Settings,
    pub(crate) handle: ToDispatcher,
    pub(crate) vendor: Arc<FakeVendor>,
    /// The job queue of all destinations.
    jobs: Receiver<Job>,
    folder: TempDir,
}

/// Accepts every message, without a network.
pub(crate) struct FakeVendor {
    deduplicates: bool,
    /// For each request, the deadline for its first byte.
    pub(crate) requests: Mutex<Vec<Option<Instant>>>,
}

impl Vendor for FakeVendor {
    fn prepare(&self, _: &Message) -> Result<Prepared, Unfit> {
        Ok(Prepared {
            body: Vec::new(),
            headers: Vec::new(),
            begin_before: None,
        })
    }

    fn send(&self, _: &Sending, _: &Message, prepared: &Prepared) -> Reply {
        self.requests
            .lock()
            .expect("intact")
            .push(prepared.begin_before);
        Reply::without_answer(accepted(None))
    }

    fn deduplicates(&self) -> bool {
        self.deduplicates
    }

    fn probe(&self) -> Result<String, String> {
        Ok("reachable".into())
    }
}

/// Creates `inbox.db` and `outbox.db` in a folder, and opens the first.
pub(super) fn create_files(folder: &Path) -> Inbox {
    let outbox = [db::schema("outbox"), db::schema("opt-outs")].concat();
    db::create(&folder.join("outbox.db"), &outbox).expect("created");
    let inbox = db::create(&folder.join("inbox.db"), db::schema("inbox")).expect("created");
    set_agent_id(&inbox, "agent").expect("named");
    drop(inbox);

    Inbox::open(&folder.join("inbox.db")).expect("opens")
}

fn run_turn() {
    with_dispatcher(|dispatcher| {
        dispatcher.turn(None);
        assert_eq!(dispatcher.handle.trouble(), None);
    });
}

pub(super) fn with_dispatcher<T>(work: impl FnOnce(&mut Dispatcher) -> T) -> T {
    DISPATCHER.with_borrow_mut(|dispatcher| work(dispatcher.as_mut().expect("a rig exists")))
}

impl Rig {
    /// Starts a dispatcher with these settings at [`NOW_MS`], and runs its first turn.
    pub(crate) fn new(text: &str) -> Self {
        let rig = Self::before_its_first_turn(text);
        rig.turn();
        rig
    }

    pub(crate) fn before_its_first_turn(text: &str) -> Self {
        simulated::set(Instant::now(), Now::sure(NOW_MS));
        simulated::on_wait(run_turn);

        let folder = tempfile::tempdir().expect("a folder");
        let inbox = create_files(folder.path());
        let mut settings: Settings = text.parse().expect("valid settings");
        settings.agent.state_dir = folder.path().to_owned();

        let rules = Rules {
            policy: Arc::new(Policy::new(&settings)),
            opt_outs: Arc::new(OptOutList::new(&folder.path().join("outbox.db"))),
        };
        let vendor = Arc::new(FakeVendor {
            deduplicates: text.contains("idempotency_header"),
            requests: Mutex::default(),
        });
        let (sender, jobs) = unbounded();
        let workers = Vec::from_iter(settings.destinations.iter().map(|_| Workers {
            vendor: vendor.clone(),
            jobs: Some(sender.clone()),
        }));

        let (dispatcher, handle) =
            Dispatcher::start(inbox, &settings, rules, workers, true, Wakers::default())
                .expect("starts");
        DISPATCHER.set(Some(dispatcher));

        Self {
            settings,
            handle,
            vendor,
            jobs,
            folder,
        }
    }

    pub(crate) fn turn(&self) {
        run_turn();
    }

    /// Advances both clocks.
    pub(crate) fn skip(&self, time: Duration) {
        let now = Now::sure(clock::wall_ms() + clock::ms(time));
        simulated::set(clock::mono() + time, now);
    }

    /// Reads or changes the inbox between two turns. Nothing is claimed.
    pub(crate) fn store<T>(&self, work: impl FnOnce(&Turn<'_>) -> Result<T>) -> T {
        with_dispatcher(|dispatcher| {
            let turn = dispatcher
                .inbox
                .begin(clock::wall_ms(), "")
                .expect("begins");
            let result = work(&turn).expect("stored");
            turn.commit().expect("committed");
            result
        })
    }

    /// A message's destination and status, such as `d PENDING`.
    pub(crate) fn state(&self, id: i64) -> String {
        let record = self.store(|turn| record(turn, id));
        format!("{} {}", record.message.destination, record.status)
    }

    /// Runs a turn, and takes all jobs that wait for a worker.
    pub(crate) fn jobs(&self) -> Vec<Job> {
        run_turn();
        self.jobs.try_iter().collect()
    }

    /// Runs a turn, and takes the only message that has been claimed.
    pub(crate) fn claim(&self) -> Job {
        let mut jobs = self.jobs();
        jobs.retain(|job| matches!(job, Job::Send(..)));

        assert_eq!(jobs.len(), 1, "the number of claims");
        jobs.remove(0)
    }

    /// Ends a request, and runs the turn that records it.
    pub(crate) fn finish(&self, job: Job, outcome: Outcome) {
        self.reply(job, Reply::without_answer(outcome));
    }

    pub(crate) fn reply(&self, job: Job, reply: Reply) {
        let Job::Send(sending, ..) = job else {
            panic!("the job is no message");
        };

        sending.finish(Finished {
            started_at_ms: clock::wall_ms(),
            reply,
        });
        run_turn();
    }

    pub(crate) fn outbox_path(&self) -> PathBuf {
        self.folder.path().join("outbox.db")
    }

    /// Adds an opt-out for the recipient of the tests' messages to `suppress`, but not yet to the
    /// index. An empty text matches everything.
    pub(crate) fn opt_out(&self, destination: &str, channel: &str) {
        let sql =
            "INSERT INTO suppress (recipient, destination, channel) VALUES ('01000000001', ?1, ?2)";
        let outbox = Connection::open(self.outbox_path()).expect("opens");
        outbox
            .execute(sql, [destination, channel])
            .expect("inserted");
    }
}

impl Drop for Rig {
    fn drop(&mut self) {
        DISPATCHER.take();
    }
}
