//! The two proxies of docs/administrators/phones.md. Real Caddy runs that page's Caddyfile with
//! a local certificate authority. It also stands in for Tailscale Serve, by sending its headers.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::process::Child;

use serde_json::json;

use super::Page;
use super::browser::Browser;
use super::lists::{clinic, go};
use crate::support::{manual, ports, programs, wait};

const TOKEN: &str = "0123456789abcdef0123456789abcdef";
const NUMBER: &str = "010-2000-0001";

/// What `ipn/ipnlocal/serve.go` of Tailscale sends. Like Caddy, it also keeps `Host`, and sets
/// `X-Forwarded-Host` and `X-Forwarded-Proto`.
const TAILSCALE_HEADERS: &str = "{
    header_up -Via
    header_up X-Forwarded-For 100.64.0.2
    header_up Tailscale-User-Login owner@example.com
    header_up Tailscale-User-Name =?utf-8?q?=EA=B9=80?=
    header_up Tailscale-User-Profile-Pic \"\"
    header_up Tailscale-Headers-Info https://tailscale.com/s/serve-headers
}";

fn documented() -> String {
    let page = fs::read_to_string(manual::path("docs/administrators/phones.md")).expect("text");
    let mut blocks = page.split("```");
    let caddyfile = blocks.find_map(|block| block.strip_prefix("caddyfile\n"));
    caddyfile.expect("the example").to_owned()
}

/// Tailscale also forwards a request whose `Host` is not the certificate's name.
fn like_tailscale() -> String {
    documented()
        .replace(":7780", &format!(":7780 {TAILSCALE_HEADERS}"))
        .replace("messages.example.com", "localhost, messages.example.com")
}

struct Proxied {
    page: Page,
    url: String,
    caddy: Child,
}

impl Proxied {
    fn start(caddyfile: &str) -> Self {
        let port = ports::reserve().port();
        let url = format!("https://messages.localhost:{port}");
        let page = Page::with(|world| {
            clinic(world);
            world.write("token", TOKEN);
            fs::set_permissions(world.path("token"), PermissionsExt::from_mode(0o600))
                .expect("set");
            let settings = fs::read_to_string(world.path("onceward.toml")).expect("text");
            let listen = format!("[listen]\npublic_url = '{url}'\ntoken = 'file:token'\n");
            world.write("onceward.toml", &settings.replace("[listen]\n", &listen));
        });

        // Without HTTP/3, because the port is reserved only for TCP.
        let options = format!(
            "{{
             local_certs
             skip_install_trust
             default_bind 127.0.0.1
             https_port {port}
             auto_https disable_redirects
             servers {{
                 protocols h1 h2
             }}"
        );
        let caddyfile = caddyfile
            .replacen('{', &options, 1)
            .replace("messages.example.com", "messages.localhost")
            .replace("127.0.0.1:7780", &page.address.to_string());
        page.world.write("Caddyfile", &caddyfile);

        let folder = page.world.folder.path();
        let caddy = programs::command(programs::find("caddy"))
            .arg("run")
            .current_dir(folder)
            .envs(["HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME"].map(|name| (name, folder)))
            .stderr(File::create(folder.join("caddy.log")).expect("created"))
            .spawn()
            .expect("Caddy runs");

        let mut proxied = Self { page, url, caddy };
        wait("Caddy has its certificate", || {
            let end = proxied.caddy.try_wait().expect("a status");
            assert!(end.is_none(), "{}", proxied.log());
            proxied.status("/", &[]) == 401
        });
        proxied
    }

    fn log(&self) -> String {
        fs::read_to_string(self.page.world.path("caddy.log")).expect("text")
    }

    /// The path of a new login link.
    fn link(&self) -> String {
        let done = self
            .page
            .world
            .command(&["page", "--name", "민지", "--send-lists"]);
        let path = done.out.trim().strip_prefix(&self.url);
        path.expect("a public link").to_owned()
    }

