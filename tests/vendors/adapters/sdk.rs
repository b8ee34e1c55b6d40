//! The sandbox shares our reading of the manuals, so the vendors' official SDKs judge both the
//! adapters and the sandbox.

use onceward_sandbox::Request;

use super::*;
use crate::support::programs;

/// Runs a script that sends the same messages, with the same ids, to the sandbox.
fn run_sdk(script: &str, world: &World, arguments: &[&str]) -> String {
    let output = programs::command("python3")
        .arg(format!(
            "{}/tests/vendors/adapters/{script}",
            env!("CARGO_MANIFEST_DIR")
        ))
        .args([&format!("http://{}", world.vendor.address()), SECRET])
        .args(arguments)
        .env("no_proxy", "127.0.0.1")
        .output()
        .expect("python3 runs");
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn send(world: &World, id: &str, to: &str, payload: &Value) -> Request {
    let [id_sql, to, payload] = [id, to, &payload.to_string()].map(|text| format!("'{text}'"));
    world.insert_with(
        id,
        &[
            ("message_id", &id_sql),
            ("recipient", &to),
            ("payload", &payload),
        ],
    );
    wait("it is sent", || world.status(id) == "SENT");
    world.vendor.last_request(id).expect("accepted")
}

fn sdk_request(world: &World, id: &str) -> Request {
    assert_eq!(
        world.vendor.ledger().counts(id).accepted,
        2,
        "the SDK has sent {id}, too"
    );
    world.vendor.last_request(id).expect("accepted")
}

#[test]
#[ignore = "needs python3 with solapi"]
fn solapis_sdk_makes_the_same_requests_and_signatures() {
    let world = SOLAPI.behind_nat();
    let agent = world.start();
    let ours = [
        ("sms", "010-0000-0001", text()),
        ("lms", "010-0000-0001", long_text()),
        ("abroad", "+12025550123", text()),
        ("alimtalk", "010-0000-0001", alimtalk()),
    ]
    .map(|(id, to, payload)| (id, send(&world, id, to, &payload)));
    agent.stop();
    let signed = ours
        .each_ref()
        .map(|(_, request)| request.head.header("Authorization").expect("signed"));
    run_sdk("sdk_solapi.py", &world, &signed);
    for (id, ours) in ours {
        let theirs = sdk_request(&world, id);
        // The SDK also names itself, and spells out two defaults.
        let mut expected = ours.fields();
        expected["agent"] = theirs.fields()["agent"].take();
        expected["allowDuplicates"] = false.into();
        expected["messages"][0]["autoTypeDetect"] = true.into();
        assert_eq!(
            (theirs.fields(), theirs.head.target),
            (expected, ours.head.target)
        );
    }
}

#[test]
#[ignore = "needs python3 with twilio"]
fn twilios_sdk_makes_the_same_requests_and_signatures() {
    const ID: &str = "order/7&a+b";
    let world = TWILIO.with_webhook();
    world.faults(&["report=no"]);
    let _agent = world.start();
    let ours = send(&world, ID, "010-0000-0001", &text());
    let callback = run_sdk("sdk_twilio.py", &world, &[TWILIO.user, ID]);
    let theirs = sdk_request(&world, ID);
    assert_eq!(
        (theirs.fields(), &theirs.head.target),
        (ours.fields(), &ours.head.target)
    );
    assert_eq!(
        theirs.head.header("Authorization"),
        ours.head.header("Authorization")
    );

    let [query, signature, form] = callback.lines().collect::<Vec<_>>()[..] else {
        panic!("{callback}")
    };
    let socket =
        std::os::unix::net::UnixStream::connect(world.path("socket")).expect("the agent listens");
    let target = format!("/v1/reports/vendor?{query}");
    let answer = onceward_wire::post(
        socket,
        &target,
        &[("X-Twilio-Signature", signature)],
        form.as_bytes(),
    );
    assert_eq!(answer.expect("an answer").0, 200);
    reaches(&world, ID, "SENT DELIVERED");
}
