//! Volumes that fill while producers keep retrying and a supervisor restarts the brokers.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use test_support::fixture::set_modified;
use test_support::real_kafka::batches::batches;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;

use super::files::filled_segments;
use super::spill::Spill;
use super::volume::Volume;
use super::{GROWING, Scene};
use crate::drills::intact::{entries, segments};
use crate::drills::judge::{Check, FLOOD, Failures, Unavoidable};
use crate::drills::moments::truth::{Cause, Truth};
use crate::drills::node::{Node, POLL_INTERVAL};

/// The flood fills the last 5% of this size in about a minute.
const SIZE: u64 = 128 << 20;
const FLOOD_RATE: u64 = 80_000;
/// The largest record of a steady producer. A slower one writes a record a second.
const RECORD_BYTES: u64 = 10_000;
/// What a batch of one record adds to its value.
const BATCH_OVERHEAD: u64 = 80;
/// The bytes per second of a topic that is not flooded.
const USUAL_RATE: u64 = 100;
const BYSTANDERS: [&str; 2] = ["orders", "audit"];
const RESTART_LIMIT: usize = 4;

/// The producers and processes that go on through the incident.
#[derive(Debug, Default)]
pub(in crate::drills) struct Load {
    /// The topics that are being written.
    topics: Vec<&'static str>,
    /// The nodes that must never stop, with their process ids.
    serving: Vec<(u32, Option<u32>)>,
    /// The producers that fill the volume, even while they are stopped.
    flood: Option<Flood>,
    /// Whether a producer with a timeout writes to a topic that has nothing to do with the fault.
    has_witness: bool,
    /// The victim's second volume, if the flood fills two.
    second_volume: Option<Volume>,
}

/// A topic with its number of client ids, and the bytes per second of each.
#[derive(Debug, Clone, Copy)]
pub(in crate::drills) struct Flood {
    pub(in crate::drills) topic: &'static str,
    pub(in crate::drills) clients: u64,
    pub(in crate::drills) rate: u64,
}

impl Scene {
    /// Puts both log dirs of each of the stopped brokers `ids` on one volume.
    pub(in crate::drills) fn use_busy_volumes(&mut self, ids: &[u32]) {
        for id in ids {
            let disks = self.cluster.node(*id).disks();
            self.mount_aged(*id, &disks, SIZE);
        }
    }

    /// Puts the victim's log dir that has `bulk-0` on a volume. Its other log dir has plenty of space.
    pub(in crate::drills) fn use_one_busy_disk(&mut self) {
        let disk = self.disk_of("bulk-0");
        self.mount_aged(self.victim, &disk, SIZE);
        // On the host's volume, the writes of other programs would decide whether a move fits.
        let node = self.cluster.node(self.victim);
        let other = entries(&node.disks()).into_iter().find(|path| *path != disk);
        Volume::format(node.folder.join("roomy.img"), &other.unwrap(), 8 * SIZE).mount();
    }

    /// Puts each log dir of the victim on its own volume, with one partition of the flood.
    pub(in crate::drills) fn use_two_busy_disks(&mut self) {
        self.use_roomy_volumes();
        let first = self.disk_of("bulk-0");
        let node = self.cluster.node(self.victim);
        let log_dir = node.log_dirs().into_iter().find(|dir| !dir.starts_with(&first)).unwrap();
        fs::rename(node.partition_dir("bulk-1").unwrap(), log_dir.join("bulk-1")).unwrap();
        let image = node.folder.join("second.img");
        self.mount_aged(self.victim, &first, SIZE / 2);
        self.load.second_volume.insert(Volume::format(image, log_dir.parent().unwrap(), SIZE / 2)).mount();
    }

    /// The base was written within seconds, which would look like a flood of every topic.
    pub(super) fn mount_aged(&mut self, id: u32, mount_point: &Path, size: u64) {
        let log_dirs = self.cluster.node(id).log_dirs();
        let dirs = log_dirs.iter().flat_map(|log_dir| entries(log_dir));
        for file in dirs.flat_map(|dir| segments(&dir)) {
            set_age(&file, Duration::from_hours(24));
        }
        self.format_volume(id, mount_point, size).mount();
    }

    /// Starts each node under a supervisor, and the producers of the bystander topics.
    pub(in crate::drills) fn start_supervised(&mut self) {
        self.start_idle();
        for topic in BYSTANDERS {
            self.start_producer(topic, USUAL_RATE);
        }
        self.cluster.watch_health();
    }

