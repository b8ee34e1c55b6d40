//! Typed access to the options of a connection string. Reading an option removes it, so the
//! remaining ones are unsupported.

use std::str::FromStr;
use std::time::Duration;

use super::syntax::Keywords;

pub(super) struct Options(pub(super) Keywords);

impl Options {
    pub(super) fn text(&mut self, key: &str) -> Option<String> {
        self.0.remove(key).filter(|value| !value.is_empty())
    }

    pub(super) fn number<T: FromStr>(&mut self, key: &str) -> Result<Option<T>, String> {
        self.text(key).map(|value| parse(key, &value)).transpose()
    }

    /// A duration in the given unit. Zero and negative values select the default.
    pub(super) fn duration(
        &mut self,
        key: &str,
        unit: fn(u64) -> Duration,
    ) -> Result<Option<Duration>, String> {
        Ok(self
            .number::<i32>(key)?
            .filter(|count| *count > 0)
            .map(|count| unit(count.unsigned_abs().into())))
    }

    /// Comma-separated values. An empty one selects the default.
    pub(super) fn list<T: FromStr>(&mut self, key: &str) -> Result<Vec<Option<T>>, String> {
        let item = |item: &str| match item {
            "" => Ok(None),
            _ => parse(key, item).map(Some),
        };
        self.text(key)
            .iter()
            .flat_map(|list| list.split(','))
            .map(item)
            .collect()
    }

    pub(super) fn choice<T: Copy>(
        &mut self,
        key: &str,
        choices: &[(&str, T)],
    ) -> Result<Option<T>, String> {
        let Some(value) = self.0.remove(key) else {
            return Ok(None);
        };

        let chosen = choices
            .iter()
            .find(|(name, _)| name.eq_ignore_ascii_case(&value));
        if let Some((_, choice)) = chosen {
            return Ok(Some(*choice));
        }

        let names: Vec<&str> = choices.iter().map(|(name, _)| *name).collect();
        Err(format!(
            "has an unsupported value for `{key}`; supported: {}",
            names.join(", ")
        ))
    }

    /// Fails if an option has not been read.
    pub(super) fn refuse_unread(self) -> Result<(), String> {
        let Some(key) = self.0.keys().next() else {
            return Ok(());
        };

        let advice = match key.as_str() {
            "passfile" => "set the source's `password` instead",
            "sslpassword" => "decrypt the key with `openssl pkey` instead",
            "service" => "put the service's host and options in the URL instead",
            _ => "check its spelling, or remove it",
        };
        Err(format!(
            "has the unsupported option `{}`; {advice}",
            key.escape_debug()
        ))
    }
}

fn parse<T: FromStr>(key: &str, value: &str) -> Result<T, String> {
    value
        .parse()
        .map_err(|_| format!("has an invalid value for `{key}`"))
}
