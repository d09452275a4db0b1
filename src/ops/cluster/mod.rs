//! Connects to the running cluster, confirms its identity and reads its state.

pub(crate) mod comparisons;
pub(crate) mod connection;
mod corrupt_leader;
pub(crate) mod forecast;
pub(crate) mod leader_copies;
pub(crate) mod missing;
pub(crate) mod names;
pub(crate) mod next_step;
pub(crate) mod replicas;
pub(crate) mod running_logs;
pub(crate) mod sampler;
pub(crate) mod transactions;

pub use connection::{HostBroker, LiveClient, live_client};
pub use forecast::forecast_truncations;
pub use running_logs::ReportedLogs;
