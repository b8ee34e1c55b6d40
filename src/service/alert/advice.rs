//! The part of an alert that depends on how its messages stand now: the buttons that the page has
//! for them, and the originals that go unless somebody decides.
//!
//! It judges by a sample, and names no button that it is unsure of. If the inbox cannot be read,
//! the alert goes without this part.

use rusqlite::{Connection, Result};

use crate::base::clock;
use crate::base::text::format;
use crate::base::text::language::Language::{En, Ko};
use crate::config::Settings;
use crate::model::problem::{Problem, ProblemKind};
use crate::model::reason::ReasonCode;
use crate::service::problems::corrections::{can_be_replaced, is_template_at_fault, uncorrected};
use crate::store::inbox::queries::attention;
use crate::store::inbox::rules::same_text::SameTexts;
use crate::store::inbox::rules::skips::is_offered_in_bulk;
use crate::store::inbox::{self, Explained, Record};
use crate::wording::buttons::{Button, point_to};
use crate::wording::corrections::{self, Uncorrected};
use crate::wording::messages::{self, Trouble};

/// The most messages to examine for an alert that is composed in every round.
const SAMPLE: u32 = 20;
/// The most corrections to examine for an alert that is sent once.
const CORRECTIONS_MAX: usize = 1_000;

/// Sentences to append to an alert, with a leading space.
#[derive(Default)]
pub(super) struct Advice {
    pub(super) english: String,
    pub(super) korean: String,
    /// Whether `korean` takes the place of the usual advice on these messages.
    pub(super) replaces_usual: bool,
}

pub(super) struct Adviser<'a> {
    pub(super) inbox: &'a Connection,
    pub(super) settings: &'a Settings,
}

impl Advice {
    /// English alerts are for administrators, who get a command instead.
    fn for_staff(button: Button) -> Self {
        Self {
            korean: point_to(Ko, [button]),
            ..Self::default()
        }
    }
}

