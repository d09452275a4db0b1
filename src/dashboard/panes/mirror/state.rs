//! The state of the Mirror pane: its page, its columns, the order of its rows and its cursor.
//!
//! A *flow* is MirrorMaker 2's replication from one cluster to another. A *lint* is a finding about it. A *failover*
//! moves the consumer groups to the target cluster, and a group's *position* is the offset at which it resumes there.

use std::cmp::Ordering;

use crate::dashboard::kit::{Filter, Sort, SortKey, column_named, cursor, natural};
use crate::mirror::{FailoverPosition, FlowName, FlowState, Lint, PartitionLag};
use crate::present::explain;
use crate::present::mirror::{FailoverLoss, FlowFigures, MirrorFlow, MirrorRead, MirrorState};
use crate::terms::Order;

/// Identifies a row by its names, so that the cursor finds it again after a new read. `MirrorItem` has its indexes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MirrorRow {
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
    /// The number of topics that are copied.
    Topics,
    /// The records that are not copied, and so are lost in a failover.
    Behind,
    /// The age of the newest offset sync.
    LastSync,
    /// The age of the newest checkpoint.
    Checkpoint,
    /// The age of the newest heartbeat that reached the target.
    Heartbeat,
    /// The worst state of a task.
    Tasks,
    /// The partition on the source.
    Partition,
    /// The last offset of the source that is copied.
    CopiedTo,
    /// The log end offset of the source.
    SourceEnd,
    /// The time until retention deletes a record that is not copied.
    Headroom,
    /// The age of the newest copied record.
    NewestCopied,
    Group,
    /// The partition on the target.
    OnTarget,
    /// The group's commit on the source.
    Commit,
    /// The offset at which the group resumes on the target.
    Position,
    /// The number of records that the group reads again.
    Again,
    /// What is unusual about the position.
    Note,
}

impl SortKey for MirrorColumn {
    fn title(self) -> &'static str {
        match self {
            Self::Flow => "FLOW",
            Self::State => "STATE",
            Self::Topics => "TOPICS",
            Self::Behind => "LOST",
            Self::LastSync => "LAST SYNC",
            Self::Checkpoint => "CHECKPOINT",
            Self::Heartbeat => "HEARTBEAT",
            Self::Tasks => "TASKS",
            Self::Partition => "PARTITION",
            Self::CopiedTo => "COPIED TO",
            Self::SourceEnd => "SOURCE END",
            Self::Headroom => "DELETED IN",
            Self::NewestCopied => "NEWEST COPY",
            Self::Group => "GROUP",
            Self::OnTarget => "ON TARGET",
            Self::Commit => "COMMIT",
            Self::Position => "RESUME AT",
            Self::Again => "REPLAYED",
            Self::Note => "NOTE",
        }
    }

    fn descends(self) -> bool {
        matches!(self, Self::Topics | Self::Behind | Self::Again | Self::Note)
    }
}

impl MirrorColumn {
    pub(crate) const FLOWS: [Self; 8] = [
        Self::Flow,
        Self::State,
        Self::Behind,
        Self::LastSync,
        Self::Checkpoint,
        Self::Heartbeat,
        Self::Tasks,
        Self::Topics,
    ];
    pub const PARTITIONS: [Self; 6] =
        [Self::Partition, Self::Behind, Self::CopiedTo, Self::SourceEnd, Self::Headroom, Self::NewestCopied];
    /// The columns that only groups have.
    pub(crate) const GROUPS: [Self; 6] =
        [Self::Group, Self::OnTarget, Self::Commit, Self::Position, Self::Again, Self::Note];
    /// All columns of groups.
    pub(crate) const GROUPS_WITH_LOSS: [Self; 7] =
        [Self::Group, Self::OnTarget, Self::Commit, Self::Position, Self::Again, Self::Behind, Self::Note];

    /// Returns the column of `page` whose name starts with `name`, ignoring case. The first page also lists groups.
    pub fn parse(page: &MirrorPage, name: &str) -> Option<Self> {
        let groups = if *page == MirrorPage::Flows { Self::GROUPS.as_slice() } else { &[] };
        column_named(page.columns().iter().chain(groups), name)
    }

