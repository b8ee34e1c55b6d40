//! The HTTP client against a server that breaks in every way we know: the experiment table as a
//! standing test.
//!
//! The rule of every row: at most one whole request a call, and never "not sent" when the server
//! saw a request head. Row names are those of the table (A connect, B TLS, C kept connections, D
//! request, E answer head, F answer body, G statuses, H expect, P proxy), so that a later ureq can
//! be compared with 3.5.2 row by row.
//!
//! Not rebuilt here: A2c, A3, A3b, A4 (several addresses of one name: needs a name server), A6b (a
//! resolver that ignores its deadline: ours is tested in its own file), A8 and A9 (`https_only` and
//! `shutdown` are not used), C9 and C9b (need a blind reuse check; the chaos test meets that race
//! by chance), D3b, E6c (a buffer size we do not offer), F8 (gzip is not compiled in), H1-H4 and
//! A7c, A7d (refused before sending here, row H). The rows with redirects switched on by mistake
//! (DG) are unit tests of the guard.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crate::scripted_server::Step::{
    Await, Close, Deaf, Drip, Fin, Flood, Head, Request, Reset, Settle, SlowDrain, Take, Tell,
};
use crate::scripted_server::{Authority, BlackHole, Flaw, Security, Server, Step, self_signed};
use onceward::internal::net::{Client, ClientSettings, Exchange};

use crate::support::{ports, programs};

