//! Checks `preflight` against real startups.
//!
//! `preflight` predicts the cause of a failure, the startup fails that way, and `watch` then names the cause and its
//! file. After the repair the broker starts.

mod causes;

use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use nix::sys::signal::Signal;
use serde_json::Value;
use test_support::examples::commands_under;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::process::Process;
use test_support::real_kafka::source::{SETTINGS, Source};

use crate::reference_loader::work_folder;

/// The log dirs. The first holds the metadata log, and the source broker has only the first two.
const DIRS: [&str; 7] = ["data1", "data2", "data3", "data4", "data5", "data6", "data7"];

/// A copy of a crashed broker that is repeatedly damaged, started and repaired.
pub(crate) struct Bench {
    source: Arc<Source>,
    folder: PathBuf,
    broker: Broker,
    boots: u32,
    /// The number of memory mappings of the last broker that was killed.
    pub(crate) maps: usize,
    /// A prefix for the broker's command line: a program that changes its privileges or limits.
    pub(crate) under: Vec<&'static str>,
    pub(crate) proved: Vec<&'static str>,
}

impl Bench {
    /// Creates the copy in a work folder with this name.
    pub(crate) fn named(version: &str, name: &str) -> Self {
        let source = Source::shared(version);
        let folder = work_folder(&format!("{name}-{version}"));
        source.copy_to(&folder);
        // From here on the configuration points to the copy and uses free ports.
        let broker = Broker::at(Arc::clone(&source.kafka), &folder, &SETTINGS);
        let bench = Self { source, folder, broker, boots: 0, maps: 0, under: Vec::new(), proved: Vec::new() };
        let settings = fs::read_to_string(bench.path("server.properties")).unwrap();
        let all = DIRS.map(|dir| bench.path(dir).display().to_string());
        let settings = with(&settings, "log.dirs", &all.join(","));
        fs::write(bench.path("server.properties"), settings).unwrap();
        let meta = fs::read_to_string(bench.path("data2/meta.properties")).unwrap();
        for (index, dir) in DIRS.iter().enumerate().skip(2) {
            fs::create_dir(bench.path(dir)).unwrap();
            let id = format!("krescueDir{index}AAAAAAAAAAA");
            let meta = with(&meta, "directory.id", &id);
            fs::write(bench.path(dir).join("meta.properties"), meta).unwrap();
        }
        bench.is_safe();
        bench
    }

    pub(crate) fn path(&self, relative: &str) -> PathBuf {
        self.folder.join(relative)
    }

    /// Runs krescue on this broker and returns its exit code and JSON lines.
    fn krescue(&self, words: &[&str]) -> (i32, Vec<Value>) {
        let output = self.command(words).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        let lines = text.lines();
        let lines = lines.filter_map(|line| serde_json::from_str(line).ok());
        (output.status.code().unwrap_or(-1), lines.collect())
    }

    fn command(&self, words: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command
            .env_remove("XDG_STATE_HOME")
            .arg("--config")
            .arg(self.path("server.properties"))
            .arg("--state-dir")
            .arg(self.folder.with_extension("state"))
            .args(["--kafka-version", &self.source.kafka.version])
            .args(words)
            .arg("--json")
            .stdin(Stdio::null());
        command
    }

    /// Returns the problems that `preflight` reports for one rule.
    pub(crate) fn found(&self, rule: &str) -> Vec<Value> {
        let mut findings = self.findings();
        findings.retain(|line| line["rule"] == rule);
        findings
    }

    fn findings(&self) -> Vec<Value> {
        let (exit, mut lines) = self.krescue(&["preflight", "--structure"]);
        lines.retain(|line| line["kind"] == "finding" && line["severity"] != "routine");
        assert_eq!(exit, if lines.is_empty() { 0 } else { 3 }, "{lines:#?}");
        lines
    }

    /// Checks that nothing prevents a startup. An earlier failed startup may have left an index to be rebuilt.
    pub(crate) fn is_safe(&self) {
        let mut findings = self.findings();
        findings.retain(|line| line["severity"] != "warning");
        assert!(findings.is_empty(), "{findings:#?}");
    }

    pub(crate) fn mend(&self) {
        let fix = ["preflight", "--fix", "--apply", "--yes-to-all"];
        let (exit, lines) = self.krescue(&fix);
        assert_eq!(exit, 0, "{lines:#?}");
        self.is_safe();
    }

