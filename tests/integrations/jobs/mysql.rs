//! A MariaDB or MySQL server on a loopback port, as a container publishes one.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use crate::support::{manual, ports, programs, wait};

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Flavour {
    MariaDb,
    MySql8,
    MySql9,
}

impl Flavour {
    fn program(self, of_mariadb: &str, of_mysql: &str) -> PathBuf {
        let folder = match self {
            Self::MariaDb => return programs::find(of_mariadb),
            Self::MySql8 => "mysql8",
            Self::MySql9 => "mysql9",
        };
        let path = manual::path(&format!("target/tools/{folder}/bin/{of_mysql}"));
        assert!(
            path.exists(),
            "run `.ci/install tests` to get {}",
            path.display()
        );
        path
    }

    pub fn client(self) -> PathBuf {
        self.program("mariadb", "mysql")
    }
}

pub struct MySql {
    server: Child,
    folder: tempfile::TempDir,
    flavour: Flavour,
    pub port: u16,
}

impl MySql {
    /// With the empty database `shop`. The server's own character set cannot carry Korean.
    pub fn start(flavour: Flavour) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let command = |program| {
            let mut command = programs::command(program);
            command.arg("--no-defaults").env("TMPDIR", folder.path());
            command.arg(format!("--datadir={}/data", folder.path().display()));
            command.args(match flavour {
                Flavour::MariaDb => &["--innodb-log-file-size=4M"][..],
                _ => &[
                    "--innodb-redo-log-capacity=8M",
                    "--performance-schema=OFF",
                    "--mysqlx=OFF",
                    "--skip-log-bin",
                ],
            });
            command
        };

        let mut install = command(flavour.program("mariadb-install-db", "mysqld"));
        install.args(match flavour {
            Flavour::MariaDb => ["--auth-root-authentication-method=normal", "--skip-test-db"],
            _ => ["--initialize-insecure", "--user=root"],
        });
        let installed = install.output().unwrap();
        assert!(installed.status.success(), "{installed:?}");

        let port = ports::reserve().port();
        let server = command(flavour.program("mariadbd", "mysqld"))
            .args([
                "--user=root",
                "--bind-address=127.0.0.1",
                "--character-set-server=latin1",
                "--skip-name-resolve",
            ])
            .arg(format!("--port={port}"))
            .arg(format!("--socket={}/socket", folder.path().display()))
            .stderr(Stdio::null())
            .spawn()
            .unwrap();

        let database = Self {
            server,
            folder,
            flavour,
            port,
        };
        wait("the server listens", || {
            database
                .as_root("CREATE DATABASE shop CHARACTER SET utf8mb4")
                .output()
                .unwrap()
                .status
                .success()
        });
        database
    }

    fn as_root(&self, sql: &str) -> Command {
        let mut command = programs::command(self.flavour.client());
        command.args([
            "--no-defaults",
            "--user=root",
            "--default-character-set=utf8mb4",
            "-e",
            sql,
            "--socket",
        ]);
        command.arg(self.socket());
        command
    }

    pub fn socket(&self) -> PathBuf {
        self.folder.path().join("socket")
    }

    #[track_caller]
    pub fn sql(&self, sql: &str) {
        let output = self.as_root(sql).arg("shop").output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    pub fn error_of(&self, sql: &str) -> String {
        let output = self.as_root(sql).arg("shop").output().unwrap();
        String::from_utf8_lossy(&output.stderr).into_owned()
    }
}

impl Drop for MySql {
    fn drop(&mut self) {
        let _ = self.server.kill().and_then(|()| self.server.wait());
    }
}
