//! An operator follows the next steps of `status` on a broker whose volume fills.

use std::fs::{self, File};
use std::time::{Duration, UNIX_EPOCH};

use test_support::real_kafka::source::now_ms;

use super::small_broker::{SmallBroker, with_host};
use crate::broker_operations::eventually;

const MIB: u64 = 1 << 20;
const HOURS: u64 = 120;
const RECORDS_PER_HOUR: u64 = 300;

#[test]
fn read_records_go_before_unread_ones_4_4_0() {
    with_host("read-first", "4.4.0", read_first);
}

#[test]
fn a_flood_into_an_old_active_segment_is_seen_and_survived_4_4_0() {
    with_host("old-segment", "4.4.0", old_active_segment);
}

#[test]
fn a_flood_that_has_just_rolled_an_old_segment_has_its_whole_rate_4_4_0() {
    with_host("just-rolled", "4.4.0", just_rolled);
}

/// Writes 36 MB that span five days, and gives the files the times of their records.
fn write_history(host: &mut SmallBroker, topic: &str) {
    for age in (0..HOURS).rev() {
        let at = now_ms() - i64::try_from(age * 3_600_000).unwrap();
        host.admin.run(&format!("produce-keys {topic} {at} 0 {RECORDS_PER_HOUR} 1 1000"));
    }
    let dir = host.dir.join(format!("{topic}-0"));
    let names = fs::read_dir(&dir).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    let mut bases: Vec<u64> = names.filter_map(|name| name.strip_suffix(".log")?.parse().ok()).collect();
    bases.sort_unstable();
    let now = UNIX_EPOCH + Duration::from_millis(now_ms().unsigned_abs());
    for (base, next) in bases.iter().zip(&bases[1..]) {
        let age = Duration::from_hours(HOURS - 1 - (next - 1) / RECORDS_PER_HOUR);
        File::open(dir.join(format!("{base:020}.log"))).unwrap().set_modified(now - age).unwrap();
    }
}

fn offset(host: &mut SmallBroker, topic: &str, which: &str) -> u64 {
    host.admin.run(&format!("offset {topic} 0 {which}")).parse().unwrap()
}

fn read_first(host: &mut SmallBroker) {
    for (topic, committed) in [("clicks", 30_000), ("orders", 0)] {
        host.admin.run(&format!("create {topic} 1 segment.bytes=1048576"));
        write_history(host, topic);
        host.admin.run(&format!("commit billing {topic} 0 {committed}"));
    }
    host.leave_free(2 * MIB);
    let status = eventually(|| host.status(), |status| status["next_command"].to_string().contains("delete-records"));
    host.apply(&status["next_command"]);

    // The next 12 hours write 7,200 records, and 2,000 of them fit.
    assert!((5_000..9_000).contains(&offset(host, "clicks", "earliest")), "{status}");
    assert_eq!(offset(host, "orders", "earliest"), 0, "{status}");
    let after = host.status();
    assert!(!after["next_text"].to_string().contains("oldest records of"), "{after}");
}

/// The flood closes the segment after about 20 seconds. The times of the files then spread those writes over days.
fn just_rolled(host: &mut SmallBroker) {
    host.admin.run("create events 1 segment.bytes=58000000");
    write_history(host, "events");
    host.leave_free(120 * MIB);
    host.admin.run("overwrite events 1000 1000");
    let dir = host.dir.join("events-0");
    let is_log = |file: &fs::DirEntry| file.path().extension().is_some_and(|extension| extension == "log");
    eventually(|| fs::read_dir(&dir).unwrap().flatten().filter(is_log).count(), |count| *count > 1);

    let status = host.status();
    let steps = status["route"]["steps"].as_array().unwrap_or_else(|| panic!("{status}"));
    let limit = steps.iter().find(|step| step["task"] == "limit").unwrap_or_else(|| panic!("{status}"));
    // No limit on this volume keeps an hour of the flood.
    let effect = limit["effect"].as_str().unwrap();
    assert!(effect.ends_with(" s") || effect.ends_with(" min"), "{status}");
}

/// The time of the segment's file shows only its average rate. Kafka deletes it once newer ones have reached the limit.
fn old_active_segment(host: &mut SmallBroker) {
    host.admin.run("create events 1 file.delete.delay.ms=60000");
    write_history(host, "events");
    host.leave_free(90 * MIB);
    host.admin.run("overwrite events 1000 1000");
    eventually(|| offset(host, "events", "latest"), |end| *end > HOURS * RECORDS_PER_HOUR + 20_000);
    let status = host.status();
    assert_eq!(status["health"], "disk_filling");
    // The limit costs the whole segment.
    assert!(status["route"]["loss_account"]["entries"][0]["records"].as_u64() > Some(56_000), "{status}");

    // The flood writes more than the whole volume.
    for end in [100_000, 160_000, 220_000] {
        let follow = || {
            let status = host.status();
            eprintln!("{} {}", status["health_text"], status["next_text"]);
            if ["limit_topic", "slow_producers", "lift_quota"].iter().any(|code| status["next_code"] == *code) {
                host.apply(&status["next_command"]);
            }
            offset(host, "events", "latest")
        };
        eventually(follow, |written| *written > end);
    }
    assert!(host.admin.run("end-overwrite events").ends_with(" 0"));
    assert!(!host.broker.output().contains("No space left"));
    assert_eq!(host.admin.run("quotas"), "");
}
