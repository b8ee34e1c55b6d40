//! Runs the tutorial and the README's example as a new user would: without root, in an empty
//! folder, and with nothing prepared but the program on `PATH`.

use std::fs;
use std::os::unix::process::CommandExt;
use std::path::Path;

use crate::support::{manual, ports, programs};

const ENGLISH: &str = "docs/tutorial.md";
const KOREAN: &str = "docs/tutorial.ko.md";
/// The user and the group `nobody`.
const NOBODY: u32 = 65_534;

/// `init` writes the sandbox's default address, which must be replaced like those in the commands.
pub(crate) const USE_THE_RESERVED_PORT: &str = r#"
    sed -i "s/127[.]0[.]0[.]1:7790/$SANDBOX/" "$ONCEWARD_CONFIG"
    grep -q "$SANDBOX" "$ONCEWARD_CONFIG"
"#;
const WAIT_UNTIL_READY: &str = r#"
    until grep -q 'is ready' "$OUT/terminal" && grep -q 'Sandbox vendor' "$OUT/terminal"; do
        kill -0 "$agent"
        kill -0 "$sandbox"
        sleep 0.1
    done
"#;
const COUNT_THE_REQUESTS: &str = r#"
    curl -sS --fail "http://$SANDBOX/sandbox/arrivals" > "$OUT/arrivals"
"#;
/// Two seconds are not enough on a machine that is busy with other tests.
const STRETCH_THE_SLEEP: &str = r#"
    sleep() {
        until onceward show ORDER_READY:3 2>&1 | grep 'is unreachable' > /dev/null; do command sleep 0.2; done
    }
"#;
/// The link sets a cookie and forwards to the home page.
const OPEN_THE_LINK: &str = r#"
    link=$(grep '^http://.*/login/' "$OUT/terminal")
    curl -sS --fail --cookie-jar "$OUT/cookies" "$link" > /dev/null
    curl -sS --fail --cookie "$OUT/cookies" "${link%login/*}" > "$OUT/page"
"#;

/// What the test adds after the block that contains a text. A reader would wait, or use a browser.
const AFTER_BLOCKS: [(&str, &str); 5] = [
    ("onceward init", USE_THE_RESERVED_PORT),
    ("onceward run", WAIT_UNTIL_READY),
    ("010-0000-0502", COUNT_THE_REQUESTS),
    ("onceward page", OPEN_THE_LINK),
    ("onceward settle", STRETCH_THE_SLEEP),
];

/// The page's code blocks, each beginning with the line that names its language.
pub(crate) fn blocks(page: &str) -> Vec<String> {
    let text = fs::read_to_string(manual::path(page)).expect("text");
    text.split("```")
        .skip(1)
        .step_by(2)
        .map(str::to_owned)
        .collect()
}

/// The commands of a page's blocks in one language. After a block that contains the first text of
/// a pair in `after_blocks`, the second one runs.
pub(crate) fn script(page: &str, language: &str, after_blocks: &[(&str, &str)]) -> String {
    let mut script = String::from(
        r#"exec > "$OUT/terminal" 2>&1
           set -eu
           trap 'kill $(jobs -p) 2> /dev/null || true; wait' EXIT
           test "$(id -u)" != 0
"#,
    );
    for commands in blocks(page)
        .iter()
        .filter_map(|block| block.strip_prefix(&format!("{language}\n")))
    {
        script += commands;
        for (_, step) in after_blocks
            .iter()
            .filter(|(after, _)| commands.contains(after))
        {
            script += step;
        }
    }
    script
}

