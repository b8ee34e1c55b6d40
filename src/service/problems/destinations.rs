//! Problems of destinations, their vendor accounts and their routes.

use rusqlite::Connection;

use super::Survey;
use crate::base::text::format;
use crate::config::{DestinationSettings, Settings};
use crate::model::condition::{DestinationCondition, Scope};
use crate::model::problem::ProblemKind::*;
use crate::model::problem::Severity::{Critical, Notice, Warning};
use crate::model::reason::{self, ReasonCode};
use crate::store::inbox::destinations::failover::ActiveFailover;
use crate::store::inbox::results::no_result;
use crate::store::inbox::rules::names::Names;
use crate::store::inbox::rules::views::COUNT_MAX;
use crate::store::inbox::shared::pauses::applied;
use crate::store::inbox::{self, AccountFacts, DestinationRow};

/// Whether a pause of all servers is in force for exactly this scope. Only for display.
pub(crate) fn is_paused_everywhere(
    settings: &Settings,
    inbox: &Connection,
    scope: Scope<'_>,
) -> bool {
    let orders = settings
        .sources
        .iter()
        .filter_map(|source| applied(inbox, &source.name).ok());

    let names = Names::read(inbox).unwrap_or_default();

    orders
        .flatten()
        .filter(|order| names.current(&order.destination) == scope.as_str())
        .max_by_key(|order| order.revision)
        .is_some_and(|order| order.is_paused)
}

/// The headline for a destination that gets no messages, which names the cause.
fn why_closed(name: &str, code: Option<ReasonCode>) -> String {
    use ReasonCode::*;
    let cause = match code {
        Some(Unreachable) => "is unreachable",
        Some(TlsFailed) => "has no secure connection",
        Some(Misconfigured) => "has a wrong URL or header",
        Some(Timeout | ConnectionLost | UnclearResponse | HtmlResponse) => "gives no clear answers",
        Some(AccessDenied) => "denies access",
        Some(InvalidSender) => "refuses the sender's number",
        Some(NoBalance) => "has run out of credit",
        Some(AccountLimit) => "has reached the account's limit",
        _ => "is unavailable",
    };
    format!("{name} {cause}")
}

