//! Settings of `type = "http"` that are valid, but do not do what they seem to. No text here quotes
//! a secret or a URL.

use super::login::Login;
use super::matching::RuleKind;
use super::template::warnings::{about, about_literal, urlencodes_twice};
use super::template::{Input, Recognised, Scope, Target, Template};
use super::{HttpSettings, rule_warnings};
use crate::base::text::pattern::is_match;

pub(super) fn all(settings: &HttpSettings, url: &str) -> Vec<String> {
    let mut warnings = Vec::new();
    warnings.extend(dropped_defaults(settings));
    warnings.extend(hidden_decline(settings));
    warnings.extend(rule_warnings::all(settings));
    warnings.extend(literal_braces(settings, url));
    warnings.extend(misread_bodies(settings));
    warnings.extend(encoded_twice(settings));

    if settings.certificate.is_some() && !url.starts_with("https://") {
        warnings.push("`client_cert` is not used for messages, because `url` is not https".into());
    }
    warnings
}

/// A written `not_sent` replaces the default of `denied`, too.
fn dropped_defaults(settings: &HttpSettings) -> Option<String> {
    let all_rules @ [_, _, not_sent, ..] = settings.rules();
    if settings.is_written(RuleKind::Denied) || not_sent.is_empty() {
        return None;
    }

    let is_listed = |status: &u16| all_rules.iter().any(|rules| rules.has_bare(*status));
    let dropped = Vec::from_iter([401, 403, 429].into_iter().filter(|one| !is_listed(one)));
    if dropped.is_empty() {
        return None;
    }

    let list = |statuses: &[u16]| Vec::from_iter(statuses.iter().map(u16::to_string)).join(", ");
    Some(format!(
        "`not_sent` replaces the default rules, so the status {} now means an unknown outcome. Write both rules in full: {}. \
         List 403 only if no firewall can replace the response to a message that was sent",
        list(&dropped),
        both_rules(settings)
    ))
}

/// `not_sent` with the defaults that it has dropped, and `denied`, as they can be pasted.
fn both_rules(settings: &HttpSettings) -> String {
    let [.., not_sent, rejected, accepted] = settings.rules();
    let is_free = |status: &u16| {
        let is_a_decline = *status == 403 && rejected.naming(403).covers(403);
        !is_a_decline && !rejected.has_bare(*status) && !accepted.has_bare(*status)
    };

    let mut rules = not_sent.show_rules();
    if is_free(&429) && !not_sent.has_bare(429) {
        rules.push("{ status = [429] }".into());
    }
    let denied = [401, 403].iter().filter(|status| is_free(status));
    let denied = Vec::from_iter(denied.map(u16::to_string)).join(", ");

    format!(
        "not_sent = [{}] and denied = {{ status = [{denied}] }}",
        rules.join(", ")
    )
}

/// Unlike a default, a written rule for every 403 comes before one that tests the body.
fn hidden_decline(settings: &HttpSettings) -> Option<String> {
    let [denied, throttled, not_sent, rejected, _] = settings.rules();
    if !rejected.naming(403).testing_body().covers(403) {
        return None;
    }

    let first = [denied, throttled, not_sent]
        .into_iter()
        .find(|rules| settings.is_written(rules.kind) && rules.has_bare(403))?;
    Some(format!(
        "`{}` takes every 403, so the rule of `rejected` for 403 never applies, and a declined request is repeated. \
         Remove 403 there, as in not_sent = {{ status = [429] }} and denied = {{ status = [401] }}, or remove both rules",
        first.kind.key()
    ))
}

