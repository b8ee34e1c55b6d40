//! Members give and withdraw their consent in the shop's database, which a job reads. Some also
//! refuse by phone, through the vendor or by SQL. That meets kills, restores, erasures, long outages,
//! and an administrator who removes the job or forgets its refusals.
//!
//! **Nobody gets an advertisement while her flag was no at the last run, or while any other refusal
//! of hers stands.** Everybody else gets each one.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use fastrand::Rng;
use serde_json::json;

use crate::members::{coupon, number, run, set_flags, write_job};
use crate::support::{Agent, World, load, wait};

const MEMBERS: std::ops::Range<u32> = 0..4;
const SECRET: &str = "0123456789abcdef0123456789abcdef";
const REPORTS: &str =
    "[destination.reports]\nwebhook_secret = 'file:hook'\nmessage_id = '/id'\nstate = '/state'
    delivered = ['delivered']\nundelivered = ['failed']\nopted_out = ['stop']";
const ADVERTISING: &str = "ADVERTISING";

#[derive(Clone, Copy, Debug)]
enum Step {
    ChangeFlag,
    Run,
    RefuseByPhone,
    RefuseBySql,
    RefuseAtVendor,
    Lift,
    Erase,
    RemoveJob,
    Forget,
    Backup,
    Restore,
    Outage,
}

