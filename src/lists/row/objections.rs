//! Finds the rows whose own cells speak against their message: they refuse it, or say that they are
//! cancelled. Such a row is invalid. If it is hidden or excluded, an update cancels its earlier
//! message for a fact, and holds it for a guess.
//!
//! A cell does not count if its column is ignored, or if a condition asks for its value. In
//! advertising, a refusal under a heading that is fully known counts even then, and no condition can
//! ask for a refusal in words.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::compose::Composer;
use super::remark::RowRemark;
use crate::base::text::remark::{Remark, Remedy, remark};
use crate::lists::options::key::RowKey;
use crate::model::remark_code;
use crate::spreadsheet::meaning::cell::refuses_in_words;
use crate::spreadsheet::meaning::{Basis, Meaning, Objection};
use crate::spreadsheet::table::Row;

/// Maximum number of different values of a column whose meaning is cached.
const CACHED_MAX: usize = 1_000;

/// Each `u32` key is a row number.
#[derive(Default)]
pub(crate) struct Objections {
    /// A row's weightiest objection, with its column.
    rows: BTreeMap<u32, (Objection, u32)>,
    /// The rows whose objections are all guesses.
    guessed: BTreeSet<u32>,
    /// What each row plainly says. That matters to other lists even if it does not stop this one.
    facts: BTreeSet<(u32, Objection)>,
    /// The rows that refuse texts or advertising, plainly or under a heading that is partly known.
    possible_refusals: BTreeSet<u32>,
    /// The rows that fail a condition on consent, as with an empty cell.
    without_consent: BTreeSet<u32>,
    /// The numbers that refuse in some row, with that row. Empty among reminders, where relatives
    /// may share a number.
    refusing: BTreeMap<RowKey, u32>,
    /// In advertising with appointments: the other rows of those numbers, each with the row that
    /// refuses.
    covered: BTreeMap<u32, u32>,
}

struct Column<'a> {
    meaning: Meaning<'a>,
    cache: HashMap<&'a str, Option<(Objection, Basis)>>,
}

impl<'a> Column<'a> {
    fn read(&mut self, text: &'a str) -> Option<(Objection, Basis)> {
        if let Some(known) = self.cache.get(text) {
            return *known;
        }

        let objection = self.meaning.objection(text);
        let found = objection.map(|objection| (objection, self.meaning.basis(text)));
        if self.cache.len() < CACHED_MAX {
            self.cache.insert(text, found);
        }
        found
    }
}

