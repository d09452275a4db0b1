//! What the commands say on the host of a broker whose process exists.

use std::fs::File;
use std::net::TcpListener;
use std::os::fd::OwnedFd;
use std::time::{Duration, SystemTime};

use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::Pid;
use test_support::fake_broker::FakeBroker;
use test_support::fixture::{Tree, set_modified};
use test_support::lock::hold_lock_as_broker;
use test_support::ports::stop_listening;
use test_support::program::{RunOutput, run};

use super::scripted::{Scripted, int, list, metadata_batch, text};

const VOTER_IS_BROKER: &str = include_str!("../../golden/server-logs/running/voter-is-broker.txt");
const TOPIC: [u8; 16] = [9; 16];

/// Returns a cluster with all replicas in sync, and the client port of this host's broker.
fn cluster() -> (Scripted, TcpListener) {
    let cluster = Scripted::start();
    let port = TcpListener::bind("127.0.0.1:0").unwrap();
    cluster.script().replicas = vec![2, 3];
    let address = port.local_addr().unwrap();
    let dir = cluster.tree.path("d1");
    cluster.tree.write(
        "server.properties",
        format!("node.id=1\nlisteners=PLAINTEXT://{address}\nlog.dirs={}\n", dir.display()),
    );
    (cluster, port)
}

fn ask(cluster: &Scripted, line: &str) -> RunOutput {
    cluster.run(&format!("--bootstrap {} {line}", cluster.address()))
}

fn ids(brokers: &[i32]) -> Vec<u8> {
    list(brokers.iter().copied().map(int))
}

/// Appends `u-0` and the changes of its ISR to the metadata log, 10 s apart. The last record is `age_s` old.
fn log_partition(cluster: &Scripted, replicas: &[i32], leader: i32, isrs: &[&[i32]], age_s: i64) {
    let mut records = vec![
        fields![[1, 2, 0], text("u"), TOPIC],
        fields![
            [1, 3, 0],
            int(0),
            TOPIC,
            ids(replicas),
            ids(replicas),
            ids(&[]),
            ids(&[]),
            int(leader),
            int(0),
            int(0)
        ],
    ];
    for isr in isrs.iter().copied().map(ids) {
        let tag = vec![1, 0, u8::try_from(isr.len()).unwrap()];
        records.push([vec![1, 5, 0], int(0), TOPIC.to_vec(), tag, isr].concat());
    }
    let last = i64::try_from(records.len()).unwrap() + 1;
    let file = cluster.tree.path("d1/__cluster_metadata-0/00000000000000000000.log");
    for (offset, record) in (2..).zip(records) {
        let at = jiff::Timestamp::now().as_millisecond() - (age_s + (last - offset) * 10) * 1000;
        let mut batch = metadata_batch(offset, &record);
        batch[27..43].copy_from_slice(&at.to_be_bytes().repeat(2));
        let crc = crc32c::crc32c(&batch[21..]);
        batch[17..21].copy_from_slice(&crc.to_be_bytes());
        cluster.tree.edit(&file, |log| log.extend(batch));
    }
}

fn while_frozen<T>(broker: &FakeBroker, command: impl FnOnce() -> T) -> T {
    let pid = Pid::from_raw(broker.id().cast_signed());
    kill(pid, Signal::SIGSTOP).unwrap();
    waitpid(pid, Some(WaitPidFlag::WUNTRACED)).unwrap();
    let ran = command();
    kill(pid, Signal::SIGCONT).unwrap();
    ran
}

fn status(cluster: &Scripted) -> serde_json::Value {
    ask(cluster, "status --json").lines().pop().unwrap()
}

