//! Every reference to a page leads to it: links in Markdown files, and paths in messages, comments
//! and units.

use std::fs;
use std::path::{Path, PathBuf};

use crate::support::manual;

/// The Markdown files outside `docs/`.
const OTHER_PAGES: [&str; 16] = [
    "ARCHITECTURE.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "README.md",
    "README.ko.md",
    "SECURITY.md",
    "bench/README.md",
    "crates/client/README.md",
    "examples/README.md",
    "examples/destinations/README.md",
    "examples/gateway/README.md",
    "examples/jpa/README.md",
    "examples/queries/README.md",
    "examples/shop/README.md",
    "monitoring/README.md",
    "tests/failures/README.md",
];

/// A relative link. The heading is empty if the link has no `#`.
struct Link {
    file: PathBuf,
    heading: String,
}

impl Link {
    fn assert_target_exists(&self, from: &Path) {
        let Self { file, heading } = self;
        let from = from.display();
        assert!(file.exists(), "{from}: no file {}", file.display());

        if !heading.is_empty() {
            let text = fs::read_to_string(file).expect("text");
            let headings = text.lines().filter(|line| line.starts_with('#'));
            let matches = headings.filter(|line| anchor(line) == *heading).count();
            assert_eq!(
                matches,
                1,
                "{from}: headings for {}#{heading}",
                file.display()
            );
        }
    }
}

fn links(page: &Path) -> Vec<Link> {
    let text = fs::read_to_string(page).expect("text");
    let targets = text
        .split("](")
        .skip(1)
        .filter_map(|rest| rest.split(')').next());
    let parse = |target: &str| {
        let (file, heading) = target.split_once('#').unwrap_or((target, ""));
        let file = if file.is_empty() {
            page.to_owned()
        } else {
            page.with_file_name(file)
        };
        Link {
            file,
            heading: heading.to_owned(),
        }
    };
    targets
        .filter(|target| !target.contains("://"))
        .map(parse)
        .collect()
}

/// What a link calls a heading: `## Hold and cancel` is `hold-and-cancel`.
fn anchor(heading: &str) -> String {
    let text = heading
        .trim_start_matches('#')
        .trim()
        .to_lowercase()
        .replace(' ', "-");
    text.chars()
        .filter(|letter| letter.is_alphanumeric() || "-_".contains(*letter))
        .collect()
}

#[test]
fn every_link_leads_somewhere() {
    for page in manual::pages()
        .into_iter()
        .chain(OTHER_PAGES.map(manual::path))
    {
        for link in links(&page) {
            link.assert_target_exists(&page);
        }
    }
}

#[test]
fn the_index_lists_every_page() {
    let index = manual::path("docs/README.md");
    let listed: Vec<PathBuf> = links(&index).into_iter().map(|link| link.file).collect();
    for page in manual::pages() {
        assert!(
            page == index || listed.contains(&page),
            "add {} to docs/README.md",
            page.display()
        );
    }
}

#[test]
fn every_page_that_the_code_names_exists() {
    let mention =
        regex_lite::Regex::new(r"\b(docs/[\w./-]+\.md)(?:#([\w-]+))?").expect("a pattern");
    let folders = [
        ".ci",
        "bench",
        "crates",
        "examples",
        "litestream",
        "monitoring",
        "packaging",
        "src",
        "systemd",
        "tests",
    ];
    let files = folders
        .into_iter()
        .flat_map(|folder| manual::files_under(&manual::path(folder)));
    let mut mentions = 0;
    for file in
        files.chain(["ARCHITECTURE.md", "schema.sql", "schema.postgres.sql"].map(manual::path))
    {
        let bytes = fs::read(&file).expect("readable");
        for found in mention.captures_iter(&String::from_utf8_lossy(&bytes)) {
            let link = Link {
                file: manual::path(&found[1]),
                heading: found.get(2).map_or("", |name| name.as_str()).to_owned(),
            };
            link.assert_target_exists(&file);
            mentions += 1;
        }
    }
    assert!(mentions > 0);
}

#[test]
fn the_runbook_names_every_prometheus_rule() {
    let read = |file| fs::read_to_string(manual::path(file)).expect("text");
    let runbook = read("docs/operators/runbook.md");
    let rules = read("monitoring/alerts.yml");

    let names: Vec<&str> = rules
        .lines()
        .filter_map(|line| line.trim().strip_prefix("- alert: "))
        .collect();
    assert!(!names.is_empty());
    for name in names {
        assert!(runbook.contains(&format!("`{name}`")), "{name}");
    }
}

#[test]
fn every_source_file_that_the_architecture_names_exists() {
    let text = fs::read_to_string(manual::path("ARCHITECTURE.md")).expect("text");
    let files = manual::files_under(&manual::path("src"))
        .into_iter()
        .chain(manual::files_under(&manual::path("tests")));
    let files: Vec<String> = files.map(|file| file.display().to_string()).collect();
    let mention = regex_lite::Regex::new(r"`((?:\w+/)*\w+\.rs|src/(?:\w+/)+)`").expect("a pattern");
    let named: Vec<String> = mention
        .captures_iter(&text)
        .map(|found| format!("/{}", &found[1]))
        .collect();
    assert!(named.len() > 20, "{named:?}");
    for name in named {
        assert!(
            files.iter().any(|file| file.contains(&name)),
            "ARCHITECTURE.md names {name}"
        );
    }
}
