//! Runs what README.md, docs/ and examples/ tell people to run: every command, every SQL statement,
//! every program.
//!
//! A page becomes one script, which runs in a new folder. The page's `/etc`, `/srv`, `/var` and so
//! on lie in this folder too, and the vendor is the practice vendor. `documents.sh` begins each
//! script.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use onceward::internal::config::Settings;
use onceward_sandbox::{Options, Sandbox, magic_faults};
use rustix::process::{Pid, Signal, kill_process};

use crate::support::{manual, ports, programs};

const REPOSITORY: &str = env!("CARGO_MANIFEST_DIR");
/// Each page has an agent. All at once would starve each other, and the tests beside them.
const PAGES_AT_ONCE: usize = 6;
/// On these pages, the shop has only `onceward_log`, as after the tutorial. Elsewhere it has an
/// outbox.
const FOLLOWING_PAGES: [&str; 3] = ["following.md", "frameworks.md", "messages.md"];

#[test]
#[ignore = "needs sqlite3, curl, python3, PHP, Node.js 26 and Java with sqlite-jdbc"]
fn everything_that_the_documents_tell_works() {
    let vendor = Sandbox::start(Options {
        faults: magic_faults(),
        ..Options::default()
    })
    .expect("it starts");
    let vendor = vendor.address().to_string();
    let others = ["README.md", "README.ko.md", "examples/gateway/README.md"];
    let mut pages: Vec<PathBuf> = manual::pages()
        .into_iter()
        .chain(others.map(manual::path))
        .collect();
    // The tutorial must work without the prepared machine: see `tutorial.rs`.
    pages.retain(|page| !page.ends_with("tutorial.md") && !page.ends_with("tutorial.ko.md"));
    let (pages, failures) = (Mutex::new(pages), Mutex::new(String::new()));
    let next = || pages.lock().expect("no panic").pop();
    std::thread::scope(|scope| {
        for _ in 0..PAGES_AT_ONCE {
            scope.spawn(|| {
                while let Some(page) = next() {
                    let output = run(&page, &vendor);
                    if !output.status.success() {
                        let said = String::from_utf8_lossy(&output.stdout);
                        *failures.lock().expect("no panic") +=
                            &format!("{}: see the last lines\n{said}\n", page.display());
                    }
                }
            });
        }
    });
    let failures = failures.into_inner().expect("no panic");
    assert!(failures.is_empty(), "{failures}");
}

fn run(page: &Path, vendor: &str) -> Output {
    let folder = tempfile::tempdir().expect("a folder");
    let root = folder.path();
    let script = script(
        &fs::read_to_string(page).expect("text"),
        &root.display().to_string(),
    );
    fs::write(root.join("script"), script).expect("written");
    let free = ports::reserve();
    let mut bash = programs::command("bash");
    bash.env("PORT", free.port().to_string())
        .arg("script")
        .current_dir(root)
        .env("REPOSITORY", REPOSITORY)
        .env("VENDOR", vendor);
    if FOLLOWING_PAGES.iter().any(|name| page.ends_with(name)) {
        bash.env("IS_FOLLOWED", "yes");
    }
    bash.env("PROGRAM", env!("CARGO_BIN_EXE_onceward"))
        .output()
        .expect("bash runs")
}

/// All that a page tells to run, in a machine whose top folder is `root`.
fn script(page: &str, root: &str) -> String {
    let mut script = String::new();
    for block in page.split("```").skip(1).step_by(2) {
        let (language, text) = block.split_once('\n').expect("a block has lines");
        let program = match language {
            // These need MySQL: see tests/integrations/jobs/application.rs.
            "sql" if text.contains("onceward_message") => continue,
            "sh" if text.contains("onceward_notice") => continue,
            "sh" => "source /dev/stdin",
            "sql" if text.contains("FROM v_") => {
                "sqlite3 -bail -readonly /var/lib/onceward/inbox/inbox.db"
            }
            "sql" if text.contains("onceward_log") => {
                "sqlite3 -bail -cmd '.timeout 30000' /srv/shop/shop.db"
            }
            "sql" => "sqlite3 -bail -cmd '.timeout 30000' /var/lib/onceward/outbox/outbox.db",
            "python" => "python3",
            "php" => "php",
            "js" | "java" => language,
            "toml" => {
                let other =
                    "[[destination]]\nname = 'other'\ntype = 'http'\nurl = 'https://other.example'";
                format!("{text}\n{other}")
                    .parse::<Settings>()
                    .unwrap_or_else(|error| panic!("{error}"));
                continue;
            }
            "json" => {
                serde_json::from_str::<serde_json::Value>(text).expect("the example is valid JSON");
                continue;
            }
            // Needs another setup: see tutorial.rs, offline.rs, tests/integrations/jobs,
            // tests/failures/drills and packaging/test.
            "bash" => continue,
            "text" | "caddyfile" | "ini" | "nginx" | "yaml" => continue,
            other => panic!("what is a block of {other:?}?"),
        };
        script += &format!("{program} <<'END'\n{text}END\n");
    }
    for top in ["/etc/", "/run/", "/srv/", "/usr/", "/var/"] {
        for before in [" ", "\"", "'", ":"] {
            script = script.replace(&format!("{before}{top}"), &format!("{before}{root}{top}"));
        }
    }
    include_str!("documents.sh").to_owned() + &script
}

