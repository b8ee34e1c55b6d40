//! The pages that take a shop live say the same in both languages.
//! `packaging/test-page` runs their commands.

use std::collections::BTreeSet;

use crate::support::manual;

const PAGES: [&str; 2] = [
    "docs/administrators/safe-branch",
    "docs/administrators/phones",
];

fn read(page: &str) -> String {
    std::fs::read_to_string(manual::path(page)).expect("text")
}

/// Each block of code, beginning with its language.
fn blocks(text: &str) -> Vec<&str> {
    text.split("```").skip(1).step_by(2).collect()
}

/// The code within sentences.
fn spans(text: &str) -> BTreeSet<&str> {
    let prose = text.split("```").step_by(2);
    prose
        .flat_map(|part| part.split('`').skip(1).step_by(2))
        .collect()
}

#[test]
fn both_languages_have_the_same_commands_files_and_output() {
    for page in PAGES {
        let english = read(&format!("{page}.md")).replace("language = \"en\"", "language = \"ko\"");
        let korean = read(&format!("{page}.ko.md"));

        assert_eq!(blocks(&korean), blocks(&english), "{page}");
        assert_eq!(spans(&korean), spans(&english), "{page}");
    }
}

#[test]
fn whoever_is_told_to_join_the_group_is_told_what_it_can_do() {
    for page in manual::pages() {
        let text = std::fs::read_to_string(&page).expect("text");
        let text = text.replace('\n', " ");
        if text.contains("-aG onceward") || text.contains("--group-add") {
            assert!(
                text.contains("send any text, pause sending and erase customers"),
                "{}",
                page.display()
            );
        }
    }
}
