//! Changes to the running cluster, each read back with Kafka's own clients.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde_json::Value;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::secured::PASSWORD;
use test_support::real_kafka::source::now_ms;
use test_support::real_kafka::trio::{RunOutput, SECURITY_MODES, Trio};

use super::security::all_let_in;

on_each_release!(
    retention_is_shortened_and_restored,
    a_restore_and_a_keep_follow_the_brokers_values,
    a_segment_limit_keeps_the_loss_count,
    records_are_deleted,
    records_are_deleted_by_size_and_by_time,
    a_log_dir_is_cordoned,
    producers_are_limited,
    combined_plans_work_and_are_restored,
    a_replica_moves,
    a_followed_move_is_cancelled,
    a_recreated_topic_is_a_different_topic,
);

/// Creates the topics and chooses a listener by `turn`, so that the scenarios and releases cover all listeners between them.
fn prepare(trio: &mut Trio, turn: usize) {
    // Created first: a broker that has fetched records of the next topic knows this one.
    trio.admin.run("create keyed 1,2,3 cleanup.policy=compact");
    super::create_clicks(trio);
    all_let_in(trio);
    trio.way = SECURITY_MODES[(turn + usize::from(trio.kafka.is_4())) % SECURITY_MODES.len()];
}

/// Fails unless the audit has the start and the end of `count` changes, and no password.
pub(super) fn assert_audited(trio: &Trio, count: usize) {
    let audit = trio.krescue(&["audit", "--json"]).exits(0);
    assert!(!audit.out.contains(PASSWORD), "{}", audit.out);
    let acts = audit.lines.iter().filter(|line| line["act"] == "live");
    let (begun, ended): (Vec<_>, Vec<_>) = acts.partition(|line| line["outcome"] == "begun");
    assert_eq!((begun.len(), ended.len()), (count, count), "{}", audit.out);
}

fn retention_is_shortened_and_restored(trio: &mut Trio) {
    prepare(trio, 1);
    let set = ["retention", "clicks", "--set", "retention.bytes=2MiB", "file.delete.delay.ms=0", "--json"];
    trio.admin.run("commit readers clicks 0 100");
    let planned = trio.krescue(&set).exits(3);
    becomes(trio, "config topic clicks retention.bytes", "DEFAULT_CONFIG -1");
    let plan = &planned.lines[0];
    assert_eq!(plan["class"], "B", "{plan}");
    assert_eq!(plan["groups"][0]["group"], "readers", "{plan}");
    assert_eq!(plan["groups"][0]["committed"], 100, "{plan}");
    assert_eq!(plan["groups_unasked"], serde_json::json!([]), "{plan}");
    let lost = plan["lost_bytes"].as_u64().unwrap();
    assert!((2_900_000..3_400_000).contains(&lost), "{plan}");
    let hash = plan["plan"].as_str().unwrap().to_owned();
    let apply = ["retention", "clicks", "--apply", "--yes", &hash, "--json"];
    let ran = trio.krescue(&apply[..5]).exits(0).out;
    assert!(ran.contains("read back from broker"), "{ran}");
    becomes(trio, "config topic clicks retention.bytes", "DYNAMIC_TOPIC_CONFIG 2097152");
    becomes(trio, "config topic clicks file.delete.delay.ms", "DYNAMIC_TOPIC_CONFIG 0");
    // A plan can be applied only once.
    trio.krescue(&apply).exits(4);
    all_brokers_free(trio, lost);
    // Each run is a new process, so the reminder comes from the state dir. It is shown until the restore.
    let restore = "retention clicks --restore";
    let reminded = trio.krescue(&["retention", "clicks"]).exits(3);
    assert!(reminded.out.contains(restore), "{}", reminded.out);
    let ran = in_force(trio);
    assert_eq!(ran.len(), 1);
    assert!(ran[0].as_str().unwrap().contains(restore), "{ran:?}");
    // The inherited value is unlimited, so the restore deletes nothing.
    let back = trio.krescue(&["retention", "clicks", "--restore", "--json"]);
    let plan = &back.exits(3).lines[0];
    assert_eq!(plan["class"], "A", "{plan}");
    assert_eq!(plan["lost_bytes"], 0, "{plan}");
    trio.krescue(&["retention", "clicks", "--restore", "--apply", "--yes-to-all"]).exits(0);
    becomes(trio, "config topic clicks retention.bytes", "DEFAULT_CONFIG -1");
    becomes(trio, "config topic clicks retention.ms", "DYNAMIC_TOPIC_CONFIG 86400000");
    trio.krescue(&["retention", "clicks"]).exits(0);
    assert!(in_force(trio).is_empty());
    // A value that the broker rejects is refused before a plan is shown. An absurdly short retention is class C.
    trio.krescue(&["retention", "clicks", "--set", "retention.ms=often"]).exits(2);
    trio.krescue(&["retention", "clicks", "--set", "cleanup.policy=never"]).exits(4);
    let nonsense = trio.krescue(&["retention", "clicks", "--set", "retention.ms=1", "--json"]).exits(3);
    assert_eq!(nonsense.lines[0]["class"], "C");
    let keyed = ["retention", "keyed", "--set", "retention.ms=1h", "--json"];
    let plan = &trio.krescue(&keyed).exits(3).lines[0];
    assert_eq!(plan["class"], "A", "{plan}");
    assert!(plan["notes"][0].as_str().unwrap().contains("compact"), "{plan}");
    assert_audited(trio, 2);
}

