//! The verdict and the step of each command on a broker that starts, restarts or stops. The logs are those of Kafka 4.4.0.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use jiff::civil::DateTime;
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;
use test_support::fake_broker::FakeBroker;
use test_support::golden_archive::unpack;
use test_support::jobs::simulate_kill;
use test_support::lock::hold_lock_as_broker;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::{program, run};
use test_support::volumes::remount_tmpfs;

use super::last_stop::{SIGTERM, StoppedBroker};
use super::preflight_stop::{broker, install_unit};
use super::watch::{BEGUN, STARTED, say};

const OPTIONS: [&str; 4] = ["--config", "server.properties", "--kafka-version", "4.4.0"];
/// A startup that fails after 17 s.
pub(crate) const DISK_FULL: &str = "4.4.0-fatal-disk-full.log";
/// A startup that is ended after 11 s.
const TERMINATED: &str = "4.4.0-sigterm-during-recovery.log";

fn server_log(home: &Path) -> File {
    fs::create_dir_all(home.join("logs")).unwrap();
    File::options().create(true).append(true).open(home.join("logs/server.log")).unwrap()
}

/// Logs the recorded startup `name` once for each of `ages`, which are the seconds since it began.
pub(crate) fn log_startups(home: &Path, name: &str, ages: &[i64]) {
    let logs = unpack(include_bytes!("../../golden/server-logs/logs.tar.zst"));
    let text = String::from_utf8_lossy(&logs[name]).replace("/var/lib/kafka", home.to_str().unwrap());
    let time = |line: &str| line.get(1..24)?.parse::<DateTime>().ok();
    let first = text.lines().find_map(time).unwrap();
    let mut log = server_log(home);
    let mut last = Timestamp::now();
    for age in ages {
        let began = Timestamp::now() - SignedDuration::from_secs(*age);
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            if let Some(at) = time(line) {
                last = began + at.duration_since(first);
                writeln!(log, "[{}{}", last.strftime("%Y-%m-%d %H:%M:%S,%3f"), &line[24..]).unwrap();
            } else {
                writeln!(log, "{line}").unwrap();
            }
        }
    }
    log.set_modified(last.try_into().unwrap()).unwrap();
}

/// Starts a broker that logs `lines`.
pub(crate) fn start(home: &Path, lines: &[&str]) -> FakeBroker {
    let process = FakeBroker::writing(&home.join("server.properties"), server_log(home));
    for line in lines {
        say(&server_log(home), &line.replace("/data", home.join("data1").to_str().unwrap()));
    }
    process
}

/// Returns a host with a unit, whose `data1` has no free block.
pub(crate) fn full_host() -> StoppedBroker {
    let host = StoppedBroker::new();
    install_unit(host.home(), "");
    let dir = host.path("data1");
    fs::rename(&dir, host.path("old")).unwrap();
    mount_tmpfs(&dir, "size=64m");
    assert!(Command::new("cp").arg("-aT").arg(host.path("old")).arg(&dir).status().unwrap().success());
    let stat = nix::sys::statvfs::statvfs(&dir).unwrap();
    remount_tmpfs(&dir, &format!("size={}", (stat.blocks() - stat.blocks_free()) * stat.block_size()));
    host
}

fn result(home: &Path, command: &str) -> Value {
    let words: Vec<_> = OPTIONS.into_iter().chain(command.split(' ')).chain(["--json"]).collect();
    run(home, &words).lines().pop().unwrap()
}

/// Checks the health and a part of the step in `status` and `preflight`, and returns the result of `status`.
#[track_caller]
fn assert_advice(home: &Path, health: Option<&str>, step: &str) -> Value {
    let [status, preflight] = ["status", "preflight"].map(|command| result(home, command));
    for line in [&status, &preflight] {
        assert_eq!(line["health"].as_str(), health, "{line}");
        assert!(has(&line["next_text"], step), "{line}");
    }
    assert_eq!(status["next_code"], preflight["next_code"]);
    status
}

fn has(text: &Value, part: &str) -> bool {
    text.as_str().is_some_and(|text| text.contains(part))
}

