//! The table of the Replicas pane: its page, its columns, the order of its rows and its cursors.
//!
//! A *sample* is one poll of the cluster, and the figures are computed once for each. The cursor is *pinned* once the
//! user has chosen a row, and then follows it. A *fold* hides the healthy empty and internal partitions.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::history::{Lag, LagHistory, Track};
use super::{ClusterView, ReplicaKey};
use crate::dashboard::kit::{
    Filter, MIN_FOLDED, RowFold, Sort, SortKey, column_named, cursor, is_internal, is_minor, natural,
};
use crate::observe::cluster::{BacklogMeter, InSyncIn, LagCause, ReplicaRow};
use crate::present::replicas::facts::{ClusterFacts, ClusterTotals};
use crate::terms::Order;

/// The number of problem replicas that are kept for the overview.
const MAX_WORST: usize = 40;

/// With more brokers than this, those with a problem are listed first.
const FEW_BROKERS: usize = 4;

/// The replicas that the list shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ReplicaListScope {
    #[default]
    Cluster,
    /// The follower replicas on this host's broker.
    Following,
    /// The followers of the partitions that this host's broker leads.
    Leading,
}

impl ReplicaListScope {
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

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum ReplicaPage {
    /// One row for each broker, and a preview of the selected broker's replicas.
    #[default]
    Brokers,
    /// The replicas on one broker.
    Broker(i32),
    /// The replicas in the scope.
    List,
}

/// A column of the list of replicas, from left to right.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub enum ReplicaColumn {
    Partition,
    Leader,
    Isr,
    /// The broker that holds the replica.
    Replica,
    LagRecords,
    LagBytes,
    /// The bytes that the replica writes per second.
    Rate,
    /// The time until the replica is in sync.
    InSyncIn,
    /// The most important fact about the replica.
    #[default]
    Note,
}

impl SortKey for ReplicaColumn {
    fn title(self) -> &'static str {
        match self {
            Self::Partition => "PARTITION",
            Self::Leader => "LEADER",
            Self::Isr => "ISR",
            Self::Replica => "BROKER",
            Self::LagRecords => "RECORDS",
            Self::LagBytes => "LAG",
            Self::Rate => "RATE",
            Self::InSyncIn => "ETA",
            Self::Note => "STATUS",
        }
    }

    fn descends(self) -> bool {
        matches!(self, Self::LagRecords | Self::LagBytes | Self::Rate | Self::InSyncIn | Self::Note)
    }
}

impl ReplicaColumn {
    pub const ALL: [Self; 9] = [
        Self::Partition,
        Self::Leader,
        Self::Isr,
        Self::Replica,
        Self::LagRecords,
        Self::LagBytes,
        Self::Rate,
        Self::InSyncIn,
        Self::Note,
    ];

    /// Returns the column whose name starts with `name`, ignoring case.
    pub fn parse(name: &str) -> Option<Self> {
        column_named(&Self::ALL, name)
    }

    /// Compares two replicas in the column's default direction. The caller orders ties by name.
    fn compare(self, a: SortableReplica<'_>, b: SortableReplica<'_>) -> Ordering {
        match self {
            Self::Partition => a.name_rank.cmp(&b.name_rank),
            Self::Leader => a.row.leader.cmp(&b.row.leader),
            Self::Isr => a.row.isr.len().cmp(&b.row.isr.len()),
            Self::Replica => a.row.broker.cmp(&b.row.broker),
            Self::LagRecords => b.records().cmp(&a.records()),
            Self::LagBytes => (b.bytes(), b.records()).cmp(&(a.bytes(), a.records())),
            Self::Rate => {
                let rate =
                    |replica: SortableReplica<'_>| replica.row.log_end.and(replica.row.bytes_per_s).unwrap_or(-1.0);
                rate(b).total_cmp(&rate(a))
            }
            Self::InSyncIn => b.row.in_sync_in.rank().cmp(&a.row.in_sync_in.rank()),
            Self::Note => {
                let urgency =
                    |replica: SortableReplica<'_>| (severity(replica.row), replica.truncated, replica.records());
                urgency(b).cmp(&urgency(a))
            }
        }
    }
}

