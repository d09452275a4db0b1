//! Arguments of `dump`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

/// Arguments of `dump`.
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
#[derive(Debug, ClapArgs)]
pub struct DumpArgs {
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
