//! The dashboard's event loop, which connects the state, the screen, the use cases and the clock.
//!
//! The loop waits for keys, messages from worker threads and ticks. It handles all pending input, then draws at most
//! one frame. It runs the effects that `app::handle` returns. Slow effects run in threads, which send
//! their results back as messages.

mod advice;
mod boot;
mod bytes;
mod check;
mod cleanup;
mod clock;
mod cluster;
mod effects;
mod failover;
mod host_watch;
mod input;
mod inspect;
mod live;
mod log_view;
mod outside;
mod planning;
mod query;
mod replay;
mod request;
mod retention;
mod run;
mod service;
mod undo;
mod volumes;
mod work;

pub use run::{Opening, Show, run};
pub(crate) use run::{Start, run_from};
