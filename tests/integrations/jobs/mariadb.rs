//! A MariaDB server with only a Unix socket.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use crate::support::{programs, wait};

pub struct MariaDb {
    server: Child,
    folder: tempfile::TempDir,
}

impl MariaDb {
    pub fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let command = |program| {
            let mut command = Command::new(programs::find(program));
            command.args(["--no-defaults", "--innodb-log-file-size=4M"]);
            command.arg(format!("--datadir={}/data", folder.path().display())).env("TMPDIR", folder.path());
            command
        };
        let installed = command("mariadb-install-db")
            .args(["--auth-root-authentication-method=normal", "--skip-test-db"])
            .output()
            .unwrap();
        assert!(installed.status.success(), "{installed:?}");

        let socket = format!("--socket={}/socket", folder.path().display());
        let server = command("mariadbd")
            .args(["--skip-networking", "--user=root", &socket])
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let database = Self { server, folder };
        wait("MariaDB listens", || {
            database.client("CREATE DATABASE shop CHARACTER SET utf8mb4").output().unwrap().status.success()
        });
        database
    }

    pub fn socket(&self) -> PathBuf {
        self.folder.path().join("socket")
    }

    fn client(&self, sql: &str) -> Command {
        let mut command = Command::new(programs::find("mariadb"));
        command
            .args(["--no-defaults", "--user=root", "--default-character-set=utf8mb4", "-e", sql, "--socket"])
            .arg(self.socket());
        command
    }

    #[track_caller]
    pub fn sql(&self, sql: &str) {
        let output = self.client(sql).arg("shop").output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}

impl Drop for MariaDb {
    fn drop(&mut self) {
        let _ = self.server.kill().and_then(|()| self.server.wait());
    }
}
