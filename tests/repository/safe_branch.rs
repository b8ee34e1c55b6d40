//! The page that takes a shop live stays short, and says the same in both languages.
//! `packaging/test-page` runs its commands.

use std::collections::BTreeSet;

use crate::support::manual;

const ENGLISH: &str = "docs/administrators/safe-branch.md";
const KOREAN: &str = "docs/administrators/safe-branch.ko.md";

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

/// The commands, without the blocks that have one of these words. An edit is the command that opens
/// the editor.
fn commands<'a>(text: &'a str, skipped: &[&str]) -> Vec<&'a str> {
    let mut commands = Vec::new();
    for block in blocks(text) {
        if !block.starts_with("bash\n") || skipped.iter().any(|word| block.contains(word)) {
            continue;
        }

        let mut is_input = false;
        for line in block.lines().skip(1) {
            if is_input {
                is_input = line != "SQL";
            } else {
                is_input = line.ends_with("<<'SQL'");
                commands.extend(line.split("&&").flat_map(|part| part.split(';')));
            }
        }
    }
    commands
}

#[test]
fn both_languages_have_the_same_commands_files_and_output() {
    let english = read(ENGLISH).replace("language = \"en\"", "language = \"ko\"");
    let korean = read(KOREAN);

    assert_eq!(blocks(&korean), blocks(&english));
    assert_eq!(spans(&korean), spans(&english));
}

#[test]
fn either_proxy_takes_at_most_twenty_commands_and_edits() {
    let english = read(ENGLISH);

    for other_proxy in ["caddy", "tailscale"] {
        let skipped = [other_proxy, "--offsite", "ansible", ".backup", "cancel"];
        let commands = commands(&english, &skipped);
        let count = commands.len();
        assert!(count <= 20, "{commands:#?}");

        let distinct = BTreeSet::from_iter(&commands);
        assert_eq!(distinct.len(), count, "nothing is done twice");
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
