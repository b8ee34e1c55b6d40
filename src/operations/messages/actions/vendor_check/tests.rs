//! What a vendor's answer, or its silence, keeps a person from sending.

use serde_json::json;

use crate::operations::Replace;
use crate::operations::messages::actions::tests::{
    ERROR, at_desk, never_received, release, resend, serve, solapi, text_for, vendor,
};
use crate::store::tests::put_in_doubt;

const DELIVERED: &str = "4000";
const INCONCLUSIVE: &str = "2000";

/// A destination whose vendor has these messages, each with its code.
fn having(name: &str, messages: &[(&str, &str)]) -> String {
    let mut list = json!({});
    for (id, code) in messages {
        list[*id] = json!({"messageId": format!("M{}", id.len()), "statusCode": code, "customFields": {"ow": id}});
    }
    solapi(name, vendor(200, json!({"messageList": list})))
}

#[test]
fn a_similar_message_must_be_seen_before_a_repeat_sends() {
    at_desk(&having("sms", &[("a", INCONCLUSIVE)]), |desk| {
        desk.add("a", &[ERROR, &text_for("sms")]);
        desk.refuses(never_received("a"), "a similar message");
        assert_eq!(desk.ask(never_received("a")).changed, 1);
    });
}

#[test]
fn nothing_is_released_that_any_vendor_has_in_any_version() {
    let own = having("sms", &[("own", DELIVERED), ("corrected#2", DELIVERED)]);
    at_desk(&(own + &having("other", &[("moved", DELIVERED)])), |desk| {
        let text = text_for("sms");
        for id in ["own", "moved", "corrected"] {
            desk.add_restored(id, &[&text]);
        }
        put_in_doubt(
            &desk.inbox,
            desk.correct("corrected#2", &[&text]),
            "RESTORE",
        );

        desk.refuses(release("own"), "did receive it");
        desk.refuses(release("moved"), "did receive it");
        desk.refuses(release("corrected"), "a correction");

        desk.add_restored("no-lookup", &[]);
        assert_eq!(desk.ask(release("no-lookup")).unverified, 1);
    });
}

#[test]
fn a_vendor_that_cannot_be_asked_has_not_said_no() {
    let down = vendor(500, json!({}));
    let polled = format!(
        "[[destination]]\nname = 'polled'\ntype = 'bizppurio'\nurl = 'http://{down}'\naccount = 'shop'
         password = 'file:secret'\nfrom = '0212345678'\nreports = {{ poll = '1s' }}
         [[route]]\nkind = 'TWO'\ndestination = 'sms'\nfallback = 'down'\n"
    );
    at_desk(
        &(having("sms", &[]) + &solapi("down", down) + &polled),
        |desk| {
            desk.add("a", &[ERROR, &text_for("down")]);
            desk.refuses(never_received("a"), "the lookup failed");
            desk.add_restored("b", &[&text_for("sms"), "kind = 'TWO'"]);
            desk.refuses(release("b"), "down may have it");
            desk.add("c", &[ERROR, &text_for("polled")]);
            desk.refuses(never_received("c"), "reports cannot be fetched");

            desk.add_rejected("e", &[&text_for("polled"), "delivery = 'UNDELIVERED'"]);
            desk.refuses(resend("e"), "reports cannot be fetched");
            desk.correct("e#2", &[]);
            desk.refuses(Replace::new(release("e#2")), "reports cannot be fetched");
        },
    );
}

#[test]
#[cfg(feature = "postgres")]
fn a_shared_outbox_that_cannot_be_asked_may_have_a_report_or_a_version() {
    let source = format!(
        "[[source]]\nname = 'shop'\nurl = 'postgres://app@{}/shop'\n",
        serve(drop)
    );
    at_desk(&(having("sms", &[]) + &source), |desk| {
        desk.add("a", &[ERROR, &text_for("sms")]);
        desk.refuses(
            never_received("a"),
            "another agent may have a delivery report",
        );

        desk.add("b", &["source = 'shop'"]);
        desk.correct("b#2", &["source = 'shop'"]);
        desk.refuses(
            Replace::new(release("b#2")),
            "another agent may have a version",
        );
    });
}
