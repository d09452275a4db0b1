//! A flood fills every broker, so that none is left to ask or to set a quota on.

use std::fs::{self, File};

use nix::sys::signal::Signal;

use super::faults::Scene;
use super::intact::segments;

pub(super) const BROKERS: [u32; 3] = [1, 2, 3];

// Kafka 4 empties a segment whose recovery fails on a full volume, but only in some startups. The drill does that to two
// metadata logs, and leaves the third broker in its restart loop.
drill!(and_down, Three, Outage, [dashboard_4_4_0], |scene| {
    for id in BROKERS {
        keep_metadata_beside_the_logs(scene, id);
    }
    scene.use_busy_volumes(&BROKERS);
    scene.start_supervised();
    scene.flood(99);
    scene.crash_loop(&BROKERS);
    for id in [1, 2] {
        empty_metadata_log(scene, id);
    }
});

pub(super) fn keep_metadata_beside_the_logs(scene: &mut Scene, id: u32) {
    let node = scene.cluster.node(id);
    let [old, new] = [node.folder.clone(), node.disks()].map(|dir| dir.join("metadata"));
    fs::rename(&old, &new).unwrap();
    let config = fs::read_to_string(node.config()).unwrap();
    let config = config.replace(old.to_str().unwrap(), new.to_str().unwrap());
    fs::write(node.config(), config).unwrap();
}

pub(super) fn empty_metadata_log(scene: &mut Scene, id: u32) {
    let node = scene.cluster.node(id);
    node.stop(Signal::SIGKILL);
    for file in segments(&node.disks().join("metadata/__cluster_metadata-0")) {
        File::create(file).unwrap();
    }
    scene.faults.push(format!("node {id}: the metadata log is emptied"));
}