    /// Returns a partition of the second log dir that has several segments.
    pub(crate) fn victim(&self) -> PathBuf {
        let segments = |dir: &Path| {
            let entries = fs::read_dir(dir).into_iter().flatten().flatten();
            let logs = entries.filter(|entry| {
                let path = entry.path();
                path.extension().is_some_and(|of| of == "log")
            });
            logs.count()
        };
        let entries = fs::read_dir(self.path("data2")).unwrap();
        let mut dirs: Vec<PathBuf> = entries
            .map(|entry| entry.unwrap().path())
            .filter(|path| path.is_dir() && segments(path) > 1)
            .filter(|path| path.join("00000000000000000000.log").exists())
            // A compacted segment may end before the next one's base: no snapshot is written there.
            .filter(|path| {
                let name = path.file_name().unwrap().to_str().unwrap();
                let others = ["__", "compacted", "deleted-prefix", "preallocated"];
                !others.iter().any(|other| name.starts_with(other))
            })
            .collect();
        dirs.sort();
        dirs.remove(0)
    }

    /// Starts the broker and waits until it exits or logs `until`. It is then killed, as in a crash.
    fn boot(&mut self, until: Option<&str>) -> String {
        self.boot_until(until.as_slice())
    }

    /// Starts the broker and waits until it has logged each of `texts`, or until it exits if `texts` is empty.
    pub(crate) fn boot_until(&mut self, texts: &[&str]) -> String {
        self.boots += 1;
        let log = self.log();
        let mut command = self.source.kafka.attached("512m", "kafka.Kafka");
        command.arg(self.path("server.properties"));
        let mut process = Process::spawn(under(&self.under, command).stdin(Stdio::piped()), &log);
        if texts.is_empty() {
            let status = process.wait(STARTUP_TIMEOUT);
            assert_eq!(status.code(), Some(1), "{}", process.output());
        } else {
            for text in texts {
                process.wait_for(text, STARTUP_TIMEOUT);
            }
            let maps = fs::read_to_string(format!("/proc/{}/maps", process.id()));
            self.maps = maps.map_or(0, |maps| maps.lines().count());
            process.stop(Signal::SIGKILL);
        }
        process.output()
    }

    fn log(&self) -> PathBuf {
        self.path(&format!("boot-{}.log", self.boots))
    }

    /// Returns the output of `watch` for the last startup.
    pub(crate) fn watched(&self, exit: i32) -> Vec<Value> {
        let log = self.log();
        let (ended, lines) = self.krescue(&["watch", "--log", log.to_str().unwrap()]);
        assert_eq!(ended, exit, "{lines:#?}");
        lines
    }

    /// Proves one rule: `preflight` names the cause, the startup fails because of it, and `watch` names the same file.
    pub(crate) fn dies(&mut self, rule: &'static str, says: &str) {
        let found = self.found(rule);
        let first = found.first().unwrap_or_else(|| panic!("no {rule} in {:#?}", self.findings()));
        assert_eq!(first["at_boot"], "exits", "{first:#}");
        let output = self.boot(None);
        assert!(output.contains(says), "{rule}: no {says:?} in\n{output}");
        self.is_named_after(1, rule, &found);
        self.proved.push(rule);
    }

    /// Proves a failure that shows only in the batches: `preflight` reads them, and the broker's fatal error names
    /// `file`.
    fn dies_of_its_batches(&mut self, file: &str) {
        let (exit, lines) = self.krescue(&["preflight"]);
        assert_eq!(exit, 3);
        let found = lines.iter().find(|line| line["at_boot"] == "exits");
        let text = found.unwrap()["text"].as_str().unwrap();
        assert!(text.contains(file), "{text}");
        let output = self.boot(None);
        assert!(output.contains("Split operation is only permitted"), "{output}");
        let lines = self.watched(1);
        let end = lines.last().unwrap()["text"].as_str().unwrap();
        assert!(end.contains(file), "{end}");
        self.proved.push("segments");
    }

