//! Runs a job's program, as the caller and within limits. It starts no thread, because root has yet
//! to switch to the agent's user.

use std::fs::File;
use std::io::{self, IsTerminal, Read};
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, Signal, kill_process_group};

use super::client_error::{ClientError, is_routine_notice};
use crate::base::clock;
use crate::base::text::{format, limits};
use crate::cli::print::errln;
use crate::jobs::WAY_OUT;

const POLL: Timespec = Timespec {
    tv_sec: 0,
    tv_nsec: 10_000_000,
};
/// Only the end of the error output is passed on.
const ERROR_BYTES_MAX: usize = 64 << 10;

/// What a program's output is meant to be, which decides its limit.
#[derive(Clone, Copy, PartialEq)]
pub(in crate::cli) enum Prints {
    Lines,
    List,
}

impl Prints {
    fn check(self, output: &[u8]) -> Result<(), Failure> {
        let bytes = output.len() as u64;
        match self {
            Self::Lines if bytes > limits::JOB_OUTPUT.0 => Err(Failure::LinesTooLarge),
            Self::List if bytes > limits::UPLOAD.0 => Err(Failure::ListTooLarge),
            _ => Ok(()),
        }
    }
}

/// Why a run failed. The text is stored, so it quotes nothing that the program printed.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error("the program was not found")]
    NotFound,
    #[error("the program could not be run: {}", .0.kind())]
    Io(#[from] io::Error),
    #[error("the program did not finish within {} and was killed", format::span(clock::ms(*.0)))]
    Timeout(Duration),
    #[error("the program printed more than {}, and was killed", limits::UPLOAD)]
    ListTooLarge,
    #[error("the program printed more than {}, {WAY_OUT}", limits::JOB_OUTPUT)]
    LinesTooLarge,
    #[error("the program exited with {0}")]
    Exit(i32),
    #[error("the program was killed by a signal")]
    Signal,
    #[error("the program reported an SQL error, although it exited with 0")]
    SqlError,
    #[error(
        "the program reported a connection error or another database client error, although it exited with 0"
    )]
    ConnectionError,
}

/// What a program has printed.
pub(super) struct Ended {
    /// The standard output. That of a failed program is discarded.
    pub(super) output: Result<Vec<u8>, Failure>,
    /// The end of the error output, without the clients' routine notices.
    pub(super) errors: String,
}

impl Ended {
    pub(super) fn print_errors(&self) {
        for line in self.errors.lines() {
            errln!("{}", line.replace('\t', "  "));
        }
    }
}

pub(super) fn run(command: Command, prints: Prints, timeout: Duration) -> Ended {
    let mut errors = Errors::default();
    let output = read_output(command, prints, &mut errors, timeout);

    let text = String::from_utf8_lossy(&errors.pipe.bytes);
    let lines = text.split_inclusive('\n');
    Ended {
        output,
        errors: lines.filter(|line| !is_routine_notice(line)).collect(),
    }
}

fn read_output(
    mut command: Command,
    prints: Prints,
    errors: &mut Errors,
    timeout: Duration,
) -> Result<Vec<u8>, Failure> {
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    // At a terminal, the program must get Ctrl-C, and may ask for a password.
    let has_own_group = !io::stdin().is_terminal() && !io::stderr().is_terminal();
    if has_own_group {
        command.process_group(0);
    }
    let mut child = command.spawn().map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => Failure::NotFound,
        _ => error.into(),
    })?;

    let mut output = Pipe::new(child.stdout.take());
    errors.pipe = Pipe::new(child.stderr.take());
    let status = wait(&mut child, prints, &mut output, errors, timeout);
    if status.is_err() {
        if has_own_group {
            let _ = kill_process_group(Pid::from_child(&child), Signal::KILL);
        }
        let _ = child.kill().and_then(|()| child.wait());
    }

    errors.search();
    match (status?.code(), errors.found) {
        (Some(0), None) => Ok(output.bytes),
        (Some(0), Some(ClientError::Sql)) => Err(Failure::SqlError),
        (Some(0), Some(ClientError::Connection)) => Err(Failure::ConnectionError),
        (Some(code), _) => Err(Failure::Exit(code)),
        (None, _) => Err(Failure::Signal),
    }
}

/// The end of the program's error output.
#[derive(Default)]
struct Errors {
    pipe: Pipe,
    /// The first client error, whose line may no longer be among the pipe's bytes.
    found: Option<ClientError>,
}

impl Errors {
    fn search(&mut self) {
        if self.found.is_none() {
            self.found = String::from_utf8_lossy(&self.pipe.bytes)
                .lines()
                .find_map(ClientError::in_line);
        }
    }

    fn shorten(&mut self) {
        if self.pipe.bytes.len() > 2 * ERROR_BYTES_MAX {
            self.search();
            let excess = self.pipe.bytes.len() - ERROR_BYTES_MAX;
            self.pipe.bytes.drain(..excess);
        }
    }
}

/// Reads both pipes until the program has exited and its standard output has ended, which another
/// process may still be writing.
fn wait(
    child: &mut Child,
    prints: Prints,
    output: &mut Pipe,
    errors: &mut Errors,
    timeout: Duration,
) -> Result<ExitStatus, Failure> {
    let deadline = Instant::now() + timeout;
    while Instant::now() < deadline {
        let status = if output.file.is_none() {
            child.try_wait()?
        } else {
            None
        };
        // `|` does not short-circuit, so both pipes are read.
        let is_active = output.read_some()? | errors.pipe.read_some()?;

        prints.check(&output.bytes)?;
        errors.shorten();
        if let Some(status) = status
            && !is_active
        {
            return Ok(status);
        }

        let open = [&output.file, &errors.pipe.file].into_iter().flatten();
        let mut fds = Vec::from_iter(open.map(|file| PollFd::new(file, PollFlags::IN)));
        let _ = poll(&mut fds, Some(&POLL));
    }

    Err(Failure::Timeout(timeout))
}

#[derive(Default)]
struct Pipe {
    /// The open pipe, or `None` after its end.
    file: Option<File>,
    bytes: Vec<u8>,
}

impl Pipe {
    fn new(pipe: Option<impl Into<OwnedFd>>) -> Self {
        Self {
            file: pipe.map(|pipe| File::from(pipe.into())),
            bytes: Vec::new(),
        }
    }

    /// Reads what is available, without blocking. Returns whether there was anything.
    fn read_some(&mut self) -> io::Result<bool> {
        let Some(file) = &mut self.file else {
            return Ok(false);
        };
        let mut fds = [PollFd::new(file, PollFlags::IN)];
        if poll(&mut fds, Some(&Timespec::default()))? == 0 {
            return Ok(false);
        }

        let mut buffer = [0; 64 << 10];
        let length = file.read(&mut buffer)?;
        self.bytes.extend_from_slice(&buffer[..length]);
        if length == 0 {
            self.file = None;
        }
        Ok(length > 0)
    }
}
