//! `sql`: the sqlite3 shell on both databases, for reading only.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use super::reach::Context;
use crate::inbox;
use crate::operator::{Kind, Refusal};
use crate::outbox::sqlite;

/// Arguments of `sql`.
#[derive(clap::Args)]
#[command(after_help = "\
You can query the tables of inbox.db and the views v_waiting, v_trouble, v_today and v_message; outbox.db is attached as `producers`.

Example:
  onceward sql 'SELECT * FROM v_today'")]
pub struct Args {
    /// SQL to run [default: open an interactive prompt]
    query: Option<String>,
}

/// Runs the shell in place of this program.
pub fn run(context: &Context, args: &Args) -> Result<(), Refusal> {
    let state_dir = &context.settings.agent.state_dir;
    let uri = |path: &Path| {
        let path = percent_encoding::utf8_percent_encode(&path.to_string_lossy(), percent_encoding::CONTROLS)
            .to_string()
            .replace('?', "%3f")
            .replace('#', "%23");
        format!("file:{path}?mode=ro")
    };
    let attach = format!("ATTACH '{}' AS producers", uri(&sqlite::own_path(state_dir)).replace('\'', "''"));
    let error = Command::new("sqlite3")
        .args(["-readonly", "-header", "-column", "-cmd", ".timeout 5000", "-cmd", &attach])
        .arg(uri(&inbox::path(state_dir)))
        .args(&args.query)
        .exec();
    Err(match error.kind() {
        std::io::ErrorKind::NotFound => Refusal::unavailable(
            "this command requires sqlite3. Install it, for example with `sudo apt install sqlite3`",
        ),
        _ => Refusal::new(Kind::Io, format!("sqlite3: {error}")),
    })
}
