//! Settings that would break a guarantee, or be ignored, are refused without revealing a secret.

use std::os::unix::fs::PermissionsExt;

use crate::cluster::Cluster;
use crate::program::Program;

#[test]
fn unsafe_and_ineffective_settings_are_refused() {
    let cluster = Cluster::start_mock();
    let directory = tempfile::tempdir().expect("a directory");
    let with = |lines: &str| {
        Program::with_settings(&format!(
            "socket = {:?}\n[consume]\ntopic = 't'\ngroup = 'g'\n[kafka]\nbootstrap.servers = '{}'\n{lines}",
            directory.path().join("socket"),
            cluster.brokers
        ))
    };
    for (lines, cause) in [
        (
            "enable.auto.commit = true",
            "enable.auto.commit cannot be set",
        ),
        (
            "'auto.offset.reset' = 'latest'",
            "auto.offset.reset cannot be set",
        ),
        ("topic.request.required.acks = 0", "acks cannot be set"),
        (
            "isolation.level = 'read_uncommitted'",
            "isolation.level cannot be set",
        ),
        ("debug = 'broker, Conf'", "log secrets"),
        ("client.id = 'a'\n'client.id' = 'b'", "set twice"),
        ("sasl.password = 'hunter2'", "security.protocol"),
        ("sasl.pasword = 'hunter2'", "sasl.pasword"),
        ("sasl.password = hunter2", "line 7"),
        (
            "security.protocol = 'SASL_PLAINTEXT'\nssl.key.password = 'hunter2'",
            "security.protocol",
        ),
        (
            "security.protocol = 'SSL'\nssl.ca.pem = 'hunter2'",
            "ssl.ca.pem",
        ),
        ("[results]\ntopic = 't'", "must differ"),
        ("[result]\ntopic = 'r'", "unknown field"),
    ] {
        let output = with(lines).refuses("run", cause);
        assert!(!output.contains("hunter2"), "{output}");
    }
    let program = with("");
    std::fs::set_permissions(&program.settings, PermissionsExt::from_mode(0o644)).expect("set");
    program.refuses("run", "chmod 600");
}
