//! The startup messages that only older releases, or brokers in ZooKeeper mode, log.

use super::event::{BootEvent, capped};

/// Returns the event in a message without a prefix in brackets.
pub(super) fn older_event(message: &str) -> Option<BootEvent> {
    let dir = |start: &str, end: &str| {
        let dir = message.strip_prefix(start)?.strip_suffix(end)?;
        Some(dir.to_owned())
    };
    // Before 3.5 the number of partitions follows only with the first one that is loaded.
    if let Some(dir) = dir("Attempting recovery for all logs in ", " since no clean shutdown file was found") {
        return Some(BootEvent::DirUnclean { dir, logs: 0 });
    }
    if let Some(dir) = dir("Skipping recovery for all logs in ", " since clean shutdown file was found") {
        return Some(BootEvent::DirClean { dir, logs: 0 });
    }
    let is_registered = message.starts_with("Registered broker ") && message.contains(" at path /brokers/ids/");
    is_registered.then_some(BootEvent::Unfenced)
}

/// Returns the cause that Kafka up to 3.6 logs within its message about an invalid batch, not as an exception after it.
pub(super) fn inline_cause(message: &str) -> Option<BootEvent> {
    let rest = message.strip_prefix("Found invalid messages in log segment ")?;
    let (_, rest) = rest.rsplit_once(" at byte offset ")?;
    let cause = rest.trim_start_matches(|c: char| c.is_ascii_digit()).strip_prefix(": ")?;
    // The message ends with the exception's own cause, which is usually absent.
    let cause = cause.strip_suffix(". null").unwrap_or(cause);
    Some(BootEvent::Cause(capped(cause).to_owned()))
}
