//! No text makes the time and duration parsers panic.
#![no_main]

use jiff::tz::TimeZone;
use onceward::internal::operations::{Towards, moment};

libfuzzer_sys::fuzz_target!(|text: &str| {
    let with_daylight_saving = TimeZone::get("America/New_York").expect("a bundled zone");
    for towards in [Towards::Past, Towards::Future] {
        let _ = moment(text, towards, &with_daylight_saving);
    }
    let _ = onceward::internal::config::parse_duration(text);
});
