//! What the page's preview says beyond the report. `preview/outlook.rs` fills it in.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::lists::row::remark::RowRemark;

#[derive(Debug, Default, Serialize)]
pub(crate) struct Outlook {
    pub(crate) is_advertising: bool,
    /// How many of the new messages go to customers who have refused advertising, by the opt-outs or
    /// by a cell that the sender has overruled. Zero for reminders that are no advertising.
    pub(crate) refused_advertising: usize,
    /// How many of the new messages go to customers whose overruled cell refuses all texts.
    pub(crate) refused_texts: usize,
    /// Some row gets no message because it plainly refuses.
    pub(crate) has_refusals: bool,
    /// When the first and the last of the new and changed messages go. `None` if none of them does.
    pub(crate) sends_ms: Option<(i64, i64)>,
    /// When the advertising hours begin, if the list has one send time, and that is outside them.
    pub(crate) waits_until_ms: Option<i64>,
    /// The messages expire at the end of their sending days.
    pub(crate) ends_with_day: bool,
    pub(crate) earlier: Option<EarlierList>,
    /// The opted-out rows without an appointment. The report names the others.
    #[serde(skip)]
    pub(crate) opted_out: Vec<RowRemark>,
    /// The invalid and left-out rows whose customers have a waiting message after this upload.
    #[serde(skip)]
    pub(crate) waiting: BTreeMap<u32, Waiting>,
}

/// Another list that has gone to the file's customers today, or is going to.
#[derive(Debug, Serialize)]
pub(crate) struct EarlierList {
    pub(crate) batch: String,
    pub(crate) customers: usize,
    /// When the first of their messages went. `None` if all still wait.
    pub(crate) time_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Waiting {
    /// A message from an earlier upload still goes.
    Queued,
    /// A message from an earlier upload is on hold.
    Held,
    /// Another row of the file has the customer's message.
    InOtherRow,
}