    fn compare_flows(self, a: &MirrorFlow, b: &MirrorFlow) -> Ordering {
        let task = |flow: &MirrorFlow| flow.status.task_state().map(|task| task.state.clone());
        match self {
            Self::State => a.state.cmp(&b.state),
            Self::Topics => b.status.copied_topics().cmp(&a.status.copied_topics()),
            Self::Behind => b.status.behind().cmp(&a.status.behind()),
            Self::LastSync => a.status.last_sync.cmp(&b.status.last_sync),
            Self::Checkpoint => a.status.last_checkpoint.cmp(&b.status.last_checkpoint),
            Self::Heartbeat => a.status.heartbeat.cmp(&b.status.heartbeat),
            Self::Tasks => task(a).cmp(&task(b)),
            _ => natural(&a.name.to_string(), &b.name.to_string()),
        }
    }

    fn compare_partitions(self, a: &PartitionLag, b: &PartitionLag) -> Ordering {
        let end = |lag: &PartitionLag| lag.source.map(|(_, end)| end);
        let safety = |lag: &PartitionLag| {
            let is_intact = lag.headroom.is_none_or(|offsets| offsets >= 0);
            let deadline = lag.retention.first().map_or(i64::MAX, |(at, _)| at.0);
            (is_intact, deadline, lag.behind == Some(0))
        };
        match self {
            Self::Behind => FailoverLoss::of_partition(b).rank().cmp(&FailoverLoss::of_partition(a).rank()),
            Self::CopiedTo => a.copied.cmp(&b.copied),
            Self::SourceEnd => end(a).cmp(&end(b)),
            Self::Headroom => safety(a).cmp(&safety(b)),
            Self::NewestCopied => a.newest_copied.cmp(&b.newest_copied),
            _ => natural(&a.topic, &b.topic).then(a.partition.cmp(&b.partition)),
        }
    }

