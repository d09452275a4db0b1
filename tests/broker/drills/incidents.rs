//! Incidents and routine work on a cluster whose producers keep running. Each drill states the truth of each period.

use nix::sys::signal::Signal;
use test_support::real_kafka::broker::STARTUP_TIMEOUT;

use super::faults::Damage::LostTail;
use super::faults::Scene;
use super::intact::entries;
use super::moments::truth::{Cause, Truth};

macro_rules! incident {
    ($name:ident, $shape:ident, $harm:ident, [$($run:ident),*], $fault:expr) => {
        drill!(@tests $name, $shape, $harm, [late_4_4_0, late_3_9_1 $(, $run)*], $fault);
    };
    ($name:ident, $shape:ident, $harm:ident, $fault:expr) => {
        incident!($name, $shape, $harm, [], $fault);
    };
}

incident!(two_full_disks, Quorum, Outage, [commands_4_4_0], |scene| {
    scene.use_two_busy_disks();
    scene.start_supervised();
    scene.flood_evenly(99);
    scene.crash_loop(&[2]);
    scene.demand_quick_comeback();
});

incident!(ordinary_growth, One, FullDisk, [dashboard_4_4_0], |scene| {
    scene.use_tight_volume();
    scene.grow_evenly();
});

incident!(active_segments, One, Outage, [dashboard_4_4_0], |scene| {
    scene.use_tight_volume();
    scene.start_supervised();
    scene.fill_with_active_segments();
    scene.demand_quick_comeback();
});

incident!(lost_quorum, Quorum, Nothing, |scene| {
    start(scene);
    scene.allow_stops(&[1, 3]);
    scene.kill(&[1, 3]);
    scene.hold(Truth::NO_QUORUM);
});

// Only broker 2 has segments that are smaller than a batch. Its fetcher gives up on that partition until a restart.
incident!(failed_follower, Quorum, Outage, |scene| {
    for node in &scene.cluster.nodes {
        node.set("replica.lag.time.max.ms", "10000");
    }
    scene.cluster.node(2).set("log.segment.bytes", "1048576");
    start(scene);
    scene.cluster.client().run("create video 1,2,3 max.message.bytes=2000000");
    scene.start_producer("video", 100);
    scene.record(2, Cause::FailedFollower, "a batch of video-0 is larger than a segment");
    scene.cluster.declare(Truth::FAILED_FOLLOWER);
    scene.cluster.client().run("fill 1 1100000 video");
    scene.cluster.node(2).wait_for("video-0 marked as failed").unwrap();
    scene.on_advice(&["follower_failed", "stands_still"], |scene| {
        shut_down(scene, 2);
        scene.cluster.node(2).set("log.segment.bytes", "1073741824");
    });
});

incident!(dead_disk, Quorum, Outage, |scene| {
    scene.use_roomy_volumes();
    scene.use_removable_disk();
    scene.start_supervised();
    scene.pull_disk();
    scene.on_advice(&["dir_offline"], |scene| {
        shut_down(scene, 2);
        scene.replace_pulled_disk();
    });
});

// The log has no line for a finished startup or shutdown.
incident!(quiet_log, One, Nothing, |scene| {
    scene.cluster.node(1).log_only_warnings_of("kafka.server");
    start(scene);
    scene.await_late_operator();
    scene.cluster.declare(Truth::STOPPING);
    shut_down(scene, 1);
    scene.hold(Truth::SHUT_DOWN);
});

incident!(torn_tail, Quorum, Nothing, |scene| {
    start(scene);
    scene.allow_stops(&[2]);
    scene.cluster.declare(Truth::CHANGING);
    scene.kill(&[2]);
    scene.damage(LostTail, 1, "orders");
    scene.cluster.declare(Truth::MAY_START);
    scene.await_late_operator();
    scene.hold_for(Truth::MAY_START, 110);
});

// By default, a segment that retention has deleted stays for a minute under another name.
incident!(routine_deletions, One, Nothing, |scene| {
    scene.cluster.node(1).set("log.segment.delete.delay.ms", "60000");
    start(scene);
    scene.cluster.client().run("expiring metrics 1");
    scene.cluster.wait_until("retention has deleted a segment", |cluster| {
        let files = cluster.node(1).partition_dir("metrics-0").map(|dir| entries(&dir));
        files.iter().flatten().any(|file| file.extension().is_some_and(|extension| extension == "deleted"))
    });
    scene.await_late_operator();
    for command in ["volumes", "replicas", "preflight"] {
        scene.cluster.observer.as_mut().unwrap().consult(command);
    }
});

// The refetch of 30 MB would fill the new disk in minutes, if it went on. The producers would need days.
incident!(replaced_disk, Quorum, Nothing, |scene| {
    start(scene);
    scene.cluster.client().run("create video 1,2,3");
    scene.cluster.client().run("history video 500 60000000");
    scene.start_producer("video", 500);
    scene.cluster.declare(Truth::STOPPING);
    shut_down(scene, 2);
    scene.cluster.declare(Truth::CHANGING);
    scene.replace_disk_with_xfs("video-0");
    scene.goals.needless = &["quota", "retention", "cleanup", "delete-records", "move", "balance"];
    // Each fetch waits half a second and returns 360 kB, so the catch-up takes most of a minute without a throttle.
    scene.cluster.node(2).set("replica.fetch.max.bytes", "393216");
    scene.cluster.node(2).set("replica.fetch.min.bytes", "10000000");
    scene.cluster.settle_time = STARTUP_TIMEOUT;
});

incident!(rolling_restart, Quorum, Nothing, |scene| {
    start(scene);
    for id in 1..=3 {
        let [leaving, away, starting, joining] = if id == scene.victim {
            [Truth::STOPPING, Truth::SHUT_DOWN, Truth::STARTING, Truth::CATCHING_UP]
        } else {
            [Truth::PEER_IN_TRANSIT, Truth::PEER_DOWN, Truth::PEER_IN_TRANSIT, Truth::PEER_IN_TRANSIT]
        };
        scene.cluster.observer.as_mut().unwrap().declare(leaving, vec![id]);
        shut_down(scene, id);
        scene.hold(away);
        scene.await_late_operator();
        scene.cluster.declare(starting);
        super::copies::start(scene, id);
        scene.cluster.declare(joining);
        scene.cluster.wait_until_healthy().unwrap();
        scene.hold(Truth::HEALTHY);
    }
});

fn start(scene: &mut Scene) {
    scene.use_roomy_volumes();
    scene.start_supervised();
}

fn shut_down(scene: &mut Scene, id: u32) {
    scene.allow_stops(&[id]);
    scene.cluster.node(id).stop(Signal::SIGTERM);
}
