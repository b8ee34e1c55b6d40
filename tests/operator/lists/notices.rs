//! The sender says whether a text is a notice or advertising, and the file's consent follows that.

use super::desk::{Desk, REMINDERS, by_command_and_job, unsent};
use super::uploads::api;
use super::{edit_settings, patients, says};

const BOTH_FLAGS: &str = "--notice or --advertising is needed";
/// A has agreed to everything, B refuses advertising, and C refuses all texts.
const CUSTOMERS: &str = "Name,Phone,SMS수신,마케팅동의
A,010-2000-0001,Y,동의
B,010-2000-0002,Y,미동의
C,010-2000-0003,N,미동의
";
const TEXTS: &str = "--where=SMS수신=Y";

fn with(heading: &str, no: &str) -> String {
    format!("Name,Phone,{heading}\nA,010-2000-0001,\nB,010-2000-0002,{no}\n")
}

#[test]
fn a_notice_passes_a_no_to_advertising_and_not_a_no_to_texts() {
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        desk.write(CUSTOMERS);
        says(&desk.run("closed", "Closed", TEXTS), 65, BOTH_FLAGS);
        says(
            &desk.run("closed", "Closed", "--notice"),
            65,
            "(SMS수신) looks like a consent",
        );

        let report = desk.send("closed", "Closed", &format!("{TEXTS}|--notice"));
        assert_eq!(unsent(&report), "4 EXCLUDED");
        desk.has("closed", "SENT SENT");
        let classes = "SELECT DISTINCT class FROM inbox";
        assert_eq!(desk.world.rows("inbox", classes), "TRANSACTIONAL");

        let ignoring = format!("{TEXTS}|--ignore-column=마케팅동의");
        assert_eq!(desk.send("open", "Open", &ignoring)["queued"], 2);
    });
}

#[test]
fn a_refusal_of_more_than_advertising_stops_a_notice() {
    let desk = Desk::new(false);
    for (heading, no, stopped) in [
        ("Marketing Opt-In", "No", ""),
        ("마케팅 및 광고 수신동의", "N", ""),
        ("마케팅 수신동의(SMS/이메일)", "N", ""),
        ("SMS/Email marketing consent", "N", ""),
        ("Email & SMS Marketing", "No", ""),
        ("Marketing Y/N", "N", ""),
        ("Marketing Opt-In", "No texts", "3 REFUSES"),
        ("마케팅동의", "광고 전체 거부", ""),
        ("마케팅동의", "문자수신거부", "3 REFUSES"),
        ("Note", "광고수신거부", ""),
        ("Note", "수신거부", "3 REFUSES"),
        ("Marketing Opt-In", "STOP", "3 REFUSES"),
        ("마케팅동의", "전체 수신거부", "3 REFUSES"),
    ] {
        let done = desk.write(&with(heading, no)).run(
            "a",
            "Closed",
            "--notice|--json|--at=9d|--skip-invalid",
        );
        assert_eq!(
            unsent(&super::json(&done)).replace("CONTRADICTED, 3 ", ""),
            stopped,
            "{heading} {no}"
        );
    }

    for heading in [
        "광고 및 알림 수신동의",
        "Reminders/Marketing consent",
        "SMS/Marketing consent",
        "SMS수신(광고포함)",
        "정보/광고 수신동의",
    ] {
        let both = desk.write(&with(heading, "N")).run("b", "Open", "--notice");
        says(&both, 65, "looks like a consent column");
    }
}

#[test]
fn a_refusal_of_more_than_advertising_stops_a_reminder_too() {
    let desk = Desk::new(false);
    for (index, (heading, no, stopped)) in [
        ("광고 및 알림 수신동의", "N", "2 REFUSES"),
        ("Marketing Opt-In", "STOP", "2 REFUSES"),
        ("Offers and news", "No", ""),
    ]
    .into_iter()
    .enumerate()
    {
        desk.write(&format!(
            "Phone,Visit,{heading}\n010-2000-000{index},2036-01-15 10:00,{no}\n"
        ));
        let report = desk.send(&format!("a{index}"), "On #{Visit}", REMINDERS);
        assert_eq!(unsent(&report), stopped, "{heading}");
    }
}

