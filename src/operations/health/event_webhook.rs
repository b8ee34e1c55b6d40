//! The verdict of `check` on the event webhook.

use rusqlite::Connection;

use crate::config::Settings;
use crate::operations::verdicts::{Grade, Verdicts};
use crate::service::event_webhook::Endpoint;
use crate::store::inbox::EventWebhookStatus;

/// A failing receiver is only a warning, because sending does not depend on it.
pub(super) fn check(
    verdicts: &mut Verdicts,
    settings: &Settings,
    inbox: &Connection,
) -> rusqlite::Result<()> {
    let Some(webhook) = &settings.events.webhook else { return Ok(()) };
    let problem = EventWebhookStatus::read(inbox, settings)?.and_then(|status| status.problem);
    let (grade, text) = match (settings.with_secrets.then(|| Endpoint::new(webhook)), problem) {
        (Some(Err(unusable)), _) => (Grade::Bad, unusable),
        (_, Some(problem)) => (Grade::Warning, problem),
        (None, None) => (Grade::Warning, "not tested, because its secret could not be read".into()),
        (Some(Ok(endpoint)), None) => match endpoint.probe() {
            Ok(connected) => (Grade::Ok, connected),
            Err(why) => (Grade::Warning, why),
        },
    };
    verdicts.add(grade, "event webhook", text);
    Ok(())
}
