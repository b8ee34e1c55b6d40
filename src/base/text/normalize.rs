//! Replaces characters that look like ordinary text but are not: decomposed Hangul from macOS, and
//! the special spaces and hyphens of word processors. Never applied to keys, fingerprint input or
//! raw HTTP bodies.

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::compose;

/// Normalises message text for a channel that carries Unicode. Keeps joiners and direction marks,
/// which emoji and some scripts need.
///
/// This only composes. Full NFC would also replace Hanja and unit signs that EUC-KR has, such as
/// the Ångström sign.
pub(crate) fn for_unicode(text: &str) -> String {
    if text.chars().all(is_plain) {
        return text.to_owned();
    }

    let mut normalized = String::with_capacity(text.len());
    for character in text.chars().filter_map(replace_look_alike) {
        let composed = normalized
            .chars()
            .next_back()
            .filter(|_| !is_plain(character))
            .and_then(|last| compose(last, character));
        if composed.is_some() {
            normalized.pop();
        }
        normalized.push(composed.unwrap_or(character));
    }
    normalized
}

/// Normalises message text for a Korean SMS, whose character set has no formatting characters and
/// few dashes.
pub(crate) fn for_euc_kr(text: &str) -> String {
    if text.chars().all(is_plain) {
        return text.to_owned();
    }

    let replace = |character| match character {
        '\u{2012}' | '\u{2013}' | '\u{2212}' => Some('-'),
        '\u{2014}' => Some('\u{2015}'),
        '\u{20a9}' => Some('\u{ffe6}'), // the won sign
        '\u{200c}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}'
        | '\u{2061}'..='\u{2069}'
        | '\u{fe00}'..='\u{fe0f}' => None,
        other => Some(other),
    };
    for_unicode(&text.chars().filter_map(replace).collect::<String>())
}

/// The outgoing text of a Korean SMS: [`for_euc_kr`], with `·` for the dots and bullets that EUC-KR
/// lacks. That function cannot replace them, because names, keys and digests depend on it.
pub(crate) fn for_korean_sms(text: &str) -> String {
    let text = for_euc_kr(text);
    if !text.contains(is_dot) {
        return text;
    }

    let mut outgoing = String::new();
    for word in text.split_inclusive(char::is_whitespace) {
        // A link with another character would lead elsewhere, so its message stays invalid.
        let (plain, link) = word.split_at(word.find("://").unwrap_or(word.len()));
        outgoing += &plain.replace(is_dot, "·");
        outgoing += link;
    }
    outgoing
}

fn is_dot(character: char) -> bool {
    matches!(
        character,
        // Middle dots, and what Korean documents use as one.
        '\u{387}' | '\u{119e}' | '\u{1427}' | '\u{16eb}' | '\u{2024}' | '\u{2027}' | '\u{22c5}'
        | '\u{2e31}' | '\u{2e33}' | '\u{30fb}' | '\u{a78f}' | '\u{ff65}'
        // Bullets.
        | '\u{2022}' | '\u{2023}' | '\u{2043}' | '\u{204c}' | '\u{204d}' | '\u{2219}' | '\u{25aa}'
        | '\u{25ab}' | '\u{25d8}' | '\u{25e6}' | '\u{2981}' | '\u{29be}' | '\u{29bf}' | '\u{2b1d}'
        | '\u{25fd}' | '\u{25fe}' | '\u{2b1e}' | '\u{1f784}'
        // The bullets of the fonts Symbol and Wingdings, as they are pasted from a word processor.
        | '\u{f06c}' | '\u{f09f}' | '\u{f0a7}' | '\u{f0b7}'
    )
}

/// Normalises text that is parsed rather than sent. Full-width digits and punctuation become ASCII
/// too.
pub(crate) fn for_parsing(text: &str) -> String {
    if text.chars().all(is_plain) {
        return text.trim().to_owned();
    }
    for_euc_kr(&text.nfkc().collect::<String>())
        .trim()
        .replace('\u{2015}', "-")
}

/// Whether no normalisation replaces this character, or joins it to the one before it.
fn is_plain(character: char) -> bool {
    character.is_ascii() || matches!(character, '가'..='힣')
}

fn replace_look_alike(character: char) -> Option<char> {
    match character {
        '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{205f}' => Some(' '),
        '\u{2010}' | '\u{2011}' => Some('-'),
        '\u{85}' | '\u{2028}' | '\u{2029}' => Some('\n'),
        '\u{ad}' | '\u{200b}' | '\u{2060}' | '\u{feff}' => None,
        other => Some(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_decomposed_syllable_is_composed() {
        let all: String = ('가'..='힣').collect();
        assert_eq!(for_euc_kr(&all.nfd().collect::<String>()), all);
    }

    #[test]
    fn plain_characters_are_normal_in_any_order() {
        use unicode_normalization::{IsNormalized, is_nfkc_quick};

        // The answer is `Maybe` for a character that can join the one before it.
        let plain = ('\0'..=char::MAX).filter(|character| is_plain(*character));
        assert_eq!(is_nfkc_quick(plain), IsNormalized::Yes);
        assert_eq!(for_unicode("가\u{11a8}e\u{301}"), "각é");
    }

    #[test]
    fn dots_change_only_in_an_outgoing_korean_text() {
        let text = "가\u{30fb}나\u{2022}";
        assert_eq!(for_korean_sms(text), "가·나·");
        assert_eq!(
            for_korean_sms("•https://a.example/가・나 \u{f0a7}"),
            "·https://a.example/가・나 ·"
        );
        for keep in [for_euc_kr, for_parsing, for_unicode] {
            assert_eq!(keep(text), text);
        }
    }

    #[test]
    fn visible_text_that_a_channel_carries_is_unchanged() {
        let is_encodable =
            |c: &char| *c != '\u{ad}' && !encoding_rs::EUC_KR.encode(&c.to_string()).2;
        let all: String = (' '..'\u{3400}')
            .chain('\u{f900}'..='\u{ffff}')
            .filter(is_encodable)
            .collect();
        assert_eq!(for_korean_sms(&all), all);
        let emoji = "👩\u{200d}⚕\u{fe0f}";
        assert_eq!(for_unicode(emoji), emoji);
    }
}
