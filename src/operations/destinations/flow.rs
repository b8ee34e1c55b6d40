//! `pause`, `resume` and `probe`: for one destination, or for all.
//!
//! In all three requests, `None` or `ALL` means every destination.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::obstacle::Obstacles;
use crate::base::clock;
use crate::engine::dispatcher::Event;
use crate::model::condition::{DestinationCondition, Scope};
use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::{By, Did};

/// Sends nothing more there, until [`Resume`]. Kept across restarts.
#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub struct Pause {
    /// Limit the command to this destination [default: all destinations]
    pub destination: Option<String>,
    /// Reason for the pause, shown by `status`
    #[arg(long, value_name = "TEXT")]
    pub note: Option<String>,
}

/// Sends there again.
#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub struct Resume {
    /// Limit the command to this destination [default: all destinations]
    pub destination: Option<String>,
}

/// Probes a closed destination now instead of after its backoff, and reports the result.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Probe {
    /// Limits the probe to this destination.
    pub destination: Option<String>,
}

/// The sending state after a pause, resume or probe.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "SendingState")]
pub struct Flow {
    /// The current state, in a sentence or two.
    pub text: String,
    /// Whether messages can be sent now.
    pub sends: bool,
}

const PROBE_TIMEOUT: Duration = Duration::from_secs(10);

impl Request for Pause {
    const NAME: &'static str = "pause";
    const ACTS: bool = true;
    type Answer = Flow;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Flow, Refusal> {
        let scope = scope(operator, self.destination.as_deref())?;
        let by = By::new(who, Did::Pause, self.note.clone());
        let paused = scope.as_str().to_owned();
        operator.write(move |turn| turn.pause(&paused, &by))?;

        let obstacles = Obstacles::now(operator)?;
        Ok(Flow {
            text: obstacles.pause(scope.as_str()).unwrap_or_default(),
            sends: false,
        })
    }
}

impl Request for Resume {
    const NAME: &'static str = "resume";
    const ACTS: bool = true;
    type Answer = Flow;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Flow, Refusal> {
        let scope = scope(operator, self.destination.as_deref())?;
        let by = By::new(who, Did::Resume, None);
        let resumed = scope.as_str().to_owned();

        // An application may have cancelled or corrected the waiting messages a moment ago.
        let gate = operator.running()?.requests.clone();
        let was_paused = operator.write(move |turn| {
            let was_paused = turn.resume(&resumed, &by)?;
            if was_paused {
                gate.start_over(turn.last_row()?);
            }
            Ok(was_paused)
        })?;

        let lead = if operator.is_paused_everywhere(scope) {
            "Resumed on this server only. To resume the others, add --all-servers."
        } else if was_paused {
            "Resumed."
        } else {
            "Nothing was paused."
        };
        // Report anything else that still blocks sending.
        Ok(Obstacles::now(operator)?.describe(lead, &names(operator, scope)))
    }
}

impl Request for Probe {
    const NAME: &'static str = "probe";
    type Answer = Flow;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Flow, Refusal> {
        let scope = scope(operator, self.destination.as_deref())?;
        let names = names(operator, scope);
        if let Some(why) = Obstacles::now(operator)?.stopped() {
            return Err(Refusal::unavailable(why));
        }

        let destination = match scope {
            Scope::All => None,
            Scope::One(_) => Some(scope.as_str().to_owned()),
        };
        operator.running()?.send(Event::TryNow(destination));
        // After this turn, the probe has started or awaits a message.
        operator.write(|_| Ok(()))?;

        let asked_ms = clock::wall_ms();
        let deadline = clock::mono() + PROBE_TIMEOUT;
        loop {
            let obstacles = Obstacles::now(operator)?;
            // A successful probe opens the destination, and a failed one sets the next retry.
            let is_tried = |name: &String| {
                let state = obstacles.of(name);
                state.condition() != Some(DestinationCondition::Closed)
                    || state
                        .until_ms
                        .is_some_and(|next_ms| next_ms > asked_ms + 500)
            };

            if names.iter().all(is_tried) {
                return Ok(obstacles.describe("Checked.", &names));
            }
            if clock::mono() > deadline {
                return Ok(obstacles.describe(
                    "The vendor has not responded yet, or no message is queued to probe it with.",
                    &names,
                ));
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Obstacles<'_> {
    /// Describes the state of these destinations, after the sentence `lead`.
    pub(super) fn describe(&self, lead: &str, names: &[String]) -> Flow {
        let states: Vec<_> = names.iter().map(|name| self.of(name)).collect();
        let stopped = self.stopped();
        let sends = stopped.is_none() && states.iter().any(|state| state.sends());

        let mut text = lead.to_owned();
        let of_destinations = states.into_iter().filter_map(|state| state.text);
        for why in stopped.into_iter().chain(of_destinations) {
            text.push_str(&format!(" {why}"));
        }
        if sends && names.len() == 1 {
            text.push_str(&format!(" {} is ready to send.", names[0]));
        }

        Flow { text, sends }
    }
}

/// Parses the destination of a request. Refuses a name that is not in the settings.
pub(super) fn scope<'a>(operator: &Operator, given: Option<&'a str>) -> Result<Scope<'a>, Refusal> {
    match given.map_or(Scope::All, Scope::parse) {
        Scope::One(name) if operator.settings.destination(name).is_none() => {
            Err(operator.no_destination(name))
        }
        scope => Ok(scope),
    }
}

/// The names of the configured destinations that a scope covers.
pub(super) fn names(operator: &Operator, scope: Scope<'_>) -> Vec<String> {
    let all = operator
        .settings
        .destinations
        .iter()
        .map(|one| one.name.clone());
    all.filter(|name| scope.covers(name)).collect()
}
