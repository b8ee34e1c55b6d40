//! What a repository says about its snapshots: whose they are, which is the newest, and which have
//! expired.
//!
//! A branch is restic's host name. Its snapshots are ordered by a counter and age by its running
//! time, so their dates decide nothing.
//!
//! A server continues a branch after a planned move, after `restore --offsite`, after any restore
//! that keeps `offsite.json`, and after that of a backup that is newer than the branch's snapshots.
//! A new server that finds its host name taken is suspended
//! (`evidence.rs`). After `adopt`, it stores its snapshots as `NAME-2`. Restoring `NAME` then merges
//! the two branches, and the next expiry deletes `NAME-2`.

use std::collections::{BTreeMap, HashSet};

use jiff::Timestamp;
use serde::Deserialize;

use crate::base::clock::DAY_MS;
use crate::operations::{Kind, Refusal};
use crate::service::offsite::KEPT_DAYS;

/// The tag of our snapshots. Other snapshots in the repository are never touched.
pub(super) const TAG: &str = "onceward";

/// A snapshot's tags.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Label {
    pub(super) number: u64,
    /// A digest of the agent's id.
    pub(super) agent: String,
    /// A digest that changes with every message, result, opt-out and setting.
    pub(super) state: String,
    /// The last turn of its `inbox.db`.
    pub(super) turn: i64,
    pub(super) bytes: u64,
    /// The branch's [`RunningTime`](crate::service::offsite::RunningTime).
    pub(super) running_ms: i64,
    /// A branch that had this one's name before it, and whose data it does not have.
    pub(super) lacks: Option<String>,
    /// A digest of each agent of another branch whose place this branch's server has taken.
    pub(super) replaces: Vec<String>,
}

impl Label {
    pub(super) fn tags(&self) -> String {
        let Self {
            number,
            agent,
            state,
            turn,
            bytes,
            running_ms,
            lacks,
            replaces,
        } = self;
        let lacks = lacks
            .as_ref()
            .map(|branch| format!(",lacks:{branch}"))
            .unwrap_or_default();
        let replaces = String::from_iter(replaces.iter().flat_map(|agent| [",replaces:", agent]));
        format!(
            "{TAG},number:{number},agent:{agent},state:{state},turn:{turn},bytes:{bytes},running:{running_ms}{lacks}{replaces}"
        )
    }

    fn parse(tags: &[String]) -> Option<Self> {
        let tag = |name: &str| {
            tags.iter()
                .find_map(|tag| tag.strip_prefix(name)?.strip_prefix(':'))
        };
        Some(Self {
            number: tag("number")?.parse().ok()?,
            agent: tag("agent")?.to_owned(),
            state: tag("state")?.to_owned(),
            turn: tag("turn")?.parse().ok()?,
            bytes: tag("bytes")?.parse().ok()?,
            running_ms: tag("running").map_or(Some(0), |ms| ms.parse().ok())?,
            lacks: tag("lacks").map(str::to_owned),
            replaces: tags
                .iter()
                .filter_map(|tag| tag.strip_prefix("replaces:").map(str::to_owned))
                .collect(),
        })
    }
}

#[derive(Clone, Debug)]
pub(super) struct Snapshot {
    pub(super) id: String,
    pub(super) branch: String,
    pub(super) at_ms: i64,
    pub(super) label: Label,
}

impl Snapshot {
    /// The id as restic shows it.
    pub(super) fn short_id(&self) -> &str {
        self.id.get(..8).unwrap_or(&self.id)
    }
}

#[derive(Default)]
pub(super) struct Snapshots {
    /// The snapshots of each branch: at least one, and the newest first.
    branches: BTreeMap<String, Vec<Snapshot>>,
    /// The ids of the snapshots that restic could not read.
    pub(super) unreadable: Vec<String>,
}

impl Snapshots {
    pub(super) fn parse(json: &str, unreadable: Vec<String>) -> Result<Self, Refusal> {
        #[derive(Deserialize)]
        struct Listed {
            id: String,
            hostname: String,
            time: String,
            tags: Vec<String>,
        }

        let invalid = |why: &dyn std::fmt::Display| {
            Refusal::new(
                Kind::BadData,
                format!("restic's list of snapshots is unreadable: {why}"),
            )
        };
        let listed: Option<Vec<Listed>> =
            serde_json::from_str(json).map_err(|error| invalid(&error))?;

        let mut branches = BTreeMap::<_, Vec<_>>::new();
        for entry in listed.unwrap_or_default() {
            let Some(label) = Label::parse(&entry.tags) else {
                continue;
            };
            let time: Timestamp = entry.time.parse().map_err(|error| invalid(&error))?;
            let snapshot = Snapshot {
                id: entry.id,
                branch: entry.hostname.clone(),
                at_ms: time.as_millisecond(),
                label,
            };
            branches.entry(entry.hostname).or_default().push(snapshot);
        }

        for snapshots in branches.values_mut() {
            snapshots.sort_by(|one, other| {
                (other.label.number, &other.id).cmp(&(one.label.number, &one.id))
            });
        }
        Ok(Self {
            branches,
            unreadable,
        })
    }

    /// The snapshots of a branch, newest first.
    pub(super) fn of(&self, branch: &str) -> &[Snapshot] {
        self.branches.get(branch).map_or(&[], Vec::as_slice)
    }

