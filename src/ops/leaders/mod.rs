//! Decides which replica leads, and puts consumer groups right after a loss.
//!
//! | Module | Job |
//! |---|---|
//! | `logs` | Asks replicas for their offsets and epochs |
//! | `elect`, `reassignments` | Plan and send one change each, for `admin::cluster_admin` |
//! | `groups` | Finds the commits that are beyond a truncation, and resets them |
//! | `next_step` | Chooses the next step about leaders, reassignments and groups |
//! | `startup` | Finds out whether a stopped broker would become leader |

pub(crate) mod elect;
pub(crate) mod groups;
mod logs;
pub(crate) mod next_step;
pub(crate) mod reassignments;
pub(crate) mod startup;
