//! The page's bulk buttons on a busy branch, pressed as a browser without JavaScript does.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;

use regex_lite::Regex;

use super::assert_has;
use super::branch::{Branch, LIST, REJECTED, UNDELIVERED};
use crate::support;

fn exchange(mut stream: impl Read + Write, request: &str, headers: &str, body: &str) -> String {
    let length = body.len();
    write!(
        stream,
        "{request} HTTP/1.1\r\n{headers}Connection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    )
    .unwrap();
    std::io::read_to_string(stream).unwrap()
}

impl Branch {
    pub fn post_to_api(&self, path: &str, body: &str) -> String {
        self.call_api(&format!("POST {path}"), body)
    }

    pub fn call_api(&self, request: &str, body: &str) -> String {
        let socket = UnixStream::connect(self.world.path("socket")).unwrap();
        exchange(socket, request, "Host: localhost\r\n", body)
    }

    pub fn log_in(&self) -> Browser<'_> {
        self.log_in_by(&["page"])
    }

    pub fn log_in_by(&self, command: &[&str]) -> Browser<'_> {
        let mut browser = Browser {
            branch: self,
            headers: format!("Host: {}\r\n", self.address),
        };

        let link = support::run(&self.world, command);
        let path = link
            .trim()
            .strip_prefix(&format!("http://{}", self.address));
        let response = browser.get(path.unwrap());
        let (_, cookie) = response.split_once("Set-Cookie: ").unwrap();
        browser.headers += &format!("Cookie: {}\r\n", cookie.split(';').next().unwrap());
        browser
    }
}

pub struct Browser<'a> {
    branch: &'a Branch,
    headers: String,
}

impl Browser<'_> {
    fn send(&self, request: &str, form: &str) -> String {
        let stream = TcpStream::connect(self.branch.address).unwrap();
        exchange(stream, request, &self.headers, form)
    }

    pub fn get(&self, path: &str) -> String {
        self.send(&format!("GET {path}"), "")
    }

    /// Posts the form at `path` with these fields.
    pub fn post(&self, path: &str, fields: &str) -> String {
        let html = self.get(path);
        let token = Regex::new(r#"name="token" value="([^"]*)""#).unwrap();
        let token = &token.captures(&html).unwrap()[1];
        self.send(&format!("POST {path}"), &format!("token={token}&{fields}"))
    }

    /// Presses a button on the page at `path`, and confirms. Returns the confirmation form.
    #[track_caller]
    pub fn press(&self, path: &str, button: &str) -> String {
        let html = self.get(path);
        let link = Regex::new(&format!(r#"href="([^"]*)">{button}</a>"#)).unwrap();
        let address = unescaped(
            &link
                .captures(&html)
                .unwrap_or_else(|| panic!("{button}: {html}"))[1],
        );

        let question = self.get(&address);
        let (_, form) = question.split_once(r#"<form class="ask"#).unwrap();
        let hidden = Regex::new(r#"type="hidden" name="([^"]*)" value="([^"]*)""#).unwrap();
        let mut fields = Vec::new();
        for field in hidden.captures_iter(form) {
            fields.push(format!(
                "{}={}",
                &field[1],
                unescaped(&field[2]).replace(' ', "+")
            ));
        }

        let response = self.send(&format!("POST {address}"), &fields.join("&"));
        assert!(matches!(&response[9..12], "200" | "303"), "{response}");
        question
    }
}

fn unescaped(html: &str) -> String {
    html.replace("&amp;", "&").replace("&#x2f;", "/")
}

#[test]
fn continuing_a_list_undoes_only_its_hold() {
    let branch = Branch::busy("LIST");
    let browser = branch.log_in();
    let list = format!("/batches?batch={LIST}");
    // Without a note, as the page holds a single message.
    branch.run(&format!("onceward hold {}", branch.row("Bea")));

    browser.press(&list, "Put all on hold");
    assert_eq!(branch.world.status(&branch.row("Ann")), "HELD");

    let question = browser.press(&list, "Continue sending");
    branch.sends_only(&[&branch.row("Ann")]);
    assert_has(
        &question,
        &["The whole list was put on hold", "1 · ask Kim", "hold=ask"],
    );
}

#[test]
fn sending_all_again_skips_invalid_numbers_and_corrected_messages() {
    let mut branch = Branch::busy("ORDER_READY");
    let failed = branch.order("ORDER_READY:7", &branch.customer(UNDELIVERED), "Ready");
    branch.reaches(&failed, "UNDELIVERED");
    branch.begin();

    let question = branch
        .log_in()
        .press("/list?show=undelivered", "Send all again");
    branch.sends(&[&branch.newest("ORDER_READY:7")]);
    assert_has(
        &question,
        &["Send 1 message again?", "Left for you to decide: 2"],
    );
}

#[test]
fn sending_all_counts_the_causes_and_keeps_to_its_list() {
    let mut branch = Branch::busy("ORDER_READY");
    let question = branch.log_in().get("/release?show=HELD");
    assert_has(&question, &["different reasons", "2 · ask Kim"]);

    let payload = serde_json::json!({"template": "missing"});
    let second = branch.insert("ORDER_READY:7", &branch.customer(""), &payload, None);
    let first = branch.involve("by:parked");
    branch.edit_settings(
        "[limits]",
        "[[template]]\nname = 'missing'\ntext = 'Found'\n[limits]",
    );
    branch.run("onceward reload");

    let question = branch.log_in().press("/list?show=PARKED", "Send all");
    assert!(!question.contains("different reasons"), "{question}");
    branch.sends(&[&first, &second]);
}

#[test]
fn cancelling_and_handling_all_send_nothing() {
    let mut branch = Branch::busy("ORDER_READY");
    let payload = serde_json::json!({"template": "missing"});
    branch.insert("ORDER_READY:7", &branch.customer(""), &payload, None);
    let parked = branch.involve("by:parked");
    for key in ["ORDER_READY:8", "ORDER_READY:9"] {
        branch.reaches(
            &branch.order(key, &branch.customer(REJECTED), "Ready"),
            "FAILED",
        );
    }
    branch.begin();

    let browser = branch.log_in();
    browser.press("/list?show=PARKED", "Cancel all");
    browser.press("/list?problem=REJECTED", "Mark all as handled");
    assert_eq!(branch.world.status(&parked), "CANCELLED");
    assert_has(
        &branch.run("onceward resend --state FAILED"),
        &["2 handled messages were skipped"],
    );
    branch.sends(&[]);
}

#[test]
fn cancelling_the_rest_of_a_list_leaves_all_else() {
    let mut branch = Branch::busy("LIST");
    let keys = branch.world.rows(
        "inbox",
        "SELECT dedup_key FROM inbox WHERE dedup_key GLOB 'batch:*'",
    );
    for key in keys.lines() {
        branch.involve(key);
    }

    branch
        .log_in()
        .press(&format!("/batches?batch={LIST}"), "Cancel the rest");
    assert_eq!(branch.world.status(&branch.row("Cal")), "CANCELLED");
    branch.sends_only(&[]);
}
