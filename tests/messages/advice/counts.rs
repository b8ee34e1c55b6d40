//! The page's headings and counts speak of all matches, and its masks hide whole numbers.

use serde_json::json;

use super::branch::{Branch, INVALID};
use super::{assert_has, run};
use crate::support::wait;

/// Queues a message to each number, with keys that begin with `prefix`. Those for later wait a day.
fn enqueue(branch: &Branch, prefix: &str, numbers: &[String], is_for_later: bool) {
    let not_before_ms = is_for_later.then(|| branch.world.now_ms() + 86_400_000);
    let mut lines = String::new();
    for (index, number) in numbers.iter().enumerate() {
        let key = format!("{prefix}:{index}");
        let line = json!({"dedup_key": key, "kind": "K", "recipient": number, "payload": {"text": key}, "not_before_ms": not_before_ms});
        lines += &format!("{line}\n");
    }
    branch.world.write("lines", &lines);
    branch.run("onceward enqueue lines");

    let sql = format!("SELECT count(*) FROM inbox WHERE dedup_key GLOB '{prefix}:*'");
    wait("all are ingested", || {
        branch.world.rows("inbox", &sql) == numbers.len().to_string()
    });
}

fn customers(count: usize) -> Vec<String> {
    Vec::from_iter((0..count).map(|index| format!("010{}5678", 3000 + index)))
}

