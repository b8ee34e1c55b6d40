//! A PostgreSQL server for one test, if need be with PgBouncer before it and a standby behind it.
//! On loopback, in a folder of its own, and gone with the test.

#![allow(dead_code, reason = "each test uses its part of it")]

use std::ffi::OsStr;
use std::fs::File;
use std::net::TcpStream;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;

use ::postgres::{Client, NoTls, SimpleQueryMessage};

use crate::support::{ports, programs, wait};

/// User and group id of the servers when the tests run as root: `nobody`, which exists however
/// PostgreSQL was installed.
const NOBODY: u32 = 65_534;

/// A running server.
pub struct Server {
    folder: PathBuf,
    pub port: u16,
    child: Child,
    /// The idle sessions of [`Server::query`].
    sessions: Mutex<Vec<Client>>,
}

/// PostgreSQL and PgBouncer refuse to run as root.
fn as_postgres(program: impl AsRef<OsStr>) -> Command {
    let mut command = programs::command(program);
    if rustix::process::getuid().is_root() {
        command.uid(NOBODY).gid(NOBODY).current_dir("/");
    }
    command
}

#[track_caller]
fn run(command: &mut Command) -> String {
    let done = command
        .output()
        .unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(
        done.status.success(),
        "{command:?}: {}",
        String::from_utf8_lossy(&done.stderr)
    );
    String::from_utf8_lossy(&done.stdout).trim().to_owned()
}

/// A folder that its user can reach and write.
fn folder() -> PathBuf {
    let folder = tempfile::tempdir_in("/tmp").expect("a folder").keep();
    std::fs::set_permissions(&folder, std::fs::Permissions::from_mode(0o700)).expect("set");
    if rustix::process::getuid().is_root() {
        chown(&folder, Some(NOBODY), Some(NOBODY)).expect("given");
    }
    folder
}

/// The files of a new server. They take seconds to make, so all tests copy the same ones.
fn template() -> PathBuf {
    let initdb = programs::postgres("initdb");
    let version = run(programs::command(&initdb).arg("--version"))
        .replace(|letter: char| !letter.is_ascii_digit(), "");
    let user = rustix::process::getuid().as_raw();
    let template = PathBuf::from(format!("/tmp/onceward-postgres-{user}-{version}"));
    let lock = File::create(template.with_extension("lock")).expect("made");
    lock.lock().expect("locked");
    if !template.exists() {
        let new = folder();
        run(as_postgres(&initdb)
            .args([
                "--no-sync",
                "-A",
                "trust",
                "-U",
                "postgres",
                "-E",
                "UTF8",
                "--locale=C",
                "-D",
            ])
            .arg(&new));
        std::fs::rename(&new, &template).expect("moved");
    }
    template
}

impl Server {
    /// A new server with the tables of a shared outbox.
    pub fn start() -> Self {
        Self::with_encoding("UTF8")
    }

    pub fn with_encoding(encoding: &str) -> Self {
        let data = folder();
        run(as_postgres("cp")
            .args(["-a", "--reflink=auto"])
            .arg(template().join("."))
            .arg(&data));
        let server = Self::launch(data);
        if encoding != "UTF8" {
            server.sessions.lock().expect("sound").clear();
            let create =
                format!("CREATE DATABASE postgres TEMPLATE template0 ENCODING '{encoding}'");
            run(server.psql("DROP DATABASE postgres WITH (FORCE)").args([
                "-d",
                "template1",
                "-c",
                &create,
            ]));
        }

        server.sql(include_str!("../../schema.postgres.sql"));
        server.pass_a_minute();
        server
    }

    fn launch(folder: PathBuf) -> Self {
        let port = ports::reserve().port();
        let server = Self {
            child: Self::spawn(&folder, port),
            folder,
            port,
            sessions: Mutex::default(),
        };
        server.wait_until_ready();
        server
    }

    fn spawn(folder: &Path, port: u16) -> Child {
        let log = File::options()
            .create(true)
            .append(true)
            .open(folder.with_extension("log"))
            .expect("a log");
        as_postgres(programs::postgres("postgres"))
            .arg("-D")
            .arg(folder)
            .args(["-p", &port.to_string(), "-k", ""])
            // No power goes here, so nothing has to be synced.
            .args([
                "-c",
                "fsync=off",
                "-c",
                "shared_buffers=16MB",
                "-c",
                "listen_addresses=127.0.0.1,127.0.0.2",
            ])
            .args(["-c", "wal_keep_size=64MB", "-c", "autovacuum_naptime=5s"])
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .expect("PostgreSQL starts")
    }

