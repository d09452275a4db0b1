//! Recognizes a checkpoint's entries that belong to a deleted topic of the same name, or to a replica that moved away.
//! The old high watermark would make the new, shorter log look as if it had lost records.
//!
//! The evidence is the old topic's `-delete` directory, or the metadata log. If `log.segment.delete.delay.ms` is
//! shorter than `replica.high.watermark.checkpoint.interval.ms`, the directory may be gone. krescue can then report the
//! old records as lost in two cases: Kafka wrote a metadata snapshot in those seconds, or the broker took more than 10
//! seconds to create the new topic's directories. If the date in `meta.properties` shows that a recent copy changed
//! the file times, krescue reports the records as lost.
//!
//! Copying a log dir gives its files new times, so the times count as evidence only if the log dir is no copy.

use crate::terms::Timestamp;

/// A broker creates a new topic's dirs within this many ms.
const CREATION_MS: u64 = 10_000;

/// What a log dir shows about the past of a partition. The times are those of files, in ns.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct PartitionPast {
    /// When the checkpoint was written.
    pub(crate) checkpointed_at: Option<i64>,
    /// When the recovery points were written, if they lack the partition. Kafka rewrites them at once for a deletion.
    pub(crate) dropped_at: Option<i64>,
    /// Whether a deletion has left its `-delete` dir.
    pub(crate) has_deleted_dir: bool,
    /// Whether the dir is the `-future` copy of a move. The partition may have left this log dir just before.
    pub(crate) is_moving_in: bool,
    /// When the topic was created again, according to the metadata log.
    pub(crate) recreated_at: Option<Timestamp>,
}

/// The directory that a partition has now.
#[derive(Debug, Clone, Copy)]
pub(crate) enum CurrentDir {
    /// It has none, or none with records.
    Absent,
    CreatedAt(i64),
}

impl PartitionPast {
    /// Checks whether the partition's dir was deleted after the checkpoint was written. File times alone do not show
    /// that, because a copy changes them. `current` inspects the present dir, and `is_copy` tells whether the log dir
    /// was copied. Both are called only if there is a sign of a deletion.
    pub(crate) fn is_checkpoint_of_deleted_dir(
        &self,
        current: impl FnOnce() -> Option<CurrentDir>,
        is_copy: impl FnOnce() -> bool,
    ) -> bool {
        let dropped_at = self.dropped_at.filter(|at| Some(*at) > self.checkpointed_at);
        let is_replaced = self.has_deleted_dir || self.is_moving_in;
        if !is_replaced && dropped_at.is_none() && self.recreated_at.is_none() {
            return false;
        }
        match current() {
            None => false,
            Some(CurrentDir::Absent) => self.has_deleted_dir || dropped_at.is_some() && !is_copy(),
            Some(CurrentDir::CreatedAt(created)) => {
                let matches_metadata_log =
                    self.recreated_at.is_some_and(|time| time.0.abs_diff(created / 1_000_000) <= CREATION_MS);
                // The entry is of an earlier dir if the present one was created after the entry was written or dropped.
                let since = if is_replaced || matches_metadata_log { self.checkpointed_at } else { dropped_at };
                since.is_some_and(|since| created > since) && !is_copy()
            }
        }
    }
}

/// Checks whether the file times show only the order in which the log dir was copied.
///
/// Kafka writes the local time into a comment of `meta.properties`. If the file has another time, a copy has set it.
/// The times are those of that file and of the high watermark checkpoint. Returns `None` without such a comment.
pub(crate) fn has_times_of_copy(meta_properties: &[u8], modified_ns: i64, watermarks_ns: i64) -> Option<bool> {
    /// Time zones differ by multiples of this many seconds.
    const ZONE_STEP: i64 = 900;
    /// How far the comment and the time of Kafka's own file can differ, in seconds.
    const TOLERANCE: i64 = 5;
    /// A checkpoint that is this many seconds newer was written after the copy.
    const LONGEST_COPY: i64 = 86_400;
    let [modified, checkpointed] = [modified_ns, watermarks_ns].map(|nanos| nanos / 1_000_000_000);
    let text = String::from_utf8_lossy(meta_properties);
    let comments = text.lines().filter(|line| line.starts_with('#'));
    // The time zone is unknown, so only the minute and the second are compared.
    let stated = comments.flat_map(str::split_whitespace).find_map(|word| {
        let (minute, second) = word.split_once(':')?.1.split_once(':')?;
        Some(60 * i64::from(minute.parse::<u8>().ok()?) + i64::from(second.parse::<u8>().ok()?))
    })?;
    let difference = (modified - stated).rem_euclid(ZONE_STEP);
    let differs = difference.min(ZONE_STEP - difference) > TOLERANCE;
    Some(differs && checkpointed - modified < LONGEST_COPY)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DROPPED: PartitionPast = PartitionPast {
        checkpointed_at: Some(10),
        dropped_at: Some(20),
        has_deleted_dir: false,
        is_moving_in: false,
        recreated_at: None,
    };

    #[test]
    fn a_dir_is_of_a_new_topic_only_if_it_is_newer_than_the_deletion() {
        let is_new = |created| DROPPED.is_checkpoint_of_deleted_dir(|| Some(CurrentDir::CreatedAt(created)), || false);
        assert_eq!([is_new(15), is_new(25)], [false, true]);
    }

    #[test]
    fn the_times_of_a_copy_prove_no_deletion() {
        for current in [CurrentDir::Absent, CurrentDir::CreatedAt(25)] {
            assert!(DROPPED.is_checkpoint_of_deleted_dir(|| Some(current), || false));
            assert!(!DROPPED.is_checkpoint_of_deleted_dir(|| Some(current), || true));
        }
    }
}
