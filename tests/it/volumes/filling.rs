//! The verdict names the volume, the time left and what fills it.

use std::fs::{self, File};
use std::io::Write as _;
use std::ops::Deref;
use std::time::{Duration, SystemTime};

use serde_json::Value;
use test_support::fixture::{set_modified, set_produced};
use test_support::host::Host;
use test_support::lock::hold_lock_as_broker;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::run;

use crate::live::scripted::Scripted;

const NOW: u64 = 1_800_000_000;
const MIB: usize = 1 << 20;
const FUTURE: &str = "a/d/bulk-0.3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5-future";

/// A running broker with a log dir on each of the volumes `a` of 20 MiB and `b` of 100 MiB.
struct RunningBroker {
    host: Host,
    locks: Vec<File>,
}

impl Deref for RunningBroker {
    type Target = Host;

    fn deref(&self) -> &Host {
        &self.host
    }
}

impl RunningBroker {
    fn new(broker: &str, bulk: &str) -> Self {
        let host = Host::empty();
        let mut locks = Vec::new();
        let dirs = [("a", "size=20m"), ("b", "size=100m")].map(|(name, size)| {
            mount_tmpfs(&host.path(name), size);
            let dir = host.path(name).join("d");
            fs::create_dir(&dir).unwrap();
            fs::write(dir.join("meta.properties"), "version=0\nbroker.id=1\n").unwrap();
            locks.push(hold_lock_as_broker(&dir));
            dir.display().to_string()
        });
        let config = format!("broker.id=1\nlog.dirs={}\nlog.segment.bytes={MIB}\n{broker}\n", dirs.join(","));
        host.write("server.properties", config);
        host.write("topics", format!("bulk {bulk}\n"));
        let [config, topics] = ["server.properties", "topics"].map(|name| host.path(name).display().to_string());
        let options = ["--config", &config, "--topic-config", &topics, "--now", &NOW.to_string()];
        Self { host: host.with_options(&options), locks }
    }

    fn plain() -> Self {
        Self::new("", "retention.ms=-1")
    }

    /// Writes `count` segments of 1 MiB, one each `step` seconds until `idle` seconds ago.
    fn log(&self, dir: &str, count: u64, step: u64, idle: u64) {
        fs::create_dir(self.path(dir)).unwrap();
        for number in 1..=count {
            let mut file = File::create(self.path(&format!("{dir}/{number:020}.log"))).unwrap();
            file.write_all(&vec![1; MIB]).unwrap();
            let at = Duration::from_secs(NOW - idle - (count - number) * step);
            file.set_modified(SystemTime::UNIX_EPOCH + at).unwrap();
        }
    }

    fn status(&self) -> Value {
        self.run(&["status", "--json"]).kind("status").remove(0)
    }

    #[track_caller]
    fn assert_filling(&self, cause: &str, texts: &[&str]) {
        let status = self.status();
        assert_eq!(status["health"], "disk_filling", "{status}");
        let verdict = status["health_text"].as_str().unwrap();
        assert!(texts.iter().all(|text| verdict.contains(text)), "{verdict}");
        assert_eq!(self.run(&["volumes", "--json"]).kind("volume")[0]["filled_by"], cause);
    }

    #[track_caller]
    fn assert_prints(&self, command: &str, text: &str) {
        let out = self.run(command).out;
        assert!(out.split_whitespace().collect::<Vec<_>>().join(" ").contains(text), "{out}");
    }
}

#[test]
fn a_red_volume_is_named_by_each_command_although_nothing_grows() {
    if !inside() {
        return;
    }
    let mut host = RunningBroker::plain();
    host.log("a/d/bulk-0", 2, 64, 9_000);
    assert_eq!(host.status()["health"], "running");
    fs::write(host.path("a/java.hprof"), vec![1; 16 * MIB]).unwrap();
    host.assert_filling("other_files", &["a/d is 91% full"]);
    for _running_and_stopped in 0..2 {
        for command in ["status", "preflight", "volumes"] {
            host.assert_prints(command, "is 91% full. Files that are not Kafka's hold 88%");
        }
        host.locks.clear();
    }
}

