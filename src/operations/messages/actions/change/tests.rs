//! Which messages a hold or a release refuses, and which holds a release lifts.

use crate::base::clock::{self, Now};
use crate::operations::messages::actions::lift::OperatorHold;
use crate::operations::messages::actions::tests::{
    ERROR, HELD, RESTORED, WIPED, at_desk, every, held_by, hours_old, named, never_received,
    release, resend, serve, solapi, text_for,
};
use crate::operations::{Action, Change, Filter, Held, MarkHandled, Settle};
use crate::store::inbox::mark_as_copy;
use crate::store::tests::{add_row, select};

#[test]
fn a_message_that_must_not_go_is_not_released() {
    at_desk(&solapi("sms", serve(drop)), |desk| {
        let old = hours_old(7);
        for (id, changes, why) in [
            ("unknown", &[ERROR][..], "may have been sent"),
            ("wiped", &[HELD, WIPED], "were deleted"),
            (
                "damaged",
                &["status = 'PARKED', reason = 'DAMAGED: class is invalid'"],
                "class is invalid",
            ),
            (
                "unrouted",
                &[HELD, "destination = 'gone', kind = 'GONE'"],
                "no route",
            ),
            ("unfit", &[HELD, "destination = 'sms'"], "the same key"),
            ("old", &[HELD, &old, "kind = 'BRIEF'"], "would expire"),
        ] {
            desk.add(id, changes);
            desk.refuses(release(id), why);
        }

        desk.add("due", &[]);
        desk.refuses(named(Action::ReleaseNow, "due"), "already due");

        desk.add("unadopted", &[HELD]);
        desk.agent.write(|turn| turn.add_unadopted("outbox"));
        desk.refuses(release("unadopted"), "has not been adopted");
    });
}

#[test]
fn an_ambiguous_name_changes_nothing() {
    at_desk("", |desk| {
        desk.add("first", &[HELD, "dedup_key = 'a'"]);
        desk.correct("a#2", &[]);
        desk.refuses(release("a"), "two messages have this key");

        desk.add("ours", &[HELD, "dedup_key = 'b'"]);
        desk.add("theirs", &[HELD, "dedup_key = 'b', source = 'shop'"]);
        desk.refuses(release("b"), "several outboxes");
    });
}

#[test]
fn a_hold_needs_a_waiting_message_and_only_its_own_note_lifts_it() {
    at_desk("", |desk| {
        desk.add("in-flight", &["status = 'SENDING'"]);
        desk.refuses(named(Action::Hold, "in-flight"), "in flight");
        desk.add("held", &[HELD]);
        desk.refuses(named(Action::Hold, "held"), "keeps that earlier hold");

        let lifting = |change| {
            let note = Some("another".into());
            Change {
                operator_hold: Some(OperatorHold { note }),
                ..change
            }
        };
        desk.refuses(lifting(release("held")), "does not have");
        desk.refuses(lifting(every(Action::Cancel)), "only a release");
    });
}

#[test]
fn a_bulk_release_leaves_the_holds_that_it_was_not_meant_for() {
    at_desk("", |desk| {
        desk.add("both", &[HELD, "reason = 'ADOPTED: restored; HOLD: wait'"]);
        assert_eq!(desk.ask(every(Action::Release)).still_held, 1);

        let restored = |scheduled| held_by(Held::Restored { scheduled }, Action::Release);
        desk.add("due", &[RESTORED]);
        desk.add("corrected", &[RESTORED]);
        desk.correct("corrected#2", &[]);
        assert_eq!(desk.ask(restored(true)).changed, 0);
        desk.ask(restored(false));
        assert_eq!(desk.all("PENDING"), "due");

        let untrusted = Now {
            trusted: false,
            ..clock::now()
        };
        clock::simulated::set(clock::mono(), untrusted);
        desk.refuses(restored(true), "not synchronised");

        mark_as_copy(&desk.inbox, "restored").unwrap();
        desk.refuses(restored(false), "`onceward adopt` first");
    });
}

