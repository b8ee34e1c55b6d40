//! Refuses to send from a branch outside Korea that still has the Korean defaults. No region is
//! derived from the time zone, because Korean shops run on servers in other zones.

use super::{DestinationSettings, Settings};
use crate::model::recipient::Region;
use crate::settings::reader::Section;

impl Settings {
    /// Reports a region and a time zone that do not fit. `agent` is the section `[agent]`.
    pub(super) fn check_place(&self, agent: &Section<'_>) {
        if agent.are_sound(&["region", "timezone"])
            && let Some((key, what)) = self.place_error()
        {
            agent.forbid_sending(key, what);
        }
    }

    /// Whether the region fits the time zone and the destinations.
    pub(crate) fn has_plausible_place(&self) -> bool {
        self.place_error().is_none()
    }

    /// Whether it is unknown what a number without a country code means.
    pub(crate) fn lacks_region(&self) -> bool {
        self.sign_of_another_region().is_some()
    }

    /// The key to correct, and the error.
    fn place_error(&self) -> Option<(&'static str, String)> {
        if let Some(sign) = self.sign_of_another_region() {
            let what = format!(
                "is missing, although {sign}, so numbers without a country code would be read as Korean. Under [agent], write \
                 your customers' country, such as region = \"US\" or region = \"KR\", and their timezone. Unless it is KR, then \
                 import again all opt-outs that have no country code"
            );
            return Some(("region", what));
        }

        let region = self.agent.region;
        (region != Region::KOREA && self.has_korean_zone()).then(|| {
            let what = format!(
                "is Asia/Seoul, although region is {region}, so send times and sending hours would be those of Korea. Under \
                 [agent], write your customers' zone, such as timezone = \"America/Chicago\""
            );
            ("timezone", what)
        })
    }

    /// What suggests that the default region is wrong. `None` once any region is written, and while
    /// all vendors are Korean.
    fn sign_of_another_region(&self) -> Option<String> {
        let mut destinations = self.destinations.iter();
        if self.agent.has_region || destinations.clone().all(DestinationSettings::is_korean) {
            return None;
        }
        if !self.has_korean_zone() {
            return Some(format!("timezone is {}", self.agent.zone_name()));
        }

        let twilio = destinations.find(|one| one.type_name == "twilio")?;
        Some(format!("the destination {} is Twilio", twilio.name))
    }

    fn has_korean_zone(&self) -> bool {
        matches!(self.agent.zone_name(), "Asia/Seoul" | "ROK")
    }
}
