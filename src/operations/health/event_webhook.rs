//! The verdict of `check` on the event webhook.

use crate::config::Settings;
use crate::model::problem::{Problem, ProblemKind};
use crate::operations::verdicts::{Grade, Verdicts};
use crate::service::event_webhook::Endpoint;

/// Connects to the receiver, unless it is known to fail. A failure is only a warning, because
/// sending does not depend on it.
pub(super) fn check(verdicts: &mut Verdicts, settings: &Settings, problems: &[Problem]) {
    let Some(webhook) = &settings.events.webhook else {
        return;
    };

    let endpoint = settings.with_secrets.then(|| Endpoint::new(webhook));
    let is_known_to_fail = problems
        .iter()
        .any(|problem| problem.kind == ProblemKind::EventWebhookFailing);

    let (grade, text) = match endpoint {
        Some(Err(unusable)) => (Grade::Bad, unusable),
        _ if is_known_to_fail => return,
        None => (
            Grade::Warning,
            "not tested, because its secret could not be read".into(),
        ),
        Some(Ok(endpoint)) => match endpoint.probe() {
            Ok(connected) => (Grade::Ok, connected),
            Err(why) => (Grade::Warning, why),
        },
    };
    verdicts.add(grade, "event webhook", text);
}
