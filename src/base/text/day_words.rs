//! Finds words such as "tomorrow", which are true only on the day for which a text was planned.
//! A list's message with one expires at the end of its sending day, and a reminder for which the word
//! is wrong as planned is invalid. `--expires none` overrules both.
//!
//! Only whole words of the text count, with their particles. Cells do not, and neither do names
//! such as 명일동.

use crate::base::text::pattern::captures;

/// The words of one text, each with its number of days after the sending day. Never empty.
pub(crate) struct DayWords(Vec<(String, i32)>);

impl DayWords {
    /// A word for today does not count in a reminder, because greetings have it.
    pub(crate) fn find(text: &str, is_reminder: bool) -> Option<Self> {
        let words = text.split(|c: char| !c.is_alphabetic());
        let words = Vec::from_iter(words.filter(|word| !word.is_empty()));

        let mut found = Vec::new();
        for (index, word) in words.iter().enumerate() {
            let Some((stem, days)) = day_word(word) else {
                continue;
            };

            let before = words[index.saturating_sub(2)..index].join(" ");
            let next = words.get(index + 1).and_then(|next| day_word(next));
            if days == 1 && before.eq_ignore_ascii_case("day after") {
                found.push((format!("{before} {stem}"), 2));
            } else if *word == "내일" && text.contains("내일 모레") && next.is_some() {
                // The next word is the second half of 내일모레.
            } else if days > 0 || !is_reminder {
                found.push((stem, days));
            }
        }
        (!found.is_empty()).then_some(Self(found))
    }

    pub(crate) fn first(&self) -> &str {
        &self.0[0].0
    }

    pub(crate) fn stems(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(stem, _)| stem.as_str())
    }

    /// Whether one of the words is this many days after the sending day.
    pub(crate) fn mean(&self, days: i32) -> bool {
        self.0.iter().any(|(_, meant)| *meant == days)
    }
}

/// A word without its particles, and its number of days from today.
fn day_word(word: &str) -> Option<(String, i32)> {
    let found = captures!(
        concat!(
            "(?i)^(?:(tomorrow|today|tonight)|(내일모레|내일|모레|오늘|명일|익일|금일)(?:오전|오후|아침|점심|저녁|밤|낮|중)?",
            "(?:에|엔|의|부터|까지|까진|은|는|이|가|을|를|도|만|과|와|나|랑|으로|로|쯤|뿐|요|인|인데|이?면|이?니|이?라|이?라서|이?죠|이?네요|이에요|예요|입니다){0,3})$"
        ),
        word
    )?;
    // 명일로 is a street, and 오늘도 begins a greeting.
    if word.starts_with("명일로") || word == "오늘도" {
        return None;
    }

    let stem = found.get(1).or(found.get(2))?.as_str();
    let days = match stem.to_lowercase().as_str() {
        "내일모레" | "모레" => 2,
        "내일" | "명일" | "익일" | "tomorrow" => 1,
        _ => 0,
    };
    Some((stem.to_owned(), days))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_words_count_with_their_particles() {
        for (text, expected) in [
            ("See you TOMORROW.", &[1][..]),
            ("Tomorrow's visit", &[1]),
            ("See you the day after tomorrow", &[2]),
            ("Tomorrowland tickets", &[]),
            ("내일은 예약일입니다", &[1]),
            ("예약이 내일입니다", &[1]),
            ("내일까지는 오세요", &[1]),
            ("내일오전에 뵙겠습니다", &[1]),
            ("내일 모레 뵙겠습니다", &[2]),
            ("내일모레는 예약일", &[2]),
            ("내일과 모레", &[1, 2]),
            ("명일동 명일로 12, 내일치과", &[]),
            ("오늘도 좋은 하루", &[]),
        ] {
            let words = DayWords::find(text, true).map_or(Vec::new(), |words| words.0);
            let days = Vec::from_iter(words.iter().map(|(_, days)| *days));
            assert_eq!(days, expected, "{text}");
        }
    }
}