#[test]
fn the_growing_topic_is_named_and_not_a_larger_one() {
    if !inside() {
        return;
    }
    let host = RunningBroker::plain();
    host.log("a/d/orders-0", 6, 64, 200_000);
    host.log("a/d/bulk-0", 4, 64, 0);
    // The free 10 MiB last 640 s.
    host.assert_filling("topic", &["full in 10 min", "Topic bulk grows by 16.0 KiB/s"]);
}

#[test]
fn a_stopped_broker_keeps_the_rate_of_its_last_writes() {
    if !inside() {
        return;
    }
    let mut host = RunningBroker::plain();
    host.log("a/d/bulk-0", 19, 64, 30_000);
    host.locks.clear();
    host.assert_prints("status", "Topic bulk grows by 16.0 KiB/s");
    // A startup fetched the last segment in 3 seconds, and failed.
    let last = host.path("a/d/bulk-0/00000000000000000019.log");
    set_modified(&last, SystemTime::UNIX_EPOCH + Duration::from_secs(NOW - 30_061));
    host.assert_prints("status", "Topic bulk grows by 16.0 KiB/s");
}

#[test]
fn writes_that_retention_keeps_up_with_raise_no_alarm() {
    if !inside() {
        return;
    }
    for limit in ["retention.bytes=5242880", "retention.ms=300000", "cleanup.policy=compact"] {
        let host = RunningBroker::new("", limit);
        host.log("a/d/bulk-0", 5, 64, 0);
        assert_eq!(host.status()["health"], "running", "{limit}");
    }
}

#[test]
fn size_limits_beyond_the_volume_are_reported() {
    if !inside() {
        return;
    }
    let host = RunningBroker::new("", "retention.bytes=15728640");
    host.log("a/d/bulk-0", 3, 64, 0);
    host.log("a/d/bulk-1", 3, 64, 0);
    host.assert_filling("topic", &["add up to 30.0 MiB"]);
    host.assert_prints("volumes", "add up to 30.0 MiB");
}

#[test]
fn a_compacted_topic_without_a_cleaner_is_the_cause() {
    if !inside() {
        return;
    }
    let host = RunningBroker::new("log.cleaner.enable=false", "cleanup.policy=compact");
    host.log("a/d/bulk-0", 5, 64, 0);
    host.assert_filling("dead_cleaner", &["topic bulk"]);
}

#[test]
fn a_move_raises_the_alarm_only_if_it_will_not_fit() {
    if !inside() {
        return;
    }
    let moving = |mib| {
        let host = RunningBroker::plain();
        host.log("b/d/bulk-0", mib, 64, 9_000);
        host.log(FUTURE, 5, 4, 0);
        host
    };
    assert_eq!(moving(15).status()["health"], "running");
    moving(25).assert_filling("move", &["20.0 MiB more"]);
}

#[test]
#[ignore = "slow"]
fn a_load_that_the_file_times_do_not_show_is_measured() {
    if !inside() {
        return;
    }
    for (file, cause) in [("b/d/bulk-0/00000000000000000001.log", "topic"), ("b/gc.log", "other_files")] {
        let host = RunningBroker::plain();
        host.log("b/d/bulk-0", 1, 0, 0);
        let mut file = File::options().create(true).append(true).open(host.path(file)).unwrap();
        let config = host.path("server.properties").display().to_string();
        let arguments = ["--config", &config, "volumes", "--json"];
        let line = std::thread::scope(|scope| {
            let command = scope.spawn(|| run(host.home(), &arguments));
            let begun = std::time::Instant::now();
            let mut written = 0;
            while !command.is_finished() {
                // 500 bytes for each ms, however late this thread wakes up.
                let due = usize::try_from(begun.elapsed().as_millis()).unwrap() * 500;
                file.write_all(&vec![1; due - written]).unwrap();
                written = due;
                std::thread::sleep(Duration::from_millis(10));
            }
            command.join().unwrap().kind("volume").remove(1)
        });
        assert_eq!(line["filled_by"], cause, "{line}");
        assert!(line["rate_now"].as_u64().unwrap().abs_diff(500_000) < 125_000, "{line}");
    }
}

