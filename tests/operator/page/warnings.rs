//! Staff are told what happens if they do nothing, and what their answer leaves to do.

use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use onceward_wire::{Answer, Connection};

use super::Page;
use super::buttons::{EMOJI, correction};
use super::desk::korean;
use super::korean_alerts::{TEXT, alert, branch, edit_settings, queue};
use super::layout::faults;
use super::top_up::out_of_credit;
use crate::support::{SOON, World, wait};

const HOUR_MS: i64 = 3_600_000;

/// 12:00, in a world where it is between 10:00 and 11:00.
fn noon_ms(world: &World) -> i64 {
    (world.now_ms() / HOUR_MS + 2) * HOUR_MS
}

/// Queues a message that waits for a retry at 12:00. It is not scheduled, so a correction does not
/// hold it.
fn queue_for_noon(world: &World, key: &str) -> String {
    let columns = [
        ("kind", "'ORDER'"),
        ("recipient", "'01020000001'"),
        ("payload", r#"'{"text": "5시에 오세요"}'"#),
    ];
    world.exits(0, &["pause"]);
    let id = world.insert_with(key, &columns);
    wait("it is queued", || world.status(&id) == "PENDING");
    let retry = "UPDATE inbox SET due_ms = ?2 WHERE message_id = ?1";
    world
        .open("inbox")
        .execute(retry, (&id, noon_ms(world)))
        .unwrap();
    world.exits(0, &["resume"]);
    id
}

#[test]
fn a_correction_says_when_its_original_goes() {
    const WARNING: &str = "Unless you decide, the original goes at 12:00.";
    let page = branch();
    let world = &page.world;
    let browser = page.log_in(&[]);
    let original = queue_for_noon(world, "visit");
    let corrected = correction(world, "visit", TEXT);
    world.write("works", "");

    assert!(alert(world, "결정하지 않으면 원본이").contains("12:00에"));
    world.hurry("the log has it", || page.agent.log().contains(WARNING));
    for path in [
        "/",
        &format!("/message?id={original}"),
        &format!("/message?id={corrected}"),
    ] {
        assert!(browser.get(path).contains(WARNING), "{path}");
    }
    let own_page = browser.get(&format!("/message?id={original}"));
    assert!(own_page.contains("A correction of this message is waiting."));
    assert!(korean(&browser, "/").contains("원본이 12:00에 그대로 발송됩니다"));

    world.exits(0, &["pause"]);
    assert!(browser.get("/").contains("at 12:00 at the earliest"));
    world.skip(Duration::from_secs(2 * 3_600));
    assert!(browser.get("/").contains("goes as soon as it can be sent"));

    world.exits(0, &["hold", &original]);
    assert!(!browser.get("/").contains("Unless you decide"));

    world.exits(0, &["release", &original]);
    world.exits(0, &["suppress", "add", "01020000001"]);
    wait("the opt-out ends the warning", || {
        !browser.get("/").contains("Unless you decide")
    });
}

#[test]
fn a_correction_that_cannot_go_says_why() {
    let page = branch();
    let browser = page.log_in(&[]);
    queue_for_noon(&page.world, "visit");
    let corrected = correction(&page.world, "visit", EMOJI);

    for path in ["/", &format!("/message?id={corrected}")] {
        let html = browser.get(path);
        assert!(html.contains("as it is. It contains a character"), "{path}");
        assert!(!html.contains("To drop it"), "{path}");
        assert!(!html.contains("Decide whether to send"), "{path}");
    }

    // Newer corrections, whose originals do not go, take all of the card's rows.
    for key in ["a", "b", "c"] {
        queue(&page.world, key, "0001", EMOJI);
        correction(&page.world, key, TEXT);
    }
    let home = browser.get("/").replace("%2D", "-");
    assert!(
        home.contains(&format!("{corrected}\">Open the most urgent")),
        "{home}"
    );
    assert!(
        home.contains("such as an emoji. At least one already has"),
        "{home}"
    );
}

#[test]
fn recording_a_rejection_says_that_the_customer_must_be_told() {
    let page = branch();
    let world = &page.world;
    let browser = page.log_in(&[]);
    let id = queue(world, "unknown", "0500", TEXT);
    world.ends(&id, "ERROR", 1);

    let story = format!("/message?id={id}");
    assert!(korean(&browser, &story).contains("업체에 접수되지 않음"));

    let says_both = |path: &str| {
        let said = browser.get(path).to_lowercase() + &korean(&browser, path);
        for part in [
            "will not be sent again",
            "tell the customer",
            "다시 발송되지 않",
            "고객에게 따로",
        ] {
            assert!(said.contains(part), "{path} lacks {part}");
        }
    };
    let question = format!("/settle?id={id}&fate=failed");
    says_both(&question);
    browser.post(&question, "");
    says_both(&story);
}

/// Starts a vendor that accepts everything, and whose clock runs this far ahead of the real one.
fn dated_vendor(ahead_ms: i64) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();

    std::thread::spawn(move || {
        for socket in listener.incoming() {
            let mut connection = Connection::new(socket.unwrap(), SOON, SOON);
            let Ok(head) = connection.head() else {
                continue;
            };
            let _ = connection.body(&head);

            let now_ms = onceward::internal::clock::wall_ms() + ahead_ms;
            let now = jiff::Timestamp::from_millisecond(now_ms).unwrap();
            let date = now.strftime("%a, %d %b %Y %T GMT").to_string();
            let _ = connection.answer(&Answer::json(200, "{}").header("Date", &date), false);
        }
    });
    address
}

