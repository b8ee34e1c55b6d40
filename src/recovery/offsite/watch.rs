//! Runs restic with a time limit, and ends it early if its errors show that waiting is pointless.

use std::io::{BufRead, BufReader, Read};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;

use super::restic_output::cannot_start;
use crate::operations::Refusal;

const POLL: Duration = Duration::from_millis(10);
/// The wait for restic's last lines. A shared SSH connection keeps a pipe open after restic has
/// ended.
const LAST_LINES: Duration = Duration::from_secs(1);

pub(super) struct Ended {
    pub(super) has_succeeded: bool,
    pub(super) output: String,
    pub(super) errors: String,
}

/// `gives_up` gets all errors so far.
pub(super) fn run(
    mut command: Command,
    deadline: Instant,
    gives_up: impl Fn(&str) -> bool,
) -> Result<Ended, Refusal> {
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().map_err(cannot_start)?;
    let output_lines = lines_of(child.stdout.take().expect("it is piped"));
    let error_lines = lines_of(child.stderr.take().expect("it is piped"));

    let mut errors = String::new();
    while child.try_wait()?.is_none() {
        errors.extend(error_lines.try_iter());
        if Instant::now() >= deadline || gives_up(&errors) {
            child.kill()?;
            break;
        }
        std::thread::sleep(POLL);
    }

    let has_succeeded = child.wait()?.success();
    errors += &rest_of(&error_lines);
    Ok(Ended {
        has_succeeded,
        output: rest_of(&output_lines),
        errors,
    })
}

fn lines_of(pipe: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, lines) = crossbeam_channel::unbounded();
    std::thread::spawn(move || {
        BufReader::new(pipe)
            .split(b'\n')
            .map_while(Result::ok)
            .try_for_each(|line| sender.send(format!("{}\n", String::from_utf8_lossy(&line))))
    });
    lines
}

fn rest_of(lines: &Receiver<String>) -> String {
    let deadline = Instant::now() + LAST_LINES;
    std::iter::from_fn(|| lines.recv_deadline(deadline).ok()).collect()
}
