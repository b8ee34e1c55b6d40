use super::ReasonCode::*;
use super::*;

#[test]
fn a_code_survives_storage_and_json_whatever_the_detail() {
    for &code in ReasonCode::ALL {
        for detail in ["", "no answer within 15 s", "MAY_BE_SENT: x", " 한글: y"] {
            let stored = code.with(detail);
            assert_eq!(Reason::parse(&stored), Reason { code, detail });
            assert_eq!(Reason::parse_source(&stored), Reason { code, detail });
        }
        assert_eq!(serde_json::json!(code), code.as_str());
    }
    assert_eq!(serde_json::from_str("\"FUTURE_CODE\"").ok(), Some(Other));
}

#[test]
fn every_code_is_documented() {
    let page = include_str!("../../../docs/reference/reason-codes.md");
    for code in ReasonCode::ALL {
        assert!(
            page.contains(&format!("`{}`", code.as_str())),
            "add {code:?} to docs/reference/reason-codes.md"
        );
    }
}

/// Release 0.1.0 matches most prefixes without their colon, so it would misread a new code that
/// starts with one.
#[test]
fn prefixes_of_0_1_0_keep_their_spelling_and_start_no_other_code() {
    let prefixes =
        "AGENT_DIED INTERNAL CLAIM_FAILED ADOPTED OTHER_CONTENT DAMAGED TOO_LONG NO_ROUTE NO_DESTINATION
        CONSENT OPT_OUTS ENVIRONMENT DEADLINE WINDOW CLOCK KIND_WAITS HOLD CANCEL SETTLE NEVER_RECEIVED LOOKUP
        OUTBOX GIVEN_AWAY REASSIGNED MAY_BE_SENT UNDELIVERED REPORT";
    for prefix in prefixes.split_whitespace() {
        let codes = ReasonCode::ALL.iter().map(|code| code.as_str());
        assert_eq!(
            codes
                .filter(|code| code.starts_with(prefix))
                .collect::<Vec<_>>(),
            [prefix]
        );
    }
    assert_eq!(
        Reason::parse(crate::store::inbox::doubt::restore::MAY_BE_SENT).code,
        Adopted
    );
}

#[test]
fn prose_of_0_1_0_is_classified() {
    for (stored, code) in [
        (
            "name look-up of spam.test:443 gave no answer within 5 s",
            Unreachable,
        ),
        ("login: connection refused by gateway:443", Unreachable),
        (
            "TLS with gateway:443: the certificate has expired",
            TlsFailed,
        ),
        (
            "connection lost after the request went out: TLS: closed",
            ConnectionLost,
        ),
        ("no answer within 15 s", Timeout),
        (
            "status 503: no rule in the settings matches this answer",
            UnclearResponse,
        ),
        (
            "status 503, which the settings list as not_sent",
            VendorBusy,
        ),
        (
            "status 404, which the settings list as not_sent",
            VendorRefused,
        ),
        (
            "status 403, which the settings list as rejected",
            VendorRejected,
        ),
        (
            "login: code 3007: wrong password; check password",
            AccessDenied,
        ),
        (
            "code 3007, status 400: the answer is about another reference",
            UnclearResponse,
        ),
        ("code 3008: too many connections of the account", VendorBusy),
        ("code 2000: message not valid", VendorRejected),
        (
            "recipient: has 10 digits; numbers that begin with 010 have 11",
            InvalidRecipient,
        ),
        (
            "recontent.sms has U+1F600, which a Korean text message cannot carry",
            InvalidCharacter,
        ),
        ("at has no \"senderkey\"", MissingField),
        (
            "payload has a field \"timeout\" that the vendor does not know",
            InvalidPayload,
        ),
        ("SMS: wrong number", InvalidRecipient),
        ("anything else", Other),
    ] {
        assert_eq!(
            Reason::parse(stored),
            Reason {
                code,
                detail: stored
            }
        );
    }
    assert_eq!(
        Reason::parse_source("/srv/locked/shop.db: no such database").code,
        SourceMissing
    );
    assert_eq!(
        Reason::parse_source("postgres://db/shop: no answer within 5 s").code,
        SourceUnusable
    );
}

#[test]
fn markers_of_0_1_0_are_recognised() {
    for (stored, settlement) in [
        ("SETTLE: the vendor has sent it", Settlement::Sent),
        (
            "SETTLE: it did not arrive (asked the vendor)",
            Settlement::Failed,
        ),
        (
            "SETTLE: the vendor never got it (ticket (7))",
            Settlement::NotSent,
        ),
    ] {
        assert_eq!(Reason::parse(stored).settlement(), Some(settlement));
    }
    for stored in [
        "CANCEL: no reason given",
        "HOLD: fetched from the shared outbox",
    ] {
        assert_eq!(Reason::parse(stored).note(), None);
    }
}

#[test]
fn alerts_quote_no_notes_or_application_values() {
    for code in [
        Hold,
        Cancel,
        Settle,
        NoRoute,
        NoDestination,
        InvalidPayload,
        InDoubt,
        Report,
    ] {
        assert_eq!(
            Reason {
                code,
                detail: "01012345678"
            }
            .alert_label(),
            code.as_str()
        );
    }
}
