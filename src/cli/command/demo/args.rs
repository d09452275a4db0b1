//! The arguments and the help of `demo`.

use clap::{Args as ClapArgs, ValueEnum};

use crate::settings::parse_size;

pub(in crate::cli) const HELP: &str = "\
== demo
The sample data is written to a temporary directory. No broker is needed.

Examples:
  krescue demo
  krescue demo mirror
  krescue demo large --size 2GiB
";

/// The situation that the demo shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(in crate::cli) enum Scenario {
    /// A crashed broker of three, from its scan to a recorded startup
    Crashed,
    /// The same broker, undamaged: preview a limit, and delete by it
    Retention,
    /// The same broker with a full volume (needs root to mount it)
    FullDisk,
    /// A disk with the only copy of its partitions is read-only
    DyingDisk,
    /// A partition has no leader, and the last one lost records
    NoLeader,
    /// The only controller has lost its metadata log
    Metadata,
    /// A MirrorMaker 2 failover after the source cluster was lost
    Mirror,
    /// A scan of gigabytes in many partitions, some of them damaged
    Large,
    /// A recording of a broker that recovers 3.3 GiB at startup
    Boot,
    /// A recording of a broker that fails, restarts and catches up
    Cluster,
}

/// Arguments of `demo`.
#[derive(Debug, ClapArgs)]
pub(in crate::cli) struct DemoArgs {
    /// The scenario to show
    #[arg(value_enum, default_value = "crashed")]
    pub(in crate::cli) scenario: Scenario,
    /// How much data the scenario "large" writes [default: 8GiB]
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub(in crate::cli) size: Option<u64>,
}
