//! Notices a branch outside Korea that still has the Korean defaults. That is only a guess, because
//! Korean shops run on servers in other zones, so it never does more than warn.

use super::Settings;
use crate::model::recipient::Region;

const SET_REGION: &str = "Set region under [agent], such as \"US\" or \"KR\", restart the agent, and only then add such opt-outs again";

impl Settings {
    /// The warning of `check` and of the agent's start.
    pub(crate) fn region_warning(&self) -> Option<String> {
        if let Some(sign) = self.sign_of_another_region() {
            return Some(format!(
                "[agent] region is not set, although {sign}. A number without a country code is read as Korean, also in an opt-out. {SET_REGION}"
            ));
        }

        let region = self.agent.region;
        (region != Region::KOREA && self.has_korean_zone()).then(|| {
            format!(
                "[agent] region is {region}, but timezone is Asia/Seoul, so send times and sending hours are those of Korea. \
                 Set timezone to your customers' zone, such as \"America/Chicago\", and run `onceward reload`"
            )
        })
    }

    /// The warning for an opt-out that has no country code.
    pub(crate) fn national_opt_out_warning(&self) -> Option<String> {
        self.sign_of_another_region().map(|_| {
            format!(
                "A number without a country code is read as Korean, so its opt-out does not block that number in another country. {SET_REGION}."
            )
        })
    }

    /// What suggests that the default region is wrong. `None` once any region is written.
    fn sign_of_another_region(&self) -> Option<String> {
        if self.agent.has_region {
            return None;
        }
        if !self.has_korean_zone() {
            return Some(format!("timezone is {}", self.agent.zone_name()));
        }

        let mut destinations = self.destinations.iter();
        let twilio = destinations.find(|one| one.type_name == "twilio")?;
        Some(format!("the destination {} is Twilio", twilio.name))
    }

    fn has_korean_zone(&self) -> bool {
        matches!(self.agent.zone_name(), "Asia/Seoul" | "ROK")
    }
}
