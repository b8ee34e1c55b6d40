//! A job's file: a comment with its settings in TOML, and then its query.

use std::path::Path;
use std::time::Duration;

use clap::Parser;
use jiff::tz::{Offset, TimeZone};
use serde::Deserialize;
use toml::de::DeValue;
use toml::{Table, Value};

use super::program::Prints;
use crate::base::clock;
use crate::base::text::invisible;
use crate::base::text::lines::read_file;
use crate::base::text::pattern::captures;
use crate::base::user;
use crate::cli::data::explain_settings;
use crate::config::job_file::{self, OptOuts};
use crate::config::{JOBS_FOLDER, Secret, Settings};
use crate::lists::ListOptions;
use crate::operations::{Kind, Refusal};
use crate::settings::secret::{Reading, Secrets};

/// The default of `overdue`: three runs of the packaged timer.
pub(super) const DEFAULT_OVERDUE: Duration = Duration::from_secs(15 * 60);

pub(super) struct JobFile {
    pub(super) database: Database,
    /// The time zone of the database session.
    pub(super) time_zone: TimeZone,
    pub(super) overdue: Duration,
    pub(super) selects: Selects,
    /// The query, padded so that its lines have the same numbers as in the file.
    pub(super) sql: String,
}

/// What the rows of a job's query are.
pub(super) enum Selects {
    Messages,
    /// A list, with the options in `[reminders]`.
    Reminders(Box<ListOptions>),
    OptOuts(OptOuts),
}

pub(super) struct Database {
    pub(super) kind: DatabaseKind,
    /// The database's name, or its path for SQLite.
    pub(super) name: String,
    /// A name, an address, or the path of a Unix socket. `None` is the client's usual socket.
    pub(super) host: Option<String>,
    pub(super) port: Option<u16>,
    pub(super) user: String,
    pub(super) password: Option<Secret>,
}

#[derive(Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum DatabaseKind {
    Mariadb,
    Mysql,
    Postgresql,
    Sqlite,
}

/// The comment, as it is written.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Header {
    #[serde(rename = "type")]
    kind: DatabaseKind,
    database: String,
    host: Option<String>,
    port: Option<u16>,
    user: Option<String>,
    /// A reference to a secret. Any type is accepted here, because a type error would quote it.
    password: Option<Value>,
    time_zone: Option<String>,
    overdue: Option<String>,
    reminders: Option<Table>,
    opt_outs: Option<OptOuts>,
}

impl JobFile {
    pub(super) fn prints(&self) -> Prints {
        match self.selects {
            Selects::Messages => Prints::Lines,
            Selects::Reminders(_) | Selects::OptOuts(_) => Prints::List,
        }
    }

    pub(super) fn read(settings: &Path, name: &str) -> Result<Self, Refusal> {
        let folder = settings.with_file_name(JOBS_FOLDER);
        let path = folder.join(format!("{name}.sql"));
        let text = read_file(&path).map_err(|error| Refusal::unreadable(&path, &error))?;

        let (loaded, _) = Settings::load_despite_mistakes(settings).map_err(explain_settings)?;
        Self::parse(&text, name, &folder, loaded.agent.timezone)
            .map_err(|why| Refusal::new(Kind::Settings, format!("{}: {why}", path.display())))
    }

    fn parse(text: &str, name: &str, folder: &Path, agent_zone: TimeZone) -> Result<Self, String> {
        let (mut header, sql) = split(text)?;
        let selects = match (&header.reminders, header.opt_outs.take()) {
            (None, None) => Selects::Messages,
            (Some(table), None) => Selects::Reminders(list_options(table, name)?.into()),
            (None, Some(options)) if options.class.is_some() => Selects::OptOuts(options),
            (None, Some(_)) => {
                return Err("[opt_outs] needs a class. Write class = \"ADVERTISING\", or class = \"\" to block all messages".into());
            }
            (Some(_), Some(_)) => {
                return Err("has both [reminders] and [opt_outs]. Give each its own job".into());
            }
        };

        // A list's times are read in the agent's zone. A key must not follow that setting.
        let time_zone = match (&header.time_zone, &selects) {
            (Some(text), Selects::Messages | Selects::OptOuts(_)) => time_zone(text)?,
            (None, Selects::Reminders(_) | Selects::OptOuts(_)) => agent_zone,
            (None, Selects::Messages) => {
                return Err(
                    "time_zone is missing. Name the zone of the database's times, such as \"Asia/Seoul\""
                        .into(),
                );
            }
            (Some(_), Selects::Reminders(_)) => {
                return Err("remove time_zone, because reminders use the agent's timezone".into());
            }
        };
        require_installed(&time_zone)?;

        let overdue = match &header.overdue {
            Some(text) => super::overdue(text).map_err(|why| format!("overdue {why}"))?,
            None => DEFAULT_OVERDUE,
        };

        Ok(Self {
            database: header.into_database(folder)?,
            time_zone,
            overdue,
            selects,
            sql,
        })
    }
}

