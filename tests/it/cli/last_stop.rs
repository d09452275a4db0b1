//! Why a stopped broker stopped, in `preflight`, `status` and `watch`.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::ops::Deref;
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Child, Stdio};
use std::time::Duration;

use serde_json::Value;
use test_support::fake_broker::FakeBroker;
use test_support::host::Host;
use test_support::namespace::inside;
use test_support::ports::stop_listening;
use test_support::program::{program, run, run_output};

use super::preflight_stop::{broker, install_unit};
use super::watch::{BEGUN, STARTED, say};

pub(crate) const SIGTERM: &str =
    "Terminating process due to signal SIGTERM (org.apache.kafka.common.utils.LoggingSignalHandler)";
pub(crate) const WRONG_PASSWORD: &str = "java.io.IOException: keystore password was incorrect";

/// A stopped broker that is safe to start, on ports that the kernel chose.
pub(crate) struct StoppedBroker {
    host: Host,
    pub(crate) port: u16,
}

impl Deref for StoppedBroker {
    type Target = Host;

    fn deref(&self) -> &Host {
        &self.host
    }
}

impl StoppedBroker {
    pub(crate) fn new() -> Self {
        let host = Host::empty().with_options("--config server.properties --kafka-version 4.4.0");
        broker(host.home(), "");
        let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let [port, controller] = listeners.map(|listener| stop_listening(listener).port());
        host.set_ports(port, controller);
        fs::create_dir(host.path("logs")).unwrap();
        host.run("recover --like-kafka --hand-over verify --apply --yes-to-all");
        host.run("accept-loss --apply --yes-to-all");
        Self { host, port }
    }

    pub(crate) fn preflight(&self, exit: i32) -> Value {
        self.run(&["preflight", "--json"]).exits(exit).summary()
    }

    pub(crate) fn open(&self, name: &str) -> File {
        let mut options = File::options();
        options.create(true).append(true).open(self.path(name)).unwrap()
    }

    /// Appends INFO lines to the server log.
    pub(crate) fn log(&self, lines: &[&str]) {
        let log = self.open("logs/server.log");
        for line in lines {
            say(&log, line);
        }
    }

    /// Appends a startup that dies of `exception`.
    pub(crate) fn fail(&self, exception: &str) {
        self.log(&[BEGUN[0], "Exiting Kafka due to fatal exception during startup. (kafka.Kafka$)"]);
        writeln!(self.open("logs/server.log"), "{exception}\n\tat a.B.c(B.java:1)").unwrap();
    }

    /// Takes the broker's port, and logs the startup that fails on it.
    pub(crate) fn fail_on_port(&self) -> TcpListener {
        let port = self.port;
        self.fail(&format!(
            "org.apache.kafka.common.KafkaException: Socket server failed to bind to 127.0.0.1:{port}: Address already in use."
        ));
        TcpListener::bind(("127.0.0.1", port)).unwrap()
    }

    fn watch(&self) -> (Child, impl Iterator<Item = Value> + use<>) {
        let mut command = self.command("watch --json");
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        (child, lines.map(|line| serde_json::from_str(&line.unwrap()).unwrap()))
    }
}

#[track_caller]
fn assert_has(value: &Value, part: &str) {
    assert!(value.as_str().is_some_and(|text| text.contains(part)), "no {part:?} in {value}");
}

#[test]
fn a_clean_stop_is_information_with_its_time() {
    let host = StoppedBroker::new();
    assert_eq!(host.preflight(0)["last_stop"]["outcome"], "unknown");
    let stop = format!("[2026-11-30 07:00:00,000] INFO {STARTED}\n[2026-11-30 14:00:05,000] INFO {SIGTERM}\n");
    fs::write(host.path("logs/server.log"), stop).unwrap();
    // The broker's clock is two hours ahead of UTC.
    let at: jiff::Timestamp = "2026-11-30T12:00:06Z".parse().unwrap();
    for file in ["logs/server.log", "data1/replication-offset-checkpoint", "data2/replication-offset-checkpoint"] {
        host.open(file).set_modified(at.try_into().unwrap()).unwrap();
    }
    let summary = host.preflight(0);
    assert_eq!(summary["verdict"], "safe_to_start");
    assert_eq!(summary["last_stop"]["outcome"], "stopped");
    assert_has(&summary["last_stop"]["at"], "2026-11-30T12:00:05");
    for command in ["preflight", "status"] {
        let ran = host.run(&[command]).exits(0);
        assert!(ran.out.contains("SIGTERM stopped the broker at 2026-1"), "{}", ran.out);
    }
}

