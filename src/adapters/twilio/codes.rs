//! Twilio's error codes and message statuses.

use crate::adapters::code_tables::CodeTable;
use crate::adapters::rest::CodeMeaning::{
    AccountFailed, Arrived, Failed, Open, OptedOut, Uncertain,
};
use crate::adapters::rest::Refusal::{Account, Message, Rate, Setup};
use crate::adapters::rest::{Refusals, Results};
use crate::model::reason::ReasonCode::*;
use crate::model::reports::OptOutScope;

pub(super) const NOT_FOUND: u32 = 20404;
pub(super) const OPTED_OUT: &str = "21610";
/// The code of the limit for 24 hours. It comes with status 429, but no lower rate helps.
const DAILY_LIMIT: &str = "63038";
/// The code that refuses test credentials, which can send to test numbers, and read nothing.
pub(super) const TEST_CREDENTIALS: u32 = 20008;

pub(crate) fn code_tables() -> Vec<CodeTable> {
    const SOURCE: &str = "twilio.com/docs/api/errors, as read in 2026, and a copy of February 2025";
    vec![
        REFUSALS.table("Responses", SOURCE),
        STATUSES.table("Statuses of a message", SOURCE),
        ERRORS.table(
            "Errors of a message that was not delivered. With an unlisted one, its status decides",
            SOURCE,
        ),
    ]
}

#[rustfmt::skip]
pub(super) const REFUSALS: Refusals = Refusals(&[
    ("20003 20403", Account, AccessDenied, "access denied; check account_sid, auth_token and the account's status"),
    ("10001 20005", Account, NoBalance, "the account is not active; check its balance at Twilio"),
    ("21660", Account, InvalidSender, "the sender does not belong to this account; check from"),
    ("21701 21705", Account, InvalidSender, "the account has no such Messaging Service; check from"),
    ("572006", Account, AccountLimit, "a trial account can send only Twilio's own templates; upgrade the account"),
    ("21609", Account, AccessDenied, "reports.callback_url is invalid or not public"),
    (DAILY_LIMIT, Account, AccountLimit, "the 24-hour limit has been reached; ask Twilio to raise it"),
    ("20429", Rate, VendorBusy, "too many requests"),
    ("21611", Rate, VendorBusy, "the sender's queue is full; lower rate, or use a Messaging Service"),
    ("21212 21267 21606 21657 21659 21661", Setup, InvalidSender, "the sender cannot text this number; check from"),
    ("21703 21704", Setup, InvalidSender, "the Messaging Service has no suitable sender"),
    ("21408", Setup, VendorRefused, "sending to this country is disabled; see the geo permissions in Twilio's console"),
    ("21211 21265 21266 21268 21614 21635", Message, InvalidRecipient, "the number is invalid or cannot receive texts"),
    ("21612", Message, VendorRejected, "this sender cannot reach this number; check both from and the number"),
    ("572002 572005", Message, VendorRejected, "a trial account needs its own sender and a verified recipient"),
    ("21608", Message, VendorRejected, "a trial account can text only verified numbers, and so can one without an approved compliance profile"),
    ("21617", Message, TooLong, "the text is too long"),
    (OPTED_OUT, Message, RecipientBlocked, "the recipient has replied STOP"),
]);

#[rustfmt::skip]
pub(super) const STATUSES: Results = Results(&[
    ("accepted scheduled queued sending sent", Open, Report, "on its way"),
    ("delivered read", Arrived, Delivered, "delivered"),
    ("undelivered failed canceled", Failed, Undelivered, "not delivered"),
]);

#[rustfmt::skip]
pub(super) const ERRORS: Results = Results(&[
    ("30002", AccountFailed, NoBalance, "the account is suspended; check its balance at Twilio"),
    ("90010", AccountFailed, NoBalance, "the account is not active; check its balance at Twilio"),
    ("30454", AccountFailed, AccountLimit, "the trial's limit has been reached; upgrade the account"),
    (DAILY_LIMIT, AccountFailed, AccountLimit, "the 24-hour limit has been reached; ask Twilio to raise it"),
    (OPTED_OUT, OptedOut(OptOutScope::TEXTS), RecipientBlocked, "the recipient has replied STOP"),
    ("30630", OptedOut(OptOutScope::TEXTS), RecipientBlocked, "the recipient has opted out"),
    ("30003", Failed, Undelivered, "the phone could not be reached"),
    ("30004", Failed, RecipientBlocked, "the recipient or the network blocked it"),
    ("30005 30006", Failed, InvalidRecipient, "the number is not in service or cannot receive texts"),
    ("30007", Failed, Spam, "filtered as spam"),
    ("30008", Uncertain, DeliveryUncertain, "the network returned an unknown error"),
    ("30410", Uncertain, DeliveryUncertain, "the provider timed out"),
    ("30036", Failed, Undelivered, "it expired in Twilio's queue"),
    // Only a dictionary of February 2025 has this code, so it closes no destination.
    ("30037", Failed, Undelivered, "the account's outbound messages are disabled"),
    ("21703 21704", Failed, InvalidSender, "the Messaging Service has no suitable sender"),
    ("30032", Failed, InvalidSender, "the toll-free sender is not verified; verify it at Twilio"),
    ("30034", Failed, InvalidSender, "the sender is not registered for US A2P 10DLC; register it at Twilio"),
]);
