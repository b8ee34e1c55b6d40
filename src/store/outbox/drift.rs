//! Schema drift: how an outbox differs from the schema of its format version, typically after a
//! framework has recreated its tables.
//!
//! Each store describes both schemas as a [`Shape`]. The expected one is the schema that the
//! migration files define. Objects that only the actual schema has belong to the application.
//!
//! SQLite is checked whenever its schema changes. In PostgreSQL, the triggers are checked before
//! every claim, and the rest on a timer.
//!
//! # Invariants
//!
//! - **A drifted outbox sends nothing.** A missing or changed index stops nothing.
//! - **After a repair, the queued messages are compared with their rows** by
//!   `src/engine/relay/drift.rs`. `inbox.former_options` tells the agent's own changes from the
//!   application's.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;

use crate::model::reason::ReasonCode;

/// The most differences that a message names.
const MAX_LISTED: usize = 5;

/// The kinds of schema object, in the order in which they must be created.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Kind {
    Table,
    Column,
    Unique,
    View,
    Function,
    Trigger,
    Row,
    Index,
}

/// A part of a schema.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Object {
    pub(crate) kind: Kind,
    /// Empty for a function or a view.
    pub(crate) table: String,
    pub(crate) name: String,
}

/// Each object with its normalized definition.
pub(crate) type Shape = BTreeMap<Object, String>;

/// An expected object that is missing, or has another definition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Difference {
    pub(crate) object: Object,
    pub(crate) is_missing: bool,
}

/// The result of comparing an outbox with its expected schema. The default is an intact schema.
#[derive(Clone, Default, Debug)]
pub struct Drift {
    /// The format version that the schema was compared with.
    pub(crate) version: u32,
    pub(crate) differences: Vec<Difference>,
    /// Whether the schema was repaired, and the agent has yet to compare its queued messages with
    /// their rows.
    pub(crate) was_repaired: bool,
}

impl Object {
    pub(crate) fn new(kind: Kind, table: &str, name: &str) -> Self {
        Self {
            kind,
            table: table.to_owned(),
            name: name.to_owned(),
        }
    }

    pub(crate) fn table(name: &str) -> Self {
        Self::new(Kind::Table, name, name)
    }
}

impl Drift {
    pub(crate) fn between(version: u32, expected: &Shape, actual: &Shape) -> Self {
        let differences = expected
            .iter()
            .filter(|(object, definition)| actual.get(object) != Some(definition))
            .map(|(object, _)| Difference {
                object: object.clone(),
                is_missing: !actual.contains_key(object),
            })
            .collect();

        Self {
            version,
            differences,
            was_repaired: false,
        }
    }

    /// Compares `actual` with each of `versions`, and returns the smallest drift. Of equally close
    /// versions, it chooses the earliest. The version must be guessed because a schema dump omits
    /// the row that stores it.
    pub(crate) fn from_closest<E>(
        versions: RangeInclusive<u32>,
        actual: &Shape,
        expected: impl Fn(u32) -> Result<Shape, E>,
    ) -> Result<Self, E> {
        let compare = |version| Ok(Self::between(version, &expected(version)?, actual));

        let mut closest = compare(*versions.start())?;
        for version in versions.skip(1) {
            if closest.is_empty() {
                break;
            }
            let drift = compare(version)?;
            if drift.differences.len() < closest.differences.len() {
                closest = drift;
            }
        }

        Ok(closest)
    }

    pub(crate) fn add_missing_row(&mut self, table: &str, name: &str) {
        self.differences.push(Difference {
            object: Object::new(Kind::Row, table, name),
            is_missing: true,
        });
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.differences.is_empty()
    }

    /// Whether anything but an index differs. An index affects only speed.
    pub(crate) fn stops_sending(&self) -> bool {
        self.objects().any(|object| object.kind != Kind::Index)
    }

    pub(crate) fn objects(&self) -> impl Iterator<Item = &Object> {
        self.differences.iter().map(|difference| &difference.object)
    }

    pub(crate) fn lacks_table(&self, name: &str) -> bool {
        self.objects()
            .any(|object| object.kind == Kind::Table && object.name == name)
    }

    /// The reason to show for the source, or `None` if its schema is intact.
    pub(crate) fn reason(&self, source: &str) -> Option<String> {
        if self.is_empty() {
            return None;
        }

        let effect = if self.stops_sending() {
            "Its messages are not sent"
        } else {
            "It may be slow"
        };
        Some(ReasonCode::SourceDrift.with(format_args!(
            "its schema has drifted: {self}. {effect} until you run `onceward migrate {source}`"
        )))
    }
}

impl fmt::Display for Drift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A missing table implies that its columns, indexes and triggers are missing.
        let is_implied =
            |object: &Object| object.kind != Kind::Table && self.lacks_table(&object.table);
        let mut parts: Vec<String> = self
            .differences
            .iter()
            .filter(|one| !is_implied(&one.object))
            .map(ToString::to_string)
            .collect();

        if parts.len() > MAX_LISTED {
            let more = parts.drain(MAX_LISTED..).count();
            parts.push(format!("and {more} more"));
        }
        f.write_str(&parts.join(", "))
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Object { kind, table, name } = &self.object;
        f.write_str(if self.is_missing {
            "missing "
        } else {
            "changed "
        })?;

        match kind {
            Kind::Table => write!(f, "table {name}"),
            Kind::Column => write!(f, "column {table}.{name}"),
            Kind::Unique => write!(f, "UNIQUE on {table}.{name}"),
            Kind::View => write!(f, "view {name}"),
            Kind::Function => write!(f, "function {name}"),
            Kind::Trigger => write!(f, "trigger {name}"),
            Kind::Row => write!(f, "row {name} in {table}"),
            Kind::Index => write!(f, "index {name}"),
        }
    }
}
