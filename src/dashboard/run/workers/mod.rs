//! The slow effects. Each runs in a thread, and sends its results to the event loop.

pub(crate) mod advice;
pub(crate) mod boot;
pub(crate) mod bytes;
pub(crate) mod check;
pub(crate) mod cleanup;
pub(crate) mod cluster;
pub(crate) mod failover;
pub(crate) mod host_watch;
pub(crate) mod input;
pub(crate) mod inspect;
pub(crate) mod kafka_log;
pub(crate) mod live;
pub(crate) mod log_view;
pub(crate) mod message;
mod outside;
mod pause;
pub(crate) mod planning;
pub(crate) mod replay;
pub(crate) mod request;
pub(crate) mod retention;
pub(crate) mod route;
mod stored;
pub(crate) mod undo;
pub(crate) mod volumes;
pub(crate) mod work;
