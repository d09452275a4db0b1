//! Generates `demo-data/no-leader.tar.zst`:
//! `cargo test --test broker generates_the_no_leader_demo -- --ignored`.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use kafka_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, BrokerId, ElectLeadersRequest, ListGroupsRequest,
    ListPartitionReassignmentsRequest, MetadataResponse, TopicName,
};
use test_support::fixture::partition_dir;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::batches::batches;
use test_support::real_kafka::broker::{Broker, ClusterMember};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::source::now_ms;

use super::answers::{Recorder, text};
use super::generate::{GENERATOR_SETTINGS, answers_file, copy_broker, isolated_kafka, pack_demo, segments};
use crate::reference_loader::work_folder;

/// The topic of the partition that loses its leader.
const TOPIC: &str = "payments";
/// The other topics allow an unclean election, so they get a leader as soon as a replica is back.
const OTHER_TOPICS: [&str; 3] = ["clicks", "metrics", "telemetry"];
/// The batches that never reached the disk of broker 3.
const LOST_BATCHES: usize = 12;
/// The value of `election_type` for an unclean election.
const UNCLEAN: i8 = 1;

#[test]
#[ignore = "writes demo-data/no-leader.tar.zst; needs root, GNU tar and zstd"]
fn generates_the_no_leader_demo() {
    let Some(kafka) = isolated_kafka() else {
        return;
    };
    let folder = work_folder("demo-no-leader");
    let mut nodes = start_nodes(&kafka, &folder);
    let killed_at = lose_the_leader(&kafka, &mut nodes);
    let recorded_at = now_ms();
    let answers = record_election(&nodes[..3], recorded_at);

    let demo = folder.join("demo");
    copy_broker(&nodes[2], &demo, (killed_at, recorded_at));
    fs::write(demo.join("answers.jsonl"), answers).unwrap();
    drop(nodes);
    lose_unflushed_batches(&partition_dir(&demo, &format!("{TOPIC}-0")));
    assert!(pack_demo(&demo, "no-leader") < 200_000);
    fs::remove_dir_all(&folder).unwrap();
}

/// Starts the brokers 1 to 3, and node 4 as the only controller.
fn start_nodes(kafka: &Arc<Kafka>, folder: &Path) -> Vec<Broker> {
    let seats = ClusterMember::of_cluster(4);
    let controller = seats[3].ports().1;
    let voters = format!("controller.quorum.voters=4@127.0.0.1:{controller}");
    let nodes = seats.into_iter().map(|seat| {
        let (role, listener) = match seat.id {
            4 => ("controller", format!("CONTROLLER://127.0.0.1:{controller}")),
            _ => ("broker", format!("PLAINTEXT://127.0.0.1:{}", seat.ports().0)),
        };
        let own = [
            format!("process.roles={role}"),
            format!("listeners={listener}"),
            format!("advertised.listeners={listener}"),
            voters.clone(),
        ];
        let own = own.iter().map(String::as_str);
        let settings: Vec<_> = own.chain(GENERATOR_SETTINGS).collect();
        let folder = folder.join(format!("node{}", seat.id));
        fs::create_dir(&folder).unwrap();
        let node = Broker::for_member(Arc::clone(kafka), &folder, seat, &settings);
        node.format(&[]);
        node
    });
    let mut nodes: Vec<_> = nodes.collect();
    nodes[3].start();
    nodes[..3].iter_mut().for_each(Broker::launch);
    nodes[..3].iter_mut().for_each(Broker::wait_until_up);
    nodes
}

