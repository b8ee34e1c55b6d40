//! A search says what has matched.

use super::{Staff, await_report, copy_of, report, schedule, send, shop};

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn digits_that_can_be_a_key_or_a_numbers_end_open_neither() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    for key in ["3456", "56", "456", "ORDER:1"] {
        report(world, key, "0001");
    }

    for q in ["3456", "56"] {
        staff.search(q).sees("Only a key matches.").lacks("Yes");
        assert_eq!(staff.rows(), 1);
    }
    staff.press("Delivered").lacks("Yes");
    staff.sees("Found by the key, not by a customer’s number");
    staff
        .search("456")
        .sees("Found by the key")
        .lacks("was sent");

    report(world, "theirs", "3456");
    staff.search("3456").sees("2 found").sees("By the number");
    staff.sees("By the key “3456”");
    assert_eq!(staff.rows(), 2);
    staff.search("３４５６").sees("2 found");

    staff.search("ORDER:1").sees("Yes, it was delivered.");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn only_a_whole_number_gets_an_answer_for_the_customer() {
    let page = shop();
    let staff = Staff::at(&page);
    report(&page.world, "order", "5678");

    for q in ["5678", "2000-5678", "78"] {
        staff.search(q).sees("Enter the full number");
        staff.lacks("message was sent").lacks("Messages to");
        staff.press("Delivered").sees("Enter the full number");
        staff.lacks("Yes");
    }

    staff.search("010-1111-5678").sees("No message found.");
    staff.search("010-2000-5678").sees("1 message was sent.");
    staff.press("Delivered").sees("Yes, it was delivered.");
    staff.lacks("Enter the full number");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_search_counts_what_needs_attention_and_what_the_customer_was_told() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    let rejected = send(world, "order", "0400", "FAILED");

    staff.search("01020000400").sees("1 needs attention");
    staff.press("Needs attention 1");
    assert_eq!(staff.rows(), 1);
    let file = staff.browser.download("a[href^='/download']");
    assert!(file.contains(",Rejected,") && !file.contains("Refused"));

    world.faults(&[]);
    world.exits(0, &["resend", &rejected]);
    await_report(world, &copy_of(world, "order"));
    staff.search("01020000400").sees("1 message was sent.");
    staff.lacks("Needs attention");

    schedule(world, "coupon", "0002");
    world.exits(0, &["suppress", "add", "01020000002"]);
    staff
        .search("01020000002")
        .sees("No. The customer has opted");
    staff.press("Waiting 1").open("/message?id=coupon");
    staff
        .sees("It will not be sent.")
        .lacks("Waiting to be sent");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_read_only_login_finds_no_number_in_a_key_or_a_note() {
    let page = shop();
    let world = &page.world;
    let held = schedule(world, "VISIT:01020000001", "0001");
    world.exits(0, &["hold", &held, "--note", "call 010-2000-0001 first"]);
    let correction = page.conflict_with("VISIT:01020000001");
    let erased = send(world, "2027010501020000400", "0400", "FAILED");
    let unknown = send(world, "u01020000500", "0500", "ERROR");
    world.exits(0, &["erase", "--to", "01020000500", "--yes"]);
    let note = "asked on 010-2000-0003";
    world.exits(0, &["suppress", "add", "01020000003", "--note", note]);
    let note = "reported by 010-2000-0004";
    world.exits(0, &["suppress", "add", "01020000004", "--note", note]);
    world.exits(0, &["pause", "--note", "ask 010–2000–0005"]);

    let reader = Staff::read_only(&page);
    reader.open("/").sees("ask 010****05");
    let mut paths = Vec::from(["/", "/list", "/opt-outs", "/cancel?show=HELD"].map(String::from));
    for id in [&held, &correction, &erased, &unknown] {
        paths.push(format!("/message?id={id}"));
    }
    paths.push(format!("/cancel?id={held}"));
    for path in &paths {
        reader.open(path).lacks("102000").lacks("2000-000");
    }
    reader.open(&format!("/message?id={correction}"));
    reader.sees("Both versions").sees("VISIT:010****01");

    let file = reader
        .open("/list")
        .browser
        .download("a[href^='/download']");
    assert!(file.contains("call 010****01 first"), "{file}");
    assert!(!file.contains("102000"), "{file}");

    let staff = Staff::at(&page);
    staff.open("/list").sees("VISIT:01020000001");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn back_after_an_erasure_leads_to_the_empty_form() {
    let page = shop();
    let staff = Staff::at(&page);
    report(&page.world, "order", "0001");

    staff.open("/erase").write("[name=number]", "01020000001");
    staff.press("Find messages").press("Erase permanently");
    staff.sees("Erased.").browser.go_back();
    staff.browser.wait_for("input[name=number][required]");
    staff.sees("Erase a customer").lacks("01020000001");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_finger_can_hit_the_korean_link_to_the_home_page() {
    let page = shop();
    let staff = Staff::at(&page);
    let size =
        serde_json::json!({"width": 320, "height": 640, "deviceScaleFactor": 1, "mobile": true});
    staff.browser.set("setDeviceMetricsOverride", size);
    staff.open("/list?lang=ko");
    assert!(
        staff
            .browser
            .is("document.querySelector('.jobs a').offsetWidth >= 44")
    );
}
