//! The bytes that Kafka reads to recover a partition, computed from file names and sizes.

use crate::terms::Offset;

/// The bytes of each batch header that Kafka reads twice.
pub(super) const REREAD_HEADER_BYTES: f64 = 17.0;
/// Bytes between two entries of an offset index, unless a batch is longer (`index.interval.bytes`).
const INDEX_INTERVAL: f64 = 4096.0;
/// The size of a batch without its records, in bytes.
const BATCH_OVERHEAD: f64 = 61.0;

/// A segment that Kafka reads in full at startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SegmentToRecover {
    pub base_offset: Offset,
    pub bytes: u64,
    /// The number of times it is read: 2 if its index is missing, because Kafka rebuilds the index when it opens the
    /// partition.
    pub passes: u64,
}

/// The segments of one partition that Kafka reads at startup.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct PartitionToRecover {
    /// The log dir, as the broker names it.
    pub dir: String,
    pub name: String,
    /// The segments that are read in full, by ascending base offset.
    pub segments: Vec<SegmentToRecover>,
    /// The bytes read per segment byte, estimated from the indexes; see [`reads_per_byte`].
    pub reads_per_byte: Option<f64>,
}

impl PartitionToRecover {
    pub(crate) fn bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.bytes).sum()
    }

    /// Returns the bytes that Kafka reads, counting every pass.
    pub(crate) fn bytes_in_all_passes(&self) -> u64 {
        self.bytes() + self.index_rebuild_bytes()
    }

    /// Returns the bytes of the extra passes that rebuild missing indexes. Kafka logs nothing during them.
    pub(crate) fn index_rebuild_bytes(&self) -> u64 {
        let extra_bytes = |segment: &SegmentToRecover| segment.bytes * segment.passes.saturating_sub(1);
        self.segments.iter().map(extra_bytes).sum()
    }

    pub(crate) fn bytes_before(&self, base_offset: Offset) -> u64 {
        self.segments.iter().filter(|segment| segment.base_offset < base_offset).map(|segment| segment.bytes).sum()
    }

    /// Returns the size of the segment at `base_offset`, or 0 if there is none.
    pub(crate) fn segment_bytes(&self, base_offset: Offset) -> u64 {
        self.segments.iter().find(|segment| segment.base_offset == base_offset).map_or(0, |segment| segment.bytes)
    }
}

/// Estimates the bytes that Kafka reads per segment byte: each batch, plus the start of its header again.
///
/// `index_entries` gives the batch size if batches are larger than the index interval. For smaller batches only bounds
/// are known: a batch has at least one record, and an index entry covers at least one batch.
pub(crate) fn reads_per_byte(bytes: u64, records: u64, index_entries: u64) -> Option<f64> {
    if bytes == 0 || records == 0 || index_entries == 0 {
        return None;
    }
    let bytes = as_float(bytes);
    let longest = bytes / as_float(index_entries);
    let shortest = bytes / as_float(records);
    let batch = if longest > INDEX_INTERVAL * 1.5 {
        longest
    } else {
        // The size is between one record and the index interval: take the geometric mean.
        ((shortest + BATCH_OVERHEAD).min(longest) * longest).sqrt()
    };
    Some(1.0 + REREAD_HEADER_BYTES / batch.max(BATCH_OVERHEAD))
}

#[expect(clippy::cast_precision_loss, reason = "a ratio; 53 bits are more than enough")]
pub(super) fn as_float(number: u64) -> f64 {
    number as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Mean batch sizes and ratios that were measured on 3.9.1 and 4.4.0: 16 KB 1.001, 1 KB 1.016, 170 bytes 1.10.
    #[test]
    fn the_read_ratio_is_close_to_measurements() {
        let of = |batch: u64, records_in_batch: u64| {
            let bytes = 1_000_000_000;
            let batches = bytes / batch;
            let entries = if batch > 4096 { batches } else { bytes / (4096 + batch) };
            reads_per_byte(bytes, batches * records_in_batch, entries).unwrap()
        };
        assert!((of(16_000, 15) - 1.001).abs() < 0.0005);
        assert!((of(1_000, 1) - 1.016).abs() < 0.01);
        assert!((of(170, 1) - 1.10).abs() < 0.09);
        assert_eq!(reads_per_byte(0, 1, 1), None);
        assert_eq!(reads_per_byte(1, 0, 1), None);
    }

    #[test]
    fn a_missing_index_adds_a_pass_but_no_bytes() {
        let log = PartitionToRecover {
            dir: "/d".to_owned(),
            name: "a-0".to_owned(),
            segments: [(0, 10, 1), (5, 20, 2)]
                .map(|(base, bytes, passes)| SegmentToRecover { base_offset: Offset(base), bytes, passes })
                .to_vec(),
            reads_per_byte: None,
        };
        assert_eq!((log.bytes(), log.index_rebuild_bytes(), log.bytes_in_all_passes()), (30, 20, 50));
        assert_eq!(
            (log.bytes_before(Offset(5)), log.segment_bytes(Offset(5)), log.segment_bytes(Offset(9))),
            (10, 20, 0)
        );
    }
}
