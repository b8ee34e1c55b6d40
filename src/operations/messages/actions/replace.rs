//! `release --replace`: sends a correction instead of the other versions of its key.
//!
//! This file chooses the correction for each key, and asks the vendors and the shared outbox
//! whether another version may still reach the customer. The turn that releases the correction
//! tests the inbox again, and cancels the other versions (`apply.rs`).
//!
//! Versions that have expired, or have provably failed on every channel, are marked as handled and
//! can no longer be resent.

use std::collections::{BTreeMap, HashMap, HashSet};

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::apply::{filter_instead_of, for_each_match};
use super::change::{Action, Change};
use super::denial::{unreadable, unverified};
use super::outcome::{Changed, Outcome};
use super::run::Run;
use super::vendor_check::VendorCheck;
use super::wrong_text::WrongText;
use crate::base::kill;
use crate::base::text::remark::{Remark, remark};
use crate::base::text::shell;
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::operations::{Filter, Kind, Operator, Refusal, Request};
use crate::policy::route;
use crate::store::inbox::Record;
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::rules::latest;
use crate::store::inbox::rules::skips::{Bulk, newer_version};
use crate::store::inbox::rules::versions::{Obstacle, OtherVersions};
use crate::store::outbox::shared::Among;

/// The row limit when a shared outbox is searched for versions. A wildcard in a key can match other
/// keys' rows, which must not crowd out its own.
const SHARED_ROWS_MAX: u32 = 1_000;
const PLAIN_RELEASE: &str = "Without --replace, `release` sends this one as well";

/// A release that cancels the other versions. With a filter, it takes the latest version of each
/// key.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Replace {
    pub(crate) change: Change,
}

impl Request for Replace {
    const NAME: &'static str = "replace";
    const ACTS: bool = true;
    type Answer = Changed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Changed, Refusal> {
        let change = &self.change;
        if !matches!(change.action, Action::Release | Action::ReleaseNow) {
            return Err(Refusal::new(
                Kind::Usage,
                "only a release can replace other versions",
            ));
        }

        if change.operator_hold.is_some() {
            let problem = "cannot be combined with replace, which lifts every hold";
            return Err(Refusal::in_field(Kind::Conflict, "operator_hold", problem));
        }

        let mut run = Run::replacing(change, operator, who);
        let ids = match filter_instead_of(&change.messages, change.all.as_ref())? {
            Some(filter) => {
                run.skip_as(Bulk::Replace);
                self.newest_corrections(operator, filter, &mut run.changed)?
            }
            None => self.one_for_each_key(operator, &mut run.changed)?,
        };
        run.named(&ids, None)?;
        Ok(run.finish())
    }
}

/// A source and a key.
pub(super) type Event = (String, String);

impl Replace {
    pub(crate) fn new(change: Change) -> Self {
        Self { change }
    }

    /// The ids of the named messages. Of two with one key, neither is taken, because nothing says
    /// which is meant.
    fn one_for_each_key(
        &self,
        operator: &Operator,
        changed: &mut Changed,
    ) -> Result<Vec<String>, Refusal> {
        let reader = operator.read()?;
        let mut named = Vec::new();
        let mut ids_of_event = HashMap::<Event, HashSet<i64>>::new();
        for name in &self.change.messages {
            match self.find(operator, &reader, name) {
                Err(refusal) => changed.count(name, Outcome::NotFound(refusal)),
                Ok(record) => {
                    let event = event_of(&reader, &record)?;
                    ids_of_event
                        .entry(event.clone())
                        .or_default()
                        .insert(record.id);
                    named.push((record.message.message_id.to_string(), event));
                }
            }
        }

        let mut ids = Vec::new();
        for (id, event) in named {
            if ids_of_event[&event].len() == 1 {
                ids.push(id);
            } else {
                let why = "another of these messages has the same key. Name one for each key";
                changed.refuse(&id, why.into());
            }
        }
        Ok(ids)
    }

