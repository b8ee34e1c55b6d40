//! The message list: a search by number, name or key, headed by whether the customer was notified,
//! or the messages that match some filters. `list/results.rs` has the search, `filters.rs` the
//! filters, and `headline.rs` the headings.

mod results;

use std::collections::BTreeSet;

use minijinja::value::merge_maps;
use minijinja::{Value, context};
use onceward_wire::Answer;

use super::filters::states_of;
use super::hidden::conceal;
use super::reasons::names_replacement;
use super::words::{full_stop, key_of, say};
use super::{Visit, redirect};
use crate::model::condition::DestinationCondition;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::{Reason, markers};
use crate::operations::destinations::status::DestinationStatus;
use crate::operations::messages::queries::queue::{Extent, Page, Summary};
use crate::operations::messages::queries::successor::Successor;
use crate::operations::{Filter, Queue, Refusal, Show};
use crate::store::inbox::record::event_group::is_resent;
use crate::store::inbox::record::meant_ms;
use crate::store::inbox::rules::handled::is_result_handled;
use crate::store::inbox::{self, KeptReport};

const PAGE_SIZE: u32 = 100;

impl Visit<'_> {
    pub(super) fn list(&self) -> Result<Answer, Refusal> {
        let values = match self.field("q") {
            Some(q) => {
                let found = self.find_matches(q)?;
                if let Some(url) = self.shortcut(&found)? {
                    return Ok(redirect(&url));
                }
                self.search_results(&found)?
            }
            None => self.filtered_list()?,
        };
        Ok(self.render("list.html", values))
    }

    /// The messages that the filters select, or those with one problem.
    fn filtered_list(&self) -> Result<Value, Refusal> {
        let problem = self.listed_problem();
        let filter = self.listed()?;
        let ids = problem
            .map(|kind| self.with_problem(kind, &filter))
            .transpose()?;
        let page = self.fetch(
            filter,
            ids.as_deref(),
            self.number("after"),
            Extent::of(PAGE_SIZE),
        )?;
        let rows = self.list_rows(&page.messages)?;

        let title = match (problem, self.listed_destination()) {
            (Some(kind), _) => self.words.problem_heading(kind),
            (None, Some(destination)) => &destination.name,
            (None, None) => self.state_heading(self.shown()),
        };
        // The home page counts that input too, but it has no messages to list.
        let has_all_trouble = self.shown() == "needs" && self.query("", "").is_empty();
        let unused = if has_all_trouble {
            self.unused_heading()?
        } else {
            None
        };

        let controls = match problem {
            Some(_) => context! { may_handle => !rows.is_empty() },
            None => {
                context! { has_download => true, ..self.list_controls(&page, &page, |_| None)? }
            }
        };
        Ok(merge_maps([
            context! { title, unused, second => self.unread_outboxes(&page) },
            controls,
            self.bulk_actions(&rows)?,
            self.list_table(&page, &page, rows)?,
        ]))
    }

    /// The table of `rows`, which are from one `screen` of the matches in `page`, and its notes.
    fn list_table(&self, page: &Page, screen: &Page, rows: Vec<Value>) -> Result<Value, Refusal> {
        let has_remarks = !rows.is_empty() && page.unread.is_empty();
        let mut remarks = page.remarks.clone();
        remarks.retain(|remark| has_remarks && remark != Queue::OMITS_OTHER_SERVERS);
        if self.words.ko && !remarks.is_empty() {
            remarks = vec!["아직 접수되지 않은 메시지 중 일부는 여기에 없습니다.".into()];
        }

        let query = self.query("", self.shown());
        Ok(context! {
            next => screen.next.map(|next| format!("/list?{query}&after={next}")),
            rows, remarks, query,
            narrowed => self.narrowed_to()?,
            deleted => self.retention_warning(&self.selection()?)?,
            days => self.days_kept(),
            batch => self.field("batch"),
        })
    }

    /// The chosen destination, the tabs and the form of filters. A problem's list has none of them.
    fn list_controls(
        &self,
        page: &Page,
        screen: &Page,
        count: impl Fn(&str) -> Option<usize>,
    ) -> Result<Value, Refusal> {
        let destination = self.listed_destination().map(|one| {
            context! {
                name => one.name.as_str(),
                state => full_stop(&self.words.destination(one).1),
                is_stopped => one.is_stopped_alone(),
                exists => one.condition() != Some(DestinationCondition::Removed),
            }
        });
        if self.field("cause").is_some() {
            return Ok(context! { destination });
        }

        let messages = page.messages.iter().chain(&screen.messages);
        let with_keys = messages.filter(|one| key_of(one).is_some());
        let kinds = BTreeSet::from_iter(with_keys.map(|one| one.kind.as_str()));
        let filters = self.filter_form(Vec::from_iter(kinds))?;
        Ok(context! { destination, filters, tabs => self.tabs(count) })
    }

    /// The buttons that act on everything that the filters select.
    fn bulk_actions(&self, rows: &[Value]) -> Result<Value, Refusal> {
        if rows.len() < 2 {
            return Ok(context! {});
        }

        let show = self.shown();
        let selection = self.selection()?;
        let may_resend = (selection.undelivered || selection.states == [Status::Failed])
            && self.can_resend_any(&self.selected_failures()?)?;
        let many_go = matches!(show.to_ascii_uppercase().as_str(), "HELD" | "PARKED");
        let may_release = many_go && self.can_release_any(selection)?;
        Ok(context! { may_resend, may_release, many => many_go.then(|| self.query("", show)) })
    }

    fn listed_destination(&self) -> Option<&DestinationStatus> {
        self.destination(self.field("to")?)
    }

    fn unread_outboxes(&self, page: &Page) -> Option<String> {
        (!page.unread.is_empty()).then(|| self.words.unread(&page.unread))
    }

    /// For how many days numbers are kept.
    fn days_kept(&self) -> u64 {
        self.operator.settings.retention.bodies.as_secs() / 86_400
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

    fn list_rows<'m>(
        &self,
        messages: impl IntoIterator<Item = &'m Summary>,
    ) -> Result<Vec<Value>, Refusal> {
        messages.into_iter().map(|one| self.list_row(one)).collect()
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
                let show = Show::of(&next.message.message_id);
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
        let report = self.failure_report(reader, one)?;
        let why = report.and_then(|report| self.words.report_reason(&report));
        if one.reason.as_deref() != Some(markers::NO_FALLBACK_REPORT) {
            return Ok(why);
        }
        let first = why.map(|why| full_stop(&why) + " ").unwrap_or_default();
        Ok(Some(first + &self.words.reason(one.reason.as_deref())))
    }

    /// The report that has made a message undelivered.
    pub(super) fn failure_report(
        &self,
        reader: &rusqlite::Connection,
        one: &Summary,
    ) -> Result<Option<KeptReport>, Refusal> {
        if !one.is_undelivered() {
            return Ok(None);
        }

        let reports = inbox::reports(reader, &MessageId::new(&one.message_id))?;
        let Some(mut report) = reports.into_iter().rfind(|it| it.delivery == one.delivery) else {
            return Ok(None);
        };
        conceal(&self.operator.settings, &one.kind, &mut report);
        Ok(Some(report))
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