const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 11\r\n\r\n{\"ok\":true}";
/// Rows that answer must not fail because the machine is busy.
const PATIENT: Duration = Duration::from_secs(10);
/// Rows that end by a timeout.
const HASTY: Duration = Duration::from_millis(500);
const LARGE: usize = 8 * 1024 * 1024;

fn say(text: &str) -> Step {
    Step::Say(text.as_bytes().to_vec())
}

fn settings(timeout: Duration) -> ClientSettings {
    ClientSettings {
        timeout,
        connect_timeout: timeout,
        keep_alive: Duration::ZERO,
        idle_max: 4,
        ca_file: None,
        proxy: None,
    }
}

fn post(client: &Client, url: &str, body: &[u8]) -> Exchange {
    client
        .post_once(
            url,
            &[
                ("Content-Type", "application/json"),
                ("X-Secret", "hunter2"),
            ],
            body,
        )
        .0
}

/// What a call must come to.
#[derive(Clone, Copy, Debug)]
enum Want {
    /// The reason holds this.
    NotSent(&'static str),
    /// Status, length of the body, framed.
    Answered(u16, usize, bool),
    /// Status if known; the reason holds this.
    Unknown(Option<u16>, &'static str),
}
use Want::{Answered, NotSent, Unknown};

#[derive(Clone, Copy, PartialEq)]
enum Tls {
    Off,
    Good,
    Expired,
    OtherName,
    UnknownIssuer,
    Demanding12,
    Demanding13,
    /// An https url, a server that speaks no TLS.
    UrlOnly,
}

struct Row {
    name: &'static str,
    tls: Tls,
    scripts: Vec<Vec<Step>>,
    want: Want,
    /// Heads and whole requests of the call, where they are not open to a race.
    seen: Option<(usize, usize)>,
    timeout: Duration,
    body: usize,
    /// A first request on the same client, with the pool on; the row is about the second.
    pooled: bool,
    /// The server plays a CONNECT proxy.
    proxy: bool,
}

fn row(name: &'static str, script: Vec<Step>, want: Want, seen: (usize, usize)) -> Row {
    Row {
        name,
        tls: Tls::Off,
        scripts: vec![script],
        want,
        seen: Some(seen),
        timeout: PATIENT,
        body: 24,
        pooled: false,
        proxy: false,
    }
}

impl Row {
    fn tls(self, tls: Tls) -> Self {
        Self { tls, ..self }
    }
    fn hasty(self) -> Self {
        Self {
            timeout: HASTY,
            ..self
        }
    }
    fn large(self) -> Self {
        Self {
            body: LARGE,
            ..self
        }
    }
    fn racing(self) -> Self {
        Self { seen: None, ..self }
    }
    fn proxy(self) -> Self {
        Self {
            proxy: true,
            ..self
        }
    }
    /// The script goes on after the warm request; a new connection is answered.
    fn pooled(self) -> Self {
        let mut script = vec![Request, say(OK)];
        script.extend(self.scripts[0].clone());
        Self {
            pooled: true,
            scripts: vec![script, vec![Request, say(OK)]],
            ..self
        }
    }
}

/// A row in which the request is read whole and answered with this text, then FIN after it has
/// arrived.
fn answer(name: &'static str, text: &str, want: Want) -> Row {
    row(name, vec![Request, say(text), Settle, Close], want, (1, 1))
}

/// The same with RST at the end.
fn answer_reset(name: &'static str, text: &str, want: Want) -> Row {
    row(name, vec![Request, say(text), Settle, Reset], want, (1, 1))
}

const CLOSED: Want = Unknown(None, "connection closed before a response");
const SILENT: Want = Unknown(None, "no response within 500 ms");
const CUT: Want = Unknown(Some(200), "truncated");

fn rows() -> Vec<Row> {
    let mut rows = vec![
        row(
            "B1",
            vec![Request, say(OK)],
            Answered(200, 11, true),
            (1, 1),
        )
        .tls(Tls::Good),
        row("B2", vec![Head], NotSent("issuer is unknown"), (0, 0)).tls(Tls::UnknownIssuer),
        row("B3", vec![Head], NotSent("certificate has expired"), (0, 0)).tls(Tls::Expired),
        row("B4", vec![Head], NotSent("host name"), (0, 0)).tls(Tls::OtherName),
        row(
            "B5",
            vec![Take(8), Fin],
            NotSent("connection closed by"),
            (0, 0),
        )
        .tls(Tls::UrlOnly),
        row(
            "B6",
            vec![Take(8), Reset],
            NotSent("connection closed by"),
            (0, 0),
        )
        .tls(Tls::UrlOnly),
        row("B7", vec![Deaf], NotSent("no connection to"), (0, 0))
            .tls(Tls::UrlOnly)
            .hasty(),
        row(
            "B8",
            vec![say("HTTP/1.1 400 no\r\n\r\n"), Deaf],
            NotSent("does not speak TLS"),
            (0, 0),
        )
        .tls(Tls::UrlOnly),
        row("B9", vec![Fin], NotSent("connection closed by"), (0, 0)).tls(Tls::Good),
        row(
            "B9 RST",
            vec![Reset],
            NotSent("connection closed by"),
            (0, 0),
        )
        .tls(Tls::Good),
        row(
            "B11",
            vec![Request, Fin],
            Unknown(None, "connection closed before a response"),
            (1, 1),
        )
        .tls(Tls::Good),
        row("B12", vec![Request, Close], CLOSED, (1, 1)).tls(Tls::Good),
        row("B13", vec![Request], Unknown(None, ""), (0, 0)).tls(Tls::Demanding13),
        // B13 and B14: the alert may lose the race against the broken pipe, so the words are open.
        row("B14", vec![Request], NotSent(""), (0, 0)).tls(Tls::Demanding12),
        answer_reset(
            "B15",
            "HTTP/1.1 200 OK\r\n\r\n{\"ok\":true,",
            Answered(200, 11, false),
        )
        .tls(Tls::Good),
        row(
            "B16",
            vec![
                Request,
                say("HTTP/1.1 200 OK\r\nContent-Length: 50\r\n\r\n{"),
                Settle,
                Fin,
            ],
            CUT,
            (1, 1),
        )
        .tls(Tls::Good),
        row(
            "B17",
            vec![Await, Close, Tell],
            Answered(200, 11, true),
            (1, 1),
        )
        .pooled()
        .tls(Tls::Good),
        row("B18", vec![Request, Fin], CLOSED, (1, 1))
            .pooled()
            .tls(Tls::Good),
        row(
            "C0 kept connection",
            vec![Request, say(OK)],
            Answered(200, 11, true),
            (1, 1),
        )
        .pooled(),
        row(
            "C1",
            vec![Await, Fin, Tell],
            Answered(200, 11, true),
            (1, 1),
        )
        .pooled(),
        row(
            "C2",
            // A child that another test has just forked can keep the socket open for a moment.
            vec![Await, Reset, Settle, Tell],
            Answered(200, 11, true),
            (1, 1),
        )
        .pooled(),
        row("C3", vec![Request, Fin], CLOSED, (1, 1)).pooled(),
        row("C4", vec![Request, Reset], CLOSED, (1, 1)).pooled(),
        row("C5", vec![Head, Reset], CLOSED, (1, 0)).pooled(),
        row(
            "C6",
            vec![
                Await,
                say("HTTP/1.1 408 late\r\nContent-Length: 0\r\n\r\n"),
                Tell,
            ],
            Answered(200, 11, true),
            (1, 1),
        )
        .pooled(),
        row(
            "C8",
            vec![Await, say(OK), Tell],
            Answered(200, 11, true),
            (1, 1),
        )
        .pooled(),
        row(
            "D1",
            vec![Head, Take(64 * 1024), Reset],
            Unknown(None, "closed before"),
            (1, 0),
        )
        .large(),
        row("D2", vec![Deaf], SILENT, (0, 0)).large().hasty(),
        row("D3", vec![Head, SlowDrain], SILENT, (1, 0))
            .large()
            .hasty(),
        row(
            "D4",
            vec![
                Head,
                say("HTTP/1.1 413 no\r\nContent-Length: 0\r\n\r\n"),
                Settle,
                Reset,
            ],
            CLOSED,
            (1, 0),
        )
        .large(),
        row(
            "D4b",
            vec![Head, say("HTTP/1.1 413 no\r\nContent-Length: 0\r\n\r\n")],
            Answered(413, 0, true),
            (1, 0),
        )
        .racing(),
        row("D5", vec![Fin], CLOSED, (0, 0)),
        row("D6", vec![Settle, Reset], CLOSED, (0, 0)),
        row("E1", vec![Request, Fin], CLOSED, (1, 1)),
        row("E2", vec![Request, Reset], CLOSED, (1, 1)),
        row("E3", vec![Request], SILENT, (1, 1)).hasty(),
        row(
            "E4",
            vec![Request, Drip(OK.repeat(9).into_bytes())],
            SILENT,
            (1, 1),
        )
        .hasty(),
        answer(
            "E5",
            "what is this?\r\n\r\n",
            Unknown(None, "malformed HTTP"),
        ),
        answer("E5b", "HTTP/1.1 2", CLOSED),
        answer("E5c", "HTTP/1.1 200 OK\r\nContent-Le", CLOSED),
        answer(
            "E5d",
            "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
            Unknown(None, "malformed HTTP"),
        ),
        answer(
            "E5e",
            "HTTP/1.1 999 x\r\nContent-Length: 0\r\n\r\n",
            Answered(999, 0, true),
        ),
        answer(
            "E5f",
            "HTTP/1.1 99 x\r\nContent-Length: 0\r\n\r\n",
            Unknown(None, "malformed HTTP"),
        ),
        row(
            "E6",
            vec![
                Request,
                say("HTTP/1.1 200 OK\r\n"),
                Flood(b"X-Filler: 0123456789\r\n".to_vec()),
            ],
            Unknown(None, ""),
            (1, 1),
        ),
        row(
            "E6b",
            vec![
                Request,
                say("HTTP/1.1 200 OK\r\nX-Long: "),
                Flood(vec![b'a'; 4096]),
            ],
            Unknown(None, "16 KiB"),
            (1, 1),
        ),
        answer(
            "E7",
            &format!("HTTP/1.1 100 Continue\r\n\r\n{OK}"),
            Answered(200, 11, true),
        ),
        row(
            "E7b",
            vec![
                Request,
                Drip("HTTP/1.1 103 x\r\n\r\n".repeat(99).into_bytes()),
            ],
            SILENT,
            (1, 1),
        )
        .hasty(),
        answer(
            "E7c",
            "HTTP/1.1 100 x\r\nX-A: b\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n",
            Answered(200, 0, true),
        ),
        answer(
            "E8",
            "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\nok",
            Unknown(None, "the header Content-Length"),
        ),
        answer(
            "E8b",
            "HTTP/1.1 200 OK\r\nContent-Length: 9\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
            Answered(200, 2, true),
        ),
        answer(
            "E8c",
            "HTTP/1.1 200 OK\r\nContent-Length: two\r\n\r\nok",
            Unknown(None, "malformed HTTP"),
        ),
        answer(
            "E8d",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\ntransfer-encoding: Chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
            Answered(200, 2, true),
        ),
        answer(
            "E8e",
            "HTTP/1.1 100 x\r\n\r\nHTTP/1.1 503 x\r\nTransfer-Encoding: identity, chunked, chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
            Answered(503, 2, true),
        ),
        answer(
            "E8f",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: identity\r\nContent-Length: 2\r\n\r\nok",
            Answered(200, 2, true),
        ),
        answer(
            "E8g",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding:\r\n\r\nok",
            Answered(200, 2, false),
        ),
        answer(
            "E8h",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n9\r\nok",
            CUT,
        ),
        answer(
            "E8i",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
            Unknown(None, "the header Transfer-Encoding"),
        ),
        answer(
            "E8j",
            "HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
            Unknown(None, "the header Transfer-Encoding"),
        ),
        row(
            "E8k",
            vec![
                Request,
                say("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked, chu"),
                Settle,
                say("nked\r\n\r\n"),
                Settle,
                say("2\r\nok\r\n0\r\n\r\n"),
                Settle,
                Close,
            ],
            Answered(200, 2, true),
            (1, 1),
        ),
        answer(
            "E9",
            "HTTP/1.0 200 OK\r\n\r\n{\"ok\":true}",
            Answered(200, 11, false),
        ),
        answer_reset(
            "E9b",
            "HTTP/1.1 200 OK\r\n\r\n{\"ok\":tr",
            Answered(200, 8, false),
        ),
        answer(
            "E10",
            "HTTP/1.1 204 No Content\r\n\r\n",
            Answered(204, 0, true),
        ),
        answer(
            "E10b",
            "HTTP/1.1 101 Switching\r\n\r\n",
            Answered(101, 0, false),
        ),
        answer(
            "F1",
            "HTTP/1.1 200 OK\r\nContent-Length: 50\r\n\r\n{\"ok\"",
            CUT,
        ),
        answer_reset(
            "F2",
            "HTTP/1.1 200 OK\r\nContent-Length: 50\r\n\r\n{\"ok\"",
            CUT,
        ),
        row(
            "F3",
            vec![
                Request,
                say("HTTP/1.1 200 OK\r\nContent-Length: 50\r\n\r\n{"),
            ],
            CUT,
            (1, 1),
        )
        .hasty(),
        row(
            "F4",
            vec![
                Request,
                say("HTTP/1.1 200 OK\r\nContent-Length: 999\r\n\r\n"),
                Drip(vec![b'x'; 999]),
            ],
            CUT,
            (1, 1),
        )
        .hasty(),
        answer(
            "F5",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n9\r\nok",
            CUT,
        ),
        answer(
            "F5b",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n",
            CUT,
        ),
        answer(
            "F6",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\nok\r\n0\r\n\r\n",
            CUT,
        ),
        answer(
            "F6b",
            &format!(
                "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{}\r\nok",
                "f".repeat(40)
            ),
            CUT,
        ),
        answer(
            "F6c",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nokXX0\r\n\r\n",
            CUT,
        ),
        row(
            "F7",
            vec![
                Request,
                say("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"),
                // Tiny chunks would take a busy machine longer than the timeout.
                Flood(
                    format!("100\r\n{}\r\n", "more".repeat(64))
                        .repeat(16)
                        .into_bytes(),
                ),
            ],
            Unknown(Some(200), "256 KiB"),
            (1, 1),
        ),
        row(
            "F7b",
            vec![
                Request,
                say("HTTP/1.1 200 OK\r\nContent-Length: 1000000000000\r\n\r\n"),
                Flood(vec![b'x'; 4096]),
            ],
            Unknown(Some(200), "256 KiB"),
            (1, 1),
        ),
        answer(
            "F7c",
            &format!(
                "HTTP/1.1 200 OK\r\nContent-Length: 262144\r\n\r\n{}",
                "x".repeat(262_144)
            ),
            Answered(200, 262_144, true),
        ),
        answer(
            "F9",
            "HTTP/1.1 500 no\r\nContent-Length: 50\r\n\r\n{",
            Unknown(Some(500), "truncated"),
        ),
        row(
            "P2",
            vec![Head, say("HTTP/1.1 403 no\r\nContent-Length: 0\r\n\r\n")],
            NotSent("403"),
            (0, 0),
        )
        .proxy(),
        row(
            "P2b",
            vec![Head, say("HTTP/1.1 407 no\r\nContent-Length: 0\r\n\r\n")],
            NotSent("407"),
            (0, 0),
        )
        .proxy(),
        row(
            "P2c",
            vec![Head, say("HTTP/1.1 502 no\r\nContent-Length: 0\r\n\r\n")],
            NotSent("502"),
            (0, 0),
        )
        .proxy(),
        row(
            "P2d",
            vec![Head, say("what is this?\r\n\r\n")],
            NotSent("does not speak HTTP"),
            (0, 0),
        )
        .proxy(),
        row("P3", vec![Head, Fin], NotSent("no connection to"), (0, 0)).proxy(),
        row("P4", vec![Head, Deaf], NotSent("no connection to"), (0, 0))
            .proxy()
            .hasty(),
        row(
            "P5",
            vec![Head, say("HTTP/1.1 200 OK\r\n\r\n"), Request, say(OK)],
            Answered(200, 11, true),
            (1, 1),
        )
        .proxy(),
        row(
            "P6",
            vec![Head, say("HTTP/1.1 200 OK\r\n\r\n"), Request, Fin],
            CLOSED,
            (1, 1),
        )
        .proxy(),
    ];
    for status in [301u16, 302, 303, 307, 308] {
        let text = format!(
            "HTTP/1.1 {status} x\r\nLocation: http://{}/other\r\nContent-Length: 0\r\n\r\n",
            ports::reserve()
        );
        rows.push(answer("G3xx", &text, Answered(status, 0, true)));
    }
    for status in [401u16, 407, 408, 409, 421, 425, 429, 500, 502, 503, 504] {
        let text = format!("HTTP/1.1 {status} x\r\nRetry-After: 0\r\nContent-Length: 2\r\n\r\nno");
        rows.push(answer("G4xx/5xx", &text, Answered(status, 2, true)));
    }
    rows
}

/// The certificates of this run.
struct Trust {
    authority: Authority,
    stranger: Authority,
    ca_file: PathBuf,
    _folder: tempfile::TempDir,
}

impl Trust {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let ca_file = folder.path().join("ca.pem");
        Self {
            authority: Authority::new("known", &ca_file),
            stranger: Authority::new("stranger", &folder.path().join("stranger.pem")),
            ca_file,
            _folder: folder,
        }
    }

    fn security(&self, tls: Tls) -> Security {
        Security::Tls(match tls {
            Tls::Off | Tls::UrlOnly => return Security::Plain,
            Tls::Good => self.authority.server(Flaw::None),
            Tls::Expired => self.authority.server(Flaw::Expired),
            Tls::OtherName => self.authority.server(Flaw::OtherName),
            Tls::UnknownIssuer => self.stranger.server(Flaw::None),
            Tls::Demanding12 => self.authority.demanding(&[&rustls::version::TLS12]),
            Tls::Demanding13 => self.authority.demanding(&[&rustls::version::TLS13]),
        })
    }
}

/// Compares, in words; the texts for people must name neither the path nor a header's value nor the
/// body.
fn check(want: Want, exchange: &Exchange) -> Result<(), String> {
    let (fits, reason) = match (want, exchange) {
        (NotSent(part), Exchange::NotSent { reason, .. }) => {
            (reason.contains(part), reason.as_str())
        }
        (Unknown(wanted, part), Exchange::Unknown { status, reason }) => {
            (*status == wanted && reason.contains(part), reason.as_str())
        }
        (Answered(status, length, framed), Exchange::Answered(answer)) => (
            answer.status == status && answer.body.len() == length && answer.framed == framed,
            "",
        ),
        _ => (false, ""),
    };
    let secret = ["pay", "key", "hunter2", "zzz"]
        .iter()
        .find(|word| reason.contains(*word));
    match (fits, secret) {
        (true, None) => Ok(()),
        (false, _) => Err(format!(
            "wanted {want:?}, got {:.300}",
            format!("{exchange:?}")
        )),
        (_, Some(word)) => Err(format!("the reason says '{word}': {reason}")),
    }
}

fn run(row: &Row, trust: &Trust) -> Result<(), String> {
    let mut server = Server::start(trust.security(row.tls), row.scripts.clone());
    let client = Client::new(&ClientSettings {
        keep_alive: if row.pooled { PATIENT } else { Duration::ZERO },
        ca_file: Some(trust.ca_file.clone()),
        proxy: row.proxy.then(|| format!("http://{}", server.address)),
        ..settings(row.timeout)
    })
    .unwrap();
    let scheme = if row.tls == Tls::Off { "http" } else { "https" };
    // Behind the proxy nothing listens: a call past it would be refused.
    let target = if row.proxy {
        ports::reserve()
    } else {
        server.address
    };
    let url = format!("{scheme}://{target}/pay?key=hunter2");
    let body = vec![b'z'; row.body];
    let mut before = (0, 0);
    if row.pooled {
        check(Answered(200, 11, true), &post(&client, &url, &body))
            .map_err(|why| format!("warm request: {why}"))?;
        before = (1, 1);
        server.go.send(()).unwrap();
        if row.scripts[0].iter().any(|step| matches!(step, Tell)) {
            server
                .told
                .recv_timeout(PATIENT)
                .map_err(|_| "the server did not reach its cue")?;
        }
    }
    let begun = Instant::now();
    let exchange = post(&client, &url, &body);
    let took = begun.elapsed();
    drop(client);
    server.finish();
    let (heads, whole) = server.counts();
    let seen = (heads - before.0, whole - before.1);

    check(row.want, &exchange)?;
    if seen.0 > 1 || seen.1 > 1 {
        return Err(format!("more than one request in one call: {seen:?}"));
    }
    if matches!(exchange, Exchange::NotSent { .. }) && seen.0 > 0 {
        return Err("'not sent', but the server saw a head".to_owned());
    }
    if row.seen.is_some_and(|wanted| wanted != seen) {
        return Err(format!(
            "wanted heads/whole {:?}, the server saw {seen:?}",
            row.seen
        ));
    }
    if took > row.timeout + Duration::from_secs(3) {
        return Err(format!("took {took:?} with a timeout of {:?}", row.timeout));
    }
    Ok(())
}

#[test]
fn every_row_of_the_experiment_table_has_its_verdict_and_at_most_one_request() {
    let (rows, trust) = (rows(), Trust::new());
    let (next, failures) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for _ in 0..6 {
            scope.spawn(|| {
                while let Some(row) = rows.get(next.fetch_add(1, Ordering::SeqCst)) {
                    if let Err(why) = run(row, &trust) {
                        failures
                            .lock()
                            .unwrap()
                            .push(format!("{}: {why}", row.name));
                    }
                }
            });
        }
    });
    let failures = failures.into_inner().unwrap();
    assert!(
        failures.is_empty(),
        "{} of {} rows:\n{}",
        failures.len(),
        rows.len(),
        failures.join("\n")
    );
}

