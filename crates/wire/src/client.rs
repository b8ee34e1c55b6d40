//! A minimal HTTP client, for one request per connection.

use std::io::{self, Read, Write};

use crate::BODY_BYTES_MAX;

/// POSTs JSON, and returns the response's status and body. The connection cannot be reused.
pub fn post(
    mut socket: impl Read + Write,
    path: &str,
    headers: &[(&str, &str)],
    json: &[u8],
) -> io::Result<(u16, Vec<u8>)> {
    let mut request = format!("POST {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n");
    for (name, value) in headers {
        request += &format!("{name}: {}\r\n", value.replace(['\r', '\n'], " "));
    }
    request += &format!(
        "Content-Type: application/json\r\nContent-Length: {}\r\n\r\n",
        json.len()
    );

    // An ordinary request is one write. A large body is not copied for that.
    let mut answer = Vec::new();
    if json.len() <= BODY_BYTES_MAX {
        socket.write_all(&[request.as_bytes(), json].concat())?;
        socket.read_to_end(&mut answer)?;
    } else {
        socket.write_all(request.as_bytes())?;
        match socket.write_all(json) {
            // The server may have refused the request, and closed without reading its body.
            Err(error) if !is_closed(&error) => return Err(error),
            _ => {}
        }
        match socket.read_to_end(&mut answer) {
            Err(error) if !is_closed(&error) || answer.is_empty() => return Err(error),
            _ => {}
        }
    }

    let mut headers = [httparse::EMPTY_HEADER; 64];
    let mut head = httparse::Response::new(&mut headers);
    match head.parse(&answer) {
        Ok(httparse::Status::Complete(length)) => {
            Ok((head.code.unwrap_or(0), answer.split_off(length)))
        }
        _ => Err(io::Error::new(
            io::ErrorKind::UnexpectedEof,
            "the response is incomplete",
        )),
    }
}

fn is_closed(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset
    )
}
