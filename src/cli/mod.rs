//! The command line. Each command runs a request from `operations`, which `reach.rs` routes to the
//! agent.
//!
//! A command that has already printed its errors returns a `Refusal` with an empty text, which only
//! sets the exit code.
// Output goes through `print`, which escapes control characters.
#![deny(clippy::print_stdout, clippy::print_stderr)]

mod adopt;
mod agent_stream;
mod boot;
mod change;
mod check;
mod data;
mod demo;
mod drain;
mod enqueue;
mod erase;
mod events;
mod export;
mod filter;
mod handled;
mod hyphen_value;
mod ids;
mod import;
mod init;
mod input;
mod job;
mod lists;
mod lockout;
mod logging;
mod logins;
mod long_dash;
mod manual;
mod names;
mod offsite;
mod opt_outs;
mod pause;
mod payload;
mod print;
mod problems;
mod qr;
mod question;
mod queue;
pub(crate) mod reach;
mod reload;
mod report;
mod reschedule;
mod resend;
mod run;
mod sandbox;
mod schema;
mod settle;
mod show;
mod signals;
mod source;
mod sql;
mod status;
mod unused;
mod vendor_list;
mod way_back;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, LazyLock};

use clap::error::{ContextKind, ContextValue};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

use self::print::errln;
use self::reach::Context;
use crate::config;
use crate::operations::{CreateLogin, Kind, Metrics, Pause, Refusal, Resume};

/// The commands by the job that they serve, in order of use. The others appear only in the long
/// help.
const GROUPS: &[(&str, &[&str])] = &[
    (
        "Set up",
        &[
            "demo", "init", "check", "run", "reload", "source", "migrate",
        ],
    ),
    ("Send messages", &["enqueue", "send", "job", "batch"]),
    (
        "See what happened",
        &[
            "status", "queue", "show", "events", "report", "sql", "metrics",
        ],
    ),
    (
        "Act on messages",
        &[
            "hold",
            "release",
            "cancel",
            "reschedule",
            "settle",
            "resend",
            "handled",
        ],
    ),
    ("Stop and start sending", &["pause", "resume", "drain"]),
    ("Give staff the web page", &["page", "logins"]),
    (
        "Honour opt-outs and privacy",
        &["suppress", "erase", "purge"],
    ),
    ("Back up and recover", &["backup", "restore", "adopt"]),
];

/// The text of `--version`. It includes the bundled SQLite version, which no package list shows.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    format!(
        "{} (SQLite {})",
        env!("CARGO_PKG_VERSION"),
        rusqlite::version()
    )
});

/// Once, but never lost: sends each customer message at most once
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
    /// Apply changed settings, templates and secrets to the running agent
    Reload,
    /// Run a short demonstration against the sandbox vendor
    Demo(demo::Args),
    /// Queue one message, or many from a file
    Enqueue(enqueue::Args),
    /// Send a message to each row of a spreadsheet
    Send(lists::SendArgs),
    /// Add the messages, reminders or opt-outs that a SQL file selects from a database
    Job(job::command::Args),
    /// Show the progress of lists queued with `send`
    Batch(lists::BatchArgs),
    /// List messages
    Queue(queue::QueueArgs),
    /// Show a message's status, history and available actions
    Show(show::ShowArgs),
    /// Print status and delivery changes
    Events(events::Args),
    /// Put queued messages on hold
    Hold(change::HoldArgs),
    /// Release messages that are HELD or PARKED
    Release(change::ReleaseArgs),
    /// Cancel messages that have not been sent
    Cancel(change::CancelArgs),
    /// Change the send time of a waiting message
    Reschedule(reschedule::Args),
    /// Record the outcome of ERROR messages, after checking with the vendor
    Settle(settle::SettleArgs),
    /// Resend messages that are known not to have reached the customer
    Resend(resend::Args),
    /// Mark failures and customer calls as handled
    Handled(handled::Args),
    /// Show the sending status, the backlog and what needs attention
    Status(status::StatusArgs),
    /// Pause sending to one destination or to all
    Pause(pause::Scoped<Pause>),
    /// Resume sending after a pause
    Resume(pause::Scoped<Resume>),
    /// Wait until nothing is left to send, except messages that need attention
    Drain(drain::DrainArgs),
    /// Print a one-time login link for the web page
    Page(CreateLogin),
    /// List and revoke logins for the web page
    #[command(subcommand)]
    Logins(logins::Command),
    /// Back up both databases; the agent can keep running
    Backup(data::BackupArgs),
    /// Restore both databases from a backup; stop the agent first
    Restore(data::RestoreArgs),
    /// Resume after a restore or copy, holding messages that may have been sent
    Adopt(adopt::AdoptArgs),
    /// Upgrade or repair the outbox schema in applications' databases
    Migrate(source::MigrateArgs),
    /// Manage outboxes in applications' own databases
    #[command(subcommand)]
    Source(source::Source),
    /// Manage opt-outs: recipients who must not receive messages
    #[command(subcommand)]
    Suppress(opt_outs::Suppress),
    /// Count a month's messages by day, kind, destination and type
    Report(report::Args),
    /// Cancel one customer's waiting messages, and delete their number and texts
    Erase(erase::Args),
    /// Delete texts, numbers and keys whose retention period has ended
    Purge,
    /// Query the databases with SQL, read-only
    Sql(sql::Args),
    /// Print metrics for Prometheus
    Metrics,
    /// Print the SQL schema of both databases
    Schema(schema::Args),
    /// Run a simulated vendor for testing; no message is delivered
    Sandbox(sandbox::Args),
    /// Print the manual page of the program or of a command
    Man {
        /// The command to describe [default: the whole program]
        command: Option<String>,
        /// Write the manual pages of all commands to this directory
        #[arg(long, value_name = "DIR", conflicts_with = "command")]
        all: Option<PathBuf>,
    },
    /// Print a shell completion script
    Completions { shell: clap_complete::Shell },
}

