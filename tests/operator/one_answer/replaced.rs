//! The cookbook's answers about a message that a correction has replaced.

use super::sql::cookbook;
use super::{SOLAPI, Scene};
use crate::support::{World, wait};

const WRONG: &str = "01020000410";
const RIGHT: &str = "01020000001";

/// Messages to [`WRONG`] are accepted, and then reported as undelivered.
fn shop() -> Scene {
    let world = World::with(SOLAPI);
    world.faults(&["recipient=0410,report=7308"]);
    world.move_to_zone_at_noon();
    Scene::start(world)
}

impl Scene {
    /// Inserts a version of the key `it`, and returns its id.
    fn version(&self, to: &str, text: &str) -> String {
        let recipient = format!("'{to}'");
        let payload = format!(r#"'{{"text":"{text}"}}'"#);
        let columns = [
            ("destination", "'sol'"),
            ("recipient", &recipient),
            ("payload", &payload),
        ];
        self.world.insert_with("it", &columns);

        let find = format!("SELECT message_id FROM inbox WHERE payload ->> 'text' = '{text}'");
        wait("it is ingested", || !self.sql(&find).is_empty());
        self.sql(&find)
    }

    #[track_caller]
    fn has_deliveries(&self, expected: &str) {
        let sql =
            "SELECT group_concat(delivery, ' ') FROM (SELECT delivery FROM inbox ORDER BY id)";
        self.world.hurry(expected, || self.sql(sql) == expected);
    }

    /// The first row of "What did we tell this customer?", asked by key.
    fn told(&self) -> String {
        let query = cookbook().remove(0).replace(", told.text", "");
        let (select, _) = query.split_once("asked.phone =").expect("a condition");
        self.sql(&format!(
            "{select}asked.dedup_key = 'it' ORDER BY asked.id DESC"
        ))
    }

    /// The numbers of today's messages that the cookbook lists as not arrived.
    fn missed(&self) -> Vec<String> {
        let mut queries = cookbook().into_iter();
        let query = queries.find(|query| query.contains("FROM v_result"));
        let rows = self.sql(&query.expect("a query").replace("-1 day", "0 days"));

        let phone = |row: &str| row.split('|').nth(2).expect("a phone").replace("+82", "0");
        rows.lines().map(phone).collect()
    }
}

#[test]
fn a_delivered_correction_answers_for_its_original_and_its_copy() {
    let scene = shop();
    let original = scene.version(WRONG, "first");
    scene.has_deliveries("UNDELIVERED");
    scene.world.exits(0, &["resend", &original, "--yes"]);
    scene.has_deliveries("UNDELIVERED UNDELIVERED");

    let correction = scene.version(RIGHT, "second");
    assert!(scene.told().contains("|it|SENT|UNDELIVERED|"));
    assert_eq!(scene.missed(), [WRONG]);

    scene.world.exits(0, &["release", "--replace", "it"]);
    scene.has_deliveries("UNDELIVERED UNDELIVERED DELIVERED");
    let told = scene.told();
    assert!(told.contains("|it|SENT|DELIVERED|0|"), "{told}");
    assert!(told.ends_with(&format!("|+821020000001|{correction}")));
    assert_eq!(scene.missed(), [""; 0]);

    let own_result = "SELECT delivery, resent FROM v_record WHERE dedup_key = 'it'";
    assert_eq!(scene.sql(own_result), "UNDELIVERED|1");
}

#[test]
fn a_correction_that_fails_too_is_listed_once() {
    let scene = shop().after(&["pause"]);
    scene.version(RIGHT, "first");
    let second = scene.version(RIGHT, "second");
    scene.world.exits(0, &["release", "--replace", &second]);
    assert!(scene.told().contains("|it|PENDING||0|PAUSED|"));

    scene.world.exits(0, &["hold", &second]);
    assert!(scene.told().contains("|it|HELD|"));

    let third = scene.version(WRONG, "third");
    scene.world.exits(0, &["release", "--replace", &third]);
    scene.world.exits(0, &["resume"]);
    scene.has_deliveries("UNDELIVERED");
    assert!(scene.told().contains("|it|SENT|UNDELIVERED|"));
    assert_eq!(scene.missed(), [WRONG]);
}

/// The key may have been reused for another customer.
#[test]
fn a_version_that_is_sent_in_addition_hides_no_failure() {
    let scene = shop();
    scene.version(WRONG, "first");
    scene.has_deliveries("UNDELIVERED");

    let other = scene.version(RIGHT, "second");
    scene.world.exits(0, &["release", &other]);
    scene.has_deliveries("UNDELIVERED DELIVERED");
    assert!(scene.told().contains("|it|SENT|UNDELIVERED|"));
    assert_eq!(scene.missed(), [WRONG]);
}

#[test]
fn an_operators_note_is_no_replacement() {
    let notes = [
        "replaced by a phone call",
        "replaced by phone",
        "replaced by OTHER or a call",
        "replaced by OTHER",
    ];

    crate::support::side_by_side(notes, |pattern| {
        let scene = shop().after(&["pause"]);
        let other = scene.world.insert("other");
        let note = pattern.replace("OTHER", &other);
        let first = scene.version(WRONG, "first");
        scene.world.exits(0, &["cancel", &first, "--note", &note]);

        // Only the inbox can tell this note from a replacement's, and a refusal does not ask it.
        if pattern != "replaced by OTHER" {
            let said = scene.world.exits(1, &["release", &first]);
            assert!(!said.contains("correction"), "{said}");
        }

        // The key is reused for another customer.
        let second = scene.version(RIGHT, "second");
        scene.world.exits(0, &["release", &second, "--yes"]);
        let told = scene.told();
        assert!(told.contains("|it|CANCELLED|"), "{told}");
        assert!(told.ends_with("|+821020000410|"), "{told}");
    });
}

#[test]
fn a_replacement_is_recognised_without_its_fact() {
    let scene = shop().after(&["pause"]);
    scene.version(WRONG, "first");
    let second = scene.version(RIGHT, "second");
    scene.world.exits(0, &["release", "--replace", &second]);

    // A restore keeps only the reason, whose id the correction may no longer have.
    let inbox = scene.world.open("inbox");
    for loss in [
        "DELETE FROM fact",
        "UPDATE inbox SET reason = 'CANCEL: replaced by ow-v1' WHERE dedup_key = 'it'",
    ] {
        inbox.execute_batch(loss).unwrap();
        assert!(scene.told().ends_with(&second), "{loss}");
    }
}
