//! Requests against an agent without workers, whose messages are put into each state by hand.

use std::sync::Arc;

use serde_json::json;
use tempfile::TempDir;

use onceward::internal::clock::wall_ms;
use onceward::internal::config::Settings;
use onceward::internal::db;
use onceward::internal::inbox::{Arrival, InitialStatus, NextStatus, Turn};
use onceward::internal::model::Status as State;
use onceward::internal::model::{
    DestinationName, Finished, Message, NotSentKind, NotSentProof, Outcome, Reply,
};
use onceward::internal::operations::*;
use onceward::internal::outbox::{self, OWN};
use onceward::internal::service::LockError;
use onceward::internal::service::{Agent, StartError};
use onceward::{Embedded, Kind, Put, Refusal};

const SETTINGS: &str = "
[agent]
state_dir = 'STATE'
environment = 'production'
region = 'KR'
timezone = 'ZONE'
[[destination]]
name = 'biz'
type = 'bizppurio'
account = 'a'
password = 'env:P'
from = '0212345678'
[[destination]]
name = 'gateway'
type = 'http'
url = 'https://gw.example/send'
[[route]]
kind = 'ORDER_*'
destination = 'biz'
[[route]]
kind = 'STOCK'
destination = 'gateway'
";

struct World {
    operator: Operator,
    agent: Option<Agent>,
    _folder: TempDir,
}

impl World {
    fn new() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let dir = folder.path().join("state");
        let text = SETTINGS
            .replace("ZONE", &crate::support::zone_at_noon())
            .replace("STATE", dir.to_str().expect("plain"));
        let file = folder.path().join("onceward.toml");
        std::fs::write(&file, text).expect("written");
        let settings = Settings::load(&file).expect("sound");
        Embedded::init(&file).expect("made");
        // A program that another test has just started may have the folder's lock for a moment.
        let agent = loop {
            match Agent::start(&settings, false) {
                Err(StartError::Lock(LockError::InUse { .. })) => std::thread::yield_now(),
                started => break started.expect("starts"),
            }
        };
        let operator = Operator::new(Arc::new(settings), Some(agent.dispatcher().clone()));
        Self {
            operator,
            agent: Some(agent),
            _folder: folder,
        }
    }

    fn ask<R: Request>(&self, request: R) -> R::Answer {
        self.try_ask(request).expect("an answer")
    }

    /// As through the API: all that travels is JSON.
    fn try_ask<R: Request>(&self, request: R) -> Result<R::Answer, Refusal> {
        let answer = self.operator.answer(
            R::NAME,
            &serde_json::to_vec(&request).expect("JSON"),
            "alice",
        )?;
        Ok(serde_json::from_slice(&answer).expect("the same type"))
    }

    /// Takes a message over, and puts it into a state.
    fn add(&self, key: &str, status: State, edit: impl FnOnce(&mut Message)) {
        let mut message = Message {
            dedup_key: key.into(),
            kind: "STOCK".into(),
            destination: DestinationName::new("gateway"),
            recipient: "010-1234-5678".into(),
            not_before_ms: wall_ms() - 180_000,
            created_at_ms: wall_ms() - 180_000,
            ..Message::for_tests(&format!("ow-{key}"))
        };
        edit(&mut message);
        let initial = match status {
            State::Held => {
                InitialStatus::Hold("OTHER_CONTENT: its dedup_key stands for another one".into())
            }
            State::Parked => InitialStatus::Park("NO_ROUTE: no [[route]] matches the kind".into()),
            State::Skipped => InitialStatus::Skip("CONSENT: the recipient has opted out".into()),
            _ => InitialStatus::Wait,
        };
        let outcome = match status {
            State::Sent => Some(Outcome::Accepted {
                code: "200".into(),
                vendor_ref: None,
            }),
            State::Failed => Some(Outcome::Rejected {
                code: "3001".into(),
                reason: "no such number".into(),
                is_from_proxy: false,
            }),
            State::Error => Some(Outcome::Unknown {
                code: None,
                reason: "TIMEOUT: no answer within 15 s".into(),
            }),
            State::Expired => Some(Outcome::NotSent {
                kind: NotSentKind::Expired,
                code: None,
                reason: "DEADLINE: expires_at_ms has passed".into(),
                proof: NotSentProof::for_tests(),
            }),
            _ => None,
        };
        let arrival = Arrival { message, initial };
        let work = move |turn: &Turn<'_>| {
            turn.ingest(OWN, &arrival, None)?;
            let id = turn.last_insert_rowid();
            if status == State::Sending || outcome.is_some() {
                turn.claim(id)?;
            }
            if let Some(outcome) = &outcome {
                let finished = Finished {
                    started_at_ms: turn.now_ms,
                    reply: Reply::without_answer(outcome.clone()),
                };
                let ending = NextStatus {
                    status,
                    due_ms: Some(turn.now_ms),
                    counts: true,
                };
                turn.finish(&arrival.message.destination, id, &finished, &ending)?;
            }
            Ok(())
        };
        self.operator.write(work).expect("written");
    }

    fn state(&self, key: &str) -> State {
        let reader = self.operator.read().expect("a reader");
        reader
            .query_row(
                "SELECT status FROM inbox WHERE dedup_key = ?1",
                [key],
                |row| row.get(0),
            )
            .expect("there")
    }

    fn list(&self, filter: Filter) -> Vec<String> {
        let page = self.ask(Queue {
            filter,
            ..Queue::default()
        });
        page.messages
            .into_iter()
            .map(|message| message.dedup_key)
            .collect()
    }
}

