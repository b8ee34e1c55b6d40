//! `src/` grows only by a decision. CONTRIBUTING.md says when the limit may rise.

use std::path::Path;

use crate::support::manual;

const LIMIT: &str = "tests/repository/size-limit";

/// Tests do not count, and nor do migrations, which can never be deleted.
fn counts(path: &Path) -> bool {
    let is_test = path
        .iter()
        .any(|part| part == "tests" || part == "tests.rs");
    !is_test && !path.to_string_lossy().contains("migrat")
}

#[test]
fn src_has_no_more_lines_than_its_limit() {
    let src = manual::path("src");
    let mut lines = 0;
    for file in manual::files_under(&src) {
        if counts(file.strip_prefix(&src).expect("it is in src")) {
            let bytes = std::fs::read(&file).expect("readable");
            lines += memchr::memchr_iter(b'\n', &bytes).count();
        }
    }

    let limit = std::fs::read_to_string(manual::path(LIMIT)).expect(LIMIT);
    let limit: usize = limit.trim().parse().expect("a number");
    assert!(lines > limit / 2, "only {lines} lines were found");
    assert!(
        lines <= limit,
        "src/ has {lines} lines, and {LIMIT} allows {limit}. Delete a rule or a feature. See \"Size\" in CONTRIBUTING.md"
    );
}
