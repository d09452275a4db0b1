//! krescue gives no all-clear and deletes nothing on a guess.

mod config;
mod deletion;
mod identity;
mod metadata;
mod verdict;
