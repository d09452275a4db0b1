//! Finds what can be deleted to free space, and proves that it is safe.
//!
//! Both front ends build a [`CleanupRequest`](crate::present::cleanup::request::CleanupRequest), pass it to
//! [`CleanupInspection::read`], and get a plan from [`CleanupInspection::plan`].

mod deletable;
mod inspection;
mod offer;
mod other_files;
mod planning;
mod running_broker;
mod space;
mod stale_files;
mod ways;

pub(crate) use inspection::{CleanupInspection, dirs_of_volume};
pub(crate) use planning::{backup_place, check_real_clock, depends_on_given_time, reclaimable};
pub(crate) use running_broker::{files_request, is_served, live_ways, remedies, spares_broker, way_command, ways_for};
pub(crate) use space::{
    budgets, cleaned_up_topics, cleaner_shortages, offline_problems, refill_problems, space_needs, still_missing,
};
pub(crate) use ways::KeyReading;
