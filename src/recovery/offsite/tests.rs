//! Each condition of the comparison, without restic. A test names the one fact in which its server
//! differs from one that gets the opposite answer.

use serde_json::{Value, json};

use super::evidence::{Cause, Evidence};
use super::local::Local;
use super::snapshots::{Label, Snapshots};
use super::{ahead, continued, state};
use crate::engine::tests::Server;
use crate::service::offsite::{Ahead, Record};
use crate::store::inbox::{Fact, Revocation, Witness};
use crate::store::tests::run;

const LOCATION: &str = "here";
const BRANCH: &str = "shop";
const STRANGER: &str = "stranger";
/// The inbox's last turn.
const TURN: i64 = 10;
/// The time of every snapshot.
const STORED_MS: i64 = 978_307_200_000;
const OWN: &str = "own";

/// A server whose record continues the snapshot `1` of [`BRANCH`], as release 0.14.0 left it.
struct Machine {
    server: Server,
    record: Record,
    /// The digests of its agent's id, and of the id before the last `adopt`.
    own: String,
    former: String,
}

impl Machine {
    fn new() -> Self {
        let server = Server::new();
        let state_dir = server.state_dir();
        let former_agent = Fact::FormerAgent.as_str();
        let history = format!(
            "UPDATE turn SET number = {TURN}, checked = {TURN};
             INSERT INTO fact (at_ms, subject, kind, value) VALUES (0, 'former', '{former_agent}', '')"
        );
        run(&server.inbox(), &history);
        server.witness(TURN);

        let mut record = Record::default();
        record.continue_from("1", BRANCH, LOCATION.into(), &state_dir);
        Self {
            own: state::agent(&state_dir).unwrap(),
            former: state::digest(&["former".into()]),
            server,
            record,
        }
    }

    fn local(&self, snapshots: &Snapshots) -> Local {
        Local::read(&self.server.state_dir(), &self.record, snapshots).unwrap()
    }

    fn continued(&self, snapshots: &Snapshots) -> Option<Ahead> {
        continued::find(&evidence(&self.local(snapshots), &self.record, snapshots))
    }

    /// The id of the snapshot that ends a finding about this branch.
    fn taken_back(&self, branch: Option<&str>, snapshots: &Snapshots) -> Option<String> {
        let found = Ahead {
            snapshot: "2".into(),
            location: LOCATION.into(),
            argument: Some(BRANCH.into()),
            continued_branch: branch.map(str::to_owned),
        };

        let newest = continued::taken_back(&found, snapshots, &self.local(snapshots));
        newest.map(|snapshot| snapshot.id.clone())
    }

    fn ahead(&self, snapshots: &Snapshots) -> Option<Ahead> {
        ahead::find(&evidence(&self.local(snapshots), &self.record, snapshots))
    }

    fn suspend(&self) {
        Witness::revoke(&self.server.state_dir(), Revocation::Behind).unwrap();
    }
}

fn evidence<'a>(local: &'a Local, record: &'a Record, snapshots: &'a Snapshots) -> Evidence<'a> {
    Evidence {
        local,
        record,
        snapshots,
        location: LOCATION,
    }
}

/// The branch, the agent and the turn of each snapshot. Their ids and numbers count from 1.
fn listed(all: &[(&str, &str, i64)]) -> Snapshots {
    let mut entries = Vec::new();
    for (&(branch, agent, turn), number) in all.iter().zip(1..) {
        let label = Label {
            number,
            agent: agent.into(),
            state: "s".into(),
            turn,
            bytes: 1,
            running_ms: 0,
            lacks: None,
            replaces: Vec::new(),
        };
        entries.push(json!({
            "id": number.to_string(),
            "hostname": branch,
            "time": "2001-01-01T00:00:00Z",
            "tags": Vec::from_iter(label.tags().split(',')),
        }));
    }
    Snapshots::parse(&Value::from(entries).to_string(), Vec::new()).unwrap()
}

/// [`BRANCH`], with a snapshot by each of these agents.
fn stored_by(agents: &[&str]) -> Snapshots {
    let all = agents.iter().map(|agent| (BRANCH, *agent, TURN));
    listed(&Vec::from_iter(all))
}

