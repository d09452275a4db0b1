//! Seeded incidents in which a volume of broker 0 is full, or nearly so. A flood or a burst is always on topic 0.

use std::fmt;

use super::cluster::{
    Broker, COPY_RATE, Cluster, Damage, FileKind, MAX_METADATA, MIB, OtherFile, Partition, Placement, Replica,
    ReplicaId, State, Surge, Topic, Volume,
};
use super::host::{CHECK_SECONDS, DAY, GIB, HOUR, Shape};
use super::log::{KIB, Limits, Log};
use super::random::Random;

const MIN_CAPACITY: f64 = 8.0 * GIB;
const MAX_CAPACITY: f64 = 16_384.0 * GIB;
const MAX_FLOOD_RATE: f64 = 200.0 * MIB;
const FOR_EVER: Limits =
    Limits { seconds: None, bytes: None, segment_bytes: GIB, delete_delay: super::host::DELETE_DELAY, keys: None };

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    Growth,
    /// The topics keep 14 days, and the cluster is younger than that.
    NeverFitted,
    /// The topics have grown, most replicas are on one volume, and the broker's other volumes have free space.
    Unbalanced,
    Flood,
    EndedFlood,
    /// The topics have grown, and one has a short burst at the first look.
    Burst,
    File(FileKind),
}

/// The state of broker 0 at the first look.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Symptom {
    /// The volume is 90 to 99% full.
    Tight,
    /// The volume will be full within minutes to hours.
    Filling,
    OfflineDir,
    Crashed,
    CrashLoop,
    Stopped,
}

const CAUSES: [Cause; 11] = [
    Cause::Growth,
    Cause::Growth,
    Cause::NeverFitted,
    Cause::Unbalanced,
    Cause::Flood,
    Cause::Flood,
    Cause::EndedFlood,
    Cause::Burst,
    Cause::File(FileKind::HeapDump),
    Cause::File(FileKind::Unknown),
    Cause::File(FileKind::Log),
];
const SYMPTOMS: [Symptom; 6] =
    [Symptom::Tight, Symptom::Filling, Symptom::OfflineDir, Symptom::Crashed, Symptom::CrashLoop, Symptom::Stopped];

#[derive(Debug, Clone)]
pub(super) struct Incident {
    pub(super) cause: Cause,
    pub(super) symptom: Symptom,
    /// The affected volume of broker 0.
    pub(super) volume: usize,
    /// The cluster at the first look.
    pub(super) cluster: Cluster,
}

impl Incident {
    pub(super) fn new(seed: u64) -> Self {
        let cause = CAUSES[seed as usize % CAUSES.len()];
        let mut symptom = SYMPTOMS[seed as usize % SYMPTOMS.len()];
        let is_over = matches!(cause, Cause::EndedFlood | Cause::File(FileKind::HeapDump | FileKind::Unknown));
        if is_over && symptom == Symptom::Filling {
            symptom = Symptom::Tight;
        }
        let mut random = Random(seed);
        loop {
            let mut incident = Self { cause, symptom, volume: 0, cluster: Cluster::default() };
            if incident.generate(&mut random).is_some() {
                return incident;
            }
        }
    }

    fn is_flood(&self) -> bool {
        matches!(self.cause, Cause::Flood | Cause::EndedFlood)
    }

    /// Returns `None` if a replica count, a rate or a capacity is out of range.
    fn generate(&mut self, random: &mut Random) -> Option<()> {
        self.add_brokers(random);
        self.add_topics(random);
        if self.cluster.brokers.iter().any(|broker| !(4..=14).contains(&broker.replicas.len())) {
            return None;
        }
        let size = GIB * if random.chance(0.85) { random.scale(80.0, 1_400.0) } else { random.scale(5.0, 12_000.0) };
        self.set_rates(size, random);
        self.cluster.now = random.between(100.0, 101.0) * DAY;
        let onset = self.cluster.now + random.between(8.0, 10.0) * DAY;
        let is_up = matches!(self.symptom, Symptom::Tight | Symptom::Filling);
        let downtime = if is_up { 0.0 } else { random.scale(60.0, 2.0 * HOUR) };
        self.add_cause(size, onset, onset + downtime, random)?;
        for (before, step) in [(HOUR, 4.0 * HOUR), (240.0, 420.0), (0.0, 60.0)] {
            self.cluster.leap_until(onset - before, step);
        }
        for broker in &mut self.cluster.brokers {
            broker.timer = onset + random.between(1.0, CHECK_SECONDS);
            broker.metadata = random.between(0.05, 0.9) * MAX_METADATA;
        }
        self.add_file(size, random);
        self.add_symptom(random)?;
        self.cluster.elect();
        self.cluster.run(downtime);
        self.size_other_volumes(random);
        let mut volumes = self.cluster.brokers.iter().flat_map(|broker| &broker.volumes);
        volumes.all(|volume| (MIN_CAPACITY..=MAX_CAPACITY).contains(&volume.capacity)).then_some(())
    }

