//! `export`: prints the records of a topic or a partition as JSON lines.

pub(crate) mod args;
mod report;

use std::fs::File;
use std::io::{self, IsTerminal as _};
use std::os::fd::AsFd as _;

use self::args::ExportArgs;
use self::report::Report;
use crate::cli::args::GlobalArgs;
use crate::cli::report::ProgressReport;
use crate::disk::{ReadRateLimiter, Storage};
use crate::engine::{
    DirProgress, ExportFilter, ExportSink, ExportSource, ExportedRecord, Phase, Progress, RecordLines, Skipped,
};
use crate::ops::export::{ExportFrom, ExportSelection};
use crate::ops::offline::location_options;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::settings::Flags;
use crate::terms::{Offset, Timestamp, TopicPartition};

pub(in crate::cli) fn export(args: &ExportArgs, global: &GlobalArgs) -> Result<Exit, OpError> {
    let flags = Flags { rate: args.rate, ..Flags::default() };
    let context = Context::read(global, flags)?;
    let filter = filter(args)?;
    let from = match (&args.from, &args.plan) {
        (Some(dir), _) => ExportFrom::Folder(dir),
        (None, Some(hash)) => ExportFrom::Plan(&hash.0),
        (None, None) => ExportFrom::Broker,
    };
    let mut selection = ExportSelection::find(&context, &args.target, from, args.below_log_start)?;
    for source in &mut selection.sources {
        source.keeps_ambiguous = args.keep_ambiguous;
    }
    let exit = if selection.may_lack_partitions { Exit::Findings } else { Exit::Ok };
    let mut report = Report::new(args.json, location_options(&context), exit);
    for warning in &selection.warnings {
        report.warn(warning);
    }
    for (partition, error) in &selection.unlisted {
        report.skipped(partition, &Skipped::unreadable(error));
    }
    // The other commands' writer hides a closed pipe, and would make `export | head` read everything.
    let out = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let total = DirProgress {
        bytes_total: selection.sources.iter().map(|source| source.bytes_to_read(&filter)).sum(),
        logs_total: selection.sources.len() as u64,
        ..DirProgress::default()
    };
    let mut sink = Sink {
        // On a terminal, the records would overwrite the bar.
        bar: (!args.json && !out.is_terminal()).then(ProgressReport::start),
        lines: RecordLines::new(out, args.base64),
        report,
        partition: TopicPartition::new("", 0),
        done: total,
    };
    let limiter = ReadRateLimiter::limited(selection.rate);
    let result =
        (selection.sources.iter()).try_for_each(|source| sink.export(source, &selection.disk, &limiter, &filter));
    match result {
        Ok(()) => Ok(sink.report.end()),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(Exit::Stopped),
        Err(error) => Err(OpError::failed(format!("cannot write the records of {}", sink.partition))
            .code(ErrorCode::FileUnwritable)
            .because(&error)
            .hint("The output is incomplete. Send it to a volume with more space, or through a compressor.")),
    }
}

fn filter(args: &ExportArgs) -> Result<ExportFilter, OpError> {
    let offsets = Offset(args.from_offset.unwrap_or(i64::MIN))..Offset(args.to_offset.unwrap_or(i64::MAX));
    let times = args.from_time.unwrap_or(Timestamp(i64::MIN))..args.to_time.unwrap_or(Timestamp(i64::MAX));
    for (is_empty, unit) in [(offsets.is_empty(), "offset"), (times.is_empty(), "time")] {
        if is_empty {
            return Err(OpError::usage(format!("--to-{unit} must be greater than --from-{unit}"))
                .hint(format!("The range ends before --to-{unit}.")));
        }
    }
    Ok(ExportFilter { offsets, times, isolation: args.isolation_level, below_log_start: args.below_log_start })
}

struct Sink {
    lines: RecordLines<File>,
    report: Report,
    bar: Option<ProgressReport>,
    partition: TopicPartition,
    done: DirProgress,
}

impl Sink {
    fn export(
        &mut self,
        source: &ExportSource,
        disk: &dyn Storage,
        limiter: &ReadRateLimiter,
        filter: &ExportFilter,
    ) -> io::Result<()> {
        self.partition.clone_from(&source.partition);
        self.lines.start(&source.partition)?;
        let end = self.done.bytes_done + source.bytes_to_read(filter);
        let counts = source.export(disk, limiter, filter, self)?;
        self.lines.flush()?;
        self.done.bytes_done = end;
        self.done.logs_done += 1;
        self.report.exported(source, &counts);
        Ok(())
    }
}

impl ExportSink for Sink {
    fn record(&mut self, record: &ExportedRecord<'_>) -> io::Result<()> {
        self.lines.write(record)
    }

    fn skipped(&mut self, skipped: &Skipped) {
        self.report.skipped(&self.partition, skipped);
    }

    fn progress(&mut self, bytes: u64) {
        self.done.bytes_done = (self.done.bytes_done + bytes).min(self.done.bytes_total);
        if let Some(bar) = &mut self.bar {
            bar.tick(&Progress { phase: Phase::Scanning, dirs: vec![self.done.clone()], ..Progress::default() });
        }
    }
}
