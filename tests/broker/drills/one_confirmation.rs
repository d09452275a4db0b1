//! Restart loops on full volumes, which an operator ends with one confirmation on each host.

use super::all_full::{BROKERS, empty_metadata_log, keep_metadata_beside_the_logs};
use super::faults::Scene;

drill!(@tests only_broker, One, Outage, [route_4_4_0], |scene| fill(scene, 1));

// Kafka then needs up to six minutes to act on the new limit.
drill!(@tests with_default_retention_check, One, Outage, [route_4_4_0], |scene| {
    scene.cluster.node(1).set("log.retention.check.interval.ms", "300000");
    scene.cluster.node(1).set("log.segment.delete.delay.ms", "60000");
    fill(scene, 1);
});

drill!(@tests one_of_three, Three, Outage, [route_4_4_0], |scene| fill(scene, 2));

drill!(@tests all_three, Three, Outage, [route_4_4_0], |scene| fill_together(scene, &BROKERS));

// The first voter has lost its metadata log. It must not start before the others have elected a leader.
drill!(@tests all_voters, Quorum, Outage, [route_4_4_0], |scene| {
    keep_metadata_beside_the_logs(scene, 1);
    fill_together(scene, &[2, 3]);
    scene.allow_stops(&[1]);
    empty_metadata_log(scene, 1);
});

/// The operator comes during the first restart. Later ones would empty segments on every host, and no host could then
/// know whether another has the records.
fn fill_together(scene: &mut Scene, ids: &[u32]) {
    scene.is_late = false;
    scene.use_busy_volumes(ids);
    scene.start_supervised();
    scene.flood(99);
    scene.crash_loop(ids);
}

/// Leaves broker `id` in a restart loop that does not end by itself.
fn fill(scene: &mut Scene, id: u32) {
    // As in production, a startup recovers only the newest segments. It can empty no others.
    scene.cluster.node(id).set("log.flush.offset.checkpoint.interval.ms", "1000");
    scene.use_busy_volumes(&[id]);
    scene.start_supervised();
    scene.flood(99);
    scene.endless_crash_loop(&[id]);
}
