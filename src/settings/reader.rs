//! Reads settings key by key. One call names a key, its default and its parser. So a single pass
//! finds every error with its line, including unknown keys, and also lists all keys for the
//! documentation.
//!
//! A [`Section`] wraps one TOML table. Its methods do not fail: they record a problem in the shared
//! [`Notes`], and return a stand-in value so that reading can continue. A section remembers the
//! keys that it was asked for, and reports all others as unknown when it is dropped.
//!
//! # Invariants
//!
//! - **A key exists only by being read.** There is no separate schema. Code therefore reads a key
//!   even if another setting makes it irrelevant, or else it would be reported as unknown.
//! - **A stand-in value causes no second error.** A check across keys first asks
//!   [`Section::are_sound`] whether they were valid.
//! - **Every default is valid.** It is TOML text, and passes through the key's own parser.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use toml::de::{DeTable, DeValue};

use crate::base::text::invisible;

/// Keys whose values may contain any character.
pub(crate) const FREE_TEXT: [&str; 7] = [
    "text", "subject", "title", "body", "matches", "equals", "command",
];

/// An error in the settings file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// Line in the settings file, from 1.
    pub line: usize,
    /// `[section].key`; empty for a TOML syntax error.
    pub place: String,
    /// What is wrong, and what was expected.
    pub what: String,
    /// Every value is understood, but sending with them would be wrong.
    pub(crate) only_forbids_sending: bool,
}

/// A key that settings can have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Key {
    /// `[relay]`, `[[destination]]`, ...
    pub section: String,
    /// `poll`, or `quick.times` in a nested table.
    pub name: String,
    /// The default in TOML syntax; empty for a required key.
    pub default: String,
}

/// Collects the problems and keys found while reading.
#[derive(Default)]
pub(crate) struct Notes {
    problems: RefCell<Vec<Problem>>,
    keys: RefCell<Vec<Key>>,
    syntax_error_lines: RefCell<BTreeSet<usize>>,
    /// The byte offset of each line feed.
    line_ends: Vec<usize>,
    /// The lines that begin a section.
    header_lines: BTreeSet<usize>,
}

impl Notes {
    pub(crate) fn new(text: &str) -> Self {
        let header_lines = (1..)
            .zip(text.lines())
            .filter(|(_, line)| line.trim_start().starts_with('['))
            .map(|(number, _)| number)
            .collect();
        Self {
            header_lines,
            line_ends: text.match_indices('\n').map(|(at, _)| at).collect(),
            ..Self::default()
        }
    }

    /// Notes a problem at the byte offset `at`.
    pub(crate) fn problem(&self, at: usize, place: String, what: impl Into<String>) {
        let line = self.line_at(at);
        self.problems.borrow_mut().push(Problem {
            line,
            place,
            what: what.into(),
            only_forbids_sending: false,
        });
    }

    /// Notes the first syntax error of a line. The rest of the file is still checked.
    pub(crate) fn syntax_error(&self, at: usize, message: &str) {
        let is_first = self
            .syntax_error_lines
            .borrow_mut()
            .insert(self.line_at(at));
        if is_first {
            self.problem(at, String::new(), format!("is not valid TOML: {message}"));
        }
    }

    fn line_at(&self, at: usize) -> usize {
        1 + self.line_ends.partition_point(|end| *end < at)
    }

    /// The problems in the order of their lines, and the keys that were asked for.
    pub(crate) fn into_parts(self) -> (Vec<Problem>, Vec<Key>) {
        let mut problems = self.problems.into_inner();

        // On a line with a syntax error, and below a section header with one, the parser has only
        // guessed.
        let broken = self.syntax_error_lines.into_inner();
        let is_guess = |line: usize| {
            broken.contains(&line)
                || self
                    .header_lines
                    .range(..=line)
                    .next_back()
                    .is_some_and(|header| broken.contains(header))
        };
        problems.retain(|problem| problem.place.is_empty() || !is_guess(problem.line));

        problems.sort_by_key(|problem| problem.line);
        (problems, self.keys.into_inner())
    }
}

