//! A stopped broker with two full volumes gets one change on its cluster, and one cleanup.

use std::fs;
use std::time::{Duration, SystemTime};

use serde_json::Value;
use test_support::apply::copy_tree;
use test_support::fixture::{file_name, set_produced};
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::{open_terminal, run};
use test_support::volumes::remount_tmpfs;

use super::broker::next_command;
use super::free_list::{APPLY, free_bytes};
use crate::live::scripted::Scripted;

/// Returns a broker whose volumes were filled by topic `t`, with a segment of 112 KiB every two minutes.
fn flooded() -> Scripted {
    flooded_every(120)
}

fn flooded_every(seconds: u64) -> Scripted {
    let cluster = Scripted::start();
    cluster.script().settings = vec![("cleanup.policy", "delete"), ("segment.bytes", "115100")];
    cluster.script().ends = [40_000; 2];
    cluster.script().epoch_end = Some(40_000);
    cluster.script().replica_bytes = 40 * 115_100;
    crate::live::leaders::assign_partitions(&cluster, &[2, 3], 2);
    let tree = &cluster.tree;
    fs::rename(tree.path("d1/__cluster_metadata-0"), tree.path("metadata")).unwrap();
    for (number, dir) in [(0, "d1"), (1, "d2")] {
        mount_tmpfs(&tree.path(dir), "size=12m");
        tree.add_log_dir(dir, number + 1);
        tree.add_partition(dir, &format!("t-{number}"), 40);
        for name in ["recovery-point", "replication"] {
            tree.write(&format!("{dir}/{name}-offset-checkpoint"), format!("0\n1\nt {number} 40000\n"));
        }
        for at in 0..40_i64 {
            let path = tree.path(&format!("{dir}/t-{number}")).join(file_name(at * 1000, "log"));
            set_produced(
                &path,
                SystemTime::try_from(jiff::Timestamp::now()).unwrap() - Duration::from_secs(at.abs_diff(39) * seconds),
            );
        }
    }
    copy_tree(&tree.path("metadata"), &tree.path("d1/__cluster_metadata-0"));
    let config = fs::read_to_string(tree.path("server.properties")).unwrap();
    tree.write(
        "server.properties",
        format!("{},{}\nlog.retention.ms=-1\n", config.trim_end(), tree.path("d2").display()),
    );
    for dir in ["d1", "d2"].map(|name| tree.path(name)) {
        remount_tmpfs(&dir, &format!("size={}", (12 << 20) - free_bytes(&dir)));
    }
    cluster
}

fn verdict(cluster: &Scripted) -> Value {
    cluster.run("preflight --json").summary()
}

fn follow(cluster: &Scripted, verdict: &Value) {
    let command = next_command(verdict).unwrap_or_else(|| panic!("{verdict}"));
    let words: Vec<&str> = command.iter().map(String::as_str).chain(APPLY.split(' ')).collect();
    run(&cluster.tree.path("."), &words).exits(0);
}

/// Follows the one cleanup that must be left, and checks that it ends the lack of space.
#[track_caller]
fn frees_both_volumes(cluster: &Scripted) {
    let step = verdict(cluster);
    assert_eq!(step["next_code"], "no_space", "{step}");
    follow(cluster, &step);
    for (number, dir) in ["d1", "d2"].into_iter().enumerate() {
        assert!(free_bytes(&cluster.tree.path(dir)) > 200_000, "{dir}: {step}");
        assert!(cluster.tree.path(&format!("{dir}/t-{number}")).join(file_name(39_000, "log")).exists());
    }
    let after = verdict(cluster);
    assert!(after["verdict"] != "do_not_start" && next_command(&after).is_none(), "{after}");
}

#[test]
fn the_flooding_topic_gets_its_limit_and_then_one_plan_frees_both_volumes() {
    if !inside() {
        return;
    }
    let cluster = flooded();
    let first = verdict(&cluster);
    assert_eq!(first["next_code"], "limit_topic", "{first}");
    cluster.script().settings.push(("retention.bytes", "3000000"));
    let command = next_command(&verdict(&cluster)).unwrap().join(" ");
    assert!(command.contains("--from-topic t"), "{command}");
    frees_both_volumes(&cluster);
}

#[test]
fn a_flood_that_is_faster_than_its_limit_gets_a_quota_unless_the_lowest_one_is_too_high() {
    if !inside() {
        return;
    }
    // The two volumes each get 112 KiB in these seconds.
    for (seconds, has_quota) in [(1, true), (120, false)] {
        let cluster = flooded_every(seconds);
        cluster.script().settings.push(("file.delete.delay.ms", "86400000"));
        let first = verdict(&cluster);
        assert_eq!(first["next_code"], "limit_topic", "{first}");
        let steps = first["route"]["steps"].as_array().unwrap();
        let has_step = |field: &str, value: &str| steps.iter().any(|step| step[field] == value);
        assert_eq!((has_step("task", "quota"), has_step("code", "stop_producers")), (has_quota, !has_quota), "{first}");
    }
}

#[test]
fn no_producer_is_slowed_for_a_file_that_is_not_kafkas() {
    if !inside() {
        return;
    }
    let cluster = flooded();
    let full = cluster.tree.path("d1");
    remount_tmpfs(&cluster.tree.path("d2"), "size=2g");
    remount_tmpfs(&full, "size=40m");
    cluster.tree.write("d1/export.tar", vec![1; usize::try_from(free_bytes(&full)).unwrap()]);
    let step = verdict(&cluster);
    assert!(step["next_code"] == "no_space" || step["next_code"] == "other_files", "{step}");
}

