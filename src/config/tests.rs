//! Tests of whole settings files: valid input, errors and their lines, and that no error quotes a
//! secret.

use std::collections::BTreeSet;

use super::*;
use crate::settings::reader::Key;

/// Minimal valid destinations.
const GATEWAY: &str =
    "[[destination]]\nname = 'gateway'\ntype = 'http'\nurl = 'https://gw.example/send'\n";
const BIZPPURIO: &str = "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\naccount = 'a'\npassword = 'env:P'\nfrom = '02'\n";

/// Each problem as `LINE PLACE MESSAGE`.
fn problems(text: &str) -> Vec<String> {
    match text.parse::<Settings>() {
        Ok(_) => Vec::new(),
        Err(SettingsError::Wrong(_, problems)) => problems
            .iter()
            .map(|problem| format!("{} {} {}", problem.line, problem.place, problem.what))
            .collect(),
        Err(error) => panic!("{error}"),
    }
}

#[test]
fn all_mistakes_are_reported_at_once_with_their_lines() {
    let text = "\
[agent]
timezone = 'Asia/Seoull'

[relay]
pol = '2s'

[[destination]]
name = 'gateway'
type = 'http'
url = 'http://gw.example/send'

[[route]]
kind = '*'
destination = 'gatewy'

[alerts]
";
    let expected = [
        ("2 [agent].timezone ", "did you mean Asia/Seoul?"),
        ("5 [relay].pol ", "did you mean poll?"),
        ("10 [[destination]].url ", "insecure_http"),
        ("14 [[route]].destination ", "did you mean gateway?"),
        ("16 [alerts] ", "did you mean alert?"),
    ];
    let found = problems(text);
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (problem, (begin, end)) in found.iter().zip(expected) {
        assert!(
            problem.starts_with(begin) && problem.contains(end),
            "{problem}"
        );
    }
}

