//! A log dir of modeled partitions, and the `krescue prescan` that runs beside it.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::Pid;
use test_support::fixture::Tree;
use test_support::program::{RunOutput, program, run_output};
use test_support::random::Random;

use super::GLOBAL;
use super::model::Partition;

const PARTITIONS: usize = 12;

fn krescue(home: &Path, words: &str) -> Command {
    let mut command = program(home);
    command.args(format!("{GLOBAL} --topic-config topics {words} --json").split(' '));
    command
}

/// Runs a command on the log dir in `home`.
pub(super) fn run_in(home: &Path, words: &str) -> RunOutput {
    run_output(krescue(home, words).output().unwrap())
}

/// The service. It is frozen between the passes that a test asks for, and killed when it is dropped.
pub(super) struct Service {
    child: Child,
    output: BufReader<UnixStream>,
}

impl Service {
    fn start(home: &Path) -> Self {
        let (output, stdout) = UnixStream::pair().unwrap();
        output.set_read_timeout(Some(Duration::from_mins(1))).unwrap();
        let child = krescue(home, "prescan --interval 10ms")
            .stderr(OwnedFd::from(stdout.try_clone().unwrap()))
            .stdout(OwnedFd::from(stdout))
            .spawn()
            .unwrap();
        Self { child, output: BufReader::new(output) }
    }

    fn pid(&self) -> Pid {
        Pid::from_raw(self.child.id().cast_signed())
    }

    /// Lets it work while the test continues.
    pub(super) fn thaw(&self) {
        kill(self.pid(), Signal::SIGCONT).unwrap();
    }

    fn pass(&mut self) {
        self.output.get_ref().set_nonblocking(true).unwrap();
        while self.output.skip_until(b'\n').is_ok_and(|len| len > 0) {}
        self.output.get_ref().set_nonblocking(false).unwrap();
        self.thaw();
        // The first pass may have begun before this call.
        let mut passes = (&mut self.output)
            .lines()
            .map(Result::unwrap)
            .inspect(|line| eprintln!("{line}"))
            .filter(|line| line.contains(r#""kind":"pass""#));
        let pass = passes.nth(1).unwrap();
        assert!(pass.contains(r#""problems":[]"#), "{pass}");
        kill(self.pid(), Signal::SIGSTOP).unwrap();
        waitpid(self.pid(), Some(WaitPidFlag::WUNTRACED)).unwrap();
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

pub(super) struct Node {
    pub(super) service: Option<Service>,
    pub(super) partitions: Vec<Partition>,
    pub(super) tree: Tree,
}

impl Node {
    /// Creates a node below `parent`. Each pass syncs that whole volume.
    pub(super) fn new(parent: &Path, random: &mut Random) -> Self {
        let tree = Tree::empty_in(tempfile::tempdir_in(parent).unwrap());
        tree.add_log_dir("d1", 1);
        let partitions =
            (0..PARTITIONS).map(|number| Partition::new(tree.path(&format!("d1/t{number}-0")), random.next()));
        let node = Self { service: None, partitions: partitions.collect(), tree };
        node.set_index_interval(4096);
        node
    }

    pub(super) fn set_index_interval(&self, bytes: usize) {
        let line = |number| format!("t{number} cleanup.policy=compact,index.interval.bytes={bytes}\n");
        self.tree.write("topics", (0..PARTITIONS).map(line).collect::<Vec<_>>().concat());
    }

    /// Waits for a whole pass. It first starts the service if none runs.
    pub(super) fn pass(&mut self) {
        self.service.get_or_insert_with(|| Service::start(&self.tree.path("."))).pass();
        self.partitions.iter_mut().for_each(Partition::sync);
    }

    /// Returns the files of the saved scan, the smallest first. Their names differ from run to run.
    pub(super) fn records(&self) -> Vec<PathBuf> {
        let folder = self.tree.path(&format!("state/prescan-{}", nix::unistd::geteuid()));
        let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
        let mut records: Vec<_> =
            paths.filter(|path| path.extension().is_some_and(|extension| extension == "scan")).collect();
        records.sort_by_cached_key(|path| super::len_of(path));
        records
    }
}
