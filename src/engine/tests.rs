//! An agent for unit tests, on real files. It has one thread, a simulated clock and no workers: a
//! caller that waits for the dispatcher runs its turn, and jobs stay in their queue.

use std::cell::RefCell;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::{Receiver, unbounded};
use rusqlite::Connection;
use tempfile::TempDir;

use super::dispatcher::{Dispatcher, Job, Rules, ToDispatcher, Workers};
use super::relay::{Intake, Relay, RelayContext};
use crate::adapters::{Prepared, Unfit, Vendor};
use crate::base::clock::{self, Now, simulated};
use crate::config::Settings;
use crate::model::message::{Message, Reply, Sending};
use crate::operations::maintenance::init::{Owner, init_for};
use crate::policy::Policy;
use crate::store::db;
use crate::store::inbox::{self, Inbox, OWN, Turn, Witness};
use crate::store::outbox::follow::{Existing, Mirror, Review, files};
use crate::store::outbox::opt_outs::OptOutList;
use crate::store::outbox::sqlite::{self, SqliteOutbox};
use crate::store::outbox::waker::{Waker, Wakers};
use crate::store::outbox::{Outbox, Source};
use crate::store::tests::{run, states};

thread_local! {
    static DISPATCHER: RefCell<Option<Dispatcher>> = const { RefCell::new(None) };
}

/// Advances both clocks of this thread.
pub(crate) fn pass(span: Duration) {
    let now = Now::sure(clock::wall_ms() + clock::ms(span));
    simulated::set(clock::mono() + span, now);
}

pub(crate) fn turn() {
    pass(Duration::from_millis(1));
    DISPATCHER.with_borrow_mut(|dispatcher| dispatcher.as_mut().map(|one| one.turn(None)));
}

/// A state directory as `init` leaves it. All messages go to the destination `d`.
pub(crate) struct Server {
    pub(crate) settings: Arc<Settings>,
    folder: TempDir,
}

impl Server {
    pub(crate) fn new() -> Self {
        Self::with("")
    }

    pub(crate) fn with(more_settings: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let state_dir = folder.path().join("state");
        let settings = format!(
            "[agent]\nstate_dir = {state_dir:?}\n{more_settings}
             [[destination]]\nname = 'd'\ntype = 'http'\nurl = 'http://127.0.0.1:9/'\nthreads = 4
             [[route]]\nkind = '*'\ndestination = 'd'"
        );
        init_for(Owner::Caller, &state_dir, &[]).unwrap();
        Self {
            settings: Arc::new(settings.parse().unwrap()),
            folder,
        }
    }

    /// A path beside the state directory.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn state_dir(&self) -> PathBuf {
        self.settings.agent.state_dir.clone()
    }

    pub(crate) fn own_source(&self) -> Source {
        Source {
            name: OWN.into(),
            path: sqlite::own_path(&self.state_dir()),
        }
    }

    pub(crate) fn inbox(&self) -> Connection {
        Connection::open(inbox::path(&self.state_dir())).unwrap()
    }

    pub(crate) fn outbox(&self) -> Connection {
        Connection::open(self.own_source().path).unwrap()
    }

    pub(crate) fn agent_id(&self) -> String {
        inbox::agent_id(&self.inbox()).unwrap()
    }

    /// See [`states`].
    pub(crate) fn states(&self) -> String {
        states(&self.inbox())
    }

    /// Adds the source `shop`, an outbox in an application's file that belongs to `owner`.
    pub(crate) fn add_application(&self, owner: &str) -> (Source, Connection) {
        let path = self.path("shop.db");
        let application = db::create(&path, db::schema("outbox")).unwrap();
        sqlite::bind(&application, "shop", owner).unwrap();
        let add = "INSERT INTO source (name, path, added_at_ms) VALUES ('shop', ?1, 0)";
        self.inbox().execute(add, [path.to_str()]).unwrap();
        (
            Source {
                name: "shop".into(),
                path,
            },
            application,
        )
    }

    /// Adds the followed source `shop`. Returns its mirror, and the application's connection.
    pub(crate) fn follow_application(&self) -> (Source, Connection) {
        let path = self.path("shop.db");
        let application = Connection::open(&path).unwrap();
        run(&application, include_str!("../../schema.follow.sql"));

        let mirror = files::of(&self.state_dir(), "shop");
        let review = Review::of_existing(Existing::Send, 0);
        Mirror::create(&mirror, &self.agent_id(), review, |_| Ok(())).unwrap();
        let add =
            "INSERT INTO source (name, path, added_at_ms, follows) VALUES ('shop', ?1, ?2, ?3)";
        let values = (files::stored_path("shop"), clock::wall_ms(), path.to_str());
        self.inbox().execute(add, values).unwrap();
        (mirror, application)
    }

    /// Starts an agent that claims no message, as a command does.
    pub(crate) fn start(&self) -> Agent<'_> {
        self.start_agent(false)
    }

    pub(crate) fn start_sending(&self) -> Agent<'_> {
        self.start_agent(true)
    }

    fn start_agent(&self, sends: bool) -> Agent<'_> {
        pass(Duration::ZERO);
        simulated::on_wait(turn);

        let mut inbox = Inbox::open(&inbox::path(&self.state_dir())).unwrap();
        let witness = Witness::open(&self.state_dir()).unwrap();
        inbox.compare_with(witness).unwrap();
        let rules = Rules {
            policy: Arc::new(Policy::new(&self.settings)),
            opt_outs: Arc::new(OptOutList::new(&self.own_source().path)),
        };
        let policy = rules.policy.clone();
        let (sender, queue) = unbounded();
        let workers = vec![Workers {
            vendor: Arc::new(TestVendor),
            jobs: Some(sender),
        }];
        let wakers = Wakers::default();
        let (dispatcher, handle) =
            Dispatcher::start(inbox, &self.settings, rules, workers, sends, wakers.clone())
                .unwrap();
        DISPATCHER.set(Some(dispatcher));
        turn();

        Agent {
            server: self,
            dispatcher: handle,
            policy,
            wakers,
            queue,
        }
    }
}

