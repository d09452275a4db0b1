//! One test for each cause of a failed startup. Each has its own copy of a crashed broker.

use std::fs;
use std::net::TcpListener;
use std::path::Path;

use super::{Bench, with};

/// Runs `scenario` with a node and one of its partition dirs. After a failure the node's folder is kept.
fn on_node(version: &str, scenario: impl FnOnce(&mut Bench, &Path)) {
    let thread = std::thread::current();
    let mut bench = Bench::named(version, &thread.name().unwrap().replace("::", "-"));
    let victim = bench.victim();
    scenario(&mut bench, &victim);
    fs::remove_dir_all(&bench.folder).unwrap();
}

/// Runs `scenario`, which must leave the node repaired, and then starts the broker.
fn repaired(version: &str, scenario: impl FnOnce(&mut Bench, &Path)) {
    on_node(version, |bench, victim| {
        scenario(bench, victim);
        bench.comes_up();
    });
}

/// Rewrites `file`, checks that `rule` predicts the failure with Kafka's `message`, and restores the file.
fn dies_of_edit(file: &str, rule: &'static str, message: &str, edit: impl Fn(&Bench, &str) -> String) {
    repaired("4.4.0", |bench, _| {
        let path = bench.path(file);
        let text = fs::read_to_string(&path).unwrap();
        fs::write(&path, edit(bench, &text)).unwrap();
        bench.dies(rule, message);
        fs::write(&path, text).unwrap();
    });
}

#[test]
fn lost_and_found_3_9_1() {
    repaired("3.9.1", |bench, _| {
        fs::create_dir(bench.path("data2/lost+found")).unwrap();
        bench.dies("dir_names", "is not in the form of topic-partition");
        bench.mend();
    });
}

#[test]
fn a_leader_epoch_that_is_no_number_3_9_1() {
    repaired("3.9.1", |bench, victim| {
        let epochs = victim.join("leader-epoch-checkpoint");
        fs::write(&epochs, "0\n1\nx 0\n").unwrap();
        bench.dies("leader_epochs", "For input string: \"x\"");
        bench.mend();
        assert!(fs::read_to_string(&epochs).unwrap().starts_with("0\n"));
    });
}

#[test]
fn an_empty_partition_metadata_3_9_1() {
    repaired("3.9.1", |bench, victim| {
        let metadata = victim.join("partition.metadata");
        let bytes = fs::read(&metadata).unwrap();
        fs::write(&metadata, b"").unwrap();
        bench.dies("partition_metadata", "NullPointerException");
        bench.mend();
        assert_eq!(fs::read(&metadata).unwrap(), bytes);
    });
}

#[test]
fn a_malformed_quorum_state_3_9_1() {
    repaired("3.9.1", |bench, _| {
        let quorum = bench.path("data1/__cluster_metadata-0/quorum-state");
        let bytes = fs::read(&quorum).unwrap();
        fs::write(&quorum, "garbage").unwrap();
        bench.dies("metadata_log", "Quorum status");
        fs::write(&quorum, bytes).unwrap();
    });
}

#[test]
fn a_client_port_in_use_3_9_1() {
    repaired("3.9.1", |bench, _| {
        let _other = TcpListener::bind(("127.0.0.1", bench.broker.seat.ports().0)).unwrap();
        bench.dies("ports", "Address already in use");
    });
}

#[test]
fn a_controller_port_in_use_3_9_1() {
    repaired("3.9.1", |bench, _| {
        bench.dies_before_the_load_of_a_taken(bench.broker.seat.ports().1);
    });
}

#[test]
fn a_held_lock_3_9_1() {
    repaired("3.9.1", |bench, _| bench.dies_of_a_held_lock());
}

#[test]
fn a_held_lock_4_4_0() {
    repaired("4.4.0", |bench, _| bench.dies_of_a_held_lock());
}

#[test]
fn a_missing_topic_id_3_9_1() {
    repaired("3.9.1", |bench, victim| bench.has_no_topic_id(victim));
}

#[test]
fn a_missing_topic_id_4_4_0() {
    repaired("4.4.0", |bench, victim| bench.has_no_topic_id(victim));
}

#[test]
fn offline_log_dirs_3_9_1() {
    repaired("3.9.1", |bench, _| bench.goes_offline());
}

