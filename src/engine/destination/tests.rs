//! What a destination allows after each event. Times are in seconds since the start.

use Do::{End, LoggedIn, Look, Probe, Probed, Send, TryNow};
use Ended::{Denied, Refused, Throttled, Unknown, Unreachable, Well};

use super::*;
use crate::config::Settings;
use crate::model::message::NotSentProof;

#[derive(Clone, Copy, Debug)]
enum Do {
    Send(&'static str),
    End(&'static str, Ended),
    Probe,
    Probed(Ended),
    /// A probe has got a token that is usable for so many seconds.
    LoggedIn(u64),
    /// Only time passes.
    Look,
    TryNow,
}

#[derive(Clone, Copy, Debug)]
enum Ended {
    Well,
    Unknown,
    Unreachable,
    Denied,
    Refused,
    /// The requested pause in seconds; 0 if the vendor named none.
    Throttled(u64),
}

impl Ended {
    fn outcome(self) -> Outcome {
        let not_sent = |kind| Outcome::NotSent {
            kind,
            code: None,
            reason: "why".into(),
            proof: NotSentProof::before_the_request(),
        };
        match self {
            Well => Outcome::Accepted {
                code: "200".into(),
                vendor_ref: None,
            },
            Unknown => Outcome::Unknown {
                code: None,
                reason: "why".into(),
            },
            Unreachable => not_sent(NotSentKind::Unreachable),
            Denied => not_sent(NotSentKind::Denied),
            Refused => not_sent(NotSentKind::Refused),
            Throttled(0) => not_sent(NotSentKind::throttled(None)),
            Throttled(seconds) => {
                not_sent(NotSentKind::throttled(Some(Duration::from_secs(seconds))))
            }
        }
    }
}

fn destination(keys: &str, now: Instant) -> Destination {
    let text =
        format!("[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'\n{keys}");
    let settings: Settings = text.parse().expect("settings");
    Destination::new(&settings.destinations[0], false, now)
}

/// A permit as text: `5` messages, `another kind`, `probe`, `at 7` (seconds), or `wait` for an
/// event.
fn words(permit: Permit, start: Instant) -> String {
    match permit {
        Permit::Messages(limit) => limit.to_string(),
        Permit::OneOfAnotherKind => "another kind".into(),
        Permit::Probe => "probe".into(),
        Permit::Nothing(Some(at)) => format!("at {}", (at - start).as_secs()),
        Permit::Nothing(None) => "wait".into(),
    }
}

#[track_caller]
fn play(keys: &str, table: &[(u64, Do, &str)]) -> Destination {
    let start = Instant::now();
    let mut destination = destination(keys, start);
    let mut under_way: Vec<(&str, Instant)> = Vec::new();
    for (line, (seconds, event, expected)) in table.iter().enumerate() {
        let now = start + Duration::from_secs(*seconds);
        match *event {
            Send(kind) => {
                destination.start_message(kind, now);
                under_way.push((kind, now));
            }
            End(kind, ended) => {
                let first = under_way
                    .iter()
                    .position(|(sent, _)| *sent == kind)
                    .expect("it was sent");
                let (_, began) = under_way.remove(first);
                destination.finish_message(kind, began, &ended.outcome(), None, now);
            }
            Probe => destination.start_probe(now),
            Probed(Well) => {
                destination.finish_probe(Ok(()), now);
                destination.pause_after_probe(None, now);
            }
            LoggedIn(life) => {
                destination.finish_probe(Ok(()), now);
                destination.pause_after_probe(Some(Duration::from_secs(life)), now);
            }
            Probed(ended) => destination.finish_probe(Err(&ended.outcome()), now),
            Look => {}
            TryNow => destination.try_now(now),
        }
        let allowed = words(destination.permit(now), start);
        assert_eq!(
            allowed, *expected,
            "line {line}: after {event:?} at {seconds} s"
        );
    }
    destination
}

#[test]
fn f12_one_that_cannot_be_reached_is_probed_without_a_message() {
    play(
        "threads = 3",
        &[
            (0, Send("A"), "2"),
            (0, Send("A"), "1"),
            (1, End("A", Unreachable), "at 2"),
            // began before the breaker tripped, so it is ignored
            (1, End("A", Unreachable), "at 2"),
            (2, Look, "probe"),
            (2, Probe, "wait"), // one at a time
            (3, Probed(Unreachable), "at 5"),
            (5, Probe, "wait"),
            (5, Probed(Well), "3"),
            // Probes succeed but requests fail, so the backoff keeps growing.
            (5, Send("A"), "2"),
            (6, End("A", Unreachable), "at 10"),
            (10, Probe, "wait"),
            (10, Probed(Well), "3"),
            (10, Send("A"), "2"),
            (10, End("A", Well), "3"),
            (11, Send("A"), "2"),
            (12, End("A", Unreachable), "at 13"),
        ],
    );
}

#[test]
fn a_straggler_that_succeeds_opens_a_destination_again() {
    play(
        "threads = 2",
        &[
            (0, Send("A"), "1"),
            (0, Send("B"), "wait"),
            (1, End("A", Unreachable), "at 2"),
            (1, End("B", Well), "2"),
        ],
    );
}

#[test]
fn a_refused_account_is_tried_rarely() {
    play(
        "threads = 2",
        &[
            (0, Probe, "wait"),
            (1, Probed(Denied), "at 61"),
            (61, Probe, "wait"),
            (61, Probed(Denied), "at 181"),
            (100, TryNow, "probe"), // an operator has corrected the password
            (100, Probe, "wait"),
            (101, Probed(Well), "2"),
        ],
    );
}

#[test]
fn only_an_accepted_trial_ends_a_denial() {
    play(
        "threads = 2",
        &[
            (0, Send("A"), "1"),
            (0, Send("B"), "wait"),
            (1, End("A", Denied), "at 6"),
            (1, End("B", Well), "at 6"), // began before the denial
            (2, Probe, "wait"),
            (2, Probed(Well), "at 6"),
            (6, Look, "1"),
            (6, Send("A"), "wait"),
            (7, End("A", Denied), "at 17"),
            (8, TryNow, "1"),
            (8, Send("A"), "wait"),
            (9, End("A", Well), "2"),
        ],
    );
}

#[test]
fn a_lone_worker_gives_messages_as_much_time_as_a_slow_lookup_took() {
    let start = Instant::now();
    let at = |seconds| start + Duration::from_secs(seconds);
    let mut destination = destination("threads = 1", start);
    destination.start_look_up_of(7, at(0));
    destination.finish_look_up(7, false, at(10));
    assert!(
        !destination.polls_go_first(at(30)),
        "no message has had its turn"
    );
    destination.start_message("A", at(10));
    assert_eq!(
        [19, 20].map(|seconds| destination.polls_go_first(at(seconds))),
        [false, true]
    );
}

#[test]
fn f21_unknown_outcomes_close_it_and_messages_go_alone_each_of_another_kind() {
    let destination = play(
        "threads = 5\nclose_after_unknown = 3",
        &[
            (0, Send("A"), "4"),
            (0, Send("A"), "3"),
            (0, Send("B"), "2"),
            (0, Send("B"), "1"),
            (1, End("A", Unknown), "2"),
            (1, End("A", Unknown), "3"),
            (1, End("B", Unknown), "at 61"),
            // began before the breaker tripped, so it adds no backoff
            (30, End("B", Unknown), "at 61"),
            (61, Look, "another kind"),
            (61, Send("C"), "wait"),
            (62, End("C", Refused), "at 63"), // this outcome neither passes nor fails the trial
            (63, Send("C"), "wait"),
            (64, End("C", Unknown), "at 184"),
            (184, Send("A"), "wait"),
            (185, End("A", Unreachable), "at 186"),
            (186, Probe, "wait"),
            // the breaker for unknown outcomes is still tripped
            (186, Probed(Well), "another kind"),
            (186, Send("B"), "wait"),
            (187, End("B", Unknown), "at 427"),
        ],
    );
    assert_eq!(
        destination.unclear_kinds(),
        ["A", "C", "B"],
        "the one that was tried last is the last"
    );
}

#[test]
fn f21_after_three_days_one_success_opens_it() {
    let mut table = vec![(0, Send("A"), "4"), (1, End("A", Unknown), "at 61")];
    let mut now = 61;
    let mut pause = 60;
    let mut tries = 0;
    while now < 3 * 86_400 {
        pause = (pause * 2).min(3_600);
        let next: &'static str = format!("at {}", now + pause).leak();
        table.extend([
            (now, Look, "another kind"),
            (now, Send("A"), "wait"),
            (now, End("A", Unknown), next),
        ]);
        (now, tries) = (now + pause, tries + 1);
    }
    assert!(tries < 80, "{tries} messages would be lost");
    table.extend([(now, Send("A"), "wait"), (now, End("A", Well), "5")]);
    play("close_after_unknown = 1", &table);
}

#[test]
fn f22_whoever_asks_us_to_slow_down_gets_the_longest_pause_that_was_asked_for() {
    play(
        "threads = 4",
        &[
            (0, Send("A"), "3"),
            (0, Send("A"), "2"),
            (0, Send("A"), "1"),
            (0, Send("A"), "wait"),
            (1, End("A", Throttled(30)), "at 31"),
            (1, End("A", Throttled(0)), "at 31"),
            (2, End("A", Well), "at 31"), // an older request does not end the pause
            (3, End("A", Throttled(100_000)), "at 3603"),
            (3603, Look, "4"),
        ],
    );
    // The end of the pause does not reset a tripped breaker.
    play(
        "close_after_unknown = 1",
        &[
            (0, Send("A"), "4"),
            (1, End("A", Unknown), "at 61"),
            (61, Send("A"), "wait"),
            (62, End("A", Throttled(10)), "at 72"),
            (72, Look, "another kind"),
        ],
    );
}

#[test]
fn f35_a_kind_that_always_fails_waits_alone() {
    let start = Instant::now();
    let at = |seconds| start + Duration::from_secs(seconds);
    let mut destination = destination("threads = 5\ntimeout = '15s'", start);
    let end = |destination: &mut Destination, kind: &str, began, now, ended: Ended| {
        destination.finish_message(kind, at(began), &ended.outcome(), None, at(now));
    };
    // Three of five outcomes are unknown, while another kind succeeds.
    (0..5).for_each(|_| destination.start_message("BAD", at(0)));
    end(&mut destination, "BAD", 0, 1, Unknown);
    destination.start_message("GOOD", at(1));
    end(&mut destination, "GOOD", 1, 2, Well);
    end(&mut destination, "BAD", 0, 2, Unknown);
    assert_eq!(destination.kind_waits("BAD", at(2)), None);
    end(&mut destination, "BAD", 0, 3, Unknown);
    // The other two requests began before the breaker tripped, so the backoff does not grow.
    end(&mut destination, "BAD", 0, 4, Unknown);
    end(&mut destination, "BAD", 0, 5, Unknown);
    assert_eq!(
        destination.kind_waits("BAD", at(5)),
        Some(Duration::from_secs(58))
    );
    assert_eq!(destination.closed_kinds().collect::<Vec<_>>(), ["BAD"]);
    assert_eq!(destination.kind_waits("GOOD", at(5)), None);
    // One trial at a time. However often it fails, the destination stays OPEN.
    let mut now = 63;
    for _ in 0..20 {
        assert_eq!(destination.kind_waits("BAD", at(now)), None);
        destination.start_message("BAD", at(now));
        assert_eq!(
            destination.kind_waits("BAD", at(now)),
            Some(Duration::from_secs(15))
        );
        end(&mut destination, "BAD", now, now, Unknown);
        assert_eq!(destination.permit(at(now)), Permit::Messages(5));
        now += destination
            .kind_waits("BAD", at(now))
            .expect("it waits")
            .as_secs();
    }
    destination.start_message("BAD", at(now));
    end(&mut destination, "BAD", now, now, Well);
    assert_eq!(destination.closed_kinds().count(), 0);
}

#[test]
fn f35_the_first_kind_that_succeeds_shows_which_one_was_the_trouble() {
    let mut table = vec![(0, Look, "5")];
    (0..9).for_each(|_| table.extend([(0, Send("BAD"), "4"), (0, End("BAD", Unknown), "5")]));
    table.extend([
        (0, Send("BAD"), "4"),
        (0, End("BAD", Unknown), "at 60"),
        (60, Send("GOOD"), "wait"),
        (60, End("GOOD", Well), "5"),
    ]);
    let destination = play("", &table);
    assert_eq!(destination.closed_kinds().collect::<Vec<_>>(), ["BAD"]);
}

#[test]
fn close_after_unknown_0_never_closes_also_not_after_an_outage() {
    let mut table = vec![
        (0, Send("A"), "4"),
        (0, End("A", Unreachable), "at 1"),
        (1, Probe, "wait"),
        (1, Probed(Well), "5"),
    ];
    (0..50).for_each(|_| table.extend([(2, Send("A"), "4"), (2, End("A", Unknown), "5")]));
    let destination = play("close_after_unknown = 0", &table);
    assert_eq!(destination.kind_waits("A", Instant::now()), None);
}

#[test]
fn one_that_was_closed_when_the_agent_ended_begins_with_a_probe_and_one_message() {
    let now = Instant::now();
    let text = "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'\n";
    for (more, permit) in [
        ("", Permit::OneOfAnotherKind),
        ("close_after_unknown = 0", Permit::Messages(5)),
    ] {
        let settings: Settings = format!("{text}{more}").parse().expect("settings");
        let mut destination = Destination::new(&settings.destinations[0], true, now);
        if more.is_empty() {
            assert_eq!(destination.permit(now), Permit::Probe);
            destination.start_probe(now);
            destination.finish_probe(Ok(()), now);
        }
        assert_eq!(destination.permit(now), permit, "{more}");
    }
}

#[test]
fn the_rate_holds_in_every_second_however_late_the_agent_looks() {
    for rate in [1, 7, 20, 50, 100, 1_000, 5_000] {
        let start = Instant::now();
        let mut destination = destination(&format!("threads = 256\nrate = '{rate}/s'"), start);
        let mut now = start;
        let mut begun = Vec::new();
        let mut seed = 1_u64;
        while now < start + Duration::from_secs(5) {
            if let Permit::Messages(limit) = destination.permit(now) {
                (0..limit).for_each(|_| {
                    destination.start_message("A", now);
                    destination.finish_message("A", now, &Well.outcome(), None, now);
                    begun.push(now);
                });
            }
            // Timers fire up to 20 ms late, at random.
            seed = seed
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            now += Duration::from_micros(if seed >> 63 == 0 {
                100
            } else {
                (seed >> 33) % 20_000
            });
        }
        let most = begun
            .windows(rate + 1)
            .all(|window| window[rate] - window[0] >= Duration::from_secs(1));
        assert!(most, "more than {rate} in one second");
        if rate <= 50 {
            assert!(
                begun.len() >= rate * 5 * 95 / 100 - 1,
                "only {} of {rate} a second",
                begun.len()
            );
        }
    }
}

#[test]
fn never_received_is_believed_only_of_the_last_request() {
    let start = Instant::now();
    let at = |seconds| start + Duration::from_secs(seconds);
    let lookup = "lookup = { url = 'https://d.example/{message_id}', accepted = { status = [200] },
                             never_received = { status = [404] }, never_received_after = '1m' }";
    let mut destination = destination(lookup, start);
    assert!(!destination.finish_look_up(7, true, at(0)));
    // An operator requeues the message, and the outcome is unknown again.
    destination.forget_look_ups(7);
    assert!(
        !destination.finish_look_up(7, true, at(61)),
        "this request may still be on its way"
    );
    assert!(destination.finish_look_up(7, true, at(122)));
}

#[test]
fn agents_that_share_a_rate_have_equal_parts_of_it() {
    for agents in [1, 2, 5] {
        let start = Instant::now();
        let mut destination = destination("threads = 1\nrate = '20/s'", start);
        destination.agents = agents;
        let moments = (0..10_000).map(|ms| start + Duration::from_millis(ms));
        let begun = moments.filter(|now| {
            let begins = destination.permit(*now) == Permit::Messages(1);
            if begins {
                destination.start_message("A", *now);
                destination.finish_message("A", *now, &Well.outcome(), None, *now);
            }
            begins
        });
        let begun = begun.count() as u32 * agents;
        assert!(
            (180..=200).contains(&begun),
            "{begun} in 10 s with {agents} agents"
        );
    }
}

#[test]
fn probes_keep_their_backoff_and_leave_the_rate_to_messages() {
    play(
        "rate = '30/h'",
        &[
            (200, Send("A"), "at 322"),
            (200, End("A", Unreachable), "at 201"),
            (201, Probe, "wait"),
            (201, Probed(Unreachable), "at 203"),
            (203, Probe, "wait"),
            (203, Probed(Well), "at 322"),
            // A login for the next message.
            (323, Probe, "wait"),
            (324, LoggedIn(60), "at 326"),
            (326, Send("A"), "at 448"),
            (326, End("A", Well), "at 448"),
            // The token outlasts the pause.
            (449, Probe, "wait"),
            (449, LoggedIn(2), "at 450"),
            (450, Probe, "wait"),
            (450, Probed(Throttled(1)), "at 455"),
        ],
    );
}
