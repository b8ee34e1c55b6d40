//! From the detection of a copy to the end of its suspension.

use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::{
    Fact, Turn, Witness, Witnessed, mark_as_copy, needs_adopt, predates_adoption,
};
use crate::store::tests::{AGENT, NOW_MS, TestInbox, add_message, put_in_doubt, select, states};

/// A witness that has seen this turn of the agent.
fn witness(inbox: &TestInbox, turn: i64) -> Witness {
    let witness = Witness::open(&inbox.folder.path().join("state")).unwrap();
    witness.begin(AGENT, turn).unwrap();
    witness
}

fn witnessed(turn: i64) -> Witnessed {
    Witnessed {
        agent: AGENT.into(),
        turn,
        complete_after_ms: 0,
        continues_backup: true,
        covers_backup: true,
    }
}

fn period(turn: &Turn<'_>) -> Option<(Option<i64>, i64)> {
    let period = MissingPeriod::read(turn).unwrap();
    period.map(|period| (period.from_ms, period.until_ms))
}

#[test]
fn an_inbox_that_is_older_than_its_witness_is_suspended_and_in_doubt() {
    for (seen, expected) in [(0, "PENDING"), (1, "PENDING (RESTORE)")] {
        let mut test = TestInbox::new();
        add_message(&test.inbox.connection, "a", "");
        for _start in 0..2 {
            test.inbox.compare_with(witness(&test, seen)).unwrap();
        }

        assert_eq!(states(&test.inbox.connection), expected);
        assert_eq!(
            needs_adopt(&test.inbox.connection).unwrap().is_some(),
            seen > 0
        );
    }
}

#[test]
fn a_restore_that_the_witness_no_longer_confirms_is_in_doubt() {
    for (seen, expected) in [(5, "PENDING"), (6, "PENDING (RESTORE)")] {
        let mut test = TestInbox::new();
        mark_as_copy(&test.inbox.connection, "restored").unwrap();
        add_message(&test.inbox.connection, "a", "");
        witnessed(5).store(&test.inbox.connection).unwrap();

        test.inbox.compare_with(witness(&test, seen)).unwrap();
        assert_eq!(states(&test.inbox.connection), expected);
        assert_eq!(
            Witnessed::read(&test.inbox.connection).unwrap().is_some(),
            seen == 5
        );
    }
}

#[test]
fn the_witness_knows_of_later_turns_of_its_own_agent_only() {
    let test = TestInbox::new();
    let witness = witness(&test, 5);

    assert!(witness.saw_later_turn(AGENT, 4));
    assert!(!witness.saw_later_turn(AGENT, 5) && !witness.saw_later_turn("other", 4));
    assert!(witness.confirms_running(AGENT, || 5) && !witness.confirms_running(AGENT, || 4));
}

#[test]
fn adopt_records_a_lost_history_unless_the_witness_has_ruled_it_out() {
    let mut inbox = TestInbox::new();
    let of_other_agent = Witnessed {
        continues_backup: false,
        covers_backup: false,
        ..witnessed(0)
    };
    for (witnessed, is_lost) in [
        (None, true),
        (Some(of_other_agent), true),
        (Some(witnessed(0)), false),
    ] {
        let turn = inbox.turn();
        let id = add_message(&turn, "a", "taken_at_ms = 7");
        mark_as_copy(&turn, "restored").unwrap();
        if let Some(witnessed) = witnessed {
            witnessed.store(&turn).unwrap();
        }

        turn.clear_copy_mark().unwrap();
        assert_eq!(predates_adoption(&turn, id), Ok(is_lost));
        assert_eq!(period(&turn), is_lost.then_some((Some(7), NOW_MS)));
        assert!(
            Witnessed::read(&turn).unwrap().is_none(),
            "it must not vouch for the next restore"
        );
    }
}

#[test]
fn a_missing_period_outlasts_the_next_restore() {
    let mut inbox = TestInbox::new();
    for (is_covered, until_ms) in [(false, NOW_MS), (true, 2)] {
        let turn = inbox.turn();
        add_message(&turn, "a", "taken_at_ms = 7");
        turn.set_missing_period(Some(MissingPeriod {
            from_ms: Some(1),
            until_ms: 2,
        }))
        .unwrap();
        mark_as_copy(&turn, "restored").unwrap();
        if is_covered {
            witnessed(0).store(&turn).unwrap();
        }

        turn.clear_copy_mark().unwrap();
        assert_eq!(period(&turn), Some((Some(1), until_ms)));
    }
}

#[test]
fn a_row_of_a_list_is_held_in_doubt_while_a_period_is_missing() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    let id = add_message(&turn, "a", "");
    assert_eq!(turn.hold_if_period_is_missing(id), Ok(false));

    turn.note_missing_history().unwrap();
    assert_eq!(turn.hold_if_period_is_missing(id), Ok(true));
    assert_eq!(states(&turn), "HELD ADOPTED (UNRECORDED)");
    assert_ne!(select(&turn, "SELECT revision FROM inbox"), "");
}

#[test]
fn a_planned_move_ends_only_the_doubt_of_its_own_restore() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    for cause in ["RESTORE", "UNRECORDED", "RETRY"] {
        put_in_doubt(&turn, add_message(&turn, cause, ""), cause);
    }

    turn.complete_move().unwrap();
    assert_eq!(
        states(&turn),
        "PENDING, HELD ADOPTED (UNRECORDED), PENDING (RETRY)"
    );
}

#[test]
fn a_new_agent_remembers_its_former_id_and_each_run_has_its_own() {
    let mut inbox = TestInbox::new();
    let turn = inbox.turn();
    turn.become_new_agent("new").unwrap();
    assert_eq!(Fact::FormerAgent.is_true_of(&turn, AGENT), Ok(true));

    let first = turn.begin_run().unwrap();
    let both = turn.begin_run().unwrap();
    assert!(
        both.len() == 2 && both[0] == first[0] && both[1] != first[0],
        "{both:?}"
    );
}

#[test]
fn adopt_renews_the_witness_and_keeps_the_warning_about_changed_settings() {
    let mut test = TestInbox::new();
    let id = add_message(&test.inbox.connection, "a", "");
    test.inbox.compare_with(witness(&test, 9)).unwrap();

    let turn = test.turn();
    turn.lose_all_traces().unwrap();
    put_in_doubt(&turn, add_message(&turn, "found by adopt", ""), "RESTORE");
    turn.clear_copy_mark().unwrap();
    assert_eq!(
        crate::store::inbox::doubt::trace::is_traceable(&turn, id + 1),
        Ok(false)
    );
    turn.commit().unwrap();
    assert!(
        Witness::open(&test.folder.path().join("state"))
            .unwrap()
            .confirms(AGENT, 1)
    );
}