    /// Such a startup logs no log dir, so `watch` has only the broker's fatal error.
    fn dies_before_the_load_of_a_taken(&mut self, port: u16) {
        let _other = TcpListener::bind(("127.0.0.1", port)).unwrap();
        assert_eq!(self.found("ports")[0]["at_boot"], "exits");
        self.boot(None);
        let end = self.watched(1).pop().unwrap().to_string();
        assert!(end.contains(&format!(":{port}")) && end.contains("the port is taken"), "{end}");
        self.proved.push("the controller's port");
    }

    /// This process holds a log dir's lock, as another broker would.
    fn dies_of_a_held_lock(&mut self) {
        let path = self.path("data2/.lock");
        let mut options = fs::File::options();
        let file = options.write(true).create(true).truncate(false);
        let file = file.open(path).unwrap();
        let lock = nix::libc::flock {
            l_type: i16::try_from(nix::libc::F_WRLCK).unwrap(),
            l_whence: 0,
            l_start: 0,
            l_len: 0,
            l_pid: 0,
        };
        nix::fcntl::fcntl(&file, nix::fcntl::FcntlArg::F_SETLK(&lock)).unwrap();
        self.dies("lock", "Failed to acquire lock on file .lock in");
        drop(file);
        self.is_safe();
    }

    /// Kafka would treat a partition without a topic id as a stray. The plan restores the original file.
    fn has_no_topic_id(&self, victim: &Path) {
        let file = victim.join("partition.metadata");
        let bytes = fs::read(&file).unwrap();
        fs::remove_file(&file).unwrap();
        let found = self.found("stray");
        assert_eq!(found.len(), 1, "{found:#?}");
        assert_eq!(found[0]["at_boot"], "marks_stray");
        self.mend();
        assert_eq!(fs::read(&file).unwrap(), bytes);
        // The repair does not overwrite the id of another topic.
        let other = String::from_utf8(bytes.clone()).unwrap();
        let id = other.split("topic_id: ").nth(1).unwrap().trim();
        fs::write(&file, other.replace(id, "AAAAAAAAAAAAAAAAAAAAAQ")).unwrap();
        let found = self.found("stray");
        assert_eq!(found.len(), 1, "{found:#?}");
        assert_eq!((&found[0]["at_boot"], &found[0]["fix"]), (&"marks_stray".into(), &false.into()));
        fs::write(&file, bytes).unwrap();
    }

    /// The open-file limit is below the number of segments. From 4.0 on the startup empties segments, and krescue
    /// reports that before and after.
    fn has_too_few_open_files(&mut self) {
        let under = |command| under(&["prlimit", "--nofile=240:240"], command);
        let said = |output: &[u8]| -> Vec<Value> {
            let text = String::from_utf8_lossy(output);
            let lines = text.lines();
            lines
                .filter_map(|line| serde_json::from_str(line).ok())
                .filter(|line: &Value| line["rule"] == "open_files")
                .collect()
        };
        let before = under(self.command(&["preflight", "--structure"])).output().unwrap();
        let before = said(&before.stdout);
        assert_eq!(before[0]["at_boot"], "empties_segments", "{before:#?}");
        self.boots += 1;
        let mut kafka = self.source.kafka.attached("512m", "kafka.Kafka");
        kafka.arg(self.path("server.properties"));
        let mut kafka = under(kafka);
        kafka.stdin(Stdio::piped());
        let mut process = Process::spawn(&mut kafka, &self.log());
        process.wait_for("Too many open files", STARTUP_TIMEOUT);
        process.stop(Signal::SIGKILL);
        let log = self.log();
        let mut watch = under(self.command(&["watch", "--log", log.to_str().unwrap()]));
        let after = watch.output().unwrap();
        let names = |lines: &[Value]| lines.iter().map(|line| line["at_boot"].clone()).collect::<Vec<_>>();
        assert_eq!(names(&said(&after.stdout)), names(&before));
        self.proved.push("open_files");
    }

    /// Checks that `watch` reports for the last startup what `preflight` had `found` with `rule`.
    pub(crate) fn is_named_after(&self, exit: i32, rule: &str, found: &[Value]) {
        let lines = self.watched(exit);
        for before in found.iter().filter(|line| line["severity"] == "fatal") {
            let same = |line: &&Value| {
                let names = ["rule", "code", "dir", "partition", "file"];
                names.iter().all(|name| line[name] == before[name])
            };
            assert!(lines.iter().any(|line| same(&line)), "{rule}: no {before:#} in {lines:#?}");
        }
    }