#[test]
fn each_row_of_the_failure_table_has_its_test() {
    let files = manual::files_under(&manual::path("tests/failures"));
    let tests: String = files
        .iter()
        .map(|file| fs::read_to_string(file).expect("text"))
        .collect();
    let page = fs::read_to_string(manual::path("tests/failures/README.md")).expect("text");
    let in_table: BTreeSet<u32> = page
        .lines()
        .filter_map(|line| line.strip_prefix("| F")?.split(' ').next()?.parse().ok())
        .collect();
    assert!(!in_table.is_empty(), "the page has no failure table");

    let name = regex_lite::Regex::new(r"\bfn f(\d\d)_").expect("a pattern");
    let tested: BTreeSet<u32> = name
        .captures_iter(&tests)
        .map(|found| found[1].parse().expect("a number"))
        .collect();
    assert_eq!(in_table, tested);

    assert!(
        !tests.contains("a long scenario"),
        "`cargo test` keeps the tests of failures"
    );
}

#[test]
fn each_korean_page_has_the_sections_and_examples_of_the_english_one() {
    let outline = |page: String| -> Vec<String> {
        let text = fs::read_to_string(manual::path(&page)).expect("text");
        let marks = text
            .lines()
            .filter(|line| line.starts_with('#') || line.starts_with("```"));
        marks
            .map(|line| line.split(' ').next().unwrap().to_owned())
            .collect()
    };
    for page in [
        "README",
        "docs/tutorial",
        "docs/administrators/safe-branch",
        "docs/administrators/phones",
        "docs/operators/lists",
        "docs/operators/operating",
    ] {
        assert_eq!(
            outline(format!("{page}.ko.md")),
            outline(format!("{page}.md")),
            "{page}"
        );
    }
}

#[test]
#[ignore = "needs python3 and curl"]
fn the_shop_texts_its_customers() {
    let mut start = programs::command("python3");
    start
        .args(["examples/shop/start.py", env!("CARGO_BIN_EXE_onceward")])
        .current_dir(REPOSITORY);
    let mut start = start.stdout(Stdio::piped()).spawn().expect("python3 runs");
    let mut lines = BufReader::new(start.stdout.take().expect("piped")).lines();
    let first = lines.next().expect("it starts").expect("text");
    let shop = first
        .split_whitespace()
        .last()
        .expect("the address of the shop");
    let curl = |arguments: &[&str]| {
        let output = programs::command("curl")
            .arg("-sS")
            .args(arguments)
            .output()
            .expect("curl runs");
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    for phone in ["010-1234-5678", "010-0000-0502"] {
        curl(&[shop, "-d", &format!("item=Tea&phone={phone}")]);
    }
    let begun = Instant::now();
    let orders = loop {
        let orders = curl(&[&format!("{shop}/orders")]);
        if (orders.contains("SENT") && orders.contains("ERROR"))
            || begun.elapsed() > Duration::from_secs(30)
        {
            break orders;
        }
        std::thread::sleep(Duration::from_millis(100));
    };
    kill_process(Pid::from_child(&start), Signal::TERM).expect("it runs");
    assert!(start.wait().expect("it ends").success());
    assert!(
        orders.contains("SENT") && orders.contains("ERROR"),
        "{orders}"
    );
}
