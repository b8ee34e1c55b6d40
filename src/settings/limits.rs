//! `[limits]`: protects customers from an application that inserts far more messages than intended.

use std::fmt;
use std::time::Duration;

use super::reader::Section;
use super::values::{duration, parse_duration, text, unless_empty};

/// `[limits]`
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LimitSettings {
    pub(crate) same_text: Option<Duration>,
    pub(crate) per_recipient: Option<Quota>,
    pub(crate) total: Option<Quota>,
}

impl LimitSettings {
    pub(crate) fn read(section: Section<'_>) -> Self {
        let quota = || {
            unless_empty(text(
                "a count per minute, hour or day, like \"20/d\", or \"\" for no limit",
                Quota::parse,
            ))
        };
        Self {
            same_text: section.get("same_text", "''", unless_empty(duration("1s", "1d"))),
            per_recipient: section.get("per_recipient", "''", quota()),
            total: section.get("total", "''", quota()),
        }
    }

    /// How long a message counts against any limit. `None` if no limit is set.
    pub(crate) fn longest_window(&self) -> Option<Duration> {
        [self.per_recipient, self.total]
            .into_iter()
            .flatten()
            .map(|quota| quota.window)
            .chain(self.same_text)
            .max()
    }
}

/// A maximum number of messages per unit of time, such as `20/d`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Quota {
    pub(crate) messages: u32,
    pub(crate) window: Duration,
    unit: &'static str,
}

impl Quota {
    fn parse(text: &str) -> Option<Self> {
        Self::with_units(text, ["m", "h", "d"])
    }

    pub(super) fn with_units(text: &str, units: [&'static str; 3]) -> Option<Self> {
        let (messages, unit) = text.split_once('/')?;
        let messages = messages.parse().ok().filter(|messages| *messages > 0)?;
        let unit = units.into_iter().find(|known| *known == unit)?;
        Some(Self {
            messages,
            window: parse_duration(&format!("1{unit}"))?,
            unit,
        })
    }
}

impl fmt::Display for Quota {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.messages, self.unit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quota_is_a_positive_count_per_minute_hour_or_day() {
        for (text, seconds) in [("1/m", 60), ("20/h", 3_600), ("500000/d", 86_400)] {
            let quota = Quota::parse(text).expect("a quota");
            assert_eq!(
                (quota.to_string().as_str(), quota.window.as_secs()),
                (text, seconds)
            );
        }
        for text in [
            "20",
            "0/d",
            "-1/d",
            "1.5/d",
            "5,000/d",
            "20/2d",
            "20/M",
            "20/",
            "99999999999/d",
        ] {
            assert_eq!(Quota::parse(text), None, "{text}");
        }
    }
}