#[test]
fn each_mistake_is_one_problem() {
    for (line, added, place) in [
        (5, "[agent]\nenvironment = 'staging'", "[agent].environment"),
        (
            5,
            "[agent]\nallowed_recipients = [1012345678]",
            "[agent].allowed_recipients",
        ),
        (5, "[worker]\nthreads = 257", "[worker].threads"),
        (5, "[retry]\nquick = { time = 3 }", "[retry].quick.time"),
        (5, "[retry]\nquick = 3", "[retry].quick"),
        (5, "[listen]\nhttp = '0.0.0.0:80'", "[listen].http"),
        (5, "[alert]\ncommand = ['notify']", "[alert].command"),
        (5, "[alert]\nwebhook = 'https://hunter2'", "[alert].webhook"),
        (
            5,
            "[class.ADVERTISING]\nwindow = ['08:00', '08:00']",
            "[class.ADVERTISING].window",
        ),
        (
            5,
            "[class.ADVERTISING]\nrelay_until = '20:51'",
            "[class.ADVERTISING].relay_until",
        ),
        (
            5,
            "[class.ADVERTISING]\nwindow = ['22:00', '06:00']\nrelay_until = '21:59'",
            "[class.ADVERTISING].relay_until",
        ),
        (5, "[retention]\nbodies = '401d'", "[retention].bodies"),
        (5, "[[route]]\nkind = 'A'", "[[route]].destination"),
        (
            5,
            "[[source]]\nname = 's'\nurl = 'postgres://u:hunter2@h/d'",
            "[[source]].url",
        ),
        (
            5,
            "[[source]]\nname = 's'\nurl = 'postgres://u@h/d?sslmode=verify'",
            "[[source]].url",
        ),
        (4, "timeout = '301s'", "[[destination]].timeout"),
        (
            4,
            "connect_timeout = '16s'",
            "[[destination]].connect_timeout",
        ),
        (4, "rate = 20", "[[destination]].rate"),
        (4, "account = 'x'", "[[destination]].account"),
        (
            4,
            "proxy = 'http://me:hunter2@proxy'",
            "[[destination]].proxy",
        ),
        (
            4,
            "headers = { Authorization = 'Bearer hunter2' }",
            "[[destination]].headers.Authorization",
        ),
        (
            4,
            "headers = { 'X Y' = 'z' }",
            "[[destination]].headers.X Y",
        ),
        (
            4,
            "headers = { x-reference = 'z' }",
            "[[destination]].headers",
        ),
        (
            4,
            "headers = { Content-Length = '5' }",
            "[[destination]].headers.Content-Length",
        ),
        (
            4,
            "reference_header = 'X:Y'",
            "[[destination]].reference_header",
        ),
        (4, "accepted = { status = [] }", "[[destination]].accepted"),
        (
            4,
            "accepted = { status = [200], json = '/code' }",
            "[[destination]].accepted",
        ),
        (
            4,
            "rejected = { status = ['4xx'] }",
            "[[destination]].rejected",
        ),
        (
            4,
            "not_sent = { status = [500] }",
            "[[destination]].not_sent",
        ),
        (
            4,
            "not_sent = { status = [408] }",
            "[[destination]].not_sent",
        ),
        (
            4,
            "lookup = { url = 'https://gw.example/{message_id}' }",
            "[[destination]].lookup",
        ),
        (
            4,
            "lookup = { url = 'https://gw.example/{message_id}', never_received = { status = [200] } }",
            "[[destination]].lookup.never_received",
        ),
        (4, "body = 'payloda'", "[[destination]].body"),
    ] {
        let text = format!("{GATEWAY}{added}");
        let found = problems(&text);
        assert_eq!(found.len(), 1, "{added}: {found:#?}");
        let last = text.lines().count();
        assert!(
            found[0].starts_with(&format!("{last} {place} "))
                || found[0].starts_with(&format!("{line} {place} ")),
            "{added}: {}",
            found[0]
        );
        assert!(!found[0].contains("hunter2"), "{}", found[0]);
    }
    for (text, place) in [
        (String::new(), "1 [[destination]] is missing"),
        ("[destination]\nname = 'x'".into(), "1 [[destination]] "),
        (
            format!("{GATEWAY}[relay\npoll = '5s'"),
            "5  is not valid TOML",
        ),
        (
            GATEWAY.replace("'http'", "'htpp'"),
            "3 [[destination]].type ",
        ),
        (format!("{GATEWAY}{GATEWAY}"), "6 [[destination]].name "),
        (
            format!("{BIZPPURIO}{}", BIZPPURIO.replace("'biz'", "'other'")),
            "7 [[destination]].reports ",
        ),
        (
            BIZPPURIO.replace("'env:P'", "'hunter2'"),
            "5 [[destination]].password ",
        ),
        (
            format!("{BIZPPURIO}keep_alive = '5s'"),
            "7 [[destination]].keep_alive ",
        ),
        (
            format!("{BIZPPURIO}reports = {{ poll = '30s', webhook_secret = 'env:H' }}"),
            "7 [[destination]].reports ",
        ),
    ] {
        let found = problems(&text);
        assert!(
            found.len() == 1 && found[0].starts_with(place),
            "{text}: {found:#?}"
        );
        assert!(!found[0].contains("hunter2"), "{}", found[0]);
    }
}

#[test]
fn what_is_allowed_is_allowed() {
    for text in [
        GATEWAY.replace("https://gw.example/", "http://127.0.0.1:7790/"),
        GATEWAY.replace("https://", "http://") + "insecure_http = true",
        format!(
            "{GATEWAY}rate = ''\nproxy = ''\nca_file = ''\nvendor_ref = ''\nreference_header = ''"
        ),
        format!("{GATEWAY}headers = {{ X-Branch = 'seoul', Authorization = 'credential:gw' }}"),
        format!("{GATEWAY}accepted = {{ json = '/code', equals = [1000, '1000'] }}"),
        format!(
            "{GATEWAY}lookup = {{ url = 'https://gw.example/?id={{message_id}}', accepted = {{ status = [200] }} }}"
        ),
        format!("{BIZPPURIO}reports = 'off'"),
        format!("{BIZPPURIO}reports = {{ webhook_secret = 'env:H' }}"),
        format!("{GATEWAY}[agent]\nenvironment = 'staging'\nallowed_recipients = ['01012345678']"),
        format!("{GATEWAY}[class.ADVERTISING]\nwindow = ['22:00', '06:00']\nrelay_until = '06:00'"),
        format!("{GATEWAY}[listen]\nhttp = '[::1]:7780'\ntoken = 'env:T'"),
        sample(Path::new("/srv/a \"b\""), Path::new("/tmp/o.sock")),
        sample(
            Path::new("/var/lib/onceward"),
            Path::new("/run/onceward/onceward.sock"),
        ),
    ] {
        assert_eq!(problems(&text), Vec::<String>::new(), "{text}");
    }
}

