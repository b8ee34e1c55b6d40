//! A payload can say where its recipient's number is from: `region` in a neutral one, and `country`
//! in a vendor's own.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::value::RawValue;

use super::{Region, for_sending, frozen, keys, keys_in_country};

type Fields<'a> = BTreeMap<String, &'a RawValue>;

/// Like [`keys`], for the recipient of a message. The number that the message is sent to comes
/// first.
pub(crate) fn keys_with_payload(text: &str, payload: &str, region: Region) -> Vec<String> {
    let usual = keys_in_country(text, region, frozen::country(payload).as_deref());
    let Some(other) = named_region(payload).filter(|other| *other != region) else {
        return usual;
    };
    let mut all = Vec::from_iter(for_sending(text, other));
    for key in usual.into_iter().chain(keys(text, other)) {
        if !all.contains(&key) {
            all.push(key);
        }
    }
    all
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
    for_sending(
        text,
        named_region(payload).filter(|other| *other != region)?,
    )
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
    // In any other payload, `region` is the application's own field.
    let region = fields.get("region").filter(|_| {
        (has_any(["text", "alimtalk"]) || has_brand) && !has_any(["type", "content"])
    })?;
    serde_json::from_str::<String>(region.get())
        .ok()?
        .parse()
        .ok()
}
