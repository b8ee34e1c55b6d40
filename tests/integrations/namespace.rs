//! Runs shell scripts as root in a private mount namespace, so that they can change `/etc` without
//! touching the host's.

use crate::support::programs;

const SETUP: &str = r#"
chmod 755 .
mkdir bin etc
cp "$PROGRAM" bin/onceward
cp -a /etc/alternatives /etc/ld.so.cache etc/ 2>/dev/null || true
printf '%s\n' root:x:0:0::/:/bin/sh onceward:x:54321:54321::/:/bin/false > etc/passwd
printf '%s\n' root:x:0: onceward:x:54321: > etc/group
mount --bind etc /etc
mount -t tmpfs -o mode=755 tmpfs /var/lib
mount -t tmpfs -o mode=755 tmpfs /run
PATH=$PWD/bin:$PATH

start() {
  # The sample settings name a fixed port, where this test has no server.
  sed -i "s/127.0.0.1:7790/$VENDOR/" "${ONCEWARD_CONFIG:-/etc/onceward/onceward.toml}"
  : > log
  timeout --foreground 120 onceward run > log 2>&1 &
  agent=$!
  trap 'cat log >&2; kill $agent' EXIT
  until grep -q ' is ready' log; do kill -0 $agent; sleep 0.1; done
}
stop() { trap - EXIT; kill $agent; wait $agent; }
"#;

/// Runs `script` on a system that has the user `onceward` and no CA store. Every command must
/// succeed. `start` and `stop` control an agent.
#[track_caller]
pub fn run(script: &str) {
    let folder = tempfile::tempdir().unwrap();
    let vendor = onceward_sandbox::Sandbox::start(Default::default()).unwrap();
    let output = programs::command("unshare")
        .args([
            "--mount",
            "--propagation",
            "private",
            "sh",
            "-euxc",
            &format!("{SETUP}{script}"),
        ])
        .current_dir(&folder)
        .env_clear()
        .env("PATH", std::env::var_os("PATH").unwrap())
        .env("ONCEWARD_TRIAL_STATE", "1")
        .env("PROGRAM", programs::onceward())
        .env("VENDOR", vendor.address().to_string())
        .output()
        .expect("unshare is installed");
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success(),
        "{stdout}{}",
        String::from_utf8_lossy(&output.stderr)
    );
}
