//! Times as people write them.

use jiff::tz::TimeZone;

use crate::clock;
use crate::operator::{Kind, Refusal};
use crate::text::time;
pub use crate::text::time::Towards;

/// A time as people write it, in UTC milliseconds.
pub fn moment(text: &str, towards: Towards, zone: &TimeZone) -> Result<i64, Refusal> {
    let moment = time::parse(text, towards, &clock::local(clock::wall_ms(), zone));
    Ok(moment.map_err(|error| Refusal::new(Kind::Usage, format!("{text:?} {error}")))?.as_millisecond())
}

/// A time that is still to come.
pub fn future(text: &str, zone: &TimeZone) -> Result<i64, Refusal> {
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
