//! Outside production, only `allowed_recipients` receive messages. The relay, the dispatcher and
//! the worker all check this, so that a bug in one of them cannot send a test message to a
//! customer.

use super::number::canonical;
use crate::model::message::Message;
use crate::model::recipient::{self, Region};

/// The recipients that an agent may send to.
#[derive(Clone, Debug)]
pub(crate) struct Environment {
    is_production: bool,
    allowed: Vec<String>,
    /// Only the most likely reading of each entry, so that an ambiguous entry cannot allow another
    /// person's number.
    allowed_keys: Vec<String>,
    region: Region,
}

impl Environment {
    pub(crate) fn in_region(
        environment: &str,
        allowed_recipients: &[String],
        region: Region,
    ) -> Self {
        let allowed = allowed_recipients
            .iter()
            .map(|recipient| canonical(recipient))
            .collect();
        let allowed_keys = allowed_recipients
            .iter()
            .map(|text| recipient::keys(text, region).swap_remove(0))
            .collect();

        Self {
            is_production: environment == "production",
            allowed,
            allowed_keys,
            region,
        }
    }

    /// Like [`Environment::allows`], for the number that the message is sent to.
    pub(super) fn allows_message(&self, message: &Message) -> bool {
        if self.is_production {
            return true;
        }

        let number =
            recipient::number_in_other_region(&message.recipient, &message.payload, self.region);
        self.allows(number.as_ref().unwrap_or(&message.recipient))
    }

    /// Whether this recipient may receive messages.
    pub(crate) fn allows(&self, recipient: &str) -> bool {
        if self.is_production || self.allowed.contains(&canonical(recipient)) {
            return true;
        }

        let keys = recipient::keys(recipient, self.region);
        keys.first()
            .is_some_and(|key| self.allowed_keys.contains(key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_production_sends_to_everybody() {
        let listed = [
            "010-0000-0001".to_owned(),
            "store-1".to_owned(),
            "+1 212 555 0100".to_owned(),
        ];
        for (environment, recipient, allowed) in [
            ("production", "01099999999", true),
            ("staging", "01099999999", false),
            ("staging", "01000000001", true),
            ("staging", "+82 10 0000 0001", true),
            ("staging", "+1-212-555-0100", true),
            ("staging", "store-1", true),
            ("staging", "store1", false),
            ("Production", "01099999999", false),
            ("staging", "", false),
        ] {
            assert_eq!(
                Environment::in_region(environment, &listed, Region::KOREA).allows(recipient),
                allowed,
                "{environment} {recipient}"
            );
        }
        assert!(!Environment::in_region("test", &[], Region::KOREA).allows("01000000001"));
    }
}
