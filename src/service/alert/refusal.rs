//! Why a chat service has refused an alert.
//!
//! A response could echo the webhook's URL, which is a secret. So only phrases from the table below
//! are quoted, and never the body itself.

const NEW_URL: &str = "Create a new webhook, and put its URL into the settings";

/// A phrase of a service's response, and its remedy.
const KNOWN: &[(&str, &str)] = &[
    // Slack
    (
        "action_prohibited",
        "Ask the workspace's administrator to allow posts by webhook",
    ),
    (
        "channel_is_archived",
        "Unarchive the channel, or create a webhook for another one",
    ),
    ("channel_not_found", NEW_URL),
    ("invalid_payload", "Use the URL of an incoming webhook"),
    ("invalid_token", NEW_URL),
    ("no_service", NEW_URL),
    ("user_not_found", NEW_URL),
    // Discord
    (
        "Cannot send an empty message",
        "Add /slack to the end of a Discord webhook's URL",
    ),
    ("Unknown Webhook", NEW_URL),
    ("Invalid Webhook Token", NEW_URL),
    // Telegram
    (
        "chat_id is empty",
        "Add ?chat_id= and the chat's id to the URL",
    ),
    (
        "chat not found",
        "Check chat_id in the URL, and add the bot to that chat",
    ),
    ("bot was blocked by the user", "Unblock the bot"),
    ("bot was kicked", "Add the bot to the chat again"),
    ("bot is not a member", "Add the bot to the chat"),
    (
        "bot can't initiate conversation",
        "Send the bot a message first",
    ),
    (
        "upgraded to a supergroup",
        "The group has a new id: put it into the URL",
    ),
    // ntfy
    (
        "request body must be valid JSON",
        "Add the topic to the end of an ntfy URL",
    ),
    ("topic invalid", "Add the topic to the end of an ntfy URL"),
];

pub(super) const BY_DOORAY: &str = "the webhook returned status 200, but refused the alert (isSuccessful is false). Check the URL. The webhook may have been deleted";

/// Whether the body of a response with status 200 is Dooray's refusal. No other such body counts as
/// one, because a wrong guess would report a working webhook as failing.
pub(super) fn is_by_dooray(body: &[u8]) -> bool {
    serde_json::from_slice::<serde_json::Value>(body)
        .is_ok_and(|json| json["header"]["isSuccessful"] == false)
}

/// The status, with the service's reason if it is a known one, and a remedy if there is any.
pub(super) fn explain(status: u16, body: &[u8]) -> String {
    let body = String::from_utf8_lossy(body);
    if let Some((phrase, remedy)) = KNOWN.iter().find(|(phrase, _)| body.contains(phrase)) {
        return format!("the webhook returned status {status} ({phrase}). {remedy}");
    }

    let remedy = match status {
        300..400 => "Redirects are not followed, so use the final URL",
        401 | 403 => "Check the token in the URL, and that it may post there",
        404 | 410 => "Check the URL. The webhook may have been deleted",
        400 | 405 | 415 | 422 => {
            "docs/administrators/alerts.md has the URL that each chat service needs"
        }
        _ => return format!("the webhook returned status {status}"),
    };
    format!("the webhook returned status {status}. {remedy}")
}
