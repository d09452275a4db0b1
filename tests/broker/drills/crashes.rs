//! Kills, power cuts, and a startup that dies.

use super::judge::Unavoidable;

const ALL_TOPICS: &str = "orders audit payments profiles";

drill!(kill_under_load, One, Nothing, [], |scene| {
    scene.cluster.start();
    scene.load(ALL_TOPICS);
    scene.kill(&[1]);
    scene.unavoidable = Unavoidable::Nothing;
});

drill!(kill_under_load_replicated, Three, Nothing, [], |scene| {
    scene.cluster.start();
    scene.load(ALL_TOPICS);
    scene.kill(&[2]);
    scene.unavoidable = Unavoidable::Nothing;
});

drill!(power_cut, One, Loss, [dashboard_4_4_0], |scene| {
    scene.use_one_volume(1);
    scene.cluster.start();
    scene.load("orders audit");
    scene.cut_power(&[1]);
});

drill!(power_cut_replicated, Three, Loss, [], |scene| {
    scene.use_one_volume(2);
    scene.cluster.start();
    scene.load("orders audit");
    scene.cut_power(&[2]);
});

// Nothing is damaged, so only the time that it saves calls for a recovery.
drill!(large_kill, One, Nothing, [dashboard_4_4_0], |scene| {
    scene.cluster.start();
    scene.write_a_gibibyte();
    scene.load(ALL_TOPICS);
    scene.kill(&[1]);
    scene.unavoidable = Unavoidable::Nothing;
});

drill!(large_power_cut, One, Loss, [], |scene| {
    scene.use_one_large_volume();
    scene.cluster.start();
    scene.write_a_gibibyte();
    scene.load("orders audit");
    scene.cut_power(&[1]);
});

drill!(heap_too_small, One, Outage, [], |scene| {
    scene.start_with_small_heap();
});
