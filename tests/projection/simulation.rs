//! Judges the projection, and node_exporter's alert, on seeded hosts whose future is known.
//!
//! Each host runs twice. The first run shows its usage, from which the size of its volume is chosen. The second one is
//! inspected. `cargo test --lib simulated_hosts -- --include-ignored --nocapture` prints the figures.
//!
//! The volumes have 8 GiB to 16 TiB, with Kafka's default segments and timers, and steady, daily and bursty topics. The
//! baseline alert fires if a volume is over 60% full, and its last 6 hours have predicted for an hour that it is full
//! in 24 hours.
#![expect(clippy::doc_markdown, reason = "node_exporter is a name")]

use std::ops::Range;

use super::host::{CHECK_SECONDS, DAY, GIB, HOUR, Keys, Policy, Shape, SimulatedVolume, Topic};
use super::observer::{FILE, Observer};
use super::random::Random;
use crate::plan::volumes::{Pressure, UsageCause, VolumeOutlook};

const HOSTS: u64 = 1_000;
/// These further hosts have a large compacted topic.
const COMPACTED_HOSTS: u64 = 600;
/// The number of evenly spread moments at which a host is inspected.
const MOMENTS: u32 = 12;

/// What happens to a host. Those up to `GrowthThatFits` stay under 85%, and the others fill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Nothing,
    Burst,
    ReplacedDisk,
    Move,
    /// A large compacted topic overwrites the same keys.
    FixedKeys,
    NewKeysThatFit,
    GrowthThatFits,
    Growth,
    Flood,
    OtherFile,
    DeadCleaner,
    LargeMove,
    /// All or some records of a large compacted topic have new keys.
    NewKeys,
}

use Event::{
    Burst, DeadCleaner, FixedKeys, Flood, Growth, GrowthThatFits, LargeMove, Move, NewKeys, NewKeysThatFit, Nothing,
    OtherFile, ReplacedDisk,
};
const EVENTS: [Event; 10] =
    [Nothing, Burst, ReplacedDisk, Move, GrowthThatFits, Growth, Flood, OtherFile, DeadCleaner, LargeMove];
const COMPACTED_EVENTS: [Event; 4] = [FixedKeys, NewKeys, NewKeysThatFit, NewKeys];

impl Random {
    /// Returns a topic of about `bytes`, which keeps one of these numbers of `days`.
    fn topic(&mut self, bytes: f64, is_steady: bool, days: &[f64]) -> Topic {
        let count = self.between(1.0, (bytes / GIB / 2.0).clamp(1.5, 5.0)) as usize;
        let weights: Vec<f64> = (0..count).map(|_| self.between(0.7, 1.3)).collect();
        let shapes = [Shape::Steady, Shape::Daily(self.between(0.2, 0.7)), Shape::Bursty(self.scale(300.0, HOUR))];
        let shape = if is_steady { Shape::Steady } else { self.pick(&shapes) };
        let kept = self.pick(days) * DAY;
        let policy =
            if self.between(0.0, 1.0) < 0.15 { Policy::Size(bytes / count as f64) } else { Policy::Time(kept) };
        Topic::new(bytes / kept, shape, policy, &weights)
    }

    /// Returns a compacted topic that gets about `bytes` in a week.
    fn compacted_topic(&mut self, bytes: f64, event: Event, is_steady: bool) -> Topic {
        let topic = self.topic(bytes, is_steady, &[7.0]);
        let mixed = self.between(0.2, 0.9);
        let new_share = if event == FixedKeys { 0.0 } else { self.pick(&[1.0, mixed]) };
        let reused = bytes / topic.partitions.len() as f64 / self.scale(10.0, 1_000.0);
        Topic { policy: Policy::Compact(Keys { new_share, reused }), ..topic }
    }
}

struct Case {
    event: Event,
    is_steady: bool,
    /// The host at the moment of the event, and at the end of the first run.
    start: SimulatedVolume,
    end: SimulatedVolume,
    /// How long the burst or the copy takes, or the volume until it is full.
    seconds: f64,
    capacity: f64,
}

