//! Warnings about a vendor account that still sends. `status` shows the same ones.

use std::time::Duration;

use super::memory::Lasting;
use crate::model::reason;
use crate::store::inbox::AccountFacts;

/// A poll may fail for this long without an alert.
const GRACE_PERIOD: Duration = Duration::from_secs(3_600);

pub(super) fn warnings(name: &str, facts: &AccountFacts) -> Vec<Lasting> {
    let low = facts.balance.iter().filter(|balance| balance.low).map(|balance| Lasting {
        what: format!("The balance of {name} is low"),
        why: format!("{balance} left. Top up the account, or lower `low_balance`"),
        after: Duration::ZERO,
    });
    let errors = [("balance", &facts.balance_error), ("opt-out list", &facts.opt_out_error)];
    let failed = errors.into_iter().filter_map(|(what, error)| {
        let why = reason::detail(error.as_ref()?).to_owned();
        Some(Lasting { what: format!("The {what} of {name} cannot be fetched"), why, after: GRACE_PERIOD })
    });
    low.chain(failed).collect()
}

pub(crate) fn account_remarks(name: &str, facts: &AccountFacts) -> Vec<String> {
    warnings(name, facts).iter().map(|warning| format!("{}: {}.", warning.what, warning.why)).collect()
}
