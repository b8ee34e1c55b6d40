//! Lets a command log in at a vendor beside a running agent.
//!
//! Some vendors keep one token for each account, so a login revokes the token that the agent sends
//! with. A command logs in with an adapter of its own, because `check` tests settings that the agent
//! may not have loaded. The agent's adapters then continue with the new token.
//!
//! # Invariants
//!
//! - **No request is in flight with a token that a command's login may revoke.**
//! - **A token is passed on only between equal credentials.** Others may belong to another account.
//! - **A failed login leaves the agent's tokens as they are.**

use std::sync::Arc;

use super::DestinationSettings;
use super::contract::{Queries, TokenLogin};
use super::token::Tokens;

/// The adapters that an agent sends with.
#[derive(Default)]
pub(crate) struct Running(Vec<(DestinationSettings, Arc<dyn Queries>)>);

/// An adapter whose token a login may revoke.
struct Affected<'a> {
    adapter: &'a dyn Queries,
    login: TokenLogin<'a>,
}

impl Running {
    pub(crate) fn add(&mut self, destination: &DestinationSettings, adapter: Arc<dyn Queries>) {
        self.0.push((destination.clone(), adapter));
    }

    /// The adapter with exactly these settings.
    pub(crate) fn adapter(&self, destination: &DestinationSettings) -> Option<Arc<dyn Queries>> {
        let (_, adapter) = self.0.iter().find(|(one, _)| one == destination)?;
        Some(adapter.clone())
    }

    /// Runs `log_in`, in which a new adapter for the destination `name` makes the login `own`.
    pub(crate) fn log_in_beside<T>(
        &self,
        name: &str,
        own: &TokenLogin<'_>,
        log_in: impl FnOnce() -> T,
    ) -> T {
        let affected = self.affected_by(name, own);

        // A poll can hang, so no adapter stops sending until the polls of all have ended.
        let tokens = affected.iter().map(|one| one.login.tokens);
        let _no_queries = Vec::from_iter(tokens.clone().map(Tokens::wait_for_queries));
        let _suspended = Vec::from_iter(tokens.map(Tokens::suspend));

        let result = log_in();
        let Some(token) = own.tokens.at_hand() else {
            return result;
        };

        for Affected { adapter, login } in &affected {
            if login.credentials == own.credentials {
                adapter.note_login(&token);
                login.tokens.copy_from(own.tokens);
            } else {
                login.tokens.clear();
            }
        }
        result
    }

    /// The adapters with the same account. If there are none, the settings have been edited, and
    /// the account may be that of any adapter with the same name or the same server.
    fn affected_by(&self, name: &str, own: &TokenLogin<'_>) -> Vec<Affected<'_>> {
        let mut equal = Vec::new();
        let mut similar = Vec::new();

        for (destination, adapter) in &self.0 {
            let adapter = adapter.as_ref();
            let Some(login) = adapter.token_login() else {
                continue;
            };

            if login.account == own.account {
                equal.push(Affected { adapter, login });
            } else if destination.name == name || login.origin == own.origin {
                similar.push(Affected { adapter, login });
            }
        }

        if equal.is_empty() { similar } else { equal }
    }
}

/// Lets `adapter` continue with the token of `earlier`, if their credentials are equal. Returns
/// whether it has got one.
pub(crate) fn pass_token(earlier: &dyn Queries, adapter: &dyn Queries) -> bool {
    let (Some(from), Some(to)) = (earlier.token_login(), adapter.token_login()) else {
        return false;
    };
    let Some(token) = from.tokens.at_hand() else {
        return false;
    };
    if from.credentials != to.credentials {
        return false;
    }

    adapter.note_login(&token);
    to.tokens.copy_from(from.tokens);
    true
}

#[cfg(test)]
mod tests;
