//! Finds the least loss with which no volume of an incident fills in the next hours. It knows the future.
//!
//! The other files are deleted, and the best moves and the loss apply at the first look. A continuing flood gets a
//! size limit. Otherwise, the partitions of the overfull volumes lose their oldest records once: those of a flood that
//! has ended, or else the same share of each topic's time. A topic whose loss would not help loses nothing.

use super::cluster::{Broker, Cluster, MAX_METADATA, MAX_VOLUMES, Partition, RETENTION_DELAY};
use super::incidents::{Cause, Incident};
use super::log::{Limits, Records};

/// A move fills its destination at most this far.
const MAX_DESTINATION: f64 = 0.8;
const SAMPLES: usize = 49;
const BISECTIONS: usize = 12;

/// The bytes of a partition at each sample.
type Curve = [f64; SAMPLES];

/// Checks whether the lossless ways keep each volume at or below the share `fill` for `seconds`.
pub(super) fn fits_without_loss(incident: &Incident, seconds: f64, fill: f64) -> bool {
    let original = Forecast::new(&incident.cluster, seconds).original();
    incident.cluster.brokers.iter().all(|broker| fits_after_moves(broker, &original, fill))
}

/// Returns the least loss in bytes, or `None` if no policy fits. It is 0 if the lossless ways are enough.
pub(super) fn least_loss(incident: &Incident, seconds: f64) -> Option<f64> {
    let cluster = &incident.cluster;
    let forecast = Forecast::new(cluster, seconds);
    let original = forecast.original();
    let fits = |curves: &[Curve]| cluster.brokers.iter().all(|broker| fits_after_moves(broker, curves, 1.0));
    if fits(&original) {
        return Some(0.0);
    }
    let is_on_overfull_volume = |partition: &Partition| {
        partition.placements.iter().any(|placement| {
            let left = space_left(&cluster.brokers[placement.broker], &original, 1.0);
            worst_overflow(&left[cluster.replica(*placement).volume]).is_some()
        })
    };
    let is_cut: Vec<bool> = cluster.partitions.iter().map(is_on_overfull_volume).collect();
    let largest =
        cluster.brokers.iter().flat_map(|broker| &broker.volumes).map(|volume| volume.capacity).fold(0.0, f64::max);
    let mut fitting = 0.0_f64;
    let mut too_mild = 1.0;
    let mut best = None;
    for _ in 0..BISECTIONS {
        let share = fitting.midpoint(too_mild);
        let mut curves = original.clone();
        for (index, partition) in cluster.partitions.iter().enumerate() {
            let limits = cluster.topics[partition.id.topic].original_limits;
            // The square scales a size limit, which can be very small.
            let by_size = Limits { bytes: Some(largest * share * share), ..limits };
            let by_time = Limits { seconds: limits.seconds.map(|seconds| seconds * share), ..limits };
            curves[index] = match incident.cause {
                Cause::Flood | Cause::EndedFlood if partition.id.topic > 0 => continue,
                Cause::Flood => forecast.curve(index, &by_size, &by_size),
                _ if !is_cut[index] => continue,
                Cause::EndedFlood => forecast.curve(index, &by_size, &limits),
                _ => forecast.curve(index, &by_time, &limits),
            };
        }
        if fits(&curves) {
            (fitting, best) = (share, Some(curves));
        } else {
            too_mild = share;
        }
    }
    let mut best = best?;
    for topic in 0..cluster.topics.len() {
        let mut sparing = best.clone();
        for (index, _) in cluster.partitions.iter().enumerate().filter(|(_, partition)| partition.id.topic == topic) {
            sparing[index] = original[index];
        }
        if fits(&sparing) {
            best = sparing;
        }
    }
    let loss = |sample: usize| original.iter().zip(&best).map(|(all, kept)| all[sample] - kept[sample]).sum();
    Some((0..SAMPLES).map(loss).fold(0.0, f64::max))
}

struct Forecast<'a> {
    cluster: &'a Cluster,
    /// The seconds between two samples.
    step: f64,
    /// The bytes that each topic gets in the step after each sample.
    offered: Vec<Curve>,
}

impl<'a> Forecast<'a> {
    fn new(cluster: &'a Cluster, seconds: f64) -> Self {
        let step = seconds / (SAMPLES - 1) as f64;
        let time = |sample: usize| cluster.now + sample as f64 * step;
        let topics = cluster.topics.iter();
        let offered =
            topics.map(|topic| std::array::from_fn(|step| topic.offered(time(step), time(step + 1)))).collect();
        Self { cluster, step, offered }
    }