    /// Finds the message that a name stands for. A key stands for the version to which its
    /// application has returned, or for its only held correction. Without either, it stands for the last that was released, so that a repeat is harmless.
    fn find(
        &self,
        operator: &Operator,
        reader: &Connection,
        name: &str,
    ) -> Result<Record, Refusal> {
        let record = operator.find_event(reader, name, self.change.source.as_deref())?;
        if record.message.message_id.as_str() == name {
            return Ok(record);
        }

        let mut corrections =
            event_group::members(reader, &record.source, &record.message.dedup_key)?;
        for version in &corrections {
            if latest::is_wanted_again(reader, version)? {
                return Ok(version.clone());
            }
        }
        let is_released = |one: &&Record| one.is_conflict() && one.status != Status::Cancelled;
        let last_released = corrections.iter().rfind(is_released).cloned();

        corrections.retain(Record::is_held_conflict);
        if corrections.len() > 1 {
            let count = corrections.len();
            let text = format!(
                "{count} corrections have this key. Name one by its ID, which `onceward queue --trouble` shows"
            );
            return Err(Refusal::new(Kind::Conflict, text));
        }
        Ok(corrections.pop().or(last_released).unwrap_or(record))
    }

    /// The ids of the latest held version of each key that the filter matches, oldest first.
    fn newest_corrections(
        &self,
        operator: &Operator,
        filter: &Filter,
        changed: &mut Changed,
    ) -> Result<Vec<String>, Refusal> {
        let mut ids = Vec::new();
        if filter
            .states()
            .is_some_and(|states| !states.contains(&Status::Held))
        {
            return Ok(ids);
        }

        let held = Filter {
            states: vec![Status::Held],
            ..filter.clone()
        };

        let mut seen = HashSet::<Event>::new();
        let mut withdrawn = BTreeMap::<Event, String>::new();
        // The matches come newest first.
        for_each_match(operator, &held, |records| {
            let reader = operator.read()?;
            for record in &records {
                if !record.is_held_conflict() && !latest::is_wanted_again(&reader, record)? {
                    continue;
                }
                let event = event_of(&reader, record)?;
                let id = record.message.message_id.to_string();
                if latest::is_taken_back(&reader, record)? {
                    withdrawn.entry(event).or_insert(id);
                    continue;
                }

                // That a job has dropped a correction does not show that an earlier one is wanted again.
                if withdrawn.contains_key(&event)
                    && !latest::newer_versions(&reader, record)?.is_empty()
                {
                    continue;
                }
                if !seen.insert(event) {
                    continue;
                }

                match needs_a_person(&reader, record, &operator.settings)? {
                    None => ids.push(id),
                    Some(why) => changed.refuse(&id, why),
                }
            }
            Ok(())
        })?;

        // Of a key with no other correction, the newest is then skipped and named.
        for (event, id) in withdrawn {
            if seen.insert(event) {
                ids.push(id);
            }
        }

        ids.reverse();
        Ok(ids)
    }
}

/// Why a bulk replacement must not take this version for the correction. Unlike a skip, this makes
/// the command fail.
fn needs_a_person(
    inbox: &Connection,
    record: &Record,
    settings: &Settings,
) -> rusqlite::Result<Option<String>> {
    if let Some(newer) = newer_version(inbox, record, settings)? {
        return Ok(Some(format!(
            "the filter leaves out a newer version, {newer}"
        )));
    }
    if !route::keeps_first(settings, &record.message.kind)
        && !latest::stands(inbox, record, |_| false)?
    {
        return Ok(Some(
            "a newer version has ended without being cancelled".into(),
        ));
    }

    if let [hold, ..] = WrongText::among(&record.holds())[..] {
        return Ok(Some(hold.risk().text));
    }

    // It may be a cancellation whose column has been renamed.
    let others = OtherVersions::of(inbox, record)?;
    let disputed = others
        .waiting()
        .find(|other| other.holds().has(ReasonCode::RowChanged));
    Ok(disputed.map(|other| {
        format!(
            "its row may not have been intended as a message. See `onceward show {}`",
            shell::quoted(other.message.message_id.as_str())
        )
    }))
}

pub(super) fn event_of(inbox: &Connection, record: &Record) -> rusqlite::Result<Event> {
    let lineage = Lineage::of(inbox, record)?;
    Ok((record.source.clone(), lineage.event_key().to_owned()))
}

/// Whether to advise a replacement, judging by what is stored.
pub(crate) fn is_possible(inbox: &Connection, record: &Record) -> bool {
    (record.is_held_conflict() || latest::is_wanted_again(inbox, record) == Ok(true))
        && OtherVersions::of(inbox, record).is_ok_and(|others| others.obstacle().is_none())
}

