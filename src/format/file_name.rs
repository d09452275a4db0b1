//! Parses and builds the file and directory names in a log dir.
//!
//! ```text
//! log dir        topic-partition, topic-partition.HEX-{delete,future,stray}, remote-log-index-cache
//! partition dir  OFFSET.{log,index,timeindex,txnindex,snapshot}   offset in 20 digits
//!                ….deleted, ….cleaned, ….swap                      temporary files of deletion, cleaning, splitting
//!                leader-epoch-checkpoint, partition.metadata
//!                OFFSET-EPOCH.checkpoint, quorum-state            __cluster_metadata only; 20 and 10 digits
//! ```
//!
//! Kafka takes an offset from the text before the first `.`, as `Long.parseLong` reads it, whatever its digits.

use crate::format::java;
use crate::terms::{KafkaVersion, LeaderEpoch, Offset, TopicPartition};

/// Log dir, node and cluster ids.
pub(crate) const META_PROPERTIES: &str = "meta.properties";
/// The file that a running broker locks. Its presence alone means nothing.
pub(crate) const LOCK: &str = ".lock";
pub(crate) const CLEAN_SHUTDOWN_MARKER: &str = ".kafka_cleanshutdown";
pub(crate) const RECOVERY_POINT_CHECKPOINT: &str = "recovery-point-offset-checkpoint";
pub(crate) const LOG_START_CHECKPOINT: &str = "log-start-offset-checkpoint";
pub(crate) const HIGH_WATERMARK_CHECKPOINT: &str = "replication-offset-checkpoint";
/// The offset checkpoint of the cleaner's first dirty offsets.
pub(crate) const CLEANER_CHECKPOINT: &str = "cleaner-offset-checkpoint";
/// The index cache of tiered storage, which is not a partition directory.
pub(crate) const REMOTE_LOG_INDEX_CACHE: &str = "remote-log-index-cache";
/// The topic of KRaft's metadata, whose only partition is 0.
pub(crate) const METADATA_TOPIC: &str = "__cluster_metadata";

const DELETE_SUFFIX: &str = "-delete";
const FUTURE_SUFFIX: &str = "-future";
const STRAY_SUFFIX: &str = "-stray";

/// The suffix of a file that is awaiting deletion.
pub(crate) const DELETED_SUFFIX: &str = ".deleted";
/// The suffix of a file that the cleaner or a segment split is still writing.
pub(crate) const CLEANED_SUFFIX: &str = ".cleaned";
/// The suffix of a file that the cleaner or a segment split has finished.
pub(crate) const SWAP_SUFFIX: &str = ".swap";
pub(crate) const LEADER_EPOCH_CHECKPOINT: &str = "leader-epoch-checkpoint";
/// The partition's topic id.
pub(crate) const PARTITION_METADATA: &str = "partition.metadata";
/// The vote of a KRaft node, in `__cluster_metadata-0`.
pub(crate) const QUORUM_STATE: &str = "quorum-state";

const SNAPSHOT_SUFFIX: &str = ".checkpoint";
const OFFSET_WIDTH: usize = 20;
const EPOCH_WIDTH: usize = 10;

/// The meaning of a directory name in a log dir, by the rules of `LocalLog.parseTopicPartitionName`.
///
/// Kafka does not validate the characters of the topic.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum DirName {
    /// A partition dir named `topic-partition`, without a suffix.
    Normal(TopicPartition),
    /// `topic-partition.ID-future`: a replica that is being moved from another log dir.
    Future(TopicPartition),
    /// `topic-partition.ID-delete`: awaiting deletion. The topic name may be truncated.
    Delete(TopicPartition),
    /// `topic-partition.ID-stray`: not in the cluster metadata. The topic name may be truncated.
    Stray(TopicPartition),
    RemoteLogIndexCache,
    /// Any other name: startup fails.
    Invalid,
}

impl DirName {
    /// Checks whether Kafka `version` exits on this name although later releases know it.
    pub(crate) fn is_too_new_for(&self, version: KafkaVersion) -> bool {
        match self {
            Self::Stray(_) => version < KafkaVersion::new(3, 6, 1),
            Self::RemoteLogIndexCache => version < KafkaVersion::new(3, 5, 0),
            _ => false,
        }
    }

