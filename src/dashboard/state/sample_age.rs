//! What the screen needs from a sample, the periodic listing of a running broker's files, and how old the sample is.

use super::State;
use super::sample::SampleDetail;
use crate::dashboard::action::PaneId;
use crate::dashboard::panes::volumes;
use crate::present::text;

/// Sizes that are older than this many ms show their age.
const LIVE_MS: i64 = 5_000;

impl State {
    pub(crate) fn sample_detail(&self) -> SampleDetail {
        let open = match self.view.pane {
            PaneId::Recovery if self.world.is_starting().is_none() => return SampleDetail::CrashCost,
            PaneId::Segments => self.view.segments.open.clone(),
            PaneId::Volumes => {
                self.view.volumes.files.as_ref().map(|listing| (listing.dir.clone(), listing.name.clone()))
            }
            _ => None,
        };
        open.map_or(SampleDetail::Nothing, SampleDetail::Partition)
    }

    /// Returns the age of the sizes, if they are no longer live. It names the log dir if only one is late.
    pub(crate) fn sample_age(&self) -> Option<String> {
        let world = self.shown();
        let now = self.frozen.as_ref().map_or(self.now, |frozen| frozen.since);
        let dirs = &world.logs.sample.as_ref()?.dirs;
        let late = dirs.iter().filter(|dir| now.0.saturating_sub(dir.at.0) > LIVE_MS);
        let oldest = late.clone().min_by_key(|dir| dir.at)?;
        let age = text::span(oldest.at, now)?;
        Some(if dirs.len() > 1 && late.count() == 1 {
            format!("{} is {age} old", volumes::text::label(world, &oldest.files.path))
        } else {
            format!("{age} old")
        })
    }
}
