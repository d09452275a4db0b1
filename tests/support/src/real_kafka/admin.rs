//! Kafka's own clients, one command a line.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use super::broker::STARTUP_TIMEOUT;
use super::kafka::Kafka;

/// A running `AdminShell`; ends with its standard input.
#[derive(Debug)]
pub struct Admin {
    child: Child,
    input: Option<ChildStdin>,
    output: BufReader<ChildStdout>,
}

impl Admin {
    /// Starts it.
    pub fn start(kafka: &Kafka, bootstrap: &str) -> Self {
        Self::start_class(kafka, "AdminShell", bootstrap)
    }

    /// Starts another Java program that answers commands in the same way.
    pub fn start_class(kafka: &Kafka, class: &str, bootstrap: &str) -> Self {
        let mut command = kafka.java("256m", class);
        command.arg(bootstrap);
        Self::spawn(command)
    }

    /// Starts `command`, which answers commands in the same way.
    pub fn spawn(mut command: Command) -> Self {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let input = child.stdin.take();
        let output = BufReader::new(child.stdout.take().unwrap());
        Self { child, input, output }
    }

    /// Runs the command `words`, and panics if Kafka rejects it.
    #[track_caller]
    pub fn run(&mut self, words: &str) -> String {
        let answer = self.try_run(words);
        answer.unwrap_or_else(|error| panic!("{words}: {error}"))
    }

    /// Repeats `words` until Kafka answers `wanted`.
    #[track_caller]
    pub fn wait_for(&mut self, words: &str, wanted: &str) {
        let begin = Instant::now();
        loop {
            let answer = self.try_run(words);
            if answer.as_deref() == Ok(wanted) {
                return;
            }
            assert!(begin.elapsed() < STARTUP_TIMEOUT, "{words}: {answer:?}, never {wanted}");
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    /// Runs `words`; returns Kafka's answer or error.
    pub fn try_run(&mut self, words: &str) -> Result<String, String> {
        writeln!(self.input.as_mut().unwrap(), "{words}").unwrap();
        loop {
            // Log lines arrive on the same stream.
            let mut line = String::new();
            assert!(self.output.read_line(&mut line).unwrap() > 0, "{words}: the shell has ended");
            if let Some(answer) = line.strip_prefix("OK") {
                return Ok(answer.trim().to_owned());
            }
            if let Some(error) = line.strip_prefix("ERROR ") {
                return Err(error.trim().to_owned());
            }
        }
    }
}

impl Drop for Admin {
    fn drop(&mut self) {
        drop(self.input.take());
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
