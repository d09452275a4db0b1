//! The size limits of `docs/input.md`. `tests/it/input/limits.rs` compares the two.

use std::fmt;

/// A size limit. It is shown as the manual writes it, such as `16 MiB`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Limit(pub(crate) usize);

impl Limit {
    /// Returns the limit for the size of a file.
    pub(crate) const fn bytes(self) -> u64 {
        self.0 as u64
    }

    /// Returns the limit for the length of a buffer.
    pub(crate) const fn len(self) -> usize {
        self.0
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut units = [(GIB, "GiB"), (MIB, "MiB"), (KIB, "KiB")].into_iter();
        let whole = units.find(|(unit, _)| self.0 >= *unit && self.0.is_multiple_of(*unit));
        let (unit, name) = whole.unwrap_or((1, "bytes"));
        write!(f, "{} {name}", self.0 / unit)
    }
}

const KIB: usize = 1 << 10;
const MIB: usize = 1 << 20;
const GIB: usize = 1 << 30;

// Files that the operator passes.
pub(crate) const PROPERTIES_FILE: Limit = Limit(16 * MIB);
pub(crate) const TOPIC_CONFIG: Limit = Limit(256 * MIB);
pub(crate) const MERGED_STATUS: Limit = Limit(512 * MIB);
pub(crate) const MM2_CONFIG: Limit = Limit(16 * MIB);
pub(crate) const MM2_EXPANDED: Limit = Limit(32 * MIB);
pub(crate) const MIRROR_FACTS: Limit = Limit(GIB);
pub(crate) const METADATA_FACTS: Limit = Limit(256 * MIB);
pub(crate) const METADATA_BACKUP: Limit = Limit(2 * GIB);
pub(crate) const POD: Limit = Limit(16 * MIB);
pub(crate) const KEY_FILE: Limit = Limit(16 * MIB);
pub(crate) const POLICY_OR_THEME: Limit = Limit(MIB);
pub(crate) const RECORDING_LINE: Limit = Limit(64 * MIB);

// Kafka's files.
pub(crate) const OFFSET_CHECKPOINT: Limit = Limit(128 * MIB);
pub(crate) const LEADER_EPOCHS: Limit = Limit(16 * MIB);
pub(crate) const INDEX: Limit = Limit(64 * MIB);
pub(crate) const PRODUCER_SNAPSHOT: Limit = Limit(256 * MIB);
/// The limit of `meta.properties`, `partition.metadata`, `quorum-state` and the clean shutdown marker.
pub(crate) const SMALL_FILE: Limit = Limit(MIB);
pub(crate) const BOOTSTRAP_CHECKPOINT: Limit = Limit(4 * MIB);
pub(crate) const METADATA_BATCH: Limit = Limit(64 * MIB);
pub(crate) const COPIED_METADATA: Limit = Limit(2 * GIB);
/// The limit of a batch that cannot be streamed, both on disk and decompressed.
pub(crate) const WHOLE_BATCH: Limit = Limit(64 * MIB);
pub(crate) const DECOMPRESSED_BATCH: Limit = Limit(256 * MIB);

// Other files and responses.
pub(crate) const UNIT_FILE: Limit = Limit(MIB);
pub(crate) const PARTITION_LIST: Limit = Limit(64 * MIB);
pub(crate) const ADMIN_PLAN: Limit = Limit(16 * MIB);
pub(crate) const ACCEPTED_LOSSES: Limit = Limit(64 * MIB);
pub(crate) const RESPONSE: Limit = Limit(64 * MIB);
pub(crate) const FETCHED_METADATA: Limit = Limit(GIB);
pub(crate) const TOKEN_RESPONSE: Limit = Limit(MIB);

// Bounded work.
pub(crate) const AUDIT_FILE: Limit = Limit(8 * MIB);
pub(crate) const SERVER_LOG_LINE: Limit = Limit(256 * KIB);
pub(crate) const ROTATED_LOGS: Limit = Limit(64 * MIB);
pub(crate) const LAST_RUN: Limit = Limit(8 * MIB);
pub(crate) const RECENT_LOG: Limit = Limit(2 * MIB);
pub(crate) const CLEANER_LOG: Limit = Limit(32 * MIB);
pub(crate) const BATCH_AFTER_DAMAGE: Limit = Limit(32 * MIB);
pub(crate) const COMPARED_RECORDS: Limit = Limit(64 * MIB);
pub(crate) const CORRECTED_BATCH: Limit = Limit(24 * MIB);
pub(crate) const CORRECTED_RECORDS: Limit = Limit(48 * MIB);
pub(crate) const DUMPED_BATCH: Limit = Limit(64 * MIB);
pub(crate) const DUMPED_METADATA_RECORD: Limit = Limit(8 * MIB);
