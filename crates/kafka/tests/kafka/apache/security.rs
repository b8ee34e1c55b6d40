//! The manual's settings, against a broker that demands TLS, SASL and ACLs.

use crate::broker::{Brokers, java, succeed};
use crate::cluster::Cluster;
use crate::program::Program;
use crate::support::{World, ports, programs, wait};
use crate::{message, sent_once};

const PAGE: &str = include_str!("../../../../../docs/developers/brokers.md");

struct Guarded {
    cluster: Cluster,
    world: World,
    /// The listener that needs a login. The test itself uses the plain one.
    address: String,
}

impl Guarded {
    fn start() -> Self {
        let world = World::new();
        let mut openssl = programs::command(programs::find("openssl"));
        openssl.args(
            "req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=kafka -addext subjectAltName=IP:127.0.0.1"
                .split(' '),
        );
        succeed(
            openssl
                .args(["-keyout", "key.pem", "-out", "ca.pem"])
                .current_dir(world.path("")),
        );
        let read = |name| std::fs::read_to_string(world.path(name)).expect("readable");
        world.write("broker.pem", &(read("key.pem") + &read("ca.pem")));

        let address = ports::reserve().to_string();
        let properties = format!(
            "ssl.keystore.type=PEM
             ssl.keystore.location={}
             sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
             listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_onceward=\"PASSWORD\";
             listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
             authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
             super.users=User:ANONYMOUS",
            world.path("broker.pem").display()
        );
        let brokers = Brokers::start_with(1, &format!(",SASL_SSL://{address}"), &properties);
        Self {
            cluster: Cluster::on(brokers),
            world,
            address,
        }
    }

    /// The manual's example, with `from` replaced by `to`.
    fn program(&self, from: &str, to: &str) -> Program {
        let (_, example) = PAGE.split_once("```ini\n[kafka]").expect("an example");
        let (example, _) = example.split_once("```").expect("its end");
        let example = example
            .replace(
                "kafka1.example.com:9093,kafka2.example.com:9093",
                &self.address,
            )
            .replace("onceward-orders", "orders")
            .replace("orders", &self.cluster.topic)
            .replace(from, to);

        let [socket, authority, state] =
            ["socket", "ca.pem", "kafka"].map(|name| self.world.path(name));
        Program::with_settings(&format!(
            "socket = {socket:?}\n[kafka]\nssl.ca.location = {authority:?}{example}state_dir = {state:?}"
        ))
    }

    fn tool(&self, class: &str, arguments: &str) {
        let arguments = arguments.replace("orders", &self.cluster.topic);
        succeed(
            java(class)
                .args(["--bootstrap-server", &self.cluster.brokers])
                .args(arguments.split(' ')),
        );
    }

    fn allow(&self, rights: &str) {
        self.tool(
            "org.apache.kafka.tools.AclCommand",
            &format!("--add --allow-principal User:onceward {rights}"),
        );
    }
}

#[test]
#[ignore = "needs Apache Kafka"]
fn the_manuals_example_needs_only_the_manuals_rights_and_waits_for_each() {
    let guarded = Guarded::start();
    let Guarded { cluster, world, .. } = &guarded;
    let _agent = world.start();
    let program = guarded.program("", "");

    let init = |program: &Program| program.spawn("init --from earliest").exits_with(69);
    assert!(init(&guarded.program("PASSWORD", "wrong")).contains("Invalid username or password"));
    assert!(init(&program).contains("TopicAuthorizationFailed"));
    guarded.allow("--operation Read --operation DescribeConfigs --topic orders");
    assert!(init(&program).contains("Read on the group"));
    guarded.allow("--operation Read --group orders");
    program.succeeds("init --from earliest");

    let mut running = program.spawn("run");
    cluster.produce(0, [message("a"), "invalid".into(), message("b")].join("\n"));
    running.logs("cannot write an invalid record");
    running.logs("cannot publish results");
    assert!(cluster.committed() <= 1);

    guarded.allow("--operation Write --topic orders.parked --topic orders.results");
    cluster.wait_until_committed(3);
    sent_once(world, &["a", "b"]);
    wait("both results are published", || {
        cluster.read(".results").len() == 2
    });
    assert_eq!(cluster.read(".parked").len(), 1);
    assert!(!running.log().contains("cannot read cleanup.policy"));
}

#[test]
#[ignore = "needs Apache Kafka"]
fn scram_works_or_the_old_library_is_named_as_the_cause() {
    let guarded = Guarded::start();
    let _agent = guarded.world.start();
    guarded.tool(
        "kafka.admin.ConfigCommand",
        "--alter --entity-type users --entity-name onceward --add-config SCRAM-SHA-512=[password=PASSWORD]",
    );
    guarded.allow("--operation Read --topic orders --group orders");

    let program = guarded.program("\"PLAIN\"", "\"SCRAM-SHA-512\"");
    let mut process = program.spawn("init --from earliest");
    let is_named = process
        .log_when_ended()
        .contains("Kafka 4 refuses SCRAM from librdkafka");
    let said = process.exits_with(if is_named { 69 } else { 0 });
    assert_eq!(said.contains("Authentication failed"), is_named, "{said}");
}
