//! The command that undoes a `hold`.

use jiff::tz::TimeZone;

use crate::base::clock;
use crate::base::text::shell::quoted;
use crate::config::Settings;
use crate::model::reason::markers;
use crate::operations::Filter;
use crate::operations::messages::queries::summary::batch_of;

const MINUTE_MS: i64 = 60_000;

/// The `release` that lifts this hold from the same messages, whenever it is run.
pub(super) fn command(
    names: &[String],
    selection: &Filter,
    note: Option<&str>,
    settings: &Settings,
) -> String {
    let mut command = "onceward".to_owned();
    if std::env::args_os().any(|word| word.as_encoded_bytes().starts_with(b"--config")) {
        command += &format!(" --config {}", quoted(&settings.file.to_string_lossy()));
    }

    let note = quoted(note.unwrap_or(markers::NO_NOTE));
    command += &format!(" release --operator-hold={note}");

    for (flag, value) in filters(selection, &settings.agent.timezone) {
        let Some(value) = value else { continue };
        let separator = if value.starts_with('-') { '=' } else { ' ' };
        command += &format!(" --{flag}{separator}{}", quoted(&value));
    }
    if selection.no_lists {
        command += " --no-lists";
    }

    if names
        .iter()
        .any(|name| name.starts_with('-') && name != "-")
    {
        command += " --";
    }
    for name in names {
        command += &format!(" {}", quoted(name));
    }
    command
}

/// The filters with a value. Times are absolute, and states are left out because the hold has
/// changed them.
fn filters(selection: &Filter, zone: &TimeZone) -> [(&'static str, Option<String>); 9] {
    let minute = |ms: i64| clock::local(ms, zone).strftime("%F %H:%M").to_string();
    let day = |ms: i64| clock::local(ms, zone).strftime("%F").to_string();

    let key = selection.key.as_deref();
    let batch = key
        .and_then(batch_of)
        .filter(|name| key == Some(&format!("batch:{name}:*")));
    let keys = match batch {
        Some(name) => ("batch", Some(name.to_owned())),
        None => ("key", selection.key.clone()),
    };

    [
        keys,
        ("kind", selection.kind.clone()),
        ("to", selection.to.clone()),
        ("dest", selection.destination.clone()),
        ("source", selection.source.clone()),
        ("since", selection.since_ms.map(minute)),
        (
            "older-than",
            selection
                .meant_before_ms
                .map(|ms| minute(ms + MINUTE_MS - 1)),
        ),
        ("from", selection.from_ms.map(day)),
        ("until", selection.until_ms.map(|ms| day(ms - 1))),
    ]
}
