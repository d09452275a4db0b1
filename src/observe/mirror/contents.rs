//! Fetches the contents of MirrorMaker 2's internal topics from their leaders.

use std::ops::Range;

use super::read::{add_finding, tail_start};
use crate::client::{Client, ClientError, ClusterMetadata, Fetched};
use crate::format::batch::{HEADER_UP_TO_MAGIC, frame};
use crate::mirror::{ClusterFacts, CommittedRecords, Content, GROUPS_TOPIC, InternalTopic, Thinning};
use crate::terms::{Offset, TopicPartition};

/// The fetch size in bytes. A larger batch is still returned whole.
const FETCH_BYTES: i32 = 4 << 20;
/// The number of offsets read from the end of a heartbeats topic. Only the newest heartbeat of a flow matters, and a
/// user's topic may have the same name.
const MAX_HEARTBEAT_OFFSETS: i64 = 100_000;

/// Reads every internal topic of MirrorMaker 2 and Connect. Group offsets come from the coordinators instead.
///
/// # Errors
///
/// Never fails: an unreadable partition becomes a finding, and the records read so far are kept.
pub(super) async fn read_contents(
    client: &Client,
    described: &ClusterMetadata,
    thinning: Thinning,
    facts: &mut ClusterFacts,
) -> Result<(), ClientError> {
    for (partition, known) in &described.partitions {
        if partition.topic == GROUPS_TOPIC {
            continue;
        }
        let topic = InternalTopic::of(&partition.topic);
        let (Some(topic), Some(leader)) = (topic, known.leader) else {
            continue;
        };
        let Some(log) = facts.log(&partition.topic, partition.partition) else {
            continue;
        };
        let start = log.log_start_offset;
        let end = log.log_end_offset;
        let from = match topic {
            InternalTopic::Heartbeats => tail_start(start, end, MAX_HEARTBEAT_OFFSETS),
            _ => start,
        };
        let reader = read_content(client, topic, thinning, leader, partition, from..end).await;
        if let Some(error) = reader.error {
            let text = format!("could not be read to its end: {}", error.in_one_line());
            add_finding(facts, partition.to_string(), text);
        }
        for text in reader.left_out {
            add_finding(facts, partition.to_string(), text);
        }
        let content = reader.content;
        if topic != InternalTopic::Heartbeats
            && let Some(error) = &content.first_error
        {
            let text = format!(
                "{} of {} records could not be decoded; first error: {error}",
                content.undecodable, content.records
            );
            add_finding(facts, partition.to_string(), text);
        }
        let logs = facts.logs.get_mut(&partition.topic);
        if let Some(log) = logs.and_then(|logs| logs.get_mut(&partition.partition)) {
            log.content = Some(content);
        }
    }
    Ok(())
}

/// Reads the offsets `range` of a partition of `topic`. The records read before an error are kept.
pub(super) async fn read_content(
    client: &Client,
    topic: InternalTopic,
    thinning: Thinning,
    leader: i32,
    partition: &TopicPartition,
    range: Range<Offset>,
) -> Reader {
    let mut reader = Reader {
        content: Content::new(topic, thinning),
        records: CommittedRecords::of_broker(),
        left_out: vec![],
        error: None,
    };
    let from = range.start.0;
    let to = range.end.0;
    reader.error = reader.read(client, leader, partition, range).await.err();
    tracing::debug!(
        target: "mirror",
        %partition,
        leader,
        from,
        to,
        records = reader.content.records,
        undecodable = reader.content.undecodable,
        skipped_batches = reader.left_out.len(),
        error = reader.error.as_ref().map(ClientError::in_one_line),
        "Read an internal partition."
    );
    reader
}

/// The records read from one partition.
pub(super) struct Reader {
    pub(super) content: Content,
    records: CommittedRecords,
    left_out: Vec<String>,
    pub(super) error: Option<ClientError>,
}

impl Reader {
    /// Reads the offsets `range`, stopping early at the last stable offset.
    async fn read(
        &mut self,
        client: &Client,
        leader: i32,
        partition: &TopicPartition,
        range: Range<Offset>,
    ) -> Result<(), ClientError> {
        let mut next = range.start;
        while next < range.end {
            let fetched = client.fetch(leader, partition, next, FETCH_BYTES).await?;
            for (producer, first_offset) in &fetched.aborted {
                self.records.is_to_abort(*producer, *first_offset);
            }
            let before = next;
            next = next.max(self.take(&fetched, next));
            if next == before {
                // No progress: this is the last stable offset, or compaction has removed the rest.
                return Ok(());
            }
        }
        Ok(())
    }

    /// Consumes the complete batches of a response. Returns the offset after the last one.
    fn take(&mut self, fetched: &Fetched, from: Offset) -> Offset {
        let mut rest = &fetched.records[..];
        let mut next = from;
        while rest.len() >= HEADER_UP_TO_MAGIC {
            let Ok(framed) = frame(rest, rest.len() as u64) else {
                break;
            };
            let size = usize::try_from(framed.size).unwrap_or(usize::MAX);
            let Some((batch, after)) = rest.split_at_checked(size) else {
                break;
            };
            let content = &mut self.content;
            let taken = self.records.push(framed, batch, &mut |record| {
                // The first batch may start before the requested offset.
                if record.offset >= from {
                    content.push(record);
                }
            });
            if let Err(text) = taken {
                let text = format!("skipped the batch at offset {}: {text}", framed.offset);
                self.left_out.push(text);
            }
            next = next.max(framed.offset.plus(1)).max(self.records.log_end_offset().unwrap_or(next));
            rest = after;
        }
        next
    }
}
