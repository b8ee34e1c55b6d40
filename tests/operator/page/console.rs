//! The page as a console: the sending status, its links, the filters, and a bad morning.

use serde_json::{Value, json};

use super::Page;
use super::desk::upload;
use super::html::Browser;
use super::layout::faults;
use crate::support::{World, run, wait};

/// 2040-02-15 10:00 in Seoul.
const NOW_MS: i64 = 2_212_880_400_000;

/// 330 finished messages over the last five days, in every combination of kind and result. Each was
/// inserted a day before it was due. The list `flu` has the kind of an application's messages.
fn fill(world: &World) {
    world.set_now_ms(NOW_MS);
    let sql = format!(
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 330),
              m AS (SELECT i, {NOW_MS} - (331 - i) * 1200000 AS at, iif(i % 3 = 0, 'ORDER_READY', 'GRADE') AS kind FROM n)
         INSERT INTO inbox (id, message_id, source, dedup_key, kind, class, destination, recipient, payload, priority, urgency, message_type,
                            not_before_ms, due_ms, created_at_ms, taken_at_ms, status, delivery, reason, updated_at_ms)
         SELECT i, 'ow-' || i, 'outbox', iif(i % 3 = 1, 'batch:flu', kind) || ':' || i, kind, 'TRANSACTIONAL', 'gateway',
                printf('0102000%04d', i), '{{}}', 5, 10, 'SMS', at, at, at - 86400000, at - 86400000,
                CASE i % 20 WHEN 0 THEN 'FAILED' WHEN 1 THEN 'SKIPPED' WHEN 2 THEN 'EXPIRED' WHEN 3 THEN 'CANCELLED' ELSE iif(i = 325, 'ERROR', 'SENT') END,
                CASE WHEN i % 20 = 4 THEN 'UNDELIVERED' WHEN i % 20 > 5 THEN 'DELIVERED' END,
                iif(i % 20 = 0, 'VENDOR_REJECTED: code 2000: invalid message', NULL), min(at + 7200000, {NOW_MS}) FROM m;
         INSERT INTO attempt (message, number, started_at_ms, connect_us, answer_us, outcome, http_status, code, reason)
         SELECT id, 1, due_ms + 600000, 0, 0, iif(status = 'FAILED', 'REJECTED', 'ACCEPTED'), 200, '2000', reason
           FROM inbox WHERE status IN ('SENT', 'FAILED');
         INSERT INTO tally SELECT date(updated_at_ms / 1000 + 32400, 'unixepoch'), destination, status, count(*) FROM inbox GROUP BY 1, 2, 3"
    );
    world.open("inbox").execute_batch(&sql).expect("filled");
}

/// Every text between `start` and `end`.
fn between<'a>(html: &'a str, start: &str, end: &str) -> Vec<&'a str> {
    let parts = html.split(start).skip(1);
    parts
        .filter_map(|rest| Some(rest.split_once(end)?.0))
        .collect()
}

fn unescaped(url: &str) -> String {
    url.replace("&amp;", "&").replace("&#x2f;", "/")
}

/// The number of rows on all pages of a list.
fn count_rows(browser: &Browser<'_>, path: &str) -> usize {
    let html = browser.get(path);
    let rows = html.matches("<td class=\"time\">").count();
    let links = between(&html, "<p class=\"note\"><a href=\"", "\"");
    rows + links
        .first()
        .map_or(0, |next| count_rows(browser, &unescaped(next)))
}

fn listed(world: &World, filters: &str) -> usize {
    let command = format!("queue --json --limit 1000 {filters}");
    let page: Value =
        serde_json::from_str(&run(world, &Vec::from_iter(command.split(' ')))).expect("JSON");
    page["messages"].as_array().expect("messages").len()
}

