//! Reads a recording.

use std::fs::File;
use std::io::{BufRead as _, BufReader, Read};
use std::path::Path;

use crate::ops::{ErrorCode, OpError};
use crate::present::recording::{Fact, Header, Recorded};
use crate::present::text;
use crate::terms::{CommandLine, Placeholder, limits};

fn recording_hint() -> String {
    format!(
        "Pass a file that was written by `{}`, or by :record in the dashboard.",
        CommandLine::watch().record(Placeholder::File)
    )
}

/// A recording that was read.
#[derive(Debug)]
pub struct Recording {
    /// The host, the start time and the release that recorded.
    pub header: Header,
    /// The facts, oldest first.
    pub facts: Vec<Recorded>,
    /// Whether the last line is incomplete, as after a kill of the recorder.
    pub is_torn: bool,
    /// The number of facts that were skipped because only a newer krescue knows their kind.
    pub unknown: u64,
}

impl Recording {
    /// Reads the recording in `path`.
    pub(crate) fn open(path: &Path) -> Result<Self, OpError> {
        let name = path.display().to_string();
        let file = File::open(path).map_err(|error| {
            OpError::usage(format!("cannot open the recording {name}"))
                .code(ErrorCode::FileUnreadable)
                .because(&error)
                .hint(recording_hint())
        })?;
        Self::read(file, &name)
    }

    /// Reads a recording. An incomplete last line is skipped. `name` is used in errors.
    ///
    /// # Errors
    ///
    /// The source cannot be read or is not a recording.
    pub fn read(source: impl Read, name: &str) -> Result<Self, OpError> {
        let wrong = |line: usize, why: &str| {
            OpError::usage(format!("cannot replay {name}, line {line}: {why}"))
                .code(ErrorCode::FileInvalid)
                .hint(recording_hint())
        };
        let mut source = BufReader::new(source);
        let mut line = Vec::new();
        let mut number = 0;
        let mut header = None;
        let mut facts = Vec::new();
        let mut is_torn = false;
        let mut unknown = 0;
        loop {
            line.clear();
            number += 1;
            let read = source.by_ref().take(limits::RECORDING_LINE.bytes()).read_until(b'\n', &mut line);
            match read {
                Ok(0) => break,
                Ok(_) => {}
                Err(error) => return Err(wrong(number, "the read failed").because(&error)),
            }
            let is_whole = line.last() == Some(&b'\n');
            if !is_whole && line.len() == limits::RECORDING_LINE.len() {
                let why = format!("the line is longer than the limit of {}", limits::RECORDING_LINE);
                return Err(wrong(number, &why));
            }
            let text = String::from_utf8_lossy(&line);
            if header.is_none() {
                header = Some(Header::parse(text.trim_end()).map_err(|why| wrong(number, &why))?);
                continue;
            }
            match Recorded::parse(text.trim_end()) {
                Ok(Some(fact)) => facts.push(fact),
                Ok(None) => unknown += 1,
                Err(_) if !is_whole => is_torn = true,
                Err(why) => return Err(wrong(number, &why)),
            }
        }
        let header = header.ok_or_else(|| wrong(1, "the file is empty"))?;
        Ok(Self { header, facts, is_torn, unknown })
    }

    /// Returns a note with the number of skipped facts; `None` if none were skipped.
    pub(crate) fn left_out(&self) -> Option<String> {
        let facts = text::plural(self.unknown, "entry", "entries");
        let maker = &self.header.krescue;
        (self.unknown > 0).then(|| {
            format!("skipped {facts} that this release cannot read. The recording was made by krescue {maker}")
        })
    }

    /// Checks whether the recording starts with a sample of a running cluster rather than with a startup.
    pub(crate) fn is_of_a_cluster(&self) -> bool {
        let mut facts = self.facts.iter().map(|seen| &seen.fact);
        let first = facts.find(|fact| matches!(fact, Fact::Boot(_) | Fact::Cluster(_)));
        matches!(first, Some(Fact::Cluster(_)))
    }
}