impl Case {
    /// Returns `None` if the volume is not between 8 GiB and 16 TiB, or was over 85% before the event.
    fn new(event: Event, days: &[f64], random: &mut Random) -> Option<Self> {
        let size = random.scale(3.0, 12_000.0) * GIB;
        let is_steady = random.between(0.0, 1.0) < 0.5;
        let weights: Vec<f64> = (0..random.pick(&[2, 3, 4])).map(|_| random.scale(1.0, 4.0)).collect();
        let sum: f64 = weights.iter().sum();
        let mut topics: Vec<Topic> =
            weights.iter().map(|weight| random.topic(size * weight / sum, is_steady, days)).collect();
        let seconds = match event {
            Nothing | FixedKeys | NewKeysThatFit | GrowthThatFits => DAY,
            Burst => random.scale(2.0, 600.0),
            ReplacedDisk | Move | LargeMove => (size / random.scale(2e7, 4e8)).clamp(120.0, 12.0 * HOUR),
            Flood | OtherFile => random.scale(600.0, 2.0 * DAY),
            Growth | DeadCleaner | NewKeys => random.scale(DAY, 5.0 * DAY),
        };
        let rate = size * random.between(0.3, 1.5) / seconds;
        let compacted = if event == DeadCleaner { rate } else { size / 50.0 / DAY };
        topics.push(Topic::new(
            compacted,
            Shape::Steady,
            Policy::Compact(Keys::fixed((size / 200.0).min(GIB))),
            &[1.0],
        ));
        if COMPACTED_EVENTS.contains(&event) {
            topics.insert(0, random.compacted_topic(size, event, is_steady));
        }
        let mut host = SimulatedVolume::new(random.between(100.0, 101.0) * DAY, topics);
        host.run_until(host.now + random.between(8.0, 15.0) * DAY, HOUR);
        host.usage.clear();
        host.run(8.0 * HOUR);
        let now = host.now;
        match event {
            Nothing | FixedKeys | NewKeysThatFit | NewKeys => {}
            // At 85%, this is under 5% of the free space.
            Burst => host.topics[0].extra = host.used() * random.between(0.001, 0.008) / seconds,
            ReplacedDisk => {
                host.topics.iter_mut().for_each(|topic| topic.copy(now, seconds));
                host.usage.clear();
            }
            Move | LargeMove => {
                let mut moved = Topic { is_moved: true, ..host.topics[0].clone() };
                moved.copy(now, if event == Move { seconds } else { seconds * 1.3 });
                host.topics.push(moved);
            }
            Growth | GrowthThatFits => {
                let factor = random.between(1.3, 2.5);
                host.topics.iter_mut().for_each(|topic| topic.rate *= factor);
            }
            Flood => host.topics[0].extra = rate,
            OtherFile => host.file_rate = rate,
            DeadCleaner => host.topics.last_mut()?.policy = Policy::DeadCleaner,
        }
        let mut case = Self { event, is_steady, end: host.clone(), start: host.clone(), seconds, capacity: 0.0 };
        if case.fills() {
            case.run(&mut host, seconds);
            case.capacity = host.peak(now) - (host.peak(now) - case.start.used()) * random.between(0.0, 0.2);
            case.seconds = host.usage.iter().find(|sample| sample.1 >= case.capacity)?.0 - now;
        } else {
            case.run(&mut host, if is_steady || event == GrowthThatFits { 15.0 } else { 3.0 } * DAY);
            case.capacity = host.peak(0.0) / random.between(0.6, 0.85);
        }
        case.end = host;
        let is_valid = (8.0..=16_384.0).contains(&(case.capacity / GIB)) && case.start.peak(0.0) < 0.85 * case.capacity;
        is_valid.then_some(case)
    }

    fn fills(&self) -> bool {
        self.event > GrowthThatFits
    }

    /// Runs `host` until `elapsed` seconds after the event.
    fn run(&self, host: &mut SimulatedVolume, elapsed: f64) {
        host.run_until(self.start.now + elapsed.min(self.seconds), (self.seconds / 50.0).min(CHECK_SECONDS));
        if self.event == Burst && elapsed >= self.seconds {
            host.topics[0].extra = 0.0;
        }
        host.run_until(self.start.now + elapsed, CHECK_SECONDS);
    }

