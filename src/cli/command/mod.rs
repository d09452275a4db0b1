//! One file a command: from its arguments to an [`Exit`](crate::ops::Exit).

mod audit;
mod balance;
mod cleanup;
mod cluster_volumes;
mod cordon;
#[cfg(feature = "tui")]
mod dashboard;
mod delete_records;
#[cfg(feature = "tui")]
mod demo;
mod dump;
mod evacuate;
mod explain;
mod export;
mod findings;
mod generate;
mod groups;
mod incomplete;
mod jobs;
mod metadata;
mod mirror;
mod move_replica;
mod plan_observer;
mod plan_run;
mod plan_text;
mod preflight;
mod prescan;
mod quarantine;
mod quota;
mod recover;
mod repair_options;
mod replay;
mod replicas;
mod rescue_pod;
mod retention;
mod scan;
mod segments;
mod status;
mod transactions;
mod verify;
mod volumes;
mod watch;

#[doc(hidden)]
pub use crate::compat::cli::command::*;
pub(super) use audit::audit;
pub(super) use balance::balance;
pub(super) use cleanup::cleanup;
pub(super) use cordon::cordon;
#[cfg(feature = "tui")]
pub(super) use dashboard::{dashboard, has_terminal};
pub(super) use delete_records::delete_records;
#[cfg(feature = "tui")]
pub(super) use demo::demo;
pub use dump::{DumpDepth, dump};
pub(super) use evacuate::evacuate;
pub(super) use explain::explain;
pub(super) use export::export;
pub(super) use generate::{completions, man};
pub(super) use groups::groups;
pub(super) use incomplete::list_choices;
pub(super) use jobs::{job, jobs, stop};
pub(super) use metadata::metadata;
pub(super) use mirror::mirror;
pub(super) use move_replica::move_replica;
pub(super) use preflight::preflight;
pub(super) use prescan::prescan;
pub(super) use quarantine::{quarantine_ls, quarantine_purge, quarantine_save};
pub(super) use quota::quota;
pub(super) use recover::{accept_loss, recover, salvage, truncate, undo};
pub(super) use replay::replay;
pub(super) use replicas::replicas;
pub(super) use rescue_pod::rescue_pod;
pub(super) use retention::retention;
pub(super) use scan::scan;
pub(super) use segments::segments;
pub(super) use status::status;
pub(super) use transactions::transactions;
pub(super) use verify::verify;
pub(super) use volumes::volumes;
pub(super) use watch::watch;
