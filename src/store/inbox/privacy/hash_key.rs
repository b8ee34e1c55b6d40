//! Random keys for the hashes that stand in for recipients.

use ring::hmac;

use crate::model::fingerprint;
use crate::store::inbox::{Turn, note, set_note};

impl Turn<'_> {
    /// The key that `meta` has under this name. It is created on first use.
    pub(in crate::store::inbox) fn hash_key(&self, name: &str) -> rusqlite::Result<hmac::Key> {
        let secret = match note(self, name)? {
            Some(secret) => secret,
            None => {
                let secret = fingerprint::random::<16>();
                set_note(self, name, &secret)?;
                secret
            }
        };
        Ok(hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()))
    }
}
