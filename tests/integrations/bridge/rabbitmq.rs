//! A RabbitMQ server for one test: on loopback, in a folder of its own, and gone with the test.

use std::fs::File;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use crate::support::{ports, programs, wait};

pub struct RabbitMq {
    folder: tempfile::TempDir,
    /// Its own, with TLS, for epmd (which tells Erlang programs where others are) and for other
    /// Erlang programs.
    ports: [u16; 4],
    /// For the test.
    pub free_port: u16,
    children: Vec<Child>,
    /// The conda environment that has RabbitMQ and Erlang. `None` selects the system's
    /// installation.
    prefix: Option<PathBuf>,
}

impl RabbitMq {
    /// Starts the system's RabbitMQ, which is 3.10 on Debian 12.
    pub fn start() -> Self {
        Self::launch(None)
    }

    /// Starts the RabbitMQ 4 that `.ci/run` installs.
    pub fn start_version_4() -> Self {
        let prefix = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/tools/rabbitmq4");
        assert!(
            prefix.exists(),
            "run `micromamba create -p {} -c conda-forge rabbitmq-server=4.2`",
            prefix.display()
        );
        Self::launch(Some(prefix))
    }

    fn launch(prefix: Option<PathBuf>) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let [ports @ .., free_port] = [(); 5].map(|()| ports::reserve().port());
        let mut server = Self {
            folder,
            ports,
            free_port,
            children: Vec::new(),
            prefix,
        };
        server.make_certificate();
        let epmd = server
            .run(&programs::find("epmd"))
            .args(["-address", "127.0.0.1"])
            .spawn()
            .expect("epmd runs");
        server.children.push(epmd);
        let log = File::create(server.folder.path().join("log")).expect("made");
        let started = server
            .run(&server.program("rabbitmq-server"))
            .stdout(log)
            .spawn();
        server
            .children
            .push(started.expect("rabbitmq-server is installed"));
        wait("RabbitMQ listens", || {
            ports[..2]
                .iter()
                .all(|port| TcpStream::connect(("127.0.0.1", *port)).is_ok())
        });
        server
    }

    pub fn address(&self) -> String {
        format!("amqp://guest:guest@127.0.0.1:{}/%2f", self.ports[0])
    }

    /// The same with TLS. Whoever uses it has to trust [`RabbitMq::certificate`].
    pub fn tls_address(&self) -> String {
        format!("amqps://guest:guest@localhost:{}/%2f", self.ports[1])
    }

    pub fn certificate(&self) -> PathBuf {
        self.folder.path().join("certificate.pem")
    }

    fn make_certificate(&self) {
        let made =
            rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
        let (certificate, key) = (self.certificate(), self.folder.path().join("key.pem"));
        let settings = format!(
            "listeners.ssl.1 = 127.0.0.1:{}\nssl_options.certfile = {}\nssl_options.keyfile = {}\n",
            self.ports[1],
            certificate.display(),
            key.display()
        );
        let (pem, key_pem) = (made.cert.pem(), made.signing_key.serialize_pem());
        for (path, text) in [
            (certificate, pem),
            (key, key_pem),
            (self.folder.path().join("rabbitmq.conf"), settings),
        ] {
            std::fs::write(path, text).expect("written");
        }
    }

    /// Runs `rabbitmqctl`, which takes a second.
    #[track_caller]
    pub fn ctl(&self, arguments: &[&str]) -> String {
        let done = self
            .run(&self.program("rabbitmqctl"))
            .arg("-q")
            .args(arguments)
            .output()
            .expect("it runs");
        let text = String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned();
        assert!(done.status.success(), "{arguments:?}: {text}");
        text
    }

    /// The queues, each with the number of its messages: `orders\t3`.
    pub fn queues(&self) -> String {
        self.ctl(&["list_queues", "--no-table-headers", "name", "messages"])
    }

    /// Runs a command of `client.py`, and returns its output.
    #[track_caller]
    pub fn client(&self, arguments: &[&str]) -> String {
        // the interpreter that sees the distribution's python3-pika
        let done = programs::command("/usr/bin/python3")
            .args([
                concat!(
                    env!("CARGO_MANIFEST_DIR"),
                    "/tests/integrations/bridge/client.py"
                ),
                &self.address(),
            ])
            .args(arguments)
            .output()
            .expect("Python runs");
        assert!(
            done.status.success(),
            "{arguments:?}: {}",
            String::from_utf8_lossy(&done.stderr)
        );
        String::from_utf8_lossy(&done.stdout).trim().to_owned()
    }

    fn program(&self, name: &str) -> PathBuf {
        match &self.prefix {
            Some(prefix) => prefix.join("lib/rabbitmq/sbin").join(name),
            None => programs::rabbitmq(name),
        }
    }

    fn run(&self, program: &Path) -> Command {
        let folder: &Path = self.folder.path();
        // Idle schedulers would otherwise spin.
        let flags =
            "-kernel inet_dist_use_interface {127,0,0,1} +sbwt none +sbwtdcpu none +sbwtdio none";
        let mut command = programs::command(program);
        if let Some(prefix) = &self.prefix {
            command.env("PATH", format!("{}/bin:/usr/bin:/bin", prefix.display()));
        }
        command
            .env("HOME", folder) // has the password of Erlang programs
            .env("ERL_EPMD_ADDRESS", "127.0.0.1")
            .env("ERL_EPMD_PORT", self.ports[2].to_string())
            .env(
                "RABBITMQ_NODENAME",
                format!("test{}@localhost", self.ports[0]),
            )
            .env("RABBITMQ_NODE_IP_ADDRESS", "127.0.0.1")
            .env("RABBITMQ_NODE_PORT", self.ports[0].to_string())
            .env("RABBITMQ_DIST_PORT", self.ports[3].to_string())
            .env("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", flags)
            .env("RABBITMQ_CTL_ERL_ARGS", flags)
            .env("RABBITMQ_MNESIA_BASE", folder.join("data"))
            .env("RABBITMQ_LOG_BASE", folder)
            .env("RABBITMQ_LOGS", "-")
            .env("RABBITMQ_CONF_ENV_FILE", "/dev/null")
            .env("RABBITMQ_CONFIG_FILE", folder.join("rabbitmq"))
            .env("RABBITMQ_ENABLED_PLUGINS_FILE", folder.join("plugins"))
            // the server is the child itself, not a script before it
            .env("RUNNING_UNDER_SYSTEMD", "1")
            .stdin(Stdio::null());
        command
    }
}

impl Drop for RabbitMq {
    fn drop(&mut self) {
        for child in self.children.iter_mut().rev() {
            let _ = child.kill();
            let _ = child.wait();
        }
        if std::thread::panicking() {
            let log = std::fs::read_to_string(self.folder.path().join("log")).unwrap_or_default();
            println!(
                "{}",
                log.lines().rev().take(30).collect::<Vec<_>>().join("\n")
            );
        }
    }
}
