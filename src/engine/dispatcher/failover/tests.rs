//! Which messages change their destination, and when.

use super::*;
use crate::base::clock;
use crate::engine::dispatcher::tests::{HTTP, Rig, with_dispatcher};
use crate::engine::dispatcher::{Event, SourcePermission};
use crate::model::lifecycle::Status;
use crate::model::message::{Class, MessageId, Reply};
use crate::store::inbox::tests::*;
use crate::store::inbox::{Arrival, Did, InitialStatus, OWN};

/// A destination that sends only texts, one at a time.
const TEXTS: &str = "type = 'http'\nurl = 'http://127.0.0.1/send'\nthreads = 1
    accepted = { status = [200] }\npayload = 'neutral'\nbody = '{\"text\": {{ text }}}'";
/// A destination that sends Alimtalk too.
const KAKAO: &str = "type = 'solapi'\nurl = 'http://127.0.0.1'\nrate = ''\nfrom = '0212345678'
    api_key = 'K'\napi_secret = 'env:SECRET'\nkakao_channel = 'shop'";

const TALK_OR_TEXT: &str = r#"{"alimtalk": {"template": "T", "text": "talk"}, "text": "hello"}"#;
const NATIVE: &str = r#"{"type": "sms"}"#;
const OPTED_OUT: &str = "CONSENT: this customer has opted out";
const FALLBACK_AFTER: Duration = Duration::from_secs(60);

/// Every kind but `ALONE` fails over from `first` to `second`. No route has `third` or `d`.
fn settings(first: &str, second: &str) -> String {
    format!(
        "[[destination]]\nname = 'first'\n{first}
         [[destination]]\nname = 'second'\n{second}
         [[destination]]\nname = 'third'\n{TEXTS}
         {HTTP}
         [[route]]\nkind = 'ALONE'\ndestination = 'first'
         [[route]]\nkind = '*'\ndestination = 'first'\nfallback = 'second'\nfallback_after = '1m'\n"
    )
}

fn two_vendors() -> Rig {
    Rig::new(&settings(TEXTS, TEXTS))
}

fn text(id: &str) -> Message {
    Message {
        destination: DestinationName::new("first"),
        payload: r#"{"text": "hello"}"#.into(),
        ..message(id)
    }
}

fn text_at(destination: &str, id: &str) -> Message {
    Message {
        destination: DestinationName::new(destination),
        ..text(id)
    }
}

fn with_payload(id: &str, payload: &str) -> Message {
    Message {
        payload: payload.into(),
        ..text(id)
    }
}

/// A text whose deadline is close, so that it goes ahead of the queue.
fn urgent(id: &str) -> Message {
    Message {
        expires_at_ms: Some(NOW_MS + 200_000),
        ..text(id)
    }
}

fn insert(rig: &Rig, message: Message) -> i64 {
    insert_under(&rig.settings, rig, message)
}

/// Queues a message as an agent with these settings would have rendered it.
fn insert_under(settings: &Settings, rig: &Rig, message: Message) -> i64 {
    let rendered = render::render(settings, &message).expect("renders");
    let arrival = Arrival {
        message,
        initial: InitialStatus::Wait,
    };

    rig.store(|turn| {
        turn.ingest(OWN, &arrival, Some(&rendered))?;
        turn.last_row()
    })
}

/// Queues a text that has failed over from `first` to `to`.
fn insert_moved(rig: &Rig, id: &str, to: &str) -> i64 {
    let rendered = render::render(&rig.settings, &text_at(to, id)).expect("renders");
    let row = insert(rig, text(id));

    rig.store(|turn| {
        let waiting = turn.due(&DestinationName::new("first"), 1)?.remove(0);
        turn.fail_over(&waiting, &DestinationName::new(to), &rendered)
    });
    row
}

