//! Posts delivery reports to webhooks, one after another.

use std::io;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::sleep;
use std::time::{Duration, Instant};

use ureq::{Agent, SendBody};

/// How often a report is posted until the webhook answers 200, a second apart.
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

    fn succeeds(&self, agent: &Agent) -> bool {
        let request = self
            .headers
            .iter()
            .fold(agent.post(&self.url), |request, (name, value)| {
                request.header(*name, value)
            });
        let answer = match self.chunked {
            true => request.send(SendBody::from_reader(&mut self.body.as_bytes())),
            false => request.send(&self.body),
        };
        answer.is_ok_and(|answer| answer.status() == 200)
    }
}

/// A thread that lives as long as this value.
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
    let config = Agent::config_builder()
        .timeout_global(Some(Duration::from_secs(5)))
        .max_redirects(0);
    let agent = config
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
