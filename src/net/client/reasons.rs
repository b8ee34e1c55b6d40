//! Error texts for operators. They never include a path, a query, a header value or a body.

use std::io::ErrorKind;
use std::time::Duration;

use rustls::{AlertDescription, CertificateError, PeerIncompatible};
use ureq::Error;

use super::ANSWER_HEAD_BYTES_MAX;
use super::client_auth::Demand;
use super::guard::Refused;
use super::resolver::LookupFailed;
use super::tls::{HandshakeFailed, NoCertificates};
use crate::model::reason::ReasonCode;

/// Why a request failed before any of it was written. `name` describes the server.
pub(super) fn unsent(
    error: &Error,
    name: &str,
    proxied: bool,
    connect_timeout: Duration,
) -> String {
    let connect_timeout = format_duration(connect_timeout);

    match error {
        Error::Other(why) if let Some(failure) = why.downcast_ref() => {
            handshake(failure, name, &connect_timeout)
        }
        Error::Timeout(ureq::Timeout::Resolve) => ReasonCode::Unreachable.with(format_args!(
            "DNS lookup of {name} timed out after {connect_timeout}"
        )),
        Error::Timeout(_) => ReasonCode::Unreachable.with(format_args!(
            "no connection to {name} within {connect_timeout}"
        )),
        Error::HostNotFound => ReasonCode::Unreachable.with(format_args!(
            "DNS lookup of {name} failed: no usable address"
        )),
        Error::Other(why) if why.is::<LookupFailed>() => {
            ReasonCode::Unreachable.with(format_args!("DNS lookup of {name} failed: {why}"))
        }
        Error::Other(why) if why.is::<NoCertificates>() => ReasonCode::TlsFailed.with(why),
        Error::ConnectProxyFailed(why) if why.contains(" 407") => {
            ReasonCode::Unreachable.with(format_args!(
                "no connection to {name}: {why}; check the user in `proxy`, and `proxy_password`"
            ))
        }
        Error::ConnectProxyFailed(why) => {
            ReasonCode::Unreachable.with(format_args!("no connection to {name}: {why}"))
        }
        Error::Protocol(_) if proxied => ReasonCode::Unreachable.with(format_args!(
            "no connection to {name}: the proxy does not speak HTTP"
        )),
        Error::Tls(_) => ReasonCode::TlsFailed.with(format_args!(
            "the host of {name} is not a valid TLS server name"
        )),
        Error::Http(_) => ReasonCode::Misconfigured
            .with("invalid request header; check the settings and the message"),
        Error::Io(error) => match (tls_reason(error), error.kind()) {
            (Some(why), _) => ReasonCode::TlsFailed.with(format_args!("TLS with {name}: {why}")),
            (None, ErrorKind::ConnectionRefused) => {
                ReasonCode::Unreachable.with(format_args!("connection refused by {name}"))
            }
            (None, kind) if is_closed(kind) => ReasonCode::Unreachable.with(format_args!(
                "connection closed by {name} before the request could begin"
            )),
            (None, _) => {
                ReasonCode::Unreachable.with(format_args!("no connection to {name}: {error}"))
            }
        },
        _ => ReasonCode::Unreachable.with(format_args!("no connection to {name}")),
    }
}

/// Why a TLS handshake failed, with its likely cause.
fn handshake(failure: &HandshakeFailed, name: &str, connect_timeout: &str) -> String {
    let about_certificate = match failure.demand {
        Demand::NotAsked => None,
        Demand::Unanswered => Some("the server requires a client certificate; set `client_cert`"),
        Demand::Answered => {
            Some("the server has refused the client certificate; check `client_cert`")
        }
        Demand::OtherIssuers => Some(
            "the server has refused the client certificate, and asks for one from another issuer; check `client_cert`",
        ),
    };
    let tls_failed = |why: &str| ReasonCode::TlsFailed.with(format_args!("TLS with {name}: {why}"));

    let error = match &failure.cause {
        Error::Io(error) => error,
        Error::Timeout(_) => {
            return ReasonCode::Unreachable.with(format_args!(
                "no connection to {name} within {connect_timeout}: the TLS handshake did not finish; \
                 a firewall or a broken route, often IPv6, may drop its packets"
            ));
        }
        _ => return ReasonCode::Unreachable.with(format_args!("no connection to {name}")),
    };

    match (rustls_error(error), about_certificate) {
        (Some(rustls::Error::AlertReceived(alert)), Some(cause)) => {
            tls_failed(&format!("{cause} (alert {})", alert_name(*alert)))
        }
        (Some(error), _) => tls_failed(&describe(error)),
        (None, Some(cause)) if is_closed(error.kind()) => {
            ReasonCode::Unreachable.with(format_args!(
                "connection closed by {name} before the request could begin; probably {cause}"
            ))
        }
        (None, None) if is_closed(error.kind()) => ReasonCode::Unreachable.with(format_args!(
            "connection closed by {name} before the request could begin, during the TLS handshake; \
             a firewall may block this host, or the server may lack TLS 1.2 with a modern cipher"
        )),
        (None, _) => ReasonCode::Unreachable.with(format_args!("no connection to {name}: {error}")),
    }
}

