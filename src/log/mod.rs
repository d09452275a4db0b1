//! Parsers and models for one replica's files: segment scans, indexes, leader epochs and producer state.
//!
//! This layer does no I/O. Damage is reported as data, such as a [`Finding`], and not as an I/O error.

pub(crate) mod catch_up;
pub(crate) mod compaction;
pub(crate) mod cut_search;
mod damage;
mod finding;
pub(crate) mod header_walk;
mod index_builder;
mod java_map;
mod leader_epochs;
mod offset_gap;
pub(crate) mod offset_search;
pub(crate) mod parser;
pub(crate) mod producer_events;
pub(crate) mod producer_replay;
mod producer_state;
mod scan_state;
pub(crate) mod segment_scan;
pub(crate) mod segment_scanner;
mod shortcut;
pub(crate) mod split_walk;
mod usage;
pub(crate) mod walk;

pub(crate) use cut_search::{CutFound, CutSearch};
pub(crate) use damage::{DamageCause, DamageSigns, DamagedPlace, Surroundings};
pub(crate) use header_walk::{HeaderTimes, NextOffsetWalk, OpenTransactions, TimeWalk, WalkUntil, WalkedEnd};
pub(crate) use index_builder::IndexBuilder;
pub(crate) use leader_epochs::LeaderEpochs;
pub(crate) use offset_gap::{GapSearch, OffsetGap, segments_before_gaps};
pub(crate) use offset_search::{OffsetIndexSearch, OffsetLookup, OffsetSearch, TimeIndexSearch, txn_index_truncation};
pub(crate) use parser::{Feed, SegmentLimits, SegmentParser};
pub(crate) use producer_events::ProducerEvent;
pub(crate) use producer_replay::{ProducerReplay, ReplayedEvents};
pub(crate) use producer_state::ProducerState;
pub(crate) use scan_state::SavedMark;
pub(crate) use segment_scan::{RebuiltIndex, ScanStop, SegmentScan, TailReport};
pub(crate) use segment_scanner::SegmentScanner;
pub(crate) use shortcut::{CrashedSegment, FullReadReason, Shortcut, SkippedPrefix};
pub(crate) use split_walk::{SegmentSplit, SplitIndexing, SplitPiece, SplitWalk};
pub(crate) use usage::{Usage, UsageByKind, UsageKind};
pub(crate) use walk::{
    BatchWalk, CorrectedBatch, Correction, DamagedRange, Defect, RangeDoubt, SegmentContext, SegmentPart,
    SegmentSource, Witnesses, correct, header_at, may_correct, shows_compaction, valid_header_at,
};

pub use damage::Damage;
pub use finding::{Finding, FindingCode, Severity};

/// Checks whether a partition dir has the name that Kafka gives to a stray partition.
pub(crate) fn is_stray_dir(name: &str) -> bool {
    use crate::format::file_name::DirName;
    matches!(DirName::parse(name), DirName::Stray(_))
}