    pub fn parse(name: &str) -> Self {
        if name == REMOTE_LOG_INDEX_CACHE {
            return Self::RemoteLogIndexCache;
        }
        let with_id = |head| before_id(head).and_then(split_partition);
        let parsed = if let Some(head) = name.strip_suffix(DELETE_SUFFIX) {
            with_id(head).map(Self::Delete)
        } else if let Some(head) = name.strip_suffix(FUTURE_SUFFIX) {
            with_id(head).map(Self::Future)
        } else if let Some(head) = name.strip_suffix(STRAY_SUFFIX) {
            with_id(head).map(Self::Stray)
        } else {
            split_partition(name).map(Self::Normal)
        };
        parsed.unwrap_or(Self::Invalid)
    }

    /// Returns the partition in the name, even if its topic name was truncated.
    pub fn partition(&self) -> Option<&TopicPartition> {
        match self {
            Self::Normal(partition) | Self::Future(partition) | Self::Delete(partition) | Self::Stray(partition) => {
                Some(partition)
            }
            Self::RemoteLogIndexCache | Self::Invalid => None,
        }
    }

    /// Returns whether this is the KRaft metadata directory, which the log manager does not load.
    pub(crate) fn is_cluster_metadata(&self) -> bool {
        self.partition().is_some_and(|partition| partition.topic == METADATA_TOPIC && partition.partition == 0)
    }
}

/// Returns the `-delete` directory name for `partition`. As in Kafka, the topic is truncated to keep the name within
/// 255 bytes.
pub(crate) fn delete_dir_name(partition: &TopicPartition, id: &str) -> String {
    const LONGEST: usize = 255;
    let tail = format!("-{}.{id}{DELETE_SUFFIX}", partition.partition);
    let max_topic_len = LONGEST.saturating_sub(tail.len());
    let end = partition.topic.floor_char_boundary(max_topic_len);
    format!("{}{tail}", partition.topic.get(..end).unwrap_or_default())
}

/// Returns the part before the id, if `head` has the form `\S+-\S+\.\S+`.
fn before_id(head: &str) -> Option<&str> {
    if head.contains(java::is_whitespace) {
        return None;
    }
    // Each `\S+` takes at least one character: before the dash, between the dash and the dot, and after the dot.
    let first_char_end = head.chars().next()?.len_utf8();
    let dash = first_char_end + head.get(first_char_end..)?.find('-')?;
    let last_char_start = head.len() - head.chars().next_back()?.len_utf8();
    let dot = head.get(..last_char_start)?.rfind('.')?;
    if dot < dash + 2 {
        return None;
    }
    head.rsplit_once('.').map(|(name, _)| name)
}

fn split_partition(name: &str) -> Option<TopicPartition> {
    let (topic, partition) = name.rsplit_once('-')?;
    if topic.is_empty() {
        return None;
    }
    Some(TopicPartition::new(topic, java::parse_i32(partition)?))
}

/// The type of a file that is named after an offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FileKind {
    Log,
    Index,
    TimeIndex,
    TxnIndex,
    Snapshot,
}

impl FileKind {
    /// All kinds, in the order in which Kafka renames those of a segment.
    pub const ALL: [Self; 5] = [Self::Log, Self::Index, Self::TimeIndex, Self::TxnIndex, Self::Snapshot];

    /// Returns the file extension, including the dot.
    pub(crate) fn suffix(self) -> &'static str {
        match self {
            Self::Log => ".log",
            Self::Index => ".index",
            Self::TimeIndex => ".timeindex",
            Self::TxnIndex => ".txnindex",
            Self::Snapshot => ".snapshot",
        }
    }

    /// Returns whether the file is one of the three that Kafka deletes if its `.log` is missing.
    pub(crate) fn is_index(self) -> bool {
        matches!(self, Self::Index | Self::TimeIndex | Self::TxnIndex)
    }

    fn by_suffix(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| name.ends_with(kind.suffix()))
    }
}

