//! krescue gives no all-clear and deletes nothing on a guess.

mod advice;
mod config;
mod deletion;
mod identity;
mod metadata;
mod verdict;
