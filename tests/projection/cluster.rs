//! A model of a small cluster whose volumes can fill, with Kafka's default timers. It uses none of krescue's code.

use std::collections::BTreeSet;

use super::host::{CHECK_SECONDS, DELETE_DELAY, Shape};
use super::log::{KIB, Limits, Log, Records};

pub(super) const MIB: f64 = 1_024.0 * KIB;
pub(super) const MAX_VOLUMES: usize = 4;
/// The rate at which a broker's catch-up, or its move, gains on the source.
pub(super) const COPY_RATE: f64 = 100.0 * MIB;
pub(super) const METADATA_RATE: f64 = 200.0;
pub(super) const MAX_METADATA: f64 = 100.0 * MIB;
/// The longest time for which a segment stays on disk after it has passed a limit.
pub(super) const RETENTION_DELAY: f64 = CHECK_SECONDS + DELETE_DELAY;
const FIRST_CHECK_SECONDS: f64 = 30.0;
const RESTART_SECONDS: f64 = 60.0;

/// A further steady rate between two times.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Surge {
    pub(super) rate: f64,
    pub(super) from: f64,
    pub(super) until: f64,
}

#[derive(Debug, Clone)]
pub(super) struct Topic {
    pub(super) rate: f64,
    pub(super) shape: Shape,
    /// The rate is multiplied by `growth` from the time `grown_at` on.
    pub(super) growth: f64,
    pub(super) grown_at: f64,
    pub(super) surge: Surge,
    /// The number of client ids that write to it.
    pub(super) clients: f64,
    pub(super) limits: Limits,
    pub(super) original_limits: Limits,
}

impl Topic {
    /// Returns the bytes that the producer offers between two times. It drops what Kafka does not accept.
    pub(super) fn offered(&self, from: f64, to: f64) -> f64 {
        let grown = self.shape.seconds(self.grown_at.clamp(from, to));
        let seconds = grown - self.shape.seconds(from) + self.growth * (self.shape.seconds(to) - grown);
        self.rate * seconds.max(0.0) + self.surge.rate * (to.min(self.surge.until) - from.max(self.surge.from)).max(0.0)
    }
}

/// Names a partition, and so its replica on a given broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ReplicaId {
    pub(super) topic: usize,
    pub(super) partition: usize,
}

/// The indexes of a replica in `Cluster::brokers` and `Broker::replicas`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Placement {
    pub(super) broker: usize,
    pub(super) replica: usize,
}

#[derive(Debug, Clone)]
pub(super) struct Partition {
    pub(super) id: ReplicaId,
    /// The partition's share of the topic's writes.
    pub(super) share: f64,
    pub(super) placements: Vec<Placement>,
    pub(super) leader: Option<Placement>,
    /// The log that the original settings would keep. A real host does not show it.
    pub(super) original: Log,
    /// The position before which its records were deleted on request.
    pub(super) start: f64,
}

/// The copy that a move on a running broker writes.
#[derive(Debug, Clone, Copy)]
pub(super) struct FutureReplica {
    pub(super) volume: usize,
    pub(super) bytes: f64,
}

