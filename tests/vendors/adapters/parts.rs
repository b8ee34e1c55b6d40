//! Every part that an Alimtalk's template can have reaches the vendor under the vendor's name for
//! it.

use super::*;

fn with_parts(parts: Value) -> Value {
    let mut payload = json!({"alimtalk": parts});
    payload["alimtalk"]["template"] = "order".into();
    payload["alimtalk"]["text"] = "No. #{no}".into();
    payload["alimtalk"]["variables"] = json!({"no": "7", "sum": "900"});
    payload
}

fn all_parts() -> Value {
    let item = |title: &str, description: &str| json!({"title": title, "description": description});
    with_parts(json!({
        "title": "Order #{no}", "header": "Receipt", "highlight": item("Ready", "Today"),
        "items": [item("Tea", "400"), item("Cake", "500")], "summary": item("Sum", "#{sum}"),
        "link": {"url": "https://shop.example/"},
        "buttons": [{"name": "App", "type": "AL", "scheme_android": "shop://#{no}", "scheme_ios": "shop://#{no}"}, {"name": "Track", "type": "DS"}],
        "quick_replies": [{"name": "Shop", "url": "https://shop.example/"}],
    }))
}

/// The request that the adapter would make.
fn request(world: &World, payload: &Value) -> Result<Value, String> {
    let settings =
        onceward::internal::config::Settings::load_with_secrets(&world.path("onceward.toml"))
            .expect("valid");
    let adapter =
        onceward::internal::adapters::build(settings.destination("vendor").expect("there"))
            .expect("built");
    let message = onceward::internal::model::Message {
        recipient: "01000000001".into(),
        payload: payload.to_string(),
        ..onceward::internal::model::Message::for_tests("ow-1")
    };
    adapter
        .prepare(&message)
        .map(|prepared| serde_json::from_slice(&prepared.body).expect("JSON"))
        .map_err(|unfit| unfit.reason)
}

#[test]
fn each_vendor_gets_every_part() {
    for_each(&[BIZPPURIO, SOLAPI, NHN], |vendor| {
        let world = vendor.behind_nat();
        let (base, expected) = match vendor {
            BIZPPURIO => (
                "/content/at",
                json!({
                    "/title": "Order 7", "/header": "Receipt", "/itemhighlight/title": "Ready", "/item/list/1/description": "500",
                    "/item/summary/description": "900", "/link/url_mobile": "https://shop.example/", "/button/0/scheme_android": "shop://7",
                    "/button/1/type": "DS", "/quickreply/0/url_mobile": "https://shop.example/",
                }),
            ),
            NHN => (
                "/recipientList/0",
                json!({
                    "/templateTitle": "Order 7", "/templateHeader": "Receipt", "/templateItemHighlight/title": "Ready",
                    "/templateItem/list/1/description": "500", "/templateItem/summary/description": "900",
                    "/templateRepresentLink/linkMo": "https://shop.example/", "/buttons/0/schemeAndroid": "shop://7", "/buttons/1/ordering": 2,
                    "/quickReplies/0/linkMo": "https://shop.example/",
                }),
            ),
            // It fills in the registered template itself, so it needs the variables of every part.
            _ => (
                "/messages/0/kakaoOptions",
                json!({"/variables/#{no}": "7", "/variables/#{sum}": "900"}),
            ),
        };
        let body = request(&world, &all_parts()).expect("it fits");
        for (path, value) in expected.as_object().expect("an object") {
            assert_eq!(
                body.pointer(&format!("{base}{path}")),
                Some(value),
                "{path} in {body}"
            );
        }
        let _agent = world.start();
        reaches(
            &world,
            &insert(&world, "01000000001", &all_parts()),
            "SENT DELIVERED",
        );
    });
}

#[test]
fn a_part_that_cannot_be_carried_parks_the_message_with_its_name() {
    let map = json!({"buttons": [{"name": "Way", "type": "MP", "map_address": "Seoul"}]});
    for (vendor, parts, named) in [
        (NHN, map.clone(), "buttons[0], of type MP"),
        (
            SOLAPI,
            json!({"buttons": [{"name": "Chat", "type": "BC", "chat_extra": "7"}]}),
            "buttons[0].chat_extra",
        ),
        (SOLAPI, map, "buttons[0], of type MP"),
        (
            NHN,
            json!({"quick_replies": vec![json!({"name": "Yes", "type": "BK"}); 6]}),
            "quick_replies",
        ),
        (
            BIZPPURIO,
            json!({"items": [{"title": "Tea", "description": "400"}]}),
            "alimtalk.items",
        ),
        (
            BIZPPURIO,
            json!({"buttons": [{"name": "App", "type": "AL", "scheme_ios": "shop://"}]}),
            "scheme_android",
        ),
    ] {
        let world = vendor.behind_nat();
        let _agent = world.start();
        reaches(
            &world,
            &insert(&world, "01000000001", &with_parts(parts)),
            "PARKED",
        );
        let reason: String = world
            .ask("inbox", "SELECT reason FROM inbox")
            .expect("stored");
        assert!(reason.contains(named), "{reason}");
    }
}

#[test]
fn a_templates_parts_are_checked_with_the_settings_and_shown_as_what_they_are() {
    let world = NHN.behind_nat();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    let with_item = |title: &str| {
        let item =
            format!("{{ title = '{title}', description = '#{{a_long_name_of_a_variable}}' }}");
        let template = format!(
            "\n[[template]]\nname = 't'\ntext = 'x'\nalimtalk = {{ template = 't', header = 'Receipt', items = [{item}, {item}] }}"
        );
        world.write("onceward.toml", &(settings.clone() + &template));
        let payload = r#"{"template": "t", "variables": {"a_long_name_of_a_variable": "7"}}"#;
        world.command(&[
            "enqueue",
            "--key",
            "k",
            "--kind",
            "K",
            "--to",
            "01000000001",
            "--payload",
            payload,
            "--dry-run",
        ])
    };
    with_item("Department");
    let done = world.command(&["check"]);
    assert!(
        done.code == 78 && done.text().contains("the limit is 6"),
        "{}",
        done.text()
    );
    let done = with_item("Tea");
    assert!(
        done.text().contains("Part \"Tea: 7\"") && !done.text().contains("Button"),
        "{}",
        done.text()
    );
}

#[test]
fn a_template_in_the_settings_gives_the_same_request_as_a_payload() {
    let mut alimtalk = all_parts()["alimtalk"].take();
    let variables = alimtalk.as_object_mut().unwrap().remove("variables");
    let inline_table = alimtalk.to_string().replace("\":", "\" = ");
    let world = NHN.world(
        None,
        &format!("[[template]]\nname = 't'\nalimtalk = {inline_table}"),
    );
    let _agent = world.start();

    let sent = |key: &str, payload: &Value| {
        let id = world.insert_with(key, &[("payload", &format!("'{payload}'"))]);
        wait("it is sent", || world.status(&id) == "SENT");
        let body = world.vendor.last_request(&id).unwrap().fields();
        body.pointer("/recipientList/0").unwrap().clone()
    };
    let by_name = json!({"template": "t", "variables": variables});
    assert_eq!(sent("template", &by_name), sent("payload", &all_parts()));
}
