//! Records the build time, and applies our SQLite build options where `.cargo/config.toml` is not
//! in effect.

use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

/// `LIBSQLITE3_FLAGS` of `.cargo/config.toml`.
const OUR_OPTIONS: &[&str] = &[
    "HAVE_FDATASYNC=1",
    "SQLITE_DEFAULT_MEMSTATUS=0",
    "SQLITE_ENABLE_DBPAGE_VTAB",
];

/// The options that libsqlite3-sys sets on Linux. `packaging/test-cargo-install` compares the two
/// builds.
const BUNDLED_OPTIONS: &[&str] = &[
    "HAVE_ISNAN",
    "HAVE_LOCALTIME_R",
    "HAVE_USLEEP=1",
    "SQLITE_CORE",
    "SQLITE_DEFAULT_FOREIGN_KEYS=1",
    "SQLITE_ENABLE_API_ARMOR",
    "SQLITE_ENABLE_COLUMN_METADATA",
    "SQLITE_ENABLE_DBSTAT_VTAB",
    "SQLITE_ENABLE_FTS3",
    "SQLITE_ENABLE_FTS3_PARENTHESIS",
    "SQLITE_ENABLE_FTS5",
    "SQLITE_ENABLE_LOAD_EXTENSION=1",
    "SQLITE_ENABLE_RTREE",
    "SQLITE_ENABLE_STAT4",
    "SQLITE_SOUNDEX",
    "SQLITE_THREADSAFE=1",
    "SQLITE_USE_URI",
];

fn main() {
    record_build_time();
    apply_sqlite_options();
}

/// libsqlite3-sys takes options from the environment only, and `cargo install --git` ignores the
/// file that sets them. In that case this compiles the same source again. The linker sees our
/// archive first, and so takes nothing from the other one.
fn apply_sqlite_options() {
    println!("cargo:rerun-if-env-changed=LIBSQLITE3_FLAGS");
    // An application that uses this crate as a library chooses its own SQLite options.
    let is_dependency = option_env!("CARGO_PRIMARY_PACKAGE").is_none();
    if is_dependency || std::env::var_os("LIBSQLITE3_FLAGS").is_some() {
        return;
    }
    let source = std::env::var_os("DEP_SQLITE3_INCLUDE")
        .map(|folder| PathBuf::from(folder).join("sqlite3.c"));
    let Some(source) = source.filter(|source| source.exists()) else {
        println!("cargo:warning=SQLite is not the bundled one, so {OUR_OPTIONS:?} are not applied");
        return;
    };
    cc::Build::new()
        .file(source)
        .flags(
            BUNDLED_OPTIONS
                .iter()
                .chain(OUR_OPTIONS)
                .map(|option| format!("-D{option}")),
        )
        .warnings(false)
        .link_lib_modifier("+whole-archive")
        .compile("onceward_sqlite3");
}

/// A clock that shows a time before the build is wrong. `SOURCE_DATE_EPOCH` keeps builds
/// reproducible.
#[expect(
    clippy::disallowed_methods,
    reason = "the moment of the build, not of a run"
)]
fn record_build_time() {
    // Named, so that an ordinary change does not run this anew and compile the crate from the
    // start.
    println!("cargo:rerun-if-env-changed=SOURCE_DATE_EPOCH");
    println!("cargo:rerun-if-changed=build.rs");
    println!("cargo:rerun-if-changed=Cargo.lock");
    let built_s = std::env::var("SOURCE_DATE_EPOCH")
        .ok()
        .and_then(|text| text.parse::<u64>().ok())
        .or_else(|| {
            SystemTime::now()
                .duration_since(UNIX_EPOCH)
                .ok()
                .map(|since| since.as_secs())
        })
        .unwrap_or(0);
    println!("cargo:rustc-env=ONCEWARD_BUILT_S={built_s}");
}
