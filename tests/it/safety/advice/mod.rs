//! The advice of `watch` and `mirror` does no harm.

mod mirror;
mod state;
mod watch;
