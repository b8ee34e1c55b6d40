//! From the agent to a queue: an HTTP server for a destination of `type = "http"`, whose default
//! rules fit these responses.
//!
//! | status | |
//! |---|---|
//! | 200 | a queue has the message on disk |
//! | 429 | it is certain that no queue has it, so the agent keeps it and retries |
//! | 504 | the outcome is unknown |

use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use lapin::BasicProperties;
use lapin::types::ShortString;
use onceward_wire::{Answer, Connection, Head, NoRequest};

use crate::broker::{Broker, Link, Published};

/// How long an idle connection stays open. It is longer than the agent's idle timeout, so that no
/// request arrives on a closing connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
const IO_TIMEOUT: Duration = Duration::from_secs(10);

static STOPPING: AtomicBool = AtomicBool::new(false);
static IN_FLIGHT: AtomicUsize = AtomicUsize::new(0);

/// Serves each connection in its own thread.
pub fn serve(broker: &'static Broker, listener: &TcpListener) {
    for stream in listener.incoming() {
        match stream {
            Ok(stream) => {
                std::thread::spawn(move || serve_connection(broker, stream));
            }
            // The process has most likely run out of file descriptors.
            Err(_) => std::thread::sleep(Duration::from_millis(100)),
        }
    }
}

/// Rejects new requests, and waits for those in flight.
pub fn finish() {
    STOPPING.store(true, Ordering::SeqCst);
    let begun = Instant::now();

    // Meanwhile, requests on keep-alive connections still get a 429.
    std::thread::sleep(Duration::from_millis(500));
    while IN_FLIGHT.load(Ordering::SeqCst) > 0 && begun.elapsed() < IO_TIMEOUT {
        std::thread::sleep(Duration::from_millis(10));
    }
}

fn serve_connection(broker: &Broker, stream: TcpStream) {
    let no_delay = stream.set_nodelay(true);
    let write_timeout = stream.set_write_timeout(Some(IO_TIMEOUT));
    if no_delay.is_err() || write_timeout.is_err() {
        return;
    }

    let mut connection = Connection::new(stream, IDLE_TIMEOUT, IO_TIMEOUT);
    let mut link = None;
    loop {
        let head = match connection.head() {
            Ok(head) => head,
            Err(NoRequest::Gone) => return,
            Err(NoRequest::Bad(answer)) => return connection.refuse(&answer),
        };

        IN_FLIGHT.fetch_add(1, Ordering::SeqCst);
        let answer = connection
            .body(&head)
            .map(|body| answer(broker, &mut link, &head, body));
        let written = answer.and_then(|answer| connection.answer(&answer, head.keep_alive));
        IN_FLIGHT.fetch_sub(1, Ordering::SeqCst);

        if written.is_err() || !head.keep_alive {
            return;
        }
    }
}

fn answer(broker: &Broker, link: &mut Option<Link>, head: &Head, body: &[u8]) -> Answer {
    let published = publish(broker, link, head, body).unwrap_or_else(Published::Refused);
    let (status, why) = match published {
        Published::Confirmed => return Answer::text(200, "published\n"),
        Published::Refused(why) => (429, why),
        Published::Unknown(why) => (504, why),
    };

    eprintln!("publish not confirmed: {why}");
    Answer::text(status, format!("{why}\n")).header("Retry-After", "10")
}

/// Publishes the body of a request. An error guarantees that the message was not sent to the
/// broker.
fn publish(
    broker: &Broker,
    link: &mut Option<Link>,
    head: &Head,
    body: &[u8],
) -> Result<Published, String> {
    let parameter = |name: &str| {
        let value = head.parameter(name).unwrap_or_default();
        ShortString::try_new(value).map_err(|error| format!("{name}: {error}"))
    };
    let exchange = parameter("exchange")?;
    let routing_key = parameter("routing_key")?;

    // A website cannot make a browser send this header, so it also prevents cross-site requests.
    let id = match head.header("X-Reference") {
        Some(id) if head.method == "POST" => id,
        _ => return Err("expected a POST request with an X-Reference header".into()),
    };
    let id = ShortString::try_new(id).map_err(|error| error.to_string())?;

    if STOPPING.load(Ordering::SeqCst) {
        return Err("the bridge is shutting down".into());
    }
    let link = match link {
        Some(link) if link.is_blocked() => {
            return Err(
                "RabbitMQ has blocked publishing because it is low on memory or disk space".into(),
            );
        }
        Some(link) if link.is_usable() => link,
        _ => link.insert(broker.connect().map_err(|error| error.to_string())?),
    };

    let mut properties = BasicProperties::default().with_message_id(id);
    if let Some(content_type) = head.header("Content-Type")
        && let Ok(content_type) = ShortString::try_new(content_type)
    {
        properties = properties.with_content_type(content_type);
    }
    Ok(broker.publish(link, &exchange, &routing_key, properties, body))
}
