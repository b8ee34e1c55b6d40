//! Parses times such as `2h` or `tomorrow 09:00`.

use jiff::tz::TimeZone;

use crate::base::clock;
use crate::base::text::time;
pub use crate::base::text::time::Towards;
use crate::config::Settings;
use crate::model::message::Class;
use crate::operations::{Kind, Refusal};
use crate::policy::Policy;

/// Parses a time into UTC milliseconds.
pub fn moment(text: &str, towards: Towards, zone: &TimeZone) -> Result<i64, Refusal> {
    let now = clock::local(clock::wall_ms(), zone);
    match time::parse(text, towards, &now) {
        Ok(moment) => Ok(moment.as_millisecond()),
        Err(error) => Err(Refusal::new(Kind::Usage, format!("{text:?} {error}"))),
    }
}

/// Parses a time, and refuses one in the past.
pub(crate) fn future(text: &str, zone: &TimeZone) -> Result<i64, Refusal> {
    let begun_ms = clock::wall_ms();
    let ms = moment(text, Towards::Future, zone)?;
    if ms < begun_ms {
        return Err(Refusal::new(
            Kind::Usage,
            format!("{text:?} is in the past. Check the date and the year"),
        ));
    }
    Ok(ms)
}

/// Formats a send time with its zone, which may differ from the reader's.
pub(crate) fn send_time(settings: &Settings, class: Class, ms: i64) -> String {
    let waits =
        class == Class::Advertising && !Policy::new(settings).advertises(clock::Now::sure(ms));
    let caveat = if waits {
        ", or when the advertising hours next begin"
    } else {
        ""
    };

    let local = clock::local(ms, &settings.agent.timezone);
    format!("{}{caveat}", local.strftime("%Y-%m-%d %H:%M (%Q)"))
}
