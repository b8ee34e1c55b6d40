//! The system's CA store is found wherever the distribution or the environment puts it.

use crate::namespace;
use crate::scripted_server::{Authority, Flaw, Security, Server, Step};
use crate::support::{World, programs};

/// A destination whose certificate is signed by `certs/ca.pem`.
fn https_vendor() -> (World, Server) {
    let world = World::new();
    std::fs::create_dir(world.path("certs")).unwrap();
    let authority = Authority::new("private", &world.path("certs/ca.pem"));
    let server = Server::start(
        Security::Tls(authority.server(Flaw::None)),
        vec![vec![Step::Request]],
    );
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let plain = format!("http://{}", world.vendor.address());
    world.write(
        "onceward.toml",
        &settings.replace(&plain, &format!("https://{}", server.address)),
    );
    (world, server)
}

#[test]
fn the_environment_selects_the_store() {
    let (world, _server) = https_vendor();
    Authority::new("other", &world.path("other.pem"));
    world.write("empty.pem", "");
    for (variable, path, expected) in [
        ("SSL_CERT_FILE", "certs/ca.pem", "with TLS"),
        ("SSL_CERT_DIR", "certs", "with TLS"),
        ("SSL_CERT_FILE", "other.pem", "issuer is unknown"),
        ("SSL_CERT_FILE", "empty.pem", "no usable certificate"),
        ("SSL_CERT_FILE", "missing.pem", "missing.pem"),
    ] {
        let mut check = world.program(&["check", "gateway"]);
        check
            .env_remove("SSL_CERT_FILE")
            .env_remove("SSL_CERT_DIR")
            .env(variable, world.path(path));
        let output = String::from_utf8(check.output().unwrap().stdout).unwrap();
        assert!(output.contains(expected), "{variable}={path}: {output}");
    }
}

#[test]
#[ignore = "needs root and mount namespaces"]
fn the_bundle_of_each_distribution_is_found() {
    let (world, _server) = https_vendor();
    namespace::run(&format!(
        "cd '{}'
         for bundle in ssl/certs/ca-certificates.crt pki/ca-trust/extracted/pem/tls-ca-bundle.pem ssl/ca-bundle.pem ssl/cert.pem; do
           install -D certs/ca.pem /etc/$bundle
           onceward --config onceward.toml check gateway
           rm /etc/$bundle
         done
         ! onceward --config onceward.toml check gateway",
        world.folder.path().display()
    ));
}

#[test]
#[ignore = "needs openssl"]
fn what_openssl_makes_is_used_or_refused_with_its_cause() {
    let (world, port) = (World::new(), crate::support::ports::reserve());
    let mut script = programs::command("bash");
    script
        .args(["-c", include_str!("certificates.sh")])
        .current_dir(world.folder.path());
    script
        .env("PROGRAM", world.program(&[]).get_program())
        .env("PORT", port.port().to_string());
    let output = script.output().unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
    );
}
