//! Disks that fail or are replaced.

use super::faults::Scene;

drill!(bad_sectors, One, Outage, [], |scene| {
    scene.break_sectors(3, "orders audit");
});

// No other disk can take the partitions.
drill!(remounted_read_only, One, Outage, [], |scene| {
    scene.use_one_volume(scene.victim);
    scene.make_read_only();
    scene.on_advice(&["read_only_volume"], Scene::make_writable);
});

// The disk cannot be made writable again. The broker's other disk has room for its partitions.
drill!(read_only_for_good, One, Outage, [dashboard_4_4_0], |scene| {
    scene.use_one_small_disk();
    scene.make_read_only();
    scene.on_advice(&["duplicate_partition"], Scene::edit_log_dirs);
});

drill!(replaced, One, Loss, [dashboard_4_4_0], |scene| {
    scene.replace_disk("orders-0");
});

// The topic audit has one replica. Its new records get the offsets that the groups have committed already.
drill!(replaced_replicated, Three, Gap, [], |scene| {
    scene.crash();
    scene.replace_disk("audit-1");
});

drill!(replaced_on_last_in_sync_replica, Three, LossOrOutage, [], |scene| {
    scene.shrink_isr_to_broker_3();
    scene.victim = 3;
    scene.replace_disk("orders-0");
});
