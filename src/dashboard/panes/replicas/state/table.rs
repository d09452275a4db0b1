//! The state of the Replicas pane: its page, the order of its rows, its cursors, and the figures of each broker.
//!
//! A *sample* is one poll of the cluster, and the figures are computed once for each. Its `forecast` for a row is what
//! this host's replica truncates at startup to follow its leader.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::history::{Lag, LagHistory, ReplicaTrack};
use super::{ClusterView, ReplicaKey};
use crate::dashboard::kit::{
    Filter, MIN_FOLDED_ROWS, RowFold, Sort, SortKey, column_named, cursor, is_internal_topic, is_minor_partition,
    natural_cmp,
};
use crate::observe::cluster::{BacklogMeter, InSyncEstimate, LagCause, ReplicaRow};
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
    Broker,
    LagRecords,
    LagBytes,
    WriteRate,
    /// The time until the replica is in sync.
    InSyncIn,
    #[default]
    Status,
}

impl SortKey for ReplicaColumn {
    fn title(self) -> &'static str {
        match self {
            Self::Partition => "PARTITION",
            Self::Leader => "LEADER",
            Self::Isr => "ISR",
            Self::Broker => "BROKER",
            Self::LagRecords => "RECORDS",
            Self::LagBytes => "LAG",
            Self::WriteRate => "RATE",
            Self::InSyncIn => "ETA",
            Self::Status => "STATUS",
        }
    }

    fn descends(self) -> bool {
        matches!(self, Self::LagRecords | Self::LagBytes | Self::WriteRate | Self::InSyncIn | Self::Status)
    }
}

impl ReplicaColumn {
    pub const ALL: [Self; 9] = [
        Self::Partition,
        Self::Leader,
        Self::Isr,
        Self::Broker,
        Self::LagRecords,
        Self::LagBytes,
        Self::WriteRate,
        Self::InSyncIn,
        Self::Status,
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
            Self::Broker => a.row.broker.cmp(&b.row.broker),
            Self::LagRecords => b.records().cmp(&a.records()),
            Self::LagBytes => (b.bytes(), b.records()).cmp(&(a.bytes(), a.records())),
            Self::WriteRate => b.rate().total_cmp(&a.rate()),
            Self::InSyncIn => b.row.in_sync_in.sort_key().cmp(&a.row.in_sync_in.sort_key()),
            Self::Status => b.urgency().cmp(&a.urgency()),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Default)]
pub struct ReplicaTable {
    pub scope: ReplicaListScope,
    /// Replicas outside the ISR come first in any order.
    pub sort: Sort<ReplicaColumn>,
    pub filter: Filter,
    /// Computes the catch-up estimates again for the samples of a recording, which an older krescue may have made.
    pub(crate) replay_estimator: BacklogMeter,
    page: ReplicaPage,
    pinned_broker: Option<i32>,
    /// The replica that the user selected, which the cursor follows. Without one, it stays on the first row.
    pinned: Option<ReplicaKey>,
    cursor_row: usize,
    /// The rows of the list from top to bottom, as indexes into the sample.
    pub(crate) row_order: Vec<usize>,
    /// On the page of brokers: the order of each broker's rows, so that moving the cursor sorts nothing.
    orders_by_broker: BTreeMap<i32, Vec<usize>>,
    /// The indexes of the replicas most in need of attention, whatever the page and the filter.
    pub(crate) worst_rows: Vec<usize>,
    fold: RowFold,
    /// For each broker, the replicas of empty and internal partitions that the list leaves out.
    folded: BTreeMap<i32, u64>,
    pub(crate) history: LagHistory,
    pub(crate) summary: ClusterSummary,
    /// The leaders and ISRs in the metadata log, as a sample without offsets. It is shown until a broker answers.
    disk_facts: Option<Arc<ClusterFacts>>,
    is_up_to_date: bool,
}

impl ReplicaTable {
    /// Marks the order as stale. The next [`ReplicaTable::refresh`] rebuilds it.
    pub(crate) fn invalidate(&mut self) {
        self.is_up_to_date = false;
    }

    /// Returns the row of the cursor in the list, and the index of its replica in the sample.
    pub fn cursor_row_and_index(&self, facts: &ClusterFacts) -> Option<(usize, usize)> {
        let index = *self.row_order.get(self.cursor_row)?;
        (index < facts.rows.len()).then_some((self.cursor_row, index))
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
        cluster.facts.as_ref().or(self.disk_facts.as_deref())
    }

