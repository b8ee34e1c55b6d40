//! Any text is either valid settings or a list of problems on lines that exist. Reads no secrets
//! and opens no connections.
#![no_main]

use onceward::internal::config::{Settings, SettingsError};

libfuzzer_sys::fuzz_target!(|text: &str| {
    match text.parse::<Settings>() {
        Ok(settings) => assert!(
            !settings.destinations.is_empty()
                && settings.destinations.iter().all(|one| one.soon() > 0)
        ),
        Err(SettingsError::Wrong(_, problems)) => {
            assert!(
                problems
                    .iter()
                    .all(|problem| (1..=text.split('\n').count()).contains(&problem.line))
            );
        }
        Err(error) => panic!("{error}"),
    }
});
