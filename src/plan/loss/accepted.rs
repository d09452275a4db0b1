//! The file at the top of a log dir that lists the losses which an operator has accepted. Kafka ignores it.
//!
//! A known loss of records makes krescue advise against starting the broker. `krescue accept-loss` lists the loss in
//! this file, after which it is only a note.
//!
//! ```text
//! 1                                     the format version
//! tail orders-0 300 1796033700000000000 KIND PARTITION OFFSET STAMP
//! ```
//!
//! The stamp is the modification time, in ns, of a file that changes before the same loss can happen again. An
//! acceptance therefore ends by itself, and a new loss needs a new one. An edit by krescue ends none: see [`edited_at`].

use std::collections::BTreeSet;
use std::fmt::Write as _;

use crate::terms::Offset;

/// The name of the file in a log dir.
pub(crate) const ACCEPTED_LOSSES: &str = ".krescue-accepted-losses";
const VERSION: &str = "1";
/// How many edits by krescue a stamp outlasts.
const MAX_EDITS: i64 = 1000;

/// Returns the modification time that a checkpoint gets when krescue edits its entries.
///
/// That time shows when the broker last ran, so it must not become the present. It must still differ from the old one, so
/// that a stored plan notices the edit.
pub(crate) fn edited_at(mtime_ns: i64) -> i64 {
    mtime_ns.saturating_add(1)
}

/// Checks that only krescue has written a file between its times `then` and `now`.
fn is_only_edited(then: i64, now: i64) -> bool {
    (0..MAX_EDITS).contains(&now.saturating_sub(then))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum AcceptedKind {
    /// The log ends at the offset, below its high watermark. The stamp is that of the high watermark checkpoint, which a
    /// running broker rewrites every few seconds.
    Tail,
    /// The segment with this base offset was emptied. The stamp is the segment's.
    Segment,
    /// The partition's directory is gone. The stamp is the newest of all high watermark checkpoints and `meta.properties`.
    Partition,
    /// The server log shows that a startup truncated the log at the offset. The stamp is the time of that line, in ms.
    Logged,
}

impl AcceptedKind {
    const NAMES: [(Self, &str); 4] =
        [(Self::Tail, "tail"), (Self::Segment, "segment"), (Self::Partition, "partition"), (Self::Logged, "logged")];
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct AcceptedLoss {
    pub(crate) kind: AcceptedKind,
    pub(crate) partition: String,
    pub(crate) offset: Offset,
    pub(crate) stamp: i64,
}

impl AcceptedLoss {
    fn parse(line: &str) -> Option<Self> {
        let fields: Vec<&str> = line.split(' ').collect();
        let [kind, partition, offset, stamp] = fields[..] else {
            return None;
        };
        Some(Self {
            kind: AcceptedKind::NAMES.iter().find(|(_, name)| *name == kind)?.0,
            partition: partition.to_owned(),
            offset: Offset(offset.parse().ok()?),
            stamp: stamp.parse().ok()?,
        })
    }
}

/// The accepted losses of one log dir.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct AcceptedLosses(pub(crate) BTreeSet<AcceptedLoss>);

impl AcceptedLosses {
    pub(crate) const MAX_BYTES: u64 = crate::terms::limits::ACCEPTED_LOSSES.bytes();

    /// Reads the file. A line that cannot be read accepts nothing, so the operator is asked again.
    pub(crate) fn parse(bytes: &[u8]) -> Self {
        let text = String::from_utf8_lossy(bytes);
        let mut lines = text.lines();
        if lines.next() != Some(VERSION) {
            return Self::default();
        }
        Self(lines.filter_map(AcceptedLoss::parse).collect())
    }

    pub(crate) fn encode(&self) -> String {
        let mut text = format!("{VERSION}\n");
        for loss in &self.0 {
            let name = AcceptedKind::NAMES.iter().find(|(kind, _)| *kind == loss.kind).map_or("", |(_, name)| name);
            let _ = writeln!(text, "{name} {} {} {}", loss.partition, loss.offset, loss.stamp);
        }
        text
    }

    /// Returns the lowest log end offset that was accepted for a partition under the checkpoint with this stamp.
    pub(crate) fn accepted_end(&self, partition: &str, stamp: i64) -> Option<Offset> {
        let tail_at = |offset| AcceptedLoss {
            kind: AcceptedKind::Tail,
            partition: partition.to_owned(),
            offset: Offset(offset),
            stamp: i64::MIN,
        };
        let mut tails = self.0.range(tail_at(i64::MIN)..tail_at(i64::MAX));
        tails.find(|tail| is_only_edited(tail.stamp, stamp)).map(|tail| tail.offset)
    }

    /// Checks whether `loss`, with its current stamp, was accepted.
    pub(crate) fn covers(&self, loss: &AcceptedLoss) -> bool {
        let mut same = self.0.range(AcceptedLoss { stamp: i64::MIN, ..loss.clone() }..=loss.clone());
        same.any(|accepted| is_only_edited(accepted.stamp, loss.stamp))
    }

    pub(crate) fn has_segment_of(&self, partition: &str) -> bool {
        self.0.iter().any(|loss| loss.kind == AcceptedKind::Segment && loss.partition == partition)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_read_as_it_was_written() {
        let text = "1\ntail orders-0 300 17\nsegment orders-0 100 4\npartition audit-2 0 9\n";
        let accepted = AcceptedLosses::parse(text.as_bytes());
        assert_eq!(accepted.0.len(), 3);
        assert_eq!(accepted.encode(), text);
        assert_eq!(accepted.accepted_end("orders-0", 17), Some(Offset(300)));
        assert_eq!(accepted.accepted_end("orders-0", edited_at(edited_at(17))), Some(Offset(300)));
        assert_eq!([16, 1017].map(|stamp| accepted.accepted_end("orders-0", stamp)), [None; 2]);
        assert_eq!(accepted.accepted_end("orders-1", 17), None);
    }

    #[test]
    fn a_damaged_or_newer_file_accepts_nothing() {
        for text in ["", "2\ntail orders-0 300 17\n", "1\ntail orders-0 300\n\0\0"] {
            assert!(AcceptedLosses::parse(text.as_bytes()).0.is_empty());
        }
    }
}
