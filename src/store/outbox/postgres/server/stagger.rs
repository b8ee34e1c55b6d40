//! Staggers connection attempts, so that an unresponsive address does not use up the timeout and a
//! slow one can still succeed.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;

/// Starts the next attempt whenever one fails or `head_start` passes. Returns the first success, or
/// all distinct errors.
pub(super) async fn first_success<T>(
    attempts: impl Iterator<Item = impl Future<Output = Result<T, String>>>,
    head_start: Duration,
) -> Result<T, String> {
    let mut waiting = attempts.map(Box::pin).fuse();
    let mut running = Vec::new();
    let mut errors = Vec::new();
    loop {
        running.extend(waiting.next());
        if running.is_empty() {
            return Err(errors.join("; "));
        }

        match tokio::time::timeout(head_start, next_finished(&mut running)).await {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(error)) if !errors.contains(&error) => errors.push(error),
            _ => {}
        }
    }
}

async fn next_finished<F: Future>(running: &mut Vec<Pin<Box<F>>>) -> F::Output {
    poll_fn(|context| {
        for index in 0..running.len() {
            if let Poll::Ready(output) = running[index].as_mut().poll(context) {
                drop(running.remove(index));
                return Poll::Ready(output);
            }
        }
        Poll::Pending
    })
    .await
}