    fn add_brokers(&mut self, random: &mut Random) {
        let needs_two_volumes = self.cause == Cause::Unbalanced || self.symptom == Symptom::OfflineDir;
        for index in 0..random.pick(&[1, 2, 3, 3]) {
            let count =
                random.pick(if index == 0 && needs_two_volumes { &[2, 2, 3, 4] } else { &[1, 1, 1, 2, 2, 3, 4] });
            let volumes = vec![Volume { capacity: f64::INFINITY, ..Volume::default() }; count];
            self.cluster.brokers.push(Broker { volumes, has_supervisor: random.chance(0.3), ..Broker::default() });
        }
        let count = self.cluster.brokers[0].volumes.len();
        self.volume = match self.symptom {
            Symptom::OfflineDir => 1 + random.below(count - 1),
            Symptom::Crashed | Symptom::CrashLoop => 0,
            Symptom::Tight | Symptom::Filling | Symptom::Stopped => random.below(count),
        };
    }

    /// Adds the large topics, a compacted one, and sometimes one that is kept for ever.
    fn add_topics(&mut self, random: &mut Random) {
        for index in 0..random.pick(&[2, 3, 4]) {
            let days = match self.cause {
                Cause::NeverFitted => 14.0,
                _ if index == 0 => 7.0,
                _ => random.pick(&[7.0, 7.0, 7.0, 7.0, 3.0, 1.0]),
            };
            self.add_topic(Limits { seconds: Some(days * DAY), ..FOR_EVER }, random.pick(&[1, 2, 3, 4]), random);
        }
        self.add_topic(Limits { keys: Some(0.0), ..FOR_EVER }, 1, random);
        if random.chance(0.3) {
            self.add_topic(FOR_EVER, 1, random);
        }
        self.cluster.elect();
    }

    fn add_topic(&mut self, limits: Limits, count: usize, random: &mut Random) {
        let Cluster { topics, partitions, brokers, .. } = &mut self.cluster;
        let topic = topics.len();
        let shapes = [Shape::Steady, Shape::Daily(random.between(0.2, 0.7)), Shape::Bursty(random.scale(300.0, HOUR))];
        let shape = random.pick(&shapes);
        let surge = Surge::default();
        let clients = random.pick(&[1.0, 1.0, 2.0, 8.0, 40.0]);
        topics.push(Topic {
            rate: 0.0,
            shape,
            growth: 1.0,
            grown_at: 0.0,
            surge,
            clients,
            limits,
            original_limits: limits,
        });
        let factor = random.pick(&[1, 2, 2, 3, 3]).min(brokers.len());
        let first = if topic == 0 { 0 } else { random.below(brokers.len()) };
        let weights: Vec<f64> = (0..count).map(|_| random.between(0.7, 1.3)).collect();
        let sum: f64 = weights.iter().sum();
        for (number, weight) in weights.iter().enumerate() {
            let id = ReplicaId { topic, partition: number };
            let partition = partitions.len();
            let mut placements = Vec::new();
            for copy in 0..factor {
                let index = (first + number + copy) % brokers.len();
                let broker = &mut brokers[index];
                let is_crowded = partition == 0 || (self.cause == Cause::Unbalanced && random.chance(0.6));
                let volume = if index == 0 && is_crowded { self.volume } else { random.below(broker.volumes.len()) };
                placements.push(Placement { broker: index, replica: broker.replicas.len() });
                broker.replicas.push(Replica { id, partition, volume, log: Log::default(), future: None });
            }
            partitions.push(Partition {
                id,
                share: weight / sum,
                placements,
                leader: None,
                original: Log::default(),
                start: 0.0,
            });
        }
    }

