//! `check DESTINATION --send-to NUMBER`, and the codes that `check` asks a first user to report.

use std::os::unix::process::ExitStatusExt;
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};

use super::*;
use crate::support::Done;

const NUMBER: &str = "010-2345-6789";
const TEMPLATES: &str = "
[[template]]
name = 'ready'
text = 'Onceward test for #{name}'
alimtalk = { template = 'order_1' }
[[template]]
name = 'plain'
text = 'Hello'";
const ALIMTALK: [&str; 4] = ["--template", "ready", "--var", "name=Kim"];

#[must_use]
fn contact(world: &World) -> Done {
    contact_with(world, &[])
}

fn contact_with(world: &World, more: &[&str]) -> Done {
    let done = world.command(
        &[
            &["check", "vendor", "--send-to", NUMBER, "--yes", "--json"],
            more,
        ]
        .concat(),
    );

    // The sender's number has the same digits, and a random ID or port can have them too.
    let harmless = regex_lite::Regex::new(r"0212345678|ow-\w+|127\.0\.0\.1:\d+").unwrap();
    let said = harmless.replace_all(&done.text(), "").into_owned();
    for private in [SECRET, "2345", "Onceward test", "Kim"] {
        assert!(!said.contains(private), "{}", done.text());
    }
    done
}

/// The steps that failed, each with its text.
fn failures(done: &Done) -> Vec<String> {
    let report: Value =
        serde_json::from_str(&done.out).unwrap_or_else(|_| panic!("{}", done.text()));
    let failed = report["verdicts"]
        .as_array()
        .expect("a list")
        .iter()
        .filter(|verdict| verdict["verdict"] == "bad");
    let failed = Vec::from_iter(
        failed.map(|verdict| format!("{}: {}", verdict["what"], verdict["text"]).replace('"', "")),
    );
    assert_eq!(done.code == 0, failed.is_empty(), "{}", done.text());
    failed
}

fn grade(done: &Done, step: &str) -> Option<String> {
    let report: Value =
        serde_json::from_str(&done.out).unwrap_or_else(|_| panic!("{}", done.text()));
    let verdict = report["verdicts"]
        .as_array()?
        .iter()
        .find(|verdict| verdict["what"] == step)?;
    verdict["verdict"].as_str().map(str::to_owned)
}

#[track_caller]
fn fails_at(world: &World, step: &str, setting: &str) {
    let done = contact(world);
    let failed = failures(&done);
    assert!(
        failed.len() == 1 && failed[0].starts_with(step) && failed[0].contains(setting),
        "{}",
        done.text()
    );
}

#[test]
fn it_passes_again_and_again_and_each_message_is_recorded() {
    for_each(&ALL, |vendor| {
        let world = vendor.world(
            None,
            "reports = { poll = '1s' }\n[limits]\nsame_text = '1h'",
        );
        assert!(contact(&world).text().contains("the agent is not running"));
        let _agent = world.start();
        assert_eq!(
            world
                .command(&["check", "vendor", "--send-to", NUMBER])
                .code,
            1,
            "it needs a confirmation"
        );
        for _ in 0..2 {
            let done = contact(&world);
            assert_eq!(failures(&done), [""; 0]);
            for step in [
                "login",
                "sender number",
                "acceptance",
                "delivery report",
                "lookup",
                "balance",
            ] {
                assert!(done.out.contains(&format!("\"{step}\"")), "{}", done.out);
            }
        }
        assert_eq!(
            (world.count("SENT"), world.vendor.ledger().totals().arrived),
            (2, 2)
        );
    });
}

#[test]
fn it_says_that_a_text_proves_no_alimtalk() {
    for_each(&ALL, |vendor| {
        let world = vendor.behind_nat();
        let _agent = world.start();
        assert_eq!(
            grade(&contact(&world), "alimtalk").as_deref(),
            (vendor != TWILIO).then_some("warning")
        );
    });
}

#[test]
fn it_tries_a_template_without_the_fallback_that_would_hide_a_failure() {
    for_each(&[BIZPPURIO, SOLAPI, NHN], |vendor| {
        let world = vendor.world(None, &format!("reports = {{ poll = '1s' }}{TEMPLATES}"));
        let _agent = world.start();
        let done = contact_with(&world, &ALIMTALK);
        assert_eq!(failures(&done), [""; 0]);
        assert_eq!(grade(&done, "alimtalk").as_deref(), Some("ok"));
        assert_eq!(grade(&done, "sender number").as_deref(), Some("warning"));
        let sent = "SELECT message_type || ' ' || ifnull(payload ->> 'text', 'alone') FROM inbox";
        assert_eq!(world.ask("inbox", sent), Some("ALIMTALK alone".to_owned()));

        let (unknown_template, unknown_channel) = match vendor {
            BIZPPURIO => ("report=7315", "report=7103"),
            SOLAPI => ("report=3105", "vendor_code=1041"),
            _ => ("report=3015", "vendor_code=-2017"),
        };
        for fault in [unknown_template, unknown_channel] {
            world.faults(&[fault]);
            let done = contact_with(&world, &ALIMTALK);
            let failed = failures(&done);
            assert!(
                failed.len() == 1 && !failed[0].contains("`from`"),
                "{failed:?}"
            );
            assert_ne!(grade(&done, "alimtalk").as_deref(), Some("ok"));
        }
    });
}