impl Drop for World {
    fn drop(&mut self) {
        self.agent.take().expect("runs").stop();
    }
}

fn filter(json: serde_json::Value) -> Filter {
    serde_json::from_value(json).expect("a filter")
}

#[test]
fn a_filter_finds_what_it_says() {
    let world = World::new();
    world.add("a1", State::Sent, |_| {});
    world.add("a2", State::Error, |message| {
        message.recipient = "+82 10-1234-5678".into()
    });
    world.add("b1", State::Pending, |message| {
        message.recipient = "01099995678".into()
    });
    world.add("b2", State::Held, |message| {
        message.kind = "ORDER_NEW".into()
    });
    world.add("c", State::Failed, |message| {
        message.destination = DestinationName::new("biz")
    });
    for (given, found) in [
        (json!({}), vec!["c", "b2", "b1", "a2", "a1"]),
        (json!({"states": ["SENT", "ERROR"]}), vec!["a2", "a1"]),
        (json!({"states": ["PENDING"]}), vec!["b1"]),
        (json!({"trouble": true}), vec!["c", "b2", "a2"]),
        (json!({"trouble": true, "states": ["SENT"]}), vec![]),
        (json!({"to": "5678"}), vec!["c", "b2", "b1", "a2", "a1"]),
        (
            json!({"to": "010 1234 5678", "states": ["SENT", "ERROR", "PENDING"]}),
            vec!["a2", "a1"],
        ),
        (json!({"key": "a1"}), vec!["a1"]),
        (json!({"key": "a*"}), vec!["a2", "a1"]),
        (json!({"key": "*1"}), vec!["b1", "a1"]),
        (json!({"kind": "ORDER_*"}), vec!["b2"]),
        (json!({"destination": "biz"}), vec!["c"]),
        (json!({"source": "shop"}), vec![]),
        (json!({"since_ms": wall_ms() + 60_000}), vec![]),
        (
            json!({"since_ms": wall_ms() - 60_000, "kind": "ORDER_NEW"}),
            vec!["b2"],
        ),
    ] {
        assert_eq!(world.list(filter(given.clone())), found, "{given}");
    }
    assert!(
        serde_json::from_value::<Filter>(json!({"state": "SENT"})).is_err(),
        "a misspelled field"
    );
}