#[test]
fn a_move_that_fits_is_offered_although_its_destination_grows() {
    if !inside() {
        return;
    }
    let host = RunningBroker::plain();
    host.log("a/d/orders-0", 18, 64, 9_000);
    host.log("b/d/bulk-0", 20, 16, 0);
    let dir = host.path("a/d").display().to_string();
    let ways = host.run(&["cleanup", "--free", "5MiB", "--on", &dir, "--json"]).kind("live_way");
    let best = ways.iter().find(|way| way["best"] == true).unwrap();
    assert_eq!([&best["what"], &best["topic"]], ["move", "orders"]);
}

#[test]
fn a_red_volume_comes_before_one_that_lasts_half_an_hour() {
    if !inside() {
        return;
    }
    let host = RunningBroker::plain();
    fs::write(host.path("a/java.hprof"), vec![1; 18 * MIB]).unwrap();
    host.log("b/d/bulk-0", 9, 20, 0);
    host.assert_filling("other_files", &["a/d is 91% full", "b/d will be full in 30 min"]);
}

#[test]
fn a_paused_flood_is_limited_and_not_the_small_topic_that_still_grows() {
    if !inside() {
        return;
    }
    let host = RunningBroker::plain();
    fs::write(host.path("topics"), "bulk retention.ms=-1\norders retention.ms=-1\n").unwrap();
    host.log("b/d/bulk-0", 95, 4, 120);
    host.log("b/d/orders-0", 3, 20, 0);
    fs::write(host.path("a/filler"), vec![1; 17 * MIB]).unwrap();
    fs::write(host.path("b/d/replication-offset-checkpoint"), "0\n2\nbulk 0 95\norders 0 3\n").unwrap();
    host.assert_prints("status", "retention bulk --set retention.bytes=");
}

#[test]
fn an_idle_volume_that_is_almost_full_needs_care() {
    if !inside() {
        return;
    }
    let mut host = RunningBroker::plain();
    host.locks.clear();
    for (mib, warns) in [(95, false), (98, true)] {
        fs::write(host.path("b/filler"), vec![1; mib * MIB]).unwrap();
        let ran = host.run(&["preflight", "--json"]);
        let is_warning = |finding: &Value| finding["code"] == "space_still_missing" && finding["severity"] == "warning";
        assert_eq!(ran.lines().iter().any(is_warning), warns, "{ran:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_cleanup_and_a_recovery_do_not_lower_the_rate() {
    if !inside() {
        return;
    }
    let mut host = RunningBroker::plain();
    host.locks.clear();
    // A cleanup has left two segments, which took 16 s each until the stop an hour ago.
    host.log("a/d/bulk-0", 2, 16, 3600);
    let touch = |name: &str, age: u64| {
        let file = File::options().create(true).append(true).open(host.path(name)).unwrap();
        file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(NOW - age)).unwrap();
    };
    let entries = [3632, 3616].map(|age| [&((NOW - age) * 1000).to_be_bytes()[..], &[0; 4]].concat());
    fs::write(host.path("a/d/bulk-0/00000000000000000001.timeindex"), entries.concat()).unwrap();
    touch("a/d/bulk-0/partition.metadata", 90_000);
    touch("a/d/replication-offset-checkpoint", 3605);
    touch("a/d/bulk-0/00000000000000000002.log", 0);
    host.assert_prints("preflight", "Producers last wrote 64.0 KiB/s");

    // Files that were copied in a second show no rate, also after a recovery.
    fs::write(host.path("a/d/bulk-0/00000000000000000001.timeindex"), []).unwrap();
    touch("a/d/bulk-0/partition.metadata", 3606);
    touch("a/d/bulk-0/00000000000000000001.log", 3605);
    let text = host.run(&["preflight"]).out;
    assert!(text.contains("START") && !text.contains("Producers last wrote"), "{text}");
}

#[test]
fn a_flood_is_seen_right_after_a_cleanup_and_a_restart() {
    if !inside() {
        return;
    }
    let host = RunningBroker::plain();
    host.log("a/d/bulk-0", 2, 16, 0);
    File::create(host.path("a/d/bulk-0/partition.metadata"))
        .unwrap()
        .set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(NOW - 90_000))
        .unwrap();
    let index = |ages: [u64; 2]| {
        let entries = ages.map(|age| [&((NOW - age) * 1000).to_be_bytes()[..], &[0; 4]].concat());
        let path = host.path("a/d/bulk-0/00000000000000000001.timeindex");
        fs::write(path, entries.concat()).unwrap();
    };
    index([32, 16]);
    host.assert_prints("status", "Topic bulk grows by 64.0 KiB/s");
    // A copy of old records shows no rate of the producers.
    index([9032, 9016]);
    assert_eq!(host.status()["health"], "running");
}

