//! What the user has selected, opened and filtered.

use std::path::PathBuf;

use crate::app::action::PaneId;
use crate::app::cluster_volumes::ClusterVolumesView;
use crate::app::event::{BytesView, Level};
use crate::app::kit::cursor;
use crate::plan::HandOver;
use crate::terms::{Position, Timestamp};

use super::logs::{LogId, LogRow};
use super::mirror_view::MirrorView;
use super::overlay::Overlay;
use super::replicas::ReplicaTable;
use super::segments::SegmentsView;
use super::table::LogTable;
use super::volumes::VolumesView;
use super::world::World;

/// Milliseconds for which a notice is shown.
pub const NOTICE_MS: i64 = 8_000;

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

/// A message that is shown for a few seconds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    /// The severity.
    pub level: Level,
    /// The message.
    pub text: String,
    /// The time at which it appeared.
    pub at: Timestamp,
}

/// A line of an open partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DetailItem {
    /// A finding, by its index.
    Finding(usize),
    /// A segment of the plan, by its index.
    Segment(usize),
}

/// A partition that is open in the Recovery pane.
#[derive(Debug, Clone, PartialEq)]
pub struct Detail {
    /// The id of the open partition.
    pub log: LogId,
    /// The line under the cursor.
    pub cursor: usize,
    /// The bytes of the line under the cursor, once they were read.
    pub bytes: Option<BytesView>,
    /// The file and position whose bytes were requested last.
    pub asked: Option<(PathBuf, Position)>,
}

impl Detail {
    /// Returns the view of a partition, with the cursor on its first line.
    pub fn new(log: LogId) -> Self {
        Self { log, cursor: 0, bytes: None, asked: None }
    }

    /// Returns the lines of the partition: its findings, then its segments.
    pub fn items(world: &World, row: &LogRow) -> Vec<DetailItem> {
        let segments = world.planned(row).map_or(0, |plan| plan.segments.len());
        (0..row.findings.len()).map(DetailItem::Finding).chain((0..segments).map(DetailItem::Segment)).collect()
    }

    /// Returns the file and the position that the selected line refers to.
    pub fn place(&self, world: &World) -> Option<(PathBuf, Position)> {
        let row = world.logs.row(self.log)?;
        let dir = world.logs.dir_of(row)?.path.join(&row.dir_name);
        match *Self::items(world, row).get(self.cursor)? {
            DetailItem::Finding(index) => {
                let finding = row.findings.get(index)?;
                let file = finding.file.as_ref()?;
                Some((dir.join(file), finding.position.unwrap_or_default()))
            }
            DetailItem::Segment(index) => {
                let segment = world.planned(row)?.segments.get(index)?;
                let file = format!("{:020}.log", segment.base_offset.0);
                let end = segment.valid_bytes.unwrap_or(0);
                let at = if end < segment.bytes { end } else { 0 };
                Some((dir.join(file), Position(at)))
            }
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

/// The pane that has the focus on the overview.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Focus(usize);

impl Focus {
    /// The panes of the overview, in the order in which Tab visits them.
    pub(crate) const PANES: [PaneId; 4] = [PaneId::Recovery, PaneId::Segments, PaneId::Volumes, PaneId::Replicas];

    /// Returns the focused pane.
    pub fn pane(self) -> PaneId {
        Self::PANES.get(self.0).copied().unwrap_or(PaneId::Recovery)
    }

    /// Moves the focus by `steps`, and wraps around.
    pub(crate) fn step(&mut self, steps: isize) {
        self.0 = cursor::wrapped(self.0, steps, Self::PANES.len());
    }

    /// Moves the focus to `pane` if the overview shows it.
    pub(crate) fn set(&mut self, pane: PaneId) {
        let index = Self::PANES.iter().position(|&it| it == pane);
        self.0 = index.unwrap_or(self.0);
    }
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
    pub event_clock: super::EventClock,
    /// The state of the open dialogs.
    pub dialogs: super::forms::DialogsView,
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

    /// Shows a notice.
    pub fn tell(&mut self, level: Level, text: impl Into<String>, at: Timestamp) {
        self.notice = Some(Notice { level, text: text.into(), at });
    }
}