    /// Returns the latest time after the event at which an alarm is early enough.
    fn deadline(&self) -> f64 {
        (self.seconds - 12.0 * HOUR).max(self.seconds / 2.0)
    }

    /// Returns what a dashboard that was opened at the event says, and when.
    fn inspect(&self) -> Vec<(f64, Pressure)> {
        let (span, count) = if self.fills() { (self.deadline(), MOMENTS / 2) } else { (2.0 * DAY, MOMENTS) };
        let mut times: Vec<f64> =
            (0..=count).map(|moment| 1.0 + (span - 1.0) * f64::from(moment) / f64::from(count)).collect();
        if matches!(self.event, Burst | ReplacedDisk | Move) {
            times.extend([0.3, 0.9, 1.01, 1.2, 2.0].map(|share| 1.0 + self.seconds * share));
            times.sort_unstable_by(f64::total_cmp);
        }
        let mut host = self.start.clone();
        let mut observer = Observer::new(self.capacity);
        let inspect = |elapsed: f64| {
            self.run(&mut host, elapsed);
            (elapsed, observer.inspect(&host))
        };
        times.into_iter().map(inspect).collect()
    }

    fn has_right_cause(&self, pressure: &Pressure) -> bool {
        match (self.event, pressure.fastest().map(|share| &share.cause)) {
            (Flood | NewKeys, Some(UsageCause::Topic(name))) => name == "t0",
            (OtherFile, Some(UsageCause::File(path))) => path.as_os_str() == FILE,
            (Growth, Some(UsageCause::Topic(_)))
            | (DeadCleaner, Some(UsageCause::DeadCleaner(_)))
            | (LargeMove, Some(UsageCause::Move)) => true,
            _ => false,
        }
    }

    /// Returns the usage and the slope of a straight line through the 6 hours before `time`, as `predict_linear` does.
    fn trend(&self, time: f64) -> (f64, f64) {
        let usage = &self.end.usage;
        let at = |age: f64| {
            Some((-age, usage.get(usage.partition_point(|sample| sample.0 <= time - age).checked_sub(1)?)?.1))
        };
        let points: Vec<(f64, f64)> = (0..=24).filter_map(|step| at(f64::from(step) * 900.0)).collect();
        let mean = |of: fn(&(f64, f64)) -> f64| points.iter().map(of).sum::<f64>() / points.len() as f64;
        let x = mean(|point| point.0);
        let y = mean(|point| point.1);
        let slope = (mean(|point| point.0 * point.1) - x * y) / (mean(|point| point.0 * point.0) - x * x).max(1.0);
        (y - slope * x, slope)
    }

    /// Checks whether node_exporter's alert fires within `seconds`: over 60%, and full in 24 h, for one hour.
    fn exporter_fires(&self, seconds: f64) -> bool {
        let mut since = None;
        let mut last = 0.0;
        for &(time, used) in
            self.end.usage.iter().filter(|sample| (-HOUR..=seconds).contains(&(sample.0 - self.start.now)))
        {
            if time - last >= 900.0 {
                let (level, slope) = self.trend(time);
                since =
                    (used > 0.6 * self.capacity && level + slope * DAY > self.capacity).then(|| since.unwrap_or(time));
                last = time;
            }
            if since.is_some_and(|since| time - since >= HOUR) {
                return true;
            }
        }
        false
    }
}

/// The hosts of one goal, and those on which each rule misses it.
#[derive(Debug, Default)]
struct Score {
    hosts: usize,
    missed: Vec<String>,
    missed_by_exporter: usize,
}

impl Score {
    fn add(&mut self, miss: Option<String>, is_exporter_right: bool) {
        self.hosts += 1;
        self.missed.extend(miss);
        self.missed_by_exporter += usize::from(!is_exporter_right);
    }
}