#[test]
fn only_a_file_that_speaks_of_advertising_needs_the_choice() {
    let desk = Desk::new(false);
    assert_eq!(
        desk.write(&patients(1..3)).send("a", "Closed", "")["queued"],
        2
    );

    let noted = desk
        .write(&with("Note", "광고수신거부"))
        .run("b", "Open", "");
    assert!(
        noted.code == 65 && noted.error.contains(BOTH_FLAGS),
        "{}",
        noted.text()
    );

    // A notice can be meant only for those who have agreed.
    desk.write(&with("Marketing Opt-In", "Yes"));
    let agreed = "--where=Marketing Opt-In=Yes";
    says(&desk.run("c", "New terms", agreed), 65, BOTH_FLAGS);
    assert_eq!(
        desk.send("c", "New terms", &format!("{agreed}|--notice"))["queued"],
        1
    );
}

#[test]
fn a_terminal_asks() {
    let desk = Desk::new(false);
    desk.write(CUSTOMERS);
    for (answers, expected) in [
        ("n\ny\n", "nothing was queued"),
        ("advertising\nn\n", "nothing was queued"),
        ("notice\ny\n", "Added 2 rows"),
    ] {
        let said = desk.on_terminal("a", "Closed", TEXTS, answers);
        assert!(
            said.contains("a notice or advertising?") && said.contains(expected),
            "{said}"
        );
    }
}

#[test]
fn the_api_has_the_same_choice() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    let csv = with("Marketing Opt-In", "No");
    let ask = |more: &str, status| {
        api(
            &desk.world,
            &format!("POST /v1/batches?batch=a&text=Closed{more}"),
            &csv,
            status,
        )
    };

    assert!(
        ask("", 422)
            .to_string()
            .contains(&format!("\"{BOTH_FLAGS}"))
    );
    assert_eq!(ask("&notice=true", 200)["new"], 2);
    ask("&notice=true&advertising=true", 422);
}

#[test]
fn a_list_remembers_the_choice_only_for_its_text() {
    let desk = Desk::new(false);
    let csv = with("Marketing Opt-In", "No");
    desk.write(&csv).send("a", "Closed", "--notice|--at=15:00");

    desk.write(&(csv + "C,010-2000-0003,No\n"));
    assert_eq!(desk.send("a", "Closed", "")["queued"], 1);
    says(&desk.run("a", "20% off", "--update"), 65, BOTH_FLAGS);
    says(&desk.run("b", "Closed", "--at=3d"), 65, BOTH_FLAGS);

    // So it is with a template whose text is edited.
    let file = desk
        .write(&with("Marketing Opt-In", "No"))
        .world
        .path("list");
    let send = [
        "send",
        file.to_str().unwrap(),
        "--batch=c",
        "--template=reminder",
        "--yes",
    ];
    desk.world.exits(0, &[&send[..], &["--notice"]].concat());
    desk.world.exits(0, &send);
    edit_settings(&desk.world, "Hello", "20% off,");
    says(&desk.world.command(&send), 65, BOTH_FLAGS);
}

