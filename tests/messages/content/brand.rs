use serde_json::json;

use super::shop::Shop;
use crate::support::wait;

const SETTINGS: &str = "advertising = { name = '가게', opt_out_number = '080-123-4567' }
    [[destination]]\nname = 'sol'\ntype = 'solapi'\nurl = 'http://VENDOR'\napi_key = 'K'\napi_secret = 'file:password'
    from = '0212345678'\nadvertising = { name = '가게', opt_out_number = '080-123-4567' }
    [[template]]\nname = 'coupon'\ntext = '#{name} 쿠폰'\nbrand = { template = 'T1', audience = 'consenting' }";
const FALLBACK: &str = "(광고)가게\n김 쿠폰\n무료수신거부 080-123-4567";

#[test]
fn a_free_or_registered_brand_message_has_a_marked_fallback() {
    let shop = Shop::new(SETTINGS);
    let _agent = shop.world.start();
    let variables = json!({"name": "김", "id": 7, "unused": [true, {}]});

    let brand = json!({"text": "#{name}님", "buttons": [{"name": "열기", "url": "https://shop.example/#{id}"}]});
    let free = shop.sent(&shop.insert(
        "free",
        &json!({"brand": brand, "text": "#{name} 쿠폰", "variables": variables}),
        &[],
    ));
    assert_eq!(
        free["content"],
        json!({"ut": {"senderkey": "CHANNEL", "brandmessagetype": "FREE", "sendtarget": "friend", "message": "김님",
                      "button": [{"name": "열기", "type": "WL", "url_mobile": "https://shop.example/7"}]}})
    );

    let registered = shop.sent(&shop.insert(
        "registered",
        &json!({"template": "coupon", "variables": variables}),
        &[],
    ));
    assert_eq!(
        registered["content"],
        json!({"ut": {"senderkey": "CHANNEL", "brandmessagetype": "BASIC", "templatecode": "T1", "message": "김 쿠폰",
                      "sendtarget": "marketing", "targeting": "M"}})
    );

    for body in [free, registered] {
        assert_eq!(
            [
                &body["type"],
                &body["resend"]["first"],
                &body["recontent"]["sms"]["message"]
            ],
            ["ut", "sms", FALLBACK]
        );
    }
}

#[test]
fn it_is_advertising_at_every_vendor() {
    let shop = Shop::new(SETTINGS);
    let world = &shop.world;
    let payload = json!({"brand": {"text": "카카오"}, "text": "김 쿠폰"});
    let insert = |key: &str| {
        let other = [
            ("destination", "'sol'"),
            ("payload", &format!("'{payload}'")),
        ];
        [
            shop.insert(key, &payload, &[]),
            world.insert_with(&format!("{key}:sol"), &other),
        ]
    };
    world.set_time_of_day(22);
    let agent = world.start();

    let [at_biz, at_other] = insert("night");
    shop.sent(&shop.insert("receipt", &json!({"text": "영수증"}), &[("priority", "9")]));
    assert_eq!(world.count("PENDING"), 2);
    agent.stop();

    world.skip(std::time::Duration::from_secs(11 * 3_600));
    let _agent = world.start();
    shop.sent(&at_biz);
    wait("the other vendor has it", || {
        world.status(&at_other) == "SENT"
    });
    let request = String::from_utf8(world.vendor.last_request(&at_other).unwrap().body).unwrap();
    assert!(
        request.contains(&json!(FALLBACK).to_string()) && !request.contains("카카오"),
        "{request}"
    );

    shop.run(&["suppress", "add", "01000000001", "--class", "ADVERTISING"]);
    for id in insert("opted out") {
        assert_eq!(shop.stopped(&id, "SKIPPED"), "CONSENT");
    }
}

