//! Gives the other brokers their logs. They continue from where the recording of the real ones begins.

use std::io;

use super::Outcome;
use super::cluster::Cluster;
use super::replica::{Replica, batches, for_each_record};
use crate::client::{Client, EpochRequest, OffsetSpec};
use crate::format::record::NewRecord;
use crate::ops::cluster::connection::BlockingClient;
use crate::terms::{LeaderEpoch, Offset, Timestamp};

/// Takes the leaders and the log ends from the recording, and the records from this host's replicas.
pub(super) fn take_over(cluster: &mut Cluster, is_flooded: bool) -> Outcome {
    let live = BlockingClient::of_host(&cluster.host)?;
    live.run(copy_recording(cluster, &live.client, is_flooded))
}

async fn copy_recording(cluster: &mut Cluster, client: &Client, is_flooded: bool) -> Outcome {
    let metadata = client.metadata(None).await?;
    let local = cluster.read_local()?;
    let mut eligible = client.elr_lists(None).await?;
    for broker in &metadata.brokers {
        cluster.set_fenced(broker.id, false);
    }
    for (partition, known) in &metadata.partitions {
        let epoch = known.leader_epoch.ok_or("a leader epoch was not recorded")?;
        let (elr, last_known_elr) = eligible.remove(partition).unwrap_or_default();
        cluster.change(partition, |record| {
            (record.leader, record.leader_epoch) = (known.leader.unwrap_or(-1), epoch);
            (record.isr, record.elr) = (known.isr.clone().into(), elr.into());
            record.last_known_elr = last_known_elr.into();
        });
        let Some((leader, source)) = known.leader.zip(local.get(partition)) else { continue };
        let own_epoch = source.epochs().last().map_or(epoch, |last| last.epoch);
        let ends = client.offsets(leader, OffsetSpec::LogEnd, std::slice::from_ref(partition)).await?;
        let mut end = ends.into_values().flatten().flatten().next().ok_or("a log end was not recorded")?;
        let question = EpochRequest { partition: partition.clone(), epoch: own_epoch };
        let shared = client.epoch_ends(leader, &[question]).await.unwrap_or_default();
        let mut shared = shared.into_values().find_map(|answer| answer.ok()?.end).unwrap_or(end);
        // The flood came after the recording. This broker stayed in sync until its volume was full.
        if is_flooded {
            shared = source.end;
            end = source.end;
        }

        let mut copy = source.empty_copy(cluster.copies_dir.join(partition.to_string()))?;
        copy.copy_valid(source, shared)?;
        let producer = Producer::after(&copy);
        producer.write(&mut copy, shared, own_epoch, cluster.image.timestamp)?;
        copy.begin_epoch(epoch)?;
        producer.write(&mut copy, end, epoch, cluster.image.timestamp)?;
        cluster.copies.insert(partition.clone(), copy);
    }
    Ok(())
}

/// A producer that repeats one record.
#[derive(Default)]
pub(super) struct Producer {
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
}

impl Producer {
    /// Takes the newest record of `replica`. Repeating it leaves the state of a compacted topic as it is.
    pub(super) fn after(replica: &Replica) -> Self {
        let newest = replica.segments().into_iter().rev().find_map(|base| {
            let bytes = replica.read(base);
            let mut last = None;
            let batch = batches(&bytes).filter(|batch| !batch.header().attributes.is_control()).last()?;
            for_each_record(&batch, |record| {
                last = Some(Self { key: record.key.map(Vec::from), value: record.value.map(Vec::from) });
            });
            last
        });
        newest.unwrap_or_default()
    }

    pub(super) fn record_bytes(&self) -> u64 {
        self.key.iter().chain(&self.value).map(|bytes| bytes.len() as u64).sum()
    }

    /// Writes one batch, after which the log ends at `end`.
    pub(super) fn write(
        &self,
        replica: &mut Replica,
        end: Offset,
        epoch: LeaderEpoch,
        at: Timestamp,
    ) -> io::Result<()> {
        if end <= replica.end {
            return Ok(());
        }
        let record = |_| NewRecord { key: self.key.as_deref(), value: self.value.as_deref(), ..NewRecord::default() };
        let records = (replica.end.0..end.0).map(record);
        replica.append(records, epoch, at)?;
        replica.index()
    }
}
