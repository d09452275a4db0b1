//! Samples of the running cluster: leaders, replicas and log dirs as the brokers report them.

mod changes;
mod estimator;
mod focus;
mod meter;
mod row;
pub(crate) mod sample;

pub(crate) use crate::client::Quorum;
pub(crate) use estimator::{BacklogMeter, CATCH_UP_PAUSE};
pub(crate) use focus::{BrokerFocus, concerns};
pub(crate) use meter::MoveMeter;
pub(crate) use row::{InSyncIn, LagCause, ReplicaRow};
pub(crate) use sample::{
    BrokerDirState, BrokerVolume, Configs, HiddenTopics, LocalPartitions, SAMPLE_TIMEOUT, find_hidden_topics,
    read_configs, sample_cluster,
};

pub use meter::ReplicaMeter;
pub use sample::ClusterSample;
