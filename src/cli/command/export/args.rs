//! The arguments and the help of `export`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

use crate::cli::value::{HashPrefix, parse_hash, parse_time};
use crate::engine::Isolation;
use crate::settings::parse_rate;
use crate::terms::Timestamp;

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
