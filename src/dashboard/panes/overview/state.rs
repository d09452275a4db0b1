//! Tracks which of the overview's four summaries has the focus. Enter opens the pane of that summary.

use crate::dashboard::action::PaneId;
use crate::dashboard::kit::cursor;

/// An index into `PANES`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct OverviewFocus(usize);

impl OverviewFocus {
    /// The panes of the overview, in the order in which Tab visits them.
    pub(crate) const PANES: [PaneId; 4] = [PaneId::Recovery, PaneId::Segments, PaneId::Volumes, PaneId::Replicas];

    pub(crate) fn pane(self) -> PaneId {
        Self::PANES.get(self.0).copied().unwrap_or(PaneId::Recovery)
    }

    pub(crate) fn move_by(&mut self, steps: isize) {
        self.0 = cursor::moved_wrapping(self.0, steps, Self::PANES.len());
    }

    pub(crate) fn move_to(&mut self, pane: PaneId) {
        let index = Self::PANES.iter().position(|&candidate| candidate == pane);
        self.0 = index.unwrap_or(self.0);
    }
}
