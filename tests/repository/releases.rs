//! The version number is true, and each release has left what later ones are tested against.

use std::fs;

use regex_lite::Regex;

use crate::support::{manual, programs};

const VERSION: &str = env!("CARGO_PKG_VERSION");

fn read(path: &str) -> String {
    fs::read_to_string(manual::path(path)).expect(path)
}

/// The changelog's headings, newest first, such as `0.4.0 (unreleased)` and `0.3.0`.
fn headings() -> Vec<String> {
    read("CHANGELOG.md")
        .lines()
        .filter_map(|line| line.strip_prefix("## "))
        .map(str::to_owned)
        .collect()
}

#[test]
fn the_program_and_every_crate_have_the_changelogs_version() {
    let newest = headings().remove(0);
    assert_eq!(
        newest.trim_end_matches(" (unreleased)"),
        VERSION,
        "the first heading of CHANGELOG.md"
    );
    let printed = programs::command(programs::onceward())
        .arg("--version")
        .output()
        .expect("it runs")
        .stdout;
    assert!(printed.starts_with(format!("onceward {VERSION} ").as_bytes()));
    for folder in fs::read_dir(manual::path("crates")).expect("readable") {
        let path = folder.expect("readable").path().join("Cargo.toml");
        let manifest: toml::Table = fs::read_to_string(&path)
            .expect("text")
            .parse()
            .expect("TOML");
        for key in ["version", "edition", "license"] {
            let is_inherited = manifest["package"][key].get("workspace").is_some();
            assert!(is_inherited, "{key} in {}", path.display());
        }
    }
}

#[test]
fn every_release_after_the_first_begins_with_its_upgrade_notes() {
    let changelog = read("CHANGELOG.md");
    for release in headings().iter().filter(|release| *release != "0.1.0") {
        let start = format!("\n## {release}\n\n### Upgrading\n");
        assert!(changelog.contains(&start), "CHANGELOG.md lacks {start:?}");
    }
}

#[test]
fn every_earlier_release_has_its_commit_and_fixtures() {
    let earlier = headings().split_off(1);
    assert!(earlier.len() >= 3, "{earlier:?}");
    for release in earlier {
        assert!(
            !release.contains("unreleased"),
            "close {release} in CHANGELOG.md"
        );

        // `tests/support/build-release` reads the commit from this row.
        let row = Regex::new(&format!(r"(?m)^\| {release} \|.* `[0-9a-f]{{40}}` \|$")).unwrap();
        assert!(
            row.is_match(&read("docs/administrators/upgrades.md")),
            "the table of format versions lacks the commit of {release}"
        );

        let fixture = manual::path(&format!(
            "tests/upgrade/fixtures/{release}/state/inbox/inbox.db"
        ));
        assert!(fixture.exists(), "{} is missing", fixture.display());
    }
}

/// Cargo resets `strip` in a package's override, so the profile's own value does not reach the program.
#[test]
fn the_profiles_for_users_strip_the_program() {
    let manifest: toml::Table = read("Cargo.toml").parse().expect("TOML");
    for name in ["release", "dist"] {
        let strip = manifest["profile"][name]["package"]["onceward"].get("strip");
        assert_eq!(strip.and_then(toml::Value::as_bool), Some(true), "{name}");
    }
}
