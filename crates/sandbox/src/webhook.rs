//! Posts delivery reports to webhooks, one after another.

use std::io;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::sleep;
use std::time::{Duration, Instant};

use ureq::{Agent, SendBody};

/// Maximum number of attempts to post a report. They are a second apart, until the webhook
/// answers 200.
const POSTS_MAX: u32 = 3;

#[derive(Clone)]
pub(crate) struct Post {
    pub url: String,
    pub headers: Vec<(&'static str, String)>,
    pub body: String,
    pub chunked: bool,
}

impl Post {
    pub fn json(url: &str, body: &serde_json::Value) -> Self {
        let headers = vec![("Content-Type", "application/json".to_owned())];
        Self {
            url: url.to_owned(),
            headers,
            body: body.to_string(),
            chunked: false,
        }
    }

    /// Sends the request, and returns whether the webhook answered 200.
    fn succeeds(&self, agent: &Agent) -> bool {
        let mut request = agent.post(&self.url);
        for (name, value) in &self.headers {
            request = request.header(*name, value);
        }

        let answer = if self.chunked {
            request.send(SendBody::from_reader(&mut self.body.as_bytes()))
        } else {
            request.send(&self.body)
        };
        answer.is_ok_and(|answer| answer.status() == 200)
    }
}

/// The thread that posts. It ends once this value is dropped and its queue is empty.
pub(crate) struct Poster(Sender<(Instant, Post)>);

impl Poster {
    pub fn start() -> io::Result<Self> {
        let (sender, receiver) = channel();
        std::thread::Builder::new()
            .name("sandbox-webhook".to_owned())
            .spawn(|| run(receiver))?;
        Ok(Self(sender))
    }

    pub fn post_at(&self, due: Instant, post: Post) {
        let _ = self.0.send((due, post));
    }
}

fn run(posts: Receiver<(Instant, Post)>) {
    let agent = Agent::config_builder()
        .timeout_global(Some(Duration::from_secs(5)))
        .max_redirects(0)
        .proxy(None)
        .http_status_as_error(false)
        .build()
        .new_agent();

    for (due, post) in posts {
        sleep(due.saturating_duration_since(Instant::now()));
        for _ in 0..POSTS_MAX {
            if post.succeeds(&agent) {
                break;
            }
            sleep(Duration::from_secs(1));
        }
    }
}