#[test]
fn pages_follow_each_other_without_a_gap() {
    let world = World::new();
    (0..5).for_each(|number| world.add(&format!("k{number}"), State::Sent, |_| {}));
    let (mut after, mut seen) = (None, Vec::new());
    loop {
        let page = world.ask(Queue {
            after,
            limit: 2,
            ..Queue::default()
        });
        seen.extend(page.messages.into_iter().map(|message| message.dedup_key));
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    assert_eq!(seen, ["k4", "k3", "k2", "k1", "k0"]);
}

#[test]
fn an_action_changes_what_it_fits_and_nothing_else() {
    use Action::*;
    for (action, from, to) in [
        (Hold, State::Pending, Some(State::Held)),
        (Hold, State::Held, Some(State::Held)),
        (Hold, State::Parked, None),
        (Hold, State::Sending, None),
        (Release, State::Held, Some(State::Pending)),
        (Release, State::Parked, Some(State::Pending)),
        (Release, State::Pending, None),
        (Release, State::Error, None),
        (ReleaseNow, State::Held, Some(State::Pending)),
        (Cancel, State::Pending, Some(State::Cancelled)),
        (Cancel, State::Parked, Some(State::Cancelled)),
        (Cancel, State::Sending, None),
        (Cancel, State::Error, None),
        (Cancel, State::Sent, None),
    ] {
        let world = World::new();
        world.add("k", from, |_| {});
        let change = |action, dry_run| Change {
            action,
            messages: vec!["ow-k".into(), "nobody".into()],
            all: None,
            source: None,
            dry_run,
            note: Some("why".into()),
            operator_hold: None,
            is_confirmed: false,
            sends_both: false,
            held_for: None,
            held: None,
        };
        let tried = world.ask(change(action, true));
        assert_eq!(
            (tried.changed, world.state("k")),
            (u32::from(to.is_some()), from),
            "{action:?} {from} dry"
        );
        let done = world.ask(change(action, false));
        assert_eq!(
            world.state("k"),
            to.unwrap_or(from),
            "{action:?} {from}: {done:?}"
        );
        assert_eq!(
            done.refused
                .iter()
                .filter(|refused| refused.unknown)
                .count(),
            1
        );
        let story = world.ask(Show {
            message: "k".into(),
            ..Show::default()
        });
        // A cancellation that is too late is recorded, because it still stops retries.
        assert_eq!(
            story.audit.len(),
            usize::from(to.is_some() || action == Cancel)
        );
        assert!(
            story
                .audit
                .iter()
                .all(|done| done.who == "alice" && done.note.as_deref() == Some("why"))
        );
    }
}

#[test]
fn all_that_match_are_changed_in_batches() {
    let world = World::new();
    (0..600).for_each(|number| world.add(&format!("k{number}"), State::Held, |_| {}));
    world.add("sent", State::Sent, |_| {});
    let all = |action, given| {
        let all = Some(filter(given));
        world.ask(Change {
            held_for: None,
            action,
            messages: vec![],
            all,
            source: None,
            dry_run: false,
            note: None,
            operator_hold: None,
            is_confirmed: false,
            sends_both: true,
            held: None,
        })
    };
    assert_eq!(all(Action::Cancel, json!({"kind": "OTHER"})).changed, 0);
    assert_eq!(all(Action::Release, json!({"kind": "STOCK"})).changed, 600);
    assert_eq!(all(Action::Cancel, json!({"states": ["SENT"]})).changed, 0);
    assert_eq!(
        world.list(filter(json!({"states": ["HELD"]}))),
        Vec::<String>::new()
    );
}

#[test]
fn an_action_on_all_tells_what_it_has_not_reached() {
    let world = World::new();
    let outbox = db::open(
        &outbox::own_path(&world.operator.settings.agent.state_dir),
        db::Use::Application,
    );
    let not_taken = "BEGIN IMMEDIATE; UPDATE outbox_meta SET value = 'another' WHERE key = 'served_by';
                     INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('k', 'K', '1', '{}'); COMMIT";
    outbox
        .expect("opens")
        .execute_batch(not_taken)
        .expect("written");
    let done = world.ask(Change {
        all: Some(Filter::default()),
        ..Change::default()
    });
    assert_eq!((done.changed, done.in_outboxes), (0, 1), "{done:?}");
}

#[test]
fn what_may_reach_a_customer_twice_is_counted_before_it_goes() {
    let world = World::new();
    for key in ["copied", "held"] {
        world.add(key, State::Held, |_| {});
    }
    let doubt = "INSERT INTO doubt (message, scope, until_ms, cause) SELECT id, 0, 0, 'UNRECORDED' FROM inbox WHERE dedup_key = 'copied'";
    world
        .operator
        .write(move |turn| turn.execute(doubt, []))
        .expect("written");
    for (action, may_repeat) in [(Action::Release, 1), (Action::Cancel, 0)] {
        let all = Some(Filter::default());
        let planned = world.ask(Change {
            action,
            all,
            dry_run: true,
            sends_both: true,
            held: None,
            ..Change::default()
        });
        assert_eq!(
            (planned.changed, planned.may_repeat),
            (2, may_repeat),
            "{planned:?}"
        );
    }
}

#[test]
fn a_key_finds_and_cancels_all_that_came_under_it() {
    let world = World::new();
    world.add("k", State::Pending, |_| {});
    world.add("k", State::Pending, |message| {
        message.payload = r#"{"another":"text"}"#.into()
    });
    let page = world.ask(Queue {
        filter: filter(json!({"key": "k"})),
        ..Queue::default()
    });
    let [other, first] = page.messages.as_slice() else {
        panic!("{page:?}")
    };
    assert_eq!((first.status, other.status), (State::Pending, State::Held));
    let cancel = |name: &str| {
        world
            .ask(Change {
                action: Action::Cancel,
                messages: vec![name.into()],
                ..Change::default()
            })
            .changed
    };
    let hold = world.ask(Change {
        messages: vec!["k".into()],
        ..Change::default()
    });
    assert!(
        hold.changed == 0 && hold.refused[0].why.contains("Specify a message ID"),
        "{hold:?}"
    );
    assert_eq!(
        [cancel("k"), cancel("k"), cancel(&other.message_id)],
        [2, 0, 0]
    );
}

#[test]
fn an_unknown_outcome_goes_again_only_after_somebody_has_asked_the_vendor() {
    let settle = |message: &str, fate, note: Option<&str>| Settle {
        dry_run: false,
        messages: vec![message.into()],
        source: None,
        fate,
        note: note.map(str::to_owned),
    };
    let how = Some("the vendor's log has no such id");
    for (fate, note, to) in [
        (Fate::Sent, None, Ok(State::Sent)),
        (Fate::Failed, None, Ok(State::Failed)),
        (Fate::NotSent, how, Ok(State::Pending)),
        (Fate::NotSent, None, Err(Kind::Usage)),
    ] {
        let world = World::new();
        world.add("k", State::Error, |_| {});
        let earlier = "UPDATE attempt SET started_at_ms = started_at_ms - 180000";
        world
            .operator
            .write(|turn| turn.execute(earlier, []))
            .expect("written");
        let done = world
            .try_ask(settle("k", fate, note))
            .map(|_| world.state("k"));
        assert_eq!(done.map_err(|refusal| refusal.kind), to, "{fate:?}");
    }
    let world = World::new();
    world.add("k", State::Error, |_| {});
    world
        .operator
        .write(|turn| turn.execute("UPDATE inbox SET delivery = 'DELIVERED'", []))
        .expect("written");
    world.ask(settle("k", Fate::NotSent, how));
    assert_eq!(world.state("k"), State::Error, "the customer has it");
}

#[test]
fn a_story_offers_only_what_fits() {
    for (status, actions) in [
        (State::Pending, vec!["hold", "cancel", "reschedule"]),
        (State::Sending, vec![]),
        (State::Sent, vec![]),
        (State::Failed, vec!["resend"]),
        (State::Error, vec!["settle", "settle", "settle"]),
        (State::Held, vec!["release", "cancel", "reschedule"]),
        (State::Parked, vec!["release", "cancel", "reschedule"]),
        (State::Skipped, vec![]),
        (State::Expired, vec![]),
    ] {
        let world = World::new();
        world.add("k", status, |_| {});
        let story = world.ask(Show {
            message: "ow-k".into(),
            ..Show::default()
        });
        println!(
            "{status}: {} | {} | {:?}",
            story.happened, story.next, story.you_can
        );
        let offered: Vec<&str> = story
            .you_can
            .iter()
            .map(|choice| choice.action.as_str())
            .collect();
        assert_eq!(offered, actions, "{status}");
        assert!(
            !format!("{story:?}").contains("1234-5678"),
            "a number is shown"
        );
    }
}

#[test]
fn a_story_names_what_keeps_a_message() {
    let next = |prepare: &dyn Fn(&mut World)| {
        let mut world = World::new();
        prepare(&mut world);
        let next = world
            .ask(Show {
                message: "k".into(),
                ..Show::default()
            })
            .next;
        println!("{next}");
        next
    };
    let waits = |world: &World| world.add("k", State::Pending, |_| {});
    let first = |world: &World, status| {
        world.add("first", status, |message| {
            message.ordering_key = Some("o".into())
        });
        world.add("k", State::Pending, |message| {
            message.ordering_key = Some("o".into())
        });
    };
    let pause = |world: &World, name: Option<&str>| {
        world.ask(Pause {
            destination: name.map(str::to_owned),
            note: Some("maintenance".into()),
        });
    };
    let close = |turn: &Turn<'_>| {
        let reason = Some("connection refused".into());
        let shown = onceward::internal::inbox::DestinationState {
            state: "CLOSED",
            reason,
            until_ms: Some(turn.now_ms + 60_000),
            ..Default::default()
        };
        turn.show_destination("gateway", &shown)
    };
    assert!(next(&|world| first(world, State::Held)).contains("ow-first"));
    assert!(next(&|world| (waits(world), pause(world, None)).0).contains("maintenance"));
    assert!(next(&|world| (waits(world), pause(world, Some("gateway"))).0).contains("maintenance"));
    assert!(next(&|world| (waits(world), pause(world, Some("biz"))).0).contains("next"));
    assert!(
        next(&|world| (waits(world), world.operator.write(close)).0).contains("connection refused")
    );
    assert!(
        next(&|world| {
            waits(world);
            world.operator.dispatcher = None;
        })
        .contains("not running")
    );
    let later = next(&|world| {
        world.add("k", State::Pending, |message| {
            message.not_before_ms = wall_ms() + 86_400_000
        });
    });
    assert!(later.contains("tomorrow"), "{later}");
    assert!(
        next(&|world| {
            world.add("other", State::Pending, |message| message.priority = 1);
            waits(world);
        })
        .contains("1 message ")
    );
}

