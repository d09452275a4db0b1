//! Decides which replica leads, and puts consumer groups right after a loss.
//!
//! | Module | Job |
//! |---|---|
//! | `logs` | Asks replicas for their offsets and epochs |
//! | `elect`, `keep`, `reassignments`, `reset` | Plan and send one change each, for `admin::route` |
//! | `losses` | Makes the loss account of an election |
//! | `groups`, `cuts` | Find the commits that are beyond a cut |
//! | `startup` | Finds out whether a stopped broker would become leader |

mod cuts;
pub(crate) mod elect;
pub(crate) mod groups;
pub(crate) mod keep;
mod logs;
mod losses;
pub(crate) mod next_step;
pub(crate) mod reassignments;
pub(crate) mod reset;
pub(crate) mod startup;