/// Stops broker 1, kills 2 and then 3, and starts 2 and 1 again. Returns the time at which broker 3 was killed.
fn lose_the_leader(kafka: &Kafka, nodes: &mut [Broker]) -> i64 {
    let bootstrap = format!("{},{}", nodes[1].bootstrap(), nodes[2].bootstrap());
    let mut admin = Admin::start(kafka, &bootstrap);
    let mut traffic = Admin::start_class(kafka, "DemoTraffic", &bootstrap);
    let segment = format!("{}=32768", kafka.segment_key());
    admin.run(&format!("create {TOPIC} 3,1,2 {segment} min.insync.replicas=2"));
    for topic in OTHER_TOPICS {
        admin.run(&format!("create {topic} 2,1,3 {segment} unclean.leader.election.enable=true"));
    }
    let mut write = |count: u32| {
        for topic in OTHER_TOPICS.into_iter().chain([TOPIC]) {
            traffic.run(&format!("batches {topic} {count}"));
        }
    };
    let state = format!("state {TOPIC} 0");
    write(60);
    admin.wait_for(&state, "3 1,2,3");
    nodes[0].stop();
    admin.wait_for(&state, "3 2,3");
    write(32);
    nodes[1].kill();
    admin.wait_for(&state, "3 3");
    nodes[2].kill();
    let killed_at = now_ms();
    nodes[1].start();
    for topic in OTHER_TOPICS {
        admin.wait_for(&format!("state {topic} 0"), "2 2");
    }
    nodes[0].start();
    for topic in OTHER_TOPICS {
        admin.wait_for(&format!("state {topic} 0"), "2 1,2");
    }
    killed_at
}

/// Records brokers 1 and 2 without a leader, and after each of the three changes that elect broker 2.
fn record_election(brokers: &[Broker], at: i64) -> String {
    let mut recorders = [0, 1].map(|index| Recorder::connect(&brokers[index], at));
    let sample = |recorders: &mut [Recorder; 2], changes, wanted: (i32, [i32; 3], usize)| {
        for recorder in recorders {
            recorder.changes = changes;
            recorder.wait_until(|metadata| state_of(metadata) == (wanted.0, wanted.1.to_vec(), wanted.2));
            recorder.sample(at);
            let all = ListPartitionReassignmentsRequest::default().with_topics(None);
            recorder.record("", &all);
            recorder.record("", &ListGroupsRequest::default());
        }
    };
    sample(&mut recorders, 0, (-1, [3, 1, 2], 0));
    recorders[0].change(&reorder([2, 1, 3]));
    sample(&mut recorders, 1, (-1, [2, 1, 3], 0));
    let partition = TopicPartitions::default().with_topic(TopicName(text(TOPIC))).with_partitions(vec![0]);
    let election =
        ElectLeadersRequest::default().with_election_type(UNCLEAN).with_topic_partitions(Some(vec![partition]));
    recorders[0].change(&election);
    sample(&mut recorders, 2, (2, [2, 1, 3], 2));
    recorders[0].change(&reorder([3, 1, 2]));
    sample(&mut recorders, 3, (2, [3, 1, 2], 2));
    answers_file(brokers, recorders)
}

/// Returns the leader of the partition, its replicas and the size of its ISR.
fn state_of(metadata: &MetadataResponse) -> (i32, Vec<i32>, usize) {
    let name = Some(TopicName(text(TOPIC)));
    let topic = metadata.topics.iter().find(|topic| topic.name == name).unwrap();
    let partition = &topic.partitions[0];
    let replicas = partition.replica_nodes.iter().map(|id| id.0).collect();
    (partition.leader_id.0, replicas, partition.isr_nodes.len())
}

fn reorder(brokers: [i32; 3]) -> AlterPartitionReassignmentsRequest {
    let replicas = brokers.map(BrokerId).to_vec();
    let topic = ReassignableTopic::default()
        .with_name(TopicName(text(TOPIC)))
        .with_partitions(vec![ReassignablePartition::default().with_replicas(Some(replicas))]);
    AlterPartitionReassignmentsRequest::default().with_topics(vec![topic])
}

/// Removes the last batches of the active segment, as a power cut does.
fn lose_unflushed_batches(partition: &Path) {
    let active = segments(partition).pop().unwrap();
    let all = batches(&fs::read(&active).unwrap());
    let first_lost = all[all.len().saturating_sub(LOST_BATCHES).max(1)];
    let file = fs::File::options().write(true).open(&active).unwrap();
    let modified = file.metadata().unwrap().modified().unwrap();
    file.set_len(first_lost.position as u64).unwrap();
    file.set_modified(modified).unwrap();
}
