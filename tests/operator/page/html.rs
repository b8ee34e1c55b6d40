//! Who gets in, who may act, and what stands in the HTML.

use std::io::{Read, Write};
use std::net::TcpStream;

use super::Page;
use crate::support;

/// Breaks out of text, attributes and addresses, wherever it is not escaped.
const HOSTILE: &str = "'\"><script>x</script>";

pub struct Answer {
    pub status: u16,
    pub head: String,
    pub body: String,
}

/// What a browser that is logged in sends with each request.
pub struct Browser<'a> {
    page: &'a Page,
    pub headers: String,
}

impl Page {
    pub fn ask(&self, request: &str, headers: &str, form: &str) -> Answer {
        let mut stream = TcpStream::connect(self.address).expect("it listens");
        let (host, length) = (self.address, form.len());
        let head = format!(
            "{request} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\nContent-Length: {length}"
        );
        stream
            .write_all(format!("{head}\r\n{headers}\r\n{form}").as_bytes())
            .expect("sent");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).expect("an answer");
        let (head, body) = answer.split_once("\r\n\r\n").expect("a body");
        let status = head[9..12].parse().expect("a status");
        Answer {
            status,
            head: head.to_owned(),
            body: body.to_owned(),
        }
    }

    pub fn log_in(&self, arguments: &[&str]) -> Browser<'_> {
        let link = self.link(arguments);
        self.ask(&format!("HEAD {link}"), "", ""); // as for a preview
        let answer = self.ask(&format!("GET {link}"), "", "");
        let cookie = answer
            .head
            .split("Set-Cookie: ")
            .nth(1)
            .and_then(|rest| rest.split(';').next());
        Browser {
            page: self,
            headers: format!("Cookie: {}\r\n", cookie.expect("a cookie")),
        }
    }
}

impl Browser<'_> {
    pub fn get(&self, path: &str) -> String {
        let answer = self.page.ask(&format!("GET {path}"), &self.headers, "");
        assert_eq!(answer.status, 200, "{path}: {}", answer.body);
        answer.body
    }

    /// Sends a form with the token that stands in the forms of this browser's pages.
    pub fn post(&self, path: &str, fields: &str) -> Answer {
        self.post_from("", path, fields)
    }

    /// The same with a further header.
    fn post_from(&self, header: &str, path: &str, fields: &str) -> Answer {
        let asked = self.get("/logout");
        let token = asked
            .split("name=\"token\" value=\"")
            .nth(1)
            .and_then(|rest| rest.split('"').next());
        let form = format!("token={}&{fields}", token.expect("a token"));
        self.page.ask(
            &format!("POST {path}"),
            &format!("{}{header}", self.headers),
            &form,
        )
    }
}

#[test]
fn a_link_opens_once_and_only_forms_of_this_page_act() {
    let page = Page::with(|_| {});
    assert_eq!(page.ask("GET /", "", "").status, 401);
    assert_eq!(page.ask("GET /login/guess", "", "").status, 401);
    let link = format!("GET {}", page.link(&[]));
    let opened = page.ask(&link, "", "");
    assert!(
        opened.head.contains("HttpOnly; SameSite=Lax"),
        "{}",
        opened.head
    );
    assert_eq!(page.ask(&link, "", "").status, 401, "a second time");

    let (operator, reader) = (page.log_in(&[]), page.log_in(&["--read-only"]));
    assert!(
        page.ask("GET /", &operator.headers, "")
            .head
            .contains("default-src 'none'")
    );
    let stopped = || {
        page.world
            .ask::<i64>("inbox", "SELECT paused_at_ms FROM destination")
            .is_some()
    };
    for (browser, more) in [
        (&reader, ""),
        // Another page on this machine, and one in a frame.
        (&operator, "Origin: http://localhost:1\r\n"),
        (&operator, "Origin: null\r\n"),
    ] {
        let answer = browser.post_from(more, "/stop", "");
        assert!(
            matches!(answer.status, 403 | 421),
            "{more}: {}",
            answer.status
        );
    }
    assert_eq!(
        page.ask("POST /stop", &operator.headers, "token=").status,
        403
    );
    assert!(!stopped());
    assert_eq!(operator.post("/stop", "note=Wrong+price").status, 303);
    assert!(stopped());
    assert!(reader.get("/").contains("Wrong price"));
    let who: Option<String> = page
        .world
        .ask("inbox", "SELECT who FROM audit WHERE did = 'PAUSE'");
    assert_eq!(who, Some(onceward::internal::operations::this_user()));
}

#[test]
fn an_unknown_outcome_goes_again_only_after_the_vendor_was_asked() {
    let page = Page::with(|world| world.faults(&["status=500,first=1"]));
    let id = page.world.insert("A");
    page.world.ends(&id, "ERROR", 1);
    let browser = page.log_in(&[]);
    assert!(browser.get("/").contains("1 outcome unknown"));
    assert_eq!(browser.post("/release", &format!("id={id}")).status, 409);
    assert_eq!(
        browser
            .post("/settle", &format!("id={id}&fate=not_sent"))
            .status,
        400
    );
    page.world.ends(&id, "ERROR", 1);
    assert_eq!(
        browser
            .post("/settle", &format!("id={id}&fate=not_sent&asked=yes"))
            .status,
        303
    );
    page.world.ends(&id, "SENT", 2);
}