/// Makes a destination unreachable for the rest of the test.
fn break_down(name: &str) {
    let refused = not_sent(NotSentKind::Unreachable, "UNREACHABLE: connection refused");

    with_dispatcher(|dispatcher| {
        let destination = dispatcher
            .destinations
            .iter_mut()
            .find(|one| one.name.as_str() == name);
        let destination = destination.expect("configured");
        destination.start_probe(clock::mono());
        destination.finish_probe(Err(&refused), clock::mono());
    });
}

/// Runs the first turn in which messages may leave this destination.
fn outage(rig: &Rig, name: &str) {
    break_down(name);
    rig.skip(FALLBACK_AFTER);
    rig.turn();
}

fn opt_out(rig: &Rig, destination: &str, channel: &str) {
    rig.opt_out(destination, channel);
    rig.handle.sync_opt_outs().expect("synced");
}

#[test]
fn a_message_moves_once_its_destination_has_been_down_for_long_enough() {
    let rig = two_vendors();
    let id = insert(&rig, text("a"));
    break_down("first");

    rig.skip(FALLBACK_AFTER - Duration::from_secs(1));
    rig.turn();
    assert_eq!(rig.state(id), "first PENDING");

    rig.skip(Duration::from_secs(1));
    rig.turn();
    assert_eq!(rig.state(id), "second SENDING");
}

#[test]
fn only_as_many_messages_move_as_the_fallback_can_start() {
    for kind_of_message in [text, urgent] {
        let rig = two_vendors();
        let ids = ["a", "b"].map(|id| insert(&rig, kind_of_message(id)));

        outage(&rig, "first");
        assert_eq!(
            ids.map(|id| rig.state(id)),
            ["second SENDING", "first PENDING"]
        );
    }
}

#[test]
fn nothing_moves_while_either_destination_is_paused() {
    for paused in ["first", "second"] {
        let rig = two_vendors();
        let id = insert(&rig, urgent("a"));
        rig.store(|turn| turn.pause(paused, &operator(Did::Pause)));

        outage(&rig, "first");
        assert_eq!(rig.state(id), "first PENDING", "{paused}");
    }
}

#[test]
fn nothing_moves_to_a_fallback_that_is_down_too() {
    let rig = two_vendors();
    let id = insert(&rig, urgent("a"));
    break_down("second");

    outage(&rig, "first");
    assert_eq!(rig.state(id), "first PENDING");
}

#[test]
fn a_message_that_had_to_stay_is_examined_again() {
    let rig = two_vendors();
    let id = insert(&rig, text("a"));
    let lease_until = |until| {
        rig.handle.send(Event::Permission(SourcePermission {
            source: OWN.into(),
            until,
            agents: 1,
        }));
    };
    lease_until(clock::mono());
    outage(&rig, "first");
    assert_eq!(rig.state(id), "first PENDING");

    rig.skip(2 * RESCAN_AFTER);
    lease_until(clock::mono() + FALLBACK_AFTER);
    rig.turn();
    assert_eq!(rig.state(id), "second SENDING");
}

#[test]
fn nothing_moves_while_sending_is_suspended() {
    let rig = two_vendors();
    let id = insert(&rig, text("a"));
    rig.handle.send(Event::Stop);

    outage(&rig, "first");
    assert_eq!(rig.state(id), "first PENDING");
}

#[test]
fn a_destination_keeps_the_message_for_its_trial() {
    let rig = two_vendors();
    let id = insert(&rig, text("a"));
    rig.finish(
        rig.claim(),
        not_sent(NotSentKind::Denied, "ACCESS_DENIED: wrong key"),
    );

    rig.skip(FALLBACK_AFTER);
    rig.turn();
    assert_eq!(rig.state(id), "first SENDING");
}

#[test]
fn a_message_that_a_vendor_may_have_stays() {
    let rig = two_vendors();
    let id = insert(&rig, text("a"));
    rig.store(|turn| {
        request(turn, id, Status::Error)?;
        change(turn, id, Status::Pending)
    });

    outage(&rig, "first");
    assert_eq!(rig.state(id), "first PENDING");
}

