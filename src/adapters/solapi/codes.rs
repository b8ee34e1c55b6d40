//! Solapi's status codes.

use crate::adapters::code_tables::CodeTable;
use crate::adapters::rest::CodeMeaning::{
    AccountFailed, Arrived, Failed, Open, OptedOut, Uncertain,
};
use crate::adapters::rest::Refusal::{Account, Message};
use crate::adapters::rest::{Refusals, Results};
use crate::model::reason::ReasonCode::*;
use crate::model::reports::OptOutScope;

pub(super) const REGISTERED: &str = "2000";
pub(super) const OPTED_OUT: &str = "1061";
/// Stand in for the code of a message that stays at 2000 because its group was not sent.
pub(super) const OVER_QUOTA: &str = "GROUP_OVER_QUOTA";
pub(super) const GROUP_FAILED: &str = "GROUP_FAILED";
pub(super) const GROUP_UNCLEAR: &str = "GROUP_UNCLEAR";

pub(crate) fn code_tables() -> Vec<CodeTable> {
    const SOURCE: &str = "solapi/documents, c203145 of 2022-09-19";
    vec![
        REFUSALS.table("Responses. Forbidden comes from public clients", SOURCE),
        RESULTS.table("Results. Those named GROUP come from the message's group, and 3061 from clients that cite a later table", SOURCE),
    ]
}

/// The documented refusals. `DuplicatedSignature` and 1026 (duplicate recipient) are left out on
/// purpose: another copy of the request may have been sent.
#[rustfmt::skip]
pub(super) const REFUSALS: Refusals = Refusals(&[
    ("InvalidAPIKey SignatureDoesNotMatch 1020", Account, AccessDenied, "wrong credentials; check api_key and api_secret"),
    ("Forbidden", Account, AccessDenied, "access is forbidden; check that the API key's allowed IP addresses include this server's"),
    ("RequestTimeTooSkewed", Account, AccessDenied, "this server's clock is more than 15 minutes off; correct it"),
    ("NotEnoughBalance 1030", Account, NoBalance, "the balance is used up; top it up at Solapi"),
    (OVER_QUOTA, Account, AccountLimit, "the daily quota is used up; ask Solapi to raise it"),
    ("1062", Account, InvalidSender, "the sender number is not registered; check from"),
    ("1064", Account, AccessDenied, "blocked after a report to KISA; contact Solapi"),
    ("1010", Message, MissingField, "a required field is missing"),
    ("1011 1013 1025 1032 1033 1034", Message, InvalidPayload, "a field is invalid"),
    ("1014 1031", Message, TooLong, "the subject or the text is too long"),
    ("1027 1028 1029", Message, InvalidCharacter, "the text has an unsupported character"),
    ("1041", Message, InvalidSender, "unknown Kakao channel; check kakao_channel"),
    ("1042", Message, UnknownTemplate, "unknown template"),
    ("1043 1044 1045 1046 1047 1048 1049 1050 1052", Message, TemplateMismatch, "the text or a button does not match the template"),
    ("1058", Message, InvalidRecipient, "no route to this number"),
    ("1060", Message, Blocklisted, "the number is on the vendor's block list"),
    (OPTED_OUT, Message, RecipientBlocked, "the recipient has opted out through the 080 number"),
]);

#[rustfmt::skip]
pub(super) const RESULTS: Results = Results(&[
    ("2000 3000", Open, Report, "on its way"),
    ("4000", Arrived, Delivered, "delivered"),
    ("2024 3012 3014 3024 3040 3048", Uncertain, DeliveryUncertain, "a timeout or server error left the delivery unconfirmed"),
    ("2230", AccountFailed, NoBalance, "the balance is used up; top it up at Solapi"),
    (OVER_QUOTA, AccountFailed, AccountLimit, "the daily quota is used up; ask Solapi to raise it"),
    (GROUP_FAILED, Failed, Undelivered, "its group failed, or was cancelled at Solapi"),
    (GROUP_UNCLEAR, Uncertain, DeliveryUncertain, "its group ended with an error"),
    ("2062 3013", AccountFailed, InvalidSender, "the sender number is not registered or not valid; check from"),
    ("2063 2064", AccountFailed, AccessDenied, "the account is blocked; contact Solapi"),
    ("2061 3061", OptedOut(OptOutScope::ADVERTISING), RecipientBlocked, "the recipient has opted out through the 080 number"),
    ("2011 3011", Failed, InvalidPayload, "invalid format"),
    ("2060", Failed, Blocklisted, "the number is on the vendor's block list"),
    ("2254 3054 3055", Failed, Spam, "filtered as spam"),
    ("3010 3032 3058", Failed, InvalidRecipient, "the number is not in service"),
    ("3041 3042 3043 3044 3045 3046 3050 3051", Failed, Undelivered, "the phone could not receive it"),
    ("3031 3052 3053 3056 3057 3060", Failed, Undelivered, "the network did not deliver it"),
    ("3047", Failed, RecipientBlocked, "the recipient refused it"),
    ("3059", Failed, InvalidSender, "the network treated the sender number as spoofed"),
    ("3101 3106", Failed, InvalidSender, "the Kakao channel is not valid"),
    ("3102 3104 3107", Failed, NoKakaotalk, "the recipient cannot be reached on KakaoTalk"),
    ("3103", Failed, TemplateMismatch, "the text does not match the template"),
    ("3105", Failed, UnknownTemplate, "unknown template"),
    ("3108", Failed, OutsideHours, "outside Kakao's sending hours"),
]);
