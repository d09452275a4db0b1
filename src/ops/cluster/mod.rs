//! Connects to the running cluster, confirms its identity and reads its state.

mod corrupt_leader;
pub(crate) mod forecast;
pub(crate) mod missing;
pub(crate) mod names;
pub(crate) mod next_step;
pub(crate) mod of_host;
pub(crate) mod replicas;
pub(crate) mod running_logs;
pub(crate) mod sampler;
pub(crate) mod transactions;

pub(crate) use running_logs::ReportedLogs;

pub(crate) use crate::host::connection::{HostBroker, LiveClient, live_client};
pub(crate) use crate::host::{connection, leader_copies};
