//! Several brokers down at once.

use super::faults::Damage::LostTail;
use super::judge::Unavoidable;

drill!(two_brokers, Three, Nothing, [], |scene| {
    scene.cluster.start();
    scene.load("orders audit payments");
    scene.kill(&[2, 3]);
    for victim in [2, 3] {
        scene.victim = victim;
        scene.damage(LostTail, 2, "orders");
    }
});

drill!(no_replica_in_sync, Three, Outage, [runbook_4_4_0, unclean_4_4_0, unclean_3_9_1], |scene| {
    scene.shrink_isr_to_broker_3();
    scene.cluster.node(3).is_gone = true;
});

drill!(all_killed, Three, Nothing, [], |scene| {
    scene.cluster.start();
    scene.load("orders audit payments");
    scene.kill(&[1, 2, 3, 4]);
    scene.unavoidable = Unavoidable::Nothing;
});

// Only broker 2 keeps its newest records. Kafka 3.9 elects the first broker that starts, and 4.x the last one fenced.
drill!(all_without_power, Three, LossUnless2Leads, [], |scene| {
    scene.use_one_volume(1);
    scene.use_one_volume(3);
    scene.cluster.start();
    scene.load("orders");
    scene.cut_power(&[1, 2, 3, 4]);
});

// The power fails during a roll. All three logs end at the same offset, but only broker 2 has the records before it.
drill!(power_cut_during_a_roll, Three, LossUnless2Leads, [], |scene| {
    scene.cluster.start();
    scene.write("orders");
    scene.kill(&[1, 2, 3, 4]);
    for id in [1, 3] {
        scene.lose_rolled_segment(id, "orders-0");
    }
});
