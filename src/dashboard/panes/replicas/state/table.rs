//! The view of the Replicas pane: its page, the order of its rows and its cursors.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::column::{Replica, ReplicaColumn, is_behind};
use super::history::History;
use super::stored::StoredReplicas;
use super::summary::{BrokerSummary, ClusterSummary};
use super::{ClusterView, ReplicaKey};
use crate::dashboard::kit::{Direction, Filter, Fold, MIN_FOLDED, cursor, is_internal, is_minor, natural, sort_beside};
use crate::observe::cluster::{BacklogMeter, ReplicaRow};
use crate::present::replicas::facts::ClusterFacts;
use crate::terms::Order;

/// The number of problem replicas that are kept for the overview.
const MAX_WORST: usize = 40;

/// The replicas that the list shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ReplicaScope {
    /// All replicas in the cluster.
    #[default]
    Cluster,
    /// The follower replicas on this host's broker.
    Following,
    /// The followers of the partitions that this host's broker leads.
    Leading,
}

impl ReplicaScope {
    /// Returns the next scope, and wraps around.
    #[must_use]
    pub fn next(self) -> Self {
        match self {
            Self::Cluster => Self::Following,
            Self::Following => Self::Leading,
            Self::Leading => Self::Cluster,
        }
    }

    fn contains(self, row: &ReplicaRow, node_id: Option<i32>) -> bool {
        match self {
            Self::Cluster => true,
            Self::Following => Some(row.broker) == node_id && !row.is_leader(),
            Self::Leading => row.leader.is_some() && row.leader == node_id && !row.is_leader(),
        }
    }
}

/// What the pane shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplicaPage {
    /// One row for each broker, and a preview of the selected broker's replicas.
    Brokers,
    /// The replicas on one broker.
    Broker(i32),
    /// The replicas in the scope.
    List,
}

/// The view of the Replicas pane.
#[derive(Debug, Clone, PartialEq)]
pub struct ReplicaTable {
    /// The replicas that the list shows.
    pub scope: ReplicaScope,
    /// The column that decides the order. Replicas outside the ISR always come first.
    pub sort: ReplicaColumn,
    /// The direction of the order.
    pub direction: Direction,
    /// The filter on partition names.
    pub filter: Filter,
    /// Estimates the samples of a recording, which may come from a release that measured each replica alone.
    pub(crate) replayed: BacklogMeter,
    page: ReplicaPage,
    /// The broker that the user selected.
    pinned_broker: Option<i32>,
    /// The replica that the user selected. Without one, the cursor stays on the first row.
    pinned: Option<ReplicaKey>,
    /// The cursor's place in `order`.
    place: usize,
    /// The indexes of the shown rows.
    order: Vec<usize>,
    /// On the page of brokers: the order of each broker's rows, so that moving the cursor sorts nothing.
    orders_by_broker: BTreeMap<i32, Vec<usize>>,
    worst: Vec<usize>,
    fold: Fold,
    /// For each broker, the replicas of empty and internal partitions that the list leaves out.
    folded: BTreeMap<i32, u64>,
    history: History,
    summary: ClusterSummary,
    stored: Option<Arc<StoredReplicas>>,
    stale: bool,
}

impl Default for ReplicaTable {
    fn default() -> Self {
        Self {
            scope: ReplicaScope::default(),
            sort: ReplicaColumn::Note,
            direction: Direction::Natural,
            filter: Filter::default(),
            replayed: BacklogMeter::default(),
            page: ReplicaPage::Brokers,
            pinned_broker: None,
            pinned: None,
            place: 0,
            order: Vec::new(),
            orders_by_broker: BTreeMap::new(),
            worst: Vec::new(),
            fold: Fold::Closed,
            folded: BTreeMap::new(),
            history: History::default(),
            summary: ClusterSummary::default(),
            stored: None,
            stale: true,
        }
    }
}

impl ReplicaTable {
    /// Marks the order as stale. The next [`ReplicaTable::refresh`] rebuilds it.
    pub(crate) fn touch(&mut self) {
        self.stale = true;
    }

    /// Returns the indexes of the shown rows, in order.
    pub(crate) fn order(&self) -> &[usize] {
        &self.order
    }