    /// The status of a GET, or 0 without a connection or a valid certificate.
    fn status(&self, path: &str, headers: &[&str]) -> u16 {
        let output = programs::command("curl")
            .current_dir(self.page.world.folder.path())
            .args("-s --noproxy * -o /dev/null -w %{http_code}".split(' '))
            .args(["--cacert", "caddy/pki/authorities/local/root.crt"])
            .args(headers.iter().flat_map(|header| ["-H", *header]))
            .arg(format!("{}{path}", self.url))
            .output()
            .expect("curl runs");
        String::from_utf8_lossy(&output.stdout).parse().unwrap_or(0)
    }
}

impl Drop for Proxied {
    fn drop(&mut self) {
        let _ = self.caddy.kill();
        let _ = self.caddy.wait();
    }
}

#[test]
#[ignore = "needs Caddy, curl, Chromium and chromedriver"]
fn a_phone_signs_in_uploads_a_list_and_stops_sending() {
    let browser = Browser::start();
    browser.set(
        "setDeviceMetricsOverride",
        json!({ "width": 375, "height": 667, "deviceScaleFactor": 1, "mobile": true }),
    );

    for caddyfile in [documented(), like_tailscale()] {
        let proxied = Proxied::start(&caddyfile);
        let world = &proxied.page.world;
        browser.open(&format!("{}{}", proxied.url, proxied.link()));
        browser.click(".ask .main");
        wait("the home page", || {
            browser.is("document.querySelector('#needs')")
        });

        world.write("list.csv", &format!("Name,Phone\nKim,{NUMBER}\n"));
        browser.open(&format!("{}/send", proxied.url));
        browser.write("[name=file]", &world.path("list.csv").to_string_lossy());
        go(&browser, "main .main", &["Kim"]);
        browser.write("[name=text]", "Hello #{Name}");
        browser.click("[value=notice]");
        go(&browser, "main .main", &["Hello Kim"]);
        go(&browser, "[name=confirm]", &[]);
        wait("the list is sent", || world.count("SENT") == 1);

        browser.open(&format!("{}/stop", proxied.url));
        go(&browser, ".ask .main", &[]);
        let who = world.rows("inbox", "SELECT who FROM audit WHERE did = 'PAUSE'");
        assert!(who.starts_with("민지 ("), "{who}");
    }
}

#[test]
#[ignore = "needs Caddy and curl"]
fn neither_proxy_reaches_the_api() {
    let bearer = format!("Authorization: Bearer {TOKEN}");
    let caddy = Proxied::start(&documented());
    let tailscale = Proxied::start(&like_tailscale());

    for path in ["/v1/status", "/metrics", "/readyz"] {
        assert_eq!(caddy.status(path, &[&bearer]), 404, "{path}");
        assert_eq!(tailscale.status(path, &[&bearer]), 404, "{path}");
        assert_eq!(
            tailscale.status(path, &[&bearer, "Host: localhost"]),
            421,
            "{path}"
        );
    }
}

#[test]
#[ignore = "needs Caddy and curl"]
fn the_filter_keeps_numbers_and_links_out_of_the_log_while_the_agent_is_stopped() {
    let unfiltered = documented().replace("request delete", "");

    for (caddyfile, leaks) in [(documented(), false), (unfiltered, true)] {
        let mut proxied = Proxied::start(&caddyfile);
        let link = proxied.link();
        proxied.page.agent.terminate();
        proxied.page.agent.wait_for_end();

        let search = format!("/list?q={NUMBER}");
        let referer = format!("Referer: {}{search}", proxied.url);
        for path in [&link, &search] {
            assert_eq!(proxied.status(path, &[&referer]), 502);
        }
        wait("both failures are logged", || {
            proxied.log().matches("\"status\":502").count() == 2
        });

        let log = proxied.log();
        assert_eq!(log.contains(NUMBER), leaks, "{log}");
        assert_eq!(log.contains(&link), leaks, "{log}");
    }
}
