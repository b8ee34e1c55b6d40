//! Enough of an SMPP 3.4 server for Kannel to submit messages and get their receipts.

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};

const SUBMIT: u32 = 0x04;
const DELIVER: u32 = 0x05;
const BIND_TRANSCEIVER: u32 = 0x09;
const ENQUIRE_LINK: u32 = 0x15;
const RESPONSE: u32 = 0x8000_0000;

const OK: u32 = 0;
const INVALID_DESTINATION: u32 = 0x0b;

#[derive(Clone, Copy)]
pub enum State {
    Delivered = 2,
    Expired = 3,
    Unknown = 7,
}

/// The state in the receipt for a number. `None` refuses the message.
type StateOf = fn(&str) -> Option<State>;

pub fn start(port: u16, state_of: StateOf) {
    let listener = TcpListener::bind(("127.0.0.1", port)).unwrap();
    std::thread::spawn(move || {
        for socket in listener.incoming() {
            // An error means that Kannel has closed the connection.
            let _ = serve(&socket.unwrap(), state_of);
        }
    });
}

fn serve(mut socket: &TcpStream, state_of: StateOf) -> io::Result<()> {
    loop {
        let mut head = [[0; 4]; 4];
        socket.read_exact(head.as_flattened_mut())?;
        let [length, command, _status, sequence] = head.map(u32::from_be_bytes);
        let mut body = vec![0; length as usize - 16];
        socket.read_exact(&mut body)?;

        let respond =
            |status, body: &[u8]| write(socket, command | RESPONSE, status, sequence, body);
        match command {
            BIND_TRANSCEIVER => respond(OK, b"smsc\0")?,
            ENQUIRE_LINK => respond(OK, b"")?,
            SUBMIT => {
                let number = destination(&body);
                let Some(state) = state_of(&number) else {
                    respond(INVALID_DESTINATION, b"\0")?;
                    continue;
                };

                respond(OK, format!("{sequence}\0").as_bytes())?;
                write(
                    socket,
                    DELIVER,
                    OK,
                    sequence,
                    &receipt(sequence, &number, state),
                )?;
            }
            _ => {}
        }
    }
}

fn write(
    mut socket: &TcpStream,
    command: u32,
    status: u32,
    sequence: u32,
    body: &[u8],
) -> io::Result<()> {
    let head = [16 + body.len() as u32, command, status, sequence].map(u32::to_be_bytes);
    socket.write_all(&[head.as_flattened(), body].concat())
}

/// A `submit_sm` begins with the service type, the source and the destination. Each ends with a NUL,
/// and each address begins with two bytes for its type.
fn destination(submit: &[u8]) -> String {
    let split = |bytes: &[u8]| bytes.iter().position(|byte| *byte == 0).unwrap();

    let source = &submit[split(submit) + 3..];
    let destination = &source[split(source) + 3..];
    String::from_utf8(destination[..split(destination)].to_vec()).unwrap()
}

/// The body of a `deliver_sm` that reports the state of a message.
fn receipt(id: u32, number: &str, state: State) -> Vec<u8> {
    const IS_RECEIPT: u8 = 0x04;
    const RECEIPTED_MESSAGE_ID: u16 = 0x001e;
    const MESSAGE_STATE: u16 = 0x0427;

    let mut body = format!("\0\x01\x01{number}\0\x01\x010212345678\0").into_bytes();
    body.push(IS_RECEIPT);
    body.extend([0; 9]); // the remaining fields, and the length of an empty text

    for (tag, value) in [
        (RECEIPTED_MESSAGE_ID, format!("{id}\0").into_bytes()),
        (MESSAGE_STATE, vec![state as u8]),
    ] {
        body.extend(tag.to_be_bytes());
        body.extend((value.len() as u16).to_be_bytes());
        body.extend(value);
    }
    body
}
