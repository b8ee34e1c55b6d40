//! From the agent to a queue: an HTTP server for a destination of `type = "http"`, whose default
//! rules fit these answers.
//!
//! | status | |
//! |---|---|
//! | 200 | a queue has the message on disk |
//! | 429 | no queue has it, for certain: the agent keeps it and tries again |
//! | 504 | the outcome is unknown |

use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use lapin::BasicProperties;
use lapin::types::ShortString;
use onceward_wire::{Answer, Connection, Head, NoRequest};

use crate::broker::{Broker, Link, Published};

/// Longer than the agent's idle timeout, so that no request arrives on a closing connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
const IO_TIMEOUT: Duration = Duration::from_secs(10);

static STOPPING: AtomicBool = AtomicBool::new(false);
static IN_FLIGHT: AtomicUsize = AtomicUsize::new(0);

/// Answers each connection in a thread of its own.
pub fn serve(broker: &'static Broker, listener: &TcpListener) {
    for stream in listener.incoming() {
        match stream {
            Ok(stream) => drop(std::thread::spawn(move || answer_all(broker, stream))),
            // no file descriptors left, most likely
            Err(_) => std::thread::sleep(Duration::from_millis(100)),
        }
    }
}

/// Rejects new requests, and waits for those in flight.
pub fn finish() {
    STOPPING.store(true, Ordering::SeqCst);
    let begun = Instant::now();
    // requests on keep-alive connections still get a 429
    std::thread::sleep(Duration::from_millis(500));
    while IN_FLIGHT.load(Ordering::SeqCst) > 0 && begun.elapsed() < IO_TIMEOUT {
        std::thread::sleep(Duration::from_millis(10));
    }
}

fn answer_all(broker: &Broker, stream: TcpStream) {
    if stream
        .set_nodelay(true)
        .and(stream.set_write_timeout(Some(IO_TIMEOUT)))
        .is_err()
    {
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
        let told = answer.and_then(|answer| connection.answer(&answer, head.keep_alive));
        IN_FLIGHT.fetch_sub(1, Ordering::SeqCst);
        if told.is_err() || !head.keep_alive {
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

/// An error guarantees that the message was not sent to the broker.
fn publish(
    broker: &Broker,
    link: &mut Option<Link>,
    head: &Head,
    body: &[u8],
) -> Result<Published, String> {
    let name = |name: &str| {
        let value = head.parameter(name).unwrap_or_default();
        ShortString::try_new(value).map_err(|error| format!("{name}: {error}"))
    };
    let exchange = name("exchange")?;
    let routing_key = name("routing_key")?;
    // No website can make a browser send this header to us.
    let id = head
        .header("X-Reference")
        .filter(|_| head.method == "POST")
        .ok_or("expected a POST request with an X-Reference header")?;
    let id = ShortString::try_new(id).map_err(|error| error.to_string())?;
    if STOPPING.load(Ordering::SeqCst) {
        return Err("the bridge is shutting down".into());
    }
    let link = match link {
        Some(link) if link.is_blocked() => {
            return Err("RabbitMQ blocks publishing while its memory or disk is full".into());
        }
        Some(link) if link.is_good() => link,
        _ => link.insert(broker.connect().map_err(|error| error.to_string())?),
    };
    let mut properties = BasicProperties::default().with_message_id(id);
    if let Some(content_type) = head
        .header("Content-Type")
        .and_then(|text| ShortString::try_new(text).ok())
    {
        properties = properties.with_content_type(content_type);
    }
    Ok(broker.publish(link, &exchange, &routing_key, properties, body))
}
