//! The system's real resolver, with a first name server that never answers. Only the lookup gets the
//! time that this takes.

use std::net::{TcpListener, UdpSocket};
use std::os::unix::fs::PermissionsExt;

use crate::postgres::Server;
use crate::support::{World, programs, side_by_side};

const IS_INSIDE: &str = "ONCEWARD_TEST_IN_NAMESPACE";
const SETUP: &str = r#"
ip link set lo up
printf 'nameserver 127.0.0.2\nnameserver 127.0.0.3\n' > "$0/resolv.conf"
echo 'hosts: files dns' > "$0/nsswitch.conf"
for file in resolv.conf nsswitch.conf; do mount --bind "$0/$file" /etc/$file; done
exec "$@"
"#;

/// Runs the calling test again in a network of its own, where every name is 127.0.0.1.
pub fn with_a_dead_name_server(test: impl FnOnce()) {
    if std::env::var_os(IS_INSIDE).is_some() {
        let _dead = UdpSocket::bind("127.0.0.2:53").unwrap();
        let second = UdpSocket::bind("127.0.0.3:53").unwrap();
        std::thread::spawn(move || answer_queries(&second));
        return test();
    }

    let folder = tempfile::tempdir().unwrap();
    let output = programs::command("unshare")
        .args(["--mount", "--net", "sh", "-ec", SETUP])
        .args([folder.path(), &std::env::current_exe().unwrap()])
        .args([
            "--ignored",
            "--exact",
            std::thread::current().name().unwrap(),
        ])
        .env(IS_INSIDE, "1")
        .output()
        .expect("unshare is installed");
    let [out, error] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert!(out.contains("ok. 1 passed"), "{out}{error}");
}

fn answer_queries(socket: &UdpSocket) {
    const TYPE_A: [u8; 4] = [0, 1, 0, 1];
    const LOOPBACK: [u8; 16] = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, 1];

    let mut query = [0; 512];
    while let Ok((length, client)) = socket.recv_from(&mut query) {
        let mut response = query[..length].to_vec();
        response[2..4].copy_from_slice(&[0x81, 0x80]); // a response without an error
        if response.ends_with(&TYPE_A) {
            response[7] = 1; // the number of records
            response.extend(LOOPBACK);
        }
        socket.send_to(&response, client).unwrap();
    }
}

fn world_with_host_names(settings: &str) -> World {
    let world = World::new();
    world.configure(&format!("insecure_http = true\n{settings}"));
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("127.0.0.1", "server.test"),
    );

    let hook = format!("http://server.test:{}/send", world.vendor.address().port());
    for (name, secret) in [("hook", hook), ("key", format!("whsec_{}", "A".repeat(32)))] {
        world.write(name, &secret);
        std::fs::set_permissions(world.path(name), PermissionsExt::from_mode(0o600)).unwrap();
    }
    world
}

#[test]
#[ignore = "needs root, network namespaces and ip"]
fn a_single_call_outlasts_the_retry_unless_the_user_has_set_less() {
    let events =
        "[events]\ninsecure_http = true\nwebhook = 'http://VENDOR/send'\nsecret = 'file:key'";
    let alert = "[alert]\nwebhook = 'file:hook'";
    let cases = [
        ("", "check", 0, "connected"),
        ("timeout = '10s'", "check", 0, "connected"),
        (events, "check", 0, "connected"),
        (alert, "check --alerts", 0, "test alert"),
        ("connect_timeout = '2s'", "check", 1, "timed out after 2 s"),
        ("timeout = '3s'", "check", 1, "timed out after 1 s"),
    ];

    with_a_dead_name_server(|| {
        side_by_side(cases, |(settings, command, code, text)| {
            let world = world_with_host_names(settings);
            // Only an agent reads the URL of a hook.
            let _agent = (settings == alert).then(|| world.start());

            let said = world.exits(code, &Vec::from_iter(command.split(' ')));
            assert!(said.contains(text), "{said}");
            assert_eq!(said.contains("timed out"), code != 0, "{said}");
        });
    });
}

#[test]
#[ignore = "a long scenario"]
fn a_receiver_or_a_hook_that_is_slow_to_connect_gets_no_more_time() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("https://{}/", silent.local_addr().unwrap());
    let events = format!("[events]\nwebhook = '{url}'\nsecret = 'file:key'");
    let cases = [
        (events.as_str(), "check"),
        ("[alert]\nwebhook = 'file:hook'", "check --alerts"),
    ];

    side_by_side(cases, |(settings, command)| {
        let world = World::new();
        let key = format!("whsec_{}", "A".repeat(32));
        for (name, secret) in [("hook", &url), ("key", &key)] {
            world.write(name, secret);
            std::fs::set_permissions(world.path(name), PermissionsExt::from_mode(0o600)).unwrap();
        }
        world.configure(settings);
        let _agent = world.start();

        let said = world
            .command(&Vec::from_iter(command.split(' ')))
            .unwrapped();
        assert!(said.contains("within 5 s"), "{said}");
    });
}

#[test]
#[ignore = "needs root, network namespaces, ip and PostgreSQL"]
fn a_short_query_of_a_shared_outbox_outlasts_the_retry() {
    with_a_dead_name_server(|| {
        let server = Server::start();
        server.insert("ORDER", 1);
        let key = server.sql("SELECT dedup_key FROM onceward.outbox");

        let world = world_with_host_names(&Server::settings(server.port));
        world.exits(0, &["show", &key]);
        world.exits(0, &["pause", "--all-servers"]);
    });
}
