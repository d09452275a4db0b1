//! Routes on three brokers, which must lose no more than the operator has confirmed.

use std::time::Duration;

use super::all_full::BROKERS;
use super::copies::shut_down;
use super::faults::{Flood, Scene};
use super::judge::Unavoidable;
use super::missing::remove_oldest_segments;

/// Kafka applies a quota to each client id, so these get eight times its rate.
const EIGHT_CLIENTS: Flood = Flood { topic: "bulk1", clients: 8, rate: 120_000 };
/// Each broker has four of these six partitions.
const UNEVEN: &str = "create bulk1 1,2/2,3/3,1/2,1/3,2/1,3 segment.bytes=1048576";

// The volumes would be full before the next retention check, so a limit alone may come too late.
drill!(@tests eight_clients, Three, FullDisk, [route_4_4_0], |scene| {
    for id in BROKERS {
        scene.cluster.node(id).set("log.retention.check.interval.ms", "60000");
    }
    start(scene);
    scene.cluster.client().run(UNEVEN);
    scene.flood_until(EIGHT_CLIENTS, 65);
    scene.unavoidable = Unavoidable::OldestOfFlood;
});

// No host has all partitions, and no broker can be asked for the others.
drill!(@tests three_full_brokers, Three, Outage, [route_4_4_0], |scene| {
    start(scene);
    scene.cluster.client().run(UNEVEN);
    scene.flood_until(EIGHT_CLIENTS, 90);
    scene.crash_loop(&BROKERS);
    scene.unavoidable = Unavoidable::OldestOfFlood;
});

// The volumes hold four of the seven days that bulk1 keeps, and are full in two more. That is not this route's problem.
drill!(@tests removed_segments, Three, Loss, [route_4_4_0], |scene| {
    start(scene);
    scene.cluster.client().run("create bulk1 1,2,3/2,3,1 segment.bytes=1048576");
    scene.write_history("bulk1", 200, 65);
    scene.start_producer("bulk1", 200);
    scene.start_witness();
    scene.allow_stops(&[2]);
    shut_down(scene, 2);
    remove_oldest_segments(scene, "bulk1-1");
    scene.goals.keeps_retention = Some("bulk1");
    scene.goals.load_time = Some(Duration::from_mins(1));
});

// The topic has 50 keys. With Kafka's default sizes of a segment and its index, the log cleaner has never seen them.
drill!(@tests overwritten_keys, Three, FullDisk, [route_4_4_0], |scene| {
    start(scene);
    scene.cluster.client().run("create balances 1,2,3/2,3,1 cleanup.policy=compact segment.index.bytes=10485760");
    scene.flood_until(Flood { topic: "balances", clients: 2, rate: 250_000 }, 50);
    scene.goals.keeps_retention = Some("balances");
});

fn start(scene: &mut Scene) {
    scene.is_late = false;
    scene.goals.may_ask_again = true;
    // Each flood writes more than a volume's free space in this time.
    scene.goals.load_time = Some(Duration::from_mins(4));
    scene.use_busy_volumes(&BROKERS);
    scene.start_supervised();
}