/// Why the outcome is unknown, after at least part of the request was written.
pub(super) fn unknown(error: &Error, status: Option<u16>, timeout: Duration) -> String {
    let timeout = format_duration(timeout);

    match (error, status) {
        (Error::Timeout(_), None) => {
            ReasonCode::Timeout.with(format_args!("no response within {timeout}"))
        }
        (Error::Timeout(_), Some(_)) => ReasonCode::ConnectionLost.with(format_args!(
            "response truncated: the body was not complete within {timeout}"
        )),
        (Error::BodyExceedsLimit(limit), _) => ReasonCode::UnclearResponse.with(format_args!(
            "response too large: the body exceeds {} KiB",
            limit / 1024
        )),
        (Error::LargeResponseHeader(..), _) => ReasonCode::UnclearResponse.with(format_args!(
            "response too large: the headers exceed {} KiB",
            ANSWER_HEAD_BYTES_MAX / 1024
        )),
        (Error::Protocol(why), None) => {
            // ureq's own words can quote the response.
            let why = why.to_string().to_lowercase();
            let mut headers = ["Transfer-Encoding", "Content-Length"].into_iter();
            let header = headers.find(|name| why.contains(&name.to_lowercase()));
            let place = header.map_or(String::new(), |name| format!(" in the header {name}"));
            ReasonCode::UnclearResponse
                .with(format_args!("invalid response: malformed HTTP{place}"))
        }
        (Error::Protocol(_), Some(_)) => {
            ReasonCode::ConnectionLost.with("response truncated: malformed HTTP body")
        }
        (Error::Other(why), _) if why.is::<Refused>() => ReasonCode::UnclearResponse.with(why),
        (Error::Io(io), None) => match tls_reason(io) {
            Some(why) => ReasonCode::ConnectionLost.with(format_args!(
                "connection lost after the request was sent: TLS: {why}"
            )),
            None if is_closed(io.kind()) => {
                ReasonCode::ConnectionLost.with("connection closed before a response")
            }
            None => ReasonCode::ConnectionLost
                .with(format_args!("connection lost before a response: {io}")),
        },
        (_, Some(_)) => ReasonCode::ConnectionLost
            .with("response truncated: the connection closed before the end of the body"),
        _ => ReasonCode::ConnectionLost.with("connection lost before a response"),
    }
}

fn is_closed(kind: ErrorKind) -> bool {
    use ErrorKind as K;
    matches!(
        kind,
        K::ConnectionReset
            | K::ConnectionAborted
            | K::BrokenPipe
            | K::UnexpectedEof
            | K::NotConnected
    )
}

/// The text of an I/O error that TLS caused, or `None` for any other error.
pub(crate) fn tls_reason(error: &std::io::Error) -> Option<String> {
    rustls_error(error).map(describe)
}

fn rustls_error(error: &std::io::Error) -> Option<&rustls::Error> {
    error.get_ref()?.downcast_ref()
}

