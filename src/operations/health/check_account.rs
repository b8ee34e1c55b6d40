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
use crate::store::inbox::results::recent_codes::{self, SeenCode};
use crate::store::inbox::{AccountBalance, AccountFacts};

const CODES_SHOWN: usize = 10;

/// Whether a destination can be retried without risking a message. Without credit or after unknown
/// outcomes, a trial can cost one.
pub(super) fn is_retry_harmless(status: &DestinationStatus) -> bool {
    let lacks_credit = matches!(
        status.reason_code,
        Some(ReasonCode::NoBalance | ReasonCode::AccountLimit)
    );
    !lacks_credit
        && !has_failing_requests(status)
        && status.reason_code != Some(ReasonCode::KindWaits)
}

/// Whether a report has closed the account, so that the vendor would accept a trial and lose it. True
/// if the inbox cannot tell.
pub(super) fn may_have_reported_trouble(
    operator: &Operator,
    destination: &DestinationSettings,
) -> bool {
    let Ok(reader) = operator.read() else {
        return true;
    };
    AccountFacts::read(&reader, destination).map_or(true, |facts| facts.has_reported_trouble)
}

/// Retries a closed destination now.
pub(super) fn try_now(operator: &Operator, name: &str) {
    if let Some(dispatcher) = &operator.dispatcher {
        dispatcher.send(Event::TryNow(Some(name.to_owned())));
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
        problem.action = format!(
            "The agent tries again {when}, and `onceward status` shows the result. If no message is queued, test it with --send-to NUMBER"
        );
    }
}

/// Whether a destination is closed although neither the connection nor the account is at fault.
fn has_failing_requests(status: &DestinationStatus) -> bool {
    let cannot_connect = matches!(
        status.reason_code,
        Some(ReasonCode::Unreachable | ReasonCode::TlsFailed)
    );
    status.condition() == Some(DestinationCondition::Closed)
        && !cannot_connect
        && !status.has_account_trouble()
}

/// Fetches the balance, and grades it. `None` if the vendor does not report one.
pub(super) fn balance(
    destination: &DestinationSettings,
    vendor: &dyn Queries,
) -> Option<(Grade, String)> {
    if !destination.capabilities().balance {
        return None;
    }

    let balance = match vendor.balance().transpose()? {
        Ok(balance) => AccountBalance::new(balance, clock::wall_ms(), destination),
        Err(error) => {
            let text = format!(
                "the balance cannot be fetched: {}",
                reason::detail(&error.reason)
            );
            return Some((Grade::Warning, text));
        }
    };

    if balance.low {
        let text = format!("the balance is low: {balance}. Top up the account");
        return Some((Grade::Warning, text));
    }
    Some((Grade::Ok, format!("the balance is {balance}")))
}

/// The codes that the vendor has used lately, and that its tables lack.
pub(super) fn unlisted_codes(
    operator: &Operator,
    destination: &DestinationSettings,
) -> Option<String> {
    let tables = destination.adapter().code_tables();
    if tables.is_empty() {
        return None;
    }

    let mut seen = recent_codes::count(&*operator.read().ok()?, &destination.name).ok()?;
    seen.retain(|one| !code_tables::lists(&tables, &one.code, one.is_of_report));
    if seen.is_empty() {
        return None;
    }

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
    Some(format!(
        "the vendor has used codes that Onceward does not know: {list}. Please report them"
    ))
}
