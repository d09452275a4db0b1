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
    /// A crashed broker of three: repair it, start it, try any action
    Crashed,
    /// The same broker, undamaged: preview a retention, and set it
    Retention,
    /// The same broker in a crash loop, on a volume that a topic has flooded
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
    /// A broker that recovers its logs at startup, and catches up
    Boot,
    /// A recording of a broker that fails, restarts and catches up
    Cluster,
}

#[derive(Debug, ClapArgs)]
pub(in crate::cli) struct DemoArgs {
    /// The scenario to show
    #[arg(value_enum, default_value = "crashed")]
    pub(in crate::cli) scenario: Scenario,
    /// How much data the scenario "large" writes [default: 8GiB]
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub(in crate::cli) size: Option<u64>,
}