#[test]
fn a_flood_that_the_quota_has_paused_is_seen_in_its_only_segment() {
    if !inside() {
        return;
    }
    let host = RunningBroker::plain();
    host.log("b/d/bulk-0", 1, 0, 30);
    // Kafka preallocates the index of the active segment.
    let index = [&((NOW - 94) * 1000).to_be_bytes()[..], &[0; 28]].concat();
    fs::write(host.path("b/d/bulk-0/00000000000000000001.timeindex"), index).unwrap();
    let cluster = Scripted::start();
    let state = cluster.tree.path("kept").display().to_string();
    let status = || host.run(&["--state-dir", &state, "status", "--json"]).kind("status").remove(0);
    assert_eq!(status()["health"], "running");
    cluster.run("--state-dir kept quota --producer-rate 27648 --apply --yes-to-all").exits(0);
    let verdict = status()["health_text"].to_string();
    assert!(verdict.contains("Topic bulk grows by 16.0 KiB/s"), "{verdict}");
}

#[test]
fn a_flood_with_hours_left_gets_a_limit_although_a_cleanup_has_made_room() {
    if !inside() {
        return;
    }
    let cluster = Scripted::start();
    cluster.script().settings = vec![("cleanup.policy", "delete"), ("segment.bytes", "115100")];
    // The limit deletes records on the other brokers.
    cluster.script().replica_bytes = 50_000_000;
    let tree = &cluster.tree;
    mount_tmpfs(&tree.path("d1"), "size=12m");
    tree.add_log_dir("d1", 1);
    tree.add_partition("d1", "t-0", 40);
    tree.add_partition("d1", "u-0", 2);
    for name in ["recovery-point", "replication"] {
        tree.write(&format!("d1/{name}-offset-checkpoint"), "0\n2\nt 0 40000\nu 0 2000\n");
    }
    tree.write("topics", "t retention.ms=-1\nu retention.ms=-1\n");
    let now = jiff::Timestamp::now();
    let ago = |seconds| SystemTime::try_from(now - jiff::SignedDuration::from_secs(seconds)).unwrap();
    // At 115,100 bytes in 2 minutes, the free 7 MiB last 2 hours.
    for number in 0..40 {
        set_produced(&tree.t0(number * 1000, "log"), ago((39 - number) * 120));
    }
    for file in fs::read_dir(tree.path("d1/u-0")).unwrap() {
        set_modified(&file.unwrap().path(), ago(200_000));
    }
    let run = |line: &str| cluster.run(&format!("--topic-config topics {line} --json"));
    let apply = |line: &str| run(&format!("{line} --apply --yes-to-all")).exits(0).summary();
    let assert_next = |code: &str| {
        let _running = hold_lock_as_broker(&tree.path("d1"));
        let line = format!("--bootstrap {} --now {now} status", cluster.address());
        let status = run(&line).kind("status").remove(0);
        assert_eq!(status["next_code"], code, "{status}");
    };
    assert_next("limit_topic");
    apply("cleanup --on d1 --free 4MiB --from-topic t");
    assert_next("limit_topic");
}

#[test]
fn a_faster_topic_that_had_stopped_writing_is_not_the_flood() {
    if !inside() {
        return;
    }
    let mut host = RunningBroker::plain();
    host.log("a/d/orders-0", 5, 2, 300);
    host.log("a/d/bulk-0", 14, 8, 0);
    host.locks.clear();
    host.assert_prints("preflight --verbose", "topic bulk grew most");
}

