//! `check --alerts`: sends a test alert to every hook.

use serde::{Deserialize, Serialize};

use crate::operations::verdicts::{Grade, Verdicts};
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::service::alert;

/// Sends test alerts.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TryAlerts {}

impl Request for TryAlerts {
    const NAME: &'static str = "try_alerts";
    type Answer = Verdicts;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Verdicts, Refusal> {
        let mut verdicts = Verdicts::default();
        alert::try_hooks(&operator.settings, |hook, done| match done {
            Ok(()) if hook == "heartbeat" => {
                verdicts.add(Grade::Ok, hook, "the monitor accepted a call")
            }
            Ok(()) if hook == "log" => verdicts.add(Grade::Ok, hook, "test alert logged"),
            Ok(()) => verdicts.add(Grade::Ok, hook, "test alert sent"),
            Err(why) => verdicts.add(Grade::Bad, hook, why),
        })
        .map_err(|why| Refusal::new(Kind::Settings, why))?;

        super::unprotected::check_hooks(&mut verdicts, &operator.settings.alert);
        Ok(verdicts)
    }
}
