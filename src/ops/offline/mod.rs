//! Plans that change the log dirs of a stopped broker.
//!
//! Every offline plan passes the same stages, from the command line and from the dashboard:
//!
//! ```text
//! request ──► prepare ──► gate ──► job
//!                │          │
//!          loss account   refusal
//! ```
//!
//! `prepare` makes and stores the plan with its loss account, the list of records that are lost. `gate` checks the
//! preconditions, and `job` starts the process that applies the plan.

pub(crate) mod accept;
pub(crate) mod account;
pub(crate) mod backups;
mod commands;
pub(crate) mod evacuation;
pub(crate) mod gate;
pub(crate) mod job;
pub(crate) mod prepare;
pub(crate) mod relocation;
pub(crate) mod salvage;
mod spec;
pub(crate) mod store;

pub(crate) use commands::{
    apply_command, global_arguments, killed_job_advice, location_options, move_back_command, planning_options,
    repeated_options, resume_command, resume_verification, undo_command,
};
pub(crate) use gate::check_version_before_planning;
pub(crate) use job::{exit_for_outcome, killed_cause, start_job};
pub(crate) use spec::{PlanOptions, plan_spec};
pub(crate) use store::{PreparedPlan, find_plan, writable_state_dir};
