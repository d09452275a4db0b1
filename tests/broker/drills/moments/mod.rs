//! Judges what krescue says at every moment of a drill.
//!
//! | Module | Job |
//! |---|---|
//! | `truth` | What a drill can state about a period |
//! | `observer` | Records the dashboards and the fresh commands |
//! | `statement` | Reads a screen or a command's output |
//! | `space` | Decides whether DISK FILLING is true |
//! | `judge` | Compares the statements with the truth, without krescue's code |
//! | `timeline` | Writes the result, and counts the wrong moments |

mod judge;
mod observer;
pub(super) mod space;
mod statement;
mod tests;
mod timeline;
pub(super) mod truth;

pub(super) use observer::Observer;
pub(super) use timeline::Tally;