#[test]
fn the_view_of_trouble_tells_the_whole_story() {
    let world = World::new();
    for status in State::ALL
        .into_iter()
        .filter(|status| *status != State::Cancelled)
    {
        world.add(status.as_str(), status, |_| {});
    }
    world
        .operator
        .write(|turn| {
            turn.execute(
                "UPDATE inbox SET delivery = 'UNDELIVERED' WHERE status = 'SENT'",
                [],
            )
        })
        .expect("written");
    assert_eq!(world.list(filter(json!({"undelivered": true}))), ["SENT"]);
    assert_eq!(world.list(filter(json!({"trouble": true}))).len(), 6);
    assert_eq!(world.ask(GetStatus::default()).total.undelivered, 1);
    world.ask(Pause::default());
    let reader = world.operator.read().expect("a reader");
    let mut rows = reader
        .prepare("SELECT what, name, state, since, why, to_do FROM v_trouble")
        .expect("sound");
    let mut told: Vec<String> = rows
        .query_map([], |row| {
            let text = |at| {
                row.get::<_, Option<String>>(at)
                    .map(Option::unwrap_or_default)
            };
            println!(
                "{} {} {} {} {} {}",
                text(0)?,
                text(1)?,
                text(2)?,
                text(3)?,
                text(4)?,
                text(5)?
            );
            text(2)
        })
        .and_then(Iterator::collect)
        .expect("read");
    told.sort();
    assert_eq!(
        told,
        [
            "ERROR",
            "EXPIRED",
            "FAILED",
            "HELD",
            "PARKED",
            "PAUSED",
            "SKIPPED",
            "UNDELIVERED"
        ]
    );
    for (view, rows) in [("v_message", 9), ("v_waiting", 2), ("v_today", 5)] {
        let count = |row: &rusqlite::Row<'_>| row.get::<_, i64>(0);
        let found = reader
            .query_row(&format!("SELECT count(*) FROM {view}"), [], count)
            .expect("sound");
        assert_eq!(found, rows, "{view}");
    }
}

