//! Writes and reads recordings, one JSON line for each fact. [`crate::present::recording`] describes the file format.
//!
//! A *fact* is one observation, such as a startup report or a sample of the cluster. `krescue replay` plays the facts
//! back. `krescue --record night.rec` records the dashboard, without plans, retention or MirrorMaker 2 data.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, BufWriter, Read, Write as _};
use std::path::{Path, PathBuf};

use serde::Serialize;

use crate::disk::files;
use crate::observe::StartupReport;
use crate::ops::{ErrorCode, OpError};
use crate::present::recording::{Fact, Header, Recorded};
use crate::present::text;
use crate::settings::{SettingSource, Sourced, check_state_dir};
use crate::terms::{CommandLine, Placeholder, Timestamp, limits};

/// The maximum number of replica rows recorded per second. Samples of a large cluster are recorded less often.
const MAX_REPLICAS_PER_SECOND: i64 = 200;
/// The minimum time between two recorded reports of a startup that has not ended, in ms.
const MIN_INTERVAL_MS: i64 = 1000;

/// Writes facts to a recording, and limits the rate of frequent ones.
#[derive(Debug)]
pub(crate) struct Recorder {
    path: PathBuf,
    file: BufWriter<File>,
    /// A startup report that came too early. It is merged into the next one.
    deferred_report: Option<StartupReport>,
    last_report_at: Option<Timestamp>,
    /// The earliest time for the next sample of the cluster.
    cluster_due: Option<Timestamp>,
}

impl Recorder {
    /// Begins a recording of `host` in a new file.
    /// It refuses a path inside a log dir, where the file could make Kafka's startup fail.
    pub(crate) fn create(path: &Path, host: &str, at: Timestamp, log_dirs: &[PathBuf]) -> Result<Self, OpError> {
        let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        let parent = path.parent().unwrap_or(&path).to_owned();
        let place = Sourced::new(parent, SettingSource::Flag { name: "--record" });
        if check_state_dir(&place, log_dirs).is_err() {
            return Err(OpError::usage(format!("cannot record to {}, because it is inside a log dir", path.display()))
                .code(ErrorCode::InsideLogDir)
                .hint("Choose a path outside the log dirs. Unexpected files there can make Kafka fail."));
        }
        let file = files::create_new(&path, files::SHARED_MODE).map_err(|error| {
            OpError::usage(format!("cannot record to {}", path.display()))
                .code(ErrorCode::FileUnwritable)
                .because(&error)
                .hint("Choose a file that does not exist yet, in a writable directory.")
        })?;
        let file = BufWriter::new(file);
        let mut recorder = Self { path, file, deferred_report: None, last_report_at: None, cluster_due: None };
        recorder.write(&Header::new(host, at)).map_err(|error| recorder.write_error(&error))?;
        Ok(recorder)
    }

    pub(crate) fn write_error(&self, error: &io::Error) -> OpError {
        OpError::failed(format!("cannot write to the recording {}", self.path.display()))
            .code(ErrorCode::FileUnwritable)
            .because(error)
            .hint("Check that its volume has free space, or record to another file.")
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Records a fact that was observed at `at`. A sample of the cluster that comes too soon is dropped, and a startup
    /// report (`Fact::Boot`) that comes too soon is merged into the next one.
    pub(crate) fn record(&mut self, at: Timestamp, fact: Fact) -> io::Result<()> {
        if let Fact::Cluster(facts) = &fact {
            if self.cluster_due.is_some_and(|due| at < due) {
                return Ok(());
            }
            let rows = i64::try_from(facts.rows.len()).unwrap_or(i64::MAX);
            let pause_ms = rows.saturating_mul(1000) / MAX_REPLICAS_PER_SECOND;
            self.cluster_due = Some(Timestamp(at.0.saturating_add(pause_ms)));
        }
        let Fact::Boot(mut report) = fact else {
            return self.write(&Recorded { at, fact });
        };
        if let Some(earlier) = self.deferred_report.take() {
            report.merge_undelivered(earlier);
        }
        let is_due = self.last_report_at.is_none_or(|last| at.0 - last.0 >= MIN_INTERVAL_MS);
        if !is_due && report.end.is_none() {
            self.deferred_report = Some(*report);
            return Ok(());
        }
        self.last_report_at = Some(at);
        self.write(&Recorded { at, fact: Fact::Boot(report) })
    }

    fn write(&mut self, line: &impl Serialize) -> io::Result<()> {
        serde_json::to_writer(&mut self.file, line)?;
        self.file.write_all(b"\n")?;
        // Flush each line, so that the recording survives a kill of this process.
        self.file.flush()
    }
}

fn recording_hint() -> String {
    let command = CommandLine::watch().record(Placeholder::File);
    format!("Pass a file that was written by `{command}`, or by :record in the dashboard.")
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
    pub fn read(source: impl Read, name: &str) -> Result<Self, OpError> {
        let invalid_line = |line: usize, why: &str| {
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
            if read.map_err(|error| invalid_line(number, "the read failed").because(&error))? == 0 {
                break;
            }
            let is_whole = line.last() == Some(&b'\n');
            if !is_whole && line.len() == limits::RECORDING_LINE.len() {
                let why = format!("the line is longer than the limit of {}", limits::RECORDING_LINE);
                return Err(invalid_line(number, &why));
            }
            let text = String::from_utf8_lossy(&line);
            if header.is_none() {
                header = Some(Header::parse(text.trim_end()).map_err(|why| invalid_line(number, &why))?);
                continue;
            }
            match Recorded::parse(text.trim_end()) {
                Ok(Some(fact)) => facts.push(fact),
                Ok(None) => unknown += 1,
                Err(_) if !is_whole => is_torn = true,
                Err(why) => return Err(invalid_line(number, &why)),
            }
        }
        let header = header.ok_or_else(|| invalid_line(1, "the file is empty"))?;
        Ok(Self { header, facts, is_torn, unknown })
    }

    /// Returns a note with the number of skipped facts; `None` if none were skipped.
    pub(crate) fn skipped_note(&self) -> Option<String> {
        let facts = text::plural(self.unknown, "entry", "entries");
        let release = &self.header.krescue;
        (self.unknown > 0).then(|| {
            format!("skipped {facts} that this release cannot read. The recording was made by krescue {release}")
        })
    }

    /// Checks whether the recording starts with a sample of a running cluster rather than with a startup.
    pub(crate) fn is_of_a_cluster(&self) -> bool {
        let mut facts = self.facts.iter().map(|recorded| &recorded.fact);
        let first = facts.find(|fact| matches!(fact, Fact::Boot(_) | Fact::Cluster(_)));
        matches!(first, Some(Fact::Cluster(_)))
    }
}
