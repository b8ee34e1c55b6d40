//! `pause --all-servers` and `resume --all-servers`: an order in each shared outbox, which every
//! agent applies and confirms.
//!
//! This server is switched first. The order is then stored in every shared outbox, and the command
//! polls for up to two seconds until the other agents have confirmed its revision.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::flow::{names, scope};
use super::obstacle::Obstacles;
use crate::base::clock;
use crate::model::condition::Scope;
use crate::operations::{Operator, Pause, Refusal, Request, Resume};
use crate::service::problems;
use crate::store::inbox::shared::pauses::PauseOrder;
use crate::store::outbox::shared::SharedStore;

/// How long the other agents have to confirm, and the database to respond.
const TIMEOUT: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(50);

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SwitchAllServers {
    pub(crate) pause: bool,
    pub(crate) destination: Option<String>,
    pub(crate) note: Option<String>,
}

/// The result of pausing or resuming all servers.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct AllServersState {
    /// The result in a few sentences.
    pub(crate) text: String,
    /// Whether every server has confirmed the change.
    pub(crate) confirmed: bool,
    /// The IDs of the agents that have not confirmed within two seconds.
    pub(crate) unconfirmed: Vec<String>,
    /// The shared sources through which the change could not be made or verified.
    pub(crate) failed_sources: Vec<String>,
}

/// An order that is stored in one shared outbox.
struct Published {
    store: Box<dyn SharedStore>,
    /// This agent's name in the outbox.
    this_agent: String,
    revision: i64,
}

impl Request for SwitchAllServers {
    const NAME: &'static str = "switch_all_servers";
    const ACTS: bool = true;
    type Answer = AllServersState;

    fn answer(&self, operator: &Operator, who: &str) -> Result<AllServersState, Refusal> {
        let Self {
            pause,
            destination,
            note,
        } = self.clone();
        let scope = scope(operator, self.destination.as_deref())?;
        let name = scope.as_str();

        // This server comes first, because it needs no database.
        if pause {
            let request = Pause {
                destination,
                note: note.clone(),
            };
            request.answer(operator, who)?;
        } else {
            Resume { destination }.answer(operator, who)?;
        }

        let order = PauseOrder {
            destination: name.to_owned(),
            revision: 0,
            is_paused: pause,
            who: who.to_owned(),
            note,
        };
        let mut state = broadcast(operator, &order);

        let obstacles = Obstacles::now(operator)?;
        let here = if pause && state.confirmed {
            obstacles.pause(name).unwrap_or_default()
        } else if pause {
            "Paused on this server, but others may still be sending.".to_owned()
        } else if obstacles.pause(Scope::All.as_str()).is_some() {
            let lead = format!("{name} stays paused, because all destinations are.");
            obstacles.describe(&lead, &[]).text
        } else {
            obstacles.describe("Resumed.", &names(operator, scope)).text
        };

        state.text.insert_str(0, &here);
        Ok(state)
    }
}

/// Publishes the order in every shared outbox, and then waits for the confirmations.
fn broadcast(operator: &Operator, order: &PauseOrder) -> AllServersState {
    let sources = operator.settings.sources.iter().map(|source| &source.name);
    let published: Vec<_> = sources
        .map(|source| (source, publish(operator, source, order.clone())))
        .collect();

    let mut state = AllServersState::default();
    let deadline = clock::mono() + TIMEOUT;
    for (source, published) in published {
        match published.and_then(|published| published.unconfirmed_at(deadline)) {
            Ok(agents) => state.unconfirmed.extend(agents),
            Err(refusal) => {
                state.text += &format!(
                    " Cannot reach the servers that share {source}: {}. Run the command on each of them.",
                    refusal.text
                );
                state.failed_sources.push(source.clone());
            }
        }
    }

    state.confirmed = state.unconfirmed.is_empty() && state.failed_sources.is_empty();
    if !state.unconfirmed.is_empty() {
        state.text += &format!(
            " Not confirmed by: {}. A stopped or disconnected agent applies the change when it reconnects; release 0.1.0 never does.",
            state.unconfirmed.join(", ")
        );
    } else if state.confirmed && !operator.settings.sources.is_empty() {
        state.text += " Every server has confirmed.";
    }

    state
}

/// Stores the order in one shared outbox, and applies it to the inbox.
fn publish(operator: &Operator, source: &str, order: PauseOrder) -> Result<Published, Refusal> {
    let (store, this_agent) = operator.connect(source)?;
    let mut store = store.with_patience(TIMEOUT);
    let Some(revision) = store.order_pause(&order)? else {
        return Err(Refusal::unavailable(format!(
            "its outbox needs `onceward migrate {source}`"
        )));
    };

    let source = source.to_owned();
    let orders = [PauseOrder { revision, ..order }];
    let clock_offset_ms = clock::wall_ms() - revision;
    operator.write(move |turn| turn.apply_pause_orders(&source, &orders, clock_offset_ms))?;

    Ok(Published {
        store,
        this_agent,
        revision,
    })
}

impl Published {
    /// Waits until the other agents have confirmed. Returns those that have not by the deadline.
    fn unconfirmed_at(mut self, deadline: Instant) -> Result<Vec<String>, Refusal> {
        loop {
            let mut agents = self.store.unconfirmed_agents(self.revision)?;
            agents.retain(|agent| *agent != self.this_agent);
            if agents.is_empty() || clock::mono() >= deadline {
                return Ok(agents);
            }
            std::thread::sleep(POLL);
        }
    }
}

impl Operator {
    /// Whether a pause of all servers is in force for exactly this scope. Only for display.
    pub(crate) fn is_paused_everywhere(&self, scope: Scope<'_>) -> bool {
        self.read()
            .is_ok_and(|inbox| problems::is_paused_everywhere(&self.settings, &inbox, scope))
    }
}
