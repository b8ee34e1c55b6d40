//! `packaging/build local` on machines that have only some of the tools.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Output;

use crate::support::{manual, programs};

const BUILD_TOOLS: &str = "cargo rustc cc readelf strip find gzip";

/// Runs a command line where each of these tools only prints that version of Rust.
fn run_with(tools: &str, rust: &str, command: &str) -> Output {
    let folder = tempfile::tempdir().expect("a folder");
    for name in ["bash", "cut", "dirname", "sed", "sort"] {
        symlink(programs::find(name), folder.path().join(name)).expect("linked");
    }

    let mut script = String::new();
    for name in tools.split(' ') {
        script += &format!("{name}() {{ echo rustc {rust}; }}; export -f {name}\n");
    }

    programs::command(programs::find("bash"))
        .args(["-c", &format!("{script}{command}")])
        .current_dir(manual::path(""))
        .env("PATH", folder.path())
        .output()
        .expect("bash runs")
}

#[test]
fn the_format_is_that_of_the_system() {
    for (tools, format) in [
        ("apt-get dpkg-deb", "deb\n"),
        ("apt-get dpkg-deb rpmbuild", "deb\n"),
        ("dpkg-deb", "deb\n"),
        ("dnf dpkg-deb rpmbuild", "rpm\n"),
        ("rpmbuild", "rpm\n"),
    ] {
        let done = run_with(
            &format!("{BUILD_TOOLS} {tools}"),
            "1.200.0",
            "packaging/check-tools",
        );
        assert_eq!(done.stdout, format.as_bytes(), "{tools}: {done:?}");
    }
}

#[test]
fn too_little_memory_and_swap_is_a_warning() {
    for (ram_kb, swap_kb, container_limit, is_warned) in [
        ("2000000", 0, "max", true),
        ("2000000", 4_000_000, "max", false),
        ("9000000", 0, "2000000000", true),
        ("9000000", 0, "8000000000", false),
        ("unknown", 0, "max", false),
    ] {
        let meminfo =
            format!("MemTotal: {ram_kb} kB\\nMemFree: 9000000 kB\\nSwapTotal: {swap_kb} kB\\n");
        let cat = format!(
            "case $1 in */meminfo) printf '{meminfo}' ;; */memory.max) echo {container_limit} ;; *) false ;; esac"
        );
        let command = format!("cat() {{ {cat}; }}; export -f cat; packaging/check-tools");
        let done = run_with(&format!("{BUILD_TOOLS} dpkg-deb"), "1.200.0", &command);

        let said = String::from_utf8_lossy(&done.stderr);
        assert!(done.status.success(), "{said}");
        assert_eq!(
            said.contains("Warning: the build needs"),
            is_warned,
            "{said}"
        );
    }
}

#[test]
fn all_that_is_missing_is_named_before_the_build() {
    for (tools, named) in [
        ("dpkg-deb", ["rustup.rs", "apt install gcc"]),
        ("dnf", ["dnf install binutils", "dnf install rpm-build"]),
        (BUILD_TOOLS, ["instead of 1.63.0", "dpkg-deb or rpmbuild"]),
    ] {
        let done = run_with(tools, "1.63.0", "packaging/build local");

        let said = String::from_utf8_lossy(&done.stderr);
        assert_eq!(done.status.code(), Some(69), "{said}");
        assert!(named.iter().all(|part| said.contains(part)), "{said}");
    }
}

/// Fills `bin` with this machine's programs, except those whose names begin with one of `hidden`.
/// Its Cargo takes the program under test instead of compiling one.
fn link_tools(bin: &Path, hidden: &[&str]) {
    let cargo = format!(
        "#!/bin/sh\n[ \"$1\" = build ] || exec '{}' \"$@\"\ninstall -D '{}' target/release/onceward\n",
        env!("CARGO"),
        programs::onceward().display()
    );
    fs::write(bin.join("cargo"), cargo).expect("written");
    fs::set_permissions(bin.join("cargo"), PermissionsExt::from_mode(0o755)).expect("set");
    symlink(programs::find("rustc"), bin.join("rustc")).expect("linked");

    for entry in fs::read_dir("/usr/bin").expect("a folder").flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let link = bin.join(&name);
        if !link.exists() && !hidden.iter().any(|start| name.starts_with(start)) {
            symlink(entry.path(), link).expect("linked");
        }
    }
}

#[test]
#[ignore = "needs git, dpkg-deb and rpmbuild"]
fn each_format_is_made_without_the_tools_of_the_other() {
    for (hidden, list) in [
        (["rpm", "dnf", "lintian"], "dpkg-deb --contents *.deb"),
        (["dpkg", "apt", "lintian"], "rpm -qlp *.rpm"),
    ] {
        let bin = tempfile::tempdir().expect("a folder");
        link_tools(bin.path(), &hidden);

        let clone = tempfile::tempdir().expect("a folder");
        let script = format!(
            "tar -C \"$0\" --exclude=./target --exclude='./.*' -c . | tar -x
             echo tracked > 'my notes.md'
             git init --quiet && git add ./*.md docs examples monitoring
             echo secret > examples/private.yml
             packaging/build local >&2
             cd target/package
             sha256sum --check SHA256SUMS
             {list}"
        );
        let done = programs::command(programs::find("bash"))
            .args(["-ec", &script, env!("CARGO_MANIFEST_DIR")])
            .current_dir(clone.path())
            .env("PATH", bin.path())
            .env_remove("CARGO_TARGET_DIR")
            .output()
            .expect("bash runs");

        let files = String::from_utf8_lossy(&done.stdout);
        assert!(done.status.success(), "{done:?}");
        assert_eq!(files.matches(": OK\n").count(), 1, "{files}");
        for file in [
            "/usr/bin/onceward\n",
            "/onceward.service\n",
            "/libraries.gz\n",
            "/safe-branch.md\n",
        ] {
            assert!(files.contains(file), "{file}");
        }
        assert!(!files.contains("onceward-bridge"), "{files}");
        assert!(!files.contains("private.yml"), "{files}");
    }
}