/// Returns the first verdict of `watch`.
fn watched(home: &Path) -> Value {
    let mut child = program(home).args(OPTIONS).args(["watch", "--json"]).stdout(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(child.stdout.take().unwrap()).lines().take(20);
    let mut lines = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    let verdict = lines.find(|line| line["code"] == "startup_verdict");
    child.kill().unwrap();
    child.wait().unwrap();
    verdict.unwrap()
}

#[test]
#[ignore = "slow"]
fn a_startup_on_a_full_volume_is_stopped_until_there_is_space() {
    if !inside() {
        return;
    }
    let host = full_host();
    log_startups(host.home(), DISK_FULL, &[60, 40]);
    let _broker = start(host.home(), &BEGUN);
    let status = assert_advice(host.home(), Some("crash_loop"), "Stop the broker now");
    assert_eq!(status["next_code"], "stop_broker");
    assert_eq!(watched(host.home())["next"], status["next_text"]);

    remount_tmpfs(&host.path("data1"), "size=64m");
    let status = assert_advice(host.home(), Some("starting"), "Wait");
    assert!(has(&status["health_text"], "is gone"), "{status}");
    assert_eq!(watched(host.home())["next"], "Wait.");
}

#[test]
#[ignore = "slow"]
fn a_volume_that_startups_have_failed_on_stays_the_cause_until_it_is_freed() {
    if !inside() {
        return;
    }
    let host = full_host();
    let dir = host.path("data1");
    remount_tmpfs(&dir, "size=64m");
    let stat = nix::sys::statvfs::statvfs(&dir).unwrap();
    let ballast = usize::try_from(stat.blocks_free() * stat.block_size()).unwrap() - (1 << 20);
    fs::write(dir.join("ballast"), vec![1; ballast]).unwrap();
    assert_eq!(result(host.home(), "preflight")["verdict"], "start_with_care");

    log_startups(host.home(), DISK_FULL, &[60]);
    let process = start(host.home(), &BEGUN);
    assert_eq!(assert_advice(host.home(), Some("starting"), "Stop the broker now")["exit"], 3);
    drop(process);
    assert_eq!(result(host.home(), "preflight")["verdict"], "do_not_start");
    fs::remove_file(dir.join("ballast")).unwrap();
    assert_ne!(result(host.home(), "preflight")["verdict"], "do_not_start");
}

#[test]
fn a_forbidden_startup_is_stopped_before_its_first_log_line() {
    let host = StoppedBroker::new();
    fs::create_dir(host.path("data1/lost+found")).unwrap();
    let process = start(host.home(), &[]);
    assert_advice(host.home(), Some("starting"), &format!("kill -9 {}", process.id()));
}

#[test]
#[ignore = "slow"]
fn restarts_are_stopped_before_the_repair() {
    if !inside() {
        return;
    }
    let host = full_host();
    log_startups(host.home(), DISK_FULL, &[960, 890, 820]);
    assert_ne!(result(host.home(), "status")["next_code"], "stop_broker");
    log_startups(host.home(), DISK_FULL, &[160, 90, 20]);
    let status = assert_advice(host.home(), None, "now: systemctl stop kafka.service");
    assert_eq!(watched(host.home())["next"], status["next_text"]);
}

#[test]
#[ignore = "slow"]
fn the_damage_that_a_scan_found_forbids_a_startup_until_it_is_repaired() {
    let folder = tempfile::tempdir().unwrap();
    let home = folder.path();
    broker(home, "");
    assert_eq!(result(home, "preflight")["verdict"], "do_not_start");
    let process = start(home, &BEGUN);
    let status = assert_advice(home, Some("starting"), "Stop the broker now");
    assert_eq!(watched(home)["text"], status["health_text"]);
    drop(process);

    result(home, "recover --like-kafka --apply --yes-to-all");
    result(home, "accept-loss --apply --yes-to-all");
    let _broker = start(home, &BEGUN);
    assert_advice(home, Some("starting"), "Wait");
}

#[test]
#[ignore = "slow"]
fn a_recovery_that_keeps_being_killed_is_done_offline() {
    let host = StoppedBroker::new();
    let home = host.home();
    log_startups(home, TERMINATED, &[55, 35]);
    let process = start(home, &BEGUN);
    let status = result(home, "status");
    assert!(has(&status["health_text"], "a probe or a timeout"), "{status}");
    assert!(has(&status["next_text"], "recover it offline"), "{status}");
    assert_eq!(watched(home)["next"], status["next_text"]);
    say(&server_log(home), SIGTERM);
    drop(process);

    let command = result(home, "preflight")["next_command"].to_string();
    assert!(command.ends_with(r#""recover"]"#), "{command}");
    result(home, "recover --hand-over clean --apply --yes-to-all");
    let _broker = start(home, &BEGUN[..1]);
    assert_advice(home, Some("starting"), "Wait");
}

#[test]
fn a_recovery_that_goes_on_after_sigterm_counts_as_killed() {
    let host = StoppedBroker::new();
    log_startups(host.home(), TERMINATED, &[55, 35]);
    say(&server_log(host.home()), "Loaded 4 logs in 5351ms (org.apache.kafka.storage.internals.log.LogManager)");
    let stop = &result(host.home(), "status")["next_text"];
    assert!(has(stop, "recover offline with krescue recover."), "{stop}");
}

#[test]
fn a_unit_s_timeout_is_named_only_if_the_startups_reached_it() {
    if !inside() {
        return;
    }
    let host = StoppedBroker::new();
    log_startups(host.home(), TERMINATED, &[55, 35]);
    for (timeout, is_named) in [("12s", true), ("1h", false)] {
        install_unit(host.home(), &format!("Type=notify\nTimeoutStartSec={timeout}\n"));
        let stop = &result(host.home(), "preflight")["last_stop"];
        assert_eq!(has(&stop["text"], "TimeoutStartSec="), is_named, "{stop}");
    }
}

#[test]
fn a_broker_that_shuts_down_is_left_to_finish() {
    let host = StoppedBroker::new();
    let _broker = start(host.home(), &[BEGUN[0], STARTED]);
    assert_eq!(result(host.home(), "status")["booting"], false);
    say(&server_log(host.home()), SIGTERM);
    assert_advice(host.home(), Some("stopping"), "until the process has exited");
}

#[test]
fn a_broker_that_is_stopped_during_its_recovery_is_killed() {
    let host = StoppedBroker::new();
    let broker = start(host.home(), &BEGUN);
    say(&server_log(host.home()), SIGTERM);
    assert_advice(host.home(), Some("stopping"), &format!("kill -9 {}", broker.id()));
}

#[test]
fn a_broker_that_is_still_fenced_is_catching_up() {
    let folder = tempfile::tempdir().unwrap();
    // The controller fenced this node when it shut down.
    let node = include_bytes!("../../golden/retention/node-4.4.0-clean.tar.zst");
    krescue::testing::disk::unpack(node, folder.path()).unwrap();
    let config = format!(
        "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:9093\n\
         controller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n\
         log.dirs={0}/data1,{0}/data2,{0}/data3\n",
        folder.path().display()
    );
    fs::write(folder.path().join("server.properties"), config).unwrap();
    let _broker = start(folder.path(), &[BEGUN[0], STARTED]);
    assert_advice(folder.path(), Some("catching_up"), "Do not stop another broker");
}

#[test]
fn a_broker_with_an_offline_log_dir_is_degraded() {
    let host = StoppedBroker::new();
    let _served = hold_lock_as_broker(&host.path("data1"));
    let status = assert_advice(host.home(), Some("degraded"), "data2");
    assert_eq!(status["next_code"], "dir_offline");
}

#[test]
fn an_unfinished_job_is_finished_before_the_start() {
    let host = StoppedBroker::new();
    result(host.home(), "recover --hand-over clean --apply --yes-to-all");
    let applied = result(host.home(), "truncate orders-0 --to-offset 10 --apply --yes-to-all");
    let job = applied["job"].as_str().unwrap_or_else(|| panic!("{applied}"));
    simulate_kill(&host.path("state/krescue/jobs").join(job));
    let summary = result(host.home(), "preflight");
    assert_eq!(summary["verdict"], "start_with_care", "{summary}");
    let (_, resume) = summary["next_text"].as_str().unwrap().split_once("Finish the job: krescue ").unwrap();
    run(host.home(), &resume.split(' ').collect::<Vec<_>>()).exits(0);
    assert_eq!(result(host.home(), "preflight")["verdict"], "safe_to_start");
}

#[test]
fn a_forbidden_startup_shows_the_cut_that_the_last_check_found() {
    let temp = tempfile::tempdir().unwrap();
    broker(temp.path(), "");
    let text = |command| run(temp.path(), &[&OPTIONS[..], &[command]].concat()).out;
    let lost = "207 records of payments-1 (offsets 333 to 539, 100 KiB)";
    let stopped = text("preflight");
    assert!(stopped.contains(lost), "{stopped}");
    let _broker = start(temp.path(), &BEGUN);
    let [status, preflight] = ["status", "preflight"].map(text);
    assert!(preflight.contains(lost), "{preflight}");
    for out in [status, preflight] {
        assert!(out.contains("This startup is not safe."), "{out}");
        assert!(out.contains("Kafka would truncate the segment here"), "{out}");
        assert!(!out.contains("does not check this segment"), "{out}");
    }
}

#[test]
fn a_recovery_does_not_change_the_time_of_the_crash() {
    let temp = tempfile::tempdir().unwrap();
    let home = temp.path();
    broker(home, "");
    let at = |text: &str| text.parse::<Timestamp>().unwrap().try_into().unwrap();
    let mut log = server_log(home);
    for line in [BEGUN[0], STARTED] {
        writeln!(log, "[2024-01-01 08:00:00,000] INFO {line}").unwrap();
    }
    log.set_modified(at("2024-01-01T08:00:00Z")).unwrap();
    for dir in ["data1", "data2"] {
        let file = File::open(home.join(dir).join("replication-offset-checkpoint")).unwrap();
        file.set_modified(at("2024-01-03T09:00:00Z")).unwrap();
    }
    let before = result(home, "preflight")["last_stop"]["at"].clone();
    assert!(has(&before, "2024-01-03T09:00:00"), "{before}");
    result(home, "recover --hand-over clean --like-kafka --apply --yes-to-all");
    assert!(home.join("data1/.kafka_cleanshutdown").exists());
    assert_eq!(result(home, "preflight")["last_stop"]["at"], before);
}