#[test]
#[ignore = "slow"]
fn a_failure_that_may_remain_is_a_warning_and_leads_to_a_start() {
    for (exception, code, remedy) in [
        (WRONG_PASSWORD, "config_invalid", "ssl.keystore.password"),
        ("java.lang.OutOfMemoryError: Java heap space", "heap_limit", "KAFKA_HEAP_OPTS"),
        ("java.lang.IllegalStateException: new", "host_advice", "logs/server.log"),
    ] {
        let host = StoppedBroker::new();
        host.fail(exception);
        let summary = host.preflight(3);
        assert_eq!(summary["verdict"], "start_with_care");
        assert_eq!(summary["last_stop"]["outcome"], "startup_failed");
        assert_has(&summary["last_stop"]["text"], exception);
        assert_eq!(summary["next_code"], code);
        assert_has(&summary["next_text"], remedy);
        assert_has(&summary["next_text"], "start the broker");
        host.run(&["preflight", "--fail-on", "loss"]).exits(0);
        let status = host.run(&["status", "--json"]).exits(3).lines().remove(0);
        assert_eq!(status["last_stop"], summary["last_stop"]);
        host.log(&[BEGUN[0], STARTED, SIGTERM]);
        assert_eq!(host.preflight(0)["verdict"], "safe_to_start");
    }
}

#[test]
fn a_taken_port_forbids_the_start_until_it_is_free() {
    let host = StoppedBroker::new();
    let taken = host.fail_on_port();
    let summary = host.preflight(3);
    assert_eq!(summary["verdict"], "do_not_start");
    assert_has(&summary["last_stop"]["text"], "Address already in use");
    stop_listening(taken);
    let summary = host.preflight(0);
    assert_eq!(summary["verdict"], "safe_to_start");
    assert_has(&summary["last_stop"]["text"], "That cause is gone");
}

fn die_of_a_full_volume(host: &StoppedBroker) {
    host.log(&[BEGUN[0], STARTED]);
    let now = jiff::Timestamp::now().strftime("%Y-%m-%d %H:%M:%S,%3f");
    let dir = host.path("data1").display().to_string();
    // Kafka 4.4.0 wrote these lines when its volume filled up.
    writeln!(
        host.open("logs/server.log"),
        "[{now}] ERROR [ReplicaManager broker=1] Error while writing to highwatermark file in directory {dir} (kafka.server.ReplicaManager)\n\
         org.apache.kafka.common.errors.KafkaStorageException: Error while writing to checkpoint file {dir}/replication-offset-checkpoint\n\
         Caused by: java.io.IOException: No space left on device\n\
         [{now}] ERROR [ReplicaManager broker=1] Shutdown broker because the metadata log dir {dir} has failed (kafka.server.ReplicaManager)"
    )
    .unwrap();
}

#[test]
fn a_failed_metadata_log_dir_is_a_crash_with_its_cause() {
    let host = StoppedBroker::new();
    die_of_a_full_volume(&host);
    let summary = host.run(&["preflight", "--json"]).summary();
    assert_eq!(summary["last_stop"]["outcome"], "crashed");
    assert_has(&summary["last_stop"]["text"], "No space left on device");
}

#[test]
fn one_death_on_a_volume_that_is_still_full_forbids_the_start() {
    if !inside() {
        return;
    }
    let host = super::startup_advice::full_host();
    let dir = host.path("data1");
    test_support::volumes::remount_tmpfs(&dir, "size=64m");
    // That is enough for the startup itself, as the rest that XFS reports can be.
    let free = rustix::fs::statvfs(&dir).unwrap().f_bfree * 4096;
    fs::write(dir.join("ballast"), vec![1; usize::try_from(free).unwrap() - (1 << 20)]).unwrap();
    die_of_a_full_volume(&host);
    assert_eq!(host.preflight(3)["verdict"], "do_not_start");
}

