//! The advice of `watch` and `mirror` does no harm.

mod causes;
mod mirror;
mod state;
mod watch;
