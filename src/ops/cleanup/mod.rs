//! Finds what can be deleted to free space, and proves that it is safe.
//!
//! Both front ends build a [`CleanupRequest`](crate::plan::cleanup::CleanupRequest), pass it to
//! [`CleanupInspection::read`], and get a plan from [`CleanupInspection::plan`].

mod deletable;
mod inspection;
mod offer;
mod other_files;
mod planning;
mod remedies;
mod running_broker;
mod space;
mod stale_files;

pub(crate) use inspection::{CleanupInspection, dirs_of_volume};
pub(crate) use planning::{backup_place, check_real_clock, depends_on_given_time, reclaimable};
pub(crate) use remedies::KeyReading;
pub(crate) use running_broker::{
    files_request, is_served, remedies, remedies_for, remedy_command, served_remedies, spares_broker,
};
pub(crate) use space::{
    budgets, cleaned_up_topics, cleaner_shortages, offline_problems, refill_problems, space_needs, still_missing,
};
