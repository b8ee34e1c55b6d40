//! librdkafka's configuration: the properties that an operator may set, and those that the
//! guarantees depend on.
//!
//! Operators' properties are checked against an allowlist, because librdkafka has aliases and gains
//! properties with each release.

use std::collections::BTreeMap;

use rdkafka::ClientConfig;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::error::KafkaError;
use serde::Deserialize;
use toml::{Table, Value};

use crate::error::Error;

const ALLOWED_PREFIXES: &[&str] = &[
    "ssl.",
    "sasl.",
    "https.",
    "socket.",
    "reconnect.",
    "broker.address.",
];
const ALLOWED_FOR_BOTH: &[&str] = &[
    "bootstrap.servers",
    "security.protocol",
    "enable.ssl.certificate.verification",
    "client.id",
    "client.rack",
    "connections.max.idle.ms",
    "message.max.bytes",
    "metadata.max.age.ms",
    "topic.metadata.refresh.interval.ms",
    "debug",
];
const ALLOWED_FOR_CONSUMER: &[&str] = &[
    "session.timeout.ms",
    "heartbeat.interval.ms",
    "max.poll.interval.ms",
    "fetch.wait.max.ms",
];
const ALLOWED_FOR_PRODUCER: &[&str] = &["compression.type"];

/// The validated `[kafka]` section.
#[derive(Deserialize)]
#[serde(try_from = "Table")]
pub struct Properties(BTreeMap<String, String>);

impl TryFrom<Table> for Properties {
    type Error = String;

    fn try_from(table: Table) -> Result<Self, String> {
        let mut properties = Self(BTreeMap::new());
        properties
            .add("", table)
            .and_then(|()| properties.check_connection())
            .map_err(|problem| format!("[kafka] {problem}"))?;

        Ok(properties)
    }
}

impl Properties {
    pub fn consumer(&self, group: &str) -> ClientConfig {
        let mut config = self.without(ALLOWED_FOR_PRODUCER);
        config
            .set("group.id", group)
            .set("enable.auto.commit", "false")
            .set("enable.auto.offset.store", "false")
            .set("auto.offset.reset", "error")
            .set("isolation.level", "read_committed")
            .set("check.crcs", "true")
            .set("enable.partition.eof", "true")
            .set("partition.assignment.strategy", "range") // `Group` relies on eager rebalancing
            .set("queued.max.messages.kbytes", "16384");
        config
    }

    pub fn producer(&self) -> ClientConfig {
        let mut config = self.without(ALLOWED_FOR_CONSUMER);
        config
            .set("acks", "all")
            .set("enable.idempotence", "true")
            .set("partitioner", "murmur2_random") // the same partition for a key as in Java clients
            .set("linger.ms", "1")
            .set("message.timeout.ms", "20000")
            // so that a missing topic is reported as such, not as a timeout
            .set("topic.metadata.propagation.max.ms", "10000");
        config
    }

    pub fn admin(&self) -> ClientConfig {
        let mut config = self.without(&[ALLOWED_FOR_CONSUMER, ALLOWED_FOR_PRODUCER].concat());
        config.set_log_level(RDKafkaLogLevel::Emerg); // the consumer reports the same errors
        config.set("allow.auto.create.topics", "false"); // asking about a topic would create it
        config
    }

    /// Warns if SCRAM is used with an old librdkafka. That sends a wrong nonce, which newer brokers
    /// report as a wrong password.
    pub fn warn_of_old_scram(&self) {
        const FIRST_CORRECT: u32 = 0x02_06_01;

        let mut mechanisms = self
            .0
            .iter()
            .filter(|(name, _)| name.starts_with("sasl.mechanism"));
        let uses_scram = mechanisms.any(|(_, value)| value.to_uppercase().starts_with("SCRAM"));

        let (_, version) = rdkafka::util::get_rdkafka_version();
        let packed_version = version
            .split(['.', '-'])
            .take(3)
            .map(|number| number.parse::<u32>().unwrap_or(0))
            .fold(0, |all, number| all << 8 | number);

        if uses_scram && packed_version < FIRST_CORRECT {
            eprintln!(
                "warning: Kafka 4 refuses SCRAM from librdkafka {version}, and reports invalid credentials even for the right password. \
                 Use sasl.mechanism = \"PLAIN\" with SASL_SSL, or librdkafka 2.6.1 or later"
            );
        }
    }

