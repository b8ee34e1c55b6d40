//! What the page shows of a customer after her erasure.

use std::time::Duration;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};

use super::Page;
use super::confirmations::{assert_has, paused};
use super::desk::text;
use super::korean_alerts::{self, TEXT, branch};
use crate::support::{World, wait};

const NUMBER: &str = "010-8123-0601";

fn queue(world: &World, key: &str, number: &str, status: &str) -> String {
    let id = world.insert_with(key, &[("recipient", &format!("'{number}'"))]);
    wait(status, || world.status(&id) == status);
    id
}

fn erase(world: &World) -> String {
    world.exits(0, &["erase", "--to", NUMBER, "--yes"])
}

#[track_caller]
fn assert_lacks_number(html: &str) {
    let digits = html.replace(['-', ' '], "");
    assert!(!digits.contains("81230601"), "{html}");
}

#[test]
fn an_erased_number_is_masked_in_the_keys_of_other_recipients() {
    let page = Page::with(|world| world.faults(&["status=400"]));
    let (world, browser) = (&page.world, page.log_in(&[]));
    queue(world, "OWN:01081230601", NUMBER, "FAILED");
    let son = queue(world, "FAM:01081230601", "010-8123-0602", "FAILED");
    queue(world, "FAM:01081230603", "010-8123-0602", "FAILED");
    let keys = || world.rows("inbox", "SELECT dedup_key FROM inbox ORDER BY id");
    let stored = keys();

    let preview = browser.post("/erase", &format!("number={NUMBER}"));
    assert_has(&preview.body, &["including 2 containing the number"]);
    assert_has(&browser.get("/list"), &["FAM:01081230601"]);

    assert_has(&erase(world), &["including 2 containing the number"]);
    assert_eq!(keys(), stored);
    for path in [
        "/",
        &format!("/message?id={son}"),
        &format!("/resend?id={son}"),
    ] {
        assert_lacks_number(&browser.get(path));
    }

    // The key of a copy contains its original's.
    assert_eq!(browser.post("/resend", &format!("id={son}")).status, 303);
    for path in ["/list", "/download"] {
        let html = browser.get(path);
        assert_lacks_number(&html);
        assert_has(&html, &["FAM:****01", "FAM:01081230603"]);
    }
}

#[test]
fn an_erased_number_is_masked_in_the_matches_of_a_vendors_list() {
    let page = Page::with(|world| world.faults(&["status=500"]));
    let (world, browser) = (&page.world, page.log_in(&[]));
    let id = queue(world, "FAM:01081230601", "010-8123-0602", "ERROR");
    let file = BASE64_URL_SAFE_NO_PAD.encode(format!("reference,result\n{id},failed\n"));
    let preview = || {
        browser
            .post("/reconcile", &format!("file_name=a.csv&file_base64={file}"))
            .body
    };
    assert_has(&preview(), &["FAM:01081230601"]);

    erase(world);
    assert_lacks_number(&preview());
}

#[test]
fn an_erased_number_is_masked_in_the_note_of_her_opt_out() {
    let page = paused();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let note = "called from 010 8123 0601 on 2027-01-05";
    world.exits(0, &["suppress", "add", NUMBER, "--note", note]);
    let lift = "SELECT '/opt-outs/lift?opt_out=' || id || '&since=' || at_ms FROM suppress";
    let lift = world.rows("outbox", lift);
    let other = [
        "suppress",
        "add",
        "010-8123-0602",
        "--note",
        "ask 010-8123-0603",
    ];
    world.exits(0, &other);
    erase(world);

    for path in ["/opt-outs", &lift] {
        let html = browser.get(path);
        assert_lacks_number(&html);
        assert_has(&text(&html), &["called from", "on 2027-01-05"]);
    }
    assert_has(&browser.get("/opt-outs"), &["ask 010-8123-0603"]);
    assert_has(&world.rows("outbox", "SELECT note FROM suppress"), &[note]);
}

#[test]
fn an_erasure_speaks_to_staff_on_the_page_and_to_administrators_in_the_command() {
    let page = paused();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let file = world.path("shop.db").display().to_string();
    let shop = rusqlite::Connection::open(&file).expect("created");
    shop.execute_batch("PRAGMA journal_mode = WAL")
        .expect("set");
    world.exits(0, &["source", "add", "shop", &file]);
    queue(world, "a", NUMBER, "PENDING");

    for form in ["", "&confirm=yes"] {
        let screen = text(
            &browser
                .post("/erase", &format!("number={NUMBER}{form}"))
                .body,
        );
        assert_has(
            &screen,
            &["Your administrator must clear the application shop"],
        );
        for jargon in ["VACUUM", "PRAGMA", ".old-", "`"] {
            assert!(!screen.contains(jargon), "{screen}");
        }
    }
    assert_has(&erase(world), &["VACUUM"]);
}

#[test]
fn nobody_is_asked_to_tell_an_erased_customer_another_way() {
    let page = branch();
    let (world, browser) = (&page.world, page.log_in(&[]));
    world.faults(&[
        "recipient=0401,report=4401",
        "recipient=0400,code=2000",
        "recipient=0402,code=2000",
        "recipient=0500,code=9000",
    ]);
    for (key, digits) in [
        ("off", "0401"),
        ("bad", "0400"),
        ("lost", "0500"),
        ("kept", "0402"),
    ] {
        korean_alerts::queue(world, key, digits, TEXT);
    }
    let troubled = "SELECT dedup_key FROM troubled_message JOIN inbox USING (id) ORDER BY 1";
    world.hurry("all need attention", || {
        world.skip(Duration::from_secs(4));
        world.rows("inbox", troubled).lines().count() == 4
    });

    for number in ["01020000401", "01020000400", "01020000500"] {
        world.exits(0, &["erase", "--to", number, "--yes"]);
    }
    assert_eq!(world.rows("inbox", troubled), "kept\nlost");

    let question = browser.get("/settle?id=lost&fate=failed");
    browser.post("/settle", "id=lost&fate=failed");
    for html in [question, browser.get("/message?id=lost")] {
        assert!(!html.contains("another way"), "{html}");
    }
    assert!(!browser.get("/").contains("UNDELIVERED"));
}