    fn wait_until_ready(&self) {
        wait("PostgreSQL is ready", || self.query("SELECT 1").is_ok());
    }

    /// Stops without a shutdown checkpoint, and restarts on the same port with crash recovery.
    pub fn crash_and_restart(&mut self) {
        let pid = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(pid, rustix::process::Signal::QUIT).expect("signalled");
        self.child.wait().expect("PostgreSQL exits");
        self.child = Self::spawn(&self.folder, self.port);
        self.wait_until_ready();
    }

    /// Lets a minute pass for the agents that share the outbox.
    pub fn pass_a_minute(&self) {
        self.sql(
            "UPDATE onceward.server SET since = since - interval '61 s' WHERE id = onceward.server_id()",
        );
        self.sql("UPDATE onceward.agent SET seen_at = seen_at - interval '61 s'");
    }

    /// A standby that follows this server. What is committed here reaches it a moment later.
    pub fn standby(&self) -> Self {
        let data = folder();
        let port = self.port.to_string();
        run(as_postgres(programs::postgres("pg_basebackup"))
            .args([
                "-h",
                "127.0.0.1",
                "-p",
                &port,
                "-U",
                "postgres",
                "--no-sync",
                "-c",
                "fast",
                "-R",
                "-D",
            ])
            .arg(&data));
        let standby = Self::launch(data);
        wait("the standby follows", || {
            self.sql("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "1"
        });
        standby
    }

    /// A standby that must confirm each commit on this server.
    pub fn synchronous_standby(&self) -> Self {
        let standby = self.standby();
        self.sql("ALTER SYSTEM SET synchronous_standby_names = '*'");
        self.sql("SELECT pg_reload_conf()");
        wait("the standby is synchronous", || {
            self.sql("SELECT sync_state FROM pg_stat_replication") == "sync"
        });
        standby
    }

    /// As in an outbox that has not been migrated yet.
    pub fn admit_old_agents(&self) {
        self.sql("UPDATE onceward.schema_version SET oldest_agent = '0.1.0'");
    }

    /// Number of sessions with this `wait_event`. `SyncRep` is a commit that waits for a standby.
    pub fn sessions_waiting_for(&self, event: &str) -> u32 {
        self.sql(&format!(
            "SELECT count(*) FROM pg_stat_activity WHERE wait_event = '{event}'"
        ))
        .parse()
        .expect("a number")
    }

    /// Resumes replication after [`Server::cut_off`].
    pub fn follow(&self, primary: &Self) {
        self.sql(&format!(
            "ALTER SYSTEM SET primary_conninfo = 'host=127.0.0.1 port={} user=postgres'",
            primary.port
        ));
        self.sql("SELECT pg_reload_conf()");
    }

    /// The standby hears nothing more: what is committed from now on will be forgotten.
    pub fn cut_off(&self) {
        self.sql("ALTER SYSTEM SET primary_conninfo = ''");
        self.sql("SELECT pg_reload_conf()");
        wait("it is cut off", || {
            self.sql("SELECT count(*) FROM pg_stat_wal_receiver") == "0"
        });
    }

    /// From now on it is the server.
    pub fn promote(&self) {
        self.sql("SELECT pg_promote()");
    }

    fn psql(&self, sql: &str) -> Command {
        let mut psql = programs::command(programs::postgres("psql"));
        // If a test's DDL deadlocks with an agent, the agent detects it first, and retries.
        psql.env("PGOPTIONS", "-c deadlock_timeout=10s");
        psql.env("PGCLIENTENCODING", "UTF8");
        psql.args([
            "-h",
            "127.0.0.1",
            "-p",
            &self.port.to_string(),
            "-U",
            "postgres",
            "-qAtX",
            "-v",
            "ON_ERROR_STOP=1",
            "-c",
            sql,
        ]);
        psql
    }

    /// What psql answers. A failed statement fails the test.
    #[track_caller]
    pub fn sql(&self, sql: &str) -> String {
        let is_query = sql.starts_with("SELECT") && !sql.contains(';');
        match is_query.then(|| self.query(sql)) {
            Some(Ok(rows)) => rows,
            Some(Err(error))
                if error
                    .as_db_error()
                    .is_some_and(|error| error.severity() == "ERROR") =>
            {
                panic!("{sql}: {error:?}")
            }
            // The test has ended the kept session, or the server.
            Some(Err(_)) => run(&mut self.psql(sql)),
            None => {
                let output = run(&mut self.psql(sql));
                // The defaults of a role or a database apply only to new sessions.
                if sql.contains("ALTER ROLE") || sql.contains("ALTER DATABASE") {
                    self.sessions.lock().expect("sound").clear();
                }
                output
            }
        }
    }

    /// Runs a query in a kept session, because starting psql and a backend for each poll would slow
    /// the agents down.
    fn query(&self, sql: &str) -> Result<String, ::postgres::Error> {
        let idle = self.sessions.lock().expect("sound").pop();
        let settings = format!(
            "host=127.0.0.1 port={} user=postgres options='-c deadlock_timeout=10s'",
            self.port
        );
        let mut session = idle.map_or_else(|| Client::connect(&settings, NoTls), Ok)?;
        let mut lines = Vec::new();
        for message in session.simple_query(sql)? {
            if let SimpleQueryMessage::Row(row) = message {
                lines.push(
                    Vec::from_iter(
                        (0..row.len()).map(|column| row.get(column).unwrap_or_default()),
                    )
                    .join("|"),
                );
            }
        }
        self.sessions.lock().expect("sound").push(session);
        Ok(lines.join("\n").trim().to_owned())
    }

    /// Inserts events as a program does, the same again if it runs again.
    #[track_caller]
    pub fn insert(&self, name: &str, count: u32) {
        self.sql(&format!(
            "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload)
             SELECT '{name}:' || n, 'K', '01000000001', '{{}}' FROM generate_series(1, {count}) AS n ON CONFLICT (dedup_key) DO NOTHING"
        ));
    }

    /// A backup of the shared outbox, as SQL.
    pub fn dump(&self) -> String {
        let port = self.port.to_string();
        let dump = run(programs::command(programs::postgres("pg_dump")).args([
            "-h",
            "127.0.0.1",
            "-p",
            &port,
            "-U",
            "postgres",
            "-n",
            "onceward",
            "--inserts",
        ]));
        // What only psql understands.
        dump.lines()
            .filter(|line| !line.starts_with('\\'))
            .collect::<Vec<_>>()
            .join("\n")
    }

    /// How many rows stand so.
    pub fn count(&self, status: &str) -> u32 {
        let sql = format!("SELECT count(*) FROM onceward.outbox WHERE status = '{status}'");
        self.sql(&sql).parse().expect("a number")
    }

    /// As it stands in the settings of an agent.
    pub fn settings(port: u16) -> String {
        format!(
            "[[source]]\nname = 'shop'\nurl = 'postgres://postgres@127.0.0.1:{port}/postgres'\n"
        )
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // A backend outlives a killed server for as long as its client stays.
        self.sessions = Mutex::default();
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            println!(
                "{}",
                std::fs::read_to_string(self.folder.with_extension("log")).unwrap_or_default()
            );
        }
        let _ = std::fs::remove_dir_all(&self.folder);
        let _ = std::fs::remove_file(self.folder.with_extension("log"));
    }
}

