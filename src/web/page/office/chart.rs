//! The chart of the last 30 days. It reads the daily counters, so its cost does not depend on the
//! number of sent messages.

use jiff::ToSpan;
use minijinja::context;
use minijinja::value::Value;

use crate::base::clock;
use crate::operations::Refusal;
use crate::operations::text::days;
use crate::store::inbox::queries::usage::totals_on;
use crate::web::page::Visit;

const CHART_DAYS: i32 = 30;
/// The height of the smallest bar, in percent. One failure among thousands must be visible.
const HEIGHT_MIN: u64 = 4;

struct Day {
    label: String,
    /// Without the undelivered, which are among the failures.
    sent: u32,
    failures: u32,
}

impl Visit<'_> {
    pub(in crate::web::page) fn chart(&self) -> Result<Value, Refusal> {
        let words = self.words;
        let reader = self.operator.read()?;
        let today = clock::local(words.now_ms, &words.zone).date();

        let mut all = Vec::new();
        for offset in 1 - CHART_DAYS..=0 {
            let date = today.saturating_add(offset.days());
            let totals = totals_on(&reader, &date.to_string(), days::period(date, &words.zone))?;
            all.push(Day {
                label: words.date(date),
                sent: totals.sent.saturating_sub(totals.undelivered),
                failures: totals.undelivered + totals.unsuccessful,
            });
        }

        let tallest = all
            .iter()
            .map(|day| day.sent.max(day.failures))
            .max()
            .unwrap_or(0);
        let height = |count: u32| match count {
            0 => 0,
            _ => (100 * u64::from(count) / u64::from(tallest)).max(HEIGHT_MIN),
        };
        let bars = all.iter().map(|day| {
            context! {
                label => day.label.as_str(),
                sent => day.sent,
                failures => day.failures,
                sent_height => height(day.sent),
                failures_height => height(day.failures),
            }
        });

        Ok(context! {
            days => Vec::from_iter(bars),
            peak => all.iter().map(|day| day.sent).max(),
            sent => all.iter().map(|day| day.sent).sum::<u32>(),
            failures => all.iter().map(|day| day.failures).sum::<u32>(),
        })
    }
}