/// A message for 12:00 waits, because the clock has jumped nine hours ahead of the vendor's.
fn nine_hours_ahead() -> Page {
    let page = Page::with(|world| {
        world.set_time_of_day(10);
        edit_settings(
            world,
            &world.vendor.address().to_string(),
            &dated_vendor(world.clock_off()).to_string(),
        );
        world.write("steady", "600000");

        // That vendor serves one connection at a time.
        edit_settings(world, "type = 'http'", "type = 'http'\nthreads = 1");
    });

    let world = &page.world;
    let send = |key: &str| {
        let id = world.insert(key);
        wait("it is sent", || world.status(&id) == "SENT");
    };
    send("before");
    let noon = noon_ms(world).to_string();
    let columns = [
        ("kind", "'ORDER'"),
        ("recipient", "'01020000001'"),
        ("payload", TEXT),
        ("not_before_ms", &noon),
    ];
    let id = world.insert_with("visit", &columns);
    wait("it is queued", || world.status(&id) == "PENDING");

    world.set_clock_off(world.clock_off() + 9 * HOUR_MS);
    for key in ["1", "2", "3"] {
        send(key);
    }
    wait("it waits for the clock", || {
        crate::support::reason(world, &id).starts_with("CLOCK")
    });
    page
}

#[test]
fn a_wrong_clock_has_one_card_and_invents_no_send_time() {
    let page = nine_hours_ahead();
    let browser = page.log_in(&[]);

    let home = browser.get("/");
    assert!(
        home.contains("1 waits for the clock to be corrected"),
        "{home}"
    );
    assert!(
        !home.contains("first at") && !home.contains("message at"),
        "{home}"
    );
    assert_eq!(home.matches("data-problem=\"CLOCK").count(), 1);
    assert!(korean(&browser, "/message?id=visit").contains("발송 예정오늘 12:00"));

    let listed = page.world.exits(0, &["queue"]);
    assert!(
        listed.contains("waits for the clock") && !listed.contains("due "),
        "{listed}"
    );
    let shown = page.world.exits(0, &["show", "visit"]);
    assert!(
        shown.contains("12:00") && !shown.contains("due "),
        "{shown}"
    );
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn the_warnings_and_the_trial_fit_a_phone() {
    let page = out_of_credit();
    let world = &page.world;
    let browser = page.browser();
    let phone =
        serde_json::json!({ "width": 375, "height": 700, "deviceScaleFactor": 1, "mobile": true });
    browser.set("setDeviceMetricsOverride", phone);

    let check = |page: &Page, name: &str, path: &str| {
        for language in ["en", "ko"] {
            page.visit(&browser, &format!("{path}&lang={language}"));
            assert_eq!(faults(&browser, name), [""; 0]);
        }
    };

    queue(world, "emoji", "0002", EMOJI);
    let unknown = queue(world, "unknown", "0500", TEXT);
    queue_for_noon(world, "visit");
    let corrected = correction(world, "visit", TEXT);
    check(&page, "out of credit", "/?");
    check(&page, "emoji", "/message?id=emoji");
    check(&page, "correction", &format!("/message?id={corrected}"));
    check(&page, "trial", "/trial?to=biz");

    world.faults(&["recipient=0500,code=9000"]);
    browser.click(".ask .main");
    world.ends(&unknown, "ERROR", 1);
    check(&page, "trial awaited", "/?");
    check(&page, "unknown", "/message?id=unknown");
    check(&page, "rejection", "/settle?id=unknown&fate=failed");

    browser.click(".ask .main");
    world.ends(&unknown, "FAILED", 1);
    check(&page, "rejected", "/message?id=unknown");

    let page = nine_hours_ahead();
    page.visit(&browser, &page.link(&[]));
    wait("it is logged in", || {
        browser.is("document.querySelector('#needs')")
    });
    check(&page, "clock", "/?");
    check(&page, "clock message", "/message?id=visit");
}
