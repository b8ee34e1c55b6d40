//! The codes in BizPpurio's responses, and what each proves about a message. An unlisted code
//! proves nothing.
//!
//! Delivery reports have their own table ([`super::report_codes`]), in which 5000 to 5003 mean
//! delivered.

use crate::adapters::code_tables::{self as class, CodeRow};
use crate::model::reason::ReasonCode;

/// What a code proves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Class {
    /// The vendor accepted the message.
    Accepted,
    /// Permanently rejected.
    Rejected,
    /// Not sent: the token must be renewed.
    TokenInvalid,
    /// Not sent: the account, the IP address or the URL is refused. Needs an operator.
    Denied,
    /// Not sent: rate limited.
    Throttled,
    /// The outcome is unknown.
    Unknown,
}

/// A response code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Code {
    /// The number.
    pub code: u16,
    /// What it proves.
    pub class: Class,
    /// An English description.
    pub meaning: &'static str,
}

impl Code {
    pub(super) fn reason(&self) -> String {
        let code = match self.class {
            Class::Rejected => ReasonCode::VendorRejected,
            Class::Denied if self.code == 5001 => ReasonCode::Misconfigured,
            Class::Denied | Class::TokenInvalid => ReasonCode::AccessDenied,
            Class::Throttled => ReasonCode::VendorBusy,
            Class::Accepted | Class::Unknown => ReasonCode::UnclearResponse,
        };
        code.with(format_args!("code {}: {}", self.code, self.meaning))
    }
}

const fn row(code: u16, class: Class, meaning: &'static str) -> Code {
    Code {
        code,
        class,
        meaning,
    }
}

/// The response codes, sorted. The vendor advises a retry after 9000, 5003, 5004 and 5005, but
/// never says that the message was not accepted, so they are unknown outcomes. So are 3011 and the
/// codes of the report API (3012, 3013, 5000).
pub(crate) const CODES: &[Code] = &[
    row(1000, Class::Accepted, "accepted"),
    row(2000, Class::Rejected, "invalid message"),
    row(
        3000,
        Class::Denied,
        "the account has no allowed IP address; register this machine's with the vendor",
    ),
    row(
        3001,
        Class::Denied,
        "invalid credentials; check account and password, which must be the module password",
    ),
    row(3002, Class::TokenInvalid, "invalid token"),
    row(
        3003,
        Class::Denied,
        "this machine's IP address is not valid for the account",
    ),
    row(3004, Class::Denied, "invalid account"),
    row(3005, Class::TokenInvalid, "bearer token missing or invalid"),
    row(3006, Class::Denied, "account does not exist; check account"),
    row(
        3007,
        Class::Denied,
        "wrong password; check password, which must be the module password, not that of the web site",
    ),
    row(
        3008,
        Class::Throttled,
        "too many connections for the account",
    ),
    row(3009, Class::Denied, "account suspended; ask the vendor"),
    row(
        3010,
        Class::Denied,
        "this machine's IP address is not the registered one",
    ),
    row(3011, Class::Unknown, "unknown internal error at the vendor"),
    row(3012, Class::Unknown, "no such message (report API)"),
    row(3013, Class::Unknown, "not completed yet (report API)"),
    row(3014, Class::Rejected, "data format error"),
    row(3015, Class::Rejected, "unsupported message type"),
    row(
        5000,
        Class::Unknown,
        "report could not be requested again (report API)",
    ),
    row(5001, Class::Denied, "no such uri; check url"),
    row(5002, Class::Throttled, "rate limit exceeded"),
    row(5003, Class::Unknown, "unknown error or gateway error"),
    row(5004, Class::Unknown, "too many connections at the vendor"),
    row(5005, Class::Unknown, "unknown error or gateway timeout"),
    row(9000, Class::Unknown, "unknown error"),
];

pub(super) fn rows() -> Vec<CodeRow> {
    let class = |class| match class {
        Class::Accepted => class::ACCEPTED,
        Class::Rejected => class::REJECTED,
        Class::TokenInvalid => class::RETRIED,
        Class::Denied => class::ACCOUNT,
        Class::Throttled => class::THROTTLED,
        Class::Unknown => class::UNKNOWN,
    };

    CODES
        .iter()
        .map(|row| CodeRow {
            codes: row.code.to_string(),
            class: class(row.class),
            meaning: row.meaning,
        })
        .collect()
}

/// Finds a code in [`CODES`].
pub(crate) fn look_up(code: u16) -> Option<&'static Code> {
    CODES.iter().find(|row| row.code == code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_in_order_and_found() {
        assert!(CODES.is_sorted_by(|a, b| a.code < b.code));
        for row in CODES {
            assert_eq!(look_up(row.code), Some(row));
            assert!(!row.meaning.is_empty());
        }
        assert_eq!(look_up(1001), None);
    }

    #[test]
    fn only_one_code_is_an_acceptance_and_no_server_error_is_a_proof() {
        let of = |class| {
            CODES
                .iter()
                .filter(|row| row.class == class)
                .map(|row| row.code)
                .collect::<Vec<_>>()
        };
        assert_eq!(of(Class::Accepted), [1000]);
        assert_eq!(of(Class::TokenInvalid), [3002, 3005]);
        assert_eq!(of(Class::Throttled), [3008, 5002]);
        assert_eq!(of(Class::Rejected), [2000, 3014, 3015]);
        assert_eq!(
            of(Class::Unknown),
            [3011, 3012, 3013, 5000, 5003, 5004, 5005, 9000]
        );
    }
}
