//! Samples of the running cluster: leaders, replicas and log dirs as the brokers report them.

mod backlog;
mod bursts;
mod changes;
pub(crate) mod configs;
mod focus;
mod hidden;
mod lag_time;
mod meter;
mod poll;
mod row;
mod sample;
mod volumes;

pub use crate::client::{Quorum, QuorumReplica};
pub(crate) use backlog::BacklogMeter;
pub use bursts::CATCH_UP_PAUSE;
pub use configs::read_configs;
pub(crate) use focus::{BrokerFocus, concerns};
pub use hidden::HiddenTopics;
pub(crate) use hidden::{LocalPartitions, find_hidden_topics};
pub use meter::{MoveMeter, ReplicaMeter};
pub use poll::{SAMPLE_TIMEOUT, sample_cluster};
pub use row::{Cause, InSyncIn, ReplicaRow};
pub use sample::{BrokerSample, ClusterSample, Configs, ReplicaSample, Throttle};
pub use volumes::{BrokerVolume, DirState};

#[doc(hidden)]
pub use crate::compat::observe::cluster::*;
