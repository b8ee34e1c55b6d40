//! NHN Cloud's codes. The same number means different things in the two products.

use super::Product;
use crate::adapters::code_tables::CodeTable;
use crate::adapters::rest::CodeMeaning::{AccountFailed, Arrived, Failed, Open, Uncertain};
use crate::adapters::rest::Refusal::{Account, Message, Setup};
use crate::adapters::rest::{Refusals, Results};
use crate::model::reason::ReasonCode::*;

pub(super) const SUCCESS: &str = "0";
pub(super) const ALL_RECIPIENTS_FAILED: &str = "-1031";
pub(super) const NO_OPT_OUT_SERVICE: &str = "-6000";
pub(super) const OPTED_OUT: &str = "-6001";
pub(super) const SERVER_ERROR: &str = "-9999";
/// Stands in for the result code of a message that has none yet.
pub(super) const OPEN: &str = "accepted";
/// Stands in for Kakao's result when NHN refused the Alimtalk itself, and went on to its fallback.
pub(super) const REFUSED: &str = "refused";

/// Whether NHN is known to send the fallback after this refusal (release notes of Alimtalk).
pub(crate) fn falls_back_after(code: &str) -> bool {
    ["-3010", "-3011", "-3042", "-3043", "-3046"].contains(&code)
}

pub(crate) fn code_tables() -> Vec<CodeTable> {
    const SMS: &str = "TOAST-DOCS/SMS, `ko/error-code.md`, 4af1fe8 of 2026-06-23";
    const ALIMTALK: &str = "TOAST-DOCS/Alimtalk, `ko/error-code.md`, 8dc8f5c of 2026-06-23; -1017 from its earlier revisions";
    vec![
        SMS_REFUSALS.table("Responses to a text message", SMS),
        SMS_RESULTS.table("Results of a text message", SMS),
        ALIMTALK_REFUSALS.table("Responses to an Alimtalk. With a fallback and a header that reports success, any code counts as accepted", ALIMTALK),
        ALIMTALK_RESULTS.table("Results of an Alimtalk", ALIMTALK),
    ]
}

pub(super) fn refusals(product: Product) -> Refusals {
    match product {
        Product::Sms => SMS_REFUSALS,
        Product::Alimtalk => ALIMTALK_REFUSALS,
    }
}

#[rustfmt::skip]
const SMS_REFUSALS: Refusals = Refusals(&[
    ("-1000 -1001 -1003", Account, AccessDenied, "wrong credentials; check app_key and secret_key"),
    ("-1002 -1008", Account, AccessDenied, "the SMS service is disabled or blocked; see NHN's console"),
    ("-1004", Account, AccessDenied, "this server's IP address is not allowed; add it in NHN's console"),
    ("-2312 -2313", Account, InvalidSender, "the sender number is not registered, or is blocked; check from"),
    ("-2052", Account, AccountLimit, "the monthly quota is used up; ask NHN to raise it"),
    ("-6000 -6004", Setup, Misconfigured, "advertising needs an 080 number that is registered with NHN"),
    ("-2045 -2046 -2047 -2051 -2053", Setup, VendorRefused, "sending to this country is disabled or over its limit; see NHN's console"),
    ("4 -2014 -2018", Message, InvalidPayload, "a field is missing or invalid"),
    ("-2015 -2024 -2048", Message, TooLong, "the subject or the text is too long"),
    ("-2019 -2044", Message, InvalidRecipient, "the number is invalid, or its country is not served"),
    ("-2023", Message, InvalidCharacter, "the text has an unsupported character"),
    ("-6003", Message, InvalidPayload, "the advertisement lacks the opt-out notice"),
    (OPTED_OUT, Message, RecipientBlocked, "the recipient has opted out through the 080 number"),
]);