#[derive(Debug, Clone, PartialEq, Default)]
pub struct ReplicaTable {
    pub scope: ReplicaListScope,
    /// Replicas outside the ISR come first in any order.
    pub sort: Sort<ReplicaColumn>,
    /// The filter on partition names.
    pub filter: Filter,
    /// Computes the catch-up estimates again for the samples of a recording, which an older krescue may have made.
    pub(crate) replayed: BacklogMeter,
    page: ReplicaPage,
    /// The broker that the user selected.
    pinned_broker: Option<i32>,
    /// The replica that the user selected. Without one, the cursor stays on the first row.
    pinned: Option<ReplicaKey>,
    /// The cursor's place in `order`.
    place: usize,
    /// The indexes of the shown rows.
    pub(crate) order: Vec<usize>,
    /// On the page of brokers: the order of each broker's rows, so that moving the cursor sorts nothing.
    orders_by_broker: BTreeMap<i32, Vec<usize>>,
    /// The indexes of the replicas most in need of attention, whatever the page and the filter.
    pub(crate) worst: Vec<usize>,
    fold: RowFold,
    /// For each broker, the replicas of empty and internal partitions that the list leaves out.
    folded: BTreeMap<i32, u64>,
    pub(crate) history: LagHistory,
    pub(crate) summary: ClusterSummary,
    /// The leaders and ISRs in the metadata log on disk, as a sample without offsets. It is shown until a broker answers.
    stored: Option<Arc<ClusterFacts>>,
    is_fresh: bool,
}

impl ReplicaTable {
    /// Marks the order as stale. The next [`ReplicaTable::refresh`] rebuilds it.
    pub(crate) fn touch(&mut self) {
        self.is_fresh = false;
    }

    /// Returns the cursor's place in the order and the index of its row.
    pub fn cursor(&self, facts: &ClusterFacts) -> Option<(usize, usize)> {
        let index = *self.order.get(self.place)?;
        (index < facts.rows.len()).then_some((self.place, index))
    }

    /// Returns the page. A filter or a scope shows the list instead of the brokers.
    pub(crate) fn page(&self) -> ReplicaPage {
        let is_narrowed = self.filter.is_active() || self.scope != ReplicaListScope::Cluster;
        match self.page {
            ReplicaPage::Brokers if is_narrowed => ReplicaPage::List,
            page => page,
        }
    }

    /// Returns the newest sample, or else the state on disk.
    pub(crate) fn facts<'a>(&'a self, cluster: &'a ClusterView) -> Option<&'a ClusterFacts> {
        cluster.facts.as_ref().or(self.stored.as_deref())
    }

