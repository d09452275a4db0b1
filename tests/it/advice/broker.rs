//! A broker that real Kafka wrote, and an operator who runs commands on it.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use krescue::testing::disk::copy_without_holes;
use serde_json::Value;
use tempfile::TempDir;
use test_support::namespace::{is_inside, mount_tmpfs};
use test_support::program::{RunOutput, run};
use test_support::volumes::{fast_tempdir, remount_tmpfs};

/// Kafka 4.4.0, killed under load: one node with 45 undamaged partitions of every kind.
const SOLE: &[u8] = include_bytes!("../../golden/crashed/4.4.0.tar.zst");

/// The folder of a broker. Every command that krescue prints has to quote it.
const FOLDER: &str = "kafka's files";
pub(super) const LOG_DIRS: [&str; 2] = ["data1", "data2"];
pub(super) const METADATA: &str = "__cluster_metadata-0";
pub(super) const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
pub(super) const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
pub(super) const LOG_STARTS: &str = "log-start-offset-checkpoint";

/// A stopped broker in a demo folder, so that krescue opens no socket and uses the clock of the data.
pub(super) struct Broker {
    home: TempDir,
    /// The log dirs that are volumes of their own.
    mounted: Vec<PathBuf>,
}

impl Broker {
    fn empty() -> Self {
        let home = fast_tempdir();
        fs::create_dir(home.path().join(FOLDER)).unwrap();
        Self { home, mounted: Vec::new() }
    }

    /// Returns the only node of a cluster.
    pub(super) fn sole() -> Self {
        Self::empty().with_sole_node()
    }

    /// Returns the only node of a cluster, with `data1` on a volume of its own. Needs a private mount namespace.
    pub(super) fn sole_on_a_volume() -> Self {
        Self::empty().with_volume().with_sole_node()
    }

    /// Returns the same node, with both log dirs in the folder `disk`, which is a volume.
    pub(super) fn sole_on_one_volume() -> Self {
        let mut broker = Self::empty();
        assert!(is_inside());
        let disk = broker.path("disk");
        mount_tmpfs(&disk, "size=64m");
        for dir in LOG_DIRS {
            fs::create_dir(disk.join(dir)).unwrap();
            std::os::unix::fs::symlink(disk.join(dir), broker.path(dir)).unwrap();
        }
        broker.mounted.push(disk);
        broker.with_sole_node()
    }

    /// Returns broker 3 of `krescue demo`, whose peers answer from a recording. It has three damaged partitions.
    pub(super) fn replicated() -> Self {
        let broker = Self::empty();
        krescue::testing::demo::write_broker(&broker.path("")).unwrap();
        broker
    }

    /// Returns the same broker while the other two are unreachable.
    pub(super) fn without_peers(self) -> Self {
        let answers = fs::read_to_string(self.path("answers.jsonl")).unwrap();
        self.write("answers.jsonl", answers.lines().next().unwrap());
        self
    }

    fn with_volume(mut self) -> Self {
        assert!(is_inside());
        self.mounted.push(self.path("data1"));
        mount_tmpfs(&self.path("data1"), "size=64m");
        self
    }

    fn with_sole_node(self) -> Self {
        let mut archive = tar::Archive::new(zstd::Decoder::with_buffer(SOLE).unwrap());
        for mut entry in archive.entries().unwrap().map(Result::unwrap) {
            let path = self.path(entry.path().unwrap().to_str().unwrap());
            if entry.header().entry_type().is_dir() {
                fs::create_dir_all(path).unwrap();
                continue;
            }
            let mut file = File::create(path).unwrap();
            file.set_len(entry.size()).unwrap();
            copy_without_holes(&mut entry, &mut file).unwrap();
            let modified = UNIX_EPOCH + Duration::from_secs(entry.header().mtime().unwrap());
            file.set_modified(modified).unwrap();
        }
        let config = self.read("server.properties");
        let here = self.path("");
        let config = config.replace("/var/lib/kafka/", here.to_str().unwrap());
        self.write("server.properties", config);
        self.pass_time(Duration::from_mins(1));
        self
    }

    /// Sets the clock of [`Self::sole`] to `elapsed` after the kill.
    pub(super) fn pass_time(&self, elapsed: Duration) {
        let now = self.read("now").parse::<u128>().unwrap() + elapsed.as_millis();
        self.write(".krescue-demo", format!("clock.start.ms={now}\n"));
    }

    /// Sets `log.cleaner.enable=false`, with which krescue compacts nothing either.
    pub(super) fn disable_cleaner(&self) {
        let config = fs::read_to_string(self.path("server.properties")).unwrap();
        self.write("server.properties", config + "\nlog.cleaner.enable=false\n");
    }

    /// Shrinks the volume of `data1` until it has `free` bytes left.
    pub(super) fn fill_volume(&self, free: u64) {
        let dir = &self.mounted[0];
        let stat = nix::sys::statvfs::statvfs(dir).unwrap();
        let used = (stat.blocks() - stat.blocks_free()) * stat.block_size();
        remount_tmpfs(dir, &format!("size={}", used + free));
    }