#[test]
fn b10_reset_after_the_handshake_is_unknown_though_the_server_read_nothing() {
    use std::net::TcpListener;
    let trust = Trust::new();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}/pay", listener.local_addr().unwrap());
    let security = trust.security(Tls::Good);
    let server = std::thread::spawn(move || {
        let mut peer = crate::scripted_server::Peer::accept(
            listener.accept().unwrap().0,
            &security,
            Arc::default(),
        )
        .unwrap();
        assert!(peer.shake_hands());
        peer.reset();
    });
    let settings = ClientSettings {
        ca_file: Some(trust.ca_file.clone()),
        ..settings(PATIENT)
    };
    let exchange = post(&Client::new(&settings).unwrap(), &url, b"{}");
    server.join().unwrap();
    check(CLOSED, &exchange).unwrap();
}

#[test]
fn a_rows_nothing_listens_or_the_request_is_no_request() {
    let client = Client::new(&settings(HASTY)).unwrap();
    let hole = BlackHole::open();
    let long_label = format!("http://{}.test/pay", "a".repeat(64));
    for (name, url, want) in [
        (
            "A1",
            format!("http://{}/pay", ports::reserve()),
            NotSent("connection refused by 127.0.0.1:"),
        ),
        (
            "A2",
            format!("http://{}/pay", hole.address),
            NotSent("no connection to"),
        ),
        ("A6", long_label, NotSent("DNS lookup")),
        ("A7b", "/pay".to_owned(), NotSent("url")),
        ("A7b", "ftp://127.0.0.1/pay".to_owned(), NotSent("url")),
        ("A7b", "http://".to_owned(), NotSent("url")),
    ] {
        let begun = Instant::now();
        check(want, &post(&client, &url, b"{}")).unwrap_or_else(|why| panic!("{name}: {why}"));
        assert!(
            begun.elapsed() < HASTY + Duration::from_secs(2),
            "{name} took {:?}",
            begun.elapsed()
        );
    }
    let through_dead_proxy = Client::new(&ClientSettings {
        proxy: Some(format!("http://{}", ports::reserve())),
        ..settings(HASTY)
    })
    .unwrap();
    let mut server = Server::start(Security::Plain, vec![vec![Request, say(OK)]]);
    let url = format!("http://{}/pay", server.address);
    check(
        NotSent("connection refused by"),
        &post(&through_dead_proxy, &url, b"{}"),
    )
    .unwrap();
    for header in [
        ("X-Bad", "a\r\nb"),
        ("Content-Length", "9"),
        ("expect", "100-continue"),
        ("Transfer-Encoding", "x"),
    ] {
        let (exchange, timing) = client.post_once(&url, &[header], b"{}");
        check(NotSent("header"), &exchange).unwrap_or_else(|why| panic!("{header:?}: {why}"));
        assert_eq!(timing.answering, Duration::ZERO);
    }
    server.finish();
    assert_eq!(server.counts(), (0, 0));
}

