//! Decides which replica leads, and puts consumer groups right after a loss.
//!
//! | Module | Job |
//! |---|---|
//! | `logs` | Asks replicas for their offsets and epochs |
//! | `elect`, `keep`, `reassignments`, `reset` | Plan and apply one change each |
//! | `losses` | Makes the loss account of an election |
//! | `route` | Stores, checks and audits those plans, for both front ends |
//! | `groups`, `cuts` | Find the commits that are beyond a cut |
//! | `startup` | Finds out whether a stopped broker would become leader |

mod cuts;
mod elect;
pub(crate) mod groups;
mod keep;
mod logs;
mod losses;
pub(crate) mod next_step;
pub(crate) mod reassignments;
mod reset;
pub(crate) mod route;
pub(crate) mod startup;
