//! `check` warns of settings that load, but do not do what they seem to.

use super::{edit_settings, write_secret};
use crate::support::World;

const FORM: &str = "content_type = 'application/x-www-form-urlencoded'";
const DECLINE: &str = "rejected = { status = [403], json = '/code', equals = ['CARD'] }";

/// The warnings of `check` about this subject.
fn warnings(world: &World, subject: &str) -> Vec<String> {
    let said = world.exits(0, &["check"]);
    let lines = said
        .lines()
        .filter(|line| line.starts_with(&format!("warning  {subject}")));
    Vec::from_iter(lines.map(str::to_owned))
}

#[test]
fn each_suspect_setting_gets_one_warning_and_a_sound_one_none() {
    let world = World::new();
    write_secret(&world, "encoded", "ab%2Bcd%3D%3D");

    for (path, keys, expected) in [
        (
            "",
            "not_sent = { status = [503] }",
            "not_sent = [{ status = [503] }, { status = [429] }] and denied = { status = [401, 403] }",
        ),
        (
            "",
            "not_sent = [{ status = [503] }, { status = [429] }]\ndenied = { status = [401, 403] }",
            "",
        ),
        ("", "not_sent = { status = [401, 403, 429, 503] }", ""),
        (
            "",
            "not_sent = { status = [503] }\nrejected = { status = ['4xx'], json = '/a', equals = [1] }",
            "{ status = [429] }] and denied = { status = [401, 403] }",
        ),
        ("", "not_sent = []", ""),
        ("", DECLINE, ""),
        (
            "",
            &format!("{DECLINE}\ndenied = {{ status = [401, 403] }}"),
            "never applies",
        ),
        ("/{message_id}", "", "Write {{ message_id }}"),
        ("/{{message_id}}", "", ""),
        ("?m={{.text}}", "", "`url` is sent literally"),
        (
            "",
            "headers.X-Title = '{{ text }}'",
            "requires payload = \"neutral\"",
        ),
        (
            "",
            &format!("{FORM}\nbody = 'm={{{{ kind | urlencode }}}}'"),
            "",
        ),
        (
            "",
            "content_type = 'text/xml'\nbody = '{{ kind | urlencode }}'",
            "",
        ),
        ("?k={{ secrets.k }}", "secrets.k = 'file:encoded'", "twice"),
        ("?k={{ kind | urlencode }}", "", ""),
        (
            "",
            &format!("{FORM}\nbody = 's={{{{ kind | urlencode | md5 | hex }}}}'"),
            "",
        ),
        (
            "",
            r##"body = '{"to": {{ recipient }}, "text": "#{text}"}'"##,
            "`body` has #{text}",
        ),
        (
            "",
            &format!("{FORM}\nbody = \"a={{{{ kind }}}}\\n&b=1\""),
            "line break",
        ),
        (
            "",
            r#"headers.X-Data = '{"a": "{{ kind }}"}'"#,
            "the header X-Data has JSON",
        ),
    ] {
        world.configure(&format!("accepted = {{ status = [200] }}\n{keys}"));
        edit_settings(&world, "/send", &format!("/send{path}"));

        match &warnings(&world, "settings of gateway")[..] {
            [] => assert_eq!(expected, "", "{path} {keys}"),
            [one] => assert!(!expected.is_empty() && one.contains(expected), "{one}"),
            many => panic!("{many:?}"),
        }
    }
}

#[test]
fn a_route_that_probably_never_applies_gets_a_warning() {
    let world = World::new();
    let suspect = ["SALE_%", "SALE_.*", "DAY_?"];
    let sound = ["ORDER_*", "*_LATE", "order.*", "v2.*", "예약 안내"];

    let routes = sound.iter().chain(&suspect);
    let routes = String::from_iter(
        routes.map(|kind| format!("[[route]]\nkind = '{kind}'\ndestination = 'gateway'\n")),
    );
    edit_settings(&world, "[[route]]\n", &format!("{routes}[[route]]\n"));

    let found = warnings(&world, "route ");
    assert_eq!(found.len(), suspect.len(), "{found:#?}");
    for (warning, kind) in found.iter().zip(suspect) {
        assert!(
            warning.contains(kind) && warning.contains("never applies"),
            "{warning}"
        );
    }
}

#[test]
fn a_list_of_kinds_in_a_route_is_an_error() {
    for kind in ["LOGIN_CODE, LOGIN_RESET", "A|B"] {
        let world = World::new();
        let route =
            format!("[[route]]\nkind = '{kind}'\ndestination = 'gateway'\nhide_text = true\n");
        edit_settings(&world, "[[route]]\n", &format!("{route}[[route]]\n"));

        let said = world.exits(78, &["run"]);
        assert!(said.contains("is one pattern, not a list"), "{said}");
    }
}

#[test]
#[ignore = "a long scenario"]
fn a_rule_that_decides_more_or_less_than_it_seems_to_gets_a_warning() {
    let world = World::new();
    let by_id = "json = '/id', present = true";
    let by_absence = "json = '/error', present = false";
    let refusal = "rejected = { status = [200, 400], json = '/code', equals = [9] }";

    for (test, keys, expected) in [
        ("", refusal, "a refusal that no rule lists"),
        (by_id, refusal, ""),
        (by_absence, "", "`accepted` tests the body only"),
        (&format!("{by_absence}, all = {{ '/a' = [1] }}"), "", ""),
        (
            by_id,
            "rejected = { json = '/id', present = false }",
            "`rejected` tests the body only",
        ),
        (by_id, "throttled = { status = [403] }", "never applies"),
        (
            by_id,
            "throttled = { status = [403], matches = 'Slow' }",
            "",
        ),
    ] {
        world.configure(&format!("accepted = {{ status = [200], {test} }}\n{keys}"));

        let found = warnings(&world, "settings of gateway");
        assert_eq!(
            found.len(),
            usize::from(!expected.is_empty()),
            "{test} {keys}: {found:?}"
        );
        assert!(found.concat().contains(expected), "{found:?}");
    }
}
