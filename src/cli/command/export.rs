//! `export`: prints the records of a topic or a partition as JSON lines.
//!
//! Standard output has only records. What an export skipped and wrote is reported on standard error.

use std::fs::File;
use std::io::{self, IsTerminal as _, Write as _};
use std::os::fd::AsFd as _;
use std::path::PathBuf;

use clap::Args as ClapArgs;
use serde::Serialize;

use crate::cli::args::value::{HashPrefix, parse_hash, parse_time};
use crate::cli::output;
use crate::cli::report::ProgressReport;
use crate::disk::{ReadRateLimiter, Storage};
use crate::engine::{
    DirProgress, ExportCounts, ExportFilter, ExportSink, ExportSource, ExportedRecord, Isolation, Phase, Progress,
    RecordLines, SkipReason, Skipped,
};
use crate::ops::export::{ExportFrom, ExportSelection};
use crate::ops::offline::location_options;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::present::text::{bytes, count, plural};
use crate::settings::parse_rate;
use crate::terms::{CommandLine, GlobalOptions, Offset, Timestamp, TopicPartition};

pub(in crate::cli) const HELP: &str = "\
== export
Reads the files of a stopped or running broker, a stray dir or the quarantine.
Records go to standard output with kcat's field names, and binary data is in
base64. What was skipped goes to standard error. Changes nothing.

Examples:
  krescue export orders > orders.jsonl
  krescue export orders-7 --from-offset 1000 --to-time 2026-11-30T14:00:00Z
  krescue export orders-7 --plan 7f3a91c2    # what that plan removed

Exit codes:
  0  Every selected record was exported
  1  A file cannot be read, or the output cannot be written
  2  Usage error, or the topic was not found
  3  Damage was skipped
  5  The reader of the output closed it early
";

#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct ExportArgs {
    /// A topic, a partition such as orders-7, or the path of a partition dir
    #[arg(value_name = "TOPIC[-N]|DIR")]
    pub(crate) target: String,
    /// Read from this partition dir, or search below this folder
    #[arg(long, value_name = "DIR", conflicts_with = "plan")]
    pub(crate) from: Option<PathBuf>,
    /// Read what this plan moved to the quarantine
    #[arg(long, value_name = "HASH", value_parser = parse_hash)]
    pub(crate) plan: Option<HashPrefix>,
    /// Start at this offset
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    pub(crate) from_offset: Option<i64>,
    /// Stop before this offset
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    pub(crate) to_offset: Option<i64>,
    /// Only records with this timestamp or a later one
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub(crate) from_time: Option<Timestamp>,
    /// Only records with an earlier timestamp
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub(crate) to_time: Option<Timestamp>,
    #[arg(
        long,
        value_name = "LEVEL",
        default_value = "read_committed",
        value_parser = parse_isolation,
        help = "read_uncommitted also exports aborted and open transactions"
    )]
    pub(crate) isolation_level: Isolation,
    /// Also export deleted records that are still in a segment
    #[arg(long)]
    pub(crate) below_log_start: bool,
    /// Also export intact batches that may be another log's, or may have other offsets
    #[arg(long)]
    pub(crate) keep_ambiguous: bool,
    /// Encode all keys, payloads and headers in base64, not only binary ones
    #[arg(long)]
    pub(crate) base64: bool,
    /// The read limit [default: 50MiB/s while the broker is running]
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    pub(crate) rate: Option<u64>,
    /// Print the report on standard error as JSON lines too
    #[arg(long)]
    pub(crate) json: bool,
}

fn parse_isolation(text: &str) -> Result<Isolation, String> {
    match text.to_ascii_lowercase().replace('-', "_").as_str() {
        "read_committed" => Ok(Isolation::ReadCommitted),
        "read_uncommitted" => Ok(Isolation::ReadUncommitted),
        _ => Err("expected read_committed or read_uncommitted".to_owned()),
    }
}

/// How many skipped ranges are listed as text without `--verbose`.
const MAX_LISTED: u64 = 20;