    pub(crate) fn set_disk_facts(&mut self, disk_facts: Arc<ClusterFacts>) {
        self.disk_facts = Some(disk_facts);
        self.invalidate();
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
        if std::mem::replace(&mut self.is_up_to_date, true) {
            return;
        }
        if cluster.facts.is_some() {
            self.disk_facts = None;
        }
        let disk_facts = self.disk_facts.clone();
        let Some(facts) = cluster.facts.as_ref().or(disk_facts.as_deref()) else {
            self.row_order.clear();
            self.orders_by_broker.clear();
            self.worst_rows.clear();
            self.summary = ClusterSummary::default();
            return;
        };
        self.history.add_sample(facts);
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
                let by_state = has_problem(b.row).cmp(&has_problem(a.row));
                by_state.then(by_column).then(by_name)
            });
            rows.into_iter().map(|(index, _)| index).collect::<Vec<_>>()
        };
        let page = self.page();
        let on_page = all.clone().filter(|(_, replica)| match page {
            ReplicaPage::Brokers => true,
            ReplicaPage::Broker(id) => replica.row.broker == id && self.matches_filter(replica.row),
            ReplicaPage::List => self.scope.contains(replica.row, facts.node_id) && self.matches_filter(replica.row),
        });
        let order = sorted(on_page.collect(), self.sort);
        let problems = all.filter(|(_, replica)| has_problem(replica.row));
        self.worst_rows = sorted(problems.collect(), Sort::default());
        self.worst_rows.truncate(MAX_WORST);
        self.row_order = order;
        self.fold_minor(facts);
        self.orders_by_broker.clear();
        if page == ReplicaPage::Brokers {
            for &index in &self.row_order {
                if let Some(row) = facts.rows.get(index) {
                    self.orders_by_broker.entry(row.broker).or_default().push(index);
                }
            }
            self.show_selected_broker();
        }
    }

    /// Hides the healthy empty and internal partitions from the default, unfiltered list, unless they are all there is.
    fn fold_minor(&mut self, facts: &ClusterFacts) {
        self.folded.clear();
        if self.fold == RowFold::Open || self.sort != Sort::default() || self.filter.is_active() {
            return;
        }
        let is_folded = |index: &usize| {
            facts.rows.get(*index).is_some_and(|row| {
                let is_healthy = !has_problem(row) && facts.forecast(row).is_none();
                is_healthy && !self.is_pinned(row) && is_minor_partition(&row.partition.topic, row.bytes)
            })
        };
        let (minor, others): (Vec<usize>, Vec<usize>) = self.row_order.iter().copied().partition(is_folded);
        if minor.len() < MIN_FOLDED_ROWS || others.is_empty() {
            return;
        }
        for row in minor.iter().filter_map(|index| facts.rows.get(*index)) {
            *self.folded.entry(row.broker).or_default() += 1;
        }
        self.row_order = others;
    }

    /// Returns how many replicas the list on screen leaves out.
    pub(crate) fn folded_count(&self) -> u64 {
        match (self.page(), self.selected_broker()) {
            (ReplicaPage::Brokers, Some((_, broker))) => self.folded.get(&broker.id).copied().unwrap_or(0),
            _ => self.folded.values().sum(),
        }
    }

    /// Lists the empty and internal partitions, or folds them again.
    pub(crate) fn toggle_fold(&mut self) {
        self.fold.toggle();
        self.invalidate();
    }

    fn show_selected_broker(&mut self) {
        let broker = self.selected_broker().map(|(_, broker)| broker.id);
        let order = broker.and_then(|id| self.orders_by_broker.get(&id));
        self.row_order = order.cloned().unwrap_or_default();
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
        self.filter.accepts(texts)
    }

    /// Keeps the cursor on the replica that the user selected, and otherwise at the top, where the lagging rows are.
    fn place_cursor(&mut self, facts: &ClusterFacts) {
        let mut rows = self.row_order.iter().filter_map(|&index| facts.rows.get(index));
        let place = if self.pinned.is_some() { rows.position(|row| self.is_pinned(row)) } else { None };
        match place {
            Some(place) if self.page() != ReplicaPage::Brokers => self.cursor_row = place,
            _ => self.unpin(),
        }
    }

    fn is_pinned(&self, row: &ReplicaRow) -> bool {
        self.pinned.as_ref().is_some_and(|(partition, broker)| row.broker == *broker && row.partition == *partition)
    }

    /// Keeps the cursor on its replica when later samples change the order.
    pub(crate) fn pin_selection(&mut self, cluster: &ClusterView) {
        self.pinned = self.selected_replica(cluster).map(|row| (row.partition.clone(), row.broker));
    }

    /// Selects what was clicked on the overview or in a preview: a replica of the partition `name`, or else a broker.
    pub(crate) fn select_clicked(&mut self, cluster: &ClusterView, is_overview: bool, index: usize, name: &str) {
        let listed = if is_overview { &self.worst_rows } else { &self.row_order };
        // A newer sample may have moved the row.
        let indexes = listed.get(index).into_iter().chain(listed);
        let mut rows = indexes.filter_map(|index| self.facts(cluster)?.rows.get(*index));
        let row = rows.find(|row| row.partition.to_string() == name);
        self.pinned = row.map(|row| (row.partition.clone(), row.broker));
        let replica_broker = self.pinned.as_ref().map(|(_, broker)| *broker);
        let broker_in_name = || name.split_whitespace().find_map(|word| word.parse::<i32>().ok());
        self.page = replica_broker.map_or(ReplicaPage::Brokers, ReplicaPage::Broker);
        self.pinned_broker = replica_broker.or_else(broker_in_name).or(self.pinned_broker);
        self.scope = ReplicaListScope::Cluster;
        self.invalidate();
    }

    /// Returns the cursor to the first row, whichever replica is there.
    pub(crate) fn unpin(&mut self) {
        self.pinned = None;
        self.cursor_row = 0;
    }

    /// Returns the replica under the cursor. On the page of brokers it is the first replica of the selected broker.
    pub(crate) fn selected_replica<'a>(&'a self, cluster: &'a ClusterView) -> Option<&'a ReplicaRow> {
        self.facts(cluster)?.rows.get(*self.row_order.get(self.cursor_row)?)
    }

    pub(crate) fn move_by(&mut self, cluster: &ClusterView, rows: isize) {
        if self.page() == ReplicaPage::Brokers {
            let place = self.selected_broker().map(|(place, _)| place);
            self.pinned_broker = cursor::moved_row(&self.summary.brokers, place, rows).map(|broker| broker.id);
            self.show_selected_broker();
        } else {
            self.cursor_row = cursor::moved(self.cursor_row, rows, self.row_order.len());
            self.pin_selection(cluster);
        }
    }

    pub(crate) fn enter(&mut self) {
        if let (ReplicaPage::Brokers, Some((_, broker))) = (self.page(), self.selected_broker()) {
            let id = broker.id;
            self.page = ReplicaPage::Broker(id);
            self.pinned_broker = Some(id);
            self.invalidate();
        }
    }

    pub(crate) fn open_list(&mut self) {
        self.page = ReplicaPage::List;
        self.invalidate();
    }

    /// Clears the filter, or else returns to the brokers. Returns `false` if there is nothing to go back from.
    pub(crate) fn back(&mut self) -> bool {
        if self.page() == ReplicaPage::Brokers {
            return false;
        }
        if !self.filter.clear() {
            self.page = ReplicaPage::Brokers;
            self.scope = ReplicaListScope::Cluster;
        }
        self.invalidate();
        true
    }
}