    /// Starts each node under a supervisor.
    pub(super) fn start_idle(&mut self) {
        for node in &mut self.cluster.nodes {
            // The loop must outlast a late operator.
            node.restart_limit = if self.is_late { 10 * RESTART_LIMIT } else { RESTART_LIMIT };
        }
        self.cluster.start_with(&[]);
        self.cluster.client().run("retention-runs");
        let nodes = self.cluster.nodes.iter();
        self.load.serving = nodes.map(|node| (node.id, node.process_id())).collect();
        self.unavoidable = Unavoidable::Nothing;
    }

    /// Exempts the nodes `ids` from the check that no running node stops.
    pub(in crate::drills) fn allow_stops(&mut self, ids: &[u32]) {
        self.load.serving.retain(|broker| !ids.contains(&broker.0));
    }

    /// Fills the volumes to `percent` with days of ordinary records of a topic or a partition.
    pub(in crate::drills) fn grow_slowly(&mut self, name: &str, percent: u64) {
        self.write_history(name, USUAL_RATE, percent);
        self.start_producer(FLOOD, USUAL_RATE);
        self.load.flood = Some(Flood { topic: FLOOD, clients: 1, rate: FLOOD_RATE });
        self.record(self.victim, Cause::FullDisk, &format!("{name} grew to {percent}% in days"));
    }

    /// Fills the volumes to `percent` with a flood that continues.
    pub(in crate::drills) fn flood(&mut self, percent: u64) {
        self.cluster.declare(Truth::CHANGING);
        self.fill_an_active_segment();
        self.flood_evenly(percent);
    }

    /// Floods like [`Scene::flood`], but adds the same bytes to each log dir.
    pub(in crate::drills) fn flood_evenly(&mut self, percent: u64) {
        self.write_history(FLOOD, FLOOD_RATE, percent);
        self.start_flood(Flood { topic: FLOOD, clients: 1, rate: FLOOD_RATE });
        self.unavoidable = Unavoidable::OldestOfFlood;
        self.record(self.victim, Cause::FullDisk, &format!("{FLOOD} floods the volume, from {percent}%"));
    }

    /// Lets `flood` write until a volume is `percent` full.
    pub(in crate::drills) fn flood_until(&mut self, flood: Flood, percent: u64) {
        self.start_flood(flood);
        let deadline = Instant::now() + 2 * STARTUP_TIMEOUT;
        while self.room_below(percent) > 0 {
            assert!(Instant::now() < deadline, "{flood:?} does not fill a volume");
            std::thread::sleep(POLL_INTERVAL);
        }
        self.record(self.victim, Cause::FullDisk, &format!("{flood:?} has filled a volume to {percent}%"));
    }

    /// Starts the producer whose timeouts fail the drill, unless it runs.
    pub(in crate::drills) fn start_witness(&mut self) {
        if !std::mem::replace(&mut self.load.has_witness, true) {
            let ids: Vec<_> = self.cluster.brokers().map(|node| node.id.to_string()).collect();
            self.cluster.client().run(&format!("expiring metrics {}", ids.join(",")));
        }
    }

    pub(in crate::drills) fn has_witness(&self) -> bool {
        self.load.has_witness
    }

    /// Fills the victim's volume to `percent` with a heap dump beside its log dirs.
    pub(in crate::drills) fn dump_heap_up_to(&mut self, percent: u64) {
        let mut dump = self.create_heap_dump();
        let bytes = usize::try_from(self.room_below(percent)).unwrap();
        dump.write_all(&vec![1; bytes]).unwrap();
        dump.sync_all().unwrap();
    }

    /// Waits until the flood has ended each of the brokers `ids`, and its supervisor has restarted it.
    ///
    /// The new process is frozen until the operator has looked at it. That stands for the long startup of a large broker.
    /// Within seconds, this one would empty whichever segments it fails to recover. A late operator gets no such help, and
    /// comes after three failed restarts.
    pub(in crate::drills) fn crash_loop(&mut self, ids: &[u32]) {
        let is_late = self.is_late;
        let failing = self.load.serving.extract_if(.., |broker| ids.contains(&broker.0));
        let mut failing: Vec<_> = failing.collect();
        self.cluster.wait_until("the full brokers are restarted", |cluster| {
            failing.retain(|(id, process)| {
                let node = cluster.node(*id);
                let is_restarted = node.process_id() != *process;
                if is_restarted && !is_late {
                    node.freeze();
                }
                !is_restarted
            });
            failing.is_empty()
        });
        for id in ids {
            self.record(*id, Cause::FullDisk, "the volume is full, and the broker is in a restart loop");
        }
        self.counts_steps_per_node = ids.len() > 1;
        if is_late {
            self.cluster.declare(Truth::FULL_DISK_LOOP);
            self.cluster.wait_until("three restarts have failed", |cluster| {
                ids.iter().all(|id| cluster.node(*id).restarts() > 3)
            });
        }
    }

