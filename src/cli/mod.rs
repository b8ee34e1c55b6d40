//! The command line: arguments in, text out. What a command does is a request of [`crate::operator`]; how the request reaches
//! the agent is in `reach.rs`.
// Output goes through `print`, which escapes control characters.
#![deny(clippy::print_stdout, clippy::print_stderr)]

mod check;
mod data;
mod demo;
mod enqueue;
mod filter;
mod flow;
mod ids;
mod import;
mod init;
mod input;
mod logging;
mod manual;
mod messages;
mod opt_outs;
mod print;
pub mod reach;
mod run;
mod sandbox;
mod sql;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, LazyLock};

use clap::error::{ContextKind, ContextValue};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

use self::print::errln;
use self::reach::Context;
use crate::config;
use crate::operator::{Kind, Metrics, OpenPage, Pause, Refusal, Resume};

/// What most people need, in the order in which they need it. The other commands are in the long help.
const GROUPS: [(&str, &[&str]); 4] = [
    ("Set up", &["init", "check", "run", "demo"]),
    ("Messages", &["enqueue", "queue", "show", "hold", "release", "cancel", "settle"]),
    ("Flow", &["status", "pause", "resume", "drain", "page"]),
    ("Data", &["backup", "restore", "adopt", "migrate", "source", "suppress"]),
];

/// No list of packages shows which SQLite is compiled in.
static VERSION: LazyLock<String> =
    LazyLock::new(|| format!("{} (SQLite {})", env!("CARGO_PKG_VERSION"), rusqlite::version()));

/// Once, but never lost: sends messages to customers, and never the same one twice
#[derive(Parser)]
#[command(name = "onceward", version = VERSION.as_str(), max_term_width = 100)]
struct Cli {
    /// Settings file [default: $ONCEWARD_CONFIG or /etc/onceward/onceward.toml]
    #[arg(long, global = true, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Write a settings file and create both databases
    Init(init::Args),
    /// Check settings, databases, disk, clock and destinations
    Check(check::Args),
    /// Run the agent in the foreground
    Run,
    /// See it work in a few seconds, with a practice vendor
    Demo(demo::Args),
    /// Add one message, or many from a file
    Enqueue(enqueue::Args),
    /// List messages
    Queue(messages::QueueArgs),
    /// Show everything about one message
    Show(messages::ShowArgs),
    /// Put waiting messages on hold
    Hold(messages::ChangeArgs),
    /// Release messages that are HELD or PARKED
    Release(messages::ReleaseArgs),
    /// Cancel messages that have not been sent
    Cancel(messages::CancelArgs),
    /// Record what became of messages in ERROR, after asking the vendor
    Settle(messages::SettleArgs),
    /// Show whether messages are sent, what waits, and what needs you
    Status(flow::StatusArgs),
    /// Stop sending, to all destinations or one, until `resume`
    Pause(Pause),
    /// Send again
    Resume(Resume),
    /// Wait until nothing is left to send
    Drain(flow::DrainArgs),
    /// Print a link that opens the page in a browser
    Page(OpenPage),
    /// Back up both databases, even while messages are sent
    Backup(data::FolderArgs),
    /// Restore both databases from a backup, while the agent is stopped
    Restore(data::FolderArgs),
    /// Start sending again after a restore or on a copied server
    Adopt,
    /// Upgrade the outbox schema in applications' databases
    Migrate(data::MigrateArgs),
    /// Manage outboxes in applications' own databases
    #[command(subcommand)]
    Source(data::Source),
    /// Manage opt-outs: the numbers that get no messages
    #[command(subcommand)]
    Suppress(opt_outs::Suppress),
    /// Delete old texts, numbers and keys now, as the settings allow
    Purge,
    /// Query the databases with SQL, read-only
    Sql(sql::Args),
    /// Print metrics for Prometheus
    Metrics,
    /// Print the SQL schema of both databases
    Schema {
        /// That of an outbox in PostgreSQL, which several servers share
        #[arg(long)]
        postgres: bool,
    },
    /// Run the practice vendor, which sends nothing to anybody
    Sandbox(sandbox::Args),
    /// Print the manual page of the program or of a command
    Man {
        /// Without it, the page of the whole program
        command: Option<String>,
        /// Write the pages of all commands into this folder
        #[arg(long, value_name = "DIR", conflicts_with = "command")]
        all: Option<PathBuf>,
    },
    /// Print completions for a shell
    Completions { shell: clap_complete::Shell },
}

