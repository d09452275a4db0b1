//! Judges a broker from plain values: its problems, its verdict and its health. It has no I/O and no clock.
//!
//! [`judge`] turns [`CheckFacts`] into a [`HostReport`](report::HostReport), which nothing edits afterward.

pub mod cluster_facts;
pub(crate) mod crash_loop;
pub(crate) mod facts;
pub(crate) mod gaps;
pub(crate) mod health;
pub(crate) mod judge;
pub(crate) mod report;
pub(crate) mod verdict;
pub(crate) mod voters;

pub(crate) use self::facts::{CheckFacts, MitigatingEvidence};
pub(crate) use self::health::judge_health;
pub(crate) use self::judge::{is_covered_by_next_step, is_loss_to_accept, judge, judge_rule_problems};
