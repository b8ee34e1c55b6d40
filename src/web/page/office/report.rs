//! The monthly report, and the chart of the last 30 days.

use jiff::ToSpan;
use minijinja::context;
use minijinja::value::Value;
use onceward_wire::Answer;

use crate::base::clock;
use crate::operations::Refusal;
use crate::store::inbox::queries::usage::sent_on;
use crate::usage::{Group, MonthlyReport};
use crate::web::downloads::attachment;
use crate::web::page::{Spreadsheet, Visit};

const CHART_DAYS: i32 = 30;

impl Visit<'_> {
    pub(in crate::web::page) fn report(&self) -> Result<Answer, Refusal> {
        let words = self.words;
        let batch = self.field("batch");
        let request = MonthlyReport {
            month: self.field("month").map(Into::into),
            batch: batch.map(Into::into),
        };
        let usage = self.run(&request)?;
        let sheet = Spreadsheet::new(&self.operator.settings, self.language());
        if self.field("format") == Some("csv") {
            return Ok(attachment(&usage.month, sheet.usage(&usage)));
        }

        let table = |heading: &str, label: &dyn Fn(&Group) -> String| {
            let rows = usage
                .totals_by(label)
                .into_iter()
                .map(|(label, counts)| context! { label, counts => counts.columns().to_vec() });
            context! { heading, rows => Vec::from_iter(rows) }
        };
        let tables = vec![
            table(
                words.say("By destination and type", "채널·유형별"),
                &|group| format!("{} · {}", group.destination, group.message_type),
            ),
            table(words.say("By kind", "종류별"), &|group| {
                words.kind_name(&group.kind).to_owned()
            }),
            table(words.say("By day", "일별"), &|group| group.day.clone()),
        ];

        let first = request.first_day(&words.zone)?;
        let month = |offset: i32| {
            first
                .saturating_add(offset.months())
                .strftime("%Y-%m")
                .to_string()
        };
        let period = first.strftime(words.say("%B %Y", "%Y년 %-m월")).to_string();
        let next = Some(month(1)).filter(|next| *next <= words.time(words.now_ms, "%Y-%m"));
        let sent = usage.total.sent;
        let caveats = sheet.caveats(&usage);

        let values = context! {
            month => month(0),
            previous => month(-1),
            next, period, sent, tables, caveats, batch
        };
        Ok(self.render("report.html", values))
    }

    /// The chart of messages sent per day. It reads the daily counters, so its cost does not depend
    /// on the number of messages.
    pub(in crate::web::page) fn chart(&self) -> Result<Value, Refusal> {
        let words = self.words;
        let reader = self.operator.read()?;
        let today = clock::local(words.now_ms, &words.zone).date();
        let dates: Vec<_> = (1 - CHART_DAYS..=0)
            .map(|offset| today.saturating_add(offset.days()))
            .collect();
        let counts = dates
            .iter()
            .map(|date| sent_on(&reader, &date.to_string()))
            .collect::<Result<Vec<_>, _>>()?;

        let peak = counts.iter().copied().max().unwrap_or(0);
        let total = counts.iter().sum::<u32>();
        let days = dates.iter().zip(counts).map(|(date, sent)| {
            let percent = (100 * u64::from(sent)).div_ceil(peak.max(1).into()).max(2);
            context! { label => words.date(*date), sent, percent }
        });
        Ok(context! { days => Vec::from_iter(days), peak, total })
    }
}
