//! What a release does about the other versions of a message's key.
//!
//! A bulk release leaves a correction on hold while another version waits or may have arrived. It frees an
//! earlier version only if the newer ones were cancelled.
//!
//! Under `keep_first`, a bulk release sends no version if another is queued or may have arrived, or
//! if the original is not in this agent's inbox.

use std::cell::{Cell, RefCell};
use std::collections::{HashMap, HashSet};

use rusqlite::{Connection, Result};

use super::correction::Caution;
use super::lift::{Causes, Lift};
use super::outcome::{Changed, NAME_ITS_ID};
use super::replace::{Event, event_of};
use crate::config::Settings;
use crate::model::first;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::Holds;
use crate::operations::text::words;
use crate::policy::route;
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::rules::holds::other_sources::SourcesWithMessages;
use crate::store::inbox::rules::latest;
use crate::store::inbox::rules::skips::Bulk;
use crate::store::inbox::rules::versions::{self, OtherVersions, Standing};
use crate::store::inbox::{Move, Record};

/// How many messages get a warning, and how many versions each warning names.
const NAMED_MAX: usize = 3;

#[derive(Clone, Default)]
pub(crate) enum VersionRule {
    /// Each message is released by itself.
    #[default]
    Independent,
    /// Under `keep_first`, at most one version goes for each recipient: the newest of those that
    /// would have no hold left after this release.
    Newest(Lift),
    /// The other versions are cancelled.
    Replace,
}

/// Applies a [`VersionRule`]. It reads each event only once, so that a release of many versions
/// takes linear time.
#[derive(Default)]
pub(crate) struct Versions {
    pub(super) rule: VersionRule,
    /// Set if the action skips messages by the rule in `skips.rs`.
    pub(super) bulk: Option<Bulk>,
    /// The holds that were lifted so far.
    causes: RefCell<Causes>,
    /// The planned messages whose lookup was inconclusive.
    pub(super) unverified: RefCell<HashSet<i64>>,
    /// The held key conflicts that were released so far.
    pub(super) released_corrections: RefCell<Vec<i64>>,
    /// For a dry run, which must remember what it has released.
    pub(super) sources: SourcesWithMessages,
    /// See `edited_rows.rs`.
    pub(super) edited: RefCell<Vec<String>>,
    /// By source and key: the messages that may go.
    chosen: RefCell<HashMap<Event, HashSet<i64>>>,
    /// A correction stays on hold that another command could send.
    has_kept_correction: Cell<bool>,
    warnings: RefCell<Vec<String>>,
    /// Each caution of the replacements, with the ids that it applies to.
    cautions: RefCell<Vec<(Caution, Vec<MessageId>)>>,
}

impl Versions {
    pub(crate) fn new(rule: VersionRule) -> Self {
        Self {
            rule,
            ..Self::default()
        }
    }

    /// Whether a filter or a hold has selected the messages, instead of a person naming each.
    pub(super) fn is_for_selection(&self) -> bool {
        self.bulk.is_some() || matches!(self.rule, VersionRule::Newest(_))
    }

    /// Whether the rule lets this message go. False if a bulk release must leave it on hold, for
    /// the sake of another version.
    pub(crate) fn allow(
        &self,
        inbox: &Connection,
        record: &Record,
        settings: &Settings,
    ) -> Result<bool> {
        let VersionRule::Newest(lift) = &self.rule else {
            return Ok(true);
        };
        let keeps_first = route::keeps_first(settings, &record.message.kind);
        let is_contested = record.status != Status::Pending
            && (keeps_first || lift.needs_only_version(record))
            && versions::may_have_others(inbox, record)?;
        if !is_contested {
            return Ok(true);
        }

        let event = event_of(inbox, record)?;
        let mut chosen = self.chosen.borrow_mut();
        if !chosen.contains_key(&event) {
            let (source, key) = &event;
            let members = event_group::members(inbox, source, key)?;
            // An original that is unknown here may have been sent.
            let is_known = versions::has_original(&members, key);
            let allowed = match (is_known, keeps_first) {
                (false, _) => HashSet::new(),
                (true, true) => choose(inbox, &members, lift)?,
                (true, false) => only_version(inbox, &members)?,
            };
            chosen.insert(event.clone(), allowed);
        }
        let is_allowed = chosen[&event].contains(&record.id)
            && (keeps_first || latest::stands(inbox, record, |_| false)?);
        self.has_kept_correction
            .update(|has| has || !is_allowed && !keeps_first);
        Ok(is_allowed)
    }

