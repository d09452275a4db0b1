//! Parsers and models for one replica's files: segment scans, indexes, leader epochs and producer state.
//!
//! This layer does no I/O. Damage is reported as data, such as a [`Finding`], and not as an I/O error.

mod cut_search;
mod damage;
mod finding;
mod header_walk;
mod index_builder;
mod index_check;
mod index_search;
mod java_map;
mod java_tree;
mod leader_epochs;
mod offset_gap;
mod offset_order;
mod offset_search;
mod parser;
mod producer_event;
mod producer_events;
mod producer_replay;
mod producer_state;
mod scan_invariants;
mod scan_state;
mod segment_scan;
mod segment_scanner;
mod split_walk;
mod tail_search;
mod time_walk;
mod transaction_walk;
mod usage;
mod walk;
mod whole_batches;

pub use cut_search::{CutFound, CutSearch};
pub use damage::{Damage, DamageSigns};
pub(crate) use damage::{DamageCause, DamagedPlace, Surroundings};
pub use finding::{Finding, FindingCode, Severity};
pub use header_walk::{NextOffsetWalk, WalkUntil, Walked};
pub use index_check::IndexFault;
pub use index_search::{OffsetIndexSearch, TimeIndexSearch, txn_index_cut};
pub use leader_epochs::LeaderEpochs;
pub use offset_gap::{GapSearch, OffsetGap, gap_suspects};
pub use offset_search::{Lookup, OffsetSearch};
pub use parser::{Feed, SegmentLimits, SegmentParser};
pub use producer_event::{DataRun, EpochStart, Marker, ProducerEvent};
pub use producer_replay::{ProducerReplay, Replayed};
pub use producer_state::ProducerState;
pub(crate) use scan_state::SavedMark;
pub use segment_scan::{RebuiltIndex, ScanStop, Searched, SegmentScan, TailReport};
pub use segment_scanner::SegmentScanner;
pub use split_walk::{Piece, Split, SplitIndexing, SplitWalk};
pub use time_walk::{HeaderTimes, TimeWalk};
pub(crate) use transaction_walk::OpenTransactions;
pub use usage::{Usage, UsageByKind, UsageKind};
pub use walk::valid_batches;
pub(crate) use walk::{
    BatchWalk, Corrected, Correction, DamagedRange, Defect, Doubt, Found, SegmentContext, SegmentSource, Witnesses,
    correct, header_at, shows_compaction, valid_at,
};

/// Checks whether a partition dir has the name that Kafka gives to a stray partition.
pub(crate) fn is_stray_dir(name: &str) -> bool {
    use crate::format::file_name::DirName;
    matches!(DirName::parse(name), DirName::Stray(_))
}
