//! The rule `throttled`.

use super::{answer, check_with, explain, with_rules};

const RULE: &str = r#"throttled = { status = [200, 400, 403, 429], json = "/code", equals = [7] }"#;
const BUSY: &str = r#"{"code":7}"#;
const THROTTLED: &str = "not sent Throttled { wait: Some(5s), is_denial: false }";

#[test]
fn a_match_acts_like_a_429_and_the_defaults_stay() {
    let settings = with_rules(RULE);

    for (status, body, wanted) in [
        (200, BUSY, THROTTLED),
        (400, BUSY, THROTTLED),
        (403, BUSY, THROTTLED),
        (200, "{}", "accepted 200 None"),
        (200, "<html>", "unknown"),
        (400, "{}", "rejected 400"),
        (401, "", "not sent Denied"),
        (403, "{}", "not sent Denied"),
        (403, "<html>", "unknown"),
        (429, "Slow down", THROTTLED),
    ] {
        check_with(&settings, status, body, wanted);
    }
    assert_eq!(explain(&settings, &answer(400, BUSY, true)), RULE);
}

#[test]
fn it_comes_after_denied_and_never_overrules_an_acceptance() {
    for (other, wanted) in [
        ("denied", "not sent Denied"),
        ("not_sent", THROTTLED),
        ("rejected", THROTTLED),
        ("accepted", "unknown"),
    ] {
        let rules = format!("{RULE}\n{}", RULE.replace("throttled", other));
        check_with(&with_rules(&rules), 200, BUSY, wanted);
    }
}