    /// Returns the share of a topic's writes that a volume gets.
    fn share(&self, topic: usize, broker: usize, volume: usize) -> f64 {
        let replicas = self.cluster.brokers[broker].replicas.iter();
        let on_volume = replicas.filter(|replica| replica.id.topic == topic && replica.volume == volume);
        on_volume.map(|replica| self.cluster.partitions[replica.partition].share).sum()
    }

    /// Sets the rates at which the affected volume holds about `size` bytes, and gives some topics a size limit.
    fn set_rates(&mut self, size: f64, random: &mut Random) {
        let large = self.cluster.topics.iter().filter(|topic| topic.limits.seconds.is_some());
        let weights: Vec<f64> = large.map(|_| random.scale(1.0, 4.0)).collect();
        let held: f64 =
            weights.iter().enumerate().map(|(topic, weight)| weight * self.share(topic, 0, self.volume)).sum();
        for (index, topic) in self.cluster.topics.iter_mut().enumerate() {
            if let Some(seconds) = topic.limits.seconds {
                let bytes = size * weights[index] / held;
                topic.rate = bytes / seconds.min(9.0 * DAY);
                if index > 0 && random.chance(0.2) {
                    let partitions =
                        self.cluster.partitions.iter().filter(|partition| partition.id.topic == index).count();
                    topic.limits.bytes = Some((0.8 * bytes / partitions as f64).round());
                    topic.limits.seconds = random.pick(&[None, Some(seconds)]);
                }
            } else {
                topic.rate = size * random.between(0.002, 0.01) / (7.0 * DAY);
                topic.limits.keys = topic.limits.keys.map(|_| (size / 1_000.0).min(GIB / 4.0));
            }
            topic.original_limits = topic.limits;
        }
    }

    /// Changes the load. The volume reaches its state at `onset`, which is before the first look if it has filled.
    fn add_cause(&mut self, size: f64, onset: f64, first_look: f64, random: &mut Random) -> Option<()> {
        if matches!(self.cause, Cause::Growth | Cause::Unbalanced | Cause::Burst) {
            let growth = random.between(1.3, 2.5);
            let grown_at = onset - random.between(1.0, 5.0) * DAY;
            for topic in &mut self.cluster.topics {
                (topic.growth, topic.grown_at) = (growth, grown_at);
            }
        }
        if self.is_flood() {
            let seconds = random.scale(600.0, 2.0 * DAY - 2.0 * HOUR);
            let rate = size * random.between(0.45, 1.5) / self.share(0, 0, self.volume) / seconds;
            if rate > MAX_FLOOD_RATE {
                return None;
            }
            let until = if self.cause == Cause::Flood { f64::MAX } else { onset - random.scale(60.0, 6.0 * HOUR) };
            self.cluster.topics[0].surge = Surge { rate, from: until.min(onset) - seconds, until };
        }
        if self.cause == Cause::Burst {
            let topic = &mut self.cluster.topics[0];
            let seconds = random.between(10.0, 120.0);
            let from = first_look - seconds * random.between(0.2, 0.9);
            topic.surge =
                Surge { rate: topic.rate * topic.growth * random.between(2.0, 19.0), from, until: from + seconds };
        }
        Some(())
    }

    fn add_file(&mut self, size: f64, random: &mut Random) {
        let Cause::File(kind) = self.cause else { return };
        let now = self.cluster.now;
        let bytes = size * random.between(0.15, 0.8);
        let age = random.scale(HOUR, 3.0 * DAY).max(bytes / COPY_RATE);
        let mut file = OtherFile { kind, bytes, rate: bytes / age, created: now - age, modified: now };
        if kind != FileKind::Log {
            (file.rate, file.modified) = (0.0, file.created + bytes / COPY_RATE / 2.0);
        }
        self.cluster.brokers[0].volumes[self.volume].files.push(file);
    }