#[test]
fn a_write_that_fails_leaves_no_count_behind() {
    let world = World::new();
    world.add("a", State::Pending, |_| {});
    let cancel_and_fail = |turn: &Turn<'_>| {
        assert!(turn.move_on(1, State::Pending, State::Cancelled, Some("CANCEL: test"))?);
        turn.execute("INSERT INTO no_such_table VALUES (1)", [])
    };
    assert!(world.operator.write(cancel_and_fail).is_err());
    let counted = "SELECT coalesce(sum(count), 0) FROM tally WHERE status = 'CANCELLED'";
    assert_eq!(
        world
            .operator
            .read()
            .expect("a reader")
            .query_row(counted, [], |row| row.get(0)),
        Ok(0)
    );
}

#[test]
fn status_counts_what_waits_and_who_is_needed() {
    let mut world = World::new();
    let quiet = world.ask(GetStatus::default());
    assert_eq!(
        (quiet.sends, quiet.total.waiting, quiet.total.needs_you),
        (true, 0, 0),
        "{quiet:?}"
    );
    for (number, status) in [
        State::Pending,
        State::Pending,
        State::Sent,
        State::Error,
        State::Parked,
        State::Failed,
    ]
    .into_iter()
    .enumerate()
    {
        world.add(&format!("k{number}"), status, |_| {});
    }
    world.add("behind1", State::Pending, |message| {
        message.ordering_key = Some("o".into())
    });
    world.add("behind2", State::Pending, |message| {
        message.ordering_key = Some("o".into())
    });
    world.add("later", State::Pending, |message| {
        message.not_before_ms = wall_ms() + 7_200_000
    });
    let busy = world.ask(GetStatus {
        destination: None,
        by_age: true,
    });
    println!("{}\n{:?}", busy.text, busy.remarks);
    assert_eq!(
        (busy.total.waiting, busy.total.later, busy.total.needs_you),
        (4, 1, 2)
    );
    let gateway = busy
        .destinations
        .iter()
        .find(|one| one.name == "gateway")
        .expect("there");
    assert_eq!(gateway.by_age.iter().sum::<u32>(), 4);
    assert_eq!(
        gateway.today.iter().map(|(_, count)| count).sum::<u32>(),
        3,
        "{:?}",
        gateway.today
    );
    let age_ms = wall_ms() - busy.total.oldest_ms.expect("one waits");
    assert!((170_000..240_000).contains(&age_ms), "{age_ms}");

    world.ask(Pause {
        destination: Some("gateway".into()),
        note: None,
    });
    assert!(
        world.ask(GetStatus::default()).sends,
        "the other destination is open"
    );
    let one = world.ask(GetStatus {
        destination: Some("gateway".into()),
        by_age: false,
    });
    assert!(!one.sends && one.destinations.len() == 1);
    world.ask(Resume {
        destination: Some("gateway".into()),
    });
    world.operator.dispatcher = None;
    assert!(!world.ask(GetStatus::default()).sends);
    assert!(
        world
            .try_ask(GetStatus {
                destination: Some("nobody".into()),
                by_age: false
            })
            .is_err()
    );
}

