//! Members sign up, tick, untick and clear their box, and the shop queues a coupon for everybody in the
//! same commit. Each agent's job reads the flags only later, and agents are killed in between.
//!
//! **Nobody gets a coupon whose flag was no or empty when it was queued, and whoever had agreed gets it,
//! once.** That also holds when a second agent joins, before and after it has the job.

use fastrand::Rng;

use crate::members::{coupon, number, run, set_flags, write_job};
use crate::postgres::Server;
use crate::support::{Agent, World, load, wait};

const FLAGS: [&str; 3] = ["Y", "N", ""];

struct Shop<'a> {
    servers: Vec<(World, Option<Agent>)>,
    database: Option<&'a Server>,
    /// Each member's flag.
    flags: Vec<&'static str>,
    dice: Rng,
}

impl<'a> Shop<'a> {
    fn open(database: Option<&'a Server>) -> Self {
        let mut shop = Self {
            servers: Vec::new(),
            database,
            flags: FLAGS.to_vec(),
            dice: Rng::with_seed(load::seed("JUDGE_SEED", 5)),
        };
        shop.add_server();
        shop.run_job(0);
        shop
    }

    fn add_server(&mut self) {
        let source = self.database.map(|one| Server::settings(one.port));
        let world = World::with(&source.unwrap_or_default());
        world.move_to_zone_at_noon();
        let agent = world.start();
        self.servers.push((world, Some(agent)));
    }

    fn run_job(&self, server: usize) {
        let world = &self.servers[server].0;
        write_job(world, "withdrawals", "ADVERTISING");
        set_flags(world, (0..).zip(self.flags.iter().copied()));
        run(world, &["withdrawals"]);
    }

    /// Changes some flags, adds a member, and queues the coupons. Each server gets some of them.
    fn advertise(&mut self, round: &str) {
        for _ in 0..2 {
            let member = self.dice.usize(..self.flags.len());
            self.flags[member] = FLAGS[self.dice.usize(..3)];
        }
        self.flags.push(FLAGS[self.flags.len() % 3]);

        for member in 0..self.flags.len() as u32 {
            let key = format!("{round}:{member:03}");
            match self.database {
                Some(database) if member % 3 > 0 => drop(database.sql(&format!(
                    "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, class)
                     VALUES ('{key}', 'K', '{}', '{{\"text\": \"{key}\"}}', 'ADVERTISING')",
                    number(member)
                ))),
                _ => {
                    let (world, _) = &self.servers[member as usize % self.servers.len()];
                    coupon(world, &key, member);
                }
            }
        }
        wait("each waits for a job", || {
            self.coupons(round, "reason GLOB 'JOB_WAIT:*'").len() == self.flags.len()
        });
    }

    /// The coupons of all servers that meet the condition, by member, each with the vendor's count.
    fn coupons(&self, round: &str, condition: &str) -> Vec<u32> {
        let sql = format!(
            "SELECT dedup_key, message_id FROM inbox WHERE dedup_key GLOB '{round}:*' AND {condition}"
        );
        let mut found = Vec::new();
        for (world, _) in &self.servers {
            for row in world.rows("inbox", &sql).lines() {
                let (key, id) = row.split_once('|').unwrap();
                let requests = self.servers.iter().map(|(one, _)| one.requests(id));
                found.push((key.to_owned(), requests.sum()));
            }
        }
        found.sort();
        found.into_iter().map(|(_, requests)| requests).collect()
    }

    fn judge(&self, round: &str) {
        let ended = || self.coupons(round, "status IN ('SENT', 'SKIPPED')");
        wait("each has ended", || ended().len() == self.flags.len());
        let expected = self.flags.iter().map(|flag| u32::from(*flag == "Y"));
        assert_eq!(ended(), Vec::from_iter(expected), "{round}");
    }

    fn campaigns(&mut self, name: &str) {
        for round in 0..load::size(3, 20) {
            let round = format!("{name}{round}");
            self.advertise(&round);
            for server in 0..self.servers.len() {
                if self.dice.bool() {
                    let (world, agent) = &mut self.servers[server];
                    agent.take().unwrap().kill();
                    *agent = Some(world.start());
                }
                self.run_job(server);
            }
            self.judge(&round);
        }
    }
}

#[test]
fn a_coupon_follows_the_flag_in_sqlite() {
    Shop::open(None).campaigns("alone");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_coupon_follows_the_flag_in_postgresql_also_with_two_agents() {
    let database = Server::start();
    let mut shop = Shop::open(Some(&database));
    shop.campaigns("alone");

    shop.add_server();
    shop.advertise("joined");
    shop.run_job(0);
    let without_job = &shop.servers[1].0;
    without_job.ends(&without_job.insert("order"), "SENT", 1);
    assert_eq!(without_job.count("SENT"), 1);
    shop.run_job(1);
    shop.judge("joined");

    shop.campaigns("both");
    assert_eq!(database.sql("SELECT count(*) FROM onceward.suppress"), "0");
}