#[test]
fn a_template_that_cannot_prove_an_alimtalk_sends_nothing() {
    for (vendor, arguments, named) in [
        (NHN, &["--template", "plain"][..], "has no `alimtalk`"),
        (NHN, &["--template", "other"], "other"),
        (NHN, &["--template", "ready"], "name"),
        (TWILIO, &ALIMTALK, "kakao_channel"),
    ] {
        let world = vendor.world(None, TEMPLATES);
        let _agent = world.start();
        let done = contact_with(&world, arguments);
        assert!(
            done.code == 65 && done.text().contains(named),
            "{}",
            done.text()
        );
        assert_eq!(world.ask("outbox", "SELECT count(*) FROM outbox"), Some(0));
    }
}

#[test]
fn it_names_the_step_and_the_setting() {
    for_each(&ALL, |vendor| {
        let (setting, unregistered) = match vendor {
            BIZPPURIO => ("password", "report=4432"),
            SOLAPI => ("api_secret", "vendor_code=1062"),
            NHN => ("secret_key", "vendor_code=-2312"),
            _ => ("auth_token", "vendor_code=21606"),
        };
        let world = vendor.behind_nat();
        std::fs::write(world.path("password"), "wrong").expect("written");
        let agent = world.start();
        fails_at(&world, "login", setting);
        assert_eq!(world.ask("inbox", "SELECT count(*) FROM inbox"), Some(0));
        drop(agent);

        let world = vendor.behind_nat();
        world.faults(&[unregistered]);
        let agent = world.start();
        fails_at(&world, "sender number", "`from`");
        assert_eq!(
            world.count("PENDING"),
            0,
            "the message must not arrive after the check"
        );
        drop(agent);

        let world = vendor.world(None, "reports = 'off'");
        let _agent = world.start();
        fails_at(&world, "delivery report", "`reports`");
    });
}

#[test]
fn it_notices_that_the_vendor_sends_no_reports() {
    let world = BIZPPURIO.behind_nat();
    world.faults(&["report=no"]);
    let _agent = world.start();
    std::thread::scope(|scope| {
        scope.spawn(|| fails_at(&world, "delivery report", "enable polling"));
        wait("it is sent", || world.count("SENT") == 1);
        world.skip(Duration::from_secs(100));
    });
}

#[test]
fn a_refusal_and_an_opt_out_fail_the_acceptance() {
    let world = SOLAPI.behind_nat();
    let _agent = world.start();
    world.faults(&["vendor_code=1011"]);
    fails_at(&world, "acceptance", "rejected");
    world.exits(0, &["suppress", "add", NUMBER]);
    fails_at(&world, "acceptance", "suppress list");
    assert_eq!(
        world.ask(
            "inbox",
            "SELECT group_concat(status || ' ' || destination || ' ' || kind) FROM inbox"
        ),
        Some("FAILED vendor ONCEWARD_CHECK,SKIPPED vendor ONCEWARD_CHECK".to_owned())
    );
}

