//! The read requests that the recovery state machine sends to its caller.

use crate::log::{Lookup, OffsetSearch, SegmentLimits, SplitIndexing, WalkUntil};
use crate::terms::{Offset, Position};

/// The location of a segment's bytes: a whole `.log`, or the range that a split turns into a segment.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct LogPart {
    pub file: String,
    /// The start position in the file, in bytes.
    pub start: u64,
    pub len: u64,
}

/// A request to read and validate a whole segment (`SegmentScanner`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScanRequest {
    pub base_offset: Offset,
    /// The bytes to scan.
    pub log: LogPart,
    /// The file on disk that the rebuilt offset index may equal.
    pub offset_index_file: Option<String>,
    /// The file on disk that the rebuilt time index may equal.
    pub time_index_file: Option<String>,
    /// The settings that determine the index entries.
    pub limits: SegmentLimits,
}

/// A request to replay a segment's producer state, without verifying checksums (`ProducerReplay`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ReplayRequest {
    /// The bytes to replay.
    pub log: LogPart,
    /// The first offset. The batch that contains it is replayed in full.
    pub from: Lookup,
    /// The end offset (exclusive). The batch that contains it is not replayed.
    pub to: Option<Lookup>,
    pub search: OffsetSearch,
}

/// A request to read a segment's batch headers, starting at an index entry (`NextOffsetWalk`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct WalkRequest {
    /// The bytes to read.
    pub log: LogPart,
    /// The offset to look for first.
    pub lookup: Lookup,
    pub search: OffsetSearch,
    /// The condition that ends the walk.
    pub until: WalkUntil,
}

/// A request to find the position at which a segment is truncated (`CutSearch`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct CutRequest {
    /// The bytes to search.
    pub log: LogPart,
    /// The position of the batch at which the search starts.
    pub from: Position,
    /// The position of the first batch whose timestamp is considered.
    pub timestamps_from: Position,
    /// The offset to truncate to.
    pub target: Offset,
    pub search: OffsetSearch,
}

/// A request to look up an offset in an offset index on disk (`OffsetIndexSearch`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct LookupRequest {
    /// The index's name.
    pub file: String,
    /// The number of bytes of the index to use.
    pub len: u64,
    pub base_offset: Offset,
    pub offset: Offset,
}

/// A request to split a segment (`SplitWalk`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct SplitRequest {
    /// The bytes to split.
    pub log: LogPart,
    /// The settings that determine the index entries.
    pub limits: SegmentLimits,
    /// How often Kafka adds index entries while it splits.
    pub indexing: SplitIndexing,
}

/// The data that the state machine needs in order to continue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Need {
    /// The contents of a small file. Answer with `supply_file`.
    Read {
        /// The file's name in the partition directory.
        file: String,
    },
    /// Answer with `supply_lookup`.
    Lookup(LookupRequest),
    /// Full scans of segments, in the order of use. Answer each with `supply_scan` when it is ready. `next` may be
    /// called before all are answered.
    Scan(Vec<ScanRequest>),
    /// Answer with `supply_replay`.
    Replay(ReplayRequest),
    /// Answer with `supply_walk`.
    Walk(WalkRequest),
    /// Answer with `supply_cut`.
    Cut(CutRequest),
    /// Answer with `supply_split`.
    Split(SplitRequest),
    /// Nothing more is needed: the plan is complete.
    Done,
}
