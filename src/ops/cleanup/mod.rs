//! Finds what can be deleted to free space, and proves that it is safe.
//!
//! Both front ends build a [`CleanupRequest`](crate::present::cleanup::request::CleanupRequest), pass it to
//! [`CleanupInspection::read`], and get a plan from [`CleanupInspection::plan`].

mod ages;
mod alternatives;
mod cleaner;
mod cleaner_copy;
mod compaction;
mod deletable;
mod ends;
mod inspection;
mod live;
mod lost_metadata;
mod mirrors;
mod offer;
mod other_files;
mod planning;
mod refill;
mod space;
pub(crate) mod split_transactions;
mod stale_files;
mod ways;

pub(crate) use cleaner_copy::cleaner_shortages;
pub(crate) use compaction::KeyReading;
pub(crate) use inspection::{CleanupInspection, dirs_of_volume};
pub(crate) use live::{files_request, is_served, live_ways, remedies, spares_broker, way_command, ways_for};
pub(crate) use planning::{backup_place, reclaimable};
pub(crate) use planning::{check_real_clock, depends_on_given_time};
pub(crate) use refill::{budgets, cleaned_up_topics, refill_problems};
pub(crate) use space::{offline_problems, space_needs, still_missing};
