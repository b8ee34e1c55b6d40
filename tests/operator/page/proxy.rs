//! `[listen] public_url`, through a real nginx.

use onceward::internal::config::Settings;

use super::browser::Browser;
use super::layout::faults;
use super::nginx::{Proxied, SECRET};
use crate::support::{World, programs, wait};

fn documented() -> Proxied {
    Proxied::start(|server, _| server.to_owned())
}

/// Paints the terminal's output as a bitmap, and lets ZBar read it.
fn scan(world: &World, printed: &str) -> String {
    const SCALE: usize = 4;
    let mut rows = Vec::new();
    for line in printed.lines().filter(|line| line.starts_with('█')) {
        for light in ["█▀", "█▄"] {
            let pixels = |block| if light.contains(block) { "0 " } else { "1 " }.repeat(SCALE);
            rows.extend(vec![line.chars().map(pixels).collect::<String>(); SCALE]);
        }
    }
    world.write(
        "code.pbm",
        &format!(
            "P1\n{} {}\n{}\n",
            rows[0].len() / 2,
            rows.len(),
            rows.join("\n")
        ),
    );
    let read = programs::command("zbarimg")
        .args(["--raw", "--nodbus"])
        .arg(world.path("code.pbm"))
        .output();
    String::from_utf8(read.expect("zbarimg runs").stdout).expect("text")
}

#[test]
#[ignore = "needs nginx, zbarimg, Chromium and chromedriver"]
fn a_phone_scans_the_code_signs_in_acts_and_signs_out() {
    let proxied = documented();
    let world = &proxied.page.world;
    let printed = world.command(&["page", "--name", "Front desk"]);
    let link = scan(world, &printed.text());
    assert_eq!(link, printed.out);

    let browser = Browser::start();
    browser.open(link.trim()); // a preview that renders the page and runs its scripts
    browser.open(link.trim());
    browser.click(".ask .main");
    wait("the home page", || {
        browser.is("document.querySelector('#needs')")
    });
    browser.click("#switch a");
    browser.click(".ask .main");
    wait("sending is stopped", || {
        browser.is("document.querySelector('#switch .main')")
    });
    assert_eq!(
        world.ask(
            "inbox",
            "SELECT did FROM audit WHERE who GLOB 'Front desk (*)'"
        ),
        Some("PAUSE".to_owned())
    );
    browser.click("[href='/logout']");
    browser.click(".ask .main");
    wait("the logout", || {
        browser.is("document.title.includes('signed out')")
    });
    assert_eq!(faults(&browser, "signed out"), [""; 0]);
    browser.open(&proxied.url);
    assert!(browser.is("document.title.includes('where you signed in')"));
}

