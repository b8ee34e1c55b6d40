//! Which posted reports are believed, and what they mean.

use super::*;
use crate::config::Settings;

const URL_SECRET: &str = "the-secret-in-the-url";
const SIGNING_SECRET: &str = "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";
const NOW_MS: i64 = 1_800_000_000_000;

const REPORTS: &str = "webhook_secret = 'env:SECRET'\nmessage_id = '/id'\nstate = '/state'
    delivered = ['ok']\nundelivered = ['lost']\nopted_out = ['stop']\npending = ['wait']";
const DELIVERED: &str = r#"{"id": "a", "state": "ok"}"#;

fn read(reports: &str) -> Option<Webhook> {
    let text = format!(
        "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'\n[destination.reports]\n{reports}"
    );
    let settings: Settings = text.parse().ok()?;

    settings.destinations[0]
        .http()
        .expect("http")
        .clone()
        .reports
}

fn webhook(url_secret: Option<&str>, signing_secret: Option<&str>) -> Webhook {
    let secret = |text: &str| Secret::new(text.into());
    Webhook {
        url_secret: url_secret.map(secret),
        signing_secret: signing_secret.map(secret),
        ..read(REPORTS).expect("valid")
    }
}

fn signature(body: &str) -> Vec<(String, String)> {
    let key = SigningKey::parse(SIGNING_SECRET).expect("a key");
    Vec::from(
        key.sign("1", NOW_MS, body.as_bytes())
            .map(|(name, value)| (name.to_owned(), value)),
    )
}

fn request(body: &str) -> WebhookRequest<'_> {
    WebhookRequest {
        method: "POST",
        path: &[URL_SECRET],
        body: body.as_bytes(),
        now_ms: NOW_MS,
        ..WebhookRequest::default()
    }
}

fn post(body: &str) -> Result<Vec<VendorReport>, WebhookError> {
    Ok(webhook(Some(URL_SECRET), None)
        .receive(&request(body))?
        .reports)
}

#[test]
fn the_settings_need_a_secret_an_id_and_one_meaning_for_each_state() {
    assert!(read(REPORTS).is_some());

    for wrong in [
        REPORTS.replace("webhook_secret = 'env:SECRET'", ""),
        REPORTS.replace("message_id = '/id'", ""),
        REPORTS.replace("message_id", "vendor_ref"), // no response is read for the vendor's id
        REPORTS.replace("'lost'", "'ok'"),
        REPORTS.lines().take(3).collect::<Vec<_>>().join("\n"),
    ] {
        assert!(read(&wrong).is_none(), "{wrong}");
    }
}

#[test]
fn a_request_needs_every_proof_that_is_configured() {
    let by_url = webhook(Some(URL_SECRET), None);
    let by_signature = webhook(None, Some(SIGNING_SECRET));
    let by_both = webhook(Some(URL_SECRET), Some(SIGNING_SECRET));
    // The settings refuse this first.
    let by_nothing = webhook(None, None);

    for (webhook, path, signed, is_believed) in [
        (&by_url, &[URL_SECRET][..], None, true),
        (&by_url, &["another-secret"], None, false),
        (&by_url, &[], None, false),
        (&by_url, &[URL_SECRET, "more"], None, false),
        (&by_signature, &[], Some(DELIVERED), true),
        (&by_signature, &[], Some("another body"), false),
        (&by_signature, &[], None, false),
        (&by_both, &[URL_SECRET], Some(DELIVERED), true),
        (&by_both, &[URL_SECRET], None, false),
        (&by_both, &[], Some(DELIVERED), false),
        (&by_nothing, &[], None, false),
    ] {
        let headers = signed.map(signature).unwrap_or_default();
        let request = WebhookRequest {
            path,
            headers: &headers,
            ..request(DELIVERED)
        };

        let refusal = (!is_believed).then_some(WebhookError::Unverified);
        assert_eq!(
            webhook.receive(&request).err(),
            refusal,
            "{path:?} {signed:?}"
        );
    }
}

#[test]
fn the_query_replaces_a_body_only_in_a_get_that_needs_no_signature() {
    let headers = signature(DELIVERED);

    for (method, signing_secret, expected) in [
        ("GET", None, Progress::Failed),
        ("GET", Some(SIGNING_SECRET), Progress::Delivered),
        ("POST", None, Progress::Delivered),
    ] {
        let request = WebhookRequest {
            method,
            query: "id=a&state=lost",
            headers: &headers,
            ..request(DELIVERED)
        };

        let posted = webhook(Some(URL_SECRET), signing_secret).receive(&request);
        assert_eq!(
            posted.expect("read").reports[0].progress,
            expected,
            "{method}"
        );
    }
}

