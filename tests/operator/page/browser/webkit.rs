//! WebKitGTK, which has Safari's engine. It has no headless mode, so it gets its own X server.

use std::io::{BufRead, BufReader};
use std::net::TcpStream;
use std::process::{Child, Stdio};

use base64::prelude::{BASE64_STANDARD, Engine};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use super::{Browser, driver_command, http_client, own_folder};
use crate::support::{ports, programs, wait};

/// Without this, the toolbar keeps the window wider than a phone.
const NARROW_TOOLBAR: &str = "* { min-width: 0; padding: 0; margin: 0; }";

pub struct Display {
    server: Child,
    name: String,
}

impl Display {
    fn start() -> Self {
        let mut server = programs::command("Xvfb")
            .args(["-displayfd", "1", "-nolisten", "tcp", "-noreset"])
            .args(["-screen", "0", "1400x1000x24"])
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("Xvfb runs: it is in Debian's package xvfb");

        let mut number = String::new();
        let mut output = BufReader::new(server.stdout.as_mut().expect("piped"));
        output.read_line(&mut number).expect("readable");
        assert!(!number.is_empty(), "Xvfb has exited");

        let name = format!(":{}", number.trim());
        Self { server, name }
    }
}

impl Drop for Display {
    fn drop(&mut self) {
        // Unlike SIGKILL, this lets it remove its socket.
        let _ = kill_process(Pid::from_child(&self.server), Signal::TERM);
        let _ = self.server.wait();
    }
}

impl Browser {
    pub fn webkit() -> Self {
        let display = Display::start();
        let address = ports::reserve();
        let profile = own_folder();

        let theme = profile.path().join("gtk-3.0");
        std::fs::create_dir(&theme).expect("created");
        std::fs::write(theme.join("gtk.css"), NARROW_TOOLBAR).expect("written");

        let driver = driver_command("WebKitWebDriver", profile.path())
            .arg(format!("--host={}", address.ip()))
            .arg(format!("--port={}", address.port()))
            .env("DISPLAY", &display.name)
            .env("XDG_CONFIG_HOME", profile.path())
            .env("NO_AT_BRIDGE", "1")
            .env("DBUS_SESSION_BUS_ADDRESS", "disabled:")
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("WebKitWebDriver runs: it is in Debian's package webkit2gtk-driver");

        let mut browser = Self {
            driver,
            http: http_client(),
            session: format!("http://{address}/session"),
            _display: Some(display),
            _profile: profile,
        };
        wait("the driver listens", || TcpStream::connect(address).is_ok());
        browser.begin_session("pageLoadStrategy", json!("normal"));
        browser
    }

    /// Makes the page so many pixels wide.
    pub fn resize_window(&self, width: u32) {
        let size = json!({ "width": width, "height": 900 });
        self.command("/window/rect", size);
        wait("the page has that width", || {
            self.ask("innerWidth") == width
        });
    }

    /// What the window shows, as a PNG file.
    pub fn window_screenshot(&self) -> Vec<u8> {
        // The window has the previous page until this one is painted.
        self.ask("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))");

        let answer = self.http.get(format!("{}/screenshot", self.session)).call();
        let text = answer.and_then(|mut answer| answer.body_mut().read_to_string());
        let answer: Value = serde_json::from_str(&text.expect("an answer")).expect("JSON");

        let picture = answer["value"].as_str().expect("a picture");
        BASE64_STANDARD.decode(picture).expect("base64")
    }
}
