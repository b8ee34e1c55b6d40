//! The expected schema of a shared outbox. It is parsed from the migration files, because an agent
//! may lack the privileges to create a reference schema. The same functions normalize the
//! definitions in these files and those in the server's catalog.

use crate::store::db::migrate::{POSTGRES, POSTGRES_INITIAL};
use crate::store::db::sql_text::{self, Token, source, tokens, words};
use crate::store::outbox::drift::{Kind, Object, Shape};

/// An object that the schema should have.
pub(super) struct Expected {
    pub(super) object: Object,
    definition: String,
    /// The SQL that creates or corrects the object.
    pub(super) repair: String,
}

/// The objects of a format version, in the order of their creation.
pub(super) fn objects(version: u32) -> Vec<Expected> {
    let migrations = POSTGRES
        .after(1)
        .take_while(|(next, _)| *next <= version)
        .map(|(_, sql)| sql);
    read_scripts(std::iter::once(POSTGRES_INITIAL).chain(migrations))
}

pub(super) fn of(objects: Vec<Expected>) -> Shape {
    objects
        .into_iter()
        .map(|expected| (expected.object, expected.definition))
        .collect()
}

/// The objects that the scripts create. A later definition replaces an earlier one in place.
fn read_scripts<'a>(scripts: impl Iterator<Item = &'a str>) -> Vec<Expected> {
    let mut objects: Vec<Expected> = Vec::new();
    for sql in scripts {
        let tokens = tokens(sql);
        let statements = tokens.split(|token| token.text == ";");
        for new in statements.flat_map(|statement| read_statement(sql, statement)) {
            match objects.iter_mut().find(|old| old.object == new.object) {
                Some(old) => *old = new,
                None => objects.push(new),
            }
        }
    }
    objects
}

/// The objects that a CREATE or ADD COLUMN statement defines. Other statements define none.
fn read_statement(sql: &str, statement: &[Token]) -> Vec<Expected> {
    let all = words(statement);
    let (rest, text) = match &all[..] {
        ["create", "or", "replace", rest @ ..] | ["create", rest @ ..] => {
            (rest, source(sql, &statement[all.len() - rest.len()..]))
        }
        [
            "alter",
            "table",
            "onceward",
            ".",
            table,
            "add",
            "column",
            ..,
        ] => {
            return read_column(sql, table, &statement[7..]);
        }
        _ => return Vec::new(),
    };

    let table = rest
        .windows(4)
        .find(|part| part[..2] == ["on", "onceward"])
        .map_or("", |part| part[3]);
    let create = format!("CREATE {text}");
    let replace = format!("CREATE OR REPLACE {text}");

    let mut columns = Vec::new();
    let (object, definition, repair) = match *rest {
        ["table", "onceward", ".", name, ..] => {
            for item in sql_text::list_items(statement) {
                columns.extend(read_column(sql, name, item));
            }
            (Object::table(name), String::new(), create)
        }
        ["view", "onceward", ".", name, ..] => {
            (Object::new(Kind::View, "", name), String::new(), replace)
        }
        ["function", "onceward", ".", name, ..] => {
            let body = rest
                .iter()
                .find(|word| word.starts_with("$$"))
                .map_or("", |body| body.trim_matches('$'));
            let definition = function(body, rest.contains(&"definer"));
            (Object::new(Kind::Function, "", name), definition, replace)
        }
        ["index", name, ..] => {
            let repair = format!("DROP INDEX IF EXISTS onceward.{name};\n{create}");
            (Object::new(Kind::Index, table, name), index(text), repair)
        }
        ["trigger", name, ..] => (
            Object::new(Kind::Trigger, table, name),
            trigger(&create),
            create,
        ),
        _ => return Vec::new(),
    };

    let created = Expected {
        object,
        definition,
        repair,
    };
    std::iter::once(created).chain(columns).collect()
}

