//! Checks a list's own text, before any cell is filled in.

use crate::base::text::pattern::captures;
use crate::base::text::remark::{Remark, remark};
use crate::ingest::damage;
use crate::model::content::{Template, advertising, typed_break};
use crate::model::remark_code;
use crate::spreadsheet::list::mailing::Mailing;

/// The words that the sender has written, with a space for each variable.
pub(crate) fn own_words(template: &Template) -> String {
    let content = &template.content;
    let alimtalk = content.alimtalk.iter().map(|alimtalk| &alimtalk.text);
    let brand = content.brand.iter().map(|brand| &brand.text);
    let texts = content.text.iter().chain(&content.subject);

    let mut words = String::new();
    for text in texts.chain(alimtalk).chain(brand) {
        for (index, part) in text.split("#{").enumerate() {
            match part.split_once('}') {
                Some((_, after)) if index > 0 => words.extend([" ", after]),
                _ => words.push_str(part),
            }
        }
        words.push('\n');
    }
    words
}

/// Whether its channel or its marks make a text advertising.
pub(crate) fn is_advertising(template: &Template) -> bool {
    let content = &template.content;
    let mut texts = content.text.iter().chain(&content.subject);
    content.brand.is_some() || texts.any(|text| advertising::is_marked(text))
}

/// Refuses a text with a typed `\n`, with HTML, or with a heading in another tool's notation for a
/// variable. `quoted` are the columns of its real variables.
pub(crate) fn check(
    template: &Template,
    mailing: &Mailing<'_>,
    quoted: &[u32],
) -> Result<(), Remark> {
    if typed_break::is_in_content(&template.content) {
        return Err(remark!(
            remark_code::TYPED_LINE_BREAK,
            "the text has \\n, which customers would read as two characters. For a line break, press Enter in the text",
            "내용의 \\n은 줄바꿈이 되지 않고 글자 그대로 발송됩니다. 줄을 바꾸려면 내용에서 Enter를 눌러 주세요"
        ));
    }

    let column = |name: &str| {
        let column = mailing.column_titled(name).ok()?;
        // A blank sheet has no headings, and finds any name.
        let is_open = mailing.columns().any(|known| known == column) && !mailing.is_ignored(column);
        is_open.then_some(column)
    };
    let words = own_words(template);
    if let Some(markup) = damage::html_in(&words) {
        return Err(remark!(
            "HTML",
            "the text has the HTML code {markup}, which customers would read as it is. Write it as plain text",
            "내용의 HTML 코드 {markup}이(가) 글자 그대로 발송됩니다. 일반 글자로 고쳐 주세요"
        ));
    }

    for found in placeholders(words.trim_end(), |name| column(name).is_some()) {
        let Some(column) = column(found.name) else {
            continue;
        };

        // In `[Date] #{Date}` and `[Booking] See you`, the heading is a label.
        let is_label = quoted.contains(&column)
            || found.starts_line && !mailing.name_columns().contains(&column);
        if found.is_unmistakable || !is_label {
            let Placeholder { written, name, .. } = found;
            return Err(remark!(
                remark_code::NOT_A_PLACEHOLDER,
                "{written} would be sent as it is written. To insert that column, write #{{{name}}}",
                "{written} 부분이 글자 그대로 발송됩니다. 열의 값을 넣으려면 #{{{name}}}처럼 적어 주세요"
            ));
        }
    }
    Ok(())
}

/// A variable in another tool's notation, such as `{Name}`, `%Name%` or `[*Name*]`.
pub(crate) struct Placeholder<'a> {
    pub(crate) written: &'a str,
    pub(crate) name: &'a str,
    is_unmistakable: bool,
    starts_line: bool,
}

/// Ordinary brackets count only around a heading.
pub(crate) fn placeholders(text: &str, is_heading: impl Fn(&str) -> bool) -> Vec<Placeholder<'_>> {
    let mut all = Vec::new();
    let mut rest = text;
    while let Some(found) = captures!(
        r"([$＃#*]?[{｛\[(<«%|@_$#]+\*?) ?([^ \n{}｛｝\[\]()<>«»%|@$#*_][^\n{}｛｝\[\]()<>«»%|@$#*]*?) ?(\*?[}｝\])>»%|@$#]+\*?|__|$)",
        rest
    ) {
        let [whole, open, name, close] =
            [0, 1, 2, 3].map(|group| found.get(group).expect("no group is optional"));
        let before = &text[..text.len() - rest.len() + whole.start()];
        rest = &rest[name.end()..];
        let [written, open, name, close] = [whole, open, name, close].map(|group| group.as_str());

        let is_word = name.chars().all(|c| c.is_alphanumeric() || c == '_');
        let is_unmistakable = ["{{", "${", "[*", "*|", "«", "%%"].contains(&open)
            && !close.is_empty()
            || (open, close) == ("{", "}") && (is_word || is_heading(name))
            || (open, close) == ("%", "%") && is_word && name.starts_with(char::is_alphabetic)
            || open == "[" && ["이름", "성명", "고객명", "환자명"].contains(&name);

        // `$Name` has no closing delimiter, so it ends with its first word.
        let word = name
            .split(|c: char| !c.is_alphanumeric())
            .next()
            .unwrap_or_default();
        let (written, name) = if open == "$" && is_heading(word) {
            (&written[..1 + word.len()], word)
        } else {
            (written.trim_end(), name)
        };

        if is_unmistakable || is_heading(name) && (open == "$" || open != "(" && !close.is_empty())
        {
            all.push(Placeholder {
                written,
                name,
                is_unmistakable,
                starts_line: before.is_empty() || before.ends_with('\n'),
            });
        }
    }
    all
}