    /// Chooses the capacity of the affected volume, and brings the broker into its state.
    fn add_symptom(&mut self, random: &mut Random) -> Option<()> {
        let now = self.cluster.now;
        let used = self.cluster.brokers[0].used()[self.volume];
        let capacity = match self.symptom {
            Symptom::Tight => used / random.between(0.9, 0.99),
            Symptom::Filling => {
                let mut later = self.cluster.clone();
                later.leap_until(now + random.scale(300.0, 6.0 * HOUR), DAY);
                later.brokers[0].used()[self.volume]
            }
            Symptom::Stopped => used + random.pick(&[108.0 * KIB, 108.0 * KIB, 900.0 * KIB, 40.0 * MIB]),
            Symptom::OfflineDir | Symptom::Crashed | Symptom::CrashLoop => used,
        };
        if capacity < used {
            return None;
        }
        let broker = &mut self.cluster.brokers[0];
        broker.volumes[self.volume].capacity = capacity;
        match self.symptom {
            Symptom::Tight | Symptom::Filling => {}
            Symptom::Stopped => (broker.state, broker.since) = (State::Stopped, now),
            Symptom::OfflineDir => broker.fail(self.volume, now),
            Symptom::Crashed | Symptom::CrashLoop => {
                broker.has_supervisor = self.symptom == Symptom::CrashLoop;
                broker.fail(self.volume, now);
                if random.chance(0.5) {
                    broker.damage.clear();
                }
            }
        }
        if !broker.is_running() && random.chance(0.3) {
            broker.damage.push(Damage::BrokenCheckpoint);
        }
        broker.has_lost_settings = !broker.is_running() && random.chance(0.2);
        Some(())
    }

    fn size_other_volumes(&mut self, random: &mut Random) {
        let affected = self.cluster.brokers[0].volumes[self.volume].capacity;
        let surge = self.cluster.topics[0].surge;
        let flooded = surge.rate * (self.cluster.now.min(surge.until) - surge.from);
        for broker in 0..self.cluster.brokers.len() {
            let used = self.cluster.brokers[broker].used();
            for (volume, used) in used.into_iter().enumerate().take(self.cluster.brokers[broker].volumes.len()) {
                if broker == 0 && volume == self.volume {
                    continue;
                }
                let is_tight = broker > 0 && random.chance(0.15);
                let mut capacity = used / if is_tight { random.between(0.8, 0.95) } else { random.between(0.35, 0.7) };
                if self.is_flood() {
                    // The flood is the only cause, so the volume has space for the ordinary load.
                    capacity = capacity.max((used - flooded * self.share(0, broker, volume)) / 0.7);
                }
                if broker == 0 && self.cause == Cause::Unbalanced {
                    capacity = capacity.max(affected * random.between(0.8, 1.5));
                }
                let smallest = MIN_CAPACITY.max(affected * random.between(0.1, 0.3));
                self.cluster.brokers[broker].volumes[volume].capacity = capacity.max(smallest);
            }
        }
    }
}

impl fmt::Display for Incident {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cause, symptom, volume, cluster } = self;
        writeln!(out, "{cause:?}, {symptom:?} on volume {volume} of broker 0")?;
        for (index, topic) in cluster.topics.iter().enumerate() {
            let Topic { shape, growth, surge, limits, .. } = topic;
            write!(
                out,
                "  t{index}: {:.3} MiB/s by {} clients, {shape:.1?}, {limits:.0?}",
                topic.rate / MIB,
                topic.clients
            )?;
            if *growth > 1.0 {
                write!(out, ", times {growth:.2} for {:.1} days", (cluster.now - topic.grown_at) / DAY)?;
            }
            if surge.rate > 0.0 {
                let until = (surge.until - cluster.now).min(7.0 * DAY);
                write!(
                    out,
                    ", plus {:.1} MiB/s from {:.0} s to {until:.0} s",
                    surge.rate / MIB,
                    surge.from - cluster.now
                )?;
            }
            writeln!(out)?;
        }
        for (index, broker) in cluster.brokers.iter().enumerate() {
            writeln!(
                out,
                "  broker {index}: {:?} {:?}, lost settings: {}",
                broker.state, broker.damage, broker.has_lost_settings
            )?;
            for (number, volume) in broker.volumes.iter().enumerate() {
                let percent = 100.0 * broker.used()[number] / volume.capacity;
                write!(out, "    volume {number}: {percent:.1}% of {:.1} GiB; in GiB:", volume.capacity / GIB)?;
                for Replica { id, log, .. } in broker.replicas.iter().filter(|replica| replica.volume == number) {
                    write!(out, " t{}-{}={:.1}", id.topic, id.partition, log.bytes / GIB)?;
                }
                for file in &volume.files {
                    write!(out, " {:?}={:.1}", file.kind, file.bytes / GIB)?;
                }
                writeln!(out)?;
            }
        }
        Ok(())
    }
}
