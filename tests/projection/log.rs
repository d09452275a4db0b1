//! The segments of one replica in the model of a cluster. A position counts the bytes written to the partition.

use std::collections::VecDeque;

use super::host::SEGMENT_SECONDS;

pub(super) const KIB: f64 = 1_024.0;
const INDEX_ENTRIES: usize = 16;

/// A topic's settings. A topic that is not compacted and has neither limit is kept for ever.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Limits {
    pub(super) seconds: Option<f64>,
    pub(super) bytes: Option<f64>,
    pub(super) segment_bytes: f64,
    /// The seconds for which a deleted segment stays on the volume.
    pub(super) delete_delay: f64,
    /// The bytes that the keys of a partition need, if the topic is compacted.
    pub(super) keys: Option<f64>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Segment {
    /// An offset is 1 KiB of the partition's writes.
    pub(super) base_offset: i64,
    pub(super) bytes: f64,
    pub(super) first_record: f64,
    pub(super) last_record: f64,
    /// The file's time. It is later than the last record if a catch-up or a move wrote the file.
    pub(super) modified: f64,
}

/// Records that were written at an even rate.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Records {
    pub(super) bytes: f64,
    pub(super) first: f64,
    pub(super) last: f64,
}

impl Records {
    /// Removes and returns the oldest `bytes`.
    fn take(&mut self, bytes: f64) -> Self {
        let first = self.first;
        if bytes > 0.0 {
            self.first += (self.last - first) * bytes / self.bytes;
            self.bytes -= bytes;
        }
        Self { bytes, first, last: self.first }
    }
}

/// Consecutive segments of one size. A flood writes too many segments to handle them one by one.
#[derive(Debug, Clone, Copy, Default)]
struct Run {
    position: f64,
    records: Records,
    count: usize,
    copied_at: f64,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Log {
    closed: VecDeque<Run>,
    active: Run,
    pub(super) bytes: f64,
    /// The time of the newest record that was deleted.
    pub(super) deleted_until: Option<f64>,
    /// The position up to which the cleaner has compacted it.
    pub(super) cleaned_until: Option<f64>,
    /// The time and the end of the newest appends, oldest first. A time index shows them.
    pub(super) index: VecDeque<(f64, f64)>,
}

impl Log {
    pub(super) fn start(&self) -> f64 {
        self.closed.front().unwrap_or(&self.active).position
    }

    pub(super) fn end(&self) -> f64 {
        self.active.position + self.active.records.bytes
    }

    /// Returns the segments, oldest first. The last one is the active segment, and may be empty.
    pub(super) fn segments(&self) -> Vec<Segment> {
        let mut segments = Vec::new();
        for run in self.closed.iter().chain([&Run { count: 1, ..self.active }]) {
            let mut rest = run.records;
            let bytes = rest.bytes / run.count as f64;
            for index in 0..run.count {
                let Records { first, last, .. } = rest.take(bytes);
                let base_offset = ((run.position + bytes * index as f64) / KIB).round() as i64;
                let modified = last.max(run.copied_at);
                segments.push(Segment { base_offset, bytes, first_record: first, last_record: last, modified });
            }
        }
        segments
    }

    fn roll(&mut self) {
        let Records { bytes, last, .. } = self.active.records;
        if bytes > 0.0 {
            self.closed.push_back(Run { count: 1, ..self.active });
            self.active.position += bytes;
            self.active.records = Records { bytes: 0.0, first: last, last };
        }
    }

    pub(super) fn append(&mut self, mut records: Records, segment_bytes: f64) {
        if records.bytes <= 0.0 {
            return;
        }
        if self.index.len() == INDEX_ENTRIES {
            self.index.pop_front();
        }
        self.index.push_back((records.last, self.end() + records.bytes));
        self.bytes += records.bytes;
        let active = self.active.records;
        if active.bytes >= segment_bytes || records.first - active.first >= SEGMENT_SECONDS {
            self.roll();
        }
        if self.active.records.bytes <= 0.0 {
            self.active.records.first = records.first;
        }
        let fitting = records.take(records.bytes.min(segment_bytes - self.active.records.bytes));
        self.active.records.bytes += fitting.bytes;
        self.active.records.last = fitting.last;
        if records.bytes > 0.0 {
            self.roll();
            let count = (records.bytes / segment_bytes) as usize;
            if count > 0 {
                let whole = records.take(count as f64 * segment_bytes);
                self.closed.push_back(Run { records: whole, count, ..self.active });
                self.active.position += whole.bytes;
            }
            self.active.records = records;
        }
    }

