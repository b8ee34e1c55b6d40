//! Quotes values for commands that a person will paste.

use std::path::Path;

/// One word of a POSIX shell.
pub(crate) fn quoted(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-:./+".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// A path as one word.
pub(crate) fn path(path: &Path) -> String {
    quoted(&path.to_string_lossy())
}
