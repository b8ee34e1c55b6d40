//! Links that heal without an operator: a new root certificate, and a host with a bad address.

use std::net::TcpListener;

use super::certificates::TlsServer;
use super::{is_isolated, wait_until_closed, world_for};
use crate::scripted_server::{Authority, Flaw, Security, provider};
use crate::support::programs;

#[test]
fn a_root_that_is_installed_later_is_used_without_a_reload() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let world = world_for(
        &format!("https://{}/send", listener.local_addr().unwrap()),
        "",
    );
    Authority::new("Old", &world.path("roots.pem"));
    let new = Authority::new("New", &world.path("new.pem"));
    let server = TlsServer::start(listener, Security::Tls(new.server(Flaw::None)));
    let id = world.insert("1");

    let mut run = world.program(&["run"]);
    run.env("SSL_CERT_FILE", world.path("roots.pem"));
    run.env_remove("SSL_CERT_DIR");
    let _agent = world.spawn(run);
    assert!(wait_until_closed(&world).contains("ca-certificates"));

    std::fs::rename(world.path("new.pem"), world.path("roots.pem")).unwrap();
    world.hurry("it is sent", || world.status(&id) == "SENT");
    assert_eq!(server.requests(), 1);
}

#[test]
#[ignore = "needs user namespaces and ip"]
fn after_a_failed_handshake_the_next_attempt_takes_another_address() {
    if !is_isolated() {
        return;
    }

    // It accepts connections, and never says anything.
    let _silent = TcpListener::bind("127.0.0.1:8443").unwrap();
    let keys = "ca_file = 'gateway.pem'\nconnect_timeout = '2s'";
    let world = world_for("https://gateway.test:8443/send", keys);

    let certified = rcgen::generate_simple_self_signed(["gateway.test".to_owned()]).unwrap();
    world.write("gateway.pem", &certified.cert.pem());
    let key = certified.signing_key.serialize_der().try_into().unwrap();
    let config = rustls::ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certified.cert.der().clone()], key)
        .unwrap();
    let listener = TcpListener::bind("127.0.0.2:8443").unwrap();
    let server = TlsServer::start(listener, Security::Tls(config.into()));

    world.write("hosts", "127.0.0.1 gateway.test\n127.0.0.2 gateway.test\n");
    world.write("host.conf", "multi on\n");
    let mut mount = programs::command("sh");
    mount.args([
        "-ec",
        "for name in hosts host.conf; do mount --bind $name /etc/$name; done",
    ]);
    assert!(mount.current_dir(&world.folder).status().unwrap().success());

    let id = world.insert("1");
    let _agent = world.start();
    world.hurry("it is sent", || world.status(&id) == "SENT");

    let first: String = world
        .ask(
            "inbox",
            "SELECT reason FROM attempt WHERE reason IS NOT NULL",
        )
        .unwrap();
    assert!(
        first.contains("the TLS handshake did not finish"),
        "{first}"
    );
    assert_eq!(server.requests(), 1);
    assert!(
        world
            .exits(0, &["check", "gateway"])
            .contains("connected with TLS")
    );
}

/// The extra time for a name lookup would otherwise be missing for the response.
#[test]
fn a_slow_handshake_gets_only_a_third_of_the_timeout() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}/send", listener.local_addr().unwrap());
    let world = world_for(&url, "ca_file = 'roots.pem'\ntimeout = '9s'");
    let config = Authority::new("Root", &world.path("roots.pem")).server(Flaw::None);

    std::thread::spawn(move || {
        for mut socket in listener.incoming().flatten() {
            std::thread::sleep(std::time::Duration::from_secs(4));
            let mut server = rustls::ServerConnection::new(config.clone()).unwrap();
            server.complete_io(&mut socket).ok();
        }
    });

    let said = world.exits(1, &["check", "gateway"]);
    assert!(said.contains("within 3 s"), "{said}");

    world.insert("1");
    let _agent = world.start();
    assert!(wait_until_closed(&world).contains("within 3 s"));
    assert_eq!(world.count("ERROR"), 0);
}
