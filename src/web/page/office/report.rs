//! The sending status: a month's results by kind and day. Each figure links to exactly the messages
//! that it counts.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use jiff::ToSpan;
use jiff::civil::Date;
use minijinja::context;
use minijinja::value::Value;
use onceward_wire::Answer;

use crate::lists::BatchName;
use crate::operations::Refusal;
use crate::usage::{Counts, MonthlyReport, Usage, UsageRow};
use crate::web::downloads::attachment;
use crate::web::page::{Spreadsheet, Visit, url_encode};

/// The list's value of `show` for each of [`Counts::figures`].
const SHOWS: [&str; 7] = [
    "sent",
    "delivered",
    "undelivered",
    "failed",
    "error",
    "skipped",
    "expired",
];

/// What a row is about. A list appears under its name, whatever its kind.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Kind(String),
    List(String),
}

impl Subject {
    fn of(row: &UsageRow) -> Self {
        match &row.list {
            Some(name) => Self::List(name.clone()),
            None => Self::Kind(row.group.kind.clone()),
        }
    }

    /// The part of a query that selects it. `None` for a name that the filter would read
    /// differently, such as a kind with a wildcard.
    fn query(&self, kinds_of_lists: &BTreeSet<&str>) -> Option<String> {
        match self {
            Self::List(name) => {
                let is_exact = BatchName::parse(name).is_ok_and(|parsed| parsed.as_str() == name);
                is_exact.then(|| format!("batch={}&", url_encode(name)))
            }
            Self::Kind(kind) => {
                let is_exact = !kind.is_empty() && !kind.contains('*') && kind.trim() == kind;
                let no_lists = if kinds_of_lists.contains(kind.as_str()) {
                    "no_lists=1&"
                } else {
                    ""
                };
                is_exact.then(|| format!("kind={}&{no_lists}", url_encode(kind)))
            }
        }
    }
}

/// The cells of a row. `query` selects its messages.
fn cells(counts: Counts, query: Option<&str>) -> Value {
    let mut figures = Vec::new();
    for (count, show) in counts.figures().into_iter().zip(SHOWS) {
        let url = query.map(|query| format!("/list?{query}&show={show}"));
        figures.push(context! { count, url });
    }
    context! { figures, rate => counts.rate_text() }
}

impl Visit<'_> {
    pub(in crate::web::page) fn report(&self) -> Result<Answer, Refusal> {
        let words = self.words;
        let batch = self.field("batch");
        let request = MonthlyReport {
            month: self.field("month").map(Into::into),
            batch: batch.map(Into::into),
        };
        let usage = self.run(&request)?;
        let sheet = Spreadsheet::new(&self.operator.settings, self.words.language());
        if self.field("format") == Some("csv") {
            return Ok(attachment(&usage.month, sheet.usage(&usage)));
        }

        let first = request.first_day(&words.zone)?;
        let month = |offset: i32| {
            first
                .saturating_add(offset.months())
                .strftime("%Y-%m")
                .to_string()
        };
        let period = first.strftime(words.say("%B %Y", "%Y년 %-m월")).to_string();
        let next = Some(month(1)).filter(|next| *next <= words.time(words.now_ms, "%Y-%m"));

        let mut invoice = Vec::new();
        let by_type = usage
            .totals_by(|row| format!("{} · {}", row.group.destination, row.group.message_type));
        for (label, counts) in by_type {
            invoice.push(context! { label, ..cells(counts, None) });
        }

        let values = context! {
            month => month(0),
            previous => month(-1),
            sent => usage.total.sent,
            caveats => sheet.caveats(&usage),
            next, period, batch, invoice,
            ..self.status_tables(&usage, first)
        };
        Ok(self.render("report.html", values))
    }

    /// The rows of the whole month, and those of each day, newest first.
    fn status_tables(&self, usage: &Usage, first: Date) -> Value {
        let words = self.words;
        let of_lists = usage.rows.iter().filter(|row| row.list.is_some());
        let kinds_of_lists = BTreeSet::from_iter(of_lists.map(|row| row.group.kind.as_str()));
        let row = |subject: &Subject, counts: Counts, days: &str| {
            let label = match subject {
                Subject::Kind(kind) => words.kind_name(kind),
                Subject::List(name) => name,
            };
            let query = subject.query(&kinds_of_lists).map(|query| query + days);
            context! { label, is_list => matches!(subject, Subject::List(_)), ..cells(counts, query.as_deref()) }
        };

        let whole_month = format!("from={first}&until={}", first.last_of_month());
        let mut kinds = Vec::new();
        for (subject, counts) in usage.totals_by(Subject::of) {
            kinds.push(row(&subject, counts, &whole_month));
        }
        if kinds.len() > 1 {
            let label = words.say("Total", "합계");
            kinds.push(
                context! { label, is_total => true, ..cells(usage.total, Some(&whole_month)) },
            );
        }

        let mut days = Vec::new();
        for ((Reverse(day), subject), counts) in
            usage.totals_by(|row| (Reverse(row.group.day.clone()), Subject::of(row)))
        {
            let date = day.parse().map(|date| words.weekday_and_date(date));
            days.push(context! {
                day => date.unwrap_or_default(),
                is_incomplete => usage.deleted_until.as_ref().is_some_and(|until| day <= *until),
                ..row(&subject, counts, &format!("from={day}&until={day}"))
            });
        }
        context! { kinds, days }
    }
}
