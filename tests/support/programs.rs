//! Starts programs, and finds the prerequisites of the tests that are marked
//! `#[ignore = "needs ..."]`. A missing prerequisite fails the test.

use std::ffi::OsStr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGTERM};

/// The variables that a started program inherits. They only say where tools and files are, name
/// the user, or configure the tests. A final `_` makes a name a prefix.
const INHERITED: &[&str] = &[
    "CARGO_",
    "CLASSPATH",
    "HOME",
    "JAVA_HOME",
    "LD_LIBRARY_PATH",
    "LLVM_PROFILE_FILE",
    "ONCEWARD_UNDER_TEST",
    "PATH",
    "PYENV_",
    "RUSTUP_",
    "SUDO_USER",
    "TEST_",
    "TMPDIR",
];

/// A command with a known environment and default signal handling, however the tests were started.
/// Tests use this instead of `Command::new`.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);

    command
        .env_clear()
        .envs(std::env::vars_os().filter(|(name, _)| is_inherited(name)))
        .env("LANG", "C.UTF-8")
        // The temporary folder may be in memory, or in a container's layer.
        .env("ONCEWARD_TRIAL_STATE", "1")
        .env("PYTHONDONTWRITEBYTECODE", "1")
        .env("TERM", "xterm");

    static IGNORED: OnceLock<Vec<i32>> = OnceLock::new();
    if IGNORED.get_or_init(catch_ignored_signals).contains(&SIGHUP) {
        // Under `nohup`, the terminal's hangup must still not reach the program.
        command.process_group(0);
    }
    command
}

fn is_inherited(name: &OsStr) -> bool {
    let name = name.to_string_lossy();
    INHERITED
        .iter()
        .any(|kept| name == *kept || kept.ends_with('_') && name.starts_with(kept))
}

/// A program inherits an ignored signal, but not a handler. So this gives each ignored signal a
/// handler that does nothing, and returns those signals.
fn catch_ignored_signals() -> Vec<i32> {
    let status = std::fs::read_to_string("/proc/self/status").expect("/proc is mounted");
    let mask = status
        .lines()
        .find_map(|line| line.strip_prefix("SigIgn:"))
        .and_then(|digits| u64::from_str_radix(digits.trim(), 16).ok())
        .expect("the mask of ignored signals");

    let mut ignored = Vec::new();
    for signal in [SIGHUP, SIGINT, SIGQUIT, SIGTERM] {
        if mask & (1 << (signal - 1)) != 0 {
            signal_hook::flag::register(signal, Arc::<AtomicBool>::default()).expect("a handler");
            ignored.push(signal);
        }
    }
    ignored
}

/// The agent. Cargo builds it only for the tests of its own package, so those of other packages
/// need a build first. `ONCEWARD_UNDER_TEST` names another build, such as an earlier release.
#[track_caller]
pub fn onceward() -> PathBuf {
    if let Some(path) = std::env::var_os("ONCEWARD_UNDER_TEST") {
        return path.into();
    }
    if let Some(path) = option_env!("CARGO_BIN_EXE_onceward") {
        return path.into();
    }
    let Some(bridge) = option_env!("CARGO_BIN_EXE_onceward-kafka") else {
        panic!("set ONCEWARD_UNDER_TEST");
    };
    let path = PathBuf::from(bridge).with_file_name("onceward");
    assert!(path.exists(), "run `cargo build` first");
    path
}

/// Fails the test unless it runs as root.
#[track_caller]
pub fn require_root() {
    assert!(
        rustix::process::geteuid().is_root(),
        "this test must run as root"
    );
}

/// Finds a program on `PATH` or in the `sbin` directories, which an ordinary user's `PATH` often
/// lacks.
#[track_caller]
pub fn find(program: &str) -> PathBuf {
    find_in(program, search_path())
}

/// Finds a PostgreSQL program. All come from the installation that has `initdb`, so that their
/// versions match.
#[track_caller]
pub fn postgres(program: &str) -> PathBuf {
    let installations = [
        versions("/usr/lib/postgresql", ""), // Debian, Ubuntu
        versions("/usr", "pgsql-"),          // postgresql.org's RPMs
        versions("/usr/lib", "postgresql"),  // SUSE
    ];
    let off_path = installations
        .into_iter()
        .flatten()
        .map(|installation| installation.join("bin"));
    let initdb = find_in(
        "initdb",
        search_path().into_iter().chain(off_path).collect(),
    );
    initdb
        .canonicalize()
        .expect("initdb exists")
        .with_file_name(program)
}

/// Finds a RabbitMQ program. `PATH` comes last: distributions put wrappers there that switch to the
/// system's own broker account.
#[track_caller]
pub fn rabbitmq(program: &str) -> PathBuf {
    let unwrapped = ["/usr/lib/rabbitmq/bin", "/usr/lib64/rabbitmq/bin"].map(PathBuf::from);
    find_in(
        program,
        unwrapped.into_iter().chain(search_path()).collect(),
    )
}

fn search_path() -> Vec<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path)
        .chain(["/usr/local/sbin", "/usr/sbin", "/sbin"].map(PathBuf::from))
        .collect()
}

#[track_caller]
fn find_in(program: &str, directories: Vec<PathBuf>) -> PathBuf {
    match directories
        .iter()
        .map(|directory| directory.join(program))
        .find(|path| path.is_file())
    {
        Some(path) => path,
        None => {
            panic!("{program} is not in {directories:?}. Install it, or add its directory to PATH")
        }
    }
}

/// The directories in `parent` that are named `prefix` and a major version, newest first.
fn versions(parent: &str, prefix: &str) -> Vec<PathBuf> {
    let version = |path: &Path| {
        path.file_name()?
            .to_str()?
            .strip_prefix(prefix)?
            .parse::<u32>()
            .ok()
    };
    let entries = std::fs::read_dir(parent).into_iter().flatten().flatten();
    let mut found: Vec<PathBuf> = entries
        .map(|entry| entry.path())
        .filter(|path| version(path).is_some())
        .collect();
    found.sort_by_key(|path| std::cmp::Reverse(version(path)));
    found
}

/// Runs a command with a `/run` of its own that is in memory, as under systemd. This needs root.
pub fn run_with_empty_run_folder(command: &Command) -> std::process::Output {
    let mut outer = self::command(find("unshare"));
    let script = r#"mount -t tmpfs tmpfs /run && exec "$@""#;
    outer.args([
        "--mount",
        "--propagation",
        "private",
        "sh",
        "-c",
        script,
        "sh",
    ]);
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => outer.env(name, value),
            None => outer.env_remove(name),
        };
    }
    outer
        .arg(command.get_program())
        .args(command.get_args())
        .output()
        .expect("it runs")
}