#[test]
#[ignore = "a long scenario"]
fn each_figure_links_to_exactly_the_messages_that_it_counts() {
    let page = Page::with(fill);
    let browser = page.log_in(&[]);

    let status = browser.get("/report");
    let links = between(&status, "\"><a href=\"", "</a></td>");
    assert!(
        links.len() > 60 && status.contains(">flu <span"),
        "{status}"
    );
    for link in links {
        let (url, count) = link.split_once("\">").expect("a figure");
        assert_eq!(
            count_rows(&browser, &unescaped(url)).to_string(),
            count,
            "{url}"
        );
    }

    let home = browser.get("/");
    let today = between(&home, "<dt><a href=\"", "</dd>");
    assert_eq!(today.len(), 7);
    for link in today {
        let (url, _) = link.split_once('"').expect("a link");
        let (_, count) = link.split_once("<dd>").expect("a figure");
        assert_eq!(
            count_rows(&browser, &unescaped(url)).to_string(),
            count,
            "{url}"
        );
    }
    assert!(home.contains("51 failed or unknown"), "{home}");
    // Of 262 sent messages, 17 were not delivered.
    assert!(home.contains("245 sent with no known failure"), "{home}");

    let day = "/list?from=2040-02-11&until=2040-02-11";
    assert!(!browser.get(day).contains("Incomplete"));
    let deleted = format!("INSERT INTO meta VALUES ('deleted until', {NOW_MS} - 4 * 86400000)");
    page.world
        .open("inbox")
        .execute_batch(&deleted)
        .expect("written");
    assert!(
        browser
            .get(day)
            .contains("Incomplete: messages up to 11 Feb")
    );
    assert!(browser.get("/report").contains(">incomplete<"));
    assert!(!browser.get("/list?from=2040-02-12").contains("Incomplete"));
}

#[test]
fn queue_the_api_and_metrics_agree_with_the_report() {
    let page = Page::with(fill);
    let world = &page.world;
    let report: Value = serde_json::from_str(&run(world, &["report", "--json"])).expect("JSON");
    let rows = report["rows"].as_array().expect("rows");
    let grades = |day: &str| {
        let is_wanted =
            |row: &&Value| row["day"] == day && row["kind"] == "GRADE" && row["list"].is_null();
        rows.iter().find(is_wanted).expect("a row")
    };

    let yesterday = "--kind GRADE --no-lists --dest gateway --from yesterday --until 2040-02-14";
    for (column, filter) in [
        ("sent", "--state SENT"),
        ("delivered", "--delivered"),
        ("undelivered", "--undelivered"),
        ("failed", "--state FAILED"),
        ("skipped", "--state SKIPPED"),
        ("expired", "--state EXPIRED"),
    ] {
        assert_eq!(
            grades("2040-02-14")[column],
            listed(world, &format!("{yesterday} {filter}")),
            "{column}"
        );
    }

    let path = "/v1/messages?kind=GRADE&no_lists&from=yesterday&until=yesterday&delivered";
    let api = over_socket(world, path);
    assert_eq!(
        grades("2040-02-14")["delivered"],
        api.matches("\"message_id\"").count()
    );

    let total = &report["total"];
    assert_eq!(
        [&total["delivered"], &total["undelivered"], &total["failed"]],
        [229, 17, 16]
    );
    assert_eq!(total["delivery_rate"], 229.0 / 262.0);
    assert!(run(world, &["report"]).contains("87.4%"));
    assert!(
        run(world, &["report", "--csv"])
            .contains("Rejected,Unknown,Skipped,Expired,Delivery rate,List\r\n")
    );

    let sent = listed(world, "--kind GRADE --from today --state SENT");
    let series = format!("onceward_messages_today{{kind=\"GRADE\",result=\"sent\"}} {sent}");
    assert!(run(world, &["metrics"]).contains(&series), "{series}");

    for wrong in [
        &["--from", "08:00"][..],
        &["--from", "today", "--until", "yesterday"],
    ] {
        assert_eq!(
            world.command(&[&["queue"], wrong].concat()).code,
            64,
            "{wrong:?}"
        );
    }
}

fn over_socket(world: &World, path: &str) -> String {
    use std::io::{Read, Write};

    let mut stream =
        std::os::unix::net::UnixStream::connect(world.path("socket")).expect("it listens");
    let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).expect("sent");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer");
    answer
}

#[test]
fn trouble_lists_all_that_needs_attention_but_an_action_selects_no_more_than_before() {
    let page = Page::with(fill);
    let (world, browser) = (&page.world, page.log_in(&[]));

    // 16 rejected, 17 expired, 17 undelivered and 1 unknown.
    assert!(browser.get("/").contains("51 messages need attention"));
    assert_eq!(listed(world, "--trouble"), 51);
    assert_eq!(listed(world, "--trouble --state FAILED"), 16);
    assert_eq!(
        run(world, &["queue", "--trouble", "--csv"]).lines().count(),
        52
    );
    assert_eq!(count_rows(&browser, "/list?show=needs"), 51);

    run(world, &["handled", "--trouble"]);
    assert_eq!(listed(world, "--trouble"), 51 - 17);
}

