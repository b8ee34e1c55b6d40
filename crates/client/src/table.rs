//! The name of the outbox table. All SQL is written for the name `outbox`, and renamed just before
//! it runs.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use rusqlite::{CachedStatement, Connection};

const DEFAULT: &str = "outbox";

/// Finds the name from the schema. It is not stored in a row, because schema dumps lose rows. The
/// second query covers a dropped conflict table.
const FIND: &str = "
    SELECT substr(name, 1, length(name) - length('_conflict')) FROM sqlite_master
     WHERE type = 'table' AND name GLOB '*_conflict' AND sql LIKE '%dedup_key%' AND sql LIKE '%not_before_ms%'
    UNION ALL
    SELECT name FROM sqlite_master
     WHERE type = 'table' AND sql LIKE '%dedup_key%' AND sql LIKE '%not_before_ms%'
       AND name || '_meta' IN (SELECT name FROM sqlite_master)";

/// The name of the outbox table in a SQLite database, `outbox` by default. It is also the prefix of
/// the other tables, indexes and triggers, as in `NAME_meta`. A database has one outbox.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TableName(Cow<'static, str>);

/// The text cannot be used as a [`TableName`].
#[derive(Clone, Debug, thiserror::Error)]
#[error(
    "invalid table name {0:?}: use up to 40 lower-case letters, digits and _, start with a letter, and avoid SQL keywords"
)]
pub struct InvalidTableName(String);

impl TableName {
    /// The name of the outbox in a database, if it has one. An application's own table called
    /// `outbox` does not count.
    pub fn find(connection: &Connection) -> rusqlite::Result<Option<Self>> {
        let has_default_name = connection
            .column_exists(None, "outbox_conflict", "not_before_ms")
            .unwrap_or(false);
        if has_default_name {
            return Ok(Some(Self::default()));
        }

        let names: Vec<String> = connection
            .prepare_cached(FIND)?
            .query_map([], |row| row.get(0))?
            .collect::<Result<_, _>>()?;
        Ok(names
            .into_iter()
            .find(|name| is_identifier(name))
            .map(|name| Self(name.into())))
    }

    /// Replaces `outbox` with this name in the words `outbox` and `outbox_*`, including those in
    /// string literals.
    pub fn rename<'a>(&self, sql: &'a str) -> Cow<'a, str> {
        if self.0 == DEFAULT {
            return sql.into();
        }

        let mut renamed = String::with_capacity(sql.len());
        for word in sql.split_inclusive(|c: char| !c.is_alphanumeric() && c != '_') {
            if let Some(rest) = word.strip_prefix(DEFAULT)
                && !rest.starts_with(char::is_alphanumeric)
            {
                renamed.extend([&self.0, rest]);
            } else {
                renamed.push_str(word);
            }
        }
        renamed.into()
    }

    /// The SQL that creates an outbox with this name.
    pub fn schema(&self) -> String {
        let part = include_str!("../schema.sql")
            .split("-- part: ")
            .find_map(|part| part.strip_prefix("outbox\n"));
        self.rename(part.unwrap_or_default()).into_owned()
    }
}

impl Default for TableName {
    fn default() -> Self {
        Self(DEFAULT.into())
    }
}

impl fmt::Display for TableName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for TableName {
    type Err = InvalidTableName;

    fn from_str(name: &str) -> Result<Self, InvalidTableName> {
        // Names are not quoted in SQL, so a trial run lets SQLite reject its reserved words.
        let trial = format!(
            "CREATE TABLE {name} (id); CREATE TABLE {name}_meta (id); DELETE FROM {name} WHERE {name}.id"
        );
        let is_valid = is_identifier(name)
            && !matches!(name, "new" | "old" | "excluded" | "json_each")
            && Connection::open_in_memory()
                .and_then(|memory| memory.execute_batch(&trial))
                .is_ok();

        if is_valid {
            Ok(Self(name.to_owned().into()))
        } else {
            Err(InvalidTableName(name.to_owned()))
        }
    }
}

fn is_identifier(name: &str) -> bool {
    name.len() <= 40
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name
            .chars()
            .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
}

/// Prepares a statement for the outbox of this database, whatever its name.
pub(crate) fn prepare<'a>(
    connection: &'a Connection,
    sql: &str,
) -> rusqlite::Result<CachedStatement<'a>> {
    connection.prepare_cached(&TableName::find(connection)?.unwrap_or_default().rename(sql))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Message, Outbox};

    #[test]
    fn only_plain_identifiers_are_names() {
        for name in [
            "",
            "order",
            "new",
            "sqlite",
            "Sms",
            "1st",
            "a b",
            "a;--",
            "문자",
            &"a".repeat(41),
        ] {
            assert!(name.parse::<TableName>().is_err(), "{name}");
        }
    }

    #[test]
    fn a_named_outbox_is_found_beside_an_unrelated_table() {
        for name in ["sms", "sms_outbox", "outbox_2"] {
            let mut connection = Connection::open_in_memory().expect("opened");
            connection
                .execute_batch("CREATE TABLE outbox (dedup_key); CREATE TABLE outbox_meta (x)")
                .expect("created");
            Outbox::install_as(&mut connection, &name.parse().expect("valid")).expect("installed");
            Outbox::install_as(&mut connection, &"second".parse().expect("valid"))
                .expect_err("one outbox only");
            let tx = connection.transaction().expect("begun");
            Outbox::enqueue(&tx, &Message::new("a", "K", "1", "text".into())).expect("enqueued");
            let count = |sql: &str| tx.query_row(sql, [], |row| row.get::<_, i64>(0));
            assert_eq!(count(&format!("SELECT count(*) FROM {name}")), Ok(1));
            assert_eq!(
                count(&format!(
                    "SELECT count(*) FROM sqlite_master WHERE name NOT GLOB '*{name}*'"
                )),
                Ok(2)
            );
        }
    }
}