    /// The defaults, overridden by the operator's properties other than `excluded`.
    fn without(&self, excluded: &[&str]) -> ClientConfig {
        let log_level = if self.0.contains_key("debug") {
            RDKafkaLogLevel::Debug
        } else {
            RDKafkaLogLevel::Warning
        };

        let mut config = ClientConfig::new();
        config
            .set_log_level(log_level)
            .set("client.id", "onceward-kafka")
            .set("socket.keepalive.enable", "true")
            .set("socket.nagle.disable", "true")
            .set("topic.metadata.refresh.interval.ms", "60000")
            .set("ssl.endpoint.identification.algorithm", "https");
        if is_supported("enable.metrics.push", "false") {
            config.set("enable.metrics.push", "false");
        }

        let properties = self.0.clone().into_iter();
        config.extend(properties.filter(|(name, _)| !excluded.contains(&name.as_str())));
        config
    }

    /// Adds the properties of a table. TOML reads an unquoted `a.b` as nested tables, which this
    /// flattens again.
    fn add(&mut self, prefix: &str, table: Table) -> Result<(), String> {
        for (key, value) in table {
            let name = format!("{prefix}{}", key.escape_debug());
            match value {
                Value::Table(nested) => self.add(&format!("{name}."), nested)?,
                Value::String(text) => self.set(&name, text)?,
                Value::Integer(number) => self.set(&name, number.to_string())?,
                Value::Boolean(flag) => self.set(&name, flag.to_string())?,
                _ => return Err(format!("{name} must be a string, an integer or a boolean")),
            }
        }
        Ok(())
    }

    fn set(&mut self, name: &str, value: String) -> Result<(), String> {
        let allowed = [ALLOWED_FOR_BOTH, ALLOWED_FOR_CONSUMER, ALLOWED_FOR_PRODUCER].concat();
        let has_allowed_prefix = ALLOWED_PREFIXES
            .iter()
            .any(|prefix| name.starts_with(prefix));
        if !allowed.contains(&name) && !has_allowed_prefix {
            return Err(format!(
                "{name} cannot be set. To keep the delivery guarantees, only these properties are passed on: {}*, {}",
                ALLOWED_PREFIXES.join("*, "),
                allowed.join(", ")
            ));
        }

        // librdkafka would print its configuration, and does not redact the OAuth client secret.
        if name == "debug"
            && ["conf", "all"]
                .iter()
                .any(|context| value.to_lowercase().contains(context))
        {
            return Err(
                "debug cannot include conf or all, which log secrets. Try \"broker,security,cgrp\""
                    .into(),
            );
        }

        if !is_supported(name, &value) {
            let (_, version) = rdkafka::util::get_rdkafka_version();
            return Err(format!(
                "{name}: librdkafka {version} does not support this property or its value. See `kcat -X list`"
            ));
        }

        match self.0.insert(name.to_owned(), value) {
            Some(_) => Err(format!("{name} is set twice")),
            None => Ok(()),
        }
    }

    /// Requires the servers, and a protocol that uses the given TLS and SASL properties. librdkafka
    /// would ignore unused ones, and connect without them.
    fn check_connection(&self) -> Result<(), String> {
        let servers = self.0.get("bootstrap.servers");
        if servers.is_none_or(|servers| servers.trim().is_empty()) {
            return Err("bootstrap.servers is required".into());
        }

        let protocol = self
            .0
            .get("security.protocol")
            .map(|name| name.to_lowercase())
            .unwrap_or_default();
        for (layer, protocols) in [
            ("ssl", "SSL or SASL_SSL"),
            ("sasl", "SASL_SSL or SASL_PLAINTEXT"),
        ] {
            if let Some(name) = self.0.keys().find(|name| name.starts_with(layer))
                && !protocol.contains(layer)
            {
                return Err(format!(
                    "{name} has no effect unless security.protocol is {protocols}"
                ));
            }
        }
        Ok(())
    }
}

/// Whether librdkafka accepts a property. Its error is discarded, because that quotes the value.
fn is_supported(name: &str, value: &str) -> bool {
    ClientConfig::new()
        .set(name, value)
        .create_native_config()
        .is_ok()
}

/// The error for a client that cannot be created, for example because a certificate is unreadable.
pub fn unusable(error: KafkaError) -> Error {
    Error::Fatal(format!("the [kafka] settings are unusable: {error}"))
}