impl Adviser<'_> {
    pub(super) fn on_problem(&self, problem: &Problem) -> Result<Advice> {
        match problem.kind {
            ProblemKind::AccountTrouble => {
                Ok(self.send_all_again(&problem.subject)?.unwrap_or_default())
            }
            ProblemKind::Held | ProblemKind::Parked => {
                let rows =
                    attention::still_current(self.inbox, problem.kind, clock::wall_ms(), SAMPLE)?;
                self.with_originals(Advice::default(), &rows)
            }
            _ => Ok(Advice::default()),
        }
    }

    pub(super) fn on_group(&self, group: &Explained) -> Result<Advice> {
        if group.reported.of_account.count > 0 {
            let one_by_one = Advice {
                korean: format!(" {}", messages::advice(Ko, Trouble::Undelivered, None)),
                ..Advice::default()
            };
            return Ok(self
                .send_all_again(&group.trouble.destination)?
                .unwrap_or(one_by_one));
        }

        let advice = match Trouble::of(group.trouble.status) {
            Trouble::Unknown => return Ok(Advice::for_staff(Button::RecordAnswer)),
            Trouble::Expired if self.sample(group)?.iter().any(Record::is_copy) => {
                return Ok(Advice {
                    english: format!(" {}", messages::advice(En, Trouble::Expired, group.code)),
                    ..Advice::for_staff(Button::Handled)
                });
            }
            Trouble::Rejected | Trouble::Undelivered | Trouble::Expired => {
                return Ok(Advice::for_staff(Button::Handled));
            }
            Trouble::Held if group.code == Some(ReasonCode::OtherContent) => Advice::for_staff(Button::Compare),
            Trouble::Held if group.code == Some(ReasonCode::ListHold) => Advice {
                english: " To end that hold, continue sending on the list's page, or run the release that `onceward batch NAME` shows.".into(),
                ..Advice::default()
            },
            Trouble::Held => Advice::default(),
            Trouble::Parked if group.lacks_kakao_channel => Advice {
                english: " Add it, reload the settings, and then use `release`.".into(),
                ..Advice::default()
            },
            Trouble::Parked if self.sample(group)?.iter().any(is_template_at_fault) => Advice {
                english: " A template in the settings has such a character. Correct it, and reload the settings.".into(),
                korean: format!(" {}", messages::mend_template(Ko)),
                replaces_usual: true,
            },
            Trouble::Parked if self.is_mended_by_correction(group)? => Advice {
                english: " Correct it in the application under the same key, and send the correction with `release --replace`.".into(),
                ..Advice::for_staff(Button::SendInstead)
            },
            Trouble::Parked => Advice::for_staff(Button::DoNotSend),
        };
        self.with_originals(advice, &group.rows)
    }

    /// Whether the group has a message that must be decided by this time: a correction whose original
    /// can go by then, or a message that a later row has put on hold, and that is due by then.
    pub(super) fn has_original_due_by(&self, group: &Explained, time_ms: i64) -> Result<bool> {
        use ReasonCode::{NumberCorrected, RowChanged, TextCorrected};

        if matches!(
            group.code,
            Some(NumberCorrected | RowChanged | TextCorrected)
        ) {
            let newest = &group.rows[group.rows.len().saturating_sub(CORRECTIONS_MAX)..];
            let held = inbox::records(self.inbox, newest)?;
            return Ok(held.iter().any(|one| one.message.not_before_ms <= time_ms));
        }

        let versions = self.originals(&group.rows)?;
        Ok(versions
            .iter()
            .any(|version| version.at_ms.is_none_or(|at_ms| at_ms <= time_ms)))
    }

    /// The queued versions that the newest of these rows correct.
    fn originals(&self, rows: &[i64]) -> Result<Vec<Uncorrected>> {
        let newest = &rows[rows.len().saturating_sub(CORRECTIONS_MAX)..];
        uncorrected(
            self.inbox,
            self.settings,
            &inbox::records(self.inbox, newest)?,
        )
    }

    fn sample(&self, group: &Explained) -> Result<Vec<Record>> {
        let rows = &group.rows[..group.rows.len().min(SAMPLE as usize)];
        inbox::records(self.inbox, rows)
    }

    fn is_mended_by_correction(&self, group: &Explained) -> Result<bool> {
        if !group.code.is_some_and(messages::needs_correction) {
            return Ok(false);
        }

        for record in self.sample(group)? {
            if !can_be_replaced(self.inbox, &record)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Adds the warning about the queued versions that these rows correct.
    fn with_originals(&self, mut advice: Advice, rows: &[i64]) -> Result<Advice> {
        let versions = self.originals(rows)?;

        let zone = &self.settings.agent.timezone;
        let in_english = |ms| format::time(ms, clock::wall_ms(), zone);
        let in_korean = |ms| {
            clock::local(ms, zone)
                .strftime("%-m월 %-d일 %H:%M")
                .to_string()
        };

        advice.english += &corrections::warning(En, &versions, in_english);
        advice.korean += &corrections::warning(Ko, &versions, in_korean);
        Ok(advice)
    }

    /// Points to "Send all again", if that would send a message that this account has lost.
    fn send_all_again(&self, destination: &str) -> Result<Option<Advice>> {
        let Self { inbox, settings } = *self;
        if settings.destination(destination).is_none() {
            return Ok(None);
        }

        let rows = attention::lost_to_account(inbox, destination, clock::wall_ms(), SAMPLE)?;
        let mut texts = SameTexts::default();
        for record in inbox::records(inbox, &rows)? {
            if is_offered_in_bulk(inbox, &record, settings, &mut texts)? {
                return Ok(Some(Advice {
                    english: point_to(En, [Button::SendAllAgainAtHome]),
                    ..Advice::for_staff(Button::SendAllAgainAtHome)
                }));
            }
        }
        Ok(None)
    }
}
