//! Time zones by their IANA names, and where their days end.

use std::path::Path;

use jiff::civil::Time;
use jiff::tz::{TimeZone, TimeZoneDatabase};

use super::{DAY_MS, local};

const ZONEINFO: &str = "/usr/share/zoneinfo";

/// The midnight after a time.
pub(crate) fn end_of_day(time_ms: i64, zone: &TimeZone) -> i64 {
    let next = local(time_ms, zone)
        .date()
        .tomorrow()
        .and_then(|day| day.to_datetime(Time::MIN).to_zoned_datetime(zone.clone()));

    match next {
        Ok(next) => next.timestamp().as_millisecond(),
        Err(_) => time_ms.saturating_add(DAY_MS),
    }
}

/// The system's zone of this name, or else the bundled one. Debian 13 lacks old names such as
/// `US/Eastern`.
pub(crate) fn zone_named(name: &str) -> Option<TimeZone> {
    system_zone(name).or_else(|| bundled_zone(name))
}

pub(crate) fn bundled_zone(name: &str) -> Option<TimeZone> {
    TimeZoneDatabase::bundled().get(name).ok()
}

/// Like [`TimeZone::get`], whose first call lists every zone of the system. That would be most of
/// the work of a short command, so a name such as `Asia/Seoul` is read from its own file.
/// Only a system without any zones gets the bundled ones.
pub(crate) fn system_zone(name: &str) -> Option<TimeZone> {
    read_own_file(name).or_else(|| TimeZone::get(name).ok())
}

fn read_own_file(name: &str) -> Option<TimeZone> {
    // Capitals exclude `..`, absolute paths, and the copies in `posix/` and `right/`.
    let is_capitalised = |part: &str| part.starts_with(|first: char| first.is_ascii_uppercase());
    let is_place = name.contains('/') && name.split('/').all(is_capitalised);
    if !is_place || std::env::var_os("TZDIR").is_some() {
        return None;
    }

    let data = std::fs::read(Path::new(ZONEINFO).join(name)).ok()?;
    TimeZone::tzif(name, &data).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_gives_the_zone_that_the_library_finds() {
        let mut names: Vec<String> = jiff::tz::db()
            .available()
            .map(|name| name.to_string())
            .collect();
        assert!(names.iter().any(|name| name == "Asia/Seoul"));

        let unusual = [
            "",
            "asia/seoul",
            "Asia/SEOUL",
            "Asia",
            "Asia/",
            "Asia//Seoul",
            "Asia/Nowhere",
            "Asia/../Asia/Seoul",
            "America/Argentina",
            "Etc/Unknown",
            "right/Asia/Seoul",
            "/usr/share/zoneinfo/Asia/Seoul",
        ];
        names.extend(unusual.map(String::from));

        for name in names {
            assert_eq!(system_zone(&name), TimeZone::get(&name).ok(), "{name}");
        }
    }
}
