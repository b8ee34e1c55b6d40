//! A destination's `reports`: whether delivery reports are polled, posted to a webhook, or off.

use std::time::Duration;

use crate::settings::reader::Section;
use crate::settings::secret::{Secret, Secrets};
use crate::settings::values::duration;

/// How delivery reports are received.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Reports {
    /// Disabled.
    Off,
    /// The agent polls at this interval.
    Poll(Duration),
    /// The vendor calls a URL that contains this secret.
    Webhook(Secret),
}

impl Reports {
    /// Validates a `webhook_secret`.
    pub(crate) fn fits_in_url(secret: &str) -> Result<(), String> {
        let usable = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
        if (16..=200).contains(&secret.len()) && secret.bytes().all(usable) {
            Ok(())
        } else {
            Err(
                "is not valid in the webhook URL, expected 16 to 200 letters, digits, - and _"
                    .into(),
            )
        }
    }

    pub(crate) fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        if section.is_off("reports") {
            return Self::Off;
        }

        let reports = section.table("reports");
        let poll = reports.optional("poll", "'30s'", duration("1s", "1h"));
        let secret = reports.optional("webhook_secret", "", secrets.get(Self::fits_in_url));
        if poll.is_some() && secret.is_some() {
            section.problem(
                "reports",
                "has both poll and webhook_secret, expected one of them",
            );
        }

        match secret {
            Some(secret) => Self::Webhook(secret),
            None => Self::Poll(poll.unwrap_or(Duration::from_secs(30))),
        }
    }
}
