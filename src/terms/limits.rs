//! The size limits. The comments on the groups and on their constants become the tables in `docs/reference.md`.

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

// Files that you pass
// krescue refuses a larger file.
/// A properties file.
pub(crate) const PROPERTIES_FILE: Limit = Limit(16 * MIB);
/// The file of `--topic-config`. The limit is enough for over two million partitions.
pub(crate) const TOPIC_CONFIG: Limit = Limit(256 * MIB);
/// The input of `status --merge`. 20,000 partitions take about 3 MiB.
pub(crate) const MERGED_STATUS: Limit = Limit(512 * MIB);
/// The file of `mirror --mm2`.
pub(crate) const MM2_CONFIG: Limit = Limit(16 * MIB);
/// The file of `mirror --mm2`, once its YAML aliases are expanded.
pub(crate) const MM2_EXPANDED: Limit = Limit(32 * MIB);
/// Each file of `mirror --facts`.
pub(crate) const MIRROR_FACTS: Limit = Limit(GIB);
/// Each file of `metadata --facts`.
pub(crate) const METADATA_FACTS: Limit = Limit(256 * MIB);
/// A metadata backup.
pub(crate) const METADATA_BACKUP: Limit = Limit(2 * GIB);
/// The input of `rescue-pod`.
pub(crate) const POD: Limit = Limit(16 * MIB);
/// A key store, trust store, JAAS or token file.
pub(crate) const KEY_FILE: Limit = Limit(16 * MIB);
/// A policy file or theme.
pub(crate) const POLICY_OR_THEME: Limit = Limit(MIB);
/// A line of a recording, which `replay` plays back.
pub(crate) const RECORDING_LINE: Limit = Limit(64 * MIB);

// Kafka's files
// krescue refuses a larger file or batch, or reports it as unreadable.
/// An offset checkpoint, such as `recovery-point-offset-checkpoint`.
pub(crate) const OFFSET_CHECKPOINT: Limit = Limit(128 * MIB);
/// A partition's `leader-epoch-checkpoint`.
pub(crate) const LEADER_EPOCHS: Limit = Limit(16 * MIB);
/// An index file that krescue loads into memory, for example to verify it.
pub(crate) const INDEX: Limit = Limit(64 * MIB);
/// A producer snapshot.
pub(crate) const PRODUCER_SNAPSHOT: Limit = Limit(256 * MIB);
/// `meta.properties`, `partition.metadata`, `quorum-state` or the clean shutdown marker.
pub(crate) const SMALL_FILE: Limit = Limit(MIB);
/// The file `bootstrap.checkpoint`.
pub(crate) const BOOTSTRAP_CHECKPOINT: Limit = Limit(4 * MIB);
/// A batch of the metadata log.
pub(crate) const METADATA_BATCH: Limit = Limit(64 * MIB);
/// A metadata segment or snapshot that krescue copies.
pub(crate) const COPIED_METADATA: Limit = Limit(2 * GIB);
/// A batch that is read in one piece, such as a control batch, a message in the format before Kafka 0.11, or a batch
/// that `mirror` reads. The limit applies both on disk and decompressed.
pub(crate) const WHOLE_BATCH: Limit = Limit(64 * MIB);

// Other files and responses
// krescue refuses a larger input, or reports it as unreadable.
/// A systemd unit, script or environment file.
pub(crate) const UNIT_FILE: Limit = Limit(MIB);
/// A saved list of partitions, which a printed command names as `@HASH`.
pub(crate) const PARTITION_LIST: Limit = Limit(64 * MIB);
/// A stored plan for a running cluster.
pub(crate) const ADMIN_PLAN: Limit = Limit(16 * MIB);
/// The file of accepted losses, which `accept-loss` writes.
pub(crate) const ACCEPTED_LOSSES: Limit = Limit(64 * MIB);
/// A response from a broker or metrics agent.
pub(crate) const RESPONSE: Limit = Limit(64 * MIB);
/// The metadata that is fetched from a controller. The snapshot and the log may each have this size.
pub(crate) const FETCHED_METADATA: Limit = Limit(GIB);
/// A response from an OAuth endpoint.
pub(crate) const TOKEN_RESPONSE: Limit = Limit(MIB);

// How much krescue reads and keeps
// These limits bound the work that krescue does. It reads or keeps only up to the limit.
/// Each file of the audit log.
pub(crate) const AUDIT_FILE: Limit = Limit(8 * MIB);
/// A line of a server log. krescue skips the rest of a longer line.
pub(crate) const SERVER_LOG_LINE: Limit = Limit(256 * KIB);
/// All rotated server logs together.
pub(crate) const ROTATED_LOGS: Limit = Limit(64 * MIB);
/// The end of the server log, which krescue reads to learn why the broker last stopped.
pub(crate) const LAST_RUN: Limit = Limit(8 * MIB);
/// The end of a running broker's server log, which krescue reads to judge its health.
pub(crate) const RECENT_LOG: Limit = Limit(2 * MIB);
/// The end of a log that is searched for errors of the log cleaner.
pub(crate) const CLEANER_LOG: Limit = Limit(32 * MIB);
/// The next valid batch after damage, which krescue searches for to find out where the intact data continues. If it
/// finds what looks like the header of a larger batch, it treats the search as incomplete.
pub(crate) const BATCH_AFTER_DAMAGE: Limit = Limit(32 * MIB);
/// The end of a partition, whose records `mirror lint` compares.
pub(crate) const COMPARED_RECORDS: Limit = Limit(64 * MIB);
/// A batch that `salvage` corrects with the help of its checksum, as it is on disk.
pub(crate) const CORRECTED_BATCH: Limit = Limit(24 * MIB);
/// A batch that `salvage` corrects, once it is decompressed.
pub(crate) const CORRECTED_RECORDS: Limit = Limit(48 * MIB);
/// A batch that `export` or `dump` decompresses.
pub(crate) const DECOMPRESSED_BATCH: Limit = Limit(256 * MIB);
/// A batch whose records `dump` shows.
pub(crate) const DUMPED_BATCH: Limit = Limit(64 * MIB);
/// A metadata record or control record in `dump`.
pub(crate) const DUMPED_METADATA_RECORD: Limit = Limit(8 * MIB);
