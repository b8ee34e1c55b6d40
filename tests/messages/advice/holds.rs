//! `release --operator-hold`, the questions of bulk actions, and `--trouble` with a state.

use super::branch::{Branch, LIST, REJECTED, UNDELIVERED};
use super::{assert_has, on_terminal, run};
use crate::support::wait;

#[test]
fn hold_prints_the_command_that_undoes_it() {
    let branch = Branch::busy("GRADE_RENEWAL");
    let intended = branch.schedule("GRADE_RENEWAL:17", 120);
    let elsewhere = branch.schedule("OTHER:1", 120);
    branch.run("onceward hold OTHER:1");

    for (hold, way_back) in [
        (
            r#"--all --kind 'GRADE_*' --note "Kim's \$5; HOLD: x""#,
            r"='Kim'\''s $5; HOLD: x' --kind 'GRADE_*'",
        ),
        (
            "--all --key 'GRADE_*' --state PENDING --since 2h --from today",
            "='no reason given' --key 'GRADE_*' --since '2",
        ),
        (
            &format!("--batch {LIST} --note late"),
            &format!("=late --batch {LIST}"),
        ),
        (
            "GRADE_RENEWAL:17 --source orders --note late",
            "=late --source orders GRADE_RENEWAL:17",
        ),
    ] {
        let held_before = branch.world.count("HELD");
        // A filter also meets a colleague's holds. A list's own hold outlasts those.
        let code = i32::from(hold.starts_with("--all") && !hold.contains("PENDING"));
        let said = run(&branch.world, code, &format!("onceward hold {hold}"));
        assert!(branch.world.count("HELD") > held_before, "{said}");

        let (_, command) = said.split_once("To undo this: ").expect(&said);
        assert_has(
            command,
            &[&format!("onceward release --operator-hold{way_back}")],
        );
        branch.run(command);
        assert_eq!(branch.world.count("HELD"), held_before, "{command}");
    }

    assert_eq!(branch.world.status(&elsewhere), "HELD");
    branch.sends(&[&intended]);
}

