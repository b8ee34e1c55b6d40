//! Apache Kafka's own brokers, on loopback. `.ci/install kafka-broker` fetches their jars.

use std::fs::File;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use crate::support::{ports, programs, wait};

/// Any 16 bytes in base64.
const CLUSTER_ID: &str = "b25jZXdhcmQtdGVzdC1pZA";

/// Each node is a broker and a controller.
pub struct Brokers {
    nodes: Vec<Node>,
    folder: tempfile::TempDir,
}

struct Node {
    port: u16,
    process: Option<Child>,
}

/// A program of Kafka's, with a JVM that starts quickly.
pub fn java(class: &str) -> Command {
    let jars = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/tools/kafka/libs");
    assert!(jars.exists(), "run `.ci/install kafka-broker`");

    let mut java = programs::command(programs::find("java"));
    java.args([
        "-Xmx512m",
        "-XX:+UseSerialGC",
        "-XX:TieredStopAtLevel=1",
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
    ]);
    java.arg("-cp").arg(jars.join("*")).arg(class);
    java
}

#[track_caller]
pub fn succeed(command: &mut Command) {
    let output = command.output().expect("it runs");
    assert!(output.status.success(), "{output:?}");
}

impl Brokers {
    pub fn start(count: usize) -> Self {
        Self::start_with(count, "", "")
    }

    /// `listeners` begins with a comma, and follows the plain one. `properties` override the
    /// others.
    pub fn start_with(count: usize, listeners: &str, properties: &str) -> Self {
        let nodes = Vec::from_iter((0..count).map(|_| Node {
            port: ports::reserve().port(),
            process: None,
        }));
        let mut brokers = Self {
            nodes,
            folder: tempfile::tempdir().expect("a folder"),
        };

        let controllers = Vec::from_iter((0..count).map(|_| ports::reserve()));
        let voters = controllers
            .iter()
            .enumerate()
            .map(|(node, address)| format!("{node}@{address}"));
        let voters = Vec::from_iter(voters).join(",");
        let in_sync = count.min(2);

        for (node, controller) in controllers.iter().enumerate() {
            let text = format!(
                "process.roles=broker,controller
                 node.id={node}
                 controller.quorum.voters={voters}
                 listeners=PLAINTEXT://127.0.0.1:{},CONTROLLER://{controller}{listeners}
                 controller.listener.names=CONTROLLER
                 listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL
                 log.dirs={}
                 log.cleaner.dedupe.buffer.size=2097152
                 min.insync.replicas={in_sync}
                 offsets.topic.replication.factor={count}
                 offsets.topic.num.partitions=1
                 transaction.state.log.replication.factor={count}
                 transaction.state.log.num.partitions=1
                 transaction.state.log.min.isr={in_sync}
                 group.initial.rebalance.delay.ms=0
                 {properties}",
                brokers.nodes[node].port,
                brokers.path(node, "data").display()
            );
            let file = brokers.path(node, "properties");
            std::fs::write(&file, text).expect("written");
            succeed(
                java("kafka.tools.StorageTool")
                    .args(["format", "-t", CLUSTER_ID, "-c"])
                    .arg(file),
            );
        }

        (0..count).for_each(|node| brokers.spawn(node));
        (0..count).for_each(|node| brokers.wait_for(node));
        brokers
    }

    pub fn addresses(&self) -> String {
        Vec::from_iter(
            self.nodes
                .iter()
                .map(|node| format!("127.0.0.1:{}", node.port)),
        )
        .join(",")
    }

    pub fn count(&self) -> usize {
        self.nodes.len()
    }

    pub fn path(&self, node: usize, name: &str) -> PathBuf {
        self.folder.path().join(format!("{node}.{name}"))
    }

    pub fn kill(&mut self, node: usize) {
        if let Some(mut process) = self.nodes[node].process.take() {
            let _ = process.kill().and_then(|()| process.wait());
        }
    }

    pub fn restart(&mut self, node: usize) {
        self.spawn(node);
        self.wait_for(node);
    }

    fn spawn(&mut self, node: usize) {
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.path(node, "log"))
            .expect("a log");
        let mut broker = java("kafka.Kafka");
        broker
            .arg(self.path(node, "properties"))
            .stdout(log.try_clone().expect("a copy"))
            .stderr(log);
        self.nodes[node].process = Some(broker.spawn().expect("it runs"));
    }

    /// A broker listens once the controller has accepted it.
    fn wait_for(&mut self, node: usize) {
        let Node { port, process } = &mut self.nodes[node];
        wait("the broker listens", || {
            assert_eq!(
                process
                    .as_mut()
                    .expect("started")
                    .try_wait()
                    .expect("a child"),
                None
            );
            TcpStream::connect(("127.0.0.1", *port)).is_ok()
        });
    }
}

impl Drop for Brokers {
    fn drop(&mut self) {
        for node in 0..self.count() {
            self.kill(node);
            let log = std::fs::read_to_string(self.path(node, "log")).unwrap_or_default();
            log.lines()
                .rev()
                .take(15)
                .for_each(|line| println!("broker {node}: {line}"));
        }
    }
}