#[test]
#[ignore = "needs nginx and curl"]
fn cookies_origins_uploads_and_webhooks_work_through_the_proxy() {
    let proxied = documented();
    let (world, link) = (&proxied.page.world, proxied.link());
    for path in [&link, &link.replace("/sign-in/", "/login/")] {
        assert!(
            !proxied.curl(path, &[]).head.contains("Set-Cookie"),
            "a preview"
        );
    }
    let head = proxied.curl(&link, &["-d", ""]).head;
    assert!(
        head.contains("Set-Cookie: __Host-") && head.contains("HttpOnly; SameSite=Lax; Secure"),
        "{head}"
    );
    assert_eq!(proxied.curl(&link, &["-d", ""]).status, 303);

    let form = proxied.curl("/stop", &[]).body;
    let token = format!(
        "token={}",
        &form
            .split_once("name=\"token\" value=\"")
            .expect("a token")
            .1[..64]
    );
    let post_from = |origin: &str| {
        proxied
            .curl(
                "/start",
                &["-d", &token, "-H", &format!("Origin: {origin}")],
            )
            .status
    };
    for origin in [
        "null",
        "https://other.example",
        "http://localhost",
        &proxied.url.replace("https", "http"),
    ] {
        assert_eq!(post_from(origin), 421, "{origin}");
    }
    assert_eq!(post_from(&proxied.url), 303);
    // A confirmation form carries a file of 10 MiB in base64.
    for (mebibytes, status) in [(14, 303), (17, 413)] {
        world.write("upload", &"x".repeat(mebibytes << 20));
        assert_eq!(
            proxied
                .curl("/start", &["-F", "file=@upload", "-F", &token])
                .status,
            status
        );
    }

    let id = world.insert("A");
    world.ends(&id, "SENT", 1);
    let report = format!(r#"{{"id":"{id}","state":"ok"}}"#);
    assert_ne!(
        proxied
            .curl("/v1/reports/gateway/wrong", &["--json", &report])
            .status,
        200
    );
    assert_eq!(
        proxied
            .curl(
                &format!("/v1/reports/gateway/{SECRET}"),
                &["--json", &report]
            )
            .status,
        200
    );
    assert_eq!(
        world.ask("inbox", "SELECT delivery FROM inbox"),
        Some("DELIVERED".to_owned())
    );
    for log in ["access.log", "error.log"] {
        assert_eq!(
            std::fs::read_to_string(world.path(log)).unwrap_or_default(),
            "",
            "URLs hold secrets"
        );
    }
}

#[test]
#[ignore = "needs nginx and curl"]
fn a_proxied_request_has_no_local_trust() {
    let to_socket = |server: &str, world: &World| {
        server.replace(
            "127.0.0.1:7780",
            &format!("unix:{}:", world.path("socket").display()),
        )
    };
    let bearer = format!("Authorization: Bearer {SECRET}");
    for proxied in [documented(), Proxied::start(to_socket)] {
        assert_eq!(proxied.curl("/", &[]).status, 401);
        for path in ["/v1/status", "/metrics", "/readyz"] {
            assert_eq!(proxied.curl(path, &["-H", &bearer]).status, 404, "{path}");
            assert_eq!(
                proxied
                    .curl(path, &["-H", &bearer, "-H", "Host: localhost"])
                    .status,
                421,
                "{path}"
            );
            assert_eq!(
                proxied
                    .page
                    .ask(&format!("GET {path}"), &format!("{bearer}\r\n"), "")
                    .status,
                200
            );
        }
        for path in [
            "/v1/ask/page",
            "/v1/reports/../ask/page",
            "/v1/reports/%2e%2e/ask/page",
            "/login/../v1/ask/page",
        ] {
            assert!(proxied.curl(path, &["-d", "{}"]).status >= 400, "{path}");
        }
        assert_eq!(
            proxied
                .page
                .world
                .ask("inbox", "SELECT count(*) FROM page_login"),
            Some(0)
        );
        proxied.page.log_in(&["--local"]).get("/");
    }
}

#[test]
fn the_public_url_is_an_https_origin() {
    let load = |listen: &str| {
        format!("[listen]\n{listen}\n[[destination]]\nname = 'a'\ntype = 'http'\nurl = 'http://127.0.0.1:1'")
            .parse::<Settings>()
    };
    let with_url = |url: &str| load(&format!("http = '127.0.0.1:7780'\npublic_url = '{url}'"));
    for (url, origin) in [
        ("https://A.example:443/", "https://a.example"),
        ("https://[::1]:8443", "https://[::1]:8443"),
    ] {
        assert_eq!(
            with_url(url)
                .expect("valid")
                .listen
                .public_url
                .expect("set")
                .to_string(),
            origin
        );
    }
    for (url, problem) in [
        ("http://a.example", "HTTPS"),
        ("a.example", "HTTPS"),
        ("https://a.example/onceward", "must not have a path"),
        ("https://a.example/#top", "must not have a path"),
        ("https://user@a.example", "user name"),
        ("https://a.example:99999", "port"),
    ] {
        assert!(
            with_url(url).expect_err(url).to_string().contains(problem),
            "{url}"
        );
    }
    assert!(
        load("public_url = 'https://a.example'")
            .expect_err("no listener")
            .to_string()
            .contains("Set http")
    );
}