fn rows(html: &str) -> usize {
    html.matches(r#"<td class="time">"#).count()
}

#[test]
fn a_search_counts_the_matches_on_all_screens() {
    let branch = Branch::quiet("K");
    enqueue(&branch, "flood", &vec!["01040000001".into(); 125], false);
    let world = &branch.world;
    world.hurry("the limit holds the rest", || {
        world.count("SENT") == 20 && world.count("HELD") == 105
    });

    let browser = branch.log_in();
    let search = |more: &str| browser.get(&format!("/list?q=01040000001{more}"));
    assert_has(&search(""), &["105 need attention.", "Needs attention 105"]);
    assert_eq!(rows(&search("&show=needs")), 100);

    branch.run("onceward cancel --all --state HELD --yes");
    let first = search("");
    let (_, older) = first.split_once("after=").unwrap();
    let second = search(&format!("&after={}", older.split('"').next().unwrap()));
    for (html, count) in [(first, 100), (second, 25), (search("&show=sent"), 20)] {
        assert_has(&html, &["<h1>20 of 125 sent.", "All 125", "Sent 20"]);
        assert_eq!(rows(&html), count);
    }
    assert_has(&search("&lang=ko"), &["<h1>125건 중 20건 발송."]);
    assert_has(&browser.get("/list?q=flood:*"), &["<h1>20 of 125 sent."]);

    let by_two_digits = browser.get("/list?q=01&show=sent");
    assert_has(&by_two_digits, &["<h1>125 found", "Sent 20"]);
    assert_eq!(rows(&by_two_digits), 20);
}

#[test]
fn a_search_by_last_digits_counts_the_tabs_and_customers_beyond_its_screen() {
    let branch = Branch::quiet("K");
    let ending = |start: u32| format!("010{start}{INVALID}");
    branch.reaches(&branch.order("typo", &ending(4000), "Hi"), "UNDELIVERED");
    branch.reaches(&branch.order(INVALID, &ending(4001), "Hi"), "UNDELIVERED");
    branch.run("onceward handled typo");

    let mut numbers = Vec::from_iter((3000..3110).map(ending));
    numbers.push(format!("+82 10-3000-{INVALID}"));
    enqueue(&branch, "later", &numbers, true);
    branch.run("onceward hold later:0 later:1");

    let browser = branch.log_in();
    let search = |show: &str| browser.get(&format!("/list?q={INVALID}&show={show}"));
    let counts = ["All 113", "Needs attention 3", "Waiting 109", "Sent 2"];
    for (show, shown) in [("", 100), ("needs", 3), ("waiting", 100), ("sent", 2)] {
        let html = search(show);
        assert_has(&html, &["<h1>112 customers match"]);
        assert_has(&html, &counts);
        // The message whose key is those digits is not listed a second time.
        assert_eq!(rows(&html), shown, "{show}");
    }
}

#[test]
fn a_search_with_too_many_matches_gives_no_answer() {
    let branch = Branch::quiet("K");
    branch.reaches(
        &branch.order("many:first", "01040000001", "Ready"),
        "DELIVERED",
    );
    enqueue(&branch, "many:later", &customers(1_005), true);

    let browser = branch.log_in();
    assert_has(
        &browser.get("/list?q=5678"),
        &["<h1>1005 customers match", "Waiting 1005"],
    );
    assert_has(
        &browser.get("/list?q=many:*"),
        &["<h1>1000+ found", ">Sent</a>"],
    );
    assert_eq!(rows(&browser.get("/list?q=many:*&show=sent")), 1);
}

#[test]
fn the_home_page_counts_each_cause_and_says_what_its_tab_leaves_out() {
    let branch = Branch::quiet("K");
    branch.schedule("old", 120);
    branch.run("onceward hold old --note 'ask Kim'");
    enqueue(&branch, "sale", &customers(205), true);
    branch.run("onceward hold --all --key 'sale:*' --note 'wrong price'");

    let browser = branch.log_in();
    assert!(!browser.get("/list?show=needs").contains("Not in this list"));
    run(
        &branch.world,
        65,
        "onceward enqueue --key typo --kind K --to 010-12 --text Hello",
    );
    branch.world.hurry("the home page counts the input", || {
        browser.get("/").contains("207 messages need attention.")
    });
    assert_has(&browser.get("/"), &["Show all 205 messages", "ask Kim"]);
    assert_has(
        &browser.get("/list?show=needs"),
        &["Not in this list: 1 message could not be queued."],
    );
}

#[test]
fn no_login_sees_an_erased_number_and_a_reader_sees_no_end_of_one() {
    let branch = Branch::quiet("K");
    branch.run("onceward pause");
    let whole = branch.order("W:01055510003", "01055510003", "Ready");
    let end = branch.order("W:5551-0003", "01055510003", "Ready now");
    branch.run(&format!(
        "onceward hold {whole} --note 'call 010-5551-0003 first'"
    ));
    let other = branch.order("W:01055520004", "01055520004", "Ready");

    let staff = branch.log_in();
    let reader = branch.log_in_by(&["page", "--read-only"]);
    let paths = [
        "/list".into(),
        "/download".into(),
        format!("/message?id={whole}"),
        format!("/message?id={end}"),
    ];
    let has_number = |html: String| html.contains("5551-0003") || html.contains("55510003");
    for path in &paths {
        assert!(has_number(staff.get(path)), "{path}");
        assert!(!has_number(reader.get(path)), "{path}");
    }

    branch.run("onceward erase --to 01055510003 --yes");
    for path in &paths {
        assert!(!has_number(staff.get(path)), "{path}");
        assert!(!has_number(reader.get(path)), "{path}");
    }
    assert_has(
        &staff.get(&format!("/message?id={other}")),
        &["W:01055520004"],
    );
}

#[test]
fn an_erasure_masks_exactly_the_keys_that_have_the_number() {
    let branch = Branch::quiet("K");
    branch.run("onceward pause");
    let named = [
        "W:20345678",
        "W:2034-5678",
        "X20270105-20345678",
        "Z:2034_5678",
        "Y2027010501020345678",
    ];
    let others = ["ORDER:1000000001", "PAY:1799030599478", "ORD:1042-7731"];
    let mut last = String::new();
    for key in named.iter().chain(&others) {
        last = branch.order(key, "01020345678", key);
    }

    let said = branch.run("onceward erase --to 01020345678 --yes");
    assert_has(&said, &["including 5 containing the number"]);
    let staff = branch.log_in();
    let reader = branch.log_in_by(&["page", "--read-only"]);
    for path in ["/list", "/download"] {
        assert_has(&staff.get(path), &others);
        for html in [staff.get(path), reader.get(path)] {
            let html = html.replace("<wbr>", "");
            assert!(!named.iter().any(|key| html.contains(key)), "{html}");
        }
    }
    assert_has(
        &staff.get(&format!("/message?id={last}")),
        &["The customer’s data was erased."],
    );
}

#[test]
fn input_that_was_not_queued_shows_a_reader_no_end_of_its_number() {
    let branch = Branch::quiet("K");
    for key in ["U:44440005", "ORDER:77770001"] {
        let line = json!({"dedup_key": key, "kind": 7, "recipient": "01044440005"});
        assert_has(
            &branch.post_to_api("/v1/messages", &line.to_string()),
            &[" 422 "],
        );
    }

    let staff = branch.log_in();
    branch.world.hurry("the home page has both", || {
        let html = staff.get("/");
        html.contains("U:44440005") && html.contains("ORDER:77770001")
    });
    let reader = branch.log_in_by(&["page", "--read-only"]);
    assert_has(&reader.get("/"), &["U:****05", "ORDER:77770001"]);
}

#[test]
fn a_message_without_a_number_is_not_called_erased() {
    let branch = Branch::quiet("K");
    branch.order("order", "", "Ready");
    assert_has(&branch.log_in().get("/list"), &["No number"]);
}

#[test]
fn questions_name_messages_by_their_number_and_key() {
    let branch = Branch::quiet("K");
    let original = branch.insert("order", "01040000001", &json!({"text": "Hello"}), Some(120));
    branch.order("order", "01040000002", "Hello");
    let invalid = branch.order("typo", &branch.customer(INVALID), "Ready");
    branch.reaches(&invalid, "UNDELIVERED");

    let browser = branch.log_in();
    for path in ["/erase", "/erase?lang=ko"] {
        let preview = browser.post(path, "number=01040000002");
        assert_has(&preview, &[">010****01 · K order</a>", &original[3..]]);
    }
    assert_has(
        &browser.get("/resend?show=undelivered"),
        &["Left for you to decide: 1", ">010****10 · K typo</a>"],
    );
}
