//! Reads a payload as a template's value.
//!
//! serde_json reads a whole number of over 64 bits as a float, which has lost digits. Here it stays
//! an integer, so that conditions can compare it, and `values.rs` can refuse to print it.

use std::collections::BTreeMap;

use minijinja::value::{Serde, Value};
use serde_json::value::RawValue;

use crate::base::json::place;

/// Every number with fewer digits fits in 64 bits.
const LONG_DIGITS: usize = 19;

pub(super) fn parse(json: &str) -> Result<Value, String> {
    read(json).map_err(|error| format!("payload is not JSON: {}", place(&error)))
}

fn read(json: &str) -> serde_json::Result<Value> {
    // This also limits the depth of the recursion below.
    let parsed: serde_json::Value = serde_json::from_str(json)?;

    let mut numbers = json.as_bytes().split(|byte| !byte.is_ascii_digit());
    if numbers.all(|digits| digits.len() < LONG_DIGITS) {
        return Ok(Serde(&parsed).into());
    }

    match parsed {
        serde_json::Value::Object(_) => {
            let mut pairs = Vec::new();
            for (name, field) in serde_json::from_str::<BTreeMap<String, &RawValue>>(json)? {
                pairs.push((name, read(field.get())?));
            }
            Ok(Value::from_pairs(pairs))
        }
        serde_json::Value::Array(_) => {
            let items: Vec<&RawValue> = serde_json::from_str(json)?;
            items.iter().map(|item| read(item.get())).collect()
        }
        serde_json::Value::Number(number) if number.is_f64() && !json.contains(['.', 'e', 'E']) => {
            let nearest = number.as_f64().unwrap_or_default() as i128;
            Ok(json.trim().parse().unwrap_or(nearest).into())
        }
        _ => Ok(Serde(&parsed).into()),
    }
}