    /// Notes a warning about the other versions. Call this for each message that is released beside
    /// them.
    pub(super) fn note_others(
        &self,
        inbox: &Connection,
        record: &Record,
        done: &mut Changed,
    ) -> Result<()> {
        if Caution::ends_advertising(inbox, record)? {
            self.note_caution(Caution::NoLongerAdvertising, record);
        }

        let mut warnings = self.warnings.borrow_mut();
        if warnings.len() <= NAMED_MAX && versions::may_have_others(inbox, record)? {
            let others = OtherVersions::of(inbox, record)?;
            warnings.extend(warning(record, &others));

            let open = others
                .all
                .into_iter()
                .filter(|(_, standing)| *standing != Standing::Failed);
            done.other_versions = open.map(|(other, _)| other).collect();
        }
        Ok(())
    }

    /// Notes the cautions of a replacement, and returns how many versions it cancels. Call this
    /// for each replacement.
    pub(super) fn note_replacement(&self, inbox: &Connection, record: &Record) -> Result<u32> {
        let others = OtherVersions::of(inbox, record)?;

        for caution in Caution::of(inbox, record, &others)? {
            self.note_caution(caution, record);
        }

        // A filter takes only the latest version.
        if self.bulk.is_none() {
            let later = latest::newer_versions(inbox, record)?;
            let newer_keys: HashSet<&str> = later
                .iter()
                .map(|one| one.message.dedup_key.as_str())
                .collect();
            for other in others.waiting() {
                if newer_keys.contains(Lineage::of(inbox, other)?.version_key()) {
                    self.note_caution(Caution::CancelsNewer, other);
                }
            }
        }
        Ok(others.waiting().count() as u32)
    }

    /// Notes the holds that a change has lifted.
    pub(super) fn note_change(&self, before: &Record, change: &Move) {
        let after = Holds::parse(change.reason.as_deref());
        self.causes.borrow_mut().count(&before.holds(), &after);
        if before.is_held_conflict() && change.to == Status::Pending {
            self.released_corrections.borrow_mut().push(change.id);
        }
    }

    fn note_caution(&self, caution: Caution, about: &Record) {
        let id = about.message.message_id.clone();
        let mut cautions = self.cautions.borrow_mut();
        match cautions.iter_mut().find(|(known, _)| *known == caution) {
            Some((_, ids)) => ids.push(id),
            None => cautions.push((caution, vec![id])),
        }
    }

    /// Appends what became of the other versions to the summary.
    pub(super) fn summarize(self, changed: &mut Changed, dry_run: bool) {
        if changed.replaced > 0 {
            let versions = words::count(changed.replaced, "other version", "other versions");
            let verb = if dry_run { "would cancel" } else { "cancelled" };
            changed.text += &format!(" The replacement {verb} {versions}.");
        }
        for (caution, ids) in self.cautions.into_inner() {
            let mut named = Vec::from_iter(ids.iter().take(NAMED_MAX).map(MessageId::to_string));
            if ids.len() > NAMED_MAX {
                named.push(format!("and {} more", ids.len() - NAMED_MAX));
            }
            changed.text += &format!(
                " Warning for {}: {}.",
                named.join(", "),
                caution.remark().text
            );
            changed.cautions.push(caution);
        }
        if matches!(self.rule, VersionRule::Newest(_)) {
            self.causes.into_inner().summarize(changed);
        }
        let edited = self.edited.into_inner();
        if !edited.is_empty() {
            let many = words::count(edited.len() as u32, "message", "messages");
            changed.text += &format!(
                " Warning: {many} will be held again with ROW_CHANGED when due: {}.",
                words::first_few(edited)
            );
        }
        changed.summarize_skips(dry_run, NAME_ITS_ID);
        if changed.passed_over > 0 {
            let versions = words::count(changed.passed_over, "version stays", "versions stay");
            changed.text += &format!(
                " {versions} on hold, because another version of the key waits, may have arrived, or is newer."
            );
        }
        if self.has_kept_correction.get() {
            changed.text += " `onceward release --all --replace` sends corrections instead of their unsent originals. If they are separate events, use --both.";
        }

        let mut warnings = self.warnings.into_inner();
        changed.has_other_versions = !warnings.is_empty();
        if warnings.len() > NAMED_MAX {
            warnings[NAMED_MAX] = "More messages have other versions too.".into();
        }
        if changed.has_other_versions {
            changed.text += &format!(" Warning: {}", warnings.join(" "));
        }
        if changed.has_other_versions && dry_run {
            changed.text += " To send a correction instead of an unsent version, use `onceward release --replace`.";
        }
    }
}

