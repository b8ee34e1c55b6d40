//! The filters of the message list: the selection that the address describes, and the form that
//! changes it.

use minijinja::context;
use minijinja::value::{Serde, Value};

use super::Visit;
use super::words::say;
use crate::base::clock;
use crate::lists::BatchName;
use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::model::recipient;
use crate::model::reports::Delivery;
use crate::operations::text::days;
use crate::operations::{Filter, Kind, Refusal};
use crate::store::inbox::queries::usage::deleted_until_ms;

/// The values of `show` in the form, after those of the tabs.
const STATES: [(&str, Status, Option<Delivery>); 9] = [
    ("delivered", Status::Sent, Some(Delivery::Delivered)),
    ("undelivered", Status::Sent, Some(Delivery::Undelivered)),
    ("failed", Status::Failed, None),
    ("error", Status::Error, None),
    ("held", Status::Held, None),
    ("parked", Status::Parked, None),
    ("skipped", Status::Skipped, None),
    ("expired", Status::Expired, None),
    ("cancelled", Status::Cancelled, None),
];

impl Visit<'_> {
    /// The pattern of the keys of the selected list. An invalid name matches no key.
    pub(super) fn batch_pattern(&self) -> Option<String> {
        self.field("batch")
            .map(|name| BatchName::pattern(name).unwrap_or_default())
    }

    /// The messages that the request's fields select for an action.
    pub(super) fn selection(&self) -> Result<Filter, Refusal> {
        self.check_days()?;
        let days = days::between(self.field("from"), self.field("until"), &self.words.zone)?;
        Ok(Filter {
            delivered: self.shown() == "delivered",
            no_lists: self.field("no_lists").is_some(),
            account_trouble: self.field("account").is_some(),
            reasons: self.selected_reasons()?,
            due_by_ms: (self.shown() == "due").then_some(self.words.now_ms),
            latest_only: self.field("latest").is_some(),
            from_ms: days.from_ms,
            until_ms: days.until_ms,
            ..self.filter()
        })
    }

    /// The messages of "Send all again". A problem's list has only those of the last week.
    pub(super) fn selected_failures(&self) -> Result<Filter, Refusal> {
        let mut selection = self.selection()?;
        selection.trouble = matches!(
            self.listed_problem(),
            Some(ProblemKind::Rejected | ProblemKind::Undelivered)
        );
        Ok(selection.for_failures())
    }

    /// The messages that the list shows. "Needs attention" has all that the home page counts.
    pub(super) fn listed(&self) -> Result<Filter, Refusal> {
        let mut selection = self.selection()?;
        if self.shown() == "needs" {
            selection.states.clear();
            selection.trouble = true;
        }
        Ok(selection)
    }

    fn filter(&self) -> Filter {
        let problem = self.listed_problem();
        let states = if problem == Some(ProblemKind::Rejected) {
            vec![Status::Failed]
        } else {
            states_of(self.shown())
        };
        let mut filter = Filter {
            states,
            undelivered: self.shown() == "undelivered" || problem == Some(ProblemKind::Undelivered),
            destination: self.field("to").map(str::to_owned),
            kind: self.field("kind").map(str::to_owned),
            key: self.batch_pattern(),
            ..Filter::default()
        };

        match self.field("q") {
            Some(q) if self.is_number(q) => filter.to = Some(q.to_owned()),
            Some(q) => filter.key = Some(q.to_owned()),
            None => {}
        }
        filter
    }

    pub(super) fn is_number(&self, q: &str) -> bool {
        let digits = q.chars().filter(char::is_ascii_digit).count();
        let has_only_digits = q
            .chars()
            .all(|c| c.is_ascii_digit() || "+-(). ".contains(c));
        let region = self.operator.settings.agent.region;
        digits >= 4 && has_only_digits || recipient::for_sending(q, region).is_some()
    }

    /// Each value of `show` in the form, and its name.
    pub(super) fn state_names(&self) -> Vec<(&'static str, &'static str)> {
        let mut states = self.tab_names().to_vec();
        states.push(("due", self.words.say("Due now", "지금 보낼 메시지")));
        for (show, status, delivery) in STATES {
            states.push((show, self.words.state(status, delivery).1));
        }
        states
    }

    /// What narrows the list and is not in its heading, in words. Empty if nothing does.
    pub(super) fn narrowed_to(&self) -> Result<String, Refusal> {
        let words = self.words;
        let mut parts = Vec::new();
        // A destination takes the place of the status in the heading.
        if self.field("to").is_some() && self.field("q").is_none() {
            for (show, name) in self.state_names() {
                if !show.is_empty() && show.eq_ignore_ascii_case(self.shown()) {
                    parts.push(name.to_owned());
                }
            }
        }
        if let Some(kind) = self.field("kind") {
            parts.push(words.kind_name(kind).to_owned());
        }
        if self.field("no_lists").is_some() {
            parts.push(say!(words, "without lists", "명단 발송 제외"));
        }
        if self.field("cause").is_some() {
            parts.push(say!(
                words,
                "Only the messages of one card on the home page",
                "홈 화면에서 고른 사유의 메시지만"
            ));
        }
        if self.field("account").is_some() {
            parts.push(say!(words, "because of the account", "업체 계정 문제"));
        }

        let first = self.day("from")?.map(|day| words.weekday_and_date(day));
        let last = self.day("until")?.map(|day| words.weekday_and_date(day));
        match (first, last) {
            (Some(first), Some(last)) if first == last => parts.push(first),
            (Some(first), Some(last)) => {
                parts.push(say!(words, "{first} to {last}", "{first}~{last}"))
            }
            (Some(first), None) => parts.push(say!(words, "From {first}", "{first}부터")),
            (None, Some(last)) => parts.push(say!(words, "Until {last}", "{last}까지")),
            (None, None) => {}
        }
        Ok(parts.join(" · "))
    }

    fn day(&self, field: &str) -> Result<Option<jiff::civil::Date>, Refusal> {
        let Some(text) = self.field(field) else {
            return Ok(None);
        };
        let words = self.words;
        if let Ok(day) = days::parse(field, text, &words.zone) {
            return Ok(Some(day));
        }

        let label = if field == "from" {
            words.say("From", "시작일")
        } else {
            words.say("Until", "종료일")
        };
        let problem = say!(
            words,
            "“{label}” must be a date from 2000-01-01 to 2999-12-31, written as in 2026-12-01.",
            "{label}은 2000-01-01부터 2999-12-31 사이의 날짜를 2026-12-01과 같이 입력해 주세요."
        );
        Err(Refusal::new(Kind::Usage, problem))
    }

    /// Refuses wrong dates in the words of the form.
    fn check_days(&self) -> Result<(), Refusal> {
        if let (Some(first), Some(last)) = (self.day("from")?, self.day("until")?)
            && last < first
        {
            let problem = say!(
                self.words,
                "“Until” ({last}) must not be before “From” ({first}).",
                "종료일({last})은 시작일({first})보다 빠를 수 없습니다."
            );
            return Err(Refusal::new(Kind::Usage, problem));
        }
        Ok(())
    }

    /// A warning, if retention has deleted messages of the selected days.
    pub(super) fn retention_warning(&self, selection: &Filter) -> Result<Option<String>, Refusal> {
        let Some(period) = selection.period() else {
            return Ok(None);
        };
        let wiped_after = self.operator.settings.retention.bodies;
        let deleted_ms = deleted_until_ms(&*self.operator.read()?, wiped_after)?;
        let Some(deleted_ms) = deleted_ms.filter(|ms| *ms >= period.start) else {
            return Ok(None);
        };

        let words = self.words;
        let day = words.date(clock::local(deleted_ms, &words.zone).date());
        Ok(Some(say!(
            words,
            "Incomplete: messages up to {day} were deleted after the retention period.",
            "일부 누락: {day}까지의 메시지는 보관 기간이 지나 삭제되었습니다."
        )))
    }

    /// The values of `filters.html`. `kinds` are suggested in the field for the kind.
    pub(super) fn filter_form(&self, kinds: Vec<&str>) -> Result<Value, Refusal> {
        let mut destinations = Vec::from_iter(
            self.overview
                .destinations
                .iter()
                .map(|one| one.name.as_str()),
        );
        // A removed destination still has its messages.
        if let Some(chosen) = self.field("to")
            && !destinations.contains(&chosen)
        {
            destinations.push(chosen);
        }

        let mut kept = Vec::new();
        for name in ["q", "batch", "no_lists", "account", "latest"] {
            kept.extend(self.field(name).map(|value| (name, value)));
        }

        Ok(context! {
            states => Serde(self.state_names()),
            destinations => Serde(destinations),
            kinds => Serde(kinds),
            kept => Serde(kept),
            show => self.shown().to_ascii_lowercase(),
            kind => self.field("kind"),
            to => self.field("to"),
            first => self.day("from")?.map(|day| day.to_string()),
            last => self.day("until")?.map(|day| day.to_string()),
            is_set => !self.query("", self.shown()).is_empty(),
        })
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
        "due" => vec![Status::Pending],
        "delivered" => vec![Status::Sent],
        show => Status::parse(show).into_iter().collect(),
    }
}
