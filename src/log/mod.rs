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
mod index_check;
pub(crate) mod index_search;
mod java_map;
mod java_tree;
mod leader_epochs;
mod offset_gap;
mod offset_order;
mod offset_search;
pub(crate) mod parser;
pub(crate) mod producer_event;
mod producer_events;
pub(crate) mod producer_replay;
mod producer_state;
mod scan_invariants;
mod scan_state;
pub(crate) mod segment_scan;
pub(crate) mod segment_scanner;
pub(crate) mod split_walk;
mod tail_search;
mod time_walk;
mod transaction_summary;
mod transaction_walk;
mod usage;
pub(crate) mod walk;
mod whole_batches;

pub(crate) use damage::{DamageCause, DamagedPlace, Surroundings};
pub(crate) use index_builder::IndexBuilder;
pub(crate) use scan_state::SavedMark;
pub(crate) use transaction_walk::OpenTransactions;
pub(crate) use walk::{
    BatchWalk, Corrected, Correction, DamagedRange, Defect, Doubt, Found, SegmentContext, SegmentSource, Witnesses,
    correct, header_at, may_correct, shows_compaction, valid_at,
};

pub use damage::Damage;
pub use finding::{Finding, FindingCode, Severity};

pub(crate) use self::{
    cut_search::{CutFound, CutSearch},
    damage::DamageSigns,
    header_walk::{NextOffsetWalk, WalkUntil, Walked},
    index_search::{OffsetIndexSearch, TimeIndexSearch, txn_index_cut},
    leader_epochs::LeaderEpochs,
    offset_gap::{GapSearch, OffsetGap, gap_suspects},
    offset_search::{Lookup, OffsetSearch},
    parser::{Feed, SegmentLimits, SegmentParser},
    producer_event::{EpochStart, ProducerEvent},
    producer_replay::{ProducerReplay, Replayed},
    producer_state::ProducerState,
    segment_scan::{RebuiltIndex, ScanStop, Searched, SegmentScan, TailReport},
    segment_scanner::SegmentScanner,
    split_walk::{Piece, Split, SplitIndexing, SplitWalk},
    time_walk::{HeaderTimes, TimeWalk},
    usage::{Usage, UsageByKind, UsageKind},
};

/// Checks whether a partition dir has the name that Kafka gives to a stray partition.
pub(crate) fn is_stray_dir(name: &str) -> bool {
    use crate::format::file_name::DirName;
    matches!(DirName::parse(name), DirName::Stray(_))
}
