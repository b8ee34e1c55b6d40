//! Finds the rows whose time is in another zone than the agent's, by the heading of the time or by
//! a column of zones. Such a row is invalid, because the zone may also be the customer's own and
//! not that of the appointment.

use std::collections::BTreeMap;

use jiff::civil::DateTime;
use jiff::tz::TimeZone;

use super::row_times::COLUMNS_MAX;
use crate::base::text::pattern::is_match;
use crate::base::text::remark::{Remark, remark};
use crate::base::text::time;
use crate::model::remark_code;
use crate::spreadsheet::list::mailing::Mailing;
use crate::spreadsheet::table::Row;

/// A column without a telling heading has zones if one of this many rows has one.
const SAMPLE_ROWS: usize = 50;

#[derive(Default)]
pub(crate) struct Zones {
    /// The time columns whose headings name a zone.
    in_headings: Vec<(u32, TimeZone)>,
    /// For each column of zones, what its values mean.
    in_columns: BTreeMap<u32, BTreeMap<String, Option<TimeZone>>>,
}

impl Zones {
    pub(crate) fn of(mailing: &Mailing<'_>, time_columns: &[u32]) -> Self {
        let in_heading = |column: &u32| Some((*column, time::zone_in(&mailing.name_of(*column))?));
        let sample = Vec::from_iter(mailing.rows_with_phone().take(SAMPLE_ROWS));
        let is_only_a_zone = |text: &str| {
            is_match!(r"^((UTC|GMT)([-+][\d:]+)?|[A-Za-z]+/[-+\w/]+)$", text)
                && time::zone_in(text).is_some()
        };
        let has_zones = |column: &u32| {
            let mut values = sample.iter().filter_map(|row| row.text_in(*column));
            is_match!(
                r"(?i)zone|offset|(^|[^a-z])(tz|utc|gmt)$|시간대|타임존",
                &mailing.name_of(*column)
            ) || values.any(is_only_a_zone)
        };

        let dismissed = Vec::from_iter(mailing.ignored_columns().chain([mailing.phone_column]));
        let columns = mailing
            .columns()
            .take(COLUMNS_MAX)
            .filter(|column| !dismissed.contains(column) && !time_columns.contains(column))
            .filter(has_zones);

        let mut in_columns = BTreeMap::new();
        for column in columns {
            let mut zones = BTreeMap::new();
            for text in mailing.rows().filter_map(|row| row.text_in(column)) {
                // Another column of times may have a zone in its heading.
                if !text.starts_with(|c: char| c.is_ascii_digit()) && !zones.contains_key(text) {
                    zones.insert(text.to_owned(), time::zone_in(text));
                }
            }
            in_columns.insert(column, zones);
        }

        Self {
            in_headings: time_columns.iter().filter_map(in_heading).collect(),
            in_columns,
        }
    }

    /// The column whose zone has another offset at this time than `local`, with its problem.
    pub(crate) fn problem(
        &self,
        row: &Row<'_>,
        at: DateTime,
        local: &TimeZone,
    ) -> Option<(u32, Remark)> {
        let differs = |zone: &TimeZone| zone.to_timestamp(at).ok() != local.to_timestamp(at).ok();

        if let Some((column, _)) = self.in_headings.iter().find(|(_, zone)| differs(zone)) {
            let remark = remark!(
                "ZONE_IN_HEADING",
                "the heading names another time zone than this server's. Write the date, time and offset in one cell, as 2027-01-05T14:30Z or 2027-01-05T14:30-05:00, or export local times under another heading",
                "열 제목의 시간대가 서버의 시간대와 다릅니다. ‘2027-01-05T14:30Z’처럼 날짜, 시각, 시차를 한 칸에 적거나, 현지 시각으로 바꾸고 열 제목을 고쳐 주세요"
            );
            return Some((*column, remark));
        }

        let (column, _) = self.in_columns.iter().find(|(column, zones)| {
            let zone = row.text_in(**column).and_then(|text| zones.get(text));
            zone.and_then(Option::as_ref).is_some_and(differs)
        })?;
        let remark = remark!(
            remark_code::OTHER_ZONE,
            "the cell names another time zone than this server's. Write the date, time and offset in one cell, as 2027-01-05T14:30-05:00, or ignore the column if the times are local",
            "서버의 시간대와 다른 시간대입니다. ‘2027-01-05T14:30-05:00’처럼 날짜, 시각, 시차를 한 칸에 적거나, 현지 시각이 맞다면 이 열과 상관없이 보내기를 선택해 주세요"
        );
        Some((*column, remark))
    }
}