#[test]
fn without_a_note_all_operators_holds_are_lifted_and_the_agents_own_stay() {
    let mut branch = Branch::busy("GRADE_RENEWAL");
    let colleagues = branch.involve("by:colleague");
    let cal = branch.involve(&branch.world.rows(
        "inbox",
        &format!(
            "SELECT dedup_key FROM inbox WHERE message_id = '{}'",
            branch.row("Cal")
        ),
    ));
    run(&branch.world, 1, "onceward hold --all --note mine");

    for name in [branch.row("Bob"), "by:colleague".into()] {
        let said = run(
            &branch.world,
            1,
            &format!("onceward release {name} --operator-hold=mine"),
        );
        assert_has(
            &said,
            &[r#"does not have an operator's hold with the note "mine""#],
        );
    }
    assert_has(
        &branch.run("onceward release --operator-hold=other"),
        &["No matching message has"],
    );
    let response = branch.post_to_api(
        "/v1/messages/by:colleague/release",
        r#"{"operator_hold": {"note": "mine"}}"#,
    );
    assert_has(&response, &["HTTP/1.1 409"]);

    let said = branch.run("onceward release --operator-hold");
    assert_has(
        &said,
        &["2 causes", r#"2 HOLD "ask Kim""#, "will keep waiting"],
    );
    branch.sends(&[&colleagues, &cal]);
}

#[test]
#[ignore = "needs script"]
fn a_terminal_is_asked_before_several_causes_or_a_whole_source() {
    let branch = Branch::quiet("K");
    let world = &branch.world;
    let hold_both = || branch.run("onceward hold a --note first && onceward hold b --note second");
    branch.schedule("a", 120);
    branch.schedule("b", 120);

    for command in [
        "onceward release --all --kind K",
        "onceward release --operator-hold",
    ] {
        hold_both();
        let declined = on_terminal(world, command, "n");
        assert_has(
            &declined.text(),
            &[r#"1 HOLD "first", 1 HOLD "second""#, "[y/N]"],
        );
        assert_eq!((declined.code, world.count("HELD")), (1, 2));
        assert_eq!(on_terminal(world, command, "y").code, 0);

        hold_both();
        assert_eq!(on_terminal(world, &format!("{command} --yes"), "n").code, 0);
        hold_both();
        branch.run(command);
        assert_eq!(world.count("HELD"), 0);
    }

    branch.run("onceward hold a b");
    assert_eq!(
        on_terminal(world, "onceward release --all --kind K", "n").code,
        0
    );

    let cancel = "onceward cancel --all --source orders";
    assert_eq!(on_terminal(world, cancel, "n").code, 1);
    assert_eq!(
        on_terminal(world, &format!("{cancel} --key a"), "n").code,
        0
    );
    assert_eq!(world.count("CANCELLED"), 1);
    branch.run(cancel);
    assert_eq!(world.count("CANCELLED"), 2);
}

#[test]
fn the_flags_that_status_prints_select_the_same_in_resend_and_handled() {
    for (fault, state, flags) in [
        (REJECTED, "FAILED", "--trouble --state FAILED"),
        (UNDELIVERED, "UNDELIVERED", "--trouble --undelivered"),
    ] {
        let branch = Branch::quiet("K");
        for key in ["a", "b", "c"] {
            branch.reaches(&branch.order(key, &branch.customer(fault), "Hello"), state);
        }
        branch.run("onceward handled a");
        assert_has(&branch.world.command(&["status"]).unwrapped(), &[flags]);

        assert_has(
            &branch.run("onceward resend --trouble"),
            &["No status was changed"],
        );
        assert_has(
            &branch.run(&format!("onceward handled {flags} --dry-run")),
            &["2 messages would be marked"],
        );
        assert_has(
            &branch.run(&format!("onceward resend {flags}")),
            &["2 messages are queued again"],
        );

        // The copies fail too, and take their originals' place in the listing.
        for key in ["b", "c"] {
            branch.reaches(&branch.newest(key), state);
        }
        assert_has(
            &branch.run(&format!("onceward resend {flags}")),
            &["it is a resent copy that has failed too"],
        );
        assert_has(
            &branch.run(&format!("onceward handled {flags}")),
            &["2 messages are marked"],
        );
    }
}

#[test]
fn a_bulk_hold_fails_for_the_earlier_holds_that_it_meets() {
    let branch = Branch::quiet("K");
    for key in ["unexplained", "explained", "free"] {
        branch.schedule(key, 120);
    }
    branch.run("onceward hold unexplained && onceward hold explained --note theirs");

    let said = run(
        &branch.world,
        1,
        "onceward --config onceward.toml hold --all --kind K",
    );
    assert_has(
        &said,
        &[
            "1 match keeps an earlier hold with another note",
            "1 match was already on hold with the same note",
            "onceward.toml release --operator-hold=",
        ],
    );
}

#[test]
fn a_named_hold_warns_that_the_message_keeps_an_earlier_one() {
    let branch = Branch::quiet("K");
    branch.schedule("order", 120);
    branch.run("onceward hold --all --note template");
    branch.run("onceward hold --all --note template"); // a repeat is no failure
    assert_has(
        &run(&branch.world, 1, "onceward hold --all --note disputed"),
        &["1 match keeps an earlier hold"],
    );

    for (note, earlier) in [("disputed", "another note"), ("template", "the same note")] {
        let line = format!("onceward hold order --note {note}");
        assert_has(
            &run(&branch.world, 1, &line),
            &["already on hold", earlier, "will go when that is lifted"],
        );
    }
}

#[test]
#[ignore = "needs script"]
fn a_terminal_is_asked_before_both_versions_go() {
    let branch = Branch::quiet("K");
    let world = &branch.world;
    let due = (world.now_ms() + 3_600_000).to_string();
    for payload in [r#"'{"text": "At two"}'"#, r#"'{"text": "At three"}'"#] {
        world.insert_with("a", &[("payload", payload), ("not_before_ms", &due)]);
    }
    wait("both are held", || world.count("HELD") == 2);

    let both = "onceward release --all --kind K --both";
    let declined = on_terminal(world, both, "n");
    assert_has(&declined.text(), &["Both versions go", "[y/N]"]);
    assert_eq!(world.count("HELD"), 2);
    assert_eq!(on_terminal(world, both, "y").code, 0);
    assert_eq!(world.count("HELD"), 0);
}

#[test]
#[ignore = "needs script"]
fn a_terminal_is_asked_before_a_resend_passes_its_lists_hold() {
    let branch = Branch::quiet("K");
    let world = &branch.world;
    world.faults(&["code=2000,path=/v3/message"]);
    world.write("list.csv", "Phone\n010-2000-0001\n010-2000-0002\n");
    branch.run("onceward send list.csv --batch flu --text Hello --yes");
    wait("both have failed", || world.count("FAILED") == 2);
    let failed = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE status = 'FAILED'",
    );
    let (first, second) = failed.split_once('\n').unwrap();

    assert_eq!(
        on_terminal(world, &format!("onceward resend {first}"), "n").code,
        0
    );
    branch.run("onceward hold --batch flu");
    let declined = on_terminal(world, &format!("onceward resend {second}"), "n");
    assert_has(&declined.text(), &["its list is on hold", "[y/N]"]);
    assert_eq!(declined.code, 1);
}
