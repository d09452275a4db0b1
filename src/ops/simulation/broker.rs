//! The simulated broker of this host, from its startup to its shutdown.

use std::fs;
use std::path::Path;

use super::cluster::Cluster;
use super::peers::Producer;
use super::replica::{Replica, date};
use super::startup::Startup;
use super::{Outcome, Script};
use crate::client::Address;
use crate::disk::{LogDirLock, RealStorage, VolumeSpace, files};
use crate::engine::{
    AcknowledgedCut, BrokerActivity, Confirmed, JobOutcome, JobSpec, PlanStore, StoredPlan, Who, apply_here, plan_here,
};
use crate::format::clean_shutdown;
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, DELETED_SUFFIX, DirName, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT, METADATA_TOPIC,
    RECOVERY_POINT_CHECKPOINT,
};
use crate::format::metadata_record::encode;
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::record::NewRecord;
use crate::observe::BootReport;
use crate::observe::server_log::{BootEnd, BootPhase};
use crate::ops::clock;
use crate::plan::{HandOver, OnLoss};
use crate::terms::{Offset, Timestamp, TopicPartition};

/// How many replicas outside the ISR fetch a segment in one tick. More would catch up too fast to be watched.
const FETCHES_PER_TICK: usize = 2;
/// The records that the producer writes to each partition in one tick.
pub(super) const RECORDS_PER_TICK: u32 = 40;
const NO_OP_RECORD: [u8; 4] = [1, 20, 0, 0];

pub(super) struct Broker {
    locks: Vec<LogDirLock>,
    startup: Option<Startup>,
    metadata: Replica,
    producers: Vec<(TopicPartition, Producer)>,
    /// The bytes that a quota still allows the producers to write.
    allowance: f64,
}

impl Broker {
    pub(super) fn start(cluster: &Cluster, script: Script) -> Outcome<Self> {
        let host = &cluster.host;
        let mut dirs = host.log_dirs.iter().map(|dir| dir.join(format!("{METADATA_TOPIC}-0")));
        let found = dirs.find(|dir| dir.is_dir()).zip(host.topics().image.as_ref());
        let (dir, image) = found.ok_or("the metadata log is missing")?;
        let recovery = recover(cluster, HandOver::None, Vec::new())?;
        let locks = host.log_dirs.iter().map(|dir| LogDirLock::acquire(&RealStorage, dir)).collect::<Result<_, _>>()?;
        for dir in &host.log_dirs {
            tidy(dir, Timestamp(image.timestamp.0.min(clock::now().0) - script.file_age_ms))?;
        }
        let busy = cluster.copies.iter().filter(|copy| Some(copy.0.topic.as_str()) == script.busy_topic);
        Ok(Self {
            locks,
            startup: Some(Startup::new(&recovery.plan, &host.launch, script.recovery_time)),
            metadata: Replica { dir, start: Offset::ZERO, end: image.next_offset },
            producers: busy.map(|(partition, copy)| (partition.clone(), Producer::after(copy))).collect(),
            allowance: 0.0,
        })
    }

    /// Returns the last report of a startup that `end` interrupts.
    pub(super) fn interrupted(&self, end: BootEnd) -> Option<BootReport> {
        Some(BootReport { phase: BootPhase::Ended, end: Some(end), ..self.startup.as_ref()?.report() })
    }

    /// Does the work of one tick, and returns the progress of a startup.
    pub(super) fn work(&mut self, cluster: &mut Cluster) -> Outcome<Option<BootReport>> {
        let report = self.startup.as_ref().map(Startup::report);
        match &report {
            Some(BootReport { end: None, .. }) => return Ok(report),
            Some(_) => open(cluster)?,
            None => self.produce(cluster)?,
        }
        follow(cluster)?;
        write_checkpoints(cluster)?;
        self.write_metadata(cluster)?;
        self.startup = None;
        Ok(report)
    }

    pub(super) fn stop(mut self, cluster: &mut Cluster) -> Outcome {
        if self.startup.is_some() {
            return Ok(());
        }
        let written = write_checkpoints(cluster);
        cluster.fence();
        written?;
        self.write_metadata(cluster)?;
        recover(cluster, HandOver::Clean, self.locks)?;
        let epoch = cluster.image.broker(cluster.id).map_or(-1, |broker| broker.broker_epoch);
        for dir in &cluster.host.log_dirs {
            replace(&dir.join(CLEAN_SHUTDOWN_MARKER), &clean_shutdown::encode(epoch), clock::now())?;
        }
        Ok(())
    }

