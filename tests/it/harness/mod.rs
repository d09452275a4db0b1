//! The support library in `tests/support` gives what the other tests rely on.

mod helpers;
mod isolation;
mod skips;
mod sweeps;
