//! Decides which panes a dedicated controller gets. It has no partitions, so pages about its quorum and its
//! metadata log take the places of Recovery and Segments.

pub(crate) mod view;

use crate::dashboard::action::PaneId;
use crate::dashboard::state::State;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ControllerPage {
    Quorum,
    MetadataLog,
}

impl ControllerPage {
    pub(crate) fn in_place_of(pane: PaneId, state: &State) -> Option<Self> {
        let world = state.world_on_screen();
        if !world.logs.node_kind.is_controller() {
            return None;
        }
        // Recovery has the findings of a stopped controller, its startup, and the progress of a scan or a job.
        let is_serving =
            world.is_broker_running() && world.startup_in_progress().is_none() && world.running_work().is_none();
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

pub(crate) fn pane_title(pane: PaneId, state: &State) -> &'static str {
    ControllerPage::in_place_of(pane, state).map_or(pane.title(), ControllerPage::title)
}
