//! The read requests that the recovery state machine sends to its caller, and the answers that the caller has supplied.
//!
//! The simulated recovery does no I/O. A phase that lacks data returns an `Interrupt` with a `Need`, the caller reads
//! the files and supplies the answer, and the phase runs again.

use foldhash::HashMap;

use crate::format::file_name::LEADER_EPOCH_CHECKPOINT;
use crate::log::{
    CutFound, OffsetLookup, OffsetSearch, ReplayedEvents, SegmentLimits, SegmentScan, SegmentSplit, SplitIndexing,
    WalkUntil, WalkedEnd,
};
use crate::plan::Verdict;
use crate::plan::virtual_dir::NotAFile;
use crate::terms::{Offset, Position};

/// The location of a segment's bytes: a whole `.log`, or the range that a split turns into a segment.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct SegmentLocation {
    pub file: String,
    /// The start position in the file, in bytes.
    pub start: u64,
    pub len: u64,
}

/// A request to read and validate a whole segment (`SegmentScanner`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScanRequest {
    pub base_offset: Offset,
    pub log: SegmentLocation,
    /// The file on disk that the rebuilt offset index may equal.
    pub offset_index_file: Option<String>,
    /// The file on disk that the rebuilt time index may equal.
    pub time_index_file: Option<String>,
    pub limits: SegmentLimits,
}

/// A request to replay a segment's producer state, without verifying checksums (`ProducerReplay`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ReplayRequest {
    pub log: SegmentLocation,
    /// The first offset. The batch that contains it is replayed in full.
    pub from: OffsetLookup,
    /// The end offset (exclusive). The batch that contains it is not replayed.
    pub to: Option<OffsetLookup>,
    pub search: OffsetSearch,
}

/// A request to read a segment's batch headers, starting at an index entry (`NextOffsetWalk`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct WalkRequest {
    pub log: SegmentLocation,
    /// The offset to look for first.
    pub lookup: OffsetLookup,
    pub search: OffsetSearch,
    pub until: WalkUntil,
}

/// A request to find the position at which a segment is truncated (`CutSearch`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct CutRequest {
    pub log: SegmentLocation,
    /// The position of the batch at which the search starts.
    pub from: Position,
    /// The position of the first batch whose timestamp is considered.
    pub timestamps_from: Position,
    pub target: Offset,
    pub search: OffsetSearch,
}

/// A request to look up an offset in an offset index on disk (`OffsetIndexSearch`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct LookupRequest {
    pub file: String,
    /// The number of bytes of the index to use.
    pub len: u64,
    pub base_offset: Offset,
    pub offset: Offset,
}

/// A request to split a segment (`SplitWalk`).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct SplitRequest {
    pub log: SegmentLocation,
    pub limits: SegmentLimits,
    /// How often Kafka adds index entries while it splits.
    pub indexing: SplitIndexing,
}

/// The data that the state machine needs in order to continue. Each variant has a `supply_*` method for its answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Need {
    /// The contents of the small file with this name in the partition directory.
    Read(String),
    Lookup(LookupRequest),
    /// Full scans of segments, in the order of use. `next` may be called before all are answered.
    Scan(Vec<ScanRequest>),
    Replay(ReplayRequest),
    Walk(WalkRequest),
    Cut(CutRequest),
    Split(SplitRequest),
    /// Nothing more is needed: the plan is complete.
    Done,
}

/// The reason why a phase stopped early.
#[derive(Debug)]
pub(super) enum Interrupt {
    /// The phase needs data from the caller.
    Need(Need),
    /// The phase needs all of this data, and runs again only when it is complete. Each scan is an item of its own.
    Needs(Vec<Need>),
    /// Planning ends with this verdict, and the log stays unchanged.
    Stop(Verdict),
}

/// Returns the interrupt for a log that Kafka cannot load.
pub(super) fn refused(cause: impl Into<String>) -> Interrupt {
    Interrupt::Stop(Verdict::Refused { cause: cause.into() })
}

impl From<NotAFile> for Interrupt {
    fn from(NotAFile(name): NotAFile) -> Self {
        refused(format!(
            "{name} must be written but is not a regular file: Kafka 3.x takes the log dir \
             offline, and 4.x empties the segment"
        ))
    }
}

