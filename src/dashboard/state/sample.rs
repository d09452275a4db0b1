//! The newest sample of a running broker's files. A *sample* lists the sizes of one log dir's partitions and segments.
//! `run::refresh` takes one every few seconds, and all panes show its sizes.

use std::path::Path;
use std::sync::Arc;

use crate::dashboard::panes::segments::state::facts::PartitionDirKey;
use crate::dashboard::panes::volumes::state::items::PartitionFileList;
use crate::plan::sample::LogDirSample;
use crate::plan::volumes::SpaceFacts;
use crate::present::prescan::CrashCost;
use crate::terms::Timestamp;

/// One log dir, as it was at one time.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct SampledDir {
    pub(crate) at: Timestamp,
    pub(crate) files: LogDirSample,
    pub(crate) space: Option<SpaceFacts>,
    /// This and `open_files` are read only while the screen shows them.
    pub(crate) crash_cost: Option<CrashCost>,
    pub(crate) open_files: Option<PartitionFileList>,
}

/// The newest sample of each log dir. A disk that hangs or fails keeps its last one.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct HostSample {
    pub(crate) dirs: Vec<Arc<SampledDir>>,
    /// The time against which the age of segments is measured for retention.
    pub(crate) now: Timestamp,
}

impl HostSample {
    pub(crate) fn dir(&self, path: &Path) -> Option<&SampledDir> {
        self.dirs.iter().map(Arc::as_ref).find(|dir| dir.files.path.as_os_str() == path.as_os_str())
    }
}

/// What the screen needs from a sample besides the sizes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum SampleDetail {
    #[default]
    Nothing,
    /// What Kafka would have to read at its next startup if it crashed now.
    CrashCost,
    /// The list of this partition's files.
    Partition(PartitionDirKey),
}
