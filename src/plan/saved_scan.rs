//! How much the scans of `prescan` have spared a command, and why not more.

use serde::Serialize;

/// Why a segment was read in spite of `prescan`. The names in JSON are a contract.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum UnusedReason {
    /// An option asks for a full read.
    Requested,
    /// The session is read-only, or its state dir is unusable.
    ReadOnly,
    DiskError,
    /// The file system cannot prove that a file is unchanged.
    Unsupported,
    /// The scan is not readable for this user, or a third user could have written it.
    Untrusted,
    OtherFormat,
    Corrupt,
    SettingsChanged,
    /// The segment was replaced, truncated or rewritten.
    SegmentChanged,
    /// A full read has found damage, or later batches contradict the scan.
    Disproved,
    /// The scan holds, but the batches themselves were needed, as for a salvage.
    BatchesNeeded,
    NotSaved,
}

/// The segments that were read for one reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct UnusedScans {
    pub(crate) reason: UnusedReason,
    pub(crate) segments: u64,
    pub(crate) bytes: u64,
}

/// The use that a command has made of the saved scans.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub(crate) struct SavedScanUse {
    /// The bytes that were not read, because `prescan` had checked them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) skipped_bytes: Option<std::num::NonZeroU64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) unused_scans: Vec<UnusedScans>,
}

impl SavedScanUse {
    /// Adds a segment of which `bytes` were read.
    pub(crate) fn add_unused(&mut self, reason: UnusedReason, bytes: u64) {
        let at = self.unused_scans.partition_point(|it| it.reason < reason);
        match self.unused_scans.get_mut(at).filter(|it| it.reason == reason) {
            Some(known) => (known.segments, known.bytes) = (known.segments + 1, known.bytes + bytes),
            None => self.unused_scans.insert(at, UnusedScans { reason, segments: 1, bytes }),
        }
    }

    /// Checks whether any segment was taken on the word of `prescan`.
    pub(crate) fn was_trusted(&self) -> bool {
        self.skipped_bytes.is_some() || self.unused_scans.iter().any(|it| it.reason == UnusedReason::BatchesNeeded)
    }
}
