//! The HTTP server reads the same requests however their bytes are split into packets.
#![no_main]

use std::io::{self, Read, Write};
use std::time::Duration;

use onceward_wire::{Connection, Socket};

struct Packets<'a> {
    bytes: &'a [u8],
    size: u64,
}

impl Read for Packets<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.bytes.by_ref().take(self.size).read(buffer)
    }
}

impl Write for Packets<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        Ok(bytes.len())
    }
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Socket for Packets<'_> {
    fn set_read_timeout(&self, _: Option<Duration>) -> io::Result<()> {
        Ok(())
    }
}

fn requests(packets: Packets<'_>) -> Vec<String> {
    let timeout = Duration::from_secs(3_600);
    let (mut connection, mut requests) = (Connection::new(packets, timeout, timeout), Vec::new());
    while let Ok(head) = connection.head() {
        let Ok(body) = connection.body(&head) else {
            break;
        };
        assert_eq!(body.len(), head.body_bytes);
        requests.push(format!(
            "{} {} {:?} {body:?}",
            head.method,
            head.path(),
            Vec::from_iter(head.parameters())
        ));
    }
    requests
}

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    assert_eq!(
        requests(Packets { bytes, size: 7 }),
        requests(Packets {
            bytes,
            size: u64::MAX
        })
    );
    let _ = onceward_wire::post(Packets { bytes, size: 7 }, "/", &[], b"{}");
});
