//! An action changes only what it may, and its result holds no surprise.

mod announced;
mod demos;
mod log_dirs;
