//! View models and their text, shared by the command line and the dashboard.
//!
//! Everything here is pure: no I/O, no clock, no terminal type and no dashboard state.

pub(crate) mod account;
pub(crate) mod admin;
pub(crate) mod audit;
pub(crate) mod balance;
pub(crate) mod broker_verdict;
pub(crate) mod cleanup;
pub(crate) mod command_line;
pub(crate) mod confirm;
pub(crate) mod controller;
pub(crate) mod deleted;
pub(crate) mod dump;
pub(crate) mod explain;
pub(crate) mod facts;
pub(crate) mod findings;
pub(crate) mod groups;
pub(crate) mod leaders;
pub(crate) mod metadata;
pub(crate) mod mirror;
pub(crate) mod next_step;
pub(crate) mod offline;
pub(crate) mod partition_text;
pub(crate) mod plan_line;
pub(crate) mod prescan;
pub(crate) mod recording;
pub(crate) mod records;
pub(crate) mod recovery;
pub(crate) mod replicas;
pub(crate) mod replication;
pub(crate) mod retention;
pub(crate) mod review;
pub(crate) mod route;
pub(crate) mod service;
pub(crate) mod startup;
pub(crate) mod status;
pub(crate) mod text;
pub(crate) mod transactions;
pub(crate) mod volumes;
