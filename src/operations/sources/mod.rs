//! `source`: outboxes in applications' SQLite files. A running agent picks up changes within a
//! second.

mod add;
pub(crate) mod application_files;
mod connection;
pub(crate) mod follow;
pub(crate) mod forgotten;
pub(crate) mod import_keys;
pub(crate) mod lists;
mod registration;
pub(crate) mod sharing;
pub(crate) mod status;
pub(crate) mod store;
pub(crate) mod unreadable;

use serde::{Deserialize, Serialize};

pub(crate) use self::add::AddSource;
use self::status::SourceStatus;
use super::{Kind, Operator, Refusal, Request};
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::inbox::{self, By, Did, SourceKind};
use crate::store::outbox::OWN;

/// Serves an outbox no more. Its file stays as it is, and what was taken over from it is still
/// sent.
#[derive(Clone, Debug, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
pub(crate) struct RemoveSource {
    /// Name of the source
    pub name: String,
}

/// Lists the outboxes, and the agents that share them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListSources {}

impl Request for RemoveSource {
    const NAME: &'static str = "remove_source";
    const ACTS: bool = true;
    type Answer = String;

    fn answer(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let name = self.name.clone();
        if name == OWN {
            return Err(Refusal::new(
                Kind::Usage,
                "outbox.db is the built-in outbox and cannot be removed",
            ));
        }
        let is_shared = |source: &inbox::SourceState| {
            source.name == name && source.kind() == SourceKind::Shared
        };
        // Earlier releases let a shared outbox take over the name of a followed table.
        let is_followed = followed_file(&*operator.read()?, &name)?.is_some();
        if !is_followed && inbox::sources(&*operator.read()?)?.iter().any(is_shared) {
            let text = "this is a shared outbox. Remove its [[source]] from the settings, and restart the agent";
            return Err(Refusal::new(Kind::Usage, text));
        }

        let requests = if is_followed {
            "Rows of onceward_log"
        } else {
            "Rows of outbox_request"
        };

        forgotten::check_removal(operator, &name)?;
        let was_forgotten = inbox::identity::forgotten::contains(&*operator.read()?, &name)?;
        let by = By::new(who, Did::RemoveSource, None);
        let (removed, is_held) = operator.write(move |turn| {
            let removed = turn.remove_source(&name)?;
            if removed {
                turn.audit(&by, &name, None, None)?;
            }
            Ok((removed, turn.hold_if_suspended(&name)?))
        })?;
        if !removed {
            return Err(Refusal::not_found(format!(
                "unknown source {:?}. See `onceward source list`. For a job, add --job",
                self.name
            )));
        }

        if was_forgotten {
            return Ok(format!(
                "Removed the source {}. Its table is not read, so its unread cancellations and messages are lost. Check each of its held messages before you release it. If you ever follow its table under another name, cancel them instead, or they go twice.",
                self.name
            ));
        }

        let fate = if is_held {
            "are on hold, because its schema had drifted"
        } else {
            "will still be sent"
        };
        Ok(format!(
            "Removed the source {}. Messages that were already ingested {fate}. {requests} will no longer cancel or reschedule them. Its file is unchanged.",
            self.name
        ))
    }
}

impl Request for ListSources {
    const NAME: &'static str = "sources";
    type Answer = Vec<SourceStatus>;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Vec<SourceStatus>, Refusal> {
        let mut sources = status::sources(operator, &*operator.read()?)?;
        for shared in &operator.settings.sources {
            if let Some(source) = sources.iter_mut().find(|source| source.name == shared.name) {
                source.agents = operator
                    .ask_shared(shared, |server, this| server.agents(this))
                    .unwrap_or_default();
            }
        }
        Ok(sources)
    }
}
