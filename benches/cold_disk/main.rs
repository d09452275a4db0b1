//! Compares a cold `preflight` with 32 plain readers, on a disk that behaves like a network disk: each read waits 5 ms,
//! and many are served at once. The readers list each partition dir and read its files.
//!
//! `cargo bench --bench cold_disk [-- xfs|ext4 ROUNDS]`. `KRESCUE_BINARY` names another binary. The benchmark needs root,
//! loop devices, FUSE, `python3`, xfsprogs and e2fsprogs. Each run gets a new mount and a new state dir.
#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "a bench prints, and fails by panicking"
)]

use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use std::{env, thread};

use rustix::fs::{major, minor};
use test_support::growth::clusters::Shape;
use test_support::real_kafka::process::Process;

const FILE_SYSTEMS: [&str; 2] = ["xfs", "ext4"];
const PARTITIONS: i32 = 400;
const READERS: usize = 32;
const DELAY_MS: &str = "5";
/// The environment variable that names the bench's folder inside its namespaces.
const INSIDE: &str = "KRESCUE_COLD_DISK_FOLDER";

fn main() {
    let Some(folder) = env::var_os(INSIDE).map(PathBuf::from) else {
        return run_in_namespaces();
    };
    let mut file_systems = Vec::new();
    let mut rounds = 3;
    for word in env::args().skip(1).filter(|arg| arg != "--bench") {
        if let Some(name) = FILE_SYSTEMS.iter().find(|name| **name == word) {
            file_systems.push(*name);
        } else if let Ok(number @ 1..) = word.parse::<usize>() {
            rounds = number;
        } else {
            panic!("{word} is no number of rounds, and none of {FILE_SYSTEMS:?}");
        }
    }
    if file_systems.is_empty() {
        file_systems.extend(FILE_SYSTEMS);
    }
    for file_system in file_systems {
        compare(&folder, file_system, rounds);
    }
}

/// Runs this program again where krescue finds no other broker, and where no mount outlives it.
fn run_in_namespaces() {
    let folder = tempfile::tempdir().unwrap();
    let mut command = Command::new("unshare");
    command.args(["--mount", "--net", "--pid", "--kill-child", "--mount-proc"]);
    command.args(["sh", "-c", r#"ip link set lo up && "$@""#, "init"]);
    command.arg(env::current_exe().unwrap()).args(env::args_os().skip(1));
    assert!(command.env(INSIDE, folder.path()).status().unwrap().success());
}

fn compare(folder: &Path, file_system: &str, rounds: usize) {
    let volume = folder.join(file_system);
    let [image, slow_image, log] = ["img", "fuse", "log"].map(|extension| volume.with_extension(extension));
    fs::create_dir(&volume).unwrap();
    File::create(&image).unwrap().set_len(1 << 30).unwrap();
    run(Command::new(format!("mkfs.{file_system}")).arg(&image));
    let mount = Mount::new(&image, file_system, &volume);
    Shape::of("partitions", PARTITIONS).write(&volume);
    drop(mount);

    File::create(&slow_image).unwrap();
    let mut serve = Command::new("python3");
    serve.args(["-c", include_str!("delayed_reads.py")]).args([&image, &slow_image]).arg(DELAY_MS);
    let mut server = Process::spawn(&mut serve, &log);
    server.wait_for("mounted", Duration::from_mins(1));

    let measure = |label: &str, work: fn(&Path)| {
        let mount = Mount::new(&slow_image, file_system, &volume);
        let before = mount.reads();
        let started = Instant::now();
        work(&volume.join("primary"));
        let seconds = started.elapsed().as_secs_f64();
        let after = mount.reads();
        let reads = after.0 - before.0;
        let waited_ms = after.1 - before.1;
        println!(
            "  {label}: {seconds:.2} s, {reads} reads of {:.1} ms each, {:.1} under way",
            waited_ms / reads,
            waited_ms / 1000.0 / seconds
        );
        seconds
    };
    let round = |_| measure("preflight", preflight) / measure("plain readers", read_all);
    let mut ratios: Vec<_> = (0..rounds).map(round).collect();
    ratios.sort_by(f64::total_cmp);
    println!(
        "{file_system}, {PARTITIONS} partitions: x {:.2} the time of {READERS} plain readers ({:.2} to {:.2}); goal 1.5",
        ratios[rounds / 2],
        ratios[0],
        ratios[rounds - 1]
    );
}

fn preflight(node: &Path) {
    let state = tempfile::tempdir().unwrap();
    let binary = env::var_os("KRESCUE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    let mut command = Command::new(binary);
    command.arg("--config").arg(node.join("server.properties")).arg("--state-dir").arg(state.path());
    let output = command.args(["--kafka-version", "4.3.1", "preflight"]).output().unwrap();
    assert!(matches!(output.status.code(), Some(0 | 3)), "{output:?}");
}

fn read_all(node: &Path) {
    let list = |dir: &Path| fs::read_dir(dir).unwrap().map(Result::unwrap);
    let entries = ["data1", "data2"].into_iter().flat_map(|name| list(&node.join(name)));
    let dirs: Vec<_> = entries.filter(|entry| entry.file_type().unwrap().is_dir()).map(|entry| entry.path()).collect();
    let next = AtomicUsize::new(0);
    let reader = || {
        let mut buffer = vec![0; 256 << 10];
        while let Some(dir) = dirs.get(next.fetch_add(1, Ordering::Relaxed)) {
            for path in list(dir).map(|entry| entry.path()) {
                // The rest of a preallocated index is a hole.
                let limit = if path.to_string_lossy().ends_with("index") { 4096 } else { u64::MAX };
                let mut file = File::open(path).unwrap().take(limit);
                while file.read(&mut buffer).unwrap() > 0 {}
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..READERS {
            scope.spawn(reader);
        }
    });
}

/// An image on a loop device, which is unmounted when dropped.
struct Mount<'a>(&'a Path);

impl<'a> Mount<'a> {
    fn new(image: &Path, file_system: &str, mount_point: &'a Path) -> Self {
        // Without direct I/O, a loop device serves one read at a time.
        let device = run(Command::new("losetup").args(["--find", "--show", "--direct-io=on"]).arg(image));
        let mut mount = Command::new("mount");
        let status = mount.args(["-t", file_system, "-o", "noatime", &device]).arg(mount_point).status();
        // A device that is in use is detached when its last user is gone.
        run(Command::new("losetup").args(["--detach", &device]));
        assert!(status.unwrap().success());
        Self(mount_point)
    }

    /// Returns the number of the device's reads, and their total time in milliseconds.
    fn reads(&self) -> (f64, f64) {
        let device = self.0.metadata().unwrap().dev();
        let stat = fs::read_to_string(format!("/sys/dev/block/{}:{}/stat", major(device), minor(device))).unwrap();
        let fields: Vec<f64> = stat.split_whitespace().map(|field| field.parse().unwrap()).collect();
        (fields[0], fields[3])
    }
}

impl Drop for Mount<'_> {
    fn drop(&mut self) {
        let is_unmounted = Command::new("umount").arg(self.0).status().is_ok_and(|status| status.success());
        assert!(is_unmounted || thread::panicking());
    }
}

/// Runs `command`, and returns its output.
fn run(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("cannot start {command:?}: {error}"));
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}
