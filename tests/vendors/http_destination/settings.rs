//! What the settings refuse, and what they leave alone.

use onceward::internal::config::Settings;
use onceward_wire::Answer;

use super::receiver::Receiver;
use super::{edit_settings, wait_for_status, world_for};

#[test]
fn unsafe_and_ineffective_settings_are_refused() {
    let reports = "[destination.reports]\nstate = '/s'\ndelivered = [1]";
    for (settings, expected) in [
        ("denied = { status = [500] }", "could send it twice"),
        (
            "not_sent = [{ status = [429] }, { status = [504] }]",
            "could send it twice",
        ),
        ("denied = { status = [404] }", "both rejected and denied"),
        (
            "denied = { json = '/code', equals = [1] }",
            "denied.status is missing",
        ),
        ("throttled = { status = [502] }", "could send it twice"),
        ("throttled = { status = [200], matches = '.*' }", "twice"),
        (
            "throttled = { status = [400] }",
            "both rejected and throttled",
        ),
        (
            "throttled = { json = '/a', equals = [1] }",
            "throttled.status is missing",
        ),
        (
            "throttled = { status = [200], json = '/a', present = false }",
            "proves nothing",
        ),
        (
            "denied = { status = [200], json = '/a', present = false }",
            "proves nothing",
        ),
        (
            "not_sent = [{ status = [200], json = '/a', present = false }]",
            "proves nothing",
        ),
        (
            "lookup = { url = 'https://d.example/{message_id}', never_received = { status = [404], json = '/a', present = false } }",
            "proves nothing",
        ),
        ("accepted = { json = '/id' }", "present = true"),
        ("accepted = { present = true }", "needs json"),
        (
            "accepted = { json = '/a', present = true, equals = [1] }",
            "cannot be combined",
        ),
        ("denied = [401]", "expected a table"),
        ("denied = { status = [200], all = {} }", "denied.all"),
        (
            "rejected = [{ status = [400], jsno = '/a' }]",
            "did you mean json",
        ),
        ("accepted = []", "lists no status"),
        (
            "lookup = { url = 'https://d.example/{message_id}', never_received = [{ status = [200] }] }",
            "only for 404",
        ),
        (
            "auth.basic = { user = 'a', password = 'hunter2' }",
            "reference to a secret",
        ),
        ("auth.basic = { user = 'hunter2' }", "reference to a secret"),
        ("auth.basic = 'shop:hunter2'", "expected a table"),
        ("auth = 'Bearer hunter2'", "expected a table"),
        ("secrets = 'hunter2'", "expected a table"),
        (
            "auth.basic.user = 'env:A'\nheaders.authorization = 'env:B'",
            "another setting also sets",
        ),
        (
            "auth.oauth2 = { token_url = 'http://d.example', client_id = 'a', client_secret = 'env:A' }",
            "unencrypted",
        ),
        (
            "secrets.key = 'hunter2'\nbody = '{{ secrets.key }}'",
            "reference to a secret",
        ),
        (
            "secrets.key = 'env:A'\nbody = '{{ secrets.kye }}'",
            "undefined secret",
        ),
        ("secrets.key = 'env:A'", "requires a body"),
        ("payload = 'neutral'", "requires a body"),
        ("body = '{{ text }}'", "requires payload"),
        (
            "rejected = { status = [403] }",
            "[429] } and denied = { status = [401] }",
        ),
        (
            "headers.X-Text = '{{ recipient }}:{{ text }}'",
            "requires payload",
        ),
        ("method = 'PUT'", "nginx repeat"),
        ("headers.Authorization = 'Bearer hunter2'", "auth.bearer"),
        ("headers.X-Api-Key = '{{.text}}'", "not a valid template"),
        ("headers.X-User = '{{ secrets.kye }}'", "undefined secret"),
        ("auth.bearer = 'hunter2'", "reference to a secret"),
        (
            "auth = { bearer = 'env:A', login.url = 'https://d.example' }",
            "another setting also sets",
        ),
        ("auth.login.url = 'http://d.example'", "unencrypted"),
        (
            "auth.login = { url = 'https://d.example', body = '{{ recipient }}' }",
            "only secrets",
        ),
        ("client_cert = 'client.pem'", "client_key is missing"),
        ("client_key = 'file:client.key'", "client_cert is missing"),
        ("limits.subject = 44", "applies only"),
        (
            &format!("{reports}\nmessage_id = '/id'"),
            "needs webhook_secret",
        ),
        (&format!("{reports}\nvendor_ref = '/id'"), "cannot identify"),
        (&format!("{reports}\nundelivered = ['1']"), "two meanings"),
    ] {
        let text = format!(
            "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'\n{settings}"
        );
        let error = text.parse::<Settings>().expect_err(settings).to_string();
        assert!(
            error.contains(expected) && !error.contains("hunter2"),
            "{settings}: {error}"
        );
    }
}