    fn original(&self) -> Vec<Curve> {
        let limits =
            self.cluster.partitions.iter().map(|partition| &self.cluster.topics[partition.id.topic].original_limits);
        limits.enumerate().map(|(index, limits)| self.curve(index, limits, limits)).collect()
    }

    /// Returns the size of a partition that is cut to the `first` limits now, and then has the other `limits`.
    fn curve(&self, partition: usize, first: &Limits, limits: &Limits) -> Curve {
        let partition = &self.cluster.partitions[partition];
        let mut log = partition.original.clone();
        let mut now = self.cluster.now;
        log.clean(first, 0.0, now);
        let mut curve = self.offered[partition.id.topic];
        for sample in &mut curve {
            let bytes = *sample * partition.share;
            log.clean(limits, 0.0, now);
            *sample = log.bytes + bytes * RETENTION_DELAY / self.step;
            log.append(Records { bytes, first: now, last: now + self.step }, limits.segment_bytes);
            now += self.step;
        }
        curve
    }
}

/// Returns the bytes that each volume has left below the share `fill` of its size.
fn space_left(broker: &Broker, curves: &[Curve], fill: f64) -> [Curve; MAX_VOLUMES] {
    let mut left = [[0.0; SAMPLES]; MAX_VOLUMES];
    for (index, volume) in broker.volumes.iter().enumerate() {
        left[index] = [fill * volume.capacity - if index == 0 { MAX_METADATA } else { 0.0 }; SAMPLES];
    }
    for replica in &broker.replicas {
        subtract(&mut left[replica.volume], &curves[replica.partition]);
    }
    left
}

/// Checks whether some moves from the overfull volumes to the others make all volumes fit.
///
/// The search looks only at the samples at which an earlier placement did not fit, because those are few.
fn fits_after_moves(broker: &Broker, curves: &[Curve], fill: f64) -> bool {
    let mut space = space_left(broker, curves, fill);
    let for_moves = space_left(broker, curves, MAX_DESTINATION);
    let mut search = Search::default();
    for volume in 0..broker.volumes.len() {
        if let Some(sample) = worst_overflow(&space[volume]) {
            search.samples.push(sample);
            for replica in broker.replicas.iter().filter(|replica| replica.volume == volume) {
                search.movable.push((volume, &curves[replica.partition]));
                subtract(&mut space[volume], &curves[replica.partition].map(|bytes| -bytes));
            }
        } else if worst_overflow(&for_moves[volume]).is_none() {
            search.destinations.push(volume);
            space[volume] = for_moves[volume];
        }
    }
    let Some(&first) = search.samples.first() else { return true };
    search.movable.sort_by(|a, b| b.1[first].total_cmp(&a.1[first]));
    loop {
        let mut chosen = Vec::new();
        if !search.place(&mut space.clone(), &mut chosen) {
            return false;
        }
        let mut left = space;
        for (&volume, (_, curve)) in chosen.iter().zip(&search.movable) {
            subtract(&mut left[volume], curve);
        }
        match left.iter().filter_map(worst_overflow).find(|sample| !search.samples.contains(sample)) {
            Some(sample) => search.samples.push(sample),
            None => return true,
        }
    }
}

fn subtract(space: &mut Curve, curve: &Curve) {
    let mut sample = 0;
    // A `for` loop is several times slower here in an unoptimized build.
    while sample < SAMPLES {
        space[sample] -= curve[sample];
        sample += 1;
    }
}

fn worst_overflow(space: &Curve) -> Option<usize> {
    let mut worst = 0;
    for sample in 1..SAMPLES {
        if space[sample] < space[worst] {
            worst = sample;
        }
    }
    (space[worst] < 0.0).then_some(worst)
}

#[derive(Default)]
struct Search<'a> {
    samples: Vec<usize>,
    /// The volume and the curve of each replica on an overfull volume, largest first.
    movable: Vec<(usize, &'a Curve)>,
    destinations: Vec<usize>,
}

impl Search<'_> {
    /// Chooses a volume for each replica after those in `chosen`. Returns whether all of them fit.
    fn place(&self, space: &mut [Curve; MAX_VOLUMES], chosen: &mut Vec<usize>) -> bool {
        let Some(&(home, curve)) = self.movable.get(chosen.len()) else { return true };
        for &volume in [home].iter().chain(&self.destinations) {
            if self.samples.iter().any(|&sample| curve[sample] > space[volume][sample]) {
                continue;
            }
            self.samples.iter().for_each(|&sample| space[volume][sample] -= curve[sample]);
            chosen.push(volume);
            if self.place(space, chosen) {
                return true;
            }
            chosen.pop();
            self.samples.iter().for_each(|&sample| space[volume][sample] += curve[sample]);
        }
        false
    }
}
