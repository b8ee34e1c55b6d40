//! Records the HTML documents that a destination has returned in response to messages. They may
//! come from a captive portal.
//!
//! Without an `accepted` rule, such a message becomes ERROR if the destination has ever accepted a
//! message with a response that was not HTML. Otherwise it is SENT, because some gateways always
//! return a page.

use rusqlite::{Connection, OptionalExtension, Result, params};
use serde::{Deserialize, Serialize};

use super::account;
use crate::config::DestinationSettings;
use crate::store::db::Lossy;
use crate::store::inbox::Turn;

/// How long a series stays a problem after its end, so that an alert can still report it once
/// the portal is gone.
const SHOWN_FOR_MS: i64 = 86_400_000;

/// A series of HTML responses.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct HtmlResponses {
    pub(crate) since_ms: i64,
    /// When a message was next accepted with another response.
    pub(crate) ended_ms: Option<i64>,
    pub(crate) count: u32,
    /// How many of these messages were recorded as SENT.
    pub(crate) sent: u32,
}

impl HtmlResponses {
    /// The series that is under way or has recently ended.
    pub(crate) fn read(
        inbox: &Connection,
        destination: &DestinationSettings,
        now_ms: i64,
    ) -> Result<Option<Self>> {
        let json: Option<Option<String>> = inbox
            .prepare_cached(
                "SELECT html_responses FROM vendor_account WHERE destination = ?1 AND account = ?2",
            )?
            .query_row([&destination.name, &account::hash(destination)], |row| {
                row.lossy(0)
            })
            .optional()?;

        let series = json
            .flatten()
            .and_then(|json| serde_json::from_str::<Self>(&json).ok());
        Ok(series.filter(|series| {
            series
                .ended_ms
                .is_none_or(|ended_ms| (now_ms - ended_ms).abs() < SHOWN_FOR_MS)
        }))
    }
}

impl Turn<'_> {
    /// Counts an HTML response. Returns true if the destination has never accepted a message in
    /// another way, so that HTML may be normal.
    pub(crate) fn add_html_response(&self, destination: &DestinationSettings) -> Result<bool> {
        let may_be_normal = !self
            .prepare_cached(
                "SELECT 1 FROM vendor_account WHERE destination = ?1 AND answers_plainly",
            )?
            .exists([&destination.name])?;

        let series =
            HtmlResponses::read(self, destination, self.now_ms)?.unwrap_or(HtmlResponses {
                since_ms: self.now_ms,
                ..HtmlResponses::default()
            });
        let series = HtmlResponses {
            ended_ms: None,
            count: series.count + 1,
            sent: series.sent + u32::from(may_be_normal),
            ..series
        };

        self.prepare_cached(
            "UPDATE vendor_account SET html_responses = ?2 WHERE destination = ?1",
        )?
        .execute(params![
            destination.name,
            serde_json::json!(series).to_string()
        ])?;
        Ok(may_be_normal)
    }

    /// Records that a message was accepted with a response that is no HTML document.
    pub(crate) fn note_plain_response(&self, destination: &DestinationSettings) -> Result<()> {
        let series = HtmlResponses::read(self, destination, self.now_ms)?;
        let series = series.map(|series| HtmlResponses {
            ended_ms: series.ended_ms.or(Some(self.now_ms)),
            ..series
        });

        self.prepare_cached(
            "UPDATE vendor_account SET answers_plainly = 1, html_responses = ?2 WHERE destination = ?1",
        )?
        .execute(params![destination.name, series.map(|series| serde_json::json!(series).to_string())])
        .map(drop)
    }
}
