//! The agent inside a Rust program, with a mock vendor: `cargo run --example embedded`

use onceward::{Embedded, NewMessage, Refusal};
use serde_json::json;

fn run(settings: &std::path::Path, serve_customers: impl FnOnce()) -> Result<(), Refusal> {
    Embedded::init(settings)?; // creates the state, unless it exists
    let agent = Embedded::start(settings)?;

    let payload = json!({"text": "Order 1842 is ready."});
    let message = NewMessage::new("ORDER_READY:1842", "ORDER_READY", "010-0000-1234", &payload);
    println!("{:?}", agent.enqueue(message)?); // it is on the disk, and its key is used

    serve_customers(); // meanwhile, the agent sends

    agent.stop(); // or drop it; what is still queued goes after the next start
    Ok(())
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let vendor = onceward_sandbox::Sandbox::start(Default::default())?;
    let folder = tempfile::tempdir()?;
    let settings = folder.path().join("onceward.toml");
    std::fs::write(
        &settings,
        SETTINGS.replace("VENDOR", &vendor.address().to_string()),
    )?;

    // The second run finds the key, and sends nothing.
    for _ in 0..2 {
        run(&settings, || {
            assert!(
                vendor
                    .ledger()
                    .wait_for(1, std::time::Duration::from_secs(60))
            )
        })?;
    }

    let requests = vendor.ledger().totals().arrived;
    println!("Requests that reached the vendor: {requests}");
    assert_eq!(requests, 1);
    Ok(())
}

const SETTINGS: &str = r#"
[agent]
state_dir = "state"

[listen]
socket = "onceward.sock"

[[destination]]
name = "gateway"
type = "http"
url = "http://VENDOR/send"
body = '{"to": {{ recipient }}, "text": {{ payload.text }}}'
accepted = { status = [200], json = "/code", equals = [1000] }

[[route]]
kind = "*"
destination = "gateway"
"#;

#[test]
fn it_runs() {
    main().unwrap();
}
