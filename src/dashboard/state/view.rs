//! What the user has selected, opened and filtered.

use std::collections::BTreeSet;

use super::event_clock::EventClock;
use super::notice::{FooterNotice, NoticeLevel};
use super::session::BrokerLogin;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::state::PlanDialog;
use crate::dashboard::forms::route::state::RouteState;
use crate::dashboard::forms::state::DialogsState;
use crate::dashboard::panes::cluster_volumes::state::ClusterVolumesView;
use crate::dashboard::panes::kafka_log::state::KafkaLogView;
use crate::dashboard::panes::mirror::state::MirrorView;
use crate::dashboard::panes::overview::state::OverviewFocus;
use crate::dashboard::panes::records::state::RecordViewer;
use crate::dashboard::panes::recovery::state::RecoveryTable;
use crate::dashboard::panes::recovery::state::detail::PartitionDetail;
use crate::dashboard::panes::replicas::state::table::ReplicaTable;
use crate::dashboard::panes::segments::state::SegmentsView;
use crate::dashboard::panes::volumes::state::VolumesView;
use crate::plan::HandOver;
use crate::terms::Timestamp;

/// What the dashboard does when the scan, plan, listing or job that the operator waits for has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum PendingAction {
    #[default]
    Nothing,
    ShowPlan,
    ShowAppliedPlans,
    Quit,
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct View {
    pub pane: PaneId,
    pub recovery_table: RecoveryTable,
    pub replicas: ReplicaTable,
    /// The partition that is open in the Recovery pane.
    pub partition_detail: Option<PartitionDetail>,
    pub segments: SegmentsView,
    pub volumes: VolumesView,
    /// The whole cluster's log dirs, while that pane shows them.
    pub cluster_volumes: Option<ClusterVolumesView>,
    /// The open dialogs. The last one takes the keys.
    pub(crate) overlays: Vec<Overlay>,
    pub mirror: MirrorView,
    pub notice: Option<FooterNotice>,
    /// What the next recovery writes for Kafka's startup: nothing, recovery points, or also a clean shutdown marker.
    pub hand_over: HandOver,
    pub pending: PendingAction,
    /// The selected part of the Overview pane.
    pub focus: OverviewFocus,
    /// A suggestion of what to try, shown while there is no notice.
    pub hint: Option<String>,
    pub event_clock: EventClock,
    pub dialogs: DialogsState,
    /// The action that a pane or a form has handed on. It runs before the event ends.
    pub(crate) queued_action: Option<Action>,
    pub(crate) record_viewer: Option<RecordViewer>,
    /// The pane of Kafka's log, while it is in front.
    pub(crate) kafka_log: Option<KafkaLogView>,
    /// The id of the record viewer's newest read. Answers to older reads are ignored.
    pub(crate) last_record_read_id: u64,
    pub(crate) is_mouse_off: bool,
    /// The report commands, such as `groups`, that the operator should run after a plan has deleted records.
    pub(crate) due_reports: BTreeSet<&'static str>,
    /// Whether krescue may run the commands of the broker's service.
    pub(crate) can_control_service: bool,
    pub(crate) broker_login: BrokerLogin,
    /// The steps that lead to a serving broker, and how far krescue has taken them.
    pub(crate) route: RouteState,
    pub(crate) hint_after_job: Option<String>,
}

impl View {
    /// Returns the hand-over for a plan of only some partitions, which must not mark a clean shutdown.
    pub(crate) fn partial_hand_over(&self) -> HandOver {
        if self.hand_over == HandOver::Clean { HandOver::Verify } else { self.hand_over }
    }

    pub(crate) fn top_overlay(&self) -> Option<&Overlay> {
        self.overlays.last()
    }

    pub(crate) fn top_overlay_mut(&mut self) -> Option<&mut Overlay> {
        self.overlays.last_mut()
    }

    pub(crate) fn plan_dialog(&self) -> Option<&PlanDialog> {
        self.top_overlay()?.as_plan()
    }

    pub(crate) fn plan_dialog_mut(&mut self) -> Option<&mut PlanDialog> {
        self.top_overlay_mut()?.as_plan_mut()
    }

    /// Returns the open dialogs, and those that wait under the record viewer.
    pub(crate) fn all_overlays(&self) -> impl Iterator<Item = &Overlay> {
        let covered = self.record_viewer.iter().flat_map(|viewer| &viewer.covered_dialogs);
        covered.chain(&self.overlays)
    }

    pub(crate) fn show_notice(&mut self, level: NoticeLevel, text: impl Into<String>, at: Timestamp) {
        self.notice = Some(FooterNotice { level, text: text.into(), at });
    }
}