/// A running dispatcher. Dropping it is a crash.
pub(crate) struct Agent<'a> {
    server: &'a Server,
    pub(crate) dispatcher: ToDispatcher,
    policy: Arc<Policy>,
    wakers: Wakers,
    queue: Receiver<Job>,
}

impl Agent<'_> {
    pub(crate) fn context(&self) -> RelayContext {
        RelayContext {
            intake: Intake {
                vendors: vec![("d".into(), Arc::new(TestVendor))],
                policy: self.policy.clone(),
            },
            dispatcher: self.dispatcher.clone(),
            state_dir: self.server.state_dir(),
            poll: Duration::from_secs(5),
            enough: vec![("d".into(), 16)],
        }
    }

    /// The relay of an outbox file or a mirror.
    pub(crate) fn relay(&self, source: &Source) -> Relay {
        let waker = Waker::new().unwrap();
        let outbox = SqliteOutbox::new(source.clone(), &self.server.agent_id(), waker);
        self.relay_of(source, Box::new(outbox))
    }

    pub(crate) fn relay_of(&self, source: &Source, outbox: Box<dyn Outbox>) -> Relay {
        let reader = Inbox::open_reader(&inbox::path(&self.server.state_dir())).unwrap();
        let waker = self.wakers.add().unwrap();
        Relay::new(
            source.clone(),
            outbox,
            waker,
            reader,
            Arc::new(self.context()),
        )
    }

    /// Runs `work` in a turn.
    pub(crate) fn write<T>(&self, work: impl Fn(&Turn<'_>) -> T + Send + 'static) {
        let written = self.dispatcher.write(move |turn| {
            work(turn);
            Ok(())
        });
        written.unwrap();
    }

    /// Runs a turn, and returns how many jobs the workers have been given so far.
    pub(crate) fn jobs(&self) -> usize {
        turn();
        self.queue.len()
    }
}

impl Drop for Agent<'_> {
    fn drop(&mut self) {
        DISPATCHER.take();
    }
}

/// Prepares every message, unless its kind is UNFIT or CRASH.
struct TestVendor;

impl Vendor for TestVendor {
    fn prepare(&self, message: &Message) -> Result<Prepared, Unfit> {
        match message.kind.as_str() {
            "UNFIT" => Err(Unfit::new("INVALID: the adapter cannot send it")),
            "CRASH" => panic!("an adapter's bug"),
            _ => Ok(Prepared {
                body: Vec::new(),
                headers: Vec::new(),
                begin_before: None,
            }),
        }
    }

    fn send(&self, _: &Sending, _: &Message, _: &Prepared) -> Reply {
        unreachable!("there are no workers")
    }

    fn probe(&self) -> Result<String, String> {
        unreachable!("there are no workers")
    }
}