    /// Returns the cursor's place in the order and the index of its row.
    pub fn cursor(&self, facts: &ClusterFacts) -> Option<(usize, usize)> {
        let index = *self.order.get(self.place)?;
        (index < facts.rows.len()).then_some((self.place, index))
    }

    /// Returns the page. A filter or a scope shows the list instead of the brokers.
    pub(crate) fn page(&self) -> ReplicaPage {
        let is_narrowed = self.filter.is_active() || self.scope != ReplicaScope::Cluster;
        match self.page {
            ReplicaPage::Brokers if is_narrowed => ReplicaPage::List,
            page => page,
        }
    }

    pub(crate) fn summary(&self) -> &ClusterSummary {
        &self.summary
    }

    pub(crate) fn history(&self) -> &History {
        &self.history
    }

    /// Returns the indexes of the replicas most in need of attention, whatever the page and the filter.
    pub(crate) fn worst(&self) -> &[usize] {
        &self.worst
    }

    /// Returns the newest sample, or else the state on disk.
    pub(crate) fn facts<'a>(&'a self, cluster: &'a ClusterView) -> Option<&'a ClusterFacts> {
        let stored = self.stored.as_deref().map(|stored| &stored.facts);
        cluster.facts.as_ref().or(stored)
    }

    pub(crate) fn set_stored(&mut self, stored: Arc<StoredReplicas>) {
        self.stored = Some(stored);
        self.touch();
    }

    /// Returns the selected broker and its place. Until the user selects one, it is the one most in need of attention.
    pub(crate) fn selected_broker(&self) -> Option<(usize, &BrokerSummary)> {
        let brokers = self.summary.brokers.iter().enumerate();
        let find = |id: Option<i32>| brokers.clone().find(|(_, broker)| Some(broker.id) == id);
        find(self.pinned_broker)
            .or_else(|| find(self.summary.most_urgent))
            .or_else(|| brokers.clone().find(|(_, broker)| broker.is_local))
            .or_else(|| brokers.clone().next())
    }

    /// Rebuilds the figures and the order if they are stale.
    pub fn refresh(&mut self, cluster: &ClusterView) {
        if !std::mem::take(&mut self.stale) {
            return;
        }
        if cluster.facts.is_some() {
            self.stored = None;
        }
        let stored = self.stored.clone();
        let stored = stored.as_deref().map(|stored| &stored.facts);
        let Some(facts) = cluster.facts.as_ref().or(stored) else {
            self.order.clear();
            self.orders_by_broker.clear();
            self.worst.clear();
            self.summary = ClusterSummary::default();
            return;
        };
        self.history.record(facts);
        self.summary = ClusterSummary::new(facts, &self.history);
        self.sort_rows(facts);
        self.place_cursor(facts);
    }

    fn sort_rows(&mut self, facts: &ClusterFacts) {
        let ranks = topic_ranks(&facts.rows);
        let replica = |(index, (row, rank))| {
            let row: &ReplicaRow = row;
            let replica = Replica {
                row,
                track: self.history.track(index)?,
                truncated: facts.forecast(row).map_or(0, |truncation| truncation.forecast.unexpired_records()),
                name_rank: (rank, row.partition.partition),
            };
            Some((index, replica))
        };
        let all = facts.rows.iter().zip(ranks).enumerate().filter_map(replica);
        let sorted = |mut rows: Vec<(usize, Replica<'_>)>, column: ReplicaColumn, direction: Direction| {
            rows.sort_unstable_by(|(_, a), (_, b)| {
                let by_column = direction.apply(column.compare(*a, *b));
                let by_name = (a.name_rank, a.row.broker).cmp(&(b.name_rank, b.row.broker));
                let by_state = is_behind(b.row).cmp(&is_behind(a.row));
                by_state.then(by_column).then(by_name)
            });
            rows.into_iter().map(|(index, _)| index).collect::<Vec<_>>()
        };
        let page = self.page();
        let shown = all.clone().filter(|(_, replica)| match page {
            ReplicaPage::Brokers => true,
            ReplicaPage::Broker(id) => replica.row.broker == id && self.matches_filter(replica.row),
            ReplicaPage::List => self.scope.contains(replica.row, facts.node_id) && self.matches_filter(replica.row),
        });
        let order = sorted(shown.collect(), self.sort, self.direction);
        let problems = all.filter(|(_, replica)| is_behind(replica.row));
        self.worst = sorted(problems.collect(), ReplicaColumn::Note, Direction::Natural);
        self.worst.truncate(MAX_WORST);
        self.order = order;
        self.fold_minor(facts);
        self.orders_by_broker.clear();
        if page == ReplicaPage::Brokers {
            for &index in &self.order {
                if let Some(row) = facts.rows.get(index) {
                    self.orders_by_broker.entry(row.broker).or_default().push(index);
                }
            }
            self.show_selected_broker();
        }
    }