#[test]
fn a_request_without_an_unambiguous_report_is_refused() {
    for body in [
        "id=a&state=ok&state=lost",
        r#"{"id": "a", "state": "ok", "state": "lost"}"#,
        r#"{"id": "a"}"#,
        r#"{"state": "ok"}"#,
        "",
    ] {
        assert!(
            matches!(post(body), Err(WebhookError::Malformed(_))),
            "{body}"
        );
    }

    let in_a_list = Webhook {
        list: Some("/reports".into()),
        ..webhook(Some(URL_SECRET), None)
    };
    assert!(matches!(
        in_a_list.receive(&request(DELIVERED)),
        Err(WebhookError::Malformed(_))
    ));
}

#[test]
fn an_unreadable_report_does_not_cost_the_others_of_its_request() {
    let reports = post(&format!("[{{}}, {DELIVERED}]")).expect("read");
    assert_eq!(reports.len(), 1);
}

#[test]
fn only_a_listed_state_is_a_result_or_an_opt_out() {
    let everything = OptOutScope {
        channel: "",
        class: None,
    };

    for (state, progress, opt_out) in [
        ("ok", Progress::Delivered, None),
        ("lost", Progress::Failed, None),
        ("stop", Progress::Failed, Some(everything)),
        ("wait", Progress::Accepted, None),
        ("unlisted", Progress::Uncertain, None),
    ] {
        let report = post(&format!("id=a&state={state}"))
            .expect("read")
            .remove(0);
        assert_eq!(
            (report.progress, report.opt_out),
            (progress, opt_out),
            "{state}"
        );
    }
}

#[test]
fn a_report_is_a_duplicate_only_of_one_with_the_same_message_and_state() {
    let item = |body| post(body).expect("read").remove(0).item;

    assert_eq!(item("id=a&state=ok"), item(DELIVERED));
    assert_ne!(item("id=b&state=ok"), item(DELIVERED));
    assert_ne!(item("id=a&state=lost"), item(DELIVERED));
}

#[test]
fn an_opt_out_that_may_name_only_the_vendors_id_is_announced() {
    let by_vendor_ref = format!("{REPORTS}\nvendor_ref = '/ref'");

    for (reports, expected) in [
        (by_vendor_ref.clone(), true),
        (by_vendor_ref.replace("['stop']", "[]"), false),
        (REPORTS.into(), false),
    ] {
        assert_eq!(
            read(&reports).expect("valid").has_opt_outs_by_vendor_ref(),
            expected
        );
    }
}

#[test]
fn the_query_completes_only_a_single_report_that_needs_no_signature() {
    let both = "id=q&state=lost";

    for (signing_secret, query, body, expected) in [
        (None, both, "", Some("q lost")),
        (None, both, "state=ok", Some("q ok")),
        (None, both, r#"{"id": null, "state": "ok"}"#, Some("q ok")),
        (None, "state=lost", r#"{"id": "a"}"#, Some("a lost")),
        (None, "id=q&id=r", DELIVERED, Some("a ok")),
        (None, "id=q&id=r", "state=ok", None),
        (None, both, r#"[{"state": "ok"}]"#, None),
        (None, both, r#"{"state": "ok""#, None),
        (Some(SIGNING_SECRET), both, "state=ok", None),
        (Some(SIGNING_SECRET), both, "", None),
    ] {
        let headers = signature(body);
        let request = WebhookRequest {
            query,
            headers: &headers,
            ..request(body)
        };

        let posted = webhook(Some(URL_SECRET), signing_secret).receive(&request);
        let report = posted.ok().map(|mut posted| posted.reports.remove(0));
        let found = report.map(|one| format!("{} {}", one.message_id.unwrap(), one.code.unwrap()));
        assert_eq!(found.as_deref(), expected, "{query} {body}");
    }
}

#[test]
fn letter_case_decides_only_if_both_spellings_are_listed() {
    let webhook = read(&REPORTS.replace("'lost'", "'OK', 'échec', 'Échec'")).expect("valid");

    for (state, meaning) in [
        ("STOP", Some(Meaning::OptedOut)),
        ("ÉCHEC", Some(Meaning::Undelivered)),
        ("ok", Some(Meaning::Delivered)),
        ("OK", Some(Meaning::Undelivered)),
        ("Ok", None),
    ] {
        assert_eq!(webhook.meaning(&state.into()), meaning, "{state}");
    }
}

#[test]
fn white_space_around_a_state_is_ignored() {
    let webhook = read(&REPORTS.replace("'lost'", "'OK', 7")).expect("valid");

    for (state, meaning) in [
        ("stop ", Meaning::OptedOut),
        (" STOP\r\n", Meaning::OptedOut),
        ("ok ", Meaning::Delivered),
        ("  7", Meaning::Undelivered),
    ] {
        assert_eq!(webhook.meaning(&state.into()), Some(meaning), "{state}");
    }
}

#[test]
fn the_warning_names_an_unlisted_state_unless_it_may_be_personal() {
    let warning = |body| unlisted_state(&post(body).expect("read"));
    assert_eq!(warning(DELIVERED), None);

    let named = warning("id=a&state=blocked").expect("a warning");
    assert!(named.contains("the state blocked"), "{named}");

    let unnamed = warning("id=a&state=01000000001").expect("a warning");
    assert!(!unnamed.contains("010"), "{unnamed}");
}
