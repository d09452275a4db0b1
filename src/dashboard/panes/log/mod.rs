//! The dashboard's event log (key 7), which lists what krescue and its jobs have done in this session.
//!
//! It is not about Kafka's server log (see `kafka_log`) or the logs of partitions. The `tui-logger` crate stores the
//! messages and the scroll position, so this pane has only a view.

pub(crate) mod view;