#[test]
fn a_cause_in_the_log_dirs_is_gone_only_after_a_change() {
    let host = StoppedBroker::new();
    host.fail("org.apache.kafka.common.KafkaException: Found directory x, 'x' is not in the form of topic-partition");
    assert_eq!(host.preflight(3)["verdict"], "start_with_care");
    fs::create_dir(host.path("data1/x")).unwrap();
    assert_eq!(host.preflight(3)["verdict"], "do_not_start");
    fs::remove_dir(host.path("data1/x")).unwrap();
    assert_eq!(host.preflight(0)["verdict"], "safe_to_start");
}

#[test]
fn failures_are_counted_across_rotated_files() {
    let host = StoppedBroker::new();
    host.fail(WRONG_PASSWORD);
    host.fail(WRONG_PASSWORD);
    fs::rename(host.path("logs/server.log"), host.path("logs/server.log.1")).unwrap();
    host.log(&[]);
    assert_has(&host.preflight(3)["last_stop"]["text"], "2 startups in a row");
}

#[test]
#[ignore = "slow"]
fn a_killed_startup_is_a_warning_but_a_killed_broker_or_one_stopped_startup_is_not() {
    for (lines, outcome, exit) in [
        (&[BEGUN[0]][..], "startup_killed", 3),
        (&[BEGUN[0], STARTED], "killed", 0),
        (&[BEGUN[0], SIGTERM], "startup_stopped", 0),
        (&[BEGUN[0], SIGTERM, BEGUN[0], SIGTERM], "startup_stopped", 3),
        // The startup has been rotated away.
        (&["Kafka version: 4.4.0 (x)", SIGTERM], "stopped", 0),
    ] {
        let host = StoppedBroker::new();
        host.log(lines);
        assert_eq!(host.preflight(exit)["last_stop"]["outcome"], outcome);
    }
}

#[test]
fn the_log_of_another_broker_or_of_an_earlier_run_is_no_alarm() {
    let host = StoppedBroker::new();
    host.log(&BEGUN);
    assert_eq!(host.preflight(0)["last_stop"]["source"], Value::Null);
    fs::remove_file(host.path("logs/server.log")).unwrap();
    host.fail(WRONG_PASSWORD);
    let later = host.path("logs/server.log").metadata().unwrap().modified().unwrap() + Duration::from_mins(10);
    host.open("data1/replication-offset-checkpoint").set_modified(later).unwrap();
    let summary = host.preflight(0);
    assert_eq!(summary["last_stop"]["outcome"], "unknown");
    assert_has(&summary["last_stop"]["text"], "not the last stop");
}

#[test]
fn a_log_that_cannot_be_read_is_named() {
    let host = StoppedBroker::new();
    fs::create_dir(host.path("logs/server.log")).unwrap();
    let summary = host.preflight(0);
    assert_eq!(summary["verdict"], "start_with_care");
    assert_has(&summary["last_stop"]["text"], "logs/server.log");
}

#[test]
fn a_jvm_that_cannot_start_is_found_in_its_output() {
    let host = StoppedBroker::new();
    let output = "Unrecognized VM option 'UseFoo'\nError: Could not create the Java Virtual Machine.\n";
    fs::write(host.path("logs/kafkaServer.out"), output).unwrap();
    let stop = &host.preflight(3)["last_stop"];
    assert_has(&stop["text"], "UseFoo");
    assert_has(&stop["next"], "KAFKA_OPTS");
}

#[test]
fn a_unit_without_a_log_file_is_looked_up_in_the_journal() {
    if !inside() {
        return;
    }
    let host = StoppedBroker::new();
    install_unit(host.home(), "");
    host.fail(WRONG_PASSWORD);
    fs::rename(host.path("logs/server.log"), host.path("journal")).unwrap();
    let script = "#!/bin/sh\nsed 's/^/2026-11-30T07:51:11+0000 host kafka[7]: /' journal\n";
    fs::write(host.path("journalctl"), script).unwrap();
    fs::set_permissions(host.path("journalctl"), fs::Permissions::from_mode(0o755)).unwrap();
    let mut command = program(host.home());
    command.env("PATH", format!("{}:/usr/bin:/bin", host.home().display()));
    command.env("TZ", "UTC").args(host.arguments("preflight --json"));
    let summary = run_output(command.output().unwrap()).exits(3).summary();
    assert_eq!(summary["last_stop"]["source"], "the journal of kafka.service");
    assert_has(&summary["next_text"], "systemctl start kafka.service");
}

