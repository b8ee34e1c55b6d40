//! Decides whether a destination is the same one under a new name.
//!
//! At startup, the names and accounts in `inbox.db` are paired with the configured destinations,
//! from the strongest evidence to the weakest:
//!
//! 1. the same name, account and non-secret settings;
//! 2. the same account and settings;
//! 3. the same name and account, or the same name if no account is stored;
//! 4. the same account.
//!
//! A rule applies only if exactly one destination fits. A name that stays unpaired gets
//! *candidates*: the destinations that may be its successor. They inherit its opt-outs, but not its
//! messages.
//!
//! If two names are swapped, or another destination takes the old name, messages follow their
//! account, except unsent ones whose route still has the old name. Opt-outs with that name then
//! cover both destinations. The opt-outs of a removed destination cover the other destinations of
//! its account. An opt-out keeps the name under which it was added, and after a plain rename it can
//! be removed under either name.
//!
//! # Invariants
//!
//! - **A destination is its account, not its name.** `destinations/relabel.rs` gives its rows in `inbox.db` the
//!   new name, so no query has to know about renames. Names from outside, such as those in opt-outs
//!   and outbox rows, go through `Names`.

/// Identifies the account. Hashed because its URL may contain a token.
pub(in crate::store::inbox) fn account_hash(destination: &DestinationSettings) -> String {
    fingerprint::of_parts("", "", &destination.account())
}

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::holds::mocks;
use crate::config::{DestinationSettings, Settings};
use crate::model::condition::Scope;
use crate::model::fingerprint;
use crate::model::message::{DestinationName, Message};
use crate::policy::consent::OptOut;
use crate::store::db::{self, Lossy};
use crate::store::inbox::{Meta, meta};

/// The current and former names of destinations.
#[derive(Clone, PartialEq, Default, Serialize, Deserialize)]
pub(crate) struct Names {
    /// The destinations that were configured when the agent last started, each with its
    /// [`Configured::profile`].
    pub(in crate::store::inbox) configured: BTreeMap<String, String>,
    pub(in crate::store::inbox) former: BTreeMap<String, Former>,
    /// The names that had `bulk_resend = false` when they were last configured.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(in crate::store::inbox) without_bulk_resend: BTreeSet<String>,
    /// Every name that a destination of this agent has had.
    #[serde(default)]
    ever: BTreeSet<String>,
    /// The destinations that were, or could have been, the mock vendor at the last start or reload.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(in crate::store::inbox) mocks: mocks::Candidates,
}

/// What became of a former name. Another destination may be using the name now.
#[derive(Clone, PartialEq, Default, Serialize, Deserialize)]
pub(in crate::store::inbox) struct Former {
    /// The current name, if the rename is certain and no destination has used the former name after
    /// that rename.
    renamed_to: Option<String>,
    /// The destinations that have, or may have, had this name. Opt-outs scoped to the name cover
    /// all of them.
    heirs: BTreeSet<String>,
    /// False if `heirs` is a guess. A guess is dropped if the original destination is configured
    /// again.
    is_certain: bool,
}

/// A destination in the current settings.
pub(in crate::store::inbox) struct Configured {
    pub(in crate::store::inbox) name: String,
    pub(in crate::store::inbox) account: String,
    /// A hash of the non-secret settings, such as the sender. Its format may change, because it
    /// only distinguishes destinations that share an account.
    pub(in crate::store::inbox) profile: String,
}

/// The account of each name in `inbox.db`. Release 0.1.0 did not record accounts.
pub(in crate::store::inbox) type Stored = BTreeMap<String, Option<String>>;

/// A rule that pairs a stored name with a configured destination.
type IsSame<'a> = &'a dyn Fn(&String, &Configured) -> bool;

/// How the settings differ from those of the last start.
#[derive(Default)]
pub(in crate::store::inbox) struct Changes {
    pub(in crate::store::inbox) renames: BTreeMap<String, String>,
    /// For each name that lost its destination without a certain rename: the destinations that may
    /// be the same one.
    pub(in crate::store::inbox) candidates: BTreeMap<String, BTreeSet<String>>,
    /// Destinations that have kept both name and account.
    unchanged: BTreeSet<String>,
}

