//! Power cuts, and volumes that fill up or fail.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use nix::sys::signal::Signal;

use super::Scene;
use super::files::filled_segments;
use super::volume::{SECTOR, SIZE, Volume};
use crate::drills::judge::Unavoidable;
use crate::drills::moments::truth::{Cause, Truth};
use crate::drills::passes::LARGE;

/// No drill's producers would fill a volume of this size within a day.
const ROOMY: u64 = 32 << 30;

impl Scene {
    /// Takes the victim's dirs off the host's volume, which other programs may be filling.
    pub(in crate::drills) fn use_roomy_volumes(&mut self) {
        self.use_roomy_volume("disks");
        self.use_roomy_volume("metadata");
    }

    pub(super) fn use_roomy_volume(&mut self, name: &str) {
        let dir = self.cluster.node(self.victim).folder.join(name);
        Volume::format(dir.with_extension("img"), &dir, ROOMY).mount();
    }

    /// Puts the victim's log dir that has `orders-0` on a disk for [`Scene::pull_disk`].
    pub(in crate::drills) fn use_removable_disk(&mut self) {
        let disk = self.disk_of("orders-0");
        self.format_volume(self.victim, &disk, ROOMY).mount_removable();
    }

    /// Lets that disk die, and waits until the victim takes its log dir offline.
    pub(in crate::drills) fn pull_disk(&mut self) {
        self.record(self.victim, Cause::FailedDisk, "a disk is dead");
        self.cluster.declare(Truth::DEAD_DISK);
        self.volumes[&self.victim].pull();
        self.has_disk_errors = true;
        self.cluster.node(self.victim).wait_for("Stopping serving logs in dir").unwrap();
    }

    pub(in crate::drills) fn replace_pulled_disk(&mut self) {
        self.volumes.remove(&self.victim).unwrap().unmount();
        self.replace_disk("orders-0");
    }

    /// Puts both log dirs of a stopped node on one small volume.
    pub(in crate::drills) fn use_one_volume(&mut self, id: u32) {
        let disks = self.cluster.node(id).disks();
        self.format_volume(id, &disks, SIZE).mount();
    }

    /// Puts both log dirs of the victim on a volume that has room for [`Scene::write_a_gibibyte`].
    pub(in crate::drills) fn use_one_large_volume(&mut self) {
        let disks = self.cluster.node(self.victim).disks();
        self.format_volume(self.victim, &disks, LARGE * 5 / 4).mount();
    }

    /// Fills the active segments of the new topic `video`. They reach a volume's device, as they would within a minute.
    pub(in crate::drills) fn write_a_gibibyte(&mut self) {
        const RECORD_BYTES: u64 = 500_000;
        let client = self.cluster.client();
        client.run(&format!("create video {0}/{0}/{0}/{0}", self.victim));
        // A round has five records for each of the four partitions.
        let rounds = LARGE.div_ceil(20 * RECORD_BYTES);
        client.run(&format!("fill {rounds} {RECORD_BYTES} video"));
        if let Some(volume) = self.volumes.get(&self.victim) {
            rustix::fs::syncfs(File::open(&volume.mount_point).unwrap()).unwrap();
        }
    }

    /// Puts the victim's log dir that has `bulk-0` on a small volume. Its other log dir has plenty of space.
    pub(in crate::drills) fn use_one_small_disk(&mut self) {
        let disk = self.disk_of("bulk-0");
        self.format_volume(self.victim, &disk, SIZE).mount();
    }

    /// Stops the nodes `ids` at the same moment. Those on a volume lose what they had not synced.
    pub(in crate::drills) fn cut_power(&mut self, ids: &[u32]) {
        for id in ids {
            self.cluster.node(*id).freeze();
        }
        let volumes = self.volumes.iter().filter(|(id, _)| ids.contains(id));
        let copies: Vec<_> = volumes.map(|(id, volume)| (*id, volume.written_bytes())).collect();
        self.stop_at_once(ids);
        for (id, bytes) in copies {
            self.volumes[&id].replace(&bytes);
            self.record(id, Cause::PowerCut, "power cut");
        }
    }

    /// Writes to `bulk-0` until the victim takes its log dir offline.
    pub(in crate::drills) fn fill_until_offline(&mut self) {
        let bytes = self.random.between(15_000, 30_000);
        self.cluster.client().run(&format!("load {bytes} bulk-0"));
        let node = self.cluster.node(self.victim);
        node.wait_for("Stopping serving logs in dir").unwrap();
        self.cluster.client().run("stop");
        let what = format!("records of {bytes} bytes filled the volume");
        self.record(self.victim, Cause::FullDisk, &what);
        self.on_advice(&["dir_offline"], |scene| {
            scene.cluster.node(scene.victim).stop(Signal::SIGTERM);
        });
    }

    /// Lets groups commit until `__consumer_offsets` has filled the victim's volume, and leaves the victim dead.
    ///
    /// The topic has Kafka's default of 100 MiB segments, so the cleaner never gets to the commits.
    pub(in crate::drills) fn fill_with_commits(&mut self) {
        self.cluster.client().run("flood-commits orders audit");
        let node = self.cluster.node(self.victim);
        node.wait_for("Stopping serving logs in dir").unwrap();
        node.stop(Signal::SIGKILL);
        let files = filled_segments(&node.partition_dir("__consumer_offsets-0").unwrap());
        let bytes: u64 = files.iter().map(|file| file.metadata().unwrap().len()).sum();
        assert!(bytes > SIZE / 2, "__consumer_offsets has only {bytes} bytes");
        assert_eq!(self.cluster.client().run("end-commits"), "32");
        self.record(self.victim, Cause::FullDisk, "__consumer_offsets filled the volume");
        self.goals.has_commit_flood = true;
        self.unavoidable = Unavoidable::Nothing;
    }

