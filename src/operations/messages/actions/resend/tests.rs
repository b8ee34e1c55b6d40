//! Which failed messages `resend` refuses, and which a filter skips.

use crate::base::clock::{self, Now};
use crate::model::lifecycle::Status;
use crate::operations::messages::actions::tests::{
    SENT, at_desk, hours_old, resend, resend_all, serve,
};
use crate::operations::{Filter, MarkHandled, Resend};

#[test]
fn a_copy_that_could_not_go_or_could_be_a_duplicate_is_refused() {
    const FELL_BACK: &str =
        r#"vendor_code = '-3010', payload = '{"type":"at","resend":{"first":"sms"}}'"#;

    at_desk("", |desk| {
        for (id, changes, why) in [
            ("late", "expires_at_ms = 1500000000000", "deadline"),
            ("fell-back", FELL_BACK, "fallback text"),
            (
                "unrouted",
                "destination = 'gone', kind = 'GONE'",
                "no route",
            ),
        ] {
            desk.add_rejected(id, &[changes]);
            desk.refuses(resend(id), why);
        }
    });
}

#[test]
fn a_filter_leaves_doubtful_messages_to_a_person() {
    let bank = format!(
        "[[destination]]\nname = 'bank'\ntype = 'http'\nurl = 'http://{}/'\nbulk_resend = false",
        serve(drop)
    );
    at_desk(&bank, |desk| {
        let recent = format!("updated_at_ms = {}", clock::wall_ms());
        for id in ["plain", "corrected", "superseded", "cancelled", "handled"] {
            desk.add_rejected(id, &[&recent]);
        }
        desk.add_rejected("charge", &["destination = 'bank'"]);
        desk.add_rejected("invalid", &["reason = 'INVALID_RECIPIENT: no such number'"]);
        desk.add_rejected(
            "earlier#resend",
            &["role = 'COPY', parent = 'earlier'", &recent],
        );
        desk.correct("corrected#2", &[]);
        desk.correct("superseded#2", &[SENT]);
        desk.add_fact("cancelled", "CANCELLED");
        desk.ask(MarkHandled {
            messages: vec!["handled".into()],
            ..MarkHandled::default()
        });

        let plan = desk.ask(Resend {
            dry_run: true,
            ..resend("corrected")
        });
        assert!(plan.result.has_other_versions);

        let listed = Filter {
            trouble: true,
            states: vec![Status::Failed],
            ..Filter::default()
        };
        for all in [Some(Filter::default()), Some(listed)] {
            assert_eq!(
                desk.ask(Resend {
                    all,
                    ..resend_all()
                })
                .result
                .left,
                0
            );
            assert_eq!(desk.copied(), "earlier, plain");
        }
    });
}

#[test]
fn a_filter_skips_what_would_have_expired_whether_or_not_the_clock_is_trusted() {
    at_desk("", |desk| {
        desk.add_rejected("reminder", &["kind = 'BRIEF'", &hours_old(7)]);
        desk.add_rejected("offer", &["class = 'ADVERTISING'", &hours_old(96)]);
        desk.add_rejected("fresh-offer", &["class = 'ADVERTISING'", &hours_old(1)]);
        desk.add_rejected(
            "scheduled",
            &[
                "kind = 'BRIEF'",
                &hours_old(5),
                "created_at_ms = 1500000000000",
            ],
        );
        desk.add_rejected("receipt", &[&hours_old(72)]);

        for trusted in [false, true] {
            clock::simulated::set(
                clock::mono(),
                Now {
                    trusted,
                    ..clock::now()
                },
            );
            let plan = desk.ask(Resend {
                dry_run: true,
                ..resend_all()
            });
            assert_eq!(plan.out_of_date, ["reminder", "offer"]);
            assert!(plan.result.text.contains("The oldest was due 3 days ago"));
        }

        desk.ask(resend_all());
        desk.ask(resend("reminder"));
        assert_eq!(desk.copied(), "fresh-offer, scheduled, receipt, reminder");
    });
}
