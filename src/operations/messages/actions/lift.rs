//! Which holds a release lifts, and how many of each cause a release or a cancellation has ended.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::outcome::Changed;
use crate::model::lifecycle::Status;
use crate::model::reason::{Holds, InBulk, Reason, ReasonCode, markers};
use crate::store::inbox::Record;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::rules::holds::whole_list::ListHold;

/// How many causes a response lists.
pub(crate) const CAUSES_MAX: usize = 20;

/// Which holds a release lifts.
#[derive(Clone)]
pub(crate) enum Lift {
    All,
    /// As [`InBulk`] says of each hold.
    InBulk,
    /// The same, but a correction goes beside its other versions.
    InBulkWithVersions,
    Only(ReasonCode),
    /// With the keys of the lists that are on hold with another note, and so stay on hold.
    Operators(OperatorHold, Vec<String>),
}

impl Lift {
    /// Whether the release is meant for this message. An operator's hold acts as a filter.
    pub(super) fn applies_to(&self, record: &Record) -> bool {
        match self {
            Self::Operators(..) | Self::Only(_) => {
                self.remaining(record, record.holds()) != record.holds()
            }
            Self::All | Self::InBulk | Self::InBulkWithVersions => true,
        }
    }

    pub(super) fn is_in_bulk(&self) -> bool {
        matches!(self, Self::InBulk | Self::InBulkWithVersions)
    }

    /// Whether this frees the message only if no other version of its key can reach the customer.
    pub(super) fn needs_only_version(&self, record: &Record) -> bool {
        let is_conditional = |hold: Reason<'_>| hold.code.in_bulk() == InBulk::LiftedIfOnlyVersion;
        matches!(self, Self::InBulk) && record.holds().iter().any(is_conditional)
    }

    /// Whether the message is on hold, and this would return it to the queue.
    pub(super) fn frees(&self, record: &Record) -> bool {
        matches!(record.status, Status::Held | Status::Parked)
            && self.remaining(record, record.holds()).is_empty()
    }

    /// Which of these holds of a message are left after the release.
    pub(super) fn remaining<'a>(&self, record: &Record, holds: Holds<'a>) -> Holds<'a> {
        match self {
            Self::Only(code) => holds.without(*code),
            Self::Operators(hold, spared) => {
                let has_note = hold.is_among(&holds);
                let list = list_keys::list_key(&record.message.dedup_key);
                let is_spared = spared.iter().any(|one| Some(one.as_str()) == list);
                // The list's note does not stand for a message's own hold that has it too.
                let is_own = hold.note.is_some() && holds.has(ReasonCode::ListHold) && !is_spared;
                holds.only(|code| match code {
                    ReasonCode::Hold => !has_note || is_own,
                    ReasonCode::ListHold => is_spared,
                    _ => true,
                })
            }
            Self::InBulk | Self::InBulkWithVersions
                if holds
                    .iter()
                    .any(|hold| hold.code.in_bulk() == InBulk::LiftedAlone) =>
            {
                holds.only(|code| code.in_bulk() != InBulk::LiftedAlone)
            }
            Self::InBulk | Self::InBulkWithVersions => holds.only(is_kept),
            Self::All => Holds::default(),
        }
    }
}

fn is_kept(code: ReasonCode) -> bool {
    code.in_bulk() == InBulk::Kept
}

/// Whether a bulk release would lift none of this message's holds.
pub(crate) fn is_kept_in_bulk(record: &Record) -> bool {
    let holds = record.holds();
    !holds.is_empty() && holds.iter().all(|hold| is_kept(hold.code))
}

/// Lifts only the holds that `hold` placed.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OperatorHold {
    /// Only the holds with this note. An empty one selects the holds without a note.
    pub(crate) note: Option<String>,
}

impl OperatorHold {
    /// The release that lifts this hold, also from the lists that have it.
    pub(super) fn lift(&self, inbox: &Connection) -> rusqlite::Result<Lift> {
        let mut lists = ListHold::all(inbox)?;
        lists.retain(|(_, hold)| !self.has_note(&hold.note));
        let spared = lists.into_iter().map(|(list, _)| list).collect();
        Ok(Lift::Operators(self.clone(), spared))
    }

