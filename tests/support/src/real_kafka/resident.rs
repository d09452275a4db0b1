//! Runs short Java programs in reusable JVMs, because starting a JVM takes longer than most of them.

use std::ffi::OsStr;
use std::io::{BufRead as _, BufReader, PipeReader, Write as _};
use std::process::{Child, Stdio};

use super::kafka::{JvmExtras, Kafka, run};

const READY: &[u8] = b"RESIDENT READY\n";

/// A class with a `main`, and its arguments.
#[derive(Debug)]
pub struct Program<'a> {
    kafka: &'a Kafka,
    words: Vec<String>,
    extras: JvmExtras,
}

impl<'a> Program<'a> {
    pub(super) fn new(kafka: &'a Kafka, class: &str) -> Self {
        Self { kafka, words: vec![class.to_owned()], extras: JvmExtras::default() }
    }

    /// Returns the further JVM options and jars. A program that has any runs in a JVM of its own.
    pub fn extras(&mut self) -> &mut JvmExtras {
        &mut self.extras
    }

    /// Adds an argument.
    pub fn arg(&mut self, argument: impl AsRef<OsStr>) -> &mut Self {
        self.args([argument])
    }

    /// Adds arguments.
    pub fn args(&mut self, arguments: impl IntoIterator<Item: AsRef<OsStr>>) -> &mut Self {
        for argument in arguments {
            self.words.push(argument.as_ref().to_str().unwrap().to_owned());
        }
        self
    }

    /// Runs the program and returns its output. Panics with the output if it fails. It leaves no file open.
    pub fn run(&self, what: &str) -> String {
        if self.extras != JvmExtras::default() {
            let mut command = self.kafka.java_with("768m", &self.words[0], &self.extras);
            let output = run(command.args(&self.words[1..]), what);
            return String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        }
        let idle = self.kafka.residents.lock().unwrap().pop();
        let mut resident = idle.unwrap_or_else(|| PooledJvm::start(self.kafka));
        let input = resident.child.stdin.as_mut().unwrap();
        writeln!(input, "{}", self.words.join("\t")).unwrap();
        let mut output = Vec::new();
        while resident.output.read_until(b'\n', &mut output).unwrap() > 0 {
            if let Some(output) = output.strip_suffix(READY) {
                self.kafka.residents.lock().unwrap().push(resident);
                return String::from_utf8_lossy(output).into_owned();
            }
        }
        let status = resident.child.wait().unwrap();
        let output = String::from_utf8_lossy(&output);
        assert!(status.success(), "{what} failed with {status}\n{output}");
        output.into_owned()
    }
}

/// A running `PooledJvm`; ends with its standard input, and so with this process.
#[derive(Debug)]
pub(super) struct PooledJvm {
    child: Child,
    output: BufReader<PipeReader>,
}

impl PooledJvm {
    fn start(kafka: &Kafka) -> Self {
        let (output, into) = std::io::pipe().unwrap();
        let mut command = kafka.java("768m", "Resident");
        command.stdin(Stdio::piped()).stdout(into.try_clone().unwrap()).stderr(into);
        Self { child: command.spawn().unwrap(), output: BufReader::new(output) }
    }
}
