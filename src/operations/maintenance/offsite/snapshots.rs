//! What a repository says about its snapshots: whose they are, which is the newest, and which have expired.
//!
//! A branch is restic's host name. Its snapshots are ordered by a counter, so a wrong clock cannot make the newest look old.

use std::collections::{BTreeMap, HashSet};

use jiff::Timestamp;
use serde::Deserialize;

use crate::operations::{Kind, Refusal};
use crate::service::offsite::KEPT_DAYS;

/// Other snapshots in the repository are never touched.
pub(super) const TAG: &str = "onceward";
const DAY_MS: i64 = 86_400_000;
/// One expiry removes at most this many days, so that a wrong clock cannot take the whole history. With two, it catches up after an outage.
const DAYS_REMOVED_MAX: usize = 2;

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
}

impl Label {
    pub(super) fn tags(&self) -> String {
        let Self { number, agent, state, turn, bytes } = self;
        format!("{TAG},number:{number},agent:{agent},state:{state},turn:{turn},bytes:{bytes}")
    }

    fn parse(tags: &[String]) -> Option<Self> {
        let tag = |name: &str| tags.iter().find_map(|tag| tag.strip_prefix(name)?.strip_prefix(':'));
        Some(Self {
            number: tag("number")?.parse().ok()?,
            agent: tag("agent")?.to_owned(),
            state: tag("state")?.to_owned(),
            turn: tag("turn")?.parse().ok()?,
            bytes: tag("bytes")?.parse().ok()?,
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
    /// As restic shows it.
    pub(super) fn short_id(&self) -> &str {
        self.id.get(..8).unwrap_or(&self.id)
    }
}

#[derive(Default)]
pub(super) struct Snapshots {
    /// Each branch has at least one, and the newest comes first.
    branches: BTreeMap<String, Vec<Snapshot>>,
    /// restic could not read some of them.
    pub(super) has_unreadable: bool,
}

impl Snapshots {
    pub(super) fn parse(json: &str, has_unreadable: bool) -> Result<Self, Refusal> {
        #[derive(Deserialize)]
        struct Listed {
            id: String,
            hostname: String,
            time: String,
            tags: Vec<String>,
        }
        let unreadable = |why: &dyn std::fmt::Display| {
            Refusal::new(Kind::BadData, format!("restic's list of snapshots is unreadable: {why}"))
        };
        let listed: Option<Vec<Listed>> = serde_json::from_str(json).map_err(|error| unreadable(&error))?;
        let mut branches = BTreeMap::<_, Vec<_>>::new();
        for Listed { id, hostname, time, tags } in listed.unwrap_or_default() {
            let Some(label) = Label::parse(&tags) else { continue };
            let at_ms = time.parse::<Timestamp>().map_err(|error| unreadable(&error))?.as_millisecond();
            branches.entry(hostname.clone()).or_default().push(Snapshot {
                id,
                branch: hostname,
                at_ms,
                label,
            });
        }
        for snapshots in branches.values_mut() {
            snapshots.sort_by(|one, other| (other.label.number, &other.id).cmp(&(one.label.number, &one.id)));
        }
        Ok(Self { branches, has_unreadable })
    }

    /// The newest first.
    pub(super) fn of(&self, branch: &str) -> &[Snapshot] {
        self.branches.get(branch).map_or(&[], Vec::as_slice)
    }

    pub(super) fn newest_of_each(&self) -> impl Iterator<Item = &Snapshot> {
        self.branches.values().filter_map(|snapshots| snapshots.first())
    }

    /// The newest snapshot of the branch with this name, or the snapshot with this id.
    pub(super) fn find(&self, name: &str) -> Option<&Snapshot> {
        let has_id = |snapshot: &&Snapshot| name.len() >= 8 && snapshot.id.starts_with(name);
        self.of(name).first().or_else(|| self.branches.values().flatten().find(has_id))
    }

    /// The branch whose newest snapshot is this agent's, or is the one that its server last stored or was restored from. Any other state
    /// begins a branch of its own, so that it neither hides nor expires another's snapshots.
    pub(super) fn branch_for(&self, agent: &str, continues: Option<&str>, host: &str) -> String {
        let continued = self.newest_of_each().find(|newest| Some(newest.id.as_str()) == continues);
        let own = continued.or_else(|| self.newest_of_each().find(|newest| newest.label.agent == agent));
        own.map(|newest| newest.branch.clone()).unwrap_or_else(|| {
            std::iter::once(host.to_owned())
                .chain((2_u32..).map(|count| format!("{host}-{count}")))
                .find(|name| !self.branches.contains_key(name))
                .expect("the names never run out")
        })
    }

    /// All stay for a day, and the last of each day for [`KEPT_DAYS`]. The newest and the proven one stay whatever their age.
    pub(super) fn expired(&self, branch: &str, proven: &str, now_ms: i64) -> Vec<&Snapshot> {
        let (mut days, mut expired, mut old_days) = (HashSet::new(), Vec::new(), Vec::new());
        for (at, snapshot) in self.of(branch).iter().enumerate() {
            let (age_ms, is_last_of_day) =
                ((now_ms - snapshot.at_ms).abs(), days.insert(snapshot.at_ms / DAY_MS));
            if at == 0 || snapshot.id == proven || age_ms < DAY_MS {
                continue;
            }
            if !is_last_of_day {
                expired.push(snapshot);
            } else if age_ms >= KEPT_DAYS * DAY_MS {
                old_days.push(snapshot);
            }
        }
        expired.extend(old_days.into_iter().rev().take(DAYS_REMOVED_MAX));
        expired
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: i64 = 20_000 * DAY_MS + 12 * 3_600_000;

    /// The branch, the agent and the age in hours of each snapshot, in the order in which they were stored.
    fn listed(all: &[(&str, &str, i64)]) -> Snapshots {
        let one = |((branch, agent, hours), number): (&(&str, &str, i64), u64)| {
            let label = Label { number, agent: (*agent).into(), state: "s".into(), turn: 1, bytes: 1 };
            let time = Timestamp::from_millisecond(NOW_MS - hours * 3_600_000).expect("a time").to_string();
            serde_json::json!({ "id": format!("{number}"), "hostname": branch, "time": time, "tags": Vec::from_iter(label.tags().split(',')) })
        };
        Snapshots::parse(&serde_json::Value::from_iter(all.iter().zip(1..).map(one)).to_string(), false)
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
        let mut all = Vec::from_iter([900, 800, 340, 50, 49, 20, 19, 700].map(|hours| ("shop", "a", hours)));
        all.push(("till", "b", 900));
        assert_eq!(expired(&listed(&all), "2", NOW_MS), ["4", "1", "3"]);
        let future = listed(&[("shop", "a", -9_000), ("shop", "a", 1)]);
        assert_eq!(expired(&future, "2", NOW_MS), ["1"]);
    }

    #[test]
    fn a_wrong_clock_takes_only_the_two_oldest_days() {
        let week = listed(&Vec::from_iter((0..7).rev().map(|days| ("shop", "a", days * 24))));
        for days_off in [-30, 365] {
            assert_eq!(expired(&week, "7", NOW_MS + days_off * DAY_MS), ["1", "2"]);
        }
    }

    fn expired<'a>(all: &'a Snapshots, proven: &str, now_ms: i64) -> Vec<&'a str> {
        all.expired("shop", proven, now_ms).into_iter().map(|snapshot| snapshot.id.as_str()).collect()
    }
}
