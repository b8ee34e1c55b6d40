//! Text in a database whose encoding is not UTF8.
//!
//! An encoding such as EUC_KR or LATIN1 lacks most characters, and a write with one of them fails.
//! SQL_ASCII stores any bytes, and a read of those that are not UTF-8 fails. The relay would repeat
//! either forever. A user-defined character of EUC_KR has no Unicode, and still fails the read of a message.
//!
//! # Invariants
//!
//! - **No note, reason or vendor's text fails a write.** The database's copy has `?` or a JSON escape
//!   for each character that it lacks.
//! - **A key or a payload is never altered.**

use std::borrow::Cow;
use std::collections::BTreeSet;

use regex_lite::{NoExpand, Regex};
use tokio_postgres::types::{FromSql, Type};
use tokio_postgres::{Client, Error, Row};

use crate::store::inbox::BINARY_KEY_PREFIX;

/// Some characters that the database cannot store.
pub(super) struct Lacking(BTreeSet<char>);

impl Lacking {
    /// Those among the characters of `texts`. Call it in a transaction, which it does not disturb.
    pub(super) async fn among<'a>(
        client: &Client,
        texts: impl IntoIterator<Item = &'a str>,
    ) -> Result<Self, Error> {
        let signs = texts.into_iter().flat_map(str::chars);
        let mut signs = BTreeSet::from_iter(signs.filter(|sign| !sign.is_ascii()));

        if !signs.is_empty() {
            let refused = refused_among(client, &signs).await?;
            signs.retain(|sign| refused.contains(&in_hex(sign)));
        }

        // No encoding can hold NUL.
        signs.insert('\0');
        Ok(Self(signs))
    }

    pub(super) fn spares(&self, text: &str) -> bool {
        !text.chars().any(|sign| self.0.contains(&sign))
    }

    pub(super) fn replace_in(&self, text: &str) -> String {
        let text = text.replace('\0', " ");
        text.replace(|sign| self.0.contains(&sign), "?")
    }

    /// JSON with the same value. It can have these characters only inside its strings.
    pub(super) fn escape_in(&self, json: &str) -> String {
        let mut escaped = String::new();
        for sign in json.chars() {
            if self.0.contains(&sign) {
                for unit in sign.encode_utf16(&mut [0; 2]) {
                    escaped += &format!("\\u{unit:04x}");
                }
            } else {
                escaped.push(sign);
            }
        }
        escaped
    }
}

fn in_hex(sign: &char) -> String {
    hex::encode(sign.to_string())
}

/// Asks the server, because only it knows its conversion tables. Returns the characters in hex.
async fn refused_among(client: &Client, signs: &BTreeSet<char>) -> Result<Vec<String>, Error> {
    let is_utf8 = "SELECT getdatabaseencoding() = 'UTF8'";
    if client.query_typed_one(is_utf8, &[]).await?.try_get(0)? {
        return Ok(Vec::new());
    }

    let signs = Vec::from_iter(signs.iter().map(in_hex)).join(",");
    let convert_each = format!(
        "DO $$ DECLARE sign text; refused text[] := '{{}}'; BEGIN
           FOREACH sign IN ARRAY '{{{signs}}}'::text[] LOOP
             BEGIN PERFORM convert_from(decode(sign, 'hex'), 'UTF8');
             EXCEPTION WHEN data_exception THEN refused := refused || sign; END;
           END LOOP;
           PERFORM set_config('onceward.refused', refused::text, true);
         END $$"
    );
    client.batch_execute(&convert_each).await?;

    let refused = "SELECT current_setting('onceward.refused')::text[]";
    client.query_typed_one(refused, &[]).await?.try_get(0)
}

/// The database's copies of some notes or reasons. Call it in a transaction.
pub(super) async fn storable<'a>(
    client: &Client,
    texts: impl IntoIterator<Item = Option<&'a str>>,
) -> Result<Vec<Option<String>>, Error> {
    let texts = Vec::from_iter(texts);
    let lacking = Lacking::among(client, texts.iter().flatten().copied()).await?;

    let copy = |text: Option<&str>| text.map(|text| lacking.replace_in(text));
    Ok(texts.into_iter().map(copy).collect())
}

/// A select list that gets text columns under their own names, as [`Bytes`].
pub(super) fn as_bytes(columns: &[&str]) -> String {
    let target =
        "CASE getdatabaseencoding() WHEN 'SQL_ASCII' THEN 'SQL_ASCII' ELSE 'UTF8' END::name";
    let select = |column: &&str| format!("convert_to({column}, {target}) AS {column}");
    Vec::from_iter(columns.iter().map(select)).join(", ")
}

/// A text that may not be UTF-8.
pub(super) struct Bytes<'a>(&'a [u8]);

impl Bytes<'_> {
    pub(super) fn is_utf8(&self) -> bool {
        str::from_utf8(self.0).is_ok()
    }

    pub(super) fn lossy(&self) -> String {
        String::from_utf8_lossy(self.0).into_owned()
    }

    /// A `dedup_key` as the inbox stores it.
    pub(super) fn key(&self) -> String {
        match str::from_utf8(self.0) {
            Ok(text) => text.to_owned(),
            Err(_) => format!("{BINARY_KEY_PREFIX}{}", hex::encode(self.0)),
        }
    }
}

impl<'a> FromSql<'a> for Bytes<'a> {
    fn from_sql(_: &Type, raw: &'a [u8]) -> Result<Self, Box<dyn std::error::Error + Sync + Send>> {
        Ok(Self(raw))
    }

    fn accepts(column: &Type) -> bool {
        *column == Type::BYTEA
    }
}

/// The [`Bytes::key`] in a row's column `dedup_key`.
pub(super) fn key_of(row: &Row) -> String {
    row.get::<_, Bytes<'_>>("dedup_key").key()
}

/// Makes a statement undo [`Bytes::key`] for its parameter `$number`, which is the array `keys`.
pub(super) fn with_keys<'a>(sql: &'a str, number: u8, keys: &[impl AsRef<str>]) -> Cow<'a, str> {
    if !keys
        .iter()
        .any(|key| key.as_ref().starts_with(BINARY_KEY_PREFIX))
    {
        return sql.into();
    }

    let original = original_key("key");
    let all = format!(
        "ARRAY(SELECT {original} FROM unnest(${number}) WITH ORDINALITY AS given (key, nth) ORDER BY nth)"
    );
    replace_parameter(sql, number, &all)
}

/// Like [`with_keys`], for a statement whose `$1` is one key.
pub(super) fn with_key<'a>(sql: &'a str, key: &str) -> Cow<'a, str> {
    if key.starts_with(BINARY_KEY_PREFIX) {
        replace_parameter(sql, 1, &original_key("$1"))
    } else {
        sql.into()
    }
}

fn original_key(key: &str) -> String {
    format!(
        "(CASE WHEN getdatabaseencoding() = 'SQL_ASCII' AND {key} ~ '^{BINARY_KEY_PREFIX}([0-9a-f]{{2}})+$'
               THEN convert_from(decode(split_part({key}, ':', 2), 'hex'), 'SQL_ASCII') ELSE {key} END)"
    )
}

fn replace_parameter<'a>(sql: &'a str, number: u8, expression: &str) -> Cow<'a, str> {
    let parameter = Regex::new(&format!(r"\${number}\b")).expect("the pattern is valid");
    parameter.replace_all(sql, NoExpand(expression))
}
