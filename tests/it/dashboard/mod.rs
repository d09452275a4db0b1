//! The dashboard without a terminal: keys in, effects and screens out.

mod booting;
mod cluster_volumes;
mod fixtures;
mod flow;
mod forms;
mod keys;
mod live;
mod mirror;
mod overview;
mod recovery;
mod replaying;
mod replicas;
mod screens;
mod segments;
mod session;
mod verdict;
mod version_rule;
mod volumes;
