//! Tells a `hold` of the messages that an operator has held before. A message has room for one
//! operator's hold, so these keep the earlier one.

use super::apply::for_each_match;
use super::lift::OperatorHold;
use super::outcome::{Changed, REFUSED_MAX};
use crate::base::text::remark::{Remark, remark};
use crate::model::lifecycle::Status;
use crate::operations::text::words;
use crate::operations::{Filter, Operator, Refusal};
use crate::store::inbox::Record;

/// Why a named message cannot get a second operator's hold, and what follows from that.
pub(super) fn already_held(record: &Record, note: Option<&str>) -> Remark {
    let earlier = if with_note(note).is_among(&record.holds()) {
        "the same note, or also without one"
    } else {
        "another note"
    };
    remark!(
        "ALREADY_HELD",
        "it is already on hold, with {earlier}. Warning: it keeps that earlier hold instead, and will go when that is lifted. If it must not go, cancel it, or tell whoever held it: see `onceward show`",
        "이미 확인 대기 중인 메시지입니다. 먼저 지정한 확인 대기가 풀리면 발송되므로, 보내면 안 되는 메시지라면 ‘보내지 않기’를 눌러 주세요"
    )
}

pub(super) fn with_note(note: Option<&str>) -> OperatorHold {
    OperatorHold {
        note: Some(note.unwrap_or_default().to_owned()),
    }
}

#[derive(Default)]
pub(super) struct EarlierHolds {
    with_same_note: u32,
    with_other_note: u32,
    /// The ids of the first of those with another note.
    named: Vec<String>,
}

impl EarlierHolds {
    /// Counts them. Call this before the new holds are placed.
    pub(super) fn among(
        operator: &Operator,
        selection: &Filter,
        note: Option<&str>,
    ) -> Result<Self, Refusal> {
        let held = Filter {
            states: vec![Status::Held],
            ..selection.clone()
        };
        let same = with_note(note);

        let mut found = Self::default();
        for_each_match(operator, &held, |records| {
            for record in &records {
                if same.is_among(&record.holds()) {
                    found.with_same_note += 1;
                } else if OperatorHold::default().is_among(&record.holds()) {
                    found.with_other_note += 1;
                    if found.named.len() < REFUSED_MAX {
                        found.named.push(record.message.message_id.to_string());
                    }
                }
            }
            Ok(())
        })?;
        Ok(found)
    }

    /// Counts the messages with another note as unchanged, so that the command fails. The same note
    /// means that a command is repeated.
    pub(super) fn refuse(&self, changed: &mut Changed) {
        for id in &self.named {
            let why =
                "it keeps an earlier hold. If it must not go, cancel it, or tell whoever held it";
            changed.refuse(id, why.into());
        }
        changed.left += self.with_other_note - self.named.len() as u32;
    }

    pub(super) fn summarize(&self, changed: &mut Changed) {
        if self.with_other_note > 0 {
            let many = words::count(self.with_other_note, "match keeps", "matches keep");
            changed.text += &format!(
                " {many} an earlier hold with another note instead, and will go when that is lifted."
            );
        }

        // Without a new hold, this is only a repeat.
        if self.with_same_note > 0 && changed.changed > 0 {
            let many = words::count(self.with_same_note, "match was", "matches were");
            changed.text += &format!(
                " Warning: {many} already on hold with the same note, or also without one. `release --operator-hold` cannot tell those from yours."
            );
        }
    }
}
