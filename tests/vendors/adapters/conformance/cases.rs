//! The cases that every adapter must pass.

use onceward::internal::net::ANSWER_BYTES_MAX;

use super::*;

#[test]
fn accepted_with_the_vendors_reference() {
    for_each(PATIENCE, |bench| {
        let reply = bench.send(bench.body(&bench.adapter.accepted, ""));
        let Outcome::Accepted { vendor_ref, .. } = &reply.outcome else {
            panic!("{reply:?}")
        };
        assert_eq!(
            vendor_ref.as_deref(),
            bench.adapter.vendor_ref,
            "{}",
            bench.adapter.name
        );
        assert_eq!(reply.http_status, Some(bench.adapter.accepted.0));
        assert_eq!(reply.pause, None);
    });
}

#[test]
fn rejected_for_good() {
    for_each(PATIENCE, |bench| {
        let reply = bench.send(bench.body(&bench.adapter.rejected, ""));
        assert!(
            matches!(reply.outcome, Outcome::Rejected { .. }),
            "{}: {reply:?}",
            bench.adapter.name
        );
    });
}

#[test]
fn f22_throttled_with_every_way_of_saying_how_long() {
    let date =
        "Date: Sun, 06 Nov 1994 08:49:37 GMT\r\nRetry-After: Sun, 06 Nov 1994 08:50:07 GMT\r\n";
    for_each(PATIENCE, |bench| {
        let Some(throttled) = &bench.adapter.throttled else {
            bench.unknown("an undocumented 429", say(429, "", "{}"), 1);
            assert!(
                bench.send(say(429, "", "{}")).pause.is_some(),
                "{}",
                bench.adapter.name
            );
            return;
        };
        for (headers, wait) in [
            ("", None),
            ("Retry-After: 7\r\n", Some(7)),
            (date, Some(30)),
            ("RateLimit-Reset: 0.299\r\n", Some(1)),
            ("RateLimit-Reset: 60000\r\n", Some(3600)),
        ] {
            let wait = wait.map(Duration::from_secs);
            let reply = bench.send(bench.body(throttled, headers));
            assert_eq!(
                kind(&reply.outcome),
                Some(NotSentKind::throttled(wait)),
                "{}",
                bench.adapter.name
            );
            assert_eq!(reply.pause, wait, "{}", bench.adapter.name);
        }
    });
}

#[test]
fn a_used_up_budget_pauses_whatever_the_outcome() {
    for_each(PATIENCE, |bench| {
        let headers = "RateLimit-Limit: 10\r\nRateLimit-Remaining: 0\r\nRateLimit-Reset: 3\r\n";
        for answer in [
            &bench.adapter.accepted,
            &bench.adapter.rejected,
            &(500, json!({})),
        ] {
            assert_eq!(
                bench.send(bench.body(answer, headers)).pause,
                Some(Duration::from_secs(3))
            );
        }
        let headers = "RateLimit-Limit: 10\r\nRateLimit-Remaining: 9\r\nRateLimit-Reset: 3\r\n";
        assert_eq!(
            bench
                .send(bench.body(&bench.adapter.accepted, headers))
                .pause,
            None
        );
    });
}

#[test]
fn f09_garbage_server_errors_and_cut_answers_are_unknown() {
    for_each(PATIENCE, |bench| {
        for status in [404, 500, 502, 503, 504] {
            bench.unknown(
                "a proxy's page",
                say(status, "", "<html>01000000001</html>"),
                1,
            );
            bench.unknown("no body", say(status, "", ""), 1);
        }
        // Accepted by its body, not by its status.
        let body = bench.adapter.accepted.1.to_string();
        bench.unknown("a server error with a good body", say(500, "", &body), 1);
        bench.unknown("not HTTP", Act::Say(b"SSH-2.0-OpenSSH\r\n\r\n".to_vec()), 1);
        bench.unknown("nothing", Act::Say(Vec::new()), 1);
        bench.unknown(
            "half a head",
            Act::Say(b"HTTP/1.1 200 OK\r\nContent-Le".to_vec()),
            1,
        );
        let cut = |body: &str| {
            let length = body.len() + 1;
            Act::Say(
                format!("HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n{body}").into_bytes(),
            )
        };
        bench.unknown("cut by one byte", cut(&body), 1);
        let chunk = format!(
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{:x}\r\n{body}\r\n",
            body.len()
        );
        bench.unknown("a missing last chunk", Act::Say(chunk.into_bytes()), 1);
    });
}