#[test]
fn enqueue_tells_at_once_what_could_never_be_sent() {
    let world = World::new();
    let sms = |text: &str| json!({"type": "sms", "content": {"sms": {"message": text}}});
    let put = |message: serde_json::Value| {
        let request = serde_json::to_string(&json!({"messages": [message]})).expect("JSON");
        let request: Enqueue = serde_json::from_str(&request).expect("a request");
        world.ask(request).messages.remove(0)
    };
    let message = |key: &str, recipient: &str, text: &str| json!({"dedup_key": key, "kind": "ORDER_NEW", "recipient": recipient, "payload": sms(text)});
    let Put::New { message_id, .. } = put(message("k", "010-1234-5678", "hello")) else {
        panic!("not new")
    };
    assert_eq!(
        put(message("k", "+82 10 1234 5678", "hello")),
        Put::Same {
            message_id: message_id.clone()
        }
    );
    assert_eq!(
        put(message("k", "010-1234-5678", "bye")),
        Put::OtherContent { message_id }
    );
    for (bad, field) in [
        (message("b", "010-12", "hello"), "recipient"),
        (
            message("b", "010-1234-5678", &"long ".repeat(100)),
            "payload",
        ),
        (message("", "010-1234-5678", "hello"), "dedup_key"),
        (
            json!({"dedup_key": "b", "kind": "NO_ROUTE", "recipient": "1", "payload": {}}),
            "kind",
        ),
        (
            json!({"dedup_key": "b", "kind": "STOCK", "recipient": "1", "payload": {}, "priority": 10}),
            "priority",
        ),
        (
            json!({"dedup_key": "b", "kind": "STOCK", "recipient": "1", "payload": {}, "expires_at_ms": 5}),
            "expires_at_ms",
        ),
        (
            json!({"dedup_key": "b", "kind": "STOCK", "recipient": "1", "payload": {}, "destination": "x"}),
            "destination",
        ),
    ] {
        let answer = put(bad);
        assert!(
            matches!(&answer, Put::Bad { field: named, .. } if named == field),
            "{field}: {answer:?}"
        );
    }
}

