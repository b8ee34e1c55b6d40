//! The errors of database clients. A pipeline or a script can exit with 0 after one, and so do
//! `mariadb -e 'source FILE'` and `psql -f`.

use crate::base::text::pattern::is_match;

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum ClientError {
    /// The client could not start, log in or read its query.
    Connection,
    Sql,
}

impl ClientError {
    /// Classifies a line of error output. Only the wording of known clients counts, because a
    /// script may log an error that it has handled.
    pub(super) fn in_line(line: &str) -> Option<Self> {
        let line = console::strip_ansi_codes(line);
        if is_connection_error(&line) {
            Some(Self::Connection)
        } else if is_sql_error(&line) {
            Some(Self::Sql)
        } else {
            None
        }
    }
}

/// Whether a client prints this line in every run. From 11.4 on, MariaDB's takes a password in the
/// environment for none, and says so.
pub(super) fn is_routine_notice(line: &str) -> bool {
    line.starts_with(
        "WARNING: option --ssl-verify-server-cert is disabled, because of an insecure passwordless login",
    )
}

fn is_connection_error(line: &str) -> bool {
    let of_psql = is_match!(
        r"^psql: (error|fatal|FATAL|오류|could not connect)|^(psql:.*: )?(FATAL|치명적오류):  ",
        line
    ) || is_match!(
        r"^(psql:.*: )?(error: )?(connection to server was lost|server closed the connection)",
        line
    );
    let of_mysql = is_match!(
        r"^ERROR 2\d{3} |^\S*(mysql|mariadb)\S*: (\[ERROR\]|Got error)",
        line
    );
    let of_sqlite = is_match!(
        r"^(Error|sqlite3: Error): (unable to open|cannot open)",
        line
    );
    let is_not_started = is_match!(
        r"\b(psql|mysql|mariadb|sqlite3): ((command )?not found|No such file or directory)$",
        line
    ) || is_match!(
        r"^\S*(psql|mysql|mariadb|sqlite3): (Error: )?(unknown|unrecognized|invalid) (option|variable)",
        line
    ) || is_match!(
        r"^Fatal error in defaults handling|^\S*sh: .*\.sql: No such file|^\S*sh: .*cannot open .*\.sql",
        line
    ) || is_match!(
        "^(Error response from daemon: |Cannot connect to the Docker daemon)",
        line
    );

    of_psql || of_mysql || of_sqlite || is_not_started
}

fn is_sql_error(line: &str) -> bool {
    let of_psql = is_match!(
        r"^(psql:.*: )?(ERROR|오류):  |^psql:.*:\d+: (error|오류): ",
        line
    );
    let of_mysql = is_match!(
        r"^ERROR (\d+ \(\w{5}\)|(\d+ )?at line \d+)|^(ERROR: )?Failed to open file '",
        line
    );
    let of_sqlite = is_match!(r"^(Parse|Runtime) error( near line \d+| in .*)?: ", line)
        || is_match!(
            r"^Error: (near |in prepare, |stepping, |no such (table|column)|database |file is not a database)",
            line
        );
    let of_libraries = is_match!(
        r"SQLSTATE\[\w{5}\]|mysqli_sql_exception|\.(Operational|Programming|Database)Error: ",
        line
    );

    of_psql || of_mysql || of_sqlite || of_libraries
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_clients_error_counts() {
        let connection = [
            "psql: error: connection to server on socket \"/a/.s.PGSQL.5432\" failed: No such file or directory",
            "\u{1b}[01mpsql: \u{1b}[0m\u{1b}[01;31merror: \u{1b}[0mconnection to server failed",
            "psql:a.sql:1: FATAL:  terminating connection due to administrator command",
            "ERROR 2002 (HY000): Can't connect to local server through socket '/a' (2)",
            "mysql: [ERROR] unknown option '--a'.",
            "Error: unable to open database \"a.db\": unable to open database file",
            "sh: 1: psql: not found",
            "bash: line 1: /opt/mysql: No such file or directory",
            "sh: 1: cannot open a.sql: No such file",
            "mariadb: unknown option '--a'",
            "Fatal error in defaults handling. Program aborted",
        ];
        let sql = [
            "ERROR 1054 (42S22) at line 1: Unknown column 'a' in 'field list'",
            "ERROR at line 1: Failed to open file 'a.sql', error: 2",
            "psql:a.sql:3: ERROR:  column \"a\" does not exist",
            "psql:a.sql:1: error: invalid command \\a",
            "Error: in prepare, no such table: a",
            "Parse error near line 1: no such column: a",
            "Runtime error near line 1: database is locked (5)",
            "PHP Fatal error:  Uncaught PDOException: SQLSTATE[HY000] [2002] Connection refused",
        ];
        let harmless = [
            "mysql: [Warning] Using a password on the command line interface can be insecure.",
            "psql:a.sql:1: NOTICE:  table \"a\" does not exist, skipping",
            "Error: the cache is cold, trying again",
            "ERROR: 0 rows were skipped",
        ];

        for (lines, expected) in [
            (&connection[..], Some(ClientError::Connection)),
            (&sql, Some(ClientError::Sql)),
            (&harmless, None),
        ] {
            for line in lines {
                assert_eq!(ClientError::in_line(line), expected, "{line}");
            }
        }
    }
}
