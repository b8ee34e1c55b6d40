//! The home page: the sending state, the messages that need attention, and the destinations.

use std::collections::{BTreeSet, HashMap};

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;
use serde::Serialize;

use super::Visit;
use super::causes::all_but;
use super::conflict::is_conflict;
use super::filters::states_of;
use super::words::{full_stop, say};
use crate::model::condition::DestinationCondition;
use crate::model::lifecycle::Status;
use crate::model::problem::{ProblemKind, Severity};
use crate::model::reason::{Holds, ReasonCode};
use crate::operations::destinations::status::DestinationStatus;
use crate::operations::messages::queries::queue::{Extent, Page};
use crate::operations::{Action, Refusal};
use crate::store::inbox::Load;
use crate::store::inbox::queries::attention::{self, Undecided};
use crate::store::inbox::queries::usage::Results;
use crate::store::inbox::rules::holds::corrected::waits_only_for_correction;
use crate::store::inbox::rules::views::COUNT_MAX;
use crate::wording::buttons::Button;
use crate::wording::messages::{self, Trouble};

const ROWS_PER_CAUSE: usize = 3;
/// Maximum causes per state. Further ones are merged, because operators' notes can all differ.
const CAUSES_MAX: usize = 5;

/// The messages that need attention and share a status and a reason.
#[derive(Serialize)]
struct Cause {
    /// The field `cause` of the list with its messages.
    id: String,
    status: Status,
    icon: &'static str,
    state: String,
    reason: String,
    /// `None` if the messages have various reasons.
    code: Option<ReasonCode>,
    advice: String,
    /// The ids of the messages that may correct a waiting one.
    #[serde(skip)]
    corrections: Vec<String>,
    /// That their originals go unless somebody decides.
    warning: String,
    /// The correction whose original goes first, if `rows` may omit it.
    most_urgent: Option<String>,
    count: usize,
    /// The count for display, such as `10000+`.
    shown: String,
    can_go: bool,
    /// Whether the settings have since been corrected for all of `rows`.
    is_fixed: bool,
    rows: Vec<Row>,
}

#[derive(Serialize)]
struct Row {
    time: String,
    id: String,
    name: Option<String>,
    to: String,
    kind: String,
    is_conflict: bool,
    /// Whether it would expire at once, unless it is sent with "Send now".
    is_overdue: bool,
    can_go: bool,
    /// The button that a correction of it would have.
    #[serde(skip)]
    of_correction: Option<Button>,
    /// The advice, if it needed a correction and has one.
    #[serde(skip)]
    corrected: Option<String>,
    #[serde(skip)]
    has_faulty_template: bool,
    /// Why it cannot be sent, if it is a correction or its customer has opted out.
    #[serde(skip)]
    fault: Option<String>,
}

impl Row {
    /// The button that `home.html` puts beside "Do not send".
    fn button(&self) -> Option<Button> {
        if self.is_conflict {
            Some(Button::Compare)
        } else if self.is_overdue {
            Some(Button::SendNow)
        } else {
            self.can_go.then_some(Button::Send)
        }
    }
}

