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
    let filter = export_filter(args)?;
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
        report.add_skipped(partition, &Skipped::unreadable(error));
    }
    // The records go directly to standard output. krescue's usual writer ignores a closed pipe, which would make
    // `export | head` read everything.
    let out = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let progress = DirProgress {
        bytes_total: selection.sources.iter().map(|source| source.bytes_to_read(&filter)).sum(),
        logs_total: selection.sources.len() as u64,
        ..DirProgress::default()
    };
    let mut exporter = RecordExporter {
        // On a terminal, the records would overwrite the bar.
        bar: (!args.json && !out.is_terminal()).then(ProgressReport::start),
        lines: RecordLines::new(out, args.base64),
        report,
        current_partition: TopicPartition::new("", 0),
        progress,
    };
    let limiter = ReadRateLimiter::with_rate(selection.rate);
    let mut sources = selection.sources.iter();
    let result = sources.try_for_each(|source| exporter.export(source, &selection.disk, &limiter, &filter));
    match result {
        Ok(()) => Ok(exporter.report.finish()),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(Exit::Stopped),
        Err(error) => Err(OpError::failed(format!("cannot write the records of {}", exporter.current_partition))
            .code(ErrorCode::FileUnwritable)
            .because(&error)
            .hint("The output is incomplete. Send it to a volume with more space, or through a compressor.")),
    }
}

fn export_filter(args: &ExportArgs) -> Result<ExportFilter, OpError> {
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

/// Takes the records that the engine reads and writes them to standard output, with a progress bar.
struct RecordExporter {
    lines: RecordLines<File>,
    report: ExportReport,
    bar: Option<ProgressReport>,
    current_partition: TopicPartition,
    progress: DirProgress,
}

impl RecordExporter {
    fn export(
        &mut self,
        source: &ExportSource,
        disk: &dyn Storage,
        limiter: &ReadRateLimiter,
        filter: &ExportFilter,
    ) -> io::Result<()> {
        self.current_partition.clone_from(&source.partition);
        self.lines.start(&source.partition)?;
        let bytes_done_after = self.progress.bytes_done + source.bytes_to_read(filter);
        let counts = source.export(disk, limiter, filter, self)?;
        self.lines.flush()?;
        self.progress.bytes_done = bytes_done_after;
        self.progress.logs_done += 1;
        self.report.add_exported(source, &counts);
        Ok(())
    }
}

impl ExportSink for RecordExporter {
    fn record(&mut self, record: &ExportedRecord<'_>) -> io::Result<()> {
        self.lines.write(record)
    }

    fn skipped(&mut self, skipped: &Skipped) {
        self.report.add_skipped(&self.current_partition, skipped);
    }

    fn progress(&mut self, bytes: u64) {
        self.progress.bytes_done = (self.progress.bytes_done + bytes).min(self.progress.bytes_total);
        if let Some(bar) = &mut self.bar {
            bar.show_if_due(&Progress {
                phase: Phase::Scanning,
                dirs: vec![self.progress.clone()],
                ..Progress::default()
            });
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
    skipped_ranges: u64,
    /// How many skipped ranges have intact batches that may be another log's, or may have other offsets.
    ambiguous_ranges: u64,
    total: ExportCounts,
    first_corrupt_partition: Option<TopicPartition>,
}

impl ExportReport {
    fn new(is_json: bool, location: GlobalOptions, exit: Exit) -> Self {
        Self {
            is_json,
            location,
            exit,
            partitions: 0,
            skipped_ranges: 0,
            ambiguous_ranges: 0,
            total: ExportCounts::default(),
            first_corrupt_partition: None,
        }
    }

    fn warn(&self, text: &str) {
        if self.is_json {
            write_report_line(&ReportLine::Warning { text });
        } else {
            output::warn(text);
        }
    }

    fn add_skipped(&mut self, partition: &TopicPartition, skipped: &Skipped) {
        self.skipped_ranges += 1;
        self.ambiguous_ranges += u64::from(skipped.is_ambiguous);
        // An open transaction is no damage, because a consumer would not get its records either.
        let is_damage = skipped.reason != SkipReason::OpenTransaction;
        if skipped.reason == SkipReason::Unreadable {
            self.exit = Exit::Failed;
        } else if is_damage && self.exit == Exit::Ok {
            self.exit = Exit::Findings;
        }
        if skipped.reason == SkipReason::Corrupt {
            self.first_corrupt_partition.get_or_insert_with(|| partition.clone());
        }
        if self.is_json {
            write_report_line(&ReportLine::Skipped { partition, skipped });
        } else if self.skipped_ranges <= MAX_LISTED || output::verbose() {
            output::warn(format!("{partition}: {}", skipped_text(skipped)));
        }
    }

    fn add_exported(&mut self, source: &ExportSource, counts: &ExportCounts) {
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

    fn finish(self) -> Exit {
        if self.is_json {
            write_report_line(&ReportLine::Summary {
                records: self.total.records,
                partitions: self.partitions,
                skipped: self.skipped_ranges,
                exit: self.exit.code(),
            });
        } else {
            output::note(output::join_lines(self.summary_lines()));
        }
        self.exit
    }

    fn summary_lines(&self) -> Vec<String> {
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
        if self.ambiguous_ranges > 0 {
            let ranges = plural(self.ambiguous_ranges, "range", "ranges");
            lines.push(format!("Left out intact batches in {ranges}. To include them, pass --keep-ambiguous."));
        }
        if self.skipped_ranges > MAX_LISTED && !output::verbose() {
            let all = count(self.skipped_ranges);
            lines.push(format!("Only {MAX_LISTED} of {all} skipped ranges are listed. List all with --verbose."));
        }
        if let Some(partition) = &self.first_corrupt_partition {
            let salvage = CommandLine::salvage().partition(partition).with(&self.location);
            lines.push(format!("In a log dir, corrupt batches can often be repaired: {salvage}"));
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
