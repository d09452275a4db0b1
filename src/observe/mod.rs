//! Collects facts from outside the log dirs: broker processes, server logs, metrics, systemd units and the running
//! cluster.
//!
//! This layer reports facts and makes no decisions.

pub(crate) mod cluster;
pub(crate) mod container_engine;
#[cfg(feature = "testing")]
pub(crate) mod fuzzing;
mod heap;
mod host;
mod jar;
mod kernel_log;
mod kernel_records;
mod metrics;
pub(crate) mod mirror;
mod notice;
pub(crate) mod process;
mod protected;
mod script;
pub(crate) mod server_log;
mod start_command;
pub(crate) mod startup;
pub(crate) mod supervisor;
mod unit;

pub(crate) use heap::{JvmHeapLimit, heap_limit_of};
pub(crate) use host::{ConfiguredMount, configured_mounts, max_map_count, mount_error, open_file_limit_of};
pub(crate) use jar::{JarVersion, version_of_jar_dir};
pub(crate) use kernel_log::DeviceErrors;
pub(crate) use metrics::metrics_agents_of;
pub(crate) use process::{BrokerProcess, ProcessConfig, find_brokers, is_broker, log_dirs_in_use, path_under_root};
pub(crate) use protected::{is_protected, protected_program};
pub(crate) use script::ScriptStarts;
pub(crate) use script::supervisord::SupervisedProgram;
pub(crate) use start_command::{StartCommand, jar_dirs_in};
pub(crate) use startup::{
    DirReport, DirToLoad, EventSource, FirstRetentionPass, InferredStartup, IsrCatchUp, LINGER_TIME, LogOrigin,
    PartitionToRecover, ProcessIdentity, ProgressSource, RecoveryProgress, RecoveryThreadReport, SegmentToRecover,
    StartupAttempt, StartupHistory, StartupReport, StartupWatch, TimeEstimate, is_listening, local_listening_addresses,
    reads_per_byte, server_log_of, server_log_or_stdout_of,
};
pub(crate) use supervisor::systemd::{
    DependencyFault, TimedPhase, UnitHistory, UnitState, UnitTimeout, is_start_limit_hit,
};
pub(crate) use supervisor::{KernelKill, spare_memory};
pub(crate) use unit::files::unit_setting;
pub(crate) use unit::hold::UnitHoldCommands;
pub(crate) use unit::{ContainerIdentity, ContainerUnit, USUAL_CONFIGS, find_broker_units, read_small_text};

pub use jar::version_of_jar_name;
pub use kernel_log::read_kernel_io_errors;
pub use metrics::MetricsAgent;
pub use unit::syntax::span_seconds;