    /// Six log dirs fail in one startup, each because of a different file. The empty partitions that 3.9 recreates
    /// meanwhile are removed.
    fn goes_offline(&mut self) {
        let files = [
            "data2/replication-offset-checkpoint",
            "data3/recovery-point-offset-checkpoint",
            "data4/log-start-offset-checkpoint",
            "data5/cleaner-offset-checkpoint",
        ];
        for file in files {
            self.malformed(file);
        }
        let meta = self.path("data6/meta.properties");
        let text = fs::read_to_string(&meta).unwrap();
        fs::write(&meta, with(&text, "version", "9")).unwrap();
        fs::rename(self.path("data7"), self.path("aside")).unwrap();
        fs::write(self.path("data7"), b"a file").unwrap();
        let found = self.findings();
        for (dir, rule) in [
            ("data2", "checkpoints"),
            ("data3", "checkpoints"),
            ("data4", "checkpoints"),
            ("data5", "checkpoints"),
            ("data6", "meta_properties"),
            ("data7", "log_dir"),
        ] {
            let path = self.path(dir).display().to_string();
            let of_dir = found.iter().find(|line| line["rule"] == rule && line["dir"] == path.as_str());
            let of_dir = of_dir.unwrap_or_else(|| panic!("no {rule} of {dir}: {found:#?}"));
            assert_eq!(of_dir["at_boot"], "dir_offline", "{of_dir:#}");
        }
        // Background threads log this, before or after the broker has started.
        let stopped = [1, 2, 3, 4].map(|at: usize| {
            let dir = self.path(DIRS[at]);
            format!("Stopped serving replicas in dir {}", dir.display())
        });
        let mut until = vec!["Kafka Server started"];
        until.extend(stopped.iter().map(String::as_str));
        let output = self.boot_until(&until);
        let lines: Vec<&str> = output.lines().collect();
        for dir in &DIRS[1..] {
            let path = self.path(dir).display().to_string();
            let fails = |line: &&str| {
                let said = ["Stopped serving replicas in dir ", "Failed to create or validate data directory "];
                said.iter().any(|said| line.contains(&format!("{said}{path}")))
            };
            assert!(lines.iter().any(fails), "{dir}:\n{output}");
        }
        assert!(!output.contains(&format!("Stopped serving replicas in dir {}", self.path("data1").display())));
        self.is_named_after(3, "offline", &found);
        self.proved.push("six log dirs offline");
        fs::write(&meta, text).unwrap();
        fs::remove_file(self.path("data7")).unwrap();
        fs::rename(self.path("aside"), self.path("data7")).unwrap();
        // The plan removes the checkpoints, and the empty copies of partitions that are now in two log dirs.
        self.mend();
    }

    /// Makes a checkpoint announce more entries than it has.
    fn malformed(&self, file: &str) {
        let path = self.path(file);
        // A log dir without partitions has empty checkpoints, which Kafka accepts.
        let text = fs::read_to_string(&path).unwrap_or_default();
        let text = if text.is_empty() { "0\n0\n" } else { &text };
        fs::write(&path, text.replacen("0\n", "0\n9", 1)).unwrap();
    }

    /// Two checkpoints have a non-numeric entry, but the broker still logs that it has started.
    fn serves_half(&mut self) {
        for file in ["data2/replication-offset-checkpoint", "data3/cleaner-offset-checkpoint"] {
            fs::write(self.path(file), "0\n1\nplain 0 five\n").unwrap();
        }
        let found = self.found("checkpoints");
        let at_boot: Vec<_> = found.iter().map(|line| line["at_boot"].as_str()).collect();
        assert!(at_boot.contains(&Some("serves_some")), "{found:#?}");
        assert!(at_boot.contains(&Some("cleaner_dies")), "{found:#?}");
        // In background threads, the log cleaner dies and part of the metadata is not applied.
        let faults = ["]: Error due to", "Encountered metadata publishing fault"];
        self.boot_until(&[&["Kafka Server started"], &faults[..]].concat());
        self.is_named_after(3, "half", &found);
        self.proved.push("half of it serves");
    }

