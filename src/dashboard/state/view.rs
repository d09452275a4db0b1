//! What the user has selected, opened and filtered.

use std::collections::BTreeSet;

use super::event_clock::EventClock;
use super::notice::{FooterNotice, NoticeLevel};
use super::session::BrokerLogin;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::state::PlanDialog;
use crate::dashboard::forms::route::state::RouteView;
use crate::dashboard::forms::state::DialogsView;
use crate::dashboard::panes::cluster_volumes::state::ClusterVolumesView;
use crate::dashboard::panes::kafka_log::state::KafkaLogView;
use crate::dashboard::panes::mirror::state::MirrorView;
use crate::dashboard::panes::overview::state::Focus;
use crate::dashboard::panes::records::state::Viewer;
use crate::dashboard::panes::recovery::state::LogTable;
use crate::dashboard::panes::recovery::state::detail::PartitionDetail;
use crate::dashboard::panes::replicas::state::table::ReplicaTable;
use crate::dashboard::panes::segments::state::SegmentsView;
use crate::dashboard::panes::volumes::state::VolumesView;
use crate::plan::HandOver;
use crate::terms::Timestamp;

/// What happens when the running work ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Pending {
    #[default]
    Nothing,
    ShowPlan,
    /// The plans that can be undone are shown.
    ShowKept,
    Quit,
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct View {
    pub pane: PaneId,
    pub table: LogTable,
    pub replicas: ReplicaTable,
    /// The partition that is open in the Recovery pane.
    pub detail: Option<PartitionDetail>,
    pub segments: SegmentsView,
    pub volumes: VolumesView,
    /// The whole cluster's log dirs, while that pane shows them.
    pub cluster_volumes: Option<ClusterVolumesView>,
    /// The open dialogs. The last one takes the keys.
    pub(crate) overlays: Vec<Overlay>,
    pub mirror: MirrorView,
    pub notice: Option<FooterNotice>,
    /// How the next plan leaves the log dirs after recovery.
    pub hand_over: HandOver,
    /// What happens when the running work ends.
    pub pending: Pending,
    pub focus: Focus,
    /// A suggestion of what to try, shown while there is no notice.
    pub hint: Option<String>,
    /// The clock by which logged events are shown.
    pub event_clock: EventClock,
    pub dialogs: DialogsView,
    /// The action that a pane or a form has handed on. It runs before the event ends.
    pub(crate) follow_up: Option<Action>,
    pub(crate) viewer: Option<Viewer>,
    /// The pane of Kafka's log, while it is in front.
    pub(crate) kafka_log: Option<KafkaLogView>,
    /// The id of the viewer's newest read.
    pub(crate) last_read: u64,
    pub(crate) is_mouse_off: bool,
    /// The report commands, such as `groups`, that the operator should run after a plan has deleted records.
    pub(crate) due_reports: BTreeSet<&'static str>,
    /// Whether krescue may run the commands of the broker's service.
    pub(crate) has_service: bool,
    pub(crate) broker_login: BrokerLogin,
    pub(crate) route: RouteView,
    /// What a demo says once a job has ended.
    pub(crate) hint_after_job: Option<String>,
}

impl View {
    /// Returns the hand-over for a plan of only some partitions, which must not mark a clean shutdown.
    pub(crate) fn partial_hand_over(&self) -> HandOver {
        if self.hand_over == HandOver::Clean { HandOver::Verify } else { self.hand_over }
    }

    /// Returns the dialog that takes the keys.
    pub(crate) fn top(&self) -> Option<&Overlay> {
        self.overlays.last()
    }

    pub(crate) fn top_mut(&mut self) -> Option<&mut Overlay> {
        self.overlays.last_mut()
    }

    /// Returns the plan dialog, if it takes the keys.
    pub(crate) fn plan_dialog(&self) -> Option<&PlanDialog> {
        self.top()?.as_plan()
    }

    pub(crate) fn plan_dialog_mut(&mut self) -> Option<&mut PlanDialog> {
        self.top_mut()?.as_plan_mut()
    }

    /// Returns the open dialogs, and those that wait under the record viewer.
    pub(crate) fn all_overlays(&self) -> impl Iterator<Item = &Overlay> {
        let covered = self.viewer.iter().flat_map(|viewer| &viewer.covered);
        covered.chain(&self.overlays)
    }

    pub(crate) fn tell(&mut self, level: NoticeLevel, text: impl Into<String>, at: Timestamp) {
        self.notice = Some(FooterNotice { level, text: text.into(), at });
    }
}