/// A TOML table. Dropping it reports every unread key as unknown.
pub(crate) struct Section<'a> {
    notes: &'a Notes,
    /// The section's header, like `[relay]`. Empty for the root.
    name: String,
    /// The key prefix of a nested table, like `quick.`.
    inside: String,
    /// The table's byte offset in the file.
    at: usize,
    /// `None` if the file lacks this table.
    table: Option<&'a DeTable<'a>>,
    /// The keys that have been asked for.
    known: RefCell<Vec<&'static str>>,
    takes_any_key: Cell<bool>,
    /// The number of problems that were noted before this section was opened.
    problems_before: usize,
}

impl<'a> Section<'a> {
    pub(crate) fn root(notes: &'a Notes, table: &'a DeTable<'a>) -> Self {
        Self::new(notes, String::new(), String::new(), 0, Some(table))
    }

    fn new(
        notes: &'a Notes,
        name: String,
        inside: String,
        at: usize,
        table: Option<&'a DeTable<'a>>,
    ) -> Self {
        Self {
            notes,
            name,
            inside,
            at,
            table,
            known: RefCell::default(),
            takes_any_key: Cell::new(false),
            problems_before: notes.problems.borrow().len(),
        }
    }

    /// The key's value or its default. The default also replaces an invalid value, so that reading
    /// can continue.
    pub(crate) fn get<T>(
        &self,
        key: &'static str,
        default: &'static str,
        read: impl Fn(&DeValue<'_>) -> Result<T, String>,
    ) -> T {
        let given = self.optional(key, default, &read);
        given.unwrap_or_else(|| read(&parsed(default)).expect("defaults are allowed"))
    }

    /// The key's value, or `None` if it is absent or invalid. `default` is only for the
    /// documentation.
    pub(crate) fn optional<T>(
        &self,
        key: &'static str,
        default: &str,
        read: impl Fn(&DeValue<'_>) -> Result<T, String>,
    ) -> Option<T> {
        let known = Key {
            section: self.name.clone(),
            name: format!("{}{key}", self.inside),
            default: default.replace('\'', "\""),
        };
        let mut keys = self.notes.keys.borrow_mut();
        if !keys.contains(&known) {
            keys.push(known);
        }
        drop(keys);

        let (value, _) = self.value(key)?;
        match read(value) {
            Ok(value) => Some(value),
            Err(what) => {
                self.problem(key, what);
                None
            }
        }
    }

    /// The value of a key that must be present. `T::default()` stands in for a missing or invalid
    /// one.
    pub(crate) fn required<T: Default>(
        &self,
        key: &'static str,
        example: &str,
        read: impl Fn(&DeValue<'_>) -> Result<T, String>,
    ) -> T {
        if !self.has(key) {
            self.missing_like(key, example);
        }
        self.optional(key, "", read).unwrap_or_default()
    }

    /// A nested table. If it is missing, all its keys have their defaults.
    pub(crate) fn table(&self, key: &'static str) -> Self {
        let (name, inside) = match self.name.as_str() {
            "" => (format!("[{key}]"), String::new()),
            "[class]" => (format!("[class.{key}]"), String::new()),
            name => (name.to_owned(), format!("{}{key}.", self.inside)),
        };

        let (table, at) = match self.value(key) {
            None => (None, self.at),
            Some((DeValue::Table(table), at)) => (Some(table), at),
            // Not quoted in the error, because it may be a credential, as in `auth = "Bearer ..."`.
            Some((DeValue::String(_), at)) => {
                self.problem(key, "is a string, expected a table");
                (None, at)
            }
            Some((other, at)) => {
                self.problem(key, wrong(other, "a table"));
                (None, at)
            }
        };

        Self::new(self.notes, name, inside, at, table)
    }

    /// The tables in an array. `None` if the key is missing or not an array.
    pub(crate) fn inner_tables(&self, key: &'static str) -> Option<Vec<Self>> {
        let (value, _) = self.value(key)?;
        let entries = value.as_array()?;
        let inside = format!("{}{key}.", self.inside);

        let mut tables = Vec::new();
        for entry in entries.iter() {
            let Some(table) = entry.get_ref().as_table() else {
                let what = wrong(entry.get_ref(), "a table");
                self.problem(key, format!("has an entry that {}", what));
                continue;
            };
            tables.push(Self::new(
                self.notes,
                self.name.clone(),
                inside.clone(),
                entry.span().start,
                Some(table),
            ));
        }
        Some(tables)
    }

    /// All sections with the header `[[key]]`.
    pub(crate) fn tables(&self, key: &'static str) -> Vec<Self> {
        let name = format!("[[{key}]]");
        let Some((value, at)) = self.value(key) else {
            return Vec::new();
        };

        let entries = value
            .as_array()
            .into_iter()
            .flat_map(|entries| entries.iter());
        let tables: Vec<Self> = entries
            .filter_map(|entry| Some((entry.get_ref().as_table()?, entry.span().start)))
            .map(|(table, at)| Self::new(self.notes, name.clone(), String::new(), at, Some(table)))
            .collect();

        if tables.is_empty() {
            self.notes.problem(
                at,
                name.clone(),
                format!("must be written as {name}, with double brackets"),
            );
        }
        tables
    }

    /// All entries of a table that accepts any key.
    pub(crate) fn entries(&self) -> Vec<(&'a str, &'a DeValue<'a>)> {
        self.takes_any_key.set(true);
        let name = self.inside.trim_end_matches('.').to_owned();
        self.notes.keys.borrow_mut().push(Key {
            section: self.name.clone(),
            name,
            default: "{}".into(),
        });

        let entries = self.table.into_iter().flat_map(|table| table.iter());
        entries
            .map(|(key, value)| (key.get_ref().as_ref(), value.get_ref()))
            .collect()
    }

    /// Keeps a key from being reported as unknown.
    pub(crate) fn allow_key(&self, key: &'static str) {
        let mut known = self.known.borrow_mut();
        if !known.contains(&key) {
            known.push(key);
        }
    }

    /// The keys that `read` asks for. Its errors are discarded.
    pub(crate) fn keys_read_by(&self, read: impl FnOnce(&Section<'_>)) -> Vec<&'static str> {
        let notes = Notes::default();
        let copy = Section::new(
            &notes,
            self.name.clone(),
            self.inside.clone(),
            self.at,
            self.table,
        );
        read(&copy);
        copy.known.borrow().clone()
    }

    pub(crate) fn has(&self, key: &str) -> bool {
        self.table.is_some_and(|table| table.contains_key(key))
    }

    /// Whether the nested table `key` has the key `inner`.
    pub(crate) fn has_nested(&self, key: &str, inner: &str) -> bool {
        let value = self.table.and_then(|table| table.get(key));
        value.is_some_and(|value| value.get_ref().get(inner).is_some())
    }

    /// The string under a key that other code reads. The key does not become a known one.
    pub(crate) fn peek(&self, key: &str) -> Option<&'a str> {
        self.table?.get(key)?.get_ref().as_str()
    }

    /// Refuses a key that people expect, with the reason why it does not exist.
    pub(crate) fn refuse(&self, key: &'static str, why: &str) {
        if self.has(key) {
            self.allow_key(key);
            self.problem(key, why);
        }
    }

    /// Refuses the key `name` if an earlier section of this `kind` has the same one.
    pub(crate) fn check_name_is_free<'n>(
        &self,
        kind: &str,
        name: &str,
        taken: impl IntoIterator<Item = &'n String>,
    ) {
        if !name.is_empty() && taken.into_iter().any(|other| other == name) {
            self.problem(
                "name",
                format!("is {name:?}, which another {kind} already uses"),
            );
        }
    }

    /// Whether the value is `"off"` instead of a table.
    pub(crate) fn is_off(&self, key: &'static str) -> bool {
        self.value(key)
            .is_some_and(|(value, _)| value.as_str() == Some("off"))
    }

    /// Whether these keys are valid, so that their values can be compared.
    pub(crate) fn are_sound(&self, keys: &[&str]) -> bool {
        let problems = self.notes.problems.borrow();
        let is_about = |problem: &Problem| {
            keys.iter()
                .any(|key| problem.place.starts_with(&self.place(key)))
        };
        !problems[self.problems_before..].iter().any(is_about)
    }

    /// Reports an error on the key's line, or on the section's if the key is absent.
    pub(crate) fn problem(&self, key: &str, what: impl Into<String>) {
        let entry = self.table.and_then(|table| table.get_key_value(key));
        let at = entry.map_or(self.at, |(key, _)| key.span().start);

        // An invisible character in the value or the key may be the cause, so the error names it.
        let value = match entry {
            Some((_, value)) if !FREE_TEXT.contains(&key) => value.get_ref().as_str(),
            _ => None,
        };
        let what = invisible::explain(what.into(), value.unwrap_or_default());
        let what = invisible::explain(what, key);

        self.notes.problem(at, self.place(key), what);
    }

    /// Reports an error that keeps the agent from starting, but leaves all values usable.
    pub(crate) fn forbid_sending(&self, key: &str, what: impl Into<String>) {
        self.problem(key, what);
        if let Some(problem) = self.notes.problems.borrow_mut().last_mut() {
            problem.only_forbids_sending = true;
        }
    }

    /// Notes a missing key, unless the key may be on a line with a syntax error.
    pub(crate) fn missing(&self, key: &str, what: impl Into<String>) {
        let first_line = self.notes.line_at(self.at);
        let may_be_unparsed = self
            .notes
            .syntax_error_lines
            .borrow()
            .range(first_line..)
            .next()
            .is_some();
        if !may_be_unparsed {
            self.problem(key, what);
        }
    }

    /// Like [`Self::missing`], with an example of the value as the advice.
    pub(crate) fn missing_like(&self, key: &str, example: &str) {
        self.missing(key, format!("is missing; for example: {key} = {example}"));
    }

    fn place(&self, key: &str) -> String {
        match self.name.as_str() {
            "" => format!("[{key}]"),
            name => format!("{name}.{}{key}", self.inside),
        }
    }

    /// Marks the key as known, and returns its value and byte offset.
    fn value(&self, key: &'static str) -> Option<(&'a DeValue<'a>, usize)> {
        self.allow_key(key);
        self.table?
            .get(key)
            .map(|value| (value.get_ref(), value.span().start))
    }
}

impl Drop for Section<'_> {
    fn drop(&mut self) {
        let known = self.known.borrow();
        for (key, _) in self.table.into_iter().flat_map(|table| table.iter()) {
            let word: &str = key.get_ref();
            if !known.contains(&word) && !self.takes_any_key.get() {
                let hint = match nearest(word, known.iter().copied()) {
                    Some(near) => format!("did you mean {near}?"),
                    None => format!("valid keys: {}", known.join(", ")),
                };
                self.problem(word, format!("is unknown; {hint}"));
            }
        }
    }
}

/// A spelling suggestion for a mistyped word.
pub(crate) fn nearest<'w>(word: &str, known: impl IntoIterator<Item = &'w str>) -> Option<&'w str> {
    let word = word.to_lowercase();
    let edits = |known: &&str| strsim::osa_distance(&word, &known.to_lowercase());
    known
        .into_iter()
        .min_by_key(edits)
        .filter(|near| edits(near) <= (word.len() / 3).max(1))
}

/// The error text "is VALUE, expected ...".
pub(crate) fn wrong(value: &DeValue<'_>, expected: &str) -> String {
    let came = match value {
        DeValue::String(text) if text.len() <= 60 => format!("{text:?}"),
        DeValue::Integer(number) => number.to_string(),
        DeValue::Boolean(answer) => answer.to_string(),
        DeValue::Array(_) => "an array".to_owned(),
        other => format!("a {}", other.type_str()),
    };
    format!("is {came}, expected {expected}")
}

fn parsed(default: &'static str) -> DeValue<'static> {
    DeValue::parse(default)
        .expect("defaults are TOML")
        .into_inner()
}
