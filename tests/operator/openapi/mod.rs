//! The OpenAPI document against the running agent.

use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use crate::support::{Agent, World, manual, programs, wait};
use serde_json::{Value, json};

const TOKEN: &str = "0123456789abcdef";

struct Api {
    agent: Agent,
    world: World,
    address: SocketAddr,
}

impl Api {
    fn start() -> Self {
        let world = World::new();
        let address = crate::support::ports::reserve();
        world.write("token", TOKEN);
        std::fs::set_permissions(world.path("token"), PermissionsExt::from_mode(0o600)).unwrap();
        world.configure(
            "reports = { webhook_secret = 'file:token', message_id = '/id', state = '/ok', delivered = [1] }",
        );
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        let listen = format!("[listen]\nhttp = '{address}'\ntoken = 'file:token'");
        world.write("onceward.toml", &settings.replace("[listen]", &listen));
        Self {
            agent: world.start(),
            world,
            address,
        }
    }

    fn ask(&self, endpoint: &str, body: &str) -> (u16, Value) {
        self.ask_with(TOKEN, endpoint, body)
    }

    fn ask_with(&self, token: &str, endpoint: &str, body: &str) -> (u16, Value) {
        let headers =
            format!("Host: localhost\r\nAuthorization: Bearer {token}\r\nConnection: close");
        let request = format!(
            "{endpoint} HTTP/1.1\r\n{headers}\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        let (mut stream, mut response) = (TcpStream::connect(self.address).unwrap(), String::new());
        stream.write_all(request.as_bytes()).unwrap();
        stream.read_to_string(&mut response).unwrap();
        let body = response.split_once("\r\n\r\n").unwrap().1;
        (
            response[9..12].parse().unwrap(),
            serde_json::from_str(body).unwrap_or_default(),
        )
    }

    /// The document's operations, each with its method and path.
    fn operations(&self) -> Vec<(String, Value)> {
        let mut operations = Vec::new();
        for (path, methods) in self.ask("GET /v1/openapi.json", "").1["paths"]
            .as_object()
            .unwrap()
        {
            for (method, operation) in methods.as_object().unwrap() {
                operations.push((
                    format!("{} {path}", method.to_uppercase()),
                    operation.clone(),
                ));
            }
        }
        operations
    }
}

#[test]
fn every_operation_is_served_and_fully_described() {
    let (api, mut ids) = (Api::start(), BTreeSet::new());
    for (endpoint, operation) in api.operations() {
        assert!(
            ids.insert(operation["operationId"].to_string()),
            "{endpoint} repeats an id"
        );
        assert!(
            operation["summary"] != "" && operation["responses"]["200"]["content"].is_object(),
            "{endpoint}"
        );
        let in_path = operation["parameters"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|one| one["in"] == "path");
        assert_eq!(in_path.count(), endpoint.matches('{').count(), "{endpoint}");

        let endpoint = endpoint.replace(['{', '}'], "");
        let (status, body) = api.ask(&endpoint, "");
        assert!(
            operation["responses"][status.to_string()].is_object(),
            "{endpoint}: {status}"
        );
        assert!(!body.to_string().contains("no such route"), "{endpoint}");
        assert_eq!(
            api.ask_with("wrong", &endpoint, "").0 == 401,
            operation["security"].is_null(),
            "{endpoint}"
        );
    }
    assert_eq!(api.ask("DELETE /v1/messages", "").0, 405);
}

#[test]
fn no_route_of_the_manual_or_the_tests_is_missing() {
    let operations = Api::start().operations();
    let files = manual::pages()
        .into_iter()
        .chain([manual::path("tests/operator/same_answers.rs")]);
    let text: String = files
        .map(|file| std::fs::read_to_string(file).unwrap())
        .collect();
    let mention = regex_lite::Regex::new(
        r"(GET|POST|PUT|PATCH|DELETE) /(v1/[\w./:-]+\w|healthz|readyz|metrics)",
    )
    .unwrap();
    let mentions: Vec<&str> = mention
        .find_iter(&text)
        .map(|found| found.as_str())
        .collect();
    assert!(mentions.len() > operations.len());
    for mention in mentions {
        let is_same = |endpoint: &str| {
            let mut segments = endpoint.split('/').zip(mention.split('/'));
            endpoint.matches('/').count() == mention.matches('/').count()
                && segments.all(|(pattern, segment)| pattern == segment || pattern.starts_with('{'))
        };
        assert!(
            operations.iter().any(|(endpoint, _)| is_same(endpoint)),
            "{mention} is not in the document"
        );
    }
}

#[test]
fn only_an_empty_array_stands_for_an_object() {
    let api = Api::start();
    assert_eq!(
        ["[]", r#"["note"]"#].map(|body| api.ask("POST /v1/destinations/ALL/pause", body).0),
        [200, 422]
    );
}

#[test]
fn false_turns_a_flag_off() {
    let api = Api::start();
    api.world.ends(&api.world.insert("sent"), "SENT", 1);
    let recipient = |query| {
        api.ask(&format!("GET /v1/messages/sent?{query}"), "").1["details"]["recipient"].take()
    };
    assert_eq!(
        ["reveal", "reveal=True", "reveal=false"].map(recipient),
        [json!("01000000001"), json!("01000000001"), Value::Null]
    );
    assert_eq!(
        api.ask("GET /v1/messages?trouble=false&undelivered=0", "")
            .1["messages"][0]["dedup_key"],
        "sent"
    );
    assert_eq!(api.ask("GET /v1/messages/sent?reveal=null", "").0, 400);
}

#[test]
fn opt_outs_are_added_listed_and_removed() {
    let api = Api::start();
    let (status, added) = api.ask(
        "POST /v1/opt-outs",
        r#"{"recipients": ["010-0000-0001", "1.01E+09"]}"#,
    );
    assert_eq!(
        (status, &added["changed"], &added["bad"][0][0]),
        (422, &json!(1), &json!(1))
    );
    api.world.ends(&api.world.insert("before"), "SKIPPED", 0);

    let listed = |query| {
        api.ask(&format!("GET /v1/opt-outs?{query}"), "").1["opt_outs"][0]["recipient"].take()
    };
    assert_eq!(
        ["", "reveal&recipient=%2B821000000001"].map(listed),
        ["010****01", "01000000001"]
    );
    assert_eq!(
        api.ask("GET /v1/opt-outs?recipient=+821000000001", "").0,
        400
    );

    assert_eq!(
        api.ask(
            "POST /v1/opt-outs/remove",
            r#"{"recipients": ["+821000000001"]}"#
        )
        .0,
        200
    );
    api.world.ends(&api.world.insert("after"), "SENT", 1);
}

/// `ONCEWARD_API_EXAMPLES` sets the number of random requests per operation, and adds the stateful
/// phase.
#[test]
#[ignore = "needs schemathesis from tests/requirements.txt"]
fn schemathesis_finds_no_difference() {
    let api = Api::start();
    let world = &api.world;
    world.faults(&["recipient=0502,status=502"]);
    for key in ["later", "unwanted"] {
        world.insert_with(
            key,
            &[("not_before_ms", &(world.now_ms() + 86_400_000).to_string())],
        );
    }
    world.ends(
        &world.insert_with("unknown", &[("payload", r#"'{"to": "01000000502"}'"#)]),
        "ERROR",
        1,
    );
    let sent = world.insert("sent");
    world.ends(&sent, "SENT", 1);
    assert_eq!(
        api.ask(
            &format!("GET /v1/reports/gateway/{TOKEN}?id={sent}&ok=1"),
            ""
        )
        .0,
        200
    );
    assert_eq!(
        api.ask("POST /v1/opt-outs", r#"{"recipients": ["01000000009"]}"#)
            .0,
        200
    );

    world.write("schemathesis.toml", include_str!("schemathesis.toml"));
    let mut run = programs::command(programs::find("schemathesis"));
    run.current_dir(world.folder.path())
        .args([
            "run",
            &format!("http://{}/v1/openapi.json", api.address),
            "--checks=all",
            "--no-shrink",
        ])
        .args(["--header", &format!("Authorization: Bearer {TOKEN}")]);
    match std::env::var("ONCEWARD_API_EXAMPLES") {
        Ok(count) => run.args(["--max-examples", &count]),
        Err(_) => run.args([
            "--max-examples=3",
            "--phases=examples,coverage,fuzzing",
            "--generation-deterministic",
        ]),
    };
    let output = run.output().unwrap();
    println!(
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    assert!(output.status.success());
    api.agent.stop();
}

#[test]
#[ignore = "needs openapi-python-client"]
fn a_generated_python_client_sends_and_reads_a_message() {
    let api = Api::start();
    let run = |command: &mut Command| {
        let output = command
            .current_dir(api.world.path(""))
            .env("PYTHONPATH", ".")
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };

    api.world.write(
        "openapi.json",
        &api.ask("GET /v1/openapi.json", "").1.to_string(),
    );
    let arguments = "generate --path openapi.json --meta none --output-path onceward_api";
    run(programs::command(programs::find("openapi-python-client")).args(arguments.split(' ')));
    let modules = manual::files_under(&api.world.path("onceward_api/api"));
    assert_eq!(
        modules
            .iter()
            .filter(|file| !file.ends_with("__init__.py"))
            .count(),
        api.operations().len()
    );

    let script = manual::path("tests/operator/openapi/generated_client.py");
    assert_eq!(
        run(programs::command("python3")
            .arg(script)
            .args([&format!("http://{}", api.address), TOKEN])),
        "ORDER:7\n"
    );
    wait("it is sent", || api.world.count("SENT") == 1);
}
