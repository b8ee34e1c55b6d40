//! The spellings in which recipients are stored, replicated and sent.

use super::plan::Origin;
use super::{Confidence, Recipient, Region, frozen, frozen_key, keys, phone, spelling};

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
    let mut meaning = match is_korea && is_plain {
        true => keys(text, region),
        false => phone::all_readings(&spelling::clean(text), Origin::Region(region)),
    };
    meaning.dedup();
    // Programs may select rows by the spelling that release 0.1.0 stored.
    let earlier = [text, &phone.e164]
        .map(frozen::canonical)
        .into_iter()
        .filter(|_| is_korea);
    earlier
        .chain([phone.e164])
        .find(|form| keys(form, region) == meaning)
        .unwrap_or_else(|| text.to_owned())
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
    let rewrite = || unmistakable(text, Origin::from_calling_code(country.unwrap_or("82"))?);
    frozen::recipient(text, country)
        .err()
        .and_then(|_| rewrite())
        .unwrap_or_else(|| text.to_owned())
}

/// The E.164 form of a recipient that clearly means one phone number.
pub(crate) fn for_sending(text: &str, region: Region) -> Option<String> {
    unmistakable(text, Origin::Region(region))
}

/// A region in which `text` clearly means the number `e164`.
pub(crate) fn region_that_reads(text: &str, e164: &str) -> Option<Region> {
    let plans =
        phonenumber::metadata::DATABASE.by_code(&calling_code(e164)?.parse::<u16>().ok()?)?;
    let mut regions = plans.iter().filter_map(|plan| plan.id().parse().ok());
    regions.find(|region| for_sending(text, *region).as_deref() == Some(e164))
}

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
