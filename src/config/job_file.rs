//! What the agent reads of the jobs' files. `src/cli/job/file.rs` reads the rest, to run one.

use std::path::Path;

use regex_lite::Match;
use serde::Deserialize;

use super::JOBS_FOLDER;
use crate::base::text::lines::read_file;
use crate::base::text::pattern::captures;

/// `[opt_outs]`: the scope and the note of `suppress import`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct OptOuts {
    /// Required, because leaving it out by mistake would block order messages too.
    pub(crate) class: Option<String>,
    #[serde(default)]
    pub(crate) channel: String,
    #[serde(default)]
    pub(crate) dest: String,
    pub(crate) note: Option<String>,
}

/// The opening comment, which has the job's settings.
pub(crate) fn comment(text: &str) -> Option<Match<'_>> {
    captures!(r"(?s)^\s*/\*(.*?)\*/", text)?.get(1)
}

/// The name and the `[opt_outs]` of each job that has a readable file with those, beside these settings.
pub(crate) fn of_opt_outs(settings: &Path) -> Vec<(String, OptOuts)> {
    #[derive(Deserialize)]
    struct Header {
        opt_outs: OptOuts,
    }

    let read = |path: &Path| {
        let name = path.file_name()?.to_str()?.strip_suffix(".sql")?;
        let header: Header = toml::from_str(comment(&read_file(path).ok()?)?.as_str()).ok()?;
        header.opt_outs.class.as_ref()?;
        Some((name.to_owned(), header.opt_outs))
    };

    let files = std::fs::read_dir(settings.with_file_name(JOBS_FOLDER));
    let files = files.into_iter().flatten().flatten();
    files.filter_map(|file| read(&file.path())).collect()
}
