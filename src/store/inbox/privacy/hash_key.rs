//! Random keys for the hashes that stand in for recipients.

use ring::hmac;

use crate::model::fingerprint;
use crate::store::inbox::{Meta, Turn, meta, set_meta};

impl Turn<'_> {
    /// The key with this name in `meta`, which is created on first use.
    pub(in crate::store::inbox) fn hash_key(&self, name: Meta) -> rusqlite::Result<hmac::Key> {
        let secret = match meta(self, name)? {
            Some(secret) => secret,
            None => {
                let secret = fingerprint::random::<16>();
                set_meta(self, name, &secret)?;
                secret
            }
        };
        Ok(hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()))
    }
}
