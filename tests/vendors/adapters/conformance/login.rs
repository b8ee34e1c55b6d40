//! Logging in for a token, with BizPpurio.

use super::*;

fn biz() -> Bench {
    Bench::new(adapters().pop().expect("bizppurio is the last"), PATIENCE)
}

fn invalid(code: u16) -> Act {
    say(400, "", &json!({"code": code, "refkey": ID}).to_string())
}

#[test]
fn an_invalid_token_is_not_sent_and_renewed_before_the_next_claim() {
    for code in [3002, 3005] {
        let bench = biz();
        bench.ready();
        assert_eq!(
            kind(&bench.send(invalid(code)).outcome),
            Some(NotSentKind::Refused)
        );
        // Nothing is sent without a token, and no login is made for it here.
        let reply = bench.send(bench.body(&bench.adapter.accepted, ""));
        assert!(
            matches!(
                kind(&reply.outcome),
                Some(NotSentKind::Throttled { wait: Some(_), .. })
            ),
            "{reply:?}"
        );
        assert_eq!((bench.server.messages(), bench.server.logins()), (1, 1));
        bench.ready();
        let reply = bench.send(bench.body(&bench.adapter.accepted, ""));
        assert!(
            matches!(reply.outcome, Outcome::Accepted { .. }),
            "{reply:?}"
        );
        let desk = bench.server.desk();
        assert_eq!(
            desk.seen
                .last()
                .and_then(|request| request.header("authorization")),
            Some("Bearer tok3n-1")
        );
    }
}

#[test]
fn many_threads_make_one_login_and_one_more_when_the_token_is_invalid() {
    let bench = biz();
    let all_ready = || {
        std::thread::scope(|scope| {
            for _ in 0..8 {
                scope.spawn(|| bench.ready());
            }
        });
    };
    all_ready();
    assert_eq!(bench.server.logins(), 1);
    bench.server.desk().act = Some(invalid(3002));
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| assert!(kind(&bench.send_now().outcome).is_some()));
        }
    });
    all_ready();
    assert_eq!(bench.server.logins(), 2);
    let desk = bench.server.desk();
    let login = desk
        .seen
        .iter()
        .find(|request| request.path == "/v1/token")
        .expect("a login");
    assert_eq!(
        login.header("authorization"),
        Some("Basic YnJhbmNoMDE6cGE1NXdvcmQ=")
    );
    assert!(login.body.is_empty());
}

#[test]
fn whatever_goes_wrong_in_a_login_is_not_sent() {
    let code = |code: u16| {
        say(
            400,
            "",
            &json!({ "code": code, "description": RECIPIENT }).to_string(),
        )
    };
    let seven = Duration::from_secs(7);
    for (act, wanted) in [
        (code(3000), NotSentKind::Denied),
        (code(3001), NotSentKind::Denied),
        (code(3007), NotSentKind::Denied),
        (code(3010), NotSentKind::Denied),
        (
            say(429, "Retry-After: 7\r\n", r#"{"code":5002}"#),
            NotSentKind::throttled(Some(seven)),
        ),
        (say(429, "", "<html>"), NotSentKind::throttled(None)),
        (say(200, "", "<html>"), NotSentKind::Unreachable),
        (
            say(302, "Location: /login\r\n", ""),
            NotSentKind::Unreachable,
        ),
        (say(500, "", r#"{"code":9000}"#), NotSentKind::Unreachable),
        (
            Act::Say(
                b"HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{\"accesstoken\":\"a\"}".to_vec(),
            ),
            NotSentKind::Unreachable,
        ),
        (
            Act::Say(b"HTTP/1.1 200 OK\r\n\r\n{\"accesstoken\":\"a\"".to_vec()),
            NotSentKind::Unreachable,
        ),
        (Act::CloseAfterReading, NotSentKind::Unreachable),
    ] {
        let bench = biz();
        bench.server.desk().logins.push(act);
        let reply = bench.vendor.ready().expect_err("no token");
        no_secrets(&format!("{reply:?}"));
        assert_eq!(kind(&reply.outcome), Some(wanted), "{reply:?}");
        assert_eq!(
            (bench.server.messages(), bench.server.logins()),
            (0, 1),
            "{reply:?}"
        );
        bench.ready();
    }
}

#[test]
fn a_slow_login_ends_at_the_deadline_as_not_sent() {
    let bench = Bench::new(
        adapters().pop().expect("bizppurio is the last"),
        Duration::from_secs(2),
    );
    bench.server.desk().logins.push(Act::Silence);
    let reply = bench.vendor.ready().expect_err("no token");
    assert_eq!(kind(&reply.outcome), Some(NotSentKind::Unreachable));
    assert_eq!(bench.server.logins(), 1);
}

#[test]
fn a_token_is_renewed_when_it_nears_its_end_and_not_for_each_message() {
    let bench = biz();
    // Two seconds by the vendor's own clock, whatever ours says: 17:49:39 in Korea is 08:49:39 UTC.
    let body = json!({"accesstoken": "tok3n-short", "type": "Bearer", "expired": "19941106174939"})
        .to_string();
    bench
        .server
        .desk()
        .logins
        .push(say(200, "Date: Sun, 06 Nov 1994 08:49:37 GMT\r\n", &body));
    let begun = Instant::now();
    bench.ready();
    bench.ready();
    assert_eq!(bench.server.logins(), 1);
    while bench.server.logins() == 1 {
        assert!(begun.elapsed() < PATIENCE, "never renewed");
        bench.ready();
        std::thread::yield_now();
    }
    assert!(
        begun.elapsed() > Duration::from_millis(500),
        "{:?}",
        begun.elapsed()
    );
    assert_eq!(bench.server.logins(), 2);
}
