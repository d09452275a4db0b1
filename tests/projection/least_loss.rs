//! Finds the least loss that keeps every volume of an incident at or below 80% for 7 days.
//!
//! The other files are deleted, and the best moves and the new limits apply at the first look.

use super::cluster::{Broker, Cluster, MAX_METADATA, MAX_VOLUMES, RETENTION_DELAY};
use super::host::HOUR;
use super::incidents::Incident;
use super::log::{Limits, Records};

const MAX_FILL: f64 = 0.8;
/// The samples cover 7 days, and fall on other hours each day.
const STEP: f64 = 3.5 * HOUR;
const SAMPLES: usize = 49;
const BISECTIONS: usize = 10;

/// The bytes of a partition at each sample.
type Curve = [f64; SAMPLES];

/// Returns the least loss in bytes, or `None` if no policy fits. It is 0 if the lossless ways are enough.
pub(super) fn least_loss(incident: &Incident) -> Option<f64> {
    let cluster = &incident.cluster;
    let forecast = Forecast::new(cluster);
    let original: Vec<Curve> = (cluster.partitions.iter().enumerate())
        .map(|(index, partition)| forecast.curve(index, &cluster.topics[partition.id.topic].original_limits))
        .collect();
    let fits = |curves: &[Curve]| cluster.brokers.iter().all(|broker| fits_after_moves(broker, curves));
    if fits(&original) {
        return Some(0.0);
    }
    // The share is that of the retention time. For a flood, its square scales a size limit, which can be very small.
    let largest =
        cluster.brokers.iter().flat_map(|broker| &broker.volumes).map(|volume| volume.capacity).fold(0.0, f64::max);
    let (mut fitting, mut too_mild, mut best) = (0.0_f64, 1.0, None);
    for _ in 0..BISECTIONS {
        let share = fitting.midpoint(too_mild);
        let mut curves = original.clone();
        for (index, partition) in cluster.partitions.iter().enumerate() {
            let mut limits = cluster.topics[partition.id.topic].original_limits;
            match limits.seconds {
                Some(seconds) if !incident.is_flood() => limits.seconds = Some(seconds * share),
                Some(_) if partition.id.topic == 0 => limits.bytes = Some(largest * share * share),
                _ => continue,
            }
            curves[index] = forecast.curve(index, &limits);
        }
        if fits(&curves) {
            (fitting, best) = (share, Some(curves));
        } else {
            too_mild = share;
        }
    }
    let best = best?;
    let loss = |sample: usize| original.iter().zip(&best).map(|(all, kept)| all[sample] - kept[sample]).sum();
    Some((0..SAMPLES).map(loss).fold(0.0, f64::max))
}

struct Forecast<'a> {
    cluster: &'a Cluster,
    /// The bytes that each topic gets in the step after each sample.
    offered: Vec<Curve>,
}

impl<'a> Forecast<'a> {
    fn new(cluster: &'a Cluster) -> Self {
        let time = |sample: usize| cluster.now + sample as f64 * STEP;
        let topics = cluster.topics.iter();
        let offered = topics.map(|topic| std::array::from_fn(|it| topic.offered(time(it), time(it + 1)))).collect();
        Self { cluster, offered }
    }

    fn curve(&self, partition: usize, limits: &Limits) -> Curve {
        let partition = &self.cluster.partitions[partition];
        let mut log = partition.original.clone();
        let mut now = self.cluster.now;
        let mut curve = self.offered[partition.id.topic];
        for sample in &mut curve {
            let bytes = *sample * partition.share;
            log.clean(limits, 0.0, now);
            *sample = log.bytes + bytes * RETENTION_DELAY / STEP;
            log.append(Records { bytes, first: now, last: now + STEP }, limits.segment_bytes);
            now += STEP;
        }
        curve
    }
}

/// Checks whether some moves from the overfull volumes to the others make all volumes fit.
///
/// The search looks only at the samples at which an earlier placement did not fit, because those are few.
fn fits_after_moves(broker: &Broker, curves: &[Curve]) -> bool {
    let mut space = [[0.0; SAMPLES]; MAX_VOLUMES];
    for (index, volume) in broker.volumes.iter().enumerate() {
        space[index] = [MAX_FILL * volume.capacity - if index == 0 { MAX_METADATA } else { 0.0 }; SAMPLES];
    }
    let mut left = space;
    for replica in &broker.replicas {
        subtract(&mut left[replica.volume], &curves[replica.partition]);
    }
    let mut search = Search::default();
    for (volume, left) in left.iter().enumerate().take(broker.volumes.len()) {
        if let Some(sample) = worst_overflow(left) {
            search.samples.push(sample);
            let replicas = broker.replicas.iter().filter(|replica| replica.volume == volume);
            search.movable.extend(replicas.map(|replica| (volume, &curves[replica.partition])));
        } else {
            search.destinations.push(volume);
            space[volume] = *left;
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