#[test]
fn the_message_stays_at_its_destination_while_others_fail_over() {
    let world = SOLAPI.behind_nat();
    edit_settings(
        &world,
        "destination = 'vendor'",
        "destination = 'vendor'
fallback = 'gateway'",
    );
    edit_settings(
        &world,
        "name = 'gateway'",
        "name = 'gateway'
accepted = { status = [200] }
payload = 'neutral'
body = '{\"text\": {{ text }}}'",
    );
    std::fs::write(world.path("password"), "wrong").expect("written");
    let payload = ("payload", r#"'{"text": "hello"}'"#);
    for (key, kind) in [("check", "'ONCEWARD_CHECK'"), ("ordinary", "'K'")] {
        world.insert_with(key, &[("kind", kind), payload]);
    }
    let _agent = world.start();
    let state = |key: &str| {
        world.ask(
            "inbox",
            &format!("SELECT status || ' ' || destination FROM inbox WHERE dedup_key = '{key}'"),
        )
    };
    wait("the ordinary message fails over", || {
        world.skip(Duration::from_secs(10));
        state("ordinary") == Some("SENT gateway".to_owned())
    });
    assert_eq!(state("check"), Some("PENDING vendor".to_owned()));
}

#[test]
fn a_message_that_awaits_its_retry_after_a_lost_response_is_not_called_unsent() {
    let world = World::with(
        "idempotency_header = 'Idempotency-Key'
[retry]
quick = { times = 2, every = '1m' }",
    );
    world.faults(&["reset"]);
    let _agent = world.start();
    let done = world.command(&["check", "gateway", "--send-to", NUMBER, "--yes", "--json"]);
    let failed = failures(&done);
    assert!(
        failed.len() == 1 && failed[0].starts_with("acceptance: the outcome is unknown"),
        "{failed:?}"
    );
}

#[test]
fn an_unlisted_code_stays_unknown_and_is_counted() {
    for_each(&ALL, |vendor| {
        let world = vendor.behind_nat();
        world.faults(&[if vendor == BIZPPURIO {
            "code=1999"
        } else {
            "vendor_code=1999"
        }]);
        let _agent = world.start();
        assert!(!world.command(&["check"]).out.contains("does not know"));
        for recipient in ["01000000001", "01000000002"] {
            reaches(&world, &insert(&world, recipient, &text()), "ERROR");
        }
        let done = world.command(&["check"]);
        assert!(done.out.contains("1999 in 2 responses"), "{}", done.text());
    });
}

const TO_GATEWAY: [&str; 6] = ["check", "gateway", "--send-to", NUMBER, "--yes", "--json"];

#[test]
fn a_response_without_a_rule_advises_a_rule_and_a_lost_one_does_not() {
    let world = World::new();
    let _agent = world.start();

    for (fault, advice, is_answered) in [
        ("status=402", "after a 402, add that status to a rule", true),
        ("status=409", "after a 409, add that status to a rule", true),
        ("status=500", "Ask the vendor", true),
        ("reset", "Check `url` and `timeout`", false),
    ] {
        world.faults(&[fault]);
        let said = world.exits(1, &TO_GATEWAY);
        assert!(said.contains(advice), "{said}");
        assert_eq!(said.contains("`timeout`"), !is_answered, "{said}");
    }
}

#[test]
fn the_login_is_not_ok_if_the_message_is_denied() {
    for (rules, fault, expected) in [
        ("", "status=401", "bad"),
        ("denied = { status = [403] }", "status=403", "bad"),
        (
            "rejected = { status = [401] }\nnot_sent = { status = [429] }",
            "status=401",
            "bad",
        ),
        ("", "status=400", "ok"),
    ] {
        let world = World::with(&format!("auth.bearer = 'file:password'\n{rules}"));
        world.faults(&[fault]);
        let _agent = world.start();

        let done = world.command(&TO_GATEWAY);
        assert_eq!(grade(&done, "login").as_deref(), Some(expected), "{fault}");
        assert_eq!(done.out.matches("\"login\"").count(), 1, "{}", done.out);
    }
}

/// Runs the check until `is_ready`, and then sends it a signal. Returns what it has said.
fn interrupt(world: &World, signal: Signal, is_ready: impl Fn() -> bool) -> String {
    let mut command = world.program(&TO_GATEWAY);
    let child = command.stderr(Stdio::piped()).spawn().unwrap();
    wait("the vendor has the request", is_ready);
    kill_process(Pid::from_child(&child), signal).unwrap();

    let output = child.wait_with_output().unwrap();
    assert_eq!(output.status.signal(), Some(signal.as_raw()));
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn an_interrupted_check_cancels_its_waiting_message() {
    for signal in [Signal::INT, Signal::TERM, Signal::HUP] {
        let world = World::new();
        world.faults(&["status=429,retry_after=100"]);
        let _agent = world.start();

        let both = "SELECT status, state FROM inbox, destination WHERE name = 'gateway'";
        let is_throttled = || world.rows("inbox", both) == "PENDING|WAITING";
        let said = interrupt(&world, signal, is_throttled);

        let id = world.rows("inbox", "SELECT message_id FROM inbox");
        assert_eq!(world.status(&id), "CANCELLED");
        assert!(said.contains(&format!("{id} is cancelled")), "{said}");
    }
}

#[test]
fn an_interrupted_check_names_a_message_that_is_in_flight() {
    let world = World::with("timeout = '5m'");
    world.faults(&["hang"]);
    let _agent = world.start();

    let has_arrived = || world.vendor.ledger().totals().arrived == 1;
    let said = interrupt(&world, Signal::INT, has_arrived);

    let id = world.rows("inbox", "SELECT message_id FROM inbox");
    assert!(said.contains(&format!("{id} is not cancelled")), "{said}");
}