fn describe(error: &rustls::Error) -> String {
    const TOO_OLD: &str = "it offers neither TLS 1.2 nor 1.3";

    match error {
        rustls::Error::InvalidCertificate(why) => certificate_reason(why),
        rustls::Error::AlertReceived(AlertDescription::CertificateRequired) => {
            "the server requires a client certificate".into()
        }
        rustls::Error::AlertReceived(alert) => {
            let cause = match alert {
                AlertDescription::ProtocolVersion => format!("; {TOO_OLD}"),
                AlertDescription::HandshakeFailure | AlertDescription::InsufficientSecurity => {
                    "; it may offer only old ciphers (CBC, or RSA key exchange), or not serve this host name".into()
                }
                AlertDescription::UnrecognisedName => "; it does not serve this host name".into(),
                _ => String::new(),
            };
            format!(
                "the server refused with the alert {}{cause}",
                alert_name(*alert)
            )
        }
        rustls::Error::PeerIncompatible(PeerIncompatible::ServerDoesNotSupportTls12Or13) => {
            format!("the server is too old; {TOO_OLD}")
        }
        rustls::Error::InvalidMessage(_) => "the server does not speak TLS on this port".into(),
        other => other.to_string(),
    }
}

fn alert_name(alert: AlertDescription) -> String {
    split_camel_case(&format!("{alert:?}"))
}

fn certificate_reason(error: &CertificateError) -> String {
    use CertificateError as E;
    let reason = match error {
        E::Expired | E::ExpiredContext { .. } => "the certificate has expired",
        E::NotValidYet | E::NotValidYetContext { .. } => {
            "the certificate is not valid yet; check this machine's clock"
        }
        E::UnknownIssuer => {
            "the certificate's issuer is unknown; update the package ca-certificates or check `ca_file`, and check that the server sends its intermediate certificates"
        }
        E::NotValidForNameContext { presented, .. } if presented.is_empty() => {
            "the certificate has no subjectAltName, and its common name does not count; reissue it with one"
        }
        E::NotValidForName | E::NotValidForNameContext { .. } => {
            "the certificate does not match the host name"
        }
        E::BadSignature => {
            "the certificate is not signed by the issuer that it names, or that issuer's RSA key has fewer than 2048 bits; check `ca_file`"
        }
        E::UnsupportedSignatureAlgorithmContext { .. } => {
            "the certificate is signed with an unsupported algorithm, such as SHA-1; reissue it with SHA-256"
        }
        E::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "the issuer's key does not fit the certificate's signature, or is of an unsupported type such as P-521; check `ca_file`"
        }
        E::InvalidPurpose | E::InvalidPurposeContext { .. } => {
            "the certificate is not for servers; reissue it with the extended key usage serverAuth"
        }
        E::Revoked => "the certificate has been revoked",
        E::Other(other) => match other.0.downcast_ref() {
            Some(webpki::Error::UnsupportedCertVersion) => {
                "an X.509 version 1 certificate cannot be verified; reissue it with a subjectAltName"
            }
            Some(webpki::Error::CaUsedAsEndEntity) => {
                "the server's certificate is marked as a CA; reissue it with CA:FALSE, or add it to `ca_file`"
            }
            Some(cause) => {
                return format!(
                    "the certificate is not accepted: {}",
                    split_camel_case(&cause.to_string())
                );
            }
            None => return other.0.to_string(),
        },
        other => return format!("the certificate is not accepted: {other}"),
    };
    reason.to_owned()
}

/// Turns `HandshakeFailure` into `handshake failure`.
fn split_camel_case(name: &str) -> String {
    let mut words = String::new();
    let mut follows_lowercase = false;
    for letter in name.chars() {
        if follows_lowercase && letter.is_ascii_uppercase() {
            words.push(' ');
        }
        follows_lowercase = letter.is_ascii_lowercase();
        words.push(letter.to_ascii_lowercase());
    }
    words
}

/// Formats a duration as `15 s`, `1.5 s` or `300 ms`.
pub(super) fn format_duration(duration: Duration) -> String {
    match duration.as_millis() {
        ms if ms >= 1000 && ms.is_multiple_of(1000) => format!("{} s", ms / 1000),
        ms if ms >= 1000 => format!("{:.1} s", duration.as_secs_f64()),
        ms => format!("{ms} ms"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alerts_are_told_in_words() {
        for (alert, words) in [
            (AlertDescription::HandshakeFailure, "handshake failure"),
            (AlertDescription::UnknownCA, "unknown ca"),
            (
                AlertDescription::NoApplicationProtocol,
                "no application protocol",
            ),
        ] {
            assert_eq!(alert_name(alert), words);
        }
    }
}