#[test]
fn what_cannot_be_sent_is_parked() {
    let shop = Shop::new(SETTINGS);
    let _agent = shop.world.start();
    let payloads = [
        json!({"brand": {"text": "가".repeat(1_301)}}),
        json!({"brand": {"text": "a"}, "text": "가".repeat(995)}),
        json!({"brand": {"text": "#{a}"}, "variables": {"a": []}}),
        json!({"brand": {"text": "a", "audience": "everybody"}}),
        json!({"brand": {"text": "a"}, "alimtalk": {"template": "t", "text": "a"}}),
    ];
    for (index, payload) in payloads.iter().enumerate() {
        shop.stopped(&shop.insert(&index.to_string(), payload, &[]), "PARKED");
    }
}

#[test]
fn the_missing_marks_of_a_native_advertisement_are_named() {
    let shop = Shop::new(SETTINGS);
    let _agent = shop.world.start();
    let enqueue = |text: &str, more: &[&str]| {
        let payload = json!({"type": "sms", "content": {"sms": {"message": text}}}).to_string();
        shop.enqueue(
            &[
                &[
                    "--dest",
                    "biz",
                    "--class",
                    "ADVERTISING",
                    "--payload",
                    &payload,
                ],
                more,
            ]
            .concat(),
        )
        .text()
    };
    assert!(!enqueue(FALLBACK, &["--dry-run"]).contains("lacks"));

    let [dry, real] = [enqueue("할인", &["--dry-run"]), enqueue("할인", &[])];
    assert_eq!(
        shop.world.rows("outbox", "SELECT count(*) FROM outbox"),
        "0"
    );
    for said in [dry, real] {
        assert!(
            ["lacks", "(광고)", "opt-out number"]
                .iter()
                .all(|word| said.contains(word)),
            "{said}"
        );
    }
}

fn dry_run(shop: &Shop, destination: &str, payload: &serde_json::Value) -> String {
    shop.enqueue(&[
        "--dest",
        destination,
        "--payload",
        &payload.to_string(),
        "--dry-run",
    ])
    .text()
}

#[test]
fn a_dry_run_says_who_gets_the_fallback() {
    let shop = Shop::new(SETTINGS);
    let brand =
        |audience: &str| json!({"brand": {"text": "쿠폰", "audience": audience}, "text": "쿠폰"});
    let alimtalk = json!({"alimtalk": {"template": "t", "text": "영수증"}, "text": "영수증"});

    let warnings = [
        "blocked the Kakao channel",
        "leave out the outer text",
        "only the fallback",
    ];
    for (destination, payload, expected) in [
        ("biz", brand("consenting"), [1, 0, 0]),
        ("biz", brand("friends"), [1, 1, 0]),
        ("biz", brand("consenting_non_friends"), [1, 1, 0]),
        ("biz", json!({"brand": {"text": "쿠폰"}}), [0, 0, 0]),
        ("biz", alimtalk, [0, 0, 0]),
        ("sol", brand("friends"), [0, 0, 1]),
    ] {
        let said = dry_run(&shop, destination, &payload);
        assert_eq!(
            warnings.map(|warning| said.matches(warning).count()),
            expected,
            "{payload}: {said}"
        );
    }
}

#[test]
fn a_list_and_check_warn_of_a_partial_audience() {
    let shop = Shop::new(&SETTINGS.replace("'consenting'", "'friends'"));
    let world = &shop.world;
    world.write("list.csv", "name,Phone\n김,010-2000-0001\n");
    let file = world.path("list.csv").display().to_string();

    let preview = shop.run(&[
        "send",
        &file,
        "--batch",
        "b",
        "--template",
        "coupon",
        "--dest",
        "biz",
        "--dry-run",
    ]);
    for said in [preview, world.command(&["check"]).text()] {
        assert!(said.contains("covers only some recipients"), "{said}");
    }
}

