//! Input files and prompts of commands. Files are opened before root switches to the agent's user,
//! who may not be allowed to read them.

use std::fs::File;
use std::io::{self, ErrorKind, IsTerminal, Read};
use std::path::{Path, PathBuf};

use super::print::{self, errln};
use crate::base::text::limits::UPLOAD;
use crate::operations::text::file::FileBytes;
use crate::operations::{Kind, Refusal};

pub(super) struct Input {
    pub(super) reader: Box<dyn Read>,
    pub(super) name: PathBuf,
    pub(super) length: Option<u64>,
}

impl Input {
    pub(super) fn open(path: &Path) -> Result<Self, Refusal> {
        if path == Path::new("-") {
            return Ok(Self {
                reader: Box::new(io::stdin()),
                name: "standard input".into(),
                length: None,
            });
        }

        let file = File::open(path).map_err(|error| unreadable(path, &error))?;
        let length = file.metadata().ok().map(|metadata| metadata.len());
        Ok(Self {
            reader: Box::new(file),
            name: path.to_owned(),
            length,
        })
    }
}

/// Reads a whole file that is to be sent to the agent.
pub(super) fn read_upload(path: &Path) -> Result<FileBytes, Refusal> {
    let Input { reader, name, .. } = Input::open(path)?;
    UPLOAD
        .read(reader)
        .map(FileBytes)
        .map_err(|error| unreadable(&name, &error))
}

/// The refusal for a failed read. Invalid content is bad data, not an I/O failure.
pub(super) fn unreadable(name: &Path, error: &io::Error) -> Refusal {
    let mut refusal = Refusal::unreadable(name, error);
    if error.kind() == ErrorKind::InvalidData {
        refusal.kind = Kind::BadData;
    }
    refusal
}

/// Reads the answer to a `[y/N]` prompt.
pub(super) fn reads_yes() -> Result<bool, Refusal> {
    Ok(matches!(reads_word()?.as_str(), "y" | "yes"))
}

/// Reads the answer to a question, in lower case.
pub(super) fn reads_word() -> Result<String, Refusal> {
    print::end_if_failed()?;

    let mut line = String::new();
    std::io::stdin().read_line(&mut line)?;
    Ok(line.trim().to_lowercase())
}

/// Shows a warning, and fails if a person at a terminal does not agree. A script goes on.
pub(super) fn confirm_on_terminal(warning: &str, yes: bool) -> Result<(), Refusal> {
    confirm(warning, yes || !std::io::stdin().is_terminal())
}

/// Shows a warning before the action that it warns of. Fails unless `--yes` was given, or a person
/// at a terminal agrees.
pub(super) fn confirm(warning: &str, yes: bool) -> Result<(), Refusal> {
    if !yes && !std::io::stdin().is_terminal() {
        return Err(Refusal::new(
            Kind::Usage,
            format!("{warning} Confirm with --yes"),
        ));
    }

    errln!("{warning}{}", if yes { "" } else { "\nContinue? [y/N]" });
    if yes || reads_yes()? {
        Ok(())
    } else {
        Err(Refusal::new(Kind::No, "nothing was changed"))
    }
}
