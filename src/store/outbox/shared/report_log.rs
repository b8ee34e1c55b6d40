//! The entries of a shared outbox's report log, and the opt-outs that follow from them. The agent
//! that appends an entry also publishes any resulting opt-out, because the agent that sent the
//! message may be gone.

use serde::{Deserialize, Serialize};

use crate::policy::consent::OptOut;
use crate::store::inbox::shared::report_exchange::{SharedReport, VendorId};

/// A delivery report, or the vendor's id for a message. Stored as JSON, so the format must stay
/// compatible.
#[derive(PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum LogEntry {
    Report(SharedReport),
    VendorId(VendorId),
}

impl LogEntry {
    /// The text by which duplicate entries are recognized. The log keeps one entry for each value.
    pub(crate) fn identity(&self) -> String {
        match self {
            Self::Report(report) => [&report.account, &report.item, report.subject()].join("\n"),
            Self::VendorId(id) => [&id.account, id.message_id.as_str(), &id.vendor_ref].join("\t"),
        }
    }

    /// The id that the log indexes: a report's message id if it has one, otherwise the vendor's id.
    pub(crate) fn subject(&self) -> &str {
        match self {
            Self::Report(report) => report.subject(),
            Self::VendorId(id) => &id.vendor_ref,
        }
    }

    pub(crate) fn into_report(self) -> Option<SharedReport> {
        match self {
            Self::Report(report) => Some(report),
            Self::VendorId(_) => None,
        }
    }

    /// Whether this entry can lead to an opt-out. If so, [`new_opt_outs`] needs all entries with
    /// the same [`Self::subject`].
    pub(crate) fn can_cause_opt_out(&self) -> bool {
        match self {
            Self::Report(report) => report.opt_out().is_some(),
            Self::VendorId(_) => true,
        }
    }
}

pub(crate) struct MessageOptOut<'a> {
    pub(crate) message_id: &'a str,
    pub(crate) scope: OptOut,
    /// Whether the appending agent sent the message. That agent also reads the report, so it can
    /// publish the opt-out later.
    pub(crate) is_own: bool,
}

/// The opt-outs that become known through the `added` entries. `related` has all entries with the
/// same subjects, including `added`. An opt-out needs a report and its message id; if the report
/// has only the vendor's id, a separate entry, earlier or later, links the two.
pub(crate) fn new_opt_outs<'a>(
    added: &[&LogEntry],
    related: &'a [LogEntry],
) -> Vec<MessageOptOut<'a>> {
    let opt_out = |entry: &'a LogEntry| {
        let LogEntry::Report(report) = entry else {
            return None;
        };
        let scope = report.opt_out()?;
        let (message_id, named_by) = match report.message_id() {
            Some(message_id) => (message_id, entry),
            None => only_message(report, related)?,
        };

        let is_new_report = added.contains(&entry);
        let is_new_id = added.contains(&named_by);
        if !is_new_report && !is_new_id {
            return None;
        }

        // Only the agent that sent a message appends its vendor id. So if the report is not new,
        // this agent is the sender.
        Some(MessageOptOut {
            message_id,
            scope,
            is_own: !is_new_report,
        })
    };

    related.iter().filter_map(opt_out).collect()
}

/// The id of the only message with the report's vendor id, and the entry that links them. `None` if
/// there are none or several.
fn only_message<'a>(
    report: &SharedReport,
    entries: &'a [LogEntry],
) -> Option<(&'a str, &'a LogEntry)> {
    let mut found = entries.iter().filter_map(|entry| match entry {
        LogEntry::VendorId(id)
            if id.account == report.account && id.vendor_ref == report.subject() =>
        {
            Some((id.message_id.as_str(), entry))
        }
        _ => None,
    });

    let first = found.next()?;
    found.next().is_none().then_some(first)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn an_opt_out_is_published_once_when_its_message_is_known() {
        let id = |account: &str, message_id: &str| json!({"account": account, "message_id": message_id, "vendor_ref": "v"});
        let report = |message_id: &str, opt_out: Option<&str>| json!({"account": "a", "item": "i", "message_id": message_id, "vendor_ref": "v", "account_trouble": false, "opt_out": opt_out});
        let stop = Some(r#"{"destination": "", "channel": "", "class": ""}"#);
        for (case, earlier, new, expected) in [
            (
                "the report names the message",
                vec![],
                report("m", stop),
                vec!["m"],
            ),
            (
                "the id came first",
                vec![id("a", "m")],
                report("", stop),
                vec!["m"],
            ),
            (
                "the report came first",
                vec![report("", stop)],
                id("a", "m"),
                vec!["m"],
            ),
            ("no opt-out", vec![id("a", "m")], report("", None), vec![]),
            (
                "published before",
                vec![id("a", "m"), report("", stop)],
                id("b", "n"),
                vec![],
            ),
            (
                "another account",
                vec![id("b", "m")],
                report("", stop),
                vec![],
            ),
            (
                "an ambiguous id",
                vec![id("a", "m"), id("a", "n")],
                report("", stop),
                vec![],
            ),
        ] {
            let parse = |body: Value| serde_json::from_value(body).expect("an entry");
            let related: Vec<LogEntry> = earlier.into_iter().chain([new]).map(parse).collect();
            let found = new_opt_outs(&[related.last().expect("the new one")], &related);
            assert_eq!(
                found.iter().map(|one| one.message_id).collect::<Vec<_>>(),
                expected,
                "{case}"
            );
        }
    }
}
