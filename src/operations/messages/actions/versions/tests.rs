//! Which version of a key a bulk release or a replacement sends.

use crate::operations::messages::actions::correction::Caution;
use crate::operations::messages::actions::tests::{
    ERROR, HELD, SENT, WIPED, at_desk, every, hours_old, named, release,
};
use crate::operations::{Action, Change, Filter, Replace};

const FIRST: &str = "kind = 'FIRST'";

#[test]
fn under_keep_first_no_version_goes_beside_one_that_the_customer_may_have() {
    at_desk("", |desk| {
        desk.add("sent", &[FIRST, SENT]);
        desk.add("erased", &[FIRST, SENT, WIPED]);
        desk.add("held", &[FIRST, HELD]);
        for id in ["sent#2", "erased#2", "elsewhere#2", "held#2"] {
            desk.correct(id, &[FIRST]);
        }

        assert_eq!(desk.ask(every(Action::Release)).passed_over, 4);
        assert_eq!(desk.all("PENDING"), "held#2");
    });
}

#[test]
fn a_replacement_is_refused_if_it_is_ambiguous_or_too_late() {
    at_desk("", |desk| {
        desk.add("sent", &[SENT]);
        desk.add("unknown", &[ERROR]);
        desk.add("first", &["dedup_key = 'a'"]);
        for id in ["sent#2", "unknown#2", "elsewhere#2", "a#2", "a#3"] {
            desk.correct(id, &[]);
        }

        for (names, why) in [
            ("sent#2", "too late"),
            ("unknown#2", "may have reached"),
            ("elsewhere#2", "not in this inbox"),
            ("a", "2 corrections"),
            ("a#2 a#3", "one for each key"),
        ] {
            desk.refuses(Replace::new(release(names)), why);
        }
        desk.refuses(Replace::new(named(Action::Hold, "a#2")), "only a release");
    });
}

#[test]
fn a_bulk_replacement_leaves_doubtful_corrections_to_a_person() {
    at_desk("", |desk| {
        desk.add("filtered", &[]);
        desk.add("disputed", &[HELD, "reason = 'ROW_CHANGED: edited'"]);
        desk.add("withdrawn", &[]);
        desk.add("first-run", &["status = 'CANCELLED'"]);
        desk.add("plain", &[]);
        for id in [
            "filtered#2",
            "disputed#2",
            "withdrawn#2",
            "withdrawn#3",
            "first-run#2",
            "plain#2",
        ] {
            desk.correct(id, &[]);
        }
        desk.correct("filtered#3", &["kind = 'BRIEF'"]);
        desk.add_fact("withdrawn#3", "NO_LONGER_PRINTED");
        desk.add_fact("first-run", "HELD_BY_JOB");

        let all = Some(Filter {
            kind: Some("K".into()),
            ..Filter::default()
        });
        let done = desk.ask(Replace::new(Change {
            all,
            ..every(Action::Release)
        }));
        assert_eq!((done.left, done.skipped), (2, 2));
        assert_eq!(desk.all("PENDING"), "filtered, withdrawn, plain#2");
    });
}

#[test]
fn a_plan_warns_of_the_versions_that_it_cancels_or_leaves() {
    at_desk("", |desk| {
        desk.add("a", &[HELD, "class = 'ADVERTISING'", &hours_old(-9)]);
        desk.correct("a#2", &[]);
        desk.correct("a#3", &[]);
        desk.add_fact("a#2", "NO_LONGER_PRINTED");
        let plan = |id| Change {
            dry_run: true,
            ..release(id)
        };

        let older = desk.ask(Replace::new(plan("a#2")));
        let cautions = [
            Caution::NoLongerAdvertising,
            Caution::Earlier,
            Caution::NoLongerPrinted,
            Caution::OriginalOnHold,
            Caution::CancelsNewer,
        ];
        assert_eq!(older.cautions, cautions);
        assert!(
            older.text.contains("a#3: that is a newer version"),
            "{}",
            older.text
        );

        assert!(!desk.ask(Replace::new(plan("a#3"))).text.contains("newer"));
        assert!(desk.ask(plan("a#3")).has_other_versions);
    });
}
