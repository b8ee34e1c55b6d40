//! Rights, logout and revocation.

mod other_site;
mod sign_in;

use std::time::Duration;

use serde_json::Value;

use super::Page;
use super::html::Browser;

impl Page {
    fn listed_login(&self, name: &str) -> Value {
        let list: Value =
            serde_json::from_str(&self.world.command(&["logins", "list", "--json"]).out)
                .expect("JSON");
        let has_name = |login: &&Value| login["who"].as_str().expect("a name").starts_with(name);
        list["logins"]
            .as_array()
            .expect("a list")
            .iter()
            .find(has_name)
            .expect("the login")
            .clone()
    }

    pub fn login_id(&self, name: &str) -> String {
        self.listed_login(name)["id"]
            .as_str()
            .expect("an ID")
            .to_owned()
    }

    fn admits(&self, browser: &Browser<'_>) -> bool {
        self.ask("GET /", &browser.headers, "").status == 200
    }
}

#[test]
fn a_revoked_login_is_not_told_that_it_has_expired() {
    let page = Page::with(|_| {});
    let lost = page.log_in(&["--name", "lost"]);
    let id = page.login_id("lost");
    page.world.exits(0, &["logins", "revoke", &id]);

    let korean = format!("{}Accept-Language: ko\r\n", lost.headers);
    let said = page.ask("GET /", &korean, "").body;
    assert!(said.contains("로그인이 종료되었습니다"), "{said}");
    assert!(!said.contains("만료") && !said.contains('`'), "{said}");
}

#[test]
fn logout_and_revocation_end_only_the_chosen_login() {
    let page = Page::with(|_| {});
    let [desk, lost, former] =
        ["desk", "lost", "former"].map(|name| page.log_in(&["--name", name]));
    let reader = page.log_in(&["--read-only"]);
    let revoke_lost = format!("login={}", page.login_id("lost"));
    assert_eq!(page.ask("GET /logins", &reader.headers, "").status, 403);
    assert_eq!(reader.post("/revoke", &revoke_lost).status, 403);
    assert_eq!(
        page.ask("POST /logout", &reader.headers, "").status,
        403,
        "without the form's token"
    );
    assert_ne!(
        page.world
            .command(&["logins", "revoke", &page.login_id("lost"), "typo"])
            .code,
        0
    );
    assert!(page.admits(&lost) && page.admits(&reader));

    assert!(reader.post("/logout", "").head.contains("Max-Age=0"));
    for _tap in 0..2 {
        assert_eq!(desk.post("/revoke", &revoke_lost).status, 303);
    }
    assert_eq!(
        page.world
            .command(&["logins", "revoke", &page.login_id("former")])
            .code,
        0
    );
    assert_eq!(
        [&desk, &lost, &former, &reader].map(|browser| page.admits(browser)),
        [true, false, false, false]
    );
    assert_eq!(
        page.world.ask(
            "inbox",
            "SELECT count(*) FROM audit WHERE target GLOB 'login *'"
        ),
        Some(3)
    );

    let link = page.link(&[]);
    assert_eq!(
        page.world.command(&["logins", "revoke", "--all"]).out,
        "Revoked 2 logins.\n"
    );
    assert!(!page.admits(&desk));
    assert_eq!(page.ask(&format!("GET {link}"), "", "").status, 401);
}

#[test]
fn a_prefetch_leaves_the_link_and_the_session_keeps_its_id_and_rights() {
    let page = Page::with(|_| {});
    let link = format!("GET {}", page.link(&["--name", "lists", "--send-lists"]));
    let id = page.login_id("lists");
    assert!(
        !page
            .ask(&link, "Sec-Purpose: prefetch\r\n", "")
            .head
            .contains("Set-Cookie")
    );
    assert!(page.ask(&link, "", "").head.contains("Set-Cookie"));
    assert_eq!(page.login_id("lists"), id);
    assert_eq!(page.listed_login("lists")["may_send_lists"], true);
    page.link(&["--name", "plain"]);
    assert_eq!(page.listed_login("plain")["may_send_lists"], false);
    assert_eq!(
        page.world
            .command(&["page", "--read-only", "--send-lists"])
            .code,
        64
    );
}

#[test]
fn a_login_lasts_as_long_as_asked_and_the_page_warns_before_it_ends() {
    let page = Page::with(|_| {});
    for wrong in ["6m", "401d", "2y", "-1y", "30", "always"] {
        assert_eq!(
            page.world
                .command(&["page", &format!("--for={wrong}")])
                .code,
            64,
            "{wrong}"
        );
    }
    let link = page.link(&["--for", "1h"]);
    assert_eq!(
        page.ask(&format!("GET {link}0"), "", "").status,
        401,
        "ten hours"
    );
    let link = page.link(&["--for", "400d"]);
    assert!(
        page.ask(&format!("GET {link}"), "", "")
            .head
            .contains("Max-Age=34560000")
    );

    let (month, year) = (page.log_in(&[]), page.log_in(&["--for", "1y"]));
    let skip_days = |days: u64| page.world.skip(Duration::from_secs(days * 86_400));
    let warns = || {
        [
            year.get("/?lang=en").contains("sign-in ends"),
            year.get("/?lang=ko").contains("로그인이 만료"),
        ]
    };
    skip_days(357);
    assert!(!page.admits(&month));
    assert_eq!(warns(), [false; 2]);
    skip_days(7);
    assert_eq!(warns(), [true; 2]);
    skip_days(3);
    assert!(!page.admits(&year));
}

#[test]
fn a_restore_does_not_revive_a_revoked_login() {
    let mut page = Page::with(|_| {});
    let cookie = page.log_in(&[]).headers;
    let backup = page.world.path("backup").display().to_string();
    assert_eq!(page.world.command(&["backup", &backup]).code, 0);
    page.agent.terminate();
    page.agent.wait_for_end();
    assert_eq!(
        page.world.command(&["logins", "revoke", "--all"]).out,
        "Revoked 1 login.\n"
    );
    let restored = page.world.command(&["restore", &backup]);
    assert_eq!(restored.code, 0, "{}", restored.text());
    page.agent = page.world.start();
    assert_eq!(page.ask("GET /", &cookie, "").status, 401);
}
