//! Volumes that fill up under load, with producers that keep retrying and a supervisor.

drill!(heap_dump, One, FullDisk, [dashboard_4_4_0], |scene| {
    scene.use_busy_volumes(&[1]);
    scene.start_supervised();
    scene.grow_slowly("bulk", 30);
    scene.dump_heap_up_to(95);
});

drill!(uneven_disks, One, FullDisk, [dashboard_4_4_0], |scene| {
    scene.use_one_busy_disk();
    scene.start_supervised();
    scene.grow_slowly("bulk-0", 95);
});

drill!(flood, One, FullDisk, [dashboard_4_4_0], |scene| {
    scene.use_busy_volumes(&[1]);
    scene.start_supervised();
    scene.flood(95);
});

drill!(only_broker_down, One, Outage, [dashboard_4_4_0], |scene| {
    scene.use_busy_volumes(&[1]);
    scene.start_supervised();
    scene.flood(99);
    scene.crash_loop(&[1]);
});

// The other brokers have room, so the flood continues while the victim is down.
drill!(one_of_three_down, Three, Outage, [dashboard_4_4_0], |scene| {
    scene.use_busy_volumes(&[2]);
    scene.start_supervised();
    scene.flood(99);
    scene.crash_loop(&[2]);
});