mod a_branch_is_continued {
    use super::*;

    #[test]
    fn if_a_stranger_has_stored_its_newest_snapshot() {
        let machine = Machine::new();
        let snapshots = stored_by(&[&machine.own, STRANGER, STRANGER]);

        let found = machine.continued(&snapshots).unwrap();
        assert_eq!(found.snapshot, "3");
        assert_eq!(found.location, LOCATION);
        assert_eq!(found.argument.as_deref(), Some(BRANCH));
        assert_eq!(found.continued_branch.as_deref(), Some(BRANCH));
    }

    #[test]
    fn also_after_the_recorded_snapshot_has_expired() {
        let machine = Machine::new();
        let snapshots = listed(&[("till", STRANGER, TURN), (BRANCH, STRANGER, TURN)]);

        assert!(machine.continued(&snapshots).is_some());
    }

    #[test]
    fn not_for_a_record_that_was_copied_from_elsewhere() {
        let mut machine = Machine::new();
        let elsewhere = machine.server.path("elsewhere");
        machine
            .record
            .continue_from("1", BRANCH, LOCATION.into(), &elsewhere);

        let snapshots = stored_by(&[&machine.own, STRANGER]);
        assert!(machine.continued(&snapshots).is_none());
    }

    #[test]
    fn not_for_a_record_without_a_branch() {
        let mut machine = Machine::new();
        machine.record.branch = None;

        let snapshots = stored_by(&[&machine.own, STRANGER]);
        assert!(machine.continued(&snapshots).is_none());
    }

    #[test]
    fn not_in_another_repository() {
        let mut machine = Machine::new();
        let state_dir = machine.server.state_dir();
        machine
            .record
            .continue_from("1", BRANCH, "there".into(), &state_dir);

        let snapshots = stored_by(&[&machine.own, STRANGER]);
        assert!(machine.continued(&snapshots).is_none());
    }

    #[test]
    fn not_by_a_snapshot_of_another_branch() {
        let machine = Machine::new();
        let snapshots = listed(&[("till", STRANGER, TURN), ("till", STRANGER, TURN)]);

        assert!(machine.continued(&snapshots).is_none());
    }

    /// Neither a rebuilt inbox nor a record of 0.14.0 knows the agent that has stored it.
    #[test]
    fn not_by_the_recorded_snapshot() {
        let machine = Machine::new();

        assert!(machine.continued(&stored_by(&[STRANGER])).is_none());
    }

    #[test]
    fn not_by_an_agent_that_the_record_knows() {
        let mut machine = Machine::new();
        machine.record.known_agents.insert(STRANGER.into());

        let snapshots = stored_by(&[&machine.own, STRANGER]);
        assert!(machine.continued(&snapshots).is_none());
    }

    #[test]
    fn not_by_this_agent_or_a_former_one() {
        let machine = Machine::new();

        for agent in [&machine.own, &machine.former] {
            let snapshots = stored_by(&[STRANGER, STRANGER, agent]);
            assert!(machine.continued(&snapshots).is_none());
        }
    }
}

mod a_branch_is_taken_back {
    use super::*;

    #[test]
    fn if_this_agent_or_a_former_one_has_stored_its_newest_snapshot() {
        let machine = Machine::new();
        machine.suspend();

        for agent in [&machine.own, &machine.former] {
            let snapshots = stored_by(&[STRANGER, STRANGER, agent]);
            assert_eq!(machine.taken_back(Some(BRANCH), &snapshots).unwrap(), "3");
        }
    }

    #[test]
    fn not_while_a_stranger_has() {
        let machine = Machine::new();
        let snapshots = stored_by(&[&machine.own, STRANGER]);

        assert_eq!(machine.taken_back(Some(BRANCH), &snapshots), None);
    }

    /// The snapshot that is ahead after a revert is this agent's own.
    #[test]
    fn not_after_a_revert() {
        let machine = Machine::new();

        assert_eq!(machine.taken_back(None, &stored_by(&[&machine.own])), None);
    }

    #[test]
    fn not_by_a_snapshot_of_another_branch() {
        let machine = Machine::new();
        let snapshots = listed(&[("till", &machine.own, TURN)]);

        assert_eq!(machine.taken_back(Some(BRANCH), &snapshots), None);
    }

