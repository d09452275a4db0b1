//! Reads the metrics of a starting broker over HTTP. Java agents respond even before Kafka's `main` starts.
//!
//! Two agents are supported: the Prometheus JMX exporter, however its rules rewrite the names, and Jolokia. They report
//! the partitions and segments left to recover. Both gauges exist only during recovery.

mod agent;
mod error;
pub(super) mod jolokia;
mod object_name;
mod poll;
pub(super) mod prometheus;
mod sample;

pub use agent::MetricsAgent;
pub(crate) use agent::agents_of_process;
pub(crate) use poll::MetricsPoll;
pub(crate) use sample::BootMetrics;
