//! The wording of release 0.1.0. **Never reword or extend this file**: these texts are in existing
//! databases, and 0.1.0 agents on a shared outbox still write them.

use super::code::ReasonCode;
use super::code::ReasonCode::*;

/// Codes and the texts that identify them. The first matching row wins.
type Table = [(ReasonCode, &'static [&'static str])];

/// Classifies prose without a code. The result only ever explains a state: every reason that
/// affects sending has a stored code.
pub(super) fn classify(text: &str) -> ReasonCode {
    let text = text.strip_prefix("login: ").unwrap_or(text);
    if let Some(code) = find(REPORTS, |report| text == report)
        .or_else(|| find(STARTS, |start| text.starts_with(start)))
    {
        return code;
    }

    if text.starts_with("status ") || text.starts_with("code ") {
        return find(RESPONSES, |part| text.contains(part)).unwrap_or(UnclearResponse);
    }

    let field = text.split([' ', '.']).next().unwrap_or_default();
    if PAYLOAD_FIELDS.contains(&field) || text.starts_with('"') || text.starts_with("the main text")
    {
        return find(PAYLOADS, |part| text.contains(part)).unwrap_or(InvalidPayload);
    }

    if text.contains("certificate") {
        TlsFailed
    } else {
        Other
    }
}

pub(super) fn classify_source(text: &str) -> ReasonCode {
    if text.starts_with("inbox.db") {
        return InboxFailed;
    }
    find(SOURCES, |part| text.contains(part)).unwrap_or(SourceUnusable)
}

fn find(table: &Table, matches: impl Fn(&str) -> bool) -> Option<ReasonCode> {
    table
        .iter()
        .find(|(_, texts)| texts.iter().any(|text| matches(text)))
        .map(|(code, _)| *code)
}

/// How errors of the HTTP client and of validation start.
#[rustfmt::skip]
const STARTS: &Table = &[
    (Unreachable, &["name look-up of", "no connection to", "connection refused", "connection closed by"]),
    (TlsFailed, &["TLS with", "the host of"]),
    (Misconfigured, &["a header of the request", "the header ", "the url "]),
    (TooLate, &["it could not begin in time"]),
    (Timeout, &["no answer within"]),
    (ConnectionLost, &["answer cut", "connection lost", "connection closed before"]),
    (UnclearResponse, &["answer too large", "answer unreadable", "a second request within"]),
    (Internal, &["the HTTP client"]),
    (AccessDenied, &["the token became void", "login failed", "the login did not"]),
    (InvalidRecipient, &["recipient: "]),
    (InvalidSender, &["from: "]),
    (InvalidJson, &["payload is not JSON"]),
    (InvalidPayload, &["the body template", "friend talk", "the type is none of", "a text message (sms"]),
];

/// Parts of reasons that start with an HTTP status or a BizPpurio code.
#[rustfmt::skip]
const RESPONSES: &Table = &[
    (UnclearResponse, &[", status "]),
    (VendorRejected, &["list as rejected", "code 2000:", "code 3014:"]),
    (VendorBusy, &["code 3008:", "code 5002:", "too many requests", "status 429,", "status 503,",
        "status 429 and", "status 503 and"]),
    (Misconfigured, &["code 5001:", "put the new address", "status 307 and", "status 308 and"]),
    (AccessDenied, &["code 300", "code 3010:", "access denied", "status 401,", "status 403,",
        "status 401 and", "status 403 and"]),
    (VendorRefused, &["list as not_sent", "no token in the answer"]),
];

/// The first words of other validation errors.
const PAYLOAD_FIELDS: &[&str] = &[
    "payload",
    "recontent",
    "resend",
    "sms",
    "lms",
    "mms",
    "at",
    "ai",
    "ut",
    "ui",
    "uw",
    "ul",
    "uc",
    "um",
    "up",
    "ua",
    "rcs",
    "ntalk",
];

#[rustfmt::skip]
const PAYLOADS: &Table = &[
    (InvalidCharacter, &["text message cannot carry"]),
    (MissingField, &[" has no \""]),
];

/// The whole texts of delivery reports.
#[rustfmt::skip]
const REPORTS: &Table = &[
    (Delivered, &["SMS delivered", "Talktalk delivered", "LMS or MMS delivered", "Kakao delivered",
        "RCS delivered"]),
    (InvalidRecipient, &["SMS: wrong number", "LMS or MMS: wrong number", "Kakao: wrong number"]),
    (DeliveryUncertain, &["SMS: timeout", "LMS or MMS: timeout",
        "Kakao: success uncertain (may be told up to 30 days later)", "Kakao: delayed", "Kakao: timeout",
        "timeout while waiting for a result"]),
    (Spam, &["SMS: blocked as spam", "LMS or MMS: blocked as spam"]),
    (InvalidSender, &["SMS: sender number not registered", "LMS or MMS: sender number not registered"]),
    (Undelivered, &["Talktalk: failed", "Kakao: system error"]),
    (TooLong, &["LMS or MMS: too long", "Kakao: too long"]),
    (RecipientBlocked, &["LMS or MMS: recipient opted out by the 080 number",
        "Kakao: recipient blocks Alimtalk"]),
    (TemplateMismatch, &["Kakao: text differs from the template"]),
    (UnknownTemplate, &["Kakao: no such template"]),
    (NoKakaotalk, &["Kakao: recipient does not use KakaoTalk"]),
    (OutsideHours, &["Kakao: outside the allowed hours"]),
    (NoBalance, &["Kakao: wallet empty", "Kakao: charge failed", "prepaid balance used up"]),
    (RepeatLimit, &["Kakao: limit on repeated sending"]),
    (InvalidPayload, &["bad format, or more than 24 hours after the time to send"]),
    (Blocklisted, &["recipient is on the blacklist"]),
    (AccountLimit, &["postpaid limit reached"]),
    (UnknownReport, &["this report cannot be read: ask the vendor",
        "a code that is not in our table: ask the vendor"]),
];

#[rustfmt::skip]
const SOURCES: &Table = &[
    (SourceLocked, &[": locked by another process"]),
    (SourceDenied, &[": permission denied"]),
    (SourceMissing, &[": no such database"]),
    (SourceRemoved, &["the settings have no [[source]]"]),
    (SourceReconciling, &["it may have forgotten messages"]),
    (SourceStarting, &["it was just set up"]),
    (AgentMissing, &["has not been seen for over a minute"]),
    (Clock, &["its clock and this server's"]),
];
