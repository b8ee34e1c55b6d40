//! The marks that Korean law requires on advertising (Network Act, Article 50): `(광고)` and the
//! sender's name at the start, and a toll-free number for opting out at the end. Recognizes them in
//! any text, and adds them to neutral content.

use super::{ContentError, Neutral};
use crate::base::text::normalize;
use crate::base::text::pattern::{captures, is_match};
use crate::model::reason::ReasonCode;

const MARK: &str = "(광고)";
/// The brackets that count around a mark or a tag, for use in a character class.
const OPEN: &str = r"(\[<{【〔〈《「『〖（［＜｛";
const CLOSE: &str = r")\]>}】〕〉》」』〗）］＞｝";

/// `advertising` in `[[destination]]`.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Advertiser {
    pub name: String,
    pub opt_out_number: String,
}

/// Whether a text may have a mark: a cheap test that rules out nearly every other text. The jamo is
/// the vowel of a decomposed `광`.
pub(super) fn may_be_marked(text: &str) -> bool {
    text.contains('광') || text.contains('\u{116a}')
}

/// Whether a text declares itself as advertising. A mark in mid-text may be a quotation, so it
/// counts only with an opt-out notice.
pub(crate) fn is_marked(text: &str) -> bool {
    if !may_be_marked(text) {
        return false;
    }

    let compact: String = normalize::for_parsing(text).split_whitespace().collect();
    is_match!(
        &format!("^([^0-9A-Za-z가-힣]|{})*{}", tag_pattern(), mark_pattern()),
        &compact
    ) || is_match!(&format!("{}.*(수신|무료)거부", mark_pattern()), &compact)
}

/// The pattern of a tag that can precede the mark, such as `【Shop】` or `[(주)Shop]`.
fn tag_pattern() -> String {
    format!(r"\[[^\]]*\]|[{OPEN}]([^{CLOSE}]|[{OPEN}][^{CLOSE}]*[{CLOSE}])*[{CLOSE}]")
}

/// The pattern of the mark. The sender may share its brackets, as in `(광고/Shop)`.
fn mark_pattern() -> String {
    format!("[{OPEN}]([^{CLOSE}]*[/|])?광고([/|:][^{CLOSE}]*)?[{CLOSE}]")
}

/// Adds the marks to the text and the subject. Fails if the content lacks marks that cannot be
/// added.
pub(crate) fn add_marks(
    content: &mut Neutral,
    advertiser: Option<&Advertiser>,
) -> Result<(), ContentError> {
    let unmarked = |detail: &str| Err(ContentError::new(ReasonCode::AdvertisingMarks, detail));
    if let Some(alimtalk) = &content.alimtalk
        && !has_all_marks(&alimtalk.text)
    {
        return unmarked(
            "an Alimtalk must match its registered template, so it cannot be marked as advertising; use only text",
        );
    }

    if let Some(text) = &mut content.text {
        *text = normalize::for_unicode(text);
        match advertiser {
            Some(advertiser) => *text = advertiser.mark(text),
            None if has_all_marks(text) => {}
            None => {
                return unmarked(
                    "advertising to a Korean number needs advertising.name and advertising.opt_out_number in the destination's settings",
                );
            }
        }
    }

    content.subject = content.subject.as_deref().map(mark_subject);
    Ok(())
}

pub(crate) fn mark_subject(subject: &str) -> String {
    format!("{MARK}{}", without_mark(&normalize::for_unicode(subject)))
}

impl Advertiser {
    fn mark(&self, text: &str) -> String {
        let body = without_mark(text);
        let names_sender = body
            .trim_start_matches(['[', '('])
            .starts_with(self.name.trim_start_matches(['[', '(']));

        let mut marked = MARK.to_owned();
        if !names_sender {
            marked.extend([&self.name, "\n"]);
        }
        marked += body;
        if !ends_with_opt_out_number(body) {
            marked += &self.notice();
        }
        marked
    }

    /// Removes the first line and the notice that `mark` has added.
    pub(crate) fn unmark(&self, text: &str) -> String {
        let text = text
            .strip_prefix(&format!("{MARK}{}\n", self.name))
            .unwrap_or(text);
        text.strip_suffix(&self.notice()).unwrap_or(text).to_owned()
    }

    fn notice(&self) -> String {
        format!("\n무료수신거부 {}", self.opt_out_number)
    }
}

pub(crate) fn without_mark(text: &str) -> &str {
    let mark = captures!(&format!(r"^\s*[{OPEN}]\s*광\s*고\s*[{CLOSE}]"), text);
    text[mark.map_or(0, |mark| mark[0].len())..].trim()
}

fn has_all_marks(text: &str) -> bool {
    text.starts_with(MARK) && ends_with_opt_out_number(text)
}

fn ends_with_opt_out_number(text: &str) -> bool {
    is_match!(
        r"무료 ?(수신)? ?거부[\s:\])]*080[-. ]?\d{3,4}[-. ]?\d{4}[\s.\])]*$",
        text
    )
}

/// The marks that a text lacks, in words. Its notice may have any wording.
pub(super) fn missing_marks(text: &str) -> Option<&'static str> {
    let text = normalize::for_unicode(text);
    let has_mark = text.trim_start().starts_with(MARK);
    let has_number = is_match!(r"(^|\D)080[-.) ]{0,2}\d{3,4}[-. ]?\d{4}(\D|$)", &text);

    match (has_mark, has_number) {
        (true, true) => None,
        (false, true) => Some("(광고) at its start"),
        (true, false) => Some("an 080 opt-out number"),
        (false, false) => Some("(광고) at its start and an 080 opt-out number"),
    }
}