#[test]
fn watch_gives_the_last_stop_and_ends_at_a_failure_between_two_polls() {
    let host = StoppedBroker::new();
    host.fail(WRONG_PASSWORD);
    let (mut child, mut lines) = host.watch();
    let first = lines.next().unwrap();
    assert_eq!(first["code"], "last_stop");
    assert_has(&first["text"], WRONG_PASSWORD);
    host.fail("java.lang.OutOfMemoryError: Java heap space");
    assert_has(&lines.last().unwrap()["text"], "Java heap space");
    assert_eq!(child.wait().unwrap().code(), Some(1));
}

#[test]
fn watch_moves_from_standard_output_to_an_open_log_of_any_name() {
    let host = StoppedBroker::new();
    let (out, other, log) = ["out", "controller.log", "broker-1.txt"].map(|name| host.open(name)).into();
    say(&out, BEGUN[0]);
    say(&other, "Replayed a record (x)");
    let _broker = FakeBroker::with_open_files(
        &host.path("server.properties"),
        out,
        &[&host.path("controller.log"), &host.path("broker-1.txt")],
    );
    let (mut child, mut lines) = host.watch();
    assert!(lines.any(|line| line["phase"] == "starting"));
    say(&log, BEGUN[0]);
    say(&log, STARTED);
    assert_eq!(lines.last().unwrap()["outcome"], "up");
    assert_eq!(child.wait().unwrap().code(), Some(0));
}

#[test]
fn watch_does_not_call_a_broker_up_that_has_stopped() {
    let host = StoppedBroker::new();
    host.log(&[BEGUN[0], STARTED, SIGTERM]);
    let ran = host.run(&["watch", "--log", "logs/server.log", "--json"]);
    let summary = ran.exits(0).summary();
    assert_eq!(summary["outcome"], "stopped_after_start");
    assert!(summary["logged_at"].is_string(), "{summary}");
}

#[test]
fn watch_explains_an_excerpt() {
    let home = tempfile::tempdir().unwrap();
    for (excerpt, cause, remedy) in [
        (
            "java.lang.RuntimeException: x\n\tat a.B.c(B.java:1)\nCaused by: java.io.IOException: Map failed\n\t... 3 more",
            "Map failed",
            "vm.max_map_count",
        ),
        (
            "\tat a.B.c(B.java:1)\nCaused by: java.lang.OutOfMemoryError: Java heap space\n",
            "Java heap space",
            "KAFKA_HEAP_OPTS",
        ),
        (
            "INFO Loading logs from log dirs [/d] (kafka.log.LogManager)\nERROR Fatal error during KafkaServer startup. Prepare to \
             shutdown (kafka.server.KafkaServer)\njava.io.IOException: Too many open files\n",
            "Too many open files",
            "LimitNOFILE",
        ),
        (
            "kafka-1  | ERROR Error while creating log for t-0 in dir /d (kafka.server.LogDirFailureChannel)\n\
             kafka-1  | java.io.IOException: No space left on device\nkafka-1 exited with code 1\n",
            "No space left",
            "krescue cleanup",
        ),
        (
            "===> Configuring ...\nException in thread \"main\" org.apache.kafka.common.config.ConfigException: Missing required \
             configuration \"process.roles\"\n",
            "process.roles",
            "correct that setting",
        ),
        (
            "===> User\nuid=1000(appuser)\n===> Configuring ...\nCLUSTER_ID is required.\nCommand [/usr/local/bin/dub ensure CLUSTER_ID] FAILED !\n",
            "CLUSTER_ID is required",
            "environment",
        ),
    ] {
        fs::write(home.path().join("pasted"), excerpt).unwrap();
        let mut piped = program(home.path());
        piped.args(["watch", "--log", "-", "--json"]);
        piped.stdin(File::open(home.path().join("pasted")).unwrap());
        for ran in [run(home.path(), &["watch", "--log", "pasted", "--json"]), run_output(piped.output().unwrap())] {
            let summary = ran.exits(1).summary();
            assert_eq!(summary["outcome"], "failed", "{excerpt}");
            assert_has(&summary["text"], cause);
            assert_has(&summary["next"], remedy);
            assert_eq!(summary["logged_at"], Value::Null);
        }
    }
}
