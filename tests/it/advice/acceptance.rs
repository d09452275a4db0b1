//! A loss that has already happened can be accepted.

use std::fs;

use serde_json::{Value, json};
use test_support::namespace::inside;
use test_support::sweep;

use super::broker::{Broker, HIGH_WATERMARKS, LOG_DIRS, RECOVERY_POINTS, delete_segment, losses, resize};

/// Consumer groups have committed offsets in it. It has segments at 0, 36, 70, 101 and 137, and high watermark 166.
const CONSUMED: &str = "consumed-0";

/// An empty segment would end the searches by time, so this step follows even an acceptance.
const SALVAGE: &str = "recover --decide consumed-0=salvage";

/// A loss, and the entry that describes it.
struct Loss {
    cause: fn(&Broker),
    offsets: (i64, Option<i64>),
    count: (&'static str, Option<u64>),
    groups: &'static [&'static str],
}

/// `audit-0` has committed offset 38, `billing` 39, and the others 70.
const GROUPS: &[&str] = &["audit-0", "audit-1", "audit-2", "audit-last", "billing", "search"];

const TAIL: Loss = Loss {
    cause: |broker| {
        for base in [101, 137] {
            delete_segment(&broker.file(CONSUMED, base, "log"));
        }
    },
    offsets: (101, None),
    count: ("at_least", Some(65)),
    groups: GROUPS,
};
const SEGMENT: Loss = Loss {
    cause: |broker| resize(&broker.file(CONSUMED, 36, "log"), 0),
    offsets: (36, Some(69)),
    count: ("at_most", Some(34)),
    groups: &["audit-0", "billing"],
};
const PARTITION: Loss = Loss {
    cause: |broker| fs::remove_dir_all(broker.partition(CONSUMED)).unwrap(),
    offsets: (0, None),
    count: ("unknown", None),
    groups: GROUPS,
};

fn after(loss: &Loss) -> Broker {
    let broker = Broker::sole();
    (loss.cause)(&broker);
    broker
}

fn only_entry(summary: &Value) -> &Value {
    let [entry] = losses(summary) else { panic!("{summary}") };
    entry
}

fn accept(broker: &Broker) {
    let verdict = broker.verdict();
    assert_eq!(verdict["verdict"], "do_not_start");
    if verdict["next_code"] == "segment_emptied" {
        broker.run("accept-loss --apply --yes-to-all").exits(0);
    } else {
        assert_eq!(broker.step(&verdict).as_deref(), Some("accept-loss"));
        broker.follow(&verdict);
    }
    assert_ne!(broker.verdict()["verdict"], "do_not_start");
}

#[test]
fn an_acceptance_is_a_plan_that_is_shown_applied_by_its_hash_and_undone() {
    for loss in sweep::slice([TAIL, SEGMENT, PARTITION], 3) {
        let broker = after(&loss);
        let shown = broker.run("accept-loss --json").summary();
        let entry = only_entry(&shown);
        let fields = ["partition", "cause", "first_offset", "last_offset", "count", "records", "other_copies"];
        let (first, last) = loss.offsets;
        let (count, records) = loss.count;
        assert_eq!(
            json!(fields.map(|field| &entry[field])),
            json!([CONSUMED, "already_lost", first, last, count, records, "none"])
        );
        let groups = entry["groups"].as_array().unwrap().iter();
        assert_eq!(groups.map(|group| &group["group"]).collect::<Vec<_>>(), loss.groups);
        assert_eq!(entry["groups_complete"], true);
        assert_eq!(broker.verdict()["verdict"], "do_not_start");

        let hash = shown["plan"].as_str().unwrap();
        let applied = broker.run(&format!("accept-loss --apply --yes {hash} --json"));
        assert_eq!(only_entry(&applied.exits(0).summary()), entry);
        let verdict = broker.verdict();
        assert_ne!(verdict["verdict"], "do_not_start");
        if last.is_some() {
            assert_eq!(broker.step(&verdict).as_deref(), Some(SALVAGE));
        } else {
            assert_eq!(verdict["next_command"], Value::Null);
            assert!(verdict["next_text"].as_str().unwrap().ends_with("Start the broker."), "{verdict}");
        }
        assert_eq!(only_entry(&verdict)["accepted"], true);
        assert_ne!(broker.result("status")["verdict"], "do_not_start");
        let again = broker.run("accept-loss --json").summary();
        assert_eq!(broker.step(&again), None);

        broker.run(&format!("undo {hash} --apply --yes-to-all")).exits(0);
        assert_eq!(broker.verdict()["verdict"], "do_not_start");
    }
}

