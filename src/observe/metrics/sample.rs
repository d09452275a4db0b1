//! The recovery gauges of a starting broker.

/// The segments that one recovery thread has left in its current partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SegmentsLeft {
    /// The log dir, as the broker names it.
    pub dir: String,
    /// The thread's number within the log dir, from 0.
    pub thread: u64,
    /// The number of segments. It is 0 before the thread's first partition and after its last.
    pub segments: u64,
}

/// The gauges in one response. They are empty unless a recovery is running.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct BootMetrics {
    /// The number of partitions left, by log dir as the broker names it.
    pub logs_left: Vec<(String, u64)>,
    /// The segments left in the partitions that are being recovered.
    pub segments_left: Vec<SegmentsLeft>,
}

/// A recovery gauge. Names are matched regardless of case and underscores, which exporter rules change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Gauge {
    Logs,
    Segments,
}

impl Gauge {
    pub(super) fn of(name: &str) -> Option<Self> {
        let plain = plain(name);
        if plain.contains("remaininglogstorecover") {
            Some(Self::Logs)
        } else if plain.contains("remainingsegmentstorecover") {
            Some(Self::Segments)
        } else {
            None
        }
    }
}

impl BootMetrics {
    pub(super) fn take(&mut self, gauge: Gauge, dir: String, thread: Option<u64>, value: u64) {
        match (gauge, thread) {
            (Gauge::Logs, _) => self.logs_left.push((dir, value)),
            (Gauge::Segments, Some(thread)) => self.segments_left.push(SegmentsLeft { dir, thread, segments: value }),
            (Gauge::Segments, None) => {}
        }
    }
}

/// Normalizes a metric name to lower case without underscores.
pub(super) fn plain(name: &str) -> String {
    let letters = name.chars().filter(|c| *c != '_');
    letters.map(|c| c.to_ascii_lowercase()).collect()
}

/// Converts a gauge's value to a count; `None` if it is out of range.
pub(super) fn count(value: f64) -> Option<u64> {
    const MAX_COUNT: f64 = 1e12;
    (0.0..=MAX_COUNT).contains(&value).then(|| {
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "within the bounds above")]
        let count = value as u64;
        count
    })
}
