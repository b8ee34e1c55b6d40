//! Warns for as long as the input topic is compacted. Records that share a key, as ordered messages do, then replace each other before
//! they are consumed, and nothing in the offsets shows it.

use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::thread::sleep;
use std::time::Duration;

use rdkafka::admin::{AdminClient, AdminOptions, ResourceSpecifier};
use rdkafka::client::DefaultClientContext;

use crate::properties::Properties;

const INTERVAL: Duration = Duration::from_secs(600);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs until the process ends. The policy can change at any time.
pub fn watch(properties: &Properties, topic: &str) -> ! {
    let mut previous = None;
    loop {
        let policy = cleanup_policy(properties, topic);
        if let Some(text) = warning(policy.as_deref(), previous.as_ref().map(Option::as_deref)) {
            eprintln!("{topic}: warning: {text}");
        }
        previous = Some(policy);
        sleep(INTERVAL);
    }
}

/// `None` for a policy that cannot be read, which is said once.
fn warning(policy: Option<&str>, previous: Option<Option<&str>>) -> Option<&'static str> {
    match policy {
        Some(policy) if policy.contains("compact") => Some(
            "the topic is compacted, so records that share a key may be deleted before they are sent. Set its cleanup.policy to delete",
        ),
        None if previous != Some(None) => Some(
            "cannot read cleanup.policy, which must not be compact. Check it, or allow DescribeConfigs on the topic",
        ),
        _ => None,
    }
}

fn cleanup_policy(properties: &Properties, topic: &str) -> Option<String> {
    let admin: AdminClient<DefaultClientContext> = properties.admin().create().ok()?;
    let options = AdminOptions::new().request_timeout(Some(REQUEST_TIMEOUT));
    // The client's own thread completes the future.
    let resources = [ResourceSpecifier::Topic(topic)];
    let mut request = pin!(admin.describe_configs(&resources, &options));
    let results = loop {
        match request.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(results) => break results,
            Poll::Pending => sleep(Duration::from_millis(100)),
        }
    };
    results.ok()?.pop()?.ok()?.get("cleanup.policy")?.value.clone()
}
