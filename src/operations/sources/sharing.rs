//! `source reassign`: reassigns the messages that a lost agent had claimed in a shared outbox.
//!
//! A reassigned message keeps its holds, which apply again after `settle --not-sent`.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::base::text::format;
use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::{By, Did};
use crate::store::outbox::shared::{Reassigned, SharingAgent};

/// The timeout for statements that change many rows. Reassigning a million messages takes a few
/// minutes.
pub(crate) const BULK_TIMEOUT: Duration = Duration::from_secs(540);

/// Gives the messages of an agent that never comes back to this one.
#[derive(Clone, Debug, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
pub(crate) struct Reassign {
    /// Name of the PostgreSQL source
    #[arg(value_name = "NAME")]
    pub source: String,
    /// Id of the lost agent, as shown by `source list`
    #[arg(long)]
    pub from: String,
}

impl Request for Reassign {
    const NAME: &'static str = "reassign";
    const ACTS: bool = true;
    type Answer = String;

    fn answer(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        // This is how a test system removes production's agent from its copy of the database.
        let (server, this) = operator.connect_even_to_production(&self.source)?;
        let mut server = server.with_patience(BULK_TIMEOUT);

        let host = format!("{}:", self.from);
        let agents = server.agents(&this)?;
        let is_meant = |one: &&SharingAgent| one.id == self.from || one.id.starts_with(&host);
        let agent = match agents.iter().filter(is_meant).collect::<Vec<_>>()[..] {
            [one] => one,
            [] => {
                return Err(Refusal::not_found(format!(
                    "unknown agent {:?}. See `onceward source list`",
                    self.from
                )));
            }
            _ => {
                return Err(Refusal::new(
                    Kind::Usage,
                    "several agents run on that host. Specify the full agent ID",
                ));
            }
        };
        if agent.is_this {
            return Err(Refusal::new(
                Kind::Usage,
                "cannot reassign from this agent to itself",
            ));
        }

        let settings = &operator.settings;
        let longest = settings.longest_timeout();
        let from = &agent.id;
        let last_seen = agent.seen_at_ms.unwrap_or_default();
        let last_seen = format::date_and_time(last_seen, &settings.agent.timezone);

        let (doubtful, held, free) = match server.reassign(from, &this, &last_seen, longest)? {
            Reassigned::Done {
                doubtful,
                held,
                free,
            } => (doubtful as u32, held as u32, free as u32),
            Reassigned::TooEarly(seen_s, silent_s) => {
                let seen = words::span(seen_s * 1_000);
                return Err(Refusal::try_again(format!(
                    "{from} was last seen {seen} ago, and may still be sending. Stop it, and try again {silent_s} s later"
                )));
            }
        };

        let lists = super::lists::reassign(operator, server.as_mut(), agent)?;

        let by = By::new(who, Did::Reassign, Some(from.clone()));
        operator.audit(by, self.source.clone())?;

        let free = words::count(free, "message was", "messages were");
        let mut text = format!(
            "{from} is unregistered. {free} definitely not sent, and can now be claimed by other agents."
        );
        if doubtful > 0 {
            text += &format!(
                " {} ERROR on this agent, even if previously on hold, because the other agent's last actions are unknown. \
                 Ask the vendor, then use `onceward settle`.",
                words::count(
                    doubtful,
                    "may have been sent, and becomes",
                    "may have been sent, and become"
                )
            );
        }
        if held > 0 {
            text += &format!(
                " The database has failed over since that agent was last seen, so all queued messages ({held}) may have \
                 been sent, too. They are HELD on this agent. See `onceward queue --state held`, then `release` or `cancel`."
            );
        }
        Ok(text + &lists)
    }
}
