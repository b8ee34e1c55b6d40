//! The options of each database's own client. They override its option files, and the server's time
//! zone, character set and limit of rows.

use std::fs::File;
use std::io::{self, Seek, Write};
use std::path::PathBuf;
use std::process::Command;

use jiff::Timestamp;
use jiff::tz::{Offset, TimeZone};
use rustix::fs::{MemfdFlags, memfd_create};

use super::file::{DatabaseKind, JobFile};
use super::program::Prints;
use crate::operations::{Kind, Refusal};
use crate::spreadsheet::table::exact::Format;

/// 1 January 2026. A zone whose offset has changed since then is given by its name, for good. The
/// database may have other rules for that name than we do, so a switch to the offset could change
/// a job's keys.
const NAMED_IF_CHANGED_SINCE: Timestamp = Timestamp::constant(1_767_225_600, 0);

/// The collation of a connection to MySQL or MariaDB, whose character set is always utf8mb4.
#[derive(Clone, Copy)]
pub(super) enum Collation {
    /// The one that the client and the server have agreed on, if it belongs to utf8mb4.
    OfConnection,
    /// The server's default for utf8mb4.
    Default,
}

impl Collation {
    /// The assignments for `SET`. A server that lacks the client's collation uses its own character
    /// set, and `init_connect` can set another.
    fn assignments(self) -> &'static str {
        match self {
            Self::OfConnection => {
                "character_set_client = utf8mb4, character_set_results = utf8mb4, collation_connection = \
                 IF(@@character_set_connection = 'utf8mb4', @@collation_connection, COLLATION(_utf8mb4''))"
            }
            Self::Default => "NAMES utf8mb4",
        }
    }
}

/// Gives the query to a client, which then prints a line for each message, or a table
/// in its [`format`]. MySQL 9 has no `source` command, so the query is the standard input.
fn with_query(mut command: Command, file: &JobFile) -> Result<Command, Refusal> {
    let input = in_memory(&file.sql).map_err(|error| {
        Refusal::new(
            Kind::Io,
            format!("cannot pass the query to the client: {error}"),
        )
    })?;
    command.stdin(input);
    Ok(command)
}

pub(super) fn format(kind: DatabaseKind) -> Format {
    match kind {
        DatabaseKind::Mariadb | DatabaseKind::Mysql => Format::EscapedTabs,
        DatabaseKind::Postgresql | DatabaseKind::Sqlite => Format::Csv,
    }
}

/// The session's zone, in a form that is the same for a name and its offset.
pub(super) fn zone_of(file: &JobFile) -> String {
    Zone::of(&file.time_zone).for_mysql()
}

/// A likely cause of a failed run that the client's own error does not explain.
pub(super) fn hint(file: &JobFile) -> Option<&'static str> {
    let is_mysql = format(file.database.kind) == Format::EscapedTabs;
    (is_mysql && matches!(Zone::of(&file.time_zone), Zone::Named(_))).then_some(
        "If the server does not know the time zone, load its tables: mysql_tzinfo_to_sql /usr/share/zoneinfo | sudo mysql mysql\n\
         For MariaDB: mariadb-tzinfo-to-sql /usr/share/zoneinfo | sudo mariadb mysql",
    )
}

pub(super) fn mysql(file: &JobFile, collation: Collation) -> Result<Command, Refusal> {
    let database = &file.database;
    // Each of the two clients can talk to both servers.
    let program = match database.kind {
        DatabaseKind::Mariadb => find(&["mariadb", "mysql"])?,
        _ => find(&["mysql", "mariadb"])?,
    };

    let mut command = Command::new(program);
    command.args([
        "--no-defaults",
        "--batch",
        "--default-character-set=utf8mb4",
        "--connect-timeout=30",
    ]);
    // GROUP_CONCAT would cut a text after 1,024 bytes, and the server's limit would cut the result.
    command.arg(format!(
        "--init-command=SET {}, time_zone = '{}', group_concat_max_len = 1048576, \
         sql_select_limit = 18446744073709551615",
        collation.assignments(),
        zone_of(file)
    ));
    if file.prints() == Prints::Lines {
        // Without --quick, the client holds the whole result, and can exceed the job's memory.
        command.args(["--raw", "--skip-column-names", "--quick"]);
    }

    if let Some(host) = &database.host {
        let option = if host.starts_with('/') {
            "socket"
        } else {
            "host"
        };
        command.arg(format!("--{option}={host}"));
    }
    if let Some(port) = database.port {
        command.arg(format!("--port={port}"));
    }
    command.arg(format!("--user={}", database.user));
    command.arg(format!("--database={}", database.name));

    // Other users can read a process's arguments, but not its environment.
    if let Some(password) = &database.password {
        command.env("MYSQL_PWD", password.reveal());
    }
    with_query(command, file)
}

pub(super) fn psql(file: &JobFile) -> Result<Command, Refusal> {
    psql_with(&[], file)
}

/// The query changes nothing, and fails with the code 42501 if row-level security applies to it. The
/// settings end with their transaction, because a pooler may pass the session on.
pub(super) fn psql_without_row_security(file: &JobFile) -> Result<Command, Refusal> {
    let options = [
        "--set=VERBOSITY=sqlstate",
        "--single-transaction",
        "--command=SET TRANSACTION READ ONLY; SET LOCAL row_security = off",
    ];
    psql_with(&options, file)
}