/// The meaning of a file name in a partition directory, by the rules of `LogLoader`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum PartitionFile {
    /// A segment file or a producer snapshot.
    ///
    /// An offset that does not have 20 digits is accepted too, but Kafka then opens the file with the canonical name
    /// instead. Compare the name with [`segment_file_name`].
    Segment {
        /// The base offset. For a snapshot, the first offset that it does not cover.
        offset: Offset,
        kind: FileKind,
    },
    /// `….deleted`: Kafka deletes it before anything else, whatever the rest of the name is.
    Deleted,
    /// `….cleaned`: Kafka deletes it, and each `.swap` from its offset on.
    Cleaned {
        offset: Offset,
        /// The type, if the name has a known extension before the suffix.
        kind: Option<FileKind>,
    },
    /// `….swap`: Kafka drops the suffix, once it has deleted what a `.log.swap` replaces.
    Swap {
        offset: Offset,
        /// The type, if the name has a known extension before the suffix.
        kind: Option<FileKind>,
    },
    LeaderEpochCheckpoint,
    PartitionMetadata,
    /// A snapshot of KRaft's metadata: `OFFSET-EPOCH.checkpoint`.
    MetadataSnapshot {
        /// The first offset that is not in it.
        end_offset: Offset,
        /// The epoch of the last record in it.
        epoch: LeaderEpoch,
    },
    /// A snapshot of KRaft's metadata that is to be deleted; recovery leaves it alone.
    MetadataSnapshotDeleted,
    /// A snapshot of KRaft's metadata that was never finished.
    MetadataSnapshotPart,
    QuorumState,
    /// A name that Kafka ignores, except as described at [`leading_offset`].
    Other,
    /// A known suffix without a valid offset. Kafka throws `NumberFormatException`, and startup fails.
    BadNumber,
}

impl PartitionFile {
    /// Returns whether the file is a segment's `.log`.
    pub fn is_log(&self) -> bool {
        matches!(self, Self::Segment { kind: FileKind::Log, .. })
    }

    /// Returns the offset in the name of a segment file or a snapshot, if it is of the `wanted` kind.
    pub(crate) fn offset_of_kind(self, wanted: FileKind) -> Option<Offset> {
        match self {
            Self::Segment { offset, kind } if kind == wanted => Some(offset),
            _ => None,
        }
    }

    /// Returns the kind of a segment file or a snapshot. A `.swap` or `.cleaned` file has none.
    pub(crate) fn kind(self) -> Option<FileKind> {
        if let Self::Segment { kind, .. } = self { Some(kind) } else { None }
    }

    pub fn parse(name: &str) -> Self {
        Self::parse_usual(name).unwrap_or_else(|| Self::parse_any(name))
    }

    /// A shortcut for the names that Kafka writes, which an inspection parses a million times.
    fn parse_usual(name: &str) -> Option<Self> {
        let Some((digits, suffix)) = name.as_bytes().strip_prefix(b"0000").and_then(<[u8]>::split_first_chunk::<16>)
        else {
            return match name {
                LEADER_EPOCH_CHECKPOINT => Some(Self::LeaderEpochCheckpoint),
                PARTITION_METADATA => Some(Self::PartitionMetadata),
                _ => None,
            };
        };
        let kind = FileKind::ALL.into_iter().find(|kind| suffix == kind.suffix().as_bytes())?;
        let high = eight_digits(*digits.first_chunk()?)?;
        let low = eight_digits(*digits.last_chunk()?)?;
        Some(Self::Segment { offset: Offset(high * 100_000_000 + low), kind })
    }

    fn parse_any(name: &str) -> Self {
        if name.ends_with(".checkpoint.deleted") {
            return Self::MetadataSnapshotDeleted;
        }
        if name.ends_with(DELETED_SUFFIX) {
            return Self::Deleted;
        }
        let offset = leading_offset(name);
        if let Some(name) = name.strip_suffix(CLEANED_SUFFIX) {
            return offset.map_or(Self::BadNumber, |offset| Self::Cleaned { offset, kind: FileKind::by_suffix(name) });
        }
        if let Some(name) = name.strip_suffix(SWAP_SUFFIX) {
            return offset.map_or(Self::BadNumber, |offset| Self::Swap { offset, kind: FileKind::by_suffix(name) });
        }
        if let Some(kind) = FileKind::by_suffix(name) {
            return offset.map_or(Self::BadNumber, |offset| Self::Segment { offset, kind });
        }
        match name {
            QUORUM_STATE => Self::QuorumState,
            _ if name.ends_with(".checkpoint.part") => Self::MetadataSnapshotPart,
            _ => parse_metadata_snapshot(name).unwrap_or(Self::Other),
        }
    }
}

/// Parses eight decimal digits at once: it joins neighbors to pairs, and those to groups of four.
fn eight_digits(text: [u8; 8]) -> Option<i64> {
    let digits = u64::from_be_bytes(text) ^ 0x3030_3030_3030_3030;
    // A byte was a digit if it is now at most 9, so that adding 6 leaves its upper half zero.
    if (digits | digits.wrapping_add(0x0606_0606_0606_0606)) & 0xf0f0_f0f0_f0f0_f0f0 != 0 {
        return None;
    }
    let pairs = ((digits >> 8) * 10 + digits) & 0x00ff_00ff_00ff_00ff;
    let fours = ((pairs >> 16) * 100 + pairs) & 0x0000_ffff_0000_ffff;
    Some(((fours >> 32) * 10_000 + (fours & 0xffff)).cast_signed())
}

