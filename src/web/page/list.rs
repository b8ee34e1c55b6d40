//! The message list: a search by number, name or key, headed by whether the customer was notified,
//! or the messages that match some filters. `filters.rs` has those, and `headline.rs` the headings.
//!
//! A search's heading and tabs count all its matches, of which the table shows one screen. If there
//! are too many to count, the heading gives no answer, and the tabs have no numbers.

use std::collections::BTreeSet;

use minijinja::{Value, context};
use onceward_wire::Answer;

use super::filters::states_of;
use super::hidden::conceal;
use super::reasons::names_replacement;
use super::search::{Match, is_digits};
use super::words::{full_stop, key_of, say};
use super::{Visit, redirect, url_encode};
use crate::model::condition::DestinationCondition;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::Reason;
use crate::operations::messages::queries::queue::{Extent, Page, Summary};
use crate::operations::messages::queries::successor::Successor;
use crate::operations::{Filter, Queue, Refusal, Show};
use crate::store::inbox;
use crate::store::inbox::queries::search::kind_named;
use crate::store::inbox::record::event_group::is_resent;
use crate::store::inbox::record::meant_ms;
use crate::store::inbox::rules::handled::is_result_handled;

const PAGE_SIZE: u32 = 100;
/// Maximum messages that a search by number counts.
const COUNTED_MAX: u32 = 5_000;
/// The same for other searches. A pattern of keys can match the whole history.
const COUNTED_BY_KEY_MAX: u32 = 1_000;