struct Shop {
    world: World,
    agent: Option<Agent>,
    /// The members whose flag is no: now, and at the last run.
    withdrawn: BTreeSet<u32>,
    read: BTreeSet<u32>,
    /// The other refusals, each with its class: now, and in the backup.
    others: BTreeSet<(u32, &'static str)>,
    others_in_backup: BTreeSet<(u32, &'static str)>,
    /// The number of steps so far.
    steps: u32,
}

#[test]
fn a_coupon_goes_exactly_to_the_members_who_agree() {
    use Step::*;

    let mut dice = Rng::with_seed(load::seed("JUDGE_SEED", 3));
    let mut shop = Shop::open();
    for _ in 0..load::size(2, 10) {
        let mut steps = [
            ChangeFlag,
            ChangeFlag,
            ChangeFlag,
            ChangeFlag,
            Run,
            Run,
            Run,
            RefuseByPhone,
            RefuseBySql,
            RefuseAtVendor,
            Lift,
            Lift,
            Lift,
            Erase,
            RemoveJob,
            Forget,
            Backup,
            Restore,
            Outage,
        ];
        dice.shuffle(&mut steps);
        for step in steps {
            let member = dice.u32(MEMBERS);
            println!("{step:?} {member}");
            shop.take(step, member);
            shop.advertise_after_a_step();
            shop.steps += 1;
        }
    }
}

impl Shop {
    fn open() -> Self {
        let world = World::new();
        world.write("hook", SECRET);
        std::fs::set_permissions(world.path("hook"), PermissionsExt::from_mode(0o600)).unwrap();
        world.configure(REPORTS);
        world.set_time_of_day(10);
        write_job(&world, "withdrawals", ADVERTISING);

        let mut shop = Self {
            agent: Some(world.start()),
            world,
            withdrawn: BTreeSet::from([0, 1]),
            read: BTreeSet::new(),
            others: BTreeSet::new(),
            others_in_backup: BTreeSet::new(),
            steps: 0,
        };
        shop.run_job();
        shop.take(Step::Backup, 0);
        shop
    }

    fn take(&mut self, step: Step, member: u32) {
        let world = &self.world;
        let phone = number(member);
        let backup = world.path("backup").display().to_string();

        match step {
            Step::ChangeFlag => self.withdrawn = &self.withdrawn ^ &BTreeSet::from([member]),
            Step::Run => self.run_job(),
            Step::RefuseByPhone => {
                world.exits(0, &["suppress", "add", &phone, "--class", ADVERTISING]);
                self.others.insert((member, ADVERTISING));
            }
            Step::RefuseBySql => {
                let sql = format!(
                    "INSERT OR IGNORE INTO suppress (recipient, class) VALUES ('{phone}', '{ADVERTISING}')"
                );
                world.open("outbox").execute_batch(&sql).unwrap();
                self.others.insert((member, ADVERTISING));
            }
            Step::RefuseAtVendor => self.refuse_at_vendor(member),
            Step::Lift => {
                let (member, class) = self.others.pop_first().unwrap_or((member, ADVERTISING));
                world.exits(
                    0,
                    &["suppress", "remove", &number(member), "--class", class],
                );
            }
            Step::Erase => drop(world.exits(0, &["erase", "--to", &phone, "--yes"])),
            Step::RemoveJob => {
                let remove = world.command(&["source", "remove", "--job", "withdrawals"]);
                remove.exited_with_one_of(&[0, 66]);
            }
            Step::Forget => {
                self.withdrawn.insert(member);
                self.run_job();
                self.world
                    .exits(0, &["suppress", "remove", "--job=withdrawals", "--yes"]);
                self.advertise_before_a_run();
            }
            Step::Backup => {
                let _ = std::fs::remove_dir_all(&backup);
                world.exits(0, &["backup", &backup]);
                self.others_in_backup = self.others.clone();
            }
            Step::Restore => {
                self.agent.take().unwrap().kill();
                world.exits(0, &["restore", &backup]);
                self.agent = Some(world.start());
                // What was lifted since the backup comes back. The job runs before `adopt`.
                self.others.extend(&self.others_in_backup);
                self.run_job();
                self.world.exits(0, &["adopt", "--yes"]);
            }
            Step::Outage => {
                self.run_job();
                self.agent.take().unwrap().kill();
                self.withdrawn.insert(member);
                self.world.skip(Duration::from_secs(2 * 86_400));
                self.agent = Some(self.world.start());
                self.advertise_before_a_run();
            }
        }
    }

    fn run_job(&mut self) {
        let flag = |member| {
            if self.withdrawn.contains(&member) {
                "N"
            } else {
                "Y"
            }
        };
        set_flags(&self.world, MEMBERS.map(|member| (member, flag(member))));
        run(&self.world, &["withdrawals"]);
        self.read = self.withdrawn.clone();
    }

    /// The member answers an order's message with STOP, unless she gets none.
    fn refuse_at_vendor(&mut self, member: u32) {
        if !self.others.insert((member, "")) {
            return;
        }

        let world = &self.world;
        let recipient = format!("'{}'", number(member));
        let id = world.insert_with(
            &format!("order:{}", self.steps),
            &[("recipient", &recipient)],
        );
        world.ends(&id, "SENT", 1);

        let socket = UnixStream::connect(world.path("socket")).unwrap();
        let report = json!({"id": id, "state": "stop"}).to_string();
        let path = format!("/v1/reports/gateway/{SECRET}");
        assert_eq!(
            onceward_wire::post(socket, &path, &[], report.as_bytes())
                .unwrap()
                .0,
            200
        );

        let listed = format!("SELECT 1 FROM suppress WHERE recipient = {recipient} AND class = ''");
        world.hurry("it is an opt-out", || {
            world.ask("outbox", &listed) == Some(1)
        });
    }

    /// A coupon for each member.
    fn advertise(&self, moment: &str) -> Vec<String> {
        let key = |member| format!("{moment}:{}:{member}", self.steps);
        MEMBERS
            .map(|member| coupon(&self.world, &key(member), member))
            .collect()
    }

    /// The coupons wait for a run, which here reads the flags of the last one.
    fn advertise_after_a_step(&self) {
        let coupons = self.advertise("after");
        let count = |condition: &str| {
            let sql = format!(
                "SELECT count(*) FROM inbox WHERE dedup_key GLOB 'after:{}:*' AND ({condition})",
                self.steps
            );
            self.world.ask("inbox", &sql)
        };
        let waits = "reason GLOB 'JOB_WAIT:*'";
        wait("each waits or has ended", || {
            count(&format!("status IN ('SENT', 'SKIPPED') OR {waits}")) == Some(MEMBERS.end)
        });

        if count(waits) != Some(0) {
            run(&self.world, &["withdrawals"]);
        }
        self.judge(&coupons);
    }

    /// Coupons that are due must wait for the run. Those that an opt-out stops at once stay SKIPPED.
    fn advertise_before_a_run(&mut self) {
        let coupons = self.advertise("before");
        let settled = format!(
            "SELECT count(*) FROM inbox WHERE dedup_key GLOB 'before:{}:*' AND (status = 'SKIPPED' OR reason GLOB 'JOB_WAIT:*')",
            self.steps
        );
        wait("each waits or is skipped", || {
            self.world.ask("inbox", &settled) == Some(MEMBERS.end)
        });

        self.run_job();
        self.judge(&coupons);
    }

    fn judge(&self, coupons: &[String]) {
        for (member, id) in MEMBERS.zip(coupons) {
            let refuses = self.read.contains(&member)
                || self.others.iter().any(|(other, _)| *other == member);
            if refuses {
                self.world.ends(id, "SKIPPED", 0);
            } else {
                self.world.ends(id, "SENT", 1);
            }
        }
    }
}