/// Splits a job's file into its header and its query.
fn split(text: &str) -> Result<(Header, String), String> {
    let Some(comment) = job_file::comment(text) else {
        return Err(
            "must begin with a comment between /* and */ that names the database. See `onceward job --help`"
                .into(),
        );
    };
    let line_breaks_before = |at: usize| text[..at].matches('\n').count();

    let header = toml::from_str(comment.as_str()).map_err(|error| {
        let at = comment.start() + error.span().map_or(0, |span| span.start);
        let index = line_breaks_before(at);
        let hint = invisible::in_line(text, index);
        format!("line {}: {}{hint}", index + 1, error.message())
    })?;

    let query = &text[comment.end() + "*/".len()..];
    if query.trim().is_empty() {
        return Err("has no query after its comment".into());
    }
    let padding = "\n".repeat(line_breaks_before(comment.end()));
    Ok((header, padding + query))
}

impl Header {
    fn into_database(self, folder: &Path) -> Result<Database, String> {
        let Self {
            kind,
            database,
            host,
            port,
            user,
            password,
            ..
        } = self;
        if database.is_empty() {
            return Err("database is empty".into());
        }

        let has_login = host.is_some() || port.is_some() || user.is_some() || password.is_some();
        if kind == DatabaseKind::Sqlite && (has_login || !database.starts_with('/')) {
            return Err(
                "for SQLite, database is an absolute path, and there is no host, port, user or password"
                    .into(),
            );
        }

        // With a port alone, MySQL's client would use its socket, and so reach another server than
        // the container's.
        let host = host.filter(|host| host != "localhost" || port.is_none());
        let host = host.or_else(|| port.map(|_| "127.0.0.1".to_owned()));

        let password = password
            .map(|place| read_password(&place, folder))
            .transpose()?;
        let user = user.unwrap_or_else(|| user::JOB_USER.to_owned());
        Ok(Database {
            kind,
            name: database,
            host,
            port,
            user,
            password,
        })
    }
}

fn read_password(place: &Value, folder: &Path) -> Result<Secret, String> {
    let place = DeValue::String(place.as_str().unwrap_or_default().into());
    Secrets::new(Reading::All, folder).get(|_| Ok(()))(&place).map_err(|why| {
        let is_denied = why.contains("Permission denied");
        let remedy = format!(
            ". The file must belong to the job's user, by default {}",
            user::JOB_USER
        );
        format!("password {why}{}", if is_denied { &remedy } else { "" })
    })
}

fn time_zone(text: &str) -> Result<TimeZone, String> {
    let offset = captures!(r"^([-+])(\d\d):([0-5]\d)$", text).and_then(|found| {
        let minutes = found[2].parse::<i32>().ok()? * 60 + found[3].parse::<i32>().ok()?;
        let sign = if &found[1] == "-" { -1 } else { 1 };
        Offset::from_seconds(sign * 60 * minutes).ok()
    });

    let zone = offset
        .map(TimeZone::fixed)
        .or_else(|| clock::zone_named(text));
    zone.ok_or_else(|| {
        "time_zone must be a zone such as \"Asia/Seoul\", or an offset such as \"+09:00\"".into()
    })
}

/// Refuses a zone that is missing among the system's. sqlite3 would take it for UTC, so events that
/// were already sent would get new keys.
fn require_installed(zone: &TimeZone) -> Result<(), String> {
    match zone.iana_name() {
        Some(name) if clock::system_zone(name).is_none() => Err(format!(
            "this system lacks the time zone {name}, so the query could get wrong times. \
             Install the package tzdata-legacy, or update tzdata"
        )),
        _ => Ok(()),
    }
}

