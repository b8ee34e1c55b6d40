//! Suspends a new state on which `restore` has failed. Somebody has meant it to continue another, so
//! it must not start without that one's opt-outs and keys.

use std::path::Path;

use crate::base::user;
use crate::operations::Refusal;
use crate::operations::maintenance::init::cannot;
use crate::store::db::Use;
use crate::store::db::migrate::{INBOX, OUTBOX};
use crate::store::inbox::recovery::moving::Retirement;
use crate::store::inbox::recovery::progress;
use crate::store::inbox::{self, Revocation, Witness};
use crate::store::outbox::sqlite;

/// Returns whether it has suspended sending. A state that has had a message or an opt-out stays as it
/// is. Rows that wait in `outbox.db` do not count, because an application can start before the agent.
pub(crate) fn suspend_if_new(state_dir: &Path) -> Result<bool, Refusal> {
    user::as_owner_of(state_dir, || {
        let inbox = INBOX.open(&inbox::path(state_dir), Use::Reading)?;
        let outbox = OUTBOX.open(&sqlite::own_path(state_dir), Use::Reading)?;
        let is_new = progress::is_fresh(&inbox)? && !sqlite::progress::has_opt_out(&outbox)?;

        let is_stopped = inbox::needs_adopt(&inbox)?.is_some()
            || Retirement::exists(&inbox)?
            || Witness::revocation(state_dir).is_some();
        if !is_new || is_stopped {
            return Ok(false);
        }

        Witness::revoke(state_dir, Revocation::FailedRestore)
            .map_err(|error| cannot(&inbox::witness_dir(state_dir), &error))?;
        Ok(true)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::tests::Server;
    use crate::store::tests::{add_message, add_row, run};

    fn is_suspended(prepare: impl FnOnce(&Server)) -> bool {
        let server = Server::new();
        prepare(&server);

        let has_suspended = suspend_if_new(&server.state_dir()).unwrap();
        let expected = has_suspended.then_some(Revocation::FailedRestore);
        assert_eq!(Witness::revocation(&server.state_dir()), expected);
        has_suspended
    }

    #[test]
    fn a_new_state_is_suspended_also_with_a_waiting_row() {
        assert!(is_suspended(|_| ()));
        assert!(is_suspended(|server| {
            add_row(&server.outbox(), "a", "");
        }));
    }

    #[test]
    fn a_state_with_a_message_or_an_opt_out_is_not() {
        assert!(!is_suspended(|server| {
            add_message(&server.inbox(), "a", "");
        }));
        assert!(!is_suspended(|server| {
            run(
                &server.outbox(),
                "INSERT INTO suppress (recipient) VALUES ('01000000009')",
            );
        }));
    }
}
