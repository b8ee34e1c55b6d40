//! The results of a search by number, name or key.
//!
//! A search's heading and tabs count all its matches, of which the table shows one screen. If there
//! are too many to count, the heading gives no answer, and the tabs have no numbers.

use std::collections::BTreeSet;

use minijinja::value::merge_maps;
use minijinja::{Value, context};

use super::PAGE_SIZE;
use crate::model::lifecycle::Status;
use crate::operations::messages::queries::queue::{Extent, Page, Summary};
use crate::operations::{Filter, Refusal};
use crate::store::inbox::queries::search::{Candidates, kind_named};
use crate::web::page::filters::states_of;
use crate::web::page::search::{Match, is_digits};
use crate::web::page::words::say;
use crate::web::page::{Visit, url_encode};

/// Maximum messages that a search by number counts.
const COUNTED_MAX: u32 = 5_000;
/// The same for other searches. A pattern of keys can match the whole history.
const COUNTED_BY_KEY_MAX: u32 = 1_000;

/// What a search has found, in all states.
pub(super) struct Matches<'a> {
    q: &'a str,
    matched: Match,
    page: Page,
    /// The matches of a name or of two digits.
    customers: Option<Candidates>,
    has_uncounted: bool,
    may_be_customer: bool,
}

impl Visit<'_> {
    pub(super) fn find_matches<'a>(&self, q: &'a str) -> Result<Matches<'a>, Refusal> {
        // A search fetches all states, and counts them for the tabs.
        let filter = Filter {
            states: Vec::new(),
            undelivered: false,
            delivered: false,
            due_by_ms: None,
            ..self.selection()?
        };
        let is_number = self.is_number(q);
        let customers = if is_number {
            None
        } else {
            self.customers(q, &filter)?
        };
        let matched = self.matched(q, customers.is_some());
        let extent = extent_of(matched);
        let ids = customers.as_ref().map(|found| found.ids.as_slice());
        let page = self.fetch(filter, ids, None, extent)?;

        let is_partial = customers.as_ref().is_some_and(|found| found.is_partial);
        Ok(Matches {
            has_uncounted: is_partial
                || page.next.is_some()
                || page.count() >= extent.limit as usize,
            may_be_customer: is_number
                || is_digits(q)
                || matched == Match::Name && page.count() > 0,
            q,
            matched,
            page,
            customers,
        })
    }

    /// An id or a key leads straight to its message, unless it can also mean a customer. A kind
    /// leads to its messages.
    pub(super) fn shortcut(&self, found: &Matches<'_>) -> Result<Option<String>, Refusal> {
        if found.may_be_customer {
            return Ok(None);
        }
        if self
            .operator
            .find(&*self.operator.read()?, found.q, None)
            .is_ok()
        {
            return Ok(Some(format!("/message?id={}", url_encode(found.q))));
        }
        if found.page.count() > 0 || self.field("kind").is_some() {
            return Ok(None);
        }

        let kind = kind_named(&*self.operator.read()?, found.q)?;
        Ok(kind.map(|kind| format!("/list?kind={}", url_encode(&kind))))
    }

    pub(super) fn search_results(&self, found: &Matches<'_>) -> Result<Value, Refusal> {
        let page = &found.page;
        let customers = found.customers.as_ref();
        let with_key = if found.may_be_customer {
            self.with_key(found.q, page)?
        } else {
            Vec::new()
        };

        let has_several_screens =
            self.number::<i64>("after").is_some() || page.count() > PAGE_SIZE as usize;
        let screen = if has_several_screens {
            &self.screen_of_search(customers.map(|found| found.ids.as_slice()))?
        } else {
            page
        };

        let troubled = match found.has_uncounted {
            false => self.troubled(page)?,
            true if self.shown() == "needs" => self.troubled(screen)?,
            true => BTreeSet::new(),
        };
        let is_shown = |one: &Summary, tab: &str| match tab {
            "needs" => troubled.contains(&one.message_id),
            _ => is_shown(one, tab, self.words.now_ms),
        };
        let count = |tab: &str| {
            let in_tab = page.messages.iter().filter(|one| is_shown(one, tab));
            let undescribed = page.undescribed.iter().filter(|one| match tab {
                "" => true,
                "needs" => troubled.contains(&one.message_id),
                _ => states_of(tab).contains(&one.status),
            });
            (!found.has_uncounted).then(|| in_tab.count() + undescribed.count())
        };
        let shown = screen
            .messages
            .iter()
            .filter(|one| is_shown(one, self.shown()));
        let rows = self.list_rows(shown)?;

        // No filter selects by name, so neither bulk actions nor the download can follow such a
        // search.
        let actions = match customers {
            Some(found) => context! { is_partial => found.is_partial },
            None => context! { has_download => true, ..self.bulk_actions(&rows)? },
        };
        let heading = if page.count() > 0 {
            self.heading_of_matches(found, with_key.len(), troubled.len())?
        } else {
            let (title, hint) = self.explain_absence(found, !with_key.is_empty())?;
            context! { title, hint }
        };
        let is_one_customer = page.recipients == 1 && found.matched == Match::WholeNumber;
        let first = page.messages.first().or(screen.messages.first());

        let values = context! {
            number => first.filter(|_| is_one_customer).map(|one| one.recipient.as_str()),
            key_rows => self.list_rows(&with_key)?,
            omits_unused => !self.overview.unused_input.is_empty(),
            ..heading
        };
        let controls = self.list_controls(page, screen, count)?;
        let table = self.list_table(page, screen, rows)?;
        Ok(merge_maps([values, actions, controls, table]))
    }

    fn heading_of_matches(
        &self,
        found: &Matches<'_>,
        with_key: usize,
        troubled: usize,
    ) -> Result<Value, Refusal> {
        let words = self.words;
        let Matches {
            q,
            ref page,
            matched,
            ..
        } = *found;
        let is_number = self.is_number(q);
        let more = if found.has_uncounted { "+" } else { "" };

        let mut subtitle = Vec::new();
        let title = if is_number && page.recipients > 1 {
            let many = format!("{}{more}", page.recipients);
            say!(
                words,
                "{many} customers match these digits.",
                "고객 {many}명의 번호가 일치합니다."
            )
        } else if found.has_uncounted || found.may_be_customer && matched != Match::WholeNumber {
            // These may be another customer's, or not all, so the heading does not say who was
            // notified.
            let many = format!("{}{more}", page.count() + with_key);
            say!(
                words,
                "{many} found for “{q}”.",
                "‘{q}’ 검색 결과 {many}건."
            )
        } else {
            subtitle.extend(self.need_attention(page, troubled));
            self.headline(page, is_number)?
        };
        subtitle.extend(self.unread_outboxes(page));

        let what_matched = self.explain_match(matched, q);
        Ok(context! { title, what_matched, second => subtitle.join(" ") })
    }

    /// The title and the hint of a search without matches.
    fn explain_absence(
        &self,
        found: &Matches<'_>,
        has_key: bool,
    ) -> Result<(&str, String), Refusal> {
        let words = self.words;
        let unread = self.unread_outboxes(&found.page);
        Ok(if has_key {
            let title = words.say("Only a key matches.", "키만 일치합니다.");
            let hint = words.say(
                "No message was found by a number or a name. A key can belong to any customer.",
                "번호나 이름이 일치하는 메시지는 없습니다. 키가 같은 메시지는 다른 고객의 것일 수 있습니다.",
            );
            let sentences = [hint].into_iter().chain(unread.as_deref());
            (title, Vec::from_iter(sentences).join(" "))
        } else if let Some(why) = unread {
            let title = words.say("No message found here.", "여기에는 메시지가 없습니다.");
            (title, why)
        } else if !self.narrowed_to()?.is_empty() {
            let title = words.say(
                "No message matches the filters.",
                "조건에 맞는 메시지가 없습니다.",
            );
            let hint = say!(
                words,
                "Clear the filters to search all messages.",
                "전체 메시지에서 찾으려면 조회 조건을 초기화해 주세요."
            );
            (title, hint)
        } else {
            self.missing(found.q, found.matched, self.days_kept())
        })
    }

    /// One screen of a search's open tab. `named` are the matches of a name or of two digits.
    fn screen_of_search(&self, named: Option<&[i64]>) -> Result<Page, Refusal> {
        let mut listed = self.listed()?;
        let after = self.number("after");
        let Some(named) = named else {
            return self.fetch(listed, None, after, Extent::of(PAGE_SIZE));
        };

        listed.key = None;
        let region = self.operator.settings.agent.region;
        let in_tab = listed
            .for_listing()
            .among(region, &*self.operator.read()?, named)?;
        self.fetch(listed, Some(&in_tab), after, Extent::of(PAGE_SIZE))
    }

    /// The ids of the messages that the home page counts under "Needs attention".
    fn troubled(&self, page: &Page) -> Result<BTreeSet<String>, Refusal> {
        let mut ids = BTreeSet::new();
        for one in &page.messages {
            if one.status.needs_a_person() || !self.problems_of(&one.message_id)?.is_empty() {
                ids.insert(one.message_id.clone());
            }
        }
        if page.undescribed.is_empty() {
            return Ok(ids);
        }

        let trouble = Filter {
            trouble: true,
            ..Filter::default()
        };
        let region = self.operator.settings.agent.region;
        let rows = Vec::from_iter(page.undescribed.iter().map(|one| one.id));
        let rows = trouble
            .for_listing()
            .among(region, &*self.operator.read()?, &rows)?;
        let rows = BTreeSet::from_iter(rows);
        let found = page.undescribed.iter().filter(|one| rows.contains(&one.id));
        ids.extend(found.map(|one| one.message_id.clone()));
        Ok(ids)
    }
}

/// How much a search reads, given what it has matched. Only a heading that says whether the
/// customer was notified needs more of each match than its status.
fn extent_of(matched: Match) -> Extent {
    let (limit, described_max) = match matched {
        Match::LastDigits | Match::Name => (COUNTED_MAX, PAGE_SIZE),
        Match::WholeNumber => (COUNTED_MAX, COUNTED_MAX - 1),
        Match::Key => (COUNTED_BY_KEY_MAX, COUNTED_BY_KEY_MAX - 1),
    };
    Extent {
        limit,
        described_max,
    }
}

/// Whether a message belongs to a tab or a state name.
fn is_shown(message: &Summary, show: &str, now_ms: i64) -> bool {
    let states = states_of(show);
    match show {
        "due" => message.due_ms.is_some_and(|due_ms| due_ms <= now_ms),
        "delivered" => message.status == Status::Sent && message.is_delivered(),
        "undelivered" => message.status == Status::Sent && message.is_undelivered(),
        _ => states.is_empty() || states.contains(&message.status),
    }
}