impl Names {
    pub(crate) fn read(inbox: &Connection) -> rusqlite::Result<Self> {
        let key = Meta::DestinationNames;
        let Some(json) = meta(inbox, key)? else {
            return Ok(Self::default());
        };

        // Fail if the record is damaged. Treating it as empty would lift the opt-outs that are
        // scoped to former names.
        serde_json::from_str(&json)
            .map_err(|_| db::other(format!("the row {:?} of meta is damaged", key.as_str())))
    }

    /// The names as they would be after a start with these settings, for read-only commands.
    pub(crate) fn under(inbox: &Connection, settings: &Settings) -> rusqlite::Result<Self> {
        let names = Self::read(inbox)?;
        let configured = Configured::all(settings);
        let stored = stored(inbox)?;
        let changes = names.changes(&stored, &configured);
        Ok(names
            .including(&stored, &configured)
            .after(&changes, &configured))
    }

    /// The name that a destination has now. It is `name` unless a rename is certain.
    pub(crate) fn current<'a>(&'a self, name: &'a str) -> &'a str {
        self.former
            .get(name)
            .and_then(|former| former.renamed_to.as_deref())
            .unwrap_or(name)
    }

    /// If a message from an outbox names its destination by a former name, replaces that with the
    /// current name.
    pub(crate) fn update(&self, message: &mut Message) {
        message.destination = DestinationName::new(self.current(message.destination.as_str()));
    }

    /// The former names that [`Self::current`] maps to `name`.
    pub(crate) fn aliases<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a String> {
        self.former
            .keys()
            .filter(move |old| *old != name && self.current(old) == name)
    }

    /// Whether a destination has this name, or ever had it.
    pub(crate) fn has_had(&self, name: &str) -> bool {
        self.ever.contains(name) || self.former.contains_key(name)
    }

    /// Whether a destination that is no longer configured had `bulk_resend = false`.
    pub(crate) fn forbade_bulk_resend(&self, name: &str) -> bool {
        self.without_bulk_resend.contains(name)
    }

    /// Adds a copy of each opt-out for every destination that has, or may have, had the name in its
    /// scope. An opt-out with a name that none has ever had covers all destinations.
    pub(crate) fn extend_opt_outs(&self, scopes: &mut Vec<OptOut>) {
        for scope in scopes.iter_mut().filter(|_| !self.ever.is_empty()) {
            let mut known = self.ever.iter().chain(self.former.keys());
            if !known.any(|name| scope.covers_destination(name)) {
                scope.destination.clear();
            }
        }

        let mut inherited = Vec::new();
        for (name, former) in &self.former {
            let scoped_to_name = scopes
                .iter()
                .filter(|scope| scope.destination.trim().eq_ignore_ascii_case(name));
            for scope in scoped_to_name {
                let copy = |heir: &String| OptOut {
                    destination: heir.clone(),
                    ..scope.clone()
                };
                inherited.extend(former.heirs.iter().map(copy));
            }
        }

        scopes.extend(inherited);
    }

    /// Pairs the stored names with the configured destinations, from the strongest evidence to the
    /// weakest.
    pub(in crate::store::inbox) fn changes(
        &self,
        stored: &Stored,
        configured: &[Configured],
    ) -> Changes {
        let same_account =
            |old: &String, new: &Configured| stored[old].as_ref() == Some(&new.account);
        let same_profile = |old: &String, new: &Configured| {
            same_account(old, new) && self.configured.get(old) == Some(&new.profile)
        };
        let rules: [IsSame<'_>; 4] = [
            &|old, new| *old == new.name && same_profile(old, new),
            &same_profile,
            &|old, new| *old == new.name && (same_account(old, new) || stored[old].is_none()),
            &same_account,
        ];

        let mut changes = Changes::default();
        let mut unpaired: Vec<&String> = stored.keys().collect();
        let mut new: Vec<&Configured> = configured.iter().collect();
        for is_same in rules {
            let mut taken = Vec::new();
            unpaired.retain(|old| {
                let fitting: Vec<_> = new.iter().filter(|one| is_same(old, one)).collect();
                let [found] = fitting[..] else {
                    return true;
                };

                taken.push(found.name.clone());
                if found.name == **old {
                    changes.unchanged.insert(found.name.clone());
                } else {
                    changes.renames.insert((*old).clone(), found.name.clone());
                }
                false
            });
            new.retain(|one| !taken.contains(&one.name));
        }

        for old in unpaired {
            let has_name = |one: &Configured| one.name == *old;
            let mut on_account: BTreeSet<String> = configured
                .iter()
                .filter(|one| same_account(old, one))
                .map(|one| one.name.clone())
                .collect();
            let is_new = |name: &String| new.iter().any(|one| one.name == *name);

            if configured.iter().any(has_name) {
                on_account.retain(is_new);
                changes.candidates.insert(old.clone(), on_account);
            } else if on_account.contains(self.current(old)) {
                // A restore has brought back rows from before the rename.
                changes
                    .renames
                    .insert(old.clone(), self.current(old).to_owned());
            } else if self.configured.is_empty() || self.configured.contains_key(old) {
                // The successor may have been added at an earlier start, or may have changed its
                // account along with its name.
                if on_account.iter().any(is_new) {
                    on_account.retain(is_new);
                } else {
                    on_account.extend(new.iter().map(|one| one.name.clone()));
                }
                changes.candidates.insert(old.clone(), on_account);
            }
        }

        changes.candidates.retain(|_, names| !names.is_empty());
        changes
    }