/// The brokers have Kafka's default retention of 7 days.
fn a_restore_and_a_keep_follow_the_brokers_values(trio: &mut Trio) {
    trio.admin.run("create weekly 1,2,3");
    for (days, age_in_days, class) in [(9, 8, "B"), (6, 5, "A")] {
        apply(trio, &format!("retention weekly --set retention.ms={days}d"));
        trio.admin.run(&format!("produce-at weekly {} 10 100", now_ms() - age_in_days * 86_400_000));
        let back = trio.krescue(&["retention", "weekly", "--restore", "--json"]).exits(3);
        assert_eq!(back.lines[0]["class"], class, "{}", back.out);
        assert!(back.out.contains("inherits retention.ms=604800000"), "{}", back.out);
        apply(trio, "retention weekly --restore");
    }
    apply(trio, "retention weekly --set retention.ms=6d");
    trio.krescue(&["retention", "weekly", "--keep"]).exits(3);
    trio.admin.run("set topic weekly retention.ms 86400000");
    becomes(trio, "config topic weekly retention.ms", "DYNAMIC_TOPIC_CONFIG 86400000");
    trio.krescue(&["retention", "weekly", "--keep", "--apply", "--yes-to-all"]).exits(4);
    assert_eq!(in_force(trio).len(), 1);
}

fn a_segment_limit_keeps_the_loss_count(trio: &mut Trio) {
    super::create_clicks(trio);
    let set = ["retention", "clicks", "--json", "--set", "segment.ms=1h", "segment.bytes=1MiB"];
    let alone = trio.krescue(&set).exits(3);
    assert_eq!(alone.lines[0]["lost_bytes"], 0, "{}", alone.out);
    let apply = [&set[..], &["retention.ms=1", "--apply", "--yes-to-all"]].concat();
    let applied = trio.krescue(&apply).exits(0);
    let account = &applied.lines.last().unwrap()["loss_account"];
    assert_eq!(account["entries"][0]["records"], 5000, "{account}");
    assert_eq!(account["unchecked"], serde_json::json!([]));
    becomes(trio, "offset clicks 0 earliest", "5000");
}

/// Waits until every broker has freed space, and compares the result with the plan and with Kafka's log start offset.
fn all_brokers_free(trio: &mut Trio, promised: u64) {
    let words = ["retention", "clicks", "--wait-freed", "5m", "--json"];
    let mut waited = trio.krescue(&words).exits(3);
    // On a busy machine the retention check runs later than its interval.
    let begin = Instant::now();
    loop {
        let ran: Vec<_> = (1..=3).map(|broker| freed(&waited, broker)).collect();
        let first: i64 = trio.admin.run("offset clicks 0 earliest").parse().unwrap();
        let bytes = ran.iter().map(|line| line["freed_bytes"].as_u64());
        let all_free = bytes.clone().all(|bytes| bytes > Some(0));
        // Only the leader must match Kafka's log start offset. A follower's segments may have other boundaries.
        let is_first = |line: &Value| line["freed_records"] == first;
        if all_free && ran.iter().any(is_first) {
            for line in &ran {
                assert_eq!(line["promised_bytes"], promised, "{line}");
                assert!(line["freed_bytes"].as_u64() <= Some(promised), "{line}");
            }
            break;
        }
        assert!(begin.elapsed() < STARTUP_TIMEOUT, "{}", waited.out);
        waited = trio.krescue(&["retention", "clicks", "--json"]).exits(3);
    }
    let ran = trio.krescue(&["retention", "clicks"]).out;
    assert!(ran.contains("Remaining segments"), "{ran}");
}

