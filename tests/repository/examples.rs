//! The examples that play a day, checked by what they print.

use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::support::{manual, programs, rows_as_text};

fn run(name: &str) -> String {
    let mut example = programs::command(manual::path(&format!("examples/{name}/run")));
    let output = example
        .arg(env!("CARGO_BIN_EXE_onceward"))
        .output()
        .unwrap();
    let said = String::from_utf8(output.stdout).unwrap();
    println!("{said}");
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    said
}

#[test]
#[ignore = "needs python3"]
fn the_loyalty_programme_has_its_day() {
    let said = run("loyalty");
    let first_with = |word: &str| said.lines().find(|line| line.contains(word)).expect(word);

    assert!(first_with("SENT").contains("ORDER_READY"));
    assert!(first_with("SKIPPED").contains("MISSION_PARTICIPATION_REMINDER"));
    assert!(
        said.contains("Cho, 30,000 won")
            && said.contains("(광고)Corner Shop")
            && !said.contains("HELD")
    );
    assert!(first_with("Kinds:").contains("Kinds: MONTHLY_AWARDS_CLOSING. Run `onceward show ow-"));
    assert_eq!(
        ["requests: ", "requests: 1, accepted: 1"].map(|text| said.matches(text).count()),
        [5, 5]
    );
}

/// The loyalty example with a program that ignores the example's clock files, as a release build
/// does. Its clock shows this hour in Korea, and is not trusted until the file `steady` has 1.
fn loyalty_at(hour: i64, folder: &Path) -> Command {
    const HOUR_MS: i64 = 3_600_000;
    let in_seoul_ms = onceward::internal::clock::wall_ms() + 9 * HOUR_MS;
    let offset_ms = (hour * HOUR_MS - in_seoul_ms).rem_euclid(24 * HOUR_MS);
    std::fs::write(folder.join("offset"), offset_ms.to_string()).unwrap();
    std::fs::write(folder.join("steady"), "600000").unwrap();

    let program = folder.join("onceward");
    let script = format!(
        "#!/bin/sh\nONCEWARD_CLOCK_FILE={0}/offset ONCEWARD_CLOCK_STEADY_FILE={0}/steady exec {1} \"$@\"\n",
        folder.display(),
        env!("CARGO_BIN_EXE_onceward")
    );
    std::fs::write(&program, script).unwrap();
    std::fs::set_permissions(&program, PermissionsExt::from_mode(0o755)).unwrap();

    let mut example = programs::command(manual::path("examples/loyalty/run"));
    example.arg(program);
    example
}

#[test]
#[ignore = "needs python3"]
fn the_loyalty_programme_says_that_it_waits_for_the_clock() {
    let folder = tempfile::tempdir().unwrap();
    let mut example = loyalty_at(12, folder.path());
    let mut running = example.stdout(Stdio::piped()).spawn().unwrap();

    let mut said = String::new();
    for line in BufReader::new(running.stdout.take().unwrap()).lines() {
        let line = line.unwrap();
        if line.starts_with("Waiting for the clock") {
            std::fs::write(folder.path().join("steady"), "1").unwrap();
        }
        said += &format!("{line}\n");
    }

    assert!(running.wait().unwrap().success(), "{said}");
    assert!(said.contains("ten minutes"), "{said}");
    assert_eq!(said.matches("requests: 1, accepted: 1").count(), 5);
}

#[test]
#[ignore = "needs python3"]
fn the_loyalty_programme_does_not_wait_for_the_morning() {
    let folder = tempfile::tempdir().unwrap();
    let output = loyalty_at(23, folder.path()).output().unwrap();

    let said = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(75), "{said}");
    assert!(said.contains("It is 23:0"), "{said}");
}

#[test]
#[ignore = "needs sqlite3"]
fn the_consumer_recipe_sets_a_known_name_with_other_content_aside() {
    let block_with = |page: &str, text: &str| {
        let page = std::fs::read_to_string(manual::path(page)).unwrap();
        let block = page.split("```").find(|block| block.contains(text));
        block.expect(text).split_once('\n').unwrap().1.to_owned()
    };
    let recipe: &str = &block_with("examples/payments/README.md", "points.db");
    let changed = recipe.replace("50", "500");

    let without_fingerprints = "CREATE TABLE applied (name TEXT PRIMARY KEY); INSERT INTO applied VALUES ('points for PAYMENT:76')";
    let upgrade = block_with("CHANGELOG.md", "ALTER TABLE applied");
    let upgraded = format!("{without_fingerprints}; {upgrade}");
    for earlier in ["", &upgraded] {
        let folder = tempfile::tempdir().unwrap();
        let points = rusqlite::Connection::open(folder.path().join("points.db")).unwrap();
        points.execute_batch(earlier).unwrap();
        let consume = |script: &str| {
            let mut shell = programs::command("sh");
            let status = shell.args(["-c", script]).current_dir(&folder).status();
            assert!(status.unwrap().success(), "{script}");

            ["points", "set_aside"]
                .map(|table| rows_as_text(&points, &format!("SELECT * FROM {table}")).unwrap())
        };

        for _ in 0..2 {
            assert_eq!(consume(recipe), ["7|50", ""]);
        }
        let set_aside = ["7|50", "points for PAYMENT:77|member=7 amount=500"];
        for script in [&changed, &changed, recipe] {
            assert_eq!(consume(script), set_aside);
        }
        if !earlier.is_empty() {
            assert_eq!(consume(&recipe.replace(":77", ":76")), set_aside);
        }
    }
}

#[test]
#[ignore = "needs python3"]
fn each_approved_payment_gets_its_points_once() {
    let said = run("payments");
    let trace = said
        .split("20000 won, ")
        .nth(1)
        .unwrap()
        .lines()
        .next()
        .unwrap();

    assert!(said.contains(&format!(
        "PAYMENT:2 declined with code CARD_DECLINED, {trace}"
    )));
    let mut requests = Vec::from_iter(
        said.lines()
            .filter_map(|line| Some(line.split_once(" POST ")?.1)),
    );
    requests.sort_unstable();
    assert_eq!(
        requests,
        [
            "/payments card-0001 200 APPROVED",
            "/payments card-0002 403 CARD_DECLINED",
            "/payments card-0003 200 APPROVED",
            "/payments card-0003 500 OOPS",
            "/payments/pay-0003/refund - 200 REFUNDED",
        ]
    );
    assert_eq!(said.matches("Exit code 137").count(), 2);
    assert!(
        said.contains("has its points already") && said.contains("Points: 500\n\n== The third")
    );
    assert_eq!(said.matches("PAYMENT:1 approved, set aside").count(), 1);
}
