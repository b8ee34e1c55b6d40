//! On every route, a GET from another site changes nothing and calls no vendor.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use crate::page::Page;
use crate::page::layout::screens;
use crate::support::{World, wait};

const OPEN_AT_ONCE: [&str; 5] = ["/", "/list", "/message", "/opt-outs", "/report"];
const CROSS_SITE: &str = "Sec-Fetch-Site: cross-site";

/// Forwards connections to the vendor, and counts the bytes of their requests.
fn count_traffic(vendor: SocketAddr, bytes: Arc<AtomicUsize>) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for agent in listener.incoming().flatten() {
            let Ok(vendor) = TcpStream::connect(vendor) else {
                return;
            };
            forward(&agent, &vendor, bytes.clone());
            forward(&vendor, &agent, Arc::default());
        }
    });
    address
}

fn forward(from: &TcpStream, to: &TcpStream, bytes: Arc<AtomicUsize>) {
    let mut from = from.try_clone().unwrap();
    let mut to = to.try_clone().unwrap();
    std::thread::spawn(move || {
        let mut buffer = [0; 4096];
        while let Ok(count @ 1..) = from.read(&mut buffer) {
            bytes.fetch_add(count, Ordering::SeqCst);
            let _ = to.write_all(&buffer[..count]);
        }
        let _ = to.shutdown(Shutdown::Both);
    });
}

fn records(world: &World) -> [String; 5] {
    [
        "SELECT message_id, status, reason, delivery FROM inbox",
        "SELECT name FROM destination WHERE paused_at_ms",
        "SELECT * FROM audit",
        "SELECT * FROM page_login",
        "SELECT * FROM opt_out",
    ]
    .map(|sql| world.rows("inbox", sql))
}

#[test]
fn no_screen_writes_or_calls_the_vendor() {
    let bytes = Arc::new(AtomicUsize::new(0));
    let page = Page::with(|world| {
        let vendor = count_traffic(world.vendor.address(), bytes.clone());
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        world.write("onceward.toml", &format!(
            "{settings}[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://{vendor}'\naccount = 'shop'
             password = 'file:password'\nfrom = '0212345678'"
        ));
        world.faults(&["recipient=0400,report=4401", "recipient=0500,code=9000"]);
    });
    let world = &page.world;
    let [undelivered, unknown] = ["'01020000400'", "'01020000500'"].map(|to| {
        let columns = [
            ("destination", "'biz'"),
            ("recipient", to),
            ("payload", r#"'{"text": "a"}'"#),
        ];
        world.insert_with(&to[8..12], &columns)
    });
    world.ends(&unknown, "ERROR", 1);
    world.hurry("the report", || {
        world.skip(Duration::from_secs(4));
        world.rows(
            "inbox",
            "SELECT 1 FROM inbox WHERE delivery = 'UNDELIVERED'",
        ) == "1"
    });

    let cookie = page.log_in(&["--send-lists"]).headers;
    let ask = |request: &str, header: &str| page.ask(request, &format!("{cookie}{header}\r\n"), "");
    let activity = || {
        (
            bytes.load(Ordering::SeqCst),
            world.rows("inbox", "SELECT number FROM turn"),
        )
    };
    let before = records(world);

    for path in screens().chain(["/download"]) {
        for query in [
            format!("id={undelivered}"),
            format!("id={unknown}&reveal=1"),
            "show=undelivered&to=biz".into(),
            "q=01020000400&number=01020000400".into(),
        ] {
            // The agent's own polls can coincide with a request, but not each time.
            let request = format!("GET {path}?{query}");
            wait(&format!("{request} does nothing"), || {
                let earlier = activity();
                let asks = ask(&request, CROSS_SITE).body.contains("another site");
                assert_eq!(asks, !OPEN_AT_ONCE.contains(&path), "{request}");
                activity() == earlier
            });
        }
    }
    assert_eq!(records(world), before);

    let resend = "GET /resend?show=undelivered";
    for header in [
        "Sec-Fetch-Site: same-site",
        "Referer: https://chat.example/",
        "Origin: http://localhost:1",
    ] {
        assert!(
            ask(resend, header).body.contains("another site"),
            "{header}"
        );
    }

    // Behind a proxy that rewrites Host, our own referrer would look foreign again.
    assert!(ask(resend, CROSS_SITE).body.contains(r#"rel="noreferrer""#));
    let own = format!("Referer: http://{}", page.address);
    assert!(!ask("GET /opt-outs", &own).body.contains("another site"));

    let earlier = activity();
    assert!(
        ask(resend, "Sec-Fetch-Site: same-origin")
            .body
            .contains("Send 1 message again")
    );
    assert!(activity().0 > earlier.0, "our own link calls the vendor");
}

#[test]
fn the_cookie_opens_no_route_of_the_api() {
    let page = Page::with(|_| {});
    let headers = format!("{}{CROSS_SITE}\r\n", page.log_in(&[]).headers);
    let before = records(&page.world);

    let mut socket = std::os::unix::net::UnixStream::connect(page.world.path("socket")).unwrap();
    socket
        .write_all(b"GET /v1/openapi.json HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
        .unwrap();
    let response = std::io::read_to_string(socket).unwrap();
    let api: serde_json::Value =
        serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap();

    for route in api["paths"].as_object().expect("the routes").keys() {
        let path = route.replace(['{', '}'], "");
        let status = page.ask(&format!("GET {path}"), &headers, "").status;
        let is_public = matches!(path.as_str(), "/healthz" | "/readyz");
        assert!(
            is_public || (401..500).contains(&status),
            "{path}: {status}"
        );
    }
    assert_eq!(records(&page.world), before);
}
