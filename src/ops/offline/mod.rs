//! Plans that change the log dirs of a stopped broker.
//!
//! Every offline plan takes the same route, from the command line and from the dashboard:
//!
//! ```text
//! request ──► prepare ──► gate ──► job
//!                │          │
//!          loss account   refusal
//! ```

pub(crate) use crate::host::lists;

pub(crate) mod accept;
pub(crate) mod account;
pub(crate) mod backup_room;
pub(crate) mod backups;
pub(crate) mod balance;
pub(crate) mod cluster_losses;
mod commands;
mod copies;
pub(crate) mod evacuation;
pub(crate) mod gate;
pub(crate) mod inventory;
pub(crate) mod job;
pub(crate) mod options;
pub(crate) mod outcome;
pub(crate) mod prepare;
mod quarantine;
pub(crate) mod relocation;
pub(crate) mod request;
pub(crate) mod salvage;
mod spec;
mod store;
pub(crate) mod stored;
mod version;

pub(crate) use commands::{
    apply_command, global_arguments, killed_job_advice, location_options, move_back_command, planning_options,
    repeated_options, resume_command, undo_command,
};
pub(crate) use job::{exit_of, killed_cause, start_job};
pub(crate) use spec::{PlanOptions, plan_spec};
pub(crate) use store::{PreparedPlan, find_plan, writable_state_dir};
pub(crate) use version::check_version_before_planning;
