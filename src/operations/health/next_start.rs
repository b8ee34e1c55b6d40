//! The part of `check` that finds what would stop the next start, although the settings file is
//! valid.

use std::net::TcpListener;
use std::os::unix::net::{SocketAddr, UnixStream};
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};

use crate::base::file::folder_of;
use crate::config::Settings;
use crate::operations::verdicts::{Grade, Verdicts};
use crate::service::alert::Alerts;
use crate::store::outbox::sqlite;
use crate::store::{db, inbox};

/// systemd creates this directory for each start of the service.
const RUNTIME_DIRECTORY: &str = "/run/onceward";

/// Adds a verdict for each obstacle. `next` are the settings on disk. `current` are those of this
/// process, which is the running agent if they have their secrets.
pub(super) fn check(verdicts: &mut Verdicts, next: &Settings, current: &Settings) {
    let running = current.with_secrets.then_some(&current.listen);
    let mut fails = |what: &str, why: String| {
        let text = format!("{why}. The next start would fail");
        verdicts.add(Grade::Bad, what, text)
    };

    // The agent's own port is free again after a stop.
    if let Some(address) = next.listen.http
        && running.is_none_or(|listen| listen.http != Some(address))
        && let Err(error) = TcpListener::bind(address)
    {
        fails(
            "listen",
            format!(
                "cannot listen on {address}: {error}. Stop the program that uses it, or change [listen] http"
            ),
        );
    }
    if running.is_none_or(|listen| listen.socket != next.listen.socket)
        && let Err(why) = socket_is_usable(&next.listen.socket)
    {
        fails(
            "listen",
            format!("cannot listen on {}: {why}", next.listen.socket.display()),
        );
    }

    if let Err(why) = Alerts::validate(&next.alert) {
        fails("alerts", why);
    }

    let state_dir = &next.agent.state_dir;
    let databases = [inbox::path(state_dir), sqlite::own_path(state_dir)];
    let trouble = |path: &PathBuf| match db::exists(path) {
        Ok(true) => None,
        Ok(false) => Some(format!(
            "{} does not exist. Check [agent] state_dir",
            path.display()
        )),
        Err(error) => Some(error.to_string()),
    };
    if let Some(why) = databases.iter().find_map(trouble) {
        fails("state directory", why);
    }
}

fn socket_is_usable(path: &Path) -> Result<(), String> {
    SocketAddr::from_pathname(path).map_err(|_| "the path is too long for a socket")?;
    if UnixStream::connect(path).is_ok() {
        return Err("another process is listening on it".into());
    }

    let folder = folder_of(path);
    if folder == Path::new(RUNTIME_DIRECTORY) {
        return Ok(());
    }
    access(folder, Access::WRITE_OK).map_err(|error| format!("{}: {error}", folder.display()))
}