    /// The earlier snapshots of the same branch, newest first.
    pub(super) fn before(&self, later: &Snapshot) -> impl Iterator<Item = &Snapshot> {
        let branch = self.of(&later.branch);
        let at = branch.iter().position(|snapshot| snapshot.id == later.id);
        branch.iter().skip(at.map_or(branch.len(), |at| at + 1))
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Snapshot> {
        self.branches.values().flatten()
    }

    pub(super) fn newest_of_each(&self) -> impl Iterator<Item = &Snapshot> {
        self.branches
            .values()
            .filter_map(|snapshots| snapshots.first())
    }

    /// The newest snapshot of the branch with this name, or the snapshot with this id.
    pub(super) fn find(&self, name: &str) -> Option<&Snapshot> {
        let has_id = |snapshot: &&Snapshot| name.len() >= 8 && snapshot.id.starts_with(name);
        self.of(name).first().or_else(|| self.all().find(has_id))
    }

    /// The branch whose newest snapshot is this agent's, or is the one that its server last stored
    /// or was restored from. Any other state begins a branch of its own, so that it neither hides
    /// nor expires another's snapshots.
    pub(super) fn branch_for(&self, agent: &str, continues: Option<&str>, host: &str) -> String {
        let continued = self
            .newest_of_each()
            .find(|newest| Some(newest.id.as_str()) == continues);
        let own = continued.or_else(|| {
            self.newest_of_each()
                .find(|newest| newest.label.agent == agent)
        });
        if let Some(newest) = own {
            return newest.branch.clone();
        }

        std::iter::once(host.to_owned())
            .chain((2_u32..).map(|count| format!("{host}-{count}")))
            .find(|name| !self.branches.contains_key(name))
            .expect("the names never run out")
    }

    /// The branches that have begun on a host with this name.
    pub(super) fn namesakes(&self, host: &str) -> Vec<String> {
        let is_numbered = |name: &str| {
            name.rsplit_once('-')
                .is_some_and(|(start, end)| start == host && end.parse::<u32>().is_ok())
        };

        self.branches
            .keys()
            .filter(|name| *name == host || is_numbered(name))
            .cloned()
            .collect()
    }

    /// The expired snapshots of a branch. Each is kept for a day, and the last of each day for
    /// [`KEPT_DAYS`]. The newest and the proven one are kept whatever their age.
    pub(super) fn expired(&self, branch: &str, proven: &str, running_ms: i64) -> Vec<&Snapshot> {
        let mut days = HashSet::new();
        let mut expired = Vec::new();
        for (at, snapshot) in self.of(branch).iter().enumerate() {
            let stored_ms = snapshot.label.running_ms;
            let is_last_of_day = days.insert(stored_ms / DAY_MS);
            let kept_days = if is_last_of_day { KEPT_DAYS } else { 1 };
            if at > 0
                && snapshot.id != proven
                && running_ms.saturating_sub(stored_ms) >= kept_days * DAY_MS
            {
                expired.push(snapshot);
            }
        }
        expired
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: i64 = 20_000 * DAY_MS + 12 * 3_600_000;

    /// The branch, the agent and the age in hours of each snapshot, in the order in which they were
    /// stored.
    fn listed(all: &[(&str, &str, i64)]) -> Snapshots {
        let one = |((branch, agent, hours), number): (&(&str, &str, i64), u64)| {
            let running_ms = NOW_MS - hours * 3_600_000;
            let label = Label {
                number,
                agent: (*agent).into(),
                state: "s".into(),
                turn: 1,
                bytes: 1,
                running_ms,
                lacks: None,
                replaces: Vec::new(),
            };
            let time = "2001-01-01T00:00:00Z";
            serde_json::json!({ "id": format!("{number}"), "hostname": branch, "time": time, "tags": Vec::from_iter(label.tags().split(',')) })
        };
        Snapshots::parse(
            &serde_json::Value::from_iter(all.iter().zip(1..).map(one)).to_string(),
            Vec::new(),
        )
        .expect("valid")
    }

    #[test]
    fn a_state_continues_only_a_branch_that_nobody_else_has_continued() {
        let all = listed(&[("shop", "a", 3), ("shop", "b", 2), ("shop-2", "c", 1)]);
        assert_eq!(all.branch_for("b", None, "moved"), "shop");
        assert_eq!(all.branch_for("restored", Some("2"), "new"), "shop");
        assert_eq!(all.branch_for("a", Some("1"), "shop"), "shop-3");
        assert_eq!(all.branch_for("d", None, "till"), "till");
    }

    #[test]
    fn old_snapshots_expire_except_the_newest_and_the_proven_one() {
        let mut all =
            Vec::from_iter([900, 800, 340, 50, 49, 20, 19].map(|hours| ("shop", "a", hours)));
        all.push(("till", "b", 900));
        let all = listed(&all);
        let expired = |now_ms| {
            Vec::from_iter(
                all.expired("shop", "2", now_ms)
                    .iter()
                    .map(|one| one.id.as_str()),
            )
        };
        assert_eq!(expired(NOW_MS), ["4", "3", "1"]);
        assert_eq!(expired(NOW_MS + 99 * DAY_MS), ["6", "5", "4", "3", "1"]);
    }
}
