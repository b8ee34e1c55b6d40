//! The message list: a search by number, name or key, headed by whether the customer was notified,
//! or all messages in some state.

use minijinja::{Value, context};
use onceward_wire::Answer;

use super::search::last_two;
use super::words::{full_stop, say};
use super::{Visit, redirect, url_encode};
use crate::lists::BatchName;
use crate::model::condition::DestinationCondition;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::problem::ProblemKind;
use crate::model::reason::Reason;
use crate::model::recipient;
use crate::operations::messages::queue::{Page, Summary};
use crate::operations::{Filter, Queue, Refusal, Request};
use crate::policy::number;
use crate::store::inbox;
use crate::store::inbox::actions::event_group::is_resent;
use crate::store::inbox::actions::handled::is_result_handled;
use crate::store::inbox::queries::record::meant_ms;

const PAGE_SIZE: u32 = 100;

impl Visit<'_> {
    pub(super) fn list(&self) -> Result<Answer, Refusal> {
        let words = self.words;
        let who = &self.login.who;
        let q = self.field("q").unwrap_or_default();
        let show = self.shown();
        let after = self.field("after").and_then(|after| after.parse().ok());
        let mut filter = self.filter();
        let is_number = filter.to.is_some();
        // A customer has few messages, so fetch all states and count them for the tabs.
        let states = if q.is_empty() {
            Vec::new()
        } else {
            std::mem::take(&mut filter.states)
        };
        let problem = self.listed_problem().filter(|_| q.is_empty());
        let customers = if q.is_empty() || is_number {
            None
        } else {
            self.customers(q)?
        };
        let page = match (problem, &customers) {
            (Some(kind), _) => Page::of_ids(
                self.operator,
                &self.with_problem(kind, filter)?,
                after,
                PAGE_SIZE,
            )?,
            (_, Some(found)) => Page::of_ids(self.operator, &found.ids, after, PAGE_SIZE)?,
            _ => Queue {
                filter,
                after,
                limit: PAGE_SIZE,
            }
            .answer(self.operator, who)?,
        };
        let is_partial = customers.as_ref().is_some_and(|found| found.is_partial);
        // A key can look like a number.
        if !q.is_empty() && (!is_number || page.messages.is_empty()) {
            let found = self.operator.find(&*self.operator.read()?, q, None);
            if found.is_ok() {
                return Ok(redirect(&format!("/message?id={}", url_encode(q))));
            }
        }
        let count = |show: &str| {
            let states = states_of(show);
            let fits = |one: &&Summary| states.is_empty() || states.contains(&one.status);
            page.messages.iter().filter(fits).count()
        };
        let open = match states_of(show).as_slice() {
            [status] if status.needs_a_person() => "needs",
            [Status::Sent] => "sent",
            _ => show,
        };
        let names = [
            ("", words.say("All", "전체")),
            ("needs", words.say("Needs attention", "확인 필요")),
            ("waiting", words.say("Waiting", "대기")),
            ("sent", words.say("Sent", "발송")),
        ];
        let tabs = names.into_iter().map(|(tab, name)| {
            context! { name, is_open => tab == open, count => (!q.is_empty()).then(|| count(tab)),
            url => format!("/list?{}", self.meant("", tab)) }
        });
        let tabs: Vec<_> = tabs.filter(|_| problem.is_none()).collect();
        let rows = page
            .messages
            .iter()
            .filter(|one| states.is_empty() || states.contains(&one.status));
        let rows =
            rows.filter(|one| show != "delivered" || one.delivery.as_deref() == Some("DELIVERED"));
        let rows: Vec<_> = rows
            .map(|one| self.list_row(one))
            .collect::<Result<_, _>>()?;
        // No filter selects by name, so neither bulk actions nor the download can follow such a
        // search.
        let has_bulk = rows.len() > 1 && customers.is_none();
        let failures = self.filter();
        let may_resend = has_bulk
            && (failures.undelivered || failures.states == [Status::Failed])
            && self.can_resend_some(&failures)?;
        let many_go = has_bulk && matches!(show.to_ascii_uppercase().as_str(), "HELD" | "PARKED");
        let may_release = many_go && self.can_release_some(self.filter())?;
        let is_one = page.recipients == 1 && !q.is_empty() && customers.is_none();
        let number = page
            .messages
            .first()
            .filter(|_| is_one)
            .map(|one| one.recipient.as_str());
        let destination = self
            .overview
            .destinations
            .iter()
            .find(|one| problem.is_none() && Some(one.name.as_str()) == self.field("to"));
        let days = self.operator.settings.retention.bodies.as_secs() / 86_400;
        let unread = (!page.unread.is_empty()).then(|| words.unread(&page.unread));
        let missing = (!q.is_empty() && page.messages.is_empty()).then(|| match &unread {
            Some(why) => (
                words.say("No message found here.", "여기에는 메시지가 없습니다."),
                why.clone(),
            ),
            None => self.missing(q, is_number, days),
        });
        let (first, second) = match q {
            _ if let Some((first, _)) = &missing => ((*first).to_owned(), None),
            _ if let Some(kind) = problem => (words.problem_heading(kind).to_owned(), None),
            "" if destination.is_some() => (self.field("to").unwrap_or_default().to_owned(), None),
            "" if show == "delivered" => (
                words.state(Status::Sent, Some("DELIVERED")).1.to_owned(),
                None,
            ),
            "" if show == "undelivered" => (
                words
                    .say(
                        "These messages were not delivered.",
                        "도착하지 않은 메시지입니다.",
                    )
                    .to_owned(),
                None,
            ),
            "" => {
                let state = Status::parse(&show.to_ascii_uppercase())
                    .map(|status| words.state(status, None).1);
                let tab = names
                    .iter()
                    .find(|(tab, _)| !tab.is_empty() && *tab == show)
                    .map(|(_, name)| *name);
                let name = state
                    .or(tab)
                    .unwrap_or_else(|| words.say("Messages", "메시지"));
                (name.to_owned(), None)
            }
            // Two digits or a part of a name may be another customer's, so the heading answers
            // nothing.
            _ if let Some(found) = &customers => {
                let many = format!("{}{}", found.ids.len(), if is_partial { "+" } else { "" });
                (
                    say!(
                        words,
                        "{many} found for “{q}”.",
                        "‘{q}’ 검색 결과 {many}건."
                    ),
                    None,
                )
            }
            _ if is_number && page.recipients > 1 => {
                let many = page.recipients;
                (
                    say!(
                        words,
                        "{many} customers match these digits.",
                        "고객 {many}명의 번호가 일치합니다."
                    ),
                    None,
                )
            }
            _ => self.headline(&page.messages, page.next.is_some(), unread.is_none()),
        };
        let has_remarks = !rows.is_empty() && unread.is_none();
        let second = second
            .into_iter()
            .chain(unread.filter(|_| missing.is_none()));
        let second = second.collect::<Vec<_>>().join(" ");
        let mut remarks: Vec<_> = page
            .remarks
            .iter()
            .filter(|remark| has_remarks && *remark != Queue::OMITS_OTHER_SERVERS)
            .cloned()
            .collect();
        if words.ko && !remarks.is_empty() {
            remarks = vec!["아직 접수되지 않은 메시지 중 일부는 여기에 없습니다.".into()];
        }
        let next = page
            .next
            .map(|next| format!("/list?{}&after={next}", self.meant("", show)));
        Ok(self.render(
            "list.html",
            context! { title => first, batch => self.field("batch"), second, tabs, rows, number, next, days, hint => missing.map(|(_, hint)| hint), remarks,
            may_resend, may_release, is_partial, may_handle => problem.is_some() && !page.messages.is_empty(),
            has_download => show != "delivered" && problem.is_none() && customers.is_none(),
            query => self.meant("", show), many => many_go.then(|| self.meant("", show)), is_shared => is_number && page.recipients > 1,
            destination => destination.map(|one| {
                context! { name => one.name.as_str(), state => full_stop(&words.destination(one).1),
                           is_stopped => one.is_stopped_alone(), exists => one.condition() != Some(DestinationCondition::Removed) }
            }) },
        ))
    }

    fn list_row(&self, one: &Summary) -> Result<Value, Refusal> {
        let words = self.words;
        let reader = self.operator.read()?;
        let (icon, state) = words.state(one.status, one.delivery.as_deref());
        let mut happened = words.happened(one, &self.overview);
        let is_undelivered = one.delivery.as_deref() == Some("UNDELIVERED");
        if is_undelivered {
            let report = inbox::reports(&reader, &MessageId::new(&one.message_id))?
                .into_iter()
                .rfind(|report| report.delivery == one.delivery);
            if let Some((code, detail)) =
                report.and_then(|report| report.reason_code.zip(report.text))
            {
                happened = format!(
                    "{happened}. {}",
                    words.explain(Reason {
                        code,
                        detail: &detail
                    })
                );
            }
        }
        if (is_undelivered || one.status == Status::Failed) && is_resent(&reader, &one.message_id)?
        {
            happened = say!(
                words,
                "Sent again since. {happened}",
                "재발송함. {happened}"
            );
        }
        if is_result_handled(
            &reader,
            &one.message_id,
            one.status,
            one.delivery.as_deref(),
        )? {
            happened = say!(words, "Handled. {happened}", "처리 완료. {happened}");
        }
        drop(reader);
        Ok(context! {
            url => self.message_url(&one.message_id), time => words.day_at(self.send_time(one)?), icon, state, kind => words.kind(one),
            to => one.recipient.as_str(), name => one.sheet_row.as_ref().and_then(|row| row.name.as_deref()),
            appointment_at => one.sheet_row.as_ref().and_then(|row| row.appointment.as_deref()),
            calls => one.status.needs_a_person(), happened
        })
    }

    /// When a message was sent, or else when it is or was meant to go.
    pub(super) fn send_time(&self, one: &Summary) -> Result<i64, Refusal> {
        Ok(match (one.due_ms, one.asked_at_ms) {
            (Some(due_ms), _) => due_ms.max(one.created_at_ms),
            _ if one.status == Status::Sending => one.updated_at_ms,
            (_, Some(asked_at_ms)) => asked_at_ms,
            _ => meant_ms(&*self.operator.read()?, &one.message_id)?.unwrap_or(one.updated_at_ms),
        })
    }

    /// An invalid name matches no key.
    pub(super) fn batch_pattern(&self) -> Option<String> {
        self.field("batch")
            .map(|name| BatchName::pattern(name).unwrap_or_default())
    }

    pub(super) fn filter(&self) -> Filter {
        let problem = self.listed_problem();
        let states = if problem == Some(ProblemKind::Rejected) {
            vec![Status::Failed]
        } else {
            states_of(self.shown())
        };
        let undelivered =
            self.shown() == "undelivered" || problem == Some(ProblemKind::Undelivered);
        let destination = self.field("to").map(str::to_owned);
        let batch = self.batch_pattern();
        let Some(q) = self.field("q") else {
            return Filter {
                states,
                undelivered,
                destination,
                key: batch,
                ..Filter::default()
            };
        };
        let digits = q.chars().filter(char::is_ascii_digit).count();
        let is_number = digits >= 4
            && q.chars()
                .all(|c| c.is_ascii_digit() || "+-(). ".contains(c));
        let is_number =
            is_number || recipient::for_sending(q, self.operator.settings.agent.region).is_some();
        let (to, key) = if is_number {
            (Some(q.to_owned()), batch)
        } else {
            (None, Some(q.to_owned()))
        };
        Filter {
            states,
            to,
            key,
            destination,
            ..Filter::default()
        }
    }

    /// The heading and hint for an empty search. A typo must not read as "this customer was not
    /// notified".
    fn missing(&self, q: &str, is_number: bool, days: u64) -> (&str, String) {
        let words = &self.words;
        let is_valid =
            last_two(q).is_some() || is_number && (q.len() == 4 || number::check(q).is_ok());
        if !is_valid {
            let hint = words.say(
                "Only messages from a list with names can be found by name. Enter the full number, or its last two or four digits.",
                "이름은 이름이 있는 명단에서만 찾을 수 있습니다. 전체 번호나 뒤 2자리 또는 4자리를 입력해 주세요.",
            );
            let first = words.say(
                "This is not a known name, number, key or reference.",
                "일치하는 이름이나 번호가 없습니다.",
            );
            return (first, hint.to_owned());
        }
        if let Some(batch) = self.field("batch") {
            let hint = say!(
                words,
                "Only the list {batch} was searched.",
                "{batch} 명단에서만 찾았습니다."
            );
            return (words.say("No message found.", "메시지가 없습니다."), hint);
        }
        if !is_number {
            let hint = words.say(
                "Enter the full number to be sure.",
                "정확히 확인하려면 전체 번호를 입력해 주세요.",
            );
            return (
                words.say("No message found.", "메시지가 없습니다."),
                hint.to_owned(),
            );
        }
        let hint = say!(
            words,
            "Nothing was sent to this number in the last {days} days. Erased messages are not searched.",
            "최근 {days}일 동안 이 번호로 보낸 메시지가 없습니다. 삭제한 고객의 메시지는 검색되지 않습니다."
        );
        (words.say("No message found.", "메시지가 없습니다."), hint)
    }

    /// A heading that says whether the messages were sent, and a sentence on those that need
    /// attention.
    fn headline(
        &self,
        messages: &[Summary],
        more: bool,
        is_whole: bool,
    ) -> (String, Option<String>) {
        let words = &self.words;
        let count = |fits: fn(&Summary) -> bool| messages.iter().filter(|one| fits(one)).count();
        let went = count(|one| {
            one.status == Status::Sent && one.delivery.as_deref() != Some("UNDELIVERED")
        });
        let waits = count(|one| matches!(one.status, Status::Pending | Status::Sending));
        let undelivered = count(|one| one.delivery.as_deref() == Some("UNDELIVERED"));
        let unknown = count(|one| one.status == Status::Error);
        let kept = count(|one| matches!(one.status, Status::Held | Status::Parked));
        let all = format!("{}{}", messages.len(), if more { "+" } else { "" });
        let waiting = match waits {
            0 => String::new(),
            1 => say!(words, ", 1 waiting", ", 1건 대기 중"),
            _ => say!(words, ", {waits} waiting", ", {waits}건 대기 중"),
        };
        let first = match messages.len() {
            1 if went == 1 => words.say("Yes, it was sent.", "네, 발송했습니다.").into(),
            many if many == went => {
                say!(
                    words,
                    "Yes, all {all} were sent.",
                    "네, {all}건 모두 발송했습니다."
                )
            }
            _ if went > 0 => {
                say!(
                    words,
                    "{went} of {all} sent{waiting}.",
                    "{all}건 중 {went}건 발송{waiting}."
                )
            }
            _ if unknown > 0 => words.say("Not known yet.", "아직 알 수 없습니다.").into(),
            _ if undelivered > 0 => say!(
                words,
                "{undelivered} of {all} not delivered{waiting}.",
                "{all}건 중 {undelivered}건 미도착{waiting}."
            ),
            _ if waits + kept > 0 => words.say("Not yet.", "아직 보내지 않았습니다.").into(),
            _ if is_whole => words
                .say("No, nothing was sent.", "아니요, 발송되지 않았습니다.")
                .into(),
            _ => words
                .say("Not as far as we know.", "확인된 발송이 없습니다.")
                .into(),
        };
        let second = match (unknown, kept) {
            (0, 0) => None,
            (0, 1) => Some(say!(words, "1 needs attention.", "1건을 확인해 주세요.")),
            (0, _) => Some(say!(
                words,
                "{kept} need attention.",
                "{kept}건을 확인해 주세요."
            )),
            (1, _) => Some(say!(words, "1 outcome is unknown.", "결과 미확인 1건.")),
            _ => Some(say!(
                words,
                "{unknown} outcomes are unknown.",
                "결과 미확인 {unknown}건."
            )),
        };
        (first, second)
    }
}

/// The states for a tab or a state name. Empty means all.
pub(super) fn states_of(show: &str) -> Vec<Status> {
    match show {
        "needs" => Status::ALL
            .into_iter()
            .filter(|status| status.needs_a_person())
            .collect(),
        "waiting" => vec![Status::Pending, Status::Sending],
        "delivered" => vec![Status::Sent],
        show => Status::parse(show).into_iter().collect(),
    }
}
