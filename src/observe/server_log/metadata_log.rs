//! Decides whether a truncation of the KRaft metadata log during startup is a loss.
//!
//! A node fetches the truncated records again if another node is a voter. Kafka logs the voters shortly after the
//! truncation, so the events of a truncation are held back until then.

use super::event::BootEvent;
use super::reader::TimedEvent;

/// The name of the metadata log's directory.
pub(crate) const METADATA_LOG: &str = "__cluster_metadata-0";
const FETCHED_AGAIN: &str =
    "this node is not the only voter, so it fetches the truncated records again from the quorum leader";
/// The most events that are held back. A truncation logs about five.
const MAX_HELD: usize = 32;

/// Holds back the events of a metadata log truncation until the node's role is known.
#[derive(Debug, Default)]
pub(super) struct TruncationFilter {
    held: Vec<TimedEvent>,
}

impl TruncationFilter {
    /// Passes an event on, or holds it back.
    pub(super) fn event(&mut self, timed: TimedEvent, emit: &mut impl FnMut(TimedEvent)) {
        let continues = matches!(timed.event, BootEvent::Cause(_)) && !self.held.is_empty();
        if (continues || timed.event.truncates_metadata_log()) && self.held.len() < MAX_HELD {
            return self.held.push(timed);
        }
        let is_progress = matches!(timed.event, BootEvent::SegmentBegun { .. } | BootEvent::SnapshotWritten { .. });
        if !is_progress {
            self.flush(emit);
        }
        emit(timed);
    }

    /// Releases the held events if `message` names the voters.
    pub(super) fn message(&mut self, message: &str, emit: &mut impl FnMut(TimedEvent)) {
        if self.held.is_empty() {
            return;
        }
        match has_other_voter(message) {
            Some(true) => self.flush_as_harmless(emit),
            Some(false) => self.flush(emit),
            None => {}
        }
    }

    /// Releases the held events unchanged: without evidence of another voter, the truncation is a loss.
    pub(super) fn flush(&mut self, emit: &mut impl FnMut(TimedEvent)) {
        self.held.drain(..).for_each(emit);
    }

    /// Reports only the truncation point, with the reason why nothing is lost.
    fn flush_as_harmless(&mut self, emit: &mut impl FnMut(TimedEvent)) {
        for timed in self.held.drain(..) {
            if matches!(timed.event, BootEvent::Cut { .. }) {
                let time = timed.time;
                emit(timed);
                let event = BootEvent::Cause(FETCHED_AGAIN.to_owned());
                emit(TimedEvent { time, event });
            }
        }
    }
}

/// Returns whether the quorum has a voter other than this node; `None` if `message` does not name the voters.
fn has_other_voter(message: &str) -> Option<bool> {
    let (node, text) = message.strip_prefix("[RaftManager id=")?.split_once("] ")?;
    let voters: Vec<&str> = if text.starts_with("Starting voters are ") {
        let keys = text.split("ReplicaKey(id=").skip(1);
        keys.filter_map(|key| key.split(',').next()).collect()
    } else {
        // Releases before 3.8 name the voters only in state transitions.
        let (list, _) = text.split_once(" voters=[")?.1.split_once(']')?;
        list.split(", ").filter(|id| !id.is_empty()).collect()
    };
    (!voters.is_empty()).then(|| voters.iter().any(|id| *id != node))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn voters_are_read_from_a_state_transition() {
        let transition = |voters: &str| {
            has_other_voter(&format!(
                "[RaftManager id=1] Completed transition to Unattached(epoch=3, voters=[{voters}], electionTimeoutMs=1849) from null"
            ))
        };
        assert_eq!(transition("1"), Some(false));
        assert_eq!(transition("1, 2, 3"), Some(true));
        assert_eq!(transition("11"), Some(true));
        assert_eq!(transition(""), None);
    }
}
