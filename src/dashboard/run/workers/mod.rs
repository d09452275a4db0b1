//! The slow effects. Each runs in a thread, and sends its results to the event loop.

pub(crate) mod admin;
pub(crate) mod bytes;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod host_watch;
pub(crate) mod inspect;
pub(crate) mod kafka_log;
pub(crate) mod log_view;
pub(crate) mod message;
pub(crate) mod planning;
pub(crate) mod replay;
pub(crate) mod retention;
pub(crate) mod route;
pub(crate) mod startup;
pub(crate) mod undo;
pub(crate) mod volumes;
pub(crate) mod work;