#[test]
fn advertising_cannot_be_called_a_notice() {
    let desk = Desk::new(false);
    let file = desk.write(&patients(1..3)).world.path("list");
    says(
        &desk.run("a", "(광고) Sale", "--notice"),
        65,
        "cannot be a notice",
    );
    says(
        &desk.run("a", "Sale", "--notice|--advertising"),
        64,
        "cannot be used with",
    );

    desk.send("a", "Sale", "--advertising|--at=15:00");
    says(
        &desk.run("a", "Closed", "--notice|--update"),
        65,
        "cannot be a notice",
    );
    says(
        &desk.run("b", "Sale", "--notice|--at=3d"),
        65,
        "the list a has the text",
    );
    desk.send("b", "Closed", "--notice|--at=3d");
    says(
        &desk.run("b", "Sale", "--notice|--update"),
        65,
        "the list a has the text",
    );

    edit_settings(
        &desk.world,
        "name = 'reminder'",
        "name = 'reminder'\nclass = 'ADVERTISING'",
    );
    let send = [
        "send",
        file.to_str().unwrap(),
        "--batch=c",
        "--template=reminder",
        "--notice",
    ];
    says(&desk.world.command(&send), 65, "cannot be a notice");
}

#[test]
fn a_notices_no_to_advertising_holds_her_advertisement_in_another_list() {
    let desk = Desk::new(false);
    let _agent = desk.world.start();
    desk.write(&patients(1..3))
        .send("sale", "Sale", "--advertising|--at=15:00");
    desk.has("sale", "PENDING PENDING");

    desk.write(&with("Marketing Opt-In", "No"))
        .send("closed", "Closed", "--notice");
    desk.has("closed", "SENT SENT");
    desk.has("sale", "PENDING HELD");
}

#[test]
fn among_appointments_a_refusal_covers_its_number_only_in_advertising() {
    let sheet = |second: &str| {
        format!(
            "Name,Phone,Visit,Consent\nA,010-2000-0001,2036-01-15 10:00,Y\nA,010-2000-0001,2036-01-16 15:00,{second}\nB,010-2000-0002,2036-01-15 11:00,Y\n"
        )
    };
    by_command_and_job(|desk| {
        let _agent = desk.world.start();
        let flags = format!("{REMINDERS}|--where=Consent=Y");
        let advertising = format!("{flags}|--advertising");
        desk.write(&sheet("N"));
        assert_eq!(
            unsent(&desk.send("sale", "Sale", &advertising)),
            "2 CONSENT_DIFFERS, 3 EXCLUDED"
        );
        desk.has("sale", "PENDING");
        assert_eq!(unsent(&desk.send("visit", "See you", &flags)), "3 EXCLUDED");

        // A later refusal cancels the advertisement of her other row too.
        desk.write(&sheet("Y")).send("event", "Event", &advertising);
        desk.has("event", "PENDING PENDING PENDING");
        desk.write(&sheet("N")).send(
            "event",
            "Event",
            &format!("{advertising}|--update|--cancel-most"),
        );
        desk.has("event", "CANCELLED CANCELLED PENDING");
    });
}

#[test]
fn an_advertisement_is_never_advised_to_ignore_a_plain_refusal() {
    let desk = Desk::new(false);
    let advice = |csv: &str, flags: &str| {
        let done = desk
            .write(csv)
            .run("a", "Sale", &format!("--advertising|--at=15:00|{flags}"));
        done.exited(65);
        done.text().contains("ignore the") || done.text().contains("ignore-column")
    };

    assert!(!advice(CUSTOMERS, TEXTS));
    assert!(!advice(&with("Note", "unsubscribed"), ""));
    assert!(advice(&with("Guardian consent", "N"), ""));

    let csv = with("Consent", "Y");
    desk.write(&csv)
        .send("a", "Sale", "--advertising|--at=15:00|--where=Consent=Y");
    assert!(!advice(&csv, "--where=Name=A"));
}

#[test]
fn the_preview_of_advertising_says_when_no_column_has_the_consent() {
    let desk = Desk::new(false);
    desk.write(&with("Coupons", "Yes"));
    for (text, flags, says_so) in [
        ("Sale", "--advertising", true),
        ("Event", "--advertising|--where=Coupons=Yes", false),
        ("Closed", "", false),
    ] {
        let said = desk.run(text, text, flags).unwrapped();
        assert_eq!(said.contains("no column is used"), says_so, "{said}");
    }
}