#[test]
fn a_response_that_is_too_large_names_the_limit_of_its_client() {
    let head = say("HTTP/1.1 200 OK\r\nContent-Length: 1000000000\r\n\r\n");
    let server = Server::start(
        Security::Plain,
        vec![vec![Request, head, Flood(vec![b'x'; 4096])]],
    );
    let client = Client::new(&settings(PATIENT))
        .unwrap()
        .with_answers_up_to(512 * 1024);
    check(
        Unknown(Some(200), "512 KiB"),
        &post(&client, &format!("http://{}/pay", server.address), b"{}"),
    )
    .unwrap();
}

#[test]
fn d7_a_connection_that_nobody_accepts_is_unknown() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/pay", listener.local_addr().unwrap());
    check(
        SILENT,
        &post(&Client::new(&settings(HASTY)).unwrap(), &url, b"{}"),
    )
    .unwrap();
}

#[test]
fn connect_timeout_bounds_name_connect_and_handshake_below_the_whole_timeout() {
    let trust = Trust::new();
    let mut server = Server::start(Security::Plain, vec![vec![Deaf]]);
    let settings = ClientSettings {
        connect_timeout: Duration::from_millis(300),
        ca_file: Some(trust.ca_file.clone()),
        ..settings(Duration::from_secs(60))
    };
    let client = Client::new(&settings).unwrap();
    let (exchange, timing) =
        client.post_once(&format!("https://{}/pay", server.address), &[], b"{}");
    check(NotSent("within 300 ms"), &exchange).unwrap();
    assert!(
        timing.connecting >= Duration::from_millis(250)
            && timing.connecting < Duration::from_secs(5)
    );
    assert_eq!(timing.answering, Duration::ZERO);
    server.finish();
}

