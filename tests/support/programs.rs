//! Prerequisites of the tests that are marked `#[ignore = "needs ..."]`. A missing prerequisite
//! fails the test.

use std::path::{Path, PathBuf};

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
    let path = std::env::current_exe()
        .expect("the test's path")
        .with_file_name("../onceward");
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
pub fn run_with_empty_run_folder(command: &std::process::Command) -> std::process::Output {
    let mut outer = std::process::Command::new(find("unshare"));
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