/// Returns a host whose three topics keep 3 hours, and have filled 60 of 100 MiB in 100 minutes.
fn growing() -> RunningBroker {
    let host = RunningBroker::plain();
    let topics = [("orders", 30), ("clicks", 20), ("audit", 10)];
    for (topic, count) in topics {
        host.log(&format!("b/d/{topic}-0"), count, 6_000 / count, 0);
    }
    fs::write(host.path("topics"), topics.map(|topic| format!("{} retention.ms=10800000\n", topic.0)).concat())
        .unwrap();
    host
}

#[test]
fn ordinary_growth_gets_one_plan_for_the_topics_that_are_not_left_out() {
    if !inside() {
        return;
    }
    let host = growing();
    host.assert_prints("status", "No single topic is the cause");
    let dir = host.path("b/d").display().to_string();
    fs::write(host.path("a/filler"), vec![1; 17 * MIB]).unwrap();
    let cleanup = |more: &[&str]| host.run(&[&["cleanup", "--free", "60MiB", "--on", &dir, "--json"], more].concat());
    // 80 MiB hold 133 minutes of all topics, less the 6 minutes of Kafka's delay and a segment of each.
    for (more, kept) in [(&[][..], [Some(7_200); 3]), (&["--except-topic", "audit"], [Some(6_600), Some(6_600), None])]
    {
        let best = cleanup(more).kind("live_way").into_iter().find(|way| way["best"] == true).unwrap();
        let limits: Vec<_> =
            best["topics"].as_array().unwrap().iter().map(|topic| topic["new_seconds"].as_u64()).collect();
        assert_eq!((best["what"].as_str(), limits), (Some("fit"), kept.to_vec()), "{best}");
        assert!((139..145).contains(&(best["needed_size"].as_u64().unwrap() >> 20)), "{best}");
    }
    cleanup(&["--except-topic", "adit"]).exits(2);
}

#[test]
fn the_text_the_json_and_the_metrics_give_the_same_level() {
    if !inside() {
        return;
    }
    let host = RunningBroker::new("", "retention.ms=3600000");
    host.log("b/d/bulk-0", 30, 60, 0);
    // An hour and Kafka's delay of 6 minutes are 66 MiB, and the active segment adds up to one.
    let projection = host.run(&["volumes", "--json"]).kind("volume").remove(1)["projection"].take();
    assert_eq!(projection["outlook"], "levels_off", "{projection}");
    assert_eq!(projection["level_percent"], 67, "{projection}");
    host.assert_prints("volumes", "levels off at 67% in ");
    let file = host.path("krescue.prom");
    host.run(&["status", "--prometheus", file.to_str().unwrap()]);
    let metrics = fs::read_to_string(file).unwrap();
    let sample = format!("b/d\"}} {}", projection["level_bytes"]);
    assert!(
        metrics.lines().any(|line| line.starts_with("krescue_volume_level_bytes") && line.ends_with(&sample)),
        "{metrics}"
    );
}

#[test]
fn refetched_records_are_dated_by_their_own_times() {
    if !inside() {
        return;
    }
    for (step, health) in [(6, "disk_filling"), (43_200, "running")] {
        let host = RunningBroker::plain();
        host.log("a/d/bulk-0", 10, 6, 0);
        for number in 1..=10 {
            let entry = [&((NOW - (10 - number) * step) * 1000).to_be_bytes()[..], &[0; 4]].concat();
            fs::write(host.path(&format!("a/d/bulk-0/{number:020}.timeindex")), entry).unwrap();
        }
        assert_eq!(host.status()["health"], health);
    }
}