    pub(crate) fn is_among(&self, holds: &Holds<'_>) -> bool {
        let stored = holds.iter().find_map(Reason::operators_note);
        stored.is_some_and(|stored| self.has_note(stored))
    }

    fn has_note(&self, stored: &str) -> bool {
        self.note
            .as_deref()
            .is_none_or(|wanted| comparable(wanted) == comparable(stored))
    }

    /// The hold in a sentence.
    pub(super) fn describe(&self) -> String {
        match self.note.as_deref().map(comparable) {
            None => "an operator's hold".into(),
            Some(markers::NO_NOTE) => "an operator's hold without a note".into(),
            Some(note) => format!("an operator's hold with the note {note:?}"),
        }
    }
}

/// A note without the spaces that a form drops.
fn comparable(note: &str) -> &str {
    match note.trim() {
        "" => markers::NO_NOTE,
        note => note,
    }
}

/// The holds of one cause that a release has lifted.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LiftedHold {
    /// The hold's reason code.
    pub code: ReasonCode,
    /// For the code HOLD, whose notes count as different causes: the note.
    pub note: Option<String>,
    /// The number of messages.
    pub count: u32,
}

impl LiftedHold {
    pub(crate) fn reason(&self) -> Reason<'_> {
        Reason {
            code: self.code,
            detail: self.note.as_deref().unwrap_or_default(),
        }
    }
}

/// Counts lifted holds by their code and note.
#[derive(Default)]
pub(super) struct Causes(BTreeMap<(&'static str, Option<String>), LiftedHold>);

impl Causes {
    /// Counts the holds that a message has lost.
    pub(super) fn count(&mut self, before: &Holds<'_>, after: &Holds<'_>) {
        for Reason { code, detail } in before.iter().filter(|hold| !after.has(hold.code)) {
            let note = (code == ReasonCode::Hold).then(|| comparable(detail).to_owned());
            let cause = self.0.entry((code.as_str(), note.clone()));
            let none = LiftedHold {
                code,
                note,
                count: 0,
            };
            cause.or_insert(none).count += 1;
        }
    }

    /// The most frequent causes, and the same in words.
    pub(super) fn most_frequent(self) -> (Vec<LiftedHold>, String) {
        let total = self.0.len();
        let mut causes = Vec::from_iter(self.0.into_values());
        causes.sort_by_key(|cause| Reverse(cause.count));
        causes.truncate(CAUSES_MAX);

        let mut counts = Vec::new();
        for LiftedHold { code, note, count } in &causes {
            let note = note.as_ref().map(|note| format!(" {note:?}"));
            counts.push(format!(
                "{count} {}{}",
                code.as_str(),
                note.unwrap_or_default()
            ));
        }
        if total > CAUSES_MAX {
            counts.push(format!("and {} more", total - CAUSES_MAX));
        }
        (causes, counts.join(", "))
    }

    /// Adds the most frequent causes to a release's response, and to its summary if there are
    /// several.
    pub(super) fn summarize(mut self, changed: &mut Changed) {
        // A list's later rows inherit the hold that its first messages have under the operator's note.
        let inherited = (ReasonCode::ListHold.as_str(), None);
        if self.0.values().filter(|one| one.note.is_some()).count() == 1
            && let Some(rows) = self.0.remove(&inherited)
            && let Some(own) = self.0.values_mut().find(|one| one.note.is_some())
        {
            own.count += rows.count;
        }

        let total = self.0.len();
        let (lifted, counts) = self.most_frequent();
        changed.lifted = lifted;
        if total < 2 {
            return;
        }
        changed.text += &format!(" The holds have {total} causes: {counts}.");

        if changed
            .lifted
            .iter()
            .any(|cause| cause.code == ReasonCode::Hold)
        {
            changed.text +=
                " `onceward release --operator-hold=NOTE` lifts only the holds with one note.";
        }
    }
}