#[derive(Debug, Clone)]
pub(super) struct Replica {
    pub(super) id: ReplicaId,
    /// The index in `Cluster::partitions`.
    pub(super) partition: usize,
    pub(super) volume: usize,
    pub(super) log: Log,
    pub(super) future: Option<FutureReplica>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FileKind {
    HeapDump,
    Unknown,
    Log,
}

/// A file that is not Kafka's.
#[derive(Debug, Clone, Copy)]
pub(super) struct OtherFile {
    pub(super) kind: FileKind,
    pub(super) bytes: f64,
    pub(super) rate: f64,
    pub(super) created: f64,
    pub(super) modified: f64,
}

/// Files that Kafka has renamed, and removes at the time `due` or at its next startup.
#[derive(Debug, Clone, Copy)]
pub(super) struct Deleted {
    pub(super) bytes: f64,
    pub(super) due: f64,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Volume {
    pub(super) capacity: f64,
    /// When the volume filled, if the broker has not started since.
    pub(super) offline_since: Option<f64>,
    pub(super) files: Vec<OtherFile>,
    pub(super) deleted: Vec<Deleted>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum State {
    #[default]
    Running,
    /// The broker was shut down cleanly, or has been recovered.
    Stopped,
    Crashed,
    /// The broker has crashed, and a supervisor tries to start it every minute.
    CrashLoop,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Damage {
    BrokenCheckpoint,
    TornTail,
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Broker {
    pub(super) state: State,
    /// When the broker last started or went down.
    pub(super) since: f64,
    pub(super) has_supervisor: bool,
    /// Whether its metadata log was emptied, so that no file has the settings of the topics until it runs again.
    pub(super) has_lost_settings: bool,
    pub(super) damage: Vec<Damage>,
    pub(super) volumes: Vec<Volume>,
    pub(super) replicas: Vec<Replica>,
    /// The bytes of the metadata log, which is on the first volume.
    pub(super) metadata: f64,
    /// The time of the next retention check, or of the supervisor's next attempt.
    pub(super) timer: f64,
    /// How often a volume has gone offline.
    pub(super) failures: usize,
}

impl Broker {
    pub(super) fn is_running(&self) -> bool {
        matches!(self.state, State::Running)
    }

    pub(super) fn serves(&self, volume: usize) -> bool {
        self.is_running() && self.volumes[volume].offline_since.is_none()
    }

    /// Returns the used bytes of each volume.
    pub(super) fn used(&self) -> [f64; MAX_VOLUMES] {
        let mut used = [self.metadata, 0.0, 0.0, 0.0];
        for replica in &self.replicas {
            used[replica.volume] += replica.log.bytes;
            if let Some(future) = replica.future {
                used[future.volume] += future.bytes;
            }
        }
        for (index, volume) in self.volumes.iter().enumerate() {
            for file in &volume.files {
                used[index] += file.bytes;
            }
            for deleted in &volume.deleted {
                used[index] += deleted.bytes;
            }
        }
        used
    }

    pub(super) fn free(&self, volume: usize) -> f64 {
        (self.volumes[volume].capacity - self.used()[volume]).max(0.0)
    }

    /// Returns the free bytes that a startup needs on a volume.
    pub(super) fn startup_bytes(&self, volume: usize) -> f64 {
        let replicas = self.replicas.iter().filter(|replica| replica.volume == volume).count();
        (64.0 + 12.0 * replicas as f64) * KIB
    }

    pub(super) fn start(&mut self, now: f64) -> Result<(), &'static str> {
        if self.damage.contains(&Damage::BrokenCheckpoint) {
            return Err("the startup fails on the broken checkpoint");
        }
        self.volumes.iter_mut().for_each(|volume| volume.deleted.clear());
        if (0..self.volumes.len()).any(|volume| self.free(volume) < self.startup_bytes(volume)) {
            return Err("the startup fails on a full volume");
        }
        self.volumes.iter_mut().for_each(|volume| volume.offline_since = None);
        self.damage.clear();
        self.has_lost_settings = false;
        self.state = State::Running;
        self.since = now;
        self.timer = now + FIRST_CHECK_SECONDS;
        Ok(())
    }

    /// Takes a full volume offline. The broker dies without its first volume.
    pub(super) fn fail(&mut self, volume: usize, now: f64) {
        self.volumes[volume].offline_since = Some(now);
        self.failures += 1;
        if volume == 0 {
            self.state = if self.has_supervisor { State::CrashLoop } else { State::Crashed };
            self.since = now;
            self.timer = now + RESTART_SECONDS;
            self.damage.push(Damage::TornTail);
        }
    }

    /// Returns the index of the replica that is being moved. Kafka moves one at a time.
    fn moving(&self) -> Option<(usize, FutureReplica)> {
        for (index, replica) in self.replicas.iter().enumerate() {
            if let Some(future) = replica.future
                && self.serves(replica.volume)
                && self.serves(future.volume)
            {
                return Some((index, future));
            }
        }
        None
    }

    fn next_event(&self, now: f64) -> f64 {
        let mut next = if matches!(self.state, State::Running | State::CrashLoop) { self.timer } else { f64::MAX };
        for (index, volume) in self.volumes.iter().enumerate() {
            if let Some(deleted) = volume.deleted.first()
                && self.serves(index)
            {
                next = next.min(deleted.due);
            }
        }
        if let Some((index, future)) = self.moving() {
            next = next.min(now + 1.0 + (self.replicas[index].log.bytes - future.bytes).max(0.0) / COPY_RATE);
        }
        next
    }

    fn finish_move(&mut self, now: f64) {
        let Some((index, future)) = self.moving() else { return };
        let replica = &mut self.replicas[index];
        if future.bytes >= replica.log.bytes - KIB {
            self.volumes[replica.volume].deleted.push(Deleted { bytes: replica.log.bytes, due: now + DELETE_DELAY });
            replica.volume = future.volume;
            replica.future = None;
            replica.log.mark_copied(now);
        }
    }
}

/// What one broker writes in a step.
#[derive(Default)]
struct Writes {
    /// The replicas that catch up, and the bytes that each of them fetches.
    fetches: Vec<(usize, f64)>,
    moved: f64,
    metadata: f64,
    /// All new bytes of each volume.
    volumes: [f64; MAX_VOLUMES],
}

/// What the cluster writes until the time `end`.
struct Step {
    end: f64,
    partitions: Vec<f64>,
    brokers: Vec<Writes>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Cluster {
    pub(super) now: f64,
    pub(super) topics: Vec<Topic>,
    /// The partitions, ordered by topic and number.
    pub(super) partitions: Vec<Partition>,
    pub(super) brokers: Vec<Broker>,
    /// The bytes a second that each client id may write to each broker.
    pub(super) quota: Option<f64>,
    /// Whether an operator has stopped all producers.
    pub(super) is_paused: bool,
    /// The most bytes that were ever missing, compared with the original settings.
    pub(super) peak_loss: f64,
    /// The bytes of each topic that are missing now.
    pub(super) losses: Vec<f64>,
    /// When a replica first deleted a record that the original settings keep.
    pub(super) first_loss: Option<(f64, ReplicaId)>,
}

impl Cluster {
    pub(super) fn replica(&self, placement: Placement) -> &Replica {
        &self.brokers[placement.broker].replicas[placement.replica]
    }

    pub(super) fn leader_log(&self, replica: &Replica) -> Option<&Log> {
        Some(&self.replica(self.partitions[replica.partition].leader?).log)
    }

    /// Checks whether a replica has the partition's newest record.
    pub(super) fn is_caught_up(&self, replica: &Replica) -> bool {
        replica.log.end() >= self.partitions[replica.partition].original.end() - KIB
    }

    /// Returns the bytes that a replica has to fetch, or 0 if the partition has no leader.
    pub(super) fn backlog(&self, replica: &Replica) -> f64 {
        self.leader_log(replica).map_or(0.0, |leader| leader.bytes_after(replica.log.end()))
    }

    /// Replaces the leaders that are down. Only a replica that is caught up is elected.
    pub(super) fn elect(&mut self) {
        for index in 0..self.partitions.len() {
            let partition = &self.partitions[index];
            let can_lead = |placement: &Placement| {
                let replica = self.replica(*placement);
                self.brokers[placement.broker].serves(replica.volume) && self.is_caught_up(replica)
            };
            let leader =
                partition.leader.filter(can_lead).or_else(|| partition.placements.iter().copied().find(can_lead));
            self.partitions[index].leader = leader;
        }
    }

    /// Runs from event to event. A volume goes offline at the moment when it fills.
    pub(super) fn run(&mut self, seconds: f64) {
        let end = self.now + seconds;
        while self.now < end {
            let next = self
                .brokers
                .iter()
                .fold(self.next_load_change(end), |next, broker| next.min(broker.next_event(self.now)));
            let step = self.step_until_full(next.max(self.now));
            self.write(&step);
            let mut has_changed = false;
            for index in 0..self.brokers.len() {
                has_changed |= self.handle_events(index);
            }
            if has_changed {
                self.elect();
            }
            self.measure_loss();
        }
    }

    /// Runs in steps of `seconds` with one retention check each, and lets the volumes overflow.
    ///
    /// Returns the first time, broker and volume at which Kafka's real timers would have let a volume fill.
    pub(super) fn leap_until(&mut self, end: f64, seconds: f64) -> Option<(f64, usize, usize)> {
        let mut first_full = None;
        while self.now < end {
            let step = self.step(self.next_load_change(end.min(self.now + seconds)));
            // Only a flood gets a shorter delay, and it has nearly all of the writes.
            let delay = self.topics.iter().map(|topic| topic.limits.delete_delay).fold(DELETE_DELAY, f64::min);
            let delayed_share = (CHECK_SECONDS + delay) / (step.end - self.now);
            self.write(&step);
            for (index, writes) in step.brokers.iter().enumerate() {
                self.brokers[index].finish_move(self.now);
                self.check_retention(index);
                let broker = &mut self.brokers[index];
                broker.volumes.iter_mut().for_each(|volume| volume.deleted.clear());
                let used = broker.used();
                for (number, volume) in broker.volumes.iter().enumerate() {
                    if used[number] + writes.volumes[number] * delayed_share >= volume.capacity {
                        first_full.get_or_insert((self.now, index, number));
                    }
                }
            }
            self.measure_loss();
        }
        first_full
    }

    /// Checks whether a move or a catch-up is making progress.
    pub(super) fn is_copying(&self) -> bool {
        self.step(self.now + 1.0).brokers.iter().any(|writes| writes.moved > 0.0 || !writes.fetches.is_empty())
    }

    /// Shortens a step so that it ends when a surge begins or ends. Only topic 0 has surges.
    fn next_load_change(&self, mut next: f64) -> f64 {
        let Surge { from, until, .. } = self.topics[0].surge;
        for time in [from, until] {
            if time > self.now {
                next = next.min(time);
            }
        }
        next
    }

    /// Returns the step until `end`, or until the moment at which the first online volume fills.
    fn step_until_full(&self, end: f64) -> Step {
        let used: Vec<[f64; MAX_VOLUMES]> = self.brokers.iter().map(Broker::used).collect();
        let overflows = |step: &Step| {
            self.brokers.iter().enumerate().any(|(index, broker)| {
                let needed = |volume: usize| used[index][volume] + step.brokers[index].volumes[volume];
                (0..broker.volumes.len())
                    .any(|volume| needed(volume) > broker.volumes[volume].capacity && broker.serves(volume))
            })
        };
        let mut step = self.step(end);
        if overflows(&step) {
            let mut fitting = self.now;
            while step.end - fitting > 1e-5 {
                let shorter = self.step(fitting.midpoint(step.end));
                if overflows(&shorter) {
                    step = shorter;
                } else {
                    fitting = shorter.end;
                }
            }
        }
        step
    }

    /// Returns the bytes a second that the quota allows a topic. Each of its leaders grants it to each client id.
    pub(super) fn allowed_rate(&self, topic: usize) -> f64 {
        let partitions = self.partitions.iter().filter(|partition| partition.id.topic == topic);
        let leaders: BTreeSet<usize> = partitions.filter_map(|partition| Some(partition.leader?.broker)).collect();
        self.quota.map_or(f64::MAX, |rate| rate * self.topics[topic].clients * leaders.len().max(1) as f64)
    }

    /// Returns the log start offset that a replica learns from its leader.
    pub(super) fn leader_start(&self, replica: &Replica) -> f64 {
        self.leader_log(replica).map_or(0.0, Log::start).max(self.partitions[replica.partition].start)
    }

    fn step(&self, end: f64) -> Step {
        let seconds = end - self.now;
        let mut step = Step { end, partitions: Vec::with_capacity(self.partitions.len()), brokers: Vec::new() };
        let mut topic_bytes = 0.0;
        for partition in &self.partitions {
            if partition.id.partition == 0 {
                topic_bytes = self.topics[partition.id.topic].offered(self.now, end);
                if self.is_paused {
                    topic_bytes = 0.0;
                } else if self.quota.is_some() {
                    topic_bytes = topic_bytes.min(self.allowed_rate(partition.id.topic) * seconds);
                }
            }
            step.partitions.push(if partition.leader.is_some() { topic_bytes * partition.share } else { 0.0 });
        }
        for broker in &self.brokers {
            step.brokers.push(self.writes(broker, &step.partitions, seconds));
        }
        step
    }

    fn writes(&self, broker: &Broker, partitions: &[f64], seconds: f64) -> Writes {
        let mut writes = Writes::default();
        if !broker.is_running() {
            return writes;
        }
        let mut backlog = 0.0;
        for (index, replica) in broker.replicas.iter().enumerate() {
            if broker.serves(replica.volume) {
                writes.volumes[replica.volume] += partitions[replica.partition];
                if !self.is_caught_up(replica) && self.leader_log(replica).is_some() {
                    let bytes = self.backlog(replica);
                    writes.fetches.push((index, bytes));
                    backlog += bytes;
                }
            }
        }
        for (index, bytes) in &mut writes.fetches {
            let replica = &broker.replicas[*index];
            *bytes *= (COPY_RATE * seconds / backlog).min(1.0);
            writes.volumes[replica.volume] += *bytes;
            *bytes += partitions[replica.partition];
        }
        if let Some((index, future)) = broker.moving() {
            let replica = &broker.replicas[index];
            let missing = (replica.log.bytes - future.bytes).max(0.0);
            writes.moved = missing.min(COPY_RATE * seconds) + partitions[replica.partition];
            writes.volumes[future.volume] += writes.moved;
        }
        writes.metadata = (METADATA_RATE * seconds).min(MAX_METADATA - broker.metadata);
        writes.volumes[0] += writes.metadata;
        for (index, volume) in broker.volumes.iter().enumerate() {
            for file in &volume.files {
                writes.volumes[index] += file.rate * seconds;
            }
        }
        writes
    }

    fn write(&mut self, step: &Step) {
        for (partition, &bytes) in self.partitions.iter_mut().zip(&step.partitions) {
            let topic = &self.topics[partition.id.topic];
            let records = Records { bytes, first: self.now, last: step.end };
            let end = partition.original.end();
            for placement in &partition.placements {
                let broker = &mut self.brokers[placement.broker];
                let replica = &broker.replicas[placement.replica];
                if broker.serves(replica.volume) && replica.log.end() >= end - KIB {
                    broker.replicas[placement.replica].log.append(records, topic.limits.segment_bytes);
                }
            }
            partition.original.append(records, topic.original_limits.segment_bytes);
            partition.original.clean(&topic.original_limits, 0.0, step.end);
        }
        for (index, writes) in step.brokers.iter().enumerate() {
            for &(number, bytes) in &writes.fetches {
                let mut log = std::mem::take(&mut self.brokers[index].replicas[number].log);
                let replica = &self.brokers[index].replicas[number];
                let segment_bytes = self.topics[replica.id.topic].limits.segment_bytes;
                log.fetch(self.leader_log(replica).unwrap(), bytes, segment_bytes, step.end);
                self.brokers[index].replicas[number].log = log;
            }
            let broker = &mut self.brokers[index];
            broker.metadata += writes.metadata;
            if let Some((number, future)) = broker.moving() {
                broker.replicas[number].future = Some(FutureReplica { bytes: future.bytes + writes.moved, ..future });
            }
            for volume in 0..broker.volumes.len() {
                if let Some(growing) = broker.volumes[volume].files.iter().position(|file| file.rate > 0.0) {
                    let free = broker.free(volume);
                    let file = &mut broker.volumes[volume].files[growing];
                    file.bytes += free.min(file.rate * (step.end - self.now));
                    file.modified = step.end.min(self.now + free / file.rate);
                }
            }
        }
        self.now = step.end;
    }

    /// Handles a broker's full volumes and timers. Returns whether a volume went offline or came back.
    fn handle_events(&mut self, index: usize) -> bool {
        let now = self.now;
        let broker = &mut self.brokers[index];
        if broker.state == State::CrashLoop && now >= broker.timer {
            broker.timer = now + RESTART_SECONDS;
            return broker.start(now).is_ok();
        }
        let failures = broker.failures;
        let used = broker.used();
        for number in (0..broker.volumes.len()).rev() {
            if !broker.serves(number) {
                continue;
            }
            if used[number] > broker.volumes[number].capacity - KIB {
                broker.fail(number, now);
            } else {
                broker.volumes[number].deleted.retain(|deleted| deleted.due > now);
            }
        }
        broker.finish_move(now);
        if broker.is_running() && now >= broker.timer {
            self.check_retention(index);
        }
        self.brokers[index].failures > failures
    }

    fn check_retention(&mut self, index: usize) {
        self.brokers[index].timer = self.now + CHECK_SECONDS;
        for number in 0..self.brokers[index].replicas.len() {
            let broker = &self.brokers[index];
            let replica = &broker.replicas[number];
            if !broker.serves(replica.volume) {
                continue;
            }
            let leader_start = self.leader_start(replica);
            let broker = &mut self.brokers[index];
            let replica = &mut broker.replicas[number];
            let limits = &self.topics[replica.id.topic].limits;
            let bytes = replica.log.clean(limits, leader_start, self.now);
            if bytes > 0.0 {
                broker.volumes[replica.volume].deleted.push(Deleted { bytes, due: self.now + limits.delete_delay });
                if let Some(future) = &mut replica.future {
                    future.bytes = future.bytes.min(replica.log.bytes);
                }
            }
        }
    }

    /// Compares the shortest replica of each partition with the log that the original settings would keep.
    pub(super) fn measure_loss(&mut self) {
        self.losses = vec![0.0; self.topics.len()];
        for partition in &self.partitions {
            let limits = &self.topics[partition.id.topic].original_limits;
            let mut start = 0.0_f64;
            for placement in &partition.placements {
                let log = &self.brokers[placement.broker].replicas[placement.replica].log;
                let Some(newest) = log.deleted_until else { continue };
                start = start.max(log.start());
                let is_expired = limits.seconds.is_some_and(|seconds| self.now - newest > seconds - 1.0)
                    || limits.bytes.is_some_and(|bytes| partition.original.end() - log.start() > bytes - KIB);
                if !is_expired {
                    self.first_loss.get_or_insert((self.now, partition.id));
                }
            }
            self.losses[partition.id.topic] +=
                (start - partition.original.start()).max(0.0).min(partition.original.bytes);
        }
        self.peak_loss = self.peak_loss.max(self.losses.iter().sum());
    }
}
