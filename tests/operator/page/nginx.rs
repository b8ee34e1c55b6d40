//! An agent behind nginx with TLS, configured as docs/administrators/install.md shows. Only names,
//! ports and file paths differ.

use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::process::Child;

use super::Page;
use super::html::Answer;
use crate::support::{World, programs, wait};

/// Browsers and curl resolve this name to loopback by themselves.
const HOST: &str = "messages.localhost";
/// Both the API token and the webhook secret.
pub const SECRET: &str = "0123456789abcdef0123456789abcdef";

pub struct Proxied {
    pub page: Page,
    pub url: String,
    nginx: Child,
}

impl Proxied {
    /// `edit` can introduce a mistake into the documented configuration.
    pub fn start(edit: impl FnOnce(&str, &World) -> String) -> Self {
        let address = crate::support::ports::reserve();
        let url = format!("https://{HOST}:{}", address.port());
        let page = Page::with(|world| configure_agent(world, &url));
        let world = &page.world;
        let certified =
            rcgen::generate_simple_self_signed([HOST.to_owned()]).expect("a certificate");
        world.write("fullchain.pem", &certified.cert.pem());
        world.write("privkey.pem", &certified.signing_key.serialize_pem());

        let mut blocks = include_str!("../../../docs/administrators/install.md").split("```");
        let server = edit(
            blocks
                .find_map(|block| block.strip_prefix("nginx\n"))
                .expect("the example"),
            world,
        )
        .replace("listen 443 ", &format!("listen {address} "))
        .replace("/etc/letsencrypt/live/messages.example.com/", "")
        .replace("/var/log/nginx/", "")
        .replace("messages.example.com", HOST)
        .replace("127.0.0.1:7780", &page.address.to_string());
        assert_eq!(
            server.matches("listen ").count(),
            server.matches("listen 127.").count()
        );
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|name| format!("{name}_temp_path {name};"))
            .concat();
        let process = "daemon off; master_process off; pid nginx.pid; error_log stderr; events {}";
        world.write(
            "nginx.conf",
            &format!("{process} http {{ access_log access.log; {temporary} {server} }}"),
        );
        let mut command = programs::command("nginx");
        command
            .args(["-e", "stderr", "-c", "nginx.conf", "-p"])
            .arg(world.folder.path());
        let mut proxied = Self {
            nginx: command.spawn().expect("nginx is on PATH"),
            page,
            url,
        };
        wait("nginx listens", || {
            assert!(
                proxied.nginx.try_wait().expect("a status").is_none(),
                "nginx has ended"
            );
            TcpStream::connect(address).is_ok()
        });
        proxied
    }

    /// The path of a new login link.
    pub fn link(&self) -> String {
        self.page
            .world
            .command(&["page"])
            .out
            .trim()
            .strip_prefix(&self.url)
            .expect("a public link")
            .to_owned()
    }

    /// Verifies the certificate, and keeps cookies between calls.
    pub fn curl(&self, path: &str, arguments: &[&str]) -> Answer {
        let output = programs::command("curl")
            .current_dir(self.page.world.folder.path())
            .args(
                "-sSi --noproxy * --path-as-is --cacert fullchain.pem -b jar -c jar -H Expect:"
                    .split(' '),
            )
            .args(arguments)
            .arg(format!("{}{path}", self.url))
            .output()
            .expect("curl runs");
        let text = String::from_utf8_lossy(&output.stdout);
        let (head, body) = text
            .split_once("\r\n\r\n")
            .unwrap_or_else(|| panic!("{output:?}"));
        Answer {
            status: head[9..12].parse().expect("a status"),
            head: head.to_owned(),
            body: body.to_owned(),
        }
    }
}

impl Drop for Proxied {
    fn drop(&mut self) {
        let _ = self.nginx.kill();
        let _ = self.nginx.wait();
    }
}

fn configure_agent(world: &World, url: &str) {
    world.write("secret", SECRET);
    std::fs::set_permissions(world.path("secret"), PermissionsExt::from_mode(0o600)).expect("set");
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    let settings = settings.replace(
        "[listen]\n",
        &format!("[listen]\npublic_url = '{url}'\ntoken = 'file:secret'\n"),
    );
    let reports = "webhook_secret = 'file:secret'\nmessage_id = '/id'\nstate = '/state'\ndelivered = ['ok']\nundelivered = ['no']";
    world.write(
        "onceward.toml",
        &format!("{settings}[destination.reports]\n{reports}\n"),
    );
}
