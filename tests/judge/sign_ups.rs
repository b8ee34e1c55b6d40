//! Members tick, untick and clear their box, and the shop queues a coupon for everybody in the same
//! commit. The job reads the flags only later, and the agent is killed in between.
//!
//! **Nobody gets a coupon whose flag was no or empty at the last run, and whoever had agreed before her
//! coupon was queued gets it.** The first half also holds when a second agent joins while the first is down.

use fastrand::Rng;

use crate::members::{coupon, number, run, set_flags, write_job};
use crate::postgres::Server;
use crate::support::{Agent, World, load, wait};

const MEMBERS: usize = 6;
const FLAGS: [&str; 3] = ["Y", "N", ""];

struct Shop<'a> {
    world: World,
    agent: Option<Agent>,
    server: Option<&'a Server>,
    flags: [&'static str; MEMBERS],
    /// The flags at the last run.
    read: [&'static str; MEMBERS],
}

fn world_with(server: Option<&Server>) -> World {
    let world = World::with(&server.map_or(String::new(), |server| Server::settings(server.port)));
    world.move_to_zone_at_noon();
    world
}

impl<'a> Shop<'a> {
    fn open(server: Option<&'a Server>) -> Self {
        let world = world_with(server);
        write_job(&world, "withdrawals", "ADVERTISING");
        let flags = std::array::from_fn(|member| FLAGS[member % 3]);
        let mut shop = Self {
            agent: Some(world.start()),
            world,
            server,
            flags,
            read: flags,
        };
        shop.run_job();
        shop
    }

    fn run_job(&mut self) {
        set_flags(&self.world, (0..).zip(self.flags));
        run(&self.world, &["withdrawals"]);
        self.read = self.flags;
    }

    fn advertise(&self, round: &str) {
        for member in 0..MEMBERS as u32 {
            let key = format!("{round}:{member}");
            match self.server {
                None => drop(coupon(&self.world, &key, member)),
                Some(server) => drop(server.sql(&format!(
                    "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, class)
                     VALUES ('{key}', 'K', '{}', '{{\"text\": \"{key}\"}}', 'ADVERTISING')",
                    number(member)
                ))),
            }
        }
    }

    fn campaigns(&mut self) {
        let mut dice = Rng::with_seed(load::seed("JUDGE_SEED", 5));
        for round in 0..load::size(6, 40) {
            let round = round.to_string();
            for _ in 0..3 {
                self.flags[dice.usize(..MEMBERS)] = FLAGS[dice.usize(..3)];
            }
            self.advertise(&round);
            let before = settled(&self.world, &round);
            for (status, flag) in before.iter().zip(self.read) {
                assert_eq!(status == "SENT", flag == "Y", "{before:?} {:?}", self.read);
            }

            if dice.bool() {
                self.agent.take().unwrap().kill();
                self.agent = Some(self.world.start());
            }
            self.run_job();

            let goes = |member: usize| before[member] == "SENT" || self.flags[member] == "Y";
            let expected = Vec::from_iter(
                (0..MEMBERS).map(|member| if goes(member) { "SENT" } else { "SKIPPED" }),
            );
            wait("the run has decided", || {
                settled(&self.world, &round) == expected
            });
        }
    }
}

/// The status of each coupon, once it has ended or waits for a job.
fn settled(world: &World, round: &str) -> Vec<String> {
    let sql = format!(
        "SELECT status FROM inbox WHERE dedup_key GLOB '{round}:*' AND (status IN ('SENT', 'SKIPPED') OR reason GLOB 'JOB_WAIT:*')
          ORDER BY dedup_key"
    );
    let read = || Vec::from_iter(world.rows("inbox", &sql).lines().map(str::to_owned));

    let statuses = std::cell::RefCell::new(Vec::new());
    wait("each has ended or waits", || {
        statuses.replace(read());
        statuses.borrow().len() == MEMBERS
    });
    statuses.into_inner()
}

#[test]
fn a_coupon_follows_the_flag_in_sqlite() {
    Shop::open(None).campaigns();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_coupon_follows_the_flag_in_postgresql_also_when_a_second_agent_joins() {
    let server = Server::start();
    let mut shop = Shop::open(Some(&server));
    shop.campaigns();
    shop.flags[..3].copy_from_slice(&FLAGS);
    shop.run_job();
    assert_eq!(server.sql("SELECT count(*) FROM onceward.suppress"), "0");
    wait("the scope is published", || {
        server.sql("SELECT count(*) FROM onceward.pause_confirmation WHERE agent LIKE '%unshared%'")
            == "1"
    });
    shop.agent.take().unwrap().kill();

    let second = world_with(Some(&server));
    let _second = second.start();
    shop.advertise("joined");
    server.insert("order", 1);
    assert_eq!(settled(&second, "joined"), ["PENDING"; MEMBERS]);
    wait("the order goes", || second.count("SENT") == 1);
    let unshared = "SELECT count(*) FROM inbox WHERE reason GLOB '*another agent has shared*'";
    assert_eq!(second.rows("inbox", unshared), MEMBERS.to_string());

    shop.agent = Some(shop.world.start());
    shop.run_job();
    let expected = shop
        .flags
        .map(|flag| if flag == "Y" { "SENT" } else { "SKIPPED" });
    wait("the refusals have arrived", || {
        settled(&second, "joined") == expected
    });
}
