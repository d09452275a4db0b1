//! The log dirs of a cluster as their brokers report them (`DescribeLogDirs`).

use serde::{Deserialize, Serialize};

use crate::client::LogDirReport;
use crate::terms::Order;

/// A log dir as its broker reports it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokerVolume {
    /// The id of the broker that has the log dir.
    pub broker: i32,
    /// The path on the broker's host.
    pub dir: String,
    /// Whether the broker serves from it.
    pub state: DirState,
    /// Bytes of its volume; `None` before 3.3 and for an offline dir.
    pub total: Option<u64>,
    /// Bytes of it that the broker can use.
    pub free: Option<u64>,
    /// The used share in percent, rounded down.
    pub used_percent: Option<u64>,
    /// Bytes of segments; indexes and files that await deletion are not counted.
    pub kafka: Option<u64>,
    /// Replicas that it holds.
    pub replicas: u64,
    /// Replicas that are being moved here.
    pub moving_here: u64,
}

/// Whether a broker serves from a log dir.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DirState {
    /// The broker serves from the dir.
    Online,
    /// The broker took the dir offline after an I/O error.
    Offline,
}

impl BrokerVolume {
    /// Returns the log dirs that the brokers reported: the offline ones first, then from the fullest down.
    pub(crate) fn worst_first<'a>(reports: impl Iterator<Item = (i32, &'a [LogDirReport])>) -> Vec<Self> {
        let mut all: Vec<Self> =
            reports.flat_map(|(broker, dirs)| dirs.iter().map(move |dir| Self::of(broker, dir))).collect();
        all.order_by_key(|volume| std::cmp::Reverse((volume.state, volume.used_percent)));
        all
    }

    /// Returns whether it is offline, or used to `full_at` percent or more.
    pub(crate) fn needs_attention(&self, full_at: u8) -> bool {
        self.state == DirState::Offline || self.used_percent >= Some(u64::from(full_at))
    }

    fn of(broker: i32, dir: &LogDirReport) -> Self {
        let used = dir.total.zip(dir.usable).filter(|(total, _)| *total > 0);
        let current = || dir.replicas.iter().filter(|replica| !replica.is_future);
        Self {
            broker,
            dir: dir.path.display().to_string(),
            state: match dir.error {
                Some(_) => DirState::Offline,
                None => DirState::Online,
            },
            total: dir.total,
            free: dir.usable,
            used_percent: used.map(|(total, free)| {
                let used = u128::from(total.saturating_sub(free)) * 100 / u128::from(total);
                u64::try_from(used).unwrap_or(100)
            }),
            kafka: dir.error.is_none().then(|| current().map(|replica| replica.bytes).sum()),
            replicas: current().count() as u64,
            moving_here: dir.replicas.len() as u64 - current().count() as u64,
        }
    }
}
