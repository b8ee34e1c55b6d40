//! Finds damage in the text of a trigger. A read-only connection does not load triggers, so SQLite's
//! own integrity check misses what keeps the agent from opening the file.

use rusqlite::{Connection, Result};

use super::Lossy;

/// The rows of `sqlite_schema` whose triggers SQLite could not load.
///
/// Each trigger is created in an empty database. That needs only its table's name, because SQLite
/// looks for columns and functions when a trigger runs.
pub(crate) fn broken(database: &Connection) -> Result<Vec<i64>> {
    const SELECT: &str = "
        SELECT rowid, type, name, tbl_name, ifnull(sql, '') AS sql FROM main.sqlite_schema
         WHERE type IN ('table', 'view', 'trigger') AND name NOT GLOB 'sqlite_*' ORDER BY type = 'trigger'";
    const IS_CREATED: &str = "SELECT 1 FROM sqlite_schema
         WHERE type = 'trigger' AND name = ?1 COLLATE NOCASE AND tbl_name = ?2 COLLATE NOCASE";

    let empty = Connection::open_in_memory()?;
    let mut select = database.prepare(SELECT)?;
    let mut rows = select.query([])?;

    let mut broken = Vec::new();
    while let Some(row) = rows.next()? {
        let text = |column| row.lossy::<String>(column);
        let (name, sql) = (text("name")?, text("sql")?);
        let quoted = name.replace('"', "\"\"");

        match text("type")?.as_str() {
            "table" => empty.execute_batch(&format!("CREATE TABLE \"{quoted}\" (x)"))?,
            "view" => empty.execute_batch(&format!("CREATE VIEW \"{quoted}\" AS SELECT 1"))?,
            _ => {
                let is_sound = sql.starts_with("CREATE TRIGGER")
                    && empty.execute(&sql, []).is_ok()
                    && empty
                        .prepare(IS_CREATED)?
                        .exists([name, text("tbl_name")?])?;
                if !is_sound {
                    broken.push(row.get("rowid")?);
                }
            }
        }
    }
    Ok(broken)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_trigger_that_sqlite_could_not_load_is_broken() {
        let schema = r#"
            CREATE TABLE "a ""b" (id INTEGER PRIMARY KEY AUTOINCREMENT); CREATE VIEW v AS SELECT 1 AS x;
            create trigger one after update of id on "A ""b" begin select own_function(new.id); end;
            CREATE TRIGGER IF NOT EXISTS main.two INSTEAD OF INSERT ON main.v BEGIN DELETE FROM gone; END;
            PRAGMA writable_schema = ON"#;
        for (from, to, count) in [
            ("", "", 0),
            ("DELETE", "DELETF", 1),
            ("main.v", "w", 1),
            ("one", "onf", 1),
        ] {
            let database = Connection::open_in_memory().unwrap();
            database.execute_batch(schema).unwrap();
            let spoil = "UPDATE sqlite_schema SET sql = replace(sql, ?1, ?2)";
            database.execute(spoil, [from, to]).unwrap();
            assert_eq!(broken(&database).unwrap().len(), count, "{to}");
        }
    }
}