#[test]
fn where_json_decides_an_answer_that_is_none_or_is_cut_is_unknown() {
    for_each(PATIENCE, |bench| {
        if bench.adapter.name == "http" {
            return; // its rules read the status alone
        }
        bench.unknown("not JSON", say(200, "", "<html>"), 1);
        bench.unknown("another JSON", say(200, "", "[]"), 1);
        bench.unknown(
            "an unlisted code",
            say(200, "", r#"{"code":1234,"result":{"code":1234}}"#),
            1,
        );
        let body = bench.adapter.accepted.1.to_string();
        let half = &body[..body.len() - 1];
        bench.unknown(
            "cut by the close",
            Act::Say(format!("HTTP/1.1 200 OK\r\n\r\n{half}").into_bytes()),
            1,
        );
    });
}

#[test]
fn an_oversized_answer_is_unknown() {
    for_each(PATIENCE, |bench| {
        let body = " ".repeat(usize::try_from(ANSWER_BYTES_MAX).expect("fits") + 1);
        bench.unknown("a huge body", say(200, "", &body), 1);
        bench.unknown(
            "a huge head",
            say(200, &format!("X-Long: {}\r\n", "x".repeat(40_000)), ""),
            1,
        );
    });
}

#[test]
fn f09_a_slow_answer_ends_at_the_deadline_as_unknown() {
    for_each(Duration::from_millis(1_500), |bench| {
        let begun = Instant::now();
        bench.unknown("silence", Act::Silence, 1);
        assert!(
            begun.elapsed() < Duration::from_secs(5),
            "{}: {:?}",
            bench.adapter.name,
            begun.elapsed()
        );
    });
}

#[test]
fn f09_closed_before_and_after_reading_is_unknown() {
    for_each(PATIENCE, |bench| {
        bench.unknown("closed after reading", Act::CloseAfterReading, 1);
        bench.unknown("closed before reading", Act::CloseAtOnce, 0);
    });
}

#[test]
fn f15_a_redirect_is_not_followed_and_proves_nothing() {
    for_each(PATIENCE, |bench| {
        let to = format!("Location: http://{}/elsewhere\r\n", bench.server.address);
        for status in [301, 302, 303, 307, 308] {
            bench.unknown("redirect", say(status, &to, ""), 1);
        }

        // BizPpurio's code for a rate limit, which permits a retry in any other response.
        bench.unknown("redirect with a code", say(307, &to, r#"{"code":5002}"#), 1);
    });
}

#[test]
fn f12_a_refused_connection_is_certainly_not_sent() {
    for adapter in adapters() {
        let mut bench = Bench::new(adapter, PATIENCE);
        bench.ready();
        bench.server.stop();
        let reply = bench.send_now();
        assert_eq!(
            kind(&reply.outcome),
            Some(NotSentKind::Unreachable),
            "{}: {reply:?}",
            bench.adapter.name
        );
        assert_eq!(bench.server.messages(), 0);
        assert!(bench.vendor.probe().is_err(), "{}", bench.adapter.name);
    }
}

#[test]
fn f12_an_unknown_name_is_certainly_not_sent() {
    for adapter in adapters() {
        let url = "http://vendor.invalid:9";
        let vendor =
            build(&destination(url, Duration::from_secs(5), adapter.settings)).expect("builds");
        let message = message(&(adapter.payload)());
        let outcome = match vendor.ready() {
            Err(reply) => reply.outcome,
            Ok(()) => {
                let sending = Sending::for_tests(message.message_id.clone());
                vendor
                    .send(&sending, &message, &vendor.prepare(&message).expect("fits"))
                    .outcome
            }
        };
        assert_eq!(
            kind(&outcome),
            Some(NotSentKind::Unreachable),
            "{}: {outcome:?}",
            adapter.name
        );
        no_secrets(&format!("{outcome:?}"));
    }
}

#[test]
fn the_same_reference_goes_with_every_request_of_a_message() {
    for_each(PATIENCE, |bench| {
        for _ in 0..2 {
            bench.send(bench.body(&bench.adapter.accepted, ""));
        }
        let desk = bench.server.desk();
        let messages: Vec<_> = desk
            .seen
            .iter()
            .filter(|request| request.path != "/v1/token")
            .collect();
        assert_eq!(messages.len(), 2);
        for request in &messages {
            assert_eq!(
                (bench.adapter.reference)(request),
                ID,
                "{}",
                bench.adapter.name
            );
            let wanted = if bench.adapter.name == "twilio" {
                "application/x-www-form-urlencoded"
            } else {
                "application/json"
            };
            assert!(
                request
                    .header("content-type")
                    .is_some_and(|media| media.starts_with(wanted))
            );
        }
        assert_eq!(messages[0].body, messages[1].body, "{}", bench.adapter.name);
    });
}

#[test]
fn secrets_go_to_the_vendor_and_nowhere_else() {
    for_each(PATIENCE, |bench| {
        bench.send(bench.body(&bench.adapter.accepted, ""));
        let desk = bench.server.desk();
        let request = desk.seen.last().expect("a request");
        let wanted = match bench.adapter.name {
            "bizppurio" => format!("Bearer {TOKEN}0"),
            "nhn" => return assert_eq!(request.header("x-secret-key"), Some(PASSWORD)),
            // Their credentials are derived from the secret, and are compared with the SDKs'.
            "solapi" | "twilio" => return assert!(!request.head.contains(PASSWORD)),
            _ => HEADER_SECRET.to_owned(),
        };
        assert_eq!(
            request
                .header("authorization")
                .or(request.header("x-api-key")),
            Some(wanted.as_str())
        );
    });
}

#[test]
fn a_probe_makes_no_message_request() {
    for_each(PATIENCE, |bench| {
        let line = bench.vendor.probe().expect("reachable");
        no_secrets(&line);
        assert_eq!(bench.server.messages(), 0, "{}", bench.adapter.name);
    });
}

#[test]
fn f28_what_can_never_be_sent_is_said_before_any_claim() {
    for adapter in adapters() {
        let mut bench = Bench::new(adapter, PATIENCE);
        let good = bench.message.clone();
        let unfit = |bench: &Bench| {
            let reason = bench
                .vendor
                .prepare(&bench.message)
                .err()
                .expect("unfit")
                .reason;
            no_secrets(&reason);
            reason
        };
        bench.message.payload = format!("{{\"text\": \"{TEXT}");
        let is_neutral_only = matches!(bench.adapter.name, "solapi" | "nhn" | "twilio");
        let wanted = if is_neutral_only {
            "only neutral payloads"
        } else {
            "payload is not JSON"
        };
        assert!(unfit(&bench).contains(wanted), "{}", bench.adapter.name);
        bench.message = good.clone();
        let wanted = if is_neutral_only {
            bench.message.payload = json!({"text": "x".repeat(2001)}).to_string();
            "TOO_LONG: the text has 2001"
        } else {
            bench.message.message_id = MessageId::new("r".repeat(33));
            "TOO_LONG: message id has 33 bytes"
        };
        assert!(unfit(&bench).contains(wanted), "{}", bench.adapter.name);
        bench.message = good;
        assert!(bench.vendor.prepare(&bench.message).is_ok());
        assert_eq!(bench.server.desk().seen.len(), 0, "preparing asks nobody");
    }
}

#[test]
fn only_who_says_so_deduplicates() {
    let says: Vec<bool> = adapters()
        .into_iter()
        .map(|adapter| Bench::new(adapter, PATIENCE).vendor.deduplicates())
        .collect();
    assert_eq!(says, [false, true, false, false, false, false]);
}