    /// Returns the records from `position` on, with their positions, newest first.
    fn after(&self, position: f64) -> impl Iterator<Item = (f64, Records)> {
        let runs = [&self.active].into_iter().chain(self.closed.iter().rev());
        runs.take_while(move |run| run.position + run.records.bytes > position).map(move |run| {
            let mut records = run.records;
            records.take(position - run.position);
            (position.max(run.position), records)
        })
    }

    pub(super) fn bytes_after(&self, position: f64) -> f64 {
        self.after(position).map(|(_, records)| records.bytes).sum()
    }

    /// Returns the bytes of the records that are newer than `time`.
    pub(super) fn bytes_since(&self, time: f64) -> f64 {
        let newer = self
            .after(0.0)
            .map(|(_, records)| records)
            .take_while(|records| records.last > time || records.bytes <= 0.0);
        newer
            .map(|records| {
                if records.first >= time || records.bytes <= 0.0 {
                    records.bytes
                } else {
                    records.bytes * (records.last - time) / (records.last - records.first)
                }
            })
            .sum()
    }

    /// Copies at most `bytes` from the leader. It skips the records that the leader has deleted.
    pub(super) fn fetch(&mut self, leader: &Self, mut bytes: f64, segment_bytes: f64, now: f64) {
        let missing: Vec<(f64, Records)> = leader.after(self.end()).collect();
        for (position, mut records) in missing.into_iter().rev() {
            if bytes <= 0.0 {
                break;
            }
            if position > self.end() + KIB {
                self.roll();
                self.active.position = position;
            }
            let part = records.take(bytes.min(records.bytes));
            bytes -= part.bytes;
            self.active.copied_at = now;
            self.append(part, segment_bytes);
        }
    }

    pub(super) fn mark_copied(&mut self, now: f64) {
        for run in self.closed.iter_mut().chain([&mut self.active]) {
            run.copied_at = now;
        }
    }

    /// Deletes the oldest segments. If that includes the active one, an empty segment replaces it.
    pub(super) fn delete(&mut self, mut count: usize) {
        while count > 0 {
            if self.closed.is_empty() {
                self.roll();
            }
            let Some(run) = self.closed.front_mut() else { return };
            let part = count.min(run.count);
            let deleted = run.records.take(run.records.bytes * part as f64 / run.count as f64);
            run.position += deleted.bytes;
            run.count -= part;
            count -= part;
            self.bytes = (self.bytes - deleted.bytes).max(0.0);
            self.deleted_until = Some(deleted.last);
            if run.count == 0 {
                self.closed.pop_front();
            }
        }
    }

    /// Runs retention or the cleaner, and returns the deleted bytes.
    pub(super) fn clean(&mut self, limits: &Limits, leader_start: f64, now: f64) -> f64 {
        let before = self.bytes;
        loop {
            let count = self.deletable(limits, leader_start, now);
            if count == 0 {
                break;
            }
            self.delete(count);
        }
        if let Some(keys) = limits.keys
            && self.bytes - self.active.records.bytes > 2.0 * keys
        {
            let oldest = self.closed[0];
            let last = self.closed[self.closed.len() - 1].records.last;
            self.closed = [Run { records: Records { bytes: keys, last, ..oldest.records }, count: 1, ..oldest }].into();
            self.cleaned_until = Some(self.active.position);
            self.bytes = keys + self.active.records.bytes;
        }
        before - self.bytes
    }

    /// Returns how many segments of the oldest run retention deletes.
    fn deletable(&self, limits: &Limits, leader_start: f64, now: f64) -> usize {
        let run = self.closed.front().unwrap_or(&self.active);
        let Records { bytes, first, last } = run.records;
        if bytes <= 0.0 {
            return 0;
        }
        let mut excess = leader_start - run.position;
        if let Some(limit) = limits.bytes {
            excess = excess.max(self.bytes - limit);
        }
        if let Some(seconds) = limits.seconds
            && now - seconds > first
        {
            excess = excess.max(bytes * (now - seconds - first) / (last - first));
        }
        if excess <= 0.0 {
            return 0;
        }
        // One more byte makes up for rounding errors.
        (((excess + 1.0) / bytes).min(1.0) * run.count.max(1) as f64) as usize
    }
}
