//! An alias stands for an erased recipient in `suppress`: `erased:SALT:HASH`. It is stored and
//! replicated like any other recipient, and includes its salt, so that every agent can match it. It
//! avoids digits, because they could be read as a phone number.

use ring::hmac;
use rusqlite::{Connection, OptionalExtension};

use crate::model::recipient::{self, Region};
use crate::store::db::Lossy;

const PREFIX: &str = "erased:";

/// The alias for `key`, a normalised recipient. Aliases are stored, so this format must not change.
pub(super) fn alias(salt: &str, key: &str) -> String {
    let secret = hmac::Key::new(hmac::HMAC_SHA256, salt.as_bytes());
    let hash = hmac::sign(&secret, key.as_bytes());
    format!("{PREFIX}{salt}:{}", letters(hash))
}

/// The first 16 bytes of a hash, as 32 letters from `a` to `p`.
pub(super) fn letters(hash: hmac::Tag) -> String {
    hash.as_ref()[..16]
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .map(|half| char::from(b'a' + half))
        .collect()
}

pub(crate) fn is_alias(text: &str) -> bool {
    text.strip_prefix(PREFIX)
        .and_then(|rest| rest.split_once(':'))
        .is_some_and(|(salt, hash)| salt.len() == 32 && hash.len() == 32)
}

/// The distinct salts of the aliases among the opt-outs: at most one per agent, and usually none.
pub(crate) struct Salts(Vec<String>);

impl Salts {
    pub(super) fn in_index(inbox: &Connection) -> rusqlite::Result<Self> {
        Self::read(
            inbox,
            "SELECT recipient FROM opt_out WHERE recipient > ?1 AND recipient < 'erased;' AND recipient NOT GLOB '*[^a-z:]*' ORDER BY 1 LIMIT 1",
        )
    }

    pub(crate) fn in_suppress(outbox: &Connection) -> rusqlite::Result<Self> {
        Self::read(
            outbox,
            "SELECT recipient FROM suppress WHERE recipient > ?1 AND recipient < 'erased;' AND recipient NOT GLOB '*[^a-z:]*' ORDER BY 1 LIMIT 1",
        )
    }

    /// Reads the salts with one index seek each. Seeking to `SALT;` skips that salt's aliases,
    /// because `;` sorts right after `:`.
    fn read(database: &Connection, sql: &str) -> rusqlite::Result<Self> {
        let mut next = database.prepare_cached(sql)?;
        let mut salts = Vec::new();
        let mut after = PREFIX.to_owned();

        while let Some(found) = next
            .query_row([&after], |row| row.lossy::<String>(0))
            .optional()?
        {
            let salt = found.split(':').nth(1).unwrap_or_default();
            let end = if is_alias(&found) {
                format!("{PREFIX}{salt};")
            } else {
                found.clone()
            };
            if end <= after {
                return Err(crate::store::db::other(
                    "an opt-out that begins with `erased:` is not valid UTF-8. Delete it from suppress",
                ));
            }

            after = end;
            if is_alias(&found) {
                salts.push(salt.to_owned());
            }
        }
        Ok(Self(salts))
    }

    pub(crate) fn aliases(&self, key: &str) -> Vec<String> {
        self.0.iter().map(|salt| alias(salt, key)).collect()
    }

    /// Returns `keys` (normalised recipients), followed by the normalised form of each one's alias
    /// under every salt.
    pub(crate) fn expand(&self, mut keys: Vec<String>) -> Vec<String> {
        let aliases: Vec<String> = keys.iter().flat_map(|key| self.aliases(key)).collect();
        keys.extend(
            aliases
                .iter()
                .flat_map(|alias| recipient::keys(alias, Region::KOREA)),
        );
        keys
    }
}
