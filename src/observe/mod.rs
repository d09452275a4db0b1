//! Collects facts from outside the log dirs: broker processes, server logs, metrics, systemd units and the running
//! cluster.
//!
//! This layer reports facts and makes no decisions.

mod boot;
pub mod cluster;
pub(crate) mod container_engine;
#[doc(hidden)]
pub mod fuzzing;
mod heap;
mod host;
mod jar;
mod kernel_log;
mod kernel_records;
mod metrics;
pub mod mirror;
mod notice;
mod process;
pub(crate) mod process_usage;
mod protected;
mod script;
pub mod server_log;
mod start_command;
mod supervisor;
mod time_span;
mod unit;
mod unit_hold;
mod unit_setting;

pub(crate) use boot::server_log_of;
pub use boot::{
    Attempt, BootMeter, BootProgress, BootReport, BootSource, BootSources, BootWatch, CatchUp, DirReport, EventSource,
    FirstPass, History, InferenceSources, InferredBoot, LoadedDir, LogBytes, Origin, PollInterval, ProcessIdentity,
    Reads, RecoveryThreads, SETTLE, SegmentBytes, SourceReport, ThreadReads, TimeEstimate, WorkReport, is_listening,
    listening_here, log_file_of, reads_per_byte,
};
pub use heap::{Heap, heap_of};
pub use host::{NamedMount, max_map_count, mount_error, named_mounts, open_files_of};
pub use jar::{JarVersion, version_of_class_path, version_of_jar_dir, version_of_jar_name};
pub(crate) use kernel_log::read_kernel_io_errors;
pub use kernel_log::{DeviceErrors, kernel_io_errors};
pub use metrics::{AgentKind, BootMetrics, MetricsAgent, MetricsAnswer, MetricsPoll, SegmentsLeft, agents_of_process};
pub(crate) use process::log_dirs_in_use;
pub use process::{BrokerProcess, BrokerSearch, ProcessConfig, find_brokers, is_broker, open_under};
pub(crate) use protected::{is_protected, protected_program};
pub(crate) use script::Script;
pub(crate) use script::supervisord::SupervisedProgram;
pub(crate) use start_command::{StartCommand, jar_dirs_in};
pub(crate) use supervisor::spare_memory;
pub(crate) use supervisor::unit_history::{TimedPhase, UnitHistory, UnitTimeout};
pub(crate) use supervisor::unit_state::{DependencyFault, UnitState, is_start_limit_hit};
pub use supervisor::{Cgroup, KernelKill, Supervision, UnitLimits, supervision_of};
pub use time_span::seconds_of;
pub use unit::{BrokerUnit, USUAL_CONFIGS, find_units, usual_configs};
pub(crate) use unit::{ContainerName, ContainerUnit, read_text, unit_starts};
pub(crate) use unit_hold::UnitCommands;
pub use unit_setting::{UnitSetting, unit_setting};

#[doc(hidden)]
pub use crate::compat::observe::*;