    /// Compares two groups by any column but the loss, which a position does not hold.
    fn compare_groups(self, a: &FailoverPosition, b: &FailoverPosition) -> Ordering {
        let replayed = |position: &FailoverPosition| position.read_again.unwrap_or(u64::MAX);
        let oddity = |position: &FailoverPosition| (position.position.is_none(), position.notes.len());
        match self {
            Self::OnTarget => natural(&a.remote_topic, &b.remote_topic).then(a.partition.cmp(&b.partition)),
            Self::Commit => a.upstream.cmp(&b.upstream),
            Self::Position => a.position.cmp(&b.position),
            Self::Again => replayed(b).cmp(&replayed(a)),
            Self::Note => oddity(b).cmp(&oddity(a)),
            _ => natural(&a.group, &b.group),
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

    pub(crate) fn flow(self, world: &MirrorState) -> Option<&MirrorFlow> {
        match self {
            Self::Flow(of) | Self::Partition(of, _) | Self::Group(of, _) => world.flows.get(of),
            Self::Lint(index) => world.flow(world.lints.get(index)?.flow.as_ref()?),
        }
    }

    fn row(self, world: &MirrorState) -> Option<MirrorRow> {
        Some(match self {
            Self::Flow(_) => MirrorRow::Flow(self.flow(world)?.name.clone()),
            Self::Partition(_, index) => {
                let lag = self.flow(world)?.status.partitions.get(index)?;
                MirrorRow::Partition(lag.topic.clone(), lag.partition)
            }
            Self::Group(_, index) => {
                let position = self.flow(world)?.positions.get(index)?;
                MirrorRow::Group(position.group.clone(), position.topic.clone(), position.partition)
            }
            Self::Lint(index) => {
                let lint = world.lints.get(index)?;
                MirrorRow::Lint(lint.code, lint.flow.clone(), lint.place.clone())
            }
        })
    }

    /// Returns the names that a filter is matched against.
    fn names(self, world: &MirrorState) -> Option<Vec<String>> {
        Some(match self {
            Self::Flow(_) => vec![self.flow(world)?.name.to_string()],
            Self::Partition(_, index) => vec![self.flow(world)?.status.partitions.get(index)?.name()],
            Self::Group(_, index) => {
                let position = self.flow(world)?.positions.get(index)?;
                vec![position.group.clone(), format!("{}-{}", position.remote_topic, position.partition)]
            }
            Self::Lint(index) => {
                let lint = world.lints.get(index)?;
                let flow = lint.flow.as_ref().map(ToString::to_string);
                [lint.code.to_owned(), title(lint)].into_iter().chain(flow).chain(lint.place.clone()).collect()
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
            Self::Flows | Self::Findings => &MirrorColumn::FLOWS,
            Self::Partitions => &MirrorColumn::PARTITIONS,
            Self::Groups => &MirrorColumn::GROUPS_WITH_LOSS,
        }
    }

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
    fn items(&self, world: &MirrorState) -> Vec<MirrorItem> {
        let flows = world.flows.iter().enumerate();
        let open = flows.clone().find(|(_, flow)| Some(&flow.name) == self.flow());
        match (self, open) {
            (Self::Flows, _) => {
                let active = flows.filter(|(_, flow)| flow.state == FlowState::Active);
                let groups = active
                    .flat_map(|(of, flow)| (0..flow.positions.len()).map(move |index| MirrorItem::Group(of, index)));
                let lints = (0..world.lints.len()).map(MirrorItem::Lint);
                (0..world.flows.len()).map(MirrorItem::Flow).chain(lints).chain(groups).collect()
            }
            (Self::Partitions(_), Some((of, flow))) => {
                let indexes = 0..flow.status.partitions.len();
                indexes.map(|index| MirrorItem::Partition(of, index)).collect()
            }
            (Self::Groups(_, topic), Some((of, flow))) => {
                let all = flow.positions.iter().enumerate();
                let shown = all.filter(|(_, position)| topic.as_ref().is_none_or(|name| position.topic == *name));
                shown.map(|(index, _)| MirrorItem::Group(of, index)).collect()
            }
            (_, None) => Vec::new(),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent of each other")]
pub struct MirrorView {
    pub page: MirrorPage,
    /// The filter on the names in a row.
    pub filter: Filter,
    pub reading: bool,
    /// The flow whose offset files were written last.
    pub(crate) exported: Option<FlowName>,
    /// The orders that the user chose for flows, partitions and groups.
    sorts: [Option<Sort<MirrorColumn>>; 3],
    selected: Option<MirrorRow>,
    /// The flow of the selected row. Two flows may have a group and a partition of the same names.
    selected_flow: Option<FlowName>,
    /// The shown rows, table by table.
    items: Vec<MirrorItem>,
    /// The cursor's place in `items`.
    place: usize,
    /// The sums of each flow.
    pub(super) figures: Vec<FlowFigures>,
    /// The numbers of errors and of warnings.
    pub(super) lint_counts: (usize, usize),
    is_fresh: bool,
}

impl MirrorView {
    /// Marks the order as stale. The next [`MirrorView::refresh`] rebuilds it.
    pub(crate) fn touch(&mut self) {
        self.is_fresh = false;
    }

    pub(crate) fn selected(&self) -> Option<&MirrorRow> {
        self.selected.as_ref()
    }

    pub(crate) fn selected_item(&self) -> Option<MirrorItem> {
        self.items.get(self.place).copied()
    }

    /// Returns the rows of one table, and the cursor's place if it is in that table.
    pub(crate) fn rows(&self, section: MirrorSection) -> (&[MirrorItem], Option<usize>) {
        let start = self.items.partition_point(|item| item.section() < section);
        let end = self.items.partition_point(|item| item.section() <= section);
        let cursor = (start..end).contains(&self.place).then(|| self.place - start);
        (self.items.get(start..end).unwrap_or_default(), cursor)
    }

    /// Returns the table that has the cursor.
    pub(crate) fn section(&self) -> MirrorSection {
        if self.page == MirrorPage::Flows
            && let Some(item) = self.selected_item()
        {
            return item.section();
        }
        self.page.section()
    }

    /// Returns the order of the table that has the cursor.
    pub fn sort(&self) -> Sort<MirrorColumn> {
        self.sort_of(self.section())
    }

    /// Returns the order of a table. By default, the partitions and groups that lose the most come first.
    pub(crate) fn sort_of(&self, section: MirrorSection) -> Sort<MirrorColumn> {
        let chosen = self.sorts.get(section.sort_slot()).copied().flatten();
        chosen.unwrap_or(match section {
            MirrorSection::Flows | MirrorSection::Findings => Sort::by(MirrorColumn::Flow),
            MirrorSection::Partitions | MirrorSection::Groups => Sort::by(MirrorColumn::Behind),
        })
    }

    /// Sorts the table that has the column. A column that the page lacks changes nothing.
    pub fn sort_by(&mut self, sort: Sort<MirrorColumn>) {
        let groups = (self.page == MirrorPage::Flows).then_some(MirrorSection::Groups);
        let mut sections = [self.section(), self.page.section()].into_iter().chain(groups);
        if let Some(section) = sections.find(|section| section.columns().contains(&sort.column))
            && let Some(chosen) = self.sorts.get_mut(section.sort_slot())
        {
            *chosen = Some(sort);
            self.touch();
        }
    }

    /// Sorts by the column `step` places to the right, and wraps around.
    pub(crate) fn sort_beside(&mut self, step: isize) {
        self.sort_by(self.sort().beside(self.section().columns(), step));
    }

    /// Rebuilds the figures and the order if they are stale. The cursor stays on its row while that is shown.
    pub fn refresh(&mut self, read: Option<&MirrorRead>) {
        if std::mem::replace(&mut self.is_fresh, true) {
            return;
        }
        let Some(Ok(world)) = read else {
            self.items.clear();
            return;
        };
        self.figures = world.flows.iter().map(FlowFigures::new).collect();
        self.lint_counts = world.lint_counts();
        let mut shown = self.page.items(world);
        if self.filter.is_active() {
            shown
                .retain(|item| self.filter.lets_pass(item.names(world).unwrap_or_default().iter().map(String::as_str)));
        }
        shown.order_by(|a, b| self.compare(world, *a, *b).then(a.cmp(b)));
        self.items = shown;
        let is_selected = |item: &MirrorItem| {
            item.flow(world).map(|flow| &flow.name) == self.selected_flow.as_ref() && item.row(world) == self.selected
        };
        let found = self.selected.as_ref().and_then(|_| self.items.iter().position(is_selected));
        self.select(world, found.unwrap_or(0));
    }

    /// Compares two rows of one table. Findings keep their order, which is worst first.
    fn compare(&self, world: &MirrorState, a: MirrorItem, b: MirrorItem) -> Ordering {
        let Sort { column, direction } = self.sort_of(a.section());
        let loss = |of: usize, index: usize| Some(self.figures.get(of)?.groups.get(index)?.rank());
        let order = || {
            let flow_a = a.flow(world)?;
            let flow_b = b.flow(world)?;
            Some(match (a, b) {
                (MirrorItem::Flow(_), MirrorItem::Flow(_)) => column.compare_flows(flow_a, flow_b),
                (MirrorItem::Partition(_, i), MirrorItem::Partition(_, j)) => {
                    let lags = &flow_a.status.partitions;
                    column.compare_partitions(lags.get(i)?, lags.get(j)?)
                }
                (MirrorItem::Group(of_a, i), MirrorItem::Group(of_b, j)) if column == MirrorColumn::Behind => {
                    let a = flow_a.positions.get(i)?;
                    let b = flow_b.positions.get(j)?;
                    let by_name = || MirrorColumn::Group.compare_groups(a, b);
                    loss(of_b, j).cmp(&loss(of_a, i)).then_with(by_name)
                }
                (MirrorItem::Group(_, i), MirrorItem::Group(_, j)) => {
                    column.compare_groups(flow_a.positions.get(i)?, flow_b.positions.get(j)?)
                }
                _ => return None,
            })
        };
        direction.apply(order().unwrap_or(Ordering::Equal))
    }

    fn select(&mut self, world: &MirrorState, place: usize) {
        self.place = place;
        let item = self.selected_item();
        self.selected = item.and_then(|item| item.row(world));
        self.selected_flow = item.and_then(|item| Some(item.flow(world)?.name.clone()));
    }

    /// Moves the cursor by `rows`, and stops at both ends.
    pub(crate) fn move_by(&mut self, world: &MirrorState, rows: isize) {
        self.select(world, cursor::moved(self.place, rows, self.items.len()));
    }

    /// Moves the cursor to the first finding, or from the findings back to the top.
    pub(crate) fn toggle_findings(&mut self, world: &MirrorState) {
        let first = self.items.partition_point(|item| item.section() < MirrorSection::Findings);
        let has_target = self.place < first && first < self.items.len();
        self.select(world, if has_target { first } else { 0 });
    }

    /// Opens the row under the cursor: the partitions of its flow, or the groups that read its topic.
    pub fn enter(&mut self) {
        let Some(name) = self.selected_flow.clone() else {
            return;
        };
        match (&self.page, self.selected.clone()) {
            (MirrorPage::Flows, Some(MirrorRow::Group(_, topic, number))) => {
                self.open(MirrorPage::Partitions(name), Some(MirrorRow::Partition(topic, number)));
            }
            (MirrorPage::Flows, _) => self.open(MirrorPage::Partitions(name), None),
            (MirrorPage::Partitions(_), Some(MirrorRow::Partition(topic, _))) => {
                self.open(MirrorPage::Groups(name, Some(topic)), None);
            }
            _ => {}
        }
    }

    /// Clears the filter, or else leaves the page. Returns `false` if there is nothing to go back from.
    pub(crate) fn back(&mut self) -> bool {
        if self.filter.clear() {
            self.touch();
            return true;
        }
        match (self.page.clone(), self.selected.clone()) {
            (MirrorPage::Flows, _) => return false,
            (MirrorPage::Partitions(name) | MirrorPage::Groups(name, None), _) => {
                self.open(MirrorPage::Flows, Some(MirrorRow::Flow(name)));
            }
            (MirrorPage::Groups(name, _), Some(MirrorRow::Group(_, topic, number))) => {
                self.open(MirrorPage::Partitions(name), Some(MirrorRow::Partition(topic, number)));
            }
            (MirrorPage::Groups(name, _), _) => self.open(MirrorPage::Partitions(name), None),
        }
        true
    }

    /// Shows where all groups of the [active flow](Self::active_flow) resume, or returns why there is no such flow.
    pub fn failover(&mut self, world: &MirrorState) -> Result<(), String> {
        let name = self.active_flow(world)?;
        self.open(MirrorPage::Groups(name, None), None);
        Ok(())
    }

    /// Returns the flow that is open or selected, or else the first one that copies records. An error is the reason
    /// why that flow has no failover.
    pub(crate) fn active_flow(&self, world: &MirrorState) -> Result<FlowName, String> {
        let chosen = self.page.flow().or(self.selected_flow.as_ref());
        let mut active = world.flows.iter().filter(|flow| flow.state == FlowState::Active);
        match (active.find(|flow| chosen.is_none_or(|name| flow.name == *name)), chosen) {
            (Some(flow), _) => Ok(flow.name.clone()),
            (None, Some(name)) => Err(format!("{name} copies no records, so it has no failover")),
            (None, None) => Err("no flow copies records, so there is no failover".to_owned()),
        }
    }

    fn open(&mut self, page: MirrorPage, selected: Option<MirrorRow>) {
        self.selected_flow = page.flow().or(self.page.flow()).cloned();
        (self.page, self.selected, self.place) = (page, selected, 0);
        self.touch();
    }
}

/// Returns a finding in a few words.
pub(crate) fn title(lint: &Lint) -> String {
    let mut entries = explain::entries().map(|(_, entry)| entry);
    let entry = entries.find(|entry| entry.code == lint.code);
    entry.map_or_else(|| lint.text.clone(), |entry| entry.title.clone())
}
