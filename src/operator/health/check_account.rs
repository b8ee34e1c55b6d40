//! The part of `check` that a successful probe says nothing about: the balance, and account trouble.

use super::check::Grade;
use crate::adapter::contract::Queries;
use crate::clock;
use crate::config::DestinationSettings;
use crate::dispatcher::Event;
use crate::inbox::AccountBalance;
use crate::operator::Operator;
use crate::operator::destinations::status::DestinationStatus;
use crate::reason::{self, ReasonCode};

/// Has a closed destination tried now. Without credit a trial can cost a message, so a check of everything, which monitoring may run
/// every minute, does not start one.
pub(super) fn try_now(operator: &Operator, status: &DestinationStatus, is_named: bool) {
    let lacks_credit = matches!(status.reason_code, Some(ReasonCode::NoBalance | ReasonCode::AccountLimit));
    if let Some(dispatcher) = operator.dispatcher.as_ref().filter(|_| is_named || !lacks_credit) {
        dispatcher.send(Event::TryNow(Some(status.name.clone())));
    }
}

pub(super) fn check(
    status: &DestinationStatus,
    destination: &DestinationSettings,
    vendor: &dyn Queries,
) -> Vec<(Grade, String)> {
    // A warning only, because the account may have been fixed since the last trial.
    let trouble = status.reason.as_ref().filter(|_| status.has_account_trouble());
    let trouble = trouble.map(|why| {
        (
            Grade::Warning,
            format!(
                "sending has stopped: {why}. Fix the account, then run `onceward check {}` to retry now",
                status.name
            ),
        )
    });
    balance(destination, vendor).into_iter().chain(trouble).collect()
}

fn balance(destination: &DestinationSettings, vendor: &dyn Queries) -> Option<(Grade, String)> {
    let fetched = destination.capabilities().balance.then(|| vendor.balance())?.transpose()?;
    Some(match fetched.map(|balance| AccountBalance::new(balance, clock::wall_ms(), destination)) {
        Ok(balance) if balance.low => {
            (Grade::Warning, format!("the balance is low: {balance}. Top up the account"))
        }
        Ok(balance) => (Grade::Ok, format!("the balance is {balance}")),
        Err(error) => {
            (Grade::Warning, format!("the balance cannot be fetched: {}", reason::detail(&error.reason)))
        }
    })
}
