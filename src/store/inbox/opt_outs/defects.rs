//! Finds opt-outs that can never match a message. Each distinct [`Shape`] is checked once, so more
//! rows do not make this slower.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::{Connection, OptionalExtension, params};
use serde::{Deserialize, Serialize};

use crate::config::Settings;
use crate::policy::channel;
use crate::policy::consent::OptOut;
use crate::policy::opt_out_validity::{Defect, RecipientKind, defect};
use crate::store::inbox::rules::names::Names;

const IDS_MAX: usize = 20;
/// Maximum number of shapes to check. There are more only if opt-outs were imported into the wrong
/// columns.
const SHAPES_MAX: usize = 1_000;

/// The parts of an opt-out that decide whether it is valid: the kind of recipient, and the scope.
#[derive(Serialize, Deserialize)]
pub(super) struct Shape {
    pub kind: RecipientKind,
    pub scope: OptOut,
}

impl Shape {
    /// The current name of the destination that the opt-out is limited to. Empty if it covers all.
    fn destination(&self, names: &Names) -> String {
        let written = self.scope.destination.trim().to_ascii_lowercase();
        names.current(&written).to_owned()
    }

    /// The value for `opt_out.shape`. `None` if the row is valid under any settings.
    pub(super) fn stored(&self) -> Option<String> {
        let is_general =
            self.scope.destination.is_empty() && channel::is_built_in(&self.scope.channel);
        if self.kind == RecipientKind::Phone && is_general {
            return None;
        }
        Some(serde_json::json!(self).to_string())
    }
}

/// The opt-outs that have one defect.
pub(crate) struct DefectiveRows {
    pub defect: Defect,
    ids: Vec<i64>,
    is_shared: bool,
}

impl DefectiveRows {
    /// The alert's headline. It also identifies the alert, so it must stay the same while the
    /// defect lasts.
    pub(crate) fn headline(&self) -> String {
        let problem = match self.defect {
            Defect::Unreadable => "an unreadable recipient",
            Defect::NotAPhoneNumber => "an invalid phone number",
            Defect::Destination => "an unknown destination",
            Defect::Channel => "an invalid channel",
            Defect::CustomChannel => "an unknown channel",
        };
        format!("Some opt-outs have {problem}")
    }

    pub(crate) fn cause(&self) -> String {
        let ids: Vec<String> = self.ids.iter().take(IDS_MAX).map(i64::to_string).collect();
        let more = if self.ids.len() > IDS_MAX {
            " and more"
        } else {
            ""
        };
        format!(
            "{} {}{more} of table suppress in outbox.db: {}",
            self.rows(),
            ids.join(", "),
            self.defect
        )
    }

    pub(crate) fn remedy(&self) -> String {
        let shared =
            " on each server, or insert the same values into onceward.suppress with opt_in = true";
        format!(
            "Update or delete the {} by id{}",
            self.rows(),
            if self.is_shared { shared } else { "" }
        )
    }

    fn rows(&self) -> &'static str {
        if self.ids.len() == 1 { "row" } else { "rows" }
    }
}

pub(crate) fn defective_rows(
    inbox: &Connection,
    settings: &Settings,
) -> rusqlite::Result<Vec<DefectiveRows>> {
    let names = Names::under(inbox, settings)?;
    let mut ids = inbox.prepare_cached("SELECT id FROM opt_out WHERE shape = ?1 LIMIT ?2")?;

    let mut found = BTreeMap::<Defect, Vec<i64>>::new();
    for stored in stored_shapes(inbox)? {
        let shape_defect = match serde_json::from_str::<Shape>(&stored) {
            Ok(mut shape) => {
                shape.scope.destination = shape.destination(&names);
                defect(shape.kind, &shape.scope, settings)
            }
            Err(_) => Some(Defect::Unreadable),
        };
        if let Some(defect) = shape_defect {
            for id in ids.query_map(params![stored, IDS_MAX as i64 + 1], |row| row.get(0))? {
                found.entry(defect).or_default().push(id?);
            }
        }
    }

    for ids in found.values_mut() {
        ids.sort_unstable();
    }
    let is_shared = !settings.sources.is_empty();
    Ok(found
        .into_iter()
        .map(|(defect, ids)| DefectiveRows {
            defect,
            ids,
            is_shared,
        })
        .collect())
}

/// The destinations that have opt-outs of their own, which stop matching once a route leaves them.
pub(crate) fn limited_to(
    inbox: &Connection,
    settings: &Settings,
) -> rusqlite::Result<BTreeSet<String>> {
    let names = Names::under(inbox, settings)?;
    Ok(stored_shapes(inbox)?
        .iter()
        .filter_map(|stored| serde_json::from_str::<Shape>(stored).ok())
        .map(|shape| shape.destination(&names))
        .filter(|name| !name.is_empty())
        .collect())
}

/// The distinct values of `opt_out.shape`.
fn stored_shapes(inbox: &Connection) -> rusqlite::Result<Vec<String>> {
    let mut select = inbox
        .prepare_cached("SELECT shape FROM opt_out WHERE shape > ?1 ORDER BY shape LIMIT 1")?;

    let mut shapes = Vec::new();
    while shapes.len() < SHAPES_MAX {
        let last = shapes.last().map_or("", String::as_str);
        let Some(next) = select.query_row([last], |row| row.get(0)).optional()? else {
            break;
        };
        shapes.push(next);
    }
    Ok(shapes)
}
