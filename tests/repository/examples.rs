//! The examples that play a day, checked by what they print.

use std::process::Command;

use crate::support::manual;

fn run(name: &str) -> String {
    let mut example = Command::new(manual::path(&format!("examples/{name}/run")));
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
    assert!(
        first_with("Kinds:")
            .contains("Kinds: MONTHLY_AWARDS_CLOSING. Ids for `onceward show`: ow-")
    );
    assert_eq!(
        ["requests: ", "requests: 1, accepted: 1"].map(|text| said.matches(text).count()),
        [5, 5]
    );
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

    assert!(said.contains(&format!("PAYMENT:2 declined with code 2000, {trace}")));
    assert_eq!(
        ["requests: ", "requests: 2, accepted: 1", "Exit code 137"]
            .map(|text| said.matches(text).count()),
        [3, 1, 2]
    );
    assert!(said.contains("has its points already") && said.ends_with("Points: 500\n"));
}
