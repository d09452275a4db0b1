//! The arguments and the help of `dump`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

pub(in crate::cli) const HELP: &str = "\
== dump
Decodes segments, indexes, snapshots, checkpoints, the metadata log and
properties files. Needs no broker and no configuration. Secrets are hidden.

Examples:
  krescue dump orders-7/00000000000000000000.log --records
  krescue dump recovery-point-offset-checkpoint --json

Exit codes:
  0  The file has no problems
  1  The file cannot be read
  2  Usage error, or the file's name is not one that Kafka uses
  3  Problems were found
";

#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
#[derive(Debug, ClapArgs)]
pub(crate) struct DumpArgs {
    /// The file to decode. Its name gives its format
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Also show the records in each batch
    #[arg(long, visible_aliases = ["print-data-log", "deep-iteration"])]
    pub records: bool,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
}
