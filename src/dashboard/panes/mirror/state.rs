//! The state of the Mirror pane: its page, its columns, the order of its rows and its cursor.
//!
//! A *flow* is MirrorMaker 2's replication from one cluster to another. A *lint* is a finding about it. A *failover*
//! moves the consumer groups to the target cluster, where each resumes at a `FailoverPosition`.

use std::cmp::Ordering;

use crate::dashboard::kit::{Filter, Sort, SortKey, column_named, cursor, natural_cmp};
use crate::mirror::{FailoverPosition, FlowName, FlowState, Lint, PartitionLag};
use crate::present::explain;
use crate::present::mirror::{FailoverLoss, FlowFigures, MirrorFlow, MirrorRead, MirrorState};
use crate::terms::Order;

/// Identifies a row by its names, so that the cursor finds it again after a new read. `MirrorItem` has its indexes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MirrorRowKey {
    Flow(FlowName),
    /// A finding: the code of its rule, its flow, and what it is about.
    Lint(&'static str, Option<FlowName>, Option<String>),
    /// A partition of the source.
    Partition(String, i32),
    /// A group, and the topic and partition of the source that it reads.
    Group(String, String, i32),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MirrorColumn {
    Flow,
    /// Whether the flow runs.
    State,
    CopiedTopics,
    /// The records that are not copied, and so are lost in a failover.
    Lost,
    /// The age of the newest offset sync.
    LastSyncAge,
    CheckpointAge,
    /// The age of the newest heartbeat that reached the target.
    HeartbeatAge,
    /// The worst state of a task.
    Tasks,
    SourcePartition,
    /// The last offset of the source that is copied.
    CopiedTo,
    SourceEnd,
    /// The time until retention deletes a record that is not copied.
    DeletedIn,
    NewestCopyAge,
    Group,
    TargetPartition,
    SourceCommit,
    ResumeAt,
    Replayed,
    /// What is unusual about the position.
    Note,
}

impl SortKey for MirrorColumn {
    fn title(self) -> &'static str {
        match self {
            Self::Flow => "FLOW",
            Self::State => "STATE",
            Self::CopiedTopics => "TOPICS",
            Self::Lost => "LOST",
            Self::LastSyncAge => "LAST SYNC",
            Self::CheckpointAge => "CHECKPOINT",
            Self::HeartbeatAge => "HEARTBEAT",
            Self::Tasks => "TASKS",
            Self::SourcePartition => "PARTITION",
            Self::CopiedTo => "COPIED TO",
            Self::SourceEnd => "SOURCE END",
            Self::DeletedIn => "DELETED IN",
            Self::NewestCopyAge => "NEWEST COPY",
            Self::Group => "GROUP",
            Self::TargetPartition => "ON TARGET",
            Self::SourceCommit => "COMMIT",
            Self::ResumeAt => "RESUME AT",
            Self::Replayed => "REPLAYED",
            Self::Note => "NOTE",
        }
    }

    fn descends(self) -> bool {
        matches!(self, Self::CopiedTopics | Self::Lost | Self::Replayed | Self::Note)
    }
}

impl MirrorColumn {
    pub(crate) const FLOW_COLUMNS: [Self; 8] = [
        Self::Flow,
        Self::State,
        Self::Lost,
        Self::LastSyncAge,
        Self::CheckpointAge,
        Self::HeartbeatAge,
        Self::Tasks,
        Self::CopiedTopics,
    ];
    pub const PARTITION_COLUMNS: [Self; 6] =
        [Self::SourcePartition, Self::Lost, Self::CopiedTo, Self::SourceEnd, Self::DeletedIn, Self::NewestCopyAge];
    pub(crate) const ONLY_IN_GROUPS: [Self; 6] =
        [Self::Group, Self::TargetPartition, Self::SourceCommit, Self::ResumeAt, Self::Replayed, Self::Note];
    pub(crate) const GROUP_COLUMNS: [Self; 7] = [
        Self::Group,
        Self::TargetPartition,
        Self::SourceCommit,
        Self::ResumeAt,
        Self::Replayed,
        Self::Lost,
        Self::Note,
    ];

