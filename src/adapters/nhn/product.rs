//! The URLs and time formats of NHN Cloud's two products.

use jiff::{SignedDuration, Timestamp};

const SMS_HOST: &str = "https://sms.api.nhncloudservice.com";
const ALIMTALK_HOST: &str = "https://kakaotalk-bizmessage.api.nhncloudservice.com";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Product {
    Sms,
    Alimtalk,
}

impl Product {
    /// The URL of an endpoint. A `base` other than NHN's own serves both products, so that a test
    /// setup can never send a real Alimtalk.
    pub(super) fn url(self, base: &str, app_key: &str, endpoint: &str) -> String {
        match self {
            Self::Sms => format!("{base}/sms/v3.0/appKeys/{app_key}/{endpoint}"),
            Self::Alimtalk => {
                let base = if base == SMS_HOST {
                    ALIMTALK_HOST
                } else {
                    base
                };
                format!("{base}/alimtalk/v2.3/appkeys/{app_key}/{endpoint}")
            }
        }
    }

    /// The endpoints that list the product's messages.
    pub(super) fn lists(self) -> &'static [&'static str] {
        match self {
            Self::Sms => &["sender/sms", "sender/mms"],
            Self::Alimtalk => &["messages"],
        }
    }

    /// A period in Korean time, widened to the product's precision.
    pub(super) fn period(self, start: Timestamp, end: Timestamp) -> [String; 2] {
        let (format, precision) = match self {
            Self::Sms => ("%Y-%m-%d %H:%M:%S", SignedDuration::from_secs(1)),
            Self::Alimtalk => ("%Y-%m-%d %H:%M", SignedDuration::from_mins(1)),
        };
        let end = end.checked_add(precision).unwrap_or(end);
        [start, end].map(|time| {
            jiff::tz::offset(9)
                .to_datetime(time)
                .strftime(format)
                .to_string()
        })
    }
}