    /// Works like [`Self::crash_loop`] for a late operator. From its first exit on, each broker finds no free byte.
    pub(in crate::drills) fn endless_crash_loop(&mut self, ids: &[u32]) {
        let file = |node: &Node| node.disks().join("spill.bin");
        for id in ids {
            File::create(file(self.cluster.node(*id))).unwrap();
        }
        let spills = &mut self.spills;
        self.cluster.wait_until("the full brokers have failed", |cluster| {
            for id in ids {
                let node = cluster.node(*id);
                if node.has_failed() {
                    spills.entry(*id).or_insert_with(|| Spill::start(file(node)));
                }
            }
            spills.len() == ids.len()
        });
        self.crash_loop(ids);
        // Kafka has emptied the segments that it could not recover.
        self.unavoidable = Unavoidable::OldestRecords;
    }

    /// Demands that the victim, whose volumes are all full, is back in three plans and that nothing is moved onto them.
    pub(in crate::drills) fn demand_quick_comeback(&mut self) {
        self.goals.on_full_volumes = Some(self.victims_entries());
        self.goals.needless = &["move", "balance"];
    }

    fn victims_entries(&mut self) -> Vec<PathBuf> {
        self.cluster.node(self.victim).log_dirs().iter().flat_map(|dir| entries(dir)).collect()
    }

    /// Returns the most records that a limit pushes out of a filling partition in `time`. Kafka deletes whole segments.
    pub(in crate::drills) fn records_pushed_out(&self, time: Duration) -> u64 {
        let rate = if self.goals.growing_since.is_some() { GROWING[0].1 } else { self.flood_rate() / 2 };
        (time.as_secs() * rate + (1 << 20)) / RECORD_BYTES
    }

    /// Stops the flood until the operator has finished. Returns false if it is not running.
    pub(in crate::drills) fn pause_flood(&mut self) -> bool {
        let flood = self.load.flood.map(|flood| flood.topic);
        let Some(topic) = self.load.topics.pop_if(|topic| Some(*topic) == flood) else { return false };
        self.cluster.client().run(&format!("end-steady {topic}"));
        true
    }

    fn flood_rate(&self) -> u64 {
        self.load.flood.map_or(FLOOD_RATE, |flood| flood.clients * flood.rate)
    }

    fn start_flood(&mut self, flood: Flood) {
        self.load.flood = Some(flood);
        self.start_clients(flood.topic, flood.rate, flood.clients);
    }

    /// Lets a stopped flood go on, and waits until its producer has reached the brokers.
    pub(in crate::drills) fn resume_flood(&mut self) {
        let Some(flood @ Flood { topic, .. }) = self.load.flood else { return };
        if !self.load.topics.contains(&topic) {
            self.start_flood(flood);
        }
        let before = self.acknowledged(topic);
        self.cluster.wait_until("the flood continues", |cluster| {
            cluster.client().run(&format!("acknowledged {topic}")) != before
        });
    }

    pub(in crate::drills) fn has_flood(&self) -> bool {
        self.load.flood.is_some()
    }

    pub(in crate::drills) fn is_under_load(&self) -> bool {
        !self.load.topics.is_empty()
    }

