//! Judges a broker from plain values: its problems, its verdict and its health. It has no I/O and no clock.
//!
//! [`judge`] turns [`CheckFacts`] into a [`HostReport`](report::HostReport), which nothing edits afterward.

pub mod cluster_facts;
pub(crate) mod crash_loop;
pub(crate) mod denied;
pub(crate) mod facts;
pub(crate) mod gaps;
pub(crate) mod health;
mod judge;
pub(crate) mod label;
pub(crate) mod last_stop;
pub(crate) mod outline;
pub(crate) mod problems;
pub(crate) mod report;
pub(crate) mod step;
mod stored_facts;
pub(crate) mod urgency;
pub(crate) mod verdict;
pub(crate) mod voters;

pub(crate) use self::facts::{CheckFacts, Evidence};
pub(crate) use self::judge::{can_accept, is_covered_by_step, judge, judge_process, judge_rules};