#[test]
fn offline_log_dirs_4_4_0() {
    repaired("4.4.0", |bench, _| bench.goes_offline());
}

/// The fix removes the empty copy, whatever Kafka's error message recommends.
#[test]
fn a_partition_in_two_log_dirs_3_9_1() {
    repaired("3.9.1", |bench, victim| {
        let twin = bench.path("data1").join(victim.file_name().unwrap());
        fs::create_dir(&twin).unwrap();
        let name = "partition.metadata";
        fs::copy(victim.join(name), twin.join(name)).unwrap();
        fs::write(twin.join("00000000000000000000.log"), b"").unwrap();
        bench.dies("twice", "Duplicate log directories");
        bench.mend();
    });
}

#[test]
fn the_runbook_repairs_a_broker_3_9_1() {
    repaired("3.9.1", |bench, _| {
        fs::create_dir(bench.path("data2/lost+found")).unwrap();
        bench.malformed("data2/recovery-point-offset-checkpoint");
        bench.follow_the_runbook();
    });
}

#[test]
fn an_empty_meta_properties_4_4_0() {
    repaired("4.4.0", |bench, _| {
        fs::write(bench.path("data2/meta.properties"), b"").unwrap();
        bench.dies("meta_properties", "node ID not found");
        bench.mend();
    });
}

#[test]
fn a_segment_name_that_is_no_number_4_4_0() {
    repaired("4.4.0", |bench, victim| {
        let bad = victim.join("x.log");
        fs::write(&bad, b"").unwrap();
        bench.dies("file_names", "For input string: \"x\"");
        fs::remove_file(&bad).unwrap();
    });
}

#[test]
fn another_cluster_id_4_4_0() {
    dies_of_edit("data2/meta.properties", "ids", "Invalid cluster.id", |_, text| {
        with(text, "cluster.id", "AAAAAAAAAAAAAAAAAAAAAQ")
    });
}

#[test]
fn another_node_id_4_4_0() {
    dies_of_edit("data2/meta.properties", "ids", "Stored node id 7", |_, text| with(text, "node.id", "7"));
}

#[test]
fn a_duplicate_directory_id_4_4_0() {
    dies_of_edit("data2/meta.properties", "ids", "Duplicate directory ID", |bench, _| {
        fs::read_to_string(bench.path("data1/meta.properties")).unwrap()
    });
}

#[test]
fn an_unknown_version_in_the_metadata_log_dir_4_4_0() {
    let message = "Encountered I/O error in metadata log directory";
    dies_of_edit("data1/meta.properties", "meta_properties", message, |_, text| with(text, "version", "9"));
}

#[test]
fn a_missing_meta_properties_4_4_0() {
    repaired("4.4.0", |bench, _| {
        let meta = bench.path("data2/meta.properties");
        let text = fs::read(&meta).unwrap();
        fs::remove_file(&meta).unwrap();
        bench.dies("meta_properties", "No `meta.properties` found");
        fs::write(&meta, text).unwrap();
    });
}

#[test]
fn a_segment_with_offsets_below_its_base_4_4_0() {
    repaired("4.4.0", |bench, victim| {
        let far = victim.join("00000000009000000000.log");
        fs::copy(victim.join("00000000000000000000.log"), &far).unwrap();
        bench.dies_of_its_batches("00000000009000000000.log");
        fs::remove_file(&far).unwrap();
    });
}

#[test]
fn a_second_metadata_log_4_4_0() {
    repaired("4.4.0", |bench, _| {
        let second = bench.path("data2/__cluster_metadata-0");
        test_support::real_kafka::tree::copy(&bench.path("data1/__cluster_metadata-0"), &second);
        bench.dies("metadata_log", "Found unexpected metadata location");
        fs::remove_dir_all(&second).unwrap();
    });
}

#[test]
fn checkpoint_entries_that_are_no_numbers_4_4_0() {
    repaired("4.4.0", |bench, _| {
        bench.serves_half();
        bench.mend();
    });
}

#[test]
fn a_directory_in_place_of_a_snapshot_4_4_0() {
    on_node("4.4.0", Bench::empties);
}

#[test]
fn too_few_open_files_4_4_0() {
    on_node("4.4.0", |bench, _| bench.has_too_few_open_files());
}