#[test]
fn a_template_that_no_message_can_fill_is_refused() {
    let body = |template: &str| problems(&format!("{GATEWAY}body = '''{template}'''"));
    for template in [
        "{{ recipient",
        r#"{"to": {{ phone }}}"#,
        r#"{"to": {{ recipient | shout }}}"#,
        r#"{"to": {{ recipient }}"#,
        r#"{"to": {{ recipient }}, "text": {{ payload.text }},}"#,
    ] {
        assert_eq!(body(template).len(), 1, "{template}");
    }
    for template in [
        r#"{"to": {{ recipient }}, "text": "Dear {{ payload.customer.name }}!", "left": {{ payload.left }}}"#,
        r#"{"all": {{ payload }}}"#,
        r#"{{ payload }}"#,
        r#"{"first": {{ payload.items[0] }}, "sum": {{ payload.left + 1 }}}"#,
        // Valid JSON only for the two types that the application uses.
        r#"{"to": {{ recipient }}, {% if payload.type == "sms" %}"short": true{% elif payload.type == "lms" %}"short": false{% endif %}}"#,
        r#"[{% for item in payload.items %}{{ item.name }},{% endfor %}0]"#,
    ] {
        assert_eq!(body(template), Vec::<String>::new(), "{template}");
    }
}

#[test]
fn a_wrong_type_hides_no_other_mistake() {
    let places = |text: &str| -> Vec<String> {
        problems(text)
            .iter()
            .filter_map(|problem| problem.split(' ').nth(1).map(str::to_owned))
            .collect()
    };
    let others = "timeout = '1s'\nconnect_timeout = '2s'\nthreds = 2\n";
    let route = "[[route]]\nkind = '*'\ndestination = 'nowhere'\n";
    for (right, name, wrong_lines) in [
        (
            BIZPPURIO.replace("env:P", "hunter2"),
            "bizppurio",
            &["type = 'bizpurio'", "type = 'x'", "type = 1", ""][..],
        ),
        (
            format!("{GATEWAY}accepted = []\n"),
            "http",
            &["type = 'HTTP'", "type = 'aligo'"],
        ),
        (GATEWAY.replace("url", "#"), "http", &["type = 'htpp'"]),
        (GATEWAY.to_owned(), "http", &["type = 'x'", ""]),
    ] {
        let text = format!(
            "{right}{others}{}{route}",
            right.lines().take(2).collect::<Vec<_>>().join("\n")
                + "\ntype='http'\nurl='https://a.example'\n"
        );
        for line in wrong_lines {
            let mut found = places(&text.replacen(&format!("type = '{name}'"), line, 1));
            found.remove(
                found
                    .iter()
                    .position(|place| place == "[[destination]].type")
                    .expect(line),
            );
            assert_eq!(found, places(&text), "{right}{line}");
        }
    }
}

#[test]
fn threads_are_those_of_the_worker_section_unless_a_destination_has_its_own() {
    let text = format!("{GATEWAY}{BIZPPURIO}threads = 2\n[worker]\nthreads = 9");
    let settings: Settings = text.parse().expect("settings");
    assert_eq!(
        settings
            .destinations
            .iter()
            .map(|destination| destination.threads)
            .collect::<Vec<_>>(),
        [9, 2]
    );
}

#[test]
fn only_who_asks_for_secrets_needs_them() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("onceward.toml");
    let load = |text: &str| {
        std::fs::write(&path, text).expect("written");
        (Settings::load(&path), Settings::load_with_secrets(&path))
    };
    // As in `sudo -u onceward onceward check`, which cannot read the service's credential.
    let (without, with) = load(&BIZPPURIO.replace("env:P", "credential:bizppurio"));
    assert!(without.is_ok_and(|settings| !settings.with_secrets));
    assert!(with.is_err_and(|error| error.to_string().contains("LoadCredential=bizppurio")));
    let (_, with) = load(&BIZPPURIO.replace("env:P", "env:PATH"));
    assert!(
        with.is_ok_and(
            |settings| settings.with_secrets && !format!("{settings:?}").contains("/bin")
        )
    );
}

