//! The codes that a destination's vendor has returned recently, for `check`.

use rusqlite::Connection;

use crate::store::db::{Lossy, from_row};

/// How many of the latest messages and reports are read.
const LATEST: u32 = 20_000;

pub(crate) struct SeenCode {
    pub(crate) code: String,
    pub(crate) is_of_report: bool,
    pub(crate) count: u32,
}

/// Counts the codes of unknown outcomes and of reports, the most frequent first. Omits HTTP
/// statuses, and anything that may be a phone number or a message's text.
pub(crate) fn count(inbox: &Connection, destination: &str) -> rusqlite::Result<Vec<SeenCode>> {
    inbox
        .prepare(
            "SELECT code, is_of_report, count(*) AS count
               FROM (SELECT code, FALSE AS is_of_report FROM attempt CROSS JOIN inbox ON id = message
                      WHERE message > (SELECT max(id) FROM inbox) - ?2 AND outcome = 'UNKNOWN' AND destination = ?1
                        AND code <> CAST(http_status AS TEXT) AND code <> '0'
                     UNION ALL
                     SELECT code, TRUE FROM report WHERE id > (SELECT max(id) FROM report) - ?2 AND +destination = ?1)
              WHERE length(code) <= 40 AND code NOT GLOB '*[^-_0-9A-Za-z]*' AND code NOT GLOB '*[0-9][0-9][0-9][0-9][0-9][0-9][0-9]*'
              GROUP BY 1, 2 ORDER BY 3 DESC, 1",
        )?
        .query_map((destination, LATEST), |row| from_row!(row => SeenCode { code, is_of_report, count }))?
        .collect()
}