    #[test]
    fn despite_an_unreadable_snapshot_only_if_the_server_is_not_suspended() {
        let machine = Machine::new();
        let mut snapshots = stored_by(&[&machine.own]);
        snapshots.unreadable.push("2".into());
        assert!(machine.taken_back(Some(BRANCH), &snapshots).is_some());

        machine.suspend();
        assert_eq!(machine.taken_back(Some(BRANCH), &snapshots), None);
    }
}

mod a_snapshot_is_ahead {
    use super::*;

    #[test]
    fn if_this_agent_has_stored_a_later_turn() {
        let machine = Machine::new();
        let snapshots = listed(&[(BRANCH, &machine.own, TURN + 1)]);

        let found = machine.ahead(&snapshots).unwrap();
        assert_eq!(found.snapshot, "1");
        assert_eq!(found.location, LOCATION);
        assert_eq!(found.argument, None);
        assert_eq!(found.continued_branch, None);
    }

    #[test]
    fn not_at_the_same_turn_or_an_earlier_one() {
        let machine = Machine::new();

        for turn in [TURN, TURN - 1] {
            let snapshots = listed(&[(BRANCH, &machine.own, turn)]);
            assert!(machine.ahead(&snapshots).is_none());
        }
    }

    #[test]
    fn not_if_it_is_another_agents() {
        let machine = Machine::new();

        for agent in [STRANGER, &machine.former] {
            let snapshots = listed(&[(BRANCH, agent, TURN + 1)]);
            assert!(machine.ahead(&snapshots).is_none());
        }
    }

    #[test]
    fn and_the_furthest_is_named_although_a_newer_one_exists() {
        let machine = Machine::new();
        let turns = [TURN + 1, TURN + 2, TURN + 2, TURN + 1];
        let snapshots = listed(&turns.map(|turn| (BRANCH, machine.own.as_str(), turn)));

        let found = machine.ahead(&snapshots).unwrap();
        assert_eq!(found.snapshot, "3");
        assert_eq!(found.argument.as_deref(), Some("3"));
    }

    #[test]
    fn and_the_restore_takes_a_later_agents_snapshot_of_its_branch() {
        let machine = Machine::new();
        let snapshots = listed(&[(BRANCH, &machine.own, TURN + 1), (BRANCH, STRANGER, 1)]);

        let found = machine.ahead(&snapshots).unwrap();
        assert_eq!(found.snapshot, "1");
        assert_eq!(found.argument, None);
    }

    #[test]
    fn and_the_restore_needs_its_id_beside_another_branch() {
        let machine = Machine::new();
        let snapshots = listed(&[(BRANCH, &machine.own, TURN + 1), ("till", STRANGER, 1)]);

        let found = machine.ahead(&snapshots).unwrap();
        assert_eq!(found.argument.as_deref(), Some("1"));
    }
}

/// A server that has the host name of [`BRANCH`], and no record.
fn newcomer() -> Local {
    Local {
        host: BRANCH.into(),
        agent: OWN.into(),
        turn: TURN,
        ..Local::default()
    }
}

mod a_namesake_suspends {
    use super::*;

    /// The comparison at boot and a run must agree.
    fn suspends(local: &Local, record: &Record, snapshots: &Snapshots) -> bool {
        let evidence = evidence(local, record, snapshots);
        let cause = evidence.at_boot();
        assert_eq!(cause, evidence.in_a_run(i64::MIN));

        let expected = Cause::Namesakes(vec![BRANCH.into()]);
        cause
            .inspect(|cause| assert_eq!(*cause, expected))
            .is_some()
    }

    #[test]
    fn a_server_that_has_no_snapshot_there() {
        assert!(suspends(
            &newcomer(),
            &Record::default(),
            &stored_by(&[STRANGER])
        ));
    }

    #[test]
    fn but_no_branch_with_another_name_does() {
        let snapshots = listed(&[("till", STRANGER, TURN)]);
        assert!(!suspends(&newcomer(), &Record::default(), &snapshots));
    }

