//! What the user has selected, opened and filtered.

use super::event_clock::EventClock;
use super::notice::{Level, Notice};
use crate::dashboard::action::PaneId;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::state::DialogsView;
use crate::dashboard::panes::cluster_volumes::state::ClusterVolumesView;
use crate::dashboard::panes::kafka_log::state::KafkaLogView;
use crate::dashboard::panes::mirror::state::MirrorView;
use crate::dashboard::panes::overview::state::Focus;
use crate::dashboard::panes::recovery::state::LogTable;
use crate::dashboard::panes::recovery::state::detail::Detail;
use crate::dashboard::panes::replicas::state::table::ReplicaTable;
use crate::dashboard::panes::segments::state::SegmentsView;
use crate::dashboard::panes::volumes::state::VolumesView;
use crate::plan::HandOver;
use crate::terms::Timestamp;

/// How the next plan leaves the log dirs after recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct HandOverChoice(pub HandOver);

impl HandOverChoice {
    /// Returns the choice for a plan of only some partitions, which must not mark a clean shutdown.
    pub fn unless_clean(self) -> HandOver {
        match self.0 {
            HandOver::Clean => HandOver::Verify,
            other => other,
        }
    }
}

/// What happens when the running work ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Pending {
    /// Nothing is pending.
    #[default]
    Nothing,
    /// The plan is shown.
    ShowPlan,
    /// The plans that can be undone are shown.
    ShowKept,
    /// The program ends.
    Quit,
}

/// What the user has selected, opened and filtered.
#[derive(Debug, Clone, Default)]
pub struct View {
    /// The pane in front.
    pub pane: PaneId,
    /// The table of partitions.
    pub table: LogTable,
    /// The table of replicas.
    pub replicas: ReplicaTable,
    /// The partition that is open in the Recovery pane.
    pub detail: Option<Detail>,
    /// The view state of the Segments pane.
    pub segments: SegmentsView,
    /// The view state of the Volumes pane.
    pub volumes: VolumesView,
    /// The whole cluster's log dirs, while that pane shows them.
    pub cluster_volumes: Option<ClusterVolumesView>,
    /// The open dialogs. The last one takes the keys.
    pub overlays: Vec<Overlay>,
    /// The view state of the Mirror pane.
    pub mirror: MirrorView,
    /// The current notice.
    pub notice: Option<Notice>,
    /// How the next plan leaves the log dirs after recovery.
    pub hand_over: HandOverChoice,
    /// What happens when the running work ends.
    pub pending: Pending,
    /// The pane that has the focus on the overview.
    pub focus: Focus,
    /// A suggestion of what to try, shown while there is no notice.
    pub hint: Option<String>,
    /// The clock by which logged events are shown.
    pub event_clock: EventClock,
    /// The state of the open dialogs.
    pub dialogs: DialogsView,
}

impl View {
    /// Returns the dialog that takes the keys.
    pub fn top(&self) -> Option<&Overlay> {
        self.overlays.last()
    }

    /// Returns the dialog that takes the keys, for changing it.
    pub fn top_mut(&mut self) -> Option<&mut Overlay> {
        self.overlays.last_mut()
    }

    /// Returns the open dialogs, and those that wait under the record viewer.
    pub(crate) fn all_overlays(&self) -> impl Iterator<Item = &Overlay> {
        let covered = self.dialogs.viewer.iter().flat_map(|it| &it.covered);
        covered.chain(&self.overlays)
    }

    /// Returns the page of Kafka's log, if it is the pane in front.
    pub(crate) fn kafka_log(&self) -> Option<&KafkaLogView> {
        self.dialogs.kafka_log.as_ref().filter(|_| self.pane == PaneId::Log)
    }

    /// Shows a notice.
    pub fn tell(&mut self, level: Level, text: impl Into<String>, at: Timestamp) {
        self.notice = Some(Notice { level, text: text.into(), at });
    }
}