impl Visit<'_> {
    pub(super) fn home(&self) -> Result<Answer, Refusal> {
        let words = self.words;
        let all = &self.overview;
        let mut today = Results::default();
        for (_, results) in self
            .operator
            .count_today(&*self.operator.read()?, words.now_ms)?
        {
            today.add(results);
        }

        let shut = all.destinations.iter().filter(|one| {
            matches!(
                one.condition(),
                Some(DestinationCondition::Closed | DestinationCondition::Paused)
            )
        });
        let names = Vec::from_iter(shut.clone().map(|one| one.name.as_str()));
        let paused = shut.filter(|one| one.condition() == Some(DestinationCondition::Paused));

        let mut cards = Vec::new();
        let mut has_warnings = false;
        for problem in &all.problems {
            let Some(card) = self.card(problem)? else {
                continue;
            };
            has_warnings |= problem.count.is_none() && problem.severity != Severity::Notice;

            let card = Value::from(Serde(card));
            let rows = self.card_rows(problem)?;
            // As in `status`, the messages that need a decision precede the later kinds of
            // warnings.
            let follows_causes =
                problem.severity != Severity::Critical && problem.kind > ProblemKind::Parked;
            cards.push(context! { messages => rows, follows_causes, ..card });
        }

        let destinations = all.destinations.iter().map(|one| self.destination_row(one));
        let oldest = all
            .total
            .oldest_ms
            .map(|ms| words.long_span(words.now_ms - ms));
        let is_busy = |load: &Load| load.waiting + load.sending > 0;
        let (causes, paired) = self.causes()?;
        let counts = all.problems.iter().filter_map(|problem| problem.count);
        let values = context! {
            destinations => destinations.collect::<Vec<_>>(),
            is_idle => all.destinations.iter().all(|one| one.sends() && one.load.waiting == 0),
            today => Serde(today),
            shut => names.join(", "),
            by_hand => paused.count() == names.len(),
            busy => all.destinations.iter().any(|one| one.sends() && is_busy(&one.load)),
            oldest => oldest.unwrap_or_default(),
            why => self.why_nothing_goes(),
            wait_for_clock => words.wait_for_clock(&all.total),
            due_later => words.due_later(&all.later),
            chart => self.chart()?,
            problems => cards,
            unused => self.unused_rows(&all.unused_input)?,
            causes => Serde(causes),
            broken => all.unusable_sources().join(", "),
            to_check => counts.sum::<u32>().saturating_sub(paired),
            has_warnings,
        };
        Ok(self.render("home.html", values))
    }

    fn destination_row(&self, one: &DestinationStatus) -> Value {
        let words = self.words;
        let (icon, state) = words.destination(one);
        let oldest = one
            .load
            .oldest_ms
            .map(|ms| words.span(words.now_ms.saturating_sub(ms)));

        context! {
            name => one.name.as_str(),
            icon, state, oldest,
            sends => one.sends(),
            waiting => one.load.waiting,
            is_stopped => one.is_stopped_alone(),
            balance => one.balance.as_ref().map(ToString::to_string),
        }
    }

    /// The agent's fault, or the time and note of a global pause.
    fn why_nothing_goes(&self) -> Option<String> {
        let words = self.words;
        let all = &self.overview;
        if let Some(fault) = all.problems.iter().find(|problem| problem.kind.suspends()) {
            return Some(full_stop(&words.problem(fault).title));
        }

        let at = words.at(all.paused_at_ms?);
        let note = all
            .paused_note
            .as_ref()
            .map(|note| format!(": {note}"))
            .unwrap_or_default();
        let text = say!(words, "Since {at}{note}", "{at}부터 중지{note}");
        Some(full_stop(&text))
    }

    /// The causes, and the number of held originals that they leave to their corrections. Such a pair
    /// needs only one decision.
    fn causes(&self) -> Result<(Vec<Cause>, u32), Refusal> {
        let mut causes = Vec::new();
        let mut paired = 0;
        // Query each state separately: after a restore, thousands of HELD messages would hide the
        // others.
        for status in states_of("needs") {
            let mut all = attention::undecided(&*self.operator.read()?, status, COUNT_MAX)?;
            let is_cut = all.len() == COUNT_MAX as usize;
            let is_paired = |one: &mut Undecided| {
                one.has_held_correction
                    && waits_only_for_correction(Holds::parse(Some(&one.reason)))
            };
            paired += all.extract_if(.., is_paired).count() as u32;
            causes.extend(self.causes_of(status, &all, if is_cut { "+" } else { "" })?);
        }
        Ok((causes, paired))
    }

    /// Groups messages by the id of their cause. The group after [`CAUSES_MAX`] has all the rest.
    fn by_cause<'m>(&self, messages: &'m [Undecided]) -> Vec<(String, Vec<&'m Undecided>)> {
        let mut ids = HashMap::new();
        let mut groups: Vec<(String, Vec<_>)> = Vec::new();
        for one in messages {
            let id = ids
                .entry((&one.kind, &one.reason))
                .or_insert_with(|| self.cause_id(&one.kind, &one.reason));

            let known = groups.iter().position(|(known, _)| known == id);
            let index = known.unwrap_or(groups.len()).min(CAUSES_MAX);
            if index == groups.len() {
                let id = if index == CAUSES_MAX {
                    all_but(groups.iter().map(|(id, _)| id.as_str()))
                } else {
                    id.clone()
                };
                groups.push((id, Vec::new()));
            }
            groups[index].1.push(one);
        }
        groups
    }

    /// Counts the messages with this status by their cause, and shows the newest of each.
    fn causes_of(
        &self,
        status: Status,
        all: &[Undecided],
        more: &str,
    ) -> Result<Vec<Cause>, Refusal> {
        let words = self.words;
        let mut causes = Vec::new();
        for (index, (id, members)) in self.by_cause(all).into_iter().enumerate() {
            let ids = Vec::from_iter(members.iter().map(|one| one.id));
            let page = Page::of_ids(self.operator, &ids, None, Extent::of(ROWS_PER_CAUSE as u32))?;
            let mut messages = self.concealed(page).messages;
            // Somebody may have decided since they were counted.
            messages.retain(|one| one.status == status);
            let Some(newest) = messages.first() else {
                continue;
            };

            let (reason, code) = if index == CAUSES_MAX {
                (
                    say!(words, "There are other reasons.", "기타 사유입니다."),
                    None,
                )
            } else {
                (
                    full_stop(&words.reason(newest.reason.as_deref())),
                    newest.cause(),
                )
            };
            let corrections = members.iter().filter(|one| one.corrects_pending);
            let (icon, state) = words.state(status, None);
            let mut cause = Cause {
                id,
                status,
                icon,
                state: state.to_lowercase(),
                reason,
                code,
                advice: String::new(),
                corrections: corrections.map(|one| one.message_id.clone()).collect(),
                warning: String::new(),
                most_urgent: None,
                count: members.len(),
                shown: format!("{}{more}", members.len()),
                can_go: false,
                is_fixed: true,
                rows: Vec::new(),
            };

            for message in messages {
                let way = self.way_to_send(&message.message_id)?;
                let way = way.filter(|_| !message.opted_out);
                let can_go = way.is_some();
                cause.can_go |= can_go;
                cause.is_fixed &= self.is_fixed(&message, can_go);

                let (of_correction, corrected) = if code.is_some_and(messages::needs_correction) {
                    (
                        self.button_of_correction(&message)?,
                        self.advice_if_corrected(&message)?,
                    )
                } else {
                    (None, None)
                };
                let fault = if can_go {
                    None
                } else if message.opted_out && status != Status::Error {
                    Some(full_stop(&words.waits(&message, &self.overview)))
                } else {
                    self.fault_of_correction(&message)?
                };
                cause.rows.push(Row {
                    fault,
                    of_correction,
                    corrected,
                    has_faulty_template: code == Some(ReasonCode::InvalidCharacter)
                        && self.has_faulty_template(&message)?,
                    time: words.at(self.send_time(&message)?),
                    is_conflict: is_conflict(&message),
                    kind: words.key_or_kind(&message),
                    name: message.sheet_row.and_then(|row| row.name),
                    is_overdue: way == Some(Action::ReleaseNow),
                    id: message.message_id,
                    to: message.recipient,
                    can_go,
                });
            }
            causes.push(cause);
        }

        // A stable order keeps buttons from moving on refresh.
        causes.sort_by(|one, other| one.reason.cmp(&other.reason));
        for cause in &mut causes {
            if cause.is_fixed {
                cause.reason = words.fixed(&cause.reason);
            }
            cause.advice = self.advise(cause);
            cause.warning = self.warn_of_originals(&cause.corrections)?;
            if cause.count > ROWS_PER_CAUSE {
                cause.most_urgent = self.most_urgent(&cause.corrections)?;
            }
        }
        Ok(causes)
    }

    /// What to do, with the buttons of the card's rows.
    fn advise(&self, cause: &Cause) -> String {
        let words = self.words;
        let usual = messages::advice(words.language(), Trouble::of(cause.status), cause.code);
        let mut buttons = BTreeSet::from_iter(cause.rows.iter().filter_map(Row::button));

        // Advice to drop a correction would let its wrong original go.
        if !cause.can_go
            && let Some(fault) = cause.rows.iter().find_map(|row| row.fault.clone())
        {
            return fault;
        }

        let advice = match cause.status {
            Status::Error => {
                buttons = BTreeSet::from([Button::RecordAnswer]);
                usual.to_owned()
            }
            Status::Held if !cause.can_go && cause.count <= ROWS_PER_CAUSE => {
                buttons = BTreeSet::from([Button::DoNotSend]);
                say!(
                    words,
                    "It can no longer be sent.",
                    "이제는 보낼 수 없습니다."
                )
            }
            Status::Held => {
                // Naming one of two choices would suggest it, also for a message that may have gone.
                buttons.retain(|button| *button == Button::Compare);
                usual.to_owned()
            }
            _ if cause.is_fixed => String::new(),
            _ if cause.can_go => say!(
                words,
                "It was not sent, so it is safe to send.",
                "발송되지 않았으니 보내도 됩니다."
            ),
            _ if cause.rows.iter().any(|row| row.has_faulty_template) => {
                buttons = BTreeSet::from([Button::DoNotSend]);
                messages::mend_template(words.language()).to_owned()
            }
            _ if cause.rows.iter().any(|row| row.corrected.is_some()) => {
                buttons.clear();
                match cause.rows.as_slice() {
                    [only] => only.corrected.clone().unwrap_or_default(),
                    _ => say!(
                        words,
                        "At least one already has a correction. Open each message for the next step.",
                        "고친 메시지가 이미 접수된 건이 있습니다. 메시지를 하나씩 열어 안내를 따라 주세요."
                    ),
                }
            }
            _ => {
                buttons = BTreeSet::from([Button::DoNotSend]);
                if cause.rows.iter().all(|row| row.of_correction.is_some()) {
                    buttons.insert(Button::SendInstead);
                }
                say!(
                    words,
                    "It cannot be sent until that is fixed. {usual}",
                    "이대로는 보낼 수 없습니다. {usual}"
                )
            }
        };
        advice + &self.point_to(buttons)
    }
}