/// Parses a column definition into the column and its unique constraint, if any. DEFAULT must be
/// the last clause before CHECK or UNIQUE.
fn read_column(sql: &str, table: &str, item: &[Token]) -> Vec<Expected> {
    let mut all = words(item);
    if let Some(at) = all
        .iter()
        .position(|word| matches!(*word, "check" | "constraint"))
    {
        all.truncate(at);
    }
    let [name, data_type, ..] = all[..] else {
        return Vec::new();
    };

    let is_required = all.contains(&"primary") || all.contains(&"not");
    let end = all.len() - usize::from(all.last() == Some(&"unique"));
    let default = all
        .iter()
        .position(|word| *word == "default")
        .map_or("NULL", |at| source(sql, &item[at + 1..end]));
    let is_identity = all.contains(&"identity");

    let alter = format!("ALTER TABLE onceward.{table} ALTER {name}");
    let attribute = format!(
        "FROM pg_attribute WHERE attrelid = 'onceward.{table}'::regclass AND attname = '{name}'"
    );
    let mut repair = format!(
        "ALTER TABLE onceward.{table} ADD COLUMN IF NOT EXISTS {};\n\
         IF (SELECT atttypid <> '{data_type}'::regtype {attribute}) THEN\n  \
           {alter} DROP DEFAULT, ALTER {name} TYPE {data_type} USING {name}::{data_type};\nEND IF;\n",
        source(sql, item)
    );
    repair += &if is_identity {
        format!(
            "IF (SELECT attidentity = '' {attribute}) THEN\n  \
               {alter} DROP DEFAULT, ALTER {name} SET NOT NULL;\n  {alter} ADD GENERATED ALWAYS AS IDENTITY;\n  \
               PERFORM setval(pg_get_serial_sequence('onceward.{table}', '{name}'), max({name})) FROM onceward.{table};\nEND IF"
        )
    } else if is_required {
        let filler = if default == "NULL" && data_type == "text" {
            "''"
        } else {
            default
        };
        format!(
            "UPDATE onceward.{table} SET {name} = {filler} WHERE {name} IS NULL;\n{alter} SET DEFAULT {default}, ALTER {name} SET NOT NULL"
        )
    } else {
        format!("{alter} SET DEFAULT {default}, ALTER {name} DROP NOT NULL")
    };

    let definition = column(
        data_type,
        is_required,
        if is_identity { "nextval()" } else { default },
    );
    let mut objects = vec![Expected {
        object: Object::new(Kind::Column, table, name),
        definition,
        repair,
    }];

    if all.contains(&"primary") || all.contains(&"unique") {
        let constraint = if all.contains(&"primary") {
            "PRIMARY KEY"
        } else {
            "UNIQUE"
        };
        let repair = format!("ALTER TABLE onceward.{table} ADD {constraint} ({name})");
        objects.push(Expected {
            object: Object::new(Kind::Unique, table, name),
            definition: String::new(),
            repair,
        });
    }
    objects
}

/// Normalizes a column. A computed default is reduced to the functions that it calls, because the
/// server adds casts and parentheses.
pub(super) fn column(data_type: &str, is_required: bool, default: &str) -> String {
    let data_type = match data_type {
        "character varying" => "text",
        "timestamp with time zone" => "timestamptz",
        other => other,
    };

    let default = tokens(default);
    let default = words(&default);
    let calls: Vec<&str> = default
        .windows(2)
        .filter(|pair| pair[1] == "(" && pair[0].starts_with(char::is_alphabetic))
        .map(|pair| pair[0])
        .collect();
    let constant = match default.first() {
        Some(value) if calls.is_empty() => value.trim_matches('\''),
        _ => "",
    };

    format!("{data_type} {is_required} {constant}{}", calls.join(" "))
}

pub(super) fn function(body: &str, is_security_definer: bool) -> String {
    format!("{is_security_definer} {}", sql_text::normalize(body))
}

/// Normalizes an index definition. The result says only whether it has a WHERE clause, because the
/// server rewrites the clause's text.
pub(super) fn index(sql: &str) -> String {
    words(&tokens(sql)).contains(&"where").to_string()
}

/// Normalizes a trigger to its sorted words, because the server reorders the events and adds casts
/// and parentheses.
pub(super) fn trigger(sql: &str) -> String {
    let tokens = tokens(sql);
    let mut words = words(&tokens);
    words.retain(|word| !matches!(*word, "(" | ")" | "." | ":" | "text" | "onceward"));
    words.sort_unstable();
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// This test also fails if a migration has a statement that `read_statement` cannot parse.
    #[test]
    fn the_migrations_describe_the_current_schema() {
        let sql = include_str!("../../../../schema.postgres.sql");
        let fresh = of(read_scripts([sql].into_iter()));
        assert_eq!(of(objects(POSTGRES.latest())), fresh);
        let created = fresh
            .keys()
            .filter(|object| !matches!(object.kind, Kind::Column | Kind::Unique))
            .count();
        assert_eq!(
            created,
            sql.matches("\nCREATE ").count() - sql.matches("\nCREATE SCHEMA").count()
        );
    }
}