#[test]
fn keep_alive_reuses_in_a_burst_and_not_after_a_longer_idle_time() {
    let answers = [Request, say(OK)]
        .into_iter()
        .cycle()
        .take(40)
        .collect::<Vec<_>>();
    let kept = Duration::from_secs(1);
    // (keep_alive, idle_max, connections after a burst of 5, and after one more request past
    // keep_alive)
    for (keep_alive, idle_max, burst, later) in
        [(kept, 4, 1, 2), (Duration::ZERO, 4, 5, 6), (kept, 0, 5, 6)]
    {
        let mut server = Server::start(Security::Plain, vec![answers.clone()]);
        let client = Client::new(&ClientSettings {
            keep_alive,
            idle_max,
            ..settings(PATIENT)
        })
        .unwrap();
        let url = format!("http://{}/pay", server.address);
        let connections = || server.seen.connections.load(Ordering::SeqCst);
        let mut timings = Vec::new();
        for _ in 0..5 {
            let (exchange, timing) = client.post_once(&url, &[], b"{}");
            check(Answered(200, 11, true), &exchange).unwrap();
            timings.push(timing);
        }
        assert_eq!(connections(), burst);
        assert!(
            timings
                .iter()
                .all(|timing| timing.answering > Duration::ZERO)
        );
        assert_eq!(
            timings
                .iter()
                .filter(|timing| timing.connecting > Duration::ZERO)
                .count(),
            burst
        );
        if !keep_alive.is_zero() {
            // time itself is what is tested
            std::thread::sleep(keep_alive + Duration::from_millis(50));
        }
        check(Answered(200, 11, true), &post(&client, &url, b"{}")).unwrap();
        assert_eq!(connections(), later);
        drop(client);
        server.finish();
    }
}

