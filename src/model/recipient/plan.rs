//! Numbering plans, from the `phonenumber` crate's copy of libphonenumber's metadata.
//!
//! `phonenumber::parse` is not used: it returns only one reading, and it strips the default
//! region's trunk prefix from foreign numbers, which changes Italian numbers for example. The
//! metadata is loaded on first use; ordinary Korean numbers never need it.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};

use phonenumber::Metadata;
use phonenumber::metadata::{DATABASE, Descriptor};
use regex_lite::Regex;

use super::Region;

/// Where a number is dialled from.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Origin {
    Region(Region),
    CallingCode(u16),
}

impl Origin {
    pub(super) fn from_calling_code(text: &str) -> Option<Self> {
        let origin = Self::CallingCode(text.trim().parse().ok()?);
        (origin.is_korea() || origin.plan().is_some()).then_some(origin)
    }

    pub(super) fn is_korea(self) -> bool {
        self == Self::Region(Region::KOREA) || self == Self::CallingCode(82)
    }

    pub(super) fn plan(self) -> Option<Arc<Plan>> {
        static PLANS: LazyLock<Mutex<HashMap<Origin, Arc<Plan>>>> = LazyLock::new(Mutex::default);

        let metadata = match self {
            Self::Region(region) => DATABASE.by_id(region.as_str())?,
            Self::CallingCode(code) => *DATABASE.by_code(&code)?.first()?,
        };

        let mut plans = PLANS.lock().unwrap_or_else(PoisonError::into_inner);
        let plan = plans
            .entry(self)
            .or_insert_with(|| Arc::new(Plan::new(metadata)));
        Some(plan.clone())
    }
}

/// How well a national number fits a plan.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Validity {
    Unknown,
    /// Has the general shape of the country's numbers.
    WellFormed,
    /// Lies in an assigned range.
    Assigned,
}

pub(super) struct Plan {
    metadata: &'static Metadata,
    exit_code: Option<Regex>,
    trunk_prefix: Option<Regex>,
    well_formed: Option<Regex>,
    assigned: Option<Regex>,
    toll_free: Option<Regex>,
}

impl Plan {
    fn new(metadata: &'static Metadata) -> Self {
        // Regions that share a calling code dial each other's numbers as national ones.
        let regions = DATABASE
            .by_code(&metadata.country_code())
            .unwrap_or_default();
        let prefix = |pattern: &str| Regex::new(&format!("(?x)^(?:{pattern})")).ok();

        Self {
            metadata,
            exit_code: metadata
                .international_prefix()
                .and_then(|pattern| prefix(pattern.as_str())),
            trunk_prefix: metadata
                .national_prefix_for_parsing()
                .and_then(|pattern| prefix(pattern.as_str())),
            well_formed: any_of(regions.iter().map(|region| region.descriptors().general())),
            assigned: any_of(regions.iter().flat_map(|region| number_types(region))),
            toll_free: any_of(metadata.descriptors().toll_free().into_iter()),
        }
    }

    pub(super) fn calling_code(&self) -> u16 {
        self.metadata.country_code()
    }

    /// The digits after the prefix for international calls, such as 001 or 00700 in Korea.
    pub(super) fn strip_exit_code<'a>(&self, digits: &'a str) -> Option<&'a str> {
        let exit_code = self.exit_code.as_ref()?.find(digits)?;
        Some(&digits[exit_code.end()..])
    }

    /// The national numbers that these digits may stand for: with and without trunk prefix and
    /// carrier code.
    pub(super) fn national_numbers(&self, digits: &str) -> Vec<String> {
        let stripped = self
            .metadata
            .national_prefix()
            .and_then(|prefix| digits.strip_prefix(prefix));
        let mut numbers = vec![digits.to_owned()];
        if let Some(stripped) = stripped {
            numbers.insert(usize::from(!digits.starts_with('0')), stripped.to_owned());
        }

        if let Some(prefix) = &self.trunk_prefix
            && let Some(groups) = prefix.captures(digits)
        {
            let mut number = String::new();
            if let Some(rule) = self.metadata.national_prefix_transform_rule()
                && groups.get(groups.len() - 1).is_some()
            {
                groups.expand(rule, &mut number);
            }
            numbers.push(number + &digits[groups[0].len()..]);
        }

        // Mexican mobile numbers had a 1 after the country code, and address books still have it.
        let obsolete_prefix = if self.calling_code() == 52 { '1' } else { '0' };
        // A leading 0 can also be part of the number, as in Italy.
        if let Some(without_prefix) = digits.strip_prefix(obsolete_prefix)
            && self.validity(digits) != Validity::Assigned
        {
            numbers.push(without_prefix.to_owned());
        }
        numbers
    }

    pub(super) fn is_toll_free(&self, e164: &str) -> bool {
        let national = e164.strip_prefix(&format!("+{}", self.calling_code()));
        national
            .zip(self.toll_free.as_ref())
            .is_some_and(|(national, pattern)| pattern.is_match(national))
    }

    pub(super) fn validity(&self, national: &str) -> Validity {
        let matches = |pattern: &Option<Regex>| {
            pattern
                .as_ref()
                .is_some_and(|pattern| pattern.is_match(national))
        };

        if !matches(&self.well_formed) {
            Validity::Unknown
        } else if matches(&self.assigned) {
            Validity::Assigned
        } else {
            Validity::WellFormed
        }
    }
}

pub(super) fn number_types(region: &Metadata) -> impl Iterator<Item = &Descriptor> {
    let all = region.descriptors();
    let personal = [
        all.mobile(),
        all.fixed_line(),
        all.voip(),
        all.personal_number(),
        all.pager(),
    ];
    let services = [
        all.toll_free(),
        all.premium_rate(),
        all.shared_cost(),
        all.uan(),
        all.voicemail(),
    ];
    personal.into_iter().chain(services).flatten()
}

fn any_of<'a>(descriptors: impl Iterator<Item = &'a Descriptor>) -> Option<Regex> {
    let mut patterns: Vec<&str> = descriptors
        .map(|descriptor| descriptor.national_number().as_str())
        .collect();
    patterns.sort_unstable();
    patterns.dedup();
    Regex::new(&format!("(?x)^(?:{})$", patterns.join("|"))).ok()
}
