//! Detects ongoing problems, from the same facts as `onceward status`.

use std::time::Duration;

use rusqlite::Connection;

use super::memory::Lasting;
use crate::base::{clock, disk};
use crate::config::Settings;
use crate::model::condition::DestinationCondition;
use crate::model::message::DestinationName;
use crate::model::reason::{self, Reason, ReasonCode};
use crate::store::inbox::queue::failover::ActiveFailover;
use crate::store::inbox::{self, EventWebhookStatus};

const AT_ONCE: Duration = Duration::ZERO;
/// Brief outages of vendors and outboxes are normal.
const GRACE: Duration = Duration::from_secs(30);
/// Longer than the ten minutes after which an unsynchronised clock is trusted.
const CLOCK: Duration = Duration::from_secs(15 * 60);
/// Vendors keep reports for some days.
const REPORTS: Duration = Duration::from_secs(3_600);

pub(super) fn now(settings: &Settings, inbox: &Connection) -> rusqlite::Result<Vec<Lasting>> {
    let mut found = Vec::new();
    let mut add = |what: String, why: String, after| found.push(Lasting { what, why, after });
    let now = clock::now();
    if let Some(why) = inbox::needs_adopt(inbox)? {
        add("Nothing is sent".into(), format!("{why}. See `onceward adopt`"), AT_ONCE);
    }
    if let Some(free) = disk::free_bytes(&settings.agent.state_dir)
        && free < settings.alert.disk_free
    {
        let why = format!("{} MiB free in {}", free >> 20, settings.agent.state_dir.display());
        add("The disk is nearly full".into(), why, AT_ONCE);
    }
    if !now.trusted {
        add(
            "The clock may be wrong".into(),
            "messages that depend on the time stay queued. Check time synchronisation".into(),
            CLOCK,
        );
    }
    for rows in inbox::opt_outs::defective_rows(inbox, settings)? {
        add(rows.headline(), rows.to_string(), AT_ONCE);
    }
    if let Some(problem) = EventWebhookStatus::read(inbox, settings)?.and_then(|status| status.problem) {
        add(EventWebhookStatus::HEADLINE.into(), problem, GRACE);
    }
    for source in inbox::sources(inbox)? {
        let is_ok = source.is_ok();
        let name = source.name;
        match source.reason {
            Some(why) if source.reason_code == Some(ReasonCode::SourceDrift) => {
                add(format!("The outbox {name} needs repair"), why, AT_ONCE)
            }
            Some(why) if is_ok => add(format!("Messages wait in the outbox {name}"), why, GRACE),
            None if is_ok => {}
            why => add(format!("The outbox {name} cannot be used"), why.unwrap_or(source.state), GRACE),
        }
    }
    for failover in ActiveFailover::read_all(inbox)? {
        add(failover.headline(), format!("{} is down. See `onceward status`", failover.from), AT_ONCE);
    }
    let destinations = inbox::destinations(inbox)?;
    for name in settings.destinations.iter().map(|destination| &destination.name) {
        if let Some(known) = destinations.iter().find(|known| known.name == *name) {
            let reason = Reason::parse(known.reason.as_deref().unwrap_or_default());
            if known.condition() == Some(DestinationCondition::Closed) {
                let has_fallback = settings.fallbacks.iter().any(|one| one.route.destination == *name);
                let exception = if has_fallback { ", except those that fail over" } else { "" };
                add(
                    format!("{name} is closed"),
                    format!("{}. Its messages stay queued{exception}", reason.detail),
                    if reason.code.is_about_the_account() { AT_ONCE } else { GRACE },
                );
            } else if reason.code == ReasonCode::KindWaits {
                let why =
                    "their requests had unknown outcomes, while others succeeded. See `onceward status`";
                add(format!("Some kinds of messages for {name} wait"), why.into(), AT_ONCE);
            }
            if let Some(reason) = &known.reports {
                add(
                    format!("Delivery reports from {name} cannot be fetched"),
                    reason::detail(reason).into(),
                    REPORTS,
                );
            }
        }
        let due_ms = inbox::next_due_ms(inbox, &DestinationName::new(name))?;
        let late_ms = due_ms.map_or(0, |due_ms| now.ms.saturating_sub(due_ms));
        if now.trusted && late_ms > clock::ms(settings.alert.backlog_age) {
            let why = format!("the oldest has been due for {} min", late_ms / 60_000);
            add(format!("Messages for {name} are late"), why, AT_ONCE);
        }
    }
    for destination in &settings.destinations {
        found.extend(super::account::warnings(
            &destination.name,
            &inbox::AccountFacts::read(inbox, destination)?,
        ));
    }
    Ok(found)
}
