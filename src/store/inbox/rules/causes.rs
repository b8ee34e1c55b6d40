//! Why messages were not delivered, according to the vendor's reports.

use rusqlite::Connection;

use crate::model::reason::{Reason, ReasonCode};

/// SQL: whether a report blames the account for the failure of the row `inbox`.
pub(in crate::store::inbox) const ACCOUNT_IS_BLAMED: &str =
    "EXISTS (SELECT 1 FROM report WHERE report.message_id = inbox.message_id AND account_trouble)";

/// SQL for the report that explains the failure of the row `inbox`: one that blames the account,
/// or else the last.
pub(in crate::store::inbox) const REPORTED_CAUSE: &str = "(SELECT text FROM report
     WHERE report.message_id = inbox.message_id AND (report.delivery = 'UNDELIVERED' OR account_trouble)
     ORDER BY account_trouble DESC, report.id DESC LIMIT 1)";

pub(in crate::store::inbox) fn is_account_blamed(
    inbox: &Connection,
    id: i64,
) -> rusqlite::Result<bool> {
    let sql = format!("SELECT 1 FROM inbox WHERE id = ?1 AND {ACCOUNT_IS_BLAMED}");
    inbox.prepare_cached(&sql)?.exists([id])
}

/// How many messages each cause has, in the order of their first appearance.
#[derive(Default)]
pub(crate) struct ReportedCauses {
    pub(crate) all: Vec<(ReasonCode, u32)>,
    pub(crate) of_account: AccountFailures,
}

/// The messages whose reports blame the account.
#[derive(Default)]
pub(crate) struct AccountFailures {
    pub(crate) count: u32,
    pub(crate) causes: Vec<ReasonCode>,
}

impl ReportedCauses {
    /// Counts a message. `stored` is the value of [`REPORTED_CAUSE`].
    pub(in crate::store::inbox) fn add(&mut self, stored: &str, blames_account: bool) {
        let code = Reason::parse(stored).code;
        match self.all.iter_mut().find(|(known, _)| *known == code) {
            Some((_, count)) => *count += 1,
            None => self.all.push((code, 1)),
        }

        if blames_account {
            self.of_account.add(code);
        }
    }

    /// The cause that all of `total` messages have.
    pub(crate) fn common(&self, total: u32) -> Option<ReasonCode> {
        match self.all[..] {
            [(code, count)] if count == total => Some(code),
            _ => None,
        }
    }
}

impl AccountFailures {
    pub(in crate::store::inbox) fn add(&mut self, cause: ReasonCode) {
        self.count += 1;
        if !self.causes.contains(&cause) {
            self.causes.push(cause);
        }
    }
}