#[test]
#[ignore = "slow"]
fn a_group_that_has_committed_beyond_the_new_end_is_named() {
    let broker = after(&TAIL);
    delete_segment(&broker.file(CONSUMED, 70, "log"));
    let segment = super::states::segment(&broker, CONSUMED, 36);
    let mut batches = segment.batches.iter();
    let (batch, bytes) = batches.find(|(batch, _)| batch.first > 39).unwrap();
    resize(&segment.path, bytes.start);
    let shown = broker.result("accept-loss");
    let entry = only_entry(&shown);
    assert_eq!(entry["first_offset"], batch.first);
    let groups = entry["groups"].as_array().unwrap().iter();
    let effects = groups.map(|group| &group["effect"]).collect::<Vec<_>>();
    let unread = "unread";
    let beyond = "beyond_end";
    assert_eq!(effects, [unread, beyond, beyond, beyond, unread, beyond]);
}

#[test]
#[ignore = "slow"]
fn a_further_loss_needs_a_new_acceptance() {
    let shorter: fn(&Broker) = |broker| delete_segment(&broker.file(CONSUMED, 70, "log"));
    let emptied: fn(&Broker) = |broker| resize(&broker.file(CONSUMED, 70, "log"), 0);
    let other: fn(&Broker) = super::states::lose_partition;
    for (loss, further) in [(TAIL, shorter), (SEGMENT, emptied), (PARTITION, other)] {
        let broker = after(&loss);
        accept(&broker);
        further(&broker);
        accept(&broker);
    }
}

#[test]
#[ignore = "slow"]
fn the_same_offsets_need_a_new_acceptance_after_the_broker_has_run() {
    for loss in [TAIL, PARTITION] {
        let broker = after(&loss);
        accept(&broker);
        // The broker has written the offsets again, checkpointed them, and lost them in another power cut.
        let file = format!("data1/{HIGH_WATERMARKS}");
        broker.write(&file, broker.read(&file));
        accept(&broker);
    }
}

#[test]
#[ignore = "slow"]
fn an_emptied_segment_stays_accepted_after_the_broker_has_run() {
    let broker = after(&SEGMENT);
    accept(&broker);
    let file = format!("data1/{HIGH_WATERMARKS}");
    broker.write(&file, broker.read(&file));
    assert_ne!(broker.verdict()["verdict"], "do_not_start");
}

#[test]
fn a_recovery_does_not_hide_an_emptied_segment() {
    let broker = after(&SEGMENT);
    for index in ["index", "timeindex"] {
        resize(&broker.file(CONSUMED, 36, index), 0);
    }
    broker.run("recover --hand-over clean --apply --yes-to-all");
    let verdict = broker.verdict();
    assert_eq!(verdict["verdict"], "do_not_start");
    assert_eq!(only_entry(&verdict)["first_offset"], 36);
    assert_eq!(broker.step(&verdict).as_deref(), Some(SALVAGE));
    broker.follow(&verdict);
    assert_ne!(broker.verdict()["verdict"], "do_not_start");
    assert!(fs::metadata(broker.file(CONSUMED, 36, "log")).unwrap().len() > 0);
}

#[test]
fn an_unattended_recovery_leaves_no_emptied_segment() {
    let broker = after(&SEGMENT);
    broker.run("recover --before-start --hand-over clean --apply --yes-to-all").exits(3);
    assert!(fs::metadata(broker.file(CONSUMED, 36, "log")).unwrap().len() > 0);
}

#[test]
fn a_full_volume_does_not_replace_the_salvage_of_an_emptied_segment_with_an_acceptance() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    (SEGMENT.cause)(&broker);
    broker.fill_volume(0);
    assert_eq!(broker.verdict()["next_code"], "no_space");
    broker.fill_volume(50 << 20);
    assert_eq!(broker.step(&broker.verdict()).as_deref(), Some(SALVAGE));
}