/// Parses the arguments, runs the command, and says what went wrong.
pub fn main() -> ExitCode {
    let cli = match table().try_get_matches().and_then(|mut matches| Cli::from_arg_matches_mut(&mut matches))
    {
        Ok(cli) => cli,
        Err(mut error) => {
            suggest(&mut error);
            print::usage(&error, std::env::args_os());
            return ExitCode::from(if error.use_stderr() { Kind::Usage.codes().0 } else { 0 });
        }
    };
    let is_agent = matches!(cli.command, Command::Run);
    logging::start(if is_agent { "info" } else { "error" });
    if !is_agent {
        // `onceward queue | head` ends quietly, as with other programs.
        let _ = signal_hook::flag::register_conditional_default(
            signal_hook::consts::SIGPIPE,
            Arc::new(AtomicBool::new(true)),
        );
    }
    let path = config::find(cli.config.as_deref(), std::env::var("ONCEWARD_CONFIG").ok().as_deref());
    match cli.command.run(&path) {
        Ok(()) => ExitCode::SUCCESS,
        Err(refusal) => {
            if !refusal.text.is_empty() {
                errln!("onceward: {refusal}");
            }
            ExitCode::from(refusal.kind.codes().0)
        }
    }
}

impl Command {
    fn run(self, path: &Path) -> Result<(), Refusal> {
        let context = || Context::load(path);
        match self {
            Self::Init(args) => init::run(path, &args),
            Self::Check(args) => check::run(path, &args),
            Self::Run => run::run(path),
            Self::Demo(args) => demo::run(&args),
            Self::Enqueue(args) => enqueue::run(path, args),
            Self::Queue(args) => messages::queue(&context()?, args),
            Self::Show(args) => messages::show(&context()?, &args),
            Self::Hold(args) => messages::hold(&context()?, args),
            Self::Release(args) => messages::release(&context()?, args),
            Self::Cancel(args) => messages::cancel(&context()?, args),
            Self::Settle(args) => messages::settle(&context()?, args),
            Self::Status(args) => flow::status(&context()?, &args),
            Self::Pause(request) => flow::change(&context()?, &request),
            Self::Resume(request) => flow::change(&context()?, &request),
            Self::Drain(args) => flow::drain(&context()?, &args),
            Self::Page(request) => flow::page(&context()?, &request),
            Self::Backup(args) => data::backup(path, &args),
            Self::Restore(args) => data::restore(path, &args),
            Self::Adopt => data::adopt(&context()?),
            Self::Migrate(args) => data::migrate(&context()?, args),
            Self::Source(what) => data::source(&context()?, what),
            Self::Suppress(what) => opt_outs::run(path, what),
            Self::Purge => data::purge(&context()?),
            Self::Sql(args) => sql::run(&context()?, &args),
            Self::Metrics => {
                print::document(&context()?.ask(&Metrics {})?);
                Ok(())
            }
            Self::Schema { postgres } => {
                let (files, shared) =
                    (include_str!("../../schema.sql"), include_str!("../../schema.postgres.sql"));
                print::document(if postgres { shared } else { files });
                Ok(())
            }
            Self::Sandbox(args) => sandbox::run(args),
            Self::Man { all: Some(folder), .. } => manual::all_pages(&folder),
            Self::Man { command, .. } => manual::man(command.as_deref()),
            Self::Completions { shell } => {
                manual::completions(shell);
                Ok(())
            }
        }
    }
}

/// Names the command that is meant, where its name is not like what people type first.
fn suggest(error: &mut clap::Error) {
    let Some(ContextValue::String(given)) = error.get(ContextKind::InvalidSubcommand) else { return };
    let meant = match given.as_str() {
        "stop" => "pause",
        "start" => "resume",
        "send" => "enqueue",
        "list" => "queue",
        "retry" => "release",
        _ => return,
    };
    error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(vec![meant.to_owned()]));
}

/// The table of commands, with its help in groups.
fn table() -> clap::Command {
    let table = Cli::command();
    let line = |command: &clap::Command| {
        format!("  {:<12}{}\n", command.get_name(), command.get_about().cloned().unwrap_or_default())
    };
    let mut short = String::new();
    for (group, names) in GROUPS {
        let lines: String = names.iter().filter_map(|name| table.find_subcommand(name)).map(line).collect();
        short += &format!("{}\n{lines}\n", console::style(format!("{group}:")).bold());
    }
    let is_listed =
        |command: &&clap::Command| GROUPS.iter().any(|(_, names)| names.contains(&command.get_name()));
    let more: String = table.get_subcommands().filter(|command| !is_listed(command)).map(line).collect();
    let long = format!("{short}{}\n{more}\n{EXIT_CODES}", console::style("More:").bold());
    let short = short + "`onceward COMMAND --help` explains a command, and `onceward --help` lists the rest.";
    table
        .help_template("{about}\n\n{usage-heading} {usage}{after-help}\n\n{options}")
        .after_help(short)
        .after_long_help(long)
}

const EXIT_CODES: &str = "\
Exit codes: 0 done, 1 the answer is no, 64 usage, 65 bad data, 66 no such file or message, 69 unavailable, \
73 cannot create, 74 input or output failed, 75 try again later, 77 not permitted, 78 settings wrong";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_of_commands_is_consistent() {
        table().debug_assert();
    }
}
