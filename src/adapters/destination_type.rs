//! A destination's `type` decides its other keys. A wrong or missing type is guessed, so that it
//! hides no other error.

use std::cell::Cell;
use std::path::Path;

use crate::adapters::contract::AdapterType;
use crate::adapters::registry;
use crate::settings::reader::{Section, nearest, wrong};
use crate::settings::secret::{Reading, Secrets};

/// The type by which the other keys are checked. Without one, the keys of every type are allowed.
pub(super) fn read(section: &Section<'_>) -> Option<&'static AdapterType> {
    let similar = Cell::new(None);
    let declared = section.required("type", "\"bizppurio\"", |value| {
        let name = value.as_str().unwrap_or_default();
        registry::find(name).map(Some).ok_or_else(|| {
            similar.set(nearest(name, registry::TYPES.iter().map(|kind| kind.name)));
            let hint = similar.get().map(|near| format!("; did you mean {near}?"));
            wrong(value, &registry::names()) + &hint.unwrap_or_default()
        })
    });

    declared
        .or_else(|| registry::find(similar.get()?))
        .or_else(|| guess_by_keys(section))
}

/// The type that knows more of the section's keys than any other. After a tie, there is none, and
/// the keys of every type are allowed.
fn guess_by_keys(section: &Section<'_>) -> Option<&'static AdapterType> {
    let secrets = Secrets::new(Reading::Nothing, Path::new(""));
    let keys_of =
        |kind: &AdapterType| section.keys_read_by(|copy| drop((kind.read)(copy, secrets)));
    let fit = |kind: &AdapterType| keys_of(kind).iter().filter(|key| section.has(key)).count();

    let best = registry::TYPES
        .iter()
        .copied()
        .max_by_key(|kind| fit(kind))?;
    let is_unique = registry::TYPES
        .iter()
        .all(|other| other.name == best.name || fit(other) < fit(best));
    if is_unique {
        return Some(best);
    }

    for kind in registry::TYPES {
        for key in keys_of(kind) {
            section.allow_key(key);
        }
    }
    None
}