    #[test]
    fn not_a_server_that_stores_beside_it_or_has_done_so_under_a_former_id() {
        let mut local = newcomer();
        local.former_agents.insert("former".into(), None);

        for agent in [OWN, "former"] {
            let snapshots = listed(&[(BRANCH, STRANGER, TURN), ("shop-2", agent, TURN)]);
            assert!(!suspends(&local, &Record::default(), &snapshots));
        }
    }

    #[test]
    fn not_a_rebuilt_inbox_whose_record_continues_it() {
        let mut local = newcomer();
        local.continues = Some("1".into());
        let mut record = Record::default();
        let snapshots = stored_by(&[STRANGER]);

        for (location, expected) in [(LOCATION, false), ("there", true)] {
            record.continue_from("1", BRANCH, location.into(), "state".as_ref());
            assert_eq!(suspends(&local, &record, &snapshots), expected);
        }
    }

    #[test]
    fn only_once_in_each_repository() {
        let mut record = Record::default();
        for (location, expected) in [(LOCATION, false), ("there", true)] {
            record.namesakes_settled_in = Some(location.into());
            assert_eq!(
                suspends(&newcomer(), &record, &stored_by(&[STRANGER])),
                expected
            );
        }
    }

    #[test]
    fn also_after_adopt_if_it_went_on_after_the_restored_backup() {
        for host in [BRANCH, "renamed"] {
            for agents in [&["former"][..], &["former", STRANGER]] {
                for (backup_ms, expected) in [(STORED_MS, false), (STORED_MS - 1, true)] {
                    let local = Local {
                        host: host.into(),
                        former_agents: [("former".into(), Some(backup_ms))].into(),
                        adopted_ms: Some(STORED_MS),
                        ..newcomer()
                    };
                    let (record, snapshots) = (Record::default(), stored_by(agents));
                    assert_eq!(suspends(&local, &record, &snapshots), expected);

                    let evidence = evidence(&local, &record, &snapshots);
                    let inherits = !expected && host == BRANCH && agents.len() == 1;
                    assert_eq!(evidence.inherited().is_some(), inherits);
                }
            }
        }
    }

    #[test]
    fn not_if_it_existed_at_the_last_adopt() {
        let mut local = newcomer();
        for (adopted_ms, expected) in [(STORED_MS, false), (STORED_MS - 1, true)] {
            local.adopted_ms = Some(adopted_ms);
            assert_eq!(
                suspends(&local, &Record::default(), &stored_by(&[STRANGER])),
                expected
            );
        }
    }
}

#[test]
fn only_a_new_branch_of_an_adopted_inbox_names_the_agent_that_it_replaces() {
    let mut local = Local {
        host: "renamed".into(),
        former_agents: [("former".into(), Some(STORED_MS))].into(),
        ..newcomer()
    };
    let record = Record::default();
    let snapshots = listed(&[(BRANCH, "former", TURN), ("till", STRANGER, TURN)]);
    let replaced = |local: &Local, branch| {
        continued::replaced_agents(&evidence(local, &record, &snapshots), branch)
    };

    assert_eq!(replaced(&local, "renamed"), ["former"]);
    assert!(replaced(&local, BRANCH).is_empty());
    local.continues = Some("1".into());
    assert!(replaced(&local, "renamed").is_empty());
}

mod a_run_suspends {
    use super::*;

    fn cause(record: &Record, started_ms: i64) -> Option<Cause> {
        let snapshots = listed(&[(BRANCH, OWN, TURN + 1)]);
        evidence(&newcomer(), record, &snapshots).in_a_run(started_ms)
    }

    #[test]
    fn if_the_snapshot_that_is_ahead_is_older_than_the_agents_start() {
        let found = cause(&Record::default(), STORED_MS + 1);
        assert!(matches!(found, Some(Cause::Behind(_))));
    }

    #[test]
    fn not_if_it_is_later() {
        assert_eq!(cause(&Record::default(), STORED_MS), None);
    }

    #[test]
    fn not_for_a_finding_that_is_recorded() {
        let Some(Cause::Behind(found)) = cause(&Record::default(), i64::MAX) else {
            panic!("nothing was found");
        };
        let mut record = Record::default();
        record.ahead = Some(found);

        assert_eq!(cause(&record, i64::MAX), None);
    }
}