    /// Adds these destinations to those that the agent has had.
    pub(in crate::store::inbox) fn including(
        mut self,
        stored: &Stored,
        configured: &[Configured],
    ) -> Self {
        let earlier = stored.keys().chain(self.configured.keys());
        self.ever.extend(earlier.cloned());
        self.ever
            .extend(configured.iter().map(|one| one.name.clone()));
        self
    }

    /// The names after these changes.
    pub(in crate::store::inbox) fn after(
        &self,
        changes: &Changes,
        configured: &[Configured],
    ) -> Self {
        let configured: BTreeMap<_, _> = configured
            .iter()
            .map(|one| (one.name.clone(), one.profile.clone()))
            .collect();
        let successors = |name: &String| {
            changes
                .renames
                .get(name)
                .into_iter()
                .chain(changes.candidates.get(name).into_iter().flatten())
        };

        // Drop a guess if its original destination is configured again.
        let mut former = self.former.clone();
        former.retain(|name, one| {
            one.is_certain
                || self.configured.contains_key(name)
                || !changes.unchanged.contains(name)
        });

        // Earlier names follow their heirs through the new changes.
        for one in former.values_mut() {
            let inherited: Vec<String> = one.heirs.iter().flat_map(successors).cloned().collect();
            one.heirs.retain(|heir| {
                configured.contains_key(heir) || !changes.renames.contains_key(heir)
            });
            one.heirs.extend(inherited);
            one.renamed_to = one
                .renamed_to
                .take()
                .map(|to| changes.renames.get(&to).cloned().unwrap_or(to));
        }

        // Add the names that have just become former ones.
        for name in changes.renames.keys().chain(changes.candidates.keys()) {
            let one = former.entry(name.clone()).or_default();
            one.heirs.extend(successors(name).cloned());
            one.renamed_to = changes.renames.get(name).cloned();
            one.is_certain |= one.renamed_to.is_some();
        }

        // A name that is in use means its own destination.
        for (name, one) in &mut former {
            if configured.contains_key(name) {
                one.renamed_to = None;
            }
        }

        Self {
            configured,
            former,
            ..self.clone()
        }
    }
}

impl Configured {
    pub(in crate::store::inbox) fn all(settings: &Settings) -> Vec<Self> {
        let describe = |one: &DestinationSettings| Self {
            name: one.name.clone(),
            account: account_hash(one),
            profile: fingerprint::of_parts("", "", &format!("{:?}", one.adapter())),
        };
        settings.destinations.iter().map(describe).collect()
    }
}

pub(in crate::store::inbox) fn stored(inbox: &Connection) -> rusqlite::Result<Stored> {
    let mut stored = inbox
        .prepare("SELECT name FROM destination WHERE name <> ?1")?
        .query_map([Scope::All.as_str()], |row| Ok((row.lossy("name")?, None)))?
        .collect::<rusqlite::Result<Stored>>()?;

    let mut select = inbox.prepare("SELECT destination, account FROM vendor_account")?;
    let accounts = select.query_map([], |row| {
        Ok((row.lossy("destination")?, row.lossy("account")?))
    })?;
    for row in accounts {
        let (name, account) = row?;
        stored.insert(name, account);
    }
    Ok(stored)
}
