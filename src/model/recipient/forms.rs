//! The spellings in which recipients are stored, replicated and sent.

use super::plan::Origin;
use super::{Confidence, Recipient, Region, frozen, frozen_key, keys, phone, spelling};
use crate::base::text::pattern::is_match;

/// The spelling that commands write to `suppress`: a normal form if that means the same, and
/// otherwise the text itself.
pub(crate) fn stored_form(text: &str, region: Region) -> String {
    let text = text.trim();
    let Ok(Recipient::Phone(phone)) = Recipient::parse(text, region) else {
        return text.to_owned();
    };

    let is_plain = text
        .chars()
        .all(|character| character.is_ascii_digit() || "+-() ".contains(character));
    let is_korea = region == Region::KOREA;
    let mut meaning = if is_korea && is_plain {
        keys(text, region)
    } else {
        phone::all_readings(&spelling::clean(text), Origin::Region(region))
    };
    meaning.dedup();

    // Programs may select rows by the spelling that release 0.1.0 stored.
    if is_korea {
        for form in [text, &phone.e164].map(frozen::canonical) {
            if keys(&form, region) == meaning {
                return form;
            }
        }
    }
    if keys(&phone.e164, region) == meaning {
        return phone.e164;
    }
    text.to_owned()
}

/// The spellings to replicate, so that agents of release 0.1.0 and agents in other regions match
/// the recipient too.
pub(crate) fn replicated_forms(text: &str, region: Region) -> Vec<String> {
    match Recipient::parse(text, region) {
        Ok(Recipient::Phone(phone)) if frozen_key(&frozen::canonical(text)) != phone.e164 => {
            vec![text.to_owned(), phone.e164]
        }
        _ => vec![text.to_owned()],
    }
}

/// Rewrites a recipient so that [`frozen::recipient`] accepts it, if it clearly means one number.
/// Korean vendors read a number without a country code as Korean, or as belonging to the payload's
/// `country`.
pub(crate) fn for_korean_vendor(text: &str, country: Option<&str>) -> String {
    if frozen::recipient(text, country).is_err()
        && let Some(origin) = Origin::from_calling_code(country.unwrap_or("82"))
        && let Some(e164) = unmistakable(text, origin)
    {
        return e164;
    }
    text.to_owned()
}

/// The E.164 form of a recipient that clearly means one phone number.
pub(crate) fn for_sending(text: &str, region: Region) -> Option<String> {
    let e164 = for_matching(text, region)?;

    // Nobody dials a leading 0 under the calling code 1, so this is another country's national
    // number. Without its 0, it is a stranger's.
    let is_misread = e164.starts_with("+1") && has_trunk_zero(text) && has_calling_code_1(region);
    (!is_misread).then_some(e164)
}

fn has_calling_code_1(region: Region) -> bool {
    let plan = Origin::Region(region).plan();
    plan.is_some_and(|plan| plan.calling_code() == 1)
}

/// Like [`for_sending`], but for the keys that opt-outs match, which must never become fewer.
pub(crate) fn for_matching(text: &str, region: Region) -> Option<String> {
    unmistakable(text, Origin::Region(region))
}

/// Whether a number begins with a 0 that is no exit code.
fn has_trunk_zero(text: &str) -> bool {
    let Ok(Some(digits)) = spelling::digits(&spelling::clean(text)) else {
        return false;
    };
    let is_dialled_abroad = digits.text.starts_with("00") || digits.text.starts_with("011");
    digits.text.starts_with('0') && !is_dialled_abroad
}

/// Whether a number is written with `+` or `00`, and then a calling code.
pub(crate) fn has_country_code(text: &str) -> bool {
    is_match!(r"^\D*(\+|00)\W*[1-9]", &spelling::clean(text))
}

/// A region in which `text` clearly means the number `e164`.
pub(crate) fn region_that_reads(text: &str, e164: &str) -> Option<Region> {
    let code = calling_code(e164)?.parse::<u16>().ok()?;
    let plans = phonenumber::metadata::DATABASE.by_code(&code)?;
    let mut regions = plans.iter().filter_map(|plan| plan.id().parse().ok());
    regions.find(|region| for_sending(text, *region).as_deref() == Some(e164))
}

/// The E.164 form of a text that can mean only one phone number.
fn unmistakable(text: &str, origin: Origin) -> Option<String> {
    let digits = spelling::digits(&spelling::clean(text)).ok()??;
    let phone =
        phone::best(&digits, origin).filter(|phone| phone.confidence > Confidence::Possible)?;

    // Without a prefix, only a mobile number is unmistakable. A wrong guess would send the message
    // to a stranger.
    let has_prefix = digits.has_plus || digits.text.starts_with('0');
    (has_prefix || !origin.is_korea() || phone.e164.starts_with("+8210")).then_some(phone.e164)
}

/// The country calling code of a number in E.164 form.
pub(crate) fn calling_code(e164: &str) -> Option<&str> {
    if e164.starts_with("+82") {
        return Some("82"); // without loading the numbering plans
    }

    let is_assigned = |code: &&str| {
        code.parse()
            .is_ok_and(|code| Origin::CallingCode(code).plan().is_some())
    };
    (1..=3)
        .filter_map(|digits| e164.get(1..=digits))
        .find(is_assigned)
}