#[test]
fn get_once_asks_once_under_our_name_and_a_probe_asks_nothing() {
    let trust = Trust::new();
    for tls in [Tls::Off, Tls::Good] {
        let mut server = Server::start(trust.security(tls), vec![vec![Request, say(OK)]]);
        let scheme = if tls == Tls::Off { "http" } else { "https" };
        let url = format!("{scheme}://{}/report?key=hunter2", server.address);
        let client = Client::new(&ClientSettings {
            ca_file: Some(trust.ca_file.clone()),
            ..settings(PATIENT)
        })
        .unwrap();
        let said = client.connect_only(&url).unwrap();
        assert!(
            said.contains("no request was made") && !said.contains("key"),
            "{said}"
        );
        assert_eq!(said.contains("with TLS"), tls == Tls::Good, "{said}");
        assert_eq!(server.counts(), (0, 0));
        check(
            Answered(200, 11, true),
            &client.get_once(&url, &[("Accept", "application/json")]).0,
        )
        .unwrap();
        drop(client);
        server.finish();
        assert_eq!(server.counts(), (1, 1));
        let head = server.seen.texts.lock().unwrap()[0].to_ascii_lowercase();
        assert!(head.starts_with("get /report?key=hunter2 "), "{head}");
        assert!(
            head.contains(concat!("user-agent: onceward/", env!("CARGO_PKG_VERSION"))),
            "{head}"
        );
    }
    let mut expired = Server::start(trust.security(Tls::Expired), vec![vec![Request]]);
    let client = Client::new(&ClientSettings {
        ca_file: Some(trust.ca_file.clone()),
        ..settings(PATIENT)
    })
    .unwrap();
    let said = client
        .connect_only(&format!("https://{}/", expired.address))
        .unwrap_err();
    assert!(said.contains("expired"), "{said}");
    expired.finish();
    let said = client
        .connect_only(&format!("http://{}/", ports::reserve()))
        .unwrap_err();
    assert!(said.contains("connection refused"), "{said}");
}

