//! A file system on a loop device. It goes away with the drill's mount namespace.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::fs::{major, minor};
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::kafka::run;
use test_support::real_kafka::process::Process;

pub(super) const SECTOR: usize = 4096;
pub(super) const SIZE: u64 = 24 << 20;

#[derive(Debug)]
pub(in crate::drills) struct Volume {
    pub(super) mount_point: PathBuf,
    image: PathBuf,
    fuse_server: Option<Process>,
    /// The loop device of a volume that is going to fail.
    device: Option<PathBuf>,
}

impl Volume {
    /// Makes an ext4 file system in `image`, with a copy of the files in `mount_point`.
    pub(super) fn format(image: PathBuf, mount_point: &Path, size: u64) -> Self {
        Self::format_with_inodes(image, mount_point, size, 4096)
    }

    pub(in crate::drills) fn format_with_inodes(image: PathBuf, mount_point: &Path, size: u64, inodes: u32) -> Self {
        let mut format = Command::new("mkfs.ext4");
        format.args(["-q", "-b", "4096", "-m", "0", "-N", &inodes.to_string()]);
        format.args(["-E", "lazy_itable_init=0", "-d"]);
        format.arg(mount_point).arg(&image).arg(format!("{}k", size / 1024));
        run(&mut format, "making a file system, which needs e2fsprogs,");
        Self { mount_point: mount_point.to_owned(), image, fuse_server: None, device: None }
    }

    /// Makes an empty XFS of about the smallest possible size in `image`, and mounts it.
    pub(super) fn mount_new_xfs(image: &Path, mount_point: &Path) {
        File::create(image).unwrap().set_len(320 << 20).unwrap();
        run(Command::new("mkfs.xfs").arg("-q").arg(image), "making a file system, which needs xfsprogs,");
        fs::create_dir(mount_point).unwrap();
        run(Command::new("mount").args(["-t", "xfs"]).args([image, mount_point]), "mounting XFS on a loop device");
    }

    pub(in crate::drills) fn mount(&self) {
        self.mount_from(&self.image);
    }

    /// Mounts the volume on a device that cannot read the sectors with these contents.
    pub(super) fn mount_with_bad_sectors(&mut self, contents: &[Vec<u8>]) {
        let image = fs::read(&self.image).unwrap();
        let position = |content: &Vec<u8>| {
            let index = image.chunks(SECTOR).position(|sector| sector == content);
            (index.unwrap() * SECTOR).to_string()
        };
        let device = self.image.with_extension("fuse");
        File::create(&device).unwrap();
        let mut serve = Command::new("python3");
        serve.args(["-c", include_str!("bad_sectors.py")]);
        serve.args([&self.image, &device]);
        serve.args(contents.iter().map(position));
        assert!(Path::new("/dev/fuse").exists(), "this drill needs FUSE");
        let mut server = Process::spawn(&mut serve, &device.with_extension("log"));
        server.wait_for("mounted", STARTUP_TIMEOUT);
        self.fuse_server = Some(server);
        self.mount_on_new_device(&device);
    }

    /// Mounts the volume so that it can be pulled.
    pub(super) fn mount_removable(&mut self) {
        self.mount_on_new_device(&self.image.clone());
    }

    /// Shrinks the device to nothing, so that each read and write of it fails.
    pub(super) fn pull(&self) {
        File::create(&self.image).unwrap();
        run(Command::new("losetup").arg("--set-capacity").arg(self.device.as_ref().unwrap()), "pulling a disk");
    }

    /// Unmounts the volume, even if a dashboard is reading it.
    pub(in crate::drills) fn unmount(&self) {
        run(Command::new("umount").arg("--lazy").arg(&self.mount_point), "unmounting a volume");
    }

    fn mount_on_new_device(&mut self, file: &Path) {
        // The kernel log keeps the errors under the device's name, so no other volume may get this name later.
        let is_new = |number: &u32| !Path::new(&format!("/sys/block/loop{number}")).exists();
        let number = (1000..u32::MAX).find(is_new).unwrap();
        let loop_device = PathBuf::from(format!("/dev/loop{number}"));
        let what = "setting up a loop device";
        run(Command::new("losetup").arg(&loop_device).arg(file), what);
        self.mount_from(&loop_device);
        // A device that is in use is detached when its last user is gone.
        run(Command::new("losetup").arg("-d").arg(&loop_device), what);
        self.device = Some(loop_device);
    }

    /// Mounts a device, or an image on the next free loop device.
    fn mount_from(&self, source: &Path) {
        let mut mount = Command::new("mount");
        // With a long commit interval, only an fsync writes to the journal.
        mount.args(["-t", "ext4", "-o", "commit=600"]);
        mount.arg(source).arg(&self.mount_point);
        run(&mut mount, "mounting a volume, which needs a loop device,");
    }

    pub(super) fn remount(&self, options: &str) {
        let mut mount = Command::new("mount");
        mount.args(["-o", &format!("remount,{options}")]);
        run(mount.arg(&self.mount_point), "remounting a volume");
    }

    /// Returns what has reached the device. Its writers must be stopped.
    pub(super) fn written_bytes(&self) -> Vec<u8> {
        // The kernel may still be writing. Two equal copies are a state that the device had at one time.
        let mut copy = fs::read(&self.image).unwrap();
        loop {
            let next = fs::read(&self.image).unwrap();
            if next == copy {
                return copy;
            }
            copy = next;
        }
    }

    /// Mounts `bytes` in place of the volume.
    pub(super) fn replace(&self, bytes: &[u8]) {
        self.unmount();
        fs::remove_file(&self.image).unwrap();
        fs::write(&self.image, bytes).unwrap();
        self.mount();
    }

    /// Works like [`Self::written_bytes`] for a large volume, and writes the image `copy`.
    pub(in crate::drills) fn save_written(&self, copy: &Path) {
        loop {
            let writes = self.counter(Counter::Writes);
            copy_image(&self.image, copy);
            if self.counter(Counter::InFlight) == 0 && self.counter(Counter::Writes) == writes {
                return;
            }
        }
    }

    /// Mounts a copy of `image` in place of the volume.
    pub(in crate::drills) fn restore(&self, image: &Path) {
        self.unmount();
        copy_image(image, &self.image);
        self.mount();
    }

    /// Returns the kernel's count of the bytes that were read from the device.
    pub(in crate::drills) fn bytes_read(&self) -> u64 {
        512 * self.counter(Counter::SectorsRead)
    }

    fn counter(&self, counter: Counter) -> u64 {
        let device = self.mount_point.metadata().unwrap().dev();
        let stat = fs::read_to_string(format!("/sys/dev/block/{}:{}/stat", major(device), minor(device))).unwrap();
        stat.split_whitespace().nth(counter as usize).unwrap().parse().unwrap()
    }
}

/// A column of a block device's `stat` file.
#[derive(Clone, Copy)]
enum Counter {
    SectorsRead = 2,
    Writes = 4,
    InFlight = 8,
}

fn copy_image(from: &Path, to: &Path) {
    run(Command::new("cp").arg("--remove-destination").args([from, to]), "copying a volume");
}
