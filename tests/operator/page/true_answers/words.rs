//! The page's words are the reader's, and name no command.

use super::{Staff, report, schedule, send, shop};
use crate::page::desk::upload;
use crate::support::wait;

/// Whether a text has three English words in a row.
fn has_english(text: &str) -> bool {
    let is_english = |word: &&str| word.len() > 1 && word.bytes().all(|b| b.is_ascii_lowercase());
    text.lines().any(|line| {
        let words = Vec::from_iter(line.split(' '));
        words.windows(3).any(|run| run.iter().all(is_english))
    })
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn the_korean_page_and_its_download_have_no_english_sentence() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    report(world, "off", "0401");
    report(world, "refuser", "0431");
    send(world, "rejected", "0400", "FAILED");
    schedule(world, "erased", "0001");
    world.exits(0, &["erase", "--to", "01020000001", "--yes"]);
    upload(world, "flu", &[("Kim", "0002")], &["--at", "15:00"]);
    wait("the list is ingested", || world.count("PENDING") == 1);
    staff.open("/batches?batch=flu").press("Put all on hold");
    staff.press("Put all on hold");

    staff.open("/message?id=off");
    assert_eq!(staff.text().matches("It was not delivered").count(), 2);
    staff.open("/message?id=refuser").sees("has opted out");
    staff.lacks("spam");

    let mut paths = Vec::from(["/?lang=ko", "/opt-outs", "/batches?batch=flu"].map(String::from));
    for key in ["off", "refuser", "rejected", "erased"] {
        paths.push(format!("/message?id={key}"));
    }
    paths.push("/list".into());
    for path in &paths {
        let text = staff.open(path).text();
        assert!(!has_english(&text), "{path}: {text}");
    }

    staff.sees("전원이 꺼져").sees("고객 정보를 삭제했습니다");
    let file = staff.browser.download("a[href^='/download']");
    assert!(
        !has_english(&file) && file.contains("전원이 꺼져"),
        "{file}"
    );
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_late_correction_and_a_wrong_address_are_explained_for_staff() {
    let page = shop();
    let staff = Staff::at(&page);
    report(&page.world, "order", "0001");
    let correction = page.conflict_with("order");

    staff.open(&format!("/replace?id={correction}"));
    staff.sees("too late").lacks("--").lacks("release");
    staff.open("/mesages").sees("There is no such page.");
}

#[test]
fn a_browser_gets_no_further_at_a_wrong_address() {
    let page = shop();
    let html = "Accept: text/html\r\n";

    let stranger = page.ask("GET /mesages", html, "");
    assert!(stranger.status == 401 && stranger.body.contains("<h1>"));
    for (path, headers) in [
        ("/v1/status", html),
        ("/v1/mesages", html),
        ("/metrics", html),
        ("/mesages", ""),
    ] {
        let answer = page.ask(&format!("GET {path}"), headers, "");
        assert!(answer.body.contains("Authentication required"), "{path}");
    }
}

#[test]
fn delayed_kinds_are_named_while_they_wait() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let id = schedule(world, "it", "0001");
    let store = |sql: &str| world.open("inbox").execute_batch(sql).expect("stored");

    store("UPDATE destination SET reason = 'KIND_WAITS: unknown outcomes' WHERE name = 'biz'");
    assert!(browser.get("/").contains("Nothing needs attention"));
    store(&format!(
        "UPDATE inbox SET reason = 'KIND_WAITS: recent', kind = 'COUPON' WHERE message_id = '{id}'"
    ));
    assert!(browser.get("/").contains("are delayed: COUPON"));
}