    pub(crate) fn set_stored(&mut self, stored: Arc<ClusterFacts>) {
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
        if std::mem::replace(&mut self.is_fresh, true) {
            return;
        }
        if cluster.facts.is_some() {
            self.stored = None;
        }
        let stored = self.stored.clone();
        let Some(facts) = cluster.facts.as_ref().or(stored.as_deref()) else {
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

    /// Orders the rows of the page, with replicas outside the ISR first, and picks the worst ones for the overview.
    fn sort_rows(&mut self, facts: &ClusterFacts) {
        let ranks = topic_ranks(&facts.rows);
        let replica = |(index, (row, rank))| {
            let row: &ReplicaRow = row;
            let replica = SortableReplica {
                row,
                track: self.history.track(index)?,
                truncated: facts.forecast(row).map_or(0, |truncation| truncation.forecast.unexpired_records()),
                name_rank: (rank, row.partition.partition),
            };
            Some((index, replica))
        };
        let all = facts.rows.iter().zip(ranks).enumerate().filter_map(replica);
        let sorted = |mut rows: Vec<(usize, SortableReplica<'_>)>, sort: Sort<ReplicaColumn>| {
            rows.sort_unstable_by(|(_, a), (_, b)| {
                let by_column = sort.direction.apply(sort.column.compare(*a, *b));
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
        let order = sorted(shown.collect(), self.sort);
        let problems = all.filter(|(_, replica)| is_behind(replica.row));
        self.worst = sorted(problems.collect(), Sort::default());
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
        if self.fold == RowFold::Open || self.sort != Sort::default() || self.filter.is_active() {
            return;
        }
        let is_folded = |index: &usize| {
            facts.rows.get(*index).is_some_and(|row| {
                let is_well = !is_behind(row) && row.leader.is_some() && facts.forecast(row).is_none();
                is_well && !self.is_pinned(row) && is_minor(&row.partition.topic, row.bytes)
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
        let mut rows = self.order.iter().filter_map(|&index| facts.rows.get(index));
        let place = if self.pinned.is_some() { rows.position(|row| self.is_pinned(row)) } else { None };
        match place {
            Some(place) if self.page() != ReplicaPage::Brokers => self.place = place,
            _ => self.unpin(),
        }
    }

    fn is_pinned(&self, row: &ReplicaRow) -> bool {
        self.pinned.as_ref().is_some_and(|(partition, broker)| row.broker == *broker && row.partition == *partition)
    }

    /// Keeps the cursor on its replica when later samples change the order.
    pub(crate) fn pin(&mut self, cluster: &ClusterView) {
        self.pinned = self.selected(cluster).map(|row| (row.partition.clone(), row.broker));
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
        self.scope = ReplicaListScope::Cluster;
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

    pub(crate) fn enter(&mut self) {
        if let (ReplicaPage::Brokers, Some((_, broker))) = (self.page(), self.selected_broker()) {
            let id = broker.id;
            (self.page, self.pinned_broker) = (ReplicaPage::Broker(id), Some(id));
            self.touch();
        }
    }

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
            (self.page, self.scope) = (ReplicaPage::Brokers, ReplicaListScope::Cluster);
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

/// A replica with everything that it is sorted by. An unknown value sorts as the worst.
#[derive(Clone, Copy)]
struct SortableReplica<'a> {
    row: &'a ReplicaRow,
    track: &'a Track,
    /// The records that the replica will truncate at startup.
    truncated: u64,
    /// The place of the topic in natural order, and the partition number.
    name_rank: (usize, i32),
}

impl SortableReplica<'_> {
    fn records(self) -> u64 {
        self.track.lag.map_or(u64::MAX, |lag| lag.records)
    }

    fn bytes(self) -> u64 {
        self.track.lag.and_then(|lag| lag.bytes).unwrap_or(u64::MAX)
    }
}

/// Returns whether a replica is outside the ISR, or its partition has no leader.
fn is_behind(row: &ReplicaRow) -> bool {
    !row.is_in_sync() || row.leader.is_none()
}

/// Returns how urgently a replica needs attention. Zero means not at all.
fn severity(row: &ReplicaRow) -> u8 {
    let is_below_min = row.is_under_min_isr() == Some(true);
    match row {
        _ if row.leader.is_none() => 5,
        _ if !row.is_in_sync() && row.isr.len() <= 1 => 4,
        _ if !row.is_in_sync() && is_below_min => 3,
        _ if !row.is_in_sync() => 2,
        _ if is_below_min || !row.causes.is_empty() => 1,
        _ => 0,
    }
}

/// The state of a broker as the cluster reports it, best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BrokerSyncState {
    /// All its replicas are in sync.
    Up,
    /// Its replicas outside the ISR have no leader to fetch from.
    Waiting,
    /// Some of its replicas are outside the ISR.
    CatchingUp,
    /// Some of its replicas are outside the ISR, and the lag does not shrink.
    Lagging,
    /// One of its log dirs is offline.
    DirOffline,
    /// The cluster lists it, but it did not answer.
    Silent,
    /// The cluster does not list it: it is stopped or fenced.
    Down,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct BrokerSummary {
    pub(crate) id: i32,
    /// Whether this is the broker of this host.
    pub(crate) is_local: bool,
    pub(crate) state: BrokerSyncState,
    /// The error of a broker that did not answer.
    pub(crate) failure: Option<String>,
    pub(crate) replicas: u64,
    pub(crate) in_sync: u64,
    pub(crate) lag: Lag,
    /// The time until all its replicas are in sync.
    pub(crate) eta: InSyncIn,
    /// The lowest replication throttle on its lagging replicas, in bytes per second.
    pub(crate) throttle: Option<u64>,
}

/// What this host's broker will truncate when it starts to follow its leaders.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct FollowerTruncation {
    pub(crate) records: u64,
    pub(crate) acknowledged: u64,
}

/// The figures of the cluster and of each broker in one sample.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct ClusterSummary {
    /// The brokers in the order in which they are shown.
    pub(crate) brokers: Vec<BrokerSummary>,
    pub(crate) sums: ClusterTotals,
    /// The number of partitions with a replica outside the ISR.
    pub(crate) under_replicated: u64,
    /// How many of these have an unknown `min.insync.replicas`.
    pub(crate) unknown_min_isr: u64,
    pub(crate) truncation: FollowerTruncation,
    /// The highest point in the history of any broker. All trends share this scale.
    pub(crate) peak_lag: u64,
    /// The broker that holds the replica most in need of attention.
    most_urgent: Option<i32>,
}

impl ClusterSummary {
    fn new(facts: &ClusterFacts, history: &LagHistory) -> Self {
        let brokers = brokers(facts, history);
        let points = brokers.iter().flat_map(|broker| history.broker_points(broker.id));
        let states: BTreeMap<_, _> = brokers.iter().map(|broker| (broker.id, broker.state)).collect();
        let problems = facts.rows.iter().filter(|row| severity(row) > 0);
        let most_urgent = problems.max_by_key(|row| (severity(row), states.get(&row.broker)));
        let mut summary = Self {
            peak_lag: points.map(|(_, lag)| lag).max().unwrap_or(0),
            most_urgent: most_urgent.map(|row| row.broker),
            sums: facts.sums(),
            brokers,
            ..Self::default()
        };
        for replicas in facts.rows.chunk_by(|a, b| a.partition == b.partition) {
            if let Some(row) = replicas.iter().find(|row| !row.is_in_sync()) {
                summary.under_replicated += 1;
                summary.unknown_min_isr += u64::from(row.min_isr.is_none());
            }
        }
        let sum = &mut summary.truncation;
        for forecast in facts.forecasts.values().map(|truncation| &truncation.forecast) {
            sum.records = sum.records.saturating_add(forecast.unexpired_records());
            sum.acknowledged = sum.acknowledged.saturating_add(forecast.acknowledged);
        }
        summary
    }

    /// Returns the brokers that have a problem, worst first.
    pub(crate) fn troubled(&self) -> Vec<&BrokerSummary> {
        let all = self.brokers.iter();
        let mut troubled: Vec<_> = all.filter(|broker| broker.state != BrokerSyncState::Up).collect();
        troubled.order_by_key(|broker| std::cmp::Reverse((broker.state, broker.is_local, broker.lag.records)));
        troubled
    }
}

fn brokers(facts: &ClusterFacts, history: &LagHistory) -> Vec<BrokerSummary> {
    let new = |id: i32, state: BrokerSyncState, failure: Option<String>| {
        let (lag, eta) = history.broker(id);
        BrokerSummary {
            id,
            is_local: Some(id) == facts.node_id,
            state,
            failure,
            replicas: 0,
            in_sync: 0,
            lag,
            eta,
            throttle: None,
        }
    };
    let mut by_id = BTreeMap::new();
    for (id, failure) in &facts.brokers {
        let state = if failure.is_some() { BrokerSyncState::Silent } else { BrokerSyncState::Up };
        by_id.insert(*id, new(*id, state, failure.clone()));
    }
    for row in &facts.rows {
        let unlisted = || new(row.broker, BrokerSyncState::Down, None);
        let broker = by_id.entry(row.broker).or_insert_with(unlisted);
        broker.replicas += 1;
        broker.in_sync += u64::from(row.is_in_sync());
        broker.state = broker.state.max(match broker.eta {
            _ if row.offline => BrokerSyncState::DirOffline,
            _ if row.is_in_sync() => BrokerSyncState::Up,
            _ if row.leader.is_none() => BrokerSyncState::Waiting,
            InSyncIn::Never => BrokerSyncState::Lagging,
            _ => BrokerSyncState::CatchingUp,
        });
        for cause in &row.causes {
            if let LagCause::Throttled { rate } = *cause {
                broker.throttle = Some(broker.throttle.map_or(rate, |other| other.min(rate)));
            }
        }
    }
    let mut brokers: Vec<_> = by_id.into_values().collect();
    // A partial sample asks only the brokers that hold its partitions.
    brokers.retain(|broker| broker.replicas > 0 || broker.is_local || !facts.is_partial);
    if brokers.len() > FEW_BROKERS {
        brokers.order_by_key(|broker| std::cmp::Reverse(broker.state));
    }
    brokers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_is_found_by_the_start_of_its_title() {
        for column in ReplicaColumn::ALL {
            assert_eq!(ReplicaColumn::parse(column.title()), Some(column));
        }
        assert_eq!(ReplicaColumn::parse("re"), Some(ReplicaColumn::LagRecords));
        assert_eq!(ReplicaColumn::parse("eta"), Some(ReplicaColumn::InSyncIn));
        assert_eq!(ReplicaColumn::parse("stat"), Some(ReplicaColumn::Note));
        assert_eq!(ReplicaColumn::parse(""), None);
    }
}
