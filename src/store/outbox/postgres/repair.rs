//! Writes the PL/pgSQL that restores a drifted shared outbox to the schema of its format version.
//! No row is deleted.

use super::shape::{self, Expected};
use crate::store::outbox::drift::{Drift, Kind, Object};

/// Puts a hold on each waiting row whose `outbox_key` entry was written by a different transaction.
/// While the insert and delete triggers were missing, a sent row could be deleted and inserted
/// again, and only the agent that sent it would recognize the duplicate. This statement runs first,
/// because the repair changes `xmin`.
const HOLD_REINSERTED: &str = "\
UPDATE onceward.outbox AS o SET reason = 'MAY_BE_SENT: its dedup_key may have been used before the schema drifted'
  FROM onceward.outbox_key AS k
 WHERE k.dedup_key = o.dedup_key AND o.status IN ('PENDING', 'PUBLISHING') AND o.reason IS NULL AND NOT k.xmin = o.xmin";

/// Does the work that the missing triggers skipped.
const RESTORE_ROWS: &str = include_str!("repair.sql");

/// Relinks unanswered requests to their messages, whose ids may be missing or replaced by the
/// repair.
const RELINK_REQUESTS: &str = "\
UPDATE onceward.outbox_request AS r SET request_id = coalesce(nullif(request_id, ''), gen_random_uuid()::text),
       message_id = (SELECT message_id FROM onceward.outbox WHERE dedup_key = r.dedup_key)
 WHERE result IS NULL AND (coalesce(request_id, '') = '' OR message_id IS NOT NULL);
";

/// The statements that repair `drift`. If it does not stop sending, they only recreate indexes.
pub(super) fn statements(drift: &Drift) -> String {
    let objects = shape::objects(drift.version);
    let of_kind = |kind: Kind| {
        objects
            .iter()
            .filter(move |expected| expected.object.kind == kind)
    };
    let is_damaged = |expected: &&Expected| {
        let comes_with_table = matches!(expected.object.kind, Kind::Column | Kind::Unique)
            && drift.lacks_table(&expected.object.table);
        !comes_with_table && drift.objects().any(|object| *object == expected.object)
    };
    let repair = |expected: &Expected| format!("{};\n", expected.repair);

    let indexes: String = of_kind(Kind::Index)
        .filter(is_damaged)
        .map(repair)
        .collect();
    if !drift.stops_sending() {
        return indexes;
    }

    // Drop the triggers first: they would refuse the corrections, and prevent changes of a column's
    // type.
    let mut script = String::from("SET LOCAL check_function_bodies = off;\n");
    for trigger in of_kind(Kind::Trigger) {
        let Object { table, name, .. } = &trigger.object;
        script += &format!("DROP TRIGGER IF EXISTS {name} ON onceward.{table};\n");
    }

    let both_triggers_drifted = ["outbox_insert", "outbox_delete"]
        .iter()
        .all(|name| drift.objects().any(|object| object.name == *name));
    let lacks_column = drift
        .differences
        .iter()
        .any(|difference| difference.is_missing && difference.object.kind == Kind::Column);
    if both_triggers_drifted && !lacks_column {
        script += &format!("{HOLD_REINSERTED};\n");
    }

    let is_structure = |expected: &&Expected| {
        matches!(
            expected.object.kind,
            Kind::Table | Kind::Column | Kind::Function | Kind::View
        )
    };
    let damaged_structures = objects.iter().filter(is_structure).filter(is_damaged);
    script.extend(damaged_structures.map(repair));

    script += RESTORE_ROWS;
    let has_table = |name| {
        objects
            .iter()
            .any(|expected| expected.object == Object::table(name))
    };
    if has_table("outbox_request") {
        script += RELINK_REQUESTS;
    }
    if has_table("schema_version") {
        script += &format!(
            "INSERT INTO onceward.schema_version SELECT {}, '0.1.0' WHERE NOT EXISTS (SELECT FROM onceward.schema_version);\n\
             GRANT SELECT ON onceward.schema_version TO PUBLIC;\n",
            drift.version
        );
    }

    script.extend(of_kind(Kind::Unique).filter(is_damaged).map(repair));
    script.extend(of_kind(Kind::Trigger).map(repair));
    script + &indexes
}