#[test]
fn no_partition_is_moved_to_a_volume_that_is_filling() {
    if !inside() {
        return;
    }
    let cluster = flooded();
    // The smaller volume has 7 MiB free. The partition takes 5 MiB, and an hour of the flood over 3 MiB.
    for (size, has_move) in [("size=12m", false), ("size=2g", true)] {
        remount_tmpfs(&cluster.tree.path("d2"), size);
        let listed = cluster.run("cleanup --free 1MiB --on d1 --also moves --lossless --json").out;
        assert_eq!(listed.contains("move:t-0"), has_move, "{listed}");
    }
}

#[test]
fn no_record_is_deleted_for_a_flood_that_can_move_to_a_roomy_volume() {
    if !inside() {
        return;
    }
    let cluster = flooded_every(2);
    remount_tmpfs(&cluster.tree.path("d2"), "size=2g");
    let step = verdict(&cluster);
    assert_eq!(step["next_code"], "no_space", "{step}");
    follow(&cluster, &step);
    assert!(cluster.tree.path("d2/t-0").join(file_name(0, "log")).exists(), "{step}");
    let after = verdict(&cluster);
    assert!(after["verdict"] != "do_not_start" && next_command(&after).is_none(), "{after}");
}

#[test]
fn no_record_is_deleted_to_make_room_for_segments_that_the_leader_is_about_to_remove() {
    if !inside() {
        return;
    }
    let cluster = flooded();
    remount_tmpfs(&cluster.tree.path("d1"), "size=7m");
    remount_tmpfs(&cluster.tree.path("d2"), "size=5m");
    cluster.script().ends = [100_000; 2];
    // The leader reports 11 MiB. Its search finds the `oldest` record only once the deleted segments are gone.
    let step = |log_start, oldest, later_bytes| {
        cluster.script().log_start = log_start;
        cluster.script().replica_bytes = 100 * 115_100;
        cluster.script().later_bytes = later_bytes;
        cluster.script().first_since = Some(oldest);
        let result = cluster.run("preflight --json");
        result
            .out
            .contains("will fill up before the replicas are in sync")
            .then(|| result.summary()["next_code"].clone())
    };
    // The few remaining records may be large, so the warning stays.
    assert_eq!(step(99_000, -1, None).unwrap(), "freeing_space");
    assert_eq!(step(99_000, 99_000, Some(115_100)).unwrap(), "freeing_space");
    assert_eq!(step(99_000, 99_000, None).unwrap(), "limit_topic");
    assert_eq!(step(100_000, -1, None), None);
}

#[test]
fn an_open_dashboard_notices_that_the_catch_up_no_longer_fits() {
    if !inside() {
        return;
    }
    let cluster = flooded_every(86_400);
    for dir in ["d1", "d2"] {
        remount_tmpfs(&cluster.tree.path(dir), "size=12m");
    }
    let config = cluster.tree.path("server.properties");
    let words = ["--config", config.to_str().unwrap(), "--kafka-version", "4.4.0"];
    let mut terminal = open_terminal(&words, &cluster.tree.path("."), (160, 45));
    let screen = terminal.see("start the broker");
    assert!(!screen.contains("No space"), "{screen}");
    cluster.script().replica_bytes = 400 * 115_100;
    cluster.script().ends = [400_000; 2];
    terminal.see("No space");
}

#[test]
fn a_volume_cannot_have_two_amounts() {
    Scripted::start().run("cleanup --free 1MiB --on d1 --and-free 2MiB:d1").exits(2);
}

#[test]
fn after_ordinary_growth_each_topic_with_a_time_limit_loses_the_same_share() {
    if !inside() {
        return;
    }
    let cluster = Scripted::start();
    let tree = &cluster.tree;
    let topics = [("week", 4), ("short", 2), ("archive", 24)];
    let id = |hours: u64| krescue::testing::terms::Uuid([u8::try_from(hours).unwrap(); 16]);
    crate::live::leaders::assign_topics(&cluster, &[1], 1, &topics.map(|topic| (topic.0, id(topic.1))));
    fs::rename(tree.path("d1/__cluster_metadata-0"), tree.path("metadata")).unwrap();
    mount_tmpfs(&tree.path("d1"), "size=16m");
    tree.add_log_dir("d1", 1);
    copy_tree(&tree.path("metadata"), &tree.path("d1/__cluster_metadata-0"));
    for (topic, hours) in topics {
        tree.add_partition("d1", &format!("{topic}-0"), 41);
        tree.write(&format!("d1/{topic}-0/partition.metadata"), format!("version: 0\ntopic_id: {}", id(hours)));
        for at in 0..=40_i64 {
            let path = tree.path(&format!("d1/{topic}-0")).join(file_name(at * 1000, "log"));
            set_produced(
                &path,
                SystemTime::try_from(jiff::Timestamp::now()).unwrap() - Duration::from_hours(at.abs_diff(40) * hours),
            );
        }
    }
    for name in ["recovery-point", "replication"] {
        tree.write(&format!("d1/{name}-offset-checkpoint"), "0\n3\nweek 0 41000\nshort 0 41000\narchive 0 41000\n");
    }
    tree.write("topics", "week retention.ms=604800000\nshort retention.ms=302400000\narchive retention.ms=-1\n");
    // That is the size of 20 segments.
    let text = cluster.run("--topic-config topics cleanup --free 2400KiB --on d1 --apply --yes-to-all").exits(0).out;
    let first =
        |topic| (0..40).find(|at| tree.path(&format!("d1/{topic}-0")).join(file_name(at * 1000, "log")).exists());
    assert_eq!(topics.map(|topic| first(topic.0).unwrap()), [10, 10, 0], "{text}");
    assert!(text.split_whitespace().collect::<Vec<_>>().join(" ").contains("5 d 4 h of week (now 6 d 16 h)"), "{text}");
}
