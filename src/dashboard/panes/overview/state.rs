//! The focus of the overview.

use crate::dashboard::action::PaneId;
use crate::dashboard::kit::cursor;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Focus(usize);

impl Focus {
    /// The panes of the overview, in the order in which Tab visits them.
    pub(crate) const PANES: [PaneId; 4] = [PaneId::Recovery, PaneId::Segments, PaneId::Volumes, PaneId::Replicas];

    pub(crate) fn pane(self) -> PaneId {
        Self::PANES.get(self.0).copied().unwrap_or(PaneId::Recovery)
    }

    /// Moves the focus by `steps`, and wraps around.
    pub(crate) fn step(&mut self, steps: isize) {
        self.0 = cursor::wrapped(self.0, steps, Self::PANES.len());
    }

    /// Moves the focus to `pane` if the overview shows it.
    pub(crate) fn set(&mut self, pane: PaneId) {
        let index = Self::PANES.iter().position(|&candidate| candidate == pane);
        self.0 = index.unwrap_or(self.0);
    }
}
