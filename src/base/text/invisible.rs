//! Characters that come along when a value is pasted, and that its author cannot see.

/// Names the first invisible character, as in `the invisible character U+200B`. Ordinary spaces and
/// line breaks do not count.
pub(crate) fn character(text: &str) -> Option<String> {
    let is_invisible = |character: &char| {
        let is_format = matches!(character, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{3164}' | '\u{feff}');
        is_format
            || (character.is_whitespace() || character.is_control())
                && !character.is_ascii_whitespace()
    };

    text.chars()
        .find(is_invisible)
        .map(|found| format!("the invisible character U+{:04X}", u32::from(found)))
}

/// The sentence that follows a syntax error, if that line has an invisible character. `index` counts
/// from 0.
pub(crate) fn in_line(text: &str, index: usize) -> String {
    let stray = text.lines().nth(index).and_then(character);
    stray.map_or(String::new(), |stray| format!(". The line has {stray}"))
}

/// Like [`character`], but also finds a blank at either end. It never quotes the value.
pub(crate) fn in_value(text: &str) -> Option<String> {
    let blank = |found: Option<char>, place: &str| match found? {
        ' ' => Some(format!("a space at its {place}")),
        '\t' => Some(format!("a tab at its {place}")),
        _ => None,
    };

    character(text)
        .or_else(|| blank(text.chars().next(), "start"))
        .or_else(|| blank(text.chars().next_back(), "end"))
}

/// Spells out control and bidirectional characters as JSON does, because they could hide or
/// reverse the text around them.
pub(crate) fn with_visible_controls(text: &str) -> String {
    let mut visible = String::new();
    for character in text.chars() {
        let sets_direction = matches!(
            character,
            '\u{061c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}'
        );
        if character.is_control() || sets_direction {
            visible += &format!("\\u{:04x}", u32::from(character));
        } else {
            visible.push(character);
        }
    }
    visible
}

/// Adds the likely cause to the error about a value.
pub(crate) fn explain(error: String, value: &str) -> String {
    match in_value(value) {
        Some(stray) => format!("has {stray}, and {error}"),
        None => error,
    }
}