    /// Fills the victim's volume with a heap dump beside its log dir.
    pub(in crate::drills) fn dump_heap(&mut self) {
        let mut dump = self.create_heap_dump();
        // A sync returns the blocks that ext4 had only reserved.
        while dump.write_all(&[1; SECTOR]).is_ok() {
            while dump.write_all(&[1; SECTOR]).is_ok() {}
            dump.sync_all().unwrap();
        }
    }

    pub(super) fn create_heap_dump(&mut self) -> File {
        let name = format!("java_pid{}.hprof", self.random.between(300, 30_000));
        let path = self.volumes[&self.victim].mount_point.join(&name);
        let mut dump = File::create(&path).unwrap();
        dump.write_all(b"JAVA PROFILE 1.0.2\0").unwrap();
        self.record(self.victim, Cause::FullDisk, &format!("{name} filled the volume"));
        if let Some(observer) = &mut self.cluster.observer {
            observer.causes.push(Cause::OtherFiles);
        }
        dump
    }

    /// Stops the victim, and writes more to `bulk-0` than the victim's volume can hold.
    pub(in crate::drills) fn outgrow_stopped_victim(&mut self) {
        self.cluster.node(self.victim).stop(Signal::SIGTERM);
        self.cluster.wait_until_fenced();
        let dir = self.cluster.node(1).partition_dir("bulk-0").unwrap();
        self.cluster.client().run("load 30000 bulk-0");
        self.cluster.wait_until("bulk-0 has outgrown the volume", |_| {
            let files = filled_segments(&dir).into_iter();
            files.map(|file| file.metadata().unwrap().len()).sum::<u64>() > SIZE
        });
        self.cluster.client().run("stop");
        self.record(self.victim, Cause::FullDisk, "bulk-0 outgrew the volume");
    }

    /// Makes one sector unreadable in each of `count` partitions on one disk of the victim.
    pub(in crate::drills) fn break_sectors(&mut self, count: usize, topics: &str) {
        let disk = self.disk_of("orders-0");
        let mut contents = Vec::new();
        for partition in self.choose_partitions(count, topics, |dir| dir.starts_with(&disk)) {
            let dir = self.cluster.node(self.victim).partition_dir(&partition);
            let files = filled_segments(&dir.unwrap());
            let file = self.random.pick(&files[..files.len() - 1]);
            let bytes = fs::read(file).unwrap();
            let position = self.random.below(bytes.len() / SECTOR) * SECTOR;
            contents.push(bytes[position..position + SECTOR].to_vec());
            let name = file.file_name().unwrap().display();
            let what = format!("{partition}/{name}: bad sector at byte {position}");
            self.record(self.victim, Cause::FailedDisk, &what);
        }
        let volume = self.format_volume(self.victim, &disk, SIZE);
        volume.mount_with_bad_sectors(&contents);
        self.has_disk_errors = true;
    }

    /// Remounts the victim's volume read-only, as the kernel does after an error.
    pub(in crate::drills) fn make_read_only(&mut self) {
        self.volumes[&self.victim].remount("ro");
        self.record(self.victim, Cause::FailedDisk, "the volume is read-only");
    }

    pub(in crate::drills) fn make_writable(&mut self) {
        self.volumes[&self.victim].remount("rw");
    }

    /// Sets the victim's `log.dirs` to the value in krescue's advice.
    pub(in crate::drills) fn edit_log_dirs(&mut self) {
        let mut words = self.advice.split(' ');
        let setting = words.find(|word| word.starts_with("log.dirs=")).unwrap();
        let path = self.cluster.node(self.victim).config();
        let old = fs::read_to_string(&path).unwrap();
        let line = old.lines().find(|line| line.starts_with("log.dirs=")).unwrap();
        fs::write(path, old.replace(line, setting)).unwrap();
    }

    /// Replaces the victim's disk that has `partition` with an empty, formatted one.
    pub(in crate::drills) fn replace_disk(&mut self, partition: &str) {
        self.replace_disk_with(partition, |_| {});
    }

    /// Does the same with a small XFS, which allocates blocks after the end of a growing file.
    pub(in crate::drills) fn replace_disk_with_xfs(&mut self, partition: &str) {
        let image = self.cluster.node(self.victim).folder.join("xfs.img");
        self.replace_disk_with(partition, |disk| Volume::mount_new_xfs(&image, disk));
    }

    fn replace_disk_with(&mut self, partition: &str, mount: impl FnOnce(&Path)) {
        if let Some(observer) = &mut self.cluster.observer {
            observer.declare_bounds(&[]);
        }
        let disk = self.disk_of(partition);
        fs::remove_dir_all(&disk).unwrap();
        mount(&disk);
        self.cluster.node(self.victim).format();
        let what = format!("disk {} is replaced", disk.file_name().unwrap().display());
        self.record(self.victim, Cause::ReplacedDisk, &what);
    }

    pub(super) fn disk_of(&mut self, partition: &str) -> PathBuf {
        let dir = self.cluster.node(self.victim).partition_dir(partition);
        dir.unwrap().ancestors().nth(2).unwrap().to_owned()
    }

    pub(super) fn format_volume(&mut self, id: u32, mount_point: &Path, size: u64) -> &mut Volume {
        let image = self.cluster.node(id).folder.join("volume.img");
        let volume = Volume::format(image, mount_point, size);
        self.volumes.entry(id).insert_entry(volume).into_mut()
    }
}
