//! Measures text in the units of vendors' limits: bytes of EUC-KR in Korea, and bytes or segments
//! of an SMS abroad.
//!
//! The encoder (CP949) has all 11,172 Hangul syllables, and strict KS X 1001 only 2,350. The others
//! are counted separately, because vendors treat them differently and BizPpurio does not document
//! how.

use std::sync::LazyLock;

use encoding_rs::EUC_KR;

/// The codes of all Hangul syllables, because the encoder searches its tables for each one.
static SYLLABLES: LazyLock<Vec<Option<[u8; 2]>>> =
    LazyLock::new(|| ('가'..='힣').map(encode).collect());

/// The size of a text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Measured {
    /// Length in bytes. Any line break counts as 2, because some vendors send CR LF.
    pub bytes: usize,
    /// Number of characters that are in CP949 but not in KS X 1001, such as `똠`.
    pub outside_ksx1001: usize,
    /// The first character that cannot be encoded (emoji, decomposed Hangul, `é`). Each counts as 2
    /// bytes.
    pub unencodable: Option<char>,
}

/// Measures a text, even one that cannot be encoded.
pub(crate) fn measure(text: &str) -> Measured {
    let mut measured = Measured::default();
    let mut after_cr = false;

    for character in text.chars() {
        let ends_crlf = after_cr && character == '\n';
        after_cr = character == '\r';
        if ends_crlf {
            continue;
        }
        if character.is_ascii() {
            measured.bytes += if matches!(character, '\r' | '\n') {
                2
            } else {
                1
            };
            continue;
        }

        measured.bytes += 2;
        let code = match character {
            '가'..='힣' => SYLLABLES[character as usize - '가' as usize],
            _ => encode(character),
        };
        match code {
            // In KS X 1001 both bytes are at least 0xA1. CP949 uses the remaining space.
            Some([0xA1..=0xFF, 0xA1..=0xFF]) => {}
            Some(_) => measured.outside_ksx1001 += 1,
            None => measured.unencodable = measured.unencodable.or(Some(character)),
        }
    }

    measured
}

/// The two bytes of a character outside ASCII, if CP949 has it.
fn encode(character: char) -> Option<[u8; 2]> {
    let mut source = [0_u8; 4];
    let mut encoded = [0_u8; 16];
    let piece = character.encode_utf8(&mut source);
    let (_, _, written) =
        EUC_KR
            .new_encoder()
            .encode_from_utf8_without_replacement(piece, &mut encoded, false);
    encoded[..written].try_into().ok()
}

/// Bytes of an international SMS: one per character if all are in the GSM 7-bit alphabet (two for
/// its extension), and otherwise two per UTF-16 unit (vendor's guide, 2026-07).
pub(crate) fn measure_abroad(text: &str) -> usize {
    text.chars()
        .map(gsm_size)
        .sum::<Option<usize>>()
        .unwrap_or_else(|| text.encode_utf16().count() * 2)
}

/// The number of parts into which a network splits an SMS. Each part of a long one has a header,
/// and no character is split (3GPP TS 23.040).
pub(crate) fn segments_abroad(text: &str) -> u32 {
    let gsm_sizes = text.chars().map(gsm_size).collect::<Option<Vec<_>>>();
    let (sizes, single_max, part_max) = match gsm_sizes {
        Some(sizes) => (sizes, 160, 153),
        None => (text.chars().map(char::len_utf16).collect(), 70, 67),
    };

    if sizes.iter().sum::<usize>() <= single_max {
        return 1;
    }

    let mut parts = 1;
    let mut used = 0;
    for size in sizes {
        if used + size > part_max {
            parts += 1;
            used = 0;
        }
        used += size;
    }
    parts
}

/// A character's size in the GSM 7-bit alphabet, if the alphabet has it.
fn gsm_size(character: char) -> Option<usize> {
    const BASIC: &str = "@£$¥èéùìòÇ\nØø\rÅåΔ_ΦΓΛΩΠΨΣΘΞÆæßÉ !\"#¤%&'()*+,-./:;<=>?¡ÄÖÑÜ§¿äöñüà";
    const EXTENDED: &str = "^{}\\[~]|€";

    if character.is_ascii_alphanumeric() || BASIC.contains(character) {
        Some(1)
    } else if EXTENDED.contains(character) {
        Some(2)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, bytes: usize, outside_ksx1001: usize, unencodable: Option<char>) {
        assert_eq!(
            measure(text),
            Measured {
                bytes,
                outside_ksx1001,
                unencodable
            },
            "{text:?}"
        );
    }

    #[test]
    fn counts_as_the_vendor_does() {
        check("", 0, 0, None);
        check("abc 123", 7, 0, None);
        check("가나다", 6, 0, None);
        check("똠방각하", 8, 1, None);
        check("힣", 2, 1, None);
        check("①㈜", 4, 0, None);
        check("a😀", 3, 0, Some('😀'));
        check("é", 2, 0, Some('é'));
        // Decomposed Hangul, as macOS file names have it.
        check("\u{1112}\u{1161}", 4, 0, Some('\u{1112}'));
    }

    #[test]
    fn every_line_break_counts_two() {
        for text in ["a\nb", "a\r\nb", "a\rb"] {
            check(text, 4, 0, None);
        }
        check("\n\r\n\r", 6, 0, None);
    }

    #[test]
    fn all_syllables_can_be_encoded_and_2350_are_in_the_standard() {
        let all: String = ('가'..='힣').collect();
        let measured = measure(&all);
        assert_eq!(measured.bytes, 2 * 11_172);
        assert_eq!(measured.outside_ksx1001, 11_172 - 2_350);
        assert_eq!(measured.unencodable, None);
    }

    #[test]
    fn each_syllable_has_its_own_code() {
        for syllable in ('가'..='힣').map(String::from) {
            let (code, ..) = EUC_KR.encode(&syllable);
            let is_outside = code.iter().any(|byte| *byte < 0xA1);
            check(&syllable, 2, usize::from(is_outside), None);
        }
    }

    #[test]
    fn abroad_one_strange_character_doubles_the_text() {
        assert_eq!(measure_abroad("hello"), 5);
        assert_eq!(measure_abroad("h€llo"), 6);
        assert_eq!(measure_abroad("héllo"), 5);
        assert_eq!(measure_abroad("hello 가"), 14);
        assert_eq!(measure_abroad("😀"), 4);
    }
}
