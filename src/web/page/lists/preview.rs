//! The preview of a list. It speaks of customers and appointments, and folds away whatever needs no
//! decision.

use jiff::civil::{Date, DateTime};
use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use super::class::ADVERTISING;
use crate::lists::{Line, ListOptions, ListReport, RowRemark, Waiting};
use crate::model::remark_code;
use crate::operations::Refusal;
use crate::store::inbox::lists::sheet_rows::SheetRow;
use crate::web::page::Visit;
use crate::web::page::upload::Upload;
use crate::web::page::words::say;

/// The warnings that the preview omits, because it names their rows instead.
const WARNINGS_OF_LEFT_OUT_ROWS: [&str; 3] = [
    remark_code::HIDDEN_ROWS,
    remark_code::STRUCK_ROWS,
    remark_code::IN_OTHER_BATCH,
];
/// The remarks on left-out rows for which nobody misses a message.
const HARMLESS_ROWS: [&str; 3] = [
    remark_code::NOT_A_CUSTOMER,
    remark_code::FREE_SLOT,
    remark_code::REPEATED,
];

impl Visit<'_> {
    pub(super) fn preview(
        &self,
        file: &Upload<'_>,
        form: &ListOptions,
        report: &ListReport,
        mut warnings: Vec<String>,
    ) -> Result<Answer, Refusal> {
        let outlook = &report.outlook;
        let day = |(day, count): (&String, &u32)| {
            let hour = |ms| self.words.time(ms, "%H:%M");
            let hours = report
                .hours
                .get(day)
                .map(|(first, last)| (hour(*first), hour(*last)));
            let hours = hours.map(|(first, last)| {
                if first == last {
                    first
                } else {
                    format!("{first}–{last}")
                }
            });
            let label = match day.parse::<Date>() {
                Ok(date) => self.words.weekday_and_date(date),
                Err(_) => day.clone(),
            };
            (label, hours, *count)
        };

        let lines = report
            .update
            .as_ref()
            .map(|update| update.lines())
            .unwrap_or_default();
        let rows = report.left_out.iter().chain(&report.unreminded);
        let rows = rows.chain(&outlook.opted_out);
        let (mut missed, mut others): (Vec<_>, Vec<_>) = rows.partition(|row| self.is_missed(row));
        let described = Vec::from_iter(lines.iter().map(|line| self.line(line, &mut missed)));

        // A customer who is said to get no message must have none that waits.
        let mut unsent = Vec::from_iter(report.problems.iter().chain(missed));
        let mut take = |state| {
            Vec::from_iter(
                unsent.extract_if(.., |one| outlook.waiting.get(&one.row) == Some(&state)),
            )
        };
        let queued = take(Waiting::Queued);
        let held = take(Waiting::Held);
        others.extend(take(Waiting::InOtherRow));
        let elsewhere = unsent.extract_if(.., |one| one.remark.code == remark_code::IN_OTHER_BATCH);
        let elsewhere = Vec::from_iter(elsewhere);

        if !outlook.is_advertising
            && let Some(name) = self.advertised_by(form)?
        {
            warnings.push(say!(
                self.words,
                "This text was advertising in the list “{name}”.",
                "‘{name}’ 명단에서는 광고로 보낸 내용입니다."
            ));
        }
        for warning in &report.warnings {
            if !WARNINGS_OF_LEFT_OUT_ROWS.contains(&warning.code.as_str()) {
                warnings.push(self.remark(warning));
            }
        }

        let time_ms = outlook.waits_until_ms.or(report.not_before_ms);
        let values = context! {
            warnings,
            report => Serde(report),
            outlook => Serde(outlook),
            time => time_ms.map(|time_ms| self.full_time(time_ms)),
            deadline => report.expires_at_ms.map(|time_ms| self.full_time(time_ms)),
            days => Serde(Vec::from_iter(report.days.iter().map(day))),
            lines => described,
            related_times => Vec::from_iter(report.related.iter().map(|one| self.when(one.not_before_ms))),
            file_rows => report.file_rows() - report.titles,
            stopped => self.words.all_stopped(&self.overview),
            unsent => self.row_remarks(unsent),
            queued => self.row_remarks(queued),
            held => self.row_remarks(held),
            elsewhere => self.row_remarks(elsewhere),
            rows => self.row_remarks(others.into_iter().skip(report.titles as usize)),
            chosen_class => if form.advertising { ADVERTISING } else { self.field("class").unwrap_or_default() },
            answers => Serde(self.answers_to_keep(form)),
            new_list => self.is_new_list(self.options_of(&form.batch).is_some()),
            form => Serde(form),
            picked => form.has_picked_values,
            cancels_related => self.cancels_related(),
            first_time => outlook.sends_ms.map(|(first_ms, _)| self.words.weekday_and_time(first_ms)),
            file_name => file.name.as_str(),
            fields => Serde(file.fields()),
        };
        Ok(self.render("lists/preview.html", values))
    }

    /// Whether the row's customer may expect a message.
    fn is_missed(&self, row: &RowRemark) -> bool {
        let at = row
            .appointment
            .as_deref()
            .and_then(|at| at.parse::<DateTime>().ok());
        !HARMLESS_ROWS.contains(&row.remark.code.as_str())
            && at.is_none_or(|at| self.words.is_ahead(at))
    }

    /// Describes a changed row. It also takes the row out of `unsent`, so that a customer is shown
    /// once.
    fn line(&self, line: &Line<'_>, unsent: &mut Vec<&RowRemark>) -> Value {
        let row = &line.change.row;
        let is_same_row = |remark: &&RowRemark| match row.number {
            Some(number) => remark.row == number,
            None => {
                row.name.is_some()
                    && (&remark.name, &remark.appointment) == (&row.name, &row.appointment)
            }
        };
        let why = unsent
            .iter()
            .position(is_same_row)
            .map(|index| self.remark(&unsent.remove(index).remark));

        let time = |row: Option<&SheetRow>| Some(self.words.booked(row?.appointment()?));
        let old_name = line
            .old_row()
            .and_then(|old| old.name.as_deref())
            .filter(|name| Some(*name) != row.name.as_deref());

        context! {
            old_name, why,
            when => self.when(line.change.to_ms),
            old => time(line.old_row()),
            new => time(line.new_row()),
            is_open_call => line.change.is_open_call,
            old_recipient => line.old_recipient(),
            has_lookalike => line.has_lookalike,
            call => line.call.map(|call| call.dedup_key.as_str()),
            has_story => line.call.is_some_and(|call| call.status.is_some()),
            ..Value::from(Serde(line.change))
        }
    }

    /// Completes "Sends": `now`, `today at 10:00` or `on 7 Jan at 10:00`.
    fn when(&self, time_ms: Option<i64>) -> String {
        let words = self.words;
        let Some(time_ms) = time_ms else {
            return words.say("now", "지금").to_owned();
        };

        let day = words.day(time_ms);
        let time = words.time(time_ms, "%H:%M");
        if day == words.day(words.now_ms) {
            say!(words, "today at {time}", "오늘 {time}")
        } else {
            say!(words, "on {day} at {time}", "{day} {time}")
        }
    }

    /// Describes rows with remarks. Those with the same remark are listed together.
    pub(super) fn row_remarks<'r>(
        &self,
        rows: impl IntoIterator<Item = &'r RowRemark>,
    ) -> Vec<Value> {
        let mut groups: Vec<Vec<&RowRemark>> = Vec::new();
        for row in rows {
            let same = groups.iter_mut().find(|group| {
                group[0].column == row.column && group[0].remark.text == row.remark.text
            });
            match same {
                Some(group) => group.push(row),
                None => groups.push(vec![row]),
            }
        }

        let describe = |group: &Vec<&RowRemark>| {
            context! {
                numbers => Vec::from_iter(group.iter().map(|row| row.row)),
                names => Vec::from_iter(group.iter().filter_map(|row| row.name.clone())),
                column => group[0].column.as_deref(),
                text => self.with_remedy(&group[0].remark),
            }
        };
        groups.iter().map(describe).collect()
    }
}
