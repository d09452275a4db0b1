//! Sorts the errors that end a broker by what must change before the next startup.

use super::failure::errors_in;

/// What a fatal error is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CauseKind {
    Heap,
    OpenFiles,
    MapCount,
    /// A setting, or a file that a setting names.
    Config,
    /// The port of a listener was taken.
    Port,
    /// Another process held the lock of a log dir.
    Lock,
    /// A volume was full.
    Volume,
    /// The broker's user could not access a file.
    Access,
    /// The names or the small files in a log dir, or the metadata log.
    Files,
    Other,
}

/// Parts of errors, each with its kind. The first match is used.
const KINDS: [(&str, CauseKind); 33] = [
    ("Map failed", CauseKind::MapCount),
    ("Too many open files", CauseKind::OpenFiles),
    ("Direct buffer memory", CauseKind::Other),
    ("direct buffer memory", CauseKind::Other),
    ("unable to create", CauseKind::Other),
    ("Metaspace", CauseKind::Other),
    ("OutOfMemoryError", CauseKind::Heap),
    ("Input/output error", CauseKind::Other),
    ("No space left on device", CauseKind::Volume),
    // A write to a mapped index found no free block.
    ("unsafe memory access", CauseKind::Volume),
    // The broker's unit or container can have a read-only view of a volume that krescue can write.
    ("Read-only file system", CauseKind::Other),
    ("keystore", CauseKind::Config),
    ("ConfigException", CauseKind::Config),
    ("requirement failed", CauseKind::Config),
    ("JAAS", CauseKind::Config),
    ("Address already in use", CauseKind::Port),
    ("Failed to acquire lock", CauseKind::Lock),
    ("AccessDeniedException", CauseKind::Access),
    ("Permission denied", CauseKind::Access),
    // In ZooKeeper mode the other cluster id is not in a file.
    ("InconsistentClusterIdException", CauseKind::Other),
    ("KafkaServer startup", CauseKind::Other),
    ("meta.properties", CauseKind::Files),
    ("Duplicate directory ID", CauseKind::Files),
    ("Duplicate log directories", CauseKind::Files),
    ("doesn't match previous node id", CauseKind::Files),
    ("is not in the form of topic-partition", CauseKind::Files),
    ("\"this.text\" is null", CauseKind::Files),
    ("NumberFormatException", CauseKind::Files),
    ("Split operation is only permitted", CauseKind::Files),
    ("quorum-state", CauseKind::Files),
    ("krescue-is-repairing", CauseKind::Files),
    ("cannot load its metadata log", CauseKind::Files),
    ("Error loading metadata log record", CauseKind::Files),
];

impl CauseKind {
    /// Returns the kind of the cause of a failed startup.
    pub(crate) fn of(cause: &str) -> Self {
        let kind = |error: &str| KINDS.iter().find(|(part, _)| error.contains(part));
        let found = errors_in(cause).find_map(kind);
        found.map_or(Self::Other, |(_, kind)| *kind)
    }
}

/// Returns the absolute paths in a cause.
pub(crate) fn paths_in(cause: &str) -> impl Iterator<Item = &std::path::Path> {
    let words = cause.split([' ', ',', ';', '(', ')', '\'', '"', '`']);
    let paths = words.filter(|word| word.starts_with('/'));
    paths.map(|word| std::path::Path::new(word.trim_end_matches(['.', ':'])))
}
