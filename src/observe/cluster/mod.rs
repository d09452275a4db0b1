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
pub(crate) mod sample;
mod volumes;

pub(crate) use crate::client::Quorum;
pub(crate) use backlog::BacklogMeter;
pub(crate) use bursts::CATCH_UP_PAUSE;
pub(crate) use configs::read_configs;
pub(crate) use focus::{BrokerFocus, concerns};
pub(crate) use hidden::{HiddenTopics, LocalPartitions, find_hidden_topics};
pub(crate) use meter::MoveMeter;
pub use meter::ReplicaMeter;
pub(crate) use poll::{SAMPLE_TIMEOUT, sample_cluster};
pub(crate) use row::{Cause, InSyncIn, ReplicaRow};
pub use sample::ClusterSample;
pub(crate) use sample::Configs;
pub(crate) use volumes::{BrokerVolume, DirState};
