//! Reads the fields of a JSON object one by one. Serde's own errors would quote values, which may
//! be personal data.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::value::RawValue;

use super::{ContentError, quoted_name};
use crate::base::json;

/// The fields that have not been read yet. `null` counts as absent, because SQL's `json_object`
/// writes it for a missing value.
pub(super) struct Fields<'a> {
    /// The object's name in errors, such as `payload.alimtalk`.
    path: String,
    values: BTreeMap<String, &'a RawValue>,
}

impl<'a> Fields<'a> {
    pub(super) fn parse(path: String, json: &'a str) -> Result<Self, ContentError> {
        match serde_json::from_str(json) {
            Ok(values) => Ok(Self { path, values }),
            Err(_) => Err(ContentError::invalid(format_args!(
                "{path} must be a JSON object"
            ))),
        }
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.values.contains_key(key)
    }

    pub(super) fn take<T: Deserialize<'a>>(
        &mut self,
        key: &str,
        expected: &str,
    ) -> Result<Option<T>, ContentError> {
        let Some(value) = self.values.remove(key) else {
            return Ok(None);
        };
        serde_json::from_str(value.get()).map_err(|error| {
            let path = &self.path;
            if json::is_half_character(&error) {
                return ContentError::half_character(format_args!("{path}.{key}"));
            }
            ContentError::invalid(format_args!("{path}.{key} must be {expected}"))
        })
    }

    pub(super) fn text(&mut self, key: &str) -> Result<Option<String>, ContentError> {
        self.take(key, "a string")
    }

    pub(super) fn required_text(&mut self, key: &str) -> Result<String, ContentError> {
        let text = self.text(key)?.filter(|text| !text.trim().is_empty());
        text.ok_or_else(|| ContentError::missing(format_args!("{} has no {key:?}", self.path)))
    }

    pub(super) fn object(&mut self, key: &str) -> Result<Option<Self>, ContentError> {
        let Some(value) = self.take::<&RawValue>(key, "an object")? else {
            return Ok(None);
        };

        // PHP encodes an empty map as a list.
        let json = if value.get() == "[]" {
            "{}"
        } else {
            value.get()
        };
        Self::parse(format!("{}.{key}", self.path), json).map(Some)
    }

    /// The objects of a list, each turned into a `T` by `read`.
    pub(super) fn objects<T>(
        &mut self,
        key: &str,
        read: fn(Self) -> Result<T, ContentError>,
    ) -> Result<Vec<T>, ContentError> {
        let items: Vec<&RawValue> = self.take(key, "a list")?.unwrap_or_default();
        let objects: Vec<Self> = items
            .into_iter()
            .enumerate()
            .map(|(index, item)| Self::parse(format!("{}.{key}[{index}]", self.path), item.get()))
            .collect::<Result<_, _>>()?;
        objects.into_iter().map(read).collect()
    }

    /// The name and the JSON text of each field that has not been read.
    pub(super) fn remaining(&self) -> impl Iterator<Item = (&str, &str)> {
        self.values
            .iter()
            .map(|(key, value)| (key.as_str(), value.get()))
            .filter(|(_, json)| *json != "null")
    }

    /// Fails if a field is left. `expected` lists the valid ones.
    pub(super) fn finish(self, expected: &str) -> Result<(), ContentError> {
        let Some((key, _)) = self.remaining().next() else {
            return Ok(());
        };

        let path = &self.path;
        let key = quoted_name(key);
        Err(ContentError::invalid(format_args!(
            "{path} has an unexpected field {key}; it takes {expected}"
        )))
    }
}