/// Fails if another version may reach the customer in spite of the replacement. The turn tests the
/// inbox again.
pub(super) fn check(
    record: &Record,
    operator: &Operator,
    vendors: &VendorCheck<'_>,
) -> Result<(), Remark> {
    let read = || -> Result<_, Refusal> { Ok(OtherVersions::of(&*operator.read()?, record)?) };
    let mut others = read().map_err(unreadable)?;
    require_all_here(record, &others.key, operator)?;
    if record.holds().has(ReasonCode::OtherSource) {
        return Err(remark!(
            "VERSION_ELSEWHERE",
            "another source has a version of it, which it cannot replace. Cancel that one if it still waits: see `onceward show`. {PLAIN_RELEASE}",
            "같은 키의 다른 메시지가 다른 경로로 접수되어 대신 보낼 수 없습니다"
        ));
    }

    // A late "delivered" may be waiting at the vendor.
    if others.obstacle().is_none() {
        for (version, _) in &others.all {
            if version.delivery.is_some() {
                let destination = version.message.destination.as_str();
                vendors
                    .fetch_reports(destination, version)
                    .map_err(unverified)?;
            }
        }
        others = read().map_err(unreadable)?;
    }

    let _ = kill::point("replace-after-plan");
    match others.obstacle() {
        None => Ok(()),
        Some(Obstacle::Sent(id)) => Err(remark!(
            "VERSION_SENT",
            "another version, {id}, was sent, so it is too late to replace it. {PLAIN_RELEASE}",
            "같은 키의 다른 메시지가 이미 발송되어 대신 보낼 수 없습니다"
        )),
        Some(Obstacle::MayHaveArrived(id)) => {
            let id = shell::quoted(id.as_str());
            Err(remark!(
                "VERSION_IN_DOUBT",
                "another version, {id}, may have reached the customer: see `onceward show {id}`. {PLAIN_RELEASE}",
                "같은 키의 다른 메시지가 이미 발송되었을 수 있어 대신 보낼 수 없습니다"
            ))
        }
        Some(Obstacle::UnknownOriginal) => Err(remark!(
            "VERSION_IN_DOUBT",
            "its original is not in this inbox, and may have been sent. {PLAIN_RELEASE}",
            "원본이 이 서버에 없고 이미 발송되었을 수 있어 대신 보낼 수 없습니다"
        )),
    }
}

/// Fails if a shared outbox has a version that this agent does not own, because only its owner can
/// stop it.
fn require_all_here(record: &Record, key: &str, operator: &Operator) -> Result<(), Remark> {
    let Some(shared) = operator.shared_named(Some(&record.source)).next() else {
        return Ok(());
    };

    // The first finds the original, and the second its conflicts.
    for pattern in [key.to_owned(), format!("{key}#*")] {
        let filter = Filter {
            key: Some(pattern),
            ..Filter::default()
        };
        let routes = &operator.settings.routes;
        let rows = operator
            .ask_shared(shared, |server, this| {
                server.search(&filter, routes, this, SHARED_ROWS_MAX, Among::All)
            })
            .map_err(|why| {
                unverified(format!(
                    "another agent may have a version of it: {why}. Try again later"
                ))
            })?;

        let is_version = |other: &Record| {
            other.message.dedup_key == key
                || other
                    .relation
                    .as_ref()
                    .is_some_and(|relation| relation.parent == key)
        };
        let Some(row) = rows.iter().find(|row| is_version(&row.record)) else {
            continue;
        };

        let id = &row.record.message.message_id;
        let why = match &row.agent {
            Some(agent) => format!(
                "another version, {id}, is {} at the agent {agent}. Cancel that one on its server, and release this one without --replace",
                row.record.status
            ),
            None if row.record.status.is_finished() => {
                format!(
                    "another version, {id}, is {} in the shared outbox. {PLAIN_RELEASE}",
                    row.record.status
                )
            }
            None => format!(
                "another version, {id}, is still in the shared outbox. Run `onceward hold {}` here first",
                shell::quoted(id.as_str())
            ),
        };
        return Err(remark!(
            "VERSION_ELSEWHERE",
            "{why}",
            "같은 키의 다른 메시지가 이 서버에 없어 대신 보낼 수 없습니다. 서버 담당자에게 알려 주세요"
        ));
    }
    Ok(())
}