impl Visit<'_> {
    pub(super) fn list(&self) -> Result<Answer, Refusal> {
        let words = self.words;
        let q = self.field("q").unwrap_or_default();
        let is_search = !q.is_empty();
        let show = self.shown();
        let after = self.field("after").and_then(|after| after.parse().ok());

        let listed = self.listed()?;
        let mut filter = listed.clone();
        let is_number = filter.to.is_some();
        // A search fetches all states, and counts them for the tabs.
        if is_search {
            filter.states.clear();
            filter.undelivered = false;
            filter.delivered = false;
            filter.trouble = false;
            filter.due_by_ms = None;
        }
        let deleted = self.retention_warning(&filter)?;
        let problem = if is_search {
            None
        } else {
            self.listed_problem()
        };
        let customers = if is_search && !is_number {
            self.customers(q, &filter)?
        } else {
            None
        };

        let ids = match problem {
            Some(kind) => Some(self.with_problem(kind, &filter)?),
            None => customers.as_ref().map(|found| found.ids.clone()),
        };
        let matched = is_search.then(|| self.matched(q, customers.is_some()));
        let extent = extent_of(matched);
        let start = if is_search { None } else { after };
        let page = self.fetch(filter, ids.as_deref(), start, extent)?;
        let has_matches = page.count() > 0;

        let is_partial = customers.as_ref().is_some_and(|found| found.is_partial);
        let has_uncounted =
            is_partial || page.next.is_some() || page.count() >= extent.limit as usize;
        let more = if has_uncounted { "+" } else { "" };

        // An id or a key leads straight to its message, unless it can also mean a customer.
        let may_be_customer =
            is_number || is_digits(q) || matched == Some(Match::Name) && has_matches;
        if !may_be_customer && self.operator.find(&*self.operator.read()?, q, None).is_ok() {
            return Ok(redirect(&format!("/message?id={}", url_encode(q))));
        }
        let with_key = if is_search && may_be_customer {
            self.with_key(q, &page)?
        } else {
            Vec::new()
        };

        if is_search && !may_be_customer && !has_matches && self.field("kind").is_none() {
            let kind = kind_named(&*self.operator.read()?, q)?;
            if let Some(kind) = kind {
                return Ok(redirect(&format!("/list?kind={}", url_encode(&kind))));
            }
        }

        let has_several_screens = after.is_some() || page.count() > PAGE_SIZE as usize;
        let screen = if is_search && has_several_screens {
            &self.screen_of_search(listed, ids.as_deref(), after)?
        } else {
            &page
        };

        let troubled = match (is_search, has_uncounted) {
            (false, _) => BTreeSet::new(),
            (true, false) => self.troubled(&page)?,
            (true, true) if show == "needs" => self.troubled(screen)?,
            (true, true) => BTreeSet::new(),
        };
        let is_shown = |one: &Summary, tab: &str| match tab {
            "needs" => troubled.contains(&one.message_id),
            _ => is_shown(one, tab, words.now_ms),
        };

        let has_filters = problem.is_none() && self.field("cause").is_none();
        let count = |tab: &str| {
            let in_tab = page.messages.iter().filter(|one| is_shown(one, tab));
            let undescribed = page.undescribed.iter().filter(|one| match tab {
                "" => true,
                "needs" => troubled.contains(&one.message_id),
                _ => states_of(tab).contains(&one.status),
            });
            (is_search && !has_uncounted).then(|| in_tab.count() + undescribed.count())
        };
        let tabs = if has_filters {
            self.tabs(count)
        } else {
            Vec::new()
        };
        let key_rows: Vec<_> = with_key
            .iter()
            .map(|one| self.list_row(one))
            .collect::<Result<_, _>>()?;
        let rows: Vec<_> = screen
            .messages
            .iter()
            .filter(|one| !is_search || is_shown(one, show))
            .map(|one| self.list_row(one))
            .collect::<Result<_, _>>()?;

        // No filter selects by name, so neither bulk actions nor the download can follow such a
        // search.
        let has_bulk = rows.len() > 1 && customers.is_none();
        let selection = self.selection()?;
        let may_resend = has_bulk
            && (selection.undelivered || selection.states == [Status::Failed])
            && self.can_resend_any(&self.selected_failures()?)?;
        let many_go = has_bulk && matches!(show.to_ascii_uppercase().as_str(), "HELD" | "PARKED");
        let may_release = many_go && self.can_release_any(selection)?;

        let is_one_customer = page.recipients == 1 && matched == Some(Match::WholeNumber);
        let number = match page.messages.first().or(screen.messages.first()) {
            Some(first) if is_one_customer => Some(first.recipient.as_str()),
            _ => None,
        };
        let destination = self
            .overview
            .destinations
            .iter()
            .find(|one| problem.is_none() && Some(one.name.as_str()) == self.field("to"));
        let days = self.operator.settings.retention.bodies.as_secs() / 86_400;

        let unread = (!page.unread.is_empty()).then(|| words.unread(&page.unread));
        let narrowed = self.narrowed_to()?;
        let missing = if !is_search || has_matches {
            None
        } else if !with_key.is_empty() {
            let title = words.say("Only a key matches.", "키만 일치합니다.");
            let hint = words.say(
                "No message was found by a number or a name. A key can belong to any customer.",
                "번호나 이름이 일치하는 메시지는 없습니다. 키가 같은 메시지는 다른 고객의 것일 수 있습니다.",
            );
            let unread = unread.iter().map(String::as_str);
            Some((
                title,
                Vec::from_iter([hint].into_iter().chain(unread)).join(" "),
            ))
        } else if let Some(why) = &unread {
            let title = words.say("No message found here.", "여기에는 메시지가 없습니다.");
            Some((title, why.clone()))
        } else if !narrowed.is_empty() {
            let hint = say!(
                words,
                "Clear the filters to search all messages.",
                "전체 메시지에서 찾으려면 조회 조건을 초기화해 주세요."
            );
            Some((
                words.say(
                    "No message matches the filters.",
                    "조건에 맞는 메시지가 없습니다.",
                ),
                hint,
            ))
        } else {
            Some(self.missing(q, matched, days))
        };

        let mut subtitle = Vec::new();
        let title = if let Some((title, _)) = &missing {
            (*title).to_owned()
        } else if let Some(kind) = problem {
            words.problem_heading(kind).to_owned()
        } else if !is_search && destination.is_some() {
            self.field("to").unwrap_or_default().to_owned()
        } else if !is_search {
            self.state_heading(show).to_owned()
        } else if is_number && page.recipients > 1 {
            let many = format!("{}{more}", page.recipients);
            say!(
                words,
                "{many} customers match these digits.",
                "고객 {many}명의 번호가 일치합니다."
            )
        } else if has_uncounted || may_be_customer && matched != Some(Match::WholeNumber) {
            // These may be another customer's, or not all, so the heading does not say who was
            // notified.
            let many = format!("{}{more}", page.count() + with_key.len());
            say!(
                words,
                "{many} found for “{q}”.",
                "‘{q}’ 검색 결과 {many}건."
            )
        } else {
            subtitle.extend(self.need_attention(&page, troubled.len()));
            self.headline(&page, is_number)?
        };

        let has_remarks = !rows.is_empty() && unread.is_none();
        if missing.is_none() {
            subtitle.extend(unread);
        }
        let mut remarks: Vec<_> = page
            .remarks
            .iter()
            .filter(|remark| has_remarks && *remark != Queue::OMITS_OTHER_SERVERS)
            .cloned()
            .collect();
        if words.ko && !remarks.is_empty() {
            remarks = vec!["아직 접수되지 않은 메시지 중 일부는 여기에 없습니다.".into()];
        }

        let next = screen
            .next
            .map(|next| format!("/list?{}&after={next}", self.query("", show)));
        let destination = destination.map(|one| {
            context! {
                name => one.name.as_str(),
                state => full_stop(&words.destination(one).1),
                is_stopped => one.is_stopped_alone(),
                exists => one.condition() != Some(DestinationCondition::Removed),
            }
        });
        let kinds = BTreeSet::from_iter(
            page.messages
                .iter()
                .chain(&screen.messages)
                .filter(|one| key_of(one).is_some())
                .map(|one| one.kind.as_str()),
        );
        let filters = has_filters.then(|| self.filter_form(Vec::from_iter(kinds)));
        // The home page counts that input too, but it has no messages to list.
        let has_all_trouble = show == "needs" && self.query("", "").is_empty();
        let unused = if has_all_trouble {
            self.unused_heading()?
        } else {
            None
        };

        let values = context! {
            narrowed, deleted, unused,
            filters => filters.transpose()?,
            title, tabs, rows, number, next, days, remarks, destination,
            may_resend, may_release, is_partial, key_rows,
            what_matched => matched.filter(|_| missing.is_none()).and_then(|one| self.explain_match(one, q)),
            batch => self.field("batch"),
            omits_unused => is_search && !self.overview.unused_input.is_empty(),
            second => subtitle.join(" "),
            hint => missing.map(|(_, hint)| hint),
            may_handle => problem.is_some() && !page.messages.is_empty(),
            has_download => problem.is_none() && customers.is_none(),
            query => self.query("", show),
            many => many_go.then(|| self.query("", show)),
        };
        Ok(self.render("list.html", values))
    }

    /// The messages with these values of `inbox.id`, or else those that `filter` selects.
    fn fetch(
        &self,
        filter: Filter,
        ids: Option<&[i64]>,
        after: Option<i64>,
        extent: Extent,
    ) -> Result<Page, Refusal> {
        let queue = Queue {
            filter,
            after,
            limit: extent.limit,
        };
        let page = match ids {
            Some(ids) => Page::of_ids(self.operator, ids, after, extent)?,
            None => queue.up_to(self.operator, extent)?,
        };
        Ok(self.concealed(self.with_inferred_losses(page)?))
    }

    /// One screen of a search's open tab. `named` are the matches of a name or of two digits.
    fn screen_of_search(
        &self,
        mut listed: Filter,
        named: Option<&[i64]>,
        after: Option<i64>,
    ) -> Result<Page, Refusal> {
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

    /// Each tab's value of `show`, and its name.
    pub(super) fn tab_names(&self) -> [(&'static str, &'static str); 4] {
        let words = self.words;
        [
            ("", words.say("All", "전체")),
            ("needs", words.say("Needs attention", "확인 필요")),
            ("waiting", words.say("Waiting", "대기")),
            ("sent", words.say("Sent", "발송")),
        ]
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

    /// The tabs. For the results of a search, `count` gives each its number of messages.
    fn tabs(&self, count: impl Fn(&str) -> Option<usize>) -> Vec<Value> {
        let show = self.shown();
        let open = match states_of(show).as_slice() {
            [status] if status.needs_a_person() => "needs",
            [Status::Sent] => "sent",
            [Status::Pending] => "waiting",
            _ => show,
        };

        let tabs = self.tab_names().into_iter().map(|(tab, name)| {
            context! {
                name,
                is_open => tab == open,
                count => count(tab),
                url => format!("/list?{}", self.query("", tab)),
            }
        });
        tabs.collect()
    }

    fn list_row(&self, one: &Summary) -> Result<Value, Refusal> {
        let words = self.words;
        let reader = self.operator.read()?;
        let (icon, state) = words.state(one.status, one.delivery());

        let mut happened = words.happened(one, &self.overview);
        let is_undelivered = one.is_undelivered();
        if let Some(why) = self.why_undelivered(&reader, one)? {
            happened = format!("{happened}. {why}");
        }

        drop(reader);

        let has_failed = is_undelivered || one.status == Status::Failed;
        let may_be_corrected = has_failed || one.status == Status::Cancelled;
        let successor = if may_be_corrected {
            self.successor(&*self.operator.read()?, one)?
        } else {
            None
        };
        let is_blocked = match &successor {
            Some(next) if next.message.status == Status::Pending => {
                let show = Show {
                    message: next.message.message_id.clone(),
                    ..Show::default()
                };
                self.show(&show)?.message.opted_out
            }
            _ => false,
        };

        let reader = self.operator.read()?;
        if let Some(Successor {
            message,
            is_correction,
            has_other_recipient,
            ..
        }) = successor
        {
            let result = if is_blocked {
                words.say("Blocked by an opt-out", "수신 거부로 차단")
            } else {
                words.state(message.status, message.delivery()).1
            };
            if names_replacement(Reason::parse(one.reason.as_deref().unwrap_or_default())) {
                happened.clear();
            }
            happened = if has_other_recipient {
                say!(
                    words,
                    "It was replaced by a message to another number ({result}). {happened}",
                    "다른 번호로 가는 메시지로 대체됨({result}). {happened}"
                )
            } else if is_correction {
                say!(
                    words,
                    "Corrected since: {result}. {happened}",
                    "고친 메시지: {result}. {happened}"
                )
            } else {
                say!(
                    words,
                    "Sent again since: {result}. {happened}",
                    "재발송함: {result}. {happened}"
                )
            };
        } else if has_failed && is_resent(&reader, &one.message_id)? {
            happened = say!(
                words,
                "Its resent copy was not sent. {happened}",
                "재발송한 메시지는 발송되지 않음. {happened}"
            );
        }
        let delivery = one.delivery();
        if is_result_handled(&reader, &one.message_id, one.status, delivery)? {
            happened = say!(words, "Handled. {happened}", "처리 완료. {happened}");
        }
        drop(reader);

        let sheet_row = one.sheet_row.as_ref();
        Ok(context! {
            icon, state, happened,
            url => self.message_url(&one.message_id),
            time => words.day_at(self.send_time(one)?),
            kind => words.kind(one),
            key => key_of(one),
            to => one.recipient.as_str(),
            name => sheet_row.and_then(|row| row.name.as_deref()),
            appointment_at => sheet_row.and_then(|row| row.appointment.as_deref()),
            calls => one.status.needs_a_person(),
        })
    }

    /// The reason in the report of an undelivered message, if that says more.
    pub(super) fn why_undelivered(
        &self,
        reader: &rusqlite::Connection,
        one: &Summary,
    ) -> Result<Option<String>, Refusal> {
        if !one.is_undelivered() {
            return Ok(None);
        }

        let reports = inbox::reports(reader, &MessageId::new(&one.message_id))?;
        let Some(mut report) = reports.into_iter().rfind(|it| it.delivery == one.delivery) else {
            return Ok(None);
        };
        conceal(&self.operator.settings, &one.kind, &mut report);
        Ok(self.words.report_reason(&report))
    }

    /// When a message was sent, or else when it is or was meant to go.
    pub(super) fn send_time(&self, one: &Summary) -> Result<i64, Refusal> {
        if let Some(due_ms) = one.expected_ms().max(one.hours_ms) {
            return Ok(due_ms.max(one.created_at_ms));
        }
        if one.status == Status::Sending {
            return Ok(one.updated_at_ms);
        }
        if let Some(asked_at_ms) = one.asked_at_ms
            && one.status != Status::Pending
        {
            return Ok(asked_at_ms);
        }

        let meant = meant_ms(&*self.operator.read()?, &one.message_id)?;
        Ok(meant.unwrap_or(one.updated_at_ms))
    }

    /// The correction or the resent copy that has taken the message's place.
    pub(super) fn successor(
        &self,
        reader: &rusqlite::Connection,
        one: &Summary,
    ) -> rusqlite::Result<Option<Successor>> {
        // Only a message that has not arrived, and never will, can have one.
        if one.is_delivered() || one.status.is_waiting() {
            return Ok(None);
        }

        let ids = inbox::named(reader, &one.message_id, Some(&one.source))?;
        let Some(record) = inbox::records(reader, &ids)?.pop() else {
            return Ok(None);
        };
        Successor::of(reader, &record, self.operator.settings.agent.region)
    }
}

/// How much the list reads, given what its search has matched. Only a heading that says whether the
/// customer was notified needs more of each match than its status.
fn extent_of(matched: Option<Match>) -> Extent {
    let (limit, described_max) = match matched {
        None => (PAGE_SIZE, PAGE_SIZE),
        Some(Match::LastDigits | Match::Name) => (COUNTED_MAX, PAGE_SIZE),
        Some(Match::WholeNumber) => (COUNTED_MAX, COUNTED_MAX - 1),
        Some(Match::Key) => (COUNTED_BY_KEY_MAX, COUNTED_BY_KEY_MAX - 1),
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
