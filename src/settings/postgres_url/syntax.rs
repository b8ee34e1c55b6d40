//! Splits libpq's two forms of connection string into keywords and values. Errors never quote the
//! input, which may hold a password.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;
use regex_lite::Regex;

pub(super) type Keywords = BTreeMap<String, String>;

pub(crate) const NOT_A_URL: &str = "is not a URL like \"postgres://onceward@db.example.com/shop\"";

pub(super) fn without_scheme(text: &str) -> Option<&str> {
    text.strip_prefix("postgres://")
        .or_else(|| text.strip_prefix("postgresql://"))
}

pub(super) fn keywords(text: &str) -> Result<Keywords, String> {
    match without_scheme(text) {
        Some(url) => from_url(url),
        None => from_pairs(text),
    }
}

/// Parses `USER:PASSWORD@HOST:PORT,HOST:PORT/DATABASE?KEYWORD=VALUE`, where every part is optional.
fn from_url(url: &str) -> Result<Keywords, String> {
    let (login, rest) = url
        .split_once('@')
        .filter(|(before, _)| !ends_in_query(before))
        .unwrap_or(("", url));
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (authority, database) = rest.split_once('/').unwrap_or((rest, ""));
    if authority.contains('@') {
        return Err("has more than one @; write %40 for an @ in the user name or password".into());
    }

    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    let (hosts, ports): (Vec<_>, Vec<_>) = authority
        .split(',')
        .map(host_and_port)
        .collect::<Result<_, _>>()?;
    let hosts = hosts.join(",");
    let ports = ports.join(",");

    // An option in the query overrides the same part of the URL.
    let mut keywords = from_query(query)?;
    for (key, value) in [
        ("user", user),
        ("password", password),
        ("host", &hosts),
        ("port", &ports),
        ("dbname", database),
    ] {
        if !value.is_empty() {
            keywords.entry(key.into()).or_insert(decode(value)?);
        }
    }

    Ok(keywords)
}

/// Whether an @ after this text belongs to the value of an option.
fn ends_in_query(text: &str) -> bool {
    text.split_once('?')
        .is_some_and(|(path, query)| path.contains('/') && query.contains('='))
}

fn host_and_port(text: &str) -> Result<(&str, &str), &'static str> {
    let Some(ipv6) = text.strip_prefix('[') else {
        return Ok(text.split_once(':').unwrap_or((text, "")));
    };
    ipv6.split_once("]:")
        .or_else(|| Some((ipv6.strip_suffix(']')?, "")))
        .filter(|(address, _)| !address.is_empty())
        .ok_or("has an invalid IPv6 address; write it like [::1]:5432")
}

fn from_query(query: &str) -> Result<Keywords, String> {
    let mut keywords = Keywords::new();
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let pair = match pair {
            "ssl=true" => "sslmode=require", // JDBC's spelling
            other => other,
        };
        let (key, value) = pair
            .split_once('=')
            .ok_or("has an option without a value; write NAME=VALUE")?;
        insert(&mut keywords, decode(key)?, decode(value)?);
    }
    Ok(keywords)
}

/// Parses pairs such as `host=db user='my name'`.
fn from_pairs(text: &str) -> Result<Keywords, String> {
    let pair =
        Regex::new(r"^(\w+)\s*=\s*(?:'((?:\\.|[^\\'])*)'|((?:\\.|[^\\\s'])(?:\\.|[^\\\s])*))\s*")
            .expect("a valid pattern");
    let escape = Regex::new(r"\\(.)").expect("a valid pattern");

    let mut keywords = Keywords::new();
    let mut rest = text.trim_start();
    loop {
        let found = pair.captures(rest).ok_or(NOT_A_URL)?;
        let value = found
            .get(2)
            .or(found.get(3))
            .map_or("", |value| value.as_str());
        let value = escape.replace_all(value, "$1").into_owned();
        insert(&mut keywords, found[1].into(), value);

        rest = &rest[found[0].len()..];
        if rest.is_empty() {
            return Ok(keywords);
        }
    }
}

/// Adds an option. The last value wins, except that repeated hosts and ports form a list, for
/// settings that were written for release 0.1.0.
fn insert(keywords: &mut Keywords, key: String, value: String) {
    let value = match keywords.get(&key) {
        Some(list) if matches!(key.as_str(), "host" | "hostaddr" | "port") => {
            format!("{list},{value}")
        }
        _ => value,
    };
    keywords.insert(key, value);
}

fn decode(text: &str) -> Result<String, &'static str> {
    let decoded = percent_decode_str(text)
        .decode_utf8()
        .ok()
        .filter(|text| !text.contains('\0'));
    decoded
        .map(String::from)
        .ok_or("has an invalid percent escape; write %25 for a percent sign")
}
