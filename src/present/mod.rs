//! View models and their text, shared by the command line and the dashboard.
//!
//! Everything here is pure: no I/O, no clock, no terminal type and no dashboard state.

pub(crate) mod account;
pub(crate) mod admin;
pub(crate) mod audit;
pub(crate) mod balance;
pub(crate) mod cleanup;
pub(crate) mod command_line;
pub(crate) mod confirm;
pub(crate) mod controller;
pub(crate) mod crash_cost;
pub(crate) mod deleted;
pub(crate) mod diagnosis;
pub(crate) mod dump;
pub(crate) mod explain;
pub(crate) mod facts;
pub(crate) mod findings;
pub(crate) mod groups;
pub(crate) mod health;
pub(crate) mod leaders;
pub(crate) mod loss;
pub(crate) mod metadata;
pub(crate) mod metadata_check;
pub(crate) mod mirror;
pub(crate) mod next_step;
pub(crate) mod offline;
pub(crate) mod plan_line;
pub(crate) mod prescan;
pub(crate) mod pressure;
pub(crate) mod recording;
pub(crate) mod records;
pub(crate) mod recovery;
pub(crate) mod replicas;
pub(crate) mod replication;
pub(crate) mod retention;
pub(crate) mod review;
pub(crate) mod route;
pub(crate) mod scan;
pub(crate) mod service;
pub(crate) mod start_verdict;
pub(crate) mod status;
pub(crate) mod transactions;
pub(crate) mod volumes;

pub(crate) mod startup;
pub(crate) mod text;

pub(crate) use crate::check::urgency;