#[test]
fn an_unattended_recovery_reports_a_loss_that_it_cannot_repair() {
    let lost_metadata = Broker::sole();
    fs::remove_dir_all(lost_metadata.partition("__cluster_metadata-0")).unwrap();
    for broker in [after(&TAIL), lost_metadata] {
        broker.run("recover --before-start --hand-over clean --apply --yes-to-all").exits(3);
    }
}

#[test]
fn an_acceptance_outlasts_a_recovery() {
    for loss in sweep::slice([TAIL, SEGMENT, PARTITION], 3) {
        let broker = after(&loss);
        accept(&broker);
        let recovered = broker.run("recover --apply --yes-to-all --json").summary();
        assert!(!recovered["job"].is_null());
        assert_ne!(broker.verdict()["verdict"], "do_not_start");
    }
}

#[test]
fn a_plan_does_not_accept_a_loss_that_happened_after_it_was_shown() {
    let broker = after(&TAIL);
    let shown = broker.run("accept-loss --json").summary();
    delete_segment(&broker.file(CONSUMED, 70, "log"));
    let hash = shown["plan"].as_str().unwrap();
    broker.run(&format!("accept-loss --apply --yes {hash}"));
    assert_eq!(broker.verdict()["verdict"], "do_not_start");
}

#[test]
fn records_that_startup_would_cut_cannot_be_accepted() {
    let broker = Broker::sole();
    super::states::flip_bit(&broker);
    let applied = broker.run("accept-loss --apply --yes-to-all --json").summary();
    assert!(applied["job"].is_null());
    assert_eq!(broker.verdict()["verdict"], "do_not_start");
}

#[test]
fn a_commit_on_the_disk_shows_a_loss_after_the_checkpoints_were_lowered() {
    let broker = Broker::sole();
    for base in [36, 70, 101, 137] {
        delete_segment(&broker.file(CONSUMED, base, "log"));
    }
    for (file, offset) in [(HIGH_WATERMARKS, 166), (RECOVERY_POINTS, 113)] {
        let file = format!("data1/{file}");
        broker.write(&file, broker.read(&file).replace(&format!("consumed 0 {offset}"), "consumed 0 36"));
    }
    let verdict = broker.verdict();
    assert_eq!(verdict["verdict"], "start_with_care");
    let entry = only_entry(&verdict);
    assert_eq!(json!([entry["first_offset"], entry["count"], entry["records"]]), json!([36, "at_least", 34]));
    broker.run("accept-loss --apply --yes-to-all").exits(0);
    let checked = broker.run("preflight --json --verbose");
    assert_eq!(only_entry(&checked.summary())["accepted"], true);
    assert_eq!(checked.finding("end_below_high_watermark")["severity"], "routine");
}

#[test]
fn the_route_resets_the_groups_that_a_loss_leaves_beyond_the_end() {
    for (loss, after_acceptance) in [(PARTITION, &["start", "reset_groups"][..]), (TAIL, &["start"])] {
        let broker = after(&loss);
        let steps = broker.verdict()["route"]["steps"].clone();
        let tasks: Vec<_> = steps.as_array().unwrap().iter().map(|step| step["task"].as_str().unwrap()).collect();
        assert_eq!(tasks, [&["accept_loss"], after_acceptance].concat());
        accept(&broker);
        let must_reset = after_acceptance.contains(&"reset_groups");
        assert_eq!(broker.verdict()["next_code"] == "commit_beyond_cut", must_reset);
    }
}

#[test]
fn a_commit_shows_that_a_missing_partition_had_records() {
    let broker = after(&PARTITION);
    for dir in LOG_DIRS {
        for name in [HIGH_WATERMARKS, RECOVERY_POINTS] {
            fs::remove_file(broker.path(dir).join(name)).unwrap();
        }
    }
    let verdict = broker.verdict();
    assert_eq!(verdict["verdict"], "do_not_start");
    assert_eq!(only_entry(&verdict)["partition"], CONSUMED);
}