fn parse_metadata_snapshot(name: &str) -> Option<PartitionFile> {
    let (offset, epoch) = name.strip_suffix(SNAPSHOT_SUFFIX)?.split_at_checked(OFFSET_WIDTH)?;
    let epoch = epoch.strip_prefix('-').filter(|epoch| epoch.len() == EPOCH_WIDTH)?;
    Some(PartitionFile::MetadataSnapshot {
        end_offset: Offset(java::parse_i64(offset)?),
        epoch: LeaderEpoch(java::parse_i32(epoch)?),
    })
}

/// Returns the number before the first `.` of a file name.
///
/// Kafka deletes every file whose number is within the range of a completed swap, even a file of unknown type.
pub fn leading_offset(name: &str) -> Option<Offset> {
    let (number, _) = name.split_once('.')?;
    java::parse_i64(number).map(Offset)
}

/// Returns the name of a segment's file or a snapshot as Kafka writes it, without `.deleted`, `.cleaned`, `.swap`.
pub fn segment_file_name(offset: Offset, kind: FileKind) -> String {
    let sign = if offset.0 < 0 { "-" } else { "" };
    // `format!` pads one character at a time, and planning one partition builds dozens of names.
    let mut digits = [b'0'; OFFSET_WIDTH];
    let mut rest = offset.0.unsigned_abs();
    let mut places = digits.iter_mut().rev();
    while rest > 0
        && let Some(digit) = places.next()
    {
        *digit += (rest % 10) as u8;
        rest /= 10;
    }
    [sign, str::from_utf8(&digits).unwrap_or_default(), kind.suffix()].concat()
}

