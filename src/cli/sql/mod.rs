//! `sql`: a read-only sqlite3 shell on both databases, or the bundled SQLite where that shell
//! cannot read them.

mod bundled;

use std::io::{self, BufRead, BufReader, IsTerminal};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use percent_encoding::{AsciiSet, CONTROLS, percent_encode};

use jiff::tz::TimeZone;

use super::print::{self, errln};
use super::reach::Context;
use crate::base::clock;
use crate::base::text::shell;
use crate::base::user;
use crate::operations::{Kind, Refusal};
use crate::store::db::whole_file;
use crate::store::inbox;
use crate::store::outbox::sqlite;

#[derive(clap::Args)]
#[command(after_help = "\
Start with the views v_problem, v_record, v_queue, v_history and v_day; docs/operators/sql.md describes them all. outbox.db is attached \
as `producers`. The results include full phone numbers. If sqlite3 is missing or older than 3.37, the bundled \
SQLite is used instead, without a prompt or dot commands.

Example:
  onceward sql 'SELECT * FROM v_problem'")]
pub(super) struct Args {
    /// SQL to run [default: open an interactive prompt]
    query: Option<String>,
}

/// Runs the shell. Output to a file or pipe is unchanged, and output to a terminal is escaped.
pub(super) fn run(context: &Context, args: &Args) -> Result<(), Refusal> {
    let state_dir = &context.settings.agent.state_dir;
    let access = rustix::fs::access(inbox::path(state_dir), rustix::fs::Access::READ_OK);
    if access == Err(rustix::io::Errno::ACCESS) {
        let folder = state_dir.join("inbox");
        let uid = user::owner_of(state_dir).map_or(0, |(uid, _)| uid);
        let owner = user::name(uid).unwrap_or_else(|| format!("'#{uid}'"));
        let text = format!(
            "this user may not read inbox.db. Use sudo, or let the group read it, including full phone numbers and texts: \
             sudo -u {owner} chmod -R g+rX {} && sudo onceward status",
            shell::path(&folder)
        );
        return Err(Refusal::new(Kind::NotPermitted, text));
    }

    let inbox_uri = read_only_uri(&inbox::path(state_dir));
    let attach = whole_file::attach_as_producers(&read_only_uri(&sqlite::own_path(state_dir)));
    let zone = zone_for_libc(&context.settings.agent.timezone);
    if !has_usable_shell() {
        return bundled::run(&inbox_uri, &attach, &zone, args.query.as_deref());
    }

    let mut shell = Command::new("sqlite3");
    shell.env("TZ", zone);
    shell.args([
        "-readonly",
        "-header",
        "-column",
        "-cmd",
        ".timeout 5000",
        "-cmd",
        &attach,
    ]);
    shell.arg(inbox_uri).args(&args.query);

    let error = if io::stdout().is_terminal() {
        match run_escaped(&mut shell, args) {
            Ok(status) if status.success() => return Ok(()),
            Ok(_) => return Err(Refusal::new(Kind::No, "")),
            Err(error) => error,
        }
    } else {
        shell.exec()
    };
    Err(Refusal::new(Kind::Io, format!("sqlite3: {error}")))
}

fn read_only_uri(path: &Path) -> String {
    const SPECIAL: &AsciiSet = &CONTROLS.add(b'%').add(b'?').add(b'#');

    let path = percent_encode(path.as_os_str().as_encoded_bytes(), SPECIAL);
    format!("file:{path}?mode=ro")
}

/// Whether sqlite3 is installed, and knows STRICT tables.
fn has_usable_shell() -> bool {
    const OLDEST: [u32; 2] = [3, 37];

    let Ok(output) = Command::new("sqlite3")
        .arg("-version")
        .stdin(Stdio::null())
        .output()
    else {
        return false;
    };
    let version = String::from_utf8_lossy(&output.stdout);
    let parts = version.split('.').take(2);
    let numbers = Vec::from_iter(parts.map_while(|number| number.parse::<u32>().ok()));

    // A version that cannot be read is no reason to pass over a shell that may work.
    numbers.len() < OLDEST.len() || numbers[..] >= OLDEST[..]
}

/// Runs the shell, and escapes its results. They pass through this process, while the shell keeps
/// the terminal for line editing. Its prompt is turned off, because it would overtake the results.
fn run_escaped(shell: &mut Command, args: &Args) -> io::Result<ExitStatus> {
    // Ctrl-C is meant for the shell's query.
    signal_hook::flag::register(
        signal_hook::consts::SIGINT,
        Arc::new(AtomicBool::new(false)),
    )?;

    let mut child = shell
        .args(["-cmd", ".output stderr", "-cmd", ".prompt '' ''"])
        .stderr(Stdio::piped())
        .spawn()?;
    if args.query.is_none() && io::stdin().is_terminal() {
        errln!("Type SQL ending in a semicolon, or .quit to leave.");
    }

    for line in BufReader::new(child.stderr.take().expect("it is piped")).split(b'\n') {
        let line = line?;
        let text = String::from_utf8_lossy(&line);
        print::line(&text.trim_end_matches('\r').replace('\t', "  "));
    }
    child.wait()
}

/// The value of `TZ` for a zone. Without the zone's file, the C library would silently use UTC, so
/// it gets the current offset instead.
fn zone_for_libc(zone: &TimeZone) -> String {
    if let Some(name) = zone.iana_name()
        && Path::new("/usr/share/zoneinfo").join(name).exists()
    {
        return name.to_owned();
    }

    let offset = clock::local(clock::wall_ms(), zone)
        .strftime("%:z")
        .to_string();
    // POSIX inverts the sign of the offset.
    let sign = if offset.starts_with('-') { '+' } else { '-' };
    format!("LOCAL{}{}", sign, &offset[1..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sqlite_finds_a_file_whose_name_looks_like_a_uri() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("100%41 #1?.db");
        std::fs::write(&path, "").expect("written");

        rusqlite::Connection::open(read_only_uri(&path)).expect("it is found");
    }
}
