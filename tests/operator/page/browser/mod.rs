//! A real Chromium, driven as the WebDriver standard says, by the `chromedriver` on `PATH`.
//! `webkit.rs` starts WebKit instead, which lacks the methods that use the devtools.

mod under_load;
mod webkit;

use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use crate::support::{programs, wait, wait_limit};

/// The page hides its buttons after two slow answers, which a busy machine can cause.
pub const NO_TIMEOUTS: &str = "void (AbortController.prototype.abort = () => {})";

pub struct Browser {
    driver: Child,
    http: ureq::Agent,
    session: String,
    _display: Option<webkit::Display>,
    _profile: tempfile::TempDir,
}

/// The user `nobody` if the tests run as root.
///
/// Root's Chromium raises its priority, and starves the agents that it waits for. If it only lacks
/// the capability for that, it lowers the priority of its renderers and cannot restore it.
fn other_user() -> Option<u32> {
    rustix::process::geteuid().is_root().then_some(65534)
}

/// A folder that the browser may write to.
fn own_folder() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    std::os::unix::fs::chown(&folder, other_user(), other_user()).expect("handed over");
    folder
}

fn driver_command(program: &str, home: &Path) -> Command {
    let mut command = programs::command(program);
    if let Some(user) = other_user() {
        command.uid(user).gid(user).current_dir(home);
        for name in [
            "HOME",
            "TMPDIR",
            "XDG_CONFIG_HOME",
            "XDG_CACHE_HOME",
            "XDG_DATA_HOME",
        ] {
            command.env(name, home);
        }
    }
    command
}

fn http_client() -> ureq::Agent {
    ureq::Agent::config_builder()
        .http_status_as_error(false)
        .proxy(None)
        .timeout_global(Some(wait_limit()))
        .build()
        .into()
}

/// Shortens the request, because one with axe-core has 600 kB and would bury the reason.
#[track_caller]
fn assert_success(answer: &Value, request: &str) {
    assert!(
        answer["error"].is_null(),
        "{}: {request:.300}",
        answer["message"]
    );
}

impl Browser {
    /// With a window as wide as the narrowest phone.
    pub fn start() -> Self {
        // With `--port=0`, chromedriver picks a port that is free on IPv6, and exits if that port
        // is taken on IPv4.
        let address = crate::support::ports::reserve();
        let profile = own_folder();
        let mut driver = driver_command("chromedriver", profile.path())
            .arg(format!("--port={}", address.port()))
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("chromedriver runs: it is in Debian's package chromium-driver");
        let mut output = String::new();
        let mut stdout = BufReader::new(driver.stdout.take().expect("piped"));
        while !output.contains("started successfully") {
            assert!(
                stdout.read_line(&mut output).expect("readable") > 0,
                "chromedriver exited:\n{output}"
            );
        }
        let session = format!("http://{address}/session");
        let mut flags: Vec<String> = [
            "--headless",
            "--disable-dev-shm-usage",
            "--disable-gpu",
            "--disable-quic",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
        ]
        .map(Into::into)
        .into();
        flags.push(format!("--user-data-dir={}", profile.path().display()));
        if other_user().is_some() {
            flags.push("--no-sandbox".into()); // root often means a container, which has none
        }
        let mut browser = Self {
            driver,
            http: http_client(),
            session,
            _display: None,
            _profile: profile,
        };

        browser.begin_session("goog:chromeOptions", json!({ "args": flags }));
        browser.set(
            "setDeviceMetricsOverride",
            json!({ "width": 320, "height": 844, "deviceScaleFactor": 1, "mobile": true }),
        );
        browser.run_before_each_page(NO_TIMEOUTS);
        browser
    }

    /// Starts the browser, with one capability of its own.
    fn begin_session(&mut self, capability: &str, value: Value) {
        // The driver has limits of its own, such as 30 s for a script. They end just before the
        // request does, so that the driver's explanation arrives.
        let limit_ms = wait_limit().as_millis() * 9 / 10;
        let options = json!({ "capabilities": { "alwaysMatch": {
            "acceptInsecureCerts": true,
            "timeouts": { "implicit": limit_ms, "script": limit_ms, "pageLoad": limit_ms },
            capability: value,
        } } });

        let answer = self.command("", options);
        let id = answer["sessionId"].as_str().expect("a session");
        self.session = format!("{}/{id}", self.session);
    }

    pub fn run_before_each_page(&self, source: &str) {
        self.devtools(
            "Page.addScriptToEvaluateOnNewDocument",
            json!({ "source": source }),
        );
    }

    #[track_caller]
    fn command(&self, path: &str, body: Value) -> Value {
        let answer = self.post(path, &body);
        assert_success(&answer, &format!("{path} {body}"));
        answer
    }

    /// The driver's answer, which can be an error.
    #[track_caller]
    fn post(&self, path: &str, body: &Value) -> Value {
        let url = format!("{}{path}", self.session);
        let answer = self
            .http
            .post(&url)
            .content_type("application/json")
            .send(body.to_string());
        let text = answer
            .and_then(|mut answer| answer.body_mut().read_to_string())
            .expect("an answer");
        let mut answer: Value = serde_json::from_str(&text).expect("JSON");
        answer["value"].take()
    }