    /// Returns the column of `page` whose name starts with `name`, ignoring case. The first page also lists groups.
    pub fn parse(page: &MirrorPage, name: &str) -> Option<Self> {
        let groups = if *page == MirrorPage::Flows { Self::ONLY_IN_GROUPS.as_slice() } else { &[] };
        column_named(page.columns().iter().chain(groups), name)
    }

    fn compare_flows(self, a: &MirrorFlow, b: &MirrorFlow) -> Ordering {
        let task = |flow: &MirrorFlow| flow.status.worst_task_status().map(|task| task.state.clone());
        match self {
            Self::State => a.state.cmp(&b.state),
            Self::CopiedTopics => b.status.copied_topic_count().cmp(&a.status.copied_topic_count()),
            Self::Lost => b.status.total_lag_and_unknown_count().cmp(&a.status.total_lag_and_unknown_count()),
            Self::LastSyncAge => a.status.last_sync_at.cmp(&b.status.last_sync_at),
            Self::CheckpointAge => a.status.last_checkpoint_at.cmp(&b.status.last_checkpoint_at),
            Self::HeartbeatAge => a.status.copied_heartbeat_at.cmp(&b.status.copied_heartbeat_at),
            Self::Tasks => task(a).cmp(&task(b)),
            _ => natural_cmp(&a.name.to_string(), &b.name.to_string()),
        }
    }

    fn compare_partitions(self, a: &PartitionLag, b: &PartitionLag) -> Ordering {
        let end = |lag: &PartitionLag| lag.source_range.map(|(_, end)| end);
        let least_safe_first = |lag: &PartitionLag| {
            // A negative headroom means that retention has already deleted records that were not copied.
            let is_intact = lag.headroom_offsets.is_none_or(|offsets| offsets >= 0);
            let deadline = lag.retention_headroom.first_deletion().map_or(i64::MAX, |(at, _)| at.0);
            (is_intact, deadline, lag.lag_records == Some(0))
        };
        match self {
            Self::Lost => FailoverLoss::of_partition(b).rank().cmp(&FailoverLoss::of_partition(a).rank()),
            Self::CopiedTo => a.last_copied.cmp(&b.last_copied),
            Self::SourceEnd => end(a).cmp(&end(b)),
            Self::DeletedIn => least_safe_first(a).cmp(&least_safe_first(b)),
            Self::NewestCopyAge => a.newest_target_timestamp.cmp(&b.newest_target_timestamp),
            _ => natural_cmp(&a.topic, &b.topic).then(a.partition.cmp(&b.partition)),
        }
    }

    /// Compares two groups by any column but the loss, which a position does not hold.
    fn compare_groups(self, a: &FailoverPosition, b: &FailoverPosition) -> Ordering {
        let replayed = |position: &FailoverPosition| position.max_replayed.unwrap_or(u64::MAX);
        let note_rank = |position: &FailoverPosition| (position.resume_offset.is_none(), position.notes.len());
        match self {
            Self::TargetPartition => natural_cmp(&a.remote_topic, &b.remote_topic).then(a.partition.cmp(&b.partition)),
            Self::SourceCommit => a.source_commit.cmp(&b.source_commit),
            Self::ResumeAt => a.resume_offset.cmp(&b.resume_offset),
            Self::Replayed => replayed(b).cmp(&replayed(a)),
            Self::Note => note_rank(b).cmp(&note_rank(a)),
            _ => natural_cmp(&a.group, &b.group),
        }
    }
}

/// A row by its indexes in the [`MirrorState`]. Where there are two, the first is that of the flow.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MirrorItem {
    Flow(usize),
    Partition(usize, usize),
    Group(usize, usize),
    Lint(usize),
}

