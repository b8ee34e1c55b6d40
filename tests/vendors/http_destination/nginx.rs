//! A receiver behind a real nginx: one that demands a certificate, and one that rewrites paths.

use onceward_wire::Answer;
use serde_json::json;

use super::receiver::{Daemon, Receiver};
use super::templates::{HOSTILE_KEYS, HOSTILE_PATH, send_hostile_values};
use super::{insert_json, wait_for_status, world_for};
use crate::support::{World, ports, programs};

/// RSA keys, and a client certificate of X.509 version 1, as older OpenSSL issues them.
const CERTIFICATES: &str = "
    umask 077
    for name in ca stranger; do
      openssl req -x509 -newkey rsa:2048 -nodes -keyout $name.key -out $name.pem -subj /CN=$name
    done
    openssl req -x509 -newkey rsa:2048 -nodes -keyout server.key -out server.pem -subj /CN=server -addext subjectAltName=IP:127.0.0.1
    openssl req -newkey rsa:2048 -nodes -keyout client.key -subj /CN=branch7 | openssl x509 -req -CA ca.pem -CAkey ca.key -days 90 -out client.pem";

fn nginx(world: &World, address: std::net::SocketAddr, server: &str) -> Daemon {
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|name| format!("{name}_temp_path {name};"))
        .concat();
    let process = "daemon off; master_process off; pid nginx.pid; error_log stderr; events {}";
    let zone = "limit_req_zone $server_port zone=all:1m rate=2r/s;";
    world.write(
        "nginx.conf",
        &format!("{process} http {{ access_log off; {temporary} {zone} server {{ {server} }} }}"),
    );

    let mut command = programs::command("nginx");
    command.args(["-e", "stderr", "-c", "nginx.conf", "-p"]);
    Daemon::start(command.arg(world.folder.path()), address)
}

#[test]
#[ignore = "needs nginx and openssl"]
fn korean_text_passes_an_nginx_that_demands_a_certificate() {
    for protocol in ["TLSv1.2", "TLSv1.3"] {
        let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
        let address = ports::reserve();
        let keys = |name: &str| {
            format!(
                "ca_file = 'server.pem'\nclient_cert = '{name}.pem'\nclient_key = 'file:{name}.key'"
            )
        };
        let url = format!("https://{address}/send?text={{{{ payload.text }}}}");
        let world = world_for(&url, &keys("client"));

        let mut openssl = programs::command("sh");
        openssl
            .args(["-ec", CERTIFICATES])
            .current_dir(&world.folder);
        let made = openssl.output().unwrap();
        assert!(made.status.success(), "{made:?}");
        let server = format!(
            "listen {address} ssl; ssl_protocols {protocol};
             ssl_certificate server.pem; ssl_certificate_key server.key;
             ssl_client_certificate ca.pem; ssl_verify_client on;
             location / {{ proxy_set_header X-Client $ssl_client_s_dn; proxy_pass {}; }}",
            receiver.origin()
        );
        let _nginx = nginx(&world, address, &server);

        let id = insert_json(&world, "1", &json!({"text": "예약 1+1"}));
        let agent = world.start();
        wait_for_status(&world, &id, "SENT");
        assert!(
            !world
                .exits(0, &["check", "gateway"])
                .contains("certificate")
        );
        agent.stop();

        let (head, body) = &receiver.requests()[0];
        assert_eq!(head.header("X-Client"), Some("CN=branch7"));
        assert_eq!(head.parameter("text").unwrap(), "예약 1+1");
        assert_eq!(body, r#"{"text":"예약 1+1"}"#);

        super::edit_settings(&world, &keys("client"), &keys("stranger"));
        let said = world.exits(1, &["check", "gateway"]);
        assert!(
            said.contains("will refuse the client certificate"),
            "{said}"
        );

        for number in 0..30 {
            insert_json(&world, &format!("refused-{number}"), &json!({"text": "x"}));
        }
        let agent = world.start();
        assert!(super::wait_until_closed(&world).contains("refuses the client certificate"));
        agent.stop();
        assert!(world.count("PENDING") >= 15);

        super::edit_settings(&world, &keys("stranger"), "ca_file = 'server.pem'");
        let said = world.command(&["check", "gateway"]).text();
        assert!(said.contains("asks for a client certificate"), "{said}");
    }
}

/// With a path in `proxy_pass`, nginx decodes and normalises the request's path.
#[test]
#[ignore = "needs nginx"]
fn no_value_leaves_its_place_behind_an_nginx_that_rewrites_paths() {
    let receiver = Receiver::start(|_, _| Answer::json(200, "{}"));
    let address = ports::reserve();
    let world = world_for(&format!("http://{address}/api{HOSTILE_PATH}"), HOSTILE_KEYS);

    let server = format!(
        "listen {address}; location /api/ {{ proxy_pass {}/; }}",
        receiver.origin()
    );
    let _nginx = nginx(&world, address, &server);
    send_hostile_values(&world, &receiver);
}

#[test]
#[ignore = "needs nginx"]
fn a_message_does_not_follow_its_login_into_a_limit_that_counts_both() {
    // Each message needs a login.
    let token = r#"{"access_token": "t", "expires_in": 3}"#;
    let receiver = Receiver::start(move |_, _| Answer::json(200, token));
    let address = ports::reserve();
    let login = format!("rate = '30/m'\nauth.login.url = 'http://{address}/token'");
    let world = world_for(&format!("http://{address}/send"), &login);

    let server = format!(
        "listen {address}; location / {{ limit_req zone=all; proxy_pass {}; }}",
        receiver.origin()
    );
    let _nginx = nginx(&world, address, &server);
    let ids = ["1", "2", "3"].map(|key| world.insert(key));

    let _agent = world.start();

    crate::support::wait("all have ended", || {
        world.count("SENT") + world.count("ERROR") == 3
    });
    assert_eq!(ids.map(|id| world.status(&id)), ["SENT"; 3]);
}