    /// Sets something of the devtools' `Emulation`.
    pub fn set(&self, what: &str, values: Value) {
        self.command(
            "/goog/cdp/execute",
            json!({ "cmd": format!("Emulation.{what}"), "params": values }),
        );
    }

    /// Calls a method of the devtools.
    pub fn devtools(&self, method: &str, values: Value) -> Value {
        self.command(
            "/goog/cdp/execute",
            json!({ "cmd": method, "params": values }),
        )
    }

    /// The whole page as a PNG file.
    pub fn screenshot(&self) -> Vec<u8> {
        let request =
            json!({ "cmd": "Page.captureScreenshot", "params": { "captureBeyondViewport": true } });
        let picture = self.command("/goog/cdp/execute", request);
        BASE64_STANDARD
            .decode(picture["data"].as_str().expect("a picture"))
            .expect("base64")
    }

    pub fn open(&self, url: &str) {
        self.command("/url", json!({ "url": url }));
    }

    /// What an expression of JavaScript has as its value.
    #[track_caller]
    pub fn ask(&self, expression: &str) -> Value {
        self.command(
            "/execute/sync",
            json!({ "script": format!("return {expression}"), "args": [] }),
        )
    }

    #[track_caller]
    pub fn is(&self, expression: &str) -> bool {
        self.ask(&format!("Boolean({expression})")) == true
    }

    /// A page's elements exist before its style sheet has arrived, but not in their sizes and
    /// places.
    #[track_caller]
    pub fn wait_until_loaded(&self) {
        wait("the page is loaded", || {
            self.is("document.readyState === 'complete'")
        });
    }

    /// Waits for a loaded page with such an element. A script can fail while pages change.
    #[track_caller]
    pub fn wait_for(&self, selector: &str) {
        let script = "return document.readyState === 'complete' && document.querySelector(arguments[0]) !== null";
        let request = json!({ "script": script, "args": [selector] });
        wait(selector, || self.post("/execute/sync", &request) == true);
    }

    /// Clicks on the first element that fits a CSS selector, once a question's buttons take clicks.
    #[track_caller]
    pub fn click(&self, selector: &str) {
        self.find(selector);
        self.ask("document.getAnimations().forEach(one => one.finish())");
        self.act_on(selector, "click", json!({}));
    }

    /// Presses the mouse button at a point of the window, whatever is there.
    pub fn click_at(&self, x: &Value, y: &Value) {
        let actions = json!([
            { "type": "pointerMove", "x": x, "y": y },
            { "type": "pointerDown", "button": 0 },
            { "type": "pointerUp", "button": 0 },
        ]);
        self.command(
            "/actions",
            json!({ "actions": [{ "type": "pointer", "id": "mouse", "actions": actions }] }),
        );
    }

    /// Presses the browser's own Back button.
    pub fn go_back(&self) {
        self.command("/back", json!({}));
    }

    #[track_caller]
    pub fn write(&self, selector: &str, text: &str) {
        self.act_on(selector, "value", json!({ "text": text }));
    }

    /// Finds the element again if the page's refresh has replaced it before the action.
    #[track_caller]
    fn act_on(&self, selector: &str, action: &str, body: Value) {
        let mut answer = Value::Null;
        wait(&format!("{selector} stays in place"), || {
            answer = self.post(&format!("/element/{}/{action}", self.find(selector)), &body);
            answer["error"] != "stale element reference"
        });
        assert_success(&answer, &format!("{action} {selector}"));
    }

    #[track_caller]
    fn find(&self, selector: &str) -> String {
        let found = self.command(
            "/element",
            json!({ "using": "css selector", "value": selector }),
        );
        self.wait_until_loaded();
        let id = found
            .as_object()
            .and_then(|one| one.values().next())
            .and_then(Value::as_str);
        id.expect("an element").to_owned()
    }

    /// Clicks, and returns the CSV file that the browser saves.
    pub fn download(&self, selector: &str) -> String {
        let folder = own_folder();
        let behavior = json!({ "behavior": "allow", "downloadPath": folder.path() });
        self.command(
            "/goog/cdp/execute",
            json!({ "cmd": "Browser.setDownloadBehavior", "params": behavior }),
        );
        self.click(selector);
        let saved = || {
            let mut files = folder
                .path()
                .read_dir()
                .ok()?
                .flatten()
                .map(|file| file.path());
            let file =
                files.find(|file| file.extension().is_some_and(|extension| extension == "csv"))?;
            std::fs::read_to_string(file)
                .ok()
                .filter(|text| !text.is_empty())
        };
        wait("the file is saved", || saved().is_some());
        saved().expect("saved")
    }

    /// Presses keys one after another, wherever the focus is.
    pub fn press(&self, keys: &str) {
        let each = |key: char| {
            [
                json!({ "type": "keyDown", "value": key }),
                json!({ "type": "keyUp", "value": key }),
            ]
        };
        let actions: Vec<Value> = keys.chars().flat_map(each).collect();
        self.command(
            "/actions",
            json!({ "actions": [{ "type": "key", "id": "keys", "actions": actions }] }),
        );
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.http.delete(&self.session).call(); // ends the browser
        let _ = self.driver.kill();
        let _ = self.driver.wait();
    }
}