/// The message that waits, if every other one of its event has provably failed.
fn only_version(inbox: &Connection, members: &[Record]) -> Result<HashSet<i64>> {
    let mut open = HashSet::new();
    for member in members {
        if Standing::of(inbox, member)? != Standing::Failed {
            open.insert(member.id);
        }
        if open.len() > 1 {
            return Ok(HashSet::new());
        }
    }
    Ok(open)
}

/// Chooses one message for each recipient of an event, if no other waits or may have arrived.
fn choose(inbox: &Connection, members: &[Record], lift: &Lift) -> Result<HashSet<i64>> {
    let mut by_recipient = HashMap::<String, Vec<&Record>>::new();
    for member in members {
        if !member.wiped {
            let recipient = first::identity("", &member.message.recipient, &member.message.payload);
            by_recipient.entry(recipient).or_default().push(member);
        } else if Standing::of(inbox, member)? != Standing::Failed && !member.status.is_waiting() {
            return Ok(HashSet::new()); // it may have been for any of them
        }
    }

    let mut chosen = HashSet::new();
    for versions in by_recipient.values() {
        let Some(newest) = versions
            .iter()
            .filter(|one| lift.frees(one))
            .max_by_key(|one| one.id)
        else {
            continue;
        };
        if !has_rival(inbox, newest, versions)? {
            chosen.insert(newest.id);
        }
    }
    Ok(chosen)
}

/// Whether another version for the same recipient is queued, was sent or may have arrived.
fn has_rival(inbox: &Connection, newest: &Record, versions: &[&Record]) -> Result<bool> {
    let lineage = Lineage::of(inbox, newest)?;
    for other in versions {
        // After a restore, the release itself asks the vendor for a later version that stays on
        // hold.
        let is_checked =
            other.id > newest.id && other.is_held_conflict() && newest.has_incomplete_history();
        if is_checked || lineage.contains(other) {
            continue;
        }

        let standing = Standing::of(inbox, other)?;
        if !matches!(standing, Standing::OnHold | Standing::Failed) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// For a plain release: which other versions wait or were sent. `None` if none does.
fn warning(record: &Record, others: &OtherVersions) -> Option<String> {
    let mut clauses = Vec::new();
    for (standing, words) in [
        (Standing::Sent, "was sent"),
        (Standing::MayHaveArrived, "may have been sent"),
        (Standing::Queued, "is waiting to be sent"),
        (Standing::OnHold, "is on hold"),
    ] {
        for (version, its_standing) in &others.all {
            if *its_standing == standing {
                clauses.push(format!("{} {words}", version.message.message_id));
            }
        }
    }
    if others.lacks_original {
        let clause = "the original is not in this inbox, and may have been sent";
        clauses.insert(0, clause.into());
    }
    if clauses.is_empty() {
        return None;
    }

    if clauses.len() > NAMED_MAX {
        let more = clauses.split_off(NAMED_MAX).len();
        clauses.push(format!("{more} more"));
    }

    let id = &record.message.message_id;
    Some(format!(
        "{id} does not replace the other versions of its key: {}.",
        clauses.join("; ")
    ))
}

#[cfg(test)]
mod tests;
