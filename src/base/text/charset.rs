//! The character set of an HTTP body.

use std::borrow::Cow;

use encoding_rs::{EUC_KR, Encoding};

/// The body in UTF-8 without a byte order mark, or unchanged if it cannot be decoded.
pub(crate) fn to_utf8<'a>(body: &'a [u8], content_type: Option<&str>) -> Cow<'a, [u8]> {
    let found = Encoding::for_bom(body).or_else(|| {
        // Many servers declare a default charset, and send UTF-8 anyway.
        let is_utf8 = str::from_utf8(body).is_ok() && !body.contains(&0);
        if is_utf8 {
            None
        } else {
            Some((declared(content_type?)?, 0))
        }
    });
    let decoded = found.and_then(|(encoding, mark_bytes)| {
        encoding.decode_without_bom_handling_and_without_replacement(&body[mark_bytes..])
    });

    match decoded {
        Some(text) => text.into_owned().into_bytes().into(),
        None => body
            .strip_prefix("\u{feff}".as_bytes())
            .unwrap_or(body)
            .into(),
    }
}

/// The encoding that the `charset` parameter of a content type names.
fn declared(content_type: &str) -> Option<&'static Encoding> {
    let mut parameters = content_type
        .split(';')
        .filter_map(|parameter| parameter.split_once('='));
    let (_, label) = parameters.find(|(name, _)| name.trim().eq_ignore_ascii_case("charset"))?;

    match label.trim().trim_matches('"').to_ascii_lowercase().as_str() {
        // Common in Korea, but not labels of the Encoding Standard.
        "cp949" | "ms949" | "x-windows-949" | "euckr" | "euc_kr" => Some(EUC_KR),
        label => Encoding::for_label(label.as_bytes()),
    }
}