    fn produce(&mut self, cluster: &mut Cluster) -> Outcome {
        let record_bytes: u64 = self.producers.iter().map(|producer| producer.1.record_bytes()).sum();
        let bytes = f64::from(u32::try_from(record_bytes)? * RECORDS_PER_TICK);
        let quota =
            cluster.image.quotas().filter_map(|quota| quota.1.get("producer_byte_rate").copied()).reduce(f64::min);
        self.allowance += quota.map_or(bytes, |rate| bytes.min(rate * super::TICK.as_secs_f64()));
        if self.producers.is_empty() || self.allowance < bytes {
            return Ok(());
        }
        self.allowance -= bytes;
        let config = cluster.config();
        let now = clock::now();
        for (partition, producer) in &self.producers {
            if let Some((copy, known)) = cluster.copies.get_mut(partition).zip(cluster.image.partition(partition)) {
                copy.roll_if_over(u64::try_from(config.of(&partition.topic).0.segment_bytes.value)?, now)?;
                let end = copy.end.plus(RECORDS_PER_TICK.into());
                producer.write(copy, end, known.leader_epoch, now)?;
            }
        }
        Ok(())
    }

    fn write_metadata(&mut self, cluster: &mut Cluster) -> Outcome {
        if !cluster.unwritten.is_empty() {
            // A rebuilt metadata log is only a snapshot.
            if self.metadata.segments().is_empty() {
                self.metadata.roll(clock::now())?;
            }
            // A record is dated by the batch before it, which a real controller has written a moment ago.
            let no_op = NewRecord { value: Some(&NO_OP_RECORD), ..NewRecord::default() };
            self.metadata.append(std::iter::once(no_op), cluster.image.epoch, clock::now())?;
            let records =
                cluster.unwritten.iter().map(|record| NewRecord { value: Some(record), ..NewRecord::default() });
            self.metadata.append(records, cluster.image.epoch, clock::now())?;
            cluster.unwritten.clear();
            cluster.image.next_offset = self.metadata.end;
        }
        Ok(())
    }
}

/// Has the engine recover the logs as Kafka would. It takes the `locks` over, and keeps its records apart from the user's.
fn recover(cluster: &Cluster, hand_over: HandOver, locks: Vec<LogDirLock>) -> Outcome<StoredPlan> {
    let mut spec = cluster.host.spec(cluster.host.context());
    (spec.hand_over, spec.beside, spec.damage_state_dir) = (hand_over, BrokerActivity::Nobody, None);
    // Kafka does not check its logs when it shuts down.
    spec.decisions.others = if locks.is_empty() { OnLoss::LikeKafka } else { OnLoss::Leave };
    spec.salvage.acknowledged = AcknowledgedCut::default();
    let state_dir = cluster.copies_dir.with_file_name("simulation");
    files::create_dir_all(&state_dir, 0o700)?;
    let stored = PlanStore::new(&state_dir).save(plan_here(&RealStorage, &spec)?)?;
    let job = JobSpec::of(&stored, clock::now(), Who::named("kafka"), Confirmed::ByHash);
    drop(locks);
    match apply_here(&RealStorage, &state_dir, &stored, &job, drop) {
        JobOutcome::Refused { cause } | JobOutcome::Failed { cause } => Err(cause.into()),
        JobOutcome::Done | JobOutcome::DoneButLeft { .. } | JobOutcome::Stopped => Ok(stored),
    }
}

