//! Time zones and sending hours that are valid, but probably wrong for the region.

use jiff::civil::{Time, time};
use jiff::tz::Offset;

use crate::base::clock;
use crate::base::text::pattern::is_match;
use crate::config::{DestinationSettings, Settings};
use crate::model::recipient::Region;

const KOREAN_OFFSET: Offset = Offset::constant(9);
const MORNING: Time = time(8, 0, 0, 0);
const NIGHT: Time = time(21, 0, 0, 0);

pub(super) fn advertising_at_night(settings: &Settings) -> Option<String> {
    let is_in_korea = settings.agent.region == Region::KOREA
        && settings.destinations.iter().any(is_korean_vendor);
    if !is_in_korea || !settings.advertising.is_written {
        return None;
    }

    // With summer time, the window may reach the night in only a part of the year.
    let zone = &settings.agent.timezone;
    let now = clock::local(clock::wall_ms(), zone);
    let changes = zone.following(now.timestamp()).take(2);
    let mut offsets = changes.map(|change| change.offset()).chain([now.offset()]);

    offsets.find_map(|offset| {
        let shift = offset.duration_until(KOREAN_OFFSET);
        let opens = settings.advertising.opens.wrapping_add(shift);
        let closes = settings.advertising.closes.wrapping_add(shift);
        if MORNING <= opens && opens < closes && closes <= NIGHT {
            return None;
        }

        Some(format!(
            "advertising can be sent from {} to {} in Korea, where it needs separate consent between 21:00 and 08:00. \
             Check [agent] timezone, which is {}, and [class.ADVERTISING] window, which names the allowed hours",
            opens.strftime("%H:%M"),
            closes.strftime("%H:%M"),
            settings.agent.zone_name()
        ))
    })
}

/// The hosts are those of the shipped settings for `type = "http"`.
fn is_korean_vendor(destination: &DestinationSettings) -> bool {
    let sends_texts = destination.capabilities().neutral.is_some();
    let has_korean_host = is_match!(
        r"(?i)\.(kr|ntruss\.com|aligo\.in|gabia\.com)(:\d+)?$",
        destination.origin()
    );
    matches!(destination.type_name, "bizppurio" | "solapi" | "nhn")
        || sends_texts && has_korean_host
}

pub(super) fn no_summer_time(settings: &Settings) -> Option<String> {
    let name = settings.agent.zone_name();
    let place = match (name, settings.agent.region.as_str()) {
        ("EST", "US") => "America/New_York",
        ("EST", "CA") => "America/Toronto",
        ("MST", "US") => "America/Denver or America/Phoenix",
        ("MST", "CA") => "America/Edmonton or America/Whitehorse",
        ("GMT", "GB") => "Europe/London",
        ("GMT", "IE") => "Europe/Dublin",
        _ => return None,
    };

    Some(format!(
        "[agent] timezone is {name}, which has no summer time, so messages can be an hour late in summer. \
         Name your place instead, such as {place}, and run `onceward reload`"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// This only parses settings. The whole command would call the vendor.
    #[test]
    fn an_http_destination_is_a_korean_vendor_if_it_sends_texts_through_a_korean_host() {
        let texts = "payload = 'neutral'\nbody = '[{{ recipient }}, {{ text }}]'";
        for (host, keys, expected) in [
            ("sens.apigw.ntruss.com", texts, true),
            ("apis.aligo.in", texts, true),
            ("sms.example.kr:8443", texts, true),
            ("stock.example.kr", "", false),
            ("sms.kr.example", texts, false),
        ] {
            let text = format!(
                "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://{host}/send'\n{keys}"
            );
            let settings: Settings = text.parse().unwrap();
            assert_eq!(
                is_korean_vendor(&settings.destinations[0]),
                expected,
                "{host}"
            );
        }
    }
}