/// PgBouncer, which lends a connection for one transaction at a time.
pub struct PgBouncer {
    folder: PathBuf,
    pub port: u16,
    child: Child,
}

impl PgBouncer {
    pub fn start(server: &Server) -> Self {
        let (folder, port) = (folder(), ports::reserve().port());
        write(&folder, port, server);
        let child = as_postgres(programs::find("pgbouncer"))
            .arg("-q")
            .arg(folder.join("ini"))
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("PgBouncer starts");
        let pgbouncer = Self {
            folder,
            port,
            child,
        };
        wait("PgBouncer listens", || {
            TcpStream::connect(("127.0.0.1", port)).is_ok()
        });
        pgbouncer
    }

    /// From now on it leads to this server.
    pub fn lead_to(&self, server: &Server) {
        write(&self.folder, self.port, server);
        let pid = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(pid, rustix::process::Signal::HUP).expect("signalled");
    }
}

fn write(folder: &Path, port: u16, server: &Server) {
    let ini = format!(
        "[databases]\npostgres = host=127.0.0.1 port={}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n
         auth_type = any\npool_mode = transaction\ndefault_pool_size = 5\nlogfile = {}/log\n",
        server.port,
        folder.display()
    );
    let ini = ini
        .replace("auth_type = any", "auth_type = trust\nauth_file = USERS")
        .replace("USERS", &folder.join("users").display().to_string());
    for (name, text) in [("users", "\"postgres\" \"\"\n"), ("ini", &ini)] {
        let path = folder.join(name);
        std::fs::write(&path, text).expect("written");
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o644)).expect("set");
    }
}

impl Drop for PgBouncer {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if std::thread::panicking() {
            println!(
                "{}",
                std::fs::read_to_string(self.folder.join("log")).unwrap_or_default()
            );
        }
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}