fn psql_with(options: &[&str], file: &JobFile) -> Result<Command, Refusal> {
    let database = &file.database;
    let mut command = Command::new(find(&["psql"])?);
    command.args(options).args([
        "--no-psqlrc",
        "--no-password",
        "--quiet",
        "--set=ON_ERROR_STOP=1",
        "--file=-",
    ]);
    if file.prints() == Prints::Lines {
        command.args(["--no-align", "--tuples-only", "--pset=null=NULL"]);
    } else {
        command.arg("--csv");
    }

    command.envs([
        ("PGCLIENTENCODING", "UTF8"),
        ("PGDATESTYLE", "ISO, YMD"),
        ("PGCONNECT_TIMEOUT", "30"),
    ]);
    command.env("PGTZ", Zone::of(&file.time_zone).for_posix());

    command.env("PGDATABASE", &database.name);
    if let Some(host) = &database.host {
        command.env("PGHOST", host);
    }
    if let Some(port) = database.port {
        command.env("PGPORT", port.to_string());
    }
    command.env("PGUSER", &database.user);
    if let Some(password) = &database.password {
        command.env("PGPASSWORD", password.reveal());
    }
    with_query(command, file)
}

/// sqlite3 without a database or a query. If it `is_strict`, a name in double quotes is never a text.
pub(super) fn bare_sqlite3(is_strict: bool) -> Result<Command, Refusal> {
    let mut command = Command::new(find(&["sqlite3"])?);
    command.args([
        "-init",
        "/dev/null",
        "-readonly",
        "-batch",
        "-bail",
        "-cmd",
        ".timeout 5000",
    ]);
    if is_strict {
        // `.dbconfig` prints the new value, which must not be part of the output.
        for line in [".output /dev/null", ".dbconfig dqs_dml off", ".output"] {
            command.args(["-cmd", line]);
        }
    }
    Ok(command)
}

/// Makes sqlite3 print control characters as they are stored. Older clients do that anyway, and
/// refuse the option.
pub(super) const NO_ESCAPES: [&str; 2] = ["-escape", "off"];

pub(super) fn sqlite3(
    file: &JobFile,
    is_strict: bool,
    can_escape: bool,
) -> Result<Command, Refusal> {
    let mut command = bare_sqlite3(is_strict)?;
    if can_escape {
        command.args(NO_ESCAPES);
    }
    if file.prints() == Prints::Lines {
        command.args(["-list", "-noheader", "-nullvalue", "NULL"]);
    } else {
        command.args(["-csv", "-header"]);
    }

    command.env("TZ", Zone::of(&file.time_zone).for_posix());
    command.arg(&file.database.name);
    with_query(command, file)
}

/// The first of these programs that is on `PATH`.
fn find(names: &[&str]) -> Result<PathBuf, Refusal> {
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let mut paths = names
        .iter()
        .flat_map(|name| std::env::split_paths(&folders).map(move |folder| folder.join(name)));

    paths.find(|path| path.is_file()).ok_or_else(|| {
        Refusal::not_found(format!(
            "the client {} is not on PATH. Install it on this machine",
            names.join(" or ")
        ))
    })
}

fn in_memory(text: &str) -> io::Result<File> {
    let mut file = File::from(memfd_create("query", MemfdFlags::CLOEXEC)?);
    file.write_all(text.as_bytes())?;
    file.rewind()?;
    Ok(file)
}

/// The time zone of a database session. MySQL knows the names of zones only if somebody has loaded
/// them, so a zone without daylight saving time is given as its offset.
enum Zone {
    Fixed(Offset),
    Named(String),
}

impl Zone {
    fn of(zone: &TimeZone) -> Self {
        let offset = zone.to_offset(NAMED_IF_CHANGED_SINCE);
        let has_other_offset = zone
            .following(NAMED_IF_CHANGED_SINCE)
            .take(2)
            .any(|change| change.offset() != offset);

        match zone.iana_name() {
            Some(name) if has_other_offset => Self::Named(name.to_owned()),
            _ => Self::Fixed(offset),
        }
    }

    fn for_mysql(&self) -> String {
        match self {
            Self::Fixed(offset) => hours_and_minutes(*offset),
            Self::Named(name) => name.clone(),
        }
    }

    /// The zone as a value of `TZ`, in which POSIX inverts the sign of the offset.
    fn for_posix(&self) -> String {
        match self {
            Self::Fixed(offset) => {
                let label = hours_and_minutes(*offset).replace(':', "");
                format!("<{label}>{}", hours_and_minutes(-*offset))
            }
            Self::Named(name) => name.clone(),
        }
    }
}

fn hours_and_minutes(offset: Offset) -> String {
    let sign = if offset.is_negative() { '-' } else { '+' };
    let minutes = offset.seconds().abs() / 60;
    format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_zone_with_daylight_saving_time_needs_its_name() {
        for (name, mysql, posix) in [
            ("Asia/Seoul", "+09:00", "<+0900>-09:00"),
            ("Pacific/Marquesas", "-09:30", "<-0930>+09:30"),
            ("UTC", "+00:00", "<+0000>+00:00"),
            ("Europe/Berlin", "Europe/Berlin", "Europe/Berlin"),
        ] {
            let zone = Zone::of(&TimeZone::get(name).expect("a zone"));
            assert_eq!([zone.for_mysql(), zone.for_posix()], [mysql, posix]);
        }
    }
}
