//! Channel names in opt-outs, and the payload types that they cover.

/// The payload types of BizPpurio's Kakao messages. The first two are Alimtalk, the others are
/// brand messages.
const KAKAO: [&str; 10] = ["at", "ai", "ut", "ui", "uw", "ul", "uc", "um", "up", "ua"];
/// Common payload types of HTTP destinations.
const COMMON: [&str; 9] = [
    "email", "mail", "push", "voice", "fax", "whatsapp", "line", "telegram", "slack",
];

pub(crate) const NAMES: &str =
    "all, sms (includes lms and mms), kakao, alimtalk, rcs, ntalk, or a Kakao type such as at";

/// The standard name of a channel. Empty means all channels.
pub(crate) fn normalize(name: &str) -> String {
    match name.trim().to_lowercase().as_str() {
        "all" | "any" | "*" | "전체" => "",
        "lms" | "mms" | "text" | "문자" => "sms",
        "kakaotalk" | "카카오" | "카카오톡" | "카톡" => "kakao",
        "알림톡" => "alimtalk",
        other => other,
    }
    .to_owned()
}

/// The payload types of a group such as `kakao`. Empty for any other name.
pub(crate) fn members(name: &str) -> &'static [&'static str] {
    match normalize(name).as_str() {
        "kakao" => &KAKAO,
        "alimtalk" => &KAKAO[..2],
        _ => &[],
    }
}

/// The smallest group that a payload type belongs to.
pub(crate) fn group_of(payload_type: &str) -> Option<&'static str> {
    ["alimtalk", "kakao"]
        .into_iter()
        .find(|group| members(group).contains(&normalize(payload_type).as_str()))
}

/// Whether an opt-out of the channel `name` covers a payload type, or any member of a group of
/// types.
pub(crate) fn covers(name: &str, payload_type: &str) -> bool {
    let name = normalize(name);
    let payload_type = normalize(payload_type);
    let is_covered = |one: &&str| *one == name || members(&name).contains(one);
    is_covered(&payload_type.as_str()) || members(&payload_type).iter().any(is_covered)
}

pub(crate) fn is_built_in(name: &str) -> bool {
    ["", "sms", "kakao", "alimtalk", "rcs", "ntalk"]
        .iter()
        .chain(&KAKAO)
        .any(|known| *known == normalize(name))
}

pub(crate) fn is_common(name: &str) -> bool {
    COMMON.contains(&normalize(name).as_str())
}
