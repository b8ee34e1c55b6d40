//! The files of the manual, for the tests that compare it with the program.

use std::path::{Path, PathBuf};

/// The absolute path of a file in the repository.
pub fn path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(relative)
}

/// All Markdown files under `docs/`, translations included. Fails unless it finds pages in the
/// subfolders.
#[track_caller]
pub fn pages() -> Vec<PathBuf> {
    let docs = path("docs");
    let mut pages = files_under(&docs);
    pages.retain(|file| file.extension().is_some_and(|extension| extension == "md"));
    assert!(
        pages.iter().any(|page| page.parent() != Some(&docs)),
        "no pages in the folders of docs/"
    );
    pages
}

/// All files in a folder and its subfolders, sorted.
pub fn files_under(folder: &Path) -> Vec<PathBuf> {
    let entries = folder
        .read_dir()
        .expect("a folder")
        .map(|entry| entry.expect("an entry").path());
    let mut files: Vec<PathBuf> = entries
        .flat_map(|entry| {
            if entry.is_dir() {
                files_under(&entry)
            } else {
                vec![entry]
            }
        })
        .collect();
    files.sort();
    files
}