#[derive(Parser)]
#[command(no_binary_name = true, disable_help_flag = true)]
struct Reminders {
    #[command(flatten)]
    options: ListOptions,
}

/// Parses `[reminders]`. Its keys are the options of `send`, so that command's parser checks them.
fn list_options(table: &Table, name: &str) -> Result<ListOptions, String> {
    let defaults = [
        ("batch", Value::from(name)),
        ("update", true.into()),
        ("cancel_most", true.into()),
    ];
    let mut options = Table::from_iter(defaults.map(|(key, value)| (key.to_owned(), value)));
    for (key, value) in table {
        options.insert(key.replace('-', "_"), value.clone());
    }

    let mut words = Vec::new();
    for (key, value) in &options {
        let option = format!("--{}", key.replace('_', "-"));
        let values = match value {
            Value::Array(values) => values.as_slice(),
            value => std::slice::from_ref(value),
        };
        for value in values {
            match value {
                Value::Boolean(true) => words.push(option.clone()),
                Value::Boolean(false) => {}
                Value::String(text) => words.push(format!("{option}={text}")),
                Value::Integer(number) => words.push(format!("{option}={number}")),
                _ => return Err(format!("[reminders] {key} must be in double quotes")),
            }
        }
    }

    let reminders = Reminders::try_parse_from(words).map_err(|error| {
        let text = error.to_string();
        let why = text
            .trim_start_matches("error: ")
            .split("\n\n")
            .next()
            .unwrap_or_default();
        format!("[reminders] takes the options of `onceward send`: {why}")
    })?;
    Ok(reminders.options)
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str =
        "\n/*\ntype = 'mysql'\ndatabase = 'shop'\nport = 3307\ntime_zone = '+09:00'\n*/\nSELECT 1;";

    fn parse(text: &str) -> Result<JobFile, String> {
        JobFile::parse(text, "visits", Path::new("/nowhere"), TimeZone::UTC)
    }

    #[test]
    fn the_query_keeps_its_line_numbers_and_a_port_means_loopback() {
        let file = parse(GOOD).expect("valid");
        assert_eq!(
            file.sql.lines().position(|line| line == "SELECT 1;"),
            Some(7)
        );
        assert_eq!(file.database.host.as_deref(), Some("127.0.0.1"));
    }

    #[test]
    fn reminders_follow_their_query_under_the_jobs_name() {
        let table =
            "[reminders]\ntext = '-#{Name}'\nat_column = ['Day', 'Time']\ncancel-most = false";
        let file = parse(&GOOD.replace("time_zone = '+09:00'", table)).expect("valid");
        let Selects::Reminders(options) = file.selects else {
            panic!("it selects reminders");
        };

        assert_eq!(
            (options.batch.as_str(), options.update, options.cancel_most),
            ("visits", true, false)
        );
        assert_eq!(options.at_columns, ["Day", "Time"]);
        assert_eq!(options.text.as_deref(), Some("-#{Name}"));
    }

    #[test]
    fn a_mistake_is_named_and_a_password_is_never_quoted() {
        for (from, to, expected) in [
            ("/*", "", "must begin with a comment"),
            ("SELECT 1;", "", "has no query"),
            ("port", "prot", "line 5: unknown field `prot`"),
            ("mysql", "oracle", "expected one of `mariadb`"),
            ("mysql", "sqlite", "an absolute path"),
            ("+09:00", "Seoul", "time_zone must be"),
            ("time_zone = '+09:00'", "", "time_zone is missing"),
            ("*/", "[reminders]\ntext = 'a'\n*/", "remove time_zone"),
            ("*/", "[reminders]\ntxet = 'a'\n*/", "--txet"),
            ("*/", "overdue = 'soon'\n*/", "overdue must be"),
            ("*/", "password = 'hunter2'\n*/", "must be a reference"),
            ("*/", "password = hunter2\n*/", "line 7"),
        ] {
            let error = parse(&GOOD.replace(from, to)).err().expect(to);
            assert!(
                error.contains(expected) && !error.contains("hunter2"),
                "{error}"
            );
        }
    }
}
