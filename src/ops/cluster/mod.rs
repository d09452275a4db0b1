//! Connects to the running cluster, confirms its identity and reads its state.

pub(crate) mod missing;
pub(crate) mod next_step;
pub(crate) mod of_host;
pub(crate) mod replicas;
pub(crate) mod running_logs;
pub(crate) mod sampler;
pub(crate) mod transactions;
pub(crate) mod truncations;

pub(crate) use crate::host::connection;
pub(crate) use crate::host::connection::{HostBroker, LiveClient, live_client};
pub(crate) use running_logs::ReportedLogs;
