//! Writes and reads recordings. [`crate::present::recording`] describes the file format.
//!
//! `krescue --record night.rec` records the dashboard, without plans, retention or MirrorMaker 2 data.

mod reader;
mod recorder;

pub use reader::Recording;
pub(crate) use recorder::Recorder;
