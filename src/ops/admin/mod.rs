//! Plans and applies changes to the running cluster through the Kafka protocol.
//!
//! `cluster_admin` takes each change through its stages.

pub(crate) mod abort;
pub(crate) mod apply;
pub(crate) mod apply_balance;
pub(crate) mod cluster_admin;
pub(crate) mod commands;
pub(crate) mod facts;
pub(crate) mod freed;
pub(crate) mod gate;
pub(crate) mod keep;
pub(crate) mod loss;
pub(crate) mod move_checks;
pub(crate) mod pending_limits;
pub(crate) mod plan;
mod topic_limits;
pub(crate) mod unread_records;

pub(crate) use apply::MoveWait;
pub(crate) use commands::kafka_options;
