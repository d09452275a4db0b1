//! View models and their text, shared by the command line and the dashboard.
//!
//! Everything here is pure: no I/O, no clock, no terminal type and no dashboard state.

pub(crate) mod account;
pub mod admin;
pub mod audit;
pub(crate) mod balance;
pub mod cleanup;
pub mod command_line;
pub mod confirm;
pub(crate) mod controller;
pub(crate) mod crash_cost;
pub(crate) mod deleted;
pub(crate) mod diagnosis;
pub(crate) mod dump;
pub(crate) mod explain;
pub mod facts;
pub(crate) mod findings;
pub(crate) mod groups;
pub(crate) mod health;
pub(crate) mod leaders;
pub(crate) mod loss;
pub mod metadata;
pub(crate) mod metadata_check;
pub mod mirror;
pub(crate) mod next_step;
pub mod offline;
pub(crate) mod plan_line;
pub(crate) mod prescan;
pub(crate) mod pressure;
pub mod recording;
pub(crate) mod records;
pub mod recovery;
pub mod replicas;
pub(crate) mod replication;
pub mod retention;
pub(crate) mod review;
pub(crate) mod route;
pub(crate) mod scan;
pub(crate) mod service;
pub mod start_verdict;
pub(crate) mod status;
pub(crate) mod transactions;
pub mod volumes;

pub mod startup;
pub mod text;

pub use crate::check::urgency;