#[test]
fn a_guess_in_another_row_of_her_number_only_holds_her_advertisement() {
    for times in [REMINDERS, "--at=3d|--key-column=Visit"] {
        let desk = Desk::new(false);
        let _agent = desk.world.start();
        let sheet = "Phone,Visit,야간 알림\n010-2000-0001,2036-01-15 10:00,\n";
        let flags = format!("{times}|--advertising|--update|--cancel-most");
        desk.write(sheet).send("a", "Sale", &flags);
        desk.has("a", "PENDING");

        desk.write(&format!("{sheet}010-2000-0001,2036-01-16 10:00,N\n"));
        desk.send("a", "Sale", &flags);
        desk.has("a", "HELD");
    }
}

#[test]
fn a_date_needs_a_decision_if_it_is_the_only_record_of_a_second_consent() {
    let desk = Desk::new(false);
    for (index, (heading, cells, code)) in [
        ("SMS opt-in", ["2035-01-01", ""], 65),
        ("SMS opt-in date", ["2035-01-01", ""], 65),
        ("Consent to text or chat", ["Agreed", ""], 65),
        ("SMS opt-in", ["2035-01-01", "2035-01-02"], 0),
        ("Consent date", ["2035-01-01", ""], 0),
    ]
    .into_iter()
    .enumerate()
    {
        let [one, other] = cells;
        desk.write(&format!(
            "Phone,Marketing consent,{heading}\n010-2000-0001,Y,{one}\n010-2000-0002,Y,{other}\n"
        ));
        let name = format!("sale{index}");
        desk.run(&name, &name, "--advertising|--where=Marketing consent=Y")
            .exited(code);
    }
}

#[test]
fn no_condition_sends_an_advertisement_to_a_plain_refusal() {
    let desk = Desk::new(false);
    for (index, (heading, value, stopped)) in [
        ("Marketing Opt-In", "No", "3 REFUSES, 2 EXCLUDED"),
        ("No offers", "Y", "3 REFUSES, 2 EXCLUDED"),
        ("광고 수신동의(야간 포함)", "N", "3 REFUSES, 2 EXCLUDED"),
        ("No offers", "N", "2 EXCLUDED"),
        ("Promo code used", "No", "2 EXCLUDED"),
    ]
    .into_iter()
    .enumerate()
    {
        let name = format!("sale{index}");
        let flags = format!("--advertising|--where={heading}={value}");
        assert_eq!(
            unsent(&desk.write(&with(heading, value)).send(&name, &name, &flags)),
            stopped,
            "{heading}"
        );
    }
}

#[test]
fn the_advised_options_follow_the_remedy() {
    let desk = Desk::new(false);
    let advises = |csv: &str, flags: &str, options: &str| {
        let said = desk
            .write(csv)
            .run("news", "News #{Name}", flags)
            .unwrapped();
        assert!(said.contains(options), "{said}");
    };

    advises(
        CUSTOMERS,
        "--notice",
        "(--where 'COLUMN=VALUE' or --ignore-column COLUMN)",
    );
    let binding = "Name,Phone,Marketing consent\nA,010-2000-0001,Y\nB,010-2000-0002,N\n";
    advises(binding, "--advertising", "(--where 'COLUMN=VALUE')");

    advises(
        &with("Memo", "수신거부"),
        "--notice",
        "(--where 'COLUMN!=VALUE' or --ignore-column COLUMN)",
    );
    advises(
        &with("Memo", "광고 수신거부"),
        "",
        "(--where 'COLUMN!=VALUE' or --notice)",
    );
    let twins = "Name,Phone\nA,010-2000-0001\nB,010-2000-0001\n";
    advises(twins, "", "tells them apart (--key-column COLUMN)");

    let json = desk.run("news", "News #{Name}", "--json").out;
    assert!(
        json.contains("COLLISION") && !json.contains("--key-column"),
        "{json}"
    );
}
