//! Finds running brokers in `/proc`, and counts the open files and the threads of their processes.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{fs, io};

use super::ProcessIdentity;
use super::jar::{JarVersion, version_of_class_path};
use super::start_command::dirs_of_class_path;

/// The class that a broker's Java process runs.
const MAIN_CLASS: &[u8] = b"kafka.Kafka";
/// The end of the path of Kafka's native image, which runs without Java.
const NATIVE_PROGRAM: &[u8] = b"/kafka.Kafka";

/// The configuration file of a running broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ProcessConfig {
    /// A file that can be opened here.
    Path(PathBuf),
    /// The path is relative to a working directory that only the broker's user or root can read.
    UnknownWorkingDir { relative_path: PathBuf },
    /// The file has this path in the process's own mount namespace (a container).
    InContainer { path_inside: PathBuf },
    /// The command line names no file.
    Unnamed,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BrokerProcess {
    pub pid: u32,
    pub uid: u32,
    pub config: ProcessConfig,
    pub cwd: Option<PathBuf>,
    /// `--override KEY=VALUE` of its command line, in order.
    pub overrides: Vec<(String, String)>,
    /// Its release, by its class path.
    pub version: Option<JarVersion>,
    /// The systemd unit of its cgroup, if it has one.
    pub unit: Option<String>,
}

impl BrokerProcess {
    /// Returns the process's environment, if that is readable. `proc` is `/proc`, except in tests.
    pub(crate) fn read_environment(&self, proc: &Path) -> BTreeMap<String, String> {
        read_environment(&proc.join(self.pid.to_string()))
    }