#[test]
fn kakaos_hours_apply_only_where_the_vendor_gets_the_brand_part() {
    let shop = Shop::new(&format!(
        "{SETTINGS}\n[class.ADVERTISING]\nwindow = ['06:00', '23:50']"
    ));
    let world = &shop.world;
    world.set_time_of_day(22);
    let agent = world.start();

    let payload = json!({"brand": {"text": "카카오"}, "text": "김 쿠폰"});
    let native = json!({"type": "ut", "content": {"ut": {"senderkey": "K", "brandmessagetype": "FREE", "sendtarget": "friend", "message": "a"}}});
    let waiting = [
        shop.insert("neutral", &payload, &[]),
        shop.insert("native", &native, &[]),
    ];
    shop.sent(&shop.insert(
        "abroad",
        &payload,
        &[("recipient", "'+14155550123'"), ("priority", "9")],
    ));
    let at_other = world.insert_with(
        "other",
        &[
            ("destination", "'sol'"),
            ("payload", &format!("'{payload}'")),
        ],
    );
    wait("the other vendor has it", || {
        world.status(&at_other) == "SENT"
    });
    for id in &waiting {
        assert_eq!(world.status(id), "PENDING");
        assert!(shop.run(&["show", id]).contains("Korean time"));
    }
    agent.stop();

    world.skip(std::time::Duration::from_secs(11 * 3_600));
    let _agent = world.start();
    waiting.iter().for_each(|id| drop(shop.sent(id)));
}

#[test]
fn buttons_that_kakao_would_refuse_are_named() {
    let shop = Shop::new(SETTINGS);
    let long = format!("https://shop.example/{}", "a".repeat(980));
    for (button, expected) in [
        (
            json!({"type": "AC", "name": "친구 추가"}),
            "must be named 채널 추가",
        ),
        (json!({"type": "AC", "name": "채널 추가"}), "1 new"),
        (
            json!({"type": "BF", "name": "예약", "biz_form_id": 7}),
            "톡에서 예약하기",
        ),
        (
            json!({"type": "BF", "name": "톡에서 설문하기", "biz_form_id": 7}),
            "1 new",
        ),
        (json!({"name": "열기", "url": "https://"}), "name a host"),
        (json!({"name": "열기", "url": long}), "1001 characters"),
        (json!({"name": "열기", "url": long[..1_000]}), "1 new"),
    ] {
        let payload =
            json!({"brand": {"text": "a", "audience": "consenting", "buttons": [button]}});
        let said = dry_run(&shop, "biz", &payload);
        assert!(said.contains(expected), "{said}");
    }
}

#[test]
fn an_alimtalk_is_sent_whatever_its_channel_button_is_named() {
    let shop = Shop::new(SETTINGS);
    let _agent = shop.world.start();
    let buttons = json!([{"type": "AC", "name": "채널추가"}]);
    let payload = json!({"alimtalk": {"template": "t", "text": "영수증", "buttons": buttons}});

    let body = shop.sent(&shop.insert("receipt", &payload, &[]));
    assert_eq!(body["content"]["at"]["button"], buttons);
}

#[test]
fn a_character_that_only_the_fallback_lacks_is_named_with_its_remedy() {
    let shop = Shop::new(SETTINGS);
    let mut payload = json!({"text": "#{name}님", "alimtalk": {"template": "t", "text": "#{name}님"}, "variables": {"name": "고객🌸"}});
    let said = dry_run(&shop, "biz", &payload);
    assert!(
        [
            "the fallback text cannot be sent",
            "U+1F338",
            "omit the outer text"
        ]
        .iter()
        .all(|part| said.contains(part)),
        "{said}"
    );

    payload["text"].take();
    assert!(dry_run(&shop, "biz", &payload).contains("1 new"));
}

#[test]
fn a_template_can_have_its_own_brand_text_and_buttons() {
    let template = "[[template]]\nname = 'tea'\ntext = 'Sale'
        brand = { text = 'New tea', buttons = [{ name = 'Open', url = 'https://shop.example/' }] }";
    let shop = Shop::new(&format!("{SETTINGS}\n{template}"));
    let _agent = shop.world.start();

    let body = shop.sent(&shop.insert("tea", &json!({"template": "tea"}), &[]));
    assert_eq!(body["content"]["ut"]["message"], "New tea");
    assert_eq!(body["content"]["ut"]["button"][0]["name"], "Open");
}
