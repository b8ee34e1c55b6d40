//! The outbox that stores the messages of a queue or topic.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use onceward::Refusal;
use onceward::internal::config::{Secret, SourceSettings};
use onceward::internal::db::DbError;
use onceward::internal::operations::ask_agent;
use onceward::internal::operations::{Enqueue, GetStatus, Request};
use onceward::internal::outbox::Server;
use onceward::{NewMessage, Put};
use serde_json::value::to_raw_value;

use crate::Result;
use crate::body::Parsed;

/// Distinguishes one outbox from another. Only the outbox that stored a message can deduplicate its
/// redelivery.
#[derive(Clone)]
pub struct Identity {
    /// The outbox's id. It is stored in brokers, so its format must not change.
    pub id: String,
    /// A sentence that tells an operator what gives this kind of outbox a new id.
    pub changes_when: &'static str,
}

/// How long an identity is cached. Asking an agent for it also counts the agent's backlog.
const IDENTITY_TTL: Duration = Duration::from_secs(5);

/// The identity of a receiver that can be replaced while the bridge runs.
#[derive(Default)]
pub struct IdentityCache(Option<(Identity, Instant)>);

impl IdentityCache {
    /// Returns the cached identity if it is recent, and otherwise asks the receiver.
    pub fn get(&mut self, receiver: &mut Receiver) -> Result<Identity> {
        if let Some((identity, read_at)) = &self.0
            && read_at.elapsed() < IDENTITY_TTL
        {
            return Ok(identity.clone());
        }

        let identity = receiver.identity()?;
        self.0 = Some((identity.clone(), Instant::now()));
        Ok(identity)
    }

    /// Forgets the identity. Call it after every failure: the next attempt may reach another
    /// outbox, which cannot deduplicate what the first one has stored.
    pub fn clear(&mut self) {
        self.0 = None;
    }
}

/// An outbox that stores each message durably before it responds, and deduplicates redeliveries.
pub enum Receiver {
    /// The agent on this machine, by its socket.
    Agent(PathBuf),
    /// An outbox in PostgreSQL that several agents share.
    Postgres(Box<Server>),
}

impl Receiver {
    /// A receiver for a shared outbox. It does not connect yet.
    pub fn postgres(address: &Secret, ca_file: Option<PathBuf>) -> Self {
        let url = address.reveal().to_owned();
        let settings = SourceSettings {
            name: String::new(),
            url,
            password: None,
            ca_file,
        };
        Self::Postgres(Box::new(Server::new(&settings)))
    }

    /// Asks the outbox for its identity.
    pub fn identity(&mut self) -> Result<Identity> {
        Ok(match self {
            Self::Agent(socket) => Identity {
                id: ask(socket, &GetStatus::default())?.agent,
                changes_when: "An agent gets a new identity when its state directory is replaced, or restored and adopted",
            },
            Self::Postgres(server) => Identity {
                id: server.id().map_err(describe)?,
                changes_when: "A PostgreSQL database gets a new identity after a dump and restore into another cluster or database, pg_upgrade or a rename",
            },
        })
    }

    /// Stores the valid messages durably. Returns, for each entry of `batch`, the reason if it can
    /// never be sent.
    pub fn store(&mut self, batch: &[Parsed]) -> Result<Vec<Option<String>>> {
        let valid = Enqueue {
            messages: batch.iter().flatten().cloned().collect(),
        };
        let mut rejections = self.put(&valid)?.into_iter();

        let rejection = |parsed: &Parsed| match parsed {
            Ok(_) => rejections.next().expect("one for each message"),
            Err(reason) => Some(reason.clone()),
        };
        Ok(batch.iter().map(rejection).collect())
    }

    /// Stores messages, and returns for each the reason if the outbox has rejected it.
    fn put(&mut self, new: &Enqueue) -> Result<Vec<Option<String>>> {
        match self {
            Self::Agent(socket) => {
                let rejection = |put| match put {
                    Put::Bad { field, why } => Some(format!("{field} {why}")),
                    _ => None,
                };
                let answer = ask(socket, new)?;
                Ok(answer.messages.into_iter().map(rejection).collect())
            }
            Self::Postgres(server) => {
                let row = |message: &NewMessage| {
                    let payload = to_raw_value(&message.payload_text()).expect("text is JSON");
                    let row = NewMessage {
                        payload,
                        ..message.clone()
                    };
                    serde_json::to_string(&row).expect("JSON stays JSON")
                };
                let rows: Vec<String> = new.messages.iter().map(row).collect();
                Ok(server.insert(&rows).map_err(describe)?)
            }
        }
    }
}

fn ask<R: Request>(socket: &Path, request: &R) -> std::result::Result<R::Answer, Refusal> {
    ask_agent(socket, request)?
        .ok_or_else(|| Refusal::unavailable(format!("{}: no agent is running", socket.display())))
}

/// Describes an error without the database's URL, which contains a password.
fn describe(error: DbError) -> String {
    match error {
        DbError::Unusable { reason, .. } => format!("PostgreSQL: {reason}"),
        _ => "PostgreSQL cannot be used".into(),
    }
}
