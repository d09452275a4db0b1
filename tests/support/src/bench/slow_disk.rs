//! An ext4 volume on a loop device, whose reads a cgroup limits.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustix::fs::{major, minor};

use crate::real_kafka::kafka::run;

pub struct SlowDisk {
    mount_point: PathBuf,
    /// `MAJOR:MINOR`.
    pub device: String,
    cgroup: PathBuf,
}

impl SlowDisk {
    /// Mounts a new volume of `size` bytes, which [`Self::throttled`] commands read at `rate` bytes per second.
    pub fn mount(mount_point: &Path, size: usize, rate: u64) -> Self {
        let image = mount_point.with_extension("img");
        let mut format = Command::new("mkfs.ext4");
        format.args(["-qF", "-E", "lazy_itable_init=0"]).arg(&image);
        run(format.arg(format!("{}k", size >> 10)), "making a volume");
        run(Command::new("mount").arg(&image).arg(mount_point), "mounting a loop device");
        fs::remove_file(image).unwrap();
        let device = mount_point.metadata().unwrap().dev();
        let device = format!("{}:{}", major(device), minor(device));
        let (root, file, key) = if Path::new("/sys/fs/cgroup/blkio").exists() {
            ("/sys/fs/cgroup/blkio", "blkio.throttle.read_bps_device", "")
        } else {
            ("/sys/fs/cgroup", "io.max", "rbps=")
        };
        let disk = Self {
            mount_point: mount_point.to_owned(),
            cgroup: Path::new(root).join(format!("krescue-bench-{device}")),
            device,
        };
        fs::create_dir_all(&disk.cgroup).unwrap();
        fs::write(disk.cgroup.join(file), format!("{} {key}{rate}", disk.device))
            .unwrap_or_else(|error| panic!("the I/O controller must be enabled in {root}: {error}"));
        disk
    }

    /// Returns a command that runs the program and the arguments of `command` in the cgroup.
    pub fn throttled(&self, command: &Command) -> Command {
        let mut shell = Command::new("sh");
        shell.args(["-c", r#"echo $$ > "$0/cgroup.procs" && exec "$@""#]);
        shell.arg(&self.cgroup).arg(command.get_program());
        shell.args(command.get_args());
        shell
    }

    /// Returns the kernel's count of the bytes that were read from the device.
    pub fn bytes_read(&self) -> u64 {
        let stat = fs::read_to_string(format!("/sys/dev/block/{}/stat", self.device)).unwrap();
        let sectors = stat.split_whitespace().nth(2).unwrap();
        512 * sectors.parse::<u64>().unwrap()
    }
}

impl Drop for SlowDisk {
    fn drop(&mut self) {
        // This also runs during a panic, which a second one would hide.
        let _ = Command::new("umount").arg("--lazy").arg(&self.mount_point).status();
        let _ = fs::remove_dir(&self.cgroup);
    }
}