/// Returns the sort position of each row's topic, so that sorting rows compares no strings. Internal topics come last.
fn topic_ranks(rows: &[ReplicaRow]) -> Vec<usize> {
    let topics = rows.chunk_by(|a, b| a.partition.topic == b.partition.topic);
    let name = |rows: &'_ [ReplicaRow]| rows.first().map(|row| row.partition.topic.clone());
    let mut names: Vec<String> = topics.clone().filter_map(name).collect();
    let order = |a: &str, b: &str| is_internal_topic(a).cmp(&is_internal_topic(b)).then_with(|| natural_cmp(a, b));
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
    track: &'a ReplicaTrack,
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

    fn rate(self) -> f64 {
        self.row.log_end.and(self.row.bytes_per_s).unwrap_or(-1.0)
    }

    fn urgency(self) -> (u8, u64, u64) {
        (severity(self.row), self.truncated, self.records())
    }
}

/// Returns whether a replica is outside the ISR, or its partition has no leader.
fn has_problem(row: &ReplicaRow) -> bool {
    !row.is_in_sync() || row.leader.is_none()
}

/// Returns how urgently a replica needs attention. Zero means not at all.
fn severity(row: &ReplicaRow) -> u8 {
    let is_below_min = row.is_under_min_isr() == Some(true);
    if row.leader.is_none() {
        return 5;
    }
    if row.is_in_sync() {
        return u8::from(is_below_min || !row.causes.is_empty());
    }
    if row.isr.len() <= 1 {
        return 4;
    }
    if is_below_min { 3 } else { 2 }
}