#[test]
fn a_message_stays_unless_its_route_and_its_payload_allow_the_fallback() {
    let rig = Rig::new(&settings(KAKAO, TEXTS));
    let ids = [
        Message {
            kind: "ALONE".into(),
            ..text("another route")
        },
        with_payload("not neutral", NATIVE),
        with_payload(
            "no text",
            r#"{"alimtalk": {"template": "T", "text": "talk"}}"#,
        ),
    ]
    .map(|message| insert(&rig, message));
    let behind_them = insert(&rig, text("movable"));

    outage(&rig, "first");
    assert_eq!(ids.map(|id| rig.state(id)), ["first PENDING"; 3]);
    assert_eq!(rig.state(behind_them), "second SENDING");
}

#[test]
fn a_message_stays_once_its_own_lease_has_ended() {
    for (source, lease, expected) in [
        (OWN, FALLBACK_AFTER, "first PENDING"),
        (OWN, FALLBACK_AFTER * 2, "second SENDING"),
        ("another source", FALLBACK_AFTER, "second SENDING"),
    ] {
        let rig = two_vendors();
        let id = insert(&rig, text("a"));
        let lease = SourcePermission {
            source: source.into(),
            until: clock::mono() + lease,
            agents: 1,
        };
        rig.handle.send(Event::Permission(lease));

        outage(&rig, "first");
        assert_eq!(rig.state(id), expected);
    }
}

#[test]
fn a_message_that_may_not_be_sent_now_stays() {
    let rig = two_vendors();
    let advertisement = Message {
        class: Class::Advertising,
        recipient: "+12125550100".into(),
        ..text("after its hours")
    };
    let scheduled = Message {
        created_at_ms: NOW_MS - 1,
        ..text("a cancellation may be unread")
    };
    let ids = [advertisement, scheduled].map(|message| insert(&rig, message));

    rig.skip(Duration::from_secs(8 * 3_600 + 50 * 60)); // until 20:50
    outage(&rig, "first");
    assert_eq!(ids.map(|id| rig.state(id)), ["first PENDING"; 2]);
}

#[test]
fn a_moved_message_returns_only_if_the_fallback_is_down_and_then_at_once() {
    let rig = two_vendors();
    insert(&rig, text_at("second", "occupies the worker"));
    let job = rig.claim();
    let id = insert_moved(&rig, "a", "second");

    rig.turn();
    assert_eq!(rig.state(id), "second PENDING");

    rig.finish(
        job,
        not_sent(NotSentKind::Unreachable, "UNREACHABLE: connection refused"),
    );
    assert_eq!(rig.state(id), "first SENDING");
}

#[test]
fn a_message_of_the_fallback_moves_only_if_a_route_has_put_it_there() {
    for (is_named, are_rows_read, expected) in [
        (false, true, "first SENDING"),
        (true, true, "second PENDING"),
        (false, false, "second PENDING"),
    ] {
        let rig = two_vendors();
        let message = text_at("second", "a");
        let id = insert(&rig, message.clone());
        if is_named {
            rig.store(|turn| {
                turn.note_named_destination(&message.message_id, &message.destination)
            });
        }
        if are_rows_read {
            rig.store(|turn| turn.note_named_destinations_read(OWN));
        }

        break_down("second");
        rig.turn();
        assert_eq!(rig.state(id), "second PENDING", "before fallback_after");

        rig.skip(FALLBACK_AFTER);
        rig.turn();
        assert_eq!(rig.state(id), expected);
    }
}

#[test]
fn a_move_evades_no_opt_out_and_skips_no_message_that_could_still_be_sent() {
    for (destination, channel, expected) in [
        ("third", "", "second SENDING"),
        ("second", "", "first PENDING"),
        ("first", "kakao", "first PENDING"), // only the fallback would use this channel
        ("first", "", "second SKIPPED"),
        ("", "", "second SKIPPED"),
    ] {
        let rig = Rig::new(&settings(TEXTS, KAKAO));
        opt_out(&rig, destination, channel);
        let id = insert(&rig, with_payload("a", TALK_OR_TEXT));

        outage(&rig, "first");
        assert_eq!(rig.state(id), expected, "{destination:?} {channel:?}");

        // The claim would undo a wrong move, but the message would then move in every turn.
        let has_moved = rig
            .store(|turn| origin(turn, &MessageId::new("a")))
            .is_some();
        assert_eq!(
            has_moved,
            expected.starts_with("second"),
            "{destination:?} {channel:?}"
        );
    }
}