/// Returns the last `freed` line of a broker.
fn freed(ran: &RunOutput, broker: i64) -> Value {
    let is_it = |line: &&Value| line["kind"] == "freed" && line["broker"] == broker;
    let last = ran.lines.iter().rfind(is_it);
    last.unwrap_or_else(|| panic!("{}", ran.out)).clone()
}

/// Returns the temporary changes that `status` reports on broker 3's host.
pub(super) fn in_force(trio: &mut Trio) -> Vec<Value> {
    let config = trio.broker(3).properties();
    let words = ["--config", config.to_str().unwrap(), "status", "--json"];
    let ran = RunOutput::of(trio.command(&words).output().unwrap());
    let list = ran.lines[0]["in_force"].as_array();
    list.unwrap_or_else(|| panic!("{}{}", ran.out, ran.err)).clone()
}

/// Waits until Kafka's client gets `answer`. A change reaches the brokers at different times.
#[track_caller]
pub(super) fn becomes(trio: &mut Trio, question: &str, answer: &str) {
    // Kafka's client picks a broker at random, so this many equal answers in a row cover all brokers.
    let begin = Instant::now();
    let mut in_a_row = 0;
    while in_a_row < 20 {
        let is_so = trio.admin.run(question) == answer;
        in_a_row = if is_so { in_a_row + 1 } else { 0 };
        assert!(begin.elapsed() < STARTUP_TIMEOUT, "{question} never is {answer}");
        if !is_so {
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

fn records_are_deleted(trio: &mut Trio) {
    prepare(trio, 2);
    trio.admin.run("commit readers clicks 0 4000");
    let old_start: i64 = trio.admin.run("offset clicks 0 earliest").parse().unwrap();
    let planned = trio.krescue(&["delete-records", "clicks-0", "--to-offset", "4500", "--json"]).exits(3);
    let plan = &planned.lines[0];
    assert_eq!(plan["class"], "C", "{plan}");
    assert_eq!(plan["groups"][0]["group"], "readers", "{plan}");
    assert_eq!(plan["groups"][0]["committed"], 4000, "{plan}");
    let hash = plan["plan"].as_str().unwrap().to_owned();
    let apply = [
        "delete-records",
        "clicks-0",
        "--to-offset",
        "4500",
        "--apply",
        "--yes",
        &hash,
        "--wait-freed",
        "3s",
        "--json",
    ];
    let applied = trio.krescue(&apply).exits(0);
    let is_freed = |line: &Value| line["kind"] == "freed" && line["topic"] == "clicks";
    assert!(applied.lines.iter().any(is_freed), "{}", applied.out);
    assert_eq!(trio.admin.run("offset clicks 0 earliest"), "4500");
    let is_summary = |line: &&Value| line["kind"] == "summary";
    let account = &applied.lines.iter().find(is_summary).unwrap()["loss_account"];
    assert_eq!(*account, planned.lines.last().unwrap()["loss_account"]);
    let [entry] = account["entries"].as_array().unwrap().as_slice() else { panic!("{account}") };
    let start: i64 = trio.admin.run("offset clicks 0 earliest").parse().unwrap();
    assert_eq!(entry["first_offset"], old_start, "{entry}");
    assert_eq!(entry["last_offset"], start - 1, "{entry}");
    assert_eq!(entry["records"], start - old_start, "{entry}");
    assert_eq!(entry["groups"][0]["group"], "readers", "{entry}");
    assert_eq!(entry["groups_complete"], true, "{entry}");
    // The account says that no copy remains, so the followers must have dropped the records too.
    assert_eq!(entry["other_copies"], "none", "{entry}");
    for broker in 1..=3 {
        assert_eq!(trio.replica("clicks", 0, broker)["log_start_offset"], start);
    }
    trio.krescue(&["delete-records", "clicks-0", "--to-offset", "5001"]).exits(4);
    assert_audited(trio, 1);
}

fn records_are_deleted_by_size_and_by_time(trio: &mut Trio) {
    prepare(trio, 3);
    trio.admin.run("create dated 1,2,3");
    trio.admin.run("produce dated 0 3000 1000");
    let time = now_ms();
    while now_ms() == time {}
    let time = now_ms().to_string();
    trio.admin.run("produce dated 0 2000 1000");
    let segments = |trio: &mut Trio| -> u64 {
        let dirs = ["data1", "data2"].map(|dir| trio.broker(1).folder().join(dir).join("dated-0"));
        let files = dirs.iter().filter_map(|dir| fs::read_dir(dir).ok()).flatten();
        let logs = files.filter_map(|file| {
            let file = file.unwrap();
            let is_log = file.path().extension().is_some_and(|suffix| suffix == "log");
            // A file that was just renamed is being deleted.
            file.metadata().ok().filter(|_| is_log).map(|file| file.len())
        });
        logs.sum()
    };
    let before = segments(trio);
    let free = ["delete-records", "dated-0", "--free", "2MiB", "--apply", "--yes-to-all"];
    let done = trio.krescue(&free).exits(0);
    let first = trio.admin.run("offset dated 0 earliest");
    assert!(done.out.contains(&format!("now starts at offset {first}")), "{}", done.out);
    // Kafka deletes only whole segments, and no more than the requested size.
    let begin = Instant::now();
    let mut freed = 0;
    while freed < 1 << 20 {
        assert!(begin.elapsed() < STARTUP_TIMEOUT, "only {freed} bytes were freed");
        std::thread::sleep(Duration::from_millis(100));
        freed = before - segments(trio);
    }
    assert!(freed <= 2 << 20, "{freed}");

    let by_kafka = trio.admin.run(&format!("offset dated 0 {time}"));
    assert_eq!(by_kafka, "3000");
    let to_time = ["delete-records", "dated-0", "--to-time", &time, "--apply", "--yes-to-all"];
    trio.krescue(&to_time).exits(0);
    assert_eq!(trio.admin.run("offset dated 0 earliest"), by_kafka);
    assert_audited(trio, 2);
}

/// From Kafka 4.3, a cordoned dir gets no new replicas until it is uncordoned.
fn a_log_dir_is_cordoned(trio: &mut Trio) {
    prepare(trio, 4);
    let dir = trio.broker(3).folder().join("data1");
    let dir = dir.to_str().unwrap().to_owned();
    let cordon = ["cordon", &dir, "--broker", "3", "--apply", "--yes-to-all"];
    if !trio.kafka.is_4() {
        let refused = trio.krescue(&cordon).exits(4);
        assert!(refused.err.contains("cordoning needs Kafka 4.3 or newer"), "{}", refused.err);
        return assert_audited(trio, 0);
    }
    trio.krescue(&cordon).exits(0);
    let question = "config broker 3 cordoned.log.dirs";
    becomes(trio, question, &format!("DYNAMIC_BROKER_CONFIG {dir}"));
    trio.krescue(&cordon[..4]).exits(4);
    trio.admin.run("create apart 3,1,2/3,1,2/3,1,2/3,1,2");
    let other = trio.broker(3).folder().join("data2").display().to_string();
    let all_there = format!("{{0={other}, 1={other}, 2={other}, 3={other}}}");
    becomes(trio, "dirs 3 apart", &all_there);
    let refused = trio.krescue(&["move", "apart-0", "--broker", "3", "--to", &dir, "--apply", "--yes-to-all"]).exits(4);
    assert!(refused.err.contains("is cordoned"), "{}", refused.err);
    trio.krescue(&["cordon", &dir, "--lift", "--broker", "3", "--apply", "--yes-to-all"]).exits(0);
    becomes(trio, question, "DEFAULT_CONFIG");
    assert_audited(trio, 2);
}

fn producers_are_limited(trio: &mut Trio) {
    prepare(trio, 5);
    trio.krescue(&["quota", "--producer-rate", "10MiB/s", "--apply", "--yes-to-all"]).exits(0);
    let set = "{client-id=null}={producer_byte_rate=1.048576E7}";
    becomes(trio, "quotas", set);
    trio.krescue(&["quota", "--restore", "--apply", "--yes-to-all"]).exits(0);
    becomes(trio, "quotas", "");
    apply(trio, "quota --client-id loud --producer-rate 1MiB/s");
    becomes(trio, "quotas", "{client-id=loud}={producer_byte_rate=1048576.0}");
    trio.krescue(&["quota", "--restore"]).exits(4);
    apply(trio, "quota --client-id loud --restore");
    becomes(trio, "quotas", "");
    assert_audited(trio, 4);
}

fn combined_plans_work_and_are_restored(trio: &mut Trio) {
    let users = "{user=null}={producer_byte_rate=1.0E8}";
    trio.admin.run("user-quota 100000000");
    becomes(trio, "quotas", users);
    trio.admin.run("create weekly 1,2,3");
    for hours in [156, 12] {
        trio.admin.run(&format!("produce-at weekly {} 10 100", now_ms() - hours * 3_600_000));
    }
    trio.admin.run("commit readers weekly 0 3");
    trio.admin.run("create clicks 1,2,3 retention.ms=86400000");
    trio.admin.run("produce clicks 0 100 1000");
    assert_eq!(trio.admin.run("throttled"), "false");
    apply(trio, "quota --producer-rate 100KiB/s");

    let shorten = "retention weekly clicks --set weekly:retention.ms=6d clicks:retention.ms=20h";
    let planned = trio.krescue(&shorten.split(' ').chain(["--json"]).collect::<Vec<_>>()).exits(3);
    let weekly = &planned.lines[0]["topics"][0];
    assert_eq!(weekly["lost_records"], 10, "{weekly}");
    assert_eq!(weekly["groups"][0]["group"], "readers", "{weekly}");
    assert_eq!(weekly["retained"]["before"]["ms"], 604_800_000, "{weekly}");
    assert!((1500..3500).contains(&weekly["retained"]["bytes"].as_u64().unwrap()), "{weekly}");
    apply(trio, shorten);
    becomes(trio, "config topic weekly retention.ms", "DYNAMIC_TOPIC_CONFIG 518400000");
    becomes(trio, "config topic clicks retention.ms", "DYNAMIC_TOPIC_CONFIG 72000000");
    apply(trio, "retention weekly clicks --restore");
    becomes(trio, "config topic weekly retention.ms", "DEFAULT_CONFIG 604800000");
    becomes(trio, "config topic clicks retention.ms", "DYNAMIC_TOPIC_CONFIG 86400000");

    // Every broker has the quota by now, because it has the later changes.
    trio.admin.run("produce clicks 0 2000 1000");
    assert_eq!(trio.admin.run("throttled"), "true");
    apply(trio, "quota --restore");
    becomes(trio, "quotas", users);
    assert_audited(trio, 4);
}

/// Makes the plan of a command and applies it by its hash.
fn apply(trio: &Trio, line: &str) {
    let mut words: Vec<&str> = line.split(' ').chain(["--json"]).collect();
    let planned = trio.krescue(&words).exits(3);
    words.extend(["--apply", "--yes", planned.lines[0]["plan"].as_str().unwrap()]);
    trio.krescue(&words).exits(0);
}

fn a_key_is_reset_and_restored(trio: &mut Trio) {
    let question = "config topic clicks retention.ms";
    apply(trio, "retention clicks --reset retention.ms");
    let ran = trio.admin.run(question);
    assert!(!ran.starts_with("DYNAMIC_TOPIC_CONFIG"), "{ran}");
    apply(trio, "retention clicks --restore");
    becomes(trio, question, "DYNAMIC_TOPIC_CONFIG 86400000");
}

/// One process waits for a throttled move, and a second one cancels it.
fn a_followed_move_is_cancelled(trio: &mut Trio) {
    prepare(trio, 7);
    super::create_orders(trio);
    let throttle = "set broker 3 replica.alter.log.dirs.io.max.bytes.per.second";
    trio.admin.run(&format!("{throttle} 1"));
    // Config changes reach a broker in order. Once later ones are read back, it has the throttle.
    a_key_is_reset_and_restored(trio);
    let before = trio.admin.run("dirs 3 orders");
    let folder = trio.broker(3).folder().to_owned();
    let mut dirs = ["data1", "data2"].iter().map(|dir| folder.join(dir));
    let to = dirs.find(|dir| !dir.join("orders-0").exists()).unwrap();
    let mut command = trio.command_by(trio.way, &["move", "orders-0"]);
    command.args(["--broker", "3", "--apply", "--yes-to-all", "--json", "--to"]);
    let mut follows = Process::spawn(command.arg(to), &folder.join("move"));
    follows.wait_for("moving_left", STARTUP_TIMEOUT);
    apply(trio, "move orders-0 --cancel --broker 3");
    let status = follows.wait(STARTUP_TIMEOUT);
    let ran = follows.output();
    assert_eq!(status.code(), Some(3), "{ran}");
    assert!(ran.contains("was not moved"), "{ran}");
    assert_eq!(trio.admin.run("dirs 3 orders"), before);
    trio.admin.run(throttle);
    assert_audited(trio, 4);
}

fn a_replica_moves(trio: &mut Trio) {
    prepare(trio, 6);
    let dirs = trio.admin.run("dirs 3 clicks");
    let folder = trio.broker(3).folder().to_owned();
    let other = |dirs: &str| -> PathBuf {
        let at = if dirs.contains("/data1") { "data2" } else { "data1" };
        folder.join(at)
    };
    let to = other(&dirs);
    let to = to.to_str().unwrap();
    trio.krescue(&["move", "clicks-0", "--to", "/nowhere", "--broker", "3"]).exits(4);
    trio.krescue(&["move", "clicks-0", "--cancel", "--broker", "3"]).exits(4);
    let words = ["move", "clicks-0", "--to", to, "--broker", "3", "--apply", "--yes-to-all"];
    trio.krescue(&words).exits(0);
    let dirs = trio.admin.run("dirs 3 clicks");
    assert_eq!(dirs, format!("{{0={to}}}"));
    assert_audited(trio, 1);
}

/// A plan is refused after its topic is recreated. Restoring the earlier topic's values is class C.
fn a_recreated_topic_is_a_different_topic(trio: &mut Trio) {
    prepare(trio, 8);
    trio.admin.run("create reused 1,2,3 retention.ms=86400000");
    trio.admin.run("produce reused 0 3000 1000");
    let shorten = ["retention", "reused", "--set", "retention.ms=12h"];
    trio.krescue(&[&shorten[..], &["--apply", "--yes-to-all"]].concat()).exits(0);
    let plans = [
        &["retention", "reused", "--set", "retention.bytes=2MiB"][..],
        &["delete-records", "reused-0", "--to-offset", "100"],
    ];
    let hashes = plans.map(|words| {
        let ran = trio.krescue(&[words, &["--json"]].concat()).exits(3);
        ran.lines[0]["plan"].as_str().unwrap().to_owned()
    });
    trio.admin.run("delete reused");
    for (words, hash) in plans.into_iter().zip(&hashes) {
        let gone = trio.krescue(&[words, &["--apply", "--yes", hash]].concat());
        assert_ne!(gone.exit, 0, "{}", gone.out);
    }
    trio.admin.run("create reused 1,2,3");
    trio.admin.run("produce reused 0 3000 1000");
    becomes(trio, "offset reused 0 latest", "3000");
    for (words, hash) in plans.into_iter().zip(&hashes) {
        let refused = trio.krescue(&[words, &["--apply", "--yes", hash]].concat());
        let refused = refused.exits(4);
        assert!(refused.err.contains("recreated"), "{}", refused.err);
    }
    assert_eq!(trio.admin.run("offset reused 0 earliest"), "0");
    let restore = ["retention", "reused", "--restore", "--json"];
    let planned = trio.krescue(&restore).exits(3);
    let plan = &planned.lines[0];
    assert_eq!((&plan["class"], &plan["made_anew"]), (&"C".into(), &true.into()), "{plan}");
    let ran = trio.krescue(&restore[..3]).exits(3).out;
    assert!(ran.contains("class C") && ran.contains("deleted and created again"), "{ran}");
    trio.krescue(&[&restore[..3], &["--apply", "--yes-to-all"]].concat()).exits(0);
    becomes(trio, "config topic reused retention.ms", "DYNAMIC_TOPIC_CONFIG 86400000");
    assert_audited(trio, 2);
}