#[test]
fn nothing_is_queued_with_a_template_that_has_changed_on_disk() {
    let settings = solapi("sms", serve(drop)) + "[[template]]\nname = 'ready'\ntext = 'At two'";
    at_desk(&settings, |desk| {
        let text = text_for("sms") + r#", payload = '{"template":"ready"}'"#;
        desk.add("held", &[HELD, &text]);
        desk.add("unknown", &[ERROR, &text]);
        desk.add_rejected("rejected", &[&text]);

        let file = desk.server.path("onceward.toml");
        let edited = std::fs::read_to_string(&file)
            .unwrap()
            .replace("At two", "At six");
        for (content, why) in [(edited.as_str(), "the old text"), ("[", "no longer loads")] {
            std::fs::write(&file, content).unwrap();
            desk.refuses(release("held"), why);
            desk.refuses(never_received("unknown"), why);
            desk.refuses(resend("rejected"), why);
        }
    });
}

#[test]
fn only_an_unknown_outcome_is_settled_and_none_is_handled() {
    at_desk("", |desk| {
        desk.add("unknown", &[ERROR]);
        desk.refuses(
            Settle {
                note: Some(" ".into()),
                ..never_received("unknown")
            },
            "--note",
        );
        let messages = vec!["unknown".into()];
        desk.refuses(
            MarkHandled {
                messages,
                ..MarkHandled::default()
            },
            "outcome is unknown",
        );

        desk.add("in-flight", &["status = 'SENDING'"]);
        desk.refuses(never_received("in-flight"), "only messages in ERROR");
        desk.add_restored("restored", &[]);
        desk.refuses(never_received("restored"), "use `onceward release`");
        desk.add("unrouted", &[ERROR, "destination = 'gone', kind = 'GONE'"]);
        desk.refuses(never_received("unrouted"), "no route");
    });
}

#[test]
fn a_cancellation_ends_a_keys_corrections_and_the_resends_of_a_list() {
    at_desk("", |desk| {
        desk.add("a", &[]);
        desk.correct("a#2", &[]);
        desk.ask(Change {
            dry_run: true,
            ..named(Action::Cancel, "a")
        });
        desk.ask(Change {
            dry_run: true,
            ..named(Action::Hold, "a")
        });
        assert_eq!(desk.all("PENDING"), "a");
        desk.ask(named(Action::Cancel, "a"));
        assert_eq!(desk.all("CANCELLED"), "a, a#2");

        add_row(&desk.server.outbox(), "batch:week:3", "");
        desk.add_rejected("batch:week:1", &[]);
        desk.add(
            "batch:week:2",
            &["status = 'CANCELLED', reason = 'ROW_REMOVED: gone'"],
        );
        let all = Some(Filter {
            key: Some("batch:week:*".into()),
            ..Filter::default()
        });
        desk.ask(Change {
            all,
            ..every(Action::Cancel)
        });

        assert!(desk.all("CANCELLED").ends_with("batch:week:3"));
        desk.refuses(resend("batch:week:1"), "was cancelled");
        assert_eq!(
            select(
                &desk.inbox,
                "SELECT id FROM inbox WHERE reason GLOB 'ROW_REMOVED*'"
            ),
            ""
        );
    });
}

#[test]
fn a_selection_takes_only_the_messages_that_were_meant() {
    at_desk("", |desk| {
        let of_job = |action| held_by(Held::NewJob("ours".into()), action);
        desk.add("ow-j1", &[RESTORED]);
        desk.refuses(of_job(Action::Cancel), "it is unclear");

        for job in ["ours", "theirs"] {
            desk.add(job, &[HELD, "reason = 'NEW_JOB: first run'"]);
            desk.add_fact(job, "HELD_BY_JOB");
        }
        desk.sql("UPDATE fact SET value = subject WHERE kind = 'HELD_BY_JOB'");
        desk.ask(of_job(Action::Release));
        assert_eq!(desk.all("PENDING"), "ours");

        let now_ms = clock::wall_ms();
        desk.add_rejected("since", &[&format!("updated_at_ms = {now_ms}")]);
        for (until_ms, expected) in [(now_ms - 1, 0), (now_ms, 1)] {
            let all = Some(Filter::default());
            let handled = MarkHandled {
                all,
                until_ms: Some(until_ms),
                ..MarkHandled::default()
            };
            assert_eq!(desk.ask(handled).changed, expected);
        }
    });
}
