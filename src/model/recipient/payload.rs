//! A payload can say where its recipient's number is from: `region` in a neutral one, and `country`
//! in a vendor's own.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::value::RawValue;

use super::forms::for_matching;
use super::{Region, frozen, keys, keys_in_country, may_be_korean};

type Fields<'a> = BTreeMap<String, &'a RawValue>;

/// Like [`keys`], for the recipient of a message. The number that the message is sent to comes
/// first.
pub(crate) fn keys_with_payload(text: &str, payload: &str, region: Region) -> Vec<String> {
    let usual = keys_in_country(text, region, frozen::country(payload).as_deref());
    let Some(other) = named_region(payload).filter(|other| *other != region) else {
        return usual;
    };

    let mut all = Vec::from_iter(for_matching(text, other));
    for key in usual.into_iter().chain(keys(text, other)) {
        if !all.contains(&key) {
            all.push(key);
        }
    }
    all
}

/// Like [`may_be_korean`], unless the payload's `country` is another one.
pub(crate) fn may_go_to_korea(text: &str, payload: &str, region: Region) -> bool {
    let is_abroad = frozen::abroad(frozen::country(payload).as_deref()).is_some();
    !is_abroad && may_be_korean(text, region)
}

/// The recipient in a spelling that means the same without the payload.
pub(crate) fn with_origin(text: &str, payload: &str, region: Region) -> String {
    let number = keys_with_payload(text, payload, region).into_iter().next();
    number
        .filter(|key| key.starts_with('+'))
        .unwrap_or_else(|| text.to_owned())
}

/// The E.164 form of the recipient, if the payload overrides `region`.
pub(crate) fn number_in_other_region(text: &str, payload: &str, region: Region) -> Option<String> {
    let other = named_region(payload).filter(|other| *other != region)?;
    for_matching(text, other)
}

/// The payload without the field that only completes the recipient.
pub(crate) fn without_origin(payload: &str) -> Cow<'_, str> {
    let name = match frozen::country(payload) {
        Some(code) if code.parse::<u16>().is_ok() => "country",
        _ if named_region(payload).is_some() => "region",
        _ => return payload.into(),
    };

    let rest = serde_json::from_str::<Fields<'_>>(payload).and_then(|mut fields| {
        fields.remove(name);
        serde_json::to_string(&fields)
    });
    rest.map_or(payload.into(), Cow::Owned)
}

/// The `region` of a neutral payload, which decides the opt-outs that its recipient matches.
///
/// This recognises fewer payloads than `content::region`, which has to accept invalid ones too, so
/// that rendering can refuse them. Here a brand part needs its `text`, and `template` does not
/// count. Every rendered neutral payload passes, while an application's own `brand` object or
/// `template` does not turn its `region` into the recipient's. Only this function finds a key with
/// JSON escapes.
fn named_region(payload: &str) -> Option<Region> {
    if !payload.contains("\"region\"") && !payload.contains("\\u00") {
        return None;
    }

    let fields: Fields<'_> = serde_json::from_str(payload).ok()?;
    let has_any = |names: [&str; 2]| names.iter().any(|name| fields.contains_key(*name));
    let has_brand = fields.get("brand").is_some_and(|brand| {
        serde_json::from_str::<Fields<'_>>(brand.get())
            .is_ok_and(|brand| brand.contains_key("text"))
    });
    let is_neutral = (has_any(["text", "alimtalk"]) || has_brand) && !has_any(["type", "content"]);
    // In any other payload, `region` is the application's own field.
    if !is_neutral {
        return None;
    }

    let region: String = serde_json::from_str(fields.get("region")?.get()).ok()?;
    region.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::content;

    #[test]
    fn opt_outs_need_a_brand_part_with_a_text_and_rendering_takes_any_object() {
        for (fields, for_opt_outs, for_rendering) in [
            (r#""brand":{"text":"Sale"}"#, true, true),
            (r#""brand": {"text":"Sale","template":"T1"}"#, true, true),
            (r#""brand":{"text":null}"#, true, true),
            (r#""brand":{}"#, false, true),
            (r#""brand":{"template":"T1"}"#, false, true),
            (r#""brand":{"name":"Acme"}"#, false, true),
            (r#""brand":"Acme""#, false, false),
            (r#""brand":["text"]"#, false, false),
            (r#""brand":null"#, false, false),
            (r#""brand":{"text":"Sale"},"type":"ut""#, false, false),
            (r#""brand":{"text":"Sale"},"content":{}"#, false, false),
        ] {
            let payload = format!(r#"{{"region":"US",{fields}}}"#);
            assert_eq!(named_region(&payload).is_some(), for_opt_outs, "{fields}");
            assert_eq!(content::is_brand(&payload), for_rendering, "{fields}");
        }
    }

    #[test]
    fn only_rendering_counts_a_template_and_only_opt_outs_read_an_escaped_key() {
        for (payload, for_opt_outs, for_rendering) in [
            (r#"{"region":"US","text":"Hi"}"#, true, true),
            (r#"{"region":"US","template":"T1"}"#, false, true),
            (r#"{"\u0072egion":"US","text":"Hi"}"#, true, false),
        ] {
            assert_eq!(named_region(payload).is_some(), for_opt_outs, "{payload}");
            assert_eq!(
                content::region(payload).is_some(),
                for_rendering,
                "{payload}"
            );
        }
    }
}
