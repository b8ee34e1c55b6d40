use serde_json::json;

use super::shop::Shop;

#[test]
fn neutral_payloads_become_the_vendors_format() {
    let shop = Shop::new("default_subject = 'News'\nalimtalk_templates = { order = 'biz_7' }");
    let _agent = shop.world.start();
    let (full, long) = ("가".repeat(45), "가".repeat(45) + ".");
    for (key, payload, content) in [
        (
            "SMS:1",
            json!({"text": full, "subject": null}),
            json!({"sms": {"message": full}}),
        ),
        (
            "LMS:1",
            json!({"text": long}),
            json!({"lms": {"message": long, "subject": "News"}}),
        ),
        (
            "LMS:2",
            json!({"text": "a", "subject": "b"}),
            json!({"lms": {"message": "a", "subject": "b"}}),
        ),
        (
            "LMS:3",
            json!({"type": "lms", "content": {"lms": {"message": "#{a}"}}}),
            json!({"lms": {"message": "#{a}"}}),
        ),
    ] {
        let id = shop.insert(key, &payload, &[]);
        assert_eq!(shop.sent(&id)["content"], content);
        assert_eq!(shop.column(&id, "message_type"), key[..3]);
    }
    let alimtalk = json!({"template": "order", "text": "#{name}: #{no}", "variables": {"name": "#{no}", "no": 7},
                          "buttons": [{"name": "Open", "url": "https://shop.example/#{no}"}]});
    let id = shop.insert(
        "kakao",
        &json!({"text": "Hi #{name}", "alimtalk": alimtalk}),
        &[("recipient", "'+1 212 555 0100'")],
    );
    let expected = json!({
        "account": "shop", "from": "0212345678", "to": "2125550100", "country": "1", "refkey": id, "type": "at",
        "content": {"at": {"senderkey": "CHANNEL", "templatecode": "biz_7", "message": "#{no}: 7",
                           "button": [{"name": "Open", "type": "WL", "url_mobile": "https://shop.example/7"}]}},
        "resend": {"first": "sms"}, "recontent": {"sms": {"message": "Hi #{no}"}},
    });
    assert_eq!(shop.sent(&id), expected);
}

#[test]
fn a_dry_run_shows_what_enqueue_sends() {
    let shop = Shop::new("[[template]]\nname = 'hello'\ntext = '#{이름}님 안녕'");
    let _agent = shop.world.start();
    let flags = [
        "--dry-run",
        "--dest",
        "biz",
        "--template",
        "hello",
        "--var",
        "이름=a=b",
    ];
    let preview = shop.enqueue(&flags);
    assert!(
        preview.out.ends_with("SMS, 10 bytes\n  a=b님 안녕\n"),
        "{}",
        preview.text()
    );
    for refused in [
        &flags[1..5],
        &flags[3..],
        &["--dest", "biz", "--text", " "],
        &["--text", "a", "--payload", "{}"],
        &[],
    ] {
        assert_ne!(shop.enqueue(refused).code, 0, "{refused:?}");
    }
    assert_eq!(
        shop.world.ask("outbox", "SELECT count(*) FROM outbox"),
        Some(0)
    );
    assert_eq!(
        shop.sent_sms(shop.enqueue(&flags[1..]).out.trim()),
        "a=b님 안녕"
    );
}

#[test]
fn opt_outs_of_a_channel_match_the_rendered_channels() {
    let shop = Shop::new(
        "[[template]]\nname = 'text'\ntext = 'a'\n[[template]]\nname = 'both'\ntext = 'a'\nalimtalk = { template = 't' }
         [[template]]\nname = 'kakao'\nalimtalk = { template = 't', text = 'a' }",
    );
    let _agent = shop.world.start();
    for (number, channel, allowed) in [
        ("01000000001", "kakao", "text"),
        ("01000000002", "sms", "kakao"),
    ] {
        shop.run(&["suppress", "add", number, "--channel", channel]);
        for name in ["text", "both", "kakao"] {
            let id = shop.insert(
                &format!("{channel}:{name}"),
                &json!({"template": name}),
                &[("recipient", &format!("'{number}'"))],
            );
            shop.ends(&id, if name == allowed { "SENT" } else { "SKIPPED" });
        }
    }
    // At an HTTP destination the same field says nothing about the channel.
    shop.world.ends(
        &shop.insert(
            "http",
            &json!({"text": "a"}),
            &[("destination", "'gateway'")],
        ),
        "SKIPPED",
        0,
    );
}

#[test]
fn a_misspelled_text_field_points_to_the_neutral_payload() {
    let refusal = Shop::new("")
        .enqueue(&["--dest", "biz", "--payload", r#"{"txt":"c"}"#])
        .text();
    assert!(refusal.contains(r#""text""#), "{refusal}");
}

#[test]
fn dots_and_bullets_change_only_where_the_channel_lacks_them() {
    let shop = Shop::new("alimtalk_templates = { order = 'biz_7' }");
    let _agent = shop.world.start();
    let text = "가람・누리 •･‧∙⋅◦․ ●ㆍ";
    let sent = "가람·누리 ······· ●ㆍ";

    let native = json!({"type": "lms", "content": {"lms": {"message": text, "subject": text}}});
    for (key, payload) in [
        ("neutral", json!({"text": text, "subject": text})),
        ("native", native),
    ] {
        let id = shop.insert(key, &payload, &[]);
        assert_eq!(
            shop.sent(&id)["content"]["lms"],
            json!({"message": sent, "subject": sent})
        );
        assert!(shop.column(&id, "payload").contains(text));
    }

    let kakao = json!({"text": text, "alimtalk": {"template": "order", "text": text}});
    let request = shop.sent(&shop.insert("kakao", &kakao, &[]));
    assert_eq!(request["content"]["at"]["message"], text);
    assert_eq!(request["recontent"]["sms"]["message"], sent);
}
