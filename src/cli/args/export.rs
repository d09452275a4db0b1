//! Arguments of `export`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

use crate::cli::value::{HashPrefix, parse_hash, parse_time};
use crate::engine::Isolation;
use crate::settings::parse_rate;
use crate::terms::Timestamp;

/// Arguments of `export`.
#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct ExportArgs {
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