#[test]
fn an_opt_out_of_the_fallback_alone_returns_a_moved_message() {
    for (at, opted_out_of, expected) in [
        ("second", "second", "first PENDING"),
        ("second", "", "second SKIPPED"),
        ("d", "d", "d SKIPPED"), // there, the payload is not neutral
    ] {
        let rig = two_vendors();
        opt_out(&rig, opted_out_of, "");
        let id = insert_moved(&rig, "a", at);

        rig.turn();
        assert_eq!(rig.state(id), expected);
    }
}

#[test]
fn an_opt_out_that_the_worker_finds_after_a_move_is_judged_again() {
    let rig = two_vendors();
    let stopped = |id: i64, reason: &str| {
        rig.finish(rig.claim(), not_sent(NotSentKind::NotAllowed, reason));
        rig.state(id)
    };

    assert_eq!(stopped(insert(&rig, text("a")), OPTED_OUT), "first SKIPPED");
    assert_eq!(
        stopped(insert_moved(&rig, "b", "second"), "ENVIRONMENT: a test"),
        "second SKIPPED"
    );
    assert_eq!(
        stopped(insert_moved(&rig, "c", "second"), OPTED_OUT),
        "second PENDING"
    );
}

#[test]
fn repeated_503s_use_up_no_attempts_of_a_message_that_can_fail_over() {
    for (message, http_status, attempts) in [
        (text("can fail over"), 503, 1),
        (text("another status"), 500, 2),
        (with_payload("not neutral", NATIVE), 503, 2),
        (
            Message {
                kind: "ALONE".into(),
                ..text("another route")
            },
            503,
            2,
        ),
        (text_at("third", "another destination"), 503, 2),
    ] {
        let rig = two_vendors();
        let id = insert(&rig, message.clone());
        let reply = Reply {
            http_status: Some(http_status),
            ..Reply::without_answer(not_sent(NotSentKind::Refused, "VENDOR_BUSY: try later"))
        };

        for _ in 0..2 {
            rig.reply(rig.claim(), reply.clone());
            rig.skip(Duration::from_secs(3_600));
        }
        assert_eq!(
            rig.store(|turn| record(turn, id)).attempts,
            attempts,
            "{message:?}"
        );
    }
}

#[test]
fn a_repeated_text_is_held_although_the_fallback_drops_its_alimtalk() {
    let rig = Rig::new(&(settings(KAKAO, TEXTS) + "[limits]\nsame_text = '1h'"));
    insert(&rig, with_payload("a", TALK_OR_TEXT));
    rig.finish(rig.claim(), accepted(None));
    let repeated = insert(&rig, with_payload("b", TALK_OR_TEXT));

    outage(&rig, "first");
    assert_eq!(rig.state(repeated), "second HELD");
}

#[test]
fn a_moved_message_keeps_the_text_and_the_number_that_it_was_queued_with() {
    let template =
        |text| settings(TEXTS, TEXTS) + &format!("[[template]]\nname = 't'\ntext = '{text}'\n");
    let earlier: Settings = template("old").parse().expect("valid");

    for payload in [r#"{"template": "t"}"#, r#"{"text": "old"}"#] {
        let rig = Rig::new(&(template("new") + "[agent]\nregion = 'GB'"));
        let id = insert_under(&earlier, &rig, with_payload("a", payload));

        outage(&rig, "first");
        // Its number is still Korean, which a British branch has to confirm.
        assert_eq!(rig.state(id), "second HELD");
        assert_eq!(
            rig.store(|turn| turn.outgoing(id)).payload.replace(' ', ""),
            r#"{"text":"old"}"#
        );
    }
}
