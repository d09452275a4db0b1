//! Samples of the running cluster: leaders, replicas and log dirs as the brokers report them.

mod changes;
mod estimator;
mod focus;
mod meter;
mod row;
pub(crate) mod sample;

pub(crate) use crate::client::Quorum;
pub(crate) use estimator::{BacklogMeter, CATCH_UP_SAMPLE_PAUSE};
pub(crate) use focus::{BrokerFocus, partition_concerns_broker};
pub(crate) use meter::DirMoveMeter;
pub(crate) use row::{InSyncEstimate, LagCause, ReplicaRow};
pub(crate) use sample::{
    BrokerDirState, BrokerVolume, HiddenTopics, LocalPartitions, ReplicationConfigs, SAMPLE_REQUEST_TIMEOUT,
    find_hidden_topics, read_replication_configs, sample_cluster,
};

pub use meter::ReplicaMeter;
pub use sample::ClusterSample;