/// The answers to the machine's needs.
#[derive(Debug, Default)]
pub(super) struct SuppliedFacts {
    /// The contents by name. `None` stands for a file that has vanished since the listing.
    pub(super) files: HashMap<String, Option<Vec<u8>>>,
    pub(super) scans: HashMap<Offset, SegmentScan>,
    /// The memory of the producer events in the scans that are kept for a later phase.
    kept_event_bytes: usize,
    pub(super) replays: HashMap<ReplayRequest, ReplayedEvents>,
    pub(super) lookups: HashMap<LookupRequest, Position>,
    pub(super) walks: HashMap<WalkRequest, WalkedEnd>,
    pub(super) cuts: HashMap<CutRequest, CutFound>,
    pub(super) splits: HashMap<SplitRequest, SegmentSplit>,
}

// A lookup that has no answer yet returns the `Need` for it as its error, so that `?` interrupts the phase.
impl SuppliedFacts {
    pub(super) fn cut(&self, request: CutRequest) -> Result<&CutFound, Interrupt> {
        self.cuts.get(&request).ok_or(Interrupt::Need(Need::Cut(request)))
    }

    pub(super) fn file(&self, file: &str) -> Result<Option<&[u8]>, Interrupt> {
        self.files.get(file).map(Option::as_deref).ok_or_else(|| Interrupt::Need(Need::Read(file.to_owned())))
    }

    pub(super) fn scan(&self, base_offset: Offset) -> Option<&SegmentScan> {
        self.scans.get(&base_offset)
    }

    pub(super) fn replay(&self, request: ReplayRequest) -> Result<&ReplayedEvents, Interrupt> {
        self.replays.get(&request).ok_or(Interrupt::Need(Need::Replay(request)))
    }

    pub(super) fn walk(&self, request: WalkRequest) -> Result<&WalkedEnd, Interrupt> {
        self.walks.get(&request).ok_or(Interrupt::Need(Need::Walk(request)))
    }

    pub(super) fn lookup(&self, request: LookupRequest) -> Result<Position, Interrupt> {
        self.lookups.get(&request).copied().ok_or(Interrupt::Need(Need::Lookup(request)))
    }

    pub(super) fn split(&self, request: SplitRequest) -> Result<&SegmentSplit, Interrupt> {
        self.splits.get(&request).ok_or(Interrupt::Need(Need::Split(request)))
    }

    /// Checks whether `need`, an item of [`Interrupt::Needs`], is answered.
    pub(super) fn has_answer(&self, need: &Need) -> bool {
        match need {
            Need::Read(file) => self.files.contains_key(file),
            Need::Lookup(request) => self.lookups.contains_key(request),
            Need::Scan(requests) => requests.iter().all(|request| self.scans.contains_key(&request.base_offset)),
            Need::Replay(request) => self.replays.contains_key(request),
            Need::Walk(request) => self.walks.contains_key(request),
            Need::Cut(request) => self.cuts.contains_key(request),
            Need::Split(request) => self.splits.contains_key(request),
            Need::Done => true,
        }
    }

    /// Keeps a scan for a later phase, but drops its producer events once the kept ones exceed 5 MiB. That phase then
    /// reads them again.
    pub(super) fn keep_scan(&mut self, base_offset: Offset) {
        const MAX_KEPT_EVENT_BYTES: usize = 5 << 20;
        if let Some(scan) = self.scans.get_mut(&base_offset) {
            if self.kept_event_bytes + scan.producer_bytes() > MAX_KEPT_EVENT_BYTES {
                scan.producers = None;
                scan.signs.aborts = None;
            }
            self.kept_event_bytes += scan.producer_bytes();
        }
    }

    /// Drops a scan that was consumed, to bound the memory for a long log.
    pub(super) fn forget_scan(&mut self, base_offset: Offset) {
        self.scans.remove(&base_offset);
        self.replays.clear();
    }

    /// Drops the file contents, except the leader epoch checkpoint, which is small and needed again.
    pub(super) fn forget_files(&mut self) {
        self.files.retain(|name, _| name == LEADER_EPOCH_CHECKPOINT);
    }
}