#[test]
fn an_action_on_a_filtered_list_changes_only_that_list() {
    let page = Page::with(|world| world.set_now_ms(NOW_MS));
    let (world, browser) = (&page.world, page.log_in(&[]));
    for (key, kind, days) in [("a", "A", 1), ("b", "B", 1), ("c", "A", 2), ("d", "A", 3)] {
        let due_ms = (NOW_MS + days * 86_400_000).to_string();
        let id = world.insert_with(
            key,
            &[("kind", &format!("'{kind}'")), ("not_before_ms", &due_ms)],
        );
        wait("it is ingested", || world.status(&id) == "PENDING");
    }
    let keys = |status: &str| {
        world.rows("inbox", &format!("SELECT group_concat(dedup_key, '' ORDER BY id) FROM inbox WHERE status = '{status}'"))
    };

    run(world, &["hold", "--all", "--until", "2040-02-17"]);
    assert_eq!(keys("HELD"), "abc");

    let path = "/cancel?show=held&kind=A&from=2040-02-16&until=2040-02-16";
    assert!(browser.get(path).contains("Cancel 1 message?"));
    browser.post(path, "as_of=1000000");
    assert_eq!(keys("CANCELLED"), "a");
}

/// Adds a missing template, unused input, a list and an unreachable vendor.
fn bad_morning() -> Page {
    let page = Page::with(|world| {
        fill(world);
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        let sms = format!(
            "[[destination]]\nname = 'sms'\ntype = 'solapi'\nurl = 'http://{}'\napi_key = 'K'\napi_secret = 'file:password'
             from = '0212345678'\nreports = 'off'\nrate = ''\n",
            world.vendor.address()
        );
        world.write(
            "onceward.toml",
            &(settings.replace("destination = 'gateway'", "destination = 'sms'") + &sms),
        );
        world.vendor.refuse(true).expect("closed");
    });
    let world = &page.world;

    let parked = world.insert_with(
        "GRADE:900",
        &[
            ("kind", "'GRADE'"),
            ("payload", r#"'{"template": "grade_renewal"}'"#),
        ],
    );
    wait("it is parked", || world.status(&parked) == "PARKED");
    let wrong = world.command(&[
        "enqueue",
        "--key",
        "SHIPPED:2",
        "--kind",
        "SHIPPED",
        "--to",
        "12",
        "--text",
        "hi",
    ]);
    assert_ne!(wrong.code, 0);
    upload(
        world,
        "teeth",
        &[("A", "0001"), ("B", "0002"), ("C", "0003")],
        &[],
    );
    world.hurry("the outage is a problem", || {
        run(world, &["status", "--json"]).contains("DESTINATION_DOWN")
    });
    page
}

#[test]
fn a_bad_morning_names_its_causes_in_the_readers_language() {
    let page = bad_morning();
    let browser = page.log_in(&[]);

    let home = browser.get("/");
    for text in [
        "The template “grade_renewal” has not been set up",
        "1 message could not be queued",
        "GRADE:900",
    ] {
        assert!(home.contains(text), "{text}: {home}");
    }
    assert_eq!(
        between(&home, "class=\"cause urgent\" data-problem=\"", "\""),
        ["DESTINATION_DOWN"]
    );

    let korean = browser.get("/?lang=ko");
    assert!(
        korean.contains("전화번호가 없거나 올바르지 않습니다") && !korean.contains("phone number"),
        "{korean}"
    );

    let rejected = browser.get("/message?id=ow-320");
    assert!(
        rejected.contains("<h1>Invalid message (code 2000).</h1>"),
        "{rejected}"
    );
    assert_eq!(rejected.matches("The vendor rejected it").count(), 1);

    let search = page.ask("GET /list?q=order_ready", &browser.headers, "");
    assert!(
        search.head.contains("Location: /list?kind=ORDER%5FREADY"),
        "{}",
        search.head
    );
    assert!(
        browser
            .get("/list?kind=ORDER_READY")
            .contains("READY:330</small>")
    );
}

#[test]
fn a_parked_message_says_when_its_cause_has_been_fixed() {
    let page = bad_morning();
    let world = &page.world;
    let story = "/message?id=GRADE:900";
    assert!(!page.log_in(&[]).get(story).contains("has been fixed"));

    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    let template = "[[template]]\nname = 'grade_renewal'\ntext = 'You are Gold.'\n";
    world.write("onceward.toml", &(settings + template));
    run(world, &["reload"]);

    let browser = page.log_in(&[]);
    for path in ["/", story] {
        let html = browser.get(path);
        assert!(
            html.contains("The cause has been fixed") && html.contains(">Send</a>"),
            "{html}"
        );
        assert!(!html.contains("Send again"), "{html}");
    }
    assert!(browser.get("/?lang=ko").contains("원인이 해결되어"));
}

#[test]
fn filters_and_their_errors_are_named_and_controls_are_spelled_out() {
    let page = Page::with(|world| {
        fill(world);
        let rename = "UPDATE inbox SET kind = 'A' || char(27, 8238) || 'B' WHERE id = 330";
        world.open("inbox").execute_batch(rename).expect("renamed");
    });
    let browser = page.log_in(&[]);

    let status = browser.get("/report");
    assert!(status.contains(r"A\u001b\u202eB") && !status.contains(['\u{1b}', '\u{202e}']));

    let list = browser.get("/list?to=gateway&show=undelivered");
    assert!(
        list.contains("<p class=\"lead\">Not delivered</p>"),
        "{list}"
    );

    let cancel = page.ask("GET /cancel?show=held", &browser.headers, "");
    assert!(cancel.head.contains("Location: /list?"), "{}", cancel.head);

    let home = browser.get("/");
    assert_eq!(
        between(&home, "data-problem=\"", "\"")[..2],
        ["UNKNOWN_OUTCOME", "REJECTED"]
    );

    for (query, english, korean) in [
        (
            "from=2027-01-02&until=2026-12-01",
            "“Until” (2026-12-01) must not be before “From”",
            "종료일(2026-12-01)은 시작일",
        ),
        (
            "from=1999-01-01",
            "“From” must be a date from 2000-01-01 to 2999-12-31",
            "시작일은 2000-01-01부터",
        ),
    ] {
        for (language, sentence) in [("en", english), ("ko", korean)] {
            let answer = page.ask(
                &format!("GET /list?{query}&lang={language}"),
                &browser.headers,
                "",
            );
            assert!(
                answer.status == 400 && answer.body.contains(sentence),
                "{}",
                answer.body
            );
        }
    }
}

#[test]
#[ignore = "needs Chromium, chromedriver, and axe-core from .ci/install-frameworks"]
fn the_console_fits_a_phone_and_a_desk_in_both_languages() {
    let page = bad_morning();
    let browser = page.browser();
    let axe = crate::support::manual::path("target/tools/axe/node_modules/axe-core/axe.min.js");
    let axe = std::fs::read_to_string(axe).expect("axe-core is installed");

    let mut wrong = Vec::new();
    for width in [375, 1280] {
        let metrics =
            json!({ "width": width, "height": 844, "deviceScaleFactor": 1, "mobile": width < 720 });
        browser.set("setDeviceMetricsOverride", metrics);
        for language in ["en", "ko"] {
            for (name, path) in [
                ("home", "/?"),
                ("status", "/report?"),
                (
                    "list",
                    "/list?kind=GRADE&from=2040-02-14&until=2040-02-14&show=failed&",
                ),
                ("rejected", "/message?id=ow-320&"),
            ] {
                page.visit(&browser, &format!("{path}lang={language}"));
                assert!(
                    browser.is("document.querySelector('.jobs').offsetHeight < 50"),
                    "one row"
                );
                if name == "list" && width < 720 {
                    browser.click(".filters summary");
                } else if name == "status" {
                    browser.click(".jobs summary");
                }

                let screen = format!("{name} {width}");
                // Buttons are smaller where there is a mouse.
                let found = faults(&browser, &screen).into_iter();
                wrong.extend(found.filter(|fault| width < 720 || !fault.ends_with("for a finger")));

                // axe-core works in steps, and needs the same elements throughout.
                browser.ask("void (window.refresh = () => {})");
                let violations = browser.ask(&format!(
                        "(() => {{ {axe}\n; return axe.run() }})().then(done => done.violations.map(one => one.id + ' ' + one.nodes[0].html))"
                    ));
                let violations = violations.as_array().expect("a list");
                wrong.extend(violations.iter().map(|one| format!("{screen}: {one}")));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));

    // The form needs no JavaScript, and puts the filter into the address.
    browser.set("setScriptExecutionDisabled", json!({ "value": true }));
    let phone = json!({ "width": 375, "height": 844, "deviceScaleFactor": 1, "mobile": true });
    browser.set("setDeviceMetricsOverride", phone);
    page.visit(&browser, "/list?from=2040-02-14");
    browser.click(".filters summary");
    browser.write("[name=kind]", "GRADE");
    browser.click("[name=show] [value=failed]");
    browser.click(".filters button");
    wait("the address has the filter", || {
        browser.ask("location.search") == "?kind=GRADE&from=2040-02-14&until=&show=failed&to="
    });
}