#[test]
fn nothing_in_a_message_is_taken_for_html_and_its_number_is_shown_only_on_request() {
    let text = format!("'{}'", HOSTILE.replace('\'', "''"));
    let number = "01055554321";
    let page = Page::with(|world| {
        assert_eq!(world.command(&["pause", "--note", HOSTILE]).code, 0);
        let payload = format!(
            "'{{\"text\":\"{}\"}}'",
            HOSTILE.replace('\'', "''").replace('"', "\\\"")
        );
        let all = [
            ("kind", text.as_str()),
            ("recipient", &text),
            ("payload", &payload),
            ("message_id", &text),
        ];
        world.insert_with("K", &all);
        world.insert_with(
            "N",
            &[
                ("recipient", &format!("'{number}'")),
                ("kind", &text),
                ("payload", &payload),
            ],
        );
    });
    support::wait("both are taken over", || page.world.count("PENDING") == 2);
    assert_eq!(
        page.world
            .command(&["hold", "K", "N", "--note", HOSTILE])
            .code,
        0
    );
    let browser = page.log_in(&[]);
    for (lang, words) in [("en", "Needs attention"), ("ko", "확인 필요")] {
        for path in [
            "/",
            "/list?show=held",
            "/list?q=4321",
            "/message?id=K",
            "/message?id=N",
            "/cancel?id=K",
        ] {
            let more = if path.contains('?') { '&' } else { '?' };
            let html = browser.get(&format!("{path}{more}lang={lang}"));
            assert!(
                html.contains("&lt;script&gt;") && !html.contains("<script>"),
                "{path}: {html}"
            );
            assert!(
                html.contains(&format!("<html lang=\"{lang}\">")) && !html.contains(number),
                "{path}"
            );
        }
        assert!(browser.get(&format!("/?lang={lang}")).contains(words));
    }
    let evil = "%27%22%3E%3Cscript%3Ex%3C/script%3E";
    assert!(
        !browser
            .get(&format!("/list?q={evil}*&show={evil}"))
            .contains("<script>")
    );
    let shown = browser.post("/message", "id=N").body;
    assert!(
        shown.contains(number) && !shown.contains("<script>"),
        "{shown}"
    );
    let logged: Option<i64> = page
        .world
        .ask("inbox", "SELECT count(*) FROM audit WHERE did = 'SHOW'");
    assert_eq!(logged, Some(1));

    // Whoever shares the last four digits is another customer.
    page.world
        .insert_with("O", &[("recipient", "'01155554321'")]);
    let both = || browser.get("/list?q=4321&lang=en").contains("2 customers");
    support::wait("the page tells them apart", both);

    assert!(
        browser
            .get("/cancel?show=HELD&lang=en")
            .contains("Cancel 2 messages?")
    );
    assert_eq!(
        browser.post("/cancel", "show=HELD").status,
        400,
        "nobody was asked"
    );
    assert_eq!(page.world.count("HELD"), 2);
}

#[test]
fn a_list_that_may_miss_something_says_so_and_nobody_waits_long_for_it() {
    // takes connections, and says nothing
    let silent = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!(
        "postgres://x@{}/x",
        silent.local_addr().expect("an address")
    );
    let page = Page::with(|world| {
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        world.write(
            "onceward.toml",
            &format!("{settings}\n[[source]]\nname = 'shop'\nurl = '{url}'\n"),
        );
    });
    let browser = page.log_in(&[]);
    let begun = std::time::Instant::now();
    for (path, said) in [
        ("/?lang=en", "Messages from shop are not being sent."),
        ("/?lang=en", "No other messages are waiting."),
        ("/list?lang=en&q=010-1234-5678", "No message found here."),
        (
            "/list?lang=en&q=ORDER:7",
            "shop cannot be reached, so messages may be missing.",
        ),
        ("/list?lang=ko&q=5678", "shop에 연결할 수 없어"),
    ] {
        let html = browser.get(path);
        assert!(html.contains(said), "{path}: {html}");
    }
    assert!(begun.elapsed().as_secs() < 12, "{:?}", begun.elapsed());
    // Whoever finds something hears, too, that there may be more.
    page.world
        .insert_with("A", &[("recipient", "'010-1234-5678'")]);
    support::wait("it is sent", || page.world.count("SENT") == 1);
    let html = browser.get("/list?lang=en&q=01012345678");
    assert!(
        html.contains("<h1>1 message was sent.") && html.contains("messages may be missing"),
        "{html}"
    );
}