/// Parses the arguments, runs the command, and prints any error.
pub fn main() -> ExitCode {
    onceward_allocator::use_one_arena();
    let code = parse_and_run();

    match print::check() {
        Ok(()) => code,
        Err(refusal) => {
            errln!("onceward: {refusal}");
            ExitCode::from(refusal.kind.codes().0)
        }
    }
}

fn parse() -> Result<Cli, clap::Error> {
    let mut table = table();
    let mut matches = table.try_get_matches_from_mut(std::env::args_os())?;
    long_dash::check(&table, &matches, std::env::args_os())?;
    Cli::from_arg_matches_mut(&mut matches)
}

fn parse_and_run() -> ExitCode {
    let cli = match parse() {
        Ok(cli) => cli,
        Err(mut error) => {
            suggest(&mut error);
            hyphen_value::advise(&mut error, table(), std::env::args_os());
            print::usage(&error, std::env::args_os());
            return ExitCode::from(if error.use_stderr() {
                Kind::Usage.codes().0
            } else {
                0
            });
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

    let path = config::find(
        cli.config.as_deref(),
        std::env::var("ONCEWARD_CONFIG").ok().as_deref(),
    );
    // The errors of a restore are about the backup's files.
    let is_restore = matches!(cli.command, Command::Restore(_));
    match cli.command.run(&path) {
        Ok(()) => ExitCode::SUCCESS,
        Err(mut refusal) => {
            if !is_restore {
                data::explain_loss(&mut refusal, &path);
            }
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
            Self::Reload => reload::run(path),
            Self::Demo(args) => demo::run(&args),
            Self::Enqueue(args) => enqueue::run(path, args),
            Self::Send(args) => lists::send(path, &args),
            Self::Job(args) => job::command::run(path, &args),
            Self::Batch(args) => lists::batch(&context()?, args),
            Self::Queue(args) => queue::run(&context()?, args),
            Self::Show(args) => show::run(&context()?, &args),
            Self::Events(args) => events::run(&context()?, &args),
            Self::Hold(args) => change::hold(&context()?, args),
            Self::Release(args) => change::release(&context()?, args),
            Self::Cancel(args) => change::cancel(&context()?, args),
            Self::Reschedule(args) => reschedule::run(&context()?, args),
            Self::Settle(args) => settle::run(path, args),
            Self::Resend(args) => resend::run(&context()?, args),
            Self::Handled(args) => handled::run(&context()?, args),
            Self::Status(args) => status::run(&context()?, &args),
            Self::Pause(request) => pause::pause(&context()?, request),
            Self::Resume(request) => pause::resume(&context()?, request),
            Self::Drain(args) => drain::run(&context()?, &args),
            Self::Page(request) => logins::page(&context()?, &request),
            Self::Logins(command) => logins::run(&context()?, command),
            Self::Backup(args) => data::backup(path, &args).map_err(data::explain_to_root),
            Self::Restore(args) => data::restore(path, &args).map_err(data::explain_to_root),
            Self::Adopt(args) => adopt::run(path, &args),
            Self::Migrate(args) => source::migrate(&context()?, args),
            Self::Source(what) => source::run(&context()?, what),
            Self::Suppress(what) => opt_outs::run(path, what),
            Self::Report(args) => report::run(&context()?, &args),
            Self::Erase(args) => erase::run(&context()?, args),
            Self::Purge => erase::purge(&context()?),
            Self::Sql(args) => sql::run(&context()?, &args),
            Self::Metrics => {
                print::document(&context()?.ask(&Metrics {})?);
                Ok(())
            }
            Self::Schema(args) => {
                schema::run(args);
                Ok(())
            }
            Self::Sandbox(args) => sandbox::run(args),
            Self::Man {
                all: Some(folder), ..
            } => manual::all_pages(&folder),
            Self::Man { command, .. } => manual::man(command.as_deref()),
            Self::Completions { shell } => {
                manual::completions(shell);
                Ok(())
            }
        }
    }
}

/// Suggests a command for common guesses that are not similar to its name.
fn suggest(error: &mut clap::Error) {
    let text_of = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
    if text_of(ContextKind::InvalidArg) == "--to" && text_of(ContextKind::Usage).contains(" send ")
    {
        let tip = "`send` reads a spreadsheet. For one message, use `onceward enqueue --to`";
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::Usage);
        set_tip(error, tip);
    }

    let Some(ContextValue::String(given)) = error.get(ContextKind::InvalidSubcommand) else {
        return;
    };
    if matches!(given.as_str(), "log" | "logs") {
        let tip = "for the agent's log, run `journalctl -u onceward`. For what happened to messages, use `onceward events`";
        error.remove(ContextKind::SuggestedSubcommand);
        set_tip(error, tip);
        return;
    }

    let meant = match given.as_str() {
        "doctor" | "diagnose" => "check",
        "stop" => "pause",
        "start" => "resume",
        "list" => "queue",
        "retry" => "release",
        "optout" | "optouts" | "opt-out" | "opt-outs" | "unsubscribe" => "suppress",
        _ => return,
    };
    error.insert(
        ContextKind::SuggestedSubcommand,
        ContextValue::Strings(vec![meant.to_owned()]),
    );
}

fn set_tip(error: &mut clap::Error, tip: impl Into<clap::builder::StyledStr>) {
    let tips = ContextValue::StyledStrs(vec![tip.into()]);
    error.insert(ContextKind::Suggested, tips);
}

/// The clap definition, with the commands grouped in the help.
fn table() -> clap::Command {
    let table = Cli::command();
    let line = |command: &clap::Command| {
        format!(
            "  {:<12}{}\n",
            command.get_name(),
            command.get_about().cloned().unwrap_or_default()
        )
    };

    let mut short = format!("{FIRST_STEP}\n\n");
    for (group, names) in GROUPS {
        let lines: String = names
            .iter()
            .filter_map(|name| table.find_subcommand(name))
            .map(line)
            .collect();
        short += &format!("{}\n{lines}\n", console::style(format!("{group}:")).bold());
    }

    let is_listed = |command: &&clap::Command| {
        GROUPS
            .iter()
            .any(|(_, names)| names.contains(&command.get_name()))
    };
    let more: String = table
        .get_subcommands()
        .filter(|command| !is_listed(command))
        .map(line)
        .collect();
    let long = format!(
        "{short}{}\n{more}\n{EXIT_CODES}",
        console::style("More:").bold()
    );

    let short = short
        + "`onceward COMMAND --help` explains a command, and `onceward --help` lists all commands.";
    table
        .help_template("{about}\n\n{usage-heading} {usage}{after-help}\n\n{options}")
        .after_help(short)
        .after_long_help(long)
}

const FIRST_STEP: &str =
    "Try `onceward demo` first. It needs no setup, and sends no real messages.";

const EXIT_CODES: &str = "\
Exit codes: 0 success, 1 check failed or action refused, 64 usage error, 65 invalid data, 66 file or message not found, \
69 service unavailable, 73 cannot create file, 74 I/O error, 75 temporary failure, 77 permission denied, 78 invalid settings";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_of_commands_is_consistent() {
        table().debug_assert();
        for name in GROUPS.iter().flat_map(|(_, names)| *names) {
            assert!(table().find_subcommand(name).is_some(), "{name}");
        }
    }

    #[test]
    fn a_guess_at_opt_outs_leads_to_suppress_alone() {
        let mut error = table()
            .try_get_matches_from(["onceward", "optout"])
            .expect_err("no such command");
        suggest(&mut error);
        let text = error.to_string();
        assert!(
            text.contains("suppress") && !text.contains("adopt"),
            "{text}"
        );
    }

    #[test]
    fn sending_to_one_number_leads_to_enqueue() {
        let mut error = table()
            .try_get_matches_from(["onceward", "send", "--to", "1"])
            .expect_err("no such flag");
        suggest(&mut error);
        let text = error.to_string();
        assert!(
            text.contains("enqueue") && !text.contains("--at-column"),
            "{text}"
        );
    }

    #[test]
    fn cancel_takes_a_confirmation_that_it_does_not_need() {
        assert!(
            table()
                .try_get_matches_from(["onceward", "cancel", "--batch", "flu", "--yes"])
                .is_ok()
        );
    }
}