#[rustfmt::skip]
const ALIMTALK_REFUSALS: Refusals = Refusals(&[
    ("-1000 -1001 -4004", Account, AccessDenied, "wrong credentials; check alimtalk.app_key and alimtalk.secret_key"),
    ("-1030 -4005", Account, AccessDenied, "the Alimtalk service is disabled or unverified; see NHN's console"),
    ("-1017", Account, AccountLimit, "the daily quota is used up; ask NHN to raise it"),
    ("-2502", Setup, Misconfigured, "the Kakao channel has no fallback; set it up in NHN's console"),
    ("-1002 -1003 -1019", Setup, Misconfigured, "the fallback's SMS app key, sender or 080 number is invalid; see NHN's console"),
    ("-1006 -1014 -1024 -1027 -2017", Setup, InvalidSender, "the Kakao channel is unknown, inactive or blocked; check kakao_channel"),
    ("4 -2001 -2002 -2003 -2004 -2005 -2033 -2034 -2036 -3002 -3038 -3039 -3041 -4000", Message, InvalidPayload, "a field is missing or invalid"),
    ("-2018 -2504 -2505 -3000 -3006 -3007 -3008 -3026 -3044 -3045 -3051 -3052 -3053 -3101 -3102 -3103", Message, InvalidPayload, "a button or quick reply is invalid"),
    ("-4200", Message, InvalidPayload, "the fallback text is invalid"),
    ("-8008", Message, VendorRejected, "the text has a forbidden word"),
    ("-1028 -2000 -2019 -2032 -2035 -2037 -3040 -3048", Message, TooLong, "the text or another part is too long"),
    ("-3003 -3005", Message, UnknownTemplate, "the template is unknown or not approved"),
    ("-3004 -3009 -3010 -3011 -3033 -3042 -3043 -3046 -3049", Message, TemplateMismatch, "the text or another part does not match the template"),
    ("-4019 -5000", Message, InvalidRecipient, "the number is invalid"),
]);

#[rustfmt::skip]
pub(super) const SMS_RESULTS: Results = Results(&[
    (OPEN, Open, Report, "on its way"),
    ("1000", Arrived, Delivered, "delivered"),
    ("1019 2000 3011 3014 E900 E999", Uncertain, DeliveryUncertain, "a timeout or server error left the delivery unconfirmed"),
    ("E915", Uncertain, DeliveryUncertain, "dropped as a duplicate, so the recipient may have the same text"),
    ("3019", AccountFailed, InvalidSender, "the authorities have blocked the sender number"),
    ("1003 3017 3018 4001 4002", Failed, InvalidSender, "the network refused the sender number"),
    ("1002 3001 3003 3015 4003 4005", Failed, InvalidRecipient, "the number is not in service"),
    ("2003 2004 2005 2007 3004 3005 3007 3008 3010 4004 4006", Failed, Undelivered, "the phone could not receive it"),
    ("1001 2001 2002 2006 3000 3002 3013 4007 4009", Failed, Undelivered, "the network did not deliver it"),
    ("3006", Failed, RecipientBlocked, "the recipient refused it"),
    ("3009", Failed, InvalidPayload, "invalid format"),
    ("3012 4008 4010", Failed, Spam, "filtered as spam"),
    ("E919", Failed, OutsideHours, "outside the advertising hours in NHN's console"),
]);

#[rustfmt::skip]
pub(super) const ALIMTALK_RESULTS: Results = Results(&[
    (OPEN, Open, Report, "on its way"),
    (REFUSED, Failed, VendorRejected, "NHN refused the Alimtalk and switched to its fallback"),
    ("1000 MRC01", Arrived, Delivered, "delivered"),
    ("2001 3000 3005 3010 3012 4000 4001 9998 9999", Uncertain, DeliveryUncertain, "Kakao did not confirm the delivery"),
    ("1002 1003 1006 1007 1011 1014 1016 1021 1022 1023 1024 1025 1027", Failed, InvalidSender, "the Kakao channel is invalid or blocked"),
    ("1020 3008", Failed, InvalidRecipient, "the number is invalid"),
    ("1001 1004 1030 3011 3013 3023", Failed, InvalidPayload, "invalid format"),
    ("3006", Failed, Undelivered, "Kakao did not deliver it"),
    ("2005 3024", Failed, Undelivered, "the template's image could not be sent"),
    ("3014 3025 3026 3029 3032 3034 3035 3037 3039", Failed, TooLong, "the text or another part is too long"),
    ("3040", Failed, InvalidCharacter, "the summary may hold only an amount and its currency"),
    ("3015", Failed, UnknownTemplate, "unknown template"),
    ("1033 3016 3027 3028 3030 3031 3033 3036 3038 3042", Failed, TemplateMismatch, "the message does not match the template"),
    ("3018 3019 3021", Failed, NoKakaotalk, "the recipient cannot be reached on KakaoTalk"),
    ("3020", Failed, RecipientBlocked, "the recipient blocks Alimtalk from this channel"),
    ("3022", Failed, OutsideHours, "outside Kakao's sending hours"),
]);