/// Returns the name of a snapshot of KRaft's metadata.
pub(crate) fn metadata_snapshot_name(end_offset: Offset, epoch: LeaderEpoch) -> String {
    format!("{:020}-{:010}{SNAPSHOT_SUFFIX}", end_offset.0, epoch.0)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_partition_follows_the_last_dash() {
        let id = "3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5";
        let t = |topic: &str, partition| TopicPartition::new(topic, partition);
        for (name, want) in [
            ("t-0".to_owned(), DirName::Normal(t("t", 0))),
            ("a-b-12".to_owned(), DirName::Normal(t("a-b", 12))),
            ("t--5".to_owned(), DirName::Normal(t("t-", 5))),
            ("t-+5".to_owned(), DirName::Normal(t("t", 5))),
            (format!("t-9.{id}-delete"), DirName::Delete(t("t", 9))),
            (format!("a.b-9.{id}-future"), DirName::Future(t("a.b", 9))),
            (format!("t-1.{id}-stray"), DirName::Stray(t("t", 1))),
            ("t-1.x-stray".to_owned(), DirName::Stray(t("t", 1))),
            ("remote-log-index-cache".to_owned(), DirName::RemoteLogIndexCache),
        ] {
            assert_eq!(DirName::parse(&name), want, "{name}");
        }
    }

    #[test]
    fn names_that_fail_startup_are_invalid() {
        for name in [
            "lost+found",
            "",
            "t",
            "-0",
            "t-",
            "t-x",
            "t-2147483648",
            "t-0-delete",
            "t-0.-delete",
            "-0.x-delete",
            "t-x.id-delete",
            "t 1-0.id-delete",
            "t-0.id.x-delete",
            "t.id-delete",
            "-delete",
            "remote-log-index-cache2",
        ] {
            assert_eq!(DirName::parse(name), DirName::Invalid, "{name}");
        }
    }

    #[test]
    fn only_partition_0_holds_the_metadata() {
        assert!(DirName::parse("__cluster_metadata-0").is_cluster_metadata());
        assert!(!DirName::parse("__cluster_metadata-1").is_cluster_metadata());
    }

    proptest! {
        #[test]
        fn names_of_topics_survive(topic in "[A-Za-z0-9._-]{1,30}", partition in 0..i32::MAX) {
            let partition = TopicPartition::new(topic, partition);
            prop_assert_eq!(DirName::parse(&partition.to_string()), DirName::Normal(partition.clone()));
            let name = format!("{partition}.0123456789abcdef0123456789abcdef-delete");
            prop_assert_eq!(DirName::parse(&name), DirName::Delete(partition));
        }

        #[test]
        fn any_name_is_parsed_without_a_panic(name: String) {
            let _ = DirName::parse(&name);
            let _ = DirName::parse(&format!("{name}-delete"));
        }
    }

    proptest! {
        #[test]
        fn the_shortcut_agrees_with_the_full_rules(
            name in "(0{0,3}[0-9]{16,19}|0000[0-9]{7}[0-9:/][0-9]{7})[0-9x.:-]\\.(log|index|timeindex|txnindex|snapshot)(\\.swap)?"
        ) {
            prop_assert_eq!(PartitionFile::parse(&name), PartitionFile::parse_any(&name));
        }
    }

    #[test]
    fn names_are_classified_as_kafka_does_at_startup() {
        use FileKind::{Index, Log, Snapshot, TimeIndex, TxnIndex};
        let segment = |offset, kind| PartitionFile::Segment { offset: Offset(offset), kind };
        let swap = |offset, kind| PartitionFile::Swap { offset: Offset(offset), kind };
        let cleaned = |offset, kind| PartitionFile::Cleaned { offset: Offset(offset), kind };
        for (name, file) in [
            ("00000000000000000042.log", segment(42, Log)),
            ("42.index", segment(42, Index)),
            ("-1.timeindex", segment(-1, TimeIndex)),
            ("7.8.txnindex", segment(7, TxnIndex)),
            ("00000000000000000042.snapshot", segment(42, Snapshot)),
            ("x.log", PartitionFile::BadNumber),
            (".log", PartitionFile::BadNumber),
            ("99999999999999999999.log", PartitionFile::BadNumber),
            ("x.swap", PartitionFile::BadNumber),
            ("x.cleaned", PartitionFile::BadNumber),
            ("00000000000000000042.log.deleted", PartitionFile::Deleted),
            ("x.deleted", PartitionFile::Deleted),
            ("00000000000000000000-0000000000.checkpoint.deleted", PartitionFile::MetadataSnapshotDeleted),
            ("00000000000000000042.log.swap", swap(42, Some(Log))),
            ("00000000000000000042.timeindex.swap", swap(42, Some(TimeIndex))),
            ("42.swap", swap(42, None)),
            ("00000000000000000042.index.cleaned", cleaned(42, Some(Index))),
            ("leader-epoch-checkpoint", PartitionFile::LeaderEpochCheckpoint),
            ("leader-epoch-checkpoint.tmp", PartitionFile::Other),
            ("partition.metadata", PartitionFile::PartitionMetadata),
            ("quorum-state", PartitionFile::QuorumState),
            (
                "00000000000000000123-0000000004.checkpoint",
                PartitionFile::MetadataSnapshot { end_offset: Offset(123), epoch: LeaderEpoch(4) },
            ),
            ("00000000000000000123-0000000004-99.checkpoint.part", PartitionFile::MetadataSnapshotPart),
            ("1-2.checkpoint", PartitionFile::Other),
            ("recovery-point-offset-checkpoint", PartitionFile::Other),
            ("42.txt", PartitionFile::Other),
        ] {
            assert_eq!(PartitionFile::parse(name), file, "{name}");
        }
        assert_eq!(leading_offset("42.txt"), Some(Offset(42)));
        assert_eq!(leading_offset("quorum-state"), None);
    }

    #[test]
    fn offsets_have_twenty_digits() {
        let name = |offset| segment_file_name(Offset(offset), FileKind::Log);
        assert_eq!(name(42), "00000000000000000042.log");
        assert_eq!(name(i64::MAX), "09223372036854775807.log");
        assert_eq!(name(-5), "-00000000000000000005.log");
        assert_eq!(metadata_snapshot_name(Offset(123), LeaderEpoch(4)), "00000000000000000123-0000000004.checkpoint");
    }

    proptest! {
        #[test]
        fn names_round_trip(offset: i64, kind in proptest::sample::select(&FileKind::ALL[..])) {
            let offset = Offset(offset);
            let name = segment_file_name(offset, kind);
            prop_assert_eq!(PartitionFile::parse(&name), PartitionFile::Segment { offset, kind });
            prop_assert_eq!(PartitionFile::parse(&format!("{name}{SWAP_SUFFIX}")), PartitionFile::Swap { offset, kind: Some(kind) });
        }

        #[test]
        fn any_file_name_is_parsed_without_a_panic(name: String) {
            let _ = PartitionFile::parse(&name);
            let _ = PartitionFile::parse(&format!("{name}.checkpoint"));
        }
    }
}