/// Runs a script in `out/home`, and leaves the terminal's output and the fetched pages in `out`.
pub(crate) fn run(script: &str, out: &Path) -> bool {
    let home = out.join("home");
    fs::create_dir(&home).expect("created");
    // The build directory may be closed to other users.
    let mut install = programs::command("install");
    assert!(
        install
            .arg(programs::onceward())
            .arg(out.join("onceward"))
            .status()
            .expect("it runs")
            .success()
    );
    let tools =
        ["sqlite3", "curl"].map(|tool| programs::find(tool).parent().expect("a folder").to_owned());
    let path = [out.to_owned(), "/usr/bin".into(), "/bin".into()]
        .into_iter()
        .chain(tools);

    let [sandbox, page] = [(); 2].map(|()| ports::reserve().to_string());
    let script = script
        .replace("127.0.0.1:7790", &sandbox)
        .replace("127.0.0.1:7780", &page);

    let mut shell = programs::command("timeout");
    shell
        .args(["180", "bash", "-c", &script])
        .current_dir(&home)
        .env_clear();
    shell
        .env("PATH", std::env::join_paths(path).expect("a search path"))
        .env("HOME", &home);
    shell.env("OUT", out).env("SANDBOX", sandbox);
    if rustix::process::geteuid().is_root() {
        for folder in [out, &home] {
            std::os::unix::fs::chown(folder, Some(NOBODY), Some(NOBODY)).expect("handed over");
        }
        shell.uid(NOBODY).gid(NOBODY);
    }
    shell.status().expect("bash runs").success()
}

#[test]
fn both_languages_have_the_same_commands_and_output() {
    let english = blocks(ENGLISH);
    assert!(
        english.iter().any(|block| block.starts_with("sh\n")),
        "the tutorial has no commands"
    );
    assert_eq!(english, blocks(KOREAN));
}

#[test]
#[ignore = "needs sqlite3 and curl"]
fn an_unprivileged_user_sends_a_message_and_opens_the_page() {
    let out = tempfile::tempdir().expect("a folder");
    let succeeded = run(&script(ENGLISH, "sh", &AFTER_BLOCKS), out.path());
    let read = |name: &str| fs::read_to_string(out.path().join(name)).expect(name);
    let terminal = read("terminal");
    println!("{terminal}");
    assert!(succeeded, "a command failed: see the last lines");

    for rows in blocks(ENGLISH)
        .iter()
        .filter_map(|block| block.strip_prefix("text\n"))
    {
        assert!(terminal.contains(rows), "no command printed {rows}");
    }
    let arrivals: serde_json::Value = serde_json::from_str(&read("arrivals")).expect("JSON");
    assert_eq!(
        arrivals["totals"]["arrived"], 2,
        "the repeated row sent nothing"
    );

    let page = read("page");
    assert!(
        page.contains("010****02"),
        "the home page lacks the message in ERROR\n{page}"
    );

    assert!(terminal.contains("is unreachable"));
    let is_sent_after_the_outage =
        |line: &str| line.contains(" ORDER_READY:3 ") && line.contains(" SENT ");
    assert!(terminal.lines().any(is_sent_after_the_outage));
    assert_eq!(
        out.path()
            .join("home")
            .read_dir()
            .expect("a folder")
            .count(),
        0,
        "files are left over"
    );
}

#[test]
#[ignore = "needs sqlite3 and curl"]
fn an_unprivileged_user_runs_the_example_of_the_readme() {
    for page in ["README.md", "README.ko.md"] {
        // One block both writes the settings and starts the agent.
        let script = script(page, "bash", &[("onceward run", WAIT_UNTIL_READY)]).replace(
            "onceward run",
            &format!("{USE_THE_RESERVED_PORT}onceward run"),
        );
        let out = tempfile::tempdir().expect("a folder");
        let succeeded = run(&script, out.path());
        let terminal = fs::read_to_string(out.path().join("terminal")).expect("text");
        assert!(succeeded, "{page}: a command failed\n{terminal}");

        let row = "ORDER_READY:1842|SENT\n";
        assert!(blocks(page).contains(&format!("text\n{row}")), "{page}");
        assert!(terminal.contains(row), "{page}\n{terminal}");
    }
}
