//! `check --alerts`: sends a test alert to every hook.

use serde::{Deserialize, Serialize};

use crate::config::Settings;
use crate::operations::verdicts::{Grade, Verdicts};
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::service::alert::{self, Receipt};

const QUEUED: &str = "the service has only queued the test alert (status 202), so check that it arrived. A Teams workflow discards it: see docs/administrators/alerts.md";

/// Sends test alerts.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TryAlerts {}

impl Request for TryAlerts {
    const NAME: &'static str = "try_alerts";
    type Answer = Verdicts;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Verdicts, Refusal> {
        let mut verdicts = Verdicts::default();
        let in_file = Settings::load_with_secrets(&operator.settings.file_as_named).ok();
        let outdated = in_file.and_then(|new| super::check::outdated(&operator.settings, &new));
        if let Some(text) = &outdated {
            verdicts.add(Grade::Warning, "agent", text);
        }

        alert::try_hooks(&operator.settings, |hook, done| match done {
            Ok(_) if hook == "heartbeat" => {
                verdicts.add(Grade::Ok, hook, "the monitor accepted a call")
            }
            Ok(_) if hook == "log" => verdicts.add(Grade::Ok, hook, "test alert logged"),
            Ok(Receipt::Queued) => verdicts.add(Grade::Warning, hook, QUEUED),
            Ok(Receipt::Delivered) => verdicts.add(Grade::Ok, hook, "test alert sent"),
            Err(why) => verdicts.add(Grade::Bad, hook, why),
        })
        .map_err(|why| match outdated {
            Some(text) => Refusal::new(Kind::Settings, format!("{why}\nWarning: {text}")),
            None => Refusal::new(Kind::Settings, why),
        })?;

        super::unprotected::check_hooks(&mut verdicts, &operator.settings.alert);
        Ok(verdicts)
    }
}
