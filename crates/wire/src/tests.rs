use super::*;

/// A client that sends these bytes in pieces of a given size and then closes.
struct Client {
    sends: Vec<u8>,
    piece: usize,
    received: Vec<u8>,
}

impl Socket for Client {
    fn set_read_timeout(&self, _: Option<Duration>) -> io::Result<()> {
        Ok(())
    }
}

impl Read for Client {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.sends.len().min(self.piece).min(buffer.len());
        buffer[..count].copy_from_slice(&self.sends[..count]);
        self.sends.drain(..count);
        Ok(count)
    }
}

impl Write for Client {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.received.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn connection(sends: &str, piece: usize) -> Connection<Client> {
    let client = Client {
        sends: sends.as_bytes().to_vec(),
        piece,
        received: Vec::new(),
    };
    Connection::new(client, Duration::from_secs(9), Duration::from_secs(9))
}

#[test]
fn requests_are_the_same_however_they_are_cut() {
    let sends = "POST /a?x=1%202&y HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\n\r\nhello\
                 GET /b HTTP/1.1\r\nconnection: Close\r\n\r\n";
    for piece in [1, 2, 7, 60, 1000] {
        let mut connection = connection(sends, piece);
        let first = connection.head().unwrap();
        assert_eq!(
            (first.method.as_str(), first.path(), first.header("HOST")),
            ("POST", "/a", Some("h"))
        );
        assert_eq!(
            (first.parameter("x").as_deref(), first.parameter("z")),
            (Some("1 2"), None)
        );
        assert_eq!(
            (connection.body(&first).unwrap(), first.keep_alive),
            (&b"hello"[..], true)
        );
        let second = connection.head().unwrap();
        assert_eq!(
            (second.path(), second.body_bytes, second.keep_alive),
            ("/b", 0, false)
        );
        assert!(matches!(connection.head(), Err(NoRequest::Gone)));
    }
}

#[test]
fn what_could_be_read_in_two_ways_is_refused() {
    let long = format!(
        "GET / HTTP/1.1\r\nX: {}\r\n\r\n",
        "x".repeat(HEAD_BYTES_MAX)
    );
    for (sends, status) in [
        ("nonsense\r\n\r\n", 400),
        ("GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", 400),
        (
            "POST / HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n",
            400,
        ),
        ("POST / HTTP/1.1\r\nContent-Length: +1\r\n\r\n", 400),
        (
            "POST / HTTP/1.1\r\nTransfer-Encoding: gzip, chunked\r\n\r\n",
            400,
        ),
        (
            "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n",
            400,
        ),
        (
            "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n",
            400,
        ),
        ("POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n", 400),
        ("POST / HTTP/1.1\r\nContent-Length: 1048577\r\n\r\n", 413),
        (long.as_str(), 431),
    ] {
        match connection(sends, 1000).head() {
            Err(NoRequest::Bad(answer)) => assert_eq!(answer.status, status, "{sends}"),
            other => panic!("{sends}: {other:?}"),
        }
    }
}

#[test]
fn an_answer_has_one_line_for_each_header_and_no_body_after_head() {
    let answer = Answer::text(200, "hello").header("X", "a\r\nSet-Cookie: b");
    for (method, ends) in [
        ("GET", "\r\n\r\nhello"),
        ("HEAD", "Content-Length: 5\r\n\r\n"),
    ] {
        let mut connection = connection(&format!("{method} / HTTP/1.1\r\n\r\n"), 1000);
        connection.head().unwrap();
        connection.answer(&answer, true).unwrap();
        let received = String::from_utf8(connection.socket.received).unwrap();
        assert!(
            received.starts_with("HTTP/1.1 200 OK\r\n") && received.ends_with(ends),
            "{received}"
        );
        assert!(
            received.contains("\r\nX: a  Set-Cookie: b\r\n"),
            "{received}"
        );
    }
}

const CHUNKED: &str =
    "POST / HTTP/1.1\r\nTransfer-Encoding: Chunked\r\nExpect: 100-continue\r\n\r\n";

#[test]
fn a_chunked_body_is_decoded_and_the_next_request_is_found() {
    let sends = format!(
        "{CHUNKED}2;a=b\r\nhe\r\n0A\r\nllo\r\nworld\r\n0\r\nX: y\r\n\r\nGET /b HTTP/1.1\r\n\r\n"
    );
    for piece in [1, 2, 7, 60, 1000] {
        let mut connection = connection(&sends, piece);
        let head = connection.head().unwrap();
        assert_eq!(connection.body(&head).unwrap(), b"hello\r\nworld");
        assert_eq!((head.body_bytes, head.header("X")), (12, None));
        assert_eq!(connection.head().unwrap().path(), "/b");
    }
}

#[test]
fn an_unfinished_chunked_body_is_no_request() {
    let body = "2\r\nok\r\n0\r\n\r\n";
    for end in 0..body.len() {
        let mut connection = connection(&format!("{CHUNKED}{}", &body[..end]), 1);
        assert!(matches!(connection.head(), Err(NoRequest::Gone)), "{end}");
        assert_eq!(connection.socket.received, CONTINUE);
    }
}

#[test]
fn malformed_and_oversized_chunks_are_refused() {
    for (body, status) in [
        ("\r\n", 400),
        ("+2\r\nok\r\n", 400),
        ("0x2\r\nok\r\n", 400),
        (" 2\r\nok\r\n", 400),
        ("2\nok\r\n", 400),
        ("2;a\rb\r\nok\r\n", 400),
        ("2\r\nokay\r\n", 400),
        ("0\r\nGET /a:b HTTP/1.1\r\n\r\n", 400),
        ("10000000000000000\r\n", 400),
        (&"0".repeat(2_000), 400),
        ("1\r\na\r\n100000\r\n", 413),
        (
            &format!(
                "0\r\n{}",
                format!("X: {}\r\n", "x".repeat(1_000)).repeat(2_100)
            ),
            413,
        ),
    ] {
        match connection(&format!("{CHUNKED}{body}"), usize::MAX).head() {
            Err(NoRequest::Bad(answer)) => assert_eq!(answer.status, status, "{body:.40}"),
            other => panic!("{body:.40}: {other:?}"),
        }
    }
}