#[test]
fn the_environments_proxy_is_not_used() {
    let dead = format!("http://{}", ports::reserve());
    let mut child = programs::command(std::env::current_exe().unwrap());
    child.args([
        "--exact",
        "http_client::get_once_asks_once_under_our_name_and_a_probe_asks_nothing",
    ]);
    for name in [
        "ALL_PROXY",
        "all_proxy",
        "HTTPS_PROXY",
        "https_proxy",
        "HTTP_PROXY",
        "http_proxy",
    ] {
        child.env(name, &dead);
    }
    let output = child.output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success() && text.contains("1 passed"),
        "{text}"
    );
}

#[test]
fn a_self_signed_certificate_is_trusted_if_it_is_in_the_ca_file() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    for (flaw, trusted, want) in [
        (Flaw::None, "own", Answered(200, 11, true)),
        (Flaw::None, "other", NotSent("issuer is unknown")),
        (Flaw::Expired, "own", NotSent("has expired")),
        (Flaw::OtherName, "own", NotSent("host name")),
    ] {
        self_signed(flaw, &file("other"));
        let security = Security::Tls(self_signed(flaw, &file("own")));
        let mut server = Server::start(security, vec![vec![Request, say(OK), Settle, Close]]);
        let client = Client::new(&ClientSettings {
            ca_file: Some(file(trusted)),
            ..settings(PATIENT)
        })
        .unwrap();
        let exchange = post(&client, &format!("https://{}/", server.address), b"hello");
        drop(client);
        server.finish();
        check(want, &exchange).unwrap_or_else(|why| panic!("{trusted}: {why}"));
    }
}

#[test]
fn bad_settings_are_refused_in_words() {
    let folder = tempfile::tempdir().unwrap();
    let empty = folder.path().join("empty.pem");
    std::fs::write(&empty, "no certificate here\n").unwrap();
    let broken = folder.path().join("broken.pem");
    std::fs::write(
        &broken,
        "-----BEGIN CERTIFICATE-----\naGVsbG8=\n-----END CERTIFICATE-----\n",
    )
    .unwrap();
    for (ca_file, part) in [
        (empty, "no usable certificate"),
        (broken, "no usable certificate"),
        (folder.path().join("none.pem"), "cannot be read"),
    ] {
        let error = Client::new(&ClientSettings {
            ca_file: Some(ca_file),
            ..settings(PATIENT)
        })
        .err()
        .unwrap();
        assert!(error.contains(part) && error.contains(".pem"), "{error}");
    }
    for proxy in [
        "socks5://user:hunter2@127.0.0.1:1",
        "ftp://127.0.0.1:1",
        "::not a url hunter2",
        "",
    ] {
        let error = Client::new(&ClientSettings {
            proxy: Some(proxy.to_owned()),
            ..settings(PATIENT)
        })
        .err();
        let error = error.unwrap_or_else(|| panic!("{proxy:?} was taken"));
        assert!(
            error.contains("proxy") && !error.contains("hunter2"),
            "{error}"
        );
    }
}

/// What the chaos server saw of each id and of each try (`id/try`).
#[derive(Default)]
struct Ledger {
    ids: Mutex<HashMap<String, u32>>,
    tries: Mutex<HashMap<String, u32>>,
}

/// Numbers without a pattern (splitmix64).
fn scramble(seed: u64) -> u64 {
    let mut z = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15);
    z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    z ^ (z >> 31)
}

/// One connection of the chaos server: request after request until it breaks something.
fn chaos_connection(
    stream: std::net::TcpStream,
    security: &Security,
    ledger: &Ledger,
    luck: &AtomicU64,
    dead: &str,
) {
    let dice = |sides: u64| scramble(luck.fetch_add(1, Ordering::Relaxed)) % sides;
    let Some(mut peer) = crate::scripted_server::Peer::accept(stream, security, Arc::default())
    else {
        return;
    };
    match dice(16) {
        0 => return peer.reset(),
        1 => return peer.fin(),
        2 => {
            peer.shake_hands();
            return peer.reset();
        }
        _ => {}
    }
    while let Some(head) = peer.head() {
        let header = |wanted: &str| {
            let line = head.lines().find_map(|line| {
                line.split_once(": ")
                    .filter(|(name, _)| name.eq_ignore_ascii_case(wanted))
            });
            line.unwrap().1.to_owned()
        };
        *ledger
            .ids
            .lock()
            .unwrap()
            .entry(header("x-id"))
            .or_default() += 1;
        *ledger
            .tries
            .lock()
            .unwrap()
            .entry(header("x-try"))
            .or_default() += 1;
        match dice(24) {
            0 => return peer.reset(),
            1 => return peer.fin(),
            _ => {}
        }
        if !peer.body() {
            return;
        }
        match dice(24) {
            0 => return peer.reset(),
            1 => return peer.fin(),
            2 => {
                peer.say(b"HTTP/1.1 200 OK\r\nContent-Le");
                return peer.close();
            }
            3 => {
                peer.say(b"HTTP/1.1 200 OK\r\nContent-Length: 50\r\n\r\n{\"ok\"");
                return peer.reset();
            }
            4 => {
                peer.say(
                    format!("HTTP/1.1 303 x\r\nLocation: {dead}\r\nContent-Length: 0\r\n\r\n")
                        .as_bytes(),
                );
            }
            // Answered, and gone while the client may already be reusing the connection.
            5 => {
                peer.say(OK.as_bytes());
                return peer.close();
            }
            6 => {
                peer.say(OK.as_bytes());
                std::thread::yield_now();
                return peer.reset();
            }
            7 => {
                std::thread::sleep(Duration::from_millis(dice(8)));
                peer.say(OK.as_bytes());
            }
            _ => {
                if !peer.say(OK.as_bytes()) {
                    return;
                }
            }
        }
    }
}

