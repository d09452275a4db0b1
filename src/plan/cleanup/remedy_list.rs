//! Everything that frees a volume while its broker keeps serving it.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::path::PathBuf;

use super::{CleanerObstacle, FileInUse, FreeableLog, Remedy};
use crate::plan::budget::VolumeBudget;
use crate::plan::volumes::{GOAL_PERCENT, NEARLY_FULL, Pressure};
use crate::terms::{Order, TopicPartition};

/// The remedies for one served volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RemedyList {
    pub(crate) dir: PathBuf,
    pub(crate) pressure: Pressure,
    /// The bytes that the rows are sized for.
    pub(crate) target: u64,
    /// The rows, least loss first.
    pub(crate) ways: Vec<Remedy>,
    /// The row that the route takes now. There is none while waiting is enough, or if only the operator can choose.
    pub(crate) best: Option<usize>,
    /// The bytes that Kafka is already moving or deleting, if they are worth waiting for.
    pub(crate) pending: u64,
    /// The longest delay of those bytes by Kafka's timers.
    pub(crate) pending_ms: u64,
    /// Whether some of them are being moved.
    pub(crate) is_moving_away: bool,
    /// A topic whose large active segments are set to roll with their next records.
    pub(crate) rolling: Option<String>,
    /// Why the cleaner cannot shrink the largest compacted topic that has no row.
    pub(crate) cleaner_obstacle: Option<CleanerObstacle>,
    /// Sentences about space that the rows leave out, such as that which a link or a snapshot keeps in use.
    pub(crate) warnings: Vec<String>,
    /// The largest such file on the volume.
    pub(crate) file_in_use: Option<FileInUse>,
    /// The replicas that can be moved, with the bytes that each frees. The rows have only the best few.
    pub(crate) movable: BTreeMap<TopicPartition, u64>,
    /// The closed segments whose records can be deleted.
    pub(crate) deletable: Vec<FreeableLog>,
    /// The log dirs of the broker that accept replicas.
    pub(crate) open_dirs: Vec<PathBuf>,
    pub(crate) broker: Option<i32>,
}

impl RemedyList {
    /// Returns a list without rows.
    pub(crate) fn new(dir: PathBuf, pressure: Pressure) -> Self {
        Self {
            dir,
            pressure,
            target: 0,
            ways: Vec::new(),
            best: None,
            pending: 0,
            pending_ms: 0,
            is_moving_away: false,
            rolling: None,
            cleaner_obstacle: None,
            warnings: Vec::new(),
            file_in_use: None,
            movable: BTreeMap::new(),
            deletable: Vec::new(),
            open_dirs: Vec::new(),
            broker: None,
        }
    }

    /// Sets the target, which is the `asked` amount or a proposed one, and the bytes that Kafka is already freeing.
    pub(crate) fn note_pending(&mut self, pending: u64, asked: Option<u64>) {
        let least = VolumeBudget::of(&self.pressure).headroom();
        self.target = asked.unwrap_or_else(|| self.shortage(GOAL_PERCENT).max(least));
        let needed = asked.unwrap_or_else(|| self.needed());
        let is_worth_waiting = pending >= least || (1..=pending).contains(&needed);
        self.pending = if is_worth_waiting { pending } else { 0 };
    }

    /// Returns the bytes to free so that the volume raises no alarm.
    pub(super) fn needed(&self) -> u64 {
        self.shortage(NEARLY_FULL - 1)
    }

    /// Returns the bytes to free so that the volume is at most `percent` full, and lasts an hour.
    fn shortage(&self, percent: u64) -> u64 {
        let budget = VolumeBudget::of(&self.pressure);
        let for_growth = if self.pressure.is_soon_full() { budget.wanted() } else { 0 };
        budget.used().saturating_sub(budget.total / 100 * percent).max(for_growth)
    }

    pub(crate) fn best_way(&self) -> Option<&Remedy> {
        self.ways.get(self.best?)
    }

    /// Returns the row that a front end may recommend. An unrecognized file is only worth a question.
    pub(crate) fn recommended(&self) -> Option<usize> {
        if self.best_way()?.is_unrecognized() {
            return None;
        }
        self.best
    }

    /// Makes `remedy` the best row. It takes the place of a row that makes the same change with other figures.
    pub(crate) fn set_best(&mut self, mut remedy: Remedy) {
        let is_same_change = |row: &Remedy| {
            let is_same_kind = discriminant(&row.action) == discriminant(&remedy.action);
            is_same_kind && row.topic() == remedy.topic() && row.name() == remedy.name()
        };
        if let Some(at) = self.ways.iter().position(is_same_change) {
            let replaced = self.ways.remove(at);
            remedy.brokers = replaced.brokers;
        }
        self.ways.insert(0, remedy.clone());
        self.ways.order_by_key(Remedy::order_of_loss);
        self.best = self.ways.iter().position(|row| *row == remedy);
    }
}