impl MirrorItem {
    pub(crate) fn section(self) -> MirrorSection {
        match self {
            Self::Flow(_) => MirrorSection::Flows,
            Self::Partition(..) => MirrorSection::Partitions,
            Self::Group(..) => MirrorSection::Groups,
            Self::Lint(_) => MirrorSection::Findings,
        }
    }

    pub(crate) fn flow(self, mirror: &MirrorState) -> Option<&MirrorFlow> {
        match self {
            Self::Flow(index) | Self::Partition(index, _) | Self::Group(index, _) => mirror.flows.get(index),
            Self::Lint(index) => mirror.flow(mirror.lints.get(index)?.flow.as_ref()?),
        }
    }

    fn key(self, mirror: &MirrorState) -> Option<MirrorRowKey> {
        Some(match self {
            Self::Flow(_) => MirrorRowKey::Flow(self.flow(mirror)?.name.clone()),
            Self::Partition(_, index) => {
                let lag = self.flow(mirror)?.status.partitions.get(index)?;
                MirrorRowKey::Partition(lag.topic.clone(), lag.partition)
            }
            Self::Group(_, index) => {
                let position = self.flow(mirror)?.positions.get(index)?;
                MirrorRowKey::Group(position.group.clone(), position.topic.clone(), position.partition)
            }
            Self::Lint(index) => {
                let lint = mirror.lints.get(index)?;
                MirrorRowKey::Lint(lint.code, lint.flow.clone(), lint.place.clone())
            }
        })
    }

    fn filter_texts(self, mirror: &MirrorState) -> Option<Vec<String>> {
        Some(match self {
            Self::Flow(_) => vec![self.flow(mirror)?.name.to_string()],
            Self::Partition(_, index) => vec![self.flow(mirror)?.status.partitions.get(index)?.name()],
            Self::Group(_, index) => {
                let position = self.flow(mirror)?.positions.get(index)?;
                vec![position.group.clone(), format!("{}-{}", position.remote_topic, position.partition)]
            }
            Self::Lint(index) => {
                let lint = mirror.lints.get(index)?;
                let flow = lint.flow.as_ref().map(ToString::to_string);
                [lint.code.to_owned(), lint_title(lint)].into_iter().chain(flow).chain(lint.place.clone()).collect()
            }
        })
    }
}

/// One of the tables, in the order in which the cursor passes through them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MirrorSection {
    Flows,
    Partitions,
    Groups,
    Findings,
}

