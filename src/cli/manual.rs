//! `man` and `completions`, generated from the clap definitions.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use clap_mangen::Man;
use clap_mangen::roff::{Roff, bold, roman};

use super::table;
use crate::operations::Refusal;

const FILES: [(&str, &str); 6] = [
    ("/etc/onceward/onceward.toml", "settings, without secrets"),
    ("/etc/onceward/jobs/", "a SQL file for each job"),
    (
        "/var/lib/onceward/outbox/outbox.db",
        "programs insert their messages here; writable by the group onceward",
    ),
    (
        "/var/lib/onceward/inbox/inbox.db",
        "every message and its history; only the agent writes here",
    ),
    (
        "/var/lib/onceward-witness/",
        "records the last commit, to detect restored or copied databases",
    ),
    ("/run/onceward/onceward.sock", "the local API"),
];

const ENVIRONMENT: [(&str, &str); 2] = [
    (
        "ONCEWARD_CONFIG",
        "settings file, unless --config names one",
    ),
    (
        "RUST_LOG",
        "log level: error, warn, info (the default) or debug",
    ),
];

pub(super) fn man(command: Option<&str>) -> Result<(), Refusal> {
    let table = built_table();
    let page = match command {
        None => &table,
        Some(name) => table
            .find_subcommand(name)
            .ok_or_else(|| Refusal::not_found(format!("unknown command {:?}", name)))?,
    };

    let mut text = Vec::new();
    write(page, &mut text)?;
    super::print::verbatim(&text);
    Ok(())
}

/// Writes the manual pages of the program and all commands, for packaging.
pub(super) fn all_pages(folder: &Path) -> Result<(), Refusal> {
    let table = built_table();
    let mut rest = vec![&table];
    while let Some(command) = rest.pop() {
        let name = command
            .get_display_name()
            .unwrap_or_else(|| command.get_name());
        let mut file = File::create(folder.join(format!("{name}.1")))?;
        write(command, &mut file)?;
        rest.extend(command.get_subcommands());
    }
    Ok(())
}

/// The clap definition after building, which gives each subcommand its full name. `help` gets no
/// page.
fn built_table() -> clap::Command {
    let mut table = table().disable_help_subcommand(true);
    table.build();
    table
}

fn write(command: &clap::Command, out: &mut impl Write) -> std::io::Result<()> {
    Man::new(command.clone())
        .source(concat!("onceward ", env!("CARGO_PKG_VERSION")))
        .render(out)?;

    let mut more = Roff::default();
    for (title, lines) in [("FILES", &FILES[..]), ("ENVIRONMENT", &ENVIRONMENT[..])] {
        more.control("SH", [title]);
        for (name, what) in lines {
            more.control("TP", []);
            more.text([bold(*name)]);
            more.text([roman(*what)]);
        }
    }
    more.to_writer(out)
}

pub(super) fn completions(shell: clap_complete::Shell) {
    // The generator panics if a write fails.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut table(), "onceward", &mut script);
    super::print::verbatim(&script);
}
