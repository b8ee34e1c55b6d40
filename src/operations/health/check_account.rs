//! The part of `check` that a successful probe says nothing about: the balance, account trouble and
//! unknown outcomes.

use crate::adapters::code_tables;
use crate::adapters::contract::Queries;
use crate::base::clock;
use crate::config::DestinationSettings;
use crate::engine::dispatcher::Event;
use crate::model::condition::DestinationCondition;
use crate::model::problem::{Problem, ProblemKind};
use crate::model::reason::{self, ReasonCode};
use crate::operations::Operator;
use crate::operations::destinations::status::DestinationStatus;
use crate::operations::text::words;
use crate::operations::verdicts::Grade;
use crate::store::inbox::AccountBalance;
use crate::store::inbox::results::recent_codes::{self, SeenCode};

const CODES_SHOWN: usize = 10;

/// Retries a closed destination now. Without credit or after unknown outcomes, a trial can cost a
/// message, so a full check, which monitoring may run every minute, does not start one.
pub(super) fn try_now(operator: &Operator, status: &DestinationStatus, is_named: bool) {
    let lacks_credit = matches!(
        status.reason_code,
        Some(ReasonCode::NoBalance | ReasonCode::AccountLimit)
    );
    let is_harmless = !lacks_credit
        && !has_failing_requests(status)
        && status.reason_code != Some(ReasonCode::KindWaits);
    if let Some(dispatcher) = operator
        .dispatcher
        .as_ref()
        .filter(|_| is_named || is_harmless)
    {
        dispatcher.send(Event::TryNow(Some(status.name.clone())));
    }
}

/// Replaces the advice to run `check DESTINATION`, in the output of that very command.
pub(super) fn advise_after_probe(operator: &Operator, problem: &mut Problem) {
    use ProblemKind::{AccountTrouble, DestinationDown, FailingOver};
    if matches!(problem.kind, AccountTrouble | DestinationDown | FailingOver) {
        let when = if operator.settings.with_secrets {
            "now"
        } else {
            "once it runs"
        };
        problem.action =
            format!("The agent tries again {when}, and `onceward status` shows the result");
    }
}

/// Whether it is closed although neither the connection nor the account is at fault.
fn has_failing_requests(status: &DestinationStatus) -> bool {
    let cannot_connect = matches!(
        status.reason_code,
        Some(ReasonCode::Unreachable | ReasonCode::TlsFailed)
    );
    status.condition() == Some(DestinationCondition::Closed)
        && !cannot_connect
        && !status.has_account_trouble()
}

pub(super) fn balance(
    destination: &DestinationSettings,
    vendor: &dyn Queries,
) -> Option<(Grade, String)> {
    let fetched = destination
        .capabilities()
        .balance
        .then(|| vendor.balance())?
        .transpose()?;
    Some(
        match fetched.map(|balance| AccountBalance::new(balance, clock::wall_ms(), destination)) {
            Ok(balance) if balance.low => (
                Grade::Warning,
                format!("the balance is low: {balance}. Top up the account"),
            ),
            Ok(balance) => (Grade::Ok, format!("the balance is {balance}")),
            Err(error) => (
                Grade::Warning,
                format!(
                    "the balance cannot be fetched: {}",
                    reason::detail(&error.reason)
                ),
            ),
        },
    )
}

/// The codes that the vendor has used lately, and that its tables lack.
pub(super) fn unlisted_codes(
    operator: &Operator,
    destination: &DestinationSettings,
) -> Option<String> {
    let tables = Some(destination.adapter().code_tables()).filter(|tables| !tables.is_empty())?;
    let mut seen = recent_codes::count(&*operator.read().ok()?, &destination.name).ok()?;
    seen.retain(|one| !code_tables::lists(&tables, &one.code, one.is_of_report));
    let describe = |one: &SeenCode| {
        let (singular, plural) = if one.is_of_report {
            ("report", "reports")
        } else {
            ("response", "responses")
        };
        format!(
            "{} in {}",
            one.code,
            words::count(one.count, singular, plural)
        )
    };
    let list = Vec::from_iter(seen.iter().take(CODES_SHOWN).map(describe)).join(", ");
    (!seen.is_empty()).then(|| {
        format!("the vendor has used codes that Onceward does not know: {list}. Please report them")
    })
}