    /// Removes the empty and internal partitions that have no problem from the default order, unless they are all there is.
    fn fold_minor(&mut self, facts: &ClusterFacts) {
        self.folded.clear();
        let is_default = (self.sort, self.direction) == (ReplicaColumn::Note, Direction::Natural);
        if self.fold == Fold::Open || !is_default || self.filter.is_active() {
            return;
        }
        let is_pinned = |row: &ReplicaRow| {
            self.pinned.as_ref().is_some_and(|pinned| (&pinned.0, pinned.1) == (&row.partition, row.broker))
        };
        let is_folded = |index: &usize| {
            facts.rows.get(*index).is_some_and(|row| {
                let is_well = !is_behind(row) && row.leader.is_some() && facts.forecast(row).is_none();
                is_well && !is_pinned(row) && is_minor(&row.partition.topic, row.bytes)
            })
        };
        let (minor, others): (Vec<usize>, Vec<usize>) = self.order.iter().copied().partition(is_folded);
        if minor.len() < MIN_FOLDED || others.is_empty() {
            return;
        }
        for row in minor.iter().filter_map(|index| facts.rows.get(*index)) {
            *self.folded.entry(row.broker).or_default() += 1;
        }
        self.order = others;
    }

    /// Returns how many replicas the list on screen leaves out.
    pub(crate) fn folded(&self) -> u64 {
        match (self.page(), self.selected_broker()) {
            (ReplicaPage::Brokers, Some((_, broker))) => self.folded.get(&broker.id).copied().unwrap_or(0),
            _ => self.folded.values().sum(),
        }
    }

    /// Lists the empty and internal partitions, or folds them again.
    pub(crate) fn toggle_fold(&mut self) {
        self.fold.toggle();
        self.touch();
    }

    fn show_selected_broker(&mut self) {
        let broker = self.selected_broker().map(|(_, broker)| broker.id);
        let order = broker.and_then(|id| self.orders_by_broker.get(&id));
        self.order = order.cloned().unwrap_or_default();
    }

    fn matches_filter(&self, row: &ReplicaRow) -> bool {
        if !self.filter.is_active() {
            return true;
        }
        let name = row.partition.to_string();
        // Without this condition, `/er` or `/3` would match every row by its broker.
        let by_broker = self.filter.text().contains("broker ");
        let broker = by_broker.then(|| format!("broker {}", row.broker));
        let texts = std::iter::once(name.as_str()).chain(broker.as_deref());
        self.filter.lets_pass(texts)
    }

    /// Keeps the cursor on the replica that the user selected, and otherwise at the top, where the lagging rows are.
    fn place_cursor(&mut self, facts: &ClusterFacts) {
        let rows = self.order.iter().filter_map(|&index| facts.rows.get(index));
        let found = self.pinned.as_ref().and_then(|(partition, broker)| {
            let mut rows = rows.enumerate();
            rows.find(|(_, row)| row.broker == *broker && row.partition == *partition)
        });
        match found {
            Some((place, _)) => self.place = place,
            None => self.unpin(),
        }
        if self.page() == ReplicaPage::Brokers {
            self.unpin();
        }
    }

    /// Keeps the cursor on its replica when later samples change the order.
    pub(crate) fn pin(&mut self, cluster: &ClusterView) {
        let row = self.selected(cluster);
        self.pinned = row.map(|row| (row.partition.clone(), row.broker));
    }