/// Opens the logs at the end of a startup, and registers the broker.
fn open(cluster: &mut Cluster) -> Outcome {
    let markers = cluster.host.log_dirs.iter().map(|dir| dir.join(CLEAN_SHUTDOWN_MARKER));
    markers.filter(|marker| marker.exists()).try_for_each(|marker| files::remove_file(&marker))?;
    cluster.local = cluster.read_local()?;
    let emptiest = cluster.host.log_dirs.iter().max_by_key(|dir| VolumeSpace::of(dir).map_or(0, |space| space.free));
    let emptiest = emptiest.ok_or("no log dir is usable")?;
    for (partition, leader) in &cluster.copies {
        let found = cluster.local.remove(partition);
        let mut replica = found.map_or_else(|| leader.empty_copy(emptiest.join(partition.to_string())), Ok)?;
        replica.drop_divergent(leader)?;
        if replica.segments().is_empty() {
            replica.fetch(leader, clock::now())?;
        }
        cluster.local.insert(partition.clone(), replica);
    }
    if cluster.image.broker(cluster.id).is_none() {
        let own = cluster
            .addresses()
            .into_iter()
            .find(|listener| listener.1 == cluster.id)
            .ok_or("the broker has no listener")?;
        let address = Address::parse(&own.0)?;
        cluster.commit(encode::registration(cluster.id, cluster.image.next_offset.0, &address.host, address.port));
    }
    cluster.set_fenced(cluster.id, false);
    let led: Vec<_> =
        cluster.local.keys().filter(|partition| !cluster.copies.contains_key(partition)).cloned().collect();
    for partition in &led {
        cluster.join(partition);
    }
    cluster.schedule_retention();
    Ok(())
}

/// Deletes what Kafka deletes at startup. Files that are ahead of the demo's clock count as `written` then.
fn tidy(dir: &Path, written: Timestamp) -> Outcome {
    let now = clock::now();
    for entry in fs::read_dir(dir)?.flatten() {
        let path = entry.path();
        let name = entry.file_name();
        let metadata = entry.metadata()?;
        let name = name.to_string_lossy();
        match DirName::parse(&name) {
            DirName::Delete(_) if metadata.is_dir() => files::remove_dir_all(&path)?,
            _ if metadata.is_dir() => tidy(&path, written)?,
            _ if name.ends_with(DELETED_SUFFIX) => files::remove_file(&path)?,
            _ if metadata.is_file() && jiff::Timestamp::try_from(metadata.modified()?)?.as_millisecond() > now.0 => {
                date(&files::edit(&path)?, written)?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// Fetches from the leaders, and joins the ISR of each partition that has caught up.
fn follow(cluster: &mut Cluster) -> Outcome {
    let mut fetches = 0..FETCHES_PER_TICK;
    let mut caught_up = Vec::new();
    for (partition, replica) in &mut cluster.local {
        let Some(leader) = cluster.copies.get(partition) else { continue };
        let is_in_sync = cluster.image.partition(partition).is_some_and(|state| state.isr.contains(&cluster.id));
        if !is_in_sync && fetches.next().is_none() {
            continue;
        }
        if replica.end < leader.end || replica.start < leader.start {
            // A simulated volume refuses no write by itself.
            if VolumeSpace::of(&replica.dir)?.free == 0 {
                return Err(format!("the volume of {} is full", replica.dir.display()).into());
            }
            replica.fetch(leader, clock::now())?;
        }
        caught_up.extend((!is_in_sync && replica.end == leader.end).then(|| partition.clone()));
    }
    for partition in &caught_up {
        cluster.join(partition);
    }
    Ok(())
}

fn write_checkpoints(cluster: &Cluster) -> Outcome {
    for dir in &cluster.host.log_dirs {
        let write = |name: &str, offset: fn(&Replica) -> Offset| {
            let here = cluster.local.iter().filter(|local| local.1.dir.starts_with(dir));
            let entries = here.map(|(partition, replica)| (partition.clone(), offset(replica))).collect();
            replace(&dir.join(name), &OffsetCheckpoint::new(entries).encode(), clock::now())
        };
        write(HIGH_WATERMARK_CHECKPOINT, |replica| replica.end)?;
        write(LOG_START_CHECKPOINT, |replica| replica.start)?;
        write(RECOVERY_POINT_CHECKPOINT, |replica| replica.segment_of(replica.end))?;
    }
    Ok(())
}

/// Replaces a small file through a temporary one with Kafka's name for it.
pub(super) fn replace(path: &Path, bytes: &[u8], at: Timestamp) -> Outcome {
    if !fs::read(path).is_ok_and(|current| current == bytes) {
        let new = path.with_extension("tmp");
        files::write(&new, bytes)?;
        files::rename(&new, path)?;
    }
    Ok(date(&files::edit(path)?, at)?)
}
