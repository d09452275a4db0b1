//! Judges a broker from plain values: its problems, its verdict and its health. No I/O, and no clock.

pub(crate) mod crash_loop;
pub(crate) mod health;
pub(crate) mod report;
pub(crate) mod step;
pub(crate) mod verdict;
