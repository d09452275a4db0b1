//! Measures the Mirror pane over 5,000 consumer positions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use krescue::terms::Offset;
use krescue::testing::dashboard::Event;
use krescue::testing::format::mirror_record::OffsetSync;
use krescue::testing::mirror::{
    CommitFact, GroupFacts, InternalRecord, InternalTopic, InternalTopicContent, MirrorClusterFacts, MirrorFacts,
    MirrorLogFacts, SyncThinning, known_flows,
};
use krescue::testing::present::mirror::MirrorState;

use crate::frame_times;
use crate::frames::{NOW, SIZES, Screen};

/// Each group commits on ten partitions.
const GROUPS: usize = 500;

pub(crate) fn run() {
    let facts = mirrored();
    let begin = Instant::now();
    let world = Arc::new(MirrorState::new(&facts, &known_flows(&facts, None), None));
    println!("mirror, {} positions: computed in {:.1?}", world.flows[0].positions.len(), begin.elapsed());
    for size in SIZES {
        let mut screen = Screen::new();
        screen.type_keys("6");
        screen.event(Event::MirrorRead(Ok(Arc::clone(&world))));
        screen.type_keys(":failover\n");
        let times = screen.frames_after_keys(size);
        println!("mirror {}x{}: {}", size.0, size.1, frame_times(&times));
    }
}

/// Returns two clusters, with groups that commit on the first one's topics, all of which are copied.
fn mirrored() -> MirrorFacts {
    let mut source = MirrorClusterFacts::default();
    let mut target = MirrorClusterFacts::default();
    let log = |content| MirrorLogFacts {
        host: "bench".to_owned(),
        dir: String::new(),
        leader_epoch: None,
        log_start_offset: Offset(0),
        log_end_offset: Offset(100_000),
        newest_timestamp: Some(NOW),
        content,
    };
    let mut syncs = InternalTopicContent::new(InternalTopic::OffsetSyncs, SyncThinning::Cursor);
    let mut groups = BTreeMap::new();
    let topics = GROUPS / 10;
    let partitions = 10;
    for topic in 0..topics {
        for partition in 0..partitions {
            let name = format!("topic-{topic}");
            source.add_replica(&name, partition, log(None));
            target.add_replica(&format!("east.{name}"), partition, log(None));
            let (key, value) =
                OffsetSync { topic: &name, partition, upstream: Offset(99_000), downstream: Offset(99_000) }.encode();
            syncs.push(&InternalRecord { offset: Offset(0), timestamp: NOW, key: &key, value: Some(&value) });
        }
    }
    for group in 0..GROUPS {
        let commit = |partition: i32| CommitFact {
            offset: Offset(99_000 + i64::from(partition)),
            leader_epoch: None,
            metadata: String::new(),
            timestamp: Some(NOW),
            record_offset: Offset(0),
        };
        let commits = (0..partitions).map(|partition| (partition, commit(partition))).collect();
        let facts = GroupFacts {
            commits: BTreeMap::from([(format!("topic-{}", group % topics), commits)]),
            ..GroupFacts::default()
        };
        groups.insert(format!("group-{group}"), facts);
    }
    source.live_groups = Some(groups);
    target.live_groups = Some(BTreeMap::new());
    source.add_replica("mm2-offset-syncs.west.internal", 0, log(Some(syncs)));
    let checkpoints = InternalTopicContent::new(InternalTopic::Checkpoints, SyncThinning::Cursor);
    target.add_replica("east.checkpoints.internal", 0, log(Some(checkpoints)));
    MirrorFacts {
        clusters: BTreeMap::from([("east".to_owned(), source), ("west".to_owned(), target)]),
        ..MirrorFacts::default()
    }
}