    /// Opens the dashboard in a terminal of `size`.
    pub(super) fn dashboard(&self, size: (u16, u16)) -> test_support::terminal::Terminal {
        let paths = ["server.properties", "kept"].map(|name| self.path(name));
        let [config, state] = paths.each_ref().map(|path| path.to_str().unwrap());
        let words = ["--config", config, "--state-dir", state, "--kafka-version", "4.4.0"];
        test_support::program::open_terminal(&words, self.home(), size)
    }

    pub(super) fn home(&self) -> &Path {
        self.home.path()
    }

    pub(super) fn path(&self, relative: impl AsRef<Path>) -> PathBuf {
        self.home().join(FOLDER).join(relative)
    }

    pub(super) fn read(&self, relative: &str) -> String {
        fs::read_to_string(self.path(relative)).unwrap()
    }

    pub(super) fn write(&self, relative: &str, bytes: impl AsRef<[u8]>) {
        fs::write(self.path(relative), bytes).unwrap();
    }

    /// Returns the directory of a partition.
    pub(super) fn partition(&self, name: &str) -> PathBuf {
        let mut dirs = LOG_DIRS.iter().map(|dir| self.path(dir).join(name));
        dirs.find(|dir| dir.exists()).unwrap()
    }

    /// Returns a file of the segment of `partition` that starts at `base`.
    pub(super) fn file(&self, partition: &str, base: i64, suffix: &str) -> PathBuf {
        self.partition(partition).join(format!("{base:020}.{suffix}"))
    }

    /// Returns the global options that select this broker.
    pub(super) fn options() -> Vec<String> {
        let config = format!("{FOLDER}/server.properties");
        let words = ["--config", &config, "--kafka-version", "4.4.0"];
        words.map(str::to_owned).to_vec()
    }

    /// Runs a command, given as words with spaces between them, on this broker.
    pub(super) fn run(&self, command: &str) -> RunOutput {
        self.run_exactly(&Self::options(), command)
    }

    /// Runs `arguments`, followed by the words of `more`.
    pub(super) fn run_exactly(&self, arguments: &[String], more: &str) -> RunOutput {
        let arguments = arguments.iter().map(String::as_str);
        let words: Vec<&str> = arguments.chain(more.split_whitespace()).collect();
        run(self.home(), &words)
    }

    /// Returns the summary of `preflight`.
    pub(super) fn verdict(&self) -> Value {
        self.run("preflight --json").summary()
    }

    /// Runs a command with `--json`, and returns its last line. That is the summary, or the whole result of `status`.
    pub(super) fn result(&self, command: &str) -> Value {
        self.run(&format!("{command} --json")).lines().pop().unwrap()
    }

    /// Applies the `next_command` of a summary, and returns the summary of that run.
    #[track_caller]
    pub(super) fn follow(&self, summary: &Value) -> Value {
        let command = next_command(summary).unwrap_or_else(|| panic!("no command: {summary}"));
        let ran = self.run_exactly(&command, "--apply --yes-to-all --json");
        let applied = ran.summary();
        let has_run = !applied["job"].is_null() && matches!(ran.exit, 0 | 3);
        assert!(has_run, "{command:?}: {applied}\n{}", ran.err);
        applied
    }

    /// Follows the steps that `command` names for a lack of space, and returns them. None may delete a record.
    #[track_caller]
    pub(super) fn make_room(&self, command: &str) -> Vec<String> {
        let mut steps = Vec::new();
        loop {
            let summary = self.result(command);
            if summary["next_code"] != "no_space" {
                return steps;
            }
            steps.extend(self.step(&summary));
            assert!(steps.len() <= 6, "{steps:?}");
            let applied = self.follow(&summary);
            let deletes = losses(&applied).iter().any(|loss| loss["cause"] == "plan");
            assert!(!deletes, "{steps:?}: {applied}");
        }
    }

    /// Returns the `next_command` of a summary without the global options of this broker, which it must have.
    #[track_caller]
    #[expect(clippy::unused_self, reason = "the step belongs to this broker")]
    pub(super) fn step(&self, summary: &Value) -> Option<String> {
        let command = next_command(summary)?;
        let own = command.strip_prefix(Self::options().as_slice());
        Some(own.unwrap_or_else(|| panic!("{command:?}")).join(" "))
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        for dir in &self.mounted {
            // The namespace ends with the test, so a failure only keeps some memory in use until then.
            let _ = std::process::Command::new("umount").arg(dir).output();
        }
    }
}

pub(super) fn next_command(summary: &Value) -> Option<Vec<String>> {
    serde_json::from_value(summary.get("next_command").unwrap().clone()).unwrap()
}

/// Returns the entries of a summary's loss account.
#[track_caller]
pub(super) fn losses(summary: &Value) -> &[Value] {
    let entries = summary["loss_account"]["entries"].as_array();
    entries.unwrap_or_else(|| panic!("no account: {summary}"))
}

/// Sets the length of a file.
pub(super) fn resize(path: &Path, len: usize) {
    let file = File::options().write(true).open(path).unwrap();
    file.set_len(len as u64).unwrap();
}

/// Deletes a segment with its indexes.
pub(super) fn delete_segment(log: &Path) {
    for suffix in ["log", "index", "timeindex", "txnindex"] {
        let file = log.with_extension(suffix);
        if file.exists() {
            fs::remove_file(file).unwrap();
        }
    }
}