#[test]
fn opt_outs_are_found_however_they_are_written() {
    let world = World::new();
    let recipients = ["010-1234-5678", "+82 10 1234 5678", "010/1234/5678", ""]
        .map(str::to_owned)
        .to_vec();
    let added = world.ask(AddOptOuts {
        recipients,
        ..AddOptOuts::default()
    });
    assert_eq!(
        (added.changed, added.unchanged, added.bad.len()),
        (1, 2, 1),
        "{added:?}"
    );
    let list = || {
        world.ask(ListOptOuts {
            recipient: Some("01012345678".into()),
            ..ListOptOuts::default()
        })
    };
    assert_eq!(list().opt_outs.len(), 1);
    let recipients = vec!["+82-10-1234-5678".to_owned()];
    assert_eq!(
        world
            .ask(RemoveOptOuts {
                recipients,
                ..RemoveOptOuts::default()
            })
            .changed,
        1
    );
    assert_eq!(list().opt_outs.len(), 0);
}

#[test]
fn the_ledger_finds_what_does_not_agree() {
    let world = World::new();
    let messages = (0..3).map(|number| {
        format!(
            r#"{{"dedup_key": "k{number}", "kind": "STOCK", "recipient": "1", "payload": {{}}}}"#
        )
    });
    let request = format!(
        r#"{{"messages": [{}]}}"#,
        messages.collect::<Vec<_>>().join(",")
    );
    world.ask(serde_json::from_str::<Enqueue>(&request).expect("a request"));
    let outbox = db::open(
        &outbox::own_path(&world.operator.settings.agent.state_dir),
        db::Use::Own,
    )
    .expect("opens");
    let published = "SELECT count(*) FROM outbox WHERE status = 'PUBLISHED'";
    while outbox
        .query_row(published, [], |row| row.get::<_, i64>(0))
        .expect("counted")
        < 3
    {
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
    let books = world.ask(Ledger::default());
    assert!(books.agree, "{books:?}");
    outbox.execute_batch("INSERT INTO outbox_meta VALUES ('writing', 1); UPDATE outbox SET status = 'SENT' WHERE dedup_key = 'k1'").expect("written");
    world
        .operator
        .write(|turn| turn.execute("DELETE FROM inbox WHERE dedup_key = 'k2'", []))
        .expect("written");
    let books = world.ask(Ledger::default());
    assert_eq!(books.findings.len(), 2, "{books:?}");
}