#[test]
fn a_change_of_the_rate_inside_the_active_segment_is_read_from_its_indexes() {
    if !inside() {
        return;
    }
    let host = RunningBroker::plain();
    host.log("b/d/bulk-0", 1, 0, 0);
    // Each second had one batch: of 64 KiB for 10 minutes, and then of 8 KiB for 2 minutes.
    let mut offsets = Vec::new();
    let mut times = Vec::new();
    let mut size = 0_u32;
    for second in 1..=720_u32 {
        offsets.extend([second, size].map(u32::to_be_bytes).concat());
        times.extend([&((NOW - 720 + u64::from(second)) * 1000).to_be_bytes()[..], &second.to_be_bytes()].concat());
        size += if second > 600 { 8 << 10 } else { 64 << 10 };
    }
    let log = host.path("b/d/bulk-0/00000000000000000001.log");
    for (kind, entries) in [("index", offsets), ("timeindex", times)] {
        fs::write(log.with_extension(kind), [entries, vec![0; 24_000]].concat()).unwrap();
    }
    fs::write(&log, vec![1; size as usize]).unwrap();
    set_modified(&log, SystemTime::UNIX_EPOCH + Duration::from_secs(NOW));
    host.assert_prints("status", "Topic bulk grows by 8.00 KiB/s");
}

#[test]
fn a_mount_point_gives_the_same_plan_as_its_log_dir() {
    if !inside() {
        return;
    }
    let mut host = RunningBroker::plain();
    host.locks.clear();
    mount_tmpfs(&host.path("c"), "size=1m");
    fs::create_dir(host.path("a/other")).unwrap();
    let free = |first: &str, second: &str| {
        let on = host.path(first);
        let more = format!("1MiB:{}", host.path(second).display());
        let on = on.to_str().unwrap();
        host.run(&["cleanup", "--free", "10%", "--on", on, "--and-free", &more, "--quarantine", "none", "--json"])
    };
    for dir in ["a", "b"] {
        host.log(&format!("{dir}/d/{dir}-0.3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5-delete"), 3, 64, 9_000);
    }
    let expected = free("a/d", "b/d");
    assert!(!expected.kind("step").is_empty(), "{}", expected.out);
    assert_eq!(free("a", "b/").kind("step"), expected.kind("step"));
    for other in ["c", "a/other"] {
        assert!(free(other, "b").exits(2).err.contains("is not a log dir"));
    }
}

#[test]
#[ignore = "slow"]
fn new_writes_count_before_the_broker_opens_its_port() {
    use crate::cli::watch::{BEGUN, STARTED, say};
    use test_support::fake_broker::{FakeBroker, unreachable_cluster};
    use test_support::ports::stop_listening;
    use test_support::program::open_terminal;

    if !inside() {
        return;
    }
    let address = stop_listening(std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    let mut host = RunningBroker::new(&format!("listeners=PLAINTEXT://{address}"), "retention.ms=-1");
    // These locks name no process, so its ports would be unknown.
    host.locks.clear();
    host.log("b/d/bulk-0", 2, 64, 0);
    let segment = |number: u64| host.path(&format!("b/d/bulk-0/{number:020}.log"));
    for number in [1, 2] {
        set_modified(
            &segment(number),
            SystemTime::try_from(jiff::Timestamp::now()).unwrap() - Duration::from_hours(10 - number),
        );
    }
    let config = host.path("server.properties");
    let log = File::create(host.path("server.log")).unwrap();
    let _broker = FakeBroker::writing(&config, log.try_clone().unwrap());
    say(&log, BEGUN[0]);
    say(&log, STARTED);
    let client = unreachable_cluster(host.home());
    let words = ["--config", config.to_str().unwrap(), "--topic-config", "topics", "--command-config", &client];
    let mut terminal = open_terminal(&words, host.home(), (160, 45));
    terminal.see("4 Volumes");
    terminal.type_keys("4");
    // At 1 MiB/s, the volume lasts 98 s. By the times of the files alone, it would last for hours.
    let active = File::options().append(true).open(segment(2)).unwrap();
    let begun = std::time::Instant::now();
    let soon = regex::Regex::new("full in ((under )?[1-5]0 s|[12] min)").unwrap();
    terminal.wait_for("forecast", |screen| {
        while active.metadata().unwrap().len() >> 20 <= begun.elapsed().as_secs() {
            (&active).write_all(&vec![1; MIB]).unwrap();
        }
        soon.is_match(screen)
    });
}