impl Objections {
    /// A trial only looks for invalid rows, before the consent is chosen.
    pub(crate) fn find(composer: &Composer<'_>, is_trial: bool) -> Self {
        let mailing = &composer.mailing;
        let is_reminder = composer.has_appointments() && !composer.is_advertising;
        let advertising_counts = !is_reminder && composer.notice.is_none();

        let mut columns = BTreeMap::new();
        for index in mailing.columns().filter(|one| *one != mailing.phone_column) {
            let meaning = mailing.meaning(index, composer.quotes(index));
            let is_binding = composer.is_advertising && meaning.binds() && !is_trial;
            if is_binding || !mailing.is_ignored(index) {
                let cache = HashMap::new();
                columns.insert(index, Column { meaning, cache });
            }
        }

        let mut found = Self::default();
        for row in mailing.all_rows() {
            let mut objections = Vec::new();
            let mut is_meant_for_cancelled = false;
            for cell in &row.cells {
                let column = columns.get_mut(&cell.column);
                let Some((mut objection, mut basis)) =
                    column.and_then(|column| column.read(cell.text))
                else {
                    continue;
                };
                if !objection.is_refusal() && mailing.is_ignored(cell.column) {
                    continue;
                }
                let meaning = &columns[&cell.column].meaning;
                if objection == Objection::NoAdvertising
                    && !advertising_counts
                    && meaning.refuses_more_than_advertising(cell.text)
                {
                    objection = Objection::Refusal;
                }

                // A condition that leaves a value out confirms that its row is not to be sent.
                if !objection.is_refusal()
                    && mailing.filter.failing(&row).any(|one| one == cell.column)
                {
                    basis = Basis::Fact;
                }
                if basis == Basis::Fact {
                    found.facts.insert((row.number, objection));
                }

                let is_asked_for = mailing.filter.asks_for(cell.column, cell.text);
                let may_refuse = basis == Basis::Fact || meaning.concerns_texts && !is_asked_for;
                if objection.is_refusal() && may_refuse {
                    found.possible_refusals.insert(row.number);
                }

                let is_binding = composer.is_advertising
                    && objection.is_refusal()
                    && (meaning.binds() || refuses_in_words(cell.text));
                if is_asked_for && !is_binding {
                    is_meant_for_cancelled |= objection == Objection::Void;
                } else if advertising_counts || objection != Objection::NoAdvertising {
                    objections.push((objection, cell.column, basis));
                }
            }
            // A refund's notice goes to cancelled orders, whatever their second status says.
            if is_meant_for_cancelled {
                objections.retain(|(objection, ..)| *objection != Objection::Void);
            }

            let is_guess = |(.., basis): &(_, _, Basis)| *basis == Basis::Guess;
            if !objections.is_empty() && objections.iter().all(is_guess) {
                found.guessed.insert(row.number);
            }

            if let Some((objection, column, _)) = objections.into_iter().min() {
                found.rows.insert(row.number, (objection, column));
                if objection.is_refusal()
                    && !is_reminder
                    && let Some(key) = composer.key_of(&row)
                {
                    let first = found.refusing.entry(key.number()).or_insert(row.number);
                    if found.guessed.contains(first) {
                        *first = row.number;
                    }
                }
            }

            let withholds = |index: u32| {
                columns.get(&index).is_some_and(|Column { meaning, .. }| {
                    (advertising_counts || !meaning.is_about_advertising)
                        && meaning.withholds(row.text_in(index).unwrap_or_default())
                })
            };
            if mailing.filter.failing(&row).any(withholds) {
                found.without_consent.insert(row.number);
            }
        }

        if composer.has_appointments() && !found.refusing.is_empty() {
            let rows = mailing.all_rows();
            for row in rows.filter(|row| !found.rows.contains_key(&row.number)) {
                let number = composer.key_of(&row).map(RowKey::number);
                let refusing = number.and_then(|number| found.refusing.get(&number));
                found
                    .covered
                    .extend(refusing.map(|other| (row.number, *other)));
            }
        }
        found
    }

    pub(crate) fn of(&self, row: u32) -> Option<Objection> {
        self.rows.get(&row).map(|(objection, _)| *objection)
    }

    /// Whether the row's status plainly says that it is cancelled. A word in a note does not.
    pub(crate) fn plainly_says_cancelled(&self, row: u32) -> bool {
        self.facts.contains(&(row, Objection::Void))
    }

    /// Whether the row plainly refuses all texts, or advertising.
    pub(crate) fn plainly_refuses(&self, row: u32) -> bool {
        [Objection::Refusal, Objection::NoAdvertising]
            .iter()
            .any(|objection| self.facts.contains(&(row, *objection)))
    }

    /// Like [`Self::plainly_refuses`], and also by a guess that is enough for a hold.
    pub(crate) fn may_refuse(&self, row: u32) -> bool {
        self.possible_refusals.contains(&row)
    }

    /// Whether any row is stopped because it refuses.
    pub(crate) fn has_refusals(&self) -> bool {
        self.rows
            .values()
            .any(|(objection, _)| objection.is_refusal())
    }

    /// Whether nothing but a guess speaks against the row's message.
    pub(crate) fn are_only_guesses(&self, row: u32) -> bool {
        self.guessed.contains(&row) && !self.without_consent.contains(&row)
    }

    /// Whether the row has an objection, lacks the consent that a condition asks for, or is covered
    /// by another row's refusal.
    pub(crate) fn concern(&self, row: u32) -> bool {
        self.rows.contains_key(&row)
            || self.without_consent.contains(&row)
            || self.covered.contains_key(&row)
    }

    /// The numbers whose rows are left out although their refusal is only a guess.
    pub(crate) fn guessed_numbers(&self) -> BTreeSet<RowKey> {
        let guessed = self
            .refusing
            .iter()
            .filter(|(_, row)| self.are_only_guesses(**row));
        guessed.map(|(number, _)| *number).collect()
    }

