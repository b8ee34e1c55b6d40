//! Describes and classifies the driver's errors.

use std::error::Error as _;
use std::io::{self, ErrorKind};
use std::time::Duration;

use rustls::CertificateError;
use tokio_postgres::Error;
use tokio_postgres::error::{DbError, SqlState};

use crate::net::client::tls_reason;

pub(super) fn no_response(timeout: Duration) -> String {
    format!("did not respond within {} s", timeout.as_secs())
}

/// Describes an error without the server's DETAIL field, which may quote a row.
pub(super) fn describe(error: &Error) -> String {
    if let Some(error) = error.as_db_error() {
        return server_error(error).into();
    }

    let tls = io_cause(error).and_then(|cause| {
        certificate_advice(cause)
            .map(String::from)
            .or_else(|| tls_reason(cause))
    });
    match tls.or_else(|| error.source().map(ToString::to_string)) {
        Some(cause) => format!("{error}: {cause}"),
        None => error.to_string(),
    }
}

/// Whether connecting again with TLS switched on or off could help. False for a rejected password,
/// so that the password is never sent again without encryption.
pub(super) fn may_depend_on_tls(error: &Error) -> bool {
    match error.code() {
        // PgBouncer reports every refusal as a protocol violation.
        Some(&SqlState::PROTOCOL_VIOLATION) => !describe(error).contains("authentication failed"),
        Some(code) => *code == SqlState::INVALID_AUTHORIZATION_SPECIFICATION,
        None => !matches!(
            io_cause(error).map(io::Error::kind),
            Some(ErrorKind::TimedOut | ErrorKind::ConnectionRefused)
        ),
    }
}

fn io_cause(error: &Error) -> Option<&io::Error> {
    error.source()?.downcast_ref()
}

fn server_error(error: &DbError) -> &str {
    match *error.code() {
        SqlState::INVALID_SCHEMA_NAME
        | SqlState::UNDEFINED_TABLE
        | SqlState::UNDEFINED_FUNCTION => {
            "has no tables for Onceward. Create them with `onceward schema --postgres | psql -1 DATABASE`"
        }
        SqlState::LOCK_NOT_AVAILABLE => {
            "the agent is blocked by an uncommitted transaction that changed or deleted outbox rows"
        }
        _ if error.message().starts_with("wal_level must be set to") => {
            "the server refuses pg_current_wal_lsn(), which is needed to detect a failover. On Amazon Aurora, set the cluster \
             parameter rds.logical_replication to 1 and reboot the writer"
        }
        _ => error.message(),
    }
}

fn certificate_advice(error: &io::Error) -> Option<&'static str> {
    let rustls::Error::InvalidCertificate(problem) =
        error.get_ref()?.downcast_ref::<rustls::Error>()?
    else {
        return None;
    };
    match problem {
        CertificateError::UnknownIssuer => Some(
            "the certificate's issuer is unknown; set `sslrootcert` or `ca_file` to the CA certificate of the server",
        ),
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            Some(
                "the certificate does not match the host name; use the name in the certificate, or sslmode=verify-ca with a private CA",
            )
        }
        _ => None,
    }
}
