//! Serves one connection: reads requests, and delivers each response, intact or damaged by a fault.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::thread::sleep;
use std::time::Duration;

use onceward_wire::{Answer, Connection, NoRequest};

use crate::fault::{Action, Fault, When};
use crate::vendor::Vendor;

/// BizPpurio closes a connection after this time without a request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(4);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long after the response `close=idle` ends the connection. The client may be writing its next
/// request by then.
const IDLE_CLOSE_DELAY: Duration = Duration::from_millis(50);

/// Serves a connection to its end. Errors mean that the client is gone.
pub(crate) fn serve(vendor: &Vendor, stream: &TcpStream) {
    let mut connection = Connection::new(stream, IDLE_TIMEOUT, REQUEST_TIMEOUT);
    loop {
        let head = match connection.head() {
            Ok(head) => head,
            Err(NoRequest::Gone) => return,
            Err(NoRequest::Bad(answer)) => return connection.refuse(&answer),
        };
        let Ok(body) = connection.body(&head) else {
            return;
        };

        let (answer, fault) = vendor.answer(&head, body);
        sleep(fault.delay);

        let delivered = match fault.action {
            Action::Usual | Action::Status(_) | Action::Code(_) => {
                connection.answer(&answer, head.keep_alive)
            }
            _ => {
                let _ = deliver_broken(stream, &answer, &fault);
                return;
            }
        };
        if delivered.is_err() || !head.keep_alive {
            return;
        }
    }
}

/// Delivers a response as the fault prescribes. The connection ends when this returns.
fn deliver_broken(mut stream: &TcpStream, answer: &Answer, fault: &Fault) -> io::Result<()> {
    let head = answer.head(true);
    let whole = [&head[..], &answer.body].concat();

    match fault.action {
        Action::Close(When::Read) | Action::Reset(When::Read) => {}
        Action::Hang(time) => {
            // Wait until the time is over, or the client disconnects.
            stream.set_read_timeout(time)?;
            let _ = stream.read(&mut [0]);
        }
        Action::CutHead => stream.write_all(&whole[..head.len() / 2])?,
        Action::CutBody => stream.write_all(&whole[..head.len() + answer.body.len() / 2])?,
        Action::Garbage => stream.write_all(b"\x16\x03\x01 this is not HTTP\r\n\r\n")?,
        _ => stream.write_all(&whole)?,
    }

    if let Action::Close(When::Idle) | Action::Reset(When::Idle) = fault.action {
        sleep(IDLE_CLOSE_DELAY);
    }
    if let Action::Reset(_) = fault.action {
        rustix::net::sockopt::set_socket_linger(stream, Some(Duration::ZERO))?;
    }
    Ok(())
}
