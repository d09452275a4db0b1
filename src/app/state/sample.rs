//! The newest sample of a running broker's files.

use std::path::Path;
use std::sync::Arc;

use super::{FilesOfLog, LogKey, State};
use crate::app::{PaneId, volume_pane};
use crate::plan::sample::LogDirSample;
use crate::plan::volumes::SpaceFacts;
use crate::present::crash_cost::CrashCost;
use crate::present::text;
use crate::terms::Timestamp;

/// Sizes that are older than this many ms show their age.
const LIVE_MS: i64 = 5_000;

/// One log dir, as it was at one time.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct SampledDir {
    pub(crate) at: Timestamp,
    pub(crate) files: LogDirSample,
    pub(crate) space: Option<SpaceFacts>,
    /// These two are read only while the screen shows them.
    pub(crate) crash_cost: Option<CrashCost>,
    pub(crate) open_files: Option<FilesOfLog>,
}

/// The newest sample of each log dir. A disk that hangs or fails keeps its last one.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct HostSample {
    pub(crate) dirs: Vec<Arc<SampledDir>>,
    /// The time at which retention is judged.
    pub(crate) now: Timestamp,
}

impl HostSample {
    pub(crate) fn dir(&self, path: &Path) -> Option<&SampledDir> {
        self.dirs.iter().map(Arc::as_ref).find(|it| it.files.path.as_os_str() == path.as_os_str())
    }
}

/// What the screen needs from a sample besides the sizes.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum SampleDetail {
    #[default]
    Nothing,
    CrashCost,
    Partition(LogKey),
}

impl State {
    pub(crate) fn sample_detail(&self) -> SampleDetail {
        let open = match self.view.pane {
            PaneId::Recovery if self.world.booting().is_none() => return SampleDetail::CrashCost,
            PaneId::Segments => self.view.segments.open.clone(),
            PaneId::Volumes => self.view.volumes.files.as_ref().map(|it| (it.dir.clone(), it.name.clone())),
            _ => None,
        };
        open.map_or(SampleDetail::Nothing, SampleDetail::Partition)
    }

    /// Returns the age of the sizes, if they are no longer live. It names the log dir if only one is late.
    pub(crate) fn sample_age(&self) -> Option<String> {
        let (world, now) = (self.shown(), self.frozen.as_ref().map_or(self.now, |it| it.since));
        let dirs = &world.logs.sample.as_ref()?.dirs;
        let late = dirs.iter().filter(|it| now.0.saturating_sub(it.at.0) > LIVE_MS);
        let oldest = late.clone().min_by_key(|it| it.at)?;
        let age = text::span(oldest.at, now)?;
        Some(if dirs.len() > 1 && late.count() == 1 {
            format!("{} is {age} old", volume_pane::label(world, &oldest.files.path))
        } else {
            format!("{age} old")
        })
    }
}