#[test]
fn in_an_emergency_a_mistake_elsewhere_does_not_matter() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("onceward.toml");
    for (added, goes_on) in [
        ("rate = 5", true),
        ("[agent]\nstate_dir = 5", false),
        ("[listen]\nsockt = '/x'", false),
        ("[relay", true),
        ("[agent]\nstate_dir = '/x", false),
        ("[relay\n[agent]\nstate_dir = 5", false),
    ] {
        std::fs::write(&path, format!("{GATEWAY}{added}")).expect("written");
        let loaded = Settings::load_despite_mistakes(&path);
        assert_eq!(
            loaded.is_ok_and(|(_, mistakes)| mistakes.is_some()),
            goes_on,
            "{added}"
        );
    }
}

#[test]
fn the_nearest_name_of_the_settings_counts() {
    let cli = Some(Path::new("a.toml"));
    for (cli, env, expected) in [
        (cli, Some("b.toml"), "a.toml"),
        (None, Some("b.toml"), "b.toml"),
        (None, Some(""), DEFAULT_PATH),
        (None, None, DEFAULT_PATH),
    ] {
        assert_eq!(find(cli, env), Path::new(expected));
    }
}

/// The table in docs/reference/settings.md: section, key and default. A row can have several keys.
fn documented() -> BTreeSet<(String, String, String)> {
    let mut section = String::new();
    let mut found = BTreeSet::new();
    for row in include_str!("../../docs/reference/settings.md")
        .lines()
        .filter(|line| line.starts_with("| "))
        .skip(1)
    {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        let names = |cell: &str| {
            cell.split('`')
                .skip(1)
                .step_by(2)
                .map(str::to_owned)
                .collect::<Vec<_>>()
        };
        let keys = names(cells[1]);
        let defaults = names(cells[2]);
        if cells[1].starts_with("**") {
            section.clone_from(&keys[0]);
            continue;
        }
        for (at, key) in keys.into_iter().enumerate() {
            let default = defaults.get(at).map_or(cells[2], String::as_str);
            found.insert((section.clone(), key, default.to_owned()));
        }
    }
    found
}

#[test]
fn the_documents_have_every_key_with_its_default() {
    // A rule is one row: `accepted`, and not `accepted.status`, `accepted.json` and
    // `accepted.equals`.
    let is_row = |key: &Key| {
        ![".json", ".equals", ".present", ".all", ".matches"]
            .iter()
            .any(|part| key.name.ends_with(part))
    };
    let known = keys().into_iter().filter(is_row).map(
        |Key {
             section,
             name,
             default,
         }| {
            match name.strip_suffix(".status") {
                Some(rule) if default == "[]" => (section, rule.to_owned(), String::new()),
                Some(rule) => (
                    section,
                    rule.to_owned(),
                    format!("{{ status = {default} }}"),
                ),
                None => (section, name, default),
            }
        },
    );
    assert_eq!(documented(), known.collect());
}

#[test]
fn outside_production_a_real_bizppurio_account_is_polled_only_if_that_is_written() {
    let bizppurio = "type = 'bizppurio'\naccount = 'a'\npassword = 'env:P'";
    let solapi = "type = 'solapi'\napi_key = 'KEY'\napi_secret = 'env:P'";
    let staging = "environment = 'staging'\nallowed_recipients = ['01012345678']";

    for (agent, vendor, more, has_reports) in [
        (staging, bizppurio, "", false),
        (staging, bizppurio, "reports = {}", false),
        (staging, bizppurio, "reports = 'off'", false),
        (staging, bizppurio, "reports.poll = '30s'", true),
        (staging, bizppurio, "reports.webhook_secret = 'env:W'", true),
        (staging, bizppurio, "url = 'http://127.0.0.1:7790'", true),
        (staging, solapi, "", true),
        ("", bizppurio, "", true),
    ] {
        let text = format!(
            "[agent]\n{agent}\n[[destination]]\nname = 'd'\nfrom = '0212345678'\n{vendor}\n{more}"
        );
        let settings: Settings = text.parse().unwrap();

        let can = settings.destinations[0].capabilities();
        let gets_reports = can.poll_reports.is_some() || can.follow_up.is_some() || can.webhook;
        assert_eq!(gets_reports, has_reports, "{text}");
    }
}
