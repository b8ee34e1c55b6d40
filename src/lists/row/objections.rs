//! Finds the rows whose own cells speak against their message: they refuse it, or say that they are
//! cancelled. Such a row is invalid. If it is hidden or excluded, an update cancels its earlier
//! message for a fact, and holds it for a guess.
//!
//! A cell does not count if its column is ignored, or if a condition asks for its value.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::compose::Composer;
use super::remark::RowRemark;
use crate::base::text::remark::{Remark, remark};
use crate::lists::options::key::RowKey;
use crate::model::remark_code;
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
    /// The rows that fail a condition on consent, as with an empty cell.
    without_consent: BTreeSet<u32>,
    /// The numbers that refuse in some row, with that row. Empty among appointments, where
    /// relatives may share a number.
    refusing: BTreeMap<RowKey, u32>,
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
    pub(crate) fn find(composer: &Composer<'_>) -> Self {
        let mailing = &composer.mailing;
        let advertising_counts = composer.is_advertising || !composer.has_appointments();
        let ignored = Vec::from_iter(mailing.ignored_columns());

        let mut columns = BTreeMap::new();
        for index in mailing.columns() {
            if index != mailing.phone_column && !ignored.contains(&index) {
                let meaning = mailing.meaning(index, composer.quotes(index));
                let cache = HashMap::new();
                columns.insert(index, Column { meaning, cache });
            }
        }

        let mut found = Self::default();
        for row in mailing.rows().chain(mailing.sheet().hidden_rows()) {
            let mut objections = Vec::new();
            let mut is_meant_for_cancelled = false;
            for cell in &row.cells {
                let column = columns.get_mut(&cell.column);
                let Some((objection, mut basis)) = column.and_then(|column| column.read(cell.text))
                else {
                    continue;
                };

                // A condition that leaves a value out confirms that its row is not to be sent.
                if !objection.is_refusal()
                    && mailing.filter.failing(&row).any(|one| one == cell.column)
                {
                    basis = Basis::Fact;
                }
                if basis == Basis::Fact {
                    found.facts.insert((row.number, objection));
                }

                if mailing.filter.asks_for(cell.column, cell.text) {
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
                    && !composer.has_appointments()
                    && let Some(key) = composer.key_of(&row)
                {
                    found.refusing.entry(key.number()).or_insert(row.number);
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

    /// Whether the row has an objection, or lacks the consent that a condition asks for.
    pub(crate) fn concern(&self, row: u32) -> bool {
        self.rows.contains_key(&row) || self.without_consent.contains(&row)
    }

    /// The problem that makes the row invalid.
    pub(crate) fn problem(&self, composer: &Composer<'_>, row: &Row<'_>) -> Option<RowRemark> {
        let (objection, column) = self.rows.get(&row.number)?;
        let remark = match objection {
            Objection::Refusal => remark!(
                remark_code::REFUSES,
                "the cell says that the customer wants no messages. Leave such rows out with a condition, or ignore the column if it means something else",
                "수신을 거부한 고객으로 적혀 있습니다. 이 값을 보낼 대상에서 빼거나, 다른 뜻의 열이라면 이 열과 상관없이 보내기를 선택해 주세요"
            ),
            Objection::NoAdvertising => remark!(
                remark_code::REFUSES,
                "the cell says that the customer wants no advertising. Leave such rows out with a condition, or ignore the column if this text is no advertising",
                "광고 수신을 거부한 고객으로 적혀 있습니다. 이 값을 보낼 대상에서 빼거나, 광고가 아닌 안내라면 이 열과 상관없이 보내기를 선택해 주세요"
            ),
            Objection::Void => remark!(
                remark_code::MARKED_VOID,
                "the cell says that the row is cancelled. Leave such rows out with a condition, or select this value if the message is meant for them. If the column means something else, ignore it",
                "취소나 삭제라고 적혀 있습니다. 이 값을 보낼 대상에서 빼거나, 이런 행에 보내는 안내라면 이 값을 골라 주세요. 다른 뜻의 열이라면 이 열과 상관없이 보내기를 선택해 주세요"
            ),
            Objection::NotToSend => remark!(
                remark_code::MARKED_VOID,
                "the cell says no to sending. Leave such rows out with a condition, or select this value if it means \"not sent yet\". If the column means something else, ignore it",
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
        let row = self.refusing.get(&key.number())?;
        Some(remark!(
            remark_code::CONSENT_DIFFERS,
            "row {row} has the same number, and refuses messages. If this row is right, correct or delete that one",
            "같은 번호가 {row}행에는 수신 거부로 적혀 있습니다. 이 행이 맞다면 그 행을 고치거나 지워 주세요"
        ))
    }
}

/// Refuses a list that selects its customers by their consent to advertising, and would reach them
/// without the marks, hours and opt-outs of advertising.
pub(crate) fn require_advertising(composer: &Composer<'_>) -> Result<(), Remark> {
    if composer.is_advertising || composer.has_appointments() {
        return Ok(());
    }

    let mailing = &composer.mailing;
    let selects_consent = |column: &u32| {
        let meaning = mailing.meaning(*column, false);
        meaning.is_about_advertising && mailing.filter.selects_consent(*column, &meaning)
    };
    let Some(column) = mailing.filter.columns().find(selects_consent) else {
        return Ok(());
    };

    let name = mailing.describe(column);
    Err(remark!(
        remark_code::NOT_ADVERTISING,
        "the condition on column {name} selects the customers who accept advertising, but the list is not advertising. For a notice to only these customers, remove the other rows and that column from the file. Otherwise send it as advertising",
        "{name} 열에서 광고 수신에 동의한 고객만 골랐지만 광고로 표시하지 않았습니다. 이 고객들에게만 보내는 안내라면 파일에서 나머지 행과 그 열을 지워 주세요. 광고라면 광고로 보내 주세요"
    ))
}
