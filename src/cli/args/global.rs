//! The global options.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::{ArgAction, Args as ClapArgs, ColorChoice};

use crate::cli::args::value::parse_time;
use crate::terms::{KafkaVersion, Timestamp};

/// The options that may come before or after the command.
#[derive(Debug, Clone, Default, ClapArgs)]
#[command(next_help_heading = "Global options")]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct GlobalArgs {
    /// The broker's server.properties
    ///
    /// By default krescue takes the file of the running broker or of its systemd unit, and then tries the usual paths.
    #[arg(long, global = true, value_name = "FILE")]
    pub config: Option<PathBuf>,

    /// Use these log dirs instead of log.dirs
    ///
    /// The list is comma-separated. krescue then searches for nothing else.
    #[arg(long, global = true, value_name = "DIR,..", value_delimiter = ',')]
    pub log_dirs: Option<Vec<PathBuf>>,

    /// Brokers to connect to (or --bootstrap-server)
    ///
    /// The list is comma-separated. The default is the listener of this host's broker.
    #[arg(long, global = true, value_name = "HOST:PORT", alias = "bootstrap-server")]
    pub bootstrap: Option<String>,

    /// Client properties (TLS, SASL), as for Kafka's tools
    #[arg(long, global = true, value_name = "FILE")]
    pub command_config: Option<PathBuf>,

    /// The broker's Kafka version, if it is not detected
    ///
    /// If the version is neither given nor detected, inspections assume the newest one that krescue knows.
    #[arg(long, global = true, value_name = "X.Y.Z")]
    pub kafka_version: Option<KafkaVersion>,

    /// Evaluate retention and producer expiry at this time
    ///
    /// The format is RFC 3339, or seconds or milliseconds since 1970. The default is the current time.
    #[arg(long, global = true, value_name = "TIME", value_parser = parse_time)]
    pub now: Option<Timestamp>,

    /// Read topic configs from this file
    ///
    /// It holds the output of `kafka-configs.sh --describe` or `kafka-topics.sh --describe`, or lines of the form
    /// `TOPIC KEY=VALUE[,KEY=VALUE]`. By default they are read from the cluster metadata on disk.
    #[arg(long, global = true, value_name = "FILE")]
    pub topic_config: Option<PathBuf>,

    /// Where plans, jobs and the quarantine are kept
    ///
    /// The default is under the XDG state dir, else /var/lib/krescue, else ~/.local/state/krescue.
    #[arg(long, global = true, value_name = "DIR")]
    pub state_dir: Option<PathBuf>,

    /// The number of threads that read segments
    ///
    /// The default is one per core, and more while they wait for a disk. Only one scans a rotating disk.
    #[arg(long, global = true, value_name = "N")]
    pub threads: Option<NonZeroUsize>,

    /// Refuse every change, whatever other options say
    #[arg(long, global = true)]
    pub read_only: bool,

    /// Start the dashboard with changes enabled
    #[arg(long, global = true)]
    pub allow_write: bool,

    /// Record the dashboard or watch, for replay
    ///
    /// The file must not exist yet.
    #[arg(long, global = true, value_name = "FILE")]
    pub record: Option<PathBuf>,

    /// Draw bars, arrows and lines with ASCII only
    #[arg(long, global = true)]
    pub ascii: bool,

    /// Choose a broker by container name or node id
    ///
    /// This is needed only on a host with several. A command for the cluster needs no choice if they all belong to it.
    #[arg(long, global = true, value_name = "NAME")]
    pub node: Option<String>,

    /// Connect as this host's broker does to its peers
    ///
    /// krescue takes the SASL login or the TLS certificate from the broker's configuration. That identity is usually a
    /// super user. The setting broker.login=true makes the choice last.
    #[arg(long, global = true)]
    pub broker_login: bool,

    /// Show details and harmless notes
    ///
    /// Also logs to standard error, except in the dashboard. With -vv the log includes debug events.
    #[arg(short, long, global = true, action = ArgAction::Count)]
    pub verbose: u8,

    /// Use color: auto, always or never
    ///
    /// With auto, only a terminal gets color, and setting `NO_COLOR` turns it off.
    #[arg(
        long,
        global = true,
        value_name = "WHEN",
        default_value = "auto",
        hide_possible_values = true,
        hide_default_value = true
    )]
    pub color: ColorChoice,

    /// Append a debug log to this file, for a bug report
    ///
    /// The dashboard and the job of an apply write to it too. Passwords and keys are not logged.
    #[arg(long, global = true, value_name = "FILE")]
    pub log_file: Option<PathBuf>,
}