#[test]
fn a_payload_that_looks_neutral_is_untouched_by_default() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let world = world_for(&receiver.url, "");
    let payload = r#"{ "template":"theirs",  "text":"Hi #{name} 🙂" }"#;
    let id = world.insert_with("1", &[("payload", &format!("'{payload}'"))]);
    let agent = world.start();
    wait_for_status(&world, &id, "SENT");
    agent.stop();
    assert_eq!(receiver.bodies(), [payload]);
}

#[test]
fn phone_filters_use_the_agents_region() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let world = world_for(
        &receiver.url,
        "body = '[{{ recipient | e164 }}, {{ recipient | national }}]'",
    );
    edit_settings(
        &world,
        "[agent]",
        "[agent]\nregion = 'US'\ntimezone = 'Asia/Tokyo'",
    );
    let id = world.insert_with("1", &[("recipient", "'(415) 555-2671'")]);
    let agent = world.start();
    wait_for_status(&world, &id, "SENT");
    agent.stop();
    assert_eq!(receiver.bodies(), [r#"["+14155552671", "4155552671"]"#]);
}

#[test]
fn a_queued_recipient_keeps_its_country_after_a_change_of_region() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let world = world_for(&receiver.url, "body = '[{{ recipient | e164 }}]'");
    edit_settings(
        &world,
        "[agent]",
        "[agent]\nregion = 'US'\ntimezone = 'Asia/Tokyo'",
    );
    let agent = world.start();
    world.exits(0, &["pause"]);
    // Both the US and Germany have this number.
    let id = world.insert_with("1", &[("recipient", "'3022345678'")]);
    wait_for_status(&world, &id, "PENDING");
    agent.stop();
    edit_settings(&world, "'US'", "'DE'");
    let _agent = world.start();
    world.exits(0, &["resume"]);
    wait_for_status(&world, &id, "SENT");
    assert_eq!(receiver.bodies(), [r#"["+13022345678"]"#]);
}

#[test]
fn the_copy_of_a_message_that_was_read_as_korean_is_held_once() {
    let receiver = Receiver::start(|_, _| Answer::json(400, "{}"));
    let world = world_for(
        &receiver.url,
        "payload = 'neutral'\nbody = '[{{ recipient | e164 }}]'",
    );
    let insert =
        |key, to| world.insert_with(key, &[("recipient", to), ("payload", r#"'{"text":"Hi"}'"#)]);
    let agent = world.start();
    let id = insert("1", "'0491 570 006'");
    wait_for_status(&world, &id, "FAILED");
    // An American number has no leading 0, so it was never read as Korean.
    wait_for_status(&world, &insert("2", "'(312) 555-0199'"), "PARKED");
    agent.stop();

    edit_settings(
        &world,
        "[agent]",
        "[agent]\nregion = 'AU'\ntimezone = 'Australia/Sydney'",
    );
    let _agent = world.start();
    world.exits(0, &["resend", &id]);
    crate::support::wait("the copy is held", || world.count("HELD") == 1);
    assert_eq!(receiver.bodies().len(), 1);

    world.exits(0, &["release", "1#resend"]);
    crate::support::wait("the copy has failed", || world.count("FAILED") == 2);
    world.exits(0, &["resend", "1#resend"]);
    crate::support::wait("its copy has failed", || world.count("FAILED") == 3);
    assert_eq!(receiver.bodies(), [r#"["+82491570006"]"#; 3]);
}

#[test]
fn a_copy_keeps_its_originals_country_after_a_change_of_region() {
    let receiver = Receiver::start(|_, _| Answer::json(400, "{}"));
    let world = world_for(&receiver.url, "body = '[{{ recipient | e164 }}]'");
    edit_settings(
        &world,
        "[agent]",
        "[agent]\nregion = 'US'\ntimezone = 'Asia/Tokyo'",
    );
    let agent = world.start();
    let id = world.insert_with("1", &[("recipient", "'3022345678'")]);
    wait_for_status(&world, &id, "FAILED");
    agent.stop();
    edit_settings(&world, "'US'", "'DE'");
    let _agent = world.start();
    world.exits(0, &["resend", &id]);
    crate::support::wait("the copy has failed too", || world.count("FAILED") == 2);
    assert_eq!(receiver.bodies(), [r#"["+13022345678"]"#; 2]);
}