    /// Returns the directories of the jars on the process's class path, as the process sees them.
    pub(crate) fn jar_dirs(&self, proc: &Path) -> Vec<PathBuf> {
        let line = fs::read(proc.join(format!("{}/cmdline", self.pid))).unwrap_or_default();
        let class_path = parse_command(&line).and_then(|command| command.class_path);
        let class_path = class_path.or_else(|| self.read_environment(proc).remove("CLASSPATH"));
        let cwd = self.cwd.as_deref().unwrap_or(Path::new("/"));
        dirs_of_class_path(&class_path.unwrap_or_default(), &|entry| cwd.join(entry))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct BrokerSearch {
    /// The brokers, by process id.
    pub brokers: Vec<BrokerProcess>,
    /// How many processes hide their command line (`hidepid`, or another user's without rights).
    pub unreadable_count: u64,
}

/// Finds the brokers under `proc`, which is `/proc` except in tests. A process that exits during the search is skipped.
pub(crate) fn find_brokers(proc: &Path) -> BrokerSearch {
    let mut search = BrokerSearch::default();
    let mut pids: Vec<u32> = fs::read_dir(proc)
        .into_iter()
        .flatten()
        .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok())
        .collect();
    pids.sort_unstable();
    for pid in pids {
        let dir = proc.join(pid.to_string());
        match fs::read(dir.join("cmdline")) {
            Ok(line) => search.brokers.extend(read_broker(proc, &dir, pid, &line)),
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => search.unreadable_count += 1,
            Err(_) => {}
        }
    }
    log_if_changed(&search);
    search
}

/// Logs the brokers if they differ from those of the previous search. Overrides are only counted, because their values
/// may be secrets.
fn log_if_changed(search: &BrokerSearch) {
    static LAST_PIDS: Mutex<Option<Vec<u32>>> = Mutex::new(None);
    let pids: Vec<u32> = search.brokers.iter().map(|broker| broker.pid).collect();
    let mut last = LAST_PIDS.lock().unwrap_or_else(PoisonError::into_inner);
    if last.as_ref() == Some(&pids) {
        return;
    }
    *last = Some(pids);
    tracing::debug!(
        target: "process",
        brokers = search.brokers.len(),
        unreadable = search.unreadable_count,
        "Searched for broker processes."
    );
    for broker in &search.brokers {
        tracing::debug!(
            target: "process",
            pid = broker.pid,
            uid = broker.uid,
            unit = broker.unit.as_deref(),
            jar = broker.version.as_ref().map(|version| version.jar.as_str()),
            in_container = matches!(broker.config, ProcessConfig::InContainer { .. }),
            overrides = broker.overrides.len(),
            "Found a broker process."
        );
    }
}

/// Returns whether process `pid` is a broker. It is `false` if the command line is not readable.
pub(crate) fn is_broker(proc: &Path, pid: u32) -> bool {
    let line = fs::read(proc.join(pid.to_string()).join("cmdline")).unwrap_or_default();
    parse_command(&line).is_some()
}

/// Describes process `pid`, if its command `line` starts a broker. `dir` is its `/proc/PID`.
fn read_broker(proc: &Path, dir: &Path, pid: u32, line: &[u8]) -> Option<BrokerProcess> {
    let command = parse_command(line)?;
    let cwd = fs::read_link(dir.join("cwd")).ok();
    let in_container = has_own_root(proc, dir);
    let config = match (command.config, &cwd) {
        (None, _) => ProcessConfig::Unnamed,
        (Some(named), _) if in_container && named.is_absolute() => ProcessConfig::InContainer { path_inside: named },
        (Some(named), Some(cwd)) if in_container => ProcessConfig::InContainer { path_inside: cwd.join(named) },
        (Some(named), _) if named.is_absolute() => ProcessConfig::Path(named),
        (Some(named), Some(cwd)) => ProcessConfig::Path(cwd.join(named)),
        (Some(named), None) => ProcessConfig::UnknownWorkingDir { relative_path: named },
    };
    let root = dir.join("root");
    let resolve_dir = |path: &Path| {
        let absolute = cwd.as_ref().map_or_else(|| path.to_owned(), |cwd| cwd.join(path));
        if in_container { path_under_root(&root, &absolute) } else { absolute }
    };
    let class_path = command.class_path.or_else(|| read_environment(dir).remove("CLASSPATH"));
    Some(BrokerProcess {
        pid,
        uid: fs::metadata(dir).map_or(0, |meta| meta.uid()),
        config,
        overrides: command.overrides,
        version: class_path.and_then(|class_path| version_of_class_path(&class_path, &resolve_dir)),
        unit: fs::read_to_string(dir.join("cgroup")).ok().and_then(|text| unit_of_cgroup(&text)),
        cwd,
    })
}

/// Returns the log dirs whose lock file process `pid` has open, as the process sees them.
pub(crate) fn log_dirs_in_use(proc: &Path, pid: u32) -> Vec<PathBuf> {
    let descriptors = fs::read_dir(proc.join(format!("{pid}/fd"))).into_iter().flatten();
    let files = descriptors.filter_map(|descriptor| fs::read_link(descriptor.ok()?.path()).ok());
    let locks = files.filter(|file| file.ends_with(".lock"));
    locks.filter_map(|lock| Some(lock.parent()?.to_owned())).collect()
}

/// Returns the path by which `path` of another mount namespace can be opened, through the process's `root`.
pub(crate) fn path_under_root(root: &Path, path: &Path) -> PathBuf {
    root.join(path.strip_prefix("/").unwrap_or(path))
}

/// Checks whether the process at `dir` (`/proc/PID`) has another root file system than krescue, as in a container.
fn has_own_root(proc: &Path, dir: &Path) -> bool {
    let namespace = |dir: PathBuf| fs::read_link(dir.join("ns/mnt")).ok();
    match (namespace(proc.join("self")), namespace(dir.to_owned())) {
        (Some(ours), Some(theirs)) if ours != theirs => {
            // Services with private mounts (ProtectSystem= and the like) see the same files at the same places.
            file_identity(&dir.join("root/")) != file_identity(Path::new("/"))
        }
        // Another user's namespace is hidden, but its mount table is not.
        (_, None) => (root_mount(&proc.join("self")).zip(root_mount(dir))).is_some_and(|(ours, theirs)| ours != theirs),
        _ => false,
    }
}

/// Returns the device and the directory that are a process's root.
fn root_mount(dir: &Path) -> Option<(String, String)> {
    let table = fs::read_to_string(dir.join("mountinfo")).ok()?;
    table.lines().rev().find_map(|line| {
        let mut fields = line.split(' ').skip(2);
        let device = fields.next()?;
        let root = fields.next()?;
        (fields.next()? == "/").then(|| (device.to_owned(), root.to_owned()))
    })
}

#[derive(Debug, Default, PartialEq, Eq)]
struct BrokerCommand {
    class_path: Option<String>,
    config: Option<PathBuf>,
    overrides: Vec<(String, String)>,
}

/// Parses `java OPTIONS kafka.Kafka FILE [--override KEY=VALUE]…`, or the native `kafka.Kafka start --config FILE`.
fn parse_command(cmdline: &[u8]) -> Option<BrokerCommand> {
    let words: Vec<&[u8]> = cmdline.split(|byte| *byte == 0).collect();
    let path = |word: &[u8]| PathBuf::from(OsStr::from_bytes(word));
    let program = words.first()?;
    if program.ends_with(NATIVE_PROGRAM) || *program == MAIN_CLASS {
        let at = words.iter().position(|word| *word == b"--config")?;
        return Some(BrokerCommand { config: words.get(at + 1).map(|word| path(word)), ..BrokerCommand::default() });
    }
    // A shell that starts the broker also has the class among its arguments, so the program must be Java.
    if !program.ends_with(b"java") {
        return None;
    }
    let main = words.iter().position(|word| *word == MAIN_CLASS)?;
    let (options, rest) = words.split_at_checked(main)?;
    let mut command = BrokerCommand::default();
    let mut options = options.iter();
    while let Some(option) = options.next() {
        if [&b"-cp"[..], b"-classpath", b"--class-path"].contains(option) {
            command.class_path = options.next().map(|word| lossy(word));
        } else if let Some(class_path) = option.strip_prefix(b"--class-path=") {
            command.class_path = Some(lossy(class_path));
        }
    }
    let mut rest = rest.iter().skip(1).filter(|word| !word.is_empty());
    while let Some(word) = rest.next() {
        let pair = if *word == b"--override" {
            rest.next().map(|word| lossy(word))
        } else if let Some(pair) = word.strip_prefix(b"--override=") {
            Some(lossy(pair))
        } else {
            if command.config.is_none() && !word.starts_with(b"--") {
                command.config = Some(path(word));
            }
            None
        };
        if let Some((key, value)) = pair.as_deref().and_then(|pair| pair.split_once('=')) {
            command.overrides.push((key.to_owned(), value.to_owned()));
        }
    }
    Some(command)
}

fn lossy(word: &[u8]) -> String {
    String::from_utf8_lossy(word).into_owned()
}

/// Returns a process's environment, or nothing if it is not readable.
fn read_environment(dir: &Path) -> BTreeMap<String, String> {
    let variables = read_nul_separated(&dir.join("environ"));
    let pairs = variables.iter().filter_map(|pair| pair.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Returns the words of a process's `cmdline` or `environ`, or none if the file is not readable.
pub(crate) fn read_nul_separated(file: &Path) -> Vec<String> {
    lossy(&fs::read(file).unwrap_or_default()).split_terminator('\0').map(str::to_owned).collect()
}

pub(crate) fn file_identity(path: &Path) -> Option<(u64, u64)> {
    fs::metadata(path).ok().map(|stat| (stat.dev(), stat.ino()))
}

/// Returns the systemd service that a cgroup path ends in.
pub(super) fn unit_of_cgroup(text: &str) -> Option<String> {
    text.lines().find_map(|line| {
        let path = line.splitn(3, ':').nth(2)?;
        // Take the innermost service: a user's units are nested in `user@1000.service`.
        path.split('/').rev().find(|part| part.ends_with(".service")).map(str::to_owned)
    })
}

/// How many files a process has open, and its limits.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OpenFileUsage {
    /// This is `None` for the process of another user.
    pub(crate) open_count: Option<u64>,
    pub(crate) soft_limit: u64,
    pub(crate) hard_limit: u64,
}

impl OpenFileUsage {
    pub(crate) fn of_process(pid: u32) -> Option<Self> {
        let (soft_limit, hard_limit) = super::host::open_file_limits(Path::new("/"), pid)?;
        let open = proc_entries(pid, "fd").count() as u64;
        Some(Self { open_count: (open > 0).then_some(open), soft_limit, hard_limit })
    }
}

fn proc_entries(pid: u32, dir: &str) -> impl Iterator<Item = PathBuf> {
    let listed = fs::read_dir(format!("/proc/{pid}/{dir}")).into_iter().flatten();
    listed.filter_map(|entry| Some(entry.ok()?.path()))
}

pub(crate) fn open_socket_count(pid: u32) -> u64 {
    let links = proc_entries(pid, "fd").filter_map(|descriptor| fs::read_link(descriptor).ok());
    links.filter(|link| link.to_string_lossy().starts_with("socket:")).count() as u64
}

/// Counts the log cleaner's threads by their names, which Linux cuts to 15 bytes. Returns `None` if not even Kafka's
/// scheduler threads are found, because the JVM then does not pass thread names to Linux.
pub(crate) fn cleaner_thread_count(pid: u32) -> Option<u64> {
    let names: Vec<_> =
        proc_entries(pid, "task").filter_map(|task| fs::read_to_string(task.join("comm")).ok()).collect();
    let count = |name: &str| names.iter().filter(|thread| thread.trim_end() == name).count() as u64;
    (count("kafka-scheduler") > 0).then(|| count("kafka-log-clean"))
}

/// Returns when the JVM began, in Unix ms, from its second thread. The first may have run a start script before.
pub(crate) fn jvm_began_ms(pid: u32) -> Option<i64> {
    let thread = proc_entries(pid, "task").nth(1)?.file_name()?.to_str()?.parse().ok()?;
    let proc = Path::new("/proc");
    ProcessIdentity::read(proc, thread)?.began_ms(proc)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::KafkaVersion;

    fn fake(proc: &Path, pid: u32, words: &[&str], cwd: Option<&str>) {
        let dir = proc.join(pid.to_string());
        fs::create_dir_all(&dir).unwrap();
        fs::write(dir.join("cmdline"), words.join("\0") + "\0").unwrap();
        if let Some(cwd) = cwd {
            std::os::unix::fs::symlink(cwd, dir.join("cwd")).unwrap();
        }
    }

    #[test]
    fn brokers_are_found_by_their_class_and_nothing_else_is() {
        let tmp = tempfile::tempdir().unwrap();
        let proc = tmp.path();
        fake(
            proc,
            12,
            &[
                "/usr/bin/java",
                "-Xmx1G",
                "-cp",
                "/opt/kafka/libs/kafka-clients-4.1.2.jar:/opt/kafka/libs/kafka_2.13-4.1.2.jar",
                "kafka.Kafka",
                "config/server.properties",
                "--override",
                "node.id=7",
            ],
            Some("/opt/kafka"),
        );
        fs::write(proc.join("12/cgroup"), "0::/system.slice/kafka.service\n").unwrap();
        fake(proc, 13, &["java", "-cp", "x.jar", "kafka.Kafka", "rel.properties"], None);
        fake(
            proc,
            14,
            &["bash", "/opt/kafka/bin/kafka-run-class.sh", "kafka.Kafka", "/etc/kafka/server.properties"],
            Some("/"),
        );
        fake(proc, 15, &["java", "-cp", "x.jar", "kafka.tools.ConsoleConsumer"], Some("/"));
        fake(proc, 16, &["/opt/kafka/kafka.Kafka", "start", "--config", "/etc/kafka/server.properties"], Some("/"));
        fake(proc, 17, &[], Some("/"));
        assert!(is_broker(proc, 12) && !is_broker(proc, 14) && !is_broker(proc, 99));
        let search = find_brokers(proc);
        let pids: Vec<u32> = search.brokers.iter().map(|broker| broker.pid).collect();
        assert_eq!(pids, [12, 13, 16]);
        let first = &search.brokers[0];
        assert_eq!(first.config, ProcessConfig::Path("/opt/kafka/config/server.properties".into()));
        assert_eq!(first.overrides, [("node.id".to_owned(), "7".to_owned())]);
        assert_eq!(first.version.as_ref().unwrap().version, KafkaVersion::new(4, 1, 2));
        assert_eq!(first.unit.as_deref(), Some("kafka.service"));
        assert_eq!(
            search.brokers[1].config,
            ProcessConfig::UnknownWorkingDir { relative_path: "rel.properties".into() }
        );
        assert_eq!(search.brokers[1].version, None);
        assert_eq!(search.brokers[2].config, ProcessConfig::Path("/etc/kafka/server.properties".into()));
    }

    #[test]
    fn a_user_s_unit_is_the_innermost() {
        assert_eq!(
            unit_of_cgroup("0::/user.slice/user-1000.slice/user@1000.service/app.slice/kafka.service\n"),
            Some("kafka.service".to_owned())
        );
        assert_eq!(unit_of_cgroup("0::/kubepods.slice/cri-containerd-1.scope\n"), None);
    }

    #[test]
    fn jars_and_log_of_a_broker_in_a_container_are_found_through_its_root() {
        let tmp = tempfile::tempdir().unwrap();
        let proc = tmp.path();
        let words = ["java", "-cp", "libs/*", "kafka.Kafka", "server.properties"];
        fake(proc, 7, &words, Some("/pod"));
        for dir in ["self/ns", "7/ns", "7/fd", "7/root/pod/libs"] {
            fs::create_dir_all(proc.join(dir)).unwrap();
        }
        for (link, to) in [("self/ns/mnt", "mnt:[1]"), ("7/ns/mnt", "mnt:[2]"), ("7/fd/9", "/pod/server.log")] {
            std::os::unix::fs::symlink(to, proc.join(link)).unwrap();
        }
        fs::write(proc.join("7/root/pod/libs/kafka_2.13-4.1.2.jar"), "").unwrap();
        let found = find_brokers(proc).brokers.remove(0);
        let inside = "/pod/server.properties".into();
        assert_eq!(found.config, ProcessConfig::InContainer { path_inside: inside });
        assert_eq!(found.version.unwrap().version, KafkaVersion::new(4, 1, 2));
        let log = crate::observe::server_log_or_stdout_of(proc, 7).unwrap();
        assert_eq!(log, Some(proc.join("7/root/pod/server.log")));
    }
}
