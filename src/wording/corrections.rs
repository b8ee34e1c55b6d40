//! Warns that a correction does not stop the version that it corrects.

use crate::base::text::format;
use crate::base::text::language::{Language, say};

/// A version that is sent unless somebody decides on its correction.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Uncorrected {
    /// False for another correction that was released.
    pub(crate) is_original: bool,
    /// `None` if its time has come.
    pub(crate) at_ms: Option<i64>,
    /// Whether something besides its time keeps it waiting, such as a pause.
    pub(crate) is_blocked: bool,
}

/// Sentences on the earliest of these versions, with a leading space. Empty if there is none.
pub(crate) fn warning(
    language: Language,
    versions: &[Uncorrected],
    format_time: impl Fn(i64) -> String,
) -> String {
    let Some(first) = versions.iter().min_by_key(|one| one.at_ms) else {
        return String::new();
    };

    let when = match first.at_ms.map(format_time) {
        None => say!(
            language,
            "as soon as it can be sent",
            "보낼 수 있게 되는 즉시"
        ),
        Some(time) => {
            let at = format::at(&time);
            if first.is_blocked {
                say!(language, "{at} at the earliest", "이르면 {time}에")
            } else {
                say!(language, "{at}", "{time}에")
            }
        }
    };

    if versions.len() > 1 {
        say!(
            language,
            " Unless you decide, the originals that still wait go uncorrected. One goes {when}.",
            " 결정하지 않으면 대기 중인 원본이 그대로 발송됩니다. 그중 한 건은 {when} 발송됩니다."
        )
    } else if first.is_original {
        say!(
            language,
            " Unless you decide, the original goes {when}.",
            " 결정하지 않으면 원본이 {when} 그대로 발송됩니다."
        )
    } else {
        say!(
            language,
            " Unless you decide, the version that was chosen before goes {when}.",
            " 결정하지 않으면 앞서 선택한 버전이 {when} 그대로 발송됩니다."
        )
    }
}
