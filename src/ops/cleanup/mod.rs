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
pub(crate) use planning::{backup_volume, check_real_clock, depends_on_given_time, reclaimable_bytes};
pub(crate) use remedies::KeyReading;
pub(crate) use running_broker::{
    delete_files_request, is_served, proposed_remedies, remedies_for_request, remedy_command, spares_broker,
    unranked_remedies,
};
pub(crate) use space::{
    budgets, cleaned_up_topics, cleaner_shortages, offline_problems, refill_problems, space_needs,
    still_missing_warning,
};