    /// Selects a row of the overview or of a broker's preview: the replica of the partition `name`, or else a broker.
    pub(crate) fn select_listed(&mut self, cluster: &ClusterView, is_overview: bool, index: usize, name: &str) {
        let listed = if is_overview { &self.worst } else { &self.order };
        // A newer sample may have moved the row.
        let indexes = listed.get(index).into_iter().chain(listed);
        let mut rows = indexes.filter_map(|index| self.facts(cluster)?.rows.get(*index));
        let row = rows.find(|row| row.partition.to_string() == name);
        self.pinned = row.map(|row| (row.partition.clone(), row.broker));
        let id = || name.split_whitespace().find_map(|word| word.parse::<i32>().ok());
        (self.page, self.pinned_broker) = match self.pinned {
            Some((_, broker)) => (ReplicaPage::Broker(broker), Some(broker)),
            None => (ReplicaPage::Brokers, id().or(self.pinned_broker)),
        };
        self.scope = ReplicaScope::Cluster;
        self.touch();
    }

    /// Returns the cursor to the first row, whichever replica is there.
    pub(crate) fn unpin(&mut self) {
        (self.pinned, self.place) = (None, 0);
    }

    /// Returns the replica under the cursor. On the page of brokers it is the first replica of the selected broker.
    pub(crate) fn selected<'a>(&'a self, cluster: &'a ClusterView) -> Option<&'a ReplicaRow> {
        self.facts(cluster)?.rows.get(*self.order.get(self.place)?)
    }

    /// Moves the cursor by `rows`, and stops at both ends.
    pub(crate) fn move_by(&mut self, cluster: &ClusterView, rows: isize) {
        if self.page() == ReplicaPage::Brokers {
            let place = self.selected_broker().map(|(place, _)| place);
            self.pinned_broker = cursor::moved_row(&self.summary.brokers, place, rows).map(|broker| broker.id);
            self.show_selected_broker();
        } else {
            self.place = cursor::moved(self.place, rows, self.order.len());
            self.pin(cluster);
        }
    }

    /// Sorts by the column `step` places to the right.
    pub(crate) fn sort_beside(&mut self, step: isize) {
        (self.sort, self.direction) = sort_beside(&ReplicaColumn::ALL, self.sort, step);
        self.touch();
    }

    /// Opens the list of the selected broker's replicas.
    pub(crate) fn enter(&mut self) {
        if let (ReplicaPage::Brokers, Some((_, broker))) = (self.page(), self.selected_broker()) {
            let id = broker.id;
            (self.page, self.pinned_broker) = (ReplicaPage::Broker(id), Some(id));
            self.touch();
        }
    }

    /// Opens the list of the replicas in the scope.
    pub(crate) fn open_list(&mut self) {
        self.page = ReplicaPage::List;
        self.touch();
    }

    /// Clears the filter, or else returns to the brokers. Returns `false` if there is nothing to go back from.
    pub(crate) fn back(&mut self) -> bool {
        if self.page() == ReplicaPage::Brokers {
            return false;
        }
        if !self.filter.clear() {
            (self.page, self.scope) = (ReplicaPage::Brokers, ReplicaScope::Cluster);
        }
        self.touch();
        true
    }
}

/// Returns for each row the place of its topic in natural order, so that sorting compares no strings. Kafka's own topics
/// come last.
fn topic_ranks(rows: &[ReplicaRow]) -> Vec<usize> {
    let topics = rows.chunk_by(|a, b| a.partition.topic == b.partition.topic);
    let name = |rows: &'_ [ReplicaRow]| rows.first().map(|row| row.partition.topic.clone());
    let mut names: Vec<String> = topics.clone().filter_map(name).collect();
    let order = |a: &str, b: &str| is_internal(a).cmp(&is_internal(b)).then_with(|| natural(a, b));
    names.order_by(|a, b| order(a, b));
    let ranks = topics.flat_map(|rows| {
        let topic = rows.first().map_or("", |row| &row.partition.topic);
        let rank = names.partition_point(|other| order(other, topic).is_lt());
        std::iter::repeat_n(rank, rows.len())
    });
    ranks.collect()
}
