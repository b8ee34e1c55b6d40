//! A Rust caller with its own `Vendor` can alternate `Dispatcher::turn` and `Worker::work` on one
//! thread.

use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::unbounded;
use onceward::adapter::{Fetched, NoReports, Prepared, ReportSource, Unfit, Vendor};
use onceward::config::Settings;
use onceward::dispatcher::{Dispatcher, Job, Rules, Workers};
use onceward::inbox::Inbox;
use onceward::lifecycle::Status;
use onceward::message::{Message, MessageId, Reply, Sending};
use onceward::outbox::opt_outs::OptOutList;
use onceward::outbox::waker::Wakers;
use onceward::policy::Policy;
use onceward::reports::LookedUp;
use onceward::worker::{Fetcher, Worker};

use crate::support::{World, wait};

const LOOKUP: &str =
    "lookup = { url = 'http://VENDOR/messages/{message_id}', accepted = { status = [200] } }";

/// A vendor that has accepted the message with this id, and has no reports.
struct Knows(String);

impl Vendor for Knows {
    fn prepare(&self, _: &Message) -> Result<Prepared, Unfit> {
        panic!("nothing may be sent")
    }

    fn send(&self, _: &Sending, _: &Message, _: &Prepared) -> Reply {
        panic!("nothing may be sent")
    }

    fn look_up(&self, id: &MessageId) -> Option<LookedUp> {
        (id.as_str() == self.0).then(|| LookedUp {
            status: Status::Sent,
            code: "200".into(),
            vendor_ref: None,
        })
    }

    fn report_source(&self) -> Option<&dyn ReportSource> {
        Some(self)
    }

    fn probe(&self) -> Result<String, String> {
        Ok("reachable".into())
    }
}

impl ReportSource for Knows {
    fn account(&self) -> String {
        self.0.clone()
    }

    fn fetch(&self) -> Result<Fetched, NoReports> {
        Ok(Fetched {
            reports: Vec::new(),
            receipts: Vec::new(),
            more: false,
        })
    }

    fn confirm(&self, _: &[String]) -> Result<(), NoReports> {
        Ok(())
    }
}

/// Runs a poll, and then turns and their jobs until a lookup is recorded. A hang fails the test.
fn poll_and_look_up(world: &World, vendor: Knows) {
    world.configure(LOOKUP);
    let settings = Settings::load(&world.path("onceward.toml")).expect("valid");
    let (inbox, outbox) = (world.database("inbox"), world.database("outbox"));
    let caller = std::thread::spawn(move || {
        let (policy, opt_outs) = (
            Arc::new(Policy::new(&settings)),
            Arc::new(OptOutList::new(&outbox)),
        );
        let (vendor, (sender, jobs)): (Arc<dyn Vendor>, _) = (Arc::new(vendor), unbounded());
        let rules = Rules {
            policy: policy.clone(),
            opt_outs: opt_outs.clone(),
            retry: settings.retry.clone(),
        };
        let workers = vec![Workers {
            vendor: vendor.clone(),
            jobs: Some(sender),
        }];
        let inbox = Inbox::open(&inbox).expect("opened");
        let (mut dispatcher, handle) =
            Dispatcher::start(inbox, &settings, rules, workers, true, Wakers::default())
                .expect("started");
        let reports = Arc::new(Fetcher::new("gateway"));
        let worker = Worker {
            destination: 0,
            vendor,
            jobs,
            dispatcher: handle,
            policy,
            opt_outs,
            reports,
        };
        worker.work(Job::FetchReports);
        let mut has_looked_up = false;
        while !has_looked_up {
            dispatcher.turn(None);
            for job in worker.jobs.try_iter() {
                has_looked_up |= matches!(job, Job::LookUp(..));
                worker.work(job);
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        dispatcher.turn(None);
    });
    wait("the caller returns", || caller.is_finished());
    caller.join().expect("no panic");
}

#[test]
fn a_lookup_settles_an_unknown_outcome() {
    let world = World::new();
    world.faults(&["reset"]);
    let (id, agent) = (world.insert("order"), world.start());
    world.ends(&id, "ERROR", 1);
    agent.stop();
    poll_and_look_up(&world, Knows(id.clone()));
    assert_eq!(world.status(&id), "SENT");
}

#[test]
fn a_lookup_finds_a_copy_that_a_restore_has_lost() {
    let world = World::with("rejected = { status = [400] }");
    let (id, backup) = (
        world.insert("order"),
        world.path("backup").display().to_string(),
    );
    world.exits(0, &["backup", &backup]);
    world.faults(&["first=1,status=400"]);
    let agent = world.start();
    wait("it is rejected", || world.status(&id) == "FAILED");
    world.exits(0, &["resend", "order"]);
    let copy: String = world
        .ask(
            "inbox",
            "SELECT message_id FROM inbox WHERE dedup_key = 'order#resend'",
        )
        .expect("a copy");
    world.ends(&copy, "SENT", 1);
    agent.stop();
    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    world.exits(0, &["adopt"]);

    let reports = || {
        world.ask(
            "inbox",
            &format!("SELECT count(*) FROM report WHERE message_id = '{copy}'"),
        )
    };
    assert_eq!(reports(), Some(0));
    poll_and_look_up(&world, Knows(copy.clone()));
    assert_eq!(reports(), Some(1));
    world.configure("");
    world.exits(1, &["release", "order", "--yes"]);
    assert_ne!(world.status(&id), "PENDING");
}
