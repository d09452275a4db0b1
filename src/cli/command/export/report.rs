//! Reports on standard error what an export skipped and wrote. Standard output has only records.

use std::io::Write as _;

use serde::Serialize;

use crate::cli::output;
use crate::engine::{ExportCounts, ExportSource, SkipReason, Skipped};
use crate::ops::Exit;
use crate::present::text::{bytes, count, plural};
use crate::terms::{CommandLine, GlobalOptions, TopicPartition};

/// How many skipped ranges are listed as text without `--verbose`.
const MAX_LISTED: u64 = 20;

#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
enum Line<'a> {
    Warning {
        text: &'a str,
    },
    Skipped {
        #[serde(flatten)]
        partition: &'a TopicPartition,
        #[serde(flatten)]
        skipped: &'a Skipped,
    },
    Exported {
        #[serde(flatten)]
        partition: &'a TopicPartition,
        dir: &'a str,
        #[serde(flatten)]
        counts: &'a ExportCounts,
    },
    Summary {
        records: u64,
        partitions: u64,
        skipped: u64,
        exit: u8,
    },
}

pub(super) struct Report {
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

impl Report {
    pub(super) fn new(is_json: bool, location: GlobalOptions, exit: Exit) -> Self {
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

    pub(super) fn warn(&self, text: &str) {
        if self.is_json {
            write_json(&Line::Warning { text });
        } else {
            output::warn(text);
        }
    }

    pub(super) fn skipped(&mut self, partition: &TopicPartition, skipped: &Skipped) {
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
            write_json(&Line::Skipped { partition, skipped });
        } else if self.skipped <= MAX_LISTED || output::verbose() {
            output::warn(format!("{partition}: {}", skipped_text(skipped)));
        }
    }

    pub(super) fn exported(&mut self, source: &ExportSource, counts: &ExportCounts) {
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
            write_json(&Line::Exported { partition, dir, counts });
        }
    }

    pub(super) fn end(self) -> Exit {
        if self.is_json {
            write_json(&Line::Summary {
                records: self.total.records,
                partitions: self.partitions,
                skipped: self.skipped,
                exit: self.exit.code(),
            });
        } else {
            let _ = writeln!(output::stderr(), "{}", output::lines(self.summary()));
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

/// A closed standard error must not stop the export.
fn write_json(line: &Line<'_>) {
    if let Ok(text) = serde_json::to_string(line) {
        let _ = writeln!(std::io::stderr(), "{text}");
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
        SkipReason::TornTail => {
            format!("Skipped {size} of incomplete data at the end of the log, with {offsets}")
        }
        SkipReason::Missing => format!("No segment has {offsets}"),
        SkipReason::Unreadable => format!("Cannot read {offsets}"),
        SkipReason::Undecodable => format!("Skipped a batch with {offsets} that cannot be decoded"),
        SkipReason::OpenTransaction => {
            format!("Skipped the open transaction of producer {producer} in {offsets}")
        }
        SkipReason::UnknownTransaction => {
            format!(
                "Skipped the records of producer {producer} in {offsets}, because their transaction's marker may be lost"
            )
        }
    };
    let place = match (&skipped.file, skipped.position) {
        (Some(file), Some(position)) => format!(" ({}, byte {position})", file.display()),
        (Some(file), None) => format!(" ({})", file.display()),
        (None, _) => String::new(),
    };
    let cause = skipped.cause.as_ref().map(|cause| format!(": {cause}"));
    format!("{what}{place}{}.", cause.unwrap_or_default())
}
