//! Writes a recording, one JSON line for each fact.

use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};

use serde::Serialize;

use crate::disk::files;
use crate::observe::BootReport;
use crate::ops::{ErrorCode, OpError};
use crate::present::recording::{Fact, Header, Recorded};
use crate::settings::{Source, Sourced, check_state_dir};
use crate::terms::Timestamp;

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
    waiting: Option<BootReport>,
    written: Option<Timestamp>,
    /// The earliest time for the next sample of the cluster.
    cluster_due: Option<Timestamp>,
}

impl Recorder {
    /// Begins a recording of `host` in a new file.
    ///
    /// # Errors
    ///
    /// The file exists, cannot be created, or is inside a log dir, where it could make Kafka's startup fail.
    pub(crate) fn create(path: &Path, host: &str, at: Timestamp, log_dirs: &[PathBuf]) -> Result<Self, OpError> {
        let path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
        let parent = path.parent().unwrap_or(&path).to_owned();
        let place = Sourced::new(parent, Source::Flag { name: "--record" });
        if check_state_dir(&place, log_dirs).is_err() {
            return Err(OpError::usage(format!("cannot record to {}, because it is inside a log dir", path.display()))
                .code(ErrorCode::InsideLogDir)
                .hint("Choose a path outside the log dirs. Unexpected files there can make Kafka fail."));
        }
        let file = files::create_new(&path, files::SHARED);
        let file = file.map_err(|error| {
            OpError::usage(format!("cannot record to {}", path.display()))
                .code(ErrorCode::FileUnwritable)
                .because(&error)
                .hint("Choose a file that does not exist yet, in a writable directory.")
        })?;
        let mut recorder = Self { path, file: BufWriter::new(file), waiting: None, written: None, cluster_due: None };
        let written = recorder.write(&Header::new(host, at));
        written.map_err(|error| recorder.write_error(&error))?;
        Ok(recorder)
    }

    /// Returns the error for a failed write to this recording.
    pub(crate) fn write_error(&self, error: &io::Error) -> OpError {
        OpError::failed(format!("cannot write to the recording {}", self.path.display()))
            .code(ErrorCode::FileUnwritable)
            .because(error)
            .hint("Check that its volume has free space, or record to another file.")
    }

    /// Returns the absolute path of the recording.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Records a fact that was observed at `at`, unless it comes too soon after the last of its kind.
    ///
    /// # Errors
    ///
    /// The file cannot be written.
    pub(crate) fn take(&mut self, at: Timestamp, fact: Fact) -> io::Result<()> {
        if let Fact::Cluster(facts) = &fact {
            if self.cluster_due.is_some_and(|due| at < due) {
                return Ok(());
            }
            let rows = i64::try_from(facts.rows.len()).unwrap_or(i64::MAX);
            let ms = rows.saturating_mul(1000) / MAX_REPLICAS_PER_SECOND;
            self.cluster_due = Some(Timestamp(at.0.saturating_add(ms)));
        }
        let Fact::Boot(mut report) = fact else {
            return self.write(&Recorded { at, fact });
        };
        if let Some(before) = self.waiting.take() {
            report.absorb(before);
        }
        let is_due = self.written.is_none_or(|written| at.0 - written.0 >= MIN_INTERVAL_MS);
        if !is_due && report.end.is_none() {
            self.waiting = Some(*report);
            return Ok(());
        }
        self.written = Some(at);
        self.write(&Recorded { at, fact: Fact::Boot(report) })
    }

    fn write(&mut self, line: &impl Serialize) -> io::Result<()> {
        serde_json::to_writer(&mut self.file, line)?;
        self.file.write_all(b"\n")?;
        // Flush each line, so that the recording survives a kill of this process.
        self.file.flush()
    }
}
