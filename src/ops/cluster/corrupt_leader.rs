//! Recognizes a follower that cannot catch up, because its leader serves a corrupt batch.
//!
//! The leader sends its bytes without checking them, and the follower rejects the whole response. So krescue fetches what
//! a stalled follower would fetch next, and checks it in the same way.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::client::{Client, ClientError, KafkaError};
use crate::format::batch::{FrameEnd, frame};
use crate::format::record_batch::{BatchHeader, crc_matches};
use crate::observe::cluster::{Cause, InSyncIn, ReplicaRow};
use crate::terms::{LeaderEpoch, Offset, TopicPartition};

/// The bytes of one fetch: four times the default of `replica.fetch.max.bytes`.
const FETCH_BYTES: i32 = 4 << 20;
/// At most this many fetches are sent in one period, because a restarted broker can have thousands of idle followers.
const FETCHES_PER_PERIOD: usize = 16;
/// A result is kept for this long. After that the leader is asked again, because it may have been repaired.
const PERIOD: Duration = Duration::from_mins(1);
const CORRUPT_MESSAGE: KafkaError = KafkaError(2);

/// What was found in the leaders' batches lately.
#[derive(Debug, Default)]
pub(super) struct LeaderChecks {
    /// The time of each check and the corrupt offset, by partition, leader, leader epoch and fetch offset.
    results: BTreeMap<CheckKey, (Instant, Option<Offset>)>,
}

type CheckKey = (TopicPartition, i32, Option<LeaderEpoch>, Offset);

impl LeaderChecks {
    /// Gives each stalled follower whose leader has a corrupt batch that cause, instead of the symptoms.
    pub(super) async fn explain(&mut self, client: &Client, rows: impl Iterator<Item = &mut ReplicaRow>) {
        self.results.retain(|_, (at, _)| at.elapsed() < PERIOD);
        for row in rows.filter(|row| is_stalled(row)) {
            let (Some(leader), Some(from)) = (row.leader, row.log_end) else {
                continue;
            };
            let key = (row.partition.clone(), leader, row.leader_epoch, from);
            if !self.results.contains_key(&key) && self.results.len() < FETCHES_PER_PERIOD {
                let fetched = client.fetch_uncommitted(leader, &row.partition, from, FETCH_BYTES);
                let found = match fetched.await {
                    Ok(fetched) => first_corrupt(&fetched.records, from, row.leader_epoch),
                    Err(ClientError::Refused { code, .. }) if code == CORRUPT_MESSAGE => Some(from),
                    Err(_) => None,
                };
                self.results.insert(key.clone(), (Instant::now(), found));
            }
            if let Some(&(_, Some(offset))) = self.results.get(&key) {
                row.causes.retain(|cause| !matches!(cause, Cause::StandsStill { .. }));
                row.causes.insert(0, Cause::LeaderCorrupt { leader, offset });
                row.in_sync_in = InSyncIn::Never;
            }
        }
    }
}

/// Checks whether a follower lags and has fetched nothing since the previous sample, for no known reason.
fn is_stalled(row: &ReplicaRow) -> bool {
    let has = |is_it: fn(&Cause) -> bool| row.causes.iter().any(is_it);
    // A throttled follower pauses between its fetches.
    let is_idle =
        row.records_per_s.is_some_and(|rate| rate <= 0.0) && !has(|cause| matches!(cause, Cause::Throttled { .. }));
    row.catches_up() && (is_idle || has(|cause| matches!(cause, Cause::StandsStill { .. })))
}

/// Returns about the offset of the first batch in a response that a follower would reject.
fn first_corrupt(mut records: &[u8], from: Offset, leader_epoch: Option<LeaderEpoch>) -> Option<Offset> {
    let mut previous: Option<BatchHeader> = None;
    while !records.is_empty() {
        let expected = previous.map_or(from, |previous| previous.next_offset());
        let size = match frame(records, records.len() as u64) {
            // Messages of magic 0 and 1 are not checked, and cannot follow a newer batch.
            Ok(framed) if framed.is_legacy() => return previous.map(|_| expected),
            Ok(framed) => usize::try_from(framed.size).ok()?,
            // A response may end inside a batch, but its first batch is always complete.
            Err(FrameEnd::EndOfLog) if previous.is_some() => return None,
            Err(_) => return Some(expected),
        };
        let (batch, rest) = records.split_at_checked(size)?;
        let Some(header) = BatchHeader::decode(batch) else {
            return Some(expected);
        };
        if !crc_matches(batch) {
            return Some(expected);
        }
        // No checksum covers the base offset and the leader epoch.
        let goes_back = previous.is_some_and(|previous| {
            header.base_offset < expected || header.partition_leader_epoch < previous.partition_leader_epoch
        });
        if goes_back || leader_epoch.is_some_and(|epoch| header.partition_leader_epoch > epoch) {
            return Some(expected);
        }
        (previous, records) = (Some(header), rest);
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::record_batch::{Attributes, HEADER_LEN, encode_batch};
    use crate::terms::{ProducerEpoch, ProducerId, Timestamp};

    const BATCH: usize = HEADER_LEN + 20;

    /// Returns three batches of ten offsets each, from offset 100 on.
    fn response() -> Vec<u8> {
        let batch = |base| {
            let header = BatchHeader {
                base_offset: Offset(base),
                batch_length: 0,
                partition_leader_epoch: LeaderEpoch(3),
                magic: 2,
                crc: 0,
                attributes: Attributes(0),
                last_offset_delta: 9,
                base_timestamp: Timestamp(1),
                max_timestamp: Timestamp(1),
                producer_id: ProducerId(-1),
                producer_epoch: ProducerEpoch(-1),
                base_sequence: -1,
                records_count: 10,
            };
            encode_batch(&header, &[7; 20])
        };
        [100, 110, 120].map(batch).concat()
    }

    fn check(records: &[u8]) -> Option<i64> {
        first_corrupt(records, Offset(100), Some(LeaderEpoch(3))).map(|offset| offset.0)
    }

    #[test]
    fn a_response_that_ends_inside_a_later_batch_is_valid() {
        let records = response();
        for len in BATCH..=records.len() {
            assert_eq!(check(&records[..len]), None, "{len}");
        }
        assert_eq!(check(&[]), None);
    }

    #[test]
    fn damage_to_any_part_of_a_batch_is_found() {
        // The base offset, the length, the leader epoch, the magic, the checksum and a record.
        for (at, value) in [(7, 105), (11, 3), (15, 64), (16, 0), (17, 1), (70, 0)] {
            let mut records = response();
            records[BATCH + at] = if records[BATCH + at] == value { !value } else { value };
            let found = check(&records).unwrap_or_else(|| panic!("byte {at}"));
            assert!((100..=110).contains(&found), "byte {at}: {found}");
        }
    }
}
