//! Full volumes.

use nix::sys::signal::Signal;

use super::judge::Unavoidable;

// Kafka alone either fails again, or starts with the space of a segment that it has emptied.
drill!(full_of_topics, One, LossOrOutage, [dashboard_4_4_0], |scene| {
    scene.use_one_volume(1);
    scene.cluster.start();
    scene.fill_until_offline();
    scene.cluster.node(1).stop(Signal::SIGKILL);
    scene.unavoidable = Unavoidable::OldestRecords;
});

drill!(full_of_commits, One, Outage, [dashboard_4_4_0, dashboard_3_9_1], |scene| {
    scene.use_one_volume(1);
    scene.cluster.start();
    scene.fill_with_commits();
});

drill!(heap_dump, One, Outage, [dashboard_4_4_0], |scene| {
    scene.use_one_small_disk();
    scene.dump_heap();
});

drill!(heap_dump_on_the_only_volume, One, Outage, [dashboard_4_4_0], |scene| {
    scene.use_one_volume(1);
    scene.dump_heap();
});

// The broker goes on with its other log dir, which has room for everything.
drill!(offline_log_dir, One, Outage, [dashboard_4_4_0], |scene| {
    scene.use_one_small_disk();
    scene.cluster.start();
    scene.fill_until_offline();
});

drill!(offline_log_dir_replicated, Three, Outage, [], |scene| {
    scene.use_one_small_disk();
    scene.cluster.start();
    scene.fill_until_offline();
});

// The volume has room for the startup, but not for what the leader wrote in the meantime.
drill!(catch_up_does_not_fit, Three, Outage, [], |scene| {
    scene.use_one_small_disk();
    scene.cluster.start();
    scene.outgrow_stopped_victim();
});