impl MirrorSection {
    /// Returns the columns that the table can be sorted by.
    pub(crate) fn columns(self) -> &'static [MirrorColumn] {
        match self {
            Self::Flows | Self::Findings => &MirrorColumn::FLOW_COLUMNS,
            Self::Partitions => &MirrorColumn::PARTITION_COLUMNS,
            Self::Groups => &MirrorColumn::GROUP_COLUMNS,
        }
    }

    /// Returns the index of the table's order in `MirrorView::sorts`. Findings have none, and sort the flows.
    fn sort_slot(self) -> usize {
        match self {
            Self::Flows | Self::Findings => 0,
            Self::Partitions => 1,
            Self::Groups => 2,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum MirrorPage {
    /// The flows, the consumer groups of all flows, and the findings.
    #[default]
    Flows,
    /// The partitions of a flow.
    Partitions(FlowName),
    /// The groups of a flow that read this topic of the source, or all its groups.
    Groups(FlowName, Option<String>),
}

impl MirrorPage {
    fn section(&self) -> MirrorSection {
        match self {
            Self::Flows => MirrorSection::Flows,
            Self::Partitions(_) => MirrorSection::Partitions,
            Self::Groups(..) => MirrorSection::Groups,
        }
    }

    /// Returns the columns of the page's first table, from left to right.
    pub(crate) fn columns(&self) -> &'static [MirrorColumn] {
        self.section().columns()
    }

    pub(crate) fn flow(&self) -> Option<&FlowName> {
        match self {
            Self::Flows => None,
            Self::Partitions(name) | Self::Groups(name, _) => Some(name),
        }
    }

    /// Returns the rows of the page before the filter.
    fn items(&self, mirror: &MirrorState) -> Vec<MirrorItem> {
        let flows = mirror.flows.iter().enumerate();
        let open = flows.clone().find(|(_, flow)| Some(&flow.name) == self.flow());
        match (self, open) {
            (Self::Flows, _) => {
                let active = flows.filter(|(_, flow)| flow.state == FlowState::Active);
                let groups = active.flat_map(|(flow_index, flow)| {
                    (0..flow.positions.len()).map(move |index| MirrorItem::Group(flow_index, index))
                });
                let lints = (0..mirror.lints.len()).map(MirrorItem::Lint);
                (0..mirror.flows.len()).map(MirrorItem::Flow).chain(lints).chain(groups).collect()
            }
            (Self::Partitions(_), Some((flow_index, flow))) => {
                (0..flow.status.partitions.len()).map(|index| MirrorItem::Partition(flow_index, index)).collect()
            }
            (Self::Groups(_, topic), Some((flow_index, flow))) => {
                let all = flow.positions.iter().enumerate();
                let of_topic = all.filter(|(_, position)| topic.as_ref().is_none_or(|name| position.topic == *name));
                of_topic.map(|(index, _)| MirrorItem::Group(flow_index, index)).collect()
            }
            (_, None) => Vec::new(),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
pub struct MirrorView {
    pub page: MirrorPage,
    pub filter: Filter,
    pub is_reading: bool,
    /// The flow whose offset files were written last.
    pub(crate) exported_flow: Option<FlowName>,
    /// The orders that the user chose for flows, partitions and groups.
    sorts: [Option<Sort<MirrorColumn>>; 3],
    selected_key: Option<MirrorRowKey>,
    /// The flow of the selected row. Two flows may have a group and a partition of the same names.
    selected_flow: Option<FlowName>,
    /// The shown rows, table by table.
    items: Vec<MirrorItem>,
    /// The index of the selected row in `items`.
    cursor: usize,
    pub(super) flow_figures: Vec<FlowFigures>,
    pub(super) errors_and_warnings: (usize, usize),
    is_up_to_date: bool,
}

impl MirrorView {
    /// Marks the order as stale. The next [`MirrorView::refresh`] rebuilds it.
    pub(crate) fn invalidate(&mut self) {
        self.is_up_to_date = false;
    }

    pub(crate) fn selected_key(&self) -> Option<&MirrorRowKey> {
        self.selected_key.as_ref()
    }

    pub(crate) fn selected_item(&self) -> Option<MirrorItem> {
        self.items.get(self.cursor).copied()
    }

    pub(crate) fn rows_and_cursor(&self, section: MirrorSection) -> (&[MirrorItem], Option<usize>) {
        let start = self.items.partition_point(|item| item.section() < section);
        let end = self.items.partition_point(|item| item.section() <= section);
        let cursor = (start..end).contains(&self.cursor).then(|| self.cursor - start);
        (self.items.get(start..end).unwrap_or_default(), cursor)
    }

    pub(crate) fn current_section(&self) -> MirrorSection {
        if self.page == MirrorPage::Flows
            && let Some(item) = self.selected_item()
        {
            return item.section();
        }
        self.page.section()
    }

    /// Returns the order of the table that has the cursor.
    pub fn sort(&self) -> Sort<MirrorColumn> {
        self.sort_of(self.current_section())
    }

    /// Returns the order of a table. By default, the partitions and groups that lose the most come first.
    pub(crate) fn sort_of(&self, section: MirrorSection) -> Sort<MirrorColumn> {
        let chosen = self.sorts.get(section.sort_slot()).copied().flatten();
        chosen.unwrap_or(match section {
            MirrorSection::Flows | MirrorSection::Findings => Sort::by(MirrorColumn::Flow),
            MirrorSection::Partitions | MirrorSection::Groups => Sort::by(MirrorColumn::Lost),
        })
    }

    /// Sorts the table that has the column. A column that the page lacks changes nothing.
    pub fn sort_by(&mut self, sort: Sort<MirrorColumn>) {
        let groups = (self.page == MirrorPage::Flows).then_some(MirrorSection::Groups);
        let mut sections = [self.current_section(), self.page.section()].into_iter().chain(groups);
        if let Some(section) = sections.find(|section| section.columns().contains(&sort.column))
            && let Some(chosen) = self.sorts.get_mut(section.sort_slot())
        {
            *chosen = Some(sort);
            self.invalidate();
        }
    }

    /// Sorts by the column `step` places to the right, and wraps around.
    pub(crate) fn sort_by_neighbor(&mut self, step: isize) {
        self.sort_by(self.sort().by_neighbor(self.current_section().columns(), step));
    }

    /// Rebuilds the figures and the order if they are stale. The cursor stays on its row while that is shown.
    pub fn refresh(&mut self, read: Option<&MirrorRead>) {
        if std::mem::replace(&mut self.is_up_to_date, true) {
            return;
        }
        let Some(Ok(mirror)) = read else {
            self.items.clear();
            return;
        };
        self.flow_figures = mirror.flows.iter().map(FlowFigures::new).collect();
        self.errors_and_warnings = mirror.lint_counts();
        let mut items = self.page.items(mirror);
        if self.filter.is_active() {
            let texts = |item: &MirrorItem| item.filter_texts(mirror).unwrap_or_default();
            items.retain(|item| self.filter.accepts(texts(item).iter().map(String::as_str)));
        }
        items.order_by(|a, b| self.compare(mirror, *a, *b).then(a.cmp(b)));
        self.items = items;
        let is_selected = |item: &MirrorItem| {
            item.flow(mirror).map(|flow| &flow.name) == self.selected_flow.as_ref()
                && item.key(mirror) == self.selected_key
        };
        let found = self.selected_key.as_ref().and_then(|_| self.items.iter().position(is_selected));
        self.select(mirror, found.unwrap_or(0));
    }

    /// Compares two rows of one table. Findings keep their order, which is worst first.
    fn compare(&self, mirror: &MirrorState, a: MirrorItem, b: MirrorItem) -> Ordering {
        let Sort { column, direction } = self.sort_of(a.section());
        let loss = |flow_index: usize, index: usize| {
            Some(self.flow_figures.get(flow_index)?.position_losses.get(index)?.rank())
        };
        let order = || {
            let flow_a = a.flow(mirror)?;
            let flow_b = b.flow(mirror)?;
            Some(match (a, b) {
                (MirrorItem::Flow(_), MirrorItem::Flow(_)) => column.compare_flows(flow_a, flow_b),
                (MirrorItem::Partition(_, i), MirrorItem::Partition(_, j)) => {
                    let lags = &flow_a.status.partitions;
                    column.compare_partitions(lags.get(i)?, lags.get(j)?)
                }
                (MirrorItem::Group(flow_i, i), MirrorItem::Group(flow_j, j)) if column == MirrorColumn::Lost => {
                    let a = flow_a.positions.get(i)?;
                    let b = flow_b.positions.get(j)?;
                    let by_name = || MirrorColumn::Group.compare_groups(a, b);
                    loss(flow_j, j).cmp(&loss(flow_i, i)).then_with(by_name)
                }
                (MirrorItem::Group(_, i), MirrorItem::Group(_, j)) => {
                    column.compare_groups(flow_a.positions.get(i)?, flow_b.positions.get(j)?)
                }
                _ => return None,
            })
        };
        direction.apply(order().unwrap_or(Ordering::Equal))
    }

    fn select(&mut self, mirror: &MirrorState, cursor: usize) {
        self.cursor = cursor;
        let item = self.selected_item();
        self.selected_key = item.and_then(|item| item.key(mirror));
        self.selected_flow = item.and_then(|item| Some(item.flow(mirror)?.name.clone()));
    }

    pub(crate) fn move_by(&mut self, mirror: &MirrorState, rows: isize) {
        self.select(mirror, cursor::moved(self.cursor, rows, self.items.len()));
    }

    /// Moves the cursor to the first finding, or from the findings back to the top.
    pub(crate) fn toggle_findings(&mut self, mirror: &MirrorState) {
        let first = self.items.partition_point(|item| item.section() < MirrorSection::Findings);
        let is_above_findings = self.cursor < first && first < self.items.len();
        self.select(mirror, if is_above_findings { first } else { 0 });
    }

    /// Opens the row under the cursor: the partitions of its flow, or the groups that read its topic.
    pub fn enter(&mut self) {
        let Some(name) = self.selected_flow.clone() else {
            return;
        };
        match (&self.page, self.selected_key.clone()) {
            (MirrorPage::Flows, Some(MirrorRowKey::Group(_, topic, number))) => {
                self.open_page(MirrorPage::Partitions(name), Some(MirrorRowKey::Partition(topic, number)));
            }
            (MirrorPage::Flows, _) => self.open_page(MirrorPage::Partitions(name), None),
            (MirrorPage::Partitions(_), Some(MirrorRowKey::Partition(topic, _))) => {
                self.open_page(MirrorPage::Groups(name, Some(topic)), None);
            }
            _ => {}
        }
    }

    /// Clears the filter, or else leaves the page. Returns `false` if there is nothing to go back from.
    pub(crate) fn back(&mut self) -> bool {
        if self.filter.clear() {
            self.invalidate();
            return true;
        }
        match (self.page.clone(), self.selected_key.clone()) {
            (MirrorPage::Flows, _) => return false,
            (MirrorPage::Partitions(name) | MirrorPage::Groups(name, None), _) => {
                self.open_page(MirrorPage::Flows, Some(MirrorRowKey::Flow(name)));
            }
            (MirrorPage::Groups(name, _), Some(MirrorRowKey::Group(_, topic, number))) => {
                self.open_page(MirrorPage::Partitions(name), Some(MirrorRowKey::Partition(topic, number)));
            }
            (MirrorPage::Groups(name, _), _) => self.open_page(MirrorPage::Partitions(name), None),
        }
        true
    }

    /// Shows where all groups of the [failover flow](Self::failover_flow) resume, or returns why there is no such flow.
    pub fn open_failover_plan(&mut self, mirror: &MirrorState) -> Result<(), String> {
        let name = self.failover_flow(mirror)?;
        self.open_page(MirrorPage::Groups(name, None), None);
        Ok(())
    }

    /// Returns the flow that is open or selected, or else the first one that copies records. An error is the reason
    /// why that flow has no failover.
    pub(crate) fn failover_flow(&self, mirror: &MirrorState) -> Result<FlowName, String> {
        let chosen = self.page.flow().or(self.selected_flow.as_ref());
        let mut active = mirror.flows.iter().filter(|flow| flow.state == FlowState::Active);
        match (active.find(|flow| chosen.is_none_or(|name| flow.name == *name)), chosen) {
            (Some(flow), _) => Ok(flow.name.clone()),
            (None, Some(name)) => Err(format!("{name} copies no records, so it has no failover")),
            (None, None) => Err("no flow copies records, so there is no failover".to_owned()),
        }
    }

    fn open_page(&mut self, page: MirrorPage, selected: Option<MirrorRowKey>) {
        self.selected_flow = page.flow().or(self.page.flow()).cloned();
        self.page = page;
        self.selected_key = selected;
        self.cursor = 0;
        self.invalidate();
    }
}

/// Returns a finding in a few words.
pub(crate) fn lint_title(lint: &Lint) -> String {
    let mut entries = explain::entries().map(|(_, entry)| entry);
    let entry = entries.find(|entry| entry.code == lint.code);
    entry.map_or_else(|| lint.text.clone(), |entry| entry.title.clone())
}