fn simulate(seeds: Range<u64>, events: &[Event], days: &[f64]) -> [(&'static str, Score); 5] {
    let [mut calm, mut filling, mut time_left, mut level, mut growing] = [(); 5].map(|()| Score::default());
    for (seed, event) in seeds.zip(events.iter().copied().cycle()) {
        let mut random = Random(seed);
        let case = std::iter::repeat_with(|| Case::new(event, days, &mut random)).flatten().next().unwrap();
        let seen = case.inspect();
        let describe = |(elapsed, pressure): &(f64, Pressure)| {
            let size = case.capacity / GIB;
            let fastest = pressure.fastest().map(|share| &share.cause);
            format!(
                "seed {seed}, {event:?} of {:.0} s on {size:.0} GiB, after {elapsed:.0} s: {:?} by {fastest:?}",
                case.seconds, pressure.forecast.outlook
            )
        };
        let last = seen.last().unwrap();
        let miss_unless = |is_right: bool| (!is_right).then(|| describe(last));
        let is_close = |shown: f64, truth: f64| (shown - truth).abs() <= 0.2 * truth;
        if case.fills() {
            filling.add(
                miss_unless(seen.iter().any(|moment| case.has_right_cause(&moment.1))),
                case.exporter_fires(last.0),
            );
        } else {
            calm.add(seen.iter().find(|moment| moment.1.is_tight()).map(describe), !case.exporter_fires(last.0));
        }
        if case.is_steady && matches!(event, NewKeys | NewKeysThatFit) {
            growing.add(seen.iter().find(|moment| moment.1.forecast.outlook.level().is_some()).map(describe), false);
        }
        if case.is_steady && case.fills() {
            let (used, slope) = case.trend(case.start.now + last.0);
            let truth = case.seconds - last.0;
            let is_right = last.1.full_in().is_some_and(|seconds| is_close(seconds as f64, truth));
            time_left.add(miss_unless(is_right), is_close((case.capacity - used) / slope, truth));
        } else if case.is_steady && event != NewKeysThatFit {
            let truth = case.end.peak(case.start.now + 7.0 * DAY);
            let is_right = matches!(last.1.forecast.outlook, VolumeOutlook::Steady { bytes } | VolumeOutlook::LevelsOff { bytes, .. } if is_close(bytes as f64, truth));
            level.add(miss_unless(is_right), false);
        }
    }
    let scores = [
        ("no alarm", calm),
        ("early alarm", filling),
        ("time left", time_left),
        ("level", level),
        ("no level", growing),
    ];
    for (goal, Score { hosts, missed, missed_by_exporter }) in &scores {
        println!(
            "{goal}: of {hosts} hosts, krescue {} and node_exporter {}",
            hosts - missed.len(),
            hosts - missed_by_exporter
        );
    }
    scores
}

#[test]
fn simulated_hosts_get_no_false_alarm_an_early_one_and_the_right_figures() {
    let [scores @ .., _] = simulate(0..HOSTS, &EVENTS, &[7.0]);
    assert!(scores.iter().all(|score| score.1.hosts >= 200));
    assert!(scores.iter().all(|score| score.1.missed.is_empty()), "{scores:#?}");
}

/// A topic that keeps a day or less has no yesterday on disk, so its daily peak cannot always be foreseen.
#[test]
#[ignore = "slow"]
fn simulated_hosts_with_short_retention_are_rarely_misjudged() {
    let [scores @ .., _] = simulate(0..HOSTS, &EVENTS, &[7.0, 7.0, 7.0, 3.0, 1.0, 0.25]);
    assert!(scores.iter().all(|score| score.1.hosts >= 200));
    assert!(scores.iter().all(|score| score.1.missed.len() * 100 <= score.1.hosts * 3), "{scores:#?}");
}

/// A copy that only just fits is taken to fill the volume, so the time left can be too short by one run of the cleaner.
#[test]
#[ignore = "slow"]
fn simulated_hosts_with_a_large_compacted_topic_get_an_alarm_only_if_its_keys_fill_the_volume() {
    let scores = simulate(HOSTS..HOSTS + COMPACTED_HOSTS, &COMPACTED_EVENTS, &[7.0]);
    for ((goal, score), percent) in scores.iter().zip([100, 99, 93, 98, 100]) {
        assert!(score.hosts >= 70, "{goal}");
        assert!((score.hosts - score.missed.len()) * 100 >= score.hosts * percent, "{goal}: {score:#?}");
    }
}