    /// Whether the row would not object to a notice.
    pub(crate) fn refuses_only_advertising(&self, row: u32) -> bool {
        self.of(row) == Some(Objection::NoAdvertising)
    }

    /// The problem that makes the row invalid.
    pub(crate) fn problem(&self, composer: &Composer<'_>, row: &Row<'_>) -> Option<RowRemark> {
        let (objection, column) = self.rows.get(&row.number)?;
        let is_plain = composer.is_advertising && self.plainly_refuses(row.number);
        let remark = match objection {
            Objection::NoAdvertising if !composer.is_advertising => remark!(
                remark_code::REFUSES,
                "the cell says that the customer wants no advertising. Leave out the rows with this value, or say that this text is a notice",
                "광고 수신을 거부한 고객으로 적혀 있습니다. 이 값을 보낼 대상에서 빼거나, 광고가 아니라면 ‘안내’를 선택해 주세요"
            ).offering(Remedy::Notice),
            Objection::Refusal | Objection::NoAdvertising if is_plain => remark!(
                remark_code::REFUSES,
                "the cell says that the customer wants no such messages. Leave out the rows with this value",
                "수신을 거부한 고객으로 적혀 있습니다. 이 값을 보낼 대상에서 빼 주세요"
            ),
            Objection::Refusal if !self.may_refuse(row.number) => remark!(
                remark_code::REFUSES,
                "the cell may mean that the customer wants no such messages. If the column is about something else, ignore it. Otherwise leave out the rows with this value",
                "수신 거부일 수 있는 값입니다. 문자와 상관없는 열이라면 이 열과 상관없이 보내기를 선택하고, 아니라면 이 값을 보낼 대상에서 빼 주세요"
            ).offering(Remedy::IgnoreColumn),
            Objection::Refusal | Objection::NoAdvertising => remark!(
                remark_code::REFUSES,
                "the cell says that the customer wants no such messages. Leave out the rows with this value, or ignore the column if it means something else",
                "수신을 거부한 고객으로 적혀 있습니다. 이 값을 보낼 대상에서 빼거나, 다른 뜻의 열이라면 이 열과 상관없이 보내기를 선택해 주세요"
            ).offering(Remedy::IgnoreColumn),
            Objection::Void => remark!(
                remark_code::MARKED_VOID,
                "the cell says that the row is cancelled. Leave out the rows with this value, or select this value if the message is meant for them. If the column means something else, ignore it",
                "취소나 삭제라고 적혀 있습니다. 이 값을 보낼 대상에서 빼거나, 이런 행에 보내는 안내라면 이 값을 골라 주세요. 다른 뜻의 열이라면 이 열과 상관없이 보내기를 선택해 주세요"
            ),
            Objection::NotToSend => remark!(
                remark_code::MARKED_VOID,
                "the cell says no to sending. Leave out the rows with this value, or select this value if it means \"not sent yet\". If the column means something else, ignore it",
                "발송하지 않는 행으로 적혀 있습니다. 이 값을 보낼 대상에서 빼거나, 아직 보내지 않았다는 뜻이라면 이 값을 골라 주세요. 다른 뜻의 열이라면 이 열과 상관없이 보내기를 선택해 주세요"
            ),
        };

        Some(RowRemark {
            column: Some(composer.mailing.describe(*column)),
            ..RowRemark::new(row.number, remark)
        })
    }

    /// Why a number gets no message, if one of its rows refuses.
    pub(crate) fn of_number(&self, key: RowKey) -> Option<Remark> {
        self.refusing.get(&key.number()).map(differs)
    }

    /// The same for a row with an appointment, which must not be paired with a message.
    pub(crate) fn covering(&self, row: u32) -> Option<Remark> {
        self.covered.get(&row).map(differs)
    }
}

fn differs(row: &u32) -> Remark {
    remark!(
        remark_code::CONSENT_DIFFERS,
        "row {row} has the same number, and refuses messages. If this row is right, correct or delete that one",
        "같은 번호가 {row}행에는 수신 거부로 적혀 있습니다. 이 행이 맞다면 그 행을 고치거나 지워 주세요"
    )
}