/// Calls of one world (plain or TLS, pool on or off); returns how many ended not sent, answered,
/// unknown.
fn chaos(security: Security, ca_file: PathBuf, pool: bool, calls: u64, seed: u64) -> [u64; 3] {
    const THREADS: u64 = 8;
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let scheme = if matches!(security, Security::Plain) {
        "http"
    } else {
        "https"
    };
    let (ledger, luck) = (Arc::new(Ledger::default()), Arc::new(AtomicU64::new(seed)));
    let ending = Arc::new(std::sync::atomic::AtomicBool::new(false));
    let server = {
        let (ledger, ending, dead) = (
            ledger.clone(),
            ending.clone(),
            format!("http://{}/", ports::reserve()),
        );
        std::thread::spawn(move || {
            std::thread::scope(|scope| {
                for stream in listener.incoming() {
                    if ending.load(Ordering::SeqCst) {
                        return;
                    }
                    let (security, ledger, luck, dead) = (&security, &ledger, &luck, &dead);
                    scope.spawn(move || {
                        chaos_connection(stream.unwrap(), security, ledger, luck, dead)
                    });
                }
            });
        })
    };
    let client = Client::new(&ClientSettings {
        keep_alive: if pool {
            Duration::from_secs(1)
        } else {
            Duration::ZERO
        },
        idle_max: THREADS as usize,
        ca_file: Some(ca_file),
        ..settings(PATIENT)
    })
    .unwrap();
    let url = format!("{scheme}://{address}/pay");
    let (ends, unsent) = (Mutex::new([0; 3]), Mutex::new(Vec::new()));
    std::thread::scope(|scope| {
        for thread in 0..THREADS {
            let (client, url, ends, unsent) = (&client, &url, &ends, &unsent);
            scope.spawn(move || {
                for call in 0..calls / THREADS {
                    let id = format!("{thread}-{call}");
                    for attempt in 0..3 {
                        let this_try = format!("{id}/{attempt}");
                        let headers = [("X-Id", id.as_str()), ("X-Try", this_try.as_str())];
                        let (exchange, _) =
                            client.post_once(url, &headers, b"{\"text\":\"hello\"}");
                        let end = match exchange {
                            Exchange::NotSent { .. } => 0,
                            Exchange::Answered(_) => 1,
                            Exchange::Unknown { .. } => 2,
                        };
                        ends.lock().unwrap()[end] += 1;
                        if end != 0 {
                            break;
                        }
                        unsent.lock().unwrap().push(this_try);
                    }
                }
            });
        }
    });
    drop(client);
    ending.store(true, Ordering::SeqCst);
    drop(std::net::TcpStream::connect(address));
    server.join().unwrap();

    let tries = ledger.tries.lock().unwrap();
    let lies: Vec<_> = unsent
        .into_inner()
        .unwrap()
        .into_iter()
        .filter(|name| tries.contains_key(name))
        .collect();
    assert!(
        lies.is_empty(),
        "{scheme}, pool {pool}: 'not sent', but the server saw {lies:?}"
    );
    let twice: Vec<_> = ledger
        .ids
        .lock()
        .unwrap()
        .iter()
        .filter(|(_, seen)| **seen > 1)
        .map(|(id, _)| id.clone())
        .collect();
    assert!(
        twice.is_empty(),
        "{scheme}, pool {pool}: seen twice: {twice:?}"
    );
    assert!(
        tries.len() as u64 > calls / 2,
        "{scheme}, pool {pool}: the server saw only {} requests",
        tries.len()
    );
    ends.into_inner().unwrap()
}

/// `ONCEWARD_CHAOS_CALLS=160000` makes it as long as the experiment was.
#[test]
fn in_chaos_no_id_arrives_twice_and_not_sent_never_lies() {
    let calls = std::env::var("ONCEWARD_CHAOS_CALLS")
        .ok()
        .map_or(crate::support::load::size(2_000, 4_000), |text| {
            text.parse::<u64>().unwrap()
        });
    let trust = Trust::new();
    let mut seed = crate::support::load::seed("CHAOS_SEED", 1);
    for tls in [Tls::Off, Tls::Good] {
        for pool in [false, true] {
            seed += 1 << 32;
            let [not_sent, answered, unknown] = chaos(
                trust.security(tls),
                trust.ca_file.clone(),
                pool,
                calls / 4,
                seed,
            );
            println!(
                "tls {}, pool {pool}: not sent {not_sent}, answered {answered}, unknown {unknown}",
                tls == Tls::Good
            );
            assert!(
                answered > 0 && unknown > 0,
                "the server broke nothing, or everything"
            );
            assert!(tls == Tls::Off || not_sent > 0, "no handshake was broken");
        }
    }
}
