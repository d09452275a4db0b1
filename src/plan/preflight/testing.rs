//! Facts for the tests of rules.

use std::path::PathBuf;

use super::facts::{
    ConfigFacts, DirListing, EntryFacts, HostFacts, LockFacts, LogDirFacts, OwnerAndMode, PartitionFacts, SmallFile,
    StartupFacts,
};
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, DirName};
use crate::log::GapSearch;
use crate::plan::EntryKind;
use crate::terms::{KafkaVersion, Offset, Timestamp};

/// Returns the facts of a 4.4.0 broker with these log dirs and defaults for the rest.
pub(super) fn facts(dirs: Vec<LogDirFacts>) -> StartupFacts {
    StartupFacts {
        version: KafkaVersion::new(4, 4, 0),
        now: Timestamp(0),
        config: ConfigFacts::default(),
        user: None,
        dirs,
        host: HostFacts::default(),
        image: None,
    }
}

fn entry(name: &str, len: u64) -> EntryFacts {
    EntryFacts {
        name: name.to_owned(),
        kind: EntryKind::File,
        access: OwnerAndMode::default(),
        len,
        mtime_ns: 0,
        inode: 0,
        child_count: None,
    }
}

pub(super) fn log_dir(path: &str, is_clean: bool, partitions: Vec<PartitionFacts>) -> LogDirFacts {
    let marker = is_clean.then(|| entry(CLEAN_SHUTDOWN_MARKER, 0));
    LogDirFacts {
        path: PathBuf::from(path),
        has_logs: true,
        listing: DirListing::Listed,
        access: OwnerAndMode::default(),
        volume: None,
        entries: marker.into_iter().collect(),
        meta: SmallFile::Missing,
        checkpoints: Vec::new(),
        lock: LockFacts::Free,
        partitions,
        quorum_state: SmallFile::Missing,
    }
}

/// Returns a log whose segments have these bytes; segment `n` begins at offset `1000 n`.
pub(super) fn log(name: &str, recovery_point: i64, segments: &[u64]) -> PartitionFacts {
    let entries = segments.iter().zip(0_i64..);
    PartitionFacts {
        dir_name: name.to_owned(),
        parsed_name: DirName::parse(name),
        access: OwnerAndMode::default(),
        list_error: None,
        entries: entries.map(|(bytes, number)| entry(&format!("{:020}.log", number * 1000), *bytes)).collect(),
        metadata: SmallFile::Missing,
        epochs: SmallFile::Missing,
        epochs_in_log: None,
        recovery_point: Offset(recovery_point),
        gaps: GapSearch::default(),
        is_never_compacted: false,
    }
}