#[test]
fn the_first_line_says_that_an_outbox_in_a_file_cannot_be_used() {
    let page = Page::with(|_| {});
    let shop = page.world.path("shop.db");
    rusqlite::Connection::open(&shop)
        .and_then(|file| file.execute_batch("CREATE TABLE orders (id)"))
        .expect("made");
    assert_eq!(
        page.world
            .command(&["source", "add", "shop", shop.to_str().expect("text")])
            .code,
        0
    );
    assert!(
        page.world
            .command(&["status"])
            .out
            .starts_with("Ready. Nothing queued.")
    );
    std::fs::remove_file(&shop).expect("removed");
    let status = page.world.command(&["status"]).out;
    assert!(
        status.starts_with("Ready, but the outbox of shop cannot be used. Nothing else queued."),
        "{status}"
    );
    assert!(
        page.log_in(&[])
            .get("/?lang=en")
            .contains("Messages from shop are not being sent.")
    );
}

#[test]
fn a_low_balance_and_a_resemblance_are_shown() {
    let page = Page::with(|world| {
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        let (vendor, sid) = (world.vendor.address(), "0".repeat(32));
        let twilio = format!(
            "[[destination]]\nname = 'twilio'\ntype = 'twilio'\nurl = 'http://{vendor}'\naccount_sid = 'AC{sid}'
             auth_token = 'file:password'\nfrom = '+12025550100'"
        );
        let settings = settings.replace("[agent]", "[agent]\nregion = 'KR'");
        world.write("onceward.toml", &(settings + &twilio));
        world.vendor.set_balance(7);
        world.faults(&["reset"]);
    });
    let id = page.world.insert_with(
        "order",
        &[
            ("destination", "'twilio'"),
            ("payload", r#"'{"text":"hello"}'"#),
        ],
    );
    let browser = page.log_in(&[]);
    support::wait("the balance is shown", || {
        browser.get("/").contains("The twilio balance is low")
    });
    assert!(browser.get("/").contains("7 USD"));
    support::wait("the vendor's id is shown", || {
        browser.get(&format!("/message?id={id}")).contains("SM0000")
    });
}

#[test]
fn a_refused_message_is_resent_once_even_by_a_double_click() {
    let page = Page::with(|world| world.faults(&["status=400"]));
    let id = page.world.insert("A");
    page.world.ends(&id, "FAILED", 0);
    page.world.faults(&[]);
    let browser = page.log_in(&[]);
    assert!(browser.get("/message?id=A").contains("/resend?"));
    assert!(
        !page
            .log_in(&["--read-only"])
            .get("/message?id=A")
            .contains("/resend?")
    );
    for _ in 0..2 {
        assert_eq!(browser.post("/resend", "id=A").status, 303);
    }
    support::wait("the copy is sent", || page.world.count("SENT") == 1);
    assert_eq!(
        page.world.ask("inbox", "SELECT count(*) FROM inbox"),
        Some(2)
    );

    let moved = "INSERT INTO audit SELECT NULL, 0, 'agent', 'FAILOVER', message_id, 'main', 'spare', NULL FROM inbox";
    page.world
        .open("inbox")
        .execute_batch(moved)
        .expect("written");
    for query in [
        "A&lang=en",
        "A&lang=ko",
        "A%23resend&lang=en",
        "A%23resend&lang=ko",
    ] {
        let html = browser.get(&format!("/message?id={query}"));
        assert!(html.contains("spare"), "{html}");
        assert!(
            ["/resend?", "RESEND", "COPY", "FAILOVER"]
                .iter()
                .all(|raw| !html.contains(raw)),
            "{html}"
        );
    }
}

#[test]
fn a_failover_is_shown_and_a_report_keeps_its_batch() {
    let second = onceward_sandbox::Sandbox::start(Default::default()).expect("starts");
    let page = Page::with(|world| {
        let neutral = |name: &str, address: &str| {
            format!(
                "[[destination]]\nname = '{name}'\ntype = 'solapi'\nurl = 'http://{address}'\napi_key = 'K'
                 api_secret = 'file:password'\nfrom = '0212345678'\n"
            )
        };
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        let route = "destination = 'first'\nfallback = 'second'\nfallback_after = '1m'";
        let destinations = neutral("first", &world.vendor.address().to_string())
            + &neutral("second", &second.address().to_string());
        world.write(
            "onceward.toml",
            &(settings.replace("destination = 'gateway'", route) + &destinations),
        );
        world.vendor.refuse(true).expect("closed");
        world.write("list.csv", "Phone\n010-2000-0001\n");
    });
    let (world, browser) = (&page.world, page.log_in(&[]));
    let file = world.path("list.csv").display().to_string();
    assert_eq!(
        world
            .command(&["send", &file, "--batch", "flu", "--text", "hello", "--yes"])
            .code,
        0
    );
    support::wait("the failover is shown", || {
        world.skip(std::time::Duration::from_secs(5));
        browser
            .get("/")
            .contains("Messages for first are being sent through second")
    });
    assert!(
        browser
            .get("/report?batch=flu")
            .contains("&amp;batch=flu&amp;format=csv")
    );
}
