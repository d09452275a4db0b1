//! Tests of `mirror` on saved log dirs, compared with what Kafka's own clients reported for the same clusters.

mod advice;
mod bad_input;
mod cleanup;
mod deployments;
mod each_lint;
mod golden;
mod hosts;
mod lints;
mod live_lints;
mod oracle;
pub(crate) mod recorded_clusters;
mod text;