impl Survey<'_> {
    /// Pauses, and what the dispatcher has stored about each destination of the settings.
    pub(super) fn destination_states(&mut self) -> rusqlite::Result<()> {
        for row in inbox::destinations(self.inbox)? {
            let is_configured = self.settings.destination(&row.name).is_some();
            if is_configured || Scope::parse(&row.name) == Scope::All {
                self.pause(&row);
            }
            if is_configured {
                self.state(&row);
            }
        }
        Ok(())
    }

    fn pause(&mut self, row: &DestinationRow) {
        let Some(paused_at_ms) = row.paused_at_ms else {
            return;
        };

        let scope = Scope::parse(&row.name);
        let shared = self
            .settings
            .sources
            .iter()
            .map(|one| one.name.as_str())
            .collect::<Vec<_>>()
            .join(", ");
        let everywhere = is_paused_everywhere(self.settings, self.inbox, scope);

        let (what, argument) = match scope {
            Scope::One(name) => (name, format!(" {name}")),
            Scope::All if everywhere => ("Sending", String::new()),
            Scope::All if shared.is_empty() => ("Everything", String::new()),
            Scope::All => ("This server", String::new()),
        };
        let (extent, flag) = if everywhere {
            (" for all servers", " --all-servers")
        } else {
            ("", "")
        };

        let command = format!("onceward resume{argument}{flag}");
        let caveat = if everywhere || shared.is_empty() {
            String::new()
        } else {
            format!(
                "other servers that share {shared} keep sending, unless you pause with --all-servers"
            )
        };

        let since = format::time(paused_at_ms, self.now_ms, &self.settings.agent.timezone);
        let note = row
            .paused_note
            .as_ref()
            .map(|note| format!(" ({note})"))
            .unwrap_or_default();
        let headline = format!("{what} has been paused{extent} since {since}{note}");
        self.add(Paused, Warning, &row.name, headline)
            .because(caveat)
            .since(Some(paused_at_ms))
            .advise(format!("To resume, run `{command}`"))
            .run(command);
    }

    fn state(&mut self, row: &DestinationRow) {
        let name = &row.name;
        let code = reason::code(row.reason.as_deref());
        let has_fallback = self
            .settings
            .fallbacks
            .iter()
            .any(|one| one.route.destination == *name);
        let queued = if has_fallback {
            "Its messages stay queued, except those that fail over"
        } else {
            "Its messages stay queued"
        };

        let destination = self.settings.destination(name);
        let lacks_rule =
            destination.is_some_and(|one| one.capabilities().must_stay_closed.is_some());

        let problem = match row.condition() {
            Some(DestinationCondition::Closed) if lacks_rule && code == Some(ReasonCode::Misconfigured) => self
                .add(DestinationDown, Critical, name, format!("{name} has incomplete settings"))
                .since(row.since_ms)
                .advise(queued),
            Some(DestinationCondition::Closed) if code.is_some_and(ReasonCode::is_about_the_account) => {
                let fix = if code == Some(ReasonCode::NoBalance) { "Top up" } else { "Fix" };
                let resend = if matches!(code, Some(ReasonCode::NoBalance | ReasonCode::AccountLimit)) {
                    ". Any that were reported as undelivered then need `resend`"
                } else {
                    ""
                };
                self.add(AccountTrouble, Critical, name, why_closed(name, code))
                    .since(row.since_ms)
                    .advise(format!("{queued}. {fix} the account{resend}. To retry at once, run `onceward check {name}`"))
            }
            Some(DestinationCondition::Closed) => self
                .add(DestinationDown, Critical, name, why_closed(name, code))
                .since(row.since_ms)
                .advise(format!("{queued}. Sending resumes when the vendor responds. To retry at once, run `onceward check {name}`")),
            Some(DestinationCondition::Waiting) => self
                .add(Throttled, Warning, name, format!("{name} is limiting the rate of requests"))
                .since(row.since_ms)
                .advise("If this happens often, lower its `rate`"),
            _ if code == Some(ReasonCode::KindWaits) => self
                .add(KindsWait, Warning, name, format!("Some kinds of messages for {name} are held back"))
                .advise("Inspect one of them with `onceward show`"),
            _ => return,
        };

        let cause = match problem.kind {
            // The stored reason names the kinds. An application has chosen them, so they must not
            // reach an alert.
            KindsWait => "their requests had unknown outcomes, while others succeeded",
            _ => row
                .reason
                .as_deref()
                .map_or("no reason given", reason::detail),
        };
        problem.because(cause).reason_code = code;
    }

    /// Problems with each destination's account, reports and backlog, which can occur while sending
    /// works.
    pub(super) fn vendor_accounts(&mut self) -> rusqlite::Result<()> {
        let rows = inbox::destinations(self.inbox)?;
        for destination in &self.settings.destinations {
            let name = &destination.name;
            let row = rows.iter().find(|row| row.name == *name);
            let condition = row.and_then(DestinationRow::condition);
            self.account(destination, condition == Some(DestinationCondition::Closed))?;
            self.client_certificate(destination);

            if let Some(why) = row.and_then(|row| row.reports.as_ref()) {
                let headline = format!("Delivery reports from {name} cannot be fetched");
                self.add(ReportsFailing, Warning, name, headline)
                    .because(reason::detail(why))
                    .advise("If this lasts while the vendor is reachable, ask it whether polling is enabled for the account");
            }

            if destination.is_practice() {
                self.add(
                    SandboxVendor,
                    Warning,
                    name,
                    format!("{name} is in test mode"),
                )
                .because("the mock vendor delivers no real messages")
                .advise("To use the real vendor, remove `url` from the settings. With type = \"http\", enter the vendor's URL instead");
            }

            self.overdue_results(name)?;
        }
        Ok(())
    }

    /// A low balance, and a balance or an opt-out list that cannot be fetched. While the destination is down,
    /// its own problem explains the latter.
    fn account(
        &mut self,
        destination: &DestinationSettings,
        is_down: bool,
    ) -> rusqlite::Result<()> {
        let name = &destination.name;
        let facts = AccountFacts::read(self.inbox, destination)?;

        if let Some(balance) = facts.balance
            && balance.low
        {
            let headline = format!("The balance of {name} is low");
            self.add(BalanceLow, Warning, name, headline)
                .because(format!("{balance} left"))
                .advise("Top up the account, or lower `low_balance`");
        }

        let errors = [
            (BalanceUnknown, "balance", facts.balance_error),
            (VendorOptOutsFailing, "opt-out list", facts.opt_out_error),
        ];
        for (kind, what, error) in errors {
            if let Some(why) = error.filter(|_| !is_down) {
                let headline = format!("The {what} of {name} cannot be fetched");
                self.add(kind, Warning, name, headline)
                    .because(reason::detail(&why))
                    .advise("If this lasts while the vendor is reachable, check that the credentials may read it");
            }
        }
        Ok(())
    }

    fn client_certificate(&mut self, destination: &DestinationSettings) {
        let Some(expiry) = destination.capabilities().certificate_expiry else {
            return;
        };
        let Some(warning) = expiry.warning(self.now_ms) else {
            return;
        };

        let name = &destination.name;
        let stops_sending = expiry.has_passed(self.now_ms) && destination.url.starts_with("https:");
        let severity = if stops_sending { Critical } else { Warning };
        let headline = format!("The client certificate of {name} must be renewed");
        let expires_ms = expiry.decisive_ms(self.now_ms);
        self.add(CertificateExpiring, severity, name, headline)
            .because(warning)
            .advise("Replace `client_cert` and `client_key`, and reload the agent")
            .expires_ms = Some(expires_ms);
    }

    fn overdue_results(&mut self, name: &str) -> rusqlite::Result<()> {
        if let Some(overdue) = no_result::overdue(self.inbox, name, self.now_ms, COUNT_MAX)? {
            let count = format::count(
                overdue.count,
                "accepted message has",
                "accepted messages have",
            );
            self.add(NoResult, Warning, name, format!("{name} has not reported some results"))
                .because(format!("{count} had no result for more than a day"))
                .since(Some(overdue.sent_ms))
                .advise(format!(
                    "Ask the vendor whether they were sent, then use `onceward handled`. The oldest is {}; all have the reason NO_RESULT",
                    overdue.message_id
                ))
                .count = Some(overdue.count);
        }
        Ok(())
    }

    pub(super) fn routes(&mut self) -> rusqlite::Result<()> {
        // Without a running agent, the stored failovers are those of the last run.
        let is_running = self.has_workers();
        let failovers = ActiveFailover::read_all(self.inbox)?;
        if is_running {
            for failover in failovers {
                self.add(FailingOver, Warning, &failover.from, failover.headline())
                    .because(format!("{} is down", failover.from))
                    .advise(format!(
                        "Its messages return to it when it recovers. To test it, run `onceward check {}`",
                        failover.from
                    ))
                    .fallback = Some(failover.to.clone());
            }
        }

        let settings = self.settings;
        let advertises = |name: &str| {
            settings
                .destination(name)
                .is_some_and(|one| one.content.advertiser.is_some())
        };
        for fallback in &settings.fallbacks {
            let kind = &fallback.route.kind;
            let first = &fallback.route.destination;
            let second = &fallback.destination;
            if advertises(first) && !advertises(second) {
                let headline = format!("The fallback of the route {kind} is incomplete");
                self.add(FallbackIncomplete, Notice, kind, headline)
                    .because(format!(
                        "advertising cannot fail over from {first} to {second}"
                    ))
                    .advise(format!("Add `advertising` to the settings of {second}"));
            }
        }
        Ok(())
    }
}