    /// Keeps the whole load up for this `time`, after which each volume must be below `percent`. Returns how the fault
    /// has come back, if it has.
    pub(in crate::drills) fn watch_load(&mut self, time: Duration, percent: u64) -> Result<(), String> {
        let mut topics = self.load.topics.clone();
        topics.retain(|topic| BYSTANDERS.contains(topic));
        let before: Vec<_> = topics.iter().map(|topic| self.acknowledged(topic)).collect();
        let begin = Instant::now();
        while begin.elapsed() < time {
            if let Some(node) = self.cluster.nodes.iter().find(|node| node.has_failed()) {
                return Err(format!("node {} has failed:\n{}", node.id, node.errors()));
            }
            if self.room_below(100) == 0 {
                return Err("a volume is full".to_owned());
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        eprintln!("after {time:?}, {} bytes are free", self.room_below(100));
        if self.room_below(percent) == 0 {
            return Err(format!("a volume is over {percent}% full"));
        }
        for (topic, before) in topics.into_iter().zip(before) {
            if self.acknowledged(topic) == before {
                return Err(format!("the producer of {topic} cannot write"));
            }
        }
        self.cluster.wait_until_healthy()
    }

    /// Ends the producers, and checks that the nodes which the fault left running are still the same processes.
    pub(in crate::drills) fn end_load(&mut self, failures: &mut Failures) {
        let Load { topics, serving, has_witness, .. } = &mut self.load;
        let topics = std::mem::take(topics);
        let serving = std::mem::take(serving);
        if *has_witness {
            let timeouts = self.cluster.client().run("timeouts");
            if timeouts != "0" {
                failures.add(Check::OthersGoOn, format!("{timeouts} records of another topic have timed out"));
            }
        }
        for topic in topics {
            self.cluster.client().run(&format!("end-steady {topic}"));
        }
        for (id, process) in serving {
            let node = self.cluster.node(id);
            if node.has_failed() || node.process_id() != process {
                failures.add(Check::NeverStops, format!("node {id} has stopped"));
            }
        }
        // Consumers cannot read from a broker in a restart loop.
        for node in self.cluster.nodes.iter_mut().filter(|node| node.has_failed() && node.is_running()) {
            node.stop(nix::sys::signal::SIGKILL);
        }
    }

    /// Gives each broker 8 MB of a bystander's old records. A real broker's unflushed bytes are far more than its last batches.
    fn fill_an_active_segment(&mut self) {
        let ids: Vec<_> = self.cluster.brokers().map(|node| node.id.to_string()).collect();
        let client = self.cluster.client();
        client.run(&format!("create video {} retention.ms=-1", ids.join(",")));
        client.run("fill 160 10000 video");
        for node in self.cluster.brokers() {
            for file in segments(&node.partition_dir("video-0").unwrap()) {
                set_age(&file, Duration::from_hours(48));
            }
        }
    }

    fn acknowledged(&mut self, topic: &str) -> String {
        self.cluster.client().run(&format!("acknowledged {topic}"))
    }

    pub(in crate::drills) fn start_producer(&mut self, topic: &'static str, rate: u64) {
        self.start_clients(topic, rate, 1);
    }

    fn start_clients(&mut self, topic: &'static str, rate: u64, clients: u64) {
        self.cluster.client().run(&format!("steady {topic} {rate} {clients}"));
        let rate = rate * clients;
        let dirs = self.victims_entries().into_iter();
        let own = dirs.filter(|dir| dir.file_name().unwrap().to_str().unwrap().starts_with(&format!("{topic}-")));
        let history = own.flat_map(|dir| segments(&dir)).filter_map(|file| Some(file.metadata().ok()?.len())).sum();
        if let Some(observer) = &mut self.cluster.observer {
            observer.declare_producer(topic, rate + rate.div_ceil(RECORD_BYTES) * BATCH_OVERHEAD, history);
        }
        self.load.topics.push(topic);
    }

    /// Leaves the records and the file times of a producer that has filled the volumes at `rate`.
    pub(in crate::drills) fn write_history(&mut self, name: &str, rate: u64, percent: u64) {
        self.cluster.declare(Truth::CHANGING);
        while let room @ 1.. = self.room_below(percent) {
            self.cluster.client().run(&format!("history {name} {rate} {room}"));
        }
        let topic = name.split('-').next().unwrap();
        self.date_by_records(&[&format!("{topic}-0"), &format!("{topic}-1")]);
    }

    /// Gives each segment of `partitions` the time of its last record.
    pub(super) fn date_by_records(&self, partitions: &[&str]) {
        let dirs = |node: &Node| partitions.iter().map(|name| node.partition_dir(name).unwrap()).collect::<Vec<_>>();
        for file in self.cluster.brokers().flat_map(dirs).flat_map(|dir| filled_segments(&dir)) {
            let bytes = fs::read(&file).unwrap();
            let max_timestamp = &bytes[batches(&bytes).pop().unwrap().position + 35..];
            let ms = u64::from_be_bytes(*max_timestamp.first_chunk().unwrap());
            set_modified(&file, UNIX_EPOCH + Duration::from_millis(ms));
        }
    }

    /// Returns the bytes that the fullest volume can take until `df` shows `percent`.
    fn room_below(&self, percent: u64) -> u64 {
        let rooms = self.volumes.values().chain(&self.load.second_volume).map(|volume| {
            let space = rustix::fs::statvfs(&volume.mount_point).unwrap();
            let used = space.f_blocks - space.f_bfree;
            ((used + space.f_bavail) * percent / 100).saturating_sub(used) * space.f_frsize
        });
        rooms.min().unwrap_or(u64::MAX)
    }
}

#[expect(clippy::disallowed_methods, reason = "a real broker uses the wall clock")]
fn set_age(file: &Path, age: Duration) {
    set_modified(file, SystemTime::now() - age);
}