pub(in crate::cli) fn export(context: &Context, args: &ExportArgs) -> Result<Exit, OpError> {
    let filter = filter(args)?;
    let from = match (&args.from, &args.plan) {
        (Some(dir), _) => ExportFrom::Folder(dir),
        (None, Some(hash)) => ExportFrom::Plan(&hash.0),
        (None, None) => ExportFrom::Broker,
    };
    let mut selection = ExportSelection::find(context, &args.target, from, args.below_log_start)?;
    for source in &mut selection.sources {
        source.keeps_ambiguous = args.keep_ambiguous;
    }
    let exit = if selection.may_lack_partitions { Exit::Findings } else { Exit::Ok };
    let mut report = ExportReport::new(args.json, location_options(context), exit);
    for warning in &selection.warnings {
        report.warn(warning);
    }
    for (partition, error) in &selection.unlisted {
        report.skipped(partition, &Skipped::unreadable(error));
    }
    // The records go directly to standard output. krescue's usual writer ignores a closed pipe, which would make
    // `export | head` read everything.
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
    report: ExportReport,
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

/// Reports on standard error what an export skipped and wrote.
struct ExportReport {
    is_json: bool,
    /// The options with which another command finds the same broker.
    location: GlobalOptions,
    exit: Exit,
    partitions: u64,
    skipped: u64,
    /// How many skipped ranges have intact batches.
    ambiguous: u64,
    total: ExportCounts,
    /// The first partition with a corrupt batch.
    corrupt: Option<TopicPartition>,
}

impl ExportReport {
    fn new(is_json: bool, location: GlobalOptions, exit: Exit) -> Self {
        Self {
            is_json,
            location,
            exit,
            partitions: 0,
            skipped: 0,
            ambiguous: 0,
            total: ExportCounts::default(),
            corrupt: None,
        }
    }

    fn warn(&self, text: &str) {
        if self.is_json {
            write_report_line(&ReportLine::Warning { text });
        } else {
            output::warn(text);
        }
    }

    fn skipped(&mut self, partition: &TopicPartition, skipped: &Skipped) {
        self.skipped += 1;
        self.ambiguous += u64::from(skipped.is_ambiguous);
        match skipped.reason {
            SkipReason::Unreadable => self.exit = Exit::Failed,
            // A consumer would not get these records either.
            SkipReason::OpenTransaction => {}
            _ if self.exit == Exit::Ok => self.exit = Exit::Findings,
            _ => {}
        }
        if skipped.reason == SkipReason::Corrupt {
            self.corrupt.get_or_insert_with(|| partition.clone());
        }
        if self.is_json {
            write_report_line(&ReportLine::Skipped { partition, skipped });
        } else if self.skipped <= MAX_LISTED || output::verbose() {
            output::warn(format!("{partition}: {}", skipped_text(skipped)));
        }
    }

    fn exported(&mut self, source: &ExportSource, counts: &ExportCounts) {
        self.partitions += 1;
        let total = &mut self.total;
        total.records += counts.records;
        total.aborted_records += counts.aborted_records;
        total.open_records += counts.open_records;
        total.unknown_records += counts.unknown_records;
        total.below_log_start += counts.below_log_start;
        *total.above_high_watermark.get_or_insert(0) += counts.above_high_watermark.unwrap_or(0);
        if self.is_json {
            let partition = &source.partition;
            let dir = &*source.dir.to_string_lossy();
            write_report_line(&ReportLine::Exported { partition, dir, counts });
        }
    }

    fn end(self) -> Exit {
        if self.is_json {
            write_report_line(&ReportLine::Summary {
                records: self.total.records,
                partitions: self.partitions,
                skipped: self.skipped,
                exit: self.exit.code(),
            });
        } else {
            output::note(output::lines(self.summary()));
        }
        self.exit
    }

    fn summary(&self) -> Vec<String> {
        let total = &self.total;
        let records = |number| plural(number, "record", "records");
        let partitions = plural(self.partitions, "partition", "partitions");
        let ending = if self.exit == Exit::Ok { "" } else { " Some data could not be exported." };
        let mut lines = vec![format!("Exported {} from {partitions}.{ending}", records(total.records))];
        if let Some(above @ 1..) = total.above_high_watermark {
            lines.push(format!(
                "This includes {} above the checkpointed high watermark, which other replicas may not have.",
                records(above)
            ));
        }
        let uncommitted = "--isolation-level read_uncommitted";
        for (number, what, option) in [
            (total.aborted_records, "of aborted transactions", uncommitted),
            (total.open_records, "of open transactions", uncommitted),
            (total.unknown_records, "of transactions with an unknown outcome", uncommitted),
            (total.below_log_start, "below the log start offset", "--below-log-start"),
        ] {
            if number > 0 {
                lines.push(format!("Left out {} {what}. To include them, pass {option}.", records(number)));
            }
        }
        if self.ambiguous > 0 {
            lines.push(format!(
                "Left out intact batches in {}. To include them, pass --keep-ambiguous.",
                plural(self.ambiguous, "range", "ranges")
            ));
        }
        if self.skipped > MAX_LISTED && !output::verbose() {
            lines.push(format!(
                "Only {MAX_LISTED} of {} skipped ranges are listed. List all with --verbose.",
                count(self.skipped)
            ));
        }
        if let Some(partition) = &self.corrupt {
            lines.push(format!(
                "In a log dir, corrupt batches can often be repaired: {}",
                CommandLine::salvage().partition(partition).with(&self.location)
            ));
        }
        lines
    }
}

fn skipped_text(skipped: &Skipped) -> String {
    let offsets = match (skipped.first_offset, skipped.next_offset.map(|next| next.plus(-1))) {
        (Some(first), Some(last)) if first > last => "no offsets".to_owned(),
        (Some(first), Some(last)) if first == last => format!("offset {first}"),
        (Some(first), Some(last)) => format!("offsets {first} to {last}"),
        (Some(first), None) => format!("the offsets from {first}"),
        (None, Some(last)) => format!("an unknown number of offsets up to {last}"),
        (None, None) => "an unknown number of offsets".to_owned(),
    };
    let size = skipped.bytes.map_or_default(bytes);
    let producer = skipped.producer_id.unwrap_or(-1);
    let what = match skipped.reason {
        SkipReason::Corrupt => format!("Skipped {size} of corrupt data with {offsets}"),
        SkipReason::TornTail => format!("Skipped {size} of incomplete data at the end of the log, with {offsets}"),
        SkipReason::Missing => format!("No segment has {offsets}"),
        SkipReason::Unreadable => format!("Cannot read {offsets}"),
        SkipReason::Undecodable => format!("Skipped a batch with {offsets} that cannot be decoded"),
        SkipReason::OpenTransaction => format!("Skipped the open transaction of producer {producer} in {offsets}"),
        SkipReason::UnknownTransaction => format!(
            "Skipped the records of producer {producer} in {offsets}, because their transaction's marker may be lost"
        ),
    };
    let place = match (&skipped.file, skipped.position) {
        (Some(file), Some(position)) => format!(" ({}, byte {position})", file.display()),
        (Some(file), None) => format!(" ({})", file.display()),
        (None, _) => String::new(),
    };
    let cause = skipped.cause.as_ref().map_or_default(|cause| format!(": {cause}"));
    format!("{what}{place}{cause}.")
}

/// A JSON line of the report on standard error.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(in crate::cli) enum ReportLine<'a> {
    /// A warning.
    Warning { text: &'a str },
    /// A range that was not exported, although it may hold wanted records.
    Skipped {
        #[serde(flatten)]
        partition: &'a TopicPartition,
        #[serde(flatten)]
        skipped: &'a Skipped,
    },
    /// One partition, with the number of exported `records` and the numbers of those that were left out.
    Exported {
        #[serde(flatten)]
        partition: &'a TopicPartition,
        dir: &'a str,
        #[serde(flatten)]
        counts: &'a ExportCounts,
    },
    /// The numbers of `records`, `partitions` and `skipped` ranges.
    Summary { records: u64, partitions: u64, skipped: u64, exit: u8 },
}

/// Writes one line to standard error, and ignores a failure, which must not stop the export.
fn write_report_line(line: &ReportLine<'_>) {
    if let Ok(text) = serde_json::to_string(line) {
        let _ = writeln!(io::stderr(), "{text}");
    }
}
