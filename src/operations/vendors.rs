//! How commands, the API and the page reach a vendor. None of them builds an adapter itself, because
//! its login could revoke the token of the running agent (`src/adapters/running.rs`).

mod logins;

use std::sync::Arc;

pub(super) use self::logins::Logins;
use super::Operator;
use crate::adapters;
use crate::adapters::contract::Queries;
use crate::config::DestinationSettings;
use crate::model::message::{NotSentKind, Outcome};
use crate::model::reason;

/// A successful probe.
pub(super) struct Probed {
    /// What it has tested, for the operator.
    pub(super) text: String,
    /// The adapter that has made it.
    pub(super) vendor: Arc<dyn Queries>,
}

impl Operator {
    /// Tests the connection and the login, also with settings that the agent has not loaded.
    pub(super) fn probe_vendor(&self, destination: &DestinationSettings) -> Result<Probed, String> {
        let vendor = adapters::build(destination)?;

        let text = match (&self.reloader, vendor.token_login()) {
            (Some(agent), Some(login)) => agent.with_adapters(|running| {
                running.log_in_beside(&destination.name, &login, || vendor.probe())
            }),
            _ => vendor.probe(),
        }?;
        Ok(Probed { text, vendor })
    }

    /// An adapter for queries. If they need a token, it is the agent's own adapter.
    pub(super) fn vendor(
        &self,
        destination: &DestinationSettings,
    ) -> Result<Arc<dyn Queries>, String> {
        let own = adapters::build(destination)?;

        match &self.reloader {
            Some(agent) if own.token_login().is_some() => {
                let shared = agent.with_adapters(|running| running.adapter(destination));
                Ok(shared.unwrap_or(own))
            }
            _ => Ok(own),
        }
    }

    /// Like [`Operator::vendor`], for queries that decide whether a message goes again. The agent's
    /// token may be stale, and its refusal could pass for "no record", so a login comes first.
    /// `logins.rs` says when an earlier login is enough.
    pub(super) fn vendor_with_new_token(
        &self,
        destination: &DestinationSettings,
        logins: &Logins,
    ) -> Result<Arc<dyn Queries>, String> {
        let own = adapters::build(destination)?;
        let Some(login) = own.token_login() else {
            return Ok(own.clone());
        };

        let prefers_login =
            destination.capabilities().lookup_by_rules && logins.has_plans_token(own.as_ref());
        if prefers_login || !logins.reuse_for(own.as_ref()) {
            let result = match &self.reloader {
                Some(agent) => agent.with_adapters(|running| {
                    running.log_in_beside(&destination.name, &login, || own.ready())
                }),
                None => own.ready(),
            };
            match result.map_err(|reply| reply.outcome) {
                Ok(()) => logins.add(own.clone()),
                Err(Outcome::NotSent { kind, code, .. })
                    if is_refusal(&kind, code.as_deref()) && logins.reuse_for(own.as_ref()) => {}
                Err(Outcome::NotSent { reason, .. }) => {
                    return Err(reason::detail(&reason).to_owned());
                }
                Err(_) => return Err("the login failed".to_owned()),
            }
        }

        // The agent's adapter has that token, or a newer one.
        let shared = match &self.reloader {
            Some(agent) => agent.with_adapters(|running| running.adapter(destination)),
            None => None,
        };
        Ok(shared.unwrap_or_else(|| own.clone()))
    }
}

/// Whether the vendor has refused a login with this HTTP status. After another failure, such as a
/// timeout, it may have issued a token, and revoked the last.
fn is_refusal(kind: &NotSentKind, status: Option<&str>) -> bool {
    *kind == NotSentKind::Denied
        || status.is_some_and(|status| status.starts_with('4') || status == "503")
}