fn diagnoses(cluster: &Scripted) -> Vec<String> {
    let status = status(cluster);
    status["diagnoses"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|diagnosis| diagnosis["code"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn status_is_healthy_only_with_an_answer_from_the_cluster() {
    let (cluster, port) = cluster();
    stop_listening(port);
    for file in ["server.properties", "d1/meta.properties"] {
        let text = std::fs::read_to_string(cluster.tree.path(file)).unwrap();
        cluster.tree.write(file, text.replace("node.id=1", "node.id=2"));
    }
    let _lock = hold_lock_as_broker(&cluster.tree.path("d1"));
    for (address, label) in
        [(cluster.address(), "HEALTHY"), (test_support::ports::closing_port().to_string(), "UNKNOWN")]
    {
        let line = ["--log-dirs", "d1", "--bootstrap", &address, "status", "--json"];
        let status = run(&cluster.tree.path("."), &line).lines().pop().unwrap();
        assert_eq!(
            (&status["health"], &status["healthy"]),
            (&"running".into(), &(label == "HEALTHY").into()),
            "{status}"
        );
        let out = run(&cluster.tree.path("."), &line[..5]).out;
        assert!(out.starts_with(label), "{out}");
    }
}

#[test]
fn a_silent_metadata_log_without_a_majority_is_a_lost_quorum_in_every_command() {
    for (age_s, running, is_lost) in [(600, 1, true), (600, 2, false), (0, 1, false)] {
        let (cluster, port) = cluster();
        let mut controllers = Vec::from([(); 3].map(|()| TcpListener::bind("127.0.0.1:0").unwrap()));
        let voters: Vec<_> =
            (7..).zip(&controllers).map(|(id, listener)| format!("{id}@{}", listener.local_addr().unwrap())).collect();
        let config = cluster.tree.path("server.properties");
        cluster
            .tree
            .edit(&config, |bytes| bytes.extend(format!("controller.quorum.voters={}\n", voters.join(",")).bytes()));
        for stopped in controllers.split_off(running) {
            stop_listening(stopped);
        }
        let _broker = FakeBroker::writing(&config, OwnedFd::from(port));
        for command in ["status", "replicas", "preflight --stop"] {
            let written = SystemTime::try_from(jiff::Timestamp::now()).unwrap() - Duration::from_secs(age_s);
            set_modified(&cluster.tree.path("d1/__cluster_metadata-0/00000000000000000000.log"), written);
            let out = ask(&cluster, command).out;
            assert_eq!(out.contains("no controller quorum"), is_lost, "{out}");
        }
    }
}

#[test]
fn a_voter_must_not_stop_while_the_quorum_needs_it() {
    let (cluster, port) = cluster();
    let controllers = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let voters: Vec<_> =
        (1..).zip(&controllers).map(|(id, listener)| format!("{id}@{}", listener.local_addr().unwrap())).collect();
    let config = cluster.tree.path("server.properties");
    let settings = format!("process.roles=broker,controller\ncontroller.quorum.voters={}\n", voters.join(","));
    cluster.tree.edit(&config, |bytes| bytes.extend(settings.bytes()));
    let _broker = FakeBroker::writing(&config, OwnedFd::from(port));
    let verdict = || {
        let now = SystemTime::try_from(jiff::Timestamp::now()).unwrap();
        set_modified(&cluster.tree.path("d1/__cluster_metadata-0/00000000000000000000.log"), now);
        ask(&cluster, "preflight --stop").out.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    assert!(!verdict().contains("quorum"));
    let [_own, _second, third] = controllers;
    stop_listening(third);
    let out = verdict();
    assert!(out.starts_with("DO NOT STOP") && out.contains("would end the controller quorum"), "{out}");
}

#[test]
fn a_stop_does_not_just_wait_for_a_dead_peer() {
    for is_fenced in [false, true] {
        let (cluster, _port) = cluster();
        let _lock = hold_lock_as_broker(&cluster.tree.path("d1"));
        log_partition(&cluster, &[1, 2], 1, &[&[1]], 0);
        let peer =
            fields![[1, 0, 0], int(2), [7; 16], 4_i64.to_be_bytes(), ids(&[]), ids(&[]), [0, u8::from(is_fenced)]];
        let metadata = cluster.tree.path("d1/__cluster_metadata-0/00000000000000000000.log");
        cluster.tree.edit(&metadata, |log| log.extend(metadata_batch(5, &peer)));
        let out = ask(&cluster, "preflight --stop").out;
        assert_eq!(out.contains("Bring back broker 2"), is_fenced, "{out}");
    }
}

#[test]
fn a_follower_is_failed_until_it_is_written_to_again() {
    const FETCHER: &str = "[ReplicaFetcher replicaId=1, leaderId=2, fetcherId=0]";
    let (cluster, port) = cluster();
    let log = cluster.tree.path("server.log");
    let _broker = FakeBroker::with_open_files(&cluster.tree.path("server.properties"), OwnedFd::from(port), &[&log]);
    cluster.tree.add_partition("d1", "u-0", 1);
    log_partition(&cluster, &[1, 2], 2, &[&[2]], 0);
    let registration = fields![[1, 0, 0], int(1), [7; 16], 4_i64.to_be_bytes(), ids(&[]), ids(&[]), [0, 0]];
    let metadata = cluster.tree.path("d1/__cluster_metadata-0/00000000000000000000.log");
    cluster.tree.edit(&metadata, |log| log.extend(metadata_batch(5, &registration)));
    let now = jiff::ZonedDateTime::now().strftime("[%Y-%m-%d %H:%M:%S,%3f]").to_string();
    let error = format!(
        "{now} ERROR {FETCHER} Unexpected error occurred while processing data for partition u-0 at offset 9 (a.B)\n\
         java.lang.IllegalStateException: Offset mismatch\n"
    );
    let mark = format!("{now} WARN {FETCHER} Partition u-0 marked as failed (a.B)\n");
    let has_failed = || diagnoses(&cluster).contains(&"follower_failed".to_owned());
    std::fs::write(&log, &mark).unwrap();
    assert!(!has_failed(), "a change of leader logs no error");
    std::fs::write(&log, error + &mark).unwrap();
    assert!(has_failed());
    set_modified(
        &cluster.tree.path("d1/u-0/00000000000000000000.log"),
        SystemTime::try_from(jiff::Timestamp::now()).unwrap() + Duration::from_secs(2),
    );
    assert!(!has_failed());
}

#[test]
fn a_quota_is_listed_until_the_metadata_shows_that_it_is_gone() {
    let (cluster, port) = cluster();
    let _broker = FakeBroker::writing(&cluster.tree.path("server.properties"), OwnedFd::from(port));
    ask(&cluster, "quota --producer-rate 1MiB/s --apply --yes-to-all").exits(0);
    assert_eq!(status(&cluster)["in_force"].as_array().unwrap().len(), 1);
    log_partition(&cluster, &[2], 2, &[], -60);
    assert_eq!(status(&cluster)["in_force"].as_array().unwrap().len(), 0);
    assert_eq!(diagnoses(&cluster), ["setting_replaced"]);
}

#[test]
#[ignore = "slow"]
fn the_banner_follows_a_quota_of_another_krescue() {
    let (cluster, port) = cluster();
    let _broker = FakeBroker::writing(&cluster.tree.path("server.properties"), OwnedFd::from(port));
    let words = ["--config", "server.properties", "--bootstrap", &cluster.address()];
    let mut terminal = test_support::program::open_terminal(&words, &cluster.tree.path("."), (200, 50));
    terminal.see("does not list this node");
    ask(&cluster, "quota --producer-rate 1MiB/s --apply --yes-to-all").exits(0);
    terminal.see("An emergency setting");
    ask(&cluster, "quota --restore --apply --yes-to-all").exits(0);
    terminal.wait_for("no alarm", |screen| !screen.contains("DEGRADED"));
}

#[test]
fn a_log_dir_that_failed_in_the_previous_process_is_not_offline() {
    let (cluster, port) = cluster();
    let log = cluster.tree.path("server.log");
    let dir = cluster.tree.path("d1");
    let _broker = FakeBroker::with_open_files(&cluster.tree.path("server.properties"), OwnedFd::from(port), &[&log]);
    for (seconds, is_offline) in [(-60, false), (2, true)] {
        let at = &jiff::ZonedDateTime::now() + jiff::SignedDuration::from_secs(seconds);
        let at = at.strftime("[%Y-%m-%d %H:%M:%S,%3f]");
        let failure = format!("[ReplicaManager broker=1] Stopped serving replicas in dir {}", dir.display());
        std::fs::write(&log, format!("{at} INFO Starting log manager (a.B)\n{at} WARN {failure} (a.B)\n")).unwrap();
        let out = cluster.run("volumes --json").out;
        assert_eq!(out.contains(r#""state":"offline""#), is_offline, "{out}");
    }
}

#[test]
fn the_loss_of_an_unattended_recovery_is_named_until_it_is_undone() {
    let home = tempfile::tempdir().unwrap();
    crate::cli::preflight_stop::broker(home.path(), "");
    let ask = |line: &str| {
        let line = format!("--config server.properties --kafka-version 4.4.0 {line}");
        run(home.path(), &line.split(' ').collect::<Vec<_>>()).out
    };
    let applied = ask("recover --like-kafka --apply --yes-to-all");
    assert!(ask("status").contains("[loss_accepted]"));
    let hash = applied.rsplit_once(" undo ").unwrap().1.split_whitespace().next().unwrap();
    ask(&format!("undo {hash} --apply --yes-to-all"));
    assert!(!ask("status").contains("[loss_accepted]"));
}

#[test]
fn only_a_stopped_broker_is_advised_to_delete_its_stale_files() {
    if !test_support::namespace::inside() {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    test_support::namespace::mount_tmpfs(home.path(), "size=1g");
    let tree = Tree::empty_in(tempfile::tempdir_in(home.path()).unwrap());
    tree.add_log_dir("d1", 1);
    tree.add_partition("d1", "t-0", 1);
    tree.write("d1/t-0/00000000000000000000.log.deleted", [1; 9000]);
    let is_advised = || run(&tree.path("."), &["--log-dirs", "d1", "volumes"]).out.contains("cleanup --stale-files");
    assert!(is_advised());
    let _lock = hold_lock_as_broker(&tree.path("d1"));
    assert!(!is_advised());
}

#[test]
fn a_frozen_broker_is_not_called_running() {
    let (cluster, port) = cluster();
    let broker = FakeBroker::writing(&cluster.tree.path("server.properties"), OwnedFd::from(port));
    let out = while_frozen(&broker, || ask(&cluster, "status")).exits(3).out;
    assert!(out.contains("The broker is frozen") && !out.contains("The broker is running"), "{out}");
    assert!(out.contains(&format!("kill -CONT {}", broker.id())), "{out}");
    let out = ask(&cluster, "status").out;
    assert!(out.contains("The broker is running") && !out.contains("frozen"), "{out}");
}

#[test]
fn only_current_metadata_shows_a_partition_without_a_leader() {
    for (leader, age_s, is_named) in [(-1, 0, true), (-1, 600, false), (4, 0, false)] {
        let (cluster, _port) = cluster();
        let _lock = hold_lock_as_broker(&cluster.tree.path("d1"));
        log_partition(&cluster, &[4], leader, &[], age_s);
        let out = ask(&cluster, "status").out;
        assert_eq!(out.contains("without a leader: u-0. The cluster waits for broker 4."), is_named, "{out}");
    }
}

#[test]
fn replicas_and_status_agree_on_flapping() {
    for (stalls, age_s, flaps) in [(3, 0, true), (2, 0, false), (3, 3600, false)] {
        let (cluster, _port) = cluster();
        let _lock = hold_lock_as_broker(&cluster.tree.path("d1"));
        log_partition(&cluster, &[1, 2], 1, &[&[1][..], &[1, 2]].repeat(stalls), age_s);
        let replicas = ask(&cluster, "replicas").exits(if flaps { 3 } else { 0 }).out;
        assert_eq!(replicas.contains("HEALTHY"), !flaps, "{replicas}");
        for out in [replicas, ask(&cluster, "status").out] {
            assert_eq!(out.contains("Find what stalls broker 2"), flaps, "{out}");
        }
        ask(&cluster, "replicas --broker 3").exits(0);
        ask(&cluster, "replicas --broker 2 --wait-in-sync 1s").exits(0);
    }
}

#[test]
fn only_a_new_process_of_the_follower_ends_the_flapping_in_the_leaders_log() {
    const SHRINK: &str = include_str!("../../golden/server-logs/running/shrink.txt");
    for (incarnation, flaps) in [(7_u8, true), (8, false)] {
        let (cluster, _port) = cluster();
        let log = File::create(cluster.tree.path("server.log")).unwrap();
        let _broker = FakeBroker::writing(&cluster.tree.path("server.properties"), log);
        let now = jiff::ZonedDateTime::now().strftime("[%Y-%m-%d %H:%M:%S,%3f]").to_string();
        let stalls = format!("{now}{}", SHRINK.split_once(']').unwrap().1).repeat(3);
        let started = "INFO [KafkaRaftServer nodeId=1] Kafka Server started (kafka.server.KafkaRaftServer)";
        std::fs::write(cluster.tree.path("server.log"), format!("{now} {started}\n{stalls}")).unwrap();
        log_partition(&cluster, &[1, 2], 1, &[], 0);
        let registration =
            fields![[1, 0, 0], int(2), [incarnation; 16], 4_i64.to_be_bytes(), ids(&[]), ids(&[]), [0, 0]];
        let file = cluster.tree.path("d1/__cluster_metadata-0/00000000000000000000.log");
        cluster.tree.edit(&file, |log| log.extend(metadata_batch(4, &registration)));
        let out = ask(&cluster, "replicas").out;
        assert_eq!(out.contains("Broker 2 keeps leaving the ISR"), flaps, "{out}");
    }
}

#[test]
fn a_voter_at_a_broker_port_is_named_during_the_startup_and_after_it() {
    const STEP: &str = "the controller listener's port";
    let home = tempfile::tempdir().unwrap();
    crate::cli::preflight_stop::broker(home.path(), "");
    let config = home.path().join("server.properties");
    let path = home.path().join("server.log");
    let broker = FakeBroker::writing(&config, File::create(&path).unwrap());
    let now = jiff::ZonedDateTime::now().strftime("[%Y-%m-%d %H:%M:%S,%3f]").to_string();
    let lines = VOTER_IS_BROKER.split_inclusive('\n').map(|line| match line.split_once(']') {
        Some((_, rest)) => format!("{now}{rest}"),
        None => line.to_owned(),
    });
    let log: String = lines.collect();
    let status = |log: &str| {
        std::fs::write(&path, log).unwrap();
        run(home.path(), &["--config", config.to_str().unwrap(), "--kafka-version", "4.4.0", "status"]).out
    };
    let out = while_frozen(&broker, || status(&log));
    assert!(out.contains("STARTING") && !out.contains("-CONT"), "{out}");
    let out = status(&log);
    assert!(out.contains("cannot register") && out.contains(STEP), "{out}");
    let out = status(&format!("{log}{now} INFO Loading logs from log dirs [/data] (kafka.log.LogManager)\n"));
    assert!(out.contains("STARTING") && !out.contains(STEP), "{out}");
    drop(broker);
    let fatal = "ERROR [BrokerLifecycleManager id=2] Shutting down because we were unable to register with the controller quorum.";
    std::fs::write(&path, format!("{log}{now} {fatal} (kafka.server.BrokerLifecycleManager)\n")).unwrap();
    let out = run(home.path(), &["watch", "--log", "server.log"]).exits(1).out;
    assert!(out.contains(STEP), "{out}");
}

#[test]
fn a_frozen_process_without_a_log_or_a_port_is_not_resumed() {
    let (cluster, port) = cluster();
    stop_listening(port);
    let log = File::create(cluster.tree.path("server.log")).unwrap();
    let broker = FakeBroker::writing(&cluster.tree.path("server.properties"), log);
    let out = while_frozen(&broker, || ask(&cluster, "status")).out;
    assert!(out.contains(&format!("pid {}", broker.id())) && !out.contains("-CONT"), "{out}");
}

#[test]
fn verify_accounts_for_every_partition_that_status_counts() {
    let tree = Tree::t4();
    for suffix in ["delete", "stray"] {
        tree.add_partition("d1", &format!("old-0.{}-{suffix}", "a".repeat(32)), 1);
    }
    let ask = |words: &[&str]| run(&tree.path("."), &[&["--log-dirs", "d1"], words].concat());
    assert_eq!(ask(&["status", "--json"]).lines().pop().unwrap()["logs"], 3);
    let out = ask(&["verify"]).out;
    assert!(out.contains("in 1 partition") && out.contains("Skipped 2 deleted or stray"), "{out}");
    assert!(!ask(&["verify", "--partition", "t-0"]).out.contains("Skipped"));
}
