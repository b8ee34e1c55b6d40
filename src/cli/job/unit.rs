//! Runs a preview with the user, the sandbox and the drop-ins of a job's service, but with its
//! output on the terminal.

use std::path::Path;
use std::process::{Command, Stdio};

use crate::base::user;
use crate::config::DEFAULT_PATH;
use crate::operations::{Kind, Refusal};

const TEMPLATE_FOLDERS: [&str; 2] = ["/usr/lib/systemd/system", "/etc/systemd/system"];
const MANAGERS: [&str; 2] = ["/usr/lib/systemd/systemd", "/lib/systemd/systemd"];
/// The beginnings of the keys that say what runs, how often, and where its output goes.
const REPLACED_KEYS: [&str; 5] = ["Type", "Exec", "Restart", "Standard", "Syslog"];

/// Whether the caller may start a service, and a timer would use these settings.
pub(super) fn can_run(settings: &Path) -> bool {
    let has_template = |folder: &&str| Path::new(folder).join("onceward-job@.service").exists();
    user::is_root()
        && settings == Path::new(DEFAULT_PATH)
        && Path::new("/run/systemd/system").exists()
        && TEMPLATE_FOLDERS.iter().any(has_template)
}

/// Runs `onceward` with these arguments, in a transient unit with the settings of the job's
/// service.
pub(super) fn run_like(job: &str, arguments: &[&str]) -> Result<(), Refusal> {
    let failed = |error| {
        Refusal::new(
            Kind::Io,
            format!("cannot run the job as its service: {error}"),
        )
    };

    let mut systemctl = Command::new("systemctl");
    systemctl
        .args(["cat", &format!("onceward-job@{job}.service")])
        .stderr(Stdio::inherit());
    let unit = systemctl.output().map_err(failed)?;
    if !unit.status.success() || !job.is_ascii() {
        let text = "cannot read the job's service. Its name may have only ASCII letters, digits, -, _ and .";
        return Err(Refusal::new(Kind::Usage, text));
    }

    let mut run = Command::new("systemd-run");
    run.args(["--quiet", "--pipe", "--wait", "--collect"])
        .stdin(Stdio::null());
    let known = known_keys();
    for line in properties(&String::from_utf8_lossy(&unit.stdout), job) {
        if known.as_ref().is_none_or(|known| is_among(&line, known)) {
            run.arg(format!("--property={line}"));
        }
    }
    run.arg(std::env::current_exe().map_err(failed)?)
        .args(arguments);

    match run.status().map_err(failed)?.code() {
        Some(0) => Ok(()),
        // systemd's own codes, for a service that it cannot set up.
        Some(code @ 200..) => {
            let text = format!(
                "the job's service cannot start (status {code}). Check its drop-ins, and see `journalctl -n 10`"
            );
            Err(Refusal::new(Kind::No, text))
        }
        _ => Err(Refusal::new(Kind::No, "")),
    }
}

/// The keys that the installed systemd accepts in `[Service]`, each with its type. A unit may have
/// others, but `systemd-run` refuses them. `None` if systemd does not list its keys.
fn known_keys() -> Option<Vec<String>> {
    let manager = MANAGERS.iter().find(|path| Path::new(path).exists())?;
    let list = Command::new(manager)
        .arg("--dump-configuration-items")
        .output()
        .ok()?;

    let keys = Vec::from_iter(properties(&String::from_utf8_lossy(&list.stdout), ""));
    (list.status.success() && !keys.is_empty()).then_some(keys)
}

/// Whether one of `others` has the key of this line.
fn is_among(line: &str, others: &[String]) -> bool {
    let key = line.split_inclusive('=').next().unwrap_or_default();
    others.iter().any(|other| other.starts_with(key))
}

/// The settings in the `[Service]` sections of a unit and its drop-ins.
fn properties(unit: &str, job: &str) -> impl Iterator<Item = String> {
    let mut found = Vec::new();
    let mut is_in_service = false;

    for line in unit.replace("\\\n", " ").lines().map(str::trim) {
        if line.starts_with('[') {
            is_in_service = line == "[Service]";
        }
        let is_wanted = is_in_service
            && !line.starts_with(['#', ';'])
            && !REPLACED_KEYS.iter().any(|key| line.starts_with(key));
        if is_wanted && let Some((key, value)) = line.split_once('=') {
            let value = value.trim().replace("%i", job);
            found.push(format!("{}={}", key.trim(), value));
        }
    }
    found.into_iter()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_drop_ins_count_and_the_command_does_not() {
        let unit = "# /a\n[Unit]\nAfter=a\n[Service]\nType=oneshot\nUser=a\n# A=b\nExecStart=a \\\n b=c\n\n\
                    # /a.d/b.conf\n[Service]\nUser = b\nLoadCredential=password:/etc/%i\n";
        let expected = ["User=a", "User=b", "LoadCredential=password:/etc/shipped"];
        assert_eq!(Vec::from_iter(properties(unit, "shipped")), expected);
    }

    #[test]
    #[ignore = "needs systemd 248 or later"]
    fn only_a_key_that_systemd_lacks_is_left_out() {
        let mut known = known_keys().expect("systemd lists its keys");
        let unit = include_str!("../../../systemd/onceward-job@.service");
        let left_out = |known: &[String]| {
            Vec::from_iter(properties(unit, "shipped").filter(|line| !is_among(line, known)))
        };
        assert_eq!(left_out(&known), [""; 0]);

        // As in systemd 247.
        known.retain(|key| !key.starts_with("PrivateIPC="));
        assert_eq!(left_out(&known), ["PrivateIPC=yes"]);
    }
}
