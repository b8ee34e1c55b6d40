//! What a search has matched. Only a whole number says whose messages they are: a number's end, a
//! name or a key can be another customer's.

use unicode_normalization::UnicodeNormalization;

use super::Visit;
use super::words::say;
use crate::model::recipient::RecipientSearch;
use crate::operations::messages::queries::queue::{Page, Summary};
use crate::operations::{Filter, Queue, Refusal, Show};
use crate::store::inbox::queries::search::{self, Candidates};

const WITH_KEY_MAX: u32 = 20;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Match {
    WholeNumber,
    LastDigits,
    Name,
    Key,
}

/// Whether a search has only digits and their punctuation, so that it can mean a number's end.
pub(super) fn is_digits(q: &str) -> bool {
    let fits = |character: char| character.is_ascii_digit() || "+-(). ".contains(character);
    q.chars().all(fits) || last_two(q).is_some()
}

/// A search for digits that were typed in full width, as ordinary digits.
pub(super) fn with_plain_digits(q: &str) -> String {
    let plain: String = q.nfkc().collect();
    if is_digits(&plain) {
        plain
    } else {
        q.to_owned()
    }
}

/// The two digits of a search such as `78` or `010****78`.
pub(super) fn last_two(q: &str) -> Option<&str> {
    let digits = match q.split_once("****") {
        Some((start, end)) if start.chars().all(|c| c.is_ascii_digit() || c == '+') => end,
        Some(_) => return None,
        None => q,
    };
    (digits.len() == 2 && digits.chars().all(|c| c.is_ascii_digit())).then_some(digits)
}

impl Visit<'_> {
    /// What `q` stands for. `has_customers` is whether [`Self::customers`] has answered.
    pub(super) fn matched(&self, q: &str, has_customers: bool) -> Match {
        let region = self.operator.settings.agent.region;
        if self.is_number(q) && !RecipientSearch::new(q, region).is_partial() {
            Match::WholeNumber
        } else if self.is_number(q) || last_two(q).is_some() {
            Match::LastDigits
        } else if has_customers {
            Match::Name
        } else {
            Match::Key
        }
    }

    /// Says what the rows have matched, unless that is one customer's number.
    pub(super) fn explain_match(&self, matched: Match, q: &str) -> Option<String> {
        let words = self.words;
        Some(match matched {
            Match::WholeNumber => return None,
            Match::LastDigits => say!(
                words,
                "Only the end of the number has matched, so this may be another customer. Enter the full number to be sure.",
                "번호 뒷자리만 일치하므로 다른 고객일 수 있습니다. 정확히 확인하려면 전체 번호를 입력해 주세요."
            ),
            Match::Name => say!(
                words,
                "These names contain “{q}”.",
                "이름으로 찾은 메시지입니다."
            ),
            Match::Key => say!(
                words,
                "Found by the key, not by a customer’s number.",
                "고객 번호가 아니라 키로 찾은 메시지입니다."
            ),
        })
    }

    /// A warning for the page of a message that a search for digits has found, unless those are its
    /// whole number.
    pub(super) fn doubt_about(&self, message: &Summary) -> Option<String> {
        let q = self.field("q").filter(|q| is_digits(q))?;
        let search = RecipientSearch::new(q, self.operator.settings.agent.region);
        let is_number = last_two(q).is_some_and(|end| message.full_recipient.ends_with(end))
            || self.is_number(q) && search.matches(&message.full_recipient, "");

        let matched = if is_number {
            self.matched(q, false)
        } else {
            Match::Key
        };
        self.explain_match(matched, q)
    }

    /// The messages whose key or id is exactly `q`, without those that `listed` has.
    pub(super) fn with_key(&self, q: &str, listed: &Page) -> Result<Vec<Summary>, Refusal> {
        if q.contains('*') {
            return Ok(Vec::new());
        }

        let filter = Filter {
            key: Some(q.to_owned()),
            ..Filter::default()
        };
        let page = self.run(&Queue {
            filter,
            after: None,
            limit: WITH_KEY_MAX,
        })?;
        let mut found = self.concealed(self.with_inferred_losses(page)?).messages;

        if found.is_empty() {
            let by_id = self.show(&Show::of(q));
            found.extend(by_id.map(|story| story.message));
        }

        found.retain(|one| !listed.has(&one.message_id));
        Ok(found)
    }

    /// The messages of `selection` that `q` finds as a name from a list, or as the last two digits of
    /// a masked number, newest first. `None` if it may be a pattern of keys instead.
    pub(super) fn customers(
        &self,
        q: &str,
        selection: &Filter,
    ) -> Result<Option<Candidates>, Refusal> {
        let reader = self.operator.read()?;
        let batch = self.batch_pattern();
        let prefix = batch
            .as_deref()
            .map(|pattern| pattern.trim_end_matches('*'));

        let found = match last_two(q) {
            Some(digits) => search::by_last_two(&reader, digits, prefix)?,
            None => search::by_name(&reader, q, prefix)?,
        };
        if found.ids.is_empty() && !found.is_partial && batch.is_none() && last_two(q).is_none() {
            return Ok(None);
        }

        let filter = Filter {
            key: batch,
            ..selection.clone()
        };
        let region = self.operator.settings.agent.region;
        let ids = filter.among(region, &reader, &found.ids)?;
        Ok(Some(Candidates { ids, ..found }))
    }
}