/// The state of a broker as the cluster reports it, best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BrokerSyncState {
    /// All its replicas are in sync.
    Up,
    /// Its replicas outside the ISR have no leader to fetch from.
    NeedsLeader,
    /// Some of its replicas are outside the ISR.
    CatchingUp,
    /// Some of its replicas are outside the ISR, and the lag does not shrink.
    Lagging,
    /// One of its log dirs is offline.
    DirOffline,
    /// The cluster lists it, but it did not answer.
    NoAnswer,
    /// The cluster does not list it: it is stopped or fenced.
    Down,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct BrokerSummary {
    pub(crate) id: i32,
    pub(crate) is_local: bool,
    pub(crate) state: BrokerSyncState,
    pub(crate) failure: Option<String>,
    pub(crate) replicas: u64,
    pub(crate) in_sync: u64,
    pub(crate) lag: Lag,
    /// The time until all its replicas are in sync.
    pub(crate) eta: InSyncEstimate,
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
    pub(crate) totals: ClusterTotals,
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
        let brokers = summarize_brokers(facts, history);
        let points = brokers.iter().flat_map(|broker| history.broker_points(broker.id));
        let states: BTreeMap<_, _> = brokers.iter().map(|broker| (broker.id, broker.state)).collect();
        let problems = facts.rows.iter().filter(|row| severity(row) > 0);
        let most_urgent = problems.max_by_key(|row| (severity(row), states.get(&row.broker)));
        let mut summary = Self {
            peak_lag: points.map(|(_, lag)| lag).max().unwrap_or(0),
            most_urgent: most_urgent.map(|row| row.broker),
            totals: facts.totals(),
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
    pub(crate) fn troubled_brokers(&self) -> Vec<&BrokerSummary> {
        let mut troubled: Vec<_> = self.brokers.iter().filter(|broker| broker.state != BrokerSyncState::Up).collect();
        troubled.order_by_key(|broker| std::cmp::Reverse((broker.state, broker.is_local, broker.lag.records)));
        troubled
    }
}

fn replica_sync_state(row: &ReplicaRow, broker_eta: InSyncEstimate) -> BrokerSyncState {
    if row.offline {
        return BrokerSyncState::DirOffline;
    }
    if row.is_in_sync() {
        return BrokerSyncState::Up;
    }
    if row.leader.is_none() {
        return BrokerSyncState::NeedsLeader;
    }
    if broker_eta == InSyncEstimate::Never { BrokerSyncState::Lagging } else { BrokerSyncState::CatchingUp }
}

fn summarize_brokers(facts: &ClusterFacts, history: &LagHistory) -> Vec<BrokerSummary> {
    let new_summary = |id: i32, state: BrokerSyncState, failure: Option<String>| {
        let (lag, eta) = history.broker_lag_and_eta(id);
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
        let state = if failure.is_some() { BrokerSyncState::NoAnswer } else { BrokerSyncState::Up };
        by_id.insert(*id, new_summary(*id, state, failure.clone()));
    }
    for row in &facts.rows {
        let unlisted = || new_summary(row.broker, BrokerSyncState::Down, None);
        let broker = by_id.entry(row.broker).or_insert_with(unlisted);
        broker.replicas += 1;
        broker.in_sync += u64::from(row.is_in_sync());
        // A broker is in the state of its worst replica.
        broker.state = broker.state.max(replica_sync_state(row, broker.eta));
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
        assert_eq!(ReplicaColumn::parse("stat"), Some(ReplicaColumn::Status));
        assert_eq!(ReplicaColumn::parse(""), None);
    }
}
