//! The panes of a dedicated controller. It has no partitions, so they take the places of Recovery and Segments.

pub(crate) mod view;

use crate::dashboard::action::PaneId;
use crate::dashboard::state::State;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ControllerPage {
    Quorum,
    MetadataLog,
}

impl ControllerPage {
    /// Returns the page that is shown in the place of `pane`, if there is one.
    pub(crate) fn in_place_of(pane: PaneId, state: &State) -> Option<Self> {
        let world = state.shown();
        if !world.logs.node_kind.is_controller() {
            return None;
        }
        // Recovery has the findings of a stopped controller, its startup, and the progress of a scan or a job.
        let is_serving = world.is_broker_running() && world.is_starting().is_none() && world.running().is_none();
        match pane {
            PaneId::Recovery if is_serving => Some(Self::Quorum),
            PaneId::Segments => Some(Self::MetadataLog),
            _ => None,
        }
    }

    fn title(self) -> &'static str {
        match self {
            Self::Quorum => "Quorum",
            Self::MetadataLog => "Metadata",
        }
    }
}

/// Returns the name of a pane on this host.
pub(crate) fn pane_title(pane: PaneId, state: &State) -> &'static str {
    ControllerPage::in_place_of(pane, state).map_or(pane.title(), ControllerPage::title)
}