fn literal_braces(settings: &HttpSettings, url: &str) -> Vec<String> {
    let scope = settings.scope();
    let mut texts = vec![("`url`".to_owned(), url, Target::Url, scope)];
    for (name, text) in settings.written_headers.texts(&settings.headers) {
        texts.push((format!("the header {name}"), text, Target::Header, scope));
    }

    if let Some(login) = settings.login() {
        let scope = Scope {
            input: Input::Login,
            ..scope
        };
        let place = "`auth.login.url`".to_owned();
        texts.extend(
            login
                .literal_url()
                .map(|url| (place, url, Target::Url, scope)),
        );
        for (name, text) in login.headers.written.texts(&login.headers.values) {
            texts.push((
                format!("the login's header {name}"),
                text,
                Target::Header,
                scope,
            ));
        }
    }

    let mut warnings = Vec::new();
    for (place, text, target, scope) in texts {
        let found = match Template::recognise(text, target, scope) {
            Ok(Recognised::Template(template)) => about(&template),
            Ok(Recognised::Literal(why)) => {
                vec![format!(
                    "is sent literally, with its braces, because it {why}"
                )]
            }
            Ok(Recognised::Plain) | Err(_) => Vec::from_iter(about_literal(text)),
        };
        warnings.extend(found.iter().map(|what| format!("{place} {what}")));
    }
    warnings
}

fn misread_bodies(settings: &HttpSettings) -> Vec<String> {
    let login = settings.login();
    let of_login = login.and_then(|login| login.templates().find(|one| one.target().is_body()));

    let mut warnings = Vec::new();
    for (place, body) in [
        ("`body`", settings.body.as_ref()),
        ("`auth.login.body`", of_login),
    ] {
        let found = body.map(about).unwrap_or_default();
        warnings.extend(found.iter().map(|what| format!("{place} {what}")));
    }
    warnings
}

fn encoded_twice(settings: &HttpSettings) -> Vec<String> {
    let of_login = settings.login().into_iter().flat_map(Login::templates);

    let mut warnings = Vec::new();
    for template in settings.templates().chain(of_login) {
        let is_form = template.target() == Target::Form;
        let is_url = template.target() == Target::Url;

        if !is_url && !template.signs && urlencodes_twice(template) {
            warnings.push("a template applies `urlencode` twice. Remove one".into());
        }

        for (name, secret) in &settings.secrets {
            if (is_form || is_url)
                && is_match!(r"%(2[BbFf]|3[Dd])", secret.reveal())
                && template.uses(&format!("secrets.{name}"))
            {
                warnings.push(format!(
                    "the secret {name} seems to be percent-encoded already, and is encoded twice. Store its decoded form"
                ));
            }
        }
    }
    warnings.dedup();
    warnings
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use crate::config::Settings;

    /// The text of each file of settings, and of each TOML block in Markdown.
    fn find_settings(path: &Path, found: &mut Vec<String>) {
        let text = || std::fs::read_to_string(path).unwrap();

        match path.extension().and_then(|one| one.to_str()) {
            _ if path.is_dir() => {
                for entry in path.read_dir().unwrap() {
                    find_settings(&entry.unwrap().path(), found);
                }
            }
            Some("toml") => found.push(text()),
            Some("md") => {
                for block in text().split("```toml").skip(1) {
                    found.extend(block.split("```").next().map(str::to_owned));
                }
            }
            _ => {}
        }
    }

    #[test]
    fn no_template_in_the_manual_or_the_examples_gets_a_warning() {
        let mut texts = Vec::new();
        for name in ["README.md", "docs", "examples"] {
            find_settings(
                &Path::new(env!("CARGO_MANIFEST_DIR")).join(name),
                &mut texts,
            );
        }
        texts.retain(|text| text.contains("type = \"http\"") && text.contains("{{"));
        assert!(texts.len() >= 12, "{}", texts.len());

        let start = "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'";
        texts.push(format!("{start}\n{}", include_str!("sample.toml")));

        for text in texts {
            let settings: Settings = text.parse().expect(&text);
            for destination in &settings.destinations {
                assert_eq!(
                    destination.adapter().warnings(destination),
                    [""; 0],
                    "{text}"
                );
            }
        }
    }
}