    /// Runs the steps of the runbook as they are written. The last one watches a real startup.
    fn follow_the_runbook(&mut self) {
        let mut hash = String::new();
        let mut ran = 0;
        for (_, command) in commands_under("broker-will-not-start", "## Steps") {
            let words = command.strip_prefix("krescue ").unwrap();
            let words: Vec<&str> = words.split_whitespace().collect();
            let words: Vec<&str> =
                words.iter().map(|word| if *word == "HASH" { hash.as_str() } else { word }).collect();
            ran += 1;
            if words[0] == "watch" {
                let log = self.folder.join("watch");
                let mut watch = Process::spawn(&mut self.command(&words), &log);
                self.boot_beside(&mut watch);
                continue;
            }
            let (exit, lines) = self.krescue(&words);
            assert!(matches!(exit, 0 | 3), "{command}: {exit} {lines:#?}");
            let summary = lines.last().unwrap();
            if let Some(plan) = summary["plan"].as_str() {
                plan[..8].clone_into(&mut hash);
            }
        }
        assert_eq!(ran, 7);
        self.is_safe();
    }

    /// Starts the broker while `watch` runs, waits for `watch` to succeed, and kills the broker.
    fn boot_beside(&mut self, watch: &mut Process) {
        self.boots += 1;
        let mut command = self.source.kafka.attached("512m", "kafka.Kafka");
        command.arg(self.path("server.properties"));
        let mut process = Process::spawn(&mut command, &self.log());
        let status = watch.wait(STARTUP_TIMEOUT);
        assert_eq!(status.code(), Some(0), "{}", watch.output());
        assert!(process.output().contains("Kafka Server started"));
        process.stop(Signal::SIGKILL);
    }

    /// Checks that the repaired broker starts, and that `watch` reports no problem.
    pub(crate) fn comes_up(&mut self) {
        self.is_safe();
        self.boot(Some("Kafka Server started"));
        self.watched(0);
        let version = &self.source.kafka.version;
        eprintln!("{version}: named before the boot and after, and mended: {:?}", self.proved);
    }

    /// Puts a non-file where Kafka writes a snapshot. From 4.0 on Kafka then empties the segment before it.
    fn empties(&mut self, victim: &Path) {
        let names = fs::read_dir(victim).unwrap();
        let mut names: Vec<String> = names.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        for name in names.iter().filter(|name| name.ends_with(".snapshot")) {
            fs::remove_file(victim.join(name)).unwrap();
        }
        let is_log = |name: &&String| Path::new(name).extension().is_some_and(|of| of == "log");
        let mut logs = names.iter().filter(is_log);
        let first = logs.next().unwrap();
        let second = logs.next().unwrap();
        let len = fs::metadata(victim.join(first)).unwrap().len();
        assert!(len > 0);
        fs::create_dir(victim.join(second.replace(".log", ".snapshot"))).unwrap();
        // Makes the startup recover that segment.
        let points = self.path("data2/recovery-point-offset-checkpoint");
        fs::write(points, "0\n0\n").unwrap();
        let found = self.found("not_a_file");
        assert_eq!(found[0]["at_boot"], "empties_segments", "{found:#?}");
        self.boot(Some(" logs in "));
        let left = fs::metadata(victim.join(first)).unwrap().len();
        assert_eq!(left, 0, "{first} had {len} bytes and was not emptied");
        let lines = self.watched(1);
        let told = lines.iter().find(|line| line["code"] == "segment_emptied");
        assert_eq!(told.unwrap()["severity"], "loss");
        self.is_named_after(1, "not_a_file", &found);
    }
}

/// Returns `command` as the arguments of the program that `words` begin with; itself without any.
fn under(words: &[&str], command: Command) -> Command {
    let [program, options @ ..] = words else {
        return command;
    };
    let mut outer = Command::new(program);
    outer.args(options).arg(command.get_program()).args(command.get_args());
    for (key, value) in command.get_envs() {
        match value {
            Some(value) => outer.env(key, value),
            None => outer.env_remove(key),
        };
    }
    outer
}

/// Returns properties with another value for a key.
fn with(text: &str, key: &str, value: &str) -> String {
    let lines = text.lines().map(|line| match line.split_once('=') {
        Some((of, _)) if of == key => format!("{key}={value}\n"),
        _ => format!("{line}\n"),
    });
    lines.collect()
}
